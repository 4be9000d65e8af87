# SPDX-License-Identifier: Apache-2.0
"""Small, whole applications for Python's sqlite3 module.

An application gets the path of a file that does not exist yet, and is timed from its first open to
its last close. Its result must be the same in both engines. Each one sets the pragmas that such a
program usually sets, and generates its input as it goes, so that Python holds little memory.
"""
import json
import random
import sqlite3
import zlib
from collections.abc import Callable
from contextlib import closing

from connections import connect

Application = Callable[[str], object]
APPLICATIONS: dict[str, Application] = {}
WAL = "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
SYLLABLES = "ba ce di fo gu ha je ki lo mu na pe ri so tu va we xi yo zu".split()
WORDS = [a + b + c for a in SYLLABLES for b in SYLLABLES for c in SYLLABLES[:10]]


def application(name: str) -> Callable[[Application], Application]:
    def register(function: Application) -> Application:
        APPLICATIONS[name] = function
        return function
    return register


def prose(rng: random.Random, count: int) -> str:
    """Returns words of which a few are frequent and most are rare."""
    return " ".join(WORDS[int(len(WORDS) ** rng.random()) - 1] for _ in range(count))


class Checksum:
    """Summarizes what an application shows to its user."""

    def __init__(self) -> None:
        self.value = 0

    def add(self, shown: object) -> None:
        data = shown if isinstance(shown, bytes) else repr(shown).encode()
        self.value = zlib.crc32(data, self.value)


@application("mail store")
def mail_store(path: str) -> object:
    rng, shown = random.Random(1), Checksum()
    corpus = prose(rng, 20_000)
    with closing(connect(path)) as db:
        db.executescript(WAL + """
            CREATE TABLE messages(id INTEGER PRIMARY KEY, folder TEXT, sender TEXT, subject TEXT,
                                  received INT, seen INT DEFAULT 0, flagged INT DEFAULT 0, body);
            CREATE INDEX messages_folder ON messages(folder, received)""")
        for fetch in range(40):
            with db:
                for i in range(50):
                    start, size = rng.randrange(50_000), int(500 * 140 ** rng.random() ** 0.5)
                    db.execute("INSERT INTO messages(folder, sender, subject, received, body) "
                               "VALUES('inbox', ?, ?, ?, ?)",
                               (f"{rng.choice(WORDS[:80])}@example.org", prose(rng, 6),
                                fetch * 50 + i, corpus[start:start + size]))
            for _ in range(5):
                page = db.execute("SELECT id, sender, subject, seen, flagged FROM messages "
                                  "WHERE folder = 'inbox' ORDER BY received DESC LIMIT 50 OFFSET ?",
                                  (rng.randrange(fetch + 1) * 25,)).fetchall()
                shown.add(page)
                for message, *_ in rng.sample(page, min(5, len(page))):
                    shown.add(db.execute("SELECT body FROM messages WHERE id = ?",
                                         (message,)).fetchone()[0].encode())
                    with db:
                        db.execute("UPDATE messages SET seen = 1, flagged = ? WHERE id = ?",
                                   (rng.random() < 0.2, message))
            with db:
                db.execute("UPDATE messages SET folder = 'archive' WHERE folder = 'inbox' "
                           "AND seen AND NOT flagged AND received < ?", (fetch * 50 - 200,))
            shown.add(db.execute("SELECT folder, count(*), sum(NOT seen) FROM messages "
                                 "GROUP BY folder ORDER BY folder").fetchall())
    return shown.value


@application("sync client")
def sync_client(path: str) -> object:
    rng, changes = random.Random(2), []
    for known in (30_000, 60_000):
        with closing(connect(path)) as db, db:
            db.execute("CREATE TABLE IF NOT EXISTS items(id INTEGER PRIMARY KEY, "
                       "remote_id TEXT UNIQUE, name TEXT, revision INT, size INT)")
            for i in range(known):
                remote_id, revision = f"{i * 2654435761 % 2 ** 32:08x}", rng.randrange(1000)
                row = db.execute("SELECT id, revision FROM items WHERE remote_id = ?",
                                 (remote_id,)).fetchone()
                if row is None:
                    db.execute("INSERT INTO items VALUES(NULL, ?, ?, ?, ?)",
                               (remote_id, f"folder {i % 300}/file {i}.txt", revision, i * 7))
                elif row[1] != revision:
                    db.execute("UPDATE items SET revision = ?, size = size + 1 WHERE id = ?",
                               (revision, row[0]))
            changes.append((db.total_changes,
                            db.execute("SELECT sum(revision), sum(size) FROM items").fetchone()))
    return changes


@application("web application, a connection for each request")
def web_application(path: str) -> object:
    rng, shown = random.Random(3), Checksum()
    with closing(connect(path)) as db:
        db.executescript("""
            PRAGMA journal_mode = WAL;
            CREATE TABLE users(id INTEGER PRIMARY KEY, name TEXT UNIQUE NOT NULL);
            CREATE TABLE sessions(token TEXT PRIMARY KEY, user INT NOT NULL REFERENCES users);
            CREATE TABLE posts(id INTEGER PRIMARY KEY, author INT REFERENCES users, title, body);
            CREATE TABLE comments(id INTEGER PRIMARY KEY, post INT REFERENCES posts,
                                  author INT REFERENCES users, body TEXT);
            CREATE INDEX comments_post ON comments(post)""")
        with db:
            db.executemany("INSERT INTO users VALUES(?, ?)", enumerate(WORDS[:200]))
            db.executemany("INSERT INTO sessions VALUES(?, ?)", ((f"t{i}", i) for i in range(200)))
            db.executemany("INSERT INTO posts VALUES(?, ?, ?, ?)",
                           ((i, i % 200, prose(rng, 5), prose(rng, 100)) for i in range(300)))
    for _ in range(1000):
        with closing(connect(path)) as db:
            db.execute("PRAGMA foreign_keys = ON")
            user, = db.execute("SELECT user FROM sessions WHERE token = ?",
                               (f"t{rng.randrange(200)}",)).fetchone()
            route, post = rng.random(), rng.randrange(300)
            if route < 0.1:
                with db:
                    db.execute("INSERT INTO comments VALUES(NULL, ?, ?, ?)",
                               (post, user, prose(rng, 20)))
            elif route < 0.5:
                shown.add(db.execute(
                    "SELECT p.id, title, name, (SELECT count(*) FROM comments WHERE post = p.id) "
                    "FROM posts p JOIN users u ON u.id = author ORDER BY p.id DESC LIMIT 20"
                ).fetchall())
            else:
                shown.add(db.execute("SELECT * FROM posts WHERE id = ?", (post,)).fetchone())
                shown.add(db.execute("SELECT name, body FROM comments c JOIN users u ON u.id = "
                                     "author WHERE post = ? ORDER BY c.id", (post,)).fetchall())
    return shown.value


@application("job queue")
def job_queue(path: str) -> object:
    rng, shown = random.Random(4), Checksum()
    with closing(connect(path, autocommit=True)) as producer, \
            closing(connect(path, autocommit=True)) as worker:
        producer.executescript(WAL + """
            CREATE TABLE jobs(id INTEGER PRIMARY KEY AUTOINCREMENT, priority INT, payload TEXT,
                              state TEXT DEFAULT 'ready', attempts INT DEFAULT 0);
            CREATE INDEX jobs_ready ON jobs(priority DESC, id) WHERE state = 'ready'""")
        worker.executescript(WAL)
        for _ in range(40):
            for _ in range(100):
                producer.execute("INSERT INTO jobs(priority, payload) VALUES(?, ?)", (
                    rng.randrange(3), json.dumps({"task": "resize", "image": rng.getrandbits(40)})))
            for _ in range(100):
                worker.execute("BEGIN IMMEDIATE")
                job = worker.execute("SELECT id, payload FROM jobs WHERE state = 'ready' "
                                     "ORDER BY priority DESC, id LIMIT 1").fetchone()
                worker.execute("UPDATE jobs SET state = 'running', attempts = attempts + 1 "
                               "WHERE id = ?", job[:1])
                worker.execute("COMMIT")
                shown.add(job)
                worker.execute("UPDATE jobs SET state = ? WHERE id = ?",
                               ("ready" if rng.random() < 0.1 else "done", job[0]))
            shown.add(producer.execute("SELECT state, count(*) FROM jobs GROUP BY 1 ORDER BY 1")
                      .fetchall())
            producer.execute("DELETE FROM jobs WHERE state = 'done'")
    return shown.value


@application("log loader with reports")
def log_loader(path: str) -> object:
    rng = random.Random(5)
    with closing(connect(path)) as db:
        db.execute("CREATE TABLE hits(time INT, address TEXT, url TEXT, status INT, bytes INT, "
                   "agent TEXT)")
        for first in range(0, 100_000, 10_000):
            with db:
                db.executemany("INSERT INTO hits VALUES(?, ?, ?, ?, ?, ?)", (
                    (1_700_000_000 + i * 7, f"10.0.{(r := rng.getrandbits(48)) % 20}.{r % 251}",
                     "/" + WORDS[r % 997], 404 if r % 29 == 0 else 200, r % 50_021,
                     f"Browser/{r % 13}.0 (X11; Linux x86_64)")
                    for i in range(first, first + 10_000)))
        db.executescript("CREATE INDEX hits_time ON hits(time); CREATE INDEX hits_url ON hits(url)")
        return [db.execute(report).fetchall() for report in (
            "SELECT url, count(*), sum(bytes) FROM hits GROUP BY url ORDER BY 2 DESC, 1 LIMIT 20",
            "SELECT date(time, 'unixepoch'), count(DISTINCT address), sum(status >= 400) "
            "FROM hits GROUP BY 1 ORDER BY 1",
            "SELECT address, count(*) FROM hits WHERE status = 404 GROUP BY 1 "
            "HAVING count(*) > 3 ORDER BY 1",
            "SELECT agent, count(*) FROM hits WHERE time > 1700600000 GROUP BY 1 ORDER BY 1",
            "SELECT bytes FROM hits ORDER BY bytes LIMIT 1 OFFSET 95000",
            "SELECT hour, n, sum(n) OVER (ORDER BY hour ROWS 23 PRECEDING) FROM "
            "(SELECT time / 3600 AS hour, count(*) AS n FROM hits GROUP BY 1) ORDER BY hour")]


@application("notes with full-text search")
def notes(path: str) -> object:
    rng, shown = random.Random(6), Checksum()
    with closing(connect(path)) as db:
        db.executescript(WAL + """
            CREATE TABLE notes(id INTEGER PRIMARY KEY, title TEXT, body TEXT, edited INT);
            CREATE VIRTUAL TABLE search USING fts5(title, body, content=notes, content_rowid=id);
            CREATE TRIGGER added AFTER INSERT ON notes BEGIN
                INSERT INTO search(rowid, title, body) VALUES(new.id, new.title, new.body); END;
            CREATE TRIGGER edited AFTER UPDATE ON notes BEGIN
                INSERT INTO search(search, rowid, title, body)
                VALUES('delete', old.id, old.title, old.body);
                INSERT INTO search(rowid, title, body) VALUES(new.id, new.title, new.body); END""")
        with db:
            db.executemany("INSERT INTO notes VALUES(?, ?, ?, 0)",
                           ((i, prose(rng, 4), prose(rng, 80)) for i in range(2000)))
        for now in range(300):
            with db:
                db.execute("UPDATE notes SET body = body || ' ' || ?, edited = ? WHERE id = ?",
                           (prose(rng, 8), now, rng.randrange(2000)))
            word = rng.choice(WORDS)
            for query in (word[:4] + "*", word, f"{word} {prose(rng, 1)}"):
                shown.add(db.execute(
                    "SELECT n.id, n.title, snippet(search, 1, '[', ']', '...', 8) FROM search "
                    "JOIN notes n ON n.id = search.rowid WHERE search MATCH ? "
                    "ORDER BY n.edited DESC, n.id LIMIT 10", (query,)).fetchall())
    return shown.value


@application("file archive")
def file_archive(path: str) -> object:
    rng, shown = random.Random(7), Checksum()
    noise = rng.randbytes(1 << 20)
    for names in (range(600), range(0, 600, 5)):
        with closing(connect(path)) as db, db:
            db.execute("CREATE TABLE IF NOT EXISTS files(name TEXT PRIMARY KEY, mode INT, "
                       "size INT, data BLOB)")
            for i in names:
                size = int(200 * 5000 ** rng.random())
                start = rng.randrange(len(noise) - size)
                db.execute("REPLACE INTO files VALUES(?, 420, ?, ?)",
                           (f"src/{i % 20}/{WORDS[i]}", size, noise[start:start + size]))
    with closing(connect(path)) as db:
        shown.add(db.execute("SELECT name, mode, size FROM files ORDER BY name").fetchall())
        with db:
            db.execute("DELETE FROM files WHERE name GLOB 'src/7/*'")
        for data, in db.execute("SELECT data FROM files ORDER BY name"):
            shown.add(data)
    return shown.value


@application("key-value cache with eviction")
def key_value_cache(path: str) -> object:
    rng, shown, stored = random.Random(8), Checksum(), 0
    with closing(connect(path, autocommit=True)) as db:
        db.executescript(WAL + """
            CREATE TABLE cache(key TEXT PRIMARY KEY, used INT, size INT, value BLOB);
            CREATE INDEX cache_used ON cache(used)""")
        for now in range(10_000):
            key = f"page:{int(50_000 ** rng.random())}"
            row = db.execute("SELECT value FROM cache WHERE key = ?", (key,)).fetchone()
            if row:
                shown.add(row[0])
                db.execute("UPDATE cache SET used = ? WHERE key = ?", (now, key))
                continue
            value = rng.randbytes(rng.randrange(100, 4000))
            db.execute("INSERT INTO cache VALUES(?, ?, ?, ?)", (key, now, len(value), value))
            stored += len(value)
            if stored > 4_000_000:
                stored -= sum(size for size, in db.execute(
                    "DELETE FROM cache WHERE key IN (SELECT key FROM cache ORDER BY used LIMIT 50) "
                    "RETURNING size"))
    return shown.value, stored


@application("shop with foreign keys and triggers")
def shop(path: str) -> object:
    rng, shown = random.Random(9), Checksum()
    with closing(connect(path)) as db:
        db.executescript(WAL + """
            PRAGMA foreign_keys = ON;
            CREATE TABLE customers(id INTEGER PRIMARY KEY, email TEXT UNIQUE NOT NULL);
            CREATE TABLE products(id INTEGER PRIMARY KEY, name TEXT, cents INT,
                                  stock INT CHECK (stock >= 0));
            CREATE TABLE orders(id INTEGER PRIMARY KEY, total INT DEFAULT 0,
                                customer INT NOT NULL REFERENCES customers ON DELETE CASCADE);
            CREATE TABLE lines(order_id INT REFERENCES orders ON DELETE CASCADE,
                               product INT REFERENCES products, count INT,
                               PRIMARY KEY (order_id, product));
            CREATE INDEX orders_customer ON orders(customer);
            CREATE TRIGGER sold AFTER INSERT ON lines BEGIN
                UPDATE products SET stock = stock - new.count WHERE id = new.product;
                UPDATE orders SET total = total + new.count *
                    (SELECT cents FROM products WHERE id = new.product) WHERE id = new.order_id;
            END""")
        with db:
            db.executemany("INSERT INTO customers VALUES(?, ? || '@example.org')",
                           enumerate(WORDS[:2000]))
            db.executemany("INSERT INTO products VALUES(?, ?, ?, 70)",
                           ((i, prose(rng, 3), rng.randrange(100, 9000)) for i in range(500)))
        for _ in range(4000):
            customer = rng.randrange(2000)
            try:
                with db:
                    order = db.execute("INSERT INTO orders(customer) VALUES(?)",
                                       (customer,)).lastrowid
                    db.executemany("INSERT INTO lines VALUES(?, ?, ?)", [
                        (order, product, rng.randint(1, 3))
                        for product in rng.sample(range(500), rng.randint(1, 6))])
            except sqlite3.IntegrityError:
                shown.add("sold out")
            shown.add(db.execute("SELECT o.id, total, name, count FROM orders o JOIN lines ON "
                                 "order_id = o.id JOIN products p ON p.id = product "
                                 "WHERE customer = ? ORDER BY o.id, p.id", (customer,)).fetchall())
        with db:
            db.execute("DELETE FROM customers WHERE id % 10 = 0")
        shown.add(db.execute("SELECT name, sum(count * cents) FROM lines JOIN products ON id = "
                             "product GROUP BY id ORDER BY 2 DESC, id LIMIT 20").fetchall())
    return shown.value


@application("test suite that creates and rolls back")
def test_suite(path: str) -> object:
    shown = Checksum()
    with closing(connect(path, autocommit=True)) as db:
        db.execute("PRAGMA foreign_keys = ON")
        for module in range(60):
            db.execute("BEGIN")
            for t in range(12):
                db.execute(f"CREATE TABLE model{t}(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT "
                           f"NOT NULL UNIQUE, parent INT REFERENCES model{t // 2}, score INT)")
                db.execute(f"CREATE INDEX model{t}_parent ON model{t}(parent)")
                db.executemany(f"INSERT INTO model{t} VALUES(NULL, ?, 1, ?)",
                               zip(WORDS, range(module, module + 10)))
            for test in range(25):
                t = test % 12
                db.execute("SAVEPOINT test")
                db.execute(f"INSERT INTO model{t}(name, parent, score) VALUES('new', 2, 5)")
                db.execute(f"UPDATE model{t} SET score = score + ? WHERE parent = 1", (test,))
                shown.add(db.execute(f"SELECT c.name, c.score, p.name FROM model{t} c JOIN "
                                     f"model{t // 2} p ON p.id = c.parent ORDER BY c.id")
                          .fetchall())
                db.execute("ROLLBACK TO test")
                db.execute("RELEASE test")
            db.execute("ROLLBACK")
        shown.add(db.execute("SELECT count(*) FROM sqlite_master").fetchone())
    return shown.value


@application("JSON event store with a migration")
def event_store(path: str) -> object:
    rng, shown = random.Random(11), Checksum()
    with closing(connect(path)) as db:
        db.executescript(WAL + "CREATE TABLE events(id INTEGER PRIMARY KEY, data TEXT)")
        for _ in range(200):
            with db:
                db.executemany("INSERT INTO events(data) VALUES(?)", ((json.dumps({
                    "type": rng.choice(("view", "click", "buy")), "user": rng.randrange(1000),
                    "tags": rng.sample(SYLLABLES, 3), "cents": rng.randrange(5000)}),)
                    for _ in range(100)))
    with closing(connect(path)) as db:
        db.executescript(WAL + """
            BEGIN;
            CREATE TABLE new_events(id INTEGER PRIMARY KEY, user INT NOT NULL, data TEXT);
            INSERT INTO new_events SELECT id, data ->> 'user', json_remove(data, '$.user')
            FROM events;
            DROP TABLE events;
            ALTER TABLE new_events RENAME TO events;
            CREATE INDEX events_user ON events(user);
            COMMIT""")
        for user in range(1000):
            shown.add(db.execute("SELECT data ->> 'type', sum(data ->> 'cents') FROM events "
                                 "WHERE user = ? GROUP BY 1 ORDER BY 1", (user,)).fetchall())
        shown.add(db.execute("SELECT value, count(*) FROM events, json_each(data, '$.tags') "
                             "GROUP BY 1 ORDER BY 1").fetchall())
    return shown.value
