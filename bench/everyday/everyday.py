# SPDX-License-Identifier: Apache-2.0
"""Everyday work on sdb beside SQLite, through Python's sqlite3 module with default settings.

The engines take turns. Each run is a new process with a new file, which loads one engine as
libsqlite3.so.0. The table has medians, and the ratio is SQLite's time divided by sdb's.
The JSONB jobs need SQLite 3.45 or later.
"""
import argparse
import hashlib
import json
import os
import re
import resource
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time
from typing import NamedTuple

import jobs
import sweeps


class Result(NamedTuple):
    seconds: float
    peak_mib: float = 0
    digest: str = ""


def measure(suite: str, names: list[str], path: str) -> dict[str, Result]:
    """Runs in the child process."""
    db = sqlite3.connect(path)
    if suite == "list":
        return {sql: Result(0) for sql in sweeps.list_functions(db)}
    if suite == "source":
        return {db.execute("SELECT sqlite_version() || ' ' || sqlite_source_id()").fetchone()[0]:
                Result(0)}
    if suite != "jobs":
        db.isolation_level = None
        sweeps.create(db)
        timer = sweeps.time_function if suite == "functions" else sweeps.time_statement
        return {sql: Result(timer(db, sql)) for sql in names}
    work = jobs.JOBS[names[0]](db, path)
    start = time.perf_counter()
    value = work()
    seconds = time.perf_counter() - start
    peak_mib = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    db.close()
    return {names[0]: Result(seconds, peak_mib, hashlib.sha256(repr(value).encode()).hexdigest())}


def run_child(library: str, suite: str, names: list[str]) -> dict[str, Result]:
    with tempfile.TemporaryDirectory(prefix="sdb-everyday.") as folder:
        os.symlink(os.path.abspath(library), os.path.join(folder, "libsqlite3.so.0"))
        path = os.pathsep.join([folder, os.path.dirname(os.path.abspath(library))])
        output = subprocess.run([sys.executable, "-B", __file__, "--child"], text=True, check=True,
                                input=json.dumps([suite, names, os.path.join(folder, "db")]),
                                stdout=subprocess.PIPE,
                                env={**os.environ, "LD_LIBRARY_PATH": path}).stdout
    return {name: Result(*values) for name, values in json.loads(output).items()}


def report(suite: str, names: list[str], libraries: list[str], runs: int) -> list[float]:
    """Prints a row for each name, and returns the ratios."""
    turns = [[run_child(library, suite, names) for library in libraries] for _ in range(runs)]
    ratios = []
    for name in names:
        if len({results[name].digest for turn in turns for results in turn}) > 1:
            sys.exit(f"{name}: the engines give different results")
        ours, theirs = (statistics.median(turn[i][name].seconds for turn in turns) for i in (0, 1))
        memory = "".join(f" {max(turn[i][name].peak_mib for turn in turns):.0f} |"
                         for i in (0, 1) if suite == "jobs")
        ratios.append(theirs / ours)
        label = name.replace("|", "\\|")
        print(f"| {label} | {ours * 1e3:.1f} | {theirs * 1e3:.1f} | {ratios[-1]:.2f} |{memory}",
              flush=True)
    return ratios


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sdb", help="the path of libsdb-sqlite3.so")
    parser.add_argument("sqlite", help="the path of SQLite's libsqlite3.so.0")
    parser.add_argument("--suite", choices=["jobs", "functions", "statements"], default="jobs")
    parser.add_argument("--only", default="", help="a regular expression that selects rows")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    libraries = [options.sdb, options.sqlite]
    sources = [next(iter(run_child(library, "source", []))) for library in libraries]
    if not sources[0].endswith(" sdb") or sources[1].endswith(" sdb"):
        sys.exit(f"this Python loaded {sources[0]} and {sources[1]}, not sdb and SQLite")
    if tuple(map(int, sources[1].split()[0].split("."))) < (3, 45):
        sys.exit(f"SQLite 3.45 or later is needed, but the library is {sources[1].split()[0]}")
    names = list(jobs.JOBS if options.suite == "jobs" else sweeps.STATEMENTS
                 if options.suite == "statements" else run_child(options.sqlite, "list", []))
    names = [name for name in names if re.search(options.only, name)]
    if not names:
        sys.exit(f"nothing matches {options.only}")
    has_memory = options.suite == "jobs"
    print(f"SQLite {sources[1].split()[0]}, medians of {options.runs} runs\n\n"
          f"| work | sdb, ms | SQLite, ms | ratio |{' sdb, MiB | SQLite, MiB |' * has_memory}\n"
          f"|---|--:|--:|--:|{'--:|--:|' * has_memory}")
    ratios = [ratio for group in ([[name] for name in names] if has_memory else [names])
              for ratio in report(options.suite, group, libraries, options.runs)]
    print(f"\nThe geometric mean is {statistics.geometric_mean(ratios):.2f} and the lowest ratio "
          f"{min(ratios):.2f}. sdb is slower in {sum(r < 1 for r in ratios)} of {len(ratios)}.")


if __name__ == "__main__":
    if sys.argv[1:] == ["--child"]:
        print(json.dumps(measure(*json.load(sys.stdin))))
    else:
        main()
