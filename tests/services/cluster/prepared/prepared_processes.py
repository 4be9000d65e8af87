# SPDX-License-Identifier: Apache-2.0
"""Two-phase commit with real processes. Usage: prepared_processes.py SDB SCENARIO"""
import os
import subprocess
import sys
import time
import urllib.error

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import Cluster, wait_for
from sdb_server import serve

SDB = sys.argv[1]


def shell(*arguments, script=None):
    return subprocess.run([SDB, *arguments], input=script, check=True, stdout=subprocess.PIPE,
                          text=True).stdout


def commands():
    for verb in "commit", "rollback":
        shell("a.sdb", script=f"begin\nput k key {verb}\nprepare transaction 'x';\n")
        shell("a.sdb", f"{verb} prepared 'x'")
        assert shell("a.sdb", "get", "k", "key").strip() == "commit"


def attached():
    attach = "ATTACH 'b.sdb' AS b;"
    shell("a.sdb", attach + "CREATE TABLE t AS SELECT 0 n; CREATE TABLE b.u AS SELECT 0 n")
    with open("transfers.sql", "w") as script:
        script.write(attach + "BEGIN; UPDATE t SET n = n + 1; UPDATE u SET n = n - 1; COMMIT;\n"
                              ".shell touch started\n")
        script.write("BEGIN; UPDATE t SET n = n + 1; UPDATE u SET n = n - 1; COMMIT;\n" * 20000)
    for turn in range(120 if os.environ.get("SDB_TEST_FULL") == "1" else 3):
        owners = []
        for name in ["a.sdb", "b.sdb"][:turn % 3]:  # the writer is a guest of these
            owners.append(subprocess.Popen([SDB, name], stdin=subprocess.PIPE, bufsize=0))
            owners[-1].stdin.write(b"PRAGMA user_version = 1;\n.shell touch started\n")
            await_start()
        with open("transfers.sql") as script:
            writer = subprocess.Popen([SDB, "a.sdb"], stdin=script)
        await_start()
        time.sleep(turn % 7 / 1000)
        writer.kill()
        writer.wait()
        for name in "a.sdb", "b.sdb":
            wait_for(lambda: not shell(name, "SELECT * FROM sdb_prepared_transactions"), "recovery")
        assert shell("a.sdb", attach + f"SELECT t.n + u.n, t.n > {turn} FROM t, u") == "0|1\n"
        for owner in owners:
            owner.stdin.close()
            assert owner.wait() == 0
    os.mkdir("old")
    shell("old/a.sdb", "ATTACH 'old/b.sdb' AS b", ".shell mv old new",
          "BEGIN; CREATE TABLE t(n); CREATE TABLE b.u AS SELECT 7; COMMIT")
    assert shell("new/b.sdb", "SELECT * FROM u") == "7\n"


def await_start():
    wait_for(lambda: os.path.exists("started"), "the shell")
    os.remove("started")


def operation(op, key, value=None, keyspace="k"):
    return {"operations": [{"op": op, "keyspace": keyspace, "key": key, "value": value}]}


def refused(node, status, *request):
    try:
        node.request(*request)
    except urllib.error.HTTPError as error:
        assert error.code == status, (request, error.code, error.read())
    else:
        raise AssertionError(request)


def server():
    odd = "'; DROP TABLE t; --"
    with serve(SDB) as node:
        node.sql("CREATE TABLE t(n)")
        node.request("POST", "/v1/cypher", {"query": "CREATE (:Node)"})
        node.request("POST", "/v1/sql", {"sql": "INSERT INTO t VALUES (1)", "prepare": odd})
        node.request("POST", "/v1/cypher", {"query": "CREATE (:Node)", "prepare": "graph"})
        node.request("PUT", "/v1/prepared/a%2Fb", operation("put", {"base64": "YQ=="}, "1"))
        os.environ["SDB_TOKEN_FILE"] = "test.sdb.token"
        shell(f"http://{node.address}",
              "BEGIN; INSERT INTO t(rowid, n) VALUES (9, 2); PREPARE TRANSACTION 's'")
        for status, body in [(409, {"sql": "PREPARE TRANSACTION 's'"}),
                             (403, {"sql": "PREPARE TRANSACTION 'x'; INSERT INTO t VALUES (1)"}),
                             (400, {"sql": "SELECT 1", "prepare": ""}),
                             (400, {"sql": "SELECT 1", "prepare": "'" * 999}),
                             (400, {"sql": "SELECT 1; COMMIT PREPARED 's'"})]:
            refused(node, status, "POST", "/v1/sql", body)
        for status, body in [(412, operation("check", "b", "1")), (400, operation("put", "b")),
                             (400, operation("get", "b")), (400, operation("put", 1, "1")),
                             (403, operation("put", "b", "1", "sdb/tokens")), (400, {})]:
            refused(node, status, "PUT", "/v1/prepared/x", body)
        refused(node, 409, "PUT", "/v1/prepared/a%2Fb", operation("put", "a", "1"))
        refused(node, 400, "POST", "/v1/prepared/s%00/commit")
        node.token = node.create_token("read")["token"]
        for body in ({"sql": "COMMIT PREPARED 's'"}, {"sql": "PREPARE TRANSACTION 'x'"},
                     {"sql": "SELECT 1", "prepare": "x"}):
            refused(node, 403, "POST", "/v1/sql", body)
        node.process.kill()
    with serve(SDB) as node:
        listed = node.request("GET", "/v1/prepared")["prepared"]
        assert [item["id"] for item in listed] == [odd, "a/b", "graph", "s"], listed
        refused(node, 409, "PUT", "/v1/kv/k/a", b"2")
        node.request("POST", "/v1/prepared/a%2Fb/commit")
        refused(node, 404, "POST", "/v1/prepared/a%2Fb/commit")
        node.request("PUT", "/v1/prepared/x", operation("check", "a", "1"))
        node.request("POST", "/v1/prepared/x/abort")
        node.sql("COMMIT PREPARED 'graph'")
        shell(f"http://{node.address}", f"COMMIT PREPARED 's'; ROLLBACK PREPARED ''{odd}'")
        assert node.sql("SELECT * FROM t, cypher('MATCH (n) RETURN count(n) AS c')") == [[2, 2]]
        assert node.request("GET", "/v1/prepared") == {"prepared": []}


def failover():
    with Cluster(SDB) as cluster:
        leader, follower, _ = cluster.roles()
        follower.sql("CREATE TABLE t(n)")
        follower.call("POST", "/v1/sql", {"sql": "INSERT INTO t VALUES (1)", "prepare": "sql"})
        follower.call("PUT", "/v1/prepared/keys", operation("put", "a", "1"))
        leader.stop()
        _, follower = cluster.roles()
        assert len(follower.call("GET", "/v1/prepared")["prepared"]) == 2
        assert follower.request("PUT", "/v1/kv/k/a", b"2").status == 409
        follower.call("POST", "/v1/prepared/keys/commit")
        follower.sql("COMMIT PREPARED 'sql'")
        assert leader.start()
        assert leader.sql("SELECT * FROM t") == [[1]] and leader.call("GET", "/v1/kv/k/a") == b"1"
        assert leader.call("GET", "/v1/prepared") == {"prepared": []}


{f.__name__: f for f in (commands, attached, server, failover)}[sys.argv[2]]()
