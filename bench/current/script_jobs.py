# SPDX-License-Identifier: Apache-2.0
"""The jobs of RocksDB's benchmark.sh on sdb, RocksDB and LMDB. `make bench-rocksdb` runs it.

Each job is one process of sdb_bench, and the engines take turns. README.md has the method.
"""
import argparse
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from bench_process import Run, describe, execute
from markdown_tables import find_block, read_rows, table

PUBLISHED = Path(__file__).resolve().parents[2] / "docs/performance-jobs.md"
MIB = 1 << 20
KEY_SIZE, VALUE_SIZE = 20, 400
ENGINES = ["sdb-lsm", "sdb", "rocksdb", "lmdb"]
DATA_PER_CACHE = {"cached": 0.5, "10x": 10}
ROCKSDB_OPTIONS = ("block_based_table_factory={block_size=8192};max_write_buffer_number=8;"
                   "max_background_jobs=16;bytes_per_sync=1048576;num_levels=8;"
                   "max_bytes_for_level_multiplier=8;enable_pipelined_write=true;")
VECTOR_MEMTABLE = "memtable=vector;allow_concurrent_memtable_write=false;"
HEADER = ["Data", "Job", "Engine", "Threads", "Seconds", "Operations/s", "Ratio to RocksDB",
          "Ratio to LMDB", "p99, µs", "p99.9, µs", "Written, MiB", "Written per operation, bytes",
          "On disk, MiB", "Peak on disk, MiB", "Peak memory, MiB", "Background writes/s"]
KEY_COLUMNS = HEADER.index("Seconds")


@dataclass(frozen=True)
class Job:
    workloads: str
    flags: str = ""
    rocksdb_options: str = ""

    @property
    def loads(self) -> bool:
        return self.workloads.startswith("fill")

    @property
    def needs_data(self) -> bool:
        return not self.loads and self.workloads != "randomtransaction"

    def runs_on(self, engine: str) -> bool:
        return engine != "lmdb" or "merg" not in self.workloads


LOAD = "filluniquerandom"  # the later jobs run on its database
JOBS = {
    "bulkload": Job("fillrandom,compact", "--disable_wal",
                    VECTOR_MEMTABLE + "disable_auto_compactions=true;"),
    "fillseq_disable_wal": Job("fillseq", "--disable_wal", VECTOR_MEMTABLE),
    "fillseq_enable_wal": Job("fillseq", "", VECTOR_MEMTABLE),
    LOAD: Job(LOAD),
    "readrandom": Job("readrandom"),
    "multireadrandom": Job("multireadrandom", "--batch_size=10"),
    "fwdrange": Job("seekrandom"),
    "revrange": Job("seekrandom", "--reverse_iterator"),
    "readwhilewriting": Job("readwhilewriting"),
    "fwdrangewhilewriting": Job("seekrandomwhilewriting"),
    "revrangewhilewriting": Job("seekrandomwhilewriting", "--reverse_iterator"),
    "overwrite": Job("overwrite"),
    "updaterandom": Job("updaterandom"),
    "readwhilemerging": Job("readwhilemerging"),
    "fwdrangewhilemerging": Job("seekrandomwhilemerging"),
    "revrangewhilemerging": Job("seekrandomwhilemerging", "--reverse_iterator"),
    "mergerandom": Job("mergerandom"),
    "randomtransaction": Job("randomtransaction", "--transaction_sets=5"),
}


def key_count(options: argparse.Namespace, size: str) -> int:
    return int(options.cache_mb * MIB * DATA_PER_CACHE[size]) // (KEY_SIZE + VALUE_SIZE)


def flags_of(options: argparse.Namespace, size: str, job: Job, engine: str) -> list[str]:
    memtable = options.cache_mb * MIB // 4
    workloads = job.workloads.removesuffix(",compact") if engine == "lmdb" else job.workloads
    flags = [f"--engine={engine}", f"--benchmarks={workloads}",
             f"--num={key_count(options, size)}", f"--key_size={KEY_SIZE}", "--seek_nexts=10",
             f"--value_size={VALUE_SIZE}", f"--cache_mb={options.cache_mb}",
             f"--write_buffer_size={memtable}", f"--use_existing_db={job.needs_data}",
             f"--use_direct_reads={size != 'cached' and not options.buffered}", *job.flags.split()]
    if not job.loads:
        flags += [f"--duration={options.duration}", f"--sync={options.sync}"]
    if "while" in workloads:
        flags.append(f"--benchmark_write_rate_limit={options.write_mb}M")
    if engine == "rocksdb":
        flags.append(f"--rocksdb_options={ROCKSDB_OPTIONS}{job.rocksdb_options}"
                     f"target_file_size_base={memtable};max_bytes_for_level_base={8 * memtable}")
    return flags


def run_job(options: argparse.Namespace, size: str, name: str, threads: int,
            scratch: Path) -> dict[str, Run]:
    job, seed, runs = JOBS[name], time.time_ns() // 1000, {}
    for engine in options.engines:
        if not job.runs_on(engine):
            continue
        print(f"{size}, {name}, threads={threads}: {engine}", file=sys.stderr)
        folder = scratch / engine
        if not job.needs_data and folder.exists():
            shutil.rmtree(folder)
        with (options.out / "log.txt").open("a") as log:
            runs[engine] = execute([options.program, *flags_of(options, size, job, engine),
                                    f"--threads={threads}", f"--seed={seed}"], folder, log)
        if runs[engine].failed and folder.exists():
            shutil.rmtree(folder)  # later jobs must not measure a partial load
    return runs


def figures(engine: str, runs: dict[str, Run]) -> list[str]:
    run = runs[engine]
    if run.failed:
        return ["FAILED", *"-" * (len(HEADER) - HEADER.index("Ratio to RocksDB"))]
    results = run.of_kind("result")
    written, disk = sum(result["written_bytes"] for result in results), results[-1]["disk_bytes"]
    writer = results[-1] if results[-1]["workload"].endswith(".write") else results[0]
    ratios = [f"{run.rate / runs[peer].rate:.2f}"
              if engine.startswith("sdb") and peer in runs and runs[peer].rate else "-"
              for peer in ("rocksdb", "lmdb")]
    return [f"{run.rate:,.0f}", *ratios, f"{results[0]['p99_us']:.1f}",
            f"{results[0]['p999_us']:.1f}", f"{written / MIB:.1f}",
            f"{written / max(1, writer['operations']):.0f}",
            *(f"{size / MIB:.1f}" for size in (disk, max(disk, run.peak_disk), run.peak_memory)),
            "-" if writer is results[0] else f"{writer['ops_per_sec']:,}"]


def setup(options: argparse.Namespace) -> str:
    """Returns the text above the table: all that its rows have in common."""
    sizes = " and ".join(f"{key_count(options, size):,} keys ({size})" for size in DATA_PER_CACHE)
    return (f"{describe(options.program, options.engines, options.out)}"
            f"The cache has {options.cache_mb} MiB, for {sizes}.\n"
            f"Options: `--cache-mb={options.cache_mb} --write-mb={options.write_mb}"
            f"{' --sync' * options.sync}{' --buffered' * options.buffered}`.\n\n")


def kept_rows(path: Path, heading: str) -> dict[tuple[str, ...], list[str]]:
    """Returns the rows of the last run's table, or of the published one if there was no run."""
    if path.exists():
        text = path.read_text("utf-8")
    else:
        path = PUBLISHED
        text = find_block(path.read_text("utf-8"), "script")[1].lstrip()
    print(f"keeping the other rows of {path}", file=sys.stderr)
    if not text.startswith(heading):
        raise ValueError(f"--keep needs the machine, engines and options of {path}, "
                         f"but this run has:\n{heading.strip()}")
    return {tuple(cells[:KEY_COLUMNS]): cells for cells in read_rows(text, len(HEADER))}


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of sdb_bench")
    parser.add_argument("--duration", type=int, default=120, help="seconds of a job, except loads")
    parser.add_argument("--cache-mb", type=int, default=128)
    parser.add_argument("--threads", type=int, nargs="+", default=[1, 4])
    parser.add_argument("--sizes", nargs="+", choices=DATA_PER_CACHE, default=list(DATA_PER_CACHE))
    parser.add_argument("--engines", nargs="+", choices=ENGINES, default=ENGINES)
    parser.add_argument("--jobs", nargs="+", choices=JOBS, default=list(JOBS))
    parser.add_argument("--write-mb", type=int, default=2,
                        help="MiB a second for the writer beside readers; 0 is unlimited")
    parser.add_argument("--sync", action="store_true", help="commit durably, except in loads")
    parser.add_argument("--buffered", action="store_true", help="let 10x use the kernel's cache")
    parser.add_argument("--keep", action="store_true",
                        help="keep the rows that this run does not measure: those of the last "
                             "run, or else of docs/performance-jobs.md")
    parser.add_argument("--out", type=Path, default=Path("bench-rocksdb.dir"))
    options = parser.parse_args()
    if min(options.duration, options.cache_mb, *options.threads) < 1 or options.write_mb < 0:
        parser.error("--duration, --cache-mb and --threads must be at least 1, and --write-mb 0")
    if any(JOBS[name].needs_data for name in options.jobs):
        options.jobs.append(LOAD)
    return options


def main() -> None:
    options = parse_options()
    options.out.mkdir(parents=True, exist_ok=True)
    path, heading = options.out / "table.md", setup(options)
    rows = kept_rows(path, heading) if options.keep else {}
    if not options.keep:
        (options.out / "log.txt").write_text("")
    plan = [(size, name, threads) for size in options.sizes for name, job in JOBS.items()
            if name in options.jobs for threads in ([1] if job.loads else options.threads)]
    with tempfile.TemporaryDirectory(dir=options.out) as scratch:
        for size, name, threads in plan:
            runs = run_job(options, size, name, threads, Path(scratch))
            seconds = "-" if JOBS[name].loads else str(options.duration)
            for engine in runs:
                key = (size, name, engine, str(threads))
                rows[key] = [*key, seconds, *figures(engine, runs)]
            path.write_text(f"{heading}{table(HEADER, rows.values(), 3)}\n", "utf-8")
    print(path.read_text("utf-8"), end="")
    if any("FAILED" in cells for cells in rows.values()):
        sys.exit(f"a job failed; see {options.out / 'log.txt'}")


if __name__ == "__main__":
    try:
        main()
    except (ValueError, OSError, subprocess.CalledProcessError) as failure:
        sys.exit(f"script_jobs.py: {failure}")
