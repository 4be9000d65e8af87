# SPDX-License-Identifier: Apache-2.0
"""The latency of sdb's distributed components. usage: coordination_bench.py SDB

Servers are processes on loopback with default settings, so commits are synced. One client repeats
each operation for a second and checks its result. The first row shows the client's own cost.
"""
import contextlib
import http.client
import http.server
import json
import os
import queue
import statistics
import sys
import tempfile
import threading
import time
from typing import Callable, Iterator

from cluster_harness import Cluster, free_address, wait_for
from sdb_server import serve

SDB = sys.argv[1]
SECONDS, MIN_SAMPLES = 1, 5
VALUE = b"v" * 100


class Client:
    """One kept-alive connection."""

    def __init__(self, address: str):
        self.address = address
        self.connection = http.client.HTTPConnection(address, timeout=60)

    def __call__(self, method: str, path: str, body=None):
        data = body if body is None or isinstance(body, bytes) else json.dumps(body)
        self.connection.request(method, f"/v1/{path}", data)
        reply = self.connection.getresponse()
        data = reply.read()
        assert reply.status // 100 == 2, (path, data)
        return json.loads(data) if reply.headers["Content-Type"] == "application/json" else data

    def sql(self, text: str) -> list:
        return self("POST", "sql", {"sql": text})["rows"]


class Endpoint(http.server.BaseHTTPRequestHandler):
    """Accepts saga steps and webhooks, except at /reject."""
    protocol_version = "HTTP/1.1"
    calls = queue.Queue()

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.calls.put(self.path[1:])
        self.send_response_only(409 if self.path == "/reject" else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()


@contextlib.contextmanager
def start(name: str, *options: str) -> Iterator[Client]:
    with serve(SDB, "--no-auth", *options, database=f"{name}.sdb") as server:
        yield Client(server.address)


def expect(actual, expected) -> None:
    assert actual == expected, (actual, expected)


def spin_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "timed out"


def measure(topic: str, name: str, operation: Callable[[int], object], once=False) -> int:
    """Passes the number of the sample to the operation. Returns the number of samples."""
    times_ms = []
    end = time.monotonic() + SECONDS
    while not times_ms or not once and (len(times_ms) < MIN_SAMPLES or time.monotonic() < end):
        begin = time.monotonic()
        operation(len(times_ms))
        times_ms.append((time.monotonic() - begin) * 1000)
    tail = f"{sorted(times_ms)[len(times_ms) * 99 // 100]:.2f}" if len(times_ms) >= 100 else ""
    print(f"| {topic} | {name} | {statistics.median(times_ms):,.2f} | {tail} | {len(times_ms):,} |",
          flush=True)
    return len(times_ms)


def baseline() -> None:
    with start("alone") as call:
        call("PUT", "kv/k/0", VALUE)
        measure("baseline", "read on one server", lambda _: expect(call("GET", "kv/k/0"), VALUE))
        measure("baseline", "write on one server", lambda i: call("PUT", f"kv/k/{i}", VALUE))


def single_leader(mode: str) -> None:
    def write_and_await(i: int) -> None:
        primary("PUT", "kv/k/0", b"%d" % i)
        spin_until(lambda: replica("GET", "kv/k/0") == b"%d" % i)

    with start(mode, f"--replication={mode}") as primary, \
            start(f"{mode}-replica", f"--replica-of=http://{primary.address}") as replica:
        wait_for(lambda: replica("GET", "replica")["state"] == "streaming", "the replica")
        measure("single leader", f"{mode} write", lambda i: primary("PUT", f"kv/k/{i}", VALUE))
        measure("single leader", f"{mode} write, until the replica returns it", write_and_await)


def leaderless() -> None:
    addresses = [free_address() for _ in range(3)]
    with contextlib.ExitStack() as stack:
        writer, reader, _ = (stack.enter_context(start(
            f"quorum{i}", "--secret-file=secret", "--set=leaderless.keyspaces=k",
            f"--set=leaderless.members={','.join(addresses)}", f"--set=leaderless.self={address}"))
            for i, address in enumerate(addresses))
        keys = measure("leaderless", "write to 2 of 3",
                       lambda i: writer("PUT", f"leaderless/k/{i}?w=2", VALUE))
        measure("leaderless", "read from 2 of 3",
                lambda i: expect(reader("GET", f"leaderless/k/{i % keys}?r=2"), VALUE))


def two_phase_commit() -> None:
    def transfer(i: int) -> None:
        for bank, amount in (east, -1), (west, 1):
            bank.sql(f"UPDATE account SET balance = balance + {amount}; PREPARE TRANSACTION 't{i}'")
        east("PUT", f"kv/decisions/t{i}", b"commit")
        for bank in east, west:
            bank.sql(f"COMMIT PREPARED 't{i}'")

    with start("east") as east, start("west") as west:
        for bank in east, west:
            bank.sql("CREATE TABLE account AS SELECT 0 AS balance")
        count = measure("two-phase commit", "prepare on 2 servers, decide, commit", transfer)
        expect([bank.sql("SELECT * FROM account")[0][0] for bank in (east, west)], [-count, count])


def locks(call: Client) -> None:
    def acquire_and_release(_: int) -> None:
        token = call("POST", "locks/l/acquire", {"ttl_ms": 60000})["token"]
        expect(call("POST", "locks/l/release", {"token": token}), {"released": True})

    measure("locks", "acquire and release, 3 nodes", acquire_and_release)


def discovery(call: Client) -> None:
    def register(i: int) -> None:
        call("PUT", f"services/web/i{i % 10}", {"address": "127.0.0.1", "port": 1024 + i,
                                                "ttl_ms": 60000})

    count = min(10, measure("discovery", "register, 3 nodes", register))
    measure("discovery", f"look up {count} instances, 3 nodes",
            lambda _: expect(len(call("GET", "services/web")["instances"]), count))


def gossip(subject, observers: list[Client]) -> None:
    def await_view(member: str, value) -> None:
        wait_for(lambda: all(call("GET", f"gossip/members/{subject.id}")[member] == value
                             for call in observers), f"{member} to spread")

    def spread(i: int) -> None:
        subject.call("PUT", "/v1/gossip/metadata", {"round": i})
        await_view("metadata", {"round": i})

    def crash(_: int) -> None:
        subject.stop()
        await_view("state", "dead")

    measure("gossip", "new metadata reaches the other 2 nodes", spread)
    measure("gossip", "both declare a killed node dead", crash, once=True)


def sagas(call: Client, url: str) -> None:
    def run(i: int) -> None:
        call("PUT", f"sagas/{outcome}/{i}", {})
        expect([Endpoint.calls.get(timeout=60) for _ in calls], calls)
        spin_until(lambda: call("GET", f"sagas/{outcome}/{i}")["state"] == outcome)

    for outcome, calls in (("completed", ["a", "b", "c"]),
                           ("compensated", ["a", "b", "reject", "undo-b", "undo-a"])):
        call("PUT", f"saga-types/{outcome}", {"steps": [
            {"name": step, "action": f"{url}/{step}", "compensation": f"{url}/undo-{step}"}
            for step in calls[:3]]})
        measure("sagas", f"3 HTTP steps, {outcome}", run)


def notifications(call: Client, url: str) -> None:
    def deliver(count: int) -> None:
        call.sql(f"SELECT notify_send('u', 't') FROM generate_series(1, {count})")
        for _ in range(count):
            expect(Endpoint.calls.get(timeout=60), "hook")

    call("PUT", "notifications/providers/p", {"type": "webhook", "secret": "whsec_" + "A" * 32})
    call("PUT", "notifications/templates/t", {"text": "Your order has shipped."})
    call("PUT", "notifications/users/u", {"addresses": [{"provider": "p", "to": f"{url}/hook"}]})
    measure("notifications", "send, until the signed webhook arrives", lambda _: deliver(1))
    measure("notifications", "the same for 100 in one commit", lambda _: deliver(100))


def main() -> None:
    print("| topic | operation | median ms | 99th percentile ms | samples |\n|---|---|--:|--:|--:|")
    baseline()
    single_leader("async")
    single_leader("sync")
    leaderless()
    two_phase_commit()
    with Cluster(SDB, ("--no-auth",)) as cluster:
        leader, follower, subject = cluster.roles()
        locks(Client(leader.http))
        discovery(Client(leader.http))
        gossip(subject, [Client(leader.http), Client(follower.http)])
    endpoint = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
    endpoint.socket.listen(256)
    threading.Thread(target=endpoint.serve_forever, daemon=True).start()
    with start("outbound") as call:
        sagas(call, f"http://127.0.0.1:{endpoint.server_port}")
        notifications(call, f"http://127.0.0.1:{endpoint.server_port}")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="sdb-bench-coordination.", dir=os.getcwd()) as folder:
        os.chdir(folder)
        main()
