# SPDX-License-Identifier: Apache-2.0
"""Storing values, copying between tables, constraints, triggers and schema changes."""
import itertools
import re
from collections.abc import Iterator

from recording import Script
from sql_tables import (COLUMNS, COMMON, LIKELY, OPTIONS, TYPED_COLUMNS, create_table, form, named,
                        with_value)

# Statements are separated by " ; ". @ is a column of t, and % its declared type.
WORKFLOWS = named("""
copy: CREATE TABLE c AS SELECT id, @ FROM t ; SELECT @ FROM c WHERE id < 3 ;
    SELECT name, type FROM pragma_table_info('c')
copy-total: CREATE TABLE c AS SELECT @ FROM t WHERE id < 3 ; INSERT INTO c VALUES ('total') ;
    SELECT @ FROM c
copy-average: CREATE TABLE c AS SELECT @ FROM t WHERE id < 3 ;
    INSERT INTO c SELECT avg(r) / 7 FROM t ; SELECT @ FROM c
copy-seconds: CREATE TABLE c AS SELECT @ FROM t WHERE id < 0 ; INSERT INTO c VALUES (1706695200) ;
    SELECT @ FROM c
copy-aggregate: CREATE TABLE c AS SELECT s, max(@) AS v FROM t GROUP BY s ; SELECT * FROM c
copy-default: CREATE TABLE c AS SELECT coalesce(@, 0) AS v FROM t ; SELECT * FROM c
to-plain: CREATE TABLE c(a, b TEXT, d NUMERIC) ; INSERT INTO c SELECT @, @, @ FROM t WHERE id = 3 ;
    SELECT * FROM c
incremental: CREATE TABLE c(v %) OPTIONS ;
    INSERT INTO c SELECT @ FROM t WHERE @ > (SELECT coalesce(max(v), 0) FROM c) ;
    INSERT INTO c SELECT @ FROM t WHERE @ > (SELECT coalesce(max(v), 0) FROM c)
update: UPDATE t SET @ = (SELECT max(@) FROM t) WHERE id = 1 RETURNING @
update-plus: UPDATE t SET @ = @ + 1 WHERE id = 1 RETURNING @
delete: DELETE FROM t WHERE @ < (SELECT max(@) FROM t) RETURNING id
unique: CREATE TABLE c(v % UNIQUE) OPTIONS ; INSERT INTO c SELECT @ FROM t WHERE id = 3 ;
    INSERT INTO c SELECT @ FROM t WHERE id = 3
upsert: CREATE TABLE c(v % PRIMARY KEY, hits INTEGER) OPTIONS ;
    INSERT INTO c SELECT @, 1 FROM t WHERE id < 3 ;
    INSERT INTO c SELECT @, 1 FROM t WHERE id < 4 ON CONFLICT (v) DO UPDATE SET hits = hits + 1 ;
    SELECT * FROM c
keep-greater: CREATE TABLE c(k INTEGER PRIMARY KEY, v %) OPTIONS ;
    INSERT INTO c SELECT 1, @ FROM t WHERE id < 4
    ON CONFLICT (k) DO UPDATE SET v = max(v, excluded.v) ; SELECT * FROM c
check: CREATE TABLE c(a %, b %, CHECK (a <= b)) OPTIONS ;
    INSERT INTO c SELECT min(@), max(@) FROM t ; INSERT INTO c SELECT max(@), min(@) FROM t
check-zero: CREATE TABLE c(a % CHECK (a > 0)) OPTIONS ; INSERT INTO c SELECT max(@) FROM t
check-empty: CREATE TABLE c(a % CHECK (a <> '')) OPTIONS ; INSERT INTO c SELECT max(@) FROM t
generated: CREATE TABLE c(a %, b TEXT AS ('v' || a), d % AS (coalesce(a, a))) OPTIONS ;
    INSERT INTO c(a) SELECT @ FROM t WHERE id = 3 ; SELECT * FROM c
trigger: CREATE TABLE log(before, after) ;
    CREATE TRIGGER audit AFTER UPDATE ON t WHEN new.@ > old.@
    BEGIN INSERT INTO log VALUES (old.@, new.@); END ;
    UPDATE t SET @ = (SELECT max(@) FROM t) WHERE id < 3 ; SELECT * FROM log
trigger-zero: CREATE TRIGGER guard BEFORE INSERT ON t
    WHEN new.@ < (SELECT coalesce(max(@), 0) FROM t WHERE id < 0)
    BEGIN SELECT RAISE(ABORT, 'out of order'); END ;
    INSERT INTO t(id, @) SELECT 99, @ FROM t WHERE id = 3
view-trigger: CREATE VIEW w AS SELECT id, @ AS v FROM t ; CREATE TABLE log(v) ;
    CREATE TRIGGER erase INSTEAD OF DELETE ON w BEGIN INSERT INTO log VALUES (old.v); END ;
    DELETE FROM w WHERE id = 3 ; SELECT * FROM log
foreign-key: CREATE TABLE p(v % PRIMARY KEY) OPTIONS ;
    CREATE TABLE c(v TEXT REFERENCES p ON DELETE CASCADE) ;
    INSERT INTO p SELECT @ FROM t WHERE id < 3 ; INSERT INTO c SELECT * FROM p ;
    DELETE FROM p WHERE v = (SELECT min(v) FROM p) ; SELECT * FROM c
rename: ALTER TABLE t RENAME COLUMN @ TO other ; SELECT other FROM t WHERE id = 3
add-column: ALTER TABLE t ADD COLUMN other % ; UPDATE t SET other = @ ;
    SELECT count(*) FROM t WHERE other = @
drop-column: ALTER TABLE t DROP COLUMN @ ; SELECT count(*) FROM pragma_table_info('t')
""")

# The table has two spellings of one time.
FRACTIONS = named("""
unique: CREATE UNIQUE INDEX i ON f(at)
primary-key: CREATE TABLE c(at TIMESTAMP PRIMARY KEY) OPTIONS ; INSERT INTO c SELECT at FROM f
ignore: CREATE TABLE c(at TIMESTAMP UNIQUE) OPTIONS ;
    INSERT OR IGNORE INTO c SELECT at FROM f ORDER BY id ; SELECT * FROM c
replace: CREATE TABLE c(at TIMESTAMP PRIMARY KEY, id INTEGER) OPTIONS ;
    REPLACE INTO c SELECT at, id FROM f ORDER BY id ; SELECT * FROM c
values: SELECT at FROM f
indexed-values: CREATE INDEX i ON f(at) ; SELECT at FROM f WHERE at > '2024-01-01'
indexed-equal: CREATE INDEX i ON f(at) ; SELECT id FROM f WHERE at = '2024-01-31 10:00:00'
equal: SELECT id FROM f WHERE at = '2024-01-31 10:00:00.0'
distinct: SELECT count(DISTINCT at) FROM f
order: SELECT id FROM f ORDER BY at, id DESC
nullif: SELECT a.id, b.id FROM f AS a, f AS b WHERE nullif(a.at, b.at) IS NULL
greatest: SELECT greatest(a.at, b.at) = least(a.at, b.at) FROM f AS a, f AS b WHERE a.id < b.id
computed-text: SELECT id FROM f WHERE at = datetime(1706695200, 'unixepoch')
check: CREATE TABLE c(a TIMESTAMP, b TIMESTAMP, CHECK (nullif(a, b) IS NOT NULL)) OPTIONS ;
    INSERT INTO c VALUES ('2024-01-31 10:00:00', '2024-01-31 10:00:00.000')
""")


def stores(kind: str) -> Script:
    script = Script(f"store/{kind}")
    script.add("setup", create_table(kind, "t", 0))
    for column in [*TYPED_COLUMNS, "n", "jnum"]:
        for value, is_bound in itertools.product(LIKELY[column] + COMMON, [False, True]):
            insert = with_value(f"INSERT INTO t(id, {column}) VALUES (1, $)", value, is_bound)
            script.add(f"{column}/{value}/{form(is_bound)}",
                       [insert, f"SELECT {column} FROM t"], True)
    return script


def workflows(kind: str) -> Script:
    script = Script(f"write/{kind}")
    script.add("setup", [
        "PRAGMA foreign_keys = ON", *create_table(kind, "t", 6),
        f"CREATE TABLE f(id INTEGER, at TIMESTAMP) {OPTIONS[kind]}",
        "INSERT INTO f VALUES (1, '2024-01-31 10:00:00'), (2, '2024-01-31 10:00:00.000'), "
        "(3, '2024-01-31 10:00:00.50')"])
    cases = {f"{column}/{name}": text.replace("@", column).replace("%", COLUMNS[column][0])
             for column in [*TYPED_COLUMNS, "n", "s"] for name, text in WORKFLOWS.items()}
    cases |= {f"fraction/{name}": text for name, text in FRACTIONS.items()}
    for name, text in cases.items():
        if "column" not in kind or not re.search("PRIMARY KEY|UNIQUE|INDEX", text):
            script.add(name, text.replace("OPTIONS", OPTIONS[kind]).split(" ; "), True)
    return script


def scripts() -> Iterator[Script]:
    for kind in ["plain", "strict", "typed", "column", "strict-column"]:
        yield from [stores(kind), workflows(kind)]
