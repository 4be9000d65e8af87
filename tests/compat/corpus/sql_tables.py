# SPDX-License-Identifier: Apache-2.0
"""The kinds of table, their columns, and the values that the SQL generators combine."""
from recording import Parameter, Step

SEED = 20240131
STANDARD = "PRAGMA dialect = standard"
UUID = "00000000-0000-4000-8000-000000000003"

# name: type, and the value in row i. Each family of values is also in columns of other types.
DAY, AT = "date('2024-01-28', i || ' days')", "datetime('2024-01-28 10:00:00', i || ' days')"
UID = "printf('00000000-0000-4000-8000-%012d', i)"
COLUMNS = {
    "n": ("INTEGER", "i * 2 - 3"),
    "r": ("REAL", "i * 1.25"),
    "s": ("TEXT", "printf('item %d', i % 5)"),
    "day": ("DATE", DAY),
    "at": ("TIMESTAMP", AT),
    "tz": ("TIMESTAMPTZ", AT),
    "clock": ("TIME", "time('09:00:00', (i * 20) || ' minutes')"),
    "span": ("INTERVAL", "i || ' days'"),
    "price": ("DECIMAL(8, 2)", "i * 1.25"),
    "flag": ("BOOLEAN", "i % 2"),
    "uid": ("UUID", UID),
    "doc": ("JSON", f"json_object('n', i, 'day', {DAY})"),
    "jnum": ("JSON", "CAST(i AS TEXT)"),
    "day_text": ("TEXT", DAY),
    "at_text": ("TEXT", AT),
    "uid_text": ("TEXT", UID),
    "num_text": ("TEXT", "printf('%.2f', i * 1.25)"),
    "epoch": ("INTEGER", f"unixepoch({AT})"),
    "day_any": ("", DAY),
    "at_any": ("", AT),
    "uid_any": ("", UID),
    "num_any": ("", "i"),
}
TYPED_COLUMNS = ["day", "at", "tz", "clock", "span", "price", "flag", "uid"]
# Columns whose values can be equal.
FAMILIES = [["day", "day_text", "day_any"], ["at", "tz", "at_text", "at_any"],
            ["uid", "uid_text", "uid_any"], ["price", "r", "num_text"],
            ["n", "jnum", "num_any", "flag"]]

OPTIONS = {"plain": "", "strict": "STRICT", "typed": "TYPED", "column": "ENGINE = COLUMN",
           "strict-column": "STRICT, ENGINE = COLUMN", "lsm": "STRICT, ENGINE = LSM",
           "clustered": "STRICT, WITHOUT ROWID"}
DERIVED = {"copy": "TABLE", "view": "VIEW"}
KINDS = ["plain", "strict", "typed", "column", "strict-column", "copy", "view"]


def column_type(kind: str, column: str) -> str:
    declared = COLUMNS[column][0]
    if not declared and "STRICT" in OPTIONS[kind]:
        return "ANY"
    return "TEXT" if not declared and "COLUMN" in OPTIONS[kind] else declared


def create_table(kind: str, name: str, rows: int, columns: list[str] | None = None) -> list[str]:
    """Creates and fills a table. Its last row has only an id."""
    if kind in DERIVED:
        return [*create_table("strict", f"{name}_source", rows, columns),
                f"CREATE {DERIVED[kind]} {name} AS SELECT * FROM {name}_source"]
    columns = columns or list(COLUMNS)
    key = "" if "COLUMN" in OPTIONS[kind] else " PRIMARY KEY"
    declared = ", ".join(f"{column} {column_type(kind, column)}".strip() for column in columns)
    values = ", ".join(COLUMNS[column][1] for column in columns)
    statements = [f"CREATE TABLE {name}(id INTEGER{key}, {declared}) {OPTIONS[kind]}".strip()]
    if rows:
        statements += [f"INSERT INTO {name} SELECT i, {values} "
                       f"FROM (SELECT value AS i FROM generate_series(1, {rows - 1}))",
                       f"INSERT INTO {name}(id) VALUES ({rows})"]
    return statements


# Values that are written as literals and bound as parameters. Most are those of row 3.
VALUES: dict[str, Parameter] = {
    "date": "2024-01-31", "timestamp": "2024-01-31 10:00:00", "minutes": "2024-01-31 10:00",
    "millis": "2024-01-31 10:00:00.000", "iso": "2024-01-31T10:00:00Z",
    "offset": "2024-01-31 12:00:00+02:00", "month": "2024-02", "slashes": "2024/1/31",
    "german": "31.01.2024", "time": "10:00:00", "interval": "3 days", "uuid": UUID,
    "uuid-bytes": {"hex": UUID.replace("-", "")}, "word": "unknown", "empty": "",
    "digits": "3.75", "true-text": "true", "zero": 0, "three": 3, "year": 2024,
    "seconds": 1706695200, "real": 3.75, "null": None,
}
COMMON = ["word", "empty", "zero", "null"]
TIMES = ["date", "timestamp", "minutes", "millis", "iso", "offset", "month", "slashes", "german",
         "year", "seconds"]
NUMBERS = ["digits", "three", "real"]
# The values that programs use with each column.
LIKELY = {"day": TIMES, "at": TIMES, "tz": TIMES, "clock": ["time", "three"],
          "span": ["interval", "three"], "price": NUMBERS, "flag": ["true-text", "three"],
          "uid": ["uuid", "uuid-bytes"], "jnum": NUMBERS, "n": NUMBERS, "r": NUMBERS,
          "at_text": ["timestamp", "date"], "at_any": ["timestamp", "seconds"]}


def literal(value: Parameter) -> str:
    if isinstance(value, dict):
        return f"x'{value['hex']}'"
    return "NULL" if value is None else repr(value)


def with_value(template: str, value: str, is_bound: bool) -> Step:
    """Puts VALUES[value] in the place of each $ in the template."""
    if is_bound:
        return Step(template.replace("$", "?1"), [VALUES[value]])
    return Step(template.replace("$", literal(VALUES[value])))


def form(is_bound: bool) -> str:
    return "bound" if is_bound else "literal"


def named(text: str) -> dict[str, str]:
    """Reads entries of the form `name: text`. An indented line continues the entry above."""
    entries: dict[str, str] = {}
    name = ""
    for line in text.strip("\n").split("\n"):
        if line.startswith(" "):
            entries[name] += " " + line.strip()
        else:
            name, _, body = line.partition(": ")
            assert name not in entries and body, line
            entries[name] = body
    return entries
