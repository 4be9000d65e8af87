# SPDX-License-Identifier: Apache-2.0
"""Shortens a program for as long as it still shows a difference."""

import re
from collections.abc import Callable

import template

Test = Callable[[list[str]], bool]
_OPTIONAL = re.compile("«([^«»]*)»")


def _drop_steps(program: list[str], size: int, differs: Test) -> list[str]:
    """Keeps the path and the last step."""
    for at in reversed(range(1, len(program) - 1, size)):
        shorter = program[:at] + program[min(at + size, len(program) - 1):]
        if differs(shorter):
            program = shorter
    return program


def _drop_clauses(program: list[str], differs: Test) -> list[str]:
    for at in range(1, len(program)):
        while match := _OPTIONAL.search(program[at]):
            before, after = program[at][:match.start()], program[at][match.end():]
            program = program[:at] + [before + after] + program[at + 1:]
            if not differs(program):
                program[at] = before + match[1] + after
    return program


def shrink(program: list[str], differs: Test) -> list[str]:
    if differs(in_memory := [":memory:"] + program[1:]):
        program = in_memory
    if differs(unbound := [step.lstrip(template.BIND) for step in program]):
        program = unbound
    for size in (32, 16, 8, 4, 2, 1):
        program = _drop_steps(program, size, differs)
    return _drop_steps(_drop_clauses(program, differs), 1, differs)
