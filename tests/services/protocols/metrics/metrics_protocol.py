# SPDX-License-Identifier: Apache-2.0
"""metrics_protocol.py SDB CHECK: one check of the routes of InfluxDB and Prometheus."""
import base64
import gzip
import json
import math
import struct
import sys
from concurrent.futures import ThreadPoolExecutor

from metrics_client import SNAPPY, Client, bits, check_answers, field, snappy, varint
from sdb_server import serve


def answers(server, client):
    check_answers(client)


def refusals(server, client):
    assert client.values("CREATE DATABASE db") == []
    client.write("m,k=a v=1,s=\"x\" 1")
    for lines, cause in [(b"m,k=a V=2 1", b"in case"), (b"m,K=a v=2 1", b"in case"),
                         (b"M,k=a v=2 1", b"in case"), (b"n v=1 1\nN v=2 1", b"in case"),
                         (b'm k="a",v=2 1', b"name of a tag")]:
        status, body = client.send("POST", "/write", lines, db="db")
        assert status == 400 and cause in body, (lines, body)
        status, body = client.send("POST", "/api/v2/write", lines, bucket="db")
        assert status == 400 and b"would be lost" in body, (lines, body)
    assert client.send("POST", "/api/v2/write", b"o v=1 1\no V=2 2", bucket="db")[0] == 204
    for route in "/write", "/api/v2/write":
        status, body = client.send("POST", route, b"o v=3 2",
                                   **{"db" if route == "/write" else "bucket": "db"})
        assert status == 400 and b"an earlier line" in body, (route, body)
    for query, named in [
            ("SELECT derivative(v) FROM m", "derivative"),
            ("SELECT percentile(v, 90) FROM m", "percentile"),
            ("SELECT count(DISTINCT v) FROM m", "DISTINCT"),
            ("SELECT v FROM (SELECT v FROM m)", "subquer"),
            ("SELECT v INTO n FROM m", "INTO"),
            ("SELECT mean(v) FROM m GROUP BY time(1h) fill(linear)", "linear"),
            ("SELECT v FROM m SLIMIT 1", "SLIMIT"),
            ("SELECT v FROM m tz('Europe/Oslo')", "tz"),
            ("SELECT v::integer FROM m", "cast"),
            ("SELECT v & 1 FROM m", "bitwise"),
            ("SELECT max(v), k FROM m", "selector"),
            ("CREATE RETENTION POLICY p ON db DURATION 1d REPLICATION 1", "RETENTION"),
            ("CREATE CONTINUOUS QUERY c ON db BEGIN SELECT 1 END", "CONTINUOUS"),
            ("SHOW USERS", "USERS")]:
        reply = json.dumps(client.influxql(query))
        assert named in reply and "not supported" in reply, (query, reply)
    for query, text in [
            ("SELECT", "at char 7"), ("SELECT mean(s) FROM m", "not a number"),
            ("SELECT v FROM m WHERE k =~ /(/", "regular"),
            ("SELECT " + "(" * 5000 + "v FROM m", "200"),
            ("SELECT count(v) FROM m WHERE time > 0 GROUP BY time(1ns)", "max_result")]:
        reply = json.dumps(client.influxql(query))
        assert '"error"' in reply and text in reply, (query[:80], reply[:200])
    status, body = client.send("POST", "/api/v2/query", b"from(bucket: \"db\")", org="o")
    assert status == 400 and "Flux is not supported" in json.loads(body)["message"]
    status, body = client.send("GET", "/query", q="DROP MEASUREMENT m", db="db")
    assert status == 400 and b"use POST" in body
    assert client.values("SELECT v FROM m", epoch="ns") == [[1, 1]]


def databases(server, client):
    status, body = client.send("POST", "/write", b"m v=1", db="one")
    assert status == 404 and json.loads(body)["error"] == 'database not found: "one"'
    assert client.values("CREATE DATABASE one") == []
    for precision, time in [("h", 2), ("m", 121), ("s", 7262), ("ms", 7263000), ("u", 7264000000)]:
        client.write(f"m v={time}i {time}", db="one", precision=precision)
    assert [row[0] for row in client.values("SELECT v FROM m", db="one", epoch="s")] == [
        7200, 7260, 7262, 7263, 7264]
    assert client.send("POST", "/api/v2/write", gzip.compress(b"m v=\"two\" 5"),
                       {"Content-Encoding": "gzip"}, bucket="two")[0] == 204
    assert client.values("SELECT * FROM m", db="two") == [["1970-01-01T00:00:00.000000005Z", "two"]]
    assert client.values("SHOW DATABASES") == [["one"], ["two"]]
    assert "database not found" in json.dumps(client.influxql("SELECT v FROM m", db="three"))

    client.write("we\"ird,k\"=x'\\ y v\"=1 1", db="one")
    query = 'SELECT * FROM "we\\"ird" WHERE "k\\"" = $k AND time < $t'
    for value, rows in [("x' y", [[1, "x' y", 1]]), ("' OR ''='", [])]:
        assert client.values(query, db="one", epoch="ns",
                             params=json.dumps({"k": value, "t": 5})) == rows
    assert "error" in client.influxql("DROP MEASUREMENT m; DELETE FROM m2 WHERE (", db="one")
    assert client.values("SELECT count(v) FROM m", db="one", epoch="s") == [[0, 5]]
    client.write("tie,b=2 v=2 1\ntie,a=1,b=1 v=1 1", db="one")
    assert client.values("SELECT v FROM tie", db="one", epoch="ns") == [[1, 1], [1, 2]]
    assert client.values("DROP DATABASE one") == []
    assert client.values("SHOW DATABASES") == [["two"]]
    assert server.sql("SELECT name FROM sqlite_schema WHERE type = 'table'") == [["two.m"]]
    assert Client(server.address).send("GET", "/ping") == (204, b"")


def access(server, client):
    assert client.values("CREATE DATABASE db") == []
    client.write("mine v=1 1\nother v=2 1")
    sample = [({"__name__": "up"}, [(1, 1)])]
    assert client.remote_write(sample)[0] == client.remote_write(sample, table="own")[0] == 204
    nobody = Client(server.address)
    ask = {"q": "SELECT v FROM mine", "db": "db"}
    for password, status in [(server.token, 200), ("wrong", 401)]:
        basic = {"Authorization": "Basic " + base64.b64encode(f"u:{password}".encode()).decode()}
        assert nobody.send("GET", "/query", None, basic, **ask)[0] == status
        assert nobody.send("GET", "/query", u="u", p=password, **ask)[0] == status
        assert nobody.send("GET", "/v1/whoami", None, basic)[0] == 401
    assert nobody.send("GET", "/query", **ask)[0] == nobody.remote_read([])[0] == 401
    with open("server.log") as log:
        assert server.token not in log.read()

    load = {"query": "LOAD CSV FROM 'server.log' AS row RETURN row"}
    status, body = client.send("POST", "/v1/cypher", json.dumps(load))
    assert status == 403 and b"LOAD CSV is disabled" in body, body

    reader = Client(server.address, server.create_token("read")["token"])
    assert len(reader.values("SELECT v FROM mine")) == 1 and reader.remote_read([])[0] == 200
    assert reader.send("POST", "/write", b"mine v=1", db="db")[0] == 403
    assert reader.send("POST", "/query", q="DELETE FROM mine", db="db")[0] == 403
    assert reader.remote_write(sample)[0] == 403

    scope = {"name": "s", "scope": "write:table:mine write:table:own write:table:new"}
    scoped = Client(server.address, server.request("POST", "/v1/tokens", scope)["token"])
    for path in "/write", "/api/v2/write", "/v1/series":
        where = {"db": "db"} if path == "/write" else {}
        assert scoped.send("POST", path, b"mine v=3 2", **where)[0] in (200, 204)
        for lines in b"mine v=3 3\nother v=3 3", b"new v=1", b"mine added=1":
            assert scoped.send("POST", path, lines, **where)[0] == 403, (path, lines)
    assert scoped.values("SHOW MEASUREMENTS") == [["mine"]]
    assert scoped.values("SELECT count(v) FROM /./", epoch="s") == [[0, 2]]
    for query in ("SELECT v FROM other", "SHOW FIELD KEYS FROM other", "DELETE FROM other",
                  "DROP MEASUREMENT mine", "DROP DATABASE db", "CREATE DATABASE x"):
        assert scoped.send("POST", "/query", q=query, db="db")[0] == 403, query
    assert scoped.remote_write(sample)[0] == scoped.remote_read([])[0] == 403
    assert scoped.remote_write(sample, table="own")[0] == 204
    assert scoped.remote_read([], table="own")[0] == 200
    assert client.values("SELECT v FROM other", epoch="ns") == [[1, 2]]


def samples(server, client):
    stale = struct.pack("<Q", 0x7ff0000000000002)
    series = [
        ({"Zone": "z", "__name__": "load", "host": "a\"\n"}, [(-5, 0.1), (7, -0.0), (9, stale)]),
        ({"__name__": "Load", "host": "b"}, [(1, math.inf), (2, math.nan), (3, -math.inf)]),
        ({"__name__": "load"}, [(time, time / 3) for time in range(3000)])]
    assert client.remote_read([("__name__", "=", "load")]) == (200, [])
    for _ in range(2):  # Prometheus sends a request again if it misses the reply.
        assert client.remote_write(series) == (204, b"")
    stored = [(labels, [(time, bits(value)) for time, value in points])
              for labels, points in series]
    for matchers, expected in [
            ([("__name__", "=", "load")], [0, 2]), ([("__name__", "=~", "(?i)LOAD")], [0, 1, 2]),
            ([("__name__", "=~", "oa")], []), ([("__name__", "!~", "x|load")], [1]),
            ([("host", "=", "")], [2]), ([("host", "!=", ""), ("Zone", "!=", "z")], [1]),
            ([("host", "=", "a\"\n")], [0]), ([("zone", "=~", ".+")], [])]:
        status, found = client.remote_read(matchers, start=-10)
        assert status == 200 and sorted(map(stored.index, found)) == expected, matchers
    assert client.remote_read([("Zone", "=", "z")], 7, 8) == (200, [(series[0][0],
                                                                    stored[0][1][1:2])])
    assert server.sql("SELECT max(value) FROM prometheus WHERE labels ->> 'Zone' = 'z'") == [[0.1]]
    assert client.remote_read([("host", "=~", "(")])[0] == 400


def lenient_writes(server, client):
    labels = {"job": "app", "__name__": "up", "dc": "east"}
    assert client.remote_write([(labels, [(1, 1)], field(3, b"")),
                                (dict(sorted(labels.items())), [(2, 1)])]) == (204, b"")
    assert server.sql("SELECT labels, count(*) FROM prometheus GROUP BY 1") == \
        [['{"dc":"east","job":"app"}', 2]]
    assert b"\nsdb_prometheus_dropped_exemplars_total 1\n" in client.send("GET", "/metrics")[1]


def long_reads(server, client):
    series = [({"__name__": "m", "k": str(size)}, [(t, bits(t / 7)) for t in range(size)])
              for size in (1, 5000, 70000, 9)]
    assert client.remote_write(series) == (204, b"")
    with ThreadPoolExecutor() as pool:
        reading, time = pool.submit(client.remote_read, [("__name__", "=", "m")], -2**30), 0
        while not reading.done() and time > -50:
            time -= 1
            assert client.remote_write([(labels, [(time, 0)]) for labels, _ in series])[0] == 204
    status, found = reading.result()
    assert status == 200, found
    added = [(time, bits(0)) for time in range(found[0][1][0][0], 0)]
    assert sorted(found, key=lambda one: one[0]["k"]) == \
        [(labels, added + points) for labels, points in series]
    assert client.remote_write([({"wide": f"{i:4000}"}, [(1, 1)]) for i in range(300)])[0] == 204
    status, body = client.remote_read([("wide", "!=", "")])
    assert status == 413 and b"labels" in body, body


def bad_samples(server, client):
    good = ({"__name__": "good"}, [(1, 1)])
    for bad, text in [
            (({"__name__": "bad"}, [], field(4, b"")), b"native histograms"),
            (({"__name__": "bad", "k": "x" * 5000}, [(1, 1)]), b"limit"),
            (({"z": "1", "a": "2"}, [(1, 1)], field(1, field(1, b"z"))), b"repeated"),
            (({f"k{i}": "x" for i in range(3000)}, [(1, 1)]), b"limit"),
            (({"__name__": "bad"}, [(2**62, 1)]), b"2199")]:
        status, body = client.remote_write([bad, good])
        assert status == 400 and text in body and b"partial write" in body, body
        assert server.sql("SELECT name FROM prometheus") == [["good"]]
        server.sql("DELETE FROM prometheus")
    for body, status in [(b"", 400), (b"\x05abc", 400), (snappy(b"\x0a\x7f"), 400),
                         (varint(2**31), 413)]:
        for path in "/api/v1/prom/write", "/api/v1/prom/read":
            assert client.send("POST", path, body, SNAPPY)[0] == status, (path, body)
    newer = {**SNAPPY, "Content-Type": "application/x-protobuf;proto=io.prometheus.write.v2.Request"}
    assert client.send("POST", "/api/v1/prom/write", snappy(b""), newer)[0] == 415
    assert server.sql("SELECT count(*) FROM prometheus") == [[0]]


def repeats(server, client) -> None:
    server.sql("CREATE TABLE m(time TIMESTAMP, v REAL) ENGINE = SERIES(retention = '1d');"
               "CREATE TABLE prometheus(time TIMESTAMP, name TEXT, labels TEXT, value REAL, "
               "nan_bits INTEGER) ENGINE = SERIES(retention = '1d')")
    future = 5 * 10**12  # in milliseconds
    assert client.values("CREATE DATABASE db") == []
    for value, (path, bucket, refusal) in enumerate([("/write", "db", 400),
                                                     ("/api/v2/write", "bucket", 422)]):
        status, body = client.send("POST", path, f"m v=9 1\nm v={value} {future}".encode(),
                                   precision="ms", **{bucket: "db"})
        assert status == refusal and b"retention policy dropped=1" in body, (status, body)
        assert server.sql("SELECT v FROM m") == [[value]]
    for line, cause in [(f"m v=2 {future}", b"another value"), ("m v=2 1", b"has expired")]:
        status, body = client.send("POST", "/v1/series", line.encode(), precision="ms")
        assert status >= 400 and cause in body, (status, body)

    up = {"__name__": "up"}
    assert client.remote_write([(up, [(future, 1), (future, 1)])]) == (204, b"")
    for later, (sample, cause) in enumerate([((future, 2), b"another value"),
                                             ((future, math.nan), b"another value"),
                                             ((1, 2), b"has expired")], 1):
        status, body = client.remote_write([(up, [sample, (future + later, 1)])])
        assert status == 400 and b"partial write" in body and cause in body, body
    assert server.sql("SELECT sum(value), count(nan_bits) FROM prometheus") == [[4, 0]]


with serve(sys.argv[1], "--set", "max_result=1M") as running:
    globals()[sys.argv[2]](running, Client(running.address, running.token))
