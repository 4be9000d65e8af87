# SPDX-License-Identifier: Apache-2.0
"""The types, values and expressions of generated programs.

Each column has a kind, which selects its values. There are few values, so that keys collide.
"""

TYPES = {
    "int": ["INTEGER", "INT", "BIGINT", "smallint unsigned"],
    "text": ["TEXT", "VARCHAR(40)", "NVARCHAR(9)"],
    "real": ["REAL", "DOUBLE PRECISION"],
    "money": ["DECIMAL(10,2)", "NUMERIC"],
    "flag": ["BOOLEAN", "bool"],
    "time": ["DATETIME", "TIMESTAMP"],
    "date": ["DATE"],
    "uuid": ["UUID", "char(36)"],
    "json": ["JSON"],
    "any": ["BLOB", ""],
}
STRICT_TYPES = {"int": ["INT", "INTEGER"], "text": ["TEXT"], "real": ["REAL"], "any": ["ANY"]}
KIND_OF_TYPE = {name.upper(): kind for kind, names in TYPES.items() for name in names}

_TEXTS = ["a", "A", "b", "B", "ab", "Ab", "a ", "c", "d", "e", "", "é", "1", "2", "x" * 70]
_CLOCKS = [" 10:00:00", "T10:00:00Z", " 10:00:00.000000", ""]
VALUES = {
    "int": [str(n) for n in range(14)] + ["-1", "100", "'3'", "4.0", "5000000000"],
    "text": [f"'{text}'" for text in _TEXTS] + ["3"],
    "real": ["0.0", "0.5", "1.0", "1.5", "2", "-2.25", "1024.0", "'3.5'"],
    "money": ["0", "1", "2.5", "12.25", "-3.75", "'12.50'", "'7.00'", "100.0"],
    "flag": ["0", "1", "0", "1", "'t'", "'true'"],
    "time": [f"'2024-03-0{day}{clock}'" for day in (1, 2) for clock in _CLOCKS] + ["1709287200"],
    "date": ["'2024-02-28'", "'2024-02-29'", "'2024-03-01'", "'2023-12-31'", "''"],
    "uuid": [f"'{c * 8}-0000-4000-8000-00000000000{n}'" for c in "aA1" for n in (1, 2, 3)],
    "json": ["'{}'", """'{"k":1}'""", """'{"k":2,"s":"a"}'""", "'[1,2]'", "'5'", "'null'"],
    "any": ["1", "2", "'1'", "'a'", "2.0", "1.5", "x'00ff'", "x''"],
}

# sdb stores a value in chunks from THRESHOLD bytes on. A key has at most 64 KiB, so values of
# several chunks go only to columns of the BULK_TYPES, which are never in a key.
THRESHOLD, CHUNK = 4096, 16384
BULK_TYPES = {"bulk text": ["LONGTEXT"], "bulk blob": ["LONGBLOB"]}
KIND_OF_TYPE |= {names[0]: kind for kind, names in BULK_TYPES.items()}
VALUES |= {"bulk text": VALUES["text"], "bulk blob": VALUES["any"]}


def _large_texts(sizes: list[int]) -> list[str]:
    """The patterns have an odd length, so that neighbouring chunks differ."""
    return [f"substr(replace(printf('%.{size // 69 + 1}c', '-'), '-', '{pattern}'), 1, {size})"
            for size in sizes for pattern in ("abc" * 22 + "xyz", "Abcdefghijklmnopqrstuvw" * 3)]


_SHORT = _large_texts([THRESHOLD - 1, THRESHOLD, THRESHOLD + 1])
_LONG = _large_texts([THRESHOLD, CHUNK, CHUNK + 1, 2 * CHUNK + 100])
LARGE_VALUES = {
    "text": _SHORT,
    "any": [f"CAST({text} AS BLOB)" for text in _SHORT] + [f"zeroblob({THRESHOLD})"],
    "bulk text": _LONG,
    "bulk blob": [f"CAST({text} AS BLOB)" for text in _LONG] + [f"zeroblob({CHUNK + 1})"] * 2,
}

# {c} is a column, {v} and {w} are values of its kind, and {e} is an expression over it.
EXPRESSIONS = {
    "int": ["{c} + 1", "{c} - 1", "{c} + {v}", "- {c}", "{c} % 3", "max({c}, {v})"],
    "text": ["lower({c})", "upper({c})", "substr({c} || {v}, 1, 9)", "trim({c})"],
    "real": ["{c} + 0.5", "{c} * 2"],
    "money": ["{c} + {v}", "{c} * 2", "round({c})", "CAST({c} AS DECIMAL(10,2))"],
    "flag": ["NOT {c}"],
    "time": ["datetime({c}, '+1 day')", "date({c})"],
    "date": ["date({c}, '+1 day')", "CAST({c} AS DATE)"],
    "uuid": ["lower({c})"],
    "json": ["json_set({c}, '$.k', 3)", "{c} ->> '$.k'"],
    "any": ["typeof({c})"],
    "bulk text": ["substr({c} || 'x', 2)", "{c} || 'x'", "upper({c})", "{c}"],
    "bulk blob": ["CAST({c} || 'x' AS BLOB)", "length({c})", "{c}"],
}
CONDITIONS = [
    "{c} = {v}", "{c} = {v}", "{c} <> {v}", "{c} > {v}", "{c} <= {v}", "{c} IS NOT NULL",
    "{c} IS NULL", "{c} IN ({v}, {w})", "{c} IS NOT {v}", "{e} = {v}", "{c} BETWEEN {v} AND {w}",
]

CONFLICT_ACTIONS = ["IGNORE", "REPLACE", "IGNORE", "REPLACE", "FAIL", "ABORT", "ROLLBACK"]
REFERENCE_ACTIONS = ["CASCADE"] * 3 + ["SET NULL"] * 2 + ["SET DEFAULT", "RESTRICT", "NO ACTION"]
WORDS = ["red", "green", "blue", "fox", "foxes", "dog", "Dog", "café", "a"]
