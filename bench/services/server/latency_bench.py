# SPDX-License-Identifier: Apache-2.0
"""Measures the latency of quick requests beside heavy work. usage: latency_bench.py SDB [SCALE]

Each kind of request has a connection of its own, and is due every 10 ms. Its latency counts from
that time, so a stall also counts for the requests that could not be sent during it.
$TOPOLOGY is `single` (the default), `primary` with one replica, or `cluster` with three nodes.
"""
import contextlib
import http.client
import json
import os
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterator, Optional

from sdb_server import Server, serve

SDB = os.path.abspath(sys.argv[1])
SCALE = float(sys.argv[2]) if len(sys.argv) > 2 else 1.0
INTERVAL_S = 0.01
SLOW_QUERIES = 16
ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n"
Request = tuple[str, str, Optional[bytes]]
REQUESTS: dict[str, Request] = {
    "/health": ("GET", "/health", None),
    "key read": ("GET", "/v1/kv/k/k", None),
    "SELECT 1": ("POST", "/v1/sql", b'{"sql": "SELECT 1"}'),
    "key write": ("PUT", "/v1/kv/k/k", b"v"),
    "one-row INSERT": ("POST", "/v1/sql", b'{"sql": "INSERT INTO small VALUES (1)"}')}


def probe(address: str, request: Request, stop: threading.Event) -> list[float]:
    """Returns the sorted latencies in ms."""
    connection = http.client.HTTPConnection(address)
    latencies: list[float] = []
    due = time.monotonic()
    while not stop.is_set() or not latencies or due < time.monotonic() - INTERVAL_S:
        time.sleep(max(0.0, due - time.monotonic()))
        connection.request(*request)
        reply = connection.getresponse()
        body = reply.read()
        latencies.append(1000 * (time.monotonic() - due))
        assert reply.status < 300, body
        due += INTERVAL_S
    return sorted(latencies)


def measure(server: Server, name: str, work: Callable[[], object]) -> None:
    stop = threading.Event()
    with ThreadPoolExecutor(len(REQUESTS)) as pool:
        probes = [pool.submit(probe, server.address, request, stop)
                  for request in REQUESTS.values()]
        start = time.monotonic()
        try:
            work()
        finally:
            seconds = time.monotonic() - start
            stop.set()
    cells = [f"{times[len(times) * 99 // 100]:.1f} ({times[-1]:.0f})"
             for times in (future.result() for future in probes)]
    print(f"| {name} | {seconds:.1f} | {' | '.join(cells)} |", flush=True)


@contextlib.contextmanager
def slow_queries(server: Server) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for _ in range(SLOW_QUERIES):
            connection = http.client.HTTPConnection(server.address)
            stack.callback(connection.close)
            connection.request("POST", "/v1/sql", json.dumps({"sql": ENDLESS}))
        yield


def insert(server: Server, table: str) -> None:
    server.sql(f"INSERT INTO {table} SELECT value, randomblob(100) "
               f"FROM generate_series(1, {int(2000000 * SCALE)})")


@contextlib.contextmanager
def start_servers(topology: str) -> Iterator[Server]:
    """Yields the one that accepts writes."""
    with contextlib.ExitStack() as stack:
        def start(name: str, *options: str) -> Server:
            server: Server = stack.enter_context(
                serve(SDB, "--no-auth", "--set=query_timeout=10m", *options, database=name))
            while not is_ready(server):
                time.sleep(0.1)
            return server

        member = ("--cluster", "127.0.0.1:0", "--secret-file", "cluster.secret")
        first = start("a.sdb", *{"single": (), "primary": ("--set=replication.backlog=1GiB",),
                                 "cluster": (*member, "--bootstrap")}[topology])
        if topology == "primary":
            start("b.sdb", "--replica-of", f"http://{first.address}")
        if topology == "cluster":
            for name in ("b.sdb", "c.sdb"):
                start(name, *member, "--join", first.facts["cluster"])
        yield first


def is_ready(server: Server) -> bool:
    with contextlib.closing(http.client.HTTPConnection(server.address)) as connection:
        connection.request("GET", "/ready")
        return connection.getresponse().status == 200


def main() -> None:
    with start_servers(os.environ.get("TOPOLOGY", "single")) as server:
        for table in ("first(a, b)", "second(a, b)", "small(a)"):
            server.sql(f"CREATE TABLE {table}")
        server.request(*REQUESTS["key write"])
        print("99th percentile (maximum) in ms\n")
        print(f"| during | s | {' | '.join(REQUESTS)} |\n|---|{'--:|' * (len(REQUESTS) + 1)}")
        measure(server, "the INSERT", lambda: insert(server, "first"))
        measure(server, "the index build", lambda: server.sql("CREATE INDEX i ON first(b)"))
        with slow_queries(server):
            measure(server, "the slow queries", lambda: time.sleep(5 * SCALE))
            measure(server, "the INSERT and the slow queries", lambda: insert(server, "second"))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="sdb-bench-latency.", dir=os.getcwd()) as folder:
        os.chdir(folder)
        main()
