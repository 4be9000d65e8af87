# SPDX-License-Identifier: Apache-2.0
"""Compares redirects with nginx's fixed reply. usage: links_bench.py SDB [SECONDS]

wrk sends the same requests to both, with a Referer, on 50 connections; it follows no redirect.
nginx is one process without a log. sdb has its default settings and 100,000 links. Its CPU time
includes storing every click, which is checked afterwards.
"""
import os
import re
import sys
import tempfile
import time

from sdb_server import Server, serve
from server_bench import NGINX_CONFIG, Cost, cpu_seconds, free_port, has, output, peer_server, report

SECONDS = int(sys.argv[2]) if len(sys.argv) > 2 else 4
LINKS, CONNECTIONS = 100000, 50
TARGET = "https://site.test/articles/2024/a-page-with-a-long-name"
# A rank of count^random has a density of 1/rank, as in Zipf's law.
SCRIPT = """
local requests = {}
function init(arguments)
  for i = 1, arguments[1] do requests[i] = wrk.format(nil, "/c" .. i) end
end
function request() return requests[math.floor((#requests) ^ math.random())] end
"""


def load(address: str, links: int) -> tuple[int, float]:
    """Returns the number of redirects, and their rate."""
    text = output("wrk", "-t1", f"-c{CONNECTIONS}", f"-d{SECONDS}s", "-s", "links.lua", "-H",
                  "Referer: https://news.test/", f"http://{address}/", "--", links)
    assert "Non-2xx" not in text and "Socket errors" not in text, text
    return (int(re.findall(r"(\d+) requests in", text)[0]),
            float(re.findall(r"Requests/sec: +(\S+)", text)[0]))


def measure_sdb(server: Server, links: int) -> Cost:
    def stored() -> int:
        return server.sql("SELECT ifnull(sum(clicks), 0) FROM short_link_clicks")[0][0]

    before, cpu = stored(), cpu_seconds(server.process.pid)
    count, rate = load(server.facts["links"], links)
    deadline = time.monotonic() + 60
    while "sdb_links_pending_clicks 0\n" not in output("curl", "-s", "--noproxy", "*",
                                                       f"http://{server.address}/metrics"):
        assert time.monotonic() < deadline, "the clicks were not stored"
        time.sleep(0.1)
    cost = Cost((cpu_seconds(server.process.pid) - cpu) * 1e6 / count, rate)
    assert count <= stored() - before <= count + CONNECTIONS, "clicks were lost or repeated"
    return cost


def measure_nginx(pid: int, port: int, links: int) -> Cost:
    cpu = cpu_seconds(pid)
    count, rate = load(f"127.0.0.1:{port}", links)
    return Cost((cpu_seconds(pid) - cpu) * 1e6 / count, rate)


def main() -> None:
    port = free_port()
    with open("links.lua", "w") as script, open("nginx.conf", "w") as config:
        script.write(SCRIPT)
        config.write(NGINX_CONFIG.replace("return 200", "return 302")
                     .format(port=port, value=TARGET))
    print("| redirects | peer | sdb CPU µs | peer CPU µs | ratio | sdb per s | peer per s | ratio |")
    print("|---|---|--:|--:|--:|--:|--:|--:|")
    with serve(sys.argv[1], "--no-auth", "--links", "127.0.0.1:0") as server, \
            peer_server(port, "nginx", "-e", "stderr", "-p", os.getcwd(), "-c", "nginx.conf") as pid:
        server.request("POST", "/v1/links", {"url": TARGET, "alias": "c1"})
        server.sql(f"INSERT INTO short_links(code, url) SELECT 'c' || value, '{TARGET}' "
                   f"FROM generate_series(2, {LINKS})")
        for links in 1, 1000, LINKS:
            report(f"{links:,} links, Zipf" if links > 1 else "one link", "nginx, fixed reply",
                   measure_sdb(server, links), measure_nginx(pid, port, links))


if __name__ == "__main__" and has("nginx", "wrk", "curl"):
    with tempfile.TemporaryDirectory(prefix="sdb-bench-links.", dir=os.getcwd()) as folder:
        os.chdir(folder)
        main()
