# SPDX-License-Identifier: Apache-2.0
"""Builds a database with every kind of data, and reads each kind back.

As a program: every_kind.py SDB FILE. Object drives and server logs go to the current folder.
"""
import json
import os
import random
import socket
import subprocess
import sys
import urllib.request
from collections import namedtuple

sys.path.append(os.path.join(os.path.dirname(__file__), "../../lib"))
from cluster_harness import free_address  # noqa: E402
from sdb_server import serve  # noqa: E402

# `item` is a name that `sdb kinds` lists. `query` and the exact entries of `keyspaces` read it.
Kind = namedtuple("Kind", "item query keyspaces", defaults=("", ()))

KINDS = {
    "tables": Kind("plain", "SELECT * FROM plain_view; PRAGMA user_version"),
    "lsm-tables": Kind("wide", "SELECT * FROM wide"),
    "materialized-views": Kind("sales_by_day", "SELECT * FROM sales_by_day"),
    "module-tables": Kind("foreign_table"),
    "keyspaces": Kind("packed", "", ("it's plain", "packed", "expiring", "empty", "large")),
    "keyspace-tables": Kind("entries", "SELECT * FROM entries"),
    "crdts": Kind("counters", "", ("counters",)),
    "compression-dictionaries": Kind("trained", "", ("trained",)),
    "sync-state": Kind("sdb/sync/packed", "", ("sdb/sync/packed",)),
    "snapshots": Kind("monday"),
    "prepared-transactions": Kind("transfer", "SELECT id FROM sdb_prepared_transactions"),
    "column-tables": Kind("facts", "SELECT * FROM facts"),
    "series": Kind("cpu", "SELECT * FROM cpu"),
    "rollups": Kind("cpu_daily", "SELECT * FROM cpu_daily"),
    "collections": Kind("books", "SELECT doc, version, created FROM books"),
    "graphs": Kind("graph", "SELECT * FROM graph"),
    "fts3-tables": Kind("memos", "SELECT docid, * FROM memos WHERE body MATCH 'tea'"),
    "fts5-tables": Kind("mail", "SELECT rowid, * FROM mail('tea')"),
    "fulltext-indexes": Kind("notes_text", "SELECT * FROM notes WHERE body MATCH 'tea'"),
    "rtree-tables": Kind("boxes", "SELECT * FROM boxes WHERE x0 < 5"),
    "spatial-indexes": Kind("places_at", "SELECT id FROM places WHERE ST_Intersects(at, "
                                         "ST_MakeEnvelope(0, 0, 5, 5))"),
    "vector-indexes": Kind("photos_near", "SELECT id FROM vector_top_k('photos_near', '[9,8]', 1)"),
    "queues": Kind("work", "SELECT id, body FROM queue_messages('work')", ("sdb/queues",)),
    "topics-and-streams": Kind("orders", "", ("sdb/topics1",)),
    "events": Kind("cart-1", "SELECT * FROM events_log()", ("sdb/events",)),
    "projections": Kind("totals", "SELECT * FROM totals"),
    "jobs": Kind("nightly", "SELECT name FROM job_list()", ("sdb/jobs",)),
    "sagas": Kind("checkout", "", ("sdb/sagas",)),
    "notifications": Kind("sdb/notifications", "", ("sdb/notifications",)),
    "objects": Kind("files", "SELECT object_get('files', 'k')", ("sdb/objects",)),
    "object-drives": Kind("drive1"),
    "redis-hashes": Kind("cart", "", ("sdb/resp1/redis",)),
    "redis-scripts": Kind("sdb/resp-shared", "", ("sdb/resp-shared",)),
    "sharded-keyspaces": Kind("bank"),
    "leaderless-replicas": Kind("sdb/leaderless/carts", "", ("sdb/leaderless/carts",)),
    "tokens": Kind("sdb/tokens", "", ("sdb/tokens",)),
    "locks": Kind("sdb/locks", "", ("sdb/locks",)),
    "registered-services": Kind("sdb/services", "", ("sdb/services",)),
    "balancer-pools": Kind("sdb/balancer", "", ("sdb/balancer",)),
    "gateway-routes": Kind("sdb/gateway", "", ("sdb/gateway", "sdb/gateway-keys")),
    "search-indexes": Kind("sdb/search/pages", "", ("sdb/search/pages", "sdb/search-text/pages")),
    "chats": Kind("sdb/chat", "", ("sdb/chat",)),
    "influx-buckets": Kind("sdb/influx-buckets", "", ("sdb/influx-buckets",)),
    "server-records": Kind("sdb/requests", "", ("sdb/requests",)),
    "other-internal-keyspaces": Kind("sdb/later", "", ("sdb/later",)),
}

PROJECTION = """SELECT projection_define('totals', '{"schema": "CREATE TABLE {totals}(n)",
  "inline": true, "handlers": {"*": "INSERT INTO {totals} VALUES (1)"}}');"""

SCRIPT = """
PRAGMA user_version = 7;
CREATE TABLE plain(id INTEGER PRIMARY KEY, name UNIQUE);
CREATE VIEW plain_view AS SELECT * FROM plain;
INSERT INTO plain SELECT value, 'name ' || value FROM generate_series(1, 50);
CREATE TABLE wide(id INTEGER PRIMARY KEY, v) ENGINE = LSM;
INSERT INTO wide VALUES (1, 'one'), (2, x'02');
CREATE TABLE sales(day, amount);
CREATE MATERIALIZED VIEW sales_by_day AS SELECT day, sum(amount), max(amount) FROM sales GROUP BY 1;
INSERT INTO sales VALUES (1, 2), (1, 3.5), (2, 4);
CREATE TABLE facts(day DATE, amount DECIMAL(9, 2)) ENGINE = COLUMN;
INSERT INTO facts VALUES ('2024-05-01', 9.5), ('2024-05-02', 20);
CREATE TABLE cpu(time TIMESTAMP, host TEXT, usage REAL) ENGINE = SERIES;
CREATE VIRTUAL TABLE cpu_daily USING series_rollup(cpu, '1d');
INSERT INTO cpu VALUES ('2024-05-01 09:00', 'web1', 20), ('2024-05-01 09:30', 'web1', 40);
CREATE VIRTUAL TABLE entries USING keyspace(packed);
CREATE VIRTUAL TABLE books USING collection;
INSERT INTO books(doc) VALUES ('{"_id": 1, "title": "Plain Bread"}');
CREATE VIRTUAL TABLE memos USING fts4(body);
INSERT INTO memos VALUES ('black tea'), ('milk');
CREATE VIRTUAL TABLE mail USING fts5(body);
INSERT INTO mail VALUES ('green tea'), ('coffee');
CREATE TABLE notes(id INTEGER PRIMARY KEY, body);
CREATE INDEX notes_text ON notes USING fulltext(body);
INSERT INTO notes VALUES (1, 'black tea'), (2, 'water');
CREATE VIRTUAL TABLE boxes USING rtree(id, x0, x1);
INSERT INTO boxes VALUES (1, 1, 2), (2, 8, 9);
CREATE TABLE photos(id INTEGER PRIMARY KEY, v VECTOR(2)) STRICT;
CREATE INDEX photos_near ON photos USING vector(v);
INSERT INTO photos VALUES (1, '[1,1]'), (2, '[9,9]');
CREATE TABLE places(id INTEGER PRIMARY KEY, at);
CREATE INDEX places_at ON places USING spatial(at);
INSERT INTO places VALUES (1, ST_Point(1, 1)), (2, ST_Point(9, 9));
SELECT queue_create('work', '{"max_attempts": 9}'), queue_send('work', 'first');
SELECT topic_create('orders'), topic_publish('orders', 'lamp');
SELECT job_schedule('nightly', '{"in": "100h", "sql": "SELECT 1"}');
SELECT bucket_create('files'), object_put('files', 'k', 'data');
""" + PROJECTION + """
SELECT events_append('cart-1', 'Added');
BEGIN;
PRAGMA writable_schema = ON;
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table', 'foreign_table',
  'foreign_table', 0, 'CREATE VIRTUAL TABLE foreign_table USING of_a_program(a)');
PRAGMA writable_schema = OFF;
COMMIT;
create packed --engine lsm-leveled:3 --compression zstd:7
create expiring --compression lz4 --ttl 100h
create empty
put expiring key value
put sdb/later key value
"""


def run(sdb, *arguments, stdin=b"", status=0):
    """Returns standard output as bytes, and standard error as text. A status of None is any."""
    done = subprocess.run([sdb, *arguments], input=stdin, capture_output=True)
    assert status in (None, done.returncode), (arguments, done.returncode, done.stderr)
    return done.stdout, done.stderr.decode()


def add_server_kinds(sdb, file):
    member = free_address()
    drives = ",".join(os.path.abspath(f"drive{i}") for i in (1, 2, 3))
    settings = [f"leaderless.members={member}", f"leaderless.self={member}",
                "leaderless.keyspaces=carts", f"objects.drives={drives}", "outbound.allow=loopback"]
    with serve(sdb, "--chat", "--gateway", "127.0.0.1:0", *(f"--set={each}" for each in settings),
               database=file) as server:
        call, backends = server.request, {"backends": [server.address]}
        call("POST", "/v1/crdt/counters/stock",
             {"type": "pn-counter", "op": "increment", "amount": 10})
        call("POST", "/api/v2/write?bucket=home", b"room,name=lab heat=21 1700000000000000000")
        call("PUT", "/v1/leaderless/carts/ann", b"tea")
        call("POST", "/v1/locks/report/acquire", {"ttl_ms": 3600000})
        call("PUT", "/v1/services/web/web-1", {"address": "127.0.0.1", "port": 8080})
        call("PUT", "/v1/balancer/pools/web", backends)
        call("PUT", "/v1/gateway/routes/all", {"path": "/all", "pool": backends})
        call("POST", "/v1/gateway/keys", {"consumer": "partner"})
        call("POST", "/v1/chat/register", {"name": "user1", "password": "only an example"})
        steps = {"steps": [{"name": "pay", "action": f"http://{server.address}/health"}]}
        run(sdb, "saga", "define", f"http://{server.address}", "checkout", "-",
            "--token-file", f"{file}.token", stdin=json.dumps(steps).encode())
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(urllib.request.Request(
            f"http://{server.address}/v1/kv/it's%20plain/key", b"\0\xff'", method="PUT",
            headers={"Authorization": f"Bearer {server.token}", "Idempotency-Key": "1"})).close()
        with socket.create_connection(("127.0.0.1", server.resp_port)) as redis:
            redis.sendall(f"AUTH {server.token}\r\nSET a 1\r\nHSET cart a b\r\nRPUSH jobs x\r\n"
                          "ZADD scores 1 x\r\nCONFIG SET maxmemory 0\r\nQUIT\r\n".encode())
            assert redis.makefile("rb").read().split() == b"+OK +OK :1 :1 :1 +OK +OK".split()


def build(sdb, file):
    """Creates all kinds but sharded keyspaces, which add_shard_catalog adds."""
    run(sdb, file, stdin=SCRIPT.encode())
    run(sdb, "sync", "enable", file, "packed")
    run(sdb, "kv", "put", file, "packed", "key", "value", "--ttl", "50h")
    run(sdb, "kv", "put", file, "large", "", "-", stdin=bytes(range(251)) * 1100)
    words = random.Random(1).randbytes(750).hex()
    run(sdb, "import", file, "trained", "-", "--format=tsv", "--compression=zstd", "--value=v",
        stdin=("k\tv\n" + "".join(f"{i}\t{i} {words}\n" for i in range(400))).encode())
    run(sdb, "kv", "train", file, "trained")
    run(sdb, "cypher", file, "CREATE (:Person {name: 'a'})-[:KNOWS]->(:Person)")
    run(sdb, "notify", "put", file, "template", "confirmed", "-", stdin=b'{"text": "Thanks"}')
    os.makedirs("pages", exist_ok=True)
    with open("pages/tea.md", "w") as page:
        page.write("# Green tea\nBrew the leaves.\n")
    run(sdb, "search", "crawl", file, "pages", "pages")
    add_server_kinds(sdb, file)
    run(sdb, "snapshot", "make", file, "monday")
    run(sdb, file, "BEGIN; INSERT INTO plain VALUES (99, 'x'); PREPARE TRANSACTION 'transfer'")


def add_shard_catalog(sdb, file):
    """A cluster cannot have leaderless keyspaces or local drives, so this writes its catalog."""
    run(sdb, "kv", "put", file, "sdb/shards", "name/bank", "")


def items(sdb, file):
    """Maps each kind in the file to the names of its items."""
    found = {}
    for row in json_rows(run(sdb, "kinds", file, "--json")[0]):
        found.setdefault(row["kind"], []).append(row["name"])
    return found


def json_rows(text):
    return json.loads(text) if text[:1] == b"[" else list(map(json.loads, text.splitlines()))


def contents(sdb, file, names=KINDS):
    """Maps each of these kinds to all that can be read of it, in one run of the shell."""
    script = ""
    for name in names:
        script += f".print @@{name}\n{KINDS[name].query};\n"
        script += "".join(f'export "{each}" - --format dump\n' for each in KINDS[name].keyspaces)
    parts = run(sdb, "--readonly", file, stdin=script.encode())[0]
    found = {}
    for name in reversed(list(names)):
        parts, found[name] = parts.split(f"@@{name}\n".encode())
    return found


if __name__ == "__main__":
    build(*sys.argv[1:])
    add_shard_catalog(*sys.argv[1:])
