# SPDX-License-Identifier: Apache-2.0
"""Single statements and whole applications in C (the folder c), on sdb beside SQLite.

They are compiled once, against SQLite's header. The engines take turns, each run in a new process
with a new file.
"""
import argparse
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import comparison
from comparison import HERE, Engine, Result


def build(folder: Path, sqlite: Engine) -> Path:
    program = folder / "compiled"
    sources = [path for path in sorted(HERE.glob("c/*.c")) if path.name != "c_tuning.c"]
    comparison.compile_program(program, sqlite, ["-I", HERE.parent.parent, *sources])
    return program


def run(engine: Engine, command: list[str | Path]) -> str:
    with comparison.scratch_folder(engine) as (folder, env):
        done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True,
                              check=False)
    if done.returncode:
        sys.exit(f"{' '.join(map(str, command))} failed on {engine.name}: {done.stderr}")
    return done.stdout


def list_benchmarks(program: Path, sqlite: Engine, suite: str, only: str) -> list[str]:
    rows = (line.split(" ", 1) for line in run(sqlite, [program]).splitlines())
    return [name for kind, name in rows if kind == suite and re.search(only, name)]


def measure(program: Path, engine: Engine, name: str, by_cpu: bool) -> Result:
    seconds, cpu_seconds, peak_mib, digest = run(engine, [program, name]).split()
    return Result(float(cpu_seconds if by_cpu else seconds), float(peak_mib), digest)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    comparison.add_library_options(parser)
    comparison.add_timing_options(parser)
    parser.add_argument("--suite", choices=["statements", "applications"], help="default: both")
    options = parser.parse_args()
    engines = comparison.choose_engines(options, options.tuned)
    with tempfile.TemporaryDirectory(prefix="sdb-compiled.") as folder:
        program = build(Path(folder), engines[1])
        wanted = [options.suite] if options.suite else ["statements", "applications"]
        suites = {suite: names for suite in wanted
                  if (names := list_benchmarks(program, engines[1], suite, options.only))}
        if not suites:
            sys.exit(f"nothing matches {options.only}")
        for suite, names in suites.items():
            print(f"{suite.capitalize()} in C, {comparison.describe_runs(options)}\n")
            table = comparison.Table(engines)
            for name in names:
                table.add(name, [[measure(program, engine, name, options.cpu) for engine in engines]
                                 for _ in range(options.runs)])
            table.print_means()
            print()


if __name__ == "__main__":
    main()
