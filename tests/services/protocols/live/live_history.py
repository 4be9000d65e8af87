# SPDX-License-Identifier: Apache-2.0
"""Feed positions on other nodes and after restores. usage: live_history.py SDB CHECK"""
import asyncio
import json
import os
import shutil
import signal
import subprocess
import sys

import websockets

from cluster_harness import FAST_TIMERS, Cluster
from sdb_server import serve

SDB = sys.argv[1]


def run(*arguments):
    subprocess.run([SDB, *arguments], check=True, stdout=subprocess.DEVNULL)


async def read_feed(address, token, start, write, count):
    """Returns the error code, or the first position and then (key, position) for each change."""
    async with websockets.connect(f"ws://{address}/v1/ws",
                                  extra_headers={"Authorization": f"Bearer {token}"}) as client:
        await client.send(json.dumps({"op": "subscribe", "keyspaces": ["a"],
                                      **({"from": start} if start else {})}))
        reply = json.loads(await asyncio.wait_for(client.recv(), 120))
        if reply["type"] != "subscribed":
            return reply["code"]
        assert reply["position"] == (start or reply["position"]) < 1 << 53, reply
        found = [reply["position"]]
        write()
        while len(found) <= count:
            message = json.loads(await asyncio.wait_for(client.recv(), 120))
            found += [(c["key"], message["position"]) for c in message.get("changes", [])]
        return found


def feed(address, token, start=None, write=lambda: None, count=0):
    return asyncio.run(read_feed(address, token, start, write, count))


def put(call, prefix, count=5):
    for number in range(count):
        call("PUT", f"/v1/kv/a/{prefix}{number}", b"v")


def recreate(*arguments):
    os.remove("test.sdb")
    run(*arguments)


def check_restore():
    with serve(SDB) as server:
        put(server.request, "old")
    run("backup", "test.sdb", "backup.sdb")
    run("export", "test.sdb", "--format", "dump", "all.dump")
    undone = []
    for restore in (lambda: None,
                    lambda: run("restore", "backup.sdb", "test.sdb", "--force"),
                    lambda: run("restore", "backup.sdb", "test.sdb", "--force"),
                    lambda: shutil.copy("backup.sdb", "test.sdb"),
                    lambda: recreate("recover", "backup.sdb", "test.sdb"),
                    lambda: recreate("import", "test.sdb", "all.dump")):
        restore()
        with serve(SDB) as server:
            found = feed(server.address, server.token, None, lambda: put(server.request, "new"), 5)
            for position in undone:
                assert feed(server.address, server.token, position) == "notfound"
            assert feed(server.address, server.token, found[2][1], count=3)[1:] == found[3:]
            undone += [position for _, position in found[1:]]


def check_nodes():
    with Cluster(SDB) as cluster:
        leader, *others = cluster.roles()
        put(leader.call, "old")
        found = feed(leader.http, cluster.token, None, lambda: put(leader.call, "new"), 5)
        for node in cluster.nodes:
            node.sql("PRAGMA wal_checkpoint")
            assert feed(node.http, cluster.token, found[0], count=5) == found
            assert feed(node.http, cluster.token, found[2][1], count=3)[1:] == found[3:]
        others[0].stop(signal.SIGTERM)
        put(leader.call, "late")
        assert others[0].start()
        cluster.wait_until_healthy()
        late = feed(leader.http, cluster.token, found[-1][1], count=5)
        assert feed(others[0].http, cluster.token, late[2][1], count=3)[1:] == late[3:]
        leader.stop()
        cluster.leader()
        for node in others:
            assert feed(node.http, cluster.token, late[1][1], count=4)[1:] == late[2:]


def check_unkept():
    """Without a feed, checkpoints remove the log only with ws.max_feeds=0."""
    def keeps_first_segment(node):
        node.sql("CREATE TABLE IF NOT EXISTS t(b); INSERT INTO t VALUES (zeroblob(1000000))")
        node.sql("PRAGMA wal_checkpoint")
        return os.path.exists(f"{node.name}.sdb-wal/{1:016}.log")

    with Cluster(SDB, (*FAST_TIMERS, "--set=ws.max_feeds=0"), size=1, name="off") as cluster:
        assert not all(keeps_first_segment(cluster.nodes[0]) for _ in range(8))
    with Cluster(SDB, size=1) as cluster:
        assert all(keeps_first_segment(cluster.nodes[0]) for _ in range(8))


def check_cluster_restore():
    with Cluster(SDB, size=1) as cluster:
        node = cluster.nodes[0]
        put(node.call, "old")
        run("cluster", "backup", node.url, "backup", "--token-file", "node1.sdb.token")
        found = feed(node.http, cluster.token, None, lambda: put(node.call, "new"), 5)
    for name in "restored1.sdb", "alone.sdb":
        run("cluster", "restore", "backup", name)
    restored = Cluster(SDB, size=1, name="restored")
    restored.token = cluster.token
    with restored:
        node = restored.nodes[0]
        put(node.call, "other", 50)
        for _, position in found[1:]:
            assert feed(node.http, cluster.token, position) == "notfound"
    shutil.copy("node1.sdb.token", "alone.sdb.token")
    with serve(SDB, database="alone.sdb") as server:
        assert feed(server.address, server.token, found[-1][1]) == "notfound"


globals()["check_" + sys.argv[2]]()
