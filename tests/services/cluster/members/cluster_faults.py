# SPDX-License-Identifier: Apache-2.0
"""Records a history while nodes are killed, paused and isolated, and has it checked.

usage: cluster_faults.py SDB history CHECK_HISTORY ROUNDS

Clients use random nodes. HTTP and the Redis protocol share one set of keys, and SQL has its own. An
error that says "not committed" is recorded as a definite failure, so the checker also tests that.
"""
import collections
import http.client
import itertools
import json
import os
import random
import signal
import subprocess
import sys
import threading
import time

from cluster_harness import FAST_TIMERS, Cluster, RedisError, wait_for

CLIENTS = 6
OPERATIONS_PER_KEY = 60  # keeps the checker's search small
CLIENT_TIMEOUT = 1.5
UPSERT = "INSERT INTO t VALUES (?, ?) ON CONFLICT (k) DO UPDATE SET v = {}excluded.v"
SQL = {"get": "SELECT v FROM t WHERE k = ?", "put": UPSERT.format(""),
       "append": UPSERT.format("v || ")}


def outcome_of(reply):
    if reply.status // 100 == 2:
        return "ok"
    assert reply.status in (503, 504), reply
    return {"not_committed": "fail", "unknown": "info"}[reply.json()["outcome"]]


def over_http(node, function, key, value):
    reply = node.request("GET" if function == "get" else "PUT", f"/v1/kv/redis/{key}",
                         value and value.encode(), timeout=CLIENT_TIMEOUT)
    return ("ok", "") if reply.status == 404 else (outcome_of(reply), reply.body.decode())


def over_redis(node, function, key, value):
    words = ("GET", key) if function == "get" else ("SET" if function == "put" else "APPEND", key,
                                                    value)
    try:
        return "ok", node.redis(CLIENT_TIMEOUT).call(*words) or ""
    except RedisError as error:
        return {"TRYAGAIN": "fail", "INDOUBT": "info"}[str(error).split()[0]], None


def over_sql(node, function, key, value, headers=None):
    reply = node.request("POST", "/v1/sql", {"sql": SQL[function],
                                             "params": [key, value] if value else [key]},
                         headers, timeout=CLIENT_TIMEOUT)
    rows = reply.json().get("rows")
    return outcome_of(reply), rows[0][0] if rows else ""


def with_retries(node, function, key, value):
    """Repeats a write on any node until it succeeds. It must take effect exactly once."""
    for _ in range(200):
        try:
            if over_sql(node, function, key, value, {"Idempotency-Key": value})[0] == "ok":
                return "ok", None
        except (OSError, http.client.HTTPException):
            time.sleep(0.01)
        node = random.choice(node.cluster.nodes)
    return "info", None


class Workload:
    def __init__(self, cluster):
        self.cluster, self.events, self.errors = cluster, [], []
        self.numbers, self.processes = itertools.count(), itertools.count()
        self.counts = collections.Counter()
        self.is_done = False

    def operate(self, process):
        number = next(self.numbers)
        call, function = random.choice([
            (over_http, "get"), (over_http, "get"), (over_http, "put"), (over_redis, "get"),
            (over_redis, "put"), (over_redis, "append"), (over_sql, "get"), (over_sql, "get"),
            (over_sql, "put"), (over_sql, "append"), (with_retries, "append")])
        key = f"{'k' if call in (over_http, over_redis) else 's'}{number // OPERATIONS_PER_KEY}"
        value = None if function == "get" else f"{number},"
        event = {"process": process, "f": function, "key": key, "value": value}
        self.events.append({**event, "type": "invoke"})
        try:
            outcome, result = call(random.choice(self.cluster.nodes), function, key, value)
        except ConnectionRefusedError:
            outcome = "fail"
        except (OSError, http.client.HTTPException):
            outcome = "info"
        if function == "get":
            outcome, event["value"] = ("ok", result) if outcome == "ok" else ("fail", None)
        self.events.append({**event, "type": outcome})
        self.counts[outcome] += 1
        return outcome

    def run_client(self):
        process = next(self.processes)
        try:
            while not self.is_done:
                if self.operate(process) == "info":
                    process = next(self.processes)
                time.sleep(0.003)
        except Exception as error:  # the main thread reports it
            self.errors.append(error)
            raise

    def wait_for_progress(self):
        goal = self.counts["ok"] + 12
        wait_for(lambda: self.counts["ok"] >= goal or self.errors, "the clients to make progress")


def inject(cluster, workload, fault, victim):
    others = [node for node in cluster.nodes if node is not victim]
    if fault == "kill":
        victim.stop()
    elif fault == "pause":
        victim.process.send_signal(signal.SIGSTOP)
    elif fault == "partition":
        cluster.isolated = victim
    elif fault == "stop":
        assert victim.stop(signal.SIGTERM) == 0, victim.log()
    elif fault == "transfer":
        victim.request("POST", "/v1/cluster/transfer", {})
    else:
        for node in cluster.nodes:
            node.stop()
        assert all(node.start() for node in others)
    if fault != "transfer":
        cluster.leader(others)
    workload.wait_for_progress()
    cluster.isolated = None
    if victim.is_running():
        victim.process.send_signal(signal.SIGCONT)
    else:
        assert victim.start(), victim.log()
    workload.wait_for_progress()


def main(sdb, _, checker, rounds):
    seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
    print(f"# SEED={seed}")
    plan = random.Random(seed)
    faults = ["kill", "pause", "partition"]
    faults += plan.choices(3 * faults + ["stop", "transfer", "kill all"], k=int(rounds) - 3)
    options = (*FAST_TIMERS, "--set", "cluster.retained_log=64KiB")
    with Cluster(sdb, options, has_proxies=True) as cluster:
        cluster.nodes[1].sql("CREATE TABLE t(k TEXT PRIMARY KEY, v TEXT)")
        for node in cluster.nodes:
            node.command += ["--set", "cluster.request_timeout=1s"]  # from its next start on
        workload = Workload(cluster)
        clients = [threading.Thread(target=workload.run_client, daemon=True)
                   for _ in range(CLIENTS)]
        for client in clients:
            client.start()
        for index, fault in enumerate(faults):
            hits_leader = index < 3 or plan.random() < 0.7
            inject(cluster, workload, fault,
                   cluster.leader() if hits_leader else plan.choice(cluster.nodes))
        workload.is_done = True
        for client in clients:
            client.join()
        assert not workload.errors, workload.errors
        cluster.wait_until_healthy()
        contents = [(node.sql("SELECT * FROM t"), node.call("GET", "/v1/kv/redis"))
                    for node in cluster.nodes]
        assert contents[0][0] and contents.count(contents[0]) == len(contents)
    with open("history.json", "w") as file:
        json.dump(workload.events, file, indent=0)
    print(f"# {dict(collections.Counter(faults))}: {dict(workload.counts)}", flush=True)
    subprocess.run([checker, "kv", "history.json"], check=True)


main(*sys.argv[1:])
