# SPDX-License-Identifier: Apache-2.0
"""The scripts of the other generators in the standard dialect, on new tables and on older ones."""
from collections.abc import Iterator

import sql_expressions
import sql_files
import sql_indexes
import sql_language
import sql_reports
import sql_writes
from recording import Script, Step
from sql_tables import OPTIONS, STANDARD, named

# The table `old` is from SQLite's dialect, and `new` is a standard one. @ is a type, and $ a value.
ALTERATIONS = named("""
add: ALTER TABLE # ADD COLUMN v @ ; UPDATE # SET v = $ WHERE id = 1 ; SELECT id, v FROM # ;
    SELECT id FROM # WHERE v = $
add-default: ALTER TABLE # ADD COLUMN v @ DEFAULT $ ; INSERT INTO #(id) VALUES (3) ;
    SELECT id, v FROM #
add-other: ALTER TABLE # ADD COLUMN v @ ; UPDATE # SET v = 'n/a' WHERE id = 1 ; SELECT id, v FROM #
retype: UPDATE # SET s = $ ; ALTER TABLE # ALTER COLUMN s TYPE @ ; SELECT id, s FROM #
copy: CREATE TABLE c AS SELECT id, CAST($ AS @) AS v FROM # ; INSERT INTO c VALUES (3, $) ;
    SELECT * FROM c ; SELECT name, type FROM pragma_table_info('c')
""")
TYPES = {"integer": ("INTEGER", "'7'"), "double": ("DOUBLE", "'2.5'"), "text": ("TEXT", "'007'"),
         "decimal": ("DECIMAL(8, 2)", "'9.995'"), "boolean": ("BOOLEAN", "'true'"),
         "date": ("DATE", "'2024-01-31'"), "timestamp": ("TIMESTAMP", "'2024-01-31T10:00:00'"),
         "zoned": ("TIMESTAMPTZ", "'2024-01-31 12:00:00+02:00'"), "json": ("JSON", "'[1, 2]'"),
         "list": ("INTEGER[]", "'[1, 2]'"), "vector": ("VECTOR(2)", "'[1, 2]'")}

DEFINITIONS = named("""
serial: CREATE TABLE c(id SERIAL PRIMARY KEY, a TEXT) ; INSERT INTO c(a) VALUES ('x'), ('y') ;
    DELETE FROM c WHERE id = 2 ; INSERT INTO c(a) VALUES ('z') RETURNING id
identity: CREATE TABLE c(id INT GENERATED ALWAYS AS IDENTITY (START WITH 5), a TEXT) ;
    INSERT INTO c(a) VALUES ('x') RETURNING id ; INSERT INTO c VALUES (1, 'y')
range: CREATE TABLE c(a SMALLINT) ; INSERT INTO c VALUES (40000)
unknown-type: CREATE TABLE c(a MONEYS)
foreign-key: CREATE TABLE c(p INTEGER REFERENCES new(id)) ; INSERT INTO c VALUES (9) ;
    INSERT INTO c VALUES (1) ; DELETE FROM new ; DROP TABLE new
duration: CREATE TABLE c(a TIMESTAMP, b TIMESTAMP CHECK (b - a < INTERVAL 1 HOUR)) ;
    INSERT INTO c VALUES ('2024-01-31 10:00', '2024-01-31 10:30') ;
    INSERT INTO c VALUES ('2024-01-31 10:00', '2024-01-31 12:00')
struct: CREATE TABLE c(p STRUCT(a INTEGER, b TEXT[])) ;
    INSERT INTO c VALUES ({'a': 1, 'b': ['x']}), ('{"a": 2}') ; SELECT p, p.a, p.b[1] FROM c
merge: MERGE INTO new USING (SELECT id + 1 AS id FROM old) AS o ON new.id = o.id
    WHEN MATCHED THEN UPDATE SET s = 'met' WHEN NOT MATCHED THEN INSERT (id) VALUES (o.id) ;
    SELECT * FROM new
truncate: TRUNCATE new ; SELECT count(*) FROM new
cte-named-as-table: WITH RECURSIVE new(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM new
    WHERE id < 4) SELECT id FROM new
implicit-recursion: WITH r(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM r WHERE id < 4)
    SELECT id FROM r
json-each: SELECT id FROM new WHERE s IN (SELECT value FROM json_each('[10, "b"]'))
other-dialect: /* sdb:sqlite */ SELECT id / 2, CAST('2024-01-31' AS DATE) FROM new
schema: SELECT name, sql FROM sqlite_schema
""")


def in_dialect(script: Script, prefix: str, is_setup_older: bool = False) -> Script:
    """With `is_setup_older`, the script's first case stays in SQLite's dialect."""
    result = Script(f"{prefix}/{script.name}", files=script.files)
    setup = [case for case in script.cases[:1] if case.name.endswith("/setup")]
    before = [step for case in setup for step in case.steps]
    result.add("setup", [*before, STANDARD] if is_setup_older else [STANDARD, *before])
    for case in script.cases[len(setup):]:
        result.add(case.name.removeprefix(f"{script.name}/"), case.steps, case.rolls_back)
    return result


def definitions(kind: str) -> Script:
    script = Script(f"standard/definition/{kind}")
    script.add("setup", [
        f"CREATE TABLE old(id INTEGER PRIMARY KEY, s TEXT) {OPTIONS[kind]}",
        "INSERT INTO old VALUES (1, '10'), (2, 'b')", STANDARD,
        "CREATE TABLE new(id INTEGER PRIMARY KEY, s TEXT)", "INSERT INTO new SELECT * FROM old"])
    for table in ["old", "new"] if kind == "plain" else ["old"]:
        for label, (declared, value) in TYPES.items():
            for name, text in ALTERATIONS.items():
                text = text.replace("#", table).replace("@", declared).replace("$", value)
                script.add(f"{table}/{label}/{name}", map(Step, text.split(" ; ")), True)
    for name, text in DEFINITIONS.items() if kind == "plain" else ():
        script.add(name, text.split(" ; "), True)
    return script


def scripts() -> Iterator[Script]:
    for script in [sql_expressions.functions("plain"), sql_expressions.column_pairs("plain"),
                   sql_writes.stores("plain"), sql_writes.workflows("plain"),
                   sql_indexes.lookups("plain"), sql_indexes.expression_indexes("plain"),
                   sql_reports.reports("plain"), sql_reports.reports("column"), sql_files.reads(),
                   sql_files.round_trips("plain"), sql_language.syntax()]:
        yield in_dialect(script, "standard")
    for script in [sql_expressions.functions("plain"), sql_writes.workflows("plain"),
                   sql_reports.reports("strict")]:
        yield in_dialect(script, "older", is_setup_older=True)
    yield from map(definitions, ["plain", "strict"])
