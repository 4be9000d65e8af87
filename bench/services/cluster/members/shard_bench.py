# SPDX-License-Identifier: Apache-2.0
"""Measures commits across shards, and the stall of a move. usage: shard_bench.py SDB

Three nodes on loopback have 3 groups of 3 replicas and default settings. wrk sends transfers
between two of 30,000 accounts to one node. Each figure is the median of 3 alternating runs of a
second. Then a shard of 100,000 values of 256 bytes moves 5 times, while one client writes to it
without a pause.
"""
import concurrent.futures
import http.client
import os
import random
import statistics
import subprocess
import sys
import tempfile
import threading
import time

from cluster_harness import Cluster

SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "shard_transfers.lua")
ROUNDS, MOVES, MOVED_KEYS, VALUE = 3, 5, 100000, "v" * 256


def move(node, directory, group):
    node.call("POST", "/v1/shards/keyspaces/bank/move", {"directory": directory, "group": group})
    while node.call("GET", "/v1/shards")["pending"]:
        time.sleep(0.05)


def transfers(node, clients, distance):
    """Returns the commits per second, and their median time in milliseconds."""
    rate, median, errors = map(float, subprocess.check_output(
        ["wrk", "-t1", f"-c{clients}", "-d1s", "-s", SCRIPT, "-H",
         f"Authorization: Bearer {node.cluster.token}", f"{node.url}/v1/shards/transaction", "--",
         str(distance)]).split()[-3:])
    assert not errors, f"{errors} requests failed"
    return rate, median


def compare_commits(node):
    print("| transfer | in one shard | across two | cost |\n|---|---|---|---|")
    for clients in (1, 64):
        rounds = [transfers(node, clients, 0) + transfers(node, clients, 1) for _ in range(ROUNDS)]
        one_rate, one_ms, two_rate, two_ms = map(statistics.median, zip(*rounds))
        name = f"{clients} clients" if clients > 1 else "1 client"
        print(f"| {name}, median | {one_ms:.2f} ms | {two_ms:.2f} ms | {two_ms / one_ms:.2f}x |")
        print(f"| {name}, per second | {one_rate:,.0f} | {two_rate:,.0f} | "
              f"{one_rate / two_rate:.2f}x |")


def write_until(node, is_done):
    """Returns the longest write in milliseconds."""
    connection, longest = http.client.HTTPConnection(node.http), 0
    while not is_done.is_set():
        started = time.perf_counter()
        connection.request("PUT", f"/v1/kv/bank/big/{random.randrange(MOVED_KEYS)}", VALUE,
                           {"Authorization": f"Bearer {node.cluster.token}"})
        reply = connection.getresponse()
        body = reply.read()
        assert reply.status == 204, body
        longest = max(longest, time.perf_counter() - started)
    return longest * 1000


def while_writing(node, action, *arguments):
    """Returns the seconds that the action takes, and the longest write meanwhile."""
    is_done, started = threading.Event(), time.perf_counter()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write_until, node, is_done)
        try:
            action(*arguments)
        finally:
            is_done.set()
    return time.perf_counter() - started, writer.result()


def measure_moves(node):
    move(node, "big", 3)
    for first in range(0, MOVED_KEYS, 1000):
        node.call("POST", "/v1/shards/transaction", {"keyspace": "bank", "ops": [
            {"op": "put", "key": f"big/{i}", "value": VALUE} for i in range(first, first + 1000)]})
    _, usual = while_writing(node, time.sleep, 2)
    seconds, stalls = zip(*(while_writing(node, move, node, "big", i % 3 + 1) for i in range(MOVES)))
    assert node.call("GET", "/v1/kv/bank?prefix=big/&count")["count"] == MOVED_KEYS
    print(f"\n| a shard of {MOVED_KEYS:,} keys | median of {MOVES} moves | worst | without a move |")
    print("|---|---|---|---|")
    print(f"| longest write | {statistics.median(stalls):.0f} ms | {max(stalls):.0f} ms | "
          f"{usual:.0f} ms |")
    print(f"| whole move | {statistics.median(seconds):.2f} s | {max(seconds):.2f} s | |")


def main():
    with tempfile.TemporaryDirectory(dir=os.getcwd()) as folder:
        os.chdir(folder)
        with Cluster(sys.argv[1], ()) as cluster:
            node = cluster.nodes[0]
            node.call("PUT", "/v1/shards/keyspaces/bank", {"strategy": "directory"})
            for group in (1, 2, 3):
                move(node, str(group), group)
            compare_commits(node)
            measure_moves(node)


main()
