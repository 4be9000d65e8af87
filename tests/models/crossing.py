# SPDX-License-Identifier: Apache-2.0
"""Crosses each way to make a table with each model, the console's queries and each export.

Usage: crossing.py SDB DIALECT INSERT_FRAME, in an empty folder. All steps run in one shell.
Without SDB_TEST_FULL=1, the two dialects take the sources in turns.
"""
import os
import re
import sqlite3
import subprocess
import sys

from crossing_data import ROWS, TABLE_KINDS, make_sources
from crossing_queries import CHAINS, EXPORTED, QUERIES, READ_EXPORT, REFUSALS, Step

MARK = "-- step\n"


def run(command, text=None, check=True):
    result = subprocess.run(command, input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            encoding="utf-8", errors="replace", check=False)
    if check and result.returncode:
        sys.exit(f"{command} failed: {result.stdout}")
    return result.stdout


def bind(text, source):
    return re.sub(r"\$(?=[_.])", source.name, text).replace("@", source.text)


def refusal_of(step, source):
    for steps, kinds, message in REFUSALS:
        if step.name in steps.split("|") and source.kind in kinds.split():
            return message
    return None


def steps_of(source):
    """Yields each step, and the message that refuses it or None."""
    yield from ((step, refusal_of(step, source)) for step in QUERIES)
    for chain in CHAINS if source.kind in TABLE_KINDS else ():
        for step in chain:
            yield step, refusal_of(step, source)
            if refusal_of(step, source):
                break


def cells(rows):
    def cell(text):
        return round(float(text), 5) if re.fullmatch(r"-?\d+(\.\d+)?", text) else text
    return [[cell(text) for text in row.split("|")] for row in rows]


def is_right(step, source, refusal, output):
    if refusal:
        return output.startswith("sdb: ") and refusal in output
    answer = bind(step.answer[source.kind] if isinstance(step.answer, dict) else step.answer,
                  source)
    if "EXPLAIN" in step.sql:
        return answer in output and not output.startswith("sdb: ")
    return cells(output.splitlines()) == cells(answer.split(";") if answer else [])


def check_steps(command, work):
    """Runs (step, source, refusal) triples, and returns a line for each wrong answer."""
    script = ".bail off\n" + "".join(
        f".print {MARK}{bind(step.sql, source)};\n" for step, source, _ in work)
    outputs = run(command, script, check=False).split(MARK)[1:]
    assert len(outputs) == len(work), outputs[-1:]
    return [f"{step.name} on {source.name}: expected {refusal or step.answer!r}, got {output!r}"
            for (step, source, refusal), output in zip(work, outputs)
            if not is_right(step, source, refusal, output)]


def check_dump(sdb, tables):
    run([sdb, "loaded.sdb"], run([sdb, "t.sdb", ".dump"]))
    step = Step("export: dump", READ_EXPORT.format("@"), EXPORTED)
    sound = Step("integrity", "PRAGMA integrity_check", "ok")
    return check_steps([sdb, "loaded.sdb"],
                       [(step, table, None) for table in tables] + [(sound, tables[0], None)])


def check_sqlite_export(sdb, tables):
    """A file with a standard definition is refused, so the other tables are exported alone."""
    output = run([sdb, "export", "t.sdb", "out.sqlite"], check=False)
    if "standard" not in output:
        return [f"the export to SQLite is not refused: {output}"]
    kept = run([sdb, "t.sdb", "SELECT name FROM sqlite_schema WHERE type = 'table' AND "
                "sql NOT LIKE '%sdb:standard%'"]).split()
    tables = [table for table in tables if table.name in kept]
    assert len(tables) >= 3, tables
    run([sdb, "older.sdb"], run([sdb, "t.sdb", ".dump " + " ".join(t.name for t in tables)]))
    run([sdb, "export", "older.sdb", "out.sqlite"])
    db = sqlite3.connect("out.sqlite")
    wanted = [(r.id, r.time, r.body, r.price) for r in ROWS]
    return [f"export: sqlite on {table.name}" for table in tables if wanted != db.execute(
        f"SELECT id, time, body, price + 0.0 FROM {table.name} ORDER BY id").fetchall()]


def main(sdb, dialect, insert_frame):
    sources = make_sources(run, sdb, insert_frame, dialect)
    tables = [source for source in sources if source.kind in TABLE_KINDS]
    failures = check_sqlite_export(sdb, tables)
    if os.environ.get("SDB_TEST_FULL") != "1":
        sources = sources[dialect == "standard"::2]
    # The queries come first, so they read their tables before those have indexes.
    work = [(step, source, refusal) for source in sources for step, refusal in steps_of(source)]
    work.append((Step("integrity", "PRAGMA integrity_check", "ok"), sources[0], None))
    failures += check_steps([sdb, "--durability", "none", "t.sdb"], work)
    failures += check_dump(sdb, tables)
    print(f"# {len(sources)} sources, {len(work)} steps, {len(failures)} failed")
    print("".join(f"# {failure}\n" for failure in failures), end="")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
