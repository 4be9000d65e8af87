#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the vector benchmark: one engine after another, each on one thread.

Data sets, programs and results stay in BUILD/bench-vector.dir. The report covers all results that
are there, so engines can be run one at a time.
"""
from __future__ import annotations

import argparse
import contextlib
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import vector_report

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
DEFAULT_ROWS = {"fashion": 60_000, "clustered": 1_000_000}
ENGINES = ["sdb", "sdb-online", "hnswlib", "faiss", "pgvector", "sqlite-vec", "sdb-formats"]


def compile_program(source: str, folder: Path, flags: list[str]) -> Path:
    program = folder / source
    sources = [HERE / f"{source}.cpp", *HERE.glob("*.hpp")]
    if not program.exists() or program.stat().st_mtime < max(s.stat().st_mtime for s in sources):
        subprocess.run([*shlex.split(os.environ.get("CXX", "c++")), "-std=c++17", "-O3",
                        "-march=native", "-DNDEBUG", f"-I{ROOT}", "-o", program, sources[0],
                        *flags], check=True)
    return program


@contextlib.contextmanager
def postgres(prefix: Path, data: Path, scratch: Path) -> Iterator[str]:
    """Starts a server that listens only on a socket in `scratch`, and yields its address."""
    user = "nobody" if os.geteuid() == 0 else None  # PostgreSQL refuses to run as root
    if user:
        shutil.chown(scratch, user)
    memory_mb = 256 + 3 * (data / "base").stat().st_size // 2**20
    settings = (f"-c listen_addresses= -k {scratch} -c shared_buffers={memory_mb}MB "
                f"-c maintenance_work_mem={memory_mb}MB -c max_parallel_maintenance_workers=0 "
                "-c max_parallel_workers_per_gather=0 -c max_wal_size=20GB -c jit=off")

    def control(program: str, *args: str) -> None:
        subprocess.run([prefix / "bin" / program, "-D", scratch / "pg", *args], check=True,
                       user=user, cwd=scratch, stdout=subprocess.DEVNULL)

    control("initdb", "--no-sync", "-U", "bench", "-A", "trust")
    control("pg_ctl", "-w", "-l", str(scratch / "log"), "-o", settings, "start")
    try:
        yield f"host={scratch} user=bench dbname=postgres"
    finally:
        control("pg_ctl", "-w", "-m", "immediate", "stop")


def engine_setup(engine: str, build: Path) -> tuple[str, list[str], Path | None]:
    """Returns the program's source, its compiler flags, and a file that shows it is installed."""
    pg = build / "pgvector"
    if engine.startswith("sdb"):
        source = "engine_sdb_formats" if engine == "sdb-formats" else "engine_sdb"
        return source, [f"-I{ROOT}/include", f"-I{build}/include", f"-L{build}/.libs",
                        f"-Wl,-rpath,{build}/.libs", "-lsdb"], build / ".libs/libsdb.so"
    if engine == "hnswlib":
        return "engine_hnswlib", [], Path("/usr/include/hnswlib")
    if engine == "faiss":
        return ("engine_faiss", ["-fopenmp", "-lfaiss", "-llapack", "-lblas"],
                Path("/usr/include/faiss"))
    if engine == "pgvector":
        return ("engine_pgvector",
                [f"-I{pg}/include", f"{pg}/lib/libpq.so", f"-Wl,-rpath,{pg}/lib"],
                pg / "bin/postgres")
    return ("engine_sqlite_vec", ["-lsqlite3"],
            next(build.glob("sqlite-vec/node_modules/sqlite-vec-*/vec0.so"), None))


def run_engine(engine: str, build: Path, data: Path) -> None:
    source, flags, installed = engine_setup(engine, build)
    if not installed or not installed.exists():
        print(f"{engine} is left out: run ./bootstrap deps bench", file=sys.stderr)
        return
    program = compile_program(source, data.parent, flags)
    print(f"{data.name}: {engine}", file=sys.stderr, flush=True)
    with contextlib.ExitStack() as stack:
        scratch = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        argument = {"sdb-online": "online", "sqlite-vec": str(installed)}.get(engine, "")
        if engine == "pgvector":
            argument = stack.enter_context(postgres(build / "pgvector", data, scratch))
        result = subprocess.run([program, data, argument], check=True, cwd=scratch, text=True,
                                stdout=subprocess.PIPE)
    (data / f"{engine}.txt").write_text(result.stdout)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, required=True, help="sdb's build directory")
    parser.add_argument("--data", choices=DEFAULT_ROWS, default="fashion")
    parser.add_argument("--rows", type=int, help="default: 60,000 of fashion, 1 million clustered")
    parser.add_argument("--queries", type=int, default=1000)
    parser.add_argument("--engines", default=",".join(ENGINES), help="default: %(default)s")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that PostgreSQL is stopped too
    engines = [name for name in args.engines.split(",") if name]
    rows = args.rows or DEFAULT_ROWS[args.data]
    if set(engines) - set(ENGINES) or rows < 100 or args.queries < 1:
        parser.error(f"need at least 100 rows and 1 query, and engines among {', '.join(ENGINES)}")
    build = args.build.resolve()
    data = build / "bench-vector.dir" / f"{args.data}-{rows}-{args.queries}"
    data.mkdir(parents=True, exist_ok=True)
    if not (data / "truth").exists():
        subprocess.run([compile_program("vector_data", data.parent, ["-lz"]), data, args.data,
                        str(rows), str(args.queries)], check=True)
    for engine in engines:
        run_engine(engine, build, data)
    results = vector_report.read_results(data, ENGINES)
    print(vector_report.tables(results))
    (data / "recall.svg").write_text(vector_report.plot(results, f"{args.data}, {rows:,} rows"))
    print(f"\nThe plot is {data / 'recall.svg'}")


if __name__ == "__main__":
    main()
