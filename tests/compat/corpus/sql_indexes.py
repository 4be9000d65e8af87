# SPDX-License-Identifier: Apache-2.0
"""Lookups and joins that an index can serve, also across types."""
import itertools
from collections.abc import Iterator

from recording import Script, Step
from sql_tables import (COLUMNS, FAMILIES, LIKELY, UUID, VALUES, create_table, form, named,
                        with_value)

ROWS = 300

LOOKUPS = named("""
eq: SELECT id FROM t WHERE @ = $
in: SELECT id FROM t WHERE @ IN ($, $)
le: SELECT count(*), max(@) FROM t WHERE @ <= $
or: SELECT id FROM t WHERE @ = $ OR id = 9
page: SELECT id FROM t WHERE @ > $ ORDER BY @, id LIMIT 3
subquery: SELECT id FROM t WHERE @ = (SELECT $)
""")

SCANS = named("""
min: SELECT min(@) FROM t
max: SELECT max(@) FROM t
latest: SELECT @ FROM t ORDER BY @ DESC LIMIT 2
null: SELECT id FROM t WHERE @ IS NULL
newer: SELECT count(*) FROM t WHERE @ >= (SELECT max(@) FROM t)
newer-or-zero: SELECT count(*) FROM t WHERE @ >= (SELECT coalesce(max(@), 0) FROM t)
first-groups: SELECT @, count(*) FROM t GROUP BY @ ORDER BY @ LIMIT 3
covered: SELECT count(@), count(DISTINCT @) FROM t
prefix: SELECT count(*) FROM t WHERE @ LIKE '2024-02-0%'
glob: SELECT count(*) FROM t WHERE @ GLOB '2024-02-0*'
update: UPDATE t SET s = 'x' WHERE @ = (SELECT @ FROM t WHERE id = 3)
delete: DELETE FROM t WHERE @ < (SELECT @ FROM t WHERE id = 3)
""")

# @ is a column of the small table a, and $ an indexed column of the large table t.
JOINS = named("""
join: SELECT a.id, t.id FROM a JOIN t ON t.$ = a.@
left: SELECT a.id, t.id FROM a LEFT JOIN t ON a.@ = t.$
correlated: SELECT id, (SELECT max(id) FROM t WHERE t.$ = a.@) FROM a
exists: SELECT id FROM a WHERE EXISTS (SELECT 1 FROM t WHERE t.$ = a.@)
in: SELECT id FROM t WHERE $ IN (SELECT @ FROM a)
range: SELECT id, (SELECT count(*) FROM t WHERE t.$ <= a.@) FROM a
scalar: SELECT id FROM t WHERE $ = (SELECT @ FROM a WHERE id = 3)
update: UPDATE t SET s = 'x' FROM a WHERE t.$ = a.@
""")

EXPRESSIONS = {
    "date": ("date(at)", "'2024-01-31'"), "cast": ("at::DATE", "'2024-01-31'"),
    "due": ("day + 30", "'2024-03-01'"), "double": ("price * 2", "7.5"),
    "lower": ("lower(uid_text)", "'none'"), "json": ("doc ->> 'n'", "3"),
    "coalesce": ("coalesce(at, tz)", "'2024-01-31 10:00:00'"),
    "max": ("max(at, at_text)", "'2024-01-31 10:00:00'"), "nullif": ("nullif(price, 0)", "3.75"),
    "case": ("CASE WHEN flag THEN at END", "'2024-01-31 10:00:00'"),
    "month": ("strftime('%Y-%m', at)", "'2024-01'"),
}
SPELLINGS = [
    *(VALUES[name] for name in ["date", "timestamp", "minutes", "millis", "iso", "offset",
                                "slashes", "uuid", "uuid-bytes"]),
    "2024-01-31 00:00:00", "2024-01-31T10:00:00", "2024-01-31 10:00:00+00",
    "2024-01-30 23:00-11:00", UUID.replace("-", ""), "{" + UUID + "}"]
PARTIAL = {"flag": "flag", "recent": "at < '2024-02-05'", "cheap": "price < 10",
           "open": "day IS NULL", "differs": "nullif(at, at_text) IS NOT NULL"}


def indexed_table(kind: str) -> list[str]:
    return [*create_table(kind, "t", ROWS),
            *(f"CREATE INDEX t_{column} ON t({column})" for column in COLUMNS if column != "s")]


def lookups(kind: str) -> Script:
    script = Script(f"lookup/{kind}")
    script.add("setup", indexed_table(kind))
    for column, likely in LIKELY.items():
        for value, is_bound in itertools.product(likely[:6], [False, True]):
            for name, query in LOOKUPS.items():
                script.add(f"{column}/{value}/{form(is_bound)}/{name}",
                           [with_value(query.replace("@", column), value, is_bound)])
        for name, query in SCANS.items():
            script.add(f"{column}/{name}", [query.replace("@", column)],
                       name in ("update", "delete"))
    return script


def joins(outer: str, inner: str) -> Script:
    script = Script(f"join/{outer}/{inner}")
    script.add("setup", [*indexed_table(inner), *create_table(outer, "a", 5)])
    for family in FAMILIES:
        for left, right in itertools.product([name for name in family if name != "flag"], repeat=2):
            for name, query in JOINS.items():
                script.add(f"{left}/{right}/{name}", [query.replace("@", left).replace("$", right)],
                           name == "update")
    return script


def spellings(declared: str) -> Script:
    """An index of text must not change which spellings of a typed value a join finds."""
    script = Script(f"spelling/{declared.lower() or 'untyped'}")
    script.add("setup", [
        *create_table("strict", "a", 5), f"CREATE TABLE t(id INTEGER PRIMARY KEY, s, v {declared})",
        *(Step("INSERT INTO t(v) VALUES (?)", [value]) for value in SPELLINGS),
        "INSERT INTO t(v) SELECT datetime('2025-01-01', value || ' hours') "
        f"FROM generate_series(1, {ROWS})", "CREATE INDEX t_v ON t(v)"])
    for column, (name, query) in itertools.product(["day", "at", "tz", "uid"], JOINS.items()):
        if name != "range":
            script.add(f"{column}/{name}", [query.replace("@", column).replace("$", "v")],
                       name == "update")
    return script


def expression_indexes(kind: str) -> Script:
    script = Script(f"expression-index/{kind}")
    script.add("setup", create_table(kind, "t", ROWS))
    for name, (key, value) in EXPRESSIONS.items():
        script.add(name, [f"CREATE INDEX i ON t(({key}))",
                          f"SELECT id FROM t WHERE {key} = {value}",
                          f"SELECT {key} FROM t ORDER BY {key} DESC LIMIT 2"], True)
    for name, condition in PARTIAL.items():
        script.add(f"partial-{name}", [f"CREATE INDEX i ON t(n) WHERE {condition}",
                                       f"SELECT id FROM t WHERE n = 3 AND {condition}"], True)
    for column in ["at", "day", "price", "uid"]:
        script.add(f"composite-{column}", [
            f"CREATE INDEX i ON t(s, {column}, n)",
            f"SELECT {column}, n FROM t WHERE s = 'item 3' ORDER BY {column} DESC, n DESC LIMIT 2",
            f"SELECT s, max({column}) FROM t GROUP BY s",
            f"SELECT n FROM t WHERE (s, {column}) = (SELECT s, {column} FROM t WHERE id = 3)"],
            True)
    return script


def scripts() -> Iterator[Script]:
    yield from map(lookups, ["plain", "strict", "typed", "lsm"])
    yield from map(expression_indexes, ["plain", "strict", "typed", "clustered"])
    yield from map(spellings, ["TEXT", ""])
    for outer, inner in [("strict", "plain"), ("plain", "strict"), ("strict", "strict"),
                         ("plain", "plain"), ("typed", "typed"), ("strict-column", "plain"),
                         ("column", "strict"), ("view", "copy")]:
        yield joins(outer, inner)
