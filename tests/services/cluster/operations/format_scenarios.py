# SPDX-License-Identifier: Apache-2.0
"""Format levels, with pulls that stand in for old replicas. usage: format_scenarios.py SDB NAME"""
import os
import signal
import struct
import subprocess

from operation_steps import expect, read_replica, run_scenario, run_sdb, send
from cluster_harness import Cluster, Node, RedisError, Reply, wait_for

NEW_STATEMENT = "CREATE TABLE lists(items INT[]) STRICT"
PIECES, LEVEL_0_3, LEVEL_0_4 = 2, 2 << 3, 3 << 3
HEAD_BYTES = 56


def pull(node: Node, level: int, database: bytes = bytes(16), part: int = 0) -> Reply:
    """With the id of the database, it asks for entries after one that does not exist yet."""
    sequence = 1 << 40 if any(database) else 0
    return node.request("POST", "/v1/replica/pull", b"sdbp\1" + struct.pack(
        "<BH16s4Q", PIECES | level, 1, database, 0, sequence, 0, part) + b"copy")


def expect_refusal(node: Node, reader: str, sql: str = NEW_STATEMENT) -> None:
    reply = send([node], "POST", "/v1/sql", {"sql": sql})
    assert reply.status == 400 and reader in reply.json()["error"], reply


def primary(sdb: str) -> None:
    cluster = Cluster(sdb, ("--no-auth",))
    with cluster.without_waiting():
        node = cluster.new_node()
        node.command = [sdb, "serve", "a.sdb", "--no-auth", "--listen", node.http, "--resp",
                        node.resp, "--set", "replication.fence_wait=0s"]
        assert node.start(), node.log()
        with read_replica(cluster, node, sdb):
            wait_for(lambda: "registered a replica" in node.log(), "the registration")
        sequence = node.call("GET", "/v1/replica")["sequence"]
        wait_for(lambda: pull(node, LEVEL_0_3).status == 200 and
                 node.call("GET", "/v1/replica")["sequence"] > sequence, "the level to be stored")
        assert node.stop(signal.SIGTERM) == 0 and node.start(), node.log()
        expect_refusal(node, "replica copy has confirmed only that of 0.3.0")
        assert "0.3.0" in run_sdb(cluster, "replica", "status", node.url)

        guest = subprocess.run([sdb, "a.sdb", NEW_STATEMENT], text=True, capture_output=True)
        assert guest.returncode and "replica copy" in guest.stderr, guest
        assert "UNCHECKED" not in run_sdb(cluster, "a.sdb", "CREATE TABLE days AS SELECT DATE "
                                          "'2026-01-01' AS day; SELECT sql FROM sqlite_schema")
        redis = node.redis()
        redis.call("HSET", "hash", "field", "value")
        try:
            raise AssertionError(redis.call("HEXPIRE", "hash", 9999, "FIELDS", 1, "field"))
        except RedisError as error:
            assert "replica copy" in str(error), error
        assert redis.call("HTTL", "hash", "FIELDS", 1, "field") == [-1]

        wait_for(lambda: pull(node, LEVEL_0_4).status == 200 and
                 node.call("GET", "/v1/replica")["format"] == "0.4.0", "the version to rise")
        assert redis.call("HEXPIRE", "hash", 9999, "FIELDS", 1, "field") == [1]
        reply = pull(node, LEVEL_0_3)
        assert reply.status == 400 and "upgrade the replica" in reply.json()["error"], reply
        node.sql(NEW_STATEMENT)
        expect_refusal(node, "replica copy has confirmed only that of 0.4.0",
                       "CREATE INDEX month_end ON days(date(day, 'end of month'))")


def follower_with_replica(sdb: str) -> None:
    """Releases 0.3.0 and 0.4.0 state no level, and differ only in how they answer a probe."""
    with Cluster(sdb) as cluster:
        leader, follower, _ = cluster.roles()
        database = wait_for(lambda: (reply := pull(follower, 0)).status == 200 and reply.body[8:24],
                            "the id of the database")
        probe = pull(follower, 0, database).body[HEAD_BYTES:]
        assert probe and not pull(follower, 0, database).body[HEAD_BYTES:]
        wait_for(lambda: leader.status()["format"] == "0.3.0", "the leader to hear of the replica")
        expect_refusal(leader, f"replica copy of member {follower.id}")
        assert "format 0.3.0" in run_sdb(cluster, "cluster", "status", leader.url)

        assert follower.stop(signal.SIGTERM) == 0
        expect_refusal(leader, f"replica copy of member {follower.id}")
        assert follower.start(), follower.log()
        probe = wait_for(lambda: (reply := pull(follower, 0, database)).status == 200 and
                         reply.body[HEAD_BYTES:], "a probe")
        pull(follower, 0, database, int.from_bytes(probe[16:24], "little"))
        assert follower.call("GET", "/v1/replica")["replicas"][0]["format"] == "0.4.0"
        wait_for(lambda: leader.status()["format"] == "0.4.0", "the version to rise")
        expect(200, [leader], "POST", "/v1/sql", {"sql": NEW_STATEMENT})


def member_is_down(sdb: str) -> None:
    """Its last level outlasts a restart of all the others."""
    def has_stored_levels(node: Node) -> bool:
        with open(f"{node.name}.sdb-raft/levels", "rb") as file:
            return file.read()[9:28:9] == b"\5\5\5"

    def restart(nodes: list[Node], forgets: bool) -> None:
        for node in nodes:
            node.stop()
            if forgets:
                os.truncate(f"{node.name}.sdb-raft/levels", 20)
        for node in nodes:
            assert node.start(), node.log()
        leader = cluster.leader()
        wait_for(lambda: sum(m["format"] == "0.6.0" for m in leader.status()["members"]) >= 2,
                 "the levels of the running members")

    with Cluster(sdb) as cluster:
        *others, down = cluster.nodes
        wait_for(lambda: all(os.path.exists(f"{node.name}.sdb-raft/levels") and
                             has_stored_levels(node) for node in others), "the stored levels")
        down.stop()
        restart(others, False)
        assert cluster.leader().status()["format"] == "0.6.0"
        restart(others, True)
        expect_refusal(cluster.leader(), f"member {down.id} at {down.address} has not confirmed")
        assert down.start(), down.log()
        wait_for(lambda: cluster.leader().status()["format"] == "0.6.0", "its confirmation")
        expect(200, others, "POST", "/v1/sql", {"sql": NEW_STATEMENT})


run_scenario(primary, follower_with_replica, member_is_down)
