# SPDX-License-Identifier: Apache-2.0
"""The checks of slow_readers.sh. Usage: slow_readers.py SDB CHECK"""
import contextlib
import http.client
import os
import socket
import subprocess
import sys
from pathlib import Path
from typing import Iterator

from cluster_harness import free_address, wait_for
from sdb_server import serve

SDB = sys.argv[1]
ADDRESS = free_address()
COMMAND = [SDB, "serve", "test.sdb", "--no-auth", "--listen", ADDRESS, "--set=log.requests=on"]
REQUESTS = 1000


def full_pipe() -> tuple[int, int]:
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(writer, b"\n" * 4096)
    os.set_blocking(writer, True)
    return reader, writer


def get(*paths: str) -> str:
    """Returns the last reply, or nothing if the server does not listen yet."""
    connection = http.client.HTTPConnection(ADDRESS, timeout=60)
    with contextlib.closing(connection), contextlib.suppress(ConnectionRefusedError):
        for path in paths:
            connection.request("GET", path)
            body = connection.getresponse().read().decode()
        return body
    return ""


@contextlib.contextmanager
def busy_server(stdout: int, stderr: int, *options: str) -> Iterator[subprocess.Popen]:
    with subprocess.Popen([*COMMAND, *options], stdout=stdout, stderr=stderr) as process:
        try:
            wait_for(lambda: get("/ready"), "the server")
            assert "ok" in get(*["/health"] * REQUESTS)
            yield process
        finally:
            process.kill()


def stalled() -> None:
    manager, filler = (socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) for _ in range(2))
    manager.bind("")
    manager.settimeout(60)
    os.environ["NOTIFY_SOCKET"] = "@" + manager.getsockname()[1:].decode()

    def fill_manager() -> None:
        with contextlib.suppress(BlockingIOError):
            while True:
                filler.sendto(b"x", socket.MSG_DONTWAIT, manager.getsockname())

    fill_manager()
    with busy_server(full_pipe()[1], full_pipe()[1], "--set=log.buffer=4K") as process:
        assert "sdb_dropped_log_lines_total 0\n" not in get("/metrics")
        while manager.recv(200) != b"READY=1":
            pass
        fill_manager()
        process.terminate()
        assert process.wait(60) == 0
    assert not Path("test.sdb-wal").exists()


def late() -> None:
    reader, writer = os.pipe()
    os.set_blocking(writer, False)  # as some parents leave it
    with busy_server(writer, writer) as process, open(reader) as output:
        os.close(writer)
        process.terminate()
        text = output.read()
        assert process.wait(60) == 0
    assert text.count("/health") == REQUESTS and "dropped_lines" not in text
    assert f"http        {ADDRESS}\n" in text and text.endswith("message=stopped\n"), text[-200:]


def closed() -> None:
    reader, writer = os.pipe()
    os.close(reader)
    with busy_server(subprocess.DEVNULL, writer) as process:
        process.terminate()
        assert process.wait(60) == 0


def failed_start() -> None:
    result = subprocess.run([*COMMAND, "--resp=127.0.0.1:0", "--set=gateway.listen=nowhere"],
                            capture_output=True, text=True, check=False)
    lines = result.stderr.splitlines()
    assert result.returncode == 1 and "listening" in lines[0] and "nowhere" in lines[-1], result


def busy_port() -> None:
    with socket.create_server(("127.0.0.1", 0)) as holder, \
            serve(SDB, "--set=log.slow_callback=900ms") as server:
        server.request("PUT", "/v1/balancer/pools/p", {"backends": [server.address]})
        listener = {"listen": f"127.0.0.1:{holder.getsockname()[1]}", "pool": "p"}
        server.request("PUT", "/v1/balancer/listeners/l", listener)
        assert "in use" in str(server.request("GET", "/v1/balancer/listeners/l"))
        holder.close()
        wait_for(lambda: "balancing" in Path("server.log").read_text(), "the retry")
    assert "blocked the event loop" not in Path("server.log").read_text()


globals()[sys.argv[2]]()
