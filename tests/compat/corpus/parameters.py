# SPDX-License-Identifier: Apache-2.0
"""Bound values of each type in each use that fits them, from C, Python and Node.js."""
import json
from collections.abc import Iterator
from typing import NamedTuple

from recording import Parameter, Script, Step
from sql_tables import STANDARD, UUID, named

# name: the type, and the values of rows 1 and 2. Row 3 has only an id.
COLUMNS = {
    "n": ("INTEGER", "7", "30"), "r": ("DOUBLE", "2.5", "9.99"),
    "price": ("DECIMAL(8, 2)", "'9.99'", "'30.00'"),
    "wide": ("DECIMAL(30, 4)", "'12345678901234567.8900'", "'7.0000'"),
    "code": ("TEXT", "'007'", "'30'"), "s": ("TEXT", "'tea'", "'7'"),
    "day": ("DATE", "'2024-01-31'", "'2024-02-01'"),
    "at": ("TIMESTAMP", "'2024-01-31 10:00:00'", "'2024-01-31 12:00:00'"),
    "tz": ("TIMESTAMPTZ", "'2024-01-31 10:00:00+00'", "'2024-01-31 12:00:00+00'"),
    "at_text": ("TEXT", "'2024-01-31 10:00:00'", "'2024-02-01'"),
    "clock": ("TIME", "'10:30:00'", "'12:00:00'"),
    "span": ("INTERVAL", "'1 day 02:00:00'", "'3 days'"), "flag": ("BOOLEAN", "1", "0"),
    "uid": ("UUID", f"'{UUID}'", f"'{UUID[:-1]}4'"), "data": ("BLOB", "x'0061'", "x'ff'"),
    "doc": ("JSON", "'[1,2]'", "'[3]'"), "untyped": ("", "7", "'tea'"),
}


class Family(NamedTuple):
    columns: str
    literals: dict[str, str]  # that stand for a missing value
    expressions: dict[str, str]


FAMILIES = {
    "number": Family("n r price wide code untyped", {"zero": "0", "half": "0.5", "real": "1e0"},
                     named("""
plus: ?1 + 1
times: n * ?1
price-times: price * ?1
real-minus: r - ?1
divide: ?1 / 2
divisor: n / ?1
modulo: ?1 % 4
negate: -?1
twice: ?1 + ?1
computed-less: n * 2 < ?1
length-less: length(s) < ?1
between: ?1 BETWEEN 5 AND 10
abs: abs(?1)
round: round(?1, 1)
floor: floor(?1)
printf: printf('%.2f', ?1)
sum: sum(?1) OVER ()
lag: lag(n, 1, ?1) OVER (ORDER BY id)
default-times: coalesce(?1, 1) * price
day-plus: day + ?1
""")),
    "time": Family("day at tz at_text untyped", {
        "text": "'1970-01-01'", "date": "DATE '1970-01-01'", "zoned": "'1970-01-01'::TIMESTAMPTZ",
        "timestamp": "TIMESTAMP '1970-01-01 00:00:00'"}, named("""
plus-interval: ?1 + INTERVAL 1 DAY
since-day: day - ?1
since: at - ?1
since-zoned: tz - ?1
computed-less: at + INTERVAL 1 HOUR < ?1
date-equal: date(at) = ?1
date: date(?1)
datetime: datetime(?1, '+1 hour')
strftime: strftime('%Y-%m-%d %H:%M', ?1)
unixepoch: unixepoch(?1)
trunc: date_trunc('hour', ?1)
hour: hour(?1)
diff: date_diff('hour', at, ?1)
zone: ?1 AT TIME ZONE 'UTC'
""")),
    "clock": Family("clock at_text untyped", {"text": "'00:00:00'"},
                    {"plus-interval": "?1 + INTERVAL 1 HOUR", "on-day": "day + ?1"}),
    "interval": Family("span s untyped", {"zero": "INTERVAL 0 DAY"},
                       {"later": "at + ?1", "times": "?1 * 2", "longer": "tz - at < ?1"}),
    "boolean": Family("flag n code untyped", {"false": "false", "zero": "0"},
                      {"not": "NOT ?1", "and": "flag AND ?1", "when": "iif(?1, 'y', 'n')"}),
    "uuid": Family("uid s untyped", {"text": "''"}, {"upper": "upper(?1)"}),
    "text": Family("s code untyped", {"text": "'none'", "zero": "0"}, {
        "upper": "upper(?1)", "like": "s LIKE ?1 || '%'", "instr": "instr(s, ?1)",
        "optional": "?1 = '' OR n = ?1"}),
    "blob": Family("data untyped", {"empty": "x''"}, {"hex": "hex(?1)", "join": "data || ?1"}),
    "list": Family("doc s untyped", {"text": "'[]'"}, {
        "member": "?1 ->> 0", "each": "n IN (SELECT value FROM json_each(?1))",
        "text-each": "code IN (SELECT value FROM json_each(?1))", "any": "n = ANY(?1)"}),
    "null": Family("n price s at flag", {"zero": "0"}, {"plus": "?1 + n", "not": "NOT ?1"}),
}
CASTS = {"number": "INTEGER DOUBLE DECIMAL(30,4)", "time": "DATE TIMESTAMP TIMESTAMPTZ",
         "clock": "TIME", "interval": "INTERVAL", "boolean": "BOOLEAN INTEGER", "uuid": "UUID",
         "list": "JSON", "null": "DATE"}

EXPRESSIONS = {"itself": "?1", "concat": "'v=' || ?1", "length": "length(?1)",
               "json": "json_object('v', ?1)", "typeof": "typeof(?1)", "max": "max(?1) OVER ()",
               "subquery": "(SELECT ?1)"}
# @ is a column.
COLUMN_USES = named("""
eq: SELECT id FROM t WHERE @ = ?1
lt: SELECT id FROM t WHERE @ < ?1
in: SELECT id FROM t WHERE @ IN (?1, NULL)
optional: SELECT id FROM t WHERE @ >= coalesce(?1, @)
coalesce: SELECT id, coalesce(@, ?1) AS v FROM t ORDER BY id
case: SELECT id, CASE WHEN id = 1 THEN ?1 ELSE @ END AS v FROM t ORDER BY id
nullif: SELECT id, nullif(@, ?1) AS v FROM t ORDER BY id
greatest: SELECT id, greatest(@, ?1) AS v FROM t ORDER BY id
union: SELECT @ FROM t WHERE id = 1 UNION ALL SELECT ?1
insert: INSERT INTO t(id, @) VALUES (4, ?1) RETURNING @
insert-rows: INSERT INTO t(id, @) VALUES (4, ?1), (5, NULL) RETURNING @
update: UPDATE t SET @ = coalesce(?1, @) WHERE id = 1 RETURNING @
""")
# $ is a literal, and @ the first three columns in turn.
LITERAL_USES = named("""
coalesce: SELECT coalesce(?1, $) AS v
case: SELECT CASE WHEN id = 1 THEN ?1 ELSE $ END AS v FROM t WHERE id < 3 ORDER BY id
nullif: SELECT nullif(?1, $) AS v
greatest: SELECT greatest(?1, $) AS v
union: SELECT ?1 AS v UNION ALL SELECT $
store-@: INSERT INTO t(id, @) VALUES (4, coalesce(?1, $)) RETURNING @
rows-@: INSERT INTO t(id, @) VALUES (4, ?1), (5, $) RETURNING @
""")


class Value(NamedTuple):
    family: str
    c: Parameter
    python: str
    node: str | None  # None if the package has no such type


def same(family: str, value: None | int | float | str) -> Value:
    return Value(family, value, repr(value), json.dumps(value))


def typed(family: str, type_name: str, text: str, python: str, node: str | None = None) -> Value:
    return Value(family, {"type": type_name, "text": text}, python, node)


VALUES = {
    "integer": same("number", 7), "real": same("number", 9.99),
    "large": Value("number", 2 ** 53 + 1, "2 ** 53 + 1", "2n ** 53n + 1n"),
    "decimal": typed("number", "DECIMAL", "9.99", "Decimal('9.99')"),
    "long-decimal": typed("number", "DECIMAL", "12345678901234567.89",
                          "Decimal('12345678901234567.89')"),
    "integer-text": same("number", "30"), "decimal-text": same("number", "9.99"),
    "long-text": same("number", "12345678901234567.89"),
    "date": typed("time", "DATE", "2024-01-31", "date(2024, 1, 31)"),
    "timestamp": typed("time", "TIMESTAMP", "2024-01-31 10:00:00.5",
                       "datetime(2024, 1, 31, 10, 0, 0, 500000)"),
    "zoned": typed("time", "TIMESTAMPTZ", "2024-01-31 12:00:00+02:00",
                   "datetime(2024, 1, 31, 12, tzinfo=timezone(timedelta(hours=2)))",
                   "new Date('2024-01-31T12:00:00+02:00')"),
    "date-text": same("time", "2024-01-31"), "timestamp-text": same("time", "2024-01-31 10:00:00"),
    "zoned-text": same("time", "2024-01-31T12:00:00+02:00"),
    "clock": typed("clock", "TIME", "10:30:00", "time(10, 30)"),
    "interval": typed("interval", "INTERVAL", "1 day 02:00:00", "timedelta(days=1, hours=2)"),
    "interval-text": same("interval", "3 days"),
    "boolean": typed("boolean", "BOOLEAN", "true", "True", "true"), "one": same("boolean", 1),
    "uuid": typed("uuid", "UUID", UUID, f"UUID('{UUID}')"), "uuid-text": same("uuid", UUID),
    "word": same("text", "tea"), "empty": same("text", ""),
    "blob": Value("blob", {"hex": "0061"}, "b'\\x00a'", "Buffer.from([0, 97])"),
    "list": typed("list", "INTEGER[]", "[7, 30]", "[7, 30]", "[7, 30]"),
    "list-text": same("list", "[7, 30]"), "null": same("null", None),
}


def uses(family_name: str) -> Iterator[tuple[str, str]]:
    family = FAMILIES[family_name]
    columns = family.columns.split()
    casts = {f"cast-{name.partition('(')[0].lower()}": f"CAST(?1 AS {name})"
             for name in ["TEXT", *CASTS.get(family_name, "").split()]}
    for name, expression in (EXPRESSIONS | family.expressions | casts).items():
        yield f"expression/{name}", f"SELECT {expression} AS v FROM t WHERE id = 1"
    for column in columns:
        for name, text in COLUMN_USES.items():
            yield f"{column}/{name}", text.replace("@", column)
    for label, literal in family.literals.items():
        for name, text in LITERAL_USES.items():
            for column in columns[:3 if "@" in name else 1]:
                yield (f"or-{label}/{name.replace('@', column)}",
                       text.replace("@", column).replace("$", literal))


def create_table(kind: str) -> list[str]:
    """The kind is standard, strict or plain."""
    def declared(name: str) -> str:
        if kind != "strict":
            return COLUMNS[name][0]
        return COLUMNS[name][0].replace("DOUBLE", "REAL") or "ANY"

    columns = ", ".join(f"{name} {declared(name)}".strip() for name in COLUMNS)
    rows = [f"({row}, {', '.join(column[row] for column in COLUMNS.values())})" for row in (1, 2)]
    return [f"CREATE TABLE t(id INTEGER PRIMARY KEY, {columns}){' STRICT' * (kind == 'strict')}",
            f"INSERT INTO t VALUES {', '.join(rows)}", "INSERT INTO t(id) VALUES (3)"]


def setup(kind: str) -> list[str]:
    return [STANDARD] * (kind == "standard") + create_table(kind)


def sql_scripts() -> Iterator[Script]:
    for kind in ["standard", "strict", "plain"]:
        script = Script(f"bind/{kind}")
        script.add("setup", setup(kind))
        for name, value in VALUES.items():
            for use, text in uses(value.family):
                script.add(f"{name}/{use}", [Step(text, [value.c])], not text.startswith("SELECT"))
        yield script


def python_scripts() -> Iterator[Script]:
    for kind in ["standard", "strict"]:
        script = Script(f"bind/{kind}", is_one_program=True)
        script.add("setup", [
            "db = connect(':memory:')", *(f"rows({text!r})" for text in setup(kind)), "db.commit()",
            "def trial(sql, v):\n    try:\n        return rows(sql, [v])\n"
            "    finally:\n        db.rollback()"])
        for name, value in VALUES.items():
            for use, text in uses(value.family):
                script.add(f"{name}/{use}", [f"trial({text!r}, {value.python})"])
        yield script


def node_scripts() -> Iterator[Script]:
    for kind in ["standard", "strict"]:
        script = Script(f"bind/{kind}", is_one_program=True)
        script.add("setup", [
            "db = connect(':memory:')", *(f"db.exec({json.dumps(text)})" for text in setup(kind)),
            "trial = (sql, v) => { db.exec('BEGIN'); try { return rows(sql, { v }); } "
            "finally { if (db.inTransaction) db.exec('ROLLBACK'); } }"])
        for name, value in VALUES.items():
            for use, text in uses(value.family) if value.node else ():
                script.add(f"{name}/{use}",
                           [f"trial({json.dumps(text.replace('?1', '@v'))}, {value.node})"])
        yield script
