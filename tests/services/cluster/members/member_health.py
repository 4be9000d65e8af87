# SPDX-License-Identifier: Apache-2.0
"""The checks of member_health.sh. Usage: member_health.py SDB CHECK"""
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

from cluster_harness import Cluster, free_address, receive, split_address, wait_for
from sdb_server import serve

SDB = sys.argv[1]
TIMERS = ("--set=cluster.heartbeat=25ms", "--set=cluster.election_timeout=250ms",
          "--set=cluster.request_timeout=2s")


class Feed:
    """The change feed of the keyspace "config", over a WebSocket with short messages."""

    def __init__(self, address):
        self.socket = socket.create_connection(split_address(address), 60)
        self.socket.sendall(b"GET /v1/ws HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\n"
                            b"Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                            b"Sec-WebSocket-Key: " + b"A" * 22 + b"==\r\n\r\n")
        self.input = self.socket.makefile("rb")
        while self.input.readline().strip():
            pass
        text = json.dumps({"op": "subscribe", "keyspaces": ["config"]}).encode()
        self.socket.sendall(bytes([0x81, 0x80 | len(text), 0, 0, 0, 0]) + text)
        self.position = self.next()["position"]

    def next(self):
        while True:
            size = self.input.read(2)[1]
            size = size if size < 126 else int.from_bytes(self.input.read(2), "big")
            message = json.loads(self.input.read(size))
            if message["type"] != "position":
                return message


def readiness(node):
    return node.request("GET", "/ready").json().get("reason", "ready")


def metric(node, name):
    return int(re.search(rf"^{name} (\d+)", node.call("GET", "/metrics").decode(), re.M)[1])


def print_status(cluster, node):
    return subprocess.run([SDB, "cluster", "status", node.url], capture_output=True, text=True,
                          env={**os.environ, "SDB_TOKEN": cluster.token or ""}, check=False)


def subscribe_to_events(node, query):
    return node.send("GET", f"/v1/events{query}", None, {"Accept": "text/event-stream"}) \
        .getresponse()


def next_notice(stream):
    while not (line := stream.readline().strip()) or line == b":":
        assert not stream.isclosed()
    return line


def waiting_clients():
    with Cluster(SDB, (*TIMERS, "--no-auth"), has_proxies=True) as cluster:
        leader, node, _ = cluster.roles()
        leader.call("PUT", "/v1/kv/config/mode", b"old")
        leader.call("PUT", "/v1/services/web/one", {"address": "127.0.0.1", "port": 80})
        index = node.call("GET", "/v1/services/web")["index"]
        feed, cache = Feed(node.http), node.redis(60)
        plain, named = (subscribe_to_events(node, query) for query in ("", "?notices=true"))
        polls = [node.send("GET", path) for path in (
            f"/v1/services/web?index={index}&wait_ms=300000", "/v1/events?wait_ms=300000")]
        tracker = node.redis()
        tracker.call("CLIENT", "TRACKING", "ON", "REDIRECT", cache.call("CLIENT", "ID"))
        cache.call("SUBSCRIBE", "__redis__:invalidate")
        wait_for(lambda: metric(node, "sdb_events_readers") == 3 and
                 metric(node, "sdb_discovery_watches") == 1, "the long polls")
        assert metric(node, "sdb_ready") == 1 and node.status()["ready"]
        assert re.search(r", \d+ ms old\n", print_status(cluster, node).stdout)

        cluster.isolated = node
        notice = feed.next()
        assert (notice["type"], notice["reason"]) == ("stale", "no_quorum"), notice
        assert "position" in notice
        late = Feed(node.http)
        assert late.next()["type"] == "stale"
        assert next_notice(plain) == b": stale no_quorum"
        assert next_notice(named) == b"event: stale"
        assert next_notice(named) == b'data: {"reason":"no_quorum"}'
        polls += [node.send("GET", f"{path}?consistency=stale")
                  for path in ("/v1/services/web", "/v1/events")]
        for reply in map(receive, polls):
            assert (reply.status, reply.headers["Sdb-Stale"]) == (200, "no_quorum"), reply
        assert cache.read() == ["message", "__redis__:invalidate", None]
        status = node.status()
        assert (status["ready"], status["reason"]) == (False, "no_quorum"), status
        assert status["age_ms"] > 0 and metric(node, "sdb_ready") == 0

        leader.call("PUT", "/v1/kv/config/mode", b"new")
        cluster.isolated = None
        for each in (feed, late):
            assert [each.next()["type"] for _ in range(2)] == ["changes", "current"]
        while (line := next_notice(named)) != b"event: current":
            assert line.startswith(b": stale"), line
        wait_for(lambda: readiness(node) == "ready", "the node to be ready")
        for stream in (plain, named, feed.input, feed.socket, late.input, late.socket):
            stream.close()


def replica_feed():
    address = free_address()
    with serve(SDB, "--no-auth", listen=address) as primary, \
            serve(SDB, "--no-auth", "--replica-of", f"http://{address}",
                  database="replica.sdb") as replica:
        primary.sql("CREATE TABLE t(a)")
        wait_for(lambda: subprocess.run([SDB, f"http://{replica.address}", "SELECT * FROM t"],
                                        capture_output=True, check=False).returncode == 0, "a copy")
        feed = Feed(replica.address)
        primary.process.send_signal(signal.SIGSTOP)
        try:
            notice = feed.next()
        finally:
            primary.process.send_signal(signal.SIGCONT)
        assert (notice["type"], notice["reason"]) == ("stale", "disconnected"), notice
        assert feed.next()["type"] == "current"
        feed.input.close()
        feed.socket.close()


def openssl(*arguments):
    subprocess.run(["openssl", *arguments], check=True, capture_output=True)


def create_authority():
    key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
    openssl("req", "-x509", *key, "-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=ca")
    openssl("req", *key, "-keyout", "node.key", "-out", "node.csr", "-subj", "/CN=node")
    Path("index").write_text("")
    Path("ca.conf").write_text("""[ca]
default_ca = ca
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
policy = policy
x509_extensions = extensions
[policy]
commonName = supplied
[extensions]
subjectAltName = IP:127.0.0.1
""")


def issue(file, seconds):
    end = time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + seconds))
    openssl("ca", "-batch", "-notext", "-config", "ca.conf", "-cert", "ca.pem", "-keyfile", "ca.key",
            "-in", "node.csr", "-enddate", end, "-out", file)


def renew(node, seconds):
    """Returns False if the certificate had expired before the node read it."""
    issue(f"{node.name}.pem", seconds)
    start = len(node.log())
    node.process.send_signal(signal.SIGHUP)
    return wait_for(lambda: re.search("reloaded|cannot reload", node.log()[start:]),
                    "a reload")[0] == "reloaded"


def expired_certificate():
    create_authority()
    cluster = Cluster(SDB, (*TIMERS, "--set=cluster.tls_key=node.key", "--tls-ca=ca.pem"))
    with cluster.without_waiting():
        for number in (1, 2, 3):
            issue(f"node{number}.pem", 3600)
            cluster.add(f"--set=cluster.tls_certificate=node{number}.pem")
        cluster.wait_until_healthy()
        leader, node, other = cluster.roles()
        wait_for(lambda: renew(node, 2), "a certificate that expires soon")
        wait_for(lambda: readiness(node) == "certificate_expired", "the expiry")
        assert metric(node, "sdb_ready") == 0
        assert re.search("not ready .*expired.*expired", print_status(cluster, node).stderr)
        for each in (leader, other):
            wait_for(lambda: "certificate_expired" in print_status(cluster, each).stdout,
                     "the other members to know")
        if os.environ.get("SDB_TEST_FULL"):  # one complaint must not move the leadership
            other.stop()
            time.sleep(3)
            assert other.start()
            wait_for(lambda: readiness(other) == "ready", "the restarted node")
            assert cluster.leader([leader, other]) is leader
        assert renew(node, 3600)
        wait_for(lambda: readiness(node) == "ready", "the renewal")
        cluster.wait_until_healthy()
        node.call("PUT", "/v1/kv/config/mode", b"renewed")
        if os.environ.get("SDB_TEST_FULL"):
            wait_for(lambda: renew(leader, 2), "the same for the leader")
            wait_for(lambda: [readiness(each) for each in (leader, node, other)] ==
                     ["certificate_expired", "ready", "ready"], "the leader to hand over")


globals()[sys.argv[2]]()
