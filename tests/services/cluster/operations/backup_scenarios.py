# SPDX-License-Identifier: Apache-2.0
"""Backups, archives and recovery from survivors. usage: backup_scenarios.py SDB NAME"""
import contextlib
import datetime
import glob
import json
import os
import random
import re
import shutil
import signal
import subprocess

from operation_steps import (Bank, destroy, expect, files_of, found_cluster, read_all,
                             run_scenario, run_sdb, settle, wait_for_replicas)
from cluster_harness import FAST_TIMERS, Cluster, Node, free_address, wait_for

IS_FULL = os.environ.get("SDB_TEST_FULL") == "1"
NODES, ACCOUNTS, TRANSFERS = (5, 100000, 2000) if IS_FULL else (3, 200, 30)
FLUSH = "/v1/cluster/archive/flush?timeout_ms=30000"


def back_up(cluster: Cluster, node: Node, target: str) -> None:
    """A change of leader, which a loaded machine can cause, fails a backup."""
    def attempt() -> bool:
        try:
            return bool(run_sdb(cluster, "cluster", "backup", node.url, target))
        except AssertionError as failure:
            print(failure)
            assert "leader" in str(failure) or "unavailable" in str(failure)
            return False
    wait_for(attempt, "a backup", 240)


def drill(sdb: str) -> None:
    with Cluster(sdb, size=NODES) as old:
        bank = Bank(old.nodes, ACCOUNTS)
        expect(200, old.nodes, "POST", "/v1/sql", {"sql": "CREATE TABLE kept AS SELECT 7"})
        with bank:
            before = bank.advance(TRANSFERS)
            for shard in range(1, 9):
                expect(200, old.nodes, "POST", "/v1/shards/keyspaces/bank/move",
                       {"shard": shard, "group": shard % NODES + 1})
            back_up(old, old.roles()[1], "bank.backup")
            bank.advance()
        assert "already exists" in run_sdb(old, "cluster", "backup", old.nodes[0].url,
                                           "bank.backup", status=1)
        destroy(*old.nodes)

    with open("bank.backup", "rb") as file, open("short.backup", "wb") as short:
        short.write(file.read()[:-1])
    assert "incomplete" in run_sdb(old, "cluster", "restore", "short.backup", "new1.sdb", status=1)
    assert not files_of("new1")
    result = json.loads(run_sdb(old, "cluster", "restore", "bank.backup", "new1.sdb", "--json"))
    assert result["groups"] == NODES
    assert "exists" in run_sdb(old, "cluster", "restore", "bank.backup", "new1.sdb", status=1)
    with found_cluster(old, "new", 2) as cluster:
        restored = bank.audit(cluster.nodes)
        assert before <= restored < set(bank.acknowledged)
        assert cluster.nodes[1].sql("SELECT * FROM kept") == [[7]]
        wait_for_replicas(cluster.nodes)
        run_sdb(cluster, "cluster", "create-keyspace", cluster.nodes[1].url, "fresh")
        expect(204, cluster.nodes, "PUT", "/v1/kv/fresh/key", b"1")
        bank.nodes = cluster.nodes
        bank.transfer()
        assert bank.audit(cluster.nodes) == restored | {bank.acknowledged[-1]}


def abandoned(sdb: str) -> None:
    """The database is larger than the socket's buffers, so each download ends during the copy."""
    with Cluster(sdb, size=1) as cluster:
        node = cluster.nodes[0]
        expect(200, [node], "POST", "/v1/sql", {
            "sql": "CREATE TABLE t AS SELECT randomblob(100000) FROM generate_series(1, 200)"})
        with contextlib.closing(node.send("GET", "/v1/cluster/backup")) as connection:
            assert len(connection.getresponse().read(100000)) == 100000
            assert os.listdir("node1.sdb-transfer")
        wait_for(lambda: not glob.glob("node1.sdb-transfer/*"), "the copy to be deleted")
        back_up(cluster, node, "all.backup")
    run_sdb(cluster, "cluster", "restore", "all.backup", "new1.sdb")
    assert run_sdb(cluster, "new1.sdb", "SELECT count(*) FROM t").split() == ["200"]


def cluster_with_drives(sdb: str, *options: str) -> Cluster:
    """Each of its three nodes, which are not started, is a drive."""
    cluster = Cluster(sdb, (*FAST_TIMERS, "--no-auth", *options), size=0)
    for entry in range(3):
        cluster.new_node(f"--join={cluster.nodes[0].address}" if entry else "--bootstrap")
    for node in cluster.nodes:
        node.command += ["--set", f"objects.shard_folder={node.name}.sdb-drive",
                         "--set", "objects.storage=replicated",
                         "--set", f"objects.drives={','.join(n.url for n in cluster.nodes)}"]
    return cluster


def start_all(cluster: Cluster) -> None:
    for node in cluster.nodes:
        assert node.start(), node.log()
        expect(200, [node], "GET", "/v1/kv")
        node.id = node.status()["id"]
    cluster.wait_until_healthy()


def put_object(nodes: list[Node], name: str, size: int) -> bytes:
    data = random.randbytes(size)
    wait_for(lambda: random.choice(nodes).request("PUT", f"/v1/objects/media/{name}",
                                                  data).status // 100 == 2, "an upload")
    return data


def create_bucket(node: Node) -> None:
    wait_for(lambda: node.request("PUT", "/v1/objects/media", {}).status // 100 == 2, "a bucket")


def drives(sdb: str) -> None:
    old = cluster_with_drives(sdb)
    with old.without_waiting():
        start_all(old)
        create_bucket(old.nodes[0])
        objects = {f"o{size}": put_object(old.nodes, f"o{size}", size)
                   for size in (10, 100000, 768 * 1024, 2000000)}
        assert len(os.listdir("node2.sdb-drive")) >= 3
        back_up(old, old.nodes[0], "all.backup")
        for node in old.nodes:
            for name in os.listdir(f"{node.name}.sdb-drive"):
                os.remove(f"{node.name}.sdb-drive/{name}")
        run_sdb(old, "cluster", "backup", old.nodes[0].url, "bad.backup", status=1)
        assert not [name for name in os.listdir() if name.startswith("bad")]
        destroy(*old.nodes)
    run_sdb(old, "cluster", "restore", "all.backup", "new1.sdb")
    with found_cluster(old, "new", 1) as cluster:
        for name, data in objects.items():
            assert cluster.nodes[0].call("GET", f"/v1/objects/media/{name}") == data


def leaderless_group(sdb: str, name: str, size: int, keyspaces: str) -> Cluster:
    group = Cluster(sdb, ("--no-auth",), size=0, name=name)
    addresses = [free_address() for _ in range(size)]
    for address in addresses:
        node = group.new_node()
        node.command = [sdb, "serve", f"{node.name}.sdb", "--no-auth", "--listen", node.http]
        for setting in (f"members={','.join(addresses)}", f"self={address}", "timeout=60s",
                        f"keyspaces={keyspaces}"):
            node.command += ["--set", f"leaderless.{setting}"]
    return group


def leaderless(sdb: str) -> None:
    """With one copy of each key, no member's file has them all."""
    keyspaces, keys = "carts:n=1,prefs:n=2:policy=lww", [f"k{i}" for i in range(30)]
    old = leaderless_group(sdb, "node", 3, keyspaces)
    with old.without_waiting():
        assert all(node.start() for node in old.nodes)
        for key in keys:
            for path, value in (("carts", b"tea"), ("carts", b"jam"), ("prefs", key.encode())):
                old.nodes[0].call("PUT", f"/v1/leaderless/{path}/{key}", value)
        old.nodes[1].call("DELETE", "/v1/leaderless/prefs/k0")
        run_sdb(old, "cluster", "backup", old.nodes[0].url, "all.backup")
        old.nodes[2].stop()
        assert "needs every member" in run_sdb(old, "cluster", "backup", old.nodes[0].url,
                                               "bad.backup", status=1)
    assert "leaderless" in run_sdb(old, "cluster", "restore", "all.backup", "new1.sdb")
    shutil.copy("new1.sdb", "new2.sdb")
    new = leaderless_group(sdb, "new", 2, keyspaces)
    with new.without_waiting():
        assert all(node.start() for node in new.nodes)
        for key in keys:
            siblings = new.nodes[1].request("GET", f"/v1/leaderless/carts/{key}").json()["siblings"]
            assert sorted(sibling["value"] for sibling in siblings) == ["jam", "tea"]
            reply = new.nodes[0].request("GET", f"/v1/leaderless/prefs/{key}")
            assert reply.status == 404 if key == "k0" else reply.body == key.encode()


def survivors(sdb: str) -> None:
    """Each group has one replica, so each survivor has a part of the data."""
    keys = {f"k{i}": "v" for i in range(100)}
    with Cluster(sdb) as old:
        expect(200, old.nodes, "PUT", "/v1/shards/keyspaces/keys", {"replicas": 1})
        settle(old.nodes)
        expect(200, old.nodes, "POST", "/v1/shards/transaction", {"keyspace": "keys", "ops": [
            {"op": "put", "key": key, "value": value} for key, value in keys.items()]})
        assert "stop" in run_sdb(old, "cluster", "recover", "new1.sdb", "node1.sdb", status=1)
        assert read_all(old.nodes, "keys") == keys
        old.wait_until_healthy()
        for node in old.nodes:
            node.stop()
    files = [f"{node.name}.sdb" for node in old.nodes]
    assert "--force" in run_sdb(old, "cluster", "recover", "part1.sdb", *files[:2], status=1)
    assert "1 of 3 shard groups" in run_sdb(old, "cluster", "recover", "part1.sdb", *files[:2],
                                            "--force")
    with found_cluster(old, "part", 1) as cluster:
        assert set() < set(read_all(cluster.nodes, "keys")) < set(keys)
    run_sdb(old, "cluster", "recover", "new1.sdb", *files)
    with found_cluster(old, "new", 1) as cluster:
        assert read_all(cluster.nodes, "keys") == keys


def now_text() -> str:
    return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")


def restored_transfers(old: Cluster, bank: Bank, name: str, *words: str) -> set[str]:
    run_sdb(old, "cluster", "restore", words[0], f"{name}1.sdb", *words[1:])
    with Cluster(old.sdb, (*FAST_TIMERS, "--no-auth"), size=1, name=name) as cluster:
        return bank.audit(cluster.nodes)


def archive(sdb: str) -> None:
    url = "s3://sdb-test/bank"
    old = cluster_with_drives(sdb, "--archive", url, "--set", "archive.interval=50ms")
    with old.without_waiting():
        start_all(old)
        bank = Bank(old.nodes, ACCOUNTS)
        create_bucket(old.nodes[0])
        expect(200, old.nodes, "POST", FLUSH)
        with bank:
            bank.advance(TRANSFERS)
            back_up(old, old.nodes[0], "s3://sdb-test/bank.backup")
            expect(200, old.nodes, "POST", FLUSH)
            old.leader().stop()
            bank.nodes = old.running()
            before = bank.advance(TRANSFERS)
            moment = now_text()
            bank.advance(TRANSFERS)
        possible = set(bank.acknowledged)
        picture = put_object(bank.nodes, "picture", 100000)
        bank.transfer()
        expect(200, bank.nodes, "POST", FLUSH)
        wait_for(lambda: expect(200, bank.nodes, "POST", FLUSH).json()["increments"] ==
                 expect(200, bank.nodes, "POST", FLUSH).json()["increments"], "an idle archive")
        destroy(*old.running())
    assert restored_transfers(old, bank, "latest", url) == set(bank.acknowledged)
    assert subprocess.check_output([sdb, "objects", "get", "latest1.sdb", "media",
                                    "picture"]) == picture
    assert before <= restored_transfers(old, bank, "moment", url, "--until", moment) < possible
    assert set() < restored_transfers(old, bank, "backup", "s3://sdb-test/bank.backup") < before
    assert "earliest time" in run_sdb(old, "cluster", "restore", url, "early.sdb", "--until",
                                      "2020-01-01T00:00:00Z", status=1)


def archive_upkeep(sdb: str) -> None:
    url = "s3://sdb-test/upkeep"
    options = (*FAST_TIMERS, "--archive", url, "--set", "archive.interval=20ms")
    with Cluster(sdb, options, size=1) as old:
        node = old.nodes[0]
        expect(204, [node], "PUT", "/v1/kv/local/a", b"1")
        first = expect(200, [node], "POST", FLUSH).json()
        expect(200, [node], "PUT", "/v1/shards/keyspaces/keys", {})
        expect(204, [node], "PUT", "/v1/kv/keys/a", b"2")
        assert expect(200, [node], "POST", FLUSH).json()["backups"] > first["backups"]
        assert "the archive has a gap" in node.log()
        run_sdb(old, "cluster", "restore", url, "first.sdb", "--until", first["latest"])
        assert node.stop(signal.SIGTERM) == 0
        node.command += ["--set", "archive.retention=1ms", "--set", "archive.checkpoint_bytes=1"]
        assert node.start(), node.log()
        wait_for(lambda: expect(204, [node], "PUT", "/v1/kv/keys/a", b"3") and
                 expect(200, [node], "POST", FLUSH).json()["earliest"] > first["latest"], "expiry")
    assert "earliest time" in run_sdb(old, "cluster", "restore", url, "gone.sdb", "--until",
                                      first["latest"], status=1)
    assert "use 'sdb cluster restore'" in run_sdb(old, "restore", url, "gone.sdb", status=1)
    run_sdb(old, "cluster", "restore", url, "new1.sdb")
    with found_cluster(old, "new", 1) as cluster:
        node = cluster.nodes[0]
        assert read_all([node], "keys") == {"a": "3"} and read_all([node], "local") == {"a": "1"}
        wait_for(lambda: "archive.mode=replace" in str(
            expect(200, [node], "GET", "/v1/cluster/archive").json()["failure"]), "a refusal")
        assert "archive.mode=replace" in node.log()
        assert node.stop(signal.SIGTERM) == 0
        node.command += ["--set", "archive.mode=replace"]
        assert node.start(), node.log()
        expect(204, [node], "PUT", "/v1/kv/keys/a", b"4")
        assert expect(200, [node], "POST", FLUSH).json()["failure"] is None
    run_sdb(old, "cluster", "restore", url, "last1.sdb")
    old.options = FAST_TIMERS
    with found_cluster(old, "last", 1) as cluster:
        assert read_all(cluster.nodes, "keys") == {"a": "4"}


def call_bucket(method: str, target: str) -> str:
    return subprocess.check_output([
        "curl", "-qfsS", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user",
        "{AWS_ACCESS_KEY_ID}:{AWS_SECRET_ACCESS_KEY}".format_map(os.environ), "-X", method,
        f"{os.environ['AWS_ENDPOINT_URL']}/sdb-test/{target}"], text=True)


def archive_end(sdb: str) -> None:
    url = "s3://sdb-test/end"
    options = (*FAST_TIMERS, "--archive", url, "--set", "archive.interval=20ms")
    with Cluster(sdb, options, size=1) as old:
        node = old.nodes[0]
        expect(200, [node], "POST", FLUSH)
        expect(204, [node], "PUT", "/v1/kv/local/a", b"1")
        moment = expect(200, [node], "POST", FLUSH).json()["latest"]
        expect(200, [node], "PUT", "/v1/shards/keyspaces/keys", {})  # causes a full backup
        expect(200, [node], "POST", FLUSH)
    run_sdb(old, "cluster", "restore", url, "whole.sdb", "--until", moment)
    for key in re.findall("<Key>(end/cluster-log/.*?)</Key>", call_bucket("GET", "?prefix=end")):
        call_bucket("DELETE", key)
    assert "cannot restore past" in run_sdb(old, "cluster", "restore", url, "part.sdb", "--until",
                                            moment, status=1)


run_scenario(drill, abandoned, drives, leaderless, survivors, archive, archive_upkeep, archive_end)
