# SPDX-License-Identifier: Apache-2.0
"""kills.py: kills sdb while it migrates a file of an earlier release, and checks what is left.
usage: kills.py SDB OLD_SDB KILLS. Only a kill that leaves outdated data counts."""
import os
import random
import shutil
import subprocess
import sys
import time

SDB, OLD, KILLS = sys.argv[1], sys.argv[2], int(sys.argv[3])
TABLES = """.bail off
CREATE TABLE n(i INTEGER PRIMARY KEY);
WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 3000)
    INSERT INTO n SELECT i FROM s;
CREATE TABLE price(id INTEGER PRIMARY KEY, x REAL, r AS (round(x, 1)) STORED);
CREATE INDEX by_r ON price(r);
CREATE UNIQUE INDEX by_x ON price(round(x, 1));
INSERT OR IGNORE INTO price(id, x) SELECT i, i / 2 + 1.25 + i % 2 * 0.05 FROM n;
CREATE TABLE tick(at TIMESTAMP PRIMARY KEY, v INT) STRICT, WITHOUT ROWID;
CREATE INDEX by_v ON tick(v);
INSERT INTO tick SELECT datetime(i, 'unixepoch') || '.500', i FROM n;
CREATE TABLE twice(at TIMESTAMP PRIMARY KEY, v INT) STRICT, WITHOUT ROWID;
INSERT INTO twice SELECT at, v FROM tick;
INSERT OR IGNORE INTO twice VALUES ('1970-01-01 00:40:00.5', 0);
CREATE MATERIALIZED VIEW total AS SELECT id % 7, count(*), max(r) FROM price GROUP BY 1;
"""
ANSWERS = """SELECT count(*), sum(id), sum(r) FROM price;
SELECT id FROM price WHERE r = 101.3 ORDER BY 1;
SELECT id FROM price WHERE round(x, 1) = 201.3 ORDER BY 1;
SELECT count(*), sum(v) FROM tick WHERE at >= '1970-01-01 00:10:00.5';
SELECT at FROM tick WHERE v = 1234;
SELECT count(*), sum(v) FROM twice"""


def run(*words, script=None):
    return subprocess.run(words, input=script, text=True, capture_output=True)


def output(*words):
    result = run(SDB, *words)
    assert result.returncode == 0, result
    return result.stdout


def fresh_copy():
    shutil.rmtree("copy", ignore_errors=True)
    shutil.copytree("old", "copy")


def final_state():
    return output("copy/t.sdb", ANSWERS, "PRAGMA integrity_check"), pending()


def pending():
    return output("upgrade", "--dry-run", "copy/t.sdb")


os.mkdir("old")
run(OLD, "old/t.sdb", script=TABLES)
fresh_copy()
answers = output("--readonly", "copy/t.sdb", ANSWERS)
start = time.monotonic()
output("copy/t.sdb", "SELECT 1")
seconds = time.monotonic() - start
migrated = final_state()
assert migrated[0].startswith(answers), (answers, migrated)

seed = int(os.environ.get("SEED", "1"))
print(f"SEED={seed}")
random.seed(seed)
kills, states = 0, set()
for _ in range(20 * KILLS):
    fresh_copy()
    process = subprocess.Popen([SDB, "copy/t.sdb", "SELECT 1"], stdout=subprocess.DEVNULL)
    time.sleep(random.uniform(0, seconds))
    process.kill()
    process.wait()
    state = pending()
    assert output("--readonly", "copy/t.sdb", ANSWERS) == answers
    assert final_state() == migrated
    kills += state != migrated[1]
    states.add(state)
    if kills == KILLS:
        break
assert kills == KILLS
print(f"{kills} kills, which left {len(states)} different states")
