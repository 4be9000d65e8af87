# SPDX-License-Identifier: Apache-2.0
"""sessions.py LIBRARY ROUNDS: random changes give the same changesets in sdb and in SQLite, and
each library reads, applies and rebases those of the other."""
import os
import random
import sys
import zlib

from sqlite_library import Database, Library

SDB, SQLITE = Library(sys.argv[1]), Library("libsqlite3.so.0")
TABLES = {"numbered": "(k INTEGER PRIMARY KEY, a, b TEXT)",
          "paired": "(a, k TEXT, b INT, PRIMARY KEY(b, k)) WITHOUT ROWID",
          "named": "(a NUMERIC, b BLOB, k TEXT PRIMARY KEY)"}
SCHEMA = [f"CREATE TABLE {name}{columns}" for name, columns in TABLES.items()]
VALUES = ["NULL", "0", "1", "-9223372036854775807", "2.5", "''", "'é'", "' 12.5e1x'", "'0x10'",
          "x'00ff'", "printf('%.200c', 'x')"]


def same(what, ours, theirs):
    if ours == theirs:
        return
    while isinstance(ours, (list, tuple)) and len(ours) == len(theirs) and len(repr(ours)) > 600:
        ours, theirs = next(pair for pair in zip(ours, theirs) if pair[0] != pair[1])
    sys.exit(f"{what}:\n  sdb:    {ours}\n  SQLite: {theirs}")


def both(what, action):
    """Returns SQLite's result of an action, which must be sdb's too."""
    theirs = action(SQLITE)
    same(what, action(SDB), theirs)
    return theirs


def statement(rng):
    table, key, a = rng.choice(list(TABLES)), rng.randrange(6), rng.choice(VALUES)
    b = rng.randrange(2) if table == "paired" else rng.choice(VALUES)
    insert = f"INTO {table}(k, a, b) VALUES({key}, {a}, {b})"
    return rng.choice([
        f"INSERT {insert}", f"REPLACE {insert}", f"INSERT {insert} ON CONFLICT DO UPDATE SET a = 7",
        f"UPDATE {table} SET a = {a} WHERE k >= {key}",
        f"UPDATE {table} SET b = {b} WHERE k = {key}",
        f"UPDATE OR REPLACE {table} SET k = {rng.randrange(6)} WHERE k = {key}",
        f"DELETE FROM {table} WHERE k = {key}",
        f"BEGIN; DELETE FROM {table}; {'COMMIT' if key == 0 else 'ROLLBACK'}"])


def content(db):
    return [db.rows(table) for table in TABLES]


def decide(kind, change):
    return zlib.crc32(repr(change).encode()) & 1 if kind in (1, 3) else 0


def check_exchange(start, edits):
    ours, theirs = Database(SDB, start), Database(SQLITE, start)
    before = content(theirs)
    for own, other in zip(ours.record(edits), theirs.record(edits)):
        same("size", len(own), len(other))
        same("changes", SQLITE.decode(own), SDB.decode(other))
        for library, data in (SDB, other), (SQLITE, own):
            target = Database(library, start)
            same("apply", target.apply(data)[0], 0)
            same("applied", content(target), content(theirs))
            if data[:1] == b"T":
                both("inverse", lambda each: each.invert(data))
                both("inverted iterator", lambda each: each.decode(data, 2))
                same("undo", (target.apply(data, flags=2)[0], content(target)), (0, before))


def check_merging(start, local_edits, remote_edits):
    remote_db = Database(SQLITE, start)
    remotes = [remote_db.record(edits) for edits in remote_edits]
    local = Database(SQLITE, start).record(local_edits)
    for kind in 0, 1:
        a, b = (remote[kind] for remote in remotes)
        both("concat", lambda each: SQLITE.decode(each.concat(a, b)))
        both("group", lambda each: SQLITE.decode(each.group([a, local[kind], b])))

        def merge(library):
            db = Database(library, start + local_edits)
            return [db.apply(data, decide) for data in (a, b)], content(db)
        buffers = [outcome[2] for outcome in both("conflicts", merge)[0]]
        for count in () if kind else (1, 2):
            both("rebase", lambda each: SQLITE.decode(each.rebase(buffers[:count], local[0])))


def check_diff(start, edits):
    copy = ["ATTACH ':memory:' AS aux"] + [
        f"CREATE TABLE aux.{name}{columns}; INSERT INTO aux.{name} SELECT * FROM main.{name}"
        for name, columns in TABLES.items()]
    both("diff", lambda each: SQLITE.decode(
        Database(each, start + copy + edits).record([], TABLES)[0]))


def check_triggers_and_constraints():
    start = ["""PRAGMA foreign_keys = ON;
        CREATE TABLE parent(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE);
        CREATE TABLE child(id TEXT PRIMARY KEY, parent REFERENCES parent ON DELETE CASCADE);
        CREATE TABLE log(n INTEGER PRIMARY KEY, name); CREATE TABLE keyless(a);
        CREATE TRIGGER t AFTER DELETE ON child BEGIN INSERT INTO log(name) VALUES(old.id); END;
        INSERT INTO parent VALUES(1, 'a'), (2, 'b'), (3, 'c'); INSERT INTO child VALUES('x', 1)"""]
    for edit in ["DELETE FROM parent", "REPLACE INTO parent VALUES(7, 'a')",
                 "DELETE FROM child; UPDATE log SET name = 1", "INSERT INTO keyless VALUES(1)",
                 "INSERT INTO child VALUES(NULL, 2)", "UPDATE parent SET id = 9 WHERE id = 3",
                 "CREATE TABLE made AS SELECT 1", "ALTER TABLE parent RENAME TO renamed",
                 "ANALYZE child"]:
        both(edit, lambda each: Database(each, start).watch([edit]))
        both(edit, lambda each: SQLITE.decode(Database(each, start).record([edit])[0]))
    for edit, clash in [("INSERT INTO child VALUES('y', 2)", "DELETE FROM parent WHERE id = 2"),
                        ("INSERT INTO parent VALUES(4, 'd')", "INSERT INTO parent VALUES(5, 'd')"),
                        ("INSERT INTO log VALUES(1, 1)", "ALTER TABLE log ADD more DEFAULT 5"),
                        ("INSERT INTO log VALUES(1, 1)", "DROP TABLE log; CREATE TABLE log(a, b)"),
                        (";".join(f"UPDATE parent SET name = char({97 + i}) WHERE id = {i}"
                                  for i in (3, 2, 1)), "")]:
        data = Database(SQLITE, start).record([edit])[0]
        for answer in range(3):
            def apply(library):
                db = Database(library, start + [clash])
                return (db.apply(data, lambda kind, change: answer),
                        [db.rows(table) for table in ("parent", "child", "log")])
            both(f"{edit}, answer {answer}", apply)


def check_key_changed_to_an_equal_one():
    """Without SQLite, which cannot apply its own changeset of this."""
    db = Database(SDB, ["CREATE TABLE t(k PRIMARY KEY COLLATE NOCASE, v)",
                        "INSERT INTO t VALUES('a', 1), (2, 2)"])
    before = db.rows("t")
    data = db.record(["UPDATE t SET k = iif(v = 1, 'A', 2.0)"])[0]
    assert db.apply(SDB.invert(data))[:2] == (0, [])
    assert db.rows("t") == before
    data = db.record(["INSERT INTO t VALUES('b', 3)"])[0]
    db.run(["UPDATE t SET k = 'B' WHERE v = 3"])
    assert [kind for kind, _ in db.apply(data)[1]] == [3]  # still a conflict


def main():
    first = int(os.environ.get("SEED", 1))
    for seed in range(first, first + int(sys.argv[2])):
        print("seed", seed, flush=True)
        rng = random.Random(seed)
        SDB.streams = seed % 2 == 0
        start, edits, *remote = ([statement(rng) for _ in range(n)] for n in (40, 12, 10, 10))
        start = SCHEMA + start
        both("hook", lambda each: sorted(Database(each, start).watch(edits)))
        check_exchange(start, edits)
        check_merging(start, edits, remote)
        check_diff(start, edits)
    check_triggers_and_constraints()
    check_key_changed_to_an_equal_one()


main()
