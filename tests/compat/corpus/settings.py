# SPDX-License-Identifier: Apache-2.0
"""Each setting's default, and statements whose results depend on it, natively and as SQLite."""
from collections.abc import Iterator

from recording import REOPEN, Script
from sql_tables import named

SCHEMA = ["CREATE TABLE t(id INTEGER PRIMARY KEY, n INTEGER CHECK (n < 100), s TEXT)",
          "INSERT INTO t VALUES (1, 10, 'a'), (2, 20, 'B'), (3, 30, 'c')",
          "CREATE TABLE child(p INTEGER REFERENCES t)"]

# name: another value, and the statements. They run with the default and with that value.
EFFECTS = named("""
case_sensitive_like: ON ; SELECT id FROM t WHERE s LIKE 'b'
count_changes: ON ; UPDATE t SET n = n + 1
defer_foreign_keys: ON ; INSERT INTO child VALUES (9) ; INSERT INTO t(id) VALUES (9)
dialect: standard ; SELECT 7 / 2, CAST('2024-01-31' AS DATE)
foreign_keys: ON ; INSERT INTO child VALUES (9)
full_column_names: ON ; SELECT t.n FROM t WHERE id = 1
ignore_check_constraints: ON ; UPDATE t SET n = 100 WHERE id = 1
legacy_alter_table: ON ; CREATE VIEW v AS SELECT n FROM t ; ALTER TABLE t RENAME TO u ;
    SELECT sql FROM sqlite_master WHERE name = 'v'
max_page_count: 40 ; UPDATE t SET s = printf('%900000d', 1) WHERE id = 1
query_only: ON ; DELETE FROM t
recursive_triggers: ON ; CREATE TRIGGER more AFTER INSERT ON t WHEN new.id < 7
    BEGIN INSERT INTO t(id) VALUES (new.id + 1); END ; INSERT INTO t(id) VALUES (4) ;
    SELECT max(id) FROM t
reverse_unordered_selects: ON ; SELECT group_concat(id) FROM t
short_column_names: OFF ; SELECT t.n FROM t WHERE id = 1
soft_heap_limit: 100000 ; SELECT length(group_concat(printf('%900d', 1))) FROM t, t, t, t, t, t
trusted_schema: OFF ; CREATE VIEW v AS SELECT name FROM pragma_table_info('t') ; SELECT * FROM v
writable_schema: ON ; UPDATE sqlite_master SET sql = sql WHERE 0
user_version: 7 ; SELECT * FROM pragma_user_version
application_id: 7 ; SELECT * FROM pragma_application_id
inline_values: 1 ; UPDATE t SET s = printf('%9000d', id) ; SELECT sum(length(s)) FROM t
""")
# These change no result of a statement, so only their values are compared.
VALUES = named("""
analysis_limit: 100
auto_vacuum: FULL
automatic_index: OFF
busy_timeout: 250
cache_size: -4000
cache_spill: OFF
checkpoint_fullfsync: ON
empty_result_callbacks: ON
encoding: 'UTF-8'
fullfsync: ON
hard_heap_limit: 900000000
journal_mode: DELETE
journal_size_limit: 1000000
locking_mode: EXCLUSIVE
mmap_size: 1000000
page_size: 4096
read_uncommitted: ON
secure_delete: ON
synchronous: FULL
temp_store: MEMORY
threads: 2
wal_autocheckpoint: 100
loading_dump: ON
""")
# The last digits depend on the size of the cache's own structures.
READS = {"cache_size": "SELECT cache_size / 10000 AS size FROM pragma_cache_size"}


def scripts_with(other_order: str) -> Iterator[Script]:
    """A script for each setting, since a connection or a file keeps it."""
    for name, text in (EFFECTS | VALUES).items():
        value, *statements = text.replace("?", other_order).split(" ; ")
        trial = ["BEGIN", *statements, "ROLLBACK"] if statements else []
        read = READS.get(name, f"PRAGMA {name}")
        before = ["PRAGMA foreign_keys = ON"] * (name == "defer_foreign_keys")
        script = Script(f"setting/{name}")
        script.add("values", [*SCHEMA * bool(statements), *before, read, *trial,
                              f"PRAGMA {name} = {value}", read, *trial, REOPEN, read])
        yield script


def sql_scripts() -> Iterator[Script]:
    yield from scripts_with("sqlite")


def drop_in_scripts() -> Iterator[Script]:
    yield from scripts_with("standard")
