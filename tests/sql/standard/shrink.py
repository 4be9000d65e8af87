# SPDX-License-Identifier: Apache-2.0
"""Shortens a program for as long as its last step still shows a difference."""

import re
from collections.abc import Callable, Iterator

import template
from vocabulary import KINDS

Test = Callable[[list[str]], bool]


def _spans(step: str) -> list[tuple[int, int, str]]:
    """Returns the start, end and kind of each marked part, with the outer ones first."""
    spans, opened = [], []
    for mark in re.finditer(r"«([\w?]+):|»", step):
        if mark[1]:
            opened.append((mark.start(), mark[1]))
        else:
            start, kind = opened.pop()
            spans.append((start, mark.end(), kind))
    return sorted(spans)


def _smaller(step: str, outer: int) -> Iterator[str]:
    """Yields the step with its part number `outer` dropped, or replaced by a simpler one."""
    spans = _spans(step)
    start, end, kind = spans[outer]
    if kind == "?":
        yield step[:start] + step[end:]
        return
    for inner_start, inner_end, inner_kind in spans[outer + 1:]:
        if inner_end < end and inner_kind == kind:
            yield step[:start] + step[inner_start:inner_end] + step[end:]
    if step[start:end].count("«") > 1:
        for simple in (kind, f"‹{KINDS[kind].bound}={KINDS[kind].values[1]}›"):
            yield f"{step[:start]}«{kind}:{simple}»{step[end:]}"


def _shrink_step(program: list[str], at: int, differs: Test) -> list[str]:
    def having(step: str) -> list[str]:
        return [*program[:at], step, *program[at + 1:]]

    if "‹?" in program[at] and differs(unbound := having(program[at].replace("‹?", "‹"))):
        program = unbound
    part = 0
    while part < len(_spans(program[at])):
        shorter = next(filter(differs, map(having, _smaller(program[at], part))), None)
        program, part = (shorter, part) if shorter else (program, part + 1)
    return program


def shrink(program: list[str], differs: Test) -> list[str]:
    writes = [step for step in program[:-1] if not template.is_query(step)] + program[-1:]
    if differs(writes):
        program = writes
    for size in (32, 8, 2, 1):
        for at in reversed(range(0, len(program) - 1, size)):
            if differs(shorter := program[:at] + program[min(at + size, len(program) - 1):]):
                program = shorter
    for at in reversed(range(len(program))):
        program = _shrink_step(program, at, differs)
    return program
