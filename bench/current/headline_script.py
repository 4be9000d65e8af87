# SPDX-License-Identifier: Apache-2.0
"""Puts the table of script_jobs.py, and a summary of it, into the performance pages."""
import statistics
from dataclasses import dataclass

from headline_tables import Pages, peer_version, pick, ratio_of
from markdown_tables import find, read_rows, replace_block, table
from script_jobs import DATA_PER_CACHE, HEADER, JOBS

ANCHOR = "the-jobs-of-benchmarksh"
TREES = {"LSM tree": ("sdb-lsm", "RocksDB"), "B+tree": ("sdb", "LMDB")}
SECONDS, RATE, WRITER_RATE = map(HEADER.index, ("Seconds", "Operations/s", "Background writes/s"))
WRITER_TOLERANCE = 0.1


@dataclass(frozen=True)
class Column:
    tree: str
    size: str
    threads: int

    def __str__(self) -> str:
        return f"{self.size}, {self.threads} thread{'s' * (self.threads > 1)}"


@dataclass(frozen=True)
class Cell:
    ratio: float
    writers_differ: bool

    def __str__(self) -> str:
        return f"{self.ratio:.2f}{' †' * self.writers_differ}"


def compare(rows: list[list[str]], column: Column) -> dict[str, Cell]:
    """Requires every job, because the mean of a selection would mislead."""
    engine, peer = TREES[column.tree]
    cells = {}
    for name, job in JOBS.items():
        if not job.runs_on(peer.lower()) or (job.loads and column.threads > 1):
            continue
        ours, theirs = (pick(rows, column.size, name, side, str(column.threads))
                        for side in (engine, peer.lower()))
        if "FAILED" in (ours[RATE], theirs[RATE]):
            raise ValueError(f"{name} ({column}) failed; measure it again with --keep")
        writers = [float(side[WRITER_RATE].replace(",", ""))
                   for side in (ours, theirs) if side[WRITER_RATE] != "-"]
        cells[name] = Cell(ratio_of(ours[RATE], theirs[RATE]),
                           any(rate < (1 - WRITER_TOLERANCE) * max(writers) for rate in writers))
    return cells


def duration(rows: list[list[str]], name: str) -> str:
    if JOBS[name].loads:
        return "-"
    seconds = {int(cells[SECONDS]) for cells in rows if cells[1] == name}
    return " or ".join(map(str, sorted(seconds)))


def summarize(pages: Pages, grid: dict[Column, dict[str, Cell]], tree: str, peer: str) -> None:
    results = [(cell.ratio, f"{name}, {column}", column.size) for column, cells in grid.items()
               if column.tree == tree for name, cell in cells.items()]
    # Beyond the cache, the bound on the page cache handicaps LMDB, which would inflate the mean.
    cached_only = tree == "B+tree"
    mean = statistics.geometric_mean(ratio for ratio, _, size in results
                                     if size == "cached" or not cached_only)
    label = f"{tree}: {'cached ' * cached_only}jobs of benchmark.sh"
    worst, where, _ = min(results)
    pages.headline(label, (f"[{label}](#{ANCHOR}), mean", peer, f"{mean:.2f}"),
                   (f"Worst: {where}", peer, f"{worst:.2f}"))
    pages.quote(f"{label}, mean", "performance", peer, f"{mean:.2f}")
    pages.quote(f"{tree}: the worst job", "performance", peer, f"{worst:.2f}")


def script(pages: Pages, text: str) -> None:
    rows = read_rows(text, len(HEADER))
    columns = [Column(tree, size, threads) for tree in TREES for size in DATA_PER_CACHE
               for threads in sorted({int(cells[3]) for cells in rows})]
    grid = {column: compare(rows, column) for column in columns}
    peers = {tree: peer_version(peer, text) for tree, (_, peer) in TREES.items()}
    for tree, peer in peers.items():
        summarize(pages, grid, tree, peer)
    pages.block("script",
                f"The cells are ratios of the LSM tree to {peers['LSM tree']}, and of the B+tree "
                f"to {peers['B+tree']}.\n" + find(r"^The cache has .*\n.*", text)[0],
                table(["Job", "Seconds", *(f"{column.tree}: {column}" for column in grid)],
                      [[name, duration(rows, name),
                        *(str(cells.get(name, "-")) for cells in grid.values())] for name in JOBS]),
                f"A † marks readers whose background writers differed by over "
                f"{WRITER_TOLERANCE:.0%} in rate. Such a ratio compares unequal work.")
    pages.details = replace_block(pages.details, "script", text.strip())
