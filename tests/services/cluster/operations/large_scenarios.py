# SPDX-License-Identifier: Apache-2.0
"""A large transaction beside small writes. usage: large_scenarios.py SDB NAME"""
import os
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from operation_steps import expect, run_scenario
from cluster_harness import Cluster, Node

ROWS = 120_000 if os.environ.get("SDB_TEST_FULL") == "1" else 24_000
INSERT = (f"WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < {ROWS}) "
          "INSERT INTO t SELECT x, randomblob(1000) FROM c")


def peak_bytes(node: Node) -> int:
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) * 1024


def insert(sdb: str) -> None:
    """It prints the leader's growth, which a sanitizer would distort, and the longest wait."""
    with Cluster(sdb, ("--no-auth", "--set", "query_timeout=10m")) as cluster:
        leader = cluster.leader()
        leader.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        before, longest, count = peak_bytes(leader), 0.0, 0
        with ThreadPoolExecutor() as pool:
            large = pool.submit(leader.request, "POST", "/v1/sql", {"sql": INSERT}, timeout=300)
            while not large.done():
                count += 1
                start = time.monotonic()
                small = leader.request("PUT", "/v1/kv/small/key", str(count).encode(), timeout=300)
                longest = max(longest, time.monotonic() - start)
                assert small.status == 204, small.body
                assert leader.request("GET", "/v1/kv/small/key", timeout=300).body == b"%d" % count
        assert large.result().status == 200, large.result().body
        print(f"# the leader grew by {(peak_bytes(leader) - before) / 1e6:.0f} MB; "
              f"the slowest of {count} small writes took {longest:.1f} s")
        assert not list(Path().glob("**/spool"))
        leader.stop()
        others = [node for node in cluster.nodes if node is not leader]
        rows = expect(200, others, "POST", "/v1/sql",
                      {"sql": "SELECT count(*), sum(id), sum(length(v)) FROM t"}).json()["rows"]
        assert rows == [[ROWS, ROWS * (ROWS + 1) // 2, ROWS * 1000]], rows


run_scenario(insert)
