# SPDX-License-Identifier: Apache-2.0
"""Runs a statement on the sources and on the reference, and compares the two."""
import collections
import dataclasses
import re
import time

from template import render, simpler, statements_of

SLOWER = 20
# Below these, a plan is never called slow.
SLOW_ROWS_MIN, SLOW_MS_MIN = 100_000, 100
REFERENCE_ROWS_MAX, REFERENCE_MS_MAX, SUBJECT_MS_MAX = 1_000_000, 400, 2000
FAILURES = ("wrong", "error", "index lost")


@dataclasses.dataclass(frozen=True)
class Settings:
    memory: int = 0  # the default limit
    disabled: str = ""

    def __str__(self):
        return "".join(f", {name} = {value}" for name, value in vars(self).items()
                       if value != getattr(Settings, name))


@dataclasses.dataclass
class Outcome:
    rows: collections.Counter
    status: str = "SDB_OK"
    message: str = ""
    visited: int = 0
    ms: float = 0
    allocations: int = 0
    indexes: set | None = None


def is_write(sql):
    return sql.startswith(("UPDATE", "DELETE"))


def run(db, sql, **limits):
    """Changes are rolled back."""
    outcome = Outcome(collections.Counter())
    if is_write(sql):
        db.execute("SAVEPOINT trial")
    for statement, parameters in statements_of(sql):
        answer = db.attempt(statement, parameters, **limits)
        outcome.status, outcome.message = answer.status, answer.message
        outcome.visited += answer.visited
        outcome.ms += answer.microseconds / 1000
        outcome.allocations += answer.allocations
        if answer.status != "SDB_OK":
            break
        rows = [("changed", answer.changes)] if is_write(statement) else answer.rows
        is_ordered = "ORDER BY 1" in statement
        outcome.rows.update((f"#{n + 1}", *row) if is_ordered else tuple(row)
                            for n, row in enumerate(rows))
    if is_write(sql) and db.in_transaction:
        db.execute("ROLLBACK TO trial")
        db.execute("RELEASE trial")
    return outcome


def is_hidden_match(outcome, sql, settings):
    """MATCH on a view of an FTS5 table needs flattening, which an outer join can prevent."""
    return "unable to use function MATCH" in outcome.message and (
        "flattening" in settings.disabled or re.search("LEFT|RIGHT|FULL", sql))


def difference(got, want):
    lost, extra = list(want.rows - got.rows)[:3], list(got.rows - want.rows)[:3]
    return f"{got.rows.total()} rows for {want.rows.total()}: lost {lost}, extra {extra}"[:600]


class Judge:
    """`reopen` repeats the transaction of `subject`, which a cancelled write ends."""

    def __init__(self, subject, reference, reopen):
        self.subject, self.reference, self.reopen = subject, reference, reopen
        self.expected = {}

    def run_reference(self, text):
        sql = render(text, is_reference=True)
        if sql not in self.expected:
            self.expected = {sql: run(self.reference, sql, max_rows=REFERENCE_ROWS_MAX,
                                      max_ms=REFERENCE_MS_MAX)}
        return self.expected[sql]

    def run_subject(self, text, settings, **limits):
        db, was_open = self.subject, self.subject.in_transaction
        db.set(soft_heap_limit=settings.memory, disabled_optimizations=settings.disabled)
        outcome = run(db, render(text), **limits)
        if was_open and not db.in_transaction:
            db.set(soft_heap_limit=0, disabled_optimizations="")
            self.reopen()
        return outcome

    def verdict(self, text, settings):
        """Returns a word (README.md) and its evidence."""
        want = self.run_reference(text)
        if want.status != "SDB_OK":
            return "skipped", want.message
        max_rows = max(SLOWER * want.visited, SLOW_ROWS_MIN)
        got = self.run_subject(text, settings, max_rows=max_rows, max_ms=SUBJECT_MS_MAX)
        if got.status == "SDB_LIMIT" and settings.memory and "memory" in got.message:
            return "short of memory", got.message
        if is_hidden_match(got, render(text), settings):
            return "skipped", got.message
        if got.status not in ("SDB_OK", "SDB_CANCELLED"):
            return "error", got.message
        if got.status == "SDB_OK" and got.rows != want.rows:
            return "wrong", difference(got, want)
        if not settings.memory and not settings.disabled and "§" not in text:
            if got.visited > max_rows:
                return "slow", f"visits over {max_rows} rows, and the plain plan {want.visited}"
            if got.ms > max(SLOWER * want.ms, SLOW_MS_MIN):
                # Some sources cost more to read or write, whatever the plan.
                plain = self.run_subject(text, Settings(disabled="all"), max_ms=SUBJECT_MS_MAX)
                if plain.status == "SDB_OK" and got.ms > SLOWER * plain.ms:
                    return "costly", f"takes {got.ms:.0f} ms, and the plain plan {plain.ms:.0f} ms"
        return "same" if got.status == "SDB_OK" else "skipped", ""

    def fail_allocations(self, text, settings, dice, count):
        """Fails up to `count` allocations of a query in turn. Returns a verdict and evidence."""
        want = self.run_reference(text)
        total = self.run_subject(text, settings).allocations
        for number in dice.sample(range(1, total + 1), min(count, total)):
            got = self.run_subject(text, settings, failing_allocation=number, max_ms=SUBJECT_MS_MAX)
            if got.status == "SDB_OK" and got.rows != want.rows:
                return "wrong", f"if allocation {number} fails: {difference(got, want)}"
            if got.status not in ("SDB_OK", "SDB_NOMEM", "SDB_LIMIT", "SDB_CANCELLED"):
                return "error", f"if allocation {number} fails: {got.message}"
        return "same", ""

    def shrink(self, text, settings, verdict, evidence):
        """Returns a simpler text and settings with the same verdict, and their evidence."""
        def candidates():
            plainer = [dataclasses.replace(settings, **{name: value})
                       for name, value in vars(Settings()).items()]
            return ([(text, other) for other in plainer if other != settings]
                    + [(other, settings) for other in simpler(text)
                       if render(other) != render(text)])

        def kind(word, message):
            return word, re.sub(r"\W|\d", "", message)[:20] if word == "error" else ""

        deadline = time.monotonic() + (10 if verdict in FAILURES else 2)
        pending = candidates()
        while pending and time.monotonic() < deadline:
            other = pending.pop(0)
            found = self.verdict(*other)
            if kind(*found) == kind(verdict, evidence):
                (text, settings), evidence = other, found[1]
                pending = candidates()
        return text, settings, evidence
