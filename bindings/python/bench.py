# SPDX-License-Identifier: Apache-2.0
"""Compares the package with sqlite3 and lmdb. README.md describes the method."""

import random
import sqlite3
import statistics
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any

import lmdb

import sdb

ROUNDS = 3
ROWS = 1_000_000
OPERATIONS = 200_000
VALUE = bytes(range(100))

rates: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))


@contextmanager
def timed(work: str, system: str, count: int) -> Iterator[None]:
    start = time.perf_counter()
    yield
    rates[work][system].append(count / (time.perf_counter() - start))


def run_sql(module: Any, folder: str, rows: list[tuple[int, str, float]], ids: list[int]) -> None:
    system = module.__name__
    with closing(module.connect(f"{folder}/{system}.db")) as db:
        db.executescript("""
            PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -262144;
            CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT, score REAL)""")
        with timed("executemany", system, ROWS), db:
            db.executemany("INSERT INTO t VALUES (?, ?, ?)", rows)
        for work in "point SELECT", "point SELECT, one transaction":
            with timed(work, system, len(ids)):
                for key in ids:
                    row = db.execute("SELECT name, score FROM t WHERE id = ?", (key,)).fetchone()
            assert row == rows[ids[-1]][1:]
            db.execute("COMMIT" if db.in_transaction else "BEGIN")
        with timed("fetchall", system, ROWS):
            fetched = db.execute("SELECT * FROM t").fetchall()
        assert fetched == rows


def run_keyspace(folder: str, keys: list[bytes], lookups: list[bytes]) -> None:
    with closing(sdb.connect(f"{folder}/keys.sdb")) as db:
        space = db.keyspace("keys")
        with timed("put, one transaction", "sdb", len(keys)), db.transaction():
            for key in keys:
                space.put(key, VALUE)
        with timed("get, one transaction", "sdb", len(keys)), db.transaction():
            for key in lookups:
                assert space.get(key)
        with timed("get", "sdb", len(keys)):
            for key in lookups:
                assert space.get(key)
        db.execute("PRAGMA synchronous = OFF")
        with timed("put, no sync", "sdb", len(keys) // 10):
            for key in lookups[::10]:
                space.put(key, VALUE[::-1])


def run_lmdb(folder: str, keys: list[bytes], lookups: list[bytes]) -> None:
    with lmdb.open(f"{folder}/lmdb", map_size=1 << 30) as db:
        with timed("put, one transaction", "lmdb", len(keys)), db.begin(write=True) as txn:
            for key in keys:
                txn.put(key, VALUE)
        with timed("get, one transaction", "lmdb", len(keys)), db.begin() as txn:
            for key in lookups:
                assert txn.get(key)
        with timed("get", "lmdb", len(keys)):
            for key in lookups:
                with db.begin() as txn:
                    assert txn.get(key)
    with lmdb.open(f"{folder}/lmdb", map_size=1 << 30, sync=False) as db:
        with timed("put, no sync", "lmdb", len(keys) // 10):
            for key in lookups[::10]:
                with db.begin(write=True) as txn:
                    txn.put(key, VALUE[::-1])


def main() -> None:
    chance = random.Random(1)
    rows = [(i, f"name-{i}", i / 7) for i in range(ROWS)]
    ids = chance.choices(range(ROWS), k=OPERATIONS)
    keys = [chance.randbytes(16) for _ in range(OPERATIONS)]
    lookups = chance.sample(keys, len(keys))
    for _ in range(ROUNDS):
        with tempfile.TemporaryDirectory(dir=".") as folder:
            run_sql(sdb, folder, rows, ids)
            run_sql(sqlite3, folder, rows, ids)
            run_keyspace(folder, keys, lookups)
            run_lmdb(folder, keys, lookups)
    print(f"sdb {sdb.__version__}, SQLite {sqlite3.sqlite_version}, lmdb {lmdb.__version__}\n")
    print("| work | sdb, per second | peer | per second | ratio |\n|---|--:|---|--:|--:|")
    for work, systems in rates.items():
        _, peer = systems
        ours, theirs = statistics.median(systems["sdb"]), statistics.median(systems[peer])
        print(f"| {work} | {ours:,.0f} | {peer} | {theirs:,.0f} | {ours / theirs:.2f} |")


if __name__ == "__main__":
    main()
