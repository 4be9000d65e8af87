# SPDX-License-Identifier: Apache-2.0
"""Compares the load balancer with nginx and HAProxy. usage: proxy_bench.py SDB [ROUNDS]

Each proxy has one worker on a core of its own, logs no requests, keeps its connections to two back
ends alive, and in HTTP mode sets the three X-Forwarded headers. wrk (50 connections) and the back
ends (one nginx) share the other cores, and may limit the rate. The proxies take turns of one
second, and each figure is the median of its turns. A ratio compares with the better peer.
"""
import contextlib
import os
import re
import statistics
import sys
import tempfile

from sdb_server import serve
from server_bench import Cost, cpu_seconds, free_port, has, output, peer_server

ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 3
SIZES = {"/small": 100, "/large": 65536}
NGINX = """daemon off; master_process off; pid {name}.pid; error_log stderr;
events {{ worker_connections 4096; }}
http {{ access_log off; keepalive_requests 1000000000; client_body_temp_path t; proxy_temp_path t;
  fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t; {body} }}
"""
BACKEND = """sendfile on; tcp_nopush on; open_file_cache max=10;
server {{ listen {0}; listen {1}; root .; location /small {{ return 200 "{small}"; }} }}"""
NGINX_PROXY = """
upstream pool {{ server {0}; server {1}; keepalive 128; keepalive_requests 1000000000; }}
server {{ listen 127.0.0.1:{port}; location / {{
  proxy_pass http://pool; proxy_http_version 1.1; proxy_set_header Connection "";
  proxy_buffer_size 16k; proxy_buffers 8 64k; proxy_max_temp_file_size 0;
  proxy_set_header Host $http_host; proxy_set_header X-Forwarded-For $remote_addr;
  proxy_set_header X-Forwarded-Proto $scheme; proxy_set_header X-Forwarded-Host $http_host; }} }}"""
HAPROXY = """global
  nbthread 1
  maxconn 400
  tune.bufsize 131072
defaults
  balance roundrobin
  timeout connect 5s
  timeout client 30s
  timeout server 30s
listen http
  mode http
  bind 127.0.0.1:{http}
  http-reuse always
  option forwardfor
  http-request set-header X-Forwarded-Proto http
  http-request set-header X-Forwarded-Host %[req.hdr(host)]
  server a {0}
  server b {1}
listen tcp
  bind 127.0.0.1:{tcp}
  server a {0}
  server b {1}
"""


def write(name: str, text: str) -> str:
    with open(name, "w") as file:
        file.write(text)
    return name


def nginx(name: str, port: int, body: str) -> contextlib.AbstractContextManager[int]:
    return peer_server(port, "nginx", "-e", "stderr", "-p", os.getcwd(), "-c",
                       write(f"{name}.conf", NGINX.format(name=name, body=body)))


def turn(pid: int, address: str, path: str) -> Cost:
    assert output("curl", "-s", "--noproxy", "*", f"http://{address}{path}") == "v" * SIZES[path]
    cpu = cpu_seconds(pid)
    text = output("wrk", "-t1", "-c50", "-d1s", f"http://{address}{path}")
    assert "Non-2xx" not in text and "Socket errors" not in text, text
    return Cost((cpu_seconds(pid) - cpu) * 1e6 / int(re.findall(r"(\d+) requests in", text)[0]),
                float(re.findall(r"Requests/sec: +(\S+)", text)[0]))


def compare(case: str, path: str, proxies: dict[str, tuple[int, str]]) -> None:
    rounds = [[turn(*proxy, path) for proxy in proxies.values()] for _ in range(ROUNDS)]
    costs = {name: Cost(*map(statistics.median, zip(*turns)))
             for name, turns in zip(proxies, zip(*rounds))}
    peers = [cost for name, cost in costs.items() if not name.startswith("sdb")]
    cheapest, fastest = min(c.cpu_us for c in peers), max(c.per_second for c in peers)
    for name, cost in costs.items():
        print(f"| {case} | {name} | {cost.per_second:,.0f} | {cost.per_second / fastest:.2f} | "
              f"{cost.cpu_us:.1f} | {cheapest / max(cost.cpu_us, 1e-9):.2f} |", flush=True)


def run(stack: contextlib.ExitStack) -> None:
    cores = sorted(os.sched_getaffinity(0))
    first, second, nginx_port, http_port, tcp_port = (free_port() for _ in range(5))
    backends = [f"127.0.0.1:{port}" for port in (first, second)]
    write("large", "v" * SIZES["/large"])
    os.sched_setaffinity(0, cores[1:] or cores)
    stack.enter_context(nginx("backend", second,
                              BACKEND.format(*backends, small="v" * SIZES["/small"])))
    os.sched_setaffinity(0, cores[:1])
    nginx_pid = stack.enter_context(
        nginx("proxy", nginx_port, NGINX_PROXY.format(*backends, port=nginx_port)))
    haproxy_pid = stack.enter_context(peer_server(tcp_port, "haproxy", "-db", "-f", write(
        "haproxy.conf", HAPROXY.format(*backends, http=http_port, tcp=tcp_port))))
    server = stack.enter_context(serve(
        sys.argv[1], "--balance", "127.0.0.1:0=" + ",".join(backends),
        "--gateway", "127.0.0.1:0", "--set", "gateway.access_log=off",
    ))
    os.sched_setaffinity(0, cores[1:] or cores)
    listener, pid = "/v1/balancer/listeners/tcp", server.process.pid
    server.request("PUT", listener, {"listen": "127.0.0.1:0", "pool": "default", "protocol": "tcp"})
    server.request("PUT", "/v1/gateway/routes/all", {"path": "/{name}", "pool": "default"})
    http = {"nginx": (nginx_pid, f"127.0.0.1:{nginx_port}"),
            "HAProxy": (haproxy_pid, f"127.0.0.1:{http_port}"),
            "sdb balancer": (pid, server.facts["balancer"])}
    print("| response | proxy | requests/s | ratio | CPU µs/request | CPU ratio |\n"
          "|---|---|--:|--:|--:|--:|")
    compare("100 bytes", "/small", {**http, "sdb gateway": (pid, server.facts["gateway"])})
    compare("64 KiB", "/large", http)
    compare("100 bytes, TCP mode", "/small", {
        "HAProxy": (haproxy_pid, f"127.0.0.1:{tcp_port}"),
        "sdb balancer": (pid, server.request("GET", listener)["address"])})


os.environ["PATH"] += ":/usr/sbin"
if has("nginx", "haproxy", "wrk", "curl"):
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as servers:
        os.chdir(folder)
        run(servers)
