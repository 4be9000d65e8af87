# SPDX-License-Identifier: Apache-2.0
"""Puts the table of script_jobs.py, and its ratios, into the performance pages and the README."""
from headline_tables import Pages, peer_version, summary_cells, summary_sentence
from job_list import JOBS, MMAP, NO_LOG, PEERS, contenders, option_of, published_engines
from job_table import (FAILED, HEADER, KEY_COLUMNS, TREES, WRITER_TOLERANCE, Comparison, Ratio,
                       Rows, compare, comparisons, ratio_table)
from markdown_tables import find, read_rows, replace_block, table

ANCHOR = "the-jobs-of-benchmarksh"
PEER_NAMES = {"lmdb": "LMDB", "rocksdb": "RocksDB"}
OPTION_NAMES = {MMAP: "mapped", NO_LOG: "without a log"}
# The engine, job and size of each row of the first table.
HEADLINES = {"Get in RAM": ("sdb", "readrandom", "ram"),
             "A seek and 10 steps in RAM": ("sdb", "fwdrange", "ram"),
             "Cursor steps over 4 KiB values": ("sdb", "scan4k", "cached"),
             "B+tree: ordered load": ("sdb", "fillseq", "ram"),
             "LSM tree: merges in RAM": ("sdb-lsm", "mergerandom", "ram"),
             "LSM tree: ordered load": ("sdb-lsm", "fillseq", "ram")}


def published_rows(text: str) -> Rows:
    """Requires every published job, because the mean of a selection would mislead."""
    rows = {tuple(cells[:KEY_COLUMNS]): cells for cells in read_rows(text, len(HEADER))}
    keys = [(size, name, who.name, who.option or "-", "1") for name, job in JOBS.items()
            for size in job.published
            for who in contenders(name, size, published_engines(name, size), False)]
    for key in keys:
        if key not in rows:
            raise ValueError(f"the table has no row {', '.join(key)}")
        if FAILED in rows[key]:
            raise ValueError(f"{', '.join(key)} failed; measure it again with --resume")
    return {key: rows[key] for key in keys}


def cpu_ratio(ratio: Ratio | None) -> float:
    assert ratio, "published_rows has every row"
    return ratio.cpu


def put_headline(pages: Pages, label: str, result: Comparison, peer: str) -> None:
    ratio = f"{cpu_ratio(result.with_option):.2f}"
    work = (f"{label}, {OPTION_NAMES[option_of(result.name, result.size)]}, by CPU time "
            f"(default: {cpu_ratio(result.default):.2f})")
    pages.headline(label, (f"[{work}](#{ANCHOR})", peer, ratio))


def put_mean(pages: Pages, engine: str, results: list[Comparison], peer: str) -> str:
    """Returns the sentence that introduces the engine's table."""
    # Beyond RAM, the bound on the page cache handicaps LMDB, which would inflate the mean.
    results = [result for result in results if engine != "sdb" or result.size != "10x"]
    ratios = [result.default for result in results if result.default]
    walls = [ratio.wall for ratio in ratios]
    figures = summary_cells(walls, [ratio.cpu for ratio in ratios])
    worst = results[walls.index(min(walls))]
    tree, label = TREES[engine], f"{TREES[engine]}: default options"
    pages.headline(label, (f"[{label}](#{ANCHOR}), mean", peer, figures[0]),
                   (f"Worst: {worst.name}, {worst.data}", peer, figures[1]))
    work = f"{len(results)} key-value jobs{' in RAM' * (engine == 'sdb')}, {tree}"
    pages.quote(tree, (f"[{work}](docs/performance.md#{ANCHOR})", peer, *figures, ""))
    scope = " and data that fits in RAM" * (engine == "sdb")
    return (f"**The {tree} against {peer}, with the default options{scope}.** "
            + summary_sentence(figures))


def script(pages: Pages, text: str) -> None:
    rows = published_rows(text)
    peers = {engine: peer_version(PEER_NAMES[peer], text) for engine, peer in PEERS.items()}
    for label, (engine, name, size) in HEADLINES.items():
        put_headline(pages, label, compare(rows, engine, name, size, "1"), peers[engine])
    paragraphs = [find(r"^The data and .*\n.*", text)[0]]
    for engine in TREES:
        results = comparisons(rows, engine)
        paragraphs += [put_mean(pages, engine, results, peers[engine]), ratio_table(results)]
    if any("†" in paragraph for paragraph in paragraphs):
        paragraphs.append(f"A † marks readers whose background writers differed by over "
                          f"{WRITER_TOLERANCE:.0%} in rate. Such a ratio compares unequal work.")
    pages.block("script", *paragraphs)
    heading = text.partition("\n|")[0].strip()
    pages.details = replace_block(pages.details, "script",
                                  f"{heading}\n\n{table(HEADER, rows.values(), 4)}")
