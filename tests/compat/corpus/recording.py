# SPDX-License-Identifier: Apache-2.0
"""The corpus, its answers, and the file that stores both.

A script runs in a process and a folder of its own. It is a list of cases, and a case is a list of
steps: SQL statements, commands, or lines of a Python or Node.js program. Only the first case of a
script may leave changes for the others, so a difference in one case does not spread.

A recording contains the steps too, and so stays valid when the generators change.
"""
import base64
import dataclasses
import json
import lzma
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

# A blob is {"hex": digits}, and a value of a named type is {"type": name, "text": text}.
Parameter = None | int | float | str | dict[str, str]
# Besides statements, an SQL script has this step, which empties the cache, and commands of `sdb`.
REOPEN = ".reopen"


@dataclass
class Answer:
    value: str = ""  # columns, rows and count of changes; for an error, the part that must stay
    error: str = ""  # the whole message
    visited: int = 0
    bytes_read: int | None = None  # from the database file; None if the runner does not count them

    def __str__(self) -> str:
        if self.error:
            return f"error {self.error}"
        return (self.value + (f"  ({self.visited} rows visited)" if self.visited else "")
                + (f"  ({self.bytes_read} bytes read)" if self.bytes_read else ""))


@dataclass
class Step:
    text: str
    parameters: Sequence[Parameter] = ()
    answer: Answer = field(default_factory=Answer)

    def __str__(self) -> str:
        return self.text + (f"  with {json.dumps(self.parameters)}" if self.parameters else "")


@dataclass
class Case:
    name: str
    steps: list[Step]
    rolls_back: bool = False  # SQL only: it runs in a transaction that is then undone


@dataclass
class Script:
    name: str
    cases: list[Case] = field(default_factory=list)
    files: dict[str, str] = field(default_factory=dict)
    # The release runs these while it is recorded, and each run starts with the file that it wrote.
    stored: list[str] = field(default_factory=list)
    database: str = ""  # that file, compressed with xz, in Base64
    is_one_program: bool = False  # in a package, its cases share their variables and connections

    def add(self, name: str, steps: Iterable[str | Step], rolls_back: bool = False) -> None:
        assert " " not in name, name
        listed = [Step(step) if isinstance(step, str) else step for step in steps]
        self.cases.append(Case(f"{self.name}/{name}", listed, rolls_back))

    def database_bytes(self) -> bytes:
        return lzma.decompress(base64.b64decode(self.database))


def count_steps(scripts: Iterable[Script]) -> int:
    return sum(len(case.steps) for script in scripts for case in script.cases)


def save(scripts: Iterable[Script], path: Path) -> None:
    """Writes JSON Lines: an object for each script, followed by an array for each of its cases."""
    lines: list[Any] = []
    for script in scripts:
        lines.append({"script": script.name, "files": script.files, "stored": script.stored,
                      "database": script.database, "is_one_program": script.is_one_program})
        lines += [[case.name, case.rolls_back,
                   *([step.text, step.parameters, *dataclasses.astuple(step.answer)]
                     for step in case.steps)] for case in script.cases]
    text = "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in lines)
    with path.open("xb") as file:
        file.write(lzma.compress(text.encode(), preset=7 | lzma.PRESET_EXTREME))


def load(path: Path) -> list[Script]:
    scripts: list[Script] = []
    for line in map(json.loads, lzma.decompress(path.read_bytes()).splitlines()):
        if isinstance(line, dict):
            scripts.append(Script(line.pop("script"), **line))
        else:
            steps = [Step(text, values, Answer(*answer)) for text, values, *answer in line[2:]]
            scripts[-1].cases.append(Case(line[0], steps, line[1]))
    return scripts
