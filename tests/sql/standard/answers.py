# SPDX-License-Identifier: Apache-2.0
"""The answer of an engine to a step, in a form that is the same for both engines.

A value is None, an int (also a BOOLEAN), a float, a str (text, and the canonical text of decimals,
times, intervals and UUIDs), or a list (a list, a struct's fields, or a blob's digits in one str).
"""

import hashlib
import math
import re
from typing import Any, NamedTuple

import template


class Answer(NamedTuple):
    error: str = ""
    types: tuple[str, ...] = ()
    rows: tuple[Any, ...] = ()


_PRECISION = re.compile(r"(?<=DECIMAL)\([\d, ]+\)")


def type_name(name: str) -> str:
    """The scale of a decimal is compared as part of its values."""
    return (_PRECISION.sub("", name) if "(" in name else name).replace("TINYINT", "INTEGER")


def _rounded(value: Any) -> Any:
    if isinstance(value, float):
        return float(f"{value:.9g}") + 0.0 if abs(value) > 1e-9 else 0.0
    return [_rounded(member) for member in value] if isinstance(value, (list, tuple)) else value


def _is_close(ours: Any, theirs: Any) -> bool:
    if isinstance(ours, float) and isinstance(theirs, float):
        return math.isclose(ours, theirs, rel_tol=1e-12, abs_tol=1e-9)
    if isinstance(ours, list) and isinstance(theirs, list):
        return len(ours) == len(theirs) and all(map(_is_close, ours, theirs))
    return type(ours) is type(theirs) and ours == theirs


def in_order(step: str, rows: tuple[Any, ...]) -> list[Any]:
    if template.ORDERED in step:
        return list(rows)
    return sorted(rows, key=lambda row: repr(_rounded(row)))


def same_rows(step: str, ours: tuple[Any, ...], theirs: tuple[Any, ...]) -> bool:
    return repr(ours) == repr(theirs) or _is_close(in_order(step, ours), in_order(step, theirs))


def difference(step: str, ours: Answer, theirs: Answer) -> str:
    """Returns the aspect that differs, or "". Any error equals any other."""
    if ours.error or theirs.error:
        return "" if ours.error and theirs.error else "sdb fails" if ours.error else "DuckDB fails"
    if not same_rows(step, ours.rows, theirs.rows):
        return "rows"
    return "types" if ours.types != theirs.types else ""


def digest(step: str, answer: Answer) -> str:
    """Reals count with 9 digits."""
    if answer.error:
        return "error"
    text = ascii((answer.types, _rounded(in_order(step, answer.rows))))
    return hashlib.sha256(text.encode()).hexdigest()[:5]
