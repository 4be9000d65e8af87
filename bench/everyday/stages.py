# SPDX-License-Identifier: Apache-2.0
"""Instructions per statement by stage, for the single statements of compiled.py. Needs callgrind.

A function of sdb belongs to the stage of its source file, with the code that is inlined into it.
Functions of SQLite and of the C library are assigned by name. System calls are not counted.
"""
import argparse
import re
import sys
import tempfile
from collections import Counter
from pathlib import Path
from typing import NamedTuple

import comparison
import compiled
from comparison import Engine


class Function(NamedTuple):
    library: str
    file: str
    name: str


# A stage, the source files of sdb in it, and the names of other functions in it. The first match
# counts.
STAGES = [
    ("benchmark", r"bench/everyday/", r"$^"),
    ("savepoint", r"kv/txn/savepoint", r"$^"),
    ("mutexes", r"engine/sync/", r"pthread_|[mM]utex|sqlite3Btree(Enter|Leave)|lll_"),
    ("allocation, copying", r"engine/base/(mem|bytes|arena)\b",
     r"[aA]lloc|[fF]ree(NN)?$|^_*(mem|str)|^sqlite3Mem|tcache|unlink_chunk"),
    ("API wrapper", r"frontend/sqlite3/",
     r"^sqlite3_(?!step)|^(column|bind|vdbeUnbind)|ApiExit|ValueText|valueToText|tls_get_addr"),
    ("statement start, end", r"frontend/(api/|schema/(txns|connection)|exec/stmt_)",
     r"^sqlite3(_s|S)tep|Vdbe(Halt|Reset|Rewind|.*Cursor(NN)?$)|vdbeCommit|closeAllCursors|Vtab"
     r"|[bB]tree(Begin|Commit|End|Cursor$|CloseCursor|TxnState)|allocateCursor"),
    ("constraints, writer", r"frontend/dml/", r"$^"),
    ("encoding", r"engine/(value/|base/ordered)|frontend/(schema/stored_row|exec/stored_key)",
     r"Serial|Varint"),
    ("operators; VDBE", r"sql-lite-frontend/", r"[vV]dbe(?!Record)|Affinity|out2Prerelease|releaseMem"),
    ("commit: sort", r"kv/writeset/writeset_settle", r"$^"),
    ("commit: log", r"(^|/)wal/|kv/txn/commit_log|kv/writeset/body", r"^wal|Wal|^XXH"),
    ("commit: apply", r"kv/txn/(apply|commit)|kv/core/versions", r"$^"),
    ("write set", r"kv/writeset/", r"$^"),
    ("key-value layer", r"index/kv/", r"$^"),
    ("tree, pages", r"index/btree/|engine/pager/",
     r"[bB]tree|[pP]age|[pP][cC]ache|Cell|balance|moveTo|[vV]dbeRecord|Space|Payload|Cursor"),
]
OTHER = "other"


def stage_of(function: Function) -> str:
    by_file = "libsdb" in function.library or "bench/everyday/" in function.file
    for stage, files, names in STAGES:
        if re.search(files, function.file) if by_file else re.search(names, function.name):
            return stage
    return OTHER


def read_profile(path: Path) -> Counter[Function]:
    """Returns each function's own instructions, from a profile without compression."""
    counts: Counter[Function] = Counter()
    current = {"ob": "", "fl": "", "fn": ""}
    is_call = False
    for line in path.read_text(encoding="utf-8").splitlines():
        key, _, value = line.partition("=")
        if key in current:
            current[key] = value
        elif line[:1].isdigit() and not is_call:
            counts[Function(*current.values())] += sum(map(int, line.split()[1:2]))
        # The line after this one has the cost of the callee.
        is_call = key == "calls"
    return counts


def count(program: Path, engine: Engine, name: str, rows: int) -> Counter[Function]:
    profile = program.with_name("profile")
    compiled.run(engine, ["valgrind", "--tool=callgrind", "--instr-atstart=no",
                          "--compress-strings=no", "--compress-pos=no",
                          f"--callgrind-out-file={profile}", program, name, str(rows), "1"])
    counts = read_profile(profile)
    if not counts.total():
        sys.exit("callgrind counted nothing: the compiler needs valgrind/callgrind.h")
    return counts


def print_stages(profiles: dict[str, list[Counter[Function]]], rows: int) -> None:
    def cell(counts: Counter[Function], stage: str) -> str:
        total = sum(number for function, number in counts.items()
                    if stage in ("total", stage_of(function)))
        return f"{total / rows:.0f}"

    print(f"| stage | {' | '.join(profiles)} |\n|---|{'--:|' * len(profiles)}")
    for stage in [*(stage for stage, _, _ in STAGES), OTHER, "total"]:
        cells = ("/".join(cell(counts, stage) for counts in each) for each in profiles.values())
        print(f"| {stage} | {' | '.join(cells)} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    comparison.add_library_options(parser)
    parser.add_argument("--rows", type=int, default=30_000)
    parser.add_argument("--sdb-only", action="store_true", help="count no other library")
    parser.add_argument("--functions", type=int, default=0, metavar="N",
                        help="also list the N costliest functions of each statement and library")
    options = parser.parse_args()
    engines = comparison.choose_engines(options, tuned=False)
    with tempfile.TemporaryDirectory(prefix="sdb-stages.") as folder:
        program = compiled.build(Path(folder), engines[1])
        names = compiled.list_benchmarks(program, engines[1], "statements", options.only)
        if not names:
            sys.exit(f"nothing matches {options.only}")
        engines = engines[:1] if options.sdb_only else engines
        profiles = {name: [count(program, engine, name, options.rows) for engine in engines]
                    for name in names}
    print(f"Instructions per statement, {' / '.join(engine.name for engine in engines)}\n")
    print_stages(profiles, options.rows)
    for name in names if options.functions else []:
        for engine, counts in zip(engines, profiles[name]):
            print(f"\n{name} on {engine.name}:")
            for function, number in counts.most_common(options.functions):
                print(f"{number / options.rows:8.0f}  {function.name}  "
                      f"({Path(function.file).name}; {stage_of(function)})")


if __name__ == "__main__":
    main()
