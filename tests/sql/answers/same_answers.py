# SPDX-License-Identifier: Apache-2.0
"""Checks that an answer depends neither on how its rows are stored nor on the plan (README.md)."""
import argparse
import collections
import concurrent.futures
import os
import random
import sys
import tempfile
import time
from contextlib import ExitStack, closing

from connection import Connection, Crash
from conversion import check_conversion
from judge import FAILURES, Judge, Settings, is_write
from sources import Data
from statements import Generator
from template import render

SIZES = {"small": 50, "mid": 1500, "big": 12000}
SMALL_SIZES = {"small": 50, "mid": 300, "big": 1200}
OPTIMIZATIONS = "indexes vectors threads flattening pushdown shared_plans few_rows".split()
# A change of the settings empties the plan cache, so they last for several statements.
STATEMENTS_PER_SETTING = 6
# For a few queries every allocation fails in turn, unless there are more than this.
FAILED_ALLOCATIONS_MAX = 300


def choose_settings(dice, data):
    memory = int(data.sizes["big"] * 2 ** dice.uniform(3, 8.5))
    disabled = ",".join(dice.sample(OPTIMIZATIONS, dice.choice([1, 1, 2, len(OPTIMIZATIONS)])))
    return Settings(memory=dice.choice([0, 0, memory]),
                    disabled=dice.choice(["", "", "", disabled]))


def check_statements(seed, options, judge, data, counts):
    dice = random.Random(f"statements {seed}")
    for number in range(options.statements):
        if number % STATEMENTS_PER_SETTING == 0:
            settings = choose_settings(dice, data)
        # Some shapes recur with other constants, and may reuse a cached plan.
        text = Generator(f"{seed} {number * 2 // 3}", dice, data).statement()
        verdict, evidence = judge.verdict(text, settings)
        shown = settings
        if verdict == "same" and number % 10 == 0 and not is_write(text):
            count = FAILED_ALLOCATIONS_MAX if number % 200 == 100 else options.failed_allocations
            verdict, evidence = judge.fail_allocations(text, settings, random.Random(number), count)
        counts[verdict] += 1
        is_slow = verdict in ("slow", "costly")
        if verdict in FAILURES or (is_slow and counts[verdict] <= options.shown):
            text, shown, evidence = judge.shrink(text, settings, verdict, evidence)
            print(f"{verdict}: seed {seed}, statement {number} ({data.dialect}{shown})\n"
                  f"  {render(text)}\n  {evidence}", flush=True)


def check_seed(seed, options):
    dice, counts = random.Random(seed), collections.Counter()
    data = Data(dice, ("sqlite", "standard")[seed % 2], SMALL_SIZES if options.small else SIZES)
    driver = os.path.join(options.build, "tests/sql/answers/answers_driver")
    morsel_rows = 64 if options.small else dice.choice([256, 4096])
    try:
        with ExitStack() as stack:
            parent = options.keep or stack.enter_context(tempfile.TemporaryDirectory())
            folder = os.path.join(parent, str(seed))
            os.makedirs(folder)
            subject, reference = (
                stack.enter_context(closing(Connection(driver, folder, name, morsel_rows)))
                for name in ("subject", "reference"))
            data.create_plain(reference)
            reference.set(disabled_optimizations="all")
            data.create_all(subject, dice)
            if seed % 4 > 1:
                subject.execute("ANALYZE")
            data.update(subject)
            if seed % 3:
                subject.execute("COMMIT")
            judge = Judge(subject, reference, lambda: data.update(subject))
            check_statements(seed, options, judge, data, counts)
            if data.dialect == "sqlite":
                check_conversion(seed, options.statements // 6, subject, data, counts)
    except Crash as crash:
        print(f"error: seed {seed}: {crash}", flush=True)
        counts["error"] += 1
    return counts


def check_seeds(first, options):
    """Takes every nth seed, where n is the number of jobs."""
    counts, deadline = collections.Counter(), time.monotonic() + options.seconds
    seed = first
    while time.monotonic() < deadline if options.seconds else seed < options.seed + options.seeds:
        counts += check_seed(seed, options)
        counts["seeds"] += 1
        seed += options.jobs
    return counts


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=".", type=os.path.abspath, help="the build directory")
    for name, default, meaning in (
            ("seed", 1, "the first seed"), ("seeds", 1, "how many seeds to run"),
            ("seconds", 0, "instead, start new seeds for so long"),
            ("statements", 600, "for each seed"), ("jobs", 1, "seeds that run at once"),
            ("shown", 3, "slow and costly plans to print for each seed"),
            ("failed-allocations", 8, "to try for every tenth query")):
        parser.add_argument(f"--{name}", type=int, default=default, help=meaning)
    parser.add_argument("--small", action="store_true", help="use a tenth of the rows")
    parser.add_argument("--keep", metavar="FOLDER", type=os.path.abspath,
                        help="keep each seed's databases, and the lines that their drivers got")
    options = parser.parse_args()
    with concurrent.futures.ProcessPoolExecutor(options.jobs) as pool:
        firsts = range(options.seed, options.seed + options.jobs)
        counts = sum(pool.map(check_seeds, firsts, [options] * options.jobs), collections.Counter())
    print(", ".join(f"{count} {word}" for word, count in counts.most_common()))
    sys.exit(any(counts[word] for word in FAILURES) or counts["same"] <= counts["skipped"])


if __name__ == "__main__":
    main()
