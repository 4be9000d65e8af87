# SPDX-License-Identifier: Apache-2.0
"""Checks /v1/ws. usage: live_clients.py SDB CHECK; it runs in an empty folder."""
import asyncio
import json
import os
import subprocess
import sys
from typing import Any

import websockets

from sdb_server import Server, serve

SDB = sys.argv[1]


async def connect(server, token=None, query="", **options):
    headers = {"Authorization": f"Bearer {token or server.token}"}
    return await websockets.connect(f"ws://{server.address}/v1/ws{query}", extra_headers=headers,
                                    **options)


async def receive(client):
    """Returns the next message, other than a position update."""
    while True:
        message = json.loads(await asyncio.wait_for(client.recv(), 120))
        if message["type"] != "position":
            return message


async def ask(client, **request):
    await client.send(json.dumps(request))
    return await receive(client)


async def refusal(server, **options):
    try:
        await connect(server, **options)
    except websockets.InvalidStatusCode as error:
        return error.status_code


async def close_code(client):
    try:
        while True:
            await asyncio.wait_for(client.recv(), 120)
    except websockets.ConnectionClosed:
        return client.close_code


async def check_rooms():
    with serve(SDB, "--set", "ws.max_message=4K") as server:
        assert await refusal(server, token="sdb_wrong") == 401
        assert await refusal(server, origin="http://other.example") == 403
        token = server.create_token("read")
        writer, reader = await connect(server), await connect(server, token["token"])
        room = 'a "room"\n☃'
        sender = (await ask(writer, op="join", room=room))["client"]
        assert (await ask(reader, op="join", room=room))["members"] == 2
        assert await ask(writer, op="send", room=room, data={"n": [1]}, id=7) == {
            "type": "sent", "room": room, "receivers": 1, "id": 7}
        assert await receive(reader) == {
            "type": "message", "room": room, "from": sender, "data": {"n": [1]}}
        assert (await ask(reader, op="send", room=room, data=1))["code"] == "denied"
        assert (await ask(reader, op="leave", room=room))["type"] == "left"
        assert (await ask(writer, op="send", room=room, data=1, id=8))["receivers"] == 0
        for text in ["{", "[]", '{"op":"fly"}', '{"op":"join"}', '{"op":"join","room":""}',
                     '{"op":"ping","colour":1}', '{"op":"subscribe","keyspaces":"a"}',
                     '{"op":"subscribe","from":-1}']:
            await writer.send(text)
            assert (await receive(writer))["code"] == "invalid", text
        assert await ask(writer, op="ping", id="p") == {"type": "pong", "id": "p"}
        server.request("DELETE", f"/v1/tokens/{token['id']}")
        assert await close_code(reader) == 1008
        await writer.send(b"binary")
        assert await close_code(writer) == 1003

        echo = await connect(server, query="?echo=true")
        await echo.send([b"frag", b"ments"])
        assert await echo.recv() == b"fragments"
        await echo.send("x" * 5000)
        assert await close_code(echo) == 1009


async def check_slow_member():
    with serve(SDB, "--set", "ws.max_backlog=512K") as server:
        slow, fast = [await connect(server, compression=None) for _ in range(2)]
        for client in slow, fast:
            await ask(client, op="join", room="r")
        slow.transport.pause_reading()
        for number in range(1000):
            data = [number, "x" * 200000]
            assert (await ask(fast, op="send", room="r", data=data, echo=True, id=1))["data"] == data
            if (await receive(fast))["receivers"] == 1:
                break
        assert 2 < number < 999
        slow.transport.abort()
        await fast.close()


async def subscribe(server, **request):
    client = await connect(server)
    reply = await ask(client, op="subscribe", **request)
    assert reply["type"] == "subscribed", reply
    return client, reply["position"]


async def check_feed():
    with serve(SDB) as server:
        server.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v); CREATE INDEX i ON t(v);"
                   "CREATE TABLE other(v)")
        server.request("PUT", "/v1/kv/a/old", b"")
        keys, start = await subscribe(server)
        rows, _ = await subscribe(server, tables=["T"])
        server.create_token("read")
        server.sql("INSERT INTO t VALUES (-5, 'x'); INSERT INTO other VALUES (1)")
        server.request("PUT", "/v1/kv/a/k", b"\xff")
        first = await receive(keys)
        assert first["last"] and first["changes"] == [
            {"kind": "put", "keyspace": "a", "key": "k", "value_base64": "/w=="}], first
        assert (await receive(rows))["changes"] == [{"kind": "put", "table": "T", "rowid": -5}]

        server.sql("INSERT INTO t SELECT value, 0 FROM generate_series(1, 10000)")
        parts = [await receive(rows)]
        while not parts[-1]["last"]:
            parts.append(await receive(rows))
        assert len(parts) > 1 and parts[0]["position"] == first["position"] < parts[-1]["position"]
        assert sorted(c["rowid"] for p in parts for c in p["changes"]) == list(range(1, 10001))

        assert (await ask(rows, op="subscribe"))["code"] == "invalid"
        assert (await ask(rows, op="unsubscribe"))["type"] == "unsubscribed"
        assert (await ask(rows, op="subscribe", keyspaces=["sdb/tokens"]))["code"] == "denied"
        for request in {"tables": ["missing"]}, {"from": start + 1}, {"from": 1 << 60}:
            reply = await ask(rows, op="subscribe", **request)
            assert (reply["type"], reply["code"]) == ("unsubscribed", "invalid"), reply
        await rows.close()
        await keys.close()

        server.request("DELETE", "/v1/kv/a/k")
        server.request("PUT", "/v1/kv/b/k", b"")
        server.request("PUT", "/v1/kv/a/big", bytes(100000))
        keys, _ = await subscribe(server, keyspaces=["a"], **{"from": first["position"]})
        assert (await receive(keys))["changes"] == [{"kind": "delete", "keyspace": "a", "key": "k"}]
        assert (await receive(keys))["changes"][0]["value_size"] == 100000

        server.sql("DELETE FROM other")
        server.process.terminate()
        position = [json.loads(message) async for message in keys][-1]["position"]
        assert keys.close_code == 1001 and server.process.wait() == 0

    with serve(SDB) as server:
        keys, _ = await subscribe(server, **{"from": position})
        server.request("PUT", "/v1/kv/a/new", b"1")
        assert (await receive(keys))["changes"][0]["key"] == "new"
        await ask(keys, op="unsubscribe")
        assert (await ask(keys, op="subscribe", **{"from": start}))["code"] == "notfound"
        await keys.close()


async def read_through(feed: Any, last: tuple | None = None) -> list:
    """Returns (kind, rowid) of each change, up to `last`, or with the code that ends the feed."""
    seen: list = []
    while last not in seen:
        message = await receive(feed)
        if message["type"] == "unsubscribed":
            return [*seen, message["code"]]
        seen += [(change["kind"], change.get("rowid")) for change in message["changes"]]
    return seen


async def follow(server: Server, table: str, token: str | None = None, **request: int) -> tuple:
    feed = await connect(server, token)
    reply = await ask(feed, op="subscribe", tables=[table], **request)
    assert reply["type"] == "subscribed", reply
    return feed, reply["position"]


async def check_migrations(server: Server) -> None:
    changed = ("changed", None)
    rebuild = ("CREATE TABLE new(id INTEGER PRIMARY KEY, v TEXT); INSERT INTO new SELECT id, v "
               "FROM t; DROP TABLE t; ALTER TABLE new RENAME TO t")
    server.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v TEXT); INSERT INTO t VALUES (0, 0)")
    feed, start = await follow(server, "t")
    migrations = ["ALTER TABLE t ALTER COLUMN v TYPE INTEGER", rebuild,
                  "DROP TABLE t; CREATE TABLE T(id INTEGER PRIMARY KEY, v)"]
    for rowid, migration in enumerate(migrations, 1):
        server.sql(migration)
        server.sql(f"INSERT INTO t VALUES ({rowid}, 0)")
    resumed, _ = await follow(server, "t", **{"from": start})
    for each in feed, resumed:
        seen = await read_through(each, ("put", 3))
        for rowid in 1, 2, 3:
            assert seen[seen.index(("put", rowid)) - 1] == changed, seen
    await resumed.close()

    for rowid, migration, expected in (
            (4, "ALTER TABLE t ADD COLUMN w; CREATE INDEX i ON t(v)", []),
            (5, "ALTER TABLE t RENAME TO u", [changed]),
            (6, "CREATE TABLE t(id INTEGER PRIMARY KEY); INSERT INTO u(id) VALUES (9)", [changed])):
        server.sql(migration)
        server.sql(f"INSERT INTO {'u' if rowid == 5 else 't'}(id) VALUES ({rowid})")
        assert await read_through(feed, ("put", rowid)) == [*expected, ("put", rowid)]
    server.sql("DROP TABLE t; CREATE TABLE t(k TEXT PRIMARY KEY) WITHOUT ROWID")
    server.sql("INSERT INTO t VALUES ('12345'), ('123456'), ('1234567')")
    server.sql("DROP TABLE t; CREATE VIRTUAL TABLE t USING fts5(v)")
    assert set(await read_through(feed)) == {changed, "invalid"}
    await feed.close()


async def check_other_tables(server: Server) -> None:
    """The tables named secret get the id, and at times the keyspace, that drafts had or gets."""
    create = "CREATE TABLE {}(id INTEGER PRIMARY KEY)".format
    token = server.request("POST", "/v1/tokens", {"name": "t", "scope": "read:table:drafts"})
    for code, *steps in (("invalid", "DROP TABLE drafts", create("secret")),
                         ("invalid", "DROP TABLE drafts; " + create("secret")),
                         ("denied", "ALTER TABLE drafts RENAME TO secret")):
        server.sql(create("drafts"))
        feed, start = await follow(server, "drafts", token["token"])
        for step in *steps, "INSERT INTO secret VALUES (4711)", "DROP TABLE secret":
            server.sql(step)
        assert await read_through(feed) == [("changed", None), code]
        server.sql(create("drafts"))
        server.sql("INSERT INTO drafts VALUES (1)")
        assert (await ask(feed, op="subscribe", tables=["drafts"], **{"from": start}))["position"]
        assert await read_through(feed, ("put", 1)) == [("changed", None), ("put", 1)]
        await feed.close()
        server.sql("DROP TABLE drafts")


async def check_earlier_names(server: Server) -> None:
    """A resumed feed omits the rows that its table got under another name."""
    token = server.request("POST", "/v1/tokens", {"name": "p", "scope": "read:table:pub"})["token"]
    server.sql("CREATE TABLE pub(v); CREATE TABLE staging(v); CREATE TABLE kept(v)")
    feed, start = await follow(server, "pub", token)
    await feed.close()
    for step in ("INSERT INTO staging(rowid) VALUES (666); INSERT INTO kept(rowid) VALUES (1)",
                 "DROP TABLE pub; ALTER TABLE staging RENAME TO pub",
                 "INSERT INTO pub(rowid) VALUES (2); INSERT INTO kept(rowid) VALUES (2)"):
        server.sql(step)
    for table, secret, first in ("pub", token, ("changed", None)), ("kept", None, ("put", 1)):
        feed, _ = await follow(server, table, secret, **{"from": start})
        assert await read_through(feed, ("put", 2)) == [first, ("put", 2)]
        await feed.close()


async def check_schema_changes() -> None:
    with serve(SDB) as server:
        await check_migrations(server)
        await check_other_tables(server)
        await check_earlier_names(server)
    with serve(SDB, "--durability", "everysec", database="unsynced.sdb") as server:
        await check_earlier_names(server)


async def check_node():
    with serve(SDB) as server:
        script = os.path.join(os.path.dirname(__file__), "room_client.js")
        printed = subprocess.check_output(
            ["node", script, f"ws://{server.address}/v1/ws", server.token], text=True)
        assert printed == "sdb permessage-deflate 5000\n", printed


asyncio.run(globals()["check_" + sys.argv[2]]())
