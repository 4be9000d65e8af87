# SPDX-License-Identifier: Apache-2.0
"""Fencing tokens keep rising across restores. Usage: lock_restore.py SDB CASE"""
import filecmp
import os
import shutil
import subprocess
import sys

from cluster_harness import Cluster
from sdb_server import serve

SDB = sys.argv[1]


def run(*arguments):
    subprocess.run([SDB, *arguments], check=True, stdout=subprocess.DEVNULL)


def acquire(call, name):
    return call("POST", f"/v1/locks/{name}/acquire", {"ttl_ms": 600000})["token"]


def case_file():
    with serve(SDB) as server:
        held = acquire(server.request, "held")
    run("backup", "test.sdb", "backup.sdb")
    tokens = [held]
    for restore in (lambda: None,
                    lambda: run("restore", "backup.sdb", "test.sdb", "--force"),
                    lambda: shutil.copy("backup.sdb", "test.sdb"),
                    lambda: run("restore", "backup.sdb", "test.sdb", "--force")):
        restore()
        for name in "ab":
            with serve(SDB) as server:
                tokens.append(acquire(server.request, name))
                server.request("POST", "/v1/locks/held/renew", {"token": held})
    assert tokens[:3] == [1, 2, 3] and tokens == sorted(set(tokens)), tokens
    assert tokens[-1] < 1 << 52, tokens


def next_token(database):
    with serve(SDB, "--no-auth", database=database) as server:
        return acquire(server.request, "later")


def case_copies():
    with serve(SDB) as server:
        acquire(server.request, "first")
    run("backup", "test.sdb", "backup.sdb")
    run("export", "test.sdb", "--format", "dump", "all.dump")
    shutil.copy("backup.sdb", "untouched")
    run("backup.sdb", "SELECT count(*) FROM sqlite_schema")
    assert filecmp.cmp("backup.sdb", "untouched", shallow=False)
    tokens = [next_token("test.sdb")]
    for name in "one.sdb", "two.sdb":
        shutil.copy("backup.sdb", name)
        tokens.append(next_token(name))
    run("recover", "backup.sdb", "recovered.sdb")
    tokens.append(next_token("recovered.sdb"))
    run("import", "imported.sdb", "all.dump")
    tokens.append(next_token("imported.sdb"))
    assert tokens == sorted(set(tokens)), tokens


def case_discard():
    with serve(SDB) as server:
        acquire(server.request, "first")
        run("backup", "test.sdb", "checkpoint.sdb")
        lost = acquire(server.request, "lost")
        shutil.copy("test.sdb", "no-log.sdb")
    assert not os.path.exists("no-log.sdb-wal")
    run("checkpoint", "no-log.sdb", "--discard-log")
    assert next_token("no-log.sdb") > lost


def case_cluster():
    """The first lock after the restore is granted by a node that joined later."""
    with Cluster(SDB, size=1) as cluster:
        node = cluster.nodes[0]
        run("cluster", "backup", node.url, "backup", "--token-file", "node1.sdb.token")
        old = acquire(node.call, "report")
    run("cluster", "restore", "backup", "restored1.sdb")
    restored = Cluster(SDB, name="restored")
    restored.token = cluster.token
    with restored:
        restored.nodes[0].stop()
        leader = restored.leader()
        assert acquire(leader.call, "report") > old
        stale = leader.request("PUT", "/v1/kv/a/k", b"", {"Sdb-Fence": f"report={old}"})
        assert stale.status == 412, stale


globals()["case_" + sys.argv[2]]()
