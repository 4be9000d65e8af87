# SPDX-License-Identifier: Apache-2.0
"""Puts made-up benchmark outputs, and mutations of them, into copies of the real pages."""
import random
from dataclasses import replace

from bench_process import Run, Sample
from headline import PAGES, PARTS, SUITES, TOP
from headline_tables import Pages
from job_list import JOBS, contenders, published_engines
from job_table import figures

HEAD = ("10 rows SQLite 9.1 lmdb 9.2 rocksdb 9.3 DuckDB v9.4 geometric mean 7.77 slower in 1 of 2\n"
        "Machine: an abacus.\nEngines: sdb 9.0.1.\n"
        "The data and each engine's budget: 1 MiB.\nOptions: none.\n"
        "Within 1 MB.\n| header |\n|---|\n")
QUERIES = ("| q1 short | 9 | 1 | 0.11 | 5 | right | 0.50 |\n"
           "| q2 slow | 90 | 30 | 0.33 | 5 | right | 8.00 |\n")
CPU_NS = {"sdb": 400, "sdb-lsm": 100, "lmdb": 200, "rocksdb": 300}


def script_row(size, name, who):
    """An option halves sdb's CPU time, but doubles RocksDB's in reads."""
    cpu = CPU_NS[who.engine] * (10 if (who.engine, size) == ("lmdb", "10x") else 1)
    if who.option:
        cpu *= 2 if who.engine == "rocksdb" and name != "fillseq" else 0.5
    writer = "-" if "while" not in name else 50 if who.engine == "lmdb" else 100
    return (f"| {size} | {name} | {who.name} | {who.option or '-'} | 1 | 2 | 0 | 3 | "
            f"{1 + (who.engine == 'rocksdb')},000 | {cpu} |{' - |' * 10} {writer} |\n")


SCRIPT = "".join(script_row(size, name, who) for name, job in JOBS.items() for size in job.published
                 for who in contenders(name, size, published_engines(name, size), True))
CASES = {
    "applications": ("| a | 1 | 8 | 8.00 | 40 | 10 | 2 | 2.00 | 20 |\n"
                     "| b | 2 | 1 | 0.50 | 10 | 10 | 1 | 0.50 | 20 |\n",
                     "| Worst application: b (Python) | SQLite 9.1, tuned | 0.50 |"),
    "script": (SCRIPT, "| readwhilewriting | in RAM | `--mmap_read` | 1.00 † | 1.00 † | 0.50 † | "
                       "1.00 † |\n"),
    "jobs": ("| one commit for each INSERT | 1 | 12 | 12.00 | 3 | 4 |\n"
             "| a | 1 | 2 | 2.00 | 3 | 4 |", "| Worst job: a | SQLite 9.1 | 2.00 |"),
    "sweeps": (r"| a \|\| b | 2 | 1 | 0.50 |", r"| `a \|\| b` | 0.50 |"),
    "values": ("".join(f"| {size} | {work} | 1 | 1 | {ratio} | 1 | 3 |\n"
                       for size, ratio in ((256, 2), (1048576, 0.5))
                       for work in ("get, read all", "get, read 8 bytes", "cursor, read 8 bytes",
                                    "get, first pass")),
               "| Cursor step, worst size: 1 MiB | LMDB 9.2 | 0.5 |"),
    "tpch": ("".join(f"| {name} | 1 | 2 | 2.00 | | 3.00 |\n"
                     for name in ("q01", "sum of 22 queries", "load, s", "file, MB")),
             "#tpc-h), mean | DuckDB 9.4 | 2.00 |"),
    "tpcds": (QUERIES, "#tpc-ds) | DuckDB 9.4 | 0.33 |"),
    "clickbench": (QUERIES, "#clickbench) | DuckDB 9.4 | 0.11 |"),
    "retail": (QUERIES, "| Worst long query: slow | DuckDB 9.4 | 0.33 |"),
}


def apply(pages: Pages, part: str, text: str) -> None:
    pages.read_setup(text)
    PARTS[part](pages, *[text] * len(SUITES.get(part, [part])))


def check_incomplete_script_is_refused(pages: Pages) -> None:
    for text, message in ((SCRIPT.partition("\n")[2], "no row ram, fillseq, sdb-lsm, -, 1"),
                          (SCRIPT.replace("2,000", "FAILED", 1), "rocksdb, -, 1 failed")):
        try:
            apply(replace(pages), "script", HEAD + text)
        except ValueError as error:
            assert message in str(error), error
        else:
            raise AssertionError(f"expected the error: {message}")


def check_pending_work_counts() -> None:
    result = {"kind": "result", "workload": "overwrite", "operations": 300, "seconds": 2,
              "pending_seconds": 1, "cpu_seconds": 0.003, "caller_cpu_seconds": 0.0015,
              "p99_us": 1, "p999_us": 2, "written_bytes": 600, "disk_bytes": 0, "cache_mb": 8}
    runs = [Run([{**result, "seconds": seconds}], [Sample(0, 0)]) for seconds in (2, 9, 1)]
    assert figures(runs, 100)[:6] == ["2.0", "1.0", "3.0", "100", "10,000.0", "5,000.0"]


def main() -> None:
    pages = Pages(*((TOP / name).read_text("utf-8") for name in PAGES))
    check_incomplete_script_is_refused(pages)
    check_pending_work_counts()
    for part in [*PARTS] * 2:
        apply(pages, part, HEAD + CASES[part][0])
        assert CASES[part][1] in pages.performance, part
    first_table = next(text for text in pages.performance.split("\n\n") if text.startswith("|"))
    for line in first_table.splitlines()[2:]:
        assert line.endswith("| sdb 9.0 |"), f"make bench-headline does not measure {line}"
    for cells in ("| SQLite 9.1, default | 2.00 | 0.50 | 2.00 | 0.50 | 2.0 times, at most 4.0 |",
                  "| SQLite 9.1, tuned | 1.00 | 0.50 | 1.00 | 0.50 | 1.0 times, at most 2.0 |",
                  "| LMDB 9.2 | 1.00 | 1.00 | 0.50 | 0.50 |",  # jobs beyond RAM do not count
                  "| DuckDB 9.4 | 0.19 | 0.11 | 2.00 | 0.50 |"):
        assert cells in pages.readme, cells
    for line in pages.readme.splitlines():
        if line.startswith("|") and "performance.md#" in line:
            assert " 9." in line.split("|")[2], f"make bench-headline does not measure {line}"
    assert "benchmarksh), mean | LMDB 9.2 | 1.00 |" in first_table
    assert ("| [Get in RAM, mapped, by CPU time (default: 0.50)](#the-jobs-of-benchmarksh) | "
            "LMDB 9.2 | 1.00 |") in first_table
    for row in ("| fillseq | in RAM | `--disable_wal` | 3.00 | 0.50 | 3.00 | 0.50 |",
                "| readrandom | in RAM | `--mmap_read` | 6.00 | 0.50 | 3.00 | 0.50 |"):
        assert row in pages.performance, "an option is compared with RocksDB's better run"
    assert pages.performance.count("sdb 9.0 on an abacus.") == pages.performance.count(" end -->")
    for line in SCRIPT.splitlines():
        assert (line in pages.details) != ("previous" in line), line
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
