# SPDX-License-Identifier: Apache-2.0
"""Compares `sdb serve` with Redis, nginx and ws on loopback.
usage: server_bench.py SDB [SCALE [types]]

The cost of a request is the user and system time of the server's process, with all its threads and
finished children, divided by the number of requests. sdb runs with authentication on.
The servers take turns, each with a part of a row's requests, because a machine's speed drifts.
If $EARLIER names another version's `sdb`, that is a further peer in each row.
"""
import contextlib
import os
import re
import resource
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any, Callable, Iterator, NamedTuple, Optional

from cluster_harness import Redis
from sdb_server import Server, serve

SDB = sys.argv[1]
SCALE = float(sys.argv[2]) if len(sys.argv) > 2 else 1.0
PROGRAMS = [SDB, *filter(None, [os.environ.get("EARLIER")])]
TURNS = 1 if sys.argv[3:] == ["types"] else 4
WS_ECHO = os.path.abspath(os.path.join(os.path.dirname(__file__), "ws_echo.js"))
KEYS = 100000
VALUE = b"v" * 100
IDLE_CONNECTIONS = 10000
NGINX_CONFIG = """daemon off; master_process off; pid nginx.pid; error_log stderr;
events {{ worker_connections 1024; }}
http {{ access_log off; keepalive_requests 1000000000;
  client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t;
  scgi_temp_path t;
  server {{ listen 127.0.0.1:{port}; location / {{ return 200 "{value}"; }} }} }}
"""


class Cost(NamedTuple):
    cpu_us: float
    per_second: float


def output(*command: object) -> str:
    return subprocess.check_output([str(word) for word in command], text=True,
                                   stderr=subprocess.STDOUT)


def cpu_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def measure(pid: int, load: Callable[[], int]) -> Cost:
    """`load` returns the number of requests that it made."""
    cpu, start = cpu_seconds(pid), time.monotonic()
    count = load()
    return Cost((cpu_seconds(pid) - cpu) * 1e6 / count, count / (time.monotonic() - start))


def report(name: str, peer: str, ours: Cost, theirs: Cost) -> None:
    print(f"| {name} | {peer} | {ours.cpu_us:.2f} | {theirs.cpu_us:.2f} | "
          f"{theirs.cpu_us / max(ours.cpu_us, 1e-9):.2f} | {ours.per_second:,.0f} | "
          f"{theirs.per_second:,.0f} | {ours.per_second / theirs.per_second:.2f} |", flush=True)


def compare(name: str, peer: str, sides: list[tuple[int, Any]], load: Callable[[Any], int]) -> None:
    """The sides are the pids and addresses of PROGRAMS and the peer. `load` counts its requests."""
    turns: list[list[Cost]] = [[] for _ in sides]
    for turn in range(TURNS):
        for i, (pid, address) in sorted(enumerate(sides), reverse=turn % 2 == 1):
            turns[i].append(measure(pid, lambda: load(address)))
    costs = [Cost(statistics.mean(cost.cpu_us for cost in side),
                  statistics.harmonic_mean([cost.per_second for cost in side])) for side in turns]
    report(name, peer, costs[0], costs[-1])
    for earlier in costs[1:-1]:
        report(name, "earlier sdb", costs[0], earlier)


@contextlib.contextmanager
def serve_all(name: str, *options: str) -> Iterator[list[Server]]:
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(serve(program, *options, database=f"{name}{i}.sdb"))
               for i, program in enumerate(PROGRAMS)]


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


@contextlib.contextmanager
def peer_server(port: int, *command: object) -> Iterator[int]:
    """Yields the pid when the port accepts connections."""
    process = subprocess.Popen([str(word) for word in command], stdout=subprocess.DEVNULL)
    try:
        while True:
            assert process.poll() is None, f"{command[0]} did not start"
            with socket.socket() as probe:
                if not probe.connect_ex(("127.0.0.1", port)):
                    break
            time.sleep(0.02)
        yield process.pid
    finally:
        process.terminate()
        process.wait()


COMMANDS = {
    "lrange": ["lrange", "mylist", "0", "99"],
    "script": ["eval", "local n = redis.call('incr', KEYS[1]) "
               "if n == 1 then redis.call('expire', KEYS[1], 600) end return n",
               "1", "n:__rand_int__"],
}


def redis_load(port: int, token: str, test: str, count: int, clients: int, pipeline: int) -> int:
    count = int(count * SCALE / TURNS)
    work = COMMANDS.get(test, ["-t", test])
    text = output("redis-benchmark", "-p", port, "-a", token, "-n", count, "-c", clients,
                  "-P", pipeline, "-r", KEYS, "-d", len(VALUE), "-q", *work)
    assert "requests per second" in text and "Error from server" not in text, text
    return count


def bench_resp(durability: str, cases: list[tuple[str, str, int, int, int]]) -> None:
    port = free_port()
    os.mkdir(durability)
    with serve_all(durability, "--set", f"durability={durability}") as servers, \
            peer_server(port, "redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "",
                        "--dir", durability, "--appendonly", "yes", "--appendfsync", durability,
                        "--requirepass", servers[0].token) as redis_pid:
        sides = [*((each.process.pid, (each.resp_port, each.token)) for each in servers),
                 (redis_pid, (port, servers[0].token))]
        for name, *load in cases:
            compare(name, f"Redis, {durability}", sides, lambda at: redis_load(*at, *load))
        ours, *_, theirs = (int(output("redis-cli", "-p", at, "--no-auth-warning", "-a", token,
                                       "dbsize")) for _, (at, token) in sides)
        assert theirs > 0 and abs(ours - theirs) < 0.05 * theirs, (ours, theirs)


def bench_types() -> None:
    tests = [("LPUSH", "lpush"), ("LRANGE of 100", "lrange"), ("LPOP", "lpop"), ("SADD", "sadd"),
             ("ZADD", "zadd"), ("ZPOPMIN", "zpopmin"), ("a script", "script")]
    bench_resp("everysec", [(name + suffix, test, 100000, 50, depth)
                            for suffix, depth in (("", 1), (", 16 pipelined", 16))
                            for name, test in tests])


def bench_large_set() -> None:
    """Prints the server's peak memory after it has loaded and queried a large sorted set."""
    members = int(10**7 * SCALE) // 100 * 100
    with serve(SDB, "--no-auth", "--cache", "64M", "--set", "durability=everysec",
               database="large.sdb") as server:
        client = Redis(f"127.0.0.1:{server.resp_port}", None, 600)
        for start in range(0, members, 100):
            pairs = (word for i in range(start, start + 100) for word in (i, f"m{i:08}"))
            client.call("ZADD", "large", *pairs)
        for rank in range(0, members, 997):
            assert client.call("ZRANK", "large", f"m{rank:08}") == rank
            assert client.call("ZRANGE", "large", rank, rank) == [f"m{rank:08}"]
        with open(f"/proc/{server.process.pid}/status") as status:
            peak = next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
    print(f"\na sorted set of {members:,} members, 64 MiB cache: "
          f"{peak * 1024 / 1e6:.0f} MB at most")


def http_load(url: str, token: Optional[str]) -> int:
    text = output("wrk", "-t1", "-c50", f"-d{max(1, round(4 * SCALE / TURNS))}s", "-H",
                  f"Authorization: Bearer {token}", url)
    assert "Non-2xx" not in text and "Socket errors" not in text, text
    return int(re.findall(r"(\d+) requests in", text)[0])


def bench_http(servers: list[Server]) -> None:
    port, path = free_port(), "/v1/kv/bench/key"
    for server in servers:
        server.request("PUT", path, VALUE)
    with open("nginx.conf", "w") as file:
        file.write(NGINX_CONFIG.format(port=port, value=VALUE.decode()))
    with peer_server(port, "nginx", "-e", "stderr", "-p", os.getcwd(), "-c", "nginx.conf") as pid:
        compare("HTTP key read", "nginx, fixed reply",
                [*((each.process.pid, (each.address, each.token)) for each in servers),
                 (pid, (f"127.0.0.1:{port}", servers[0].token))],
                lambda at: http_load(f"http://{at[0]}{path}", at[1]))


def bench_websocket(servers: list[Server]) -> None:
    port, count = free_port(), 50 * int(4000 * SCALE / TURNS)

    def load(url_and_token: tuple[str, str]) -> int:
        output("node", WS_ECHO, "load", *url_and_token, 50, count)
        return count

    with peer_server(port, "node", WS_ECHO, "serve", port) as pid:
        compare("WebSocket echo", "ws",
                [*((each.process.pid, (f"ws://{each.address}/v1/ws?echo=true", each.token))
                   for each in servers), (pid, (f"ws://127.0.0.1:{port}", servers[0].token))], load)


def idle_megabytes(port: int, pid: int, request: str, reply: bytes) -> float:
    """The server's whole resident memory, when each connection has made one request."""
    with contextlib.ExitStack() as connections:
        for _ in range(IDLE_CONNECTIONS):
            connection = connections.enter_context(socket.create_connection(("127.0.0.1", port)))
            connection.sendall(request.encode())
            assert connection.recv(4096).startswith(reply)
        with open(f"/proc/{pid}/status") as file:
            return int(re.findall(r"VmRSS:\s*(\d+)", file.read())[0]) * 1024 / 1e6


def bench_idle() -> None:
    head = "HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer {token}\r\n"
    upgrade = ("Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
               "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
               "Sec-WebSocket-Extensions: permessage-deflate\r\n")
    print(f"\n| {IDLE_CONNECTIONS:,} idle connections | resident MB |\n|---|--:|")
    for name, request, reply in [("HTTP", f"GET /v1/whoami {head}\r\n", b"HTTP/1.1 200"),
                                 ("WebSocket", f"GET /v1/ws {head}{upgrade}\r\n", b"HTTP/1.1 101"),
                                 ("Redis", "AUTH {token}\r\n", b"+OK")]:
        with serve(SDB) as server:
            port = server.resp_port if name == "Redis" else int(server.address.split(":")[1])
            size = idle_megabytes(port, server.process.pid, request.format(token=server.token),
                                  reply)
            print(f"| {name} | {size:.1f} |")


def has(*programs: str) -> bool:
    missing = [name for name in programs if not shutil.which(name)]
    if "node" in programs and not missing and subprocess.call(
            ["node", "-e", "require('ws')"], stderr=subprocess.DEVNULL):
        missing = ["the ws module"]
    if missing:
        print(f"| skipped: {' and '.join(missing)} not found |")
    return not missing


def main() -> None:
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    os.environ["PATH"] += ":/usr/sbin"
    print("| request | peer | sdb CPU µs | peer CPU µs | ratio | sdb per s | peer per s | ratio |")
    print("|---|---|--:|--:|--:|--:|--:|--:|")
    if sys.argv[3:] == ["types"]:
        bench_types()
        bench_large_set()
        return
    if has("redis-server", "redis-benchmark", "redis-cli"):
        bench_resp("everysec", [("SET", "set", 300000, 50, 1), ("GET", "get", 300000, 50, 1),
                                ("SET, 16 pipelined", "set", 1600000, 50, 16),
                                ("GET, 16 pipelined", "get", 1600000, 50, 16)])
        bench_resp("always", [("durable SET, 256 clients", "set", 300000, 256, 1)])
    with serve_all("web") as servers:
        if has("nginx", "wrk"):
            bench_http(servers)
        if has("node"):
            bench_websocket(servers)
    if most > IDLE_CONNECTIONS + 100:
        bench_idle()
    else:
        print(f"\nskipped: idle connections, because only {most} files may be open")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="sdb-bench-server.", dir=os.getcwd()) as folder:
        os.chdir(folder)
        main()
