# SPDX-License-Identifier: Apache-2.0
"""
Usage: search_bench.py SDB. Indexes, crawls and searches SQLite's documentation (sqlite3-doc).

One client sends each query 20 times over one connection, and gets 10 hits and the exact total.
Python's http.server serves the site, and its time counts.
"""
import http.client
import json
import os
import sys
import tempfile
import time
from urllib.parse import quote

from sdb_server import serve
from search_site import SQLITE_DOCS, Site

WORDS = ["foreign key", "write ahead log", "virtual table", "vacuum", "the"]
QUERIES = [
    ("words, no highlights", "query?highlight=false&q=", WORDS),
    ("words", "query?q=", WORDS),
    ("words and 2 facets", "query?facet=section,format&q=", WORDS),
    ("phrase", "query?q=", ['"foreign key"', '"write ahead log"', '"is not null"']),
    ("wildcard", "query?q=", ["trans*", "*point", "sqlite3_col*"]),
    ("spelling correction", "query?q=", ["foriegn key", "chekpoint", "transactoin"]),
    ("suggestions", "suggest?q=", ["va", "trans", "foreign k"])]


def cpu_seconds(server):
    with open(f"/proc/{server.process.pid}/stat") as file:
        return sum(map(int, file.read().split()[13:15])) / os.sysconf("SC_CLK_TCK")


def time_crawl(server, label, index, options):
    start, cpu = time.perf_counter(), cpu_seconds(server)
    server.request("POST", f"/v1/search/{index}/crawl", options)
    while (status := server.request("GET", f"/v1/search/{index}"))["crawl"]["state"] == "running":
        time.sleep(0.02)
    assert status["crawl"]["state"] == "done", status
    print(f"| {label} | {status['documents']} | {time.perf_counter() - start:.2f} "
          f"| {cpu_seconds(server) - cpu:.2f} |")


def time_queries(server, label, target, texts):
    connection, times, cpu = http.client.HTTPConnection(server.address), [], cpu_seconds(server)
    for text in texts * 20:
        start = time.perf_counter()
        connection.request("GET", f"/v1/search/site/{target}{quote(text)}",
                           headers={"Authorization": f"Bearer {server.token}"})
        body = connection.getresponse().read()
        times.append(1000 * (time.perf_counter() - start))
        reply = json.loads(body)
        assert reply.get("hits") or reply.get("suggestions"), (text, reply)
    connection.close()
    times.sort()
    print(f"| {label} | {times[len(times) // 2]:.2f} | {times[len(times) * 95 // 100]:.2f} "
          f"| {1000 * (cpu_seconds(server) - cpu) / len(times):.1f} |")


def main():
    site = Site(folder=SQLITE_DOCS)
    with serve(sys.argv[1], *site.allow, "--set", f"search.folders={SQLITE_DOCS}") as server:
        print("| indexing | pages | seconds | server CPU, s |\n|---|--:|--:|--:|")
        time_crawl(server, "folder", "files", {"folder": SQLITE_DOCS})
        time_crawl(server, "crawl", "site", {"url": site.url})
        time_crawl(server, "recrawl without changes", "site", {"url": site.url})
        print("\n| query | median, ms | 95th percentile, ms | server CPU, ms |\n|---|--:|--:|--:|")
        for row in QUERIES:
            time_queries(server, *row)


if os.path.exists(f"{SQLITE_DOCS}/index.html"):
    with tempfile.TemporaryDirectory(prefix="search-bench.", dir=os.getcwd()) as folder:
        os.chdir(folder)
        main()
else:
    print("bench-search was skipped: it needs the package sqlite3-doc")
