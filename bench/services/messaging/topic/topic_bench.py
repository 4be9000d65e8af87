# SPDX-License-Identifier: Apache-2.0
"""Compares topics with Redis Streams and NATS JetStream. usage: topic_bench.py SDB [SCALE]

Each of 16 connections has a stream of its own and one batch in flight, and waits for every
acknowledgement. A client is a generator that yields a request and a test for the end of its reply.
"""
import contextlib
import json
import os
import re
import select
import socket
import subprocess
import sys
import tempfile

from sdb_server import serve

sys.path.append(os.path.join(os.path.dirname(__file__), "../../server"))
from server_bench import SCALE, SDB, free_port, measure, output, peer_server

CONNECTIONS = 16
BATCH = 100
MARK = b"~"
VALUE = b"v" * 99 + MARK
SINGLES, BATCHES = (max(1, int(count * SCALE)) for count in (2000, 250))
WORKLOADS = ["publish, 1 at a time", f"publish, batches of {BATCH}",
             f"consume and acknowledge, batches of {BATCH}"]


class RespClient:
    def __init__(self, name, token):
        self.name, self.token = name, token

    @staticmethod
    def command(*words, encoded=()):
        return b"".join([b"*%d\r\n" % (len(words) + len(encoded)),
                         *(b"$%d\r\n%s\r\n" % (len(word), word) for word in words), *encoded])

    def create(self):
        yield (b"AUTH %s\r\nXGROUP CREATE %s g 0 MKSTREAM\r\n" % (self.token, self.name),
               lambda reply: reply.count(b"+OK\r\n") == 2)

    def publish(self, rounds, size):
        request = self.command(b"XADD", self.name, b"*", b"value", VALUE) * size
        for _ in range(rounds):
            reply = yield request, lambda reply: reply.count(b"\n") == 2 * size
            assert reply.count(b"$") == size, reply

    def consume(self, rounds):
        read = self.command(*(b"XREADGROUP GROUP g c COUNT %d STREAMS %s >"
                              % (BATCH, self.name)).split())
        ack, acked = b"", b":%d\r\n" % BATCH
        for _ in range(rounds):
            reply = yield ack + read, lambda r: r.endswith(b"\n") and r.count(MARK) == BATCH
            assert not ack or reply.startswith(acked), reply
            ack = self.command(b"XACK", self.name, b"g",
                               encoded=re.findall(rb"\$1\d\r\n\d+-\d+\r\n", reply))
        yield ack, lambda reply: reply == acked


class HttpClient:
    def __init__(self, name, token):
        self.name, self.token = name, token

    def request(self, method, path, body):
        return (b"%s /v1/topics/%s%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n"
                b"Content-Length: %d\r\n\r\n%s"
                % (method, self.name, path, self.token, len(body), body))

    @staticmethod
    def has_no_content(reply):
        return reply.startswith(b"HTTP/1.1 204") and reply.endswith(b"\r\n\r\n")

    def create(self):
        yield self.request(b"PUT", b"", b"{}"), self.has_no_content

    def publish(self, rounds, size):
        body = b'{"messages":[%s]}' % b",".join([b'{"value":"%s"}' % VALUE] * size)
        request = self.request(b"POST", b"/messages", body)
        for _ in range(rounds):
            reply = yield request, lambda reply: reply.endswith(b"}\n")
            assert reply.count(b"offset") == size, reply

    def consume(self, rounds):
        commit = b'"commit":[]}'
        for _ in range(rounds):
            body = b'{"member":"c","limit":%d,%s' % (BATCH, commit)
            reply = yield self.request(b"POST", b"/groups/g/poll", body), \
                lambda reply: reply.endswith(b"}\n")
            assert reply.count(MARK) == BATCH, reply
            commit = reply[reply.rindex(b'"commit"'):]
        yield self.request(b"POST", b"/groups/g/commit", b"{" + commit), self.has_no_content


class NatsClient:
    """Its consumer acknowledges only the last message of a batch, like an offset commit."""

    def __init__(self, name, token):
        self.name, self.token = name, token

    def request(self, subject, body):
        return b"PUB %s to.%s %d\r\n%s\r\n" % (subject, self.name, len(body), body)

    def call(self, subject, body):
        reply = yield (self.request(b"$JS.API." + subject % self.name, json.dumps(body).encode()),
                       lambda reply: reply.endswith(b"}\r\n"))
        assert b'"error"' not in reply, reply

    def create(self):
        yield (b'CONNECT {"verbose":false,"auth_token":"%s"}\r\nSUB to.%s 1\r\nPING\r\n'
               % (self.token, self.name), lambda reply: b"PONG\r\n" in reply)
        yield from self.call(b"STREAM.CREATE.%s", {"name": self.name.decode(), "storage": "file"})
        yield from self.call(b"CONSUMER.DURABLE.CREATE.%s.g", {
            "stream_name": self.name.decode(), "config": {"durable_name": "g", "ack_policy": "all"}})

    def publish(self, rounds, size):
        request = self.request(self.name, VALUE) * size
        for _ in range(rounds):
            reply = yield request, lambda reply: reply.count(b"}\r\n") == size
            assert b"error" not in reply, reply

    def consume(self, rounds):
        read = self.request(b"$JS.API.CONSUMER.MSG.NEXT.%s.g" % self.name, b"%d" % BATCH)
        ack, acked = b"", b" 0\r\n\r\n"
        for _ in range(rounds):
            reply = yield ack + read, lambda r: r.count(MARK) == BATCH and (not ack or acked in r)
            ack = self.request(reply[reply.rindex(b"$JS.ACK"):].split()[0], b"")
        yield ack, lambda reply: acked in reply


def drive(connections, scripts):
    with select.epoll() as poller:
        states = {}
        for connection, script in zip(connections, scripts):
            request, is_complete = next(script)
            states[connection.fileno()] = [connection, script, is_complete, b""]
            poller.register(connection, select.EPOLLIN)
            connection.sendall(request)
        while states:
            events = poller.poll(30)
            assert events, [state[3][-200:] for state in states.values()]
            for number, _ in events:
                connection, script, is_complete, reply = state = states[number]
                state[3] += connection.recv(65536)
                assert len(state[3]) > len(reply), "the server closed the connection"
                if not is_complete(state[3]):
                    continue
                try:
                    request, state[2] = script.send(state[3])
                    state[3] = b""
                    connection.sendall(request)
                except StopIteration:
                    poller.unregister(number)
                    del states[number]


def run_workloads(client_type, pid, port, token):
    """Returns a Cost for each workload. Single messages go last, so no consumer reads them."""
    clients = [client_type(b"s%d" % i, token.encode()) for i in range(CONNECTIONS)]
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(socket.create_connection(("127.0.0.1", port)))
                       for _ in clients]

        def cost(count, script):
            return measure(pid, lambda: drive(connections, map(script, clients))
                           or count * CONNECTIONS)

        for connection, client in zip(connections, clients):
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            drive([connection], [client.create()])
        batches = cost(BATCHES * BATCH, lambda client: client.publish(BATCHES, BATCH))
        consumed = cost(BATCHES * BATCH, lambda client: client.consume(BATCHES))
        return [cost(SINGLES, lambda client: client.publish(SINGLES, 1)), batches, consumed]


def run_sdb(durability, protocol, client_type):
    with serve(SDB, "--set", f"durability={durability}", database=f"{protocol}.sdb") as server:
        return run_workloads(client_type, server.process.pid,
                             int(server.facts[protocol].rsplit(":", 1)[1]), server.token)


def run_redis(durability):
    port = free_port()
    with peer_server(port, "redis-server", "--bind", "127.0.0.1", "--port", port, "--save", "",
                     "--appendonly", "yes", "--appendfsync", durability, "--requirepass", "secret",
                     "--auto-aof-rewrite-percentage", 0) as pid:
        return run_workloads(RespClient, pid, port, "secret")


def run_nats(durability, can_sync):
    """Before 2.10, NATS has no setting for syncs, and acknowledges without one."""
    if durability == "always" and not can_sync:
        return [None] * len(WORKLOADS)
    port, interval = free_port(), "always" if durability == "always" else "1s"
    with open("nats.conf", "w") as file:
        file.write(f'listen: "127.0.0.1:{port}"\nlog_file: nats.log\n'
                   'authorization { token: secret }\njetstream { store_dir: nats\n'
                   + (f'sync_interval: "{interval}"' if can_sync else "") + "}\n")
    with peer_server(port, "nats-server", "-c", "nats.conf") as pid:
        return run_workloads(NatsClient, pid, port, "secret")


def main():
    try:
        redis, nats = (re.search(r"\d+\.\d+\.\d+", output(program, "--version"))[0]
                       for program in ("redis-server", "nats-server"))
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"this benchmark needs redis-server and nats-server: {error}")
    can_sync = [int(part) for part in nats.split(".")] >= [2, 10]
    print("Messages a second, and in parentheses the server's CPU microseconds for each.")
    if not can_sync:
        print("This NATS has no setting for syncs, so it runs with its default, beside everysec.")
    print(f"\n| workload | sync | sdb HTTP | sdb RESP | Redis {redis} | NATS {nats} | "
          "HTTP / best peer | RESP / best peer |\n|---|---|" + "---:|" * 6)
    home = os.getcwd()
    for durability in "always", "everysec":
        with tempfile.TemporaryDirectory(prefix="topic-bench.", dir=home) as folder:
            os.chdir(folder)
            columns = [run_sdb(durability, "http", HttpClient),
                       run_sdb(durability, "resp", RespClient),
                       run_redis(durability), run_nats(durability, can_sync)]
            os.chdir(home)
        for name, *costs in zip(WORKLOADS, *columns):
            best = max(cost.per_second for cost in costs[2:] if cost)
            cells = [f"{cost.per_second:,.0f} ({cost.cpu_us:.2f})" if cost else "-" for cost in costs]
            ratios = [f"{cost.per_second / best:.2f}" for cost in costs[:2]]
            print("|", " | ".join([name, durability, *cells, *ratios]), "|", flush=True)


if __name__ == "__main__":
    main()
