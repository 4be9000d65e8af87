# SPDX-License-Identifier: Apache-2.0
"""Runs programs in standard_driver, with the current directory as the folder of their files."""

import json
import os
import subprocess
from typing import Any

import template
from answers import Answer, type_name

CRASHED = "the driver ended"


def write_files(program: list[str]) -> None:
    for entry in os.scandir():
        os.unlink(entry.path)
    for name, content in filter(None, map(template.file_of, program)):
        with open(name, "w", encoding="utf-8") as file:
            file.write(content)


def _member(value: Any) -> Any:
    if isinstance(value, (list, dict)):
        return [_member(item) for item in (value.values() if isinstance(value, dict) else value)]
    return int(value) if isinstance(value, bool) else value


def _nested(text: Any, name: str) -> Any:
    """No generated type has both decimals and reals."""
    if not isinstance(text, str):
        return text
    if "DECIMAL" in name:
        return _member(json.loads(text, parse_float=str, parse_int=str))
    return _member(json.loads(text))


def _answer(step: str, line: bytes) -> Answer:
    printed = json.loads(line.decode(errors="replace"))
    if "error" in printed:
        return Answer(error=printed["error"])
    if template.counts_changes(step):
        return Answer(rows=([printed["changes"]],))
    types, rows = tuple(map(type_name, printed.get("types", ()))), printed.get("rows", ())
    for column, name in enumerate(types):
        if name[-1] in ")]":
            for row in rows:
                row[column] = _nested(row[column], name)
    return Answer(types=types, rows=tuple(rows))


class Sdb:
    """The driver's process. It is started again after it has died."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._process = self._start()

    def _start(self) -> "subprocess.Popen[bytes]":
        return subprocess.Popen([self._path], stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def close(self) -> int:
        """Returns the exit status, which shows the leaks that a sanitizer has found."""
        self._process.communicate()
        return self._process.returncode

    def run(self, program: list[str]) -> list[Answer]:
        """If the driver dies, the last answer is an error that starts with CRASHED."""
        assert self._process.stdin and self._process.stdout
        write_files(program)
        lines = ["" if step.startswith(".file") else template.for_sdb(step) for step in program]
        self._process.stdin.write("\n".join(filter(None, lines)).encode() + b"\0")
        self._process.stdin.flush()
        answers = []
        for step, line in zip(program, lines):
            printed = self._process.stdout.readline() if line else b"{}\n"
            if not printed.endswith(b"\n"):
                break
            answers.append(_answer(step, printed))
        if self._process.stdout.read(1) != b"\0":
            answers[len(program) - 1:] = []
            answers.append(Answer(error=f"{CRASHED} with status {self.close()}"))
            self._process = self._start()
        return answers
