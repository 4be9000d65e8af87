# SPDX-License-Identifier: Apache-2.0
"""A large transaction beside small writes. usage: large_scenarios.py SDB NAME"""
import os
import time
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Callable

from operation_steps import expect, run_scenario
from cluster_harness import FAST_TIMERS, Cluster, Node, wait_for

ROW_BYTES = int(os.environ.get("ROW_BYTES", "1000"))
ROWS = (120_000_000 if os.environ.get("SDB_TEST_FULL") == "1" else 24_000_000) // ROW_BYTES
INSERT = (f"WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < {ROWS}) "
          f"INSERT INTO t SELECT x, randomblob({ROW_BYTES}) FROM c")


def peak_bytes(node: Node) -> int:
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) * 1024


def longest_wait(work: Callable[[int], None], large: Future) -> float:
    """Repeats the work without a pause, so that one call meets the longest stall."""
    longest, count = 0.0, 0
    while not large.done():
        count += 1
        start = time.monotonic()
        work(count)
        longest = max(longest, time.monotonic() - start)
    return longest


def insert(sdb: str) -> None:
    """It prints the leader's growth, which a sanitizer would distort, and the longest waits."""
    with Cluster(sdb, ("--no-auth", "--set", "query_timeout=10m")) as cluster:
        leader = cluster.leader()
        leader.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        leader.sql("CREATE TABLE small(n)")
        before = peak_bytes(leader)

        def put(count: int) -> None:
            leader.call("PUT", "/v1/kv/small/key", b"%d" % count, timeout=300)

        def put_and_get(count: int) -> None:
            leader.call("PUT", "/v1/kv/small/read", b"%d" % count, timeout=300)
            assert leader.call("GET", "/v1/kv/small/read", timeout=300) == b"%d" % count

        def add_row(count: int) -> None:
            leader.call("POST", "/v1/sql", {"sql": f"INSERT INTO small VALUES ({count})"},
                        timeout=300)

        with ThreadPoolExecutor(4) as pool:
            start = time.monotonic()
            large = pool.submit(leader.request, "POST", "/v1/sql", {"sql": INSERT}, timeout=300)
            waits = {work.__name__: pool.submit(longest_wait, work, large)
                     for work in (put, put_and_get, add_row)}
        assert large.result().status == 200, large.result().body
        print(f"# it took {time.monotonic() - start:.1f} s, and the leader grew by "
              f"{(peak_bytes(leader) - before) / 1e6:.0f} MB; the longest waits were",
              ", ".join(f"{name} {wait.result():.2f} s" for name, wait in waits.items()))
        wait_for(lambda: not list(Path().glob("**/spool")), "the deletion of the spool")
        leader.stop()
        others = [node for node in cluster.nodes if node is not leader]
        rows = expect(200, others, "POST", "/v1/sql",
                      {"sql": "SELECT count(*), sum(id), sum(length(v)) FROM t"}).json()["rows"]
        assert rows == [[ROWS, ROWS * (ROWS + 1) // 2, ROWS * ROW_BYTES]], rows


def change_of_leader(sdb: str) -> None:
    """The leader hands over while it sends the pieces. Whatever the client is told must be true."""
    with Cluster(sdb, (*FAST_TIMERS, "--no-auth", "--set", "query_timeout=10m")) as cluster:
        leader, successor, _ = cluster.roles()
        leader.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        before = leader.status()["commit_index"]
        with ThreadPoolExecutor() as pool:
            large = pool.submit(leader.request, "POST", "/v1/sql", {"sql": INSERT}, timeout=300)
            wait_for(lambda: large.done() or leader.status()["commit_index"] > before + 1, "pieces")
            expect(200, [leader], "POST", "/v1/cluster/transfer", {"to": successor.id})
        reply = large.result()
        print(f"# the insert got {reply.status} {reply.body.decode().strip()}")
        assert reply.status in (200, 503), reply
        for node in cluster.nodes:
            rows = expect(200, [node], "POST", "/v1/sql", {"sql": "SELECT count(*) FROM t"}).json()
            assert rows["rows"] == [[ROWS if reply.status == 200 else 0]], rows


def redis_writes(sdb: str) -> None:
    """Counters inside and outside the span of a large MSET lose no increment."""
    keys = 60_000
    with Cluster(sdb, ("--no-auth",)) as cluster:
        leader, follower, other = cluster.roles()

        def write_large() -> None:
            writer, reader = leader.redis(300), follower.redis(300)
            for value in ("a", "b" * 200):  # the second is sent in pieces
                writer.call("MSET", *(word for i in range(keys) for word in (f"k{i}", value)))
                assert reader.call("STRLEN", "k9999") == len(value)

        def count(database: int, large: Future) -> int:
            client, total = leader.redis(300), 0
            client.call("SELECT", database)
            while not large.done():
                total += 1
                assert client.call("INCR", "k5-counter") == total
            return total

        with ThreadPoolExecutor(3) as pool:
            large = pool.submit(write_large)
            totals = [pool.submit(count, database, large) for database in (0, 1)]
        large.result()
        leader.stop()
        client = cluster.leader([follower, other]).redis(300)
        for database, total in enumerate(totals):
            client.call("SELECT", database)
            assert client.call("INCR", "k5-counter") == total.result() + 1
            assert client.call("DBSIZE") == (1 if database else keys + 1)


run_scenario(insert, change_of_leader, redis_writes)
