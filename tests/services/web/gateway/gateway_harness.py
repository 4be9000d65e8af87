# SPDX-License-Identifier: Apache-2.0
"""A client for a gateway and its management API, and a back end that describes each request."""
import contextlib
import http.client
import http.server
import itertools
import json
import os
import queue
import ssl
import sys
import threading

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import receive
from sdb_server import serve

serial = itertools.count()
arrived, held = threading.Semaphore(0), queue.Queue()


def release():
    """Lets the oldest held request go on. Each has its own event, so no other takes its turn."""
    held.get(timeout=60).set()


class Echo(http.server.BaseHTTPRequestHandler):
    """The JSON in the request header X-Reply may set status, headers, body, hold and cut."""
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self):
        wish = json.loads(self.headers.get("X-Reply", "{}"))
        body = wish.get("body", json.dumps({
            "serial": next(serial), "port": self.server.server_port, "target": self.path,
            "headers": {name.lower(): ",".join(self.headers.get_all(name))
                        for name in self.headers},
            "body": self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()})).encode()
        if self.path == "/graphql":
            body = b'{"data":{"seen":%s}}' % body
        if wish.get("hold"):
            turn = threading.Event()
            held.put(turn)
            arrived.release()
            turn.wait()
        self.send_response(wish.get("status", 200))
        for pair in {"Content-Type": "application/json", **wish.get("headers", {})}.items():
            self.send_header(*pair)
        self.close_connection = "cut" in wish
        self.send_header("Content-Length", len(body) + self.close_connection)
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else body)

    do_GET = do_HEAD = do_POST = do_PUT = answer

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass


class Backend(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Echo)
        self.address = f"127.0.0.1:{self.server_port}"
        self.pool = {"backends": [self.address]}
        threading.Thread(target=self.serve_forever, daemon=True).start()


BACKEND = Backend()


def send(address, method, path, body, headers):
    """Uses TLS if the test has created a certificate."""
    connection = http.client.HTTPConnection(address, timeout=60)
    if os.path.exists("cert.pem"):
        connection = http.client.HTTPSConnection(
            address, timeout=60, context=ssl.create_default_context(cafile="cert.pem"))
    if isinstance(body, (dict, list)):
        body, headers = json.dumps(body), {"Content-Type": "application/json", **headers}
    connection.request(method, path, body, headers)
    return connection


class Gateway:
    def __init__(self, admin_address, token, process=None):
        self.admin_address, self.token, self.process = admin_address, token, process
        self.address = self.admin("GET", "").json().get("address")

    def admin(self, method, path, body=None, status=None, headers=None):
        """A path without a leading slash is relative to /v1/gateway."""
        path = path if path.startswith("/") else f"/v1/gateway/{path}".rstrip("/")
        reply = receive(send(self.admin_address, method, path, body,
                             {"Authorization": f"Bearer {self.token}", **(headers or {})}))
        assert reply.status == status if status else reply.status < 300, (path, body, reply)
        return reply

    def route(self, name, status=204, **members):
        route = {"path": f"/{name}/{{rest...}}", "pool": BACKEND.pool, **members}
        return self.admin("PUT", f"routes/{name}", route, status)

    def key(self, consumer, **members):
        return self.admin("POST", "keys", {"consumer": consumer, **members}).json()

    def last_request(self):
        return self.admin("GET", "log?limit=1").json()["requests"][0]

    def send(self, path, headers=None, method="GET", body=None, reply=None):
        return send(self.address, method, path, body,
                    {"X-Reply": json.dumps(reply or {}), **(headers or {})})

    def hold(self, path):
        """Returns a connection whose request waits in the back end for `release`."""
        connection = self.send(path, reply={"hold": True})
        assert arrived.acquire(timeout=60)
        return connection

    def expect(self, status, *arguments, **options):
        reply = receive(self.send(*arguments, **options))
        assert reply.status == status, (arguments, options, reply)
        return reply

    def seen(self, *arguments, **options):
        """Returns what the back end received."""
        return self.expect(200, *arguments, **options).json()

    def cache(self, *arguments, **options):
        return receive(self.send(*arguments, **options)).headers["X-Cache"]


@contextlib.contextmanager
def start(sdb, *options):
    with serve(sdb, "--gateway", "127.0.0.1:0", "--durability", "everysec", *options) as server:
        yield Gateway(server.address, server.token, server.process)
