# SPDX-License-Identifier: Apache-2.0
"""Runs clusters of `sdb serve` processes on loopback, with a proxy that can isolate a node."""
import contextlib
import errno
import http.client
import json
import os
import signal
import socket
import subprocess
import threading
import time
from typing import NamedTuple

# A test must not ask a cloud's services for credentials.
os.environ["AWS_EC2_METADATA_DISABLED"] = "true"

FAST_TIMERS = ("--set", "cluster.heartbeat=25ms", "--set", "cluster.election_timeout=250ms",
               "--set", "cluster.request_timeout=10s")
HELLO_BYTES = 88  # the messages after it may name other nodes


class Reply(NamedTuple):
    status: int
    body: bytes
    headers: http.client.HTTPMessage

    def json(self):
        return json.loads(self.body)


def wait_for(condition, what, seconds=60):
    """Returns the first true result of `condition`."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.01)
    return result


def split_address(address):
    host, port = address.rsplit(":", 1)
    return host, int(port)


def free_address():
    """Returns an address that no other call, in any process, returns until this process exits.

    Ports below the ephemeral range are not taken by outgoing connections during a restart. An
    abstract Unix socket, which has the same scope as the port, serves as the lock on it.
    """
    while True:
        port = 10000 + int.from_bytes(os.urandom(2), "little") % 20000
        with socket.socket() as probe, socket.socket(socket.AF_UNIX) as lock:
            try:
                lock.bind(f"\0sdb-test-port-{port}")
                probe.bind(("127.0.0.1", port))
            except OSError as error:
                if error.errno == errno.EADDRINUSE:
                    continue
                raise
            lock.detach()
            return f"127.0.0.1:{port}"


class RedisError(Exception):
    pass


class Redis:
    """A minimal client that, unlike redis-py, never repeats a command."""

    def __init__(self, address, token, timeout=30):
        self.socket = socket.create_connection(split_address(address), timeout)
        self.input = self.socket.makefile("rb")
        if token:
            self.call("AUTH", token)

    def send(self, *commands):
        self.socket.sendall("".join(
            f"*{len(words)}\r\n" + "".join(f"${len(str(word))}\r\n{word}\r\n" for word in words)
            for words in commands).encode())

    def read(self):
        line = self.input.readline().decode()
        if not line:
            raise ConnectionError("the server closed the connection")
        kind, text = line[0], line[1:-2]
        if kind == "-":
            raise RedisError(text)
        if kind == "+":
            return text
        if kind == ":":
            return int(text)
        if text == "-1":
            return None
        if kind == "$":
            return self.input.read(int(text) + 2)[:-2].decode()
        return [self.read() for _ in range(int(text))]

    def call(self, *words):
        self.send(words)
        return self.read()


class Proxy:
    """Relays one node's cluster address. Traffic to or from an isolated node is held back."""

    def __init__(self, node):
        self.node = node
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=256)
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, _ = self.listener.accept()
            try:
                server = socket.create_connection(split_address(self.node.listen_address))
            except OSError:
                client.close()
                continue
            hello = bytearray()  # the first bytes from the client, which include its node id
            for source, target in ((client, server), (server, client)):
                source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self.relay, args=(source, target, hello, source is client),
                                 daemon=True).start()

    def is_cut(self, hello):
        isolated = self.node.cluster.isolated
        return isolated and (isolated is self.node or bytes.fromhex(isolated.id)[::-1] in hello)

    def relay(self, source, target, hello, is_client):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if is_client:
                    hello += data[:HELLO_BYTES - len(hello)]
                while self.is_cut(hello):
                    time.sleep(0.01)
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_WR)


class Node:
    def __init__(self, cluster, name, options, has_proxy=False):
        self.cluster, self.name, self.process, self.id = cluster, name, None, None
        self.http, self.resp, self.listen_address = (free_address() for _ in range(3))
        self.url = f"http://{self.http}"
        self.address = Proxy(self).address if has_proxy else self.listen_address
        self.command = [cluster.sdb, "serve", f"{name}.sdb", "--listen", self.http, "--resp",
                        self.resp, "--cluster", self.listen_address, *cluster.options, *options]
        if has_proxy:
            self.command += ["--set", f"cluster.advertise={self.address}"]

    def start(self):
        """Returns False if the server has exited instead."""
        with open(f"{self.name}.log", "a") as log:
            self.process = subprocess.Popen(self.command, stdout=subprocess.PIPE, stderr=log)
        with self.process.stdout:
            return bool(self.process.stdout.readline())

    def stop(self, number=signal.SIGKILL):
        self.process.send_signal(number)
        return self.process.wait()

    def is_running(self):
        return self.process and self.process.poll() is None

    def log(self):
        with open(f"{self.name}.log") as file:
            return file.read()

    def send(self, method, path, body=None, headers=None, timeout=60):
        """Sends bytes as they are, and anything else as JSON. Returns the connection."""
        connection = http.client.HTTPConnection(self.http, timeout=timeout)
        token = {"Authorization": f"Bearer {self.cluster.token}"} if self.cluster.token else {}
        connection.request(method, path, body if body is None or isinstance(body, bytes)
                           else json.dumps(body), {**token, **(headers or {})})
        return connection

    def request(self, *arguments, **options):
        return receive(self.send(*arguments, **options))

    def call(self, *arguments, **options):
        reply = self.request(*arguments, **options)
        assert reply.status // 100 == 2, (self.name, arguments, reply)
        return reply.json() if reply.headers["Content-Type"] == "application/json" else reply.body

    def sql(self, text, query=""):
        return self.call("POST", f"/v1/sql{query}", {"sql": text})["rows"]

    def status(self):
        return self.call("GET", "/v1/cluster")

    def redis(self, timeout=30):
        return Redis(self.resp, self.cluster.token, timeout)


def receive(connection):
    with contextlib.closing(connection):
        reply = connection.getresponse()
        return Reply(reply.status, reply.read(), reply.headers)


class Cluster:
    """A context manager. The default secret file is kept in the current folder."""

    def __init__(self, sdb, options=FAST_TIMERS, size=3, has_proxies=False, name="node"):
        self.sdb, self.options, self.name, self.size = sdb, options, name, size
        self.has_proxies, self.nodes, self.token, self.isolated = has_proxies, [], None, None
        os.environ["XDG_CONFIG_HOME"] = os.getcwd()

    def new_node(self, *options):
        node = Node(self, f"{self.name}{len(self.nodes) + 1}", options, self.has_proxies)
        self.nodes.append(node)
        return node

    def add(self, *options):
        entry = ("--join", self.running()[-1].address) if self.nodes else ("--bootstrap",)
        node = self.new_node(*entry, *options)
        assert node.start(), node.log()
        if not self.token and "--no-auth" not in self.options:
            with open(f"{node.name}.sdb.token") as file:
                self.token = file.read().strip()
        wait_for(lambda: node.request("GET", "/v1/kv").status == 200, f"{node.name} to join")
        node.id = node.status()["id"]
        return node

    def running(self):
        return [node for node in self.nodes if node.is_running()]

    def leader(self, among=None):
        def find():
            views = [(node, node.status()) for node in among or self.running()]
            leaders = {view["leader"] for _, view in views}
            return len(leaders) == 1 and next((n for n, _ in views if n.id in leaders), None)
        return wait_for(find, "a leader")

    def roles(self):
        """Returns the leader and then the other running nodes."""
        leader = self.leader()
        return [leader, *(node for node in self.running() if node is not leader)]

    def wait_until_healthy(self):
        def is_healthy():
            members = self.leader().status()["members"]
            return all(m["health"] == "ok" and m["role"] != "learner" and not m["lag"]
                       for m in members)
        wait_for(is_healthy, "all members to be current voters")

    def __enter__(self):
        try:
            for _ in range(self.size):
                self.add()
            self.wait_until_healthy()
        except BaseException:
            self.__exit__(True)
            raise
        return self

    def without_waiting(self):
        """A context manager that only stops the nodes, for a caller that starts them itself."""
        stack = contextlib.ExitStack()
        stack.push(self)
        return stack

    def __exit__(self, failure, *_):
        self.isolated = None
        for node in self.running():
            node.process.send_signal(signal.SIGCONT)
            status = node.stop(signal.SIGKILL if failure else signal.SIGTERM)
            assert failure or status == 0, (status, node.log())
        for node in [node for node in self.nodes if failure and node.process]:
            print(f"--- {node.name}\n{node.log()[-3000:]}")
