# SPDX-License-Identifier: Apache-2.0
"""One small data set, and every way to make a table or another source of it."""
import csv
import json
import sqlite3
from collections import namedtuple

Row = namedtuple("Row", "id time site body hits price lon lat shape embedding attrs parent")

# `hits` is a counter of each site, and north's is reset. Row 7 has nothing but its key.
ROWS = [Row(*values[:8], None if values[6] is None else f"POINT({values[6]} {values[7]})",
            *values[8:]) for values in [
    (1, "2024-05-01 01:10:00", "north", "green tea leaves", 100, 9.5, 2.25, 48.75,
     [1.0, 0.0, 0.0], {"stars": 5, "kind": "tea"}, None),
    (2, "2024-05-01 01:40:00", "north", "black tea with milk", 130, 10.25, 2.5, 48.5,
     [0.75, 0.5, 0.0], {"stars": 3, "kind": "tea"}, 1),
    (3, "2024-05-01 04:10:00", "north", "walking by the river", 20, 100.0, -0.25, 51.5,
     [0.0, 1.0, 0.25], {"stars": 10, "kind": "trip"}, 1),
    (4, "2024-05-01 02:20:00", "south", "a walk for tea", 5000, 0.75, 12.5, 41.75,
     [0.0, 0.25, 1.0], {"stars": 4, "kind": "trip"}, 2),
    (5, "2024-05-01 02:50:00", "south", "cold coffee", 5060, 20.0, 2.375, 48.875,
     [0.5, 0.5, 0.5], {"stars": 1, "kind": "coffee"}, 4),
    (6, "2024-05-01 03:20:00", "south", "it's \"hot\", café", 5090, 3.5, 151.25, -33.75,
     [-1.0, 0.0, 0.25], {"stars": 2, "kind": "coffee"}, 4),
    (7, "2024-05-01 03:50:00", "south", None, None, None, None, None, None, None, None)]]

NAMES = ", ".join(Row._fields)
COLUMNS = ("id INTEGER, time TIMESTAMP, site TEXT, body TEXT, hits INTEGER, price DECIMAL(6, 2), "
           "lon REAL, lat REAL, shape TEXT, embedding TEXT, attrs TEXT, parent INTEGER")
SERIES_COLUMNS = (COLUMNS.replace("TEXT", "STRING").replace("site STRING", "site TEXT")
                  .replace("DECIMAL(6, 2)", "DOUBLE"))
NESTED = NAMES.replace("embedding", "embedding::DOUBLE[] AS embedding")

# `kind` is that of a table, or file or query. `text` is what stands in FROM.
Source = namedtuple("Source", "name kind text")
TABLE_KINDS = ("row", "column", "series")


def flat(row):
    return [json.dumps(v) if isinstance(v, (list, dict)) else v for v in row]


def literal(value):
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    return "NULL" if value is None else repr(value)


def write_text_files():
    with open("data.csv", "w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows([Row._fields, *map(flat, ROWS)])
    with open("data.jsonl", "w", encoding="utf-8") as file:
        file.writelines(json.dumps(row._asdict()) + "\n" for row in ROWS)
    db = sqlite3.connect("data.sqlite")
    with db:
        db.execute(f"CREATE TABLE from_sqlite({COLUMNS})")
        db.executemany(f"INSERT INTO from_sqlite VALUES ({', '.join('?' * len(Row._fields))})",
                       map(flat, ROWS))
    db.close()


def make_sources(run, sdb, insert_frame, dialect):
    """Fills t.sdb, and returns its sources. `run` takes a command and its standard input."""
    values = ", ".join("(" + ", ".join(map(literal, flat(row))) + ")" for row in ROWS)
    write_text_files()
    run([sdb, "seed.sdb"], f"""PRAGMA dialect = standard;
        CREATE TABLE seed({COLUMNS}); INSERT INTO seed VALUES {values};
        CREATE VIEW nested AS SELECT {NESTED} FROM seed;
        COPY (SELECT * FROM nested) TO 'data.parquet'; COPY seed TO 'data.xlsx';""")
    run([sdb, "import", "t.sdb", "data.sqlite"])
    defined = [("plain", "row", f"/* sdb:sqlite */ CREATE TABLE plain({COLUMNS})"),
               ("checked", "row", f"/* sdb:sqlite */ CREATE TABLE checked({COLUMNS}) STRICT"),
               ("standard", "row", f"/* sdb:standard */ CREATE TABLE standard({COLUMNS})"),
               ("columnar", "column", f"CREATE TABLE columnar({COLUMNS}) ENGINE = COLUMN"),
               ("series", "series", f"CREATE TABLE series({SERIES_COLUMNS}) ENGINE = SERIES")]
    run([sdb, "t.sdb"], f"PRAGMA dialect = {dialect}; BEGIN;" + "".join(
        f"{create}; INSERT INTO {name} VALUES {values};" for name, _, create in defined) + f"""
        CREATE TABLE copied AS SELECT * FROM standard;
        CREATE TABLE copied_file AS SELECT * FROM 'data.parquet';
        CREATE TABLE sites(site TEXT PRIMARY KEY); INSERT INTO sites VALUES ('north'), ('south');
        CREATE VIEW viewed AS SELECT {NAMES} FROM columnar; COMMIT;""")
    run([insert_frame, "seed.sdb", "SELECT * FROM nested", "t.sdb", "from_frame"])
    tables = [(name, kind) for name, kind, _ in defined]
    tables += [(name, "row") for name in ("copied", "copied_file", "from_sqlite", "from_frame")]
    others = [Source("view", "query", "viewed")]
    for extension in ("csv", "jsonl", "parquet", "xlsx"):
        run([sdb, "import", "t.sdb", f"data.{extension}", "--table", f"from_{extension}"])
        tables.append((f"from_{extension}", "row"))
        others.append(Source(f"{extension}_file", "file", f"'data.{extension}'"))
    run([sdb, "import", "t.sdb", "data.csv", "--table", "csv_columns", "--engine", "column"])
    tables.append(("csv_columns", "column"))
    others += [Source(f"{name}_join", "query", f"{name} JOIN sites USING (site)")
               for name in ("standard", "columnar", "series")]
    return others + [Source(name, kind, name) for name, kind in tables]
