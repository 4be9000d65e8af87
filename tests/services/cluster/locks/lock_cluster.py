# SPDX-License-Identifier: Apache-2.0
"""Locks and service discovery on three nodes, with faults. Usage: lock_cluster.py SDB CASE"""
import http.client
import os
import pathlib
import random
import signal
import socket
import subprocess
import sys
import threading
import time
import uuid

sys.path.append(str(pathlib.Path(__file__).parent / "../../../lib"))
from cluster_harness import Cluster, free_address, receive, split_address, wait_for
from lock_cli import SDB, finish, hold, start


def kill(cluster, leader):
    leader.stop()
    cluster.leader()
    assert leader.start()


def others(cluster, leader):
    return [node for node in cluster.nodes if node is not leader]


def wait_for_successor(cluster, leader):
    rest = others(cluster, leader)
    wait_for(lambda: rest[0].status()["leader"] not in (None, leader.id), "a new leader")


def pause(cluster, leader):
    leader.process.send_signal(signal.SIGSTOP)
    wait_for_successor(cluster, leader)
    time.sleep(1)
    leader.process.send_signal(signal.SIGCONT)


def isolate(cluster, leader):
    cluster.isolated = leader
    wait_for_successor(cluster, leader)
    time.sleep(1)
    cluster.isolated = None


def transfer(cluster, leader):
    subprocess.run([SDB, "cluster", "transfer", leader.url], check=True, stdout=subprocess.DEVNULL)


def inject(cluster, fault):
    fault(cluster, cluster.leader())
    cluster.wait_until_healthy()


def case_failover():
    """A command keeps its lock, and the queue its order, through each kind of failover."""
    with Cluster(SDB, has_proxies=True) as cluster:
        os.environ["SDB_TOKEN"] = cluster.token
        nodes = cluster.roles()
        urls = ",".join(node.url for node in reversed(nodes))
        holder, token = hold(urls, "--ttl", "12s")
        waiters = []
        for label in "abcd":
            waiters.append(start(urls, "--", "sh", "-c", f"echo {label} >>order"))
            wait_for(lambda: nodes[1].call("GET", "/v1/locks/job")["waiters"] == len(waiters),
                     "a waiter")
        nodes[2].stop()  # the follower through which all of them wait
        assert nodes[2].start()
        cluster.wait_until_healthy()
        for fault in kill, pause, isolate, transfer:
            inject(cluster, fault)
            time.sleep(3)
            for node in nodes:
                node.call("PUT", "/v1/kv/k/x", b"", {"Sdb-Fence": f"job={token}"})
        for process in [holder] + waiters:
            finish(process, 0)
        assert pathlib.Path("order").read_text().split() == list("abcd")
        for node in nodes:
            assert node.request("POST", "/v1/sql", {"sql": "CREATE TABLE t(a)"},
                                {"Sdb-Fence": f"job={token}"}).status == 412


def ask_any(cluster, *arguments):
    while True:
        try:
            reply = random.choice(cluster.nodes).request(*arguments, timeout=1)
            if reply.status < 500:
                return reply
        except (OSError, http.client.HTTPException):
            time.sleep(0.01)


def increment(cluster, is_done, results):
    """Reads and then writes without a transaction, and sometimes sleeps past its lease between."""
    while not is_done.is_set():
        wanted = {"ttl_ms": 200, "wait_ms": 800, "request_id": str(uuid.uuid4())}
        lease = ask_any(cluster, "POST", "/v1/locks/n/acquire", wanted)
        if lease.status != 200:
            continue
        lease = lease.json()
        count = ask_any(cluster, "POST", "/v1/sql", {"sql": "SELECT count(*) FROM log"}).json()
        time.sleep(0.4 if random.random() < 0.1 else 0)
        insert = {"sql": "INSERT INTO log VALUES (?, ?)",
                  "params": [count["rows"][0][0], lease["token"]]}
        headers = {"Sdb-Fence": lease["fence"], "Idempotency-Key": wanted["request_id"]}
        reply = ask_any(cluster, "POST", "/v1/sql", insert, headers)
        results.append((lease["token"], reply.status))
        ask_any(cluster, "POST", "/v1/locks/n/release", {"token": lease["token"]})


def case_contention():
    """No update is lost, although holders overrun their leases and leaders fail."""
    with Cluster(SDB, has_proxies=True) as cluster:
        os.environ["SDB_TOKEN"] = cluster.token
        cluster.leader().call("POST", "/v1/sql", {"sql": "CREATE TABLE log(n, token)"})
        is_done, results = threading.Event(), []
        threads = [threading.Thread(target=increment, args=(cluster, is_done, results), daemon=True)
                   for _ in range(5)]
        for thread in threads:
            thread.start()
        for fault in [kill, pause, isolate, transfer] * 2:
            enough = len(results) + 20
            wait_for(lambda: len(results) >= enough, "progress")
            inject(cluster, fault)
        is_done.set()
        for thread in threads:
            thread.join()
        rows = cluster.leader().sql("SELECT n, token FROM log ORDER BY n")
        assert {status for _, status in results} == {200, 412}
        assert len({token for token, _ in results}) == len(results)
        assert rows == [list(row) for row in enumerate(sorted(t for t, s in results if s == 200))]
        print(f"{len(rows)} writes committed and {len(results) - len(rows)} were refused")


def resolve(node):
    host, port = split_address(node.command[-1])
    return subprocess.run(["dig", "-r", f"@{host}", "-p", str(port), "+short", "web.service.sdb"],
                          text=True, check=True, stdout=subprocess.PIPE).stdout.split()


def case_discovery():
    """Watches, TTLs and checks outlast the leader, and DNS outlasts the quorum."""
    with Cluster(SDB) as cluster, socket.create_server(("127.0.0.1", 0), backlog=4096) as mock:
        for node in cluster.nodes:
            node.stop()
            node.command += ["--dns", free_address()]
            assert node.start()
        cluster.wait_until_healthy()
        leader, first, second = cluster.roles()
        check = {"tcp": f"127.0.0.1:{mock.getsockname()[1]}", "interval_ms": 100, "failures": 1}
        first.call("PUT", "/v1/services/web/a", {"address": "10.0.0.1", "port": 1})
        first.call("PUT", "/v1/services/web/b", {"address": "10.0.0.2", "port": 1, "check": check})
        wait_for(lambda: len(resolve(second)) == 2, "the check to pass")
        first.call("PUT", "/v1/services/brief/a", {"address": "::1", "port": 1, "ttl_ms": 5000})
        index = second.call("GET", "/v1/services/web")["index"]
        watch = second.send("GET", f"/v1/services/web?index={index}")
        leader.stop()
        cluster.leader()
        for node in first, second:
            node.call("POST", "/v1/services/brief/a/renew")
        mock.close()
        assert [one["id"] for one in receive(watch).json()["instances"]] == ["a"]
        wait_for(lambda: not first.call("GET", "/v1/services/brief")["instances"], "the TTL")
        first.stop()
        assert resolve(second) == ["10.0.0.1"]
        assert len(second.call("GET", "/v1/services/web?consistency=stale&all")["instances"]) == 2


globals()[f"case_{sys.argv[2]}"]()
