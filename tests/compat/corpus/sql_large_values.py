# SPDX-License-Identifier: Apache-2.0
"""Large texts and blobs: their contents, and the bytes that a statement reads with a cold cache."""
from collections.abc import Iterator

from recording import REOPEN, Script
from sql_tables import named

TABLES = {"rowid": "", "clustered": "WITHOUT ROWID", "lsm": "ENGINE = LSM"}
# The first rows are just below and above the sizes at which the storage of a value changes.
ROWS = ("INSERT INTO t SELECT value, 'v' || value, value % 3, "
        "CAST(printf('%.*c', size, char(96 + value)) || value AS BLOB), "
        "printf('%.*c', size / 10, 'é') || 'end', value * 10 FROM (SELECT value, CASE value "
        "WHEN 1 THEN 4094 WHEN 2 THEN 4095 WHEN 3 THEN 16384 ELSE 400000 END AS size "
        "FROM generate_series(1, 12))")
READS = named("""
names: SELECT id, name FROM t
count: SELECT count(*), sum(kind) FROM t
length: SELECT name, length(data) FROM t
typeof: SELECT typeof(data), count(data) FROM t WHERE data IS NOT NULL GROUP BY 1
last-column: SELECT sum(after) FROM t
one: SELECT md5(data), md5(body) FROM t WHERE id = 7
one-name: SELECT name FROM t WHERE id = 7
filtered: SELECT md5(data) FROM t WHERE name = 'v7'
indexed: SELECT name FROM t WHERE kind = 1
sorted: SELECT name FROM t ORDER BY name DESC LIMIT 3
page: SELECT id, md5(data) FROM t ORDER BY id LIMIT 1 OFFSET 9
join: SELECT a.name, b.name FROM t a JOIN t b ON b.id = a.kind
slice: SELECT hex(substr(data, 399999)), substr(body, -4) FROM t WHERE id = 5
search: SELECT id, length(body) FROM t WHERE body LIKE '%éend'
all: SELECT id, md5(data) FROM t
""")
# Each write has a row of its own, whose id is @.
WRITES = named("""
grow: UPDATE t SET data = zeroblob(50000) WHERE id = @
index: CREATE INDEX t_name ON t(name)
add-column: ALTER TABLE t ADD COLUMN extra DEFAULT 1
rename: UPDATE t SET name = 'other' WHERE id = @
append: UPDATE t SET body = body || 'more' WHERE id = @
shrink: UPDATE t SET data = x'01' WHERE id = @
move: UPDATE t SET id = 100 + @ WHERE id = @
copy: INSERT INTO t SELECT 100 + @, name, kind, data, body, after, extra FROM t WHERE id = @
replace: REPLACE INTO t(id, data) VALUES (@, zeroblob(5000))
delete: DELETE FROM t WHERE after = @0
drop-column: ALTER TABLE t DROP COLUMN after
""")
ROW = "SELECT id, name, md5(data), md5(body) FROM t WHERE id IN (@, 100 + @)"


def large_values(kind: str, is_stored: bool) -> Script:
    setup = ["CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT, kind INTEGER, data BLOB, "
             f"body TEXT, after INTEGER) {TABLES[kind]}", ROWS, "CREATE INDEX t_kind ON t(kind)"]
    script = Script(f"large/{'stored' if is_stored else 'new'}/{kind}", stored=setup * is_stored)
    script.add("setup", setup * (not is_stored))
    for name, query in READS.items():
        script.add(name, [REOPEN, query])
    for row, (name, write) in enumerate(WRITES.items(), 1):
        script.add(name, [text.replace("@", str(row)) for text in [REOPEN, write, REOPEN, ROW]])
    script.add("check", ["PRAGMA integrity_check"])
    return script


def scripts() -> Iterator[Script]:
    for kind in TABLES:
        yield from [large_values(kind, False), large_values(kind, True)]
