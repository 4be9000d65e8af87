# SPDX-License-Identifier: Apache-2.0
# drop_in.py FILE: SQLite's locking between two processes. Prints a line for each behaviour.
import glob
import os
import signal
import sqlite3
import subprocess
import sys
import threading

OWNER = """
import sqlite3, sys
c = sqlite3.connect(sys.argv[1], isolation_level=None)
for line in sys.stdin:
    c.executescript(line) if ';' in line else c.execute(line).fetchall()
    print(flush=True)
"""


def tell(statement):
    owner.stdin.write(statement + "\n")
    owner.stdin.flush()
    owner.stdout.readline()


def outcome(statement):
    try:
        return c.execute(statement).fetchall()
    except sqlite3.OperationalError as error:
        return str(error).replace(str(owner.pid), "PID")


owner = subprocess.Popen([sys.executable, "-c", OWNER, sys.argv[1]], stdin=subprocess.PIPE,
                         stdout=subprocess.PIPE, text=True)
try:
    tell("CREATE TABLE t(a)")
    c = sqlite3.connect(sys.argv[1], isolation_level=None, timeout=0.01)
    tell("BEGIN IMMEDIATE")
    tell("INSERT INTO t VALUES (1)")
    print("read beside a writer:", outcome("SELECT count(*) FROM t"))
    print("write beside a writer:", outcome("INSERT INTO t VALUES (2)"))

    c.execute("PRAGMA busy_timeout = 60000")
    committer = threading.Timer(0.05, tell, ["COMMIT"])
    committer.start()
    print("write after a wait:", outcome("INSERT INTO t SELECT max(a) + 1 FROM t RETURNING a"))
    committer.join()

    c.execute("BEGIN")
    c.execute("SELECT * FROM t").fetchall()
    tell("INSERT INTO t VALUES (3)")
    print("write after a stale read:", outcome("INSERT INTO t VALUES (4)"))
    c.execute("ROLLBACK")

    if os.environ.get("SDB_TEST_FULL") == "1":
        c.execute("PRAGMA busy_timeout = 1")
        owner.send_signal(signal.SIGSTOP)
        os.waitpid(owner.pid, os.WUNTRACED)
        print("stopped owner:", outcome("SELECT count(*) FROM t"))
        owner.send_signal(signal.SIGCONT)

    c.execute("BEGIN IMMEDIATE")
    c.execute("INSERT INTO t VALUES (100)")
finally:
    owner.kill()
    owner.wait()
print("commit without the owner:", outcome("COMMIT"))
c.rollback()
c.execute("INSERT INTO t VALUES (4)")
total = outcome("SELECT sum(a) FROM t")
c.close()

c = sqlite3.connect(sys.argv[1], isolation_level=None)
c.executescript("PRAGMA journal_mode = WAL; PRAGMA foreign_keys = ON; PRAGMA synchronous = NORMAL;"
                "BEGIN; SELECT * FROM t; COMMIT")
print("files of a reader:", glob.glob(sys.argv[1] + "*"))
c.close()
print("after the takeover:", total)
