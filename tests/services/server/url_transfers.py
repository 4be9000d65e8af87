# SPDX-License-Identifier: Apache-2.0
"""The checks of url_transfers.sh. Usage: url_transfers.py SDB CHECK"""
import glob
import http.server
import json
import os
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.error import HTTPError

from cluster_harness import Cluster
from sdb_server import serve

SDB = sys.argv[1]


def sdb(*args, status=0, text=""):
    done = subprocess.run([SDB, *args], input=text, capture_output=True, encoding="latin-1")
    assert done.returncode == status, done
    assert not os.listdir("scratch") + glob.glob("*.part-*") + glob.glob("*-sending-*")
    return done.stderr if status else done.stdout


def both(server, command, *args, **options):
    return [sdb(command, *where, *args, **options)
            for where in (["local.sdb"],
                          [f"http://{server.address}", "--token-file=test.sdb.token"])]


def same_export(server, *args):
    local, remote = both(server, "export", *args, "-")
    assert local and local == remote, (args, local, remote)


def tables():
    schema = """CREATE TABLE "o'd"(id INTEGER PRIMARY KEY, zip TEXT UNIQUE, ok BOOLEAN, j JSON,
                    price DECIMAL(30, 2) DEFAULT 1, tag TEXT NOT NULL DEFAULT 'none') STRICT"""
    with serve(SDB) as server:
        server.sql(schema)
        sdb("local.sdb", schema)
        for table, text, *options in [
                ("o'd", "zip,ok,j,price\n007,true,[1],1234567890123456789012.5\n8,,,\n007,,,\n",
                 "--keep-going"),
                ('n"ew', "day,x,s,b\n2024-01-31,0.30000000000000004,=1,\\xff00\n,,\"\",\n",
                 "--engine=column")]:
            reports = both(server, "import", "-", "--table", table, "--json", *options, text=text)
            local, remote = ({**json.loads(report), "seconds": 0} for report in reports)
            assert local == remote, reports
            same_export(server, "--table", table, "--format=jsonl")
        same_export(server, "--query", "SELECT sql, ';' a, x'' a, -name rowid FROM sqlite_schema;")
        same_export(server, "--table=o'd", "--format=parquet")
        url = f"http://{server.address}"
        os.environ["SDB_TOKEN"] = server.token
        for start in "", "WITH c AS (SELECT 1) ":
            query = start + 'DELETE FROM "o\'d" RETURNING *'
            error = sdb("export", url, "-", "--query", query, status=1)
            assert "must be a SELECT" in error and "DESCRIBE" not in error, error
        server.sql("CREATE TABLE b(v BLOB); INSERT INTO b VALUES (x'00ff'), (x'61'), ('a')")
        rows = server.sql("FROM b")
        sdb("import", url, "-", "--table=b",
            text=sdb("export", url, "-", "--table=b", "--format=jsonl", "--exact-blobs"))
        assert server.sql("FROM b") == rows * 2
        sdb("export", url, "-", "--query", 'SELECT 1;; DELETE FROM "o\'d"', status=2)
        os.environ["SDB_TOKEN"] = server.create_token("read")["token"]
        assert sdb("export", url, "-", "--query", 'SELECT zip FROM "o\'d"') == "zip\n007\n8\n"
        assert "admin role" in sdb("backup", url, "copy.sdb", status=1)


def replace_conditionally(server):
    def replace(key, old, new):
        try:
            entries = [{"key": key, "if_value": old, "value": new}]
            server.request("POST", "/v1/kv/swap", {"entries": entries})
        except HTTPError as error:
            assert error.code == 409 and b"has changed" in error.read()
            return False
        return True

    entry = {"key": "k", "value": "", "expires_ms": 9000000000000}
    server.request("POST", "/v1/kv/swap", {"entries": [entry]})
    assert not replace("missing", "", "new")
    with ThreadPoolExecutor(8) as pool:
        wins = list(pool.map(lambda i: replace("k", "", str(i)), range(8)))
    assert wins.count(True) == 1, wins
    assert server.sql("SELECT key, value, expiry_ms FROM keyspace('swap')") == [
        ["k", str(wins.index(True)), entry["expires_ms"]]]


def models():
    with serve(SDB, "--set=max_body=1K") as server:
        url = f"http://{server.address}"
        os.environ["SDB_TOKEN"] = server.token
        keys = "".join(f'{{"key":"{i}","value_base64":"/wA="}}\n' for i in range(50))
        assert "--batch" in sdb("import", url, "a/b", "-", "--format=jsonl", text=keys, status=1)
        both(server, "import", "a/b", "-", "--format=jsonl", "--batch=15", "--ttl=1h", text=keys)
        for bad in 1, {"key": "k"}, {"key": "k", "key_base64": "", "value": ""}:
            try:
                server.request("POST", "/v1/kv/a%2Fb",
                               {"entries": [{"key": "x", "value": ""}, bad]})
                raise AssertionError(bad)
            except HTTPError as error:
                assert error.code == 400 and b"entry 1" in error.read()
        same_export(server, "a/b", "--format=jsonl")
        replace_conditionally(server)
        assert "null" not in sdb("kv", "ttl", "test.sdb", "a/b", "7", "--json")
        both(server, "import", "--collection=c", "-", text='{"_id":1,"a":[2]}\n{"_id":2}')
        same_export(server, "--collection=c", "--format=jsonl")
        assert "first 2 documents" in sdb("import", url, "--collection=c", "--batch=2", "-",
                                          text='[{}, {}, {"_id":1}]', status=1)
        both(server, "import", "--precision=s", "-", text="cpu,h=a v=1 1700000000")
        row = "time,h,v\n2024-01-01 00:00:00,a,"
        both(server, "import", "--table=cpu", "-", text=row + "2")
        for error in both(server, "import", "--table=cpu", "-", text=row + "3", status=1):
            assert "same tags and time" in error
        same_export(server, "--table=cpu")
        early = subprocess.run([SDB, "import", url, "--format=influx", "-"], check=False, text=True,
                               input="early v=1 1700000000", capture_output=True)
        assert early.returncode == 1 and "early 1970" in early.stderr, early
        assert "through a server" in sdb("import", url, "all.dump", status=2)


def standard() -> None:
    with serve(SDB) as server:
        where = f"http://{server.address}", "--token-file=test.sdb.token"
        server.sql("PRAGMA dialect = standard")
        for row in '{"tags":["a","b"],"o":{"x":1}}', '{"tags":["c"],"o":{"x":5,"y":0.5},"n":7}':
            report = sdb("import", *where, "-", "--table=posts", "--add-columns", "--json",
                         text=f"{row}\n{row}\n")
            assert json.loads(report)["rows"] == 2, report
        totals = "SELECT sum(len(tags)), sum(o.x), sum(o.y), sum(n) FROM posts"
        assert server.sql(totals) == [[6, 12, 1.0, 14]]
        sdb("import", *where, "-", "--table=posts", text='{"tags":[7]}\n')
        assert server.sql("SELECT count(*) FROM posts WHERE typeof(tags) = 'ANY[]'") == [[5]]
        for row in '{"o":{"z":true}}', '{"o":{"w":1}}':
            sdb("import", *where, "-", "--table=posts", text=f"{row}\n{row}\n")
        assert server.sql("SELECT o, o.w FROM posts WHERE o.z LIMIT 1") == [['{"z":true}', None]]
        for cell in "", "10115", "1.10", "SW1A":
            sdb("import", *where, "-", "--table=codes", text=f"id,code\n1,{cell}\n")
        assert server.sql("SELECT code FROM codes") == [[None], ["10115"], ["1.10"], ["SW1A"]]
        server.sql("CREATE TABLE wide(n BIGINT, s VARCHAR(9))")
        sdb("import", *where, "-", "--table=wide", text="n,s\n1,007\n")
        assert server.sql("FROM wide") == [[1, "007"]]
        export = subprocess.run([SDB, "export", *where, "-", "--table=posts", "--format=csv"],
                                capture_output=True, text=True, check=True)
        assert 'the type of "tags", "o";' in export.stderr, export


def large():
    rows = "a,b\n" + "".join(f"{i},{'x' * 999}\n" for i in range(1200))
    with Cluster(SDB, ("--no-auth", "--set=max_body=1M"), size=2) as cluster:
        leader, follower = cluster.roles()
        leader.sql("CREATE TABLE t(a INTEGER PRIMARY KEY, b)")
        assert "UNIQUE" in sdb("import", follower.url, "--table=t", "-", text=rows + "0,y",
                               status=1)
        assert leader.sql("SELECT count(*) FROM t") == [[0]]
        sdb("import", follower.url, "--table=t", "-", text=rows)
        assert leader.sql("SELECT name FROM sqlite_schema") == [["t"]]
        sdb("backup", follower.url, "copy.sdb")
        assert "exists" in sdb("backup", follower.url, "copy.sdb", status=1)
    assert os.stat("copy.sdb").st_mode & 0o77 == 0
    sdb("restore", "copy.sdb", "restored.sdb")
    assert sdb("export", "restored.sdb", "t", "-") == rows


def scoped() -> None:
    def load(table: str, text: str, *options: str, status: int = 0) -> str:
        return sdb("import", f"http://{server.address}", "--table", table, "-", *options,
                   text=text, status=status)

    rows = "a,b\n" + "".join(f"{i},{'x' * 999}\n" for i in range(1200))
    with serve(SDB, "--set=max_body=2M") as server:
        server.sql("CREATE TABLE t(a INTEGER PRIMARY KEY, b, c DEFAULT 7); CREATE TABLE u(a, b);"
                   "CREATE TABLE cpu(time TIMESTAMP, v REAL) ENGINE = SERIES")
        scope = "write:table:t write:table:cpu write:table:new read:table:u"
        os.environ["SDB_TOKEN"] = server.request(
            "POST", "/v1/tokens", {"name": "loader", "scope": scope})["token"]
        assert "UNIQUE" in load("t", rows + "0,y", status=1)
        assert "one request" in load("t", rows + rows[4:], status=1)
        assert server.sql("SELECT count(*) FROM t") == [[0]]
        report = json.loads(load("t", rows + "0,y", "--keep-going", "--json"))
        assert (report["rows"], report["skipped"]) == (1200, 1), report
        assert server.sql("SELECT count(*), sum(c) FROM t") == [[1200, 8400]]
        for table in "u", "new", "unnamed":
            assert "scope" in load(table, "a,b\n1,2", status=1)
        points = "time,v\n2024-01-01 00:00:00,1\n2024-01-01 00:00:00,2"
        assert "--keep-going" in load("cpu", points, status=1)
        load("cpu", points, "--keep-going")
        assert server.sql("SELECT v FROM cpu") == [[1.0]]


def bad_backups():
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Length", len(good))
            self.end_headers()
            self.wfile.write(self.server.body if self.path == "/v1/backup" else good)

    with serve(SDB, "--no-auth", "--set=ready.min_free=1024G") as server:
        server.sql("CREATE TABLE t AS SELECT 'needle' a")
        disk = os.statvfs(".")
        if 0 < disk.f_bavail * disk.f_frsize < 1 << 39:
            assert "free bytes" in sdb("backup", f"http://{server.address}", "copy.sdb", status=1)
    good = Path("test.sdb").read_bytes()
    mock = http.server.HTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=mock.serve_forever, daemon=True).start()
    for mock.body in good[:-1], good.replace(b"needle", b"noodle"), good:
        sdb("backup", f"http://127.0.0.1:{mock.server_port}", "copy.sdb", status=mock.body != good)
        assert os.path.exists("copy.sdb") == (mock.body == good)


os.mkdir("scratch")
os.environ["TMPDIR"] = "scratch"
globals()[sys.argv[2]]()
