# SPDX-License-Identifier: Apache-2.0
"""
Usage: cranfield.py SDB FOLDER. Relevance on Cleverdon's Cranfield collection, as TAP.

The index has the default options, and each query matches any of its words. Judgments 1 (best) to 4
have the gains 15, 7, 3 and 1. The baseline is SQLite's FTS5 with the same stemmer and boosts.
"""
import collections
import math
import os
import re
import sqlite3
import statistics
import sys
import tempfile
from pathlib import Path

from sdb_server import serve

SDB, FOLDER = os.path.abspath(sys.argv[1]), Path(sys.argv[2]).resolve()


def records(name):
    """The judgments number the records by position."""
    for number, text in enumerate(re.split(r"(?m)^\.I ", (FOLDER / name).read_text())[1:], 1):
        parts = re.split(r"(?m)^\.([TABW])\s*$", text)
        yield number, dict(zip(parts[1::2], parts[2::2]))


def discounted(values):
    return sum(gain / math.log2(rank + 2) for rank, gain in enumerate(values[:10]))


def measure(search):
    scores = []
    for number, fields in records("cran.qry"):
        judged = gains[number]
        found = [judged.get(id, 0) for id in search(re.findall("[a-z0-9]+", fields["W"]))]
        ranks = [rank for rank, gain in enumerate(found, 1) if gain]
        scores.append((discounted(found) / discounted(sorted(judged.values(), reverse=True)),
                       sum(i / rank for i, rank in enumerate(ranks, 1)) / len(judged)))
    return [statistics.mean(column) for column in zip(*scores)]


gains = collections.defaultdict(dict)
for query, document, grade in re.findall(r"(\d+) +(\d+) +([1-4])\b",
                                         (FOLDER / "cranqrel").read_text()):
    gains[int(query)][int(document)] = 2 ** (5 - int(grade)) - 1
documents = [{"id": id, "title": fields["T"], "body": fields["W"]}
             for id, fields in records("cran.all.1400")]

peer = sqlite3.connect(":memory:")
peer.execute("CREATE VIRTUAL TABLE t USING fts5(title, body, tokenize = porter)")
peer.executemany("INSERT INTO t(rowid, title, body) VALUES(:id, :title, :body)", documents)
baseline = measure(lambda words: [id for id, in peer.execute(
    "SELECT rowid FROM t(?) ORDER BY bm25(t, 5, 1) LIMIT 100", [" OR ".join(words)])])

with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    with serve(SDB) as server:
        server.request("POST", "/v1/search/cran/documents", documents)
        target = "/v1/search/cran/query?match=any&limit=100&highlight=false&q="
        own = measure(lambda words: [int(hit["id"]) for hit in
                                     server.request("GET", target + "+".join(words))["hits"]])

passed = [value >= other - 0.01 for value, other in zip(own, baseline)]
for name, value, other, is_ok in zip(("nDCG@10", "MAP@100"), own, baseline, passed):
    print(f"{'ok' if is_ok else 'not ok'} - {name} on Cranfield, {len(gains)} queries: "
          f"{value:.3f} (FTS5: {other:.3f})")
print("1..2")
sys.exit(not all(passed))
