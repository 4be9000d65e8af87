# SPDX-License-Identifier: Apache-2.0
"""The checks of member_waits.sh. Usage: member_waits.py SDB CHECK"""
import contextlib
import os
import random
import signal
import sys
from pathlib import Path
from typing import Iterator

from cluster_harness import FAST_TIMERS, Cluster, Node, Redis, RedisError, wait_for
from sdb_server import Server, preload, serve

SDB = sys.argv[1]


@contextlib.contextmanager
def no_loop_waits(*servers: Node | Server) -> Iterator[None]:
    paths = [Path(f"waits-{server.process.pid}") for server in servers]
    for path in paths:
        path.write_text("")
    yield
    for path in paths:
        assert not path.read_text(), path.read_text()[:5000]


def settle(node: Node) -> dict:
    def settled() -> dict | None:
        reply = node.request("GET", "/v1/shards")
        return reply.json() if reply.status == 200 and not reply.json()["pending"] else None
    return wait_for(settled, "the shard groups")


def repeat(node: Node, method: str, path: str, body: object = None) -> bytes:
    """Sends an idempotent request until no election is in its way."""
    def answered() -> object:
        reply = node.request(method, path, body)
        assert reply.status // 100 == 2 or reply.status in (503, 504), reply
        return reply.status // 100 == 2 and reply
    return wait_for(answered, path).body


def lagging_follower() -> None:
    """An eighth of the retained log is cached. The learner cannot disturb the leader."""
    values = [random.Random(i).randbytes(100000) for i in range(30)]
    with Cluster(SDB, ("--set=cluster.retained_log=4MiB", *FAST_TIMERS), size=1) as cluster:
        leader, follower = cluster.leader(), cluster.add("--set=cluster.learner=on")
        follower.stop(signal.SIGTERM)
        with no_loop_waits(leader):
            for i, value in enumerate(values):
                repeat(leader, "PUT", f"/v1/kv/k/{i}", value)
            assert follower.start()
            with no_loop_waits(follower):
                assert [repeat(follower, "GET", f"/v1/kv/k/{i}") for i in range(30)] == values
            backup = repeat(leader, "GET", "/v1/cluster/backup")
            assert all(value[:16] in backup or value[-16:] in backup for value in values)
        leader.stop(signal.SIGTERM)
        assert Path(f"waits-{leader.process.pid}").read_text(), "the last sync was not noticed"


def new_leader() -> None:
    """The value is too long to stay in the page cache."""
    with Cluster(SDB, (), size=2) as cluster:
        leader, follower = cluster.roles()
        with no_loop_waits(leader, follower):
            leader.redis().call("CONFIG", "SET", "notify-keyspace-events", "E" + "$" * 9000)
            repeat(leader, "POST", "/v1/cluster/transfer", {"to": follower.id})
            listener = follower.redis()
            listener.call("PSUBSCRIBE", "__keyevent@*:set")
            assert follower.redis().call("SET", "key", "value") == "OK"
            assert listener.read()[-1] == "key"


def shard_replicas() -> None:
    with Cluster(SDB, (), size=2) as cluster, no_loop_waits(*cluster.nodes):
        leader, follower = cluster.roles()
        leader.call("PUT", "/v1/shards/keyspaces/s", {"groups": 2, "replicas": 1, "shards": 1000})
        repeat(follower, "POST", "/v1/shards/transaction",
               {"keyspace": "s", "ops": [{"op": "get", "key": "0"}]})
        for i in range(10):
            repeat(follower, "PUT", f"/v1/kv/s/{i}", b"%d" % i)
        shard = settle(leader)["keyspaces"][0]["shards"][0]
        repeat(leader, "POST", "/v1/shards/keyspaces/s/move",
               {"shard": shard["id"], "group": 3 - shard["group"]})
        assert settle(leader)["keyspaces"][0]["shards"][0]["group"] != shard["group"]
        for group in 1, 2:
            repeat(leader, "PUT", f"/v1/shards/groups/{group}", {"nodes": [follower.id]})
        wait_for(lambda: not os.listdir(f"{leader.name}.sdb-shards"), "the replica's deletion")
        assert [int(repeat(leader, "GET", f"/v1/kv/s/{i}")) for i in range(10)] == list(range(10))


def adoption() -> None:
    with Cluster(SDB, (), size=1) as cluster:
        node = cluster.leader()
        node.call("PUT", "/v1/shards/keyspaces/s", {"groups": 2})
        settle(node)
        repeat(node, "PUT", "/v1/kv/s/key", b"value")
        node.stop()
        node.command.append("--set=cluster.force_new=on")
        assert node.start()
        with no_loop_waits(node):
            assert repeat(node, "GET", "/v1/kv/s/key") == b"value"


def fence() -> None:
    with serve(SDB, "--no-auth", "--set=io_threads=1") as primary, no_loop_waits(primary):
        gate, redis = Path(f"gate-{primary.process.pid}"), Redis(primary.facts["resp"], None)
        redis.call("SET", "key", "before")
        with serve(SDB, "--no-auth", f"--replica-of=http://{primary.address}",
                   database="replica.sdb") as replica:
            def is_acknowledged() -> bool:
                return replica.request("GET", "/v1/replica")["old_primary"]["fenced"]

            wait_for(lambda: replica.request("GET", "/v1/replica")["state"] == "streaming",
                     "the copy")
            gate.write_text("")
            try:
                replica.request("POST", "/v1/replica/promote", {"force": True})
                wait_for(lambda: "fenced:" in Path("server.log").read_text(), "the fence")
                assert redis.call("PING") == "PONG"
                with contextlib.suppress(RedisError):
                    raise AssertionError(redis.call("SET", "key", "after"))
                assert not is_acknowledged(), "the fence was acknowledged before it was synced"
            finally:
                gate.unlink()
            wait_for(is_acknowledged, "the acknowledgement")
            assert primary.request("GET", "/v1/replica")["role"] == "fenced"
            assert redis.call("GET", "key") == "before"


def unsaved_fence() -> None:
    with serve(SDB, "--no-auth") as primary, serve(
            SDB, "--no-auth", f"--replica-of=http://{primary.address}",
            database="replica.sdb") as replica:
        wait_for(lambda: replica.request("GET", "/v1/replica")["state"] == "streaming", "the copy")
        primary.sql("CREATE TABLE t AS SELECT 7 AS a")
        Path(f"broken-{primary.process.pid}").write_text("")
        try:
            promoted = replica.request("POST", "/v1/replica/promote", {})
            assert promoted["role"] == "primary" and not promoted["old_primary"]["fenced"], promoted
            assert replica.sql("SELECT a FROM t") == [[7]]
            assert "could not be written" in primary.request("GET", "/v1/replica")["error"]
        finally:
            primary.process.kill()
            primary.process.wait()
        with serve(SDB, "--no-auth", listen=primary.address) as restarted:
            wait_for(lambda: replica.request("GET", "/v1/replica")["old_primary"]["fenced"],
                     "the acknowledgement")
            assert restarted.request("GET", "/v1/replica")["role"] == "fenced"


preload(os.environ["WATCHED_DISK"])
globals()[sys.argv[2]]()
