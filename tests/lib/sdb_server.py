# SPDX-License-Identifier: Apache-2.0
"""Runs `sdb serve` on free loopback ports, for tests and benchmarks in Python."""
import contextlib
import json
import os
import signal
import subprocess
import urllib.request

# A test must not ask a cloud's services for credentials.
os.environ["AWS_EC2_METADATA_DISABLED"] = "true"


class Server:
    def __init__(self, process, facts):
        self.process = process
        self.facts = facts
        self.address = facts["http"]
        self.resp_port = int(facts["resp"].rsplit(":", 1)[1])
        self.token = None

    def request(self, method, path, body=None):
        """Sends bytes as they are, and anything else as JSON. Returns a JSON reply, or None."""
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        request = urllib.request.Request(f"http://{self.address}{path}", data, headers,
                                         method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as reply:
            return json.load(reply) if reply.headers["Content-Type"] == "application/json" else None

    def sql(self, text):
        return self.request("POST", "/v1/sql", {"sql": text})["rows"]

    def create_token(self, role):
        return self.request("POST", "/v1/tokens", {"name": role, "role": role})


def preload(library):
    """Loads the shared library into every process started from now on, also under ASan."""
    os.environ["LD_PRELOAD"] = library
    os.environ["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"


@contextlib.contextmanager
def serve(sdb, *options, database="test.sdb", listen="127.0.0.1:0"):
    """Yields a Server, whose log is server.log. It must end cleanly, unless it is killed."""
    command = [sdb, "serve", database, "--json", "--listen", listen, "--resp", "127.0.0.1:0",
               "--token-file", f"{database}.token", *options]
    with open("server.log", "a") as log:
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True)
    try:
        line = process.stdout.readline()
        assert line, "the server did not start"
        server = Server(process, json.loads(line))
        if "--no-auth" not in options:
            with open(f"{database}.token") as file:
                server.token = file.read().strip()
        yield server
    finally:
        process.terminate()
        with open("server.log") as log:
            assert process.wait() in (0, -signal.SIGKILL), log.read()
