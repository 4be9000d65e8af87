# SPDX-License-Identifier: Apache-2.0
"""Usage: jobs_bench.py SDB WAITING. Prints the lateness of jobs; see docs/messaging/scheduler.md."""
import json
import os
import re
import socket
import sys
import tempfile
import threading
import time

from sdb_server import serve

SECONDS, LEAD_MS, BATCH = 8, 2000, 10000
RECORD = ("INSERT INTO lateness VALUES(round((julianday('now') - 2440587.5) * 86400000) "
          "- :scheduled_ms)")


def now_ms():
    return int(time.time() * 1000)


def schedule(server, first, count, name, at, action):
    """`name` and `at` are SQL expressions of the job's number i."""
    server.request("POST", "/v1/sql", {"params": [json.dumps(action)], "sql": f"""
        WITH RECURSIVE n(i) AS (SELECT {first} UNION ALL SELECT i + 1 FROM n LIMIT {count})
        SELECT count(job_schedule({name}, json_set(?1, '$.at', {at}))) FROM n"""})


def receive(listener, arrivals):
    while True:
        with listener.accept()[0] as connection, connection.makefile("rb") as lines:
            head = b"".join(iter(lambda: lines.readline().rstrip(), b""))
            arrivals.append(now_ms() - int(re.search(rb"Sdb-Job-Scheduled: (\d+)", head)[1]))
            connection.sendall(b"HTTP/1.1 204 No Content\r\n\r\n")


def measure(server, waiting, title, count, span_ms, action, collect):
    # The names fall between those of the waiting jobs, so the records are on scattered pages.
    start_ms = now_ms() + LEAD_MS
    name = f"printf('job-%08d-{start_ms}-%d', i * 7919 % {waiting}, i)"
    server.sql("DELETE FROM lateness")
    schedule(server, 0, count, name, f"{start_ms} + i * {span_ms} / {count}", action)
    time.sleep(max(0, start_ms + span_ms + 500 - now_ms()) / 1000)
    while len(samples := sorted(collect(name, count))) < count:
        assert now_ms() < start_ms + 120000, f"only {len(samples)} of {count} jobs ran"
        time.sleep(0.5)
    assert len(samples) == count and samples[0] >= 0, "a job ran twice, or early"
    print(f"| {title} | {count:,} | {samples[count // 2]:.0f} | {samples[count * 99 // 100]:.0f} "
          f"| {samples[-1]:.0f} |", flush=True)


def benchmark(server, waiting):
    def from_table(*_):
        return [row[0] for row in server.sql("SELECT * FROM lateness")]

    def from_history(name, count):
        return [row[0] for row in server.sql(f"""
            WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT {count})
            SELECT ended_ms - scheduled_ms FROM n, job_history({name})""")]

    listener, arrivals = socket.create_server(("127.0.0.1", 0)), []
    threading.Thread(target=receive, args=(listener, arrivals), daemon=True).start()
    sql, queue = {"sql": RECORD}, {"queue": "q"}
    http = {"url": f"http://127.0.0.1:{listener.getsockname()[1]}/"}
    server.sql("CREATE TABLE lateness(ms)")
    server.sql("SELECT queue_create('q')")
    start_ms = now_ms()
    for first in range(0, waiting, BATCH):
        schedule(server, first, min(BATCH, waiting - first), "printf('job-%08d', i)",
                 f"{start_ms} + 3600000 + i * 2654435761 % 2592000000",
                 (sql, queue, http)[first // BATCH % 3])
    print(f"Lateness in ms with {waiting:,} jobs waiting, which were scheduled in "
          f"{(now_ms() - start_ms) / 1000:.1f} s. Required p99: 1,000; target: 50.\n")
    print("| due jobs | count | p50 | p99 | max |\n|---|--:|--:|--:|--:|")
    for title, rate, action, collect in (("SQL", 1000, sql, from_table),
                                         ("queue", 1000, queue, from_history),
                                         ("HTTP", 200, http, lambda *_: arrivals)):
        measure(server, waiting, f"{title}, {rate:,} a second", rate * SECONDS, SECONDS * 1000,
                action, collect)
    measure(server, waiting, "SQL, all at one instant", 10000, 0, sql, from_table)


with tempfile.TemporaryDirectory(dir=os.getcwd()) as folder:
    os.chdir(folder)
    with serve(sys.argv[1]) as running:
        benchmark(running, int(sys.argv[2]))
