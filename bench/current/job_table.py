# SPDX-License-Identifier: Apache-2.0
"""The table of the key-value jobs, with a row for each engine, and the ratios between its rows."""
import statistics
from dataclasses import dataclass
from typing import NamedTuple

from bench_process import MIB, Run
from job_list import JOBS, PEERS, PREVIOUS, SIZES, option_of
from markdown_tables import table

HEADER = ["Data", "Job", "Engine", "Option", "Threads", "Seconds", "Pending, s", "Passes",
          "Operations/s", "CPU, ns", "Caller's CPU, ns", "p99, µs", "p99.9, µs",
          "Written per operation, bytes", "On disk, MiB", "Peak on disk, MiB", "File length, MiB",
          "Budget, MiB", "Peak allocated, MiB", "Peak resident, MiB", "Background writes/s"]
KEY_COLUMNS = HEADER.index("Seconds")
RATE, CPU, WRITER_RATE = map(HEADER.index, ("Operations/s", "CPU, ns", "Background writes/s"))
TREES = {"sdb": "B+tree", "sdb-lsm": "LSM tree"}
WRITER_TOLERANCE = 0.1
FAILED = "FAILED"

Rows = dict[tuple[str, ...], list[str]]  # by the key columns


def run_figures(run: Run, keys: int) -> list[float]:
    """Returns the columns from Seconds on. The compaction that ends a bulk load counts in it."""
    results = run.of_kind("result")
    first, last = results[0], results[-1]
    is_mixed = last["workload"].endswith(".write")
    timed, operations = [first] if is_mixed else results, max(1, first["operations"])
    seconds, pending, cpu, caller_cpu = (
        sum(result[field] for result in timed)
        for field in ("seconds", "pending_seconds", "cpu_seconds", "caller_cpu_seconds"))
    written = sum(result["written_bytes"] for result in results)
    return [seconds, pending, operations / keys, operations / (seconds + pending),
            cpu * 1e9 / operations, caller_cpu * 1e9 / operations, first["p99_us"],
            first["p999_us"], written / max(1, last["operations"] if is_mixed else operations),
            last["disk_bytes"] / MIB, max(last["disk_bytes"], run.peak_disk) / MIB,
            run.samples[-1].length / MIB, first["cache_mb"], run.peak_allocated / MIB,
            run.peak_memory / MIB, last["ops_per_sec"] if is_mixed else 0]


def figures(runs: list[Run], keys: int) -> list[str]:
    """Returns the median of each column over the rounds."""
    if any(run.failed for run in runs):
        return [FAILED if column == RATE else "-" for column in range(KEY_COLUMNS, len(HEADER))]
    medians = [statistics.median(column) for column in zip(*(run_figures(r, keys) for r in runs))]
    decimals = [1, 1, 1, 0, 1, 1, 1, 1, *[0] * 8]
    cells = [f"{value:,.{count}f}" for value, count in zip(medians, decimals)]
    return [*cells[:-1], cells[-1] if medians[-1] else "-"]


def number(cell: str) -> float:
    value = float(cell.replace(",", ""))
    if not value > 0:
        raise ValueError(f"rates and times must be positive, got {cell}")
    return value


class Ratio(NamedTuple):
    cpu: float
    wall: float
    writers_differ: bool

    def cells(self) -> list[str]:
        return [f"{value:.2f}{' †' * self.writers_differ}" for value in (self.cpu, self.wall)]


def ratio(ours: list[str] | None, *others: list[str] | None) -> Ratio | None:
    """Compares with the best of the other rows, by each clock. A missing row gives no ratio."""
    theirs = [cells for cells in others if cells and cells[RATE] != FAILED]
    if not ours or ours[RATE] == FAILED or not theirs:
        return None
    writers = [number(cells[WRITER_RATE]) for cells in (ours, *theirs) if cells[WRITER_RATE] != "-"]
    return Ratio(min(number(cells[CPU]) for cells in theirs) / number(ours[CPU]),
                 number(ours[RATE]) / max(number(cells[RATE]) for cells in theirs),
                 any(rate < (1 - WRITER_TOLERANCE) * max(writers) for rate in writers))


@dataclass(frozen=True)
class Comparison:
    name: str
    size: str
    threads: str
    default: Ratio | None  # to the peer's default
    with_option: Ratio | None  # to the better of the peer's default and the peer with that option
    to_previous: Ratio | None  # of the default

    @property
    def data(self) -> str:
        return SIZES[self.size].label + f", {self.threads} threads" * (self.threads != "1")


def compare(rows: Rows, engine: str, name: str, size: str, threads: str) -> Comparison:
    option, peer = option_of(name, size), PEERS[engine]
    ours, tuned, theirs, theirs_tuned, previous = (
        rows.get((size, name, side, flag, threads))
        for side, flag in ((engine, "-"), (engine, option), (peer, "-"), (peer, option),
                           (PREVIOUS + engine, "-")))
    return Comparison(name, size, threads, ratio(ours, theirs), ratio(tuned, theirs, theirs_tuned),
                      ratio(ours, previous))


def comparisons(rows: Rows, engine: str) -> list[Comparison]:
    """Returns one for each job, size and thread count that the engine has run."""
    thread_counts = sorted({key[-1] for key in rows}, key=int)
    return [compare(rows, engine, name, size, threads)
            for name in JOBS for size in SIZES for threads in thread_counts
            if (size, name, engine, "-", threads) in rows]


def ratio_table(found: list[Comparison]) -> str:
    header = ["Job", "Data", "Option", "With it: CPU", "With it: wall", "Default: CPU",
              "Default: wall", "To the previous release: CPU", "To the previous release: wall"]
    columns = len(header) - (0 if any(one.to_previous for one in found) else 2)
    body = [[one.name, one.data,
             f"`{option_of(one.name, one.size)}`" if one.with_option else "-",
             *(cell for pair in (one.with_option, one.default, one.to_previous)
               for cell in (pair.cells() if pair else "--"))] for one in found]
    return table(header[:columns], [cells[:columns] for cells in body], 3)


def summary(rows: Rows) -> str:
    return "".join(f"{tree} against {PEERS[engine]}:\n\n"
                   f"{ratio_table(comparisons(rows, engine))}\n\n"
                   for engine, tree in TREES.items() if comparisons(rows, engine))
