# SPDX-License-Identifier: Apache-2.0
# locking_rules.py: who waits for whom. `trace` prints the outcomes of random statements from three
# connections, to be compared with SQLite's. `rules SDB` asserts the rest, and prints "done".
import random
import sqlite3
import subprocess
import sys

LOCKED = "database is locked"
STATEMENTS = ["BEGIN", "BEGIN", "BEGIN IMMEDIATE", "COMMIT", "COMMIT", "ROLLBACK", "SAVEPOINT s",
              "SELECT 1", "INSERT INTO logged VALUES (1)", "INSERT INTO forwarded VALUES (1)",
              "INSERT INTO scratch SELECT count(*) FROM t"]
for table in "t", "u", "scratch":
    STATEMENTS += [f"SELECT count(*) FROM {table}", f"INSERT INTO {table} VALUES (1)"]


def connect(name):
    return sqlite3.connect(name, isolation_level=None, timeout=0)


def outcome(connection, statement):
    try:
        return connection.execute(statement).fetchall()
    except sqlite3.OperationalError as error:
        return str(error)


def trace(prefix):
    connections = [connect(prefix + "-main.db") for _ in range(3)]
    for c in connections:
        c.executescript(f"""
            ATTACH '{prefix}-other.db' AS o; PRAGMA journal_mode = WAL;
            PRAGMA synchronous = OFF; PRAGMA o.synchronous = OFF;
            CREATE TABLE IF NOT EXISTS t(a); CREATE TABLE IF NOT EXISTS o.u(a);
            CREATE TEMP TABLE scratch(a); CREATE TEMP TABLE logged(a);
            CREATE TEMP TABLE forwarded(a);
            CREATE TRIGGER l AFTER INSERT ON logged BEGIN INSERT INTO scratch VALUES (1); END;
            CREATE TRIGGER f AFTER INSERT ON forwarded BEGIN INSERT INTO u VALUES (1); END""")
    choose = random.Random(57).choice
    for _ in range(2000):
        i, statement = choose(range(3)), choose(STATEMENTS)
        if statement.startswith("BEGIN") and connections[i].in_transaction:
            continue
        result = outcome(connections[i], statement)
        print(i, statement, result)
        if result == LOCKED:
            connections[i].rollback()
    for c in connections:
        c.close()


def start(*arguments):
    return subprocess.Popen([sys.argv[2], *arguments], stdin=subprocess.PIPE, text=True, bufsize=1,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def ask(shell, script):
    print(script + "\nSELECT 'end';", file=shell.stdin)
    return "".join(iter(lambda: shell.stdout.readline() or "end\n", "end\n"))


def shell_locks_at_its_first_write(c, shell):
    assert ask(shell, "BEGIN; CREATE TEMP TABLE scratch(a);") == ""
    c.execute("INSERT INTO t VALUES (1)")
    assert ask(shell, "UPDATE t SET a = a + 1 RETURNING a;") == "2\n"
    assert outcome(c, "DELETE FROM t") == LOCKED
    assert ask(shell, "COMMIT; BEGIN; SELECT a FROM t;") == "2\n"
    c.execute("UPDATE t SET a = 3")
    assert LOCKED in ask(shell, "INSERT INTO t VALUES (4);")
    assert ask(shell, "ROLLBACK; BEGIN IMMEDIATE;") == ""
    assert outcome(c, "DELETE FROM t") == LOCKED
    assert ask(shell, "COMMIT;") == ""
    for name in "t", "fresh":
        ask(shell, f"BEGIN;\n.import t.csv {name}")
        assert outcome(c, "DELETE FROM t") == LOCKED
        assert ask(shell, "ROLLBACK;") == ""


def exclusive_mode_excludes(c, shell):
    holder = connect("app.db")
    assert outcome(holder, "PRAGMA locking_mode = EXCLUSIVE") == [("exclusive",)]
    c.execute("UPDATE t SET a = 5")
    assert outcome(holder, "SELECT a FROM t") == outcome(c, "SELECT a FROM t") == [(5,)]
    assert outcome(c, "DELETE FROM t") == LOCKED
    holder.execute("UPDATE t SET a = 6")
    assert outcome(c, "SELECT count(*) FROM sqlite_master") == LOCKED
    assert LOCKED in ask(shell, "SELECT a FROM t;")
    assert outcome(holder, "PRAGMA locking_mode = NORMAL") == [("normal",)]
    assert ask(shell, "PRAGMA locking_mode = EXCLUSIVE; DELETE FROM t;") == "exclusive\n"
    assert outcome(holder, "SELECT a FROM t") == LOCKED
    shell.kill()
    shell.wait()
    assert outcome(holder, "SELECT a FROM t") == []
    holder.close()


def old_plan_takes_the_right_lock(c):
    other = connect("app.db")
    other.execute("CREATE TEMP TABLE t(a)")
    c.execute("BEGIN IMMEDIATE")
    assert outcome(other, "DELETE FROM t") == []
    other.execute("DROP TABLE t")
    assert outcome(other, "DELETE FROM t") == LOCKED
    c.execute("COMMIT")
    other.close()


def subcommand_waits(c):
    c.execute("BEGIN IMMEDIATE")
    importer = start("import", "app.db", "t.csv", "--table", "t")
    try:
        raise AssertionError(importer.communicate(timeout=0.3))
    except subprocess.TimeoutExpired:
        c.execute("INSERT INTO t VALUES (8)")
        c.execute("COMMIT")
    assert importer.wait() == 0, importer.stdout.read()
    assert outcome(c, "SELECT sum(a) FROM t") == [(15,)]


if sys.argv[1] == "trace":
    trace(sys.argv[2])
else:
    with open("t.csv", "w") as rows:
        rows.write("a\n7\n")
    app = connect("app.db")
    app.execute("CREATE TABLE t(a)")
    with start("app.db") as sdb:
        ask(sdb, ".timeout 1\n.bail off")
        shell_locks_at_its_first_write(app, sdb)
        exclusive_mode_excludes(app, sdb)
    old_plan_takes_the_right_lock(app)
    subcommand_waits(app)
    app.close()
    print("done")
