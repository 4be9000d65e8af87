# SPDX-License-Identifier: Apache-2.0
"""Runs scripts on one build of sdb, and collects their answers."""
import base64
import contextlib
import dataclasses
import hashlib
import itertools
import json
import lzma
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from recording import REOPEN, Answer, Case, Parameter, Script, Step

HERE = Path(__file__).resolve().parent
MAX_STORED_CHARACTERS = 400  # the rest of a result is stored as a digest
DATABASE = "corpus.sdb"
SCRIPT_SECONDS = 900  # only ends a script that hangs


@dataclasses.dataclass
class Target:
    language: str
    path: Path  # sql_runner, the drop-in library's driver, or the folder that contains the package
    program: Path | None = None  # sdb, for the commands of SQL scripts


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
        return "b" + value["hex"] if "hex" in value else f"p{value['type']}={value['text']}"
    return {int: "i", float: "r", str: "t"}[type(value)] + str(value)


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
    visited, changes, bytes_read = map(int, line.split()[1:])
    parts = [f"[{columns}]"] if columns else []
    parts += rows if defines_order(step.text) else sorted(rows)
    if changes or not columns:
        parts.append(f"{changes} changed")
    return Answer(shortened(" ".join(parts)), visited=visited, bytes_read=bytes_read)


def read_program_answer(lines: Iterator[str]) -> Answer:
    value, error = json.loads(next(lines))
    return Answer(shortened(value), error)


def read_driver_answer(output: str) -> Answer:
    """The aspects are those of tests/sql/writes/README.md. The schema and the rows come last."""
    lines = [line.replace("\t", " ", 1) for line in output.split("\n")]
    state = sorted(line for line in lines if line.startswith(("rows ", "sqlite_seq", "schema ")))
    message = "".join(line for line in lines if line.startswith("message "))
    others = [line for line in lines
              if line not in state and (line != message or "constraint" in message)]
    value = shortened("; ".join(others + state))
    return Answer(value, message and f"{message}: {value}")


def run_process(command: Sequence[str], text: str,
                folder: Path) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(
        command, input=text, cwd=folder, env={**os.environ, "TZ": "UTC", "PYTHONHASHSEED": "0"},
        encoding="utf-8", errors="backslashreplace", capture_output=True, timeout=SCRIPT_SECONDS,
        check=False)


def answer_steps(done: "subprocess.CompletedProcess[str]", steps: Iterable[Step],
                 read: Callable[[Step], Answer]) -> None:
    for step in steps:
        try:
            step.answer = read(step)
        except StopIteration:
            raise RuntimeError(f"the runner ended with status {done.returncode} in: {step}\n"
                               f"{done.stderr}") from None
    if done.returncode:
        raise RuntimeError(f"exit status {done.returncode}\n{done.stderr}")


def run_statements(target: Target, steps: list[Step | None], folder: Path) -> None:
    """Runs the steps on one connection. None is the end of a case."""
    if not any(steps):
        return
    commands = [line for step in steps for line in (
        [*map(parameter_line, step.parameters), "s" + step.text] if step else ["z"])]
    assert not any("\n" in line for line in commands)
    done = run_process([str(target.path)], "\n".join(commands) + "\n", folder)
    lines = iter(done.stdout.split("\n")[:-1])
    answer_steps(done, filter(None, steps), lambda step: read_sql_answer(step, lines))


def run_command(target: Target, step: Step, folder: Path) -> None:
    """The answer has the exit status, and the output if the command is the shell."""
    assert target.program, "the script needs the program sdb"
    words = shlex.split(step.text)[1:]
    is_shell = words[0] not in ("import", "export")
    done = run_process([str(target.program), *words], "", folder)
    if done.returncode not in (0, 1, 2):
        raise RuntimeError(f"exit status {done.returncode} of: {step}\n{done.stderr}")
    if done.returncode:
        step.answer = Answer(f"exit {done.returncode}", f"exit {done.returncode} {done.stderr}")
    else:
        step.answer = Answer(shortened(f"exit 0 {done.stdout if is_shell else ''}".strip()))


def run_sql(target: Target, cases: list[Case], folder: Path) -> None:
    """A command or REOPEN ends the connection, and the next statement opens another."""
    pending: list[Step | None] = []
    for case in cases:
        for step in [Step("BEGIN"), *case.steps] if case.rolls_back else case.steps:
            if step.text != REOPEN and not step.text.startswith("sdb "):
                pending.append(step)
                continue
            assert not case.rolls_back, case.name
            run_statements(target, pending, folder)
            pending = []
            if step.text != REOPEN:
                run_command(target, step, folder)
        pending.append(None)
    run_statements(target, pending, folder)


def run_drop_in(target: Target, cases: list[Case], folder: Path) -> None:
    """Each case is a program of the driver, on a new file."""
    programs = [case.steps for case in cases]
    text = "".join("\n".join([f"{number}.sdb", *(step.text for step in steps)]) + "\0"
                   for number, steps in enumerate(programs))
    done = run_process([str(target.path)], text, folder)
    outputs = iter(done.stdout.partition("\0")[2].replace("\0", "").split("\n\n")[:-1])
    answer_steps(done, itertools.chain(*programs), lambda _: read_driver_answer(next(outputs)))


def run_package(target: Target, programs: list[list[Step]], folder: Path) -> None:
    command = {"python": [sys.executable, "-B", str(HERE / "python_runner.py")],
               "node": [os.environ.get("NODE", "node"), str(HERE / "node_runner.js")]}
    done = run_process([*command[target.language], str(target.path)],
                       json.dumps([[step.text for step in steps] for steps in programs]), folder)
    lines = iter(done.stdout.split("\n")[:-1])
    answer_steps(done, itertools.chain(*programs), lambda _: read_program_answer(lines))


@contextlib.contextmanager
def folder_of(script: Script) -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="sdb-corpus.") as folder:
        for name, text in script.files.items():
            Path(folder, name).write_text(text, encoding="utf-8")
        if script.database:
            Path(folder, DATABASE).write_bytes(script.database_bytes())
        try:
            yield Path(folder)
        except RuntimeError as error:
            raise RuntimeError(f"{script.name}: {error}") from None


def store_database(target: Target, script: Script) -> None:
    """Runs the statements `script.stored`, and keeps the file in the script."""
    steps = [Step(text) for text in script.stored]
    with folder_of(script) as folder:
        run_statements(target, [*steps], folder)
        for step in steps:
            if step.answer.error:
                raise RuntimeError(f"{step}: {step.answer}")
        script.database = base64.b64encode(lzma.compress((folder / DATABASE).read_bytes())).decode()


def run_script(target: Target, script: Script) -> Script:
    script = dataclasses.replace(script, cases=[
        Case(case.name, [Step(step.text, step.parameters) for step in case.steps], case.rolls_back)
        for case in script.cases])
    with folder_of(script) as folder:
        if target.language == "sql":
            run_sql(target, script.cases, folder)
        elif target.language == "sqlite3":
            run_drop_in(target, script.cases, folder)
        else:
            programs = [case.steps for case in script.cases]
            run_package(target, [[*itertools.chain(*programs)]] if script.is_one_program
                        else programs, folder)
    return script


def run_scripts(target: Target, scripts: Sequence[Script]) -> list[Script]:
    """Returns copies of the scripts, with the answers of the target."""
    with ThreadPoolExecutor(min(os.cpu_count() or 1, 4)) as pool:
        return list(pool.map(lambda script: run_script(target, script), scripts))
