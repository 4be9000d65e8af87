# SPDX-License-Identifier: Apache-2.0
"""Puts overwrites beyond the cache, ordered access and disk space into the performance page."""
import re
import statistics

from headline_tables import Pages, peer_version, pick, ratio_of
from markdown_tables import find, read_rows, table

OVERWRITES = "B+tree overwrites beyond the cache"
SEEK = "A seek and 10 steps"


def medians(text: str, engine: str) -> list[str]:
    """Returns the runs, rate, p99, p99.9 and bytes written per overwrite from sdb_bench's lines."""
    lines = re.findall(rf"^engine={engine} workload=overwrite .*", text, re.M)
    if not lines:
        raise ValueError(f"{engine} has no result for overwrite")
    rate, p99, p999, written, operations = (
        statistics.median(float(find(rf" {name}=(\S+)", line)[1]) for line in lines)
        for name in ("ops_per_sec", "p99_us", "p999_us", "written_bytes", "operations"))
    return [str(len(lines)), f"{rate:,.0f}", f"{p99:.1f}", f"{p999:.1f}",
            f"{written / max(1, operations):,.0f}"]


def overwrites(pages: Pages, text: str) -> None:
    ours = medians(text, "sdb")
    rows = [["sdb's B+tree", "-", *ours]]
    for peer in "RocksDB", "LevelDB":
        theirs = medians(text, peer.lower())
        rows.append([peer_version(peer, text), f"{ratio_of(ours[1], theirs[1]):.2f}", *theirs])
    anchor = "overwrites-beyond-the-cache"
    pages.headline(OVERWRITES, *((f"[{OVERWRITES}](#{anchor})", peer, ratio)
                                 for peer, ratio, *_ in rows[1:]))
    entries, cache = find(r" num=(\d+) .* cache_mb=(\d+)", text).groups()
    pages.block("overwrites", f"{int(entries):,} entries, with a cache of {cache} MiB.",
                table(["Engine", "sdb's ratio to it", "Runs", "Overwrites/s", "p99, µs",
                       "p99.9, µs", "Bytes written per overwrite"], rows))
    pages.quote(OVERWRITES, anchor, *rows[-1][:2])


def ordered(pages: Pages, text: str) -> None:
    rows, peer = read_rows(text, 5), peer_version("LMDB", text)
    seek = pick(rows, "seek and 10 next, in a new read transaction")
    pages.headline(SEEK, (f"[{SEEK}](#seeks-and-scans)", peer, seek[3]))
    entries, method = find(r"^(\d+)( entries, .*)", text).groups()
    pages.block("ordered", f"{int(entries):,}{method}",
                table(["Work", "sdb, operations/s", f"{peer}, operations/s", "Ratio"],
                      [cells[:4] for cells in rows]))


def space(pages: Pages, text: str) -> None:
    pages.block("space", find(r"^After .*", text)[0],
                table(["Space", "sdb, MB", f"{peer_version('RocksDB', text)}, MB",
                       "Multiple of RocksDB's"], read_rows(text, 4)))
