# SPDX-License-Identifier: Apache-2.0
"""A step of a program is a template: a statement or a directive, with these marks.

«kind:text»    an expression, which the shrinker may replace by a smaller one of that kind
«?:text»       a clause that the shrinker may drop
‹TYPE=value›   a literal
‹?TYPE=value›  a bound parameter in sdb, and the same literal in DuckDB
⟦ours¦theirs⟧  one text for sdb and another for DuckDB; they may be nested
↕              the order of the rows is compared
"""

import re

ORDERED = "↕"
VALUE = re.compile(r"‹(\??)([^=›]*)=([^›]*)›")
_MARKS = re.compile(r"«[\w?]+:|[»↕]")
_EITHER = re.compile("⟦([^⟦¦⟧]*)¦([^⟦¦⟧]*)⟧")


def literal(type_name: str, value: str) -> str:
    if type_name == "NULL":
        return "NULL"
    if type_name in ("BIGINT", "DECIMAL", "DOUBLE", "BOOLEAN"):
        number = value + "e0" if type_name == "DOUBLE" else value
        return f"({number})" if value[0] == "-" else number
    if type_name == "BLOB":
        value = "".join("\\x" + value[at:at + 2] for at in range(0, len(value), 2))
    quoted = "'" + value.replace("'", "''") + "'"
    return quoted if type_name == "TEXT" else f"({quoted}::{type_name})"


def without_marks(step: str) -> str:
    """Removes the marks for the shrinker and for the order."""
    return _MARKS.sub("", step)


def _one_side(step: str, side: int) -> str:
    step, replaced = without_marks(step), 1
    while replaced:
        step, replaced = _EITHER.subn(lambda match: match[side], step)
    return step


def for_duckdb(step: str) -> str:
    return VALUE.sub(lambda match: literal(match[2], match[3]), _one_side(step, 2))


def for_sdb(step: str) -> str:
    """Returns the step as the driver reads it, with a tab before each parameter."""
    parameters = []

    def replace(match: "re.Match[str]") -> str:
        if not match[1]:
            return literal(match[2], match[3])
        parameters.append(f"{match[2]}={match[3]}")
        return "?"

    return "\t".join([VALUE.sub(replace, _one_side(step, 1)), *parameters])


def is_query(step: str) -> bool:
    return step.startswith(("SELECT", "WITH"))


def is_for_both(step: str) -> bool:
    return not step.startswith(".file") and not step.endswith("¦⟧")


def counts_changes(step: str) -> bool:
    return step.startswith(("INSERT", "UPDATE", "DELETE", "MERGE")) and "RETURNING" not in step


def file_of(step: str) -> tuple[str, str] | None:
    """Returns the name and the content of a step `.file NAME LINE¶LINE¶`."""
    if not step.startswith(".file "):
        return None
    _, name, content = without_marks(step).split(" ", 2)
    return name, content.replace("¶", "\n")
