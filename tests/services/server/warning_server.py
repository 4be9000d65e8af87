# SPDX-License-Identifier: Apache-2.0
"""Runs the shell against a mock server whose replies have a warning. usage: warning_server.py SDB

A real server warns only through functions that a program adds, or of an index of another build.
"""
import json
import os
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

REPLY = json.dumps({"columns": ["a"], "rows": [[1]], "warnings": ["take care"]},
                   separators=(",", ":")).encode()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.do_GET()

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(REPLY)))
        self.end_headers()
        self.wfile.write(REPLY)


os.environ.pop("SDB_TOKEN_FILE", None)
with HTTPServer(("127.0.0.1", 0), Handler) as server:
    threading.Thread(target=server.serve_forever, daemon=True).start()
    shell = subprocess.run([sys.argv[1], f"http://127.0.0.1:{server.server_port}", "SELECT 1"],
                           capture_output=True, text=True, check=False)
assert (shell.returncode, shell.stdout) == (0, "1\n"), shell
assert shell.stderr == "sdb: warning: take care\n", shell
