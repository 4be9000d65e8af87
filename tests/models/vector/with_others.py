# SPDX-License-Identifier: Apache-2.0
"""Vector search with other features. Usage: with_others.py SDB CASE[-derived]"""
import base64
import contextlib
import json
import math
import random
import sqlite3
import struct
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request

from cluster_harness import Cluster, wait_for
from sdb_server import serve

SDB = sys.argv[1]
CASE, _, CODES = sys.argv[2].partition("-")
SCHEMA = ["CREATE TABLE t(id INTEGER PRIMARY KEY, v VECTOR(8)) STRICT",
          f"CREATE INDEX near ON t USING vector(v) WITH (codes = {CODES or 'stored'})"]
QUERY = [0.5] * 8
NEAREST = f"SELECT id FROM t INDEXED BY near ORDER BY l2_distance(v, '{QUERY}', 100) LIMIT 10"
random.seed(1)
ROWS = {i: [random.randrange(1024) / 1024 for _ in range(8)] for i in range(1, 1501)}


def sdb(*arguments, stdin=None):
    done = subprocess.run([SDB, *arguments], input=stdin, capture_output=True, text=True)
    assert done.returncode == 0, (arguments, done.stderr)
    return done.stdout


def insert(first, last):
    return "INSERT INTO t VALUES " + ",".join(f"({i}, '{ROWS[i]}')" for i in range(first, last + 1))


def nearest(ids):
    return sorted(ids, key=lambda i: math.dist(ROWS[i], QUERY))[:10]


def verify(file, ids=ROWS):
    assert [int(word) for word in sdb(file, NEAREST).split()] == nearest(ids)
    assert sdb("check", file).startswith("sound")


def copies():
    sdb("a.sdb", stdin=";".join([*SCHEMA, insert(1, 1500), ""]))
    sdb("backup", "a.sdb", "backup.sdb")
    sdb("text.sdb", stdin=sdb("a.sdb", ".dump"))
    sdb("export", "a.sdb", "a.dump")
    sdb("import", "binary.sdb", "a.dump")
    sdb("a.sdb", "VACUUM INTO 'vacuumed.sdb'", "VACUUM")
    for file in ("a.sdb", "backup.sdb", "text.sdb", "binary.sdb", "vacuumed.sdb"):
        verify(file)
    notices = subprocess.run([SDB, "export", "a.sdb", "a.db"], capture_output=True).stderr
    if b"built without libsqlite3" not in notices:
        assert b'vector-indexes "near"' in notices, notices
        with contextlib.closing(sqlite3.connect("a.db")) as plain:
            assert plain.execute("SELECT v FROM t WHERE id = 1").fetchall() == [
                (struct.pack("<8f", *ROWS[1]),)]


def invalid_rows() -> None:
    """SQLite, like earlier releases, stores anything in these columns."""
    types = ("VECTOR halfvec INT8VEC BIT F32_BLOB F64_BLOB F16_BLOB FB16_BLOB F8_BLOB F1BIT_BLOB "
             "FLOAT32 FLOAT64 FLOAT16 FLOATB16 FLOAT1BIT").split()
    with contextlib.closing(sqlite3.connect("a.db")) as plain:
        plain.executescript("BEGIN;" + "".join(
            f"CREATE TABLE {t}(v {t}(70)); INSERT INTO {t} VALUES ('x');" for t in types) + "END")
    sdb("import", "imported.sdb", "a.db")
    sdb("convert", "a.db")
    dump = sdb("a.db", ".dump")
    assert [line for line in dump.splitlines() if "PRAGMA" in line] == [
        "PRAGMA foreign_keys=OFF;", "PRAGMA loading_dump=ON;"]
    sdb("text.sdb", stdin=dump)
    for file in ("imported.sdb", "a.db", "text.sdb"):
        assert sdb(file, *(f"SELECT v FROM {t}" for t in types)) == "x\n" * len(types), file
        refused = subprocess.run([SDB, file, "UPDATE vector SET v = '[1]'"], capture_output=True)
        assert b"expected a vector of 70 dimensions" in refused.stderr, refused


def write_inputs():
    with open("rows.csv", "w") as file:
        file.write("id,v\n" + "".join(f'{i},"{v}"\n' for i, v in ROWS.items()))
    with open("rows.jsonl", "w") as file:
        file.write("".join(json.dumps({"id": i, "v": v}) + "\n" for i, v in ROWS.items()))


def verify_import(name):
    sdb(f"{name}.1.sdb", *SCHEMA)
    sdb("import", f"{name}.1.sdb", name, "--table", "t")
    verify(f"{name}.1.sdb")
    sdb(f"{name}.2.sdb", *SCHEMA, f"INSERT INTO t SELECT id, v FROM '{name}'")
    verify(f"{name}.2.sdb")
    exact = sdb(":memory:", f"SELECT id FROM '{name}' ORDER BY l2_distance(v, '{QUERY}') LIMIT 10")
    assert [int(word) for word in exact.split()] == nearest(ROWS)


def imports():
    write_inputs()
    verify_import("rows.csv")
    verify_import("rows.jsonl")


def number_like_types():
    """These type names contain INT and FLOA, which SQLite's affinity rules look for."""
    schema = "CREATE TABLE t(i INT8VEC(2), f FLOAT32(2)) STRICT"
    sdb("a.sdb", schema, "INSERT INTO t VALUES ('[1,-2]', '[0.5,3]')")
    for name in ("a.csv", "a.parquet"):
        sdb("export", "a.sdb", name, "--table", "t")
    with open("a.jsonl", "w") as file:
        print('{"i": [1, -2], "f": [0.5, 3]}', file=file)
    for name in ("a.csv", "a.parquet", "a.jsonl"):
        sdb(f"{name}.sdb", schema)
        sdb("import", f"{name}.sdb", name, "--table", "t")
        assert sdb(f"{name}.sdb", ".dump") == sdb("a.sdb", ".dump"), name
        sdb(f"{name}.plain.sdb", schema.removesuffix("STRICT"))
        sdb("import", f"{name}.plain.sdb", name, "--table", "t")
        assert sdb(f"{name}.plain.sdb", "SELECT vector_extract(i), vector_extract(f) FROM t") == (
            "[1,-2]|[0.5,3]\n"), name


def mixed_cells() -> None:
    with open("a.csv", "w") as file:
        file.write("v,b,at\n[2],1010,2024-01-01 10:00:00\n\\x0000803f,1100,\n")
    for number, kind in enumerate(("", "STRICT", "ENGINE = column")):
        sdb(f"{number}.sdb", f"CREATE TABLE t(v VECTOR(1), b F1BIT_BLOB(4), at TEXT) {kind}")
        sdb("import", f"{number}.sdb", "a.csv", "--table", "t")
        assert sdb(f"{number}.sdb", "SELECT vector_extract(v), hamming_distance(b, '1010') "
                   "FROM t") == "[2]|0.0\n[1]|2.0\n", kind
    missing = subprocess.run([SDB, "import", "0.sdb", "none.parquet", "--table", "t"],
                             capture_output=True)
    assert b"nothing was imported" in missing.stderr, missing
    # The static type of a file's timestamp must not pass for that of a vector.
    assert sdb("0.sdb", "SELECT at + INTERVAL 1 DAY FROM 'a.csv'").startswith("2024-01-02")


def parquet():
    write_inputs()
    subprocess.run(["duckdb", "-c", "COPY (SELECT id, v::FLOAT[] AS v FROM 'rows.jsonl') "
                    "TO 'rows.parquet'"], check=True)
    verify_import("rows.parquet")


def blob(vector):
    return {"base64": base64.b64encode(struct.pack(f"<{len(vector)}f", *vector)).decode()}


def processes():
    with serve(SDB) as server:
        for statement in SCHEMA:
            server.sql(statement)
        for first in range(1, 1500, 500):
            with subprocess.Popen([SDB, "test.sdb", insert(first, first + 249)]) as other:
                server.sql(insert(first + 250, first + 499))
            assert other.returncode == 0
            assert server.sql(NEAREST) == [[i] for i in nearest(range(1, first + 500))]
            verify("test.sdb", range(1, first + 500))
        server.request("POST", "/v1/sql", {"sql": "INSERT INTO t VALUES (0, ?)",
                                           "params": [blob(QUERY)]})
        reply = server.request("POST", "/v1/sql", {
            "sql": "SELECT id, v FROM t ORDER BY l2_distance(v, ?) LIMIT 1",
            "params": [blob(QUERY)]})
        assert reply["rows"] == [[0, blob(QUERY)]], reply


def drop_in():
    with contextlib.closing(sqlite3.connect("a.db")) as db:
        db.executescript(";".join(SCHEMA))
        db.executemany("INSERT INTO t VALUES (?, ?)",
                       [(i, struct.pack("<8f", *v)) for i, v in ROWS.items()])
        assert [i for i, in db.execute(NEAREST)] == nearest(ROWS)
        db.rollback()
        assert db.execute(NEAREST).fetchall() == []


def documents():
    def binary(data, subtype):
        return {"$binary": {"base64": base64.b64encode(data).decode(), "subType": subtype}}

    def stored(i):
        floats = struct.pack("<8f", *ROWS[i])
        return [ROWS[i], binary(floats, "00"), binary(b"\x27\x00" + floats, "09")][i % 3]

    def run(*later, **search):
        stage = {"path": "e.v", "queryVector": QUERY, "limit": 10, "similarity": "euclidean"}
        pipeline = json.dumps([{"$vectorSearch": {**stage, **search}}, *later])
        done = subprocess.run([SDB, "doc", "aggregate", "a.sdb", "c", pipeline], text=True,
                              capture_output=True)
        return done.stderr or [json.loads(line) for line in done.stdout.splitlines()]

    with open("c.jsonl", "w") as file:
        for document in [{"_id": 0}, *({"_id": i, "n": i, "e": {"v": stored(i)}} for i in ROWS)]:
            print(json.dumps(document), file=file)
    sdb("import", "a.sdb", "c.jsonl", "--collection", "c")
    assert [d["_id"] for d in run()] == nearest(ROWS), run()
    assert [d["_id"] for d in run(filter={"n": {"$lte": 50}})] == nearest(range(1, 51))
    assert len(run(limit=5000)) == len(ROWS)
    best, = run({"$project": {"s": {"$meta": "vectorSearchScore"}}}, limit=1)
    assert math.isclose(best["s"], 1 / (1 + math.dist(ROWS[best["_id"]], QUERY)), rel_tol=1e-5)
    assert run(queryVector=ROWS[7], similarity="cosine")[0]["_id"] == 7
    assert "_id 1: expected a vector of 2 dimensions, got 8" in run(queryVector=[1, 2])
    assert "only numbers" in run(queryVector=["a"]) and "limit" in run(limit=0)
    assert "an array or binary data, got int" in run(path="n")
    assert "float32 or int8" in run(queryVector=binary(b"\x10\x00\xff", "09"))


def search():
    def query(**parameters):
        text = urllib.parse.urlencode({"effort": 100, **parameters})
        return server.request("POST", f"/v1/search/s/query?{text}", QUERY)

    def ids(reply):
        return [int(hit["id"]) for hit in reply["hits"]]

    def refusal(*request):
        try:
            server.request(*request)
        except urllib.error.HTTPError as error:
            assert error.code // 100 == 4, error.code
            return error.read().decode()
        raise AssertionError(request)

    first, second, *_ = best = nearest(ROWS)
    far = max(ROWS, key=lambda i: math.dist(ROWS[i], QUERY))
    option = {"field": "e", "dimensions": 8, "metric": "l2"}
    with serve(SDB, "--no-auth") as server:
        server.request("PUT", "/v1/search/s", {"vector": option})
        server.request("POST", "/v1/search/s/documents", [{"id": 0, "body": "no vector"}] + [
            {"id": i, "n": i, "odd": i % 2, "body": "green tea" if i in (second, far) else "water",
             "e": v if i % 2 else blob(v)["base64"]} for i, v in ROWS.items()])
        assert ids(query()) == best and query()["total"] == 100
        assert ids(query(filter="n<=40")) == nearest(range(1, 41))
        hybrid = query(q="tea", neighbors=5, facet="odd")
        assert hybrid["total"] == 6 == sum(value["count"] for value in hybrid["facets"]["odd"])
        assert ids(hybrid)[0] == second and set(ids(hybrid)) == {far, *best[:5]}, hybrid
        assert [("<mark>" in hit["snippet"]) for hit in hybrid["hits"]] == [
            i in (second, far) for i in ids(hybrid)]
        assert ids(query(q="water", limit=40))[20:] == ids(query(q="water", limit=20, offset=20))
        request = urllib.request.Request(
            f"http://{server.address}/v1/search/s/query?effort=100", struct.pack("<8f", *QUERY),
            {"Content-Type": "application/octet-stream"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as reply:
            assert ids(json.load(reply)) == best
        server.request("DELETE", f"/v1/search/s/documents/{first}")
        server.request("POST", "/v1/search/s/documents", [{"id": second}, {"id": far, "e": QUERY}])
        assert ids(query(limit=9)) == [far, *best[2:]]
        assert "8 dimensions, got 1" in refusal("POST", "/v1/search/s/query", [1])
        assert "got 1" in refusal("POST", "/v1/search/s/documents", {"id": 1, "e": [1]})
        assert "sort" in refusal("POST", "/v1/search/s/query?sort=n", QUERY)
        assert "drop it" in refusal("PUT", "/v1/search/s", {"vector": {**option, "dimensions": 9}})
        assert "dimensions" in refusal("PUT", "/v1/search/t", {"vector": {"field": "e"}})
        refusal("PUT", "/v1/search/t", {"vector": 5})
    sdb("text.sdb", stdin=sdb("test.sdb", ".dump"))
    with serve(SDB, "--no-auth", database="text.sdb") as server:
        assert ids(query(limit=9)) == [far, *best[2:]]
        server.request("DELETE", "/v1/search/s")
        server.request("POST", "/v1/search/s/documents", {"id": 1})
        assert "has no option" in refusal("POST", "/v1/search/s/query", QUERY)


def cluster():
    with Cluster(SDB) as nodes:
        first_leader, *others = nodes.roles()
        for statement in [*SCHEMA, insert(1, 700)]:
            others[0].sql(statement)
        for node in nodes.running():
            assert node.sql(NEAREST) == [[i] for i in nearest(range(1, 701))]
        first_leader.stop()
        nodes.leader().sql(insert(701, 1500))
        nodes.leader().sql("DELETE FROM t WHERE id <= 600")
        assert first_leader.start()
        wait_for(lambda: first_leader.request("GET", "/v1/kv").status == 200, "the node to return")
        for node in nodes.running():
            assert node.sql(NEAREST) == [[i] for i in nearest(range(601, 1501))]
            assert node.sql("PRAGMA integrity_check") == [["ok"]]


globals()[CASE]()
