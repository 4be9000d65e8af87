# SPDX-License-Identifier: Apache-2.0
"""Usage: address_fallback.py SDB fallback. Jobs, sagas and probes call localhost, which is
127.0.0.1 and then ::1."""
import http.server
import socket
import sys
import threading

from cluster_harness import wait_for
from sdb_server import serve

SDB = sys.argv[1]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.posts.append(self.path)
        self.do_GET()

    def do_GET(self):
        self.wfile.write(self.server.reply)


class Endpoint(http.server.ThreadingHTTPServer):
    def __init__(self, host, port, reply=b"HTTP/1.0 200 OK\r\n\r\n"):
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        self.reply, self.posts = reply, []
        super().__init__((host, port), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()


def call_once(server, name, port, timeout_ms=60000):
    """Returns whether a job and a saga succeeded, with one attempt each."""
    def outcome():
        states = [server.request("GET", path)["state"] for path in (job, saga)]
        return set(states) <= {"succeeded", "failed", "completed", "compensated"} and \
            (states[0] == "succeeded", states[1] == "completed")

    url, job, saga = f"http://localhost:{port}", f"/v1/jobs/{name}", f"/v1/sagas/{name}/1"
    server.request("PUT", job, {"in": "0s", "url": f"{url}/job", "max_attempts": 1,
                                "timeout": f"{timeout_ms}ms"})
    server.request("PUT", f"/v1/saga-types/{name}", {"steps": [
        {"name": "a", "action": f"{url}/saga", "attempts": 1, "timeout_ms": timeout_ms}]})
    server.request("PUT", saga, {})
    return wait_for(outcome, name)


def check_silent_address(server):
    """Linux does not answer a SYN while the accept queue is full."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, \
            socket.create_connection(full.getsockname()):
        port = full.getsockname()[1]
        second = Endpoint("::1", port)
        probes = {"tcp": f"localhost:{port}", "http": f"http://localhost:{port}/"}
        for kind, target in probes.items():
            server.request("PUT", f"/v1/services/silent/{kind}", {
                "address": "127.0.0.1", "port": port, "check": {kind: target, "timeout_ms": 4000}})
        assert call_once(server, "silent", port, 6000) == (True, True)
        assert sorted(second.posts) == ["/job", "/saga"], second.posts
        wait_for(lambda: len(server.request("GET", "/v1/services/silent")["instances"]) == 2,
                 "both probes to pass")


def check_sent_request_stays(server):
    first = Endpoint("127.0.0.1", 0, reply=b"")
    second = Endpoint("::1", first.server_port)
    assert call_once(server, "sent", first.server_port) == (False, False)
    assert (sorted(first.posts), second.posts) == (["/job", "/saga"], [])


def fallback():
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        port = refusing.getsockname()[1]
        second = Endpoint("::1", port)
        with serve(SDB, "--set=outbound.allow=127.0.0.1") as server:
            assert call_once(server, "denied", port) == (False, False) and not second.posts
        with serve(SDB) as server:
            assert call_once(server, "refused", port) == (True, True)
            assert sorted(second.posts) == ["/job", "/saga"], second.posts
            check_sent_request_stays(server)
            check_silent_address(server)


globals()[sys.argv[2]]()
