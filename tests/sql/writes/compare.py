# SPDX-License-Identifier: Apache-2.0
"""Finds the first difference between SQLite and sdb that no rule accepts."""

import collections
import re
from dataclasses import dataclass, field

import diverging
from accepted import find_rule
from difference import Difference
from drivers import Driver, DriverDied, parse
from stored_data import read_data

# The gravest first.
ASPECTS = ("code", "autocommit", "schema", "rows", "sqlite_sequence", "result", "message",
           "changeset", "applied", "hooks", "transaction_hooks", "changes", "total_changes",
           "last_insert_rowid")


@dataclass
class Outcome:
    agreed: int  # the number of steps that were compared without an unlisted difference
    refused: int = 0  # of those, the number that SQLite refused
    accepted: "collections.Counter[str]" = field(default_factory=collections.Counter)
    ending_rule: str | None = None
    kind: str = ""  # a summary of the unlisted difference, if any
    report: str = ""


def _kind(d: Difference) -> str:
    def error(seen: dict[str, list[str]]) -> str:
        return re.sub(r"\d+", "", seen.get("message", ["none"])[0].split(":")[0])[:50]

    verb = d.statement.split()[0]
    if d.aspect in ("code", "message"):
        return f"{d.aspect} of {verb}: {error(d.sqlite)} / {error(d.sdb)}"
    return f"{d.aspect} after {'failed ' * ('code' in d.sqlite)}{verb}"


def _report(d: Difference) -> str:
    lines = []
    for name, seen, own, other in (("SQLite", d.sqlite, d.wanted, d.got),
                                   ("sdb", d.sdb, d.got, d.wanted)):
        shown = [line for line in own if line not in other] or own
        if d.aspect == "code":
            shown = shown + seen.get("message", [])
        lines.append(f"-- {name}: {' | '.join(shown)[:600]}")
    return "\n".join(lines)


def _find_diverging_rule(d: Difference) -> diverging.Rule | None:
    """Finds a rule that expects exactly the data that sdb holds."""
    held = read_data(d.sdb_driver, d.program)
    if ".read-seldom" not in d.program and held.rows != d.sdb.get("rows", []):
        return None  # the rules judge a second run, so a fault that does not recur would pass
    return next((rule for rule in diverging.RULES if held in rule.expected_data(d)), None)


def _find_unseen_rule(d: Difference) -> str | None:
    """Finds the rule for an earlier step, if its rows differed but were not read. sdb must hold
    the same data whether or not it is read after each step."""
    if ".read-seldom" not in d.program:
        return None
    program = [step for step in d.program if step != ".read-seldom"]
    outcome = compare(d.sqlite_driver, d.sdb_driver, program)
    end = outcome.agreed + 2
    if read_data(d.sdb_driver, program[:end]) != read_data(d.sdb_driver, d.program[:end + 1]):
        return None
    return outcome.ending_rule


def _judge_step(differences: list[Difference], outcome: Outcome, ignored: str) -> None:
    for d in differences:
        if name := find_rule(d):
            outcome.accepted[name] += 1
        elif rule := _find_diverging_rule(d):
            outcome.accepted[rule.name] += 1
            if rule.always_ends or (read_data(d.sqlite_driver, d.program)
                                    != read_data(d.sdb_driver, d.program)):
                outcome.ending_rule = rule.name
            return
        elif name := _find_unseen_rule(d):
            outcome.accepted[name] += 1
            outcome.ending_rule = name
            return
        elif not re.search(ignored, _kind(d)):
            outcome.kind, outcome.report = _kind(d), _report(d)
            return


def compare(sqlite: Driver, sdb: Driver, program: list[str], ignored: str = "^$") -> Outcome:
    """`ignored` matches the kinds of difference to pass over while working on another."""
    wanted = sqlite.run(program)
    try:
        got = sdb.run(program)
    except DriverDied as error:
        return Outcome(0, kind="sdb died or hung", report=f"-- {error}")
    outcome = Outcome(0)
    for at in range(1, len(program)):
        if wanted[at] != got[at]:
            a, b = parse(wanted[at]), parse(got[at])
            assert {*a, *b} <= set(ASPECTS)
            _judge_step([Difference(program[:at + 1], aspect, a, b, wanted, got, sqlite, sdb)
                         for aspect in ASPECTS if a.get(aspect) != b.get(aspect)], outcome, ignored)
            if outcome.kind or outcome.ending_rule:
                return outcome
        outcome.agreed += 1
        outcome.refused += b"\nmessage\t" in wanted[at]
    return outcome
