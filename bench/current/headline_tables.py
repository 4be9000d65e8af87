# SPDX-License-Identifier: Apache-2.0
"""Puts the output of each headline benchmark into the performance page and the README."""
import statistics
from dataclasses import dataclass

from markdown_tables import find, read_rows, replace_block, replace_rows, table

LONG_QUERY_MS = 50
QUERY_COLUMNS = 7


@dataclass
class Pages:
    performance: str
    readme: str
    details: str  # docs/performance-jobs.md
    version: str = ""
    machine: str = ""

    def read_setup(self, text: str) -> None:
        """Takes sdb's version and the machine for the next rows and blocks from an output."""
        self.version = find(r"^Engines: .*\b(sdb \d+\.\d+)", text)[1]
        self.machine = find(r"^Machine: (.*)\.$", text)[1]

    def headline(self, label: str, *rows: tuple[str, str, str]) -> None:
        self.performance = replace_rows(self.performance, label,
                                        [(*cells, self.version) for cells in rows])

    def block(self, name: str, *paragraphs: str) -> None:
        text = "\n\n".join([*paragraphs, f"Measured with {self.version} on {self.machine}."])
        self.performance = replace_block(self.performance, name, text)

    def quote(self, label: str, *rows: tuple[str, ...]) -> None:
        """Updates the README's rows, from the first that has this label."""
        self.readme = replace_rows(self.readme, label, rows)


def summary_cells(wall: list[float], cpu: list[float]) -> list[str]:
    """Returns the mean and the worst ratio by wall time, and then by CPU time."""
    return [f"{figure(ratios):.2f}" for ratios in (wall, cpu)
            for figure in (statistics.geometric_mean, min)]


def summary_sentence(figures: list[str]) -> str:
    return (f"The mean ratio is {figures[0]}, and the worst {figures[1]}. "
            f"By CPU time they are {figures[2]} and {figures[3]}.")


def quote_queries(pages: Pages, suite: str, peer: str, rows: list[list[str]]) -> str:
    """Updates a suite's row in the README, and returns its figures as a sentence."""
    figures = summary_cells(*([float(cells[column]) for cells in rows] for column in (3, -1)))
    pages.quote(suite, (f"[{len(rows)} queries of {suite}](docs/performance.md#{suite.lower()})",
                        peer, *figures, ""))
    return summary_sentence(figures)


def by_ratio(rows: list[list[str]]) -> list[list[str]]:
    if not rows:
        raise ValueError("the table has no results")
    return sorted(rows, key=lambda cells: float(cells[3]))


def pick(rows: list[list[str]], *start: str) -> list[str]:
    for cells in rows:
        if tuple(cells[:len(start)]) == start:
            return cells
    raise ValueError(f"the table has no row {', '.join(start)}")


def mean(text: str) -> str:
    return find(r"geometric mean (?:is )?(\d+\.\d+)", text)[1]


def peer_version(name: str, text: str) -> str:
    return name + " " + find(rf"(?i){name} v?(\d+(\.\d+)+)", text)[1]


def jobs(pages: Pages, text: str) -> None:
    rows, peer = by_ratio(read_rows(text, 6)), peer_version("SQLite", text)
    worst, slower = rows[0], find(r"slower (in \d+ of \d+)", text)[1]
    pages.headline("everyday jobs",
                   (f"[{len(rows)} everyday jobs](#everyday-work), mean", peer, mean(text)),
                   (f"Worst job: {worst[0]}", peer, worst[3]))
    pages.block("jobs", f"{pages.version} is slower than {peer} {slower} jobs.",
                table(["Work", "Ratio to SQLite", "sdb's memory, MiB", "SQLite's memory, MiB"],
                      [[cells[0], *cells[3:]] for cells in reversed(rows)]))


def sweeps(pages: Pages, functions: str, statements: str) -> None:
    slowest = []
    for label, text in ("functions and operators", functions), ("kinds of statement", statements):
        rows = by_ratio(read_rows(text, 4))
        pages.headline(label, (f"[{len(rows)} {label}](#functions-and-statements), mean",
                               peer_version("SQLite", text), mean(text)))
        slowest += [(f"`{cells[0]}`", cells[3]) for cells in rows[:2]]
    pages.block("sweeps", table(["Work", "Ratio to SQLite"], slowest))


def size_name(size: int) -> str:
    return f"{size >> 20} MiB" if size >> 20 else f"{size >> 10} KiB" if size >> 10 else f"{size} B"


def values(pages: Pages, text: str) -> None:
    rows = read_rows(text, 7)
    lmdb, rocksdb = peer_version("LMDB", text), peer_version("RocksDB", text)
    phases = {"get, read all": "get, whole", "get, read 8 bytes": "get, 8 bytes",
              "cursor, read 8 bytes": "cursor, 8 bytes", "get, first pass": "get, first pass"}
    grid = [[size_name(int(size)),
             *(pick(rows, size, phase)[column] for column in (4, 6) for phase in phases)]
            for size in dict.fromkeys(cells[0] for cells in rows)]

    def extreme(work: str, which: str, peer: str, column: int) -> tuple[str, str, str]:
        cells = sorted(grid, key=lambda cells: float(cells[column]))[-1 if which == "best" else 0]
        return f"{work}, {which} size: {cells[0]}", peer, cells[column]

    get = "Whole-value get"
    pages.headline(get, extreme(f"[{get}](#value-sizes)", "best", lmdb, 1),
                   extreme(get, "worst", lmdb, 1), extreme("Cursor step", "worst", lmdb, 3),
                   extreme("First get after opening", "worst", lmdb, 4),
                   extreme(get, "best", rocksdb, 5), extreme(get, "worst", rocksdb, 5))
    header = [f"{peer}: {phase}" for peer in ("LMDB", "RocksDB") for phase in phases.values()]
    pages.block("values", f"The cells are ratios of {pages.version} to {lmdb} and {rocksdb}.",
                table(["Value", *header], grid, 0))


def tpch(pages: Pages, text: str) -> None:
    rows = read_rows(text, 6)
    queries = by_ratio([cells for cells in rows if cells[0].startswith("q")])
    total, size = pick(rows, "sum of 22 queries"), pick(rows, "file, MB")
    ratio = statistics.geometric_mean(float(cells[3]) for cells in queries)
    pages.headline("TPC-H queries", ("[TPC-H queries](#tpc-h), mean",
                                     peer_version("DuckDB", text), f"{ratio:.2f}"))
    pages.block("tpch", f"{pages.version} takes {total[1]} ms for the 22 queries, and DuckDB "
                f"{total[2]}. sdb's file has {size[1]} MB, and DuckDB's {size[2]} MB.",
                quote_queries(pages, "TPC-H", peer_version("DuckDB", text), queries),
                table(["Work", "Ratio to DuckDB"], [("loading", pick(rows, "load, s")[3]),
                                                    ("best query", queries[-1][3]),
                                                    ("worst query", queries[0][3])]),
                find(r"^Within .*", text)[0] + " Half of that budget is for the caches.")


def worst_query(text: str) -> tuple[str, list[str]]:
    """Returns the worst long query or, if none is long, the worst query. The label says which."""
    rows = by_ratio(read_rows(text, QUERY_COLUMNS))
    long = [cells for cells in rows if max(float(cells[1]), float(cells[2])) > LONG_QUERY_MS]
    return ("Worst long", long[0]) if long else ("Worst", rows[0])


def worst_queries(pages: Pages, suite: str, text: str, *summary: str) -> None:
    rows, size = by_ratio(read_rows(text, QUERY_COLUMNS)), int(find(r"^(\d+) rows", text)[1])
    slower = sum(float(cells[3]) < 1 for cells in rows)
    pages.block(suite, *summary,
                f"On {size:,} rows, sdb is slower in {slower} of {len(rows)} queries. "
                "These have the lowest ratios:",
                table(["Query", "sdb, ms", "DuckDB, ms", "Ratio"], [row[:4] for row in rows[:3]]))


def tpcds(pages: Pages, text: str) -> None:
    peer, (label, worst) = peer_version("DuckDB", text), worst_query(text)
    pages.headline("TPC-DS queries",
                   ("[TPC-DS queries](#tpc-ds), mean", peer, mean(text)),
                   (f"[{label} TPC-DS query](#tpc-ds)", peer, worst[3]))
    worst_queries(pages, "tpcds", text)


def clickbench(pages: Pages, text: str) -> None:
    rows, peer = by_ratio(read_rows(text, QUERY_COLUMNS)), peer_version("DuckDB", text)
    pages.headline("ClickBench queries",
                   ("[ClickBench queries](#clickbench), mean", peer, mean(text)),
                   ("[Worst ClickBench query](#clickbench)", peer, rows[0][3]))
    worst_queries(pages, "clickbench", text, quote_queries(pages, "ClickBench", peer, rows))


def retail(pages: Pages, text: str) -> None:
    peer, (label, worst) = peer_version("DuckDB", text), worst_query(text)
    pages.headline("Files and unusual joins",
                   ("[Files and unusual joins](#files-and-unusual-joins), mean", peer, mean(text)),
                   (f"{label} query: {worst[0].partition(' ')[2]}", peer, worst[3]))
    worst_queries(pages, "retail", text)
