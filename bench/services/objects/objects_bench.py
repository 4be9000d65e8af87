# SPDX-License-Identifier: Apache-2.0
"""Usage: objects_bench.py SDB [SCALE]. S3 PUT and GET on sdb and on MinIO, as a Markdown table.

Both run with their defaults on one drive, verify SigV4 and the SHA-256 of each body, compute its
MD5, and sync before they reply to a PUT. Each object is put under a new key and then read once.
Requests are signed in advance, and one thread sends them over persistent loopback connections.
"""
import os
import pathlib
import random
import re
import selectors
import shlex
import socket
import subprocess
import sys
import tempfile
import time

from s3_client import Client, sha256
from sdb_server import serve

SDB, SCALE = sys.argv[1], float(sys.argv[2]) if len(sys.argv) > 2 else 1
SERVERS = pathlib.Path(__file__).resolve().parents[3] / "build-aux/test-servers.sh"
# The name, size and number of the objects, and the number of connections.
WORKLOADS = [("4 KiB", 4 << 10, 8000, 32), ("16 MiB", 16 << 20, 48, 4)]
BUFFER = bytearray(1 << 20)


def exchange(connection, heads, body, reply_size):
    """Sends requests until none is left. Yields the event that it has to wait for."""
    for head in heads:
        sent = connection.sendmsg([head, body]) - len(head)
        while sent < len(body):
            yield selectors.EVENT_WRITE
            sent += connection.send(body[sent:])
        yield selectors.EVENT_READ
        header, start = connection.recv(8192).split(b"\r\n\r\n", 1)
        assert header.startswith(b"HTTP/1.1 200"), (header, start)
        assert int(re.search(rb"Content-Length: (\d+)", header)[1]) == reply_size
        left = reply_size - len(start)
        while left:
            yield selectors.EVENT_READ
            size = connection.recv_into(BUFFER)
            assert size, "the server closed the connection"
            left -= size


def drive(host, connections, *arguments):
    with selectors.DefaultSelector() as selector:
        for _ in range(connections):
            connection = socket.create_connection(tuple(host.split(":")))
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.setblocking(False)
            selector.register(connection, selectors.EVENT_WRITE, exchange(connection, *arguments))
        while selector.get_map():
            for key, _ in selector.select():
                event = next(key.data, None)
                if not event:
                    selector.unregister(key.fileobj).fileobj.close()
                elif event != key.events:
                    selector.modify(key.fileobj, event, key.data)


def cpu_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def request_head(s3, method, path, digest, size):
    headers = s3.sign(method, path, {}, {"x-amz-content-sha256": digest, "content-length": size})
    lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    return f"{method} {path} HTTP/1.1\r\n{lines}\r\n".encode()


def measure(s3, pid):
    """Returns requests a second, and the server's CPU milliseconds a request, by workload."""
    results = {}
    s3("PUT", "/bench")
    for name, size, count, connections in WORKLOADS:
        data, count = random.Random(1).randbytes(size), max(int(count * SCALE), 1)
        for method, body in ("PUT", data), ("GET", b""):
            digest = sha256(body)
            heads = [request_head(s3, method, f"/bench/{size}/{i}", digest, len(body))
                     for i in random.Random(method).sample(range(count), count)]
            start, cpu = time.perf_counter(), cpu_seconds(pid)
            drive(s3.host, connections, iter(heads), memoryview(body), size - len(body))
            results[f"{method} {name}, {connections} connections"] = (
                count / (time.perf_counter() - start), (cpu_seconds(pid) - cpu) * 1000 / count)
        assert s3("GET", f"/bench/{size}/0").body == data
    return results


def measure_minio(folder):
    started = subprocess.run(["sh", SERVERS, "start", "s3", folder], stdout=subprocess.PIPE)
    if started.returncode == 77:
        return None
    try:
        started.check_returncode()
        env = dict(word.split("=") for word in shlex.split(started.stdout.decode()) if "=" in word)
        names = "ENDPOINT_URL", "REGION", "ACCESS_KEY_ID", "SECRET_ACCESS_KEY"
        return measure(Client(*(env[f"AWS_{name}"] for name in names)),
                       pathlib.Path(folder, "s3/minio.pid").read_text().split()[0])
    finally:
        subprocess.run(["sh", SERVERS, "stop", "s3", folder], check=True)


with tempfile.TemporaryDirectory(prefix="objects-bench.", dir=os.getcwd()) as work:
    os.chdir(work)
    with serve(SDB, "--s3", "127.0.0.1:0") as server:
        ours = measure(Client(**server.request("GET", "/v1/s3/credentials")), server.process.pid)
    theirs = measure_minio(work)
print("| S3 requests a second (server CPU ms each) | sdb | MinIO | ratio |\n|---|--:|--:|--:|")
for row, (rate, cpu_ms) in ours.items():
    peer = "{:,.1f} ({:.2f}) | {:.2f}x".format(*theirs[row], rate / theirs[row][0]) if theirs \
        else "not installed |"
    print(f"| {row} | {rate:,.1f} ({cpu_ms:.2f}) | {peer} |")
