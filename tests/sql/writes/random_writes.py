# SPDX-License-Identifier: Apache-2.0
"""Runs seeded random programs on SQLite and on the drop-in library, and compares them.

Exits with status 1 if there is a difference that no rule accepts. See README.md.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import os
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field

import template
from compare import Outcome, compare
from drivers import Driver, DriverDied
from programs import FEATURES, Program, choose_features
from shrink import shrink


@dataclass
class Totals:
    version: str = ""
    counts: "collections.Counter[str]" = field(default_factory=collections.Counter)
    accepted: "collections.Counter[str]" = field(default_factory=collections.Counter)
    seeds_by_kind: dict[str, list[int]] = field(default_factory=dict)


@contextlib.contextmanager
def open_drivers(options: argparse.Namespace) -> Iterator[tuple[Driver, Driver]]:
    folder = os.path.join(options.build, "tests/sql/writes")
    sqlite = Driver(f"{folder}/driver_sqlite", False, options.sqlite)
    sdb = Driver(f"{folder}/driver_sdb", True)
    try:
        yield sqlite, sdb
    finally:
        statuses = sqlite.close(), sdb.close()
    if any(statuses):
        raise DriverDied(f"the drivers ended with statuses {statuses}")


def generate(seed: int, options: argparse.Namespace) -> list[str]:
    return Program(seed, choose_features(seed, set(options.need), set(options.without))).generate()


def run_share(job: int, options: argparse.Namespace) -> Totals:
    """Runs every `jobs`-th seed, until this job has its share of the statements."""
    totals = Totals()
    with open_drivers(options) as (sqlite, sdb):
        totals.version = sqlite.version
        for seed in itertools.count(options.seed + job, options.jobs):
            outcome = compare(sqlite, sdb, generate(seed, options), options.ignore)
            totals.counts.update(programs=1, statements=outcome.agreed, refused=outcome.refused)
            totals.accepted.update(outcome.accepted)
            if outcome.kind:
                print(f"seed {seed} differs: {outcome.kind}\n{outcome.report}", flush=True)
                totals.seeds_by_kind.setdefault(outcome.kind, []).append(seed)
                totals.counts.update(failed=1)
            if (totals.counts["statements"] * options.jobs >= options.statements
                    or totals.counts["failed"] >= options.failures):
                break
    return totals


def show(seed: int, options: argparse.Namespace) -> None:
    """Prints the shrunk program of a seed that differs."""
    with open_drivers(options) as (sqlite, sdb):
        def run(steps: list[str]) -> Outcome:
            return compare(sqlite, sdb, steps, options.ignore)

        program = generate(seed, options)
        first = run(program)
        if first.agreed:
            program = program[:first.agreed + 2]
        program = shrink(program, lambda shorter: run(shorter).kind == first.kind)
        print(f"-- seed {seed}, {program[0]}: {first.kind}")
        for step in program[1:]:
            end = "" if step[0] == "." else "; -- bound" if step[0] == template.BIND else ";"
            print(template.plain(step, for_sdb=True) + end)
        print(run(program).report + "\n", flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--build", default=".", help="the build directory (default: .)")
    add("--sqlite", metavar="FOLDER", help="where libsqlite3 is (default: the system's)")
    add("--seed", type=int, default=1, help="the first seed (default: 1)")
    add("--statements", type=int, default=20000, help="how many to compare; 1 runs one program")
    add("--jobs", type=int, default=1, help="how many programs run at once")
    add("--failures", type=int, default=50, help="a job stops after so many programs differ")
    add("--show", type=int, default=5, help="how many kinds of difference to shrink and print")
    add("--ignore", default="^$", metavar="PATTERN", help="kinds of difference to pass over")
    for name, text in (("--need", "every"), ("--without", "no")):
        add(name, nargs="+", default=[], choices=FEATURES, metavar="FEATURE",
            help=f"features that {text} program has, of: {', '.join(FEATURES)}")
    options = parser.parse_args()
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    if options.sqlite and not os.path.exists(f"{options.sqlite}/libsqlite3.so.0"):
        parser.error(f"{options.sqlite} has no libsqlite3.so.0")
    return options


def main() -> int:
    options, totals = parse_options(), Totals()
    with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
        for share in pool.map(run_share, range(options.jobs), itertools.repeat(options)):
            totals.version = share.version
            totals.counts.update(share.counts)
            totals.accepted.update(share.accepted)
            for kind, seeds in share.seeds_by_kind.items():
                totals.seeds_by_kind.setdefault(kind, []).extend(seeds)
    kinds = sorted(totals.seeds_by_kind.items(), key=lambda item: -len(item[1]))
    for _, seeds in kinds[:options.show]:
        show(seeds[0], options)
    for name, count in totals.accepted.most_common():
        print(f"accepted {count} times: {name}")
    for kind, seeds in kinds:
        print(f"DIFFERS in {len(seeds)} programs: {kind} (seeds {str(seeds[:5])[1:-1]})")
    counts = totals.counts
    print(f"SQLite {totals.version}: {counts['statements']} statements agree, of which "
          f"{counts['refused']} fail in both; {counts['failed']} of {counts['programs']} programs "
          f"from seed {options.seed} differ")
    return int(bool(kinds))


if __name__ == "__main__":
    sys.exit(main())
