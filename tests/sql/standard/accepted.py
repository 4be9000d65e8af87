# SPDX-License-Identifier: Apache-2.0
"""The accepted differences from DuckDB, which are model-labelled."""

import re
from collections.abc import Callable
from typing import NamedTuple

from answers import Answer
from sdb_engine import CRASHED


class Case(NamedTuple):
    step: str
    aspect: str
    ours: Answer
    theirs: Answer


_RULES: list[Callable[[Case], object]] = []


def rule(applies: Callable[[Case], object]) -> Callable[[Case], object]:
    _RULES.append(applies)
    return applies


def _duckdb_fails(case: Case, pattern: str) -> "re.Match[str] | None":
    return re.search(pattern, case.theirs.error) if case.aspect == "DuckDB fails" else None


@rule
def fault_in_duckdb(case: Case) -> object:
    """DuckDB crashes, or reports a fault of its own, so there is no answer to compare."""
    return case.theirs.error.startswith((CRASHED, "INTERNAL Error"))


@rule
def error_ends_transaction(case: Case) -> object:
    """In sdb, a statement that fails leaves its transaction usable."""
    return _duckdb_fails(case, "Current transaction is aborted")


@rule
def text_beside_decimal_keeps_its_digits(case: Case) -> object:
    """DuckDB casts the text in 1.5 < '100' to the precision of 1.5, which it does not fit."""
    match = _duckdb_fails(case, r"Could not convert string .* to (DECIMAL\(\d+,\d+\))")
    return match and match[1] not in case.step.replace(", ", ",") and "SELECT" in case.step


def rule_for(step: str, aspect: str, ours: Answer, theirs: Answer) -> str:
    """Returns the name of the rule that accepts a difference, or ""."""
    case = Case(step, aspect, ours, theirs)
    return next((applies.__name__ for applies in _RULES if applies(case)), "")
