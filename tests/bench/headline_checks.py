# SPDX-License-Identifier: Apache-2.0
"""Puts made-up benchmark outputs, and mutations of them, into copies of the real pages."""
import random

from headline import PARTS, TOP
from headline_tables import Pages

HEAD = ("10 rows SQLite 9.1 lmdb 9.2 rocksdb 9.3 DuckDB v9.4 geometric mean 7.77 slower in 1 of 2\n"
        "Within 1 MB.\n| header |\n|---|\n")
QUERIES = "| q1 short | 9 | 1 | 0.11 | 5 | right |\n| q2 slow | 90 | 30 | 0.33 | 5 | right |\n"
CASES = {
    "jobs": ("| one commit for each INSERT | 1 | 12 | 12.00 | 3 | 4 |\n"
             "| a | 1 | 2 | 2.00 | 3 | 4 |", "| Worst job: a | SQLite 9.1 | 2.00 |"),
    "sweeps": (r"| a \|\| b | 2 | 1 | 0.50 |", r"| `a \|\| b` | 0.50 |"),
    "values": ("".join(f"| {size} | {work} | 1 | 1 | {ratio} | 1 | 3 |\n"
                       for size, ratio in ((256, 2), (1048576, 0.5))
                       for work in ("get, read all", "get, read 8 bytes", "cursor, read 8 bytes")),
               "| Cursor step, worst size: 1 MiB | LMDB 9.2 | 0.5 |"),
    "tpch": ("".join(f"| {name} | 1 | 2 | 2.00 | |\n"
                     for name in ("q01", "sum of 22 queries", "load, s", "file, MB")),
             "together | DuckDB 9.4 | 2.00 |"),
    "tpcds": (QUERIES, "files) | DuckDB 9.4 | 0.33 |"),
    "clickbench": (QUERIES, "log) | DuckDB 9.4 | 0.11 |"),
    "retail": (QUERIES, "| Worst long query: slow | DuckDB 9.4 | 0.33 |"),
}


def apply(pages: Pages, part: str, text: str) -> None:
    PARTS[part](pages, *[text] * (2 if part == "sweeps" else 1))


def main() -> None:
    pages = Pages((TOP / "docs/performance.md").read_text("utf-8"),
                  (TOP / "README.md").read_text("utf-8"), "sdb 9.0")
    for part in [*PARTS] * 2:
        apply(pages, part, HEAD + CASES[part][0])
        assert CASES[part][1] in pages.performance, part
    first_table = next(text for text in pages.performance.split("\n\n") if text.startswith("|"))
    for line in first_table.splitlines()[2:]:
        assert line.endswith("| sdb 9.0 |"), f"make bench-headline does not measure {line}"
    assert "| SQLite 9.1 | 7.77 |" in pages.readme
    chance, refused = random.Random(1), 0
    for part in [*PARTS] * 50:
        text = HEAD + CASES[part][0]
        at = chance.randrange(len(text))
        try:
            apply(Pages(pages.performance, pages.readme), part,
                  text[:at] + chance.choice("|\n\\x-9") + text[at + chance.choice([0, 1, 30]):])
        except ValueError:
            refused += 1
    assert 0 < refused < len(PARTS) * 50


if __name__ == "__main__":
    main()
