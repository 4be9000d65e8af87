# SPDX-License-Identifier: Apache-2.0
"""Starts a gateway and sends it requests, for the tests of both protocols."""
import collections
import contextlib
import http.client
import json
import os
import random
import socket
import struct
import sys
import time

from sdb_server import serve

FULL = os.environ.get("SDB_TEST_FULL") == "1"
SEED = int(os.environ.get("SEED") or random.randrange(1 << 30))
rng = random.Random(SEED)
Reply = collections.namedtuple("Reply", "status body headers")

# It is bound but does not listen, so connections to it are refused.
closed_port = socket.socket()
closed_port.bind(("127.0.0.1", 0))
DOWN = f"127.0.0.1:{closed_port.getsockname()[1]}"


def equal(actual, expected):
    assert actual == expected, f"\n got {str(actual)[:4000]}\nwant {str(expected)[:4000]}"


def send(address, method, path, body, headers):
    connection = http.client.HTTPConnection(address, timeout=60)
    data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    connection.request(method, path, data, {"Content-Type": "application/json", **headers})
    return connection


def receive(connection):
    with contextlib.closing(connection):
        reply = connection.getresponse()
        return Reply(reply.status, json.loads(reply.read() or "null"), reply.headers)


def refused(reply, status, text):
    body = reply.body
    message = body["errors"][0]["message"] if "errors" in body else body.get("error", "")
    assert reply.status == status and text in message and "data" not in body, (reply, text)


class Gateway:
    def __init__(self, server):
        self.server = server

    def pool(self, name, *backends):
        self.server.request("PUT", f"/v1/balancer/pools/{name}", {"backends": backends})

    def try_route(self, path, **members):
        return receive(self.admin("PUT", f"/v1/gateway/routes/{path.split('/')[1]}",
                                  {"path": path, **members}))

    def route(self, path, **members):
        reply = self.try_route(path, **members)
        assert reply.status < 300, reply

    def begin(self, path, body=None, headers=None, method=None):
        return send(self.server.facts["gateway"], method or ("GET" if body is None else "POST"),
                    path, body, headers or {})

    def call(self, *arguments, **named):
        return receive(self.begin(*arguments, **named))

    def admin(self, method, path, body=None):
        return send(self.server.address, method, path, body,
                    {"Authorization": f"Bearer {self.server.token}"})

    def wait_for_metric(self, name, minimum):
        deadline = time.monotonic() + 60
        while True:
            text = self.admin("GET", "/metrics").getresponse().read().decode()
            if int(text.split(f"\n{name} ")[1].split()[0]) >= minimum:
                return
            assert time.monotonic() < deadline, name
            time.sleep(0.002)

    def busy_worker(self, jobs_before=0):
        """Occupies the only worker with a query that runs until its connection is reset."""
        query = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT max(i) FROM n"
        client = self.admin("POST", "/v1/sql", {"sql": query})
        client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.wait_for_metric("sdb_jobs", jobs_before + 1)
        return contextlib.closing(client)


@contextlib.contextmanager
def start_gateway(*options):
    print(f"SEED={SEED}", file=sys.stderr)
    with serve(sys.argv[1], "--gateway", "127.0.0.1:0", "--set", "gateway.access_log=off",
               "--set", "workers=1", *options) as server:
        yield Gateway(server)
