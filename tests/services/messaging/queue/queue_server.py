# SPDX-License-Identifier: Apache-2.0
"""Usage: queue_server.py SDB SCENARIO. See queue_server.sh."""
import collections
import contextlib
import http.server
import json
import os
import re
import signal
import subprocess
import sys
import threading

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import FAST_TIMERS, Cluster, receive, wait_for

SDB = sys.argv[1]
LEASE = ("--set", "outbox.lease=200ms")
Q, P = "/v1/queues/q", "/v1/queues/p"
pushes = collections.defaultdict(list)  # the headers of the requests, by body
gate = threading.Event()


class Endpoint(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        pushes[body].append(self.headers)
        if body.startswith("slow"):
            gate.wait()
        with contextlib.suppress(OSError):
            self.send_response({"poison": 500, "busy": 429}.get(body, 200))
            if body == "busy":
                self.send_header("Retry-After", "3600")
            self.end_headers()
            self.wfile.write(b"some\nreason")

    def log_message(self, *_):
        pass


def counts(node, queue):
    info = node.call("GET", queue)
    return [info[state] for state in ("ready", "delayed", "leased", "dead")]


def messages(node, queue):
    return node.call("GET", f"{queue}/messages")["messages"]


def wait_for_polls(leader, count):
    line = f"\nsdb_queue_long_polls {count}\n".encode()
    wait_for(lambda: line in leader.call("GET", "/metrics"), f"{count} polls")


def check_routes(node):
    node.call("PUT", Q, {"visibility_ms": 600000})
    sent = node.call("POST", f"{Q}/messages", [
        {"body": {"n": 1}, "dedupe_key": "k"}, {"body": "again", "dedupe_key": "k"},
        {"body_base64": "/wA=", "priority": 3}])
    assert sent[1] == {**sent[0], "duplicate": True}
    for status, path, body in [
            (413, f"{Q}/messages", [{"body": "a"}, {"body": "x" * (2**20 + 1)}]),
            (413, f"{Q}/messages", [{"body": "a"}] * 1001), (400, f"{Q}/messages", [1]),
            (400, f"{Q}/messages", {}), (400, f"{Q}/messages", {"body_base64": "*"}),
            (400, f"{Q}%00/messages", {"body": "a"}), (400, f"{Q}/receive", {"max": 0}),
            (404, f"{Q}x/receive", {"wait_ms": 300000}), (409, f"{Q}/ack", {"receipt": "1-1"}),
            (400, f"{Q}/ack", {"receipts": [None]}), (404, f"{Q}/redrive", {"id": 1})]:
        reply = node.request("POST", path, body)
        assert reply.status == status, (path, reply)
    arguments = ("POST", f"{Q}/receive", {"max": 9, "wait_ms": 300000}, {"Idempotency-Key": "r"})
    first, second = node.call(*arguments)["messages"]
    assert (first["body_base64"], json.loads(second["body"])) == ("/wA=", {"n": 1})
    assert node.call(*arguments)["messages"] == [first, second]
    node.call("POST", f"{Q}/extend", {"receipt": first["receipt"], "visibility_ms": 900000})
    node.call("POST", f"{Q}/reject", {"receipt": first["receipt"], "error": "é" * 200})
    assert node.call("POST", f"{Q}/nack", {"receipts": [first["receipt"], second["receipt"]],
                                           "delay_ms": 600000}) == {"stale": [first["receipt"]]}
    assert [m["error"] for m in node.call("GET", f"{Q}/dead")["messages"]] == ["é" * 127]
    assert b'sdb_queue_messages{queue="q",state="dead"} 1\n' in node.call("GET", "/metrics")
    assert node.call("POST", f"{Q}/redrive") == {"redriven": 1}
    node.call("DELETE", f"{Q}/messages/{second['id']}")
    node.call("DELETE", f"{Q}/dead")
    token = node.call("POST", "/v1/tokens", {"name": "r", "role": "read"})["token"]
    for status, text in [(403, "queue_send('q', 1)"), (403, "* FROM queue_receive('q')"),
                         (200, "* FROM queue_messages('q')")]:
        assert node.request("POST", "/v1/sql", {"sql": f"SELECT {text}"},
                            {"Authorization": f"Bearer {token}"}).status == status
    assert counts(node, Q) == [1, 0, 0, 0]
    node.call("DELETE", f"{Q}/messages")


def check_long_polls(node, leader):
    assert node.call("POST", f"{Q}/receive", {"wait_ms": 5}) == {"messages": []}
    polls = []
    for count in (1, 2, 3):
        headers = {"Idempotency-Key": "waits"} if count == 3 else {}
        polls.append(node.send("POST", f"{Q}/receive", {"wait_ms": 300000}, headers))
        wait_for_polls(leader, count)
    polls[0].close()
    wait_for_polls(leader, 2)
    node.sql("SELECT queue_send('q', 'now')")
    node.call("POST", f"{Q}/messages", {"body": "later", "delay_ms": 20})
    taken = [receive(poll).json()["messages"][0] for poll in polls[1:]]
    assert [message["body"] for message in taken] == ["now", "later"]
    return [message["receipt"] for message in taken]


def check_push(node):
    """Leaves the delivery of "slow" running."""
    node.call("PUT", P, {"push_url": URL, "push_authorization": "Bearer secret", "retry_ms": 1,
                         "max_attempts": 3, "visibility_ms": 600000})
    assert b"secret" not in node.request("GET", "/v1/queues").body
    node.call("POST", f"{P}/messages", [{"body": b} for b in ("slow", "poison", "busy", "[1]")])
    wait_for(lambda: [m["state"] for m in messages(node, P)] == ["leased", "dead", "delayed"],
             "the outcomes")
    slow, poison, busy = messages(node, P)
    assert poison["error"] == "HTTP 500: some reason"
    assert busy["visible_ms"] >= busy["sent_ms"] + 3600000
    assert pushes["poison"][-1]["Sdb-Attempt"] == "3"
    assert pushes["[1]"][0]["Content-Type"] == "application/json"
    assert pushes["[1]"][0]["Authorization"] == "Bearer secret"
    wait_for(lambda: messages(node, P)[0]["visible_ms"] > slow["visible_ms"] + 200, "renewals")


def check_waiting_writes_nothing(node):
    """The queues of a long poll and of a push are polled with reads only."""
    def count_writes():
        return int(re.search(rb"\nsdb_batched_writes_total (\d+)", node.call("GET", "/metrics"))[1])
    node.call("PUT", "/v1/queues/clock", {})
    node.call("POST", "/v1/queues/clock/messages", {"body": "", "delay_ms": 500})
    writes = count_writes()
    wait_for(lambda: counts(node, "/v1/queues/clock")[0] == 1, "the delay")
    assert count_writes() == writes


def check_command(node, place):
    def run(verb, *operands):
        return subprocess.run([SDB, "queue", verb, place, *operands], text=True, check=True,
                              env={**os.environ, "SDB_TOKEN": node.cluster.token},
                              stdout=subprocess.PIPE).stdout
    run("create", "c")
    number = int(run("send", "c", "it's", '{"priority": 1}'))
    assert json.loads(run("peek", "c", "--json", "--limit", "1")) == {
        "id": number, "state": "ready", "attempts": 0, "body": "it's", "error": None}
    run("ack", "c", run("receive", "c").split("\t")[1])
    assert run("list").startswith("c\t0\t0\t0\t0\n")


def alone():
    group = Cluster(SDB, LEASE)
    node = group.new_node()
    node.command = [SDB, "serve", "alone.sdb", "--listen", node.http, *LEASE,
                    "--set", f"outbound.allow=127.0.0.1:{endpoint.server_port}"]
    try:
        assert node.start(), node.log()
        with open("alone.sdb.token") as file:
            group.token = file.read().strip()
        check_routes(node)
        check_long_polls(node, node)
        check_push(node)
        assert (len(pushes["slow"]), len(pushes["poison"])) == (1, 3)
        node.call("DELETE", P)
        # The server's own port is not allowed, however the queue was created.
        assert node.request("PUT", P, {"push_url": node.url}).status == 403
        for url, timeout, error in (node.url, 600000, "outbound.allow"), (URL, 20, "no reply"):
            options = json.dumps({"push_url": url, "max_attempts": 1, "visibility_ms": timeout})
            node.sql(f"SELECT queue_create('p', '{options}'), queue_send('p', 'slow 2')")
            assert error in wait_for(lambda: messages(node, P)[-1].get("error"), "a failure")
        gate.set()
        check_command(node, node.url)
        poll = node.send("POST", f"{Q}/receive", {"wait_ms": 300000})
        wait_for_polls(node, 1)
        check_waiting_writes_nothing(node)
    finally:
        assert node.stop(signal.SIGTERM) == 0, node.log()
    assert receive(poll).json() == {"messages": []}


def cluster():
    # A long election timeout keeps the leader in place on a loaded machine.
    with Cluster(SDB, (*FAST_TIMERS, *LEASE, "--set", "cluster.election_timeout=1s")) as group:
        leader, node, _ = group.roles()
        check_routes(node)
        receipts = check_long_polls(node, leader)
        check_push(node)
        last_id = messages(node, P)[-1]["id"]
        leader.stop()
        node = group.roles()[1]
        wait_for(lambda: len(pushes["slow"]) > 1, "the new leader to push")
        assert len({headers["Idempotency-Key"] for headers in pushes["slow"]}) == 1
        gate.set()
        wait_for(lambda: counts(node, P) == [0, 1, 0, 1], "the acknowledgement")
        assert node.call("POST", f"{Q}/ack", {"receipts": receipts}) == {"stale": []}
        assert node.call("POST", f"{Q}/messages", {"body": ""})["id"] > last_id + 1


endpoint = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
URL = f"http://127.0.0.1:{endpoint.server_port}/hook"
threading.Thread(target=endpoint.serve_forever, daemon=True).start()
globals()[sys.argv[2]]()
