#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Analytic queries on column tables beside DuckDB. `make bench-analytics` runs it.

DuckDB generates each suite's tables as CSV, and both engines load them with the same types. Each
query has the same text for both, and its title says if sdb runs it in the standard dialect. It runs
once for its answer, and then several times for the median elapsed and CPU times, during which its
rows are fetched but not formatted. A wrong answer or an error makes the exit status 1.
"""
import argparse
import ctypes
import itertools
import math
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import tpcds

HERE = Path(__file__).resolve().parent
SUITES = ["clickbench", "groupby", "join", "weblog", "retail", "ssb", "json", "jsonl", "csv",
          "tpcds"]
SLOW_MS = 50  # the slowest ratio is taken among queries that take either engine longer than this
REAL_TOLERANCE = 1e-9


@dataclass
class Query:
    name: str
    title: str
    text: str


class Times(NamedTuple):
    elapsed_ms: float
    cpu_ms: float


def read_queries(options: argparse.Namespace, suite: str) -> list[Query]:
    text = tpcds.queries(options.tpcds) if suite == "tpcds" else (HERE / f"{suite}.sql").read_text()
    parts = re.findall(r"^-- (q\d+): (.*)\n([^;]*;)", text, re.M)
    return [Query(*part) for part in parts if not options.query or part[0] in options.query]


def run(command: list[str], folder: Path, script: str = "") -> None:
    subprocess.run(command, input=script, text=True, cwd=folder, check=True,
                   stdout=subprocess.DEVNULL)


def load(options: argparse.Namespace, suite: str, folder: Path) -> None:
    """Creates the two databases of a suite, unless an earlier run has."""
    if (folder / "loaded").exists():
        return
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    theirs = (HERE / "macros.sql").read_text()
    theirs += f"CREATE TEMP MACRO row_total() AS {options.rows}::BIGINT;\n"
    source = (tpcds.tables(options.tpcds) if suite == "tpcds"
              else (HERE / f"{suite}.data.sql").read_text().replace("\n--   ", " "))
    table = re.compile(r"^-- table: (\w+)(.*)\n([\s\S]*?);$", re.M)
    tables = table.findall(source)
    theirs += table.sub(r"CREATE TABLE \1\2; INSERT INTO \1 \3; COPY \1 TO '\1.load.csv';", source)
    run([options.duckdb, "-bail", "peer.duckdb"], folder, theirs)
    for name, columns, _ in tables:
        strict = columns.replace("BIGINT", "INTEGER").replace("DOUBLE", "REAL")
        run([options.sdb, "column.sdb", f"CREATE TABLE {name}{strict} STRICT, ENGINE = COLUMN"],
            folder)
        run([options.sdb, "import", "column.sdb", f"{name}.load.csv", "--table", name, "--header"],
            folder)
        (folder / f"{name}.load.csv").unlink()
    (folder / "loaded").touch()


class Peer:
    """A DuckDB shell. Its own timer counts whole milliseconds, so queries are timed from here."""

    def __init__(self, options: argparse.Namespace, folder: Path) -> None:
        self.process = subprocess.Popen(
            [options.duckdb, "-bail", "-readonly", str(folder / "peer.duckdb")], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd=folder)
        clock = ctypes.c_int()
        if ctypes.CDLL(None).clock_getcpuclockid(self.process.pid, ctypes.byref(clock)):
            sys.exit("cannot read DuckDB's CPU time")
        self.cpu_clock = clock.value
        self.run(f"SET threads = {options.threads};\n.headers off\n.nullvalue ''")
        self.run("SET default_null_order = 'nulls_first_on_asc_last_on_desc';")
        if folder.name.startswith("tpcds"):
            self.run("SET integer_division = true;")

    def run(self, script: str) -> Times:
        assert self.process.stdin and self.process.stdout
        cpu_before, begun = time.clock_gettime(self.cpu_clock), time.perf_counter()
        self.process.stdin.write(f"{script}\n.print done\n")
        self.process.stdin.flush()
        if self.process.stdout.readline() != "done\n":
            sys.exit(f"DuckDB failed on: {script}")
        return Times((time.perf_counter() - begun) * 1000,
                     (time.clock_gettime(self.cpu_clock) - cpu_before) * 1000)

    def measure(self, query: Query, runs: int, answer: Path) -> Times:
        self.run(f".mode list\n.output '{answer}'\n{query.text}\n.output\n.mode trash")
        return Times(*map(statistics.median, zip(*(self.run(query.text) for _ in range(runs)))))

    def close(self) -> None:
        self.process.communicate()


def measure_sdb(options: argparse.Namespace, folder: Path, query: Query,
                scratch: Path) -> tuple[Times, int] | None:
    """Returns the times and the peak memory in MB, or None after an error."""
    path = scratch / "ours.sql"
    is_standard = query.title.endswith("in the standard dialect")
    path.write_text("/* sdb:standard */ " * is_standard + query.text)
    half = str(options.memory // 2)
    done = subprocess.run(
        [options.build / "bench/models/column/column_queries", folder / "column.sdb",
         str(options.threads), half, half, str(options.runs), scratch, path],
        text=True, stdout=subprocess.PIPE, check=False, cwd=folder)
    words = done.stdout.split()
    return None if done.returncode else (Times(float(words[1]), float(words[2])), int(words[-1]))


def same_value(ours: str, theirs: str) -> bool:
    """Only reals may differ, and only by rounding. Decimals with 2 or 4 places count as exact."""
    if ours == theirs:
        return True
    if re.fullmatch(r"-?\d+ -?\d+|-?\d+\.\d\d -?\d+\.\d\d|-?\d+\.\d{4} -?\d+\.\d{4}",
                    f"{ours} {theirs}"):
        return False
    try:
        return math.isclose(float(ours), float(theirs), rel_tol=REAL_TOLERANCE)
    except ValueError:
        return False


def same_answer(ours: Path, theirs: Path) -> bool:
    with ours.open() as left, theirs.open() as right:
        for a, b in itertools.zip_longest(left, right):
            if a == b:
                continue
            if a is None or b is None or a.count("|") != b.count("|") or not all(
                    map(same_value, a.rstrip("\n").split("|"), b.rstrip("\n").split("|"))):
                print(f"sdb has {a!r}, and DuckDB {b!r}", file=sys.stderr)
                return False
    return True


def run_suite(options: argparse.Namespace, suite: str, folder: Path, scratch: Path) -> bool:
    """Prints a suite's table, and returns whether all answers are right."""
    queries = read_queries(options, suite)
    if not queries:
        return True
    ratios: list[float] = []
    slow: list[tuple[float, str]] = []
    right = peak = 0
    peer = Peer(options, folder)
    print(f"\n| {suite} | sdb | DuckDB | ratio | peak MB | answer | ratio by CPU time |\n"
          "|---|--:|--:|--:|--:|---|--:|")
    for query in queries:
        theirs, their_cpu = peer.measure(query, options.runs, scratch / "theirs.out")
        measured = measure_sdb(options, folder, query, scratch)
        if not measured:
            print(f"| {query.name} {query.title} | | {theirs:.1f} | | | FAILED | |", flush=True)
            continue
        (ours, our_cpu), memory = measured
        is_right = same_answer(scratch / "ours.out", scratch / "theirs.out")
        right += is_right
        peak = max(peak, memory)
        ratios.append(theirs / max(ours, 0.01))
        if max(ours, theirs) > SLOW_MS:
            slow.append((ratios[-1], query.name))
        print(f"| {query.name} {query.title} | {ours:.1f} | {theirs:.1f} | {ratios[-1]:.2f} | "
              f"{memory} | {'right' if is_right else 'WRONG'} | "
              f"{their_cpu / max(our_cpu, 0.01):.2f} |", flush=True)
    peer.close()
    print(f"\n{suite}: {right} of {len(queries)} right", end="")
    if ratios:
        print(f"; geometric mean {statistics.geometric_mean(ratios):.2f}; peak {peak} MB", end="")
    if slow:
        print(f"; slowest over {SLOW_MS} ms {min(slow)[0]:.2f} ({min(slow)[1]})", end="")
    print(flush=True)
    return right == len(queries)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=lambda path: Path(path).resolve(), help="the build directory")
    parser.add_argument("--rows", type=int, default=1_000_000, help="of each large table")
    parser.add_argument("--suite", nargs="+", choices=SUITES, help="all, but tpcds needs --tpcds")
    parser.add_argument("--tpcds", type=Path, help="the folder with its schema and queries")
    parser.add_argument("--query", nargs="+", default=[], help="only these, such as q07")
    parser.add_argument("--runs", type=int, default=5, help="timed runs of each query")
    parser.add_argument("--threads", type=int, default=2)
    parser.add_argument("--memory", type=int, default=0,
                        help="MB for sdb, half for its caches and half for the statement")
    parser.add_argument("--data", type=Path, help="keeps the databases here for later runs")
    parser.add_argument("--load-only", action="store_true")
    parser.add_argument("--sdb", type=lambda path: Path(path).resolve(),
                        help="the shell that loads the data (BUILD/sdb)")
    options = parser.parse_args()
    if options.rows < 10_000 or options.runs < 1 or options.threads < 1 or options.memory < 0:
        parser.error("--rows must be at least 10000, --runs and --threads 1, and --memory 0")
    options.suite = options.suite or [name for name in SUITES if options.tpcds or name != "tpcds"]
    if "tpcds" in options.suite and not options.tpcds:
        parser.error("the suite tpcds needs --tpcds; tpcds.py says what that folder holds")
    options.sdb = options.sdb or options.build / "sdb"
    options.duckdb = shutil.which(
        "duckdb", path=f"{os.environ.get('PATH', '')}:{options.build / 'duckdb/bin'}")
    if not options.duckdb:
        parser.error("there is no duckdb on PATH; ./bootstrap deps all installs it")
    return options


def main() -> int:
    options = parse_options()
    version = subprocess.check_output([options.duckdb, "-version"], text=True).split()[0]
    print(f"{options.rows} rows, {options.threads} threads, DuckDB {version}; ms, medians of "
          f"{options.runs} warm runs. Above 1, the ratio favours sdb.")
    are_right = True
    with tempfile.TemporaryDirectory(prefix="sdb-analytics.") as scratch:
        for suite in options.suite:
            folder = (options.data or Path(scratch)).resolve() / f"{suite}-{options.rows}"
            load(options, suite, folder)
            if not options.load_only:
                are_right &= run_suite(options, suite, folder, Path(scratch))
    return 0 if are_right else 1


if __name__ == "__main__":
    sys.exit(main())
