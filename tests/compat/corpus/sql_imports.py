# SPDX-License-Identifier: Apache-2.0
"""Imports in several steps, queries of several files, and exports that are imported again."""
import itertools
import json
from collections.abc import Iterator

from recording import Script
from sql_tables import COLUMNS, create_table, named

# The cells of the column v in a CSV file.
CELLS: dict[str, list[str]] = {
    "none": [], "empty": ["", ""], "integers": ["10115", "20095"], "versions": ["1.10", "1.1"],
    "codes": ["01067", "SW1A 1AA"], "long": ["12345678901234567890", "9007199254740993"],
    "dates": ["2024-01-31", ""], "zoned": ["2024-01-31T12:00:00+02:00", "2024-02-01T00:00:00Z"],
    "flags": ["true", "false"],
}
# The same for JSON Lines. Here, ... leaves the member out.
MEMBERS: dict[str, list[object]] = {
    "nulls": [None, ...], "integers": [10115, ...], "reals": [1.5, 2], "strings": ["1.10", "007"],
    "mixed": [7, "7"], "lists": [["a", "b"], []], "numbers": [[1, 2.5], [None]],
    "objects": [{"a": 1}, {"b": "x"}], "wider": [{"a": 1.5, "c": {"d": [1]}}, {}],
    "records": [[{"a": 1}, {"b": 2}], []],
}
# A first file, and those that are appended to its table.
SEQUENCES = """empty.csv integers.csv versions.csv codes.csv; empty.csv dates.csv zoned.csv
    empty.csv flags.csv long.csv; none.csv versions.csv codes.csv
    integers.csv empty.csv versions.csv; codes.csv versions.csv integers.csv
    versions.csv integers.csv long.csv; dates.csv empty.csv zoned.csv; zoned.csv dates.csv
    flags.csv empty.csv; long.csv integers.csv; nulls.jsonl strings.jsonl integers.jsonl
    nulls.jsonl objects.jsonl lists.jsonl; integers.jsonl reals.jsonl; strings.jsonl mixed.jsonl
    mixed.jsonl strings.jsonl; lists.jsonl numbers.jsonl; objects.jsonl wider.jsonl
    records.jsonl lists.jsonl; codes.csv reals.jsonl; integers.parquet codes.parquet
    empty.parquet versions.csv; zoned.parquet zoned.csv; objects.parquet wider.jsonl"""
# # is the table or the file.
READS = ["SELECT id, v FROM # ORDER BY id, v", "SELECT id FROM # WHERE v = '10115'"]
NESTED_READS = named("""
member: SELECT id, v ->> 'a', v ->> '$.c.d[0]', v ->> 0 FROM #
text: SELECT id, v::TEXT, length(v) FROM #
type: SELECT id, json_type(v), json_type(v, '$.b'), json_array_length(v) FROM #
each: SELECT t.id, e.key, e.value FROM # AS t, json_each(t.v) AS e
patch: SELECT id, json_set(v, '$.z', 1) FROM #
like: SELECT id FROM # WHERE v LIKE '%"b"%'
embed: SELECT json_group_array(v ORDER BY id) FROM #
""")
PATTERNS = {"csv": "[ei]*.csv", "jsonl": "[ow]*.jsonl", "parquet": "[ei]*.parquet"}
OPTIONS = {"text": "--types '*:text'", "typed": "--types 'v:DECIMAL(8,2)'", "null": "--null 1.1",
           "column": "--engine column", "skip": "--skip 1 --no-header"}


def files() -> dict[str, str]:
    texts = {}
    for number, (name, cells) in enumerate(CELLS.items()):
        texts[f"{name}.csv"] = "id,v\n" + "".join(
            f"{number * 10 + row},{cell}\n" for row, cell in enumerate(cells))
    for number, (name, members) in enumerate(MEMBERS.items(), 10):
        texts[f"{name}.jsonl"] = "".join(
            json.dumps({"id": number * 10 + row} | ({} if member is ... else {"v": member})) + "\n"
            for row, member in enumerate(members))
    return texts


def new_script(name: str, dialect: str) -> Script:
    script = Script(f"{name}/{dialect}", files=files())
    script.add("setup", [f"PRAGMA dialect = {dialect}", *(
        f"COPY (SELECT * FROM '{source}') TO '{source.partition('.')[0]}.parquet'"
        for source in ["integers.csv", "codes.csv", "empty.csv", "zoned.csv", "objects.jsonl"])])
    return script


def reads(source: str) -> list[str]:
    return [text.replace("#", source) for text in READS]


def sequences() -> list[list[str]]:
    return [text.split() for text in SEQUENCES.replace("\n", ";").split(";")]


def commands(dialect: str) -> Script:
    script = new_script("import", dialect)
    for number, names in enumerate(sequences()):
        script.add("+".join(names), [
            *(f"sdb import corpus.sdb {name} --table t{number}" for name in names),
            *reads(f"t{number}")])
    for name, option in OPTIONS.items():
        script.add(f"option/{name}", [
            f"sdb import corpus.sdb versions.csv --table {name}s {option}",
            f"SELECT * FROM {name}s"])
    script.add("shell", ["sdb corpus.sdb '.import empty.csv s' '.import versions.csv s' "
                         "'.import objects.jsonl o' 'SELECT * FROM s' 'SELECT * FROM o'"])
    return script


def statements(dialect: str) -> Script:
    script = new_script("load", dialect)
    for first, *others in sequences():
        name, create = "+".join([first, *others]), f"CREATE TABLE t AS SELECT * FROM '{first}'"
        script.add(f"copy/{name}", [create, *(f"COPY t FROM '{file}'" for file in others),
                                    *reads("t")], True)
        script.add(f"insert/{name}", [
            create, *(f"INSERT INTO t SELECT * FROM '{file}'" for file in others), *reads("t")],
            True)
    for name, (use, text) in itertools.product(list(MEMBERS)[5:], NESTED_READS.items()):
        script.add(f"query/{name}/{use}", [text.replace("#", f"'{name}.jsonl'")])
    for name, pattern in PATTERNS.items():
        script.add(f"several/{name}", reads(f"'{pattern}'"))
    return script


def round_trips(dialect: str) -> Script:
    script = Script(f"export/{dialect}")
    columns = list(COLUMNS)[:13]
    script.add("setup", [f"PRAGMA dialect = {dialect}",
                         *create_table("plain" if dialect == "standard" else "strict", "t", 3,
                                       columns)])
    for suffix in ["csv", "jsonl", "parquet", "xlsx"]:
        script.add(suffix, [
            f"sdb export corpus.sdb t.{suffix} --table t",
            f"sdb import corpus.sdb t.{suffix} --table {suffix}_copy",
            *(f"SELECT id, {column} FROM {suffix}_copy" for column in columns)])
    return script


def events(dialect: str) -> Script:
    """Objects with 2 of 191 keys. The bytes that the last query reads show the table's size."""
    lines = (json.dumps({"id": n, "props": {"page": f"p{n % 9}", f"property_{n % 190:03}": n}})
             for n in range(1500))
    script = Script(f"events/{dialect}", files={"events.jsonl": "\n".join(lines) + "\n"})
    script.add("import", [
        f"PRAGMA dialect = {dialect}", "sdb import corpus.sdb events.jsonl --table events",
        "SELECT count(*) FROM events WHERE props ->> 'page' = 'p1'",
        "SELECT props FROM events WHERE id = 7"])
    return script


def scripts() -> Iterator[Script]:
    for dialect in ["sqlite", "standard"]:
        yield from [commands(dialect), statements(dialect), round_trips(dialect), events(dialect)]
