# SPDX-License-Identifier: Apache-2.0
"""Uses clusters of real processes as a client and an operator. usage: SDB SCENARIO"""
import glob
import json
import os
import re
import shutil
import signal
import subprocess
import sys

from cluster_harness import FAST_TIMERS, Cluster, Redis, RedisError, receive, wait_for

SDB = sys.argv[1]
MODELS = """
CREATE TABLE plain(id INTEGER PRIMARY KEY, noise);
CREATE VIRTUAL TABLE words USING fts5(body);
CREATE VIRTUAL TABLE boxes USING rtree(id, x0, x1);
CREATE TABLE facts(n INTEGER) ENGINE = COLUMN"""


def run_sdb(*arguments, token=None):
    return subprocess.run([SDB, *arguments], capture_output=True, text=True, timeout=60,
                          env={**os.environ, "SDB_TOKEN": token or ""})


def redis_error(client, *words):
    try:
        return f"no error, but {client.call(*words)}"
    except RedisError as error:
        return str(error)


def write_models(node, n):
    node.sql(f"INSERT INTO plain VALUES ({n}, random()); INSERT INTO words VALUES ('fox {n}');"
             f"INSERT INTO boxes VALUES ({n}, {n}, {n + 1}); INSERT INTO facts VALUES ({n})")
    node.call("POST", "/v1/docs/people", {"_id": n})
    node.call("POST", "/v1/cypher", {"query": f"CREATE (:A {{n: {n}}})-[:TO]->(:B)"})
    node.call("POST", "/v1/series", f"cpu,host=a load={n} {n}".encode())
    node.call("PUT", f"/v1/kv/files/{n}", bytes([n]) * 300000)


def check_models(cluster, count):
    noise = cluster.leader().sql("SELECT noise FROM plain")
    for node in cluster.running():
        assert node.sql("SELECT noise FROM plain") == noise
        assert node.sql("SELECT (SELECT count(*) FROM words WHERE words MATCH 'fox'),"
                        "(SELECT count(*) FROM boxes WHERE x0 > 0), (SELECT max(n) FROM facts),"
                        "(SELECT count(*) FROM cpu)") == [[count] * 4]
        assert node.call("POST", "/v1/docs/people/count", {}) == {"count": count}
        assert node.call("POST", "/v1/cypher", {"query": "MATCH (:A)-->(b) RETURN count(b)"})[
            "rows"] == [[count]]
        assert node.call("GET", f"/v1/kv/files/{count}") == bytes([count]) * 300000


def check_http(cluster):
    leader, first, second = cluster.roles()
    rows = first.sql("WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c LIMIT 40000) "
                     "SELECT x FROM c")
    assert len(rows) == 40000
    first.call("PUT", "/v1/kv/a/b", b"1")
    assert second.request("PUT", "/v1/kv/a/b", b"2", {"If-None-Match": "*"}).status == 412
    assert second.request("GET", "/v1/kv/a/b?consistency=fresh").status == 400
    assert first.request("POST", "/peer/resp", b"").status == 404
    assert "UNIQUE" in first.request("POST", "/v1/sql", {"sql": "INSERT INTO plain VALUES (1, 1)"}
                                     ).json()["error"]
    created = first.call("POST", "/v1/tokens", {"name": "reader", "role": "read"})
    reader = {"Authorization": f"Bearer {created['token']}"}
    assert second.call("GET", "/v1/kv/a/b", headers=reader) == b"1"
    assert second.request("POST", "/v1/sql", {"sql": "DELETE FROM plain"}, reader).status == 403
    first.call("DELETE", f"/v1/tokens/{created['id']}")
    assert second.request("GET", "/v1/kv/a/b", headers=reader).status == 401
    shell = run_sdb(first.url, "BEGIN; CREATE TABLE s(a); INSERT INTO s VALUES (42); COMMIT;"
                    "SELECT a FROM s", token=cluster.token)
    assert shell.stdout.strip() == "42", shell
    assert b"sdb_cluster_is_leader 1" in leader.call("GET", "/metrics")


def check_redis(cluster):
    leader, first, second = (node.redis() for node in cluster.roles())
    first.send(("SET", "n", 1), ("INCR", "n"), ("HSET", "h", "f", "v"), ("GET", "n"), ("PING",))
    assert [first.read() for _ in range(5)] == ["OK", 2, 1, "2", "PONG"]
    assert redis_error(second, "INCR", "h").startswith("WRONGTYPE")
    for writer, expected in ((second, None), (leader, None), (None, [5, "OK", "OK"])):
        first.call("WATCH", "n")
        if writer:
            writer.call("INCR", "n")
        first.send(("MULTI",), ("INCR", "n"), ("SELECT", 1), ("SET", "n", "other"), ("EXEC",))
        assert [first.read() for _ in range(5)][-1] == expected
    assert (first.call("GET", "n"), second.call("GET", "n")) == ("other", "5")
    # The replies are too large for one transaction.
    first.send(("SET", "big", "x" * 200000), *[("GET", "big"), ("INCR", "i")] * 4)
    assert [first.read() for _ in range(9)][2::2] == [1, 2, 3, 4]


def requests():
    """Every interface works through followers, and every model survives a failover."""
    with Cluster(SDB) as cluster:
        leader, follower, _ = cluster.roles()
        follower.sql(MODELS)
        write_models(follower, 1)
        check_http(cluster)
        check_redis(cluster)
        once = ("POST", "/v1/sql", {"sql": "CREATE TABLE once AS SELECT 1; SELECT random()"},
                {"Idempotency-Key": "k"})
        first = follower.request(*once)
        leader.stop()
        for n, node in enumerate(cluster.roles(), 2):
            write_models(node, n)
            again = node.request(*once)
            assert (again.body, again.headers["Idempotent-Replayed"]) == (first.body, "true")
            assert node.request("PUT", "/v1/kv/a/b", b"", {"Idempotency-Key": "k"}).status == 422
        assert leader.start()
        check_models(cluster, 3)


def quorum():
    """An isolated leader acknowledges nothing, and says what became of each request."""
    options = (*FAST_TIMERS, "--set", "cluster.request_timeout=1500ms")
    with Cluster(SDB, options, has_proxies=True) as cluster:
        old, *others = cluster.roles()
        old.call("PUT", "/v1/kv/redis/a", b"old")
        client, other_client = old.redis(), old.redis()
        cluster.isolated = old
        refused = old.send("PUT", "/v1/kv/redis/a", b"x", {"If-None-Match": "*"})
        read = old.send("GET", "/v1/kv/redis/a")
        cluster.leader(others).call("PUT", "/v1/kv/redis/a", b"new")
        wait_for(lambda: old.status()["role"] != "leader", "the old leader to step down")
        late = old.send("PUT", "/v1/kv/redis/late", b"x")
        client.send(("SET", "late", "x"))
        assert redis_error(other_client, "GET", "a").startswith("TRYAGAIN")
        assert redis_error(client, "PING").startswith("TRYAGAIN not committed")
        for reply in map(receive, (refused, read, late)):
            assert (reply.status, reply.json()["outcome"]) == (503, "not_committed"), reply
        assert old.call("GET", "/v1/kv/redis/a?consistency=stale") == b"old"
        assert [other_client.call("READONLY"), other_client.call("GET", "a")] == ["OK", "old"]
        assert old.call("GET", "/health") == {"status": "ok"}
        status = run_sdb("cluster", "status", old.url, token=cluster.token)
        assert status.returncode == 1 and "no leader" in status.stderr, status
        cluster.isolated = None
        cluster.wait_until_healthy()
        assert old.call("GET", "/v1/kv/redis/a") == b"new"
        assert old.request("GET", "/v1/kv/redis/late").status == 404

        leader, follower, _ = cluster.roles()
        follower.call("PUT", "/v1/kv/redis/a", b"opens a connection to the leader")
        leader.process.send_signal(signal.SIGSTOP)
        reply = follower.request("PUT", "/v1/kv/redis/a", b"sent")
        assert (reply.status, reply.json()["outcome"]) == (504, "unknown"), reply


def operation():
    """The cluster commands, restarts, and nodes that must be refused."""
    with Cluster(SDB) as cluster:
        def command(*arguments):
            result = run_sdb("cluster", *arguments, token=cluster.token)
            assert result.returncode == 0, result
            return result.stdout

        leader, first, second = cluster.roles()
        assert re.search(rf"{leader.id}\W+leader\W+ok\W+0\W+{leader.address}",
                         command("status", first.url))
        assert json.loads(command("status", "--json", first.url))["id"] == first.id
        assert first.id in command("transfer", first.url)
        assert second.id in command("transfer", leader.url, second.address)
        assert second.id not in command("transfer", second.url)
        unknown = run_sdb("cluster", "remove", first.url, "nobody", token=cluster.token)
        assert unknown.returncode == 1 and "no member" in unknown.stderr, unknown

        with open("wrong.secret", "w") as file:
            file.write("another secret that is long enough\r\n")
        stranger = cluster.new_node("--join", leader.address, "--secret-file", "wrong.secret")
        stranger.start()
        assert stranger.process.wait() == 1 and "secret" in stranger.log(), stranger.log()

        # A node of another cluster, with the same secret, takes over a member's address.
        assert second.stop(signal.SIGTERM) == 0
        foreign = cluster.new_node("--bootstrap")
        assert foreign.start() and foreign.stop(signal.SIGTERM) == 0, foreign.log()
        foreign.command.remove("--bootstrap")
        foreign.command[foreign.command.index("--cluster") + 1] = second.address
        assert foreign.start(), foreign.log()
        wait_for(lambda: "cluster" in foreign.log().partition("level=warn")[2], "a refusal")
        first.call("PUT", "/v1/kv/a/b", b"ours")
        assert foreign.request("GET", "/v1/kv/a/b").status == 401
        assert foreign.stop(signal.SIGTERM) == 0
        foreign.command += ["--join", first.address]
        foreign.start()
        assert foreign.process.wait() == 1 and "already a member" in foreign.log(), foreign.log()

        second.command = [SDB, "serve", f"{second.name}.sdb", "--listen", second.http, *FAST_TIMERS]
        assert second.start(), second.log()
        assert second.call("GET", "/v1/kv/a/b") == b"ours"
        cluster.wait_until_healthy()
        leader, follower, _ = cluster.roles()
        assert leader.id in command("remove", follower.url, leader.id[:8])
        assert leader.process.wait() == 0
        assert not leader.start() and "removed" in leader.log()
        assert cluster.add().call("GET", "/v1/kv/a/b") == b"ours"
        assert len(cluster.leader().status()["members"]) == 3


def tls():
    """With TLS, a node needs a certificate from the cluster's authority."""
    def options(name):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", f"{name}.key", "-out",
                        f"{name}.pem"], check=True, capture_output=True)
        return ("--set", f"cluster.tls_ca={name}.pem", "--set",
                f"cluster.tls_certificate={name}.pem", "--set", f"cluster.tls_key={name}.key")

    with Cluster(SDB, (*FAST_TIMERS, *options("ours")), size=2) as cluster:
        leader, follower = cluster.roles()
        follower.call("PUT", "/v1/kv/a/b", b"1")
        assert leader.call("GET", "/v1/kv/a/b") == b"1"
        stranger = cluster.new_node("--join", leader.address, *options("theirs"), "--set",
                                    "cluster.join_timeout=200ms")
        stranger.start()
        assert stranger.process.wait() == 1 and "certificate" in stranger.log(), stranger.log()


def restore():
    """The refusal to bootstrap from a member's backup names a remedy that works."""
    with Cluster(SDB, size=1) as cluster:
        cluster.nodes[0].sql("CREATE TABLE kept AS SELECT 7")
        node = cluster.new_node("--bootstrap")
        result = run_sdb("backup", "node1.sdb", "node2.sdb")
        assert (result.returncode, result.stderr) == (0, ""), result
        assert not node.start() and node.process.wait() == 1
        assert "sdb replica detach" in node.log(), node.log()
        assert run_sdb("replica", "detach", "node2.sdb").returncode == 0
        assert node.start(), node.log()
        assert node.sql("SELECT * FROM kept") == [[7]]


def lose_disk(node):
    node.stop()
    for path in glob.glob(f"{node.name}.sdb*"):
        (shutil.rmtree if os.path.isdir(path) else os.remove)(path)


def start_and_read(node, value):
    assert node.start(), node.log()
    wait_for(lambda: node.request("GET", "/v1/kv/a/b").body == value, f"{node.name} to catch up")
    node.id = node.status()["id"]


def repeated_bootstrap():
    """The first node loses its disk while the others run, and then while they are down."""
    with Cluster(SDB) as cluster:
        first, *others = cluster.nodes
        first.call("PUT", "/v1/kv/a/b", b"old")
        usual = first.command
        patient = [*usual, "--set", "cluster.election_timeout=2s"]
        lose_disk(first)
        first.command = [*patient, "--secret-file", "new.secret"]
        assert not first.start() and first.process.wait() == 1
        assert "copy its secret file" in first.log(), first.log()
        first.command = patient
        start_and_read(first, b"old")
        cluster.wait_until_healthy()

        for node in others:
            node.stop()
        lose_disk(first)
        first.command = usual
        assert all(node.start() for node in cluster.nodes)
        assert first.process.wait(60) == 1
        assert "another cluster has a member" in first.log(), first.log()
        assert not first.start() and first.process.wait() == 1
        lose_disk(first)
        first.command = patient
        start_and_read(first, b"old")


def repeated_force():
    """cluster.force_new acts once, and only without a majority."""
    force = ["--set", "cluster.force_new=on", "--set", "cluster.election_timeout=1s"]

    def restart(node, *options):
        usual, node.command = node.command, [*node.command, *options]
        node.stop(signal.SIGTERM)
        has_started = node.start()
        node.command = usual
        return has_started and node.status()["cluster"]

    with Cluster(SDB) as cluster:
        first, second, third = cluster.nodes
        first.call("PUT", "/v1/kv/a/b", b"old")
        assert all(node.call("GET", "/v1/kv/a/b") == b"old" for node in cluster.nodes)
        old = first.status()["cluster"]
        assert restart(first, *force) == old and "a majority" in first.log(), first.log()
        second.stop(signal.SIGTERM)
        lose_disk(third)
        assert restart(first) == old
        new = restart(first, *force)
        assert new and new != old, first.log()
        assert not restart(second, *force) and "recovered already" in second.log(), second.log()
        lose_disk(second)
        for node in (second, third):
            start_and_read(node, b"old")
        for node in (second, third):
            node.stop()
        assert restart(first, *force) == new and len(first.status()["members"]) == 3
        start_and_read(second, b"old")


def demo():
    process = subprocess.Popen([SDB, "cluster", "demo"], stdout=subprocess.PIPE, text=True,
                               env={**os.environ, "TMPDIR": os.getcwd()})
    try:
        text = ""
        while "Ctrl-C" not in text:
            text += process.stdout.readline() or sys.exit(f"the demo has ended: {text}")
        nodes = re.findall(r"node \d +(\S+) +redis (\S+) +pid (\d+)", text)
        assert Redis(nodes[1][1], None).call("SET", "a", "b") == "OK"
        assert run_sdb("cluster", "status", nodes[2][0]).stdout.count("follower") == 2
        status = run_sdb("cluster", "status", nodes[2][0])
        assert (status.returncode, status.stdout.count("format")) == (0, 2), status
    finally:
        process.send_signal(signal.SIGINT)
    assert process.wait() == 0 and not os.listdir()
    assert not any(os.path.exists(f"/proc/{pid}") for _, _, pid in nodes)


SCENARIOS = (requests, quorum, operation, tls, restore, repeated_bootstrap, repeated_force, demo)
{scenario.__name__: scenario for scenario in SCENARIOS}[sys.argv[2]]()
