# SPDX-License-Identifier: Apache-2.0
"""Checks that converting a database to the standard dialect keeps its answers and its indexes.

Generated queries are stored as views, which the conversion translates. Unless it reports a change
for a view, that must give the same rows afterwards. A program's own queries are not translated. If
one of them or a view loses an index and becomes slower, a finding must say so.
"""
import collections
import random
import re

from judge import (REFERENCE_MS_MAX, REFERENCE_ROWS_MAX, SUBJECT_MS_MAX, Settings, difference,
                   is_hidden_match, run)
from statements import Generator
from template import render

NOT_IN_A_VIEW = "§|@temp_|@csv_|@parquet_"
Observation = collections.namedtuple("Observation", "view query")


def observe(db, name, query, **limits):
    """Runs a view and its original text. Each outcome also has the indexes that it searches."""
    def explained(sql):
        outcome = run(db, sql, **limits)
        plan = "\n".join(row[-1] for row in db.attempt(f"EXPLAIN QUERY PLAN {sql}").rows)
        outcome.indexes = set(re.findall(r"(?i)index (\w+_idx\d*)\b", plan))
        return outcome

    return Observation(explained(f"FROM {name}"), explained(query))


def create_views(seed, count, db, data):
    """Returns the query of each view, by name."""
    dice, views = random.Random(f"conversion {seed}"), {}
    for number in range(count):
        text = Generator(f"view {seed} {number}", dice, data).query()
        if not re.search(NOT_IN_A_VIEW, text):
            views[f"query_{number}"] = re.sub("[‹›]", "", render(text))
    for name, query in views.items():
        db.execute(f"CREATE VIEW {name} AS {query}")
    return views


def compare(db, name, query, before, findings):
    """Returns a verdict and its evidence."""
    def reported(text):
        return {name for severity, _, name, *_, reason in findings
                if text in f"{severity}: {reason}"}

    want = before.view
    if want.status != "SDB_OK" or name in reported("change: ") | reported("error: "):
        return "skipped", ""
    after = observe(db, name, query, max_ms=SUBJECT_MS_MAX)
    got = after.view
    if got.status == "SDB_CANCELLED" or is_hidden_match(got, query, Settings()):
        return "skipped", ""
    if got.status != "SDB_OK":
        return "error", got.message
    if got.rows != want.rows:
        return "wrong", difference(got, want)
    lost = set()
    for old, new in list(zip(before, after))[name in reported("searches no index"):]:
        # The estimates change a little with the types, which may decide between equal plans.
        if old.status == new.status == "SDB_OK" and new.visited > 2 * old.visited + 100:
            lost |= old.indexes - new.indexes - reported("serves only")
    if not lost:
        return "same", ""
    # In a join, another order may also explain it.
    return "slow" if " JOIN " in query else "index lost", f"no longer searches {sorted(lost)}"


def check_conversion(seed, count, db, data, counts):
    if db.in_transaction:
        db.execute("COMMIT")
    db.set(soft_heap_limit=0, disabled_optimizations="")
    views = create_views(seed, count, db, data)
    before = {name: observe(db, name, query, max_rows=REFERENCE_ROWS_MAX, max_ms=REFERENCE_MS_MAX)
              for name, query in views.items()}
    findings = db.execute("ALTER DATABASE SET DIALECT standard DRY RUN")
    for name in {name for severity, _, name, *_ in findings if severity == "error"} & set(views):
        db.execute(f"DROP VIEW {name}")
    db.execute("ALTER DATABASE SET DIALECT standard FORCE")
    for name, query in views.items():
        verdict, evidence = compare(db, name, query, before[name], findings)
        counts["converted" if verdict == "same" else verdict] += 1
        if verdict not in ("same", "skipped"):
            print(f"{verdict}: seed {seed}, view {name}, after the conversion\n"
                  f"  {query}\n  {evidence}", flush=True)
