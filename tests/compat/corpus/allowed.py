# SPDX-License-Identifier: Apache-2.0
"""Reads differences.txt and contradictions.txt, and checks differences against their entries."""
import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from comparison import Difference

WRONG_RESULT, ERROR, NEEDS_SETTING = "was a wrong result", "was an error", "needs the setting"
REASONS = {"differences.txt": [WRONG_RESULT, ERROR], "contradictions.txt": [NEEDS_SETTING]}
HEADING = re.compile(r"(sql|sqlite3|python|node) (\d+\.\d+\.\d+), (\d{1,9}) steps?: (.*)")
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
    release: str
    count: int
    reason: str
    explanation: str = ""
    patterns: dict[str, re.Pattern[str]] = field(default_factory=dict)
    used_patterns: set[str] = field(default_factory=set)
    steps: set[tuple[str, int]] = field(default_factory=set)

    def can_explain(self, difference: Difference) -> bool:
        if difference.release != self.release:
            return False
        if self.reason == NEEDS_SETTING:
            return difference.is_inherited
        if difference.is_only_slower:
            return False
        # After an error that no longer happens, the rest of the case differs too.
        had_error = any(step.answer.error for step in difference.steps[:difference.number + 1])
        return had_error or self.reason == WRONG_RESULT

    def take(self, difference: Difference) -> bool:
        if not self.can_explain(difference):
            return False
        used = {text for text, regex in self.patterns.items() if regex.fullmatch(difference.case)}
        if used:
            self.used_patterns |= used
            self.steps.add((difference.case, difference.number))
        return bool(used)

    def problems(self, unchanged_case: str = "") -> list[str]:
        if unchanged_case and len(self.steps) < self.count and any(
                regex.fullmatch(unchanged_case) for regex in self.patterns.values()):
            return []
        found = [f"{self.place}: nothing differs in {pattern}"
                 for pattern in self.patterns if pattern not in self.used_patterns]
        if len(self.steps) != self.count:
            found.append(f"{self.place}: {len(self.steps)} steps differ, not {self.count}")
        return found


def parse(text: str, file_name: str) -> list[Entry]:
    entries: list[Entry] = []
    for number, line in enumerate(text.split("\n"), 1):
        place, heading = f"{file_name}:{number}", HEADING.fullmatch(line)
        if not line.strip() or line.startswith("#"):
            continue
        if heading and heading[4] in REASONS[file_name]:
            entries.append(Entry(place, heading[1], heading[2], int(heading[3]), heading[4]))
        elif entries and line.startswith("    ") and PATTERN.fullmatch(line[4:]):
            entries[-1].patterns[line[4:]] = compile_pattern(line[4:])
        elif entries and re.match(r"  \S", line):
            entries[-1].explanation += line[1:]
        else:
            raise ValueError(f"{place}: expected a heading that ends in "
                             f"{' or '.join(REASONS[file_name])}, an explanation or a pattern")
    for entry in entries:
        if not entry.explanation or not entry.patterns:
            raise ValueError(f"{entry.place}: an entry needs an explanation and a pattern")
    return entries


def load(folder: Path, language: str) -> list[Entry]:
    return [entry for name in REASONS for entry in parse((folder / name).read_text("utf-8"), name)
            if entry.language == language]


def unlisted(entries: list[Entry], differences: Iterable[Difference]) -> list[Difference]:
    """Gives each difference to the first entry that explains it, and returns the others."""
    return [difference for difference in differences
            if not any(entry.take(difference) for entry in entries)]
