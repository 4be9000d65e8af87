# SPDX-License-Identifier: Apache-2.0
"""hrana_protocol.py SDB SCENARIO: Hrana against one server, over HTTP and then over WebSocket."""
import sys

from cluster_harness import wait_for
from hrana_client import (ENDLESS, NUMBERS, TRANSPORTS, HttpStream, Socket, SocketStream, batch,
                          decode, fails, metric, stmt)
from sdb_server import serve

SETTINGS = {"writers": ["workers=1"], "cursors": ["max_result=64K", "max_streams=1"],
            "limits": ["max_result=64K", "libsql.max_streams=3"], "timeouts": ["query_timeout=1s"],
            "unfetched": ["max_result=1M"], "idle_writer": ["libsql.transaction_timeout=20ms"],
            "idle_stream": ["libsql.idle_timeout=20ms"]}


def await_metric(server, name, value):
    wait_for(lambda: metric(server.address, server.token, name) == value, f"{name} = {value}")


def statements(server, connect):
    s = connect()
    for value in (None, -2**63, 2**63 - 1, 0.1, 1.0, 5e-324, "", "a\0\n\"é😀", "x" * 99999,
                  b"", b"\0", b"\xff\xfe", b"abc"):
        assert repr(s.rows("SELECT ?", value)) == repr([[value]])
    assert s.rows("SELECT 1e999, -1e999") == [[float("inf"), float("-inf")]]
    assert s.rows("SELECT ?, :a, @b, $a; -- end", 1, a=2, **{"@b": 3}) == [[1, 2, 3, 2]]
    for sql, count, rowid in (("INSERT INTO t(v) VALUES (1), (2)", 2, "2"), ("SELECT 1", 0, None),
                              ("WITH w(x) AS (SELECT (7)) INSERT INTO t SELECT x,x FROM w", 1, "7"),
                              ("DELETE FROM t WHERE 0", 0, None), ("CREATE TABLE u(x)", 0, None),
                              ("/**/ update t SET v = -v RETURNING v", 3, None)):
        result = s.execute(sql)
        assert (result["affected_row_count"], result["last_insert_rowid"]) == (count, rowid), sql
    counters = "SELECT last_insert_rowid(), changes(), total_changes()"
    assert connect().rows(counters) == [[0, 0, 0]] and s.rows(counters) == [[7, 3, 6]]
    columns = [{"name": "v", "decltype": "BIGINT"}, {"name": "x", "decltype": None}]
    result = s.call("execute", stmt={"sql": "SELECT v, 1 x FROM t", "want_rows": False})["result"]
    assert (result["cols"], result["rows"]) == (columns, [])
    assert s.call("describe", sql="SELECT v, ? + :a AS x FROM t")["result"] == {
        "params": [{"name": None}, {"name": ":a"}], "cols": columns, "is_explain": False,
        "is_readonly": True}
    assert not s.call("describe", sql="DELETE FROM t")["result"]["is_readonly"]
    for code, *arguments in (("ARGS_INVALID", "SELECT ?"), ("ARGS_INVALID", "SELECT 1", 1),
                             ("SQL_MANY_STATEMENTS", "DELETE FROM t; SELECT 1"),
                             ("SQL_NO_STATEMENT", " -- "), ("SQLITE_ERROR", "SELECT 'x"),
                             ("SQLITE_ERROR", "SELECT CAST(x'ff' AS TEXT)"), ("SQLITE_ERROR", 5),
                             ("SQLITE_CONSTRAINT", "INSERT INTO t VALUES (7, 0) RETURNING *")):
        with fails(code):
            s.execute(*arguments)
    with fails("SQLITE_ERROR", "nope"):
        s.script(";INSERT INTO t VALUES (8, 0);; SELECT nope; DELETE FROM t")
    with fails("SQLITE_ERROR", "could drop the messages"):
        s.script("SELECT value FROM topic_consume('t', 'g')")
    s.call("store_sql", sql_id=5, sql="SELECT count(*) + ? FROM t")
    assert s.rows(5, 10) == [[14]]
    s.call("close_sql", sql_id=5)
    with fails("SQLITE_ERROR", "sql_id 5"):
        s.execute(5, 10)
    s.script("SELECT * FROM cypher('CREATE (n:A) RETURN 1'); VACUUM; PRAGMA user_version = 3")
    assert server.request("POST", "/v1/cypher", {"query": "MATCH (n) RETURN 1"})["rows"] == [[1]]


def transactions(server, connect):
    s, other = connect(), connect()
    ok, error = {"type": "ok", "step": 1}, {"type": "error", "step": 1}
    result = s.call("batch", batch=batch(
        "BEGIN", "nope", ("SELECT 2", ok), ("SELECT 3", {"type": "or", "conds": [ok, error]}),
        ("SELECT 4", {"type": "and", "conds": [error, ok]}),
        ("ROLLBACK", {"type": "not", "cond": {"type": "is_autocommit"}})))["result"]
    assert [bool(r) for r in result["step_results"]] == [True, False, False, True, False, True]
    assert [bool(e) for e in result["step_errors"]] == [False, True, False, False, False, False]
    s.execute("BEGIN")
    assert not s.call("get_autocommit")["is_autocommit"]
    other.execute("CREATE TABLE child(t REFERENCES t DEFERRABLE INITIALLY DEFERRED)")
    s.script("INSERT INTO child VALUES (1); INSERT INTO t VALUES (1, 1)")
    assert other.rows("SELECT * FROM t") == []
    s.script("COMMIT; BEGIN; SELECT * FROM t")
    other.execute("UPDATE t SET v = 2")
    with fails("SQLITE_BUSY"):
        s.execute("UPDATE t SET v = v + 10")
    s.script("ROLLBACK; BEGIN TRANSACTION READONLY")
    with fails("SQLITE_READONLY"):
        s.execute("DELETE FROM t")
    s.execute("COMMIT")
    orphan = "INSERT INTO child VALUES (9) RETURNING t"
    s.execute("PRAGMA foreign_keys = off")
    with fails("SQLITE_CONSTRAINT", "FOREIGN KEY"):
        other.execute(orphan)
    assert other.call("get_autocommit")["is_autocommit"] and s.rows(orphan) == [[9]]
    load = "PRAGMA foreign_keys = off; PRAGMA loading_dump = {}; BEGIN; CREATE TABLE v(x VECTOR(2))"
    s.script(load.format("on") + "; INSERT INTO v VALUES ('x'); ROLLBACK")
    s.script(load.format("off"))
    with fails("SQLITE_CONSTRAINT", "a vector must be"):
        s.execute("INSERT INTO v VALUES ('x')")
    s.script("ROLLBACK; BEGIN; DELETE FROM t").close()
    assert server.sql("SELECT * FROM t") == [[1, 2]]
    await_metric(server, "streams", 0)


def durability(server, connect):
    def waits():
        return metric(server.address, server.token, "waits_total", "sdb_group_commit")
    s = connect()
    for sql, count in (("SELECT 1", 0), ("INSERT INTO t VALUES (1, 1) RETURNING v", 1),
                       ("BEGIN IMMEDIATE; DELETE FROM t", 0), ("COMMIT", 1),
                       ("CREATE INDEX i ON t(v)", 1), ("REINDEX", 1),
                       ("PRAGMA user_version = 1", 1)):
        before = waits()
        s.script(sql)
        assert waits() - before == count, sql


def writers(server, connect):
    holder = connect().script("BEGIN IMMEDIATE; INSERT INTO t VALUES (1, 0)")
    waiting = []
    for count in range(1, 21):
        s = connect()
        waiting.append((s, s.send("batch", batch=batch(
            "SELECT 1", "BEGIN IMMEDIATE" if count % 2 else "BEGIN", "UPDATE t SET v = v + 1"))))
        await_metric(server, "waiting_writers", count)
    assert connect().rows("SELECT * FROM t") == server.sql("SELECT * FROM t") == []
    waiting.pop(3)[0].disconnect()
    await_metric(server, "waiting_writers", 19)
    holder.execute("COMMIT")
    for count, (s, wait) in enumerate(waiting, 1):
        assert wait()["result"]["step_errors"] == [None] * 3
        assert s.rows("SELECT v FROM t") == [[count]]
        s.execute("COMMIT")
    holder.script("BEGIN; DELETE FROM t").start(ENDLESS)
    holder.disconnect()
    assert connect().rows("UPDATE t SET v = v RETURNING v") == [[19]]


def conflicts(server, connect):
    def await_query():
        return wait_for(lambda: [r for r in server.request("GET", "/v1/statements")["statements"]
                                 if pause in r.values()], "the query")[0]
    # The query runs until it is cancelled, unless its snapshot has the other writer's change.
    pause = f"SELECT count(*) FROM ({NUMBERS}SELECT i FROM n LIMIT (SELECT -(v < 10) FROM t))"
    add = "UPDATE t SET v = v + 1 RETURNING v"
    for earlier, head, code, total in (("", ["BEGIN IMMEDIATE"], None, 11),
                                       ("", [add, "BEGIN"], "SQLITE_BUSY", 11),
                                       ("BEGIN", [], "SQLITE_BUSY", 10)):
        s = connect().script(f"REPLACE INTO t VALUES (1, 0); {earlier}")
        wait = s.send("batch", batch=batch(*head, add, pause, "COMMIT"))
        running = await_query()
        server.sql("UPDATE t SET v = v + 10")
        server.request("POST", f"/v1/statements/{running['id']}/cancel")
        results, errors = wait()["result"].values()
        assert len(results) == len(errors) == len(head) + 3
        if code:
            assert errors[-1]["code"] == code
        else:
            assert not any(errors) and decode(results[1]["rows"][0][0]) == total
        assert server.sql("SELECT v FROM t") == [[total]]


def unfetched(server, connect):
    s, large = connect(), "SELECT zeroblob(750000)"
    if isinstance(s, HttpStream):
        return
    def open_cursor(number):
        SocketStream(shared=s.socket).call("open_cursor", cursor_id=number, batch=batch(large))
    for number in range(33):
        open_cursor(number)
    s.call("close_cursor", cursor_id=0)
    open_cursor(0)
    assert s.rows("SELECT 1") == [[1]]
    with fails(1008, "open cursors"):
        open_cursor(33)
        s.execute("SELECT 1")
    await_metric(server, "streams", 0)


def cursors(server, connect):
    s = connect()
    wide = NUMBERS + "SELECT i, zeroblob(1000) FROM n"
    entries = s.cursor("BEGIN", wide + " LIMIT 500", "SELECT zeroblob(70000)",
                       "INSERT INTO t VALUES (4, 4)")
    assert [decode(e["row"][0]) for e in entries if e["type"] == "row"] == list(range(1, 501))
    assert [(e["type"], e["step"]) for e in entries if "step" in e] == [
        ("step_begin", 0), ("step_begin", 1), ("step_error", 2), ("step_begin", 3)]
    assert entries[-1] == {"type": "step_end", "affected_row_count": 1, "last_insert_rowid": "4"}
    s.execute("COMMIT")
    assert server.sql("SELECT v FROM t") == [[4]] and s.cursor() == []
    slow = SocketStream(server.address, server.token)
    slow.call("open_cursor", cursor_id=1, batch=batch(wide))
    assert "max_streams" in s.cursor(wide)[-1]["error"]["message"]
    slow.call("close_cursor", cursor_id=1)
    assert slow.rows("SELECT 1") == [[1]]
    leaving = HttpStream(server.address, server.token)
    leaving.post("/v3/cursor", {"batch": batch(wide)})
    leaving.connection.getresponse().close()
    leaving.disconnect()
    await_metric(server, "streams", 0)


def access(server, connect):
    is_http = isinstance(connect(), HttpStream)
    with fails("denied" if is_http else "AUTH_JWT_INVALID"):
        connect("wrong").execute("SELECT 1")
    reader = connect(server.create_token("read")["token"])
    for sql in ("DELETE FROM t", "CREATE TABLE u(x)", "PRAGMA user_version = 1", "VACUUM",
                "SELECT * FROM cypher('CREATE (n:A) RETURN 1')"):
        with fails("SQLITE_AUTH"):
            reader.execute(sql)
    reader.script("BEGIN IMMEDIATE; SELECT * FROM t")
    for sql in ("ATTACH 'other.sdb' AS o", "VACUUM INTO 'copy.sdb'", "PRAGMA query_only = 0",
                "SELECT * FROM read_csv('server.log')", "CREATE TEMP TABLE x(y)",
                "PREPARE TRANSACTION 'x'"):
        with fails("SQLITE_AUTH"):
            connect().execute(sql)
    token = server.create_token("write")
    writer = connect(token["token"]).script("BEGIN; INSERT INTO t VALUES (1, 1)")
    server.request("DELETE", f"/v1/tokens/{token['id']}")
    connect().execute("INSERT INTO t VALUES (1, 2)")
    with fails("denied" if is_http else 1008):
        writer.execute("COMMIT")


def limits(server, connect):
    s = connect()
    large = "INSERT INTO t VALUES (1, 1) RETURNING zeroblob(70000)"
    for begin in ("", "BEGIN"):
        with fails("RESPONSE_TOO_LARGE"):
            s.script(begin).execute(large)
        assert s.rows("SELECT * FROM t") == []
    with fails("RESPONSE_TOO_LARGE"):
        s.execute(NUMBERS + "SELECT i FROM n")
    others = [connect().script("BEGIN") for _ in range(2)]
    with fails("SQLITE_BUSY", "libsql.max_streams"):
        connect().execute("SELECT 1")
    others[0].close()
    deep = {"type": "is_autocommit"}
    for _ in range(32):
        deep = {"type": "not", "cond": deep}
    for step in ({"stmt": {}}, {"stmt": stmt("SELECT ?", 2**63)}, {"stmt": stmt("SELECT 1\0")},
                 {"stmt": stmt("SELECT 1"), "condition": deep},
                 {"stmt": stmt("SELECT 1"), "condition": {"type": "ok", "step": 1}}):
        with fails("HRANA_PROTO_ERROR"):
            connect().call("batch", batch={"steps": [{"stmt": stmt("DROP TABLE t")}, step]})
    assert connect().rows("SELECT * FROM t") == []


def timeouts(server, connect):
    holder, waiter, slow = connect().script("BEGIN IMMEDIATE"), connect(), connect()
    wait = waiter.start("DELETE FROM t")
    errors = slow.call("batch", batch=batch("BEGIN", ENDLESS, "ROLLBACK"))["result"]["step_errors"]
    assert [e and e["code"] for e in errors] == [None, "SQLITE_INTERRUPT", None]
    with fails("SQLITE_BUSY", "database is locked"):
        wait()
    holder.execute("COMMIT")


def cancel(server, connect):
    s = connect().script("BEGIN; INSERT INTO t VALUES (1, 1)")
    wait = s.start(ENDLESS)
    [running] = wait_for(lambda: server.request("GET", "/v1/statements")["statements"], "the query")
    assert running["service"] == "libsql" and ENDLESS in running.values()
    server.request("POST", f"/v1/statements/{running['id']}/cancel")
    with fails("SQLITE_INTERRUPT"):
        wait()
    assert s.script("COMMIT").rows("SELECT v FROM t") == [[1]]


def idle_writer(server, connect):
    idle = connect().script("BEGIN; INSERT INTO t VALUES (1, 1)")
    connect().execute("INSERT INTO t VALUES (1, 2)")
    for sql in ("DELETE FROM t", "DELETE FROM t", "COMMIT"):
        with fails("STREAM_EXPIRED"):
            idle.execute(sql)
    assert server.sql("SELECT v FROM t") == [[2]]


def idle_stream(server, connect):
    plain, idle = connect().script("INSERT INTO t VALUES (6, 6)"), connect().script("BEGIN")
    await_metric(server, "expired_total", 1)
    with fails("STREAM_EXPIRED"):
        idle.execute("COMMIT")
    assert plain.rows("SELECT last_insert_rowid()") == [[6]]


def shutdown(server, connect):
    holder, waiter = connect().script("BEGIN; INSERT INTO t VALUES (1, 1)"), connect()
    wait = waiter.start("INSERT INTO t VALUES (1, 2)")
    await_metric(server, "waiting_writers", 1)
    server.process.terminate()
    assert wait()["result"]["affected_row_count"] == 1
    holder.disconnect()
    waiter.disconnect()
    server.process.wait()


def check_http(server, s):
    server.request("GET", "/v2")
    used = s.script("BEGIN").baton
    s.execute("SELECT 1")
    for token, baton, code in ((server.token, used, "STREAM_EXPIRED"),
                               (server.create_token("admin")["token"], s.baton, "STREAM_EXPIRED"),
                               (server.token, "00", "HRANA_PROTO_ERROR")):
        copy = HttpStream(server.address, token)
        copy.baton = baton
        with fails(code):
            copy.execute("COMMIT")
    s.post("/v2/pipeline", {"requests": []}, Origin="https://elsewhere.example")
    with fails("denied", "Origin"):
        s.read()
    stores = [{"type": "store_sql", "sql_id": i, "sql": ""} for i in range(1001)]
    s.post("/v2/pipeline", {"requests": stores + [{"type": "close"}] * 2, "unknown": 1})
    assert [r["type"] for r in s.read()[0]["results"]] == ["ok"] * 1000 + ["error", "ok", "error"]


def check_socket(server, s):
    assert (s.socket.protocol, Socket(server.address, "hrana2").protocol) == ("hrana3", "hrana2")
    with fails(400):
        Socket(server.address, "hrana3-protobuf")
    with fails(403):
        Socket(server.address, headers="Origin: https://elsewhere.example\r\n")
    with fails(1002, "hello"):
        SocketStream(shared=Socket(server.address))
    with fails(1009):
        Socket(server.address).hello("x" * 9000)
    with fails("AUTH_JWT_MISSING"):
        Socket(server.address).hello(None)
    holder = SocketStream(shared=s.socket).script("BEGIN IMMEDIATE")
    s.send("store_sql", sql_id=1, sql="INSERT INTO t(v) VALUES (length(?))")
    sizes = [1, 50000, 2, 60000, 3]
    waits = [s.start(1, "x" * size) for size in sizes]
    s.call("close_sql", sql_id=1)
    holder.close()
    assert [wait()["result"]["last_insert_rowid"] for wait in waits] == list("12345")
    with fails("STREAM_CLOSED"):
        holder.execute("SELECT 1")
    brief = server.request("POST", "/v1/tokens", {"name": "brief", "role": "read", "ttl": 3})
    s.socket.hello(brief["token"])
    with fails("SQLITE_AUTH"):
        s.execute("DELETE FROM t")
    with fails(1008, "expired"):
        s.socket.read()


def transport(server, connect):
    s = connect()
    (check_http if isinstance(s, HttpStream) else check_socket)(server, s)


def main(sdb, name):
    settings = ["libsql.transaction_timeout=1h", "libsql.idle_timeout=1h", "query_timeout=1h",
                *SETTINGS.get(name, [])]
    options = [word for setting in settings for word in ("--set", setting)]
    for kind in TRANSPORTS:
        print("#", kind.__name__)
        with serve(sdb, *options, database=f"{kind.__name__}.sdb") as server:
            server.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, v BIGINT)")
            globals()[name](server, lambda token=server.token: kind(server.address, token))


main(*sys.argv[1:])
