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
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import NamedTuple

import applications
import connections
import jobs
import sweeps

# In these suites each row runs in a process of its own, and has a result and a peak memory.
PROGRAMS = {"jobs": list(jobs.JOBS), "applications": list(applications.APPLICATIONS)}


class Result(NamedTuple):
    seconds: float
    peak_mib: float = 0
    digest: str = ""


def run_timed(work: Callable[[], object]) -> Result:
    start = time.perf_counter()
    value = work()
    seconds = time.perf_counter() - start
    peak_mib = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    return Result(seconds, peak_mib, hashlib.sha256(repr(value).encode()).hexdigest())


def measure(suite: str, names: list[str], path: str, pragmas: list[str]) -> dict[str, Result]:
    """Runs in the child process."""
    connections.PRAGMAS += pragmas
    if suite == "applications":
        return {names[0]: run_timed(lambda: applications.APPLICATIONS[names[0]](path))}
    db = connections.connect(path)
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
    result = run_timed(jobs.JOBS[names[0]](db, path))
    db.close()
    return {names[0]: result}


def run_child(library: str, suite: str, names: list[str], pragmas: list[str]) -> dict[str, Result]:
    with tempfile.TemporaryDirectory(prefix="sdb-everyday.") as folder:
        os.symlink(os.path.abspath(library), os.path.join(folder, "libsqlite3.so.0"))
        path = os.pathsep.join([folder, os.path.dirname(os.path.abspath(library))])
        output = subprocess.run([sys.executable, "-B", __file__, "--child"], text=True, check=True,
                                input=json.dumps([suite, names, f"{folder}/db", pragmas]),
                                stdout=subprocess.PIPE,
                                env={**os.environ, "LD_LIBRARY_PATH": path}).stdout
    return {name: Result(*values) for name, values in json.loads(output).items()}


def report(suite: str, names: list[str], libraries: list[str], runs: int,
           pragmas: list[str]) -> list[tuple[float, float]]:
    """Prints a row for each name, and returns the ratios of speed and of memory."""
    turns = [[run_child(library, suite, names, pragmas) for library in libraries]
             for _ in range(runs)]
    ratios = []
    for name in names:
        if len({results[name].digest for turn in turns for results in turn}) > 1:
            sys.exit(f"{name}: the engines give different results")
        ours, theirs = (statistics.median(turn[i][name].seconds for turn in turns) for i in (0, 1))
        peaks = [max(turn[i][name].peak_mib for turn in turns) for i in (0, 1) if suite in PROGRAMS]
        memory = "".join(f" {peak:.0f} |" for peak in peaks)
        ratios.append((theirs / ours, peaks[0] / peaks[1] if peaks else 1))
        label = name.replace("|", "\\|")
        print(f"| {label} | {ours * 1e3:.1f} | {theirs * 1e3:.1f} | {theirs / ours:.2f} |{memory}",
              flush=True)
    return ratios


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sdb", help="the path of libsdb-sqlite3.so")
    parser.add_argument("sqlite", help="the path of SQLite's libsqlite3.so.0")
    parser.add_argument("--suite", choices=[*PROGRAMS, "functions", "statements"], default="jobs")
    parser.add_argument("--only", default="", help="a regular expression that selects rows")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--cache-size", type=int, metavar="N",
                        help="run PRAGMA cache_size = N on every connection of both engines")
    options = parser.parse_args()
    pragmas = [] if options.cache_size is None else [f"PRAGMA cache_size = {options.cache_size}"]
    libraries = [options.sdb, options.sqlite]
    sources = [next(iter(run_child(library, "source", [], []))) for library in libraries]
    if not sources[0].endswith(" sdb") or sources[1].endswith(" sdb"):
        sys.exit(f"this Python loaded {sources[0]} and {sources[1]}, not sdb and SQLite")
    if tuple(map(int, sources[1].split()[0].split("."))) < (3, 45):
        sys.exit(f"SQLite 3.45 or later is needed, but the library is {sources[1].split()[0]}")
    has_memory = options.suite in PROGRAMS
    names = list(PROGRAMS[options.suite] if has_memory else sweeps.STATEMENTS
                 if options.suite == "statements" else run_child(options.sqlite, "list", [], []))
    names = [name for name in names if re.search(options.only, name)]
    if not names:
        sys.exit(f"nothing matches {options.only}")
    print(", ".join([f"SQLite {sources[1].split()[0]}", f"medians of {options.runs} runs",
                     *pragmas]) + "\n\n"
          f"| work | sdb, ms | SQLite, ms | ratio |{' sdb, MiB | SQLite, MiB |' * has_memory}\n"
          f"|---|--:|--:|--:|{'--:|--:|' * has_memory}")
    ratios, memory = zip(*(
        pair for group in ([[name] for name in names] if has_memory else [names])
        for pair in report(options.suite, group, libraries, options.runs, pragmas)))
    print(f"\nThe geometric mean is {statistics.geometric_mean(ratios):.2f} and the lowest ratio "
          f"{min(ratios):.2f}. sdb is slower in {sum(r < 1 for r in ratios)} of {len(ratios)}.")
    if has_memory:
        print(f"sdb's peak memory is {statistics.geometric_mean(memory):.2f} times SQLite's in the "
              f"geometric mean, and at most {max(memory):.2f} times.")


if __name__ == "__main__":
    if sys.argv[1:] == ["--child"]:
        print(json.dumps(measure(*json.load(sys.stdin))))
    else:
        main()
