# SPDX-License-Identifier: Apache-2.0
"""sync_bench.py SDB: the traffic of `sdb sync FILE URL`, as a Markdown table.

The server runs on a copy of the file. Keys have 12 bytes and values 100. Random keys are rewritten,
half on each side. A relay on loopback counts the TCP payload in both directions, so the figures
include HTTP headers. After each sync, the two keyspaces are compared.
"""
import json
import os
import random
import select
import shutil
import socket
import subprocess
import sys
import tempfile
import time

from sdb_server import serve

SDB = sys.argv[1]
FILES = ("a.sdb", "b.sdb")


def sdb(*arguments, script=None):
    return subprocess.run([SDB, *arguments], input=script, check=True,
                          stdout=subprocess.PIPE).stdout


def write(file, keys, first="use data"):
    puts = "".join(f"put key{key:09} {random.getrandbits(400):0100x}\n" for key in keys)
    sdb(file, script=f"{first}\nbegin\n{puts}commit\n".encode())


def relay(listener, server):
    """Passes one connection on to the server, and returns its bytes."""
    total = 0
    address = tuple(server.address.split(":"))
    with listener.accept()[0] as near, socket.create_connection(address) as far:
        for end in near, far:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            for source in select.select([near, far], [], [])[0]:
                try:
                    data = source.recv(1 << 20)
                except ConnectionResetError:  # how the client closes
                    return total
                if not data:
                    return total
                (far if source is near else near).sendall(data)
                total += len(data)


def measure(server, count, changed):
    keys = random.sample(range(count), changed)
    for side, file in enumerate(FILES):
        write(file, keys[side::2])
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(60)
        command = [SDB, "sync", FILES[0], "http://%s:%d" % listener.getsockname(), "data", "--json"]
        start = time.monotonic()
        with subprocess.Popen(command, stdout=subprocess.PIPE) as client:
            traffic = relay(listener, server)
            stats = json.load(client.stdout)
        seconds = time.monotonic() - start
    assert stats["updated_a"] + stats["updated_b"] == changed, stats
    assert sdb("kv", "scan", FILES[0], "data") == sdb("kv", "scan", FILES[1], "data")
    each = f"{traffic // changed:,}" if changed else ""
    print(f"| {count:,} | {changed:,} | {traffic:,} | {each} | {stats['requests']} | "
          f"{seconds:.2f} |", flush=True)


def main():
    random.seed(1)
    print("| keys | changed | bytes | bytes per change | requests | seconds |")
    print("|--:|--:|--:|--:|--:|--:|")
    for count in 10_000, 1_000_000:
        with tempfile.TemporaryDirectory() as folder:
            os.chdir(folder)
            write(FILES[0], range(count), "create data\nuse data")
            sdb("sync", "enable", FILES[0], "data")
            shutil.copy(*FILES)
            with serve(SDB, "--no-auth", database=FILES[1]) as server:
                for changed in 0, 1, 100, 10_000:
                    measure(server, count, changed)


main()
