# SPDX-License-Identifier: Apache-2.0
"""Measures the first table of docs/performance.md, and rewrites it, its plot, the tables behind it
and the rows that the README quotes. `make bench-headline` runs it.

The pages change only if every selected part succeeds. Outputs are kept in bench-headline.dir,
except that the part `script` shares bench-rocksdb.dir with `make bench-rocksdb`.
"""
import argparse
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import headline_tables as tables
from bench_process import describe
from headline_applications import SUITES as APPLICATION_SUITES, applications
from headline_script import script

TOP = Path(__file__).resolve().parents[2]
PAGES = ["docs/performance.md", "README.md", "docs/performance-jobs.md"]
PARTS: dict[str, Callable[..., None]] = {
    "applications": applications, "jobs": tables.jobs, "sweeps": tables.sweeps,
    "values": tables.values, "tpch": tables.tpch, "tpcds": tables.tpcds,
    "clickbench": tables.clickbench, "retail": tables.retail, "script": script}
SUITES = {"applications": APPLICATION_SUITES, "sweeps": ["functions", "statements"]}
DUCKDB_PARTS = {"tpch", "tpcds", "clickbench", "retail"}
TRIAL_ROWS = {"jobs": "^one commit for each INSERT|^printf", "functions": "abs|upper",
              "statements": "PRAGMA"}


def command(options: argparse.Namespace, suite: str, scratch: str) -> list[str | Path]:
    build, trial = options.build, options.trial
    libraries = [build / ".libs/libsdb-sqlite3.so", options.peers / "lib/libsqlite3.so.0"]
    if suite in APPLICATION_SUITES:
        program = "compiled.py" if suite.startswith("compiled") else "everyday.py"
        return [sys.executable, "-B", TOP / "bench/everyday" / program, *libraries,
                "--suite=applications", "--tuned", *["--cpu"] * suite.endswith("-cpu"),
                *(["--runs=1", "--only=mail"] if trial else [])]
    if suite in TRIAL_ROWS:
        return [sys.executable, "-B", TOP / "bench/everyday/everyday.py", *libraries,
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


def run_suite(options: argparse.Namespace, suite: str, saved: Path) -> None:
    saved.unlink(missing_ok=True)
    setup = describe(options.sdb_bench, ["sdb"], options.out)
    with tempfile.TemporaryDirectory(dir=options.out) as scratch:
        done = subprocess.run(command(options, suite, scratch), encoding="utf-8", check=False,
                              stdout=subprocess.PIPE, env={**os.environ, "PATH": options.path})
    if done.returncode:
        raise ValueError(f"{suite} failed with status {done.returncode}\n{done.stdout}")
    saved.write_text(setup + done.stdout, "utf-8")


def run_script(options: argparse.Namespace, folder: Path) -> None:
    sizes = ["--duration=1", "--rounds=1", "--cache-mb=8"] if options.trial else []
    subprocess.run([sys.executable, "-B", str(TOP / "bench/current/script_jobs.py"),
                    options.sdb_bench, *sizes, *options.script_flags, f"--out={folder}",
                    *["--resume"] * options.resume], stdout=subprocess.DEVNULL, check=True)


def measure(options: argparse.Namespace, suite: str) -> str:
    """Returns a suite's output, after the lines with the machine and the engines' versions."""
    saved: Path = options.out / f"{suite}.txt"
    if suite == "script":
        saved = (options.out if options.trial else options.build) / "bench-rocksdb.dir/table.md"
        run_script(options, saved.parent)
        print(f"{suite}: the ratios are in {saved.with_name('summary.md')}", flush=True)
    elif options.resume and saved.exists():
        print(f"{suite}: using {saved}", flush=True)
    else:
        print(f"{suite}: measuring", flush=True)
        run_suite(options, suite, saved)
    return saved.read_text("utf-8")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=lambda path: Path(path).resolve())
    parser.add_argument("--peers", type=Path, required=True, help="the prefix with SQLite")
    parser.add_argument("--tpch", type=Path, help="the folder that column.sh needs")
    parser.add_argument("--tpcds", type=Path, help="the folder that tpcds.py needs")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--script-flags", type=shlex.split, default=[], metavar="FLAGS",
                        help='options of script_jobs.py, as in --script-flags="--duration 60"')
    parser.add_argument("--resume", action="store_true", help="reuse the outputs that are saved")
    parser.add_argument("--trial", action="store_true",
                        help="use tiny sizes, and write the pages to bench-headline.dir/trial")
    options = parser.parse_args()
    options.sdb_bench = str(options.build / "bench/current/sdb_bench")
    options.path = (f"{os.environ.get('PATH', '')}:{options.peers.resolve() / 'bin'}:"
                    f"{options.build / 'duckdb/bin'}")
    if DUCKDB_PARTS.intersection(options.parts) and not shutil.which("duckdb", path=options.path):
        parser.error("there is no duckdb on PATH or among the peers")
    for part, folder in ("tpch", options.tpch), ("tpcds", options.tpcds):
        if part in options.parts and not (folder and folder.is_dir()):
            parser.error(f"--{part} must name the folder with its queries, or --parts omit {part}")
    options.out = options.build / "bench-headline.dir" / ("trial" if options.trial else "full")
    return options


def main() -> None:
    options = parse_options()
    target = options.out if options.trial else TOP
    options.out.mkdir(parents=True, exist_ok=True)
    outputs = {part: [measure(options, suite) for suite in SUITES.get(part, [part])]
               for part in options.parts}
    pages = tables.Pages(*((TOP / name).read_text("utf-8") for name in PAGES))
    for part, texts in outputs.items():
        try:
            pages.read_setup(texts[0])
            PARTS[part](pages, *texts)
        except ValueError as error:
            raise ValueError(f"{part}: {error}") from error
    plot = subprocess.check_output(["awk", "-f", TOP / "bench/overview.awk"], encoding="utf-8",
                                   input=pages.performance)
    (target / "docs").mkdir(exist_ok=True)
    for name, text in (*zip(PAGES, (pages.performance, pages.readme, pages.details)),
                       ("docs/performance-overview.svg", plot)):
        (target / name).write_text(text, "utf-8")
        print(f"wrote {target / name}")
    print("Check that the section 'Where sdb loses' still agrees with the tables.")


if __name__ == "__main__":
    try:
        main()
    except (ValueError, OSError, subprocess.CalledProcessError) as failure:
        sys.exit(f"headline.py: {failure}")
