# SPDX-License-Identifier: Apache-2.0
"""Finds the first difference between SQLite and sdb that accepted.py does not list."""

import collections
import re
from dataclasses import dataclass, field

from accepted import Difference, Rule, find_rule
from drivers import Driver, DriverDied, parse

# The gravest first.
ASPECTS = ("code", "autocommit", "schema", "rows", "sqlite_sequence", "result", "message",
           "changeset", "applied", "hooks", "transaction_hooks", "changes", "total_changes",
           "last_insert_rowid")


@dataclass
class Outcome:
    agreed: int  # the number of steps that were compared without an unlisted difference
    refused: int = 0  # of those, the number that SQLite refused
    accepted: "collections.Counter[str]" = field(default_factory=collections.Counter)
    ending_rule: Rule | None = None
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


def _find_unseen_rule(d: Difference) -> Rule | None:
    """Finds the rule for an earlier step, if its rows differed but were not read."""
    if ".read-seldom" not in d.program:
        return None
    program = [step for step in d.program if step != ".read-seldom"]
    return compare(d.sqlite_driver, d.sdb_driver, program).ending_rule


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
            for aspect in (x for x in ASPECTS if a.get(x) != b.get(x)):
                d = Difference(program[:at + 1], aspect, a, b, wanted, got, sqlite, sdb)
                rule = find_rule(d) or _find_unseen_rule(d)
                if rule:
                    outcome.accepted[rule.name] += 1
                    if rule.ends_program:
                        outcome.ending_rule = rule
                        return outcome
                elif not re.search(ignored, _kind(d)):
                    outcome.kind, outcome.report = _kind(d), _report(d)
                    return outcome
        outcome.agreed += 1
        outcome.refused += b"\nmessage\t" in wanted[at]
    return outcome
