# SPDX-License-Identifier: Apache-2.0
"""corrections.py: random indexes and views of an earlier release have the current results, without
a migration and after it. usage: corrections.py SDB OLD_SDB [COUNT]"""
import os
import random
import re
import subprocess
import sys

SDB, OLD = sys.argv[1:3]
COLUMNS = ("id INT, n INT, r REAL, price DECIMAL(9, 2), flag BOOLEAN, s TEXT, b BLOB, "
           "v VECTOR(2), at TIMESTAMP, fin TIMESTAMP")
ROWS = """(1, 30, 30, 30, true, '30', x'61', '[1,2]', '2024-01-31 10:00:00', '2024-01-31 12:00:00'),
    (2, 5, 0.5, 5.50, false, 'y', x'00ff', '[0,0]', '2024-02-01 00:00:00', '2024-01-31 00:00:00'),
    (3, 0, 100, 100, NULL, '5', NULL, NULL, '2023-12-31 23:59:59.50', '2024-01-01 00:00:00'),
    (4, NULL, NULL, NULL, true, 'true', x'', '[3,4]', NULL, '2024-01-31 10:00:00'),
    (5, 1, 1, 1, false, '30.0', x'3330', '[1,1]', '2024-01-31 00:00:00', '2024-01-31 00:00:00')"""
BUCKET = "time_bucket('1 day', at)"
# For each kind of table: whether it is standard, its options, and some common conditions.
KINDS = [(False, "STRICT", ["n - r > 0", f"{BUCKET} <= '2024-01-31'",
                            "unixepoch(fin) - unixepoch(at) > 0"]),
         (False, "", ["r >= 0"]),
         (True, "", ["n > '30'", "s IN ('y', 'n')", "flag = 'true'", "s || ' ' || s = '5 5'",
                     "CAST(n AS TEXT) = '30'", "strftime('%w', at) = '3'"])]
ATOMS = ["n", "r", "price", "flag", "s", "s", "b", "v", "at", "fin", "0", "1", "'30'", "'5'", "'y'",
         "'true'", "'2024-01-31'", BUCKET, "fin - at"]
FORMS = ["{} > {}", "{} = {}", "{} <= {}", "{} IN ({}, {})", "{} BETWEEN {} AND {}", "{} - {}",
         "{} + {}", "{} || {}", "coalesce({}, {})", "CAST({} AS TEXT)", "lower({})", "length({})",
         "substr({}, 1, 2)", "CASE WHEN {} THEN {} ELSE {} END", "{} AND {}", "date({})",
         "unixepoch({})", "replace({}, '0', {})", "strftime('%d', {})"]


def expression(depth):
    if not depth or random.random() < 0.3:
        return f"({random.choice(ATOMS)})"
    form = random.choice(FORMS)
    return "(" + form.format(*(expression(depth - 1) for _ in range(form.count("{}")))) + ")"


def run(program, *words, script=None):
    return subprocess.run([program, *words], input=script, text=True, errors="replace",
                          capture_output=True)


def check(is_standard, options, common, count):
    """Returns how many definitions the release stored."""
    conditions = common + [f"{expression(2)} {random.choice('=<>')} {expression(1)}"
                           for _ in range(count)]
    script = ["PRAGMA synchronous = OFF", "PRAGMA dialect = standard" * is_standard]
    for i, condition in enumerate(conditions):
        script += [f"CREATE TABLE t{i}({COLUMNS}) {options}", f"INSERT INTO t{i} VALUES {ROWS}",
                   f"CREATE INDEX i{i} ON t{i}(id) WHERE {condition}" if i % 3 == 2 else
                   f"CREATE MATERIALIZED VIEW v{i} AS SELECT {BUCKET} AS day, id, count(*) "
                   f"FROM t{i} WHERE {condition} GROUP BY day, id"]
    for path in ("old.sdb", "old.sdb-log"):
        if os.path.exists(path):
            os.remove(path)
    run(OLD, "old.sdb", script=".bail off\n" + ";\n".join(script) + ";\n")
    names = run(OLD, "old.sdb", "SELECT name FROM sqlite_schema WHERE type <> 'table'").stdout
    made = sorted(int(number) for number in re.findall(r"^[iv](\d+)$", names, re.M))
    assert len(made) > len(conditions) / 4, names
    queries = ".bail off\n" + "".join(
        f"SELECT {i}, id FROM t{i} WHERE {conditions[i]} ORDER BY id;\n" if i % 3 == 2 else
        f"SELECT {i}, * FROM v{i} ORDER BY id;\n" for i in made)
    unmigrated = run(SDB, "--readonly", "old.sdb", script=queries).stdout
    assert unmigrated and run(SDB, "old.sdb", script=queries).stdout == unmigrated
    problems = run(SDB, "old.sdb", "PRAGMA quick_check")
    assert problems.returncode == 0, problems
    wrong = [line for line in problems.stdout.splitlines()
             if line != "ok" and "cannot be recomputed" not in line]
    assert not wrong, wrong
    return len(made)


seed = int(os.environ.get("SEED", "1"))
print(f"SEED={seed}")
random.seed(seed)
for kind in KINDS:
    print(check(*kind, int(sys.argv[3]) if sys.argv[3:] else 150), "definitions")
