# SPDX-License-Identifier: Apache-2.0
"""Measures the first table of docs/performance.md, and rewrites it, its plot, the tables behind it
and the rows that the README quotes. `make bench-headline` runs it.

The pages change only if every selected part succeeds. Outputs are kept in bench-headline.dir.
"""
import argparse
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import headline_tables as tables
from markdown_tables import find

TOP = Path(__file__).resolve().parents[2]
PARTS: dict[str, Callable[..., None]] = {
    "jobs": tables.jobs, "sweeps": tables.sweeps, "values": tables.values, "tpch": tables.tpch,
    "tpcds": tables.tpcds, "clickbench": tables.clickbench, "retail": tables.retail}
TRIAL_ROWS = {"jobs": "^one commit for each INSERT|^printf", "functions": "abs|upper",
              "statements": "PRAGMA"}


def command(options: argparse.Namespace, suite: str, scratch: str) -> list[str | Path]:
    build, trial = options.build, options.trial
    if suite in TRIAL_ROWS:
        return [sys.executable, "-B", TOP / "bench/everyday/everyday.py",
                build / ".libs/libsdb-sqlite3.so", options.peers / "lib/libsqlite3.so.0",
                f"--suite={suite}", *(["--runs=1", "--only", TRIAL_ROWS[suite]] if trial else [])]
    if suite == "values":
        return [build / "bench/current/value_sizes", scratch, "1" if trial else "64"]
    if suite == "tpch":
        return ["env", "THREADS=2", "DECIMAL=1",
                *(["SCALE=0.01", "RUNS=1"] if trial else ["SCALE=1", "RUNS=5"]),
                "sh", TOP / "bench/models/column/column.sh", build, options.tpch]
    runs = 1 if trial else 5 if suite == "clickbench" else 3
    return [sys.executable, "-B", TOP / "bench/models/column/analytics/analytics.py", build,
            f"--suite={suite}", f"--runs={runs}",
            *(["--rows=10000", "--query", "q01", "q02", "q03"] if trial else []),
            *(["--tpcds", options.tpcds] if suite == "tpcds" else [])]


def measure(options: argparse.Namespace, suite: str) -> str:
    """Returns a suite's output, after a line with the version of sdb."""
    saved: Path = options.out / f"{suite}.txt"
    if options.resume and saved.exists():
        print(f"{suite}: using {saved}", flush=True)
        return saved.read_text()
    print(f"{suite}: measuring", flush=True)
    saved.unlink(missing_ok=True)
    version = subprocess.check_output([options.build / "sdb", "--version"], text=True)
    path = f"{os.environ.get('PATH', '')}:{options.build / 'duckdb/bin'}"
    with tempfile.TemporaryDirectory(dir=options.out) as scratch:
        done = subprocess.run(command(options, suite, scratch), text=True, check=False,
                              stdout=subprocess.PIPE, env={**os.environ, "PATH": path})
    if done.returncode:
        raise ValueError(f"{suite} failed with status {done.returncode}\n{done.stdout}")
    saved.write_text(version + done.stdout)
    return version + done.stdout


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=lambda path: Path(path).resolve())
    parser.add_argument("--peers", type=Path, required=True, help="the prefix with SQLite")
    parser.add_argument("--tpch", type=Path, help="the folder that column.sh needs")
    parser.add_argument("--tpcds", type=Path, help="the folder that tpcds.py needs")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--resume", action="store_true", help="reuse the outputs that are saved")
    parser.add_argument("--trial", action="store_true",
                        help="use tiny sizes, and write the pages to bench-headline.dir/trial")
    options = parser.parse_args()
    for part, folder in ("tpch", options.tpch), ("tpcds", options.tpcds):
        if part in options.parts and not (folder and folder.is_dir()):
            parser.error(f"--{part} must name the folder with its queries, or --parts omit {part}")
    options.out = options.build / "bench-headline.dir" / ("trial" if options.trial else "full")
    return options


def main() -> None:
    options = parse_options()
    target = options.out if options.trial else TOP
    options.out.mkdir(parents=True, exist_ok=True)
    outputs = {part: [measure(options, suite)
                      for suite in (["functions", "statements"] if part == "sweeps" else [part])]
               for part in options.parts}
    pages = tables.Pages((TOP / "docs/performance.md").read_text("utf-8"),
                         (TOP / "README.md").read_text("utf-8"))
    for part, texts in outputs.items():
        pages.version = find(r"\Asdb \d+\.\d+", texts[0])[0]
        try:
            PARTS[part](pages, *texts)
        except ValueError as error:
            raise ValueError(f"{part}: {error}") from error
    plot = subprocess.check_output(["awk", "-f", TOP / "bench/overview.awk"], encoding="utf-8",
                                   input=pages.performance)
    (target / "docs").mkdir(exist_ok=True)
    for name, text in (("docs/performance.md", pages.performance), ("README.md", pages.readme),
                       ("docs/performance-overview.svg", plot)):
        (target / name).write_text(text, "utf-8")
        print(f"wrote {target / name}")
    print("Check by hand that the prose around the tables, and the hardware it names, still hold.")


if __name__ == "__main__":
    try:
        main()
    except (ValueError, OSError, subprocess.CalledProcessError) as failure:
        sys.exit(f"headline.py: {failure}")
