# SPDX-License-Identifier: Apache-2.0
"""Compares the answers of both engines to a program."""

import re
from typing import NamedTuple

import accepted
import template
from answers import Answer, difference, in_order
from sdb_engine import CRASHED


class Difference(NamedTuple):
    at: int
    aspect: str
    rule: str  # of accepted.py, or ""
    ours: Answer
    theirs: Answer

    def kind(self) -> str:
        """Returns a text that differences with one cause are likely to share."""
        if self.aspect == "types":
            return "types: " + ", ".join(sorted({f"{our} for {their}" for our, their in zip(
                self.ours.types, self.theirs.types) if our != their}))
        words = re.sub(r"'.*'|\".*\"|[^a-zA-Z ]", "", self.ours.error or self.theirs.error)
        return f"{self.aspect} {' '.join(words.split()[:8])}".strip()

    def report(self, step: str) -> str:
        ours, theirs = (in_order(step, answer.rows) for answer in (self.ours, self.theirs))
        if self.aspect == "rows" and template.ORDERED not in step:
            ours, theirs = ([row for row in rows if repr(row) not in map(repr, others)] or rows
                            for rows, others in ((ours, theirs), (theirs, ours)))
        return "\n".join(f"-- {name}: {answer.error or f'{list(answer.types)} {rows[:4]}'}"
                         for name, answer, rows in (("sdb", self.ours, ours),
                                                    ("DuckDB", self.theirs, theirs)))


def _with_definition(step: str, program: list[str]) -> str:
    """Appends the definition of the view that a step reads, or of the table that it fills."""
    name = re.match(r"SELECT \* FROM (v\d+)$|INSERT INTO (copy\d+)", step)
    head = name and (f"VIEW {name[1]}⟧ AS " if name[1] else f"CREATE TABLE {name[2]}(")
    return " ".join([step, *(other for other in program if head and head in other)])


def compare(program: list[str], ours: list[Answer],
            theirs: list[Answer]) -> tuple[int, list[Difference]]:
    """Returns the number of steps compared. It stops where the stored data may have diverged."""
    found: list[Difference] = []
    for at, (step, our, their) in enumerate(zip(program, ours, theirs)):
        if our.error.startswith(CRASHED):
            return at + 1, [*found, Difference(at, "crash", "", our, their)]
        if aspect := difference(step, our, their):
            rule = accepted.rule_for(_with_definition(step, program), aspect, our, their)
            found.append(Difference(at, aspect, rule, our, their))
            if not template.is_query(step) or step == "SELECT * FROM t":
                return at + 1, found
    return len(program), found
