# SPDX-License-Identifier: Apache-2.0
"""Runs seeded random programs in sdb's standard dialect and in DuckDB, and compares them.

Exits with status 1 if there is a difference that accepted.py does not list. Without --duckdb, it
replays the programs of recorded.txt. See README.md.
"""

import argparse
import collections
import concurrent.futures
import itertools
import os
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, field

import recorded
import template
from compare import Difference, compare
from duckdb_engine import DuckDB
from programs import Program
from sdb_engine import Sdb
from shrink import shrink


@dataclass
class Totals:
    counts: "collections.Counter[str]" = field(default_factory=collections.Counter)
    accepted: "collections.Counter[str]" = field(default_factory=collections.Counter)
    unlisted: list[tuple[int, Difference]] = field(default_factory=list)  # with its seed
    record: list[str] = field(default_factory=list)


@contextmanager
def open_sdb(options: argparse.Namespace) -> Iterator[Sdb]:
    with tempfile.TemporaryDirectory(prefix="sdb-standard.") as folder:
        os.chdir(folder)
        sdb = Sdb(os.path.join(options.build, "tests/sql/standard/standard_driver"))
        try:
            yield sdb
        finally:
            status = sdb.close()
            os.chdir(options.build)
    if status:
        raise RuntimeError(f"the driver ended with status {status}")


def run_share(job: int, options: argparse.Namespace) -> Totals:
    """Runs every `jobs`-th seed, until this job has its share of the statements."""
    totals = Totals()
    with open_sdb(options) as sdb, closing(DuckDB(options.duckdb, options.cache)) as duck:
        for seed in itertools.count(options.seed + job, options.jobs):
            program = Program(seed).generate()
            theirs = duck.run(program, seed)
            steps, found = compare(program, sdb.run(program), theirs)
            differing = {difference.at for difference in found}
            agreeing = [answer for at, answer in enumerate(theirs[:steps])
                        if at not in differing and template.is_for_both(program[at])]
            totals.counts.update(programs=1, statements=len(agreeing),
                                 refused=sum(bool(answer.error) for answer in agreeing))
            totals.accepted.update(difference.rule for difference in found if difference.rule)
            totals.unlisted += [(seed, difference) for difference in found if not difference.rule]
            if options.record:
                totals.record.append(recorded.line_for(seed, program, theirs[:steps], found))
            if (totals.counts["statements"] * options.jobs >= options.statements
                    or len(totals.unlisted) >= options.failures):
                break
    return totals


def show(sdb: Sdb, duck: DuckDB, seed: int, first: Difference) -> None:
    """Prints the shrunk program of a difference."""
    def last_difference(steps: list[str]) -> Difference | None:
        _, found = compare(steps, sdb.run(steps), duck.run(steps))
        last = found[-1] if found else None
        is_unlisted = last and last.at == len(steps) - 1 and not last.rule
        return last if last and is_unlisted and last.kind() == first.kind() else None

    program = shrink(Program(seed).generate()[:first.at + 1],
                     lambda steps: last_difference(steps) is not None)
    print(f"-- seed {seed}, step {first.at}: {first.aspect}")
    for step in program:
        file = template.file_of(step)
        text, *parameters = ["-- %s:\n%s" % file] if file else template.for_sdb(step).split("\t")
        print(f"{text};{f' -- with {parameters}' * bool(parameters)}")
    print((last_difference(program) or first).report(program[-1]) + "\n", flush=True)


def absolute(path: str) -> str:
    return os.path.abspath(path)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--build", default=".", type=absolute, help="the build directory (default: .)")
    add("--duckdb", metavar="LIBRARY", type=absolute, help="the path of libduckdb.so")
    add("--cache", metavar="FOLDER", type=absolute, help="where to keep DuckDB's answers")
    add("--seed", type=int, default=1, help="the first seed (default: 1)")
    add("--statements", type=int, default=3000, help="how many must agree; 1 runs one program")
    add("--jobs", type=int, default=1, help="how many programs run at once")
    add("--failures", type=int, default=200, help="a job stops after so many differences")
    add("--show", type=int, default=10, help="how many differences to shrink and print")
    add("--record", action="store_true", help="write recorded.txt")
    options = parser.parse_args()
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    if options.record and not options.duckdb:
        parser.error("--record needs --duckdb")
    if options.cache:
        os.makedirs(options.cache, exist_ok=True)
    return options


def report(totals: Totals, options: argparse.Namespace) -> None:
    by_kind: dict[str, list[tuple[int, Difference]]] = {}
    for seed, difference in totals.unlisted:
        by_kind.setdefault(difference.kind(), []).append((seed, difference))
    one_of_each = (case for cases in itertools.zip_longest(*by_kind.values())
                   for case in cases if case)
    with open_sdb(options) as sdb, closing(DuckDB(options.duckdb, None)) as duck:
        for seed, difference in itertools.islice(one_of_each, options.show):
            show(sdb, duck, seed, difference)
    for name, count in totals.accepted.most_common():
        print(f"accepted {count} times: {name}")
    for kind, cases in by_kind.items():
        print(f"DIFFERS {len(cases)} times: {kind} (seeds {str([c[0] for c in cases[:5]])[1:-1]})")
    counts = totals.counts
    print(f"DuckDB {duck.version}: {counts['statements']} statements agree, of which "
          f"{counts['refused']} fail in both; {len(totals.unlisted)} unlisted differences in "
          f"{counts['programs']} programs from seed {options.seed}")
    if options.record:
        with open(recorded.PATH, "w", encoding="ascii") as file:
            file.write(f"# Answers of DuckDB {duck.version}: see recorded.py.\n")
            file.writelines(totals.record)


def main() -> int:
    options, totals = parse_options(), Totals()
    if not options.duckdb:
        with open_sdb(options) as sdb:
            return int(not recorded.replay(sdb))
    with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
        for share in pool.map(run_share, range(options.jobs), itertools.repeat(options)):
            totals.counts.update(share.counts)
            totals.accepted.update(share.accepted)
            totals.unlisted += share.unlisted
            totals.record += share.record
    report(totals, options)
    return int(bool(totals.unlisted))


if __name__ == "__main__":
    sys.exit(main())
