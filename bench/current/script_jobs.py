# SPDX-License-Identifier: Apache-2.0
"""The jobs of RocksDB's benchmark.sh on sdb, RocksDB and LMDB. `make bench-rocksdb` runs it.

Each run is one process of sdb_bench, and the engines take turns. README.md has the method.
"""
import argparse
import ctypes
import os
import shutil
import subprocess
import sys
import time
from collections import deque
from pathlib import Path

from bench_process import MIB, Run, describe, execute
from job_list import (B_TREES, ENGINES, JOBS, KEY_SIZE, SIZES, Contender, Job, contenders,
                      published_engines)
from job_table import FAILED, HEADER, KEY_COLUMNS, Rows, figures, summary
from markdown_tables import find_block, read_rows, table

PUBLISHED = Path(__file__).resolve().parents[2] / "docs/performance-jobs.md"
ROCKSDB_OPTIONS = ("block_based_table_factory={block_size=8192};bytes_per_sync=1048576;"
                   "num_levels=8;max_bytes_for_level_multiplier=8;enable_pipelined_write=true;"
                   f"max_background_jobs={min(16, 2 * (os.cpu_count() or 1))};")
CACHED_PASSES = 4  # times --passes, because a pass over cached data is short
UNSTEADY_DURATIONS = 3  # times --duration, for a round that starts cold or has a writer


def budget_mb(options: argparse.Namespace, size: str) -> int:
    return max(1, int(options.cache_mb * SIZES[size].budget_share))


def key_count(options: argparse.Namespace, size: str, job: Job) -> int:
    data = budget_mb(options, size) * MIB * SIZES[size].data_per_budget
    return int(data) // (KEY_SIZE + job.value_size)


def round_count(options: argparse.Namespace, job: Job, engine: str) -> int:
    """An LSM tree's writes run once, because they take long to reach a steady state."""
    return 1 if job.overwrites and engine not in B_TREES else int(options.rounds)


def data_flags(options: argparse.Namespace, size: str, job: Job, engine: str) -> list[str]:
    flags = [f"--engine={engine}", f"--num={key_count(options, size, job)}",
             f"--key_size={KEY_SIZE}", f"--value_size={job.value_size}", "--equal_memory",
             f"--cache_mb={budget_mb(options, size)}"]
    if engine == "rocksdb":
        file_size = budget_mb(options, size) * MIB // 6  # that of a memtable, as in benchmark.sh
        readahead = min(2 * MIB, file_size // 20)  # a compaction buffers this for each input
        flags.append(f"--rocksdb_options={ROCKSDB_OPTIONS}{job.rocksdb_options}"
                     f"compaction_readahead_size={readahead};"
                     f"target_file_size_base={file_size};max_bytes_for_level_base={8 * file_size}")
    return flags


def work_flags(options: argparse.Namespace, size: str, job: Job, engine: str) -> list[str]:
    workloads = job.workloads.removesuffix(",compact") if engine == "lmdb" else job.workloads
    flags = [f"--benchmarks={workloads}", "--seek_nexts=10", f"--use_existing_db={job.needs_data}",
             f"--use_direct_reads={size == '10x' and not options.buffered}", *job.flags.split()]
    if job.overwrites:
        passes = options.passes * (CACHED_PASSES if size == "cached" else 1)
        # Without compaction to wait for, or with a read from the disk for each write, the rate is
        # steady long before the passes end.
        is_short = engine in B_TREES or (size == "10x" and "merg" in workloads)
        flags += [f"--writes={passes * key_count(options, size, job)}",
                  f"--write_seconds={max(1, options.write_seconds // (6 if is_short else 1))}"]
    elif not job.loads:
        is_steady = job.only_reads and size != "10x"
        flags.append(f"--duration={options.duration * (1 if is_steady else UNSTEADY_DURATIONS)}")
    if not job.loads:
        flags.append(f"--sync={options.sync}")
    if "while" in workloads:
        flags.append(f"--benchmark_write_rate_limit={options.write_mb}M")
    return flags


def launch(options: argparse.Namespace, who: Contender, flags: list[str], folder: Path,
           is_read_only: bool = False) -> Run:
    settings = [f"LD_PRELOAD={options.previous}"] if who.is_previous else []
    # The verification fills RocksDB's cache in one arena of malloc, and a lone reader would fault
    # in a second copy of that memory in its own.
    if "--threads=1" in flags and is_read_only:
        settings.append("MALLOC_ARENA_MAX=1")
    with (options.out / "log.txt").open("a") as log:
        run = execute(["env", *settings, options.program, *flags], folder, log)
    if run.failed:
        shutil.rmtree(folder, ignore_errors=True)  # later jobs must not measure a partial load
    return run


def load(options: argparse.Namespace, size: str, job: Job, who: Contender, folder: Path) -> Run:
    """Fills a database in random order. A B+tree gets a cache for all of it, to save time."""
    flags = [*data_flags(options, size, job, who.engine), "--benchmarks=fillrandom",
             "--batch_size=1000"]
    if who.engine == "sdb":
        data_mb = int(budget_mb(options, size) * SIZES[size].data_per_budget) + 1
        flags.append(f"--cache_mb={2 * data_mb}")
    return launch(options, who, flags, folder)


def run_once(options: argparse.Namespace, size: str, job: Job, who: Contender,
             flags: list[str]) -> Run:
    contents = job.value_size if job.needs_data else "new"
    folder = options.data / size / f"{who.name}{who.option}-{contents}"
    if job.needs_data and not folder.exists():
        loaded = load(options, size, job, who, folder)
        if loaded.failed:
            return loaded
    run = launch(options, who, [*data_flags(options, size, job, who.engine), *flags,
                                *work_flags(options, size, job, who.engine), *who.option.split()],
                 folder, job.only_reads)
    if not job.needs_data:
        shutil.rmtree(folder, ignore_errors=True)
    return run


def selected(options: argparse.Namespace, size: str, name: str) -> list[Contender]:
    engines = [engine for engine in options.engines
               if options.jobs or engine in published_engines(name, size)]
    # The driver would take a function that the earlier library lacks from the current one.
    has_previous = bool(options.previous) and (
        name != "multireadrandom" or hasattr(ctypes.CDLL(str(options.previous)), "sdb_get_many"))
    return contenders(name, size, engines, has_previous)


def run_job(options: argparse.Namespace, size: str, name: str, threads: int) -> Rows:
    job = JOBS[name]
    runs: dict[Contender, list[Run]] = {who: [] for who in selected(options, size, name)}
    for turn in range(options.rounds):
        flags = [f"--threads={threads}", f"--seed={time.time_ns() // 1000}"]
        order = deque(who for who in runs if turn < round_count(options, job, who.engine))
        order.rotate(-turn)  # a run is affected by the memory and the writes of the one before it
        for who in order:
            runs[who].append(run_once(options, size, job, who, flags))
    rows = [[size, name, who.name, who.option or "-", str(threads),
             *figures(done, key_count(options, size, job))] for who, done in runs.items()]
    return {tuple(cells[:KEY_COLUMNS]): cells for cells in rows}


def is_measured(options: argparse.Namespace, rows: Rows, size: str, name: str,
                threads: int) -> bool:
    return all(FAILED not in rows.get((size, name, who.name, who.option or "-", str(threads)),
                                      [FAILED]) for who in selected(options, size, name))


def setup(options: argparse.Namespace) -> str:
    """Returns the text above the table: all that its rows have in common."""
    job = JOBS["readrandom"]
    sizes = "; ".join(
        f"{key_count(options, name, job) * (KEY_SIZE + job.value_size) / 1e6:,.0f} MB with "
        f"{budget_mb(options, name)} MiB ({size.label})" for name, size in SIZES.items())
    return (f"{describe(options.program, options.engines, options.out)}"
            f"The data and each engine's budget: {sizes}.\n"
            f"Options: `--cache-mb={options.cache_mb} --rounds={options.rounds} "
            f"--passes={options.passes} --write-mb={options.write_mb}"
            f"{' --sync' * options.sync}{' --buffered' * options.buffered}`.\n\n")


def kept_rows(path: Path, heading: str) -> Rows:
    """Returns the rows of the last run's table, or of the published one if there was no run."""
    if path.exists():
        text = path.read_text("utf-8")
    else:
        path = PUBLISHED
        text = find_block(path.read_text("utf-8"), "script")[1].lstrip()
    print(f"keeping the other rows of {path}", file=sys.stderr)
    if not text.startswith(heading):
        raise ValueError(f"--keep and --resume need the machine, engines and options of {path}, "
                         f"but this run has:\n{heading.strip()}")
    return {tuple(cells[:KEY_COLUMNS]): cells for cells in read_rows(text, len(HEADER))}


def check_library(path: str) -> Path:
    """The dynamic linker would only warn of a bad LD_PRELOAD, and run the current library."""
    library = Path(path).resolve()
    if set(str(library)) & set(" :"):
        raise argparse.ArgumentTypeError(f"LD_PRELOAD cannot take a space or a colon: {library}")
    try:
        if hasattr(ctypes.CDLL(str(library)), "sdb_open"):
            return library
    except OSError as error:
        raise argparse.ArgumentTypeError(str(error)) from error
    raise argparse.ArgumentTypeError(f"{library} is not a libsdb.so")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of sdb_bench")
    parser.add_argument("--cache-mb", type=int, default=256,
                        help="each engine's memory, which also scales the data")
    parser.add_argument("--duration", type=int, default=1, help="seconds of a round of reads")
    parser.add_argument("--rounds", type=int, default=3, help="of all but an LSM tree's overwrites")
    parser.add_argument("--passes", type=int, default=3, help="of overwrites and merges")
    parser.add_argument("--write-seconds", type=int, default=90, help="the limit of those passes")
    parser.add_argument("--threads", type=int, nargs="+", default=[1])
    parser.add_argument("--sizes", nargs="+", choices=SIZES, default=list(SIZES))
    parser.add_argument("--engines", nargs="+", choices=ENGINES, default=ENGINES)
    parser.add_argument("--jobs", nargs="+", choices=JOBS,
                        help="these jobs at all --sizes, instead of the published ones")
    parser.add_argument("--previous", type=check_library, metavar="LIBRARY",
                        help="the libsdb.so of an earlier release, as a further engine")
    parser.add_argument("--write-mb", type=int, default=2,
                        help="MiB a second for the writer beside readers; 0 is unlimited")
    parser.add_argument("--sync", action="store_true", help="commit durably, except in loads")
    parser.add_argument("--buffered", action="store_true", help="let 10x use the kernel's cache")
    parser.add_argument("--keep", action="store_true",
                        help="keep the rows that this run does not measure: those of the last "
                             "run, or else of docs/performance-jobs.md")
    parser.add_argument("--resume", action="store_true",
                        help="skip the jobs that the last run has finished")
    parser.add_argument("--out", type=Path, default=Path("bench-rocksdb.dir"))
    options = parser.parse_args()
    if min(options.duration, options.rounds, options.passes, options.write_seconds,
           options.cache_mb, *options.threads) < 1 or options.write_mb < 0:
        parser.error("--write-mb must be at least 0, and every other number at least 1")
    options.data = options.out / "script-jobs-data"
    return options


def plan(options: argparse.Namespace, size: str) -> list[tuple[str, int]]:
    return [(name, threads) for name, job in JOBS.items()
            if (name in options.jobs if options.jobs else size in job.published)
            for threads in ([1] if job.loads else options.threads)]


def main() -> None:
    options, started = parse_options(), time.monotonic()
    options.out.mkdir(parents=True, exist_ok=True)
    path, heading = options.out / "table.md", setup(options)
    rows = kept_rows(path, heading) if options.keep or (options.resume and path.exists()) else {}
    if not rows:
        (options.out / "log.txt").write_text("")
    shutil.rmtree(options.data, ignore_errors=True)  # of a run that was killed
    for size in options.sizes:
        try:
            for name, threads in plan(options, size):
                if options.resume and is_measured(options, rows, size, name, threads):
                    continue
                print(f"{time.monotonic() - started:.0f} s: {size}, {name}, threads={threads}",
                      file=sys.stderr)
                rows.update(run_job(options, size, name, threads))
                path.write_text(f"{heading}{table(HEADER, rows.values(), 4)}\n", "utf-8")
                (options.out / "summary.md").write_text(summary(rows), "utf-8")
        finally:
            shutil.rmtree(options.data, ignore_errors=True)
    print(f"{heading}{table(HEADER, rows.values(), 4)}\n\n{summary(rows)}", end="")
    if any(FAILED in cells for cells in rows.values()):
        sys.exit(f"a job failed; see {options.out / 'log.txt'}")


if __name__ == "__main__":
    try:
        main()
    except (ValueError, OSError, subprocess.CalledProcessError) as failure:
        sys.exit(f"script_jobs.py: {failure}")
