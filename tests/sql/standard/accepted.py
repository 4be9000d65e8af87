# SPDX-License-Identifier: Apache-2.0
"""The accepted differences from DuckDB, which are model-labelled.

docs/sql-differences.md states each of sdb's choices here, or docs/sql-types.md under "Parameters"
or "Limits". These constructs are not generated:

- Values outside sdb's ranges (NaN, integers over 64 bits), and lists of intervals.
- An expression that can fail inside another, because the engines skip different operands.
- Intervals whose fields differ in sign, where they are compared: sdb orders them by total length.
- A TIMESTAMPTZ minus both months and days: DuckDB takes the days first, but only for this type.
- Text with a fraction beside an integer: DuckDB rounds it.
- Other text after a date that is cast to a DATE, as in '2024-03-01,x': DuckDB ignores it.
- A negative zero in a column: sdb stores 0.0.
- A decimal default of lag(): DuckDB casts it to the type of the first argument.
- A list that is read from a JSON Lines file and cast to text: sdb returns its JSON.
- A blob that is concatenated with text: sdb appends its bytes, and DuckDB its escapes.
- A bound real in arithmetic with a decimal, and bound text beside a decimal or JSON in coalesce(),
  without a cast. The first stays exact, and the second keeps its scale or stays text.
- Faults and limits of DuckDB: a function of a constant NULL loses its type; decimals of 38 digits
  lose places; round(9.50, -1) is 0; list_select() of an empty constant crashes; BETWEEN of nested
  values, lambdas and -> in definitions, and subqueries in the key of a RANGE frame are refused;
  so is a cast of 999.94 to DECIMAL(4, 1), unless it is rounded first.
"""

import re
from collections.abc import Callable, Sequence
from decimal import Decimal
from typing import NamedTuple

import template
from answers import Answer
from sdb_engine import CRASHED
from vocabulary import KINDS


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


def _is_written(decimal: str, case: Case) -> bool:
    """Whether a type is that of a cast or a column, and not one that DuckDB has inferred."""
    return (decimal in case.step.replace(", ", ",")
            or any(decimal == kind.declared for kind in KINDS.values()))


@rule
def fault_in_duckdb(case: Case) -> object:
    """DuckDB crashes, or reports a fault of its own, so there is no answer to compare."""
    return case.theirs.error.startswith((CRASHED, "INTERNAL Error"))


@rule
def lambda_in_subquery_reads_outer_column(case: Case) -> object:
    """DuckDB does not find the columns of an outer query in the body of a lambda."""
    return (_duckdb_fails(case, r'Referenced column "\w+" not found in FROM clause')
            and re.search(r"\(SELECT .*(lambda| FOR )", case.step))


@rule
def struct_in_subquery_reads_outer_column(case: Case) -> object:
    """DuckDB loses the name of a field whose value has a column of an outer query."""
    return (_duckdb_fails(case, "Need named argument for struct pack")
            and re.search(r"\(SELECT .*(\{'a': |struct_pack)", case.step))


@rule
def error_ends_transaction(case: Case) -> object:
    """In sdb, a statement that fails leaves its transaction usable."""
    return _duckdb_fails(case, "Current transaction is aborted")


@rule
def text_beside_decimal_keeps_its_digits(case: Case) -> object:
    """DuckDB casts the text in 1.5 < '100' to the precision of 1.5, which it does not fit."""
    match = _duckdb_fails(case, r'Could not convert string "([-.\d]+)" to (DECIMAL\(\d+,\d+\))')
    return match and match[1] in case.step and not _is_written(match[2], case)


@rule
def text_becomes_its_utf8_bytes(case: Case) -> object:
    """As in PostgreSQL, text that is cast to a BLOB need not be ASCII."""
    return _duckdb_fails(case, "All non-ascii characters must be escaped")


@rule
def text_of_any_number_is_a_boolean(case: Case) -> object:
    """'10' is true, like 10."""
    return _duckdb_fails(case, r"Could not convert string '\d+' to BOOL")


@rule
def inferred_member_is_not_rounded(case: Case) -> object:
    """A list that an import has inferred as INTEGER[] refuses 9.5, which DuckDB rounds."""
    return (case.aspect == "sdb fails" and re.match(r"(INSERT INTO|UPDATE) t\b.*\bln\b", case.step)
            and re.match(r"the inferred type INTEGER would round -?\d+\.0*[1-9]", case.ours.error))


@rule
def two_constant_nulls_compare(case: Case) -> object:
    """NULL::TIME < NULL::DATE is NULL, as in release 0.4.0."""
    return (_duckdb_fails(case, "Cannot compare values of type TIME and type DATE")
            and case.step.count("NULL=›") == 2 and all(row[1] is None for row in case.ours.rows))


@rule
def year_above_9999_does_not_convert(case: Case) -> object:
    """sdb's years end at 9999, so TRY_CAST returns NULL for a later date. All else must agree."""
    def within_range(row: Sequence[object]) -> str:
        return str([None if re.fullmatch(r"day \d+, outside.*", str(x)) else x for x in row])

    ours = [str(list(row)) for row in case.ours.rows]
    theirs = list(map(within_range, case.theirs.rows))
    if template.ORDERED not in case.step:
        ours, theirs = sorted(ours), sorted(theirs)
    return case.aspect == "rows" and ours == theirs and "outside" in str(case.theirs.rows)


def _days_and_time(interval: str | None) -> tuple[int, Decimal] | None:
    match = re.fullmatch(r"(?:(-?\d+) days? ?)?(?:(-?)(\d+):(\d+):([\d.]+))?", interval or "?")
    if not match:
        return None
    hours, minutes, seconds = (Decimal(field or 0) for field in match.groups()[2:])
    return int(match[1] or 0), (hours * 3600 + minutes * 60 + seconds) * (-1 if match[2] else 1)


def _is_same_with_mixed_signs(ours: str | None, theirs: str | None) -> bool:
    our, their = _days_and_time(ours), _days_and_time(theirs)
    return bool(our and their and their[0] * their[1] < 0 <= our[0] * our[1]
                and (our[0] - their[0]) * 86400 == their[1] - our[1])


@rule
def difference_of_instants_has_one_sign(case: Case) -> object:
    """For a TIMESTAMPTZ just before 1970, DuckDB spells -23:59:59.9 as -1 day 00:00:00.1."""
    if (case.aspect != "rows" or case.ours.types != ("INTEGER", "INTERVAL")
            or not re.match(r"SELECT id, «tz:.* - «tz:", case.step)):
        return False
    ours, theirs = ({row[0]: row[1] for row in answer.rows} for answer in (case.ours, case.theirs))
    return ours != theirs and ours.keys() == theirs.keys() and all(
        ours[at] == theirs[at] or _is_same_with_mixed_signs(ours[at], theirs[at]) for at in ours)


def rule_for(step: str, aspect: str, ours: Answer, theirs: Answer) -> str:
    """Returns the name of the rule that accepts a difference, or ""."""
    case = Case(step, aspect, ours, theirs)
    return next((applies.__name__ for applies in _RULES if applies(case)), "")
