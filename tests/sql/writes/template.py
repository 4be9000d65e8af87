# SPDX-License-Identifier: Apache-2.0
"""A step of a program is a template: a statement or a directive of the driver, with marks.

«text»      may be dropped by the shrinker
‹literal›   is a bound parameter if the step starts with BIND
⟦text⟧      is only for sdb
¤           is where NOT INDEXED can go
"""

import re

BIND = "?"
_MARKS = re.compile("[«»‹›⟦⟧¤]")
_LITERAL = re.compile("‹(.*?)›")
_SDB_ONLY = re.compile("⟦.*?⟧")


def is_data_statement(step: str) -> bool:
    return step.lstrip(BIND).startswith(("INSERT", "UPDATE", "DELETE", "SELECT"))


def plain(step: str, for_sdb: bool = False) -> str:
    """Returns the step without marks, and with its literals in place."""
    if not for_sdb and "⟦" in step:
        step = _SDB_ONLY.sub("", step)
    return _MARKS.sub("", step.lstrip(BIND))


def _parameter(literal: str) -> str:
    if literal == "NULL":
        return "n"
    if literal[0] == "'":
        return "t" + literal[1:-1].replace("''", "'")
    if literal[0] in "xX":
        return "b" + literal[2:-1]
    return ("i" if literal.lstrip("-").isdigit() else "r") + literal


def driver_line(step: str, for_sdb: bool) -> str:
    """Returns the step as the driver reads it."""
    if not step.startswith(BIND):
        return plain(step, for_sdb)
    parameters = [_parameter(literal) for literal in _LITERAL.findall(step)]
    return "\t".join([plain(_LITERAL.sub("?", step), for_sdb), *parameters])
