# SPDX-License-Identifier: Apache-2.0
"""Puts made-up benchmark outputs, and mutations of them, into copies of the real pages."""
import random
from dataclasses import replace

from bench_process import Run, Sample
from headline import PAGES, PARTS, TOP
from headline_tables import Pages
from open_space import sizes
from script_jobs import DATA_PER_CACHE, JOBS

HEAD = ("10 rows SQLite 9.1 lmdb 9.2 rocksdb 9.3 DuckDB v9.4 geometric mean 7.77 slower in 1 of 2\n"
        "Machine: an abacus.\nEngines: sdb 9.0.1, leveldb 9.5.\n10 entries, one run.\nAfter puts.\n"
        "The cache has 1 MiB.\nOptions: none.\n"
        "Within 1 MB.\n| header |\n|---|\n")
QUERIES = "| q1 short | 9 | 1 | 0.11 | 5 | right |\n| q2 slow | 90 | 30 | 0.33 | 5 | right |\n"
SCRIPT = "".join(
    f"| {size} | {name} | {engine} | {threads} | {60 if size == '10x' else 5} | {rate} |"
    f"{' - |' * 9} {'-' if 'while' not in name else 50 if engine == 'lmdb' else 100} |\n"
    for size in DATA_PER_CACHE for name, job in JOBS.items()
    for threads in ([1] if job.loads else [1, 4])
    for engine, rate in (("sdb-lsm", f"{threads},000"), ("rocksdb", 2000), ("sdb", 300),
                         ("lmdb", 10 if size == "10x" else 100)) if job.runs_on(engine))
CASES = {
    "script": (SCRIPT, "| readwhilewriting | 5 or 60 | 0.50 | 2.00 | 0.50 | 2.00 | "
                       "3.00 † | 3.00 † | 30.00 † | 30.00 † |"),
    "overwrites": ("".join(
        f"engine={engine} workload=overwrite num=9 ops_per_sec={rate} p99_us=1 p999_us=2 "
        "written_bytes=90 operations=9 cache_mb=1\n"
        for engine, rate in (("sdb", 1), ("sdb", 90), ("sdb", 2), ("leveldb", 8), ("rocksdb", 1))),
        "| LevelDB 9.5 | 0.25 | 1 | 8 | 1.0 | 2.0 | 10 |"),
    "ordered": ("| seek and 10 next, in a new read transaction | 5M | 4M | 1.25 | 1.5 |",
                "scans) | LMDB 9.2 | 1.25 |"),
    "space": ("| allocated, peak | 3 | 2 | 1.50 |", "| allocated, peak | 3 | 2 | 1.50 |"),
    "jobs": ("| one commit for each INSERT | 1 | 12 | 12.00 | 3 | 4 |\n"
             "| a | 1 | 2 | 2.00 | 3 | 4 |", "| Worst job: a | SQLite 9.1 | 2.00 |"),
    "sweeps": (r"| a \|\| b | 2 | 1 | 0.50 |", r"| `a \|\| b` | 0.50 |"),
    "values": ("".join(f"| {size} | {work} | 1 | 1 | {ratio} | 1 | 3 |\n"
                       for size, ratio in ((256, 2), (1048576, 0.5))
                       for work in ("get, read all", "get, read 8 bytes", "cursor, read 8 bytes",
                                    "get, first pass")),
               "| Cursor step, worst size: 1 MiB | LMDB 9.2 | 0.5 |"),
    "tpch": ("".join(f"| {name} | 1 | 2 | 2.00 | |\n"
                     for name in ("q01", "sum of 22 queries", "load, s", "file, MB")),
             "together | DuckDB 9.4 | 2.00 |"),
    "tpcds": (QUERIES, "#tpc-ds) | DuckDB 9.4 | 0.33 |"),
    "clickbench": (QUERIES, "#clickbench) | DuckDB 9.4 | 0.11 |"),
    "retail": (QUERIES, "| Worst long query: slow | DuckDB 9.4 | 0.33 |"),
}


def apply(pages: Pages, part: str, text: str) -> None:
    pages.read_setup(text)
    PARTS[part](pages, *[text] * (2 if part == "sweeps" else 1))


def check_incomplete_script_is_refused(pages: Pages) -> None:
    for text, message in ((SCRIPT.partition("\n")[2], "no row cached, bulkload, sdb-lsm, 1"),
                          (SCRIPT.replace("2000", "FAILED", 1), "(cached, 1 thread) failed")):
        try:
            apply(replace(pages), "script", HEAD + text)
        except ValueError as error:
            assert message in str(error), error
        else:
            raise AssertionError(f"expected the error: {message}")


def check_open_space_is_taken_before_closing() -> None:
    run = Run([{"kind": "result", "operations": 25, "ops_per_sec": 10}],
              [Sample(1, 90, 91), Sample(2, 70, 92), Sample(3, 50, 93), Sample(4, 30, 94)])
    assert list(sizes(run, 25).values()) == [90, 70, 92, 30, 94]


def main() -> None:
    pages = Pages(*((TOP / name).read_text("utf-8") for name in PAGES))
    check_incomplete_script_is_refused(pages)
    check_open_space_is_taken_before_closing()
    for part in [*PARTS] * 2:
        apply(pages, part, HEAD + CASES[part][0])
        assert CASES[part][1] in pages.performance, part
    first_table = next(text for text in pages.performance.split("\n\n") if text.startswith("|"))
    for line in first_table.splitlines()[2:]:
        assert line.endswith("| sdb 9.0 |"), f"make bench-headline does not measure {line}"
    assert "| SQLite 9.1 | 7.77 |" in pages.readme
    for line in pages.readme.splitlines():
        if line.startswith("|") and "performance.md#" in line:
            assert " 9." in line.split("|")[2], f"make bench-headline does not measure {line}"
    assert "benchmarksh), mean | LMDB 9.2 | 3.00 |" in first_table, "only cached jobs count"
    assert pages.performance.count("sdb 9.0 on an abacus.") == pages.performance.count(" end -->")
    assert SCRIPT in pages.details
    chance, refused = random.Random(1), 0
    for part in [*PARTS] * 50:
        text = HEAD + CASES[part][0]
        at = chance.randrange(len(text))
        try:
            apply(replace(pages), part,
                  text[:at] + chance.choice("|\n\\x-9") + text[at + chance.choice([0, 1, 30]):])
        except ValueError:
            refused += 1
    assert 0 < refused < len(PARTS) * 50


if __name__ == "__main__":
    main()
