# SPDX-License-Identifier: Apache-2.0
"""Format levels, with stand-ins for other releases. usage: format_scenarios.py SDB NAME"""
import http.server
import json
import os
import signal
import struct
import subprocess
import threading

from operation_steps import expect, read_replica, run_scenario, run_sdb
from cluster_harness import Cluster, Node, Reply, wait_for

STATEMENT = "CREATE TABLE lists(items INT[]) STRICT"
LEVEL_0_5, LEVEL_0_6, NEWER_LEVEL = 4, 5, 31
FEEDS_OLDER = 4


def pull(node: Node, level: int, flags: int = 0) -> Reply:
    """Asks as the replica "copy", which has no data yet."""
    return node.request("POST", "/v1/replica/pull", b"sdbp\1" + struct.pack(
        "<BH16s4Q", level << 3 | flags, 1, bytes(16), 0, 0, 0, 0) + b"copy")


def replica_format(node: Node) -> str | None:
    (replica,) = node.call("GET", "/v1/replica")["replicas"]
    return replica["format"]


def old_replica(sdb: str) -> None:
    def store_level(level: int) -> None:
        sequence = node.call("GET", "/v1/replica")["sequence"]
        wait_for(lambda: pull(node, level).status == 200 and
                 node.call("GET", "/v1/replica")["sequence"] > sequence, "the level to be stored")
        assert node.stop(signal.SIGTERM) == 0 and node.start(), node.log()

    cluster = Cluster(sdb, ("--no-auth",))
    with cluster.without_waiting():
        node = cluster.new_node()
        node.command = [sdb, "serve", "a.sdb", "--no-auth", "--listen", node.http, "--set",
                        "replication.fence_wait=0s"]
        assert node.start(), node.log()
        with read_replica(cluster, node, sdb):
            wait_for(lambda: "registered a replica" in node.log(), "the registration")
        store_level(NEWER_LEVEL)
        assert replica_format(node) == "newer"
        for level, flags, reader in ((0, 0, "replica"), (LEVEL_0_5, FEEDS_OLDER, "a replica of"),
                                     (LEVEL_0_5, 0, "replica")):
            reply = pull(node, level, flags)
            error = reply.json()["error"]
            assert reply.status == 400 and error.startswith(reader), reply
            assert "copy runs a release of sdb before 0.6.0" in error and "upgrade" in error, error
        wait_for(lambda: "refused a replica" in node.log(), "the warning")
        assert node.log().count("refused a replica") == 1 and replica_format(node) == "older"
        node.sql(STATEMENT)
        store_level(LEVEL_0_6)
        assert replica_format(node) == "0.6.0"
        assert "0.6.0" in run_sdb(cluster, "replica", "status", node.url)


def old_primary(sdb: str) -> None:
    paths: list[str] = []

    class Primary(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = json.dumps({"role": "admin", "version": "0.5.0"}).encode()
            paths.append(self.path)
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_GET

    with http.server.HTTPServer(("127.0.0.1", 0), Primary) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        result = subprocess.run([sdb, "serve", "b.sdb", "--no-auth", "--listen", "127.0.0.1:0",
                                 "--replica-of", f"http://127.0.0.1:{server.server_port}"],
                                text=True, capture_output=True, timeout=120)
        server.shutdown()
    assert result.returncode == 1 and "before 0.6.0" in result.stderr, result
    assert "upgrade that server" in result.stderr and set(paths) == {"/v1/whoami"}, (result, paths)


def replica_of_follower(sdb: str) -> None:
    with Cluster(sdb) as cluster:
        leader, follower, _ = cluster.roles()
        wait_for(lambda: pull(follower, LEVEL_0_6).status == 200, "the first reply")
        reply = pull(follower, LEVEL_0_5)
        assert reply.status == 400 and "upgrade the replica" in reply.json()["error"], reply
        expect(200, [leader], "POST", "/v1/sql", {"sql": STATEMENT})
        assert [member["health"] for member in leader.status()["members"]].count("too_old") == 0


def member_is_down(sdb: str) -> None:
    """Its last level outlasts a restart of all the others. Without it, the cluster still works."""
    def has_stored_levels(node: Node) -> bool:
        with open(f"{node.name}.sdb-raft/levels", "rb") as file:
            levels = file.read()[9:28:9]
        return len(levels) == 3 and min(levels) >= LEVEL_0_6

    def restart(nodes: list[Node], forgets: bool) -> None:
        for node in nodes:
            node.stop()
            if forgets:
                os.truncate(f"{node.name}.sdb-raft/levels", 20)
        for node in nodes:
            assert node.start(), node.log()

    def format_of(node: Node) -> str | None:
        return next(m["format"] for m in cluster.leader().status()["members"] if m["id"] == node.id)

    with Cluster(sdb) as cluster:
        *others, down = cluster.nodes
        wait_for(lambda: all(os.path.exists(f"{node.name}.sdb-raft/levels") and
                             has_stored_levels(node) for node in others), "the stored levels")
        current = format_of(down)
        down.stop()
        restart(others, False)
        assert current and format_of(down) == current
        restart(others, True)
        assert format_of(down) is None and cluster.leader().status()["format"] == "0.6.0"
        expect(200, others, "POST", "/v1/sql", {"sql": STATEMENT})
        assert down.start(), down.log()
        wait_for(lambda: format_of(down) == current, "its confirmation")


run_scenario(old_replica, old_primary, replica_of_follower, member_is_down)
