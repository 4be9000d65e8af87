# SPDX-License-Identifier: Apache-2.0
"""Everyday jobs for Python's sqlite3 module, with default settings.

A job gets a connection to a new file and that file's path. It prepares its data, and returns the
function to time. That function's result must be the same in both engines.
"""
import json
import random
import sqlite3
from collections.abc import Callable

from connections import connect

Work = Callable[[], object]
Job = Callable[[sqlite3.Connection, str], Work]
JOBS: dict[str, Job] = {}
ROWS = 100_000


def job(name: str) -> Callable[[Job], Job]:
    def register(function: Job) -> Job:
        JOBS[name] = function
        return function
    return register


def people(count: int) -> list[tuple[int, str, str, int, float]]:
    rng = random.Random(1)
    return [(i, f"user{rng.getrandbits(40):x}@example.org", f"city {rng.randrange(200)}",
             rng.randrange(18, 90), round(rng.uniform(0, 1e5), 2)) for i in range(count)]


def create_people(db: sqlite3.Connection, count: int = ROWS) -> None:
    db.execute("CREATE TABLE people(id INTEGER PRIMARY KEY, email TEXT, city TEXT, age INT, "
               "balance REAL)")
    with db:
        db.executemany("INSERT INTO people VALUES(?, ?, ?, ?, ?)", people(count))


def create_orders(db: sqlite3.Connection) -> None:
    rng = random.Random(2)
    create_people(db, ROWS // 10)
    db.execute("CREATE TABLE orders(id INTEGER PRIMARY KEY, person INT REFERENCES people "
               "ON DELETE CASCADE, day TEXT, amount INT)")
    with db:
        db.executemany("INSERT INTO orders VALUES(NULL, ?, ?, ?)", [
            (rng.randrange(ROWS // 10), f"2025-{rng.randint(1, 12):02}-{rng.randint(1, 28):02}",
             rng.randrange(1000)) for _ in range(ROWS)])
    db.execute("CREATE INDEX orders_person ON orders(person)")


def document(i: int, items: int) -> str:
    return json.dumps({"id": i, "name": f"name {i}", "tags": ["red", "green", f"t{i % 50}"],
                       "items": [{"sku": f"s{k}", "price": k * 1.5, "count": k % 7}
                                 for k in range(items)],
                       "address": {"city": f"city {i % 200}", "zip": 10000 + i % 9000}})


def create_documents(db: sqlite3.Connection, form: str, count: int, items: int) -> None:
    db.execute("CREATE TABLE docs(id INTEGER PRIMARY KEY, body)")
    with db:
        db.executemany(f"INSERT INTO docs VALUES(?, {form}(?))",
                       [(i, document(i, items)) for i in range(count)])


def create_files(db: sqlite3.Connection, count: int, size: int) -> None:
    db.execute("CREATE TABLE files(id INTEGER PRIMARY KEY, name TEXT, size INT, data BLOB)")
    with db:
        db.executemany("INSERT INTO files VALUES(?, ?, ?, ?)",
                       ((i, f"file{i}", size, random.Random(i).randbytes(size))
                        for i in range(count)))


def statement(name: str, create: Callable[[sqlite3.Connection], None], sql: str,
              times: int = 1) -> None:
    """Adds a job that runs one statement, and commits."""
    @job(name)
    def prepare(db: sqlite3.Connection, path: str) -> Work:
        def work() -> object:
            with db:
                return [db.execute(sql).fetchall() for _ in range(times)][-1], db.total_changes
        create(db)
        return work


def each_row(name: str, create: Callable[[sqlite3.Connection], None], sql: str,
             rows: Callable[[], list[tuple[object, ...]]]) -> None:
    """Adds a job that runs a statement once for each set of parameters, in one transaction."""
    @job(name)
    def prepare(db: sqlite3.Connection, path: str) -> Work:
        def work() -> object:
            with db:
                return [db.execute(sql, row).fetchall() for row in parameters], db.total_changes
        create(db)
        parameters = rows()
        return work


def random_ids(count: int, limit: int) -> Callable[[], list[tuple[object, ...]]]:
    return lambda: [(i,) for i in random.Random(3).choices(range(limit), k=count)]


# ---- writing -------------------------------------------------------------------------------------

@job("executemany INSERT")
def insert_many(db: sqlite3.Connection, path: str) -> Work:
    def work() -> object:
        with db:
            return db.executemany("INSERT INTO people VALUES(?, ?, ?, ?, ?)", rows).rowcount
    create_people(db, 0)
    rows = people(ROWS)
    return work


@job("executemany INSERT with 2 indexes")
def insert_indexed(db: sqlite3.Connection, path: str) -> Work:
    work = insert_many(db, path)
    db.executescript("CREATE UNIQUE INDEX e ON people(email); CREATE INDEX c ON people(city, age)")
    return work


@job("a script of INSERTs with literals")
def script(db: sqlite3.Connection, path: str) -> Work:
    create_people(db, 0)
    text = "".join(f"INSERT INTO people VALUES{row};\n" for row in people(ROWS))
    return lambda: db.executescript(f"BEGIN;\n{text}COMMIT;").connection.total_changes


@job("INSERTs of 500 rows with literals")
def multirow(db: sqlite3.Connection, path: str) -> Work:
    def work() -> object:
        with db:
            return [db.execute(text).rowcount for text in texts]
    create_people(db, 0)
    rows = people(ROWS)
    texts = ["INSERT INTO people VALUES" + ",".join(map(str, rows[i:i + 500]))
             for i in range(0, ROWS, 500)]
    return work


@job("one commit for each INSERT")
def commits(db: sqlite3.Connection, path: str) -> Work:
    def work() -> object:
        for row in people(200):
            with db:
                db.execute("INSERT INTO people VALUES(?, ?, ?, ?, ?)", row)
        return db.total_changes
    create_people(db, 0)
    return work


@job("a savepoint for each INSERT")
def savepoints(db: sqlite3.Connection, path: str) -> Work:
    def work() -> object:
        db.execute("BEGIN")
        for row in rows:
            db.execute("SAVEPOINT one")
            db.execute("INSERT INTO people VALUES(?, ?, ?, ?, ?)", row)
            if row[0] % 10 == 0:
                db.execute("ROLLBACK TO one")
            db.execute("RELEASE one")
        db.commit()
        return db.execute("SELECT count(*) FROM people").fetchall()
    create_people(db, 0)
    rows = people(ROWS // 4)
    return work


def create_counters(db: sqlite3.Connection) -> None:
    db.execute("CREATE TABLE counters(name TEXT PRIMARY KEY, n INT)")


def create_audit(db: sqlite3.Connection) -> None:
    create_people(db)
    db.executescript("CREATE TABLE audit(id, old, new); CREATE TRIGGER a AFTER UPDATE ON people "
                     "BEGIN INSERT INTO audit VALUES(new.id, old.age, new.age); END")


def enforce_keys(db: sqlite3.Connection) -> None:
    create_orders(db)
    db.execute("PRAGMA foreign_keys = ON")


def words() -> list[tuple[object, ...]]:
    return [(f"word{i}",) for i in random.Random(4).choices(range(10_000), k=ROWS)]


each_row("upserts", create_counters,
         "INSERT INTO counters VALUES(?, 1) ON CONFLICT(name) DO UPDATE SET n = n + 1", words)
each_row("INSERT OR REPLACE", create_counters, "INSERT OR REPLACE INTO counters VALUES(?, 1)",
         words)
each_row("INSERT OR IGNORE", create_counters, "INSERT OR IGNORE INTO counters VALUES(?, 1)", words)
each_row("UPDATE by key with RETURNING", create_people,
         "UPDATE people SET age = age + 1 WHERE id = ? RETURNING age", random_ids(ROWS // 2, ROWS))
each_row("DELETE with a cascade", enforce_keys, "DELETE FROM people WHERE id = ?",
         random_ids(5000, ROWS // 10))
statement("UPDATE of all rows", create_people, "UPDATE people SET balance = balance + 1")
statement("UPDATE with a trigger", create_audit, "UPDATE people SET age = age + 1")
statement("DELETE of half the rows", create_people, "DELETE FROM people WHERE age % 2")
statement("CREATE TABLE AS SELECT", create_people, "CREATE TABLE copy AS SELECT * FROM people")
statement("CREATE INDEX", create_people, "CREATE INDEX e ON people(email)")

# ---- reading -------------------------------------------------------------------------------------

each_row("SELECT by key", create_people, "SELECT * FROM people WHERE id = ?",
         random_ids(ROWS // 4, ROWS))
each_row("SELECT by index, with a join", create_orders,
         "SELECT email, day, amount FROM people JOIN orders ON person = people.id "
         "WHERE people.id = ? ORDER BY day, amount", random_ids(5000, ROWS // 10))
each_row("pages by OFFSET", create_people, "SELECT * FROM people ORDER BY id LIMIT 20 OFFSET ?",
         random_ids(100, ROWS))
statement("fetchall of a table", create_people, "SELECT * FROM people")
statement("GROUP BY", create_people,
          "SELECT city, count(*), max(age) FROM people GROUP BY city ORDER BY city", 3)
statement("LIKE", create_people, "SELECT count(*) FROM people WHERE email LIKE '%abc%'", 10)
statement("ORDER BY with LIMIT", create_people,
          "SELECT email FROM people ORDER BY balance DESC, id LIMIT 10", 10)
statement("window functions", create_orders,
          "SELECT max(total) FROM (SELECT sum(amount) OVER (PARTITION BY person ORDER BY day, id) "
          "AS total FROM orders)")
statement("a correlated subquery", create_orders,
          "SELECT count(*) FROM people WHERE age * 60 < "
          "(SELECT sum(amount) FROM orders WHERE person = people.id)")
statement("a recursive CTE", lambda db: None,
          "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500000) "
          "SELECT sum(i) FROM n")
statement("dates", create_orders,
          "SELECT strftime('%Y-%W', day, '+3 days') AS week, sum(amount) FROM orders "
          "GROUP BY week ORDER BY week")
statement("printf", create_people,
          "SELECT sum(length(printf('%05d %-20s %.2f', id, email, balance))) FROM people", 2)
statement("text functions", create_people,
          "SELECT max(upper(substr(email, 1, instr(email, '@') - 1)) || replace(city, ' ', '_')) "
          "FROM people", 2)


@job("SELECTs that differ in their literals")
def literals(db: sqlite3.Connection, path: str) -> Work:
    def work() -> object:
        db.execute("BEGIN")
        return [db.execute(f"SELECT email, age FROM people WHERE id = {i} AND age > 20").fetchall()
                for i in range(0, ROWS, 5)]
    create_people(db)
    return work


@job("a function in Python")
def callback(db: sqlite3.Connection, path: str) -> Work:
    create_people(db)
    db.create_function("domain", 1, lambda text: text.partition("@")[2], deterministic=True)
    return lambda: db.execute("SELECT count(DISTINCT domain(email)) FROM people").fetchall()


@job("full-text indexing and search")
def search(db: sqlite3.Connection, path: str) -> Work:
    def work() -> object:
        with db:
            db.executemany("INSERT INTO notes VALUES(?)", texts)
        return [db.execute("SELECT count(*) FROM notes WHERE notes MATCH ?",
                           (f"w{i} w{i + 1}",)).fetchall() for i in range(500)]
    rng = random.Random(5)
    texts = [(" ".join(f"w{int(rng.paretovariate(0.4)) % 20000}" for _ in range(40)),)
             for _ in range(10_000)]
    db.execute("CREATE VIRTUAL TABLE notes USING fts5(body)")
    return work


# ---- JSON ----------------------------------------------------------------------------------------

PATHS = ("SELECT sum(body->>'id'), max(body->>'name'), max(body->>'$.address.city'), "
         "sum(body->>'$.address.zip'), sum(body->>'$.items[3].count') FROM docs")
statement("5 paths of text JSON", lambda db: create_documents(db, "json", 20_000, 10), PATHS, 2)
statement("5 paths of JSONB", lambda db: create_documents(db, "jsonb", 20_000, 10), PATHS, 2)
statement("json_set on small documents", lambda db: create_documents(db, "json", 20_000, 10),
          "UPDATE docs SET body = json_set(body, '$.address.zip', id, '$.seen', 1)")
statement("jsonb_set on large documents", lambda db: create_documents(db, "jsonb", 200, 1000),
          "UPDATE docs SET body = jsonb_set(body, '$.address.zip', id)", 5)
statement("json_each", lambda db: create_documents(db, "json", 10_000, 10),
          "SELECT sum(value->>'count') FROM docs, json_each(body, '$.items')")
statement("json_object and json_group_array", create_people,
          "SELECT length(json_group_array(json_object('id', id, 'email', email, 'city', city, "
          "'age', age))) FROM people")

# ---- large values --------------------------------------------------------------------------------

statement("small columns of rows with 100 KB", lambda db: create_files(db, 500, 100_000),
          "SELECT id, name, size FROM files", 50)
each_row("reading 32 KiB blobs", lambda db: create_files(db, 1000, 32768),
         "SELECT substr(data, -8) FROM files WHERE id = ?", random_ids(10_000, 1000))
each_row("UPDATE of a small column beside 100 KB", lambda db: create_files(db, 200, 100_000),
         "UPDATE files SET size = size + 1 WHERE id = ?", random_ids(500, 200))


@job("inserting 100 KB blobs")
def insert_blobs(db: sqlite3.Connection, path: str) -> Work:
    def work() -> object:
        with db:
            return db.executemany("INSERT INTO files VALUES(?, '', 0, ?)", rows).rowcount
    create_files(db, 0, 0)
    rows = [(i, random.Random(i).randbytes(100_000)) for i in range(300)]
    return work


@job("streaming 64 KiB pieces into a 16 MB blob")
def stream_blob(db: sqlite3.Connection, path: str) -> Work:
    def work() -> object:
        with db:
            db.execute("INSERT INTO files VALUES(0, '', 0, zeroblob(256 * 65536))")
            with db.blobopen("files", "data", 0) as blob:
                for _ in range(256):
                    blob.write(piece)
        return db.execute("SELECT length(data) FROM files").fetchall()
    create_files(db, 0, 0)
    piece = random.Random(6).randbytes(65536)
    return work


def patch_blob(db: sqlite3.Connection, in_transaction: bool) -> Work:
    def work() -> object:
        if in_transaction:
            db.execute("BEGIN")
        for i in range(0, 256, 4):
            with db.blobopen("files", "data", 0) as blob:
                blob.seek(i * len(piece))
                blob.write(piece)
        db.commit()
        with db.blobopen("files", "data", 0, readonly=True) as blob:
            return blob[4 * len(piece) - 8:4 * len(piece) + 8]
    create_files(db, 1, 256 * 65536)
    piece = random.Random(6).randbytes(65536)
    return work


job("patching 64 KiB pieces of a 16 MB blob")(lambda db, path: patch_blob(db, False))
job("the same patches in one transaction")(lambda db, path: patch_blob(db, True))


# ---- connections and whole files -----------------------------------------------------------------

@job("a connection for each request")
def connections(db: sqlite3.Connection, path: str) -> Work:
    def request(i: int) -> object:
        connection = connect(path)
        rows = connection.execute("SELECT email FROM people WHERE id = ?", (i,)).fetchall()
        connection.close()
        return rows
    create_orders(db)
    db.close()
    return lambda: [request(i) for i in range(500)]


@job("in-memory databases")
def in_memory(db: sqlite3.Connection, path: str) -> Work:
    def use() -> object:
        connection = connect(":memory:")
        create_people(connection, 5)
        rows = connection.execute("SELECT count(*) FROM people").fetchall()
        connection.close()
        return rows
    return lambda: [use() for _ in range(500)]


@job("temporary tables")
def temporary(db: sqlite3.Connection, path: str) -> Work:
    def use(i: int) -> object:
        db.execute("CREATE TEMP TABLE wanted(id INTEGER PRIMARY KEY)")
        with db:
            db.executemany("INSERT INTO wanted VALUES(?)", [(i + k,) for k in range(20)])
        rows = db.execute("SELECT sum(age) FROM wanted JOIN people USING(id)").fetchall()
        db.execute("DROP TABLE wanted")
        return rows
    create_people(db, ROWS // 10)
    return lambda: [use(i) for i in range(500)]


@job("a migration of 100 tables")
def migration(db: sqlite3.Connection, path: str) -> Work:
    text = "".join(f"CREATE TABLE t{i}(id INTEGER PRIMARY KEY, a TEXT UNIQUE, b INT);"
                   f"CREATE INDEX b{i} ON t{i}(b); ALTER TABLE t{i} ADD COLUMN c DEFAULT 0;"
                   for i in range(100))
    return lambda: db.executescript(f"BEGIN;{text}COMMIT").execute(
        "SELECT count(*) FROM sqlite_schema").fetchall()


@job("sqlite3_backup")
def backup(db: sqlite3.Connection, path: str) -> Work:
    def work() -> object:
        copy = connect(path + ".copy")
        db.backup(copy)
        rows = copy.execute("SELECT max(id) FROM orders").fetchall()
        copy.close()
        return rows
    create_orders(db)
    return work


statement("VACUUM", create_orders, "VACUUM")
statement("PRAGMA integrity_check", create_orders, "PRAGMA integrity_check")
