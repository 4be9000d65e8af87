# SPDX-License-Identifier: Apache-2.0
"""Everyday work on sdb beside SQLite, through Python's sqlite3 module with default settings.

The engines take turns. Each run is a new process with a new file, which loads one engine as
libsqlite3.so.0. The table has medians, and the ratio is SQLite's time divided by sdb's.
The JSONB jobs need SQLite 3.45 or later.
"""
import argparse
import hashlib
import json
import re
import resource
import subprocess
import sys
import time
from collections.abc import Callable

import applications
import comparison
import connections
import jobs
import sweeps
from comparison import Engine, Result

# In these suites each row runs in a process of its own, and has a result and a peak memory.
PROGRAMS = {"jobs": list(jobs.JOBS), "applications": list(applications.APPLICATIONS)}


def run_timed(work: Callable[[], object], clock: Callable[[], float]) -> Result:
    start = clock()
    value = work()
    seconds = clock() - start
    peak_mib = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    return Result(seconds, peak_mib, hashlib.sha256(repr(value).encode()).hexdigest())


def measure(suite: str, names: list[str], path: str, pragmas: list[str],
            by_cpu: bool) -> dict[str, Result]:
    """Runs in the child process."""
    clock = time.process_time if by_cpu else time.perf_counter
    connections.PRAGMAS += pragmas
    if suite == "applications":
        return {names[0]: run_timed(lambda: applications.APPLICATIONS[names[0]](path), clock)}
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
        return {sql: Result(timer(db, sql, clock)) for sql in names}
    result = run_timed(jobs.JOBS[names[0]](db, path), clock)
    db.close()
    return {names[0]: result}


def run_child(engine: Engine, suite: str, names: list[str],
              by_cpu: bool = False) -> dict[str, Result]:
    with comparison.scratch_folder(engine) as (folder, env):
        request = json.dumps([suite, names, f"{folder}/db", engine.pragmas, by_cpu])
        output = subprocess.run([sys.executable, "-B", __file__, "--child"], text=True, check=True,
                                input=request, stdout=subprocess.PIPE, env=env).stdout
    return {name: Result(*values) for name, values in json.loads(output).items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    comparison.add_library_options(parser)
    comparison.add_timing_options(parser)
    parser.add_argument("--suite", choices=[*PROGRAMS, "functions", "statements"], default="jobs")
    parser.add_argument("--cache-size", type=int, metavar="N",
                        help="run PRAGMA cache_size = N on every connection of every engine")
    options = parser.parse_args()
    pragmas = [] if options.cache_size is None else [f"PRAGMA cache_size = {options.cache_size}"]
    engines = [engine._replace(pragmas=(*engine.pragmas, *pragmas))
               for engine in comparison.choose_engines(options, options.tuned)]
    sources = [next(iter(run_child(engine, "source", []))) for engine in engines]
    for engine, source in zip(engines, sources):
        if source.endswith(" sdb") != engine.name.endswith("sdb"):
            sys.exit(f"this Python loaded {source}, not {engine.name}")
    if tuple(map(int, sources[1].split()[0].split("."))) < (3, 45):
        sys.exit(f"SQLite 3.45 or later is needed, but the library is {sources[1].split()[0]}")
    has_memory = options.suite in PROGRAMS
    names = list(PROGRAMS[options.suite] if has_memory else sweeps.STATEMENTS
                 if options.suite == "statements" else run_child(engines[1], "list", []))
    names = [name for name in names if re.search(options.only, name)]
    if not names:
        sys.exit(f"nothing matches {options.only}")
    print(", ".join([f"SQLite {sources[1].split()[0]}", comparison.describe_runs(options),
                     *pragmas]) + "\n")
    table = comparison.Table(engines, has_memory)
    for group in [[name] for name in names] if has_memory else [names]:
        turns = [[run_child(engine, options.suite, group, options.cpu) for engine in engines]
                 for _ in range(options.runs)]
        for name in group:
            table.add(name, [[results[name] for results in turn] for turn in turns])
    table.print_means()


if __name__ == "__main__":
    if sys.argv[1:] == ["--child"]:
        print(json.dumps(measure(*json.load(sys.stdin))))
    else:
        main()
