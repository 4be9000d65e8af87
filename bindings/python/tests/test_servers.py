# SPDX-License-Identifier: Apache-2.0
"""A seeded mix of requests against forked uvicorn workers. The stored totals must match it."""

import contextlib
import http.client
import os
import random
import re
import socket
import subprocess
import sys
from collections import defaultdict

from support import IS_FULL, DatabaseTest, in_threads, needs

CLIENTS = 8
WORKERS = 2
REQUESTS = 400 if IS_FULL else 40  # of each client
SEED = int(os.environ.get("SDB_TEST_SEED", "1"))
SCHEMA = """
CREATE TABLE account(id INTEGER PRIMARY KEY, balance INTEGER);
INSERT INTO account VALUES (0, 0), (1, 0);
CREATE TABLE part(upload INTEGER, size INTEGER);
CREATE TABLE audit(transfer INTEGER);
CREATE TABLE visit(number INTEGER, process INTEGER);
"""
# The path and the status of each kind of request. None: the client disconnects.
KINDS = {
    "upload": ("/upload/{}", 200), "bad upload": ("/upload/{}", 422),
    "broken upload": ("/upload/{}", None), "transfer": ("/transfer/{}", 200),
    "stalled transfer": ("/transfer/{}?stalls=1", 504), "visit": ("/visit/{}", 200),
    "report": ("/report/{}", 504), "abandoned report": ("/report/{}", None),
    "total": ("/total/{}", 200),
}


def upload_size(number):
    return 70_000 + number * 7919 % 400_000


class ServerCase(DatabaseTest):
    expected_errors = ()  # parts of the last lines of the tracebacks that the server may log

    @contextlib.contextmanager
    def server(self, application):
        log = self.enterContext(open(self.path + ".out", "w+"))
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.address = listener.getsockname()
            process = subprocess.Popen(
                [sys.executable, "-B", "-m", "gunicorn", "--preload", f"--workers={WORKERS}",
                 "--worker-class=uvicorn.workers.UvicornWorker", "--keep-alive=300", "--timeout=0",
                 "--pythonpath", os.path.dirname(os.path.abspath(__file__)),
                 f"--bind=fd://{listener.fileno()}", application],
                cwd=self.folder, pass_fds=[listener.fileno()], stderr=log)
            listener.close()
            try:
                yield
            finally:
                process.terminate()
                process.wait()
                log.seek(0)
                output = log.read()
                errors = re.findall(r"Traceback.*\n(?: .*\n)*(.*)", output)
                unexpected = [error for error in errors
                              if not any(part in error for part in self.expected_errors)]
                self.assertFalse(process.returncode or unexpected, output)

    def client(self):
        return contextlib.closing(http.client.HTTPConnection(*self.address, timeout=200))


class ServerTest(ServerCase):
    def request(self, client, kind, number):
        path, status = KINDS[kind]
        body = bytes(upload_size(number)) if "upload" in kind else b""
        body += b"!" if kind == "bad upload" else b""
        length = len(body) + (kind == "broken upload")
        client.request("POST", path.format(number), body, {"Content-Length": length})
        self.sent[kind].append(number)
        if status is None:
            return client.close()
        reply = client.getresponse()
        text = reply.read()
        self.assertEqual((reply.status, reply.will_close), (status, False), f"seed {SEED}: {kind}")
        if kind == "total":
            self.assertEqual(text, b"0")

    def run_client(self, index):
        kinds = random.Random(f"{SEED} {index}").choices(list(KINDS), k=REQUESTS)
        with self.client() as client:
            for number, kind in enumerate(kinds, 1 + index * REQUESTS):
                self.request(client, kind, number)

    def check(self, module):
        def column(sql):
            return sorted(value for value, in self.db.execute(sql))

        sent = self.sent = defaultdict(list)
        self.db.executescript(SCHEMA)
        self.db.queue("mail")
        self.db.close()
        with self.server(f"{module}:app"):
            processes = 0
            while processes < WORKERS:
                with self.client() as client, contextlib.closing(self.connect()) as self.db:
                    self.request(client, "visit", 0)
                    processes = self.value("SELECT count(DISTINCT process) FROM visit")
            in_threads(CLIENTS, self.run_client)
        self.db, transfers = self.connect(), sent["transfer"]
        self.assertEqual(sent.keys(), KINDS.keys())
        self.assertEqual(column("SELECT balance FROM account"), [-sum(transfers), sum(transfers)])
        self.assertCountEqual([int(m.body) for m in self.db.queue("mail").peek(1000)], transfers)
        self.assertEqual(column("FROM audit"), sorted(transfers + sent["stalled transfer"]))
        self.assertEqual(column("SELECT number FROM visit"), sorted(sent["visit"]))
        self.assertEqual(dict(self.db.execute("SELECT upload, sum(size) FROM part GROUP BY 1")),
                         {number: upload_size(number) for number in sent["upload"]})
        self.assertEqual(self.value("PRAGMA integrity_check"), "ok")

    @needs("fastapi", "uvicorn", "gunicorn")
    def test_fastapi(self):
        self.check("server_fastapi")

    @needs("django", "uvicorn", "gunicorn")
    def test_django(self):
        self.check("server_django")
