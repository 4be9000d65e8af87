# SPDX-License-Identifier: Apache-2.0
"""Reading and writing CSV, JSON and Parquet files from SQL."""
import itertools
from collections.abc import Iterator

from recording import Script
from sql_tables import COLUMNS, create_table, named

FILES = {
    "plain.csv": "id,v\n1,tea\n2,\"a, b\"\n3,\n",
    "integers.csv": "id,v\n1,10\n2,-3\n3,\n",
    "reals.csv": "id,v\n1,1.5\n2,2\n3,1e3\n",
    "zeros.csv": "id,v\n1,01067\n2,04109\n",
    "dates.csv": "id,v\n1,2024-01-31\n2,2024-02-01\n3,\n",
    "times.csv": "id,v\n1,2024-01-31 10:00:00\n2,2024-02-01T11:30:00.250\n",
    "instants.csv": "id,v\n1,2024-01-31T10:00:00Z\n2,2024-02-01T11:30:00+02:00\n",
    "booleans.csv": "id,v\n1,true\n2,false\n",
    "german.csv": "id;v\n1;31.01.2024\n2;01.02.2024\n",
    "amounts.csv": "id;v\n1;1.234,50\n2;8,00\n",
    "mixed.csv": "id,v\n1,2024-01-31\n2,unknown\n",
    "tabs.tsv": "id\tv\n1\tx y\n2\t7\n",
    "numbers.jsonl": '{"id":1,"v":8}\n{"id":2,"v":1.5}\n{"id":3}\n',
    "lists.jsonl": '{"id":1,"v":[1,2]}\n{"id":2,"v":[]}\n',
    "objects.jsonl": '{"id":1,"v":{"a":1}}\n{"id":2,"v":{"a":2,"b":"x"}}\n',
    "mixed.json": '[{"id":1,"v":"2024-01-31"},{"id":2,"v":5},{"id":3,"v":null}]\n',
}

# @ is a file.
READS = named("""
all: SELECT * FROM '@'
extremes: SELECT min(v), max(v), count(v) FROM '@'
text: SELECT 'v=' || v, length(v), typeof(v) FROM '@'
after-date: SELECT id FROM '@' WHERE v > '2024-01-31'
after-zero: SELECT id FROM '@' WHERE v > 0
not-empty: SELECT id FROM '@' WHERE v <> ''
default: SELECT coalesce(v, 0) FROM '@'
copy: CREATE TABLE c AS SELECT * FROM '@' ; SELECT * FROM c
append: CREATE TABLE c(id INTEGER, v) ; INSERT INTO c SELECT * FROM '@' ; SELECT * FROM c
load: CREATE TABLE c(id INTEGER, v TEXT) STRICT ; COPY c FROM '@' ; SELECT * FROM c
incremental: CREATE TABLE c AS SELECT * FROM '@' WHERE 0 ;
    INSERT INTO c SELECT * FROM '@' WHERE v > (SELECT coalesce(max(v), 0) FROM c)
""")

RESULTS = named("""
null: SELECT NULL AS v
no-rows: SELECT n + 1 AS v FROM t WHERE 0
sum-or-zero: SELECT coalesce(sum(r), 0) AS v FROM t WHERE id < 0
integer-or-real: SELECT iif(id = 1, n, r) AS v FROM t WHERE id = 1
blob: SELECT x'6162' AS v
vector: SELECT v FROM embedding
""")
PARTS = {"integer": "100", "real": "2.5", "decimal": "1.25::DECIMAL(5, 2)", "text": "'word'",
         "date": "DATE '2024-01-31'", "timestamp": "TIMESTAMP '2024-01-31 10:00'"}


def reads() -> Script:
    script = Script("read-file", files=FILES)
    for file, (name, text) in itertools.product(FILES, READS.items()):
        script.add(f"{file}/{name}", text.replace("@", file).split(" ; "), " ; " in text)
    return script


def round_trips(kind: str) -> Script:
    script = Script(f"write-file/{kind}")
    script.add("setup", [*create_table(kind, "t", 4), "CREATE TABLE embedding(v VECTOR(1))",
                         "INSERT INTO embedding VALUES (x'61626364')"])
    queries = {column: f"SELECT id, {column} AS v FROM t" for column in list(COLUMNS)[:13]}
    for (name, query), suffix in itertools.product((queries | RESULTS).items(),
                                                   ["csv", "jsonl", "parquet"]):
        script.add(f"{name}/{suffix}", [f"COPY ({query}) TO '{name}.{suffix}'",
                                        f"SELECT * FROM '{name}.{suffix}'"])
    return script


def mixed_parquet() -> Script:
    script = Script("mixed-parquet")
    for first, second in itertools.combinations(PARTS, 2):
        stem = f"{first}-{second}"
        script.add(stem, [f"COPY (SELECT {PARTS[first]} AS v) TO '{stem}-1.parquet'",
                          f"COPY (SELECT {PARTS[second]} AS v) TO '{stem}-2.parquet'",
                          f"SELECT v FROM read_parquet('{stem}-*.parquet')"])
    return script


def scripts() -> Iterator[Script]:
    yield from [reads(), mixed_parquet(), *map(round_trips, ["plain", "strict"])]
