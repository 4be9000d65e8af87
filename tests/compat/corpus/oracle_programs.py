# SPDX-License-Identifier: Apache-2.0
"""Scripts from the generators of the oracles in tests/sql: standard, answers and writes."""
import importlib
import random
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from types import ModuleType
from typing import Any

from recording import Parameter, Script, Step
from sql_tables import SEED, STANDARD

ORACLES = Path(__file__).resolve().parents[2] / "sql"
STANDARD_SEEDS, STANDARD_CASES = range(13), 100  # one seed for each kind of source
PLAN_CASES, PLAN_SIZES = 250, {"small": 20, "mid": 40, "big": 120}
WRITE_SEEDS = range(12)


def load(oracle: str, *names: str) -> list[ModuleType]:
    """The oracles use the same names for their modules, so none stays in sys.modules."""
    folder = ORACLES / oracle
    sys.path.insert(0, str(folder))
    try:
        return [importlib.import_module(name) for name in names]
    finally:
        sys.path.remove(str(folder))
        for path in folder.glob("*.py"):
            sys.modules.pop(path.stem, None)


def standard_parameter(text: str) -> Parameter:
    kind, _, value = text.partition("=")
    if kind in ("BIGINT", "DOUBLE"):
        return int(value) if kind == "BIGINT" else float(value)
    basic: dict[str, Parameter] = {"NULL": None, "TEXT": value, "BLOB": {"hex": value}}
    return basic.get(kind, {"type": kind, "text": value})


def standard_steps(template: ModuleType, script: Script, program: Any) -> list[Step]:
    """Takes the steps that the program has gained. Its files go into the script."""
    steps = []
    for marked in program.steps:
        text, *parameters = template.for_sdb(marked).split("\t")
        if file := template.file_of(marked):
            script.files[file[0]] = file[1]
        elif text.startswith(".import"):
            _, path, table, *engine = text.split()
            steps.append(Step(f"sdb import corpus.sdb {path} --table {table}"
                              + "".join(f" --engine {name}" for name in engine)))
        else:
            steps.append(Step(text, [standard_parameter(each) for each in parameters]))
    program.steps = []
    return steps


def standard_script(programs: ModuleType, template: ModuleType, seed: int) -> Script:
    """Unlike the oracle's program, it undoes each write, so that a difference does not spread."""
    program = programs.Program(seed)
    script = Script(f"random-standard/{seed}-{program.source.replace(' ', '-')}")
    program.create_tables()
    setup = standard_steps(template, script, program)
    script.add("setup", [STANDARD, *setup])
    program.in_transaction = True
    for number in range(STANDARD_CASES):
        actions = {0: ["create_view", "write"], 1: ["copy_to_new_table"], 2: ["write"],
                   3: ["write"]}.get(number % 20, ["query"])
        program.views = []
        for action in actions:
            if action != "write" or program.is_writable:
                getattr(program, action)()
        if any(".file" in step for step in program.steps):  # an import cannot be undone
            program.steps = []
        if program.steps:
            script.add(f"{actions[0].partition('_')[0]}/{number}",
                       standard_steps(template, script, program), actions != ["query"])
    return script


class StepList(list[Step]):
    """Stands for the connection in which the oracle of plans creates its sources."""

    def execute(self, text: str, parameters: Sequence[Parameter] = ()) -> None:
        self.append(Step(" ".join(text.split()), parameters))


def plan_script(dialect: str) -> Script:
    sources, statements, template = load("answers", "sources", "statements", "template")
    dice, setup = random.Random(f"{SEED} plans {dialect}"), StepList()
    data = sources.Data(dice, dialect, PLAN_SIZES)
    data.create_all(setup, dice)
    data.update(setup)
    script = Script(f"random-plan/{dialect}")
    script.add("setup", [*setup, "COMMIT"])
    for number in range(PLAN_CASES):
        text = template.render(statements.Generator(f"{dialect} {number}", dice, data).statement())
        if "twice(" not in text and "backwards" not in text:  # only the oracle's driver has these
            script.add(str(number), [Step(*step) for step in template.statements_of(text)],
                       text.startswith(("UPDATE", "DELETE")))
    return script


def sql_scripts() -> Iterator[Script]:
    programs, template = load("standard", "programs", "template")
    yield from (standard_script(programs, template, seed) for seed in STANDARD_SEEDS)
    yield from map(plan_script, ["sqlite", "standard"])


def drop_in_scripts() -> Iterator[Script]:
    programs, template = load("writes", "programs", "template")
    for seed in WRITE_SEEDS:
        features = programs.choose_features(seed, set(), {"large", "two-connections"})
        _path, *steps = programs.Program(seed, features).generate()
        script = Script(f"random-write/{seed}")
        script.add("all", [template.driver_line(step, True) for step in steps])
        yield script
