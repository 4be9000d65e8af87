# SPDX-License-Identifier: Apache-2.0
"""ws_peer.py URL NET_PEER: tests python3-websockets against net_peer, in both roles."""
import asyncio
import os
import sys

import websockets
from websockets.extensions.permessage_deflate import ClientPerMessageDeflateFactory


async def talk(url, **options):
    async with websockets.connect(url, max_size=None, **options) as ws:
        for message in ["", "h\u00e9llo \U0001f600", b"\0\xff", "abc" * 100, "text " * 50000,
                        os.urandom(70000)]:
            await ws.send(message)
            assert await ws.recv() == message
        await ws.send(["frag", "", "ments" * 100])
        assert await ws.recv() == "frag" + "ments" * 100
        await (await ws.ping(b"data"))
        extensions = len(ws.extensions)
        await ws.close(4001, "bye")
        print(extensions, ws.close_code)


async def send_too_much(url):
    async with websockets.connect(url) as ws:
        await ws.send(bytes(2 << 20))
        await ws.wait_closed()
        print(ws.close_code)


async def echo(ws):
    try:
        async for message in ws:
            await ws.send(message)
    except websockets.ConnectionClosedError as closed:
        assert closed.code == 4000


async def main(url, net_peer):
    await talk(url)
    await talk(url, compression=None)
    await talk(url, extensions=[ClientPerMessageDeflateFactory(server_max_window_bits=9)])
    await send_too_much(url)
    sys.stdout.flush()
    async with websockets.serve(echo, "127.0.0.1", 0) as server:
        port = server.sockets[0].getsockname()[1]
        client = await asyncio.create_subprocess_exec(net_peer, "talk", f"ws://127.0.0.1:{port}/")
        await client.wait()


asyncio.run(asyncio.wait_for(main(*sys.argv[1:]), 60))
