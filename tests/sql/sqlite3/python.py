# SPDX-License-Identifier: Apache-2.0
"""python.py: a program written for SQLite. Prints what tests/sql/sqlite3/python.sh wants to see."""
import json
import sqlite3
import sys

db = sqlite3.connect(sys.argv[1], detect_types=sqlite3.PARSE_DECLTYPES)
db.row_factory = sqlite3.Row
db.execute("PRAGMA foreign_keys = ON")
with db:
    db.executescript("""
        CREATE TABLE author(id INTEGER PRIMARY KEY, name TEXT UNIQUE);
        CREATE TABLE book(id INTEGER PRIMARY KEY, author REFERENCES author, title, about JSON,
                          day DATE);
    """)
with db:
    db.executemany("INSERT INTO author(name) VALUES(?)", [("Ann",), ("Bob",)])
    db.executemany("INSERT INTO book(author, title, about, day) VALUES(:a, :t, :j, :d)", [
        {"a": 1, "t": "One", "j": '{"pages": 100}', "d": "2024-01-02"},
        {"a": 1, "t": "Two", "j": '{"pages": 250}', "d": "2024-03-04"},
        {"a": 2, "t": "Three", "j": '{"pages": 50}', "d": "2024-02-03"}])

print("join:", [tuple(row) for row in db.execute(
    "SELECT name, count(*) FROM book JOIN author ON author.id = author GROUP BY name")])
print("json:", db.execute("SELECT sum(about ->> '$.pages') FROM book").fetchone()[0])
print("window:", [row["n"] for row in db.execute(
    "SELECT row_number() OVER (ORDER BY day) AS n FROM book ORDER BY id")])
print("types:", type(db.execute("SELECT day FROM book").fetchone()["day"]).__name__)
try:
    with db:
        db.execute("UPDATE book SET title = 'None'")
        db.execute("INSERT INTO book(author) VALUES(9)")
except sqlite3.IntegrityError as error:
    print("error:", error)
print("rolled back:", db.execute("SELECT count(*) FROM book WHERE title = 'None'").fetchone()[0])
db.create_function("shout", 1, lambda text: text.upper() + "!")
print("function:", db.execute("SELECT shout(title) FROM book").fetchone()[0])
db.create_collation("back", lambda a, b: (a < b) - (a > b))
words = [str(7919 * i % 10007) for i in range(10007)]
back = sorted(words, reverse=True)
print("collation:", [back == [row[0] for row in db.execute(
    "SELECT value FROM json_each(?) ORDER BY value COLLATE back", (json.dumps(given),))]
    for given in (sorted(words), back, words)])
for row in db.execute("SELECT id FROM book"):  # changed while it is read
    db.execute("UPDATE book SET id = id + 10 WHERE id = ?", (row["id"],))
    db.commit()
print("changed:", [row[0] for row in db.execute("SELECT id FROM book")])
calls = []
for steps in 100, 10000:
    db.set_progress_handler(lambda: calls.append(steps), steps)
    db.execute("SELECT sum(value) FROM generate_series(1, 100000)").fetchall()
print("progress:", 0 < calls.count(10000) == calls.count(100) // 100)
db.close()
