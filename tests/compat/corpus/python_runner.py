# SPDX-License-Identifier: Apache-2.0
"""python_runner.py FOLDER: runs programs on the package in FOLDER.

The input is a JSON array of programs, each an array of steps. For each step, it prints a JSON line
with the value (or the class of the exception) and the whole error. Each program starts in an empty
folder, with the names of PRELUDE, and `connect`, which opens "app.sdb" by default.
"""
import ast
import contextlib
import importlib
import json
import os
import sys
import warnings
from typing import Any

PRELUDE = """
import array, asyncio, contextlib, json, re, threading
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from uuid import UUID
def rows(sql, parameters=()): return db.execute(sql, parameters).fetchall()
"""


def answer(step: str, names: dict[str, Any]) -> tuple[str, str]:
    tree = ast.parse(step)
    try:
        if isinstance(tree.body[0], ast.Expr):
            value = eval(step, names)
            # The text of other objects has an address, or may gain fields.
            is_data = type(value).__module__ in ("builtins", "datetime", "decimal", "uuid")
            return repr(value) if is_data else type(value).__name__, ""
        exec(step, names)
        return "", ""
    except Exception as error:
        return type(error).__name__, f"{type(error).__name__}: {error}"


def run_program(steps: list[str], sdb: Any) -> None:
    connections = []

    def connect(path: str = "app.sdb", **more: Any) -> Any:
        connections.append(sdb.connect(path, **{"timeout": 0.05, **more}))
        return connections[-1]

    names = {"sdb": sdb, "connect": connect}
    exec(PRELUDE, names)
    for step in steps:
        print(json.dumps(answer(step, names)), flush=True)
    for connection in connections:
        with contextlib.suppress(sdb.ProgrammingError):  # it belongs to another thread
            connection.close()


def main() -> None:
    folder = sys.argv[1]
    sys.path.insert(0, folder)
    sdb = importlib.import_module("sdb")
    assert str(sdb.__file__).startswith(folder), f"{folder} has no package sdb"
    warnings.simplefilter("ignore")
    for number, steps in enumerate(json.load(sys.stdin)):
        os.mkdir(str(number))
        with contextlib.chdir(str(number)):
            run_program(steps, sdb)


if __name__ == "__main__":
    main()
