# SPDX-License-Identifier: Apache-2.0
"""Runs scripts on one build of sdb, and collects their answers."""
import copy
import hashlib
import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from recording import Answer, Case, Parameter, Script, Step

HERE = Path(__file__).resolve().parent
MAX_STORED_CHARACTERS = 400  # the rest of a result is stored as a digest
SCRIPT_SECONDS = 900  # only ends a script that hangs


@dataclass
class Target:
    language: str
    path: Path  # sql_runner, or the folder that contains the package
    compatibility: str = ""


def shortened(text: str) -> str:
    if len(text) <= MAX_STORED_CHARACTERS:
        return text
    digest = hashlib.sha256(text.encode()).hexdigest()[:12]
    return f"{text[:MAX_STORED_CHARACTERS]}... ({len(text)} characters, digest {digest})"


def defines_order(sql: str) -> bool:
    """Whether the statement itself has ORDER BY. The generators leave no ties in those."""
    count = 1
    while count:
        sql, count = re.subn(r"\([^()]*\)", "", sql)
    return "ORDER BY" in sql


def parameter_line(value: Parameter) -> str:
    if value is None:
        return "n"
    if isinstance(value, dict):
        return "b" + value["hex"]
    return {int: "i", float: "r", str: "t"}[type(value)] + str(value)


def sql_steps(case: Case) -> list[Step]:
    return [Step("BEGIN"), *case.steps] if case.rolls_back else case.steps


def sql_input(script: Script) -> str:
    lines = []
    for case in script.cases:
        for step in sql_steps(case):
            lines += [*map(parameter_line, step.parameters), "s" + step.text]
        lines.append("z")
    assert not any("\n" in line for line in lines), script.name
    return "\n".join(lines) + "\n"


def read_sql_answer(step: Step, lines: Iterator[str]) -> Answer:
    columns, rows = "", []
    while (line := next(lines))[0] in "CR":
        if line[0] == "C":
            columns = line[1:]
        else:
            rows.append(f"({line[1:]})")
    if line[0] == "E":
        status, _, message = line[2:].partition(" ")
        # Programs tell constraints apart by their messages. Other messages may be reworded.
        return Answer(line[2:] if "CONSTRAINT" in status else status, f"{status} {message}")
    visited, changes = map(int, line.split()[1:])
    parts = [f"[{columns}]"] if columns else []
    parts += rows if defines_order(step.text) else sorted(rows)
    if changes or not columns:
        parts.append(f"{changes} changed")
    return Answer(shortened(" ".join(parts)), visited=visited)


def read_program_answer(lines: Iterator[str]) -> Answer:
    value, error = json.loads(next(lines))
    return Answer(shortened(value), error)


def command(target: Target) -> list[str]:
    if target.language == "sql":
        setup = [f"PRAGMA compatibility = '{target.compatibility}'"] if target.compatibility else []
        return [str(target.path), *setup]
    program = {"python": [sys.executable, "-B", str(HERE / "python_runner.py")],
               "node": [os.environ.get("NODE", "node"), str(HERE / "node_runner.js")]}
    return [*program[target.language], str(target.path), target.compatibility]


def run_script(target: Target, script: Script) -> Script:
    script = copy.deepcopy(script)
    is_sql = target.language == "sql"
    programs = [[step.text for step in case.steps] for case in script.cases]
    with tempfile.TemporaryDirectory(prefix="sdb-corpus.") as folder:
        for name, text in script.files.items():
            Path(folder, name).write_text(text, encoding="utf-8")
        done = subprocess.run(
            command(target), input=sql_input(script) if is_sql else json.dumps(programs),
            cwd=folder, env={**os.environ, "TZ": "UTC", "PYTHONHASHSEED": "0"}, encoding="utf-8",
            capture_output=True, timeout=SCRIPT_SECONDS, check=False)
    lines = iter(done.stdout.split("\n")[:-1])
    for case in script.cases:
        for step in sql_steps(case):
            try:
                step.answer = read_sql_answer(step, lines) if is_sql else read_program_answer(lines)
            except StopIteration:
                raise RuntimeError(f"{case.name}: the runner ended with status {done.returncode} "
                                   f"in: {step}\n{done.stderr}") from None
    if done.returncode:
        raise RuntimeError(f"{script.name}: exit status {done.returncode}\n{done.stderr}")
    return script


def run_scripts(target: Target, scripts: Sequence[Script]) -> list[Script]:
    """Returns copies of the scripts, with the answers of the target."""
    with ThreadPoolExecutor(min(os.cpu_count() or 1, 4)) as pool:
        return list(pool.map(lambda script: run_script(target, script), scripts))
