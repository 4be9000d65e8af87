# SPDX-License-Identifier: Apache-2.0
"""Compares three nodes of sdb with three of etcd on loopback. usage: cluster_bench.py SDB [SECONDS]

Both sync their logs before they reply, and use a heartbeat of 100 ms and an election timeout of 1 s.
The load goes to the leader. sdb gets HTTP/1.1 with a token from wrk, on one connection for each
client, and random keys. etcd gets gRPC without authentication from h2load, multiplexed on 8
connections, and one key, because h2load repeats one message.
"""
import base64
import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import statistics
import struct
import subprocess
import sys
import tempfile
import time

from cluster_harness import Cluster, free_address, receive, wait_for

SDB = sys.argv[1]
SECONDS = int(sys.argv[2]) if len(sys.argv) > 2 else 3
SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "random_keys.lua")
VALUE = b"v" * 256
WRITTEN_KEYS, READ_KEYS = 100000, 1000
HEARTBEAT_MS, ELECTION_MS = 100, 1000
FAILOVERS = 3
PROBE_TIMEOUT = 0.05  # a request that went to the old leader is abandoned and sent again


def output(*command):
    return subprocess.check_output([str(word) for word in command], text=True)


def cpu_seconds(nodes):
    ticks = 0
    for node in nodes:
        with open(f"/proc/{node.process.pid}/stat") as file:
            ticks += sum(map(int, file.read().rsplit(")", 1)[1].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


class Sdb(Cluster):
    def __init__(self):
        super().__init__(SDB, ("--set", f"cluster.heartbeat={HEARTBEAT_MS}ms", "--set",
                               f"cluster.election_timeout={ELECTION_MS}ms"))

    def load(self, is_write, clients):
        """Returns the number of requests and their rate."""
        leader = self.leader()
        if not is_write:
            redis = leader.redis()
            redis.call("SELECT", "read")
            redis.call("MSET", *(word for i in range(READ_KEYS)
                                 for word in (f"{i + 1:08d}", VALUE.decode())))
        keys = ("PUT", "written", WRITTEN_KEYS) if is_write else ("GET", "read", READ_KEYS)
        text = output("wrk", "-t1", f"-c{clients}", f"-d{SECONDS}s", "--timeout=10s", "-s", SCRIPT,
                      "-H", f"Authorization: Bearer {self.token}", leader.url, *keys, len(VALUE))
        assert "Non-2xx" not in text and "Socket errors" not in text, text
        count = int(re.findall(r"(\d+) requests in", text)[0])
        if is_write:
            stored = self.roles()[1].redis()
            stored.call("SELECT", "written")
            distinct = WRITTEN_KEYS * (1 - (1 - 1 / WRITTEN_KEYS) ** count)
            assert stored.call("DBSIZE") > 0.9 * distinct
        return count, float(re.findall(r"Requests/sec: *([\d.]+)", text)[0])

    @staticmethod
    def put(node):
        return node.request("PUT", "/v1/kv/written/probe", VALUE, timeout=PROBE_TIMEOUT).status == 204


class EtcdNode:
    def __init__(self, name):
        self.name, self.http, self.peer = name, free_address(), f"http://{free_address()}"
        self.command = self.process = None

    def start(self):
        with open(f"{self.name}.log", "a") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log)

    def post(self, path, body, timeout=5):
        connection = http.client.HTTPConnection(self.http, timeout=timeout)
        connection.request("POST", f"/v3/{path}", json.dumps(body))
        return receive(connection).json()

    def status(self):
        with contextlib.suppress(OSError, ValueError):
            return self.post("maintenance/status", {})
        return {}


def protobuf_bytes(field, data):
    size = len(data)
    return bytes([field << 3 | 2, *([size] if size < 128 else [size & 127 | 128, size >> 7])]) + data


class Etcd:
    def __enter__(self):
        self.nodes = [EtcdNode(f"etcd{i}") for i in range(3)]
        members = ",".join(f"{node.name}={node.peer}" for node in self.nodes)
        for node in self.nodes:
            node.command = [
                "etcd", f"--name={node.name}", f"--initial-cluster={members}", "--pre-vote",
                f"--listen-peer-urls={node.peer}", f"--initial-advertise-peer-urls={node.peer}",
                f"--listen-client-urls=http://{node.http}",
                f"--advertise-client-urls=http://{node.http}",
                f"--heartbeat-interval={HEARTBEAT_MS}", f"--election-timeout={ELECTION_MS}"]
            node.start()
        return self

    def __exit__(self, *_):
        for node in self.nodes:
            node.process.kill()
            node.process.wait()

    def leader(self):
        def find():
            views = [node.status() for node in self.nodes]
            agreed = len({(view.get("leader"), view.get("raftAppliedIndex")) for view in views}) == 1
            return agreed and next((node for node, view in zip(self.nodes, views) if "header" in view
                                    and view["header"]["member_id"] == view.get("leader")), None)
        return wait_for(find, "a leader of etcd")

    wait_until_healthy = leader

    def load(self, is_write, clients):
        leader = self.leader()
        self.put(leader, 5)
        revision = int(leader.status()["header"]["revision"])
        message = (protobuf_bytes(1, b"00000001") + protobuf_bytes(2, VALUE) if is_write
                   else protobuf_bytes(1, b"probe"))
        with open("message", "wb") as file:
            file.write(struct.pack(">BI", 0, len(message)) + message)
        connections = min(clients, 8)
        text = output("h2load", "-c", connections, "-m", clients // connections, "-D", SECONDS,
                      "-d", "message", "-H", "content-type: application/grpc", "-H", "te: trailers",
                      f"http://{leader.http}/etcdserverpb.KV/{'Put' if is_write else 'Range'}")
        count = int(re.findall(r"(\d+) succeeded, 0 failed", text)[0])
        # A gRPC error has the HTTP status 200, so the effect and the size of the replies are checked.
        if is_write:
            assert int(leader.status()["header"]["revision"]) >= revision + count
        else:
            assert int(re.findall(r"\((\d+)\) data", text)[0]) >= count * len(VALUE), text
        return count, float(re.findall(r"([\d.]+) req/s", text)[0])

    @staticmethod
    def put(node, timeout=PROBE_TIMEOUT):
        return "header" in node.post("kv/put", {"key": base64.b64encode(b"probe").decode(),
                                                "value": base64.b64encode(VALUE).decode()}, timeout)


def throughput(system, is_write, clients):
    """Returns requests per second, and the CPU time of all three nodes for each request."""
    system.wait_until_healthy()
    cpu = cpu_seconds(system.nodes)
    count, rate = system.load(is_write, clients)
    return rate, (cpu_seconds(system.nodes) - cpu) * 1e6 / count


def failover_ms(system, number):
    """The time from a signal to the leader until another node acknowledges a put."""
    system.wait_until_healthy()
    leader = system.leader()
    survivor = next(node for node in system.nodes if node is not leader)

    def put():
        with contextlib.suppress(OSError):
            return system.put(survivor)
        return False

    wait_for(put, "a put")
    start = time.monotonic()
    leader.process.send_signal(number)
    os.waitid(os.P_PID, leader.process.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)
    wait_for(put, "the failover")
    elapsed = time.monotonic() - start
    if number == signal.SIGKILL:
        leader.process.wait()
        leader.start()
    else:
        leader.process.send_signal(signal.SIGCONT)
    return elapsed * 1000


def measure(system):
    with system:
        loads = [throughput(system, *load) for load in ((True, 1), (True, 256), (False, 256))]
        return loads, [statistics.median(failover_ms(system, number) for _ in range(FAILOVERS))
                       for number in (signal.SIGKILL, signal.SIGSTOP)]


def main():
    missing = [name for name in ("etcd", "h2load", "wrk") if not shutil.which(name)]
    if missing:
        print(f"skipped: {' and '.join(missing)} not found")
        return
    (our_loads, our_failovers), (their_loads, their_failovers) = measure(Sdb()), measure(Etcd())
    print("| | sdb | etcd | ratio | required | target | sdb CPU µs | etcd CPU µs |")
    print("|---|--:|--:|--:|--:|--:|--:|--:|")
    for (name, goals), ours, theirs in zip(
            [("durable puts, 1 client", "1.0 | 1.5"), ("durable puts, 256 clients", "1.5 | 5"),
             ("linearizable reads, 256 clients", "1.5 | 5")], our_loads, their_loads):
        print(f"| {name} | {ours[0]:,.0f}/s | {theirs[0]:,.0f}/s | {ours[0] / theirs[0]:.2f} | "
              f"{goals} | {ours[1]:.0f} | {theirs[1]:.0f} |")
    for (name, goals), ours, theirs in zip([("a kill", "≤ 1.0 | ≤ 0.7"), ("a freeze", "|")],
                                           our_failovers, their_failovers):
        print(f"| failover after {name} | {ours:,.0f} ms | {theirs:,.0f} ms | {ours / theirs:.2f} | "
              f"{goals} | | |")


with tempfile.TemporaryDirectory(prefix="sdb-bench-cluster.", dir=os.getcwd()) as folder:
    os.chdir(folder)
    main()
