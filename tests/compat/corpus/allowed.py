# SPDX-License-Identifier: Apache-2.0
"""Reads differences.txt, and checks its entries against the changelog and a replay."""
import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from comparison import Difference

HEADING = re.compile(r"(sql|sqlite3|python|node), (\d{1,9}) (answer|plan)s?: (\S.*)")
PATTERN = re.compile(r"(?:[^{}\s]|\{[^{}\s]*\})+")


def compile_pattern(pattern: str) -> re.Pattern[str]:
    """* stands for part of one component of a name, ** for anything, and {a,b} for a or b."""
    meanings = {"**": ".*", "*": "[^/]*", "{": "(?:", "}": ")", ",": "|"}
    return re.compile("".join(meanings.get(token) or re.escape(token)
                              for token in re.findall(r"\*\*|.", pattern)))


@dataclass
class Entry:
    place: str
    language: str
    count: int
    kind: str  # "answer", or "plan" for the same answer from more rows or bytes
    quote: str  # from the changelog
    patterns: dict[str, re.Pattern[str]] = field(default_factory=dict)
    used_patterns: set[str] = field(default_factory=set)
    steps: set[tuple[str, int]] = field(default_factory=set)

    def take(self, difference: Difference) -> bool:
        if difference.is_only_slower != (self.kind == "plan"):
            return False
        used = {text for text, regex in self.patterns.items() if regex.fullmatch(difference.case)}
        if used:
            self.used_patterns |= used
            self.steps.add((difference.case, difference.number))
        return bool(used)

    def problems(self) -> list[str]:
        found = [f"{self.place}: nothing differs in {pattern}"
                 for pattern in self.patterns if pattern not in self.used_patterns]
        if len(self.steps) != self.count:
            found.append(f"{self.place}: {len(self.steps)} steps differ, not {self.count}")
        return found


def parse(text: str, changelog: str) -> list[Entry]:
    entries: list[Entry] = []
    for number, line in enumerate(text.split("\n"), 1):
        place = f"differences.txt:{number}"
        if not line.strip() or line.startswith("#"):
            continue
        if heading := HEADING.fullmatch(line):
            entries.append(Entry(place, heading[1], int(heading[2]), heading[3], heading[4]))
        elif entries and line.startswith("    ") and PATTERN.fullmatch(line[4:]):
            entries[-1].patterns[line[4:]] = compile_pattern(line[4:])
        else:
            raise ValueError(f"{place}: expected a heading or a pattern")
    for entry in entries:
        if not entry.patterns:
            raise ValueError(f"{entry.place}: an entry needs a pattern")
        if (count := changelog.count(entry.quote)) != 1:
            raise ValueError(f"{entry.place}: the changelog has this text {count} times instead of "
                             f"once: {entry.quote}")
    return entries


def load(folder: Path) -> list[Entry]:
    return parse((folder / "differences.txt").read_text("utf-8"),
                 (folder.parents[1] / "CHANGELOG.md").read_text("utf-8"))


def unlisted(entries: list[Entry], differences: Iterable[Difference]) -> list[Difference]:
    """Gives each difference to the first entry that explains it, and returns the others."""
    return [difference for difference in differences
            if not any(entry.take(difference) for entry in entries)]
