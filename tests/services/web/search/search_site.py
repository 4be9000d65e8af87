# SPDX-License-Identifier: Apache-2.0
"""A web site on loopback, for the tests and the benchmark of the crawler."""
import contextlib
import functools
import http.server
import threading
import time
import zlib

SQLITE_DOCS = "/usr/share/doc/sqlite3"


class Handler(http.server.SimpleHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass

    def do_GET(self):
        site = self.server
        site.paths.append(self.path)
        site.times.append(time.monotonic())
        if site.pages is None:
            return super().do_GET()
        page = site.pages.get(self.path, (404, {}, ""))
        page = page() if callable(page) else page
        status, headers, body = page if isinstance(page, tuple) else (200, {}, page)
        body = body.encode() if isinstance(body, str) else body
        tag = f'"{zlib.crc32(body)}"'
        if status == 200 and self.headers["If-None-Match"] == tag:
            status, body = 304, b""
            site.not_modified += 1
        self.send_response(status)
        for name, value in {"Content-Type": "text/html", "Content-Length": len(body), "ETag": tag,
                            **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


class Site(http.server.ThreadingHTTPServer):
    """Serves a folder, or pages: each a body, (status, headers, body) or a function for those."""

    def __init__(self, pages=None, folder=None):
        super().__init__(("127.0.0.1", 0), functools.partial(Handler, directory=folder))
        self.pages, self.paths, self.times, self.not_modified = pages, [], [], 0
        self.address = f"127.0.0.1:{self.server_port}"
        self.url = f"http://{self.address}"
        self.allow = ("--set", f"outbound.allow={self.address}")
        threading.Thread(target=self.serve_forever, daemon=True).start()
