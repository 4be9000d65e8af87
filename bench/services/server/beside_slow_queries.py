# SPDX-License-Identifier: Apache-2.0
"""Measures the latency of quick requests while endless queries run.

usage: PYTHONPATH=tests/lib beside_slow_queries.py SDB [SLOW_QUERIES [SECONDS]]
"""
import http.client
import json
import os
import sys
import tempfile
import time

from sdb_server import serve

ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n"
REQUESTS = {"a small write": ("PUT", "/v1/kv/k/k", b"v"),
            "a key read": ("GET", "/v1/kv/k/k", None),
            "/health": ("GET", "/health", None),
            "SELECT 1": ("POST", "/v1/sql", b'{"sql": "SELECT 1"}')}


def measure(address: str, seconds: float) -> dict[str, list[float]]:
    connection = http.client.HTTPConnection(address)
    samples: dict[str, list[float]] = {name: [] for name in REQUESTS}
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for name, request in REQUESTS.items():
            time.sleep(0.002)
            start = time.monotonic()
            connection.request(*request)
            reply = connection.getresponse()
            body = reply.read()
            samples[name].append(1000 * (time.monotonic() - start))
            assert reply.status < 300, body
    return samples


def main(sdb: str, count: str = "16", seconds: str = "10") -> None:
    with serve(sdb, "--no-auth") as server:
        slow = [http.client.HTTPConnection(server.address) for _ in range(int(count))]
        for connection in slow:
            connection.request("POST", "/v1/sql", json.dumps({"sql": ENDLESS}))
        print("| request | samples | median, ms | 99th percentile, ms |\n|---|--:|--:|--:|")
        for name, times in measure(server.address, float(seconds)).items():
            times.sort()
            print(f"| {name} | {len(times)} | {times[len(times) // 2]:.1f} "
                  f"| {times[len(times) * 99 // 100]:.1f} |")
        for connection in slow:
            connection.close()


if __name__ == "__main__":
    program = os.path.abspath(sys.argv[1])
    with tempfile.TemporaryDirectory(dir=os.getcwd()) as folder:
        os.chdir(folder)
        main(program, *sys.argv[2:])
