# SPDX-License-Identifier: Apache-2.0
"""Encrypted clusters, and databases in S3 and Ceph: encrypted_clusters.py SDB CHECK"""
import contextlib
import glob
import http.client
import os
import pathlib
import re
import shutil
import subprocess
import sys

from cluster_harness import FAST_TIMERS, Cluster, Node, free_address, wait_for
from marker_search import (MARKER, ROWS, SDB, errors_of, expect_marked, marked, new_folder, sdb,
                           stored_files)
from sdb_server import Server, serve

OPTIONS = (*FAST_TIMERS, "--no-auth")
FLUSH = "/v1/cluster/archive/flush?timeout_ms=60000"


def call(node: Node, method: str, path: str, body: object = None) -> bytes:
    """Repeats the request while a leader is being elected."""
    replies = []

    def attempt() -> bool:
        replies.append(node.request(method, path, body))
        return replies[-1].status < 500
    wait_for(attempt, path)
    assert replies[-1].status < 300, replies[-1]
    return replies[-1].body


def back_up(node: Node, target: str) -> None:
    """It needs no key. A change of leader, which a loaded machine can cause, fails a backup."""
    wait_for(lambda: subprocess.run([SDB, "cluster", "backup", node.url, target],
                                    env={**os.environ, "SDB_KEY_FILE": ""}).returncode == 0,
             "a backup")


def write_key(digits: str) -> str:
    pathlib.Path(f"{digits}.key").write_text(f"x'{digits * 32}'\n")
    return os.path.abspath(f"{digits}.key")


def expect_cluster(name: str, *accounts: str) -> None:
    with Cluster(SDB, OPTIONS, size=1, name=name) as nodes:
        for account in accounts:
            assert call(nodes.leader(), "GET", f"/v1/kv/bank/{account}") == MARKER.encode()


def key_headers(name: str) -> set[bytes]:
    paths = [name, *glob.glob(f"{name}-shards/*/data.sdb")]
    assert len(paths) > 1
    return {pathlib.Path(path).read_bytes()[slot + 256:slot + 384]
            for path in paths for slot in (0, 4096)}


def fill_cluster(is_encrypted: bool) -> None:
    with Cluster(SDB, OPTIONS, size=1) as nodes:
        first = nodes.leader()
        first.sql(f"CREATE TABLE t AS {ROWS}")
        second = nodes.add()  # it receives a snapshot
        first.sql(f"INSERT INTO t {ROWS}")
        first.call("PUT", "/v1/shards/keyspaces/bank", {})
        first.call("PUT", "/v1/kv/bank/ann", MARKER.encode())
        second.stop()
        assert second.start(), second.log()
        wait_for(lambda: second.request("POST", "/v1/sql", {"sql": "SELECT 1"}).status == 200,
                 "the restarted node")
        assert second.sql("SELECT count(*) FROM t") == [[16000]]
        assert second.call("GET", "/v1/kv/bank/ann") == MARKER.encode()
        expect_marked(stored_files(), is_encrypted, r"node2\.sdb-raft/", r"node1\.sdb-wal/",
                      "-shards/.*-raft/")
        back_up(second, "all.backup")
        expect_marked(stored_files(), is_encrypted, "all.backup")
        stranger = nodes.new_node("--join", first.address, "--key-file", write_key("33"))
        stranger.start()
        assert stranger.process.wait(timeout=120) == 1
        assert re.search("wrong encryption key|would copy is not", stranger.log()), stranger.log()


def cluster() -> None:
    other = write_key("77")
    with new_folder(False):
        fill_cluster(False)
    with new_folder(True):
        fill_cluster(True)
        restore = ("cluster", "restore", "all.backup", "new1.sdb")
        assert "wrong encryption key" in errors_of(*restore, "--key-file", other, status=1)
        assert "not encrypted" in errors_of(*restore[:2], "../plain/all.backup", "new1.sdb",
                                            status=1)
        assert not glob.glob("new1*")
        sdb(*restore)
        sdb("cluster", "recover", "found1.sdb", "node1.sdb", "node2.sdb")
        for name in ("new1.sdb", "found1.sdb"):
            assert sdb(name, "SELECT count(*) FROM t") == b"16000\n"
            assert len(key_headers(name)) == 1

        for name in ("new1.sdb", "node2.sdb"):
            before = key_headers(name)
            shutil.copytree(f"{name}-shards", f"{name}-before")
            sdb("rekey", name, "--new-key-file", other)
            assert len(key_headers(name)) == 1 and key_headers(name) != before
        shutil.rmtree("new1.sdb-shards")
        os.rename("new1.sdb-before", "new1.sdb-shards")  # as after a crash before the shards
        os.environ["SDB_KEY_FILE"] = ""
        assert "no key was given" in errors_of(*restore[:3], "none.sdb", status=1)
        sdb("cluster", "restore", "../plain/all.backup", "late1.sdb", "--new-key-file", other)
        os.environ["SDB_KEY_FILE"] = other
        for name in ("new", "late"):
            expect_cluster(name, "ann")
            assert len(key_headers(f"{name}1.sdb")) == 1
        assert not marked(stored_files())


def leaderless() -> None:
    def member(database: str) -> contextlib.AbstractContextManager:
        address = free_address()
        return serve(SDB, "--no-auth", "--set", f"leaderless.members={address}", "--set",
                     f"leaderless.self={address}", "--set", "leaderless.keyspaces=carts:n=1",
                     database=database)

    def request(server: Server, method: str, body: bytes | None = None) -> bytes:
        with contextlib.closing(http.client.HTTPConnection(server.address)) as connection:
            connection.request(method, "/v1/leaderless/carts/ann", body)
            return connection.getresponse().read()

    for is_encrypted in (False, True):
        with new_folder(is_encrypted):
            with member("a.sdb") as server:
                request(server, "PUT", MARKER.encode())
                sdb("cluster", "backup", f"http://{server.address}", "all.backup")
            sdb("cluster", "restore", "all.backup", "new.sdb")
            expect_marked(stored_files(), is_encrypted, "all.backup", "new.sdb")
            with member("new.sdb") as server:
                assert MARKER.encode() in request(server, "GET")


def s3_objects(prefix: str) -> dict[str, bytes]:
    def get(target: str) -> bytes:
        return subprocess.check_output([
            "curl", "-qfsS", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user",
            "{AWS_ACCESS_KEY_ID}:{AWS_SECRET_ACCESS_KEY}".format_map(os.environ),
            f"{os.environ['AWS_ENDPOINT_URL']}/sdb-test/{target}"])

    listing = get(f"?prefix={prefix}").decode()
    assert "<IsTruncated>false" in listing
    return {key: get(key) for key in re.findall("<Key>(.*?)</Key>", listing)}


def s3_archive() -> None:
    for is_encrypted in (False, True):
        prefix = f"single-{is_encrypted}"
        with new_folder(is_encrypted):
            sdb("a.sdb", f"CREATE TABLE t AS {ROWS}")
            for _ in range(2):
                sdb("a.sdb", "--archive", f"s3://sdb-test/{prefix}", f"INSERT INTO t {ROWS}")
            sdb("restore", f"s3://sdb-test/{prefix}", "new.sdb")
            assert sdb("new.sdb", "SELECT count(*) FROM t") == b"24000\n"
            expect_marked(stored_files() | s3_objects(prefix), is_encrypted, "new.sdb",
                          "single.*checkpoint", "single.*log")


def archive_cluster(url: str) -> Cluster:
    """Two leaders, each with its own data key, write one run of the archive."""
    with Cluster(SDB, (*OPTIONS, "--archive", url, "--set", "archive.interval=50ms"), 2) as nodes:
        first, second = nodes.nodes
        call(first, "PUT", "/v1/shards/keyspaces/bank", {})
        call(first, "PUT", "/v1/kv/bank/ann", MARKER.encode())
        call(first, "POST", FLUSH)
        back_up(first, f"{url}.backup")
        sdb("cluster", "transfer", first.url)
        call(second, "PUT", "/v1/kv/bank/bob", MARKER.encode())
        call(second, "POST", FLUSH)
        assert "another encryption key" not in first.log() + second.log()
    return nodes


def s3_cluster() -> None:
    for is_encrypted in (False, True):
        prefix = f"cluster-{is_encrypted}"
        url = f"s3://sdb-test/{prefix}"
        with new_folder(is_encrypted):
            nodes = archive_cluster(url)
            sdb("cluster", "restore", url, "new1.sdb")
            expect_cluster("new", "ann", "bob")
            sdb("cluster", "restore", f"{url}.backup", "backup1.sdb")
            expect_cluster("backup", "ann")
            expect_marked(stored_files() | s3_objects(prefix), is_encrypted, "cluster-log/",
                          r"\.backup")
    os.chdir("encrypted")
    for node in nodes.nodes:
        sdb("rekey", f"{node.name}.sdb", "--new-key-file", write_key("77"))
    os.environ["SDB_KEY_FILE"] = write_key("77")
    with nodes.without_waiting():
        assert all(node.start() for node in nodes.nodes)
        call(nodes.nodes[0], "PUT", "/v1/kv/bank/eve", MARKER.encode())
        call(nodes.nodes[0], "POST", FLUSH)
    sdb("cluster", "restore", url, "last1.sdb")
    expect_cluster("last", "ann", "bob", "eve")


def ceph_objects(name: str) -> dict[str, bytes]:
    """An export of the pool has the data, attributes and omap of each object."""
    def rados(*words: str) -> bytes:
        return subprocess.check_output(["rados", "-p", "sdb-test", *words])

    spaces = {line.split("\t")[0] for line in rados("ls", "--all").decode().splitlines()}
    return {f"{name}:{space}": rados("-N", space, "export", "-") for space in spaces}


def ceph() -> None:
    for is_encrypted in (True, False):
        url = f"rados://sdb-test/marker-{is_encrypted}"
        with new_folder(is_encrypted):
            sdb(url, "--txn-memory", "64K", f"CREATE TABLE t AS {ROWS}",
                f"CREATE TABLE big AS SELECT printf('%.90000c{MARKER}', 'x')")
            with serve(SDB, "--no-auth", database=url) as server:
                sdb(f"http://{server.address}", f"INSERT INTO t {ROWS}")
                objects = ceph_objects("ceph")  # while it has a log
            assert sum(map(len, objects.values())) > 3 << 20
            sdb("backup", url, "copy.sdb")
            sdb("backup", "copy.sdb", f"{url}-copy")
            expect_marked(stored_files() | objects | ceph_objects("closed"), is_encrypted, "ceph:",
                          "closed:", "copy.sdb")
            if is_encrypted:
                sdb("rekey", url, "--new-key-file", write_key("77"))
                assert "wrong encryption key" in errors_of(url, "SELECT 1", status=1)
                os.environ["SDB_KEY_FILE"] = write_key("77")
            assert sdb(url, "SELECT count(*) FROM t") == b"16000\n"
            assert sdb("check", url).startswith(b"sound")


globals()[sys.argv[2]]()
