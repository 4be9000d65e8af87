# SPDX-License-Identifier: Apache-2.0
"""Lost majorities, copies of members, and joining nodes. usage: recovery_scenarios.py SDB NAME"""
import glob
import http.client
import os
import shutil
import signal
import subprocess

from operation_steps import (Bank, copy_files, delete_files, destroy, expect, found_cluster,
                             run_scenario, run_sdb, settle, wait_for_replicas)
from cluster_harness import FAST_TIMERS, Cluster, Node, RedisError, free_address, wait_for


def exits_with(node: Node, message: str) -> None:
    assert node.process.wait(120) == 1 and message in node.log(), node.log()


def lost_majority(sdb: str) -> None:
    with Cluster(sdb, size=1) as cluster:
        survivor = cluster.nodes[0]
        others = [cluster.add(), cluster.add()]
        cluster.wait_until_healthy()
        bank = Bank(cluster.nodes)
        with bank:
            bank.advance()
        for group in "123":  # a leader has every acknowledged write
            run_sdb(cluster, "cluster", "place", survivor.url, group,
                    *(node.url for node in cluster.nodes))
        wait_for(lambda: {g["leader"] for g in settle([survivor])["groups"]} == {survivor.id},
                 "the survivor to lead")
        bank.audit([survivor])
        destroy(*others)
        survivor.stop()
        survivor.command += ["--set", "cluster.force_new=on"]
        for _ in range(2):  # the second start follows a crash right after the recovery
            assert survivor.start(), survivor.log()
            assert bank.audit([survivor]) == set(bank.acknowledged)
            survivor.stop()
        assert survivor.start(), survivor.log()
        survivor.id = survivor.status()["id"]
        bank.nodes = [survivor]
        for vacant in (2, 1, 0):
            wait_for_replicas(bank.nodes)
            assert run_sdb(cluster, "cluster", "shards", survivor.url).count("(vacant)") == 3 * vacant
            if vacant:
                bank.nodes.append(cluster.add())
        cluster.wait_until_healthy()
        destroy(bank.nodes.pop(0))
        bank.transfer()
        assert bank.audit(bank.nodes) == set(bank.acknowledged)


def torn_survivor(sdb: str) -> None:
    """One replica of the survivor is put back to before some transfers, as if it had lagged."""
    with Cluster(sdb, size=1) as old:
        node = old.nodes[0]
        expect(200, old.nodes, "PUT", "/v1/shards/keyspaces/first", {"groups": 2})
        bank = Bank(old.nodes)
        node.stop()
        replica, = glob.glob("node1.sdb-shards/*-1")
        shutil.copytree(replica, "lagging")
        assert node.start(), node.log()
        with bank:
            bank.advance()
        node.stop()
    assert "warning" not in run_sdb(old, "cluster", "recover", "whole.sdb", "node1.sdb")
    shutil.rmtree(replica)
    shutil.move("lagging", replica)
    gap = "shard group 1 lacks its part of transactions that group 2 has committed"
    assert gap in run_sdb(old, "cluster", "recover", "new1.sdb", "node1.sdb", status=1)
    assert not glob.glob("new1.sdb*")
    assert "incomplete in" in run_sdb(old, "cluster", "recover", "--force", "new1.sdb", "node1.sdb")
    with found_cluster(old, "new", 1) as cluster:
        wait_for(lambda: gap in cluster.nodes[0].log(), "the report")
        bank.nodes = cluster.nodes
        bank.transfer()
    assert "warning" not in run_sdb(old, "cluster", "recover", "again.sdb", "new1.sdb")
    node.command += ["--set", "cluster.force_new=on"]
    try:
        assert node.start(), node.log()
        wait_for(lambda: gap in node.log(), "the report")
    finally:
        node.stop()


def mixed_survivors(sdb: str) -> None:
    """One survivor has become a cluster of its own, and has taken writes since."""
    with Cluster(sdb, size=1) as cluster:
        node = cluster.nodes[0]
        node.sql("CREATE TABLE t AS SELECT 'before' AS v")
        node.stop()
        copy_files(node.name, "old")
        node.command += ["--set", "cluster.force_new=on"]
        assert node.start(), node.log()
        node.sql("UPDATE t SET v = 'after'")
        node.stop()
    refusal = run_sdb(cluster, "cluster", "recover", "new.sdb", "old.sdb", "node1.sdb", status=1)
    assert "node1.sdb belongs to another cluster" in refusal, refusal
    assert not glob.glob("new.sdb*")
    run_sdb(cluster, "cluster", "recover", "new.sdb", "node1.sdb", "old.sdb")
    assert run_sdb(cluster, "new.sdb", "SELECT v FROM t") == "after\n"
    run_sdb(cluster, "cluster", "recover", "--force", "forced.sdb", "old.sdb", "node1.sdb")
    assert run_sdb(cluster, "forced.sdb", "SELECT v FROM t") == "before\n"


def backup_without_shards(sdb: str) -> None:
    """The sharded data is missing, which is an error and never an empty keyspace."""
    with Cluster(sdb, size=1) as old:
        expect(200, old.nodes, "PUT", "/v1/shards/keyspaces/users", {"groups": 2})
        expect(204, old.nodes, "PUT", "/v1/kv/users/ada", b"1")
        run_sdb(old, "backup", "node1.sdb", "new1.sdb", "--partial")
    run_sdb(old, "replica", "detach", "new1.sdb")
    with found_cluster(old, "new", 1) as cluster:
        node = cluster.nodes[0]
        wait_for(lambda: b"is missing" in node.request("GET", "/v1/kv/users/ada").body, "the error")
        assert node.request("GET", "/v1/kv/users/ada").status == 503
        wait_for(lambda: {g["state"] for g in node.call("GET", "/v1/shards")["groups"]} == {"lost"},
                 "both groups")  # each is opened on a worker
        assert "is missing" in run_sdb(cluster, "cluster", "create-keyspace", node.url, "fresh",
                                       status=1)
        run_sdb(cluster, "cluster", "drop-keyspace", node.url, "users")
        run_sdb(cluster, "cluster", "create-keyspace", node.url, "fresh")
        expect(204, [node], "PUT", "/v1/kv/fresh/key", b"2")


def detach(sdb: str) -> None:
    """After a power failure, the database may lack writes that only the Raft log has."""
    with Cluster(sdb, size=1) as cluster:
        node = cluster.nodes[0]
        run_sdb(cluster, "backup", "node1.sdb", "alone.sdb")
        node.sql("CREATE TABLE kept AS SELECT 7")
        run_sdb(cluster, "replica", "detach", "node1.sdb", status=1)
        node.stop()
    shutil.copytree("node1.sdb-raft", "alone.sdb-raft")
    assert "from the Raft log" in run_sdb(cluster, "replica", "detach", "alone.sdb")
    assert not os.path.exists("alone.sdb-raft")
    node.command = [sdb, "serve", "alone.sdb", "--listen", node.http]
    assert node.start(), node.log()
    assert node.sql("INSERT INTO kept SELECT 8 FROM kept RETURNING *") == [[8]]
    assert node.stop(signal.SIGTERM) == 0


def copies(sdb: str) -> None:
    with Cluster(sdb) as cluster:
        first, original, _ = cluster.nodes
        original.stop(signal.SIGTERM)
        clone = cluster.new_node("--join", first.address)
        copy_files(original.name, clone.name)
        assert original.start(), original.log()
        assert not clone.start()
        exits_with(clone, "these files are a copy")

        # If the copy starts first, it has simply moved. The two must not both go on.
        original.stop(signal.SIGTERM)
        delete_files(clone.name)
        copy_files(original.name, clone.name)
        assert clone.start(), clone.log()
        wait_for(lambda: clone.address in str(first.status()), "the new address")
        expect(204, [first], "PUT", "/v1/kv/a/b", b"1")
        cluster.wait_until_healthy()
        original.start()
        wait_for(lambda: not (original.is_running() and clone.is_running()), "an exit")
        expect(204, [first], "PUT", "/v1/kv/a/b", b"2")
        for node in (original, clone):
            if node.is_running():
                node.stop()
        assert any(node.process.wait() == 1 and "these files are" in node.log().splitlines()[-1]
                   for node in (original, clone))


def old_copy(sdb: str) -> None:
    with Cluster(sdb) as cluster:
        member = cluster.roles()[2]
        others = [node for node in cluster.nodes if node is not member]
        if "--join" not in member.command:
            member.command[member.command.index("--bootstrap")] = f"--join={others[0].address}"
        member.stop(signal.SIGTERM)
        copy_files(member.name, "old")
        assert member.start(), member.log()
        expect(204, others, "PUT", "/v1/kv/a/b", b"2")
        cluster.wait_until_healthy()
        destroy(member)
        copy_files("old", member.name)
        member.start()
        wait_for(lambda: not member.is_running() or reads(member, b"2"), "an exit or a recovery")
        if not member.is_running():  # otherwise a new leader, which knew no better, has healed it
            exits_with(member, "these files are an old copy")
            assert not member.start()
            shutil.rmtree(f"{member.name}.sdb-raft")
            assert member.start(), member.log()
        assert expect(200, [member], "GET", "/v1/kv/a/b").body == b"2"


def reads(node: Node, value: bytes) -> bool:
    try:
        return node.request("GET", "/v1/kv/a/b").body == value
    except (OSError, http.client.HTTPException):
        return False


def joining(sdb: str) -> None:
    """The node's only seed does not answer, so it stays without data."""
    options = (*FAST_TIMERS, "--set", "cluster.request_timeout=300ms")
    with Cluster(sdb, size=1) as cluster:
        cluster.options = options
        nodes = [cluster.new_node("--join", free_address(), *more) for more in ((), ("--no-auth",))]
        for node in nodes:
            node.process = subprocess.Popen(node.command, stdout=subprocess.PIPE,
                                            stderr=subprocess.DEVNULL)
        for node in nodes:
            assert node.process.stdout.readline()
            for method, path, body in (
                    ("GET", "/v1/kv/a/b", None), ("GET", "/v1/kv/a/b?consistency=stale", None),
                    ("PUT", "/v1/kv/a/b", b"1"),
                    ("POST", "/v1/sql?consistency=stale", {"sql": "SELECT * FROM t"})):
                reply = node.request(method, path, body)
                assert reply.status == 503, (path, reply)
        cluster.token = None
        redis = nodes[1].redis()
        redis.call("READONLY")
        try:
            assert False, redis.call("GET", "a")
        except RedisError as error:
            assert str(error).startswith("TRYAGAIN"), error


run_scenario(lost_majority, torn_survivor, mixed_survivors, backup_without_shards, detach, copies,
             old_copy, joining)
