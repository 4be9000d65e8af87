# SPDX-License-Identifier: Apache-2.0
"""The disk space of an open LSM database under random writes, in sdb and RocksDB.

The puts and the overwrites are one workload of sdb_bench, because it compacts and closes the
database between two workloads. The overwrites repeat the random order of the puts.
"""
import argparse
import sys
import tempfile
from pathlib import Path

from bench_process import Run, execute
from markdown_tables import table

KEY_SIZE, VALUE_SIZE = 16, 100
CACHE_MB = 256  # the library's default, which sizes the memtable; sdb_bench's default is larger


def sizes(run: Run, writes: int) -> dict[str, int]:
    if run.failed or run.of_kind("result")[0]["operations"] != writes:
        raise ValueError(f"sdb_bench did not complete {writes} writes")
    writing = [sample for sample in run.samples if sample.seconds <= writes / run.rate]
    if not writing or not writing[-1].allocated:
        raise ValueError("the writes ended before the first sample; use more keys")
    return {"allocated, peak": run.peak_disk,
            "allocated, as the writes end": writing[-1].allocated,
            "file length, as the writes end": writing[-1].length,
            "allocated, after closing": run.samples[-1].allocated,
            "file length, after closing": run.samples[-1].length}


def measure(options: argparse.Namespace, engine: str) -> dict[str, int]:
    writes = options.keys + options.overwrites
    command = [options.program, f"--engine={engine}", "--benchmarks=fillrandom",
               f"--num={options.keys}", f"--writes={writes}", f"--key_size={KEY_SIZE}",
               f"--value_size={VALUE_SIZE}", f"--cache_mb={CACHE_MB}"]
    with tempfile.TemporaryDirectory(dir=options.folder) as scratch:
        return sizes(execute(command, Path(scratch), sys.stderr), writes)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the path of sdb_bench")
    parser.add_argument("folder", help="where to create the databases")
    parser.add_argument("--keys", type=int, default=5_000_000)
    parser.add_argument("--overwrites", type=int, default=3_000_000)
    options = parser.parse_args()
    if options.keys < 1 or options.overwrites < 0:
        parser.error("--keys must be at least 1, and --overwrites 0")
    ours, theirs = measure(options, "sdb-lsm"), measure(options, "rocksdb")
    print(f"After {options.keys:,} random puts and {options.overwrites:,} overwrites, the keys and "
          f"values have {options.keys * (KEY_SIZE + VALUE_SIZE) / 1e6:,.0f} MB.\n")
    print(table(["Space", "sdb, MB", "RocksDB, MB", "Multiple of RocksDB's"],
                [(name, f"{size / 1e6:,.0f}", f"{theirs[name] / 1e6:,.0f}",
                  f"{size / theirs[name]:.2f}") for name, size in ours.items()]))


if __name__ == "__main__":
    try:
        main()
    except (ValueError, OSError) as failure:
        sys.exit(f"open_space.py: {failure}")
