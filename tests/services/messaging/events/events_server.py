# SPDX-License-Identifier: Apache-2.0
"""Usage: events_server.py SDB SCENARIO. See events_server.sh."""
import concurrent.futures
import contextlib
import http.client
import json
import os
import subprocess
import sys
import threading
import time

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import Cluster, receive, wait_for
from sdb_server import serve

SDB = sys.argv[1]
FOREVER = "(WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n FROM c) SELECT count(*) FROM c)"


def copy_into(table, value="new.position", **options):
    return {"schema": f"CREATE TABLE {{{table}}}(n CHECK (n <> 'bad'))",
            "handlers": {"*": f"INSERT INTO {{{table}}} VALUES ({value})"}, **options}


def batch(*data, **options):
    return {"events": [{"type": "T", "data": each} for each in data], **options}


def next_event(stream):
    while not (line := stream.readline()).startswith(b"data: "):
        assert line, "the subscription has ended"
    return json.loads(line[6:])


class Client:
    def __init__(self, server, token):
        self.address, self.headers = server.address, {"Authorization": f"Bearer {token}"}

    def send(self, method, path, body=None, **headers):
        connection = http.client.HTTPConnection(self.address, timeout=60)
        data = body if body is None or isinstance(body, bytes) else json.dumps(body, indent=1)
        connection.request(method, f"/v1/{path}", data, {**self.headers, **headers})
        return connection

    def __call__(self, *request, status=200, says="", **headers):
        reply = receive(self.send(*request, **headers))
        assert reply.status == status and says in reply.body.decode(), (request[:2], reply)
        return reply.body and reply.json()

    def subscribe(self, path, **headers):
        return self.send("GET", path, Accept="text/event-stream", **headers).getresponse()


def check_appends(call):
    path = "events/streams/a%2F%C3%A9"
    assert call("GET", path) == {"events": [], "head": 0, "more": False}
    for _ in range(2):
        assert call("POST", path, batch(1, {"a": [2]}, 3, expected_version=0),
                    **{"Idempotency-Key": "k"}) == {"version": 3, "position": 3}
    call("POST", path, batch(4, expected_version=2), status=409, says="at version 3, not 2")
    for body in b"{", [], batch(), {"events": [1]}, batch(1, expected_version=-1), batch(1, x=1):
        call("POST", path, body, status=400)
    call("POST", path + "%00", batch(1), status=400)
    call("POST", path, batch(*range(1001)), status=413, says="1000")
    call("POST", path, batch(1, "x" * 2**20), status=413, says="1048576")
    call("PUT", f"{path}/snapshots/2", "state", status=204)
    call("PUT", f"{path}/snapshots/4", "state", status=404)
    for query, data in ("snapshot", ["state", 3]), ("snapshot&to=1", [1]), ("until_ms=1", []):
        assert [event["data"] for event in call("GET", f"{path}?{query}")["events"]] == data
    page = call("GET", "events?backward&limit=1")
    assert page["more"] and page["head"] == page["events"][0]["position"] == 3
    assert call("GET", "events/streams")["streams"][0]["stream"] == "a/é"


def check_subscriptions(server, call):
    token = server.create_token("read")
    reader = Client(server, token["token"])
    stream = reader.subscribe("events", **{"Last-Event-ID": "1"})
    assert [next_event(stream)["data"] for _ in range(2)] == [{"a": [2]}, 3]
    poll = reader.send("GET", "events/streams/b?wait_ms=60000")
    assert reader("GET", "events/streams/b?wait_ms=20")["events"] == []
    for text in "events_append('b', 'T')", "projections_run()":
        reader("POST", "sql", {"sql": f"SELECT {text}"}, status=403)
    server.sql("SELECT events_append('b', 'T')")
    assert receive(poll).json()["events"] == [next_event(stream)]
    call("POST", "events/streams/b", batch(*["x" * 200000] * 40))  # more than the socket buffers
    assert [next_event(stream)["position"] for _ in range(40)] == list(range(5, 45))
    call("DELETE", f"tokens/{token['id']}", status=204)
    call("POST", "events/streams/b", batch(1))
    with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
        assert not stream.readline().strip() + stream.readline()


def check_projections(server, call):
    path = "events/projections/p"

    def wait_until(text):
        wait_for(lambda: text in json.dumps(call("GET", path)), text)

    with open("private.csv", "w") as file:
        file.write("n\n1\n")
    for source in "read_csv('private.csv')", "pragma_database_list":
        definition = copy_into("t", f"(SELECT count(*) FROM {source})")
        assert receive(call.send("PUT", path, definition)).status in (400, 403)
    call("PUT", path, {**copy_into("t"), "schema": "ATTACH 'other.sdb' AS o"}, status=403)
    call("GET", path, status=404)
    call("PUT", path, copy_into("t", "new.data ->> '$'", inline=True, stream_prefix="c"),
         status=204)
    wait_until("live")
    call("POST", "events/streams/c", batch(1, "bad"), status=409, says="CHECK")
    call("POST", "events/streams/c", batch(2, expected_version=0))
    assert server.sql("SELECT * FROM t") == [[2]]
    # The runner has the write role, even if an admin has defined the projection.
    server.request("PUT", f"/v1/{path}", definition)
    wait_until("not authorized")
    call("POST", f"{path}/skip", status=400)
    assert server.sql("SELECT * FROM t") == [[2]]
    call("DELETE", path, status=204)


def check_command(database):
    def run(verb, *words, status=0, **options):
        done = subprocess.run([SDB, "events", verb, database, *words], text=True,
                              capture_output=True, **options)
        assert done.returncode == status, done
        return done.stdout + done.stderr

    assert [run("append", "it's", "T", "7", "id", "--if-version=0") for _ in "12"] == ["1\n"] * 2
    assert "at version 1" in run("append", "it's", "T", "--if-version=0", status=1)
    run("snapshot", "it's", "1", "8")
    assert "$snapshot\t8" in run("read", "it's", '{"snapshot":true}')
    assert json.loads(run("log", '{"backward":true}', "--limit=1", "--json"))["id"] == "id"
    assert "it's\t1" in run("streams")
    run("define", "q", "-", input=json.dumps(copy_into("q", "'bad'", stream_prefix="it")))
    run("project", status=2 if "://" in database else 1)
    wait_for(lambda: "CHECK" in run("projections"), "the projection to fail")
    run("skip", "q")
    assert "has not failed" in run("retry", "q", status=1)
    run("rebuild", "q")
    run("drop", "q")
    assert run("projections") == ""


def api():
    with serve(SDB) as server:
        call = Client(server, server.create_token("write")["token"])
        check_appends(call)
        check_subscriptions(server, Client(server, server.token))
        check_projections(server, call)
        os.environ["SDB_TOKEN"] = server.token
        check_command(f"http://{server.address}")
        stream = call.subscribe("events/streams/none")
    assert b"data" not in stream.read()  # shutdown ends it cleanly
    check_command("local.sdb")
    subprocess.run([SDB, "events", "define", "local.sdb", "slow", "-"], check=True,
                   input=json.dumps(copy_into("t", FOREVER)).encode())
    with serve(SDB, "--set", "query_timeout=100ms", database="local.sdb") as server:
        send = Client(server, server.token).send
        wait_for(lambda: b"T at position 1" in receive(send("GET", "events/projections")).body,
                 "the handler to time out")


def failover():
    stop = threading.Event()
    acknowledged = {}

    def call(*request):
        def attempt():
            with contextlib.suppress(OSError, http.client.HTTPException):
                reply = cluster.running()[0].request(*request)
                return reply.status < 500 and b'"conflict"' not in reply.body and reply
        reply = wait_for(attempt, request)
        assert reply.status < 300, reply
        return reply.body and reply.json()

    def sql(text):
        return call("POST", "/v1/sql", {"sql": text})["rows"]

    def write(stream):
        version = 0
        while not stop.is_set():
            if stream.endswith("sql"):
                sql(f"SELECT events_append('{stream}', 'T', NULL, {version}, {version})")
            else:
                call("POST", f"/v1/events/streams/{stream}",
                     {"expected_version": version, "events": [{"type": "T", "id": str(version)}]})
            acknowledged[stream] = version = version + 1
            time.sleep(0.01)

    def is_settled():
        return sql("SELECT count(*) FROM projections_list() WHERE state <> 'live'") == [[0]]

    with Cluster(SDB) as cluster, concurrent.futures.ThreadPoolExecutor(5) as pool:
        call("PUT", "/v1/events/projections/all", copy_into("every"))
        call("PUT", "/v1/events/projections/in", copy_into("some", inline=True, stream_prefix="i"))
        writers = [pool.submit(write, name) for name in ("a", "a-sql", "i1", "i2", "i-sql")]
        try:
            for _ in range(20 if os.environ.get("SDB_TEST_FULL") == "1" else 1):
                leader, follower, _ = cluster.roles()
                head = sql("SELECT events_head()")[0][0]
                stream = follower.send("GET", f"/v1/events?after={head}&consistency=stale", None,
                                       {"Accept": "text/event-stream"}).getresponse()
                for position in range(head + 1, head + 60):
                    assert next_event(stream)["position"] == position
                    if position == head + 15:
                        for name in "all", "in":
                            call("POST", f"/v1/events/projections/{name}/rebuild")
                        leader.stop()
                assert leader.start(), leader.log()
                wait_for(is_settled, "the rebuilds to finish under load")
        finally:
            stop.set()
            for writer in writers:
                writer.result()
        assert dict(sql("SELECT * FROM events_streams()")) == acknowledged
        assert sql("SELECT n FROM some") == sql(
            "SELECT position FROM events_log() WHERE stream GLOB 'i*'")
        positions = [[i + 1] for i in range(sum(acknowledged.values()))]
        wait_for(lambda: sql("SELECT n FROM every") == positions, "the projection to catch up")
        assert b"\nsdb_events_total %d\n" % len(positions) in cluster.leader().call(
            "GET", "/metrics")
        print(acknowledged)


globals()[sys.argv[2]]()
