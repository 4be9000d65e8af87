# SPDX-License-Identifier: Apache-2.0
"""A difference between SQLite and sdb, and the questions that a rule can ask about it."""

import re
from dataclasses import dataclass
from functools import cached_property

import template
from drivers import Driver, Observation, parse


@dataclass
class Difference:
    """A difference in one aspect, at the last step of a program."""

    program: list[str]
    aspect: str
    sqlite: Observation
    sdb: Observation
    sqlite_outputs: list[bytes]
    sdb_outputs: list[bytes]
    sqlite_driver: Driver
    sdb_driver: Driver

    @cached_property
    def statement(self) -> str:
        return template.plain(self.program[-1])

    @property
    def wanted(self) -> list[str]:
        return self.sqlite.get(self.aspect, [])

    @property
    def got(self) -> list[str]:
        return self.sdb.get(self.aspect, [])

    @property
    def both_failed(self) -> bool:
        return "code" in self.sqlite and "code" in self.sdb

    @property
    def is_reordered(self) -> bool:
        return sorted(self.wanted) == sorted(self.got)

    @property
    def differs_in_whole_reals(self) -> bool:
        """Whether the lines agree once 2.0 is taken for 2, and did not before."""
        wanted, got = (sorted(re.sub(r"(?<=\d)r\b", "", line) for line in lines)
                       for lines in (self.wanted, self.got))
        return wanted == got and not self.is_reordered

    @property
    def has_old_sqlite(self) -> bool:
        """Whether SQLite is older than the version that sdb follows."""
        return [int(part) for part in self.sqlite_driver.version.split(".")] < [3, 54]

    def agrees_in(self, variant: list[str]) -> bool:
        """Whether SQLite, given a variant of the program, does what sdb did in the original."""
        return parse(self.sqlite_driver.run(variant)[-1]).get(self.aspect, []) == self.got

    def both_agree_in(self, variant: list[str]) -> bool:
        """Whether SQLite and sdb agree when both are given the variant."""
        wanted, got = (parse(driver.run(variant)[-1]).get(self.aspect)
                       for driver in (self.sqlite_driver, self.sdb_driver))
        return wanted == got

    def matches(self, pattern: str) -> bool:
        """Whether the last step starts with a match."""
        return re.match(pattern, self.statement) is not None

    def has(self, pattern: str) -> bool:
        """Whether any step so far matches."""
        return re.search(pattern, template.plain("\n".join(self.program))) is not None

    def with_setup(self, *steps: str) -> list[str]:
        """The program with more steps before its last one, which keeps its veto."""
        at = -2 if self.program[-2] == ".veto" else -1
        return self.program[:at] + list(steps) + self.program[at:]

    def ask_before(self, query: str) -> list[str]:
        """The rows that a query returns in SQLite, in place of the last step."""
        return parse(self.sqlite_driver.run(self.program[:-1] + [query])[-1]).get("result", [])
