# SPDX-License-Identifier: Apache-2.0
"""queries.py SDB VARIANT: runs queries.txt, whose expected rows were recorded from DuckDB 1.5.

queries.py DUCKDB record: rewrites those rows. Order counts if a query ends with ORDER BY.
"""
import pathlib
import re
import subprocess
import sys

CASES = pathlib.Path(__file__).with_name("queries.txt")
SCHEMA = """
CREATE TABLE s(id INTEGER, k TEXT, t INTEGER, v INTEGER){0};
CREATE TABLE p(k TEXT, t INTEGER, price INTEGER){0};
INSERT INTO s VALUES (1, 'a', 1, 5), (2, 'a', 4, NULL), (3, 'a', 9, 7), (4, 'b', 3, 5),
    (5, 'b', NULL, 2), (6, NULL, 5, 1), (7, 'c', 6, 9);
INSERT INTO p VALUES ('a', 2, 10), ('a', 4, 20), ('a', 7, 30), ('b', 1, 40), ('b', 8, 50),
    ('b', NULL, 60), (NULL, 3, 70);
"""


def run(program, setup, statements):
    script = ".mode list\n.headers off\n.nullvalue -\n" + setup + "\n"
    script += "".join(f"{text};\nSELECT '#';\n" for text in statements)
    done = subprocess.run([program, ":memory:"], input=script, text=True, capture_output=True)
    assert done.returncode == 0, (done.returncode, done.stdout[-200:], done.stderr)
    text = done.stdout.replace("true", "1").replace("false", "0")
    results = [part.splitlines() for part in text.split("#\n")[:-1]]
    assert len(results) == len(statements)
    return results


def shown(query, rows):
    return "    = " + " ".join(rows if re.search(r"ORDER BY [^)]*$", query) else sorted(rows))


def through_trigger(number, query, expected):
    columns = ", ".join(f"c{i}" for i in range(expected.split()[-1].count("|") + 1))
    return (f"CREATE TABLE o{number}({columns}); CREATE TABLE e{number}(x); "
            f"CREATE TRIGGER g{number} AFTER INSERT ON e{number} BEGIN "
            f"INSERT INTO o{number} {query}; END; "
            f"INSERT INTO e{number} VALUES (1); SELECT * FROM o{number}")


def main(program, variant):
    lines = CASES.read_text(encoding="utf-8").splitlines()
    statements = queries = [line for line in lines if not line.startswith(" ")]
    expected = [line for line in lines if line.startswith(" ")]
    setup = SCHEMA.format(" ENGINE = COLUMN" if variant == "columns" else "")
    if variant == "indexes":
        setup += "CREATE INDEX i ON p(k, t); CREATE INDEX j ON p(t); CREATE INDEX l ON s(k);"
    elif variant == "ctes":
        statements = [f"WITH q AS NOT MATERIALIZED ({query}) "
                      "SELECT * FROM q WHERE EXISTS (SELECT 1 FROM q)" for query in queries]
    elif variant == "renamed_views":
        setup += "".join(f"CREATE VIEW v{i} AS {query};\n" for i, query in enumerate(queries))
        setup += ("ALTER TABLE s RENAME TO s2; ALTER TABLE p RENAME TO p2;"
                  "ALTER TABLE s2 RENAME v TO amount; ALTER TABLE p2 RENAME price TO cost;")
        statements = [f"SELECT * FROM v{i}" for i in range(len(queries))]
    elif variant == "triggers":
        statements = [through_trigger(i, *case) for i, case in enumerate(zip(queries, expected))]
        # A column without a type stores a DECIMAL as a number.
        expected = [rows.replace("|25.00", "|25.0") for rows in expected]
    got = [shown(*case).rstrip() for case in zip(queries, run(program, setup, statements))]
    if variant == "record":
        CASES.write_text("".join(f"{q}\n{rows}\n" for q, rows in zip(queries, got)), "utf-8")
        return
    assert len(expected) == len(got)
    wrong = ["\n".join(case) for case in zip(queries, expected, got) if case[1] != case[2]]
    sys.exit("\n".join(wrong) or 0)


main(*sys.argv[1:])
