# SPDX-License-Identifier: Apache-2.0
"""The checks of responsive.sh. Usage: responsive.py SDB CHECK"""
import copy
import http.client
import json
import os
import re
import signal
import socket
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster_harness import wait_for
from sdb_server import Server, preload, serve

SDB = sys.argv[1]
KEYS = 20000


class Redis:
    def __init__(self, server: Server) -> None:
        self.file = socket.create_connection(("127.0.0.1", server.resp_port), 60).makefile("rwb")
        if server.token:
            assert self("AUTH", server.token) == "OK"

    def read(self) -> Any:
        line = self.file.readline().decode().rstrip()
        assert line and line[0] != "-", line
        if line[1:] == "-1":
            return None
        if line[0] == "$":
            return self.file.read(int(line[1:]) + 2)[:-2].decode()
        if line[0] == "*":
            return [self.read() for _ in range(int(line[1:]))]
        return int(line[1:]) if line[0] == ":" else line[1:]

    def send(self, commands: list[tuple]) -> None:
        for words in commands:
            self.file.write(b"*%d\r\n" % len(words))
            for word in (str(word).encode() for word in words):
                self.file.write(b"$%d\r\n%s\r\n" % (len(word), word))
        self.file.flush()

    def pipeline(self, commands: list[tuple]) -> list:
        self.send(commands)
        return [self.read() for _ in commands]

    def __call__(self, *words: object) -> Any:
        return self.pipeline([words])[0]


def get(server: Server, path: str) -> str:
    connection = http.client.HTTPConnection(server.address, timeout=60)
    connection.request("GET", path, headers={"Authorization": f"Bearer {server.token}"})
    reply = connection.getresponse()
    text = reply.read().decode()
    assert reply.status == 200, text
    return text


def metric(server: Server, name: str) -> list[int]:
    return [int(number) for number in
            re.findall(rf"^{name}(?:{{.*}})? (\d+)$", get(server, "/metrics"), re.M)]


def value(number: int) -> str:
    return f"{number:06}" * 20


def fill(redis: Redis) -> None:
    for start in range(0, KEYS, 1000):
        redis("MSET", *(word for i in range(start, start + 1000) for word in (f"k{i:06}", value(i))))


def threads(*options: str) -> None:
    with serve(SDB, "--set=io_threads=3", *options) as server:
        subscribers, writers = [Redis(server) for _ in range(3)], [Redis(server) for _ in range(6)]
        for subscriber in subscribers:
            subscriber("SUBSCRIBE", "news")

        def count(redis: Redis) -> list[int]:
            return [redis("INCR", "counter") for _ in range(50)]

        with ThreadPoolExecutor(len(writers)) as pool:
            assert sorted(sum(pool.map(count, writers), [])) == list(range(1, 301))
        large = "x" * 3000000  # more than a socket holds
        assert writers[0]("PUBLISH", "news", large) == 3
        assert all(subscriber.read() == ["message", "news", large] for subscriber in subscribers)
        turns = metric(server, "sdb_loop_turns_total")
        assert len(turns) == 3 and min(turns) >= 50, turns


def threads_with_epoll() -> None:
    threads("--set=event_loop=epoll")


def evict_from_system_cache() -> None:
    with open("test.sdb", "rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def simulate_cold_disk() -> None:
    """Eviction cannot force a miss: a read with RWF_NOWAIT starts I/O that may finish in time."""
    preload(os.environ["COLD_DISK"])


def evicted_data() -> None:
    with serve(SDB) as server:
        fill(Redis(server))
        Redis(server)("SET", "large", "y" * 100000)
    with serve(SDB, "--set=io_threads=1") as server:
        redis, other = Redis(server), Redis(server)
        evict_from_system_cache()
        assert get(server, "/v1/kv/redis/k019000") == value(19000)
        numbers = range(0, KEYS, 997)
        evict_from_system_cache()
        assert redis.pipeline([("GET", f"k{i:06}") for i in numbers]) == [value(i) for i in numbers]
        # A write that waits for the disk shares its batch with one that does not.
        commands = [("INCR", "counter"), *(("APPEND", f"k{i + 500:06}", "!") for i in numbers[:-1]),
                    ("APPEND", "large", "!")]
        assert other("INCR", "count") == 1
        evict_from_system_cache()
        server.process.send_signal(signal.SIGSTOP)
        redis.send(commands)
        other.send([("INCR", "count")])
        server.process.send_signal(signal.SIGCONT)
        assert other.read() == 2
        assert [redis.read() for _ in commands] == [1, *[121] * (len(numbers) - 1), 100001]
        assert redis("GET", "k000500") == value(500) + "!"
        evict_from_system_cache()
        assert len(redis("SCAN", 0, "COUNT", 1000)[1]) == 1000
        assert metric(server, "sdb_postponed_reads_total")[0] > 0


def cold_data() -> None:
    simulate_cold_disk()
    evicted_data()


def cold_sessions() -> None:
    """Each check reads pages of its own, which no timer of the server has loaded."""
    simulate_cold_disk()
    with serve(SDB) as server:
        fill(Redis(server))
        for i in range(0, 600, 100):
            Redis(server).pipeline([("XADD", "stream", f"{i + n}-1", "f", value(n) * 4)
                                    for n in range(100)])
    with serve(SDB, "--set=io_threads=1") as server:
        redis = Redis(server)
        assert redis("WATCH", "k001000", "k009000") == "OK"
        assert redis.pipeline([("MULTI",), ("GET", "k005000"), ("GET", "k015000"), ("EXEC",),
                               ("PING",)])[3:] == [[value(5000), value(15000)], "PONG"]
        assert redis("XREAD", "COUNT", 1, "BLOCK", 1, "STREAMS", "stream",
                     "300-1")[0][1][0][0] == "301-1"


def cold_routes() -> None:
    """The scope makes a token too large for a page, so the page cache never has it."""
    wanted = {"name": "reader", "scope": " ".join(f"read:table:t{i:050}" for i in range(62))}
    simulate_cold_disk()
    with serve(SDB) as server:
        tokens = [server.request("POST", "/v1/tokens", wanted)["token"] for _ in range(2)]
    with serve(SDB) as server:
        reader = copy.copy(server)
        reader.token = tokens[0]
        assert "read:table:t0" in get(reader, "/v1/whoami")
        reader.token = tokens[1]
        assert Redis(reader)("PING") == "PONG"


def uncacheable_value() -> None:
    large = "y" * 5000000
    with serve(SDB) as server:
        redis = Redis(server)
        redis("SET", "large", large)
        assert redis("WATCH", "large") == "OK"
    with serve(SDB, "--set=max_request_rate=2") as server:
        assert Redis(server).pipeline([("GET", "large"), ("WATCH", "large")]) == [large, "OK"]


def cold_bucket_policy() -> None:
    """The policy is read after the CORS headers are added, and is too large for a page."""
    def ask(method: str, path: str, body: str | None = None,
            **headers: str) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(server.facts["s3"], timeout=60)
        connection.request(method, path, body, headers)
        reply = connection.getresponse()
        assert reply.status < 300, reply.read()
        return reply

    simulate_cold_disk()
    with serve(SDB, "--no-auth", "--s3=127.0.0.1:0") as server:
        ask("PUT", "/site")
        ask("PUT", "/site/logo", "data")
        ask("PUT", "/site?cors", "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>"
            "<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>")
        ask("PUT", "/site?policy", json.dumps({"Statement": [{
            "Effect": "Deny", "Principal": "*", "Action": "s3:GetObject",
            "Resource": [f"arn:aws:s3:::site/{value(i)}" for i in range(100)]}]}))
        reply = ask("GET", "/site/logo", Origin="http://app.test")
        assert reply.headers.get_all("Access-Control-Allow-Origin") == ["*"], reply.headers


def cold_gateway_pool() -> None:
    """The route's pool comes from a registration that is too large for a page."""
    simulate_cold_disk()
    with serve(SDB, "--gateway=127.0.0.1:0", "--set=outbound.allow=127.0.0.1") as server:
        server.request("PUT", "/v1/services/web/a", {
            "address": "127.0.0.1", "port": int(server.address.rsplit(":", 1)[1]),
            "meta": {f"m{i}": value(i) for i in range(30)}})
        server.request("PUT", "/v1/gateway/routes/health",
                       {"path": "/health", "pool": {"service": "web"}})
        status = server.request("GET", "/v1/gateway")
        assert [route["name"] for route in status["routes"]] == ["health"], status
        assert not status["routes"][0].get("error"), status


def quick_commits() -> None:
    with serve(SDB, "--durability=everysec") as server:
        server.sql("CREATE TABLE t(a)")
        with ThreadPoolExecutor(4) as pool:
            inserts = pool.submit(lambda: [
                server.sql("INSERT INTO t SELECT value FROM generate_series(1, 2000)")
                for _ in range(50)])
            counts = pool.map(lambda redis: [redis("INCR", "n") for _ in range(500)],
                              [Redis(server) for _ in range(3)])
            assert sorted(sum(counts, [])) == list(range(1, 1501))
            inserts.result()
        server.process.kill()
    with serve(SDB) as server:
        assert Redis(server)("GET", "n") == "1500"


def long_read() -> None:
    with serve(SDB) as server:
        redis = Redis(server)
        redis("SELECT", 3)
        fill(redis)
        replies = redis.pipeline([("GET", "k000001"), ("KEYS", "k*999"), ("GET", "k000002")])
        assert replies == [value(1), [f"k{i:06}" for i in range(999, KEYS, 1000)], value(2)]


def run_block(redis: Redis, *commands: tuple) -> Any:
    return redis.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]


def long_block() -> None:
    count = ("BITCOUNT", "bits")
    with serve(SDB) as server:
        redis, other = Redis(server), Redis(server)
        fill(redis)
        redis("SETBIT", "bits", 24000000, 1)
        assert redis.pipeline([count] * 3) == [1] * 3
        assert run_block(redis, ("KEYS", "*19999"), ("PING",)) == [["k019999"], "PONG"]
        assert run_block(redis, count, count, ("SELECT", 1), count) == [1, 1, "OK", 0]
        assert redis.pipeline([count, ("SELECT", 0), ("WATCH", "w")]) == [0, "OK", "OK"]
        assert run_block(redis, count, count) == [1, 1]
        other("SET", "w", 1)  # EXEC has ended the watch
        assert run_block(redis, count, count) == [1, 1]
        redis("WATCH", "w")
        server.request("PUT", "/v1/kv/redis/w", {"changed": True})
        assert run_block(redis, ("SELECT", 1), ("ECHO", "x" * 300000)) is None
        other("SUBSCRIBE", "news")
        assert run_block(redis, count, count, ("PUBLISH", "news", "x"),
                         ("PUBSUB", "CHANNELS")) == [1, 1, 1, ["news"]]
        assert other.read() == ["message", "news", "x"]
        for leaver in [Redis(server) for _ in range(4)]:
            leaver.send([("WATCH", "w"), ("MULTI",), *[count] * 5, ("SELECT", 1), ("EXEC",)])
            leaver.file.close()
        assert run_block(redis, count, count) == [1, 1]


def long_commands(redis: Redis) -> list[tuple]:
    """Returns two reads of 3 MB each."""
    redis("SETBIT", "bits", 24000000, 1)
    return [("BITCOUNT", "bits")] * 2


def long_pubsub() -> None:
    commands = [("PUBLISH", "news", "x"), ("PUBLISH", "other", "x"), ("PUBSUB", "CHANNELS", "n*"),
                ("PUBSUB", "NUMSUB", "news", "", "other"), ("PUBSUB", "NUMPAT"), ("ROLE",),
                ("INFO", "clients", "keyspace"), ("COMMAND", "COUNT"), ("UNWATCH",)]
    with serve(SDB) as server:
        redis, by_name, by_pattern = Redis(server), Redis(server), Redis(server)
        slow = long_commands(redis)
        by_name.pipeline([("SUBSCRIBE", "news"), ("SUBSCRIBE", "")])
        by_pattern("PSUBSCRIBE", "n*")
        expected = run_block(redis, *commands)
        assert expected[:5] == [2, 0, ["news"], ["news", 1, "", 1, "other", 0], 1]
        assert run_block(redis, *slow, *commands)[2:] == expected
        assert run_block(redis, *commands, *slow)[:-2] == expected
        assert run_block(redis, *commands, *slow, ("DEL", "a"))[:-3] == expected
        info = run_block(redis, *slow, ("SET", "a", 1), ("INFO",), ("DEL", "a"))[3].split()
        assert {"connected_clients:3", "total_connections_received:3", "pubsub_channels:2",
                "uptime_in_days:0", "db0:keys=2,expires=0,avg_ttl=0"} <= set(info), info
        redis("WATCH", "w")
        server.request("PUT", "/v1/kv/redis/w", b"changed")
        assert run_block(redis, ("PUBLISH", "news", "y" * 300000)) is None
        redis("PUBLISH", "news", "last")
        for listener in by_name, by_pattern:
            assert [listener.read()[-1] for _ in range(5)] == ["x"] * 4 + ["last"]
        for change, count in ((("UNSUBSCRIBE", "news"), 0), (("SUBSCRIBE", "news"), 1),
                              (("RESET",), 0)):
            by_name(*change)
            assert run_block(redis, *slow, ("PUBSUB", "NUMSUB", "news"))[2] == ["news", count]


def changing_subscriptions() -> None:
    def work(last: tuple) -> None:
        redis, listener, count = Redis(server), Redis(server), ("PUBSUB", "NUMSUB", "news")
        for _ in range(20):
            listener("SUBSCRIBE", "news")
            replies = run_block(redis, count, *slow, count, last)
            assert replies[0] == replies[3] and 1 <= replies[0][1] <= 4, replies
            listener("UNSUBSCRIBE", "news")

    with serve(SDB, "--set=io_threads=2") as server, ThreadPoolExecutor(4) as pool:
        slow = long_commands(Redis(server))
        list(pool.map(work, [("PING",), ("INCR", "n")] * 2))
        assert Redis(server)("GET", "n") == "40"


def long_watched_write() -> None:
    with serve(SDB) as server:
        redis, watcher, bystander = Redis(server), Redis(server), Redis(server)
        slow = long_commands(redis)
        redis.pipeline([("SET", "w", 1), ("WATCH", "w")])
        watcher("WATCH", "w")
        bystander("WATCH", "bits")
        assert run_block(redis, *slow, ("SET", "w", 1)) == [1, 1, "OK"]
        assert run_block(watcher, ("PING",)) is None
        assert run_block(bystander, ("PING",)) == ["PONG"]
        watcher("WATCH", "w")
        bystander("WATCH", "bits")
        redis("WATCH", "x")
        others = [Redis(server) for _ in range(4)]
        for number, other in enumerate(others):
            other("WATCH", *range(number, 36000, 4))
        assert run_block(redis, ("MSET", "w", 1, "x", 1, "y", 1, "z", "z" * 300000)) == ["OK"]
        assert run_block(watcher, ("PING",)) is None
        assert run_block(bystander, ("PING",)) == ["PONG"]


def many_arguments() -> None:
    keys = ["k"] * 9000
    with serve(SDB) as server:
        redis, listener = Redis(server), Redis(server)
        redis.pipeline([("SELECT", 2), ("WATCH", "k"), ("SET", "k", "v"), ("HSET", "h", "k", "w")])
        for command, reply in ((["MGET"], ["v"] * 9000), (["EXISTS"], 9000),
                               (["HMGET", "h"], ["w"] * 9000),
                               (["PUBSUB", "NUMSUB"], ["k", 0] * 9000), (["SADD", "s"], 1),
                               (["MSET"], "OK")):
            assert redis.pipeline([("STRLEN", "k"), (*command, *keys), ("HLEN", "h")]) == [
                1, reply, 1]
        assert run_block(redis, ("PING",)) is None
        assert run_block(redis, *[("INCR", "n" * 1000)] * 300) == list(range(1, 301))
        redis("CLIENT", "TRACKING", "ON", "REDIRECT", listener("CLIENT", "ID"))
        listener("SUBSCRIBE", "__redis__:invalidate")
        assert redis("EXISTS", *keys) == 9000
        while (invalidated := listener.read()[2]) is not None:
            assert invalidated == ["k"]


def many_new_keyspaces() -> None:
    commands = [words for i in range(110) for words in (("SELECT", f"s{i}"), ("INCR", "n"))]
    with serve(SDB, "--durability=everysec") as server:
        replies = run_block(Redis(server), *commands, ("SET", "k", "v" * 300000))
        assert replies == ["OK", 1] * 110 + ["OK"]


def many_patterns() -> None:
    patterns = [f"*{'a' * 900}[b-c]{i}" for i in range(400)]
    channel = "a" * 1000 + "b7"
    with serve(SDB) as server:
        redis, listener = Redis(server), Redis(server)
        listener.pipeline([("PSUBSCRIBE", pattern) for pattern in [*patterns, "short"]])
        assert redis.pipeline([("PUBLISH", "short", 1), ("PUBLISH", channel, 2),
                               ("PUBLISH", "short", 3)]) == [1, 1, 1]
        assert [listener.read()[1:] for _ in range(3)] == [
            ["short", "short", "1"], [patterns[7], channel, "2"], ["short", "short", "3"]]
        listener.pipeline([("SUBSCRIBE", f"{channel[:-1]}{i}") for i in range(400)])
        assert redis("PUBSUB", "CHANNELS", patterns[7]) == [channel]


def long_script() -> None:
    with serve(SDB) as server:
        redis, listener = Redis(server), Redis(server)
        slow = "".join(f"redis.call{command} " for command in long_commands(redis))
        listener("SUBSCRIBE", "news")
        assert redis("EVAL", slow + "return 10 + redis.call('PUBLISH', 'news', 'x')", 0) == 11
        assert listener.read() == ["message", "news", "x"]


def spinning(seconds: float) -> tuple:
    now = "local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end"
    return ("EVAL", f"{now} local stop = now() + {seconds} while now() < stop do end", 0)


def expiry_after_script() -> None:
    with serve(SDB) as server:
        assert Redis(server).pipeline([("SET", "k", "a", "PX", 50), spinning(0.1), ("GET", "k"),
                                       ("SET", "k", "b", "NX")]) == ["OK", None, None, "OK"]


def revoked_script() -> None:
    with serve(SDB, "--set=resp.script_timeout=10m") as server:
        user = copy.copy(server)
        token = server.request("POST", "/v1/tokens", {"name": "user", "role": "write"})
        user.token = token["token"]
        redis = Redis(user)
        redis.send([("EVAL", "redis.log(redis.LOG_WARNING, 'began') redis.call('INCR', 'n') "
                             "while true do end", 0), ("INCR", "n")])
        wait_for(lambda: "began" in Path("server.log").read_text(), "the script")
        server.request("DELETE", f"/v1/tokens/{token['id']}")
        assert Redis(server)("INCR", "n") == 1


def script_with_cursor() -> None:
    script = """local cursor, count = ARGV[1], 0
                repeat
                    local reply = redis.call('SCAN', cursor)
                    cursor, count = reply[1], count + #reply[2]
                until cursor == '0'
                return count"""
    with serve(SDB) as server:
        redis = Redis(server)
        fill(redis)
        for command in "EVAL", "EVAL_RO":
            cursor, first = redis("SCAN", 0)
            assert len(first) + redis(command, script, 0, cursor) == KEYS


def long_scan() -> None:
    members = ["a" * 6000 + f"b{i}" for i in range(6)]
    options = ("COUNT", 1, "MATCH", "*" + "a" * 1000 + "b?")

    def scan(redis: Redis) -> list[str]:
        cursor, first = redis("SSCAN", "set", 0, "COUNT", 1)
        cursor, second = redis("SSCAN", "set", cursor, *options)
        cursor, third = run_block(redis, ("SSCAN", "set", cursor, *options))[0]
        cursor, fourth = run_block(redis, ("SSCAN", "set", cursor, *options), ("INCR", "n"))[0]
        cursor, rest = redis("SSCAN", "set", cursor)
        assert cursor == "0"
        return sorted(first + second + third + fourth + rest)

    with serve(SDB) as server, ThreadPoolExecutor(3) as pool:
        Redis(server)("SADD", "set", *members)
        assert scan(Redis(server)) == members
        assert list(pool.map(scan, [Redis(server) for _ in range(3)])) == [members] * 3
        assert Redis(server)("GET", "n") == "4"


def long_tracking() -> None:
    with serve(SDB) as server:
        listener, tracker, writer = Redis(server), Redis(server), Redis(server)
        tracker("CLIENT", "TRACKING", "ON", "BCAST", "REDIRECT", listener("CLIENT", "ID"))
        listener("SUBSCRIBE", "__redis__:invalidate")
        writer("MSET", *(word for key in "abc" for word in (key, os.urandom(1000000).hex())))
        writer("SET", "d", 1)
        keys = []
        while len(keys) < 4:
            keys += listener.read()[2]
        assert sorted(keys) == list("abcd")
        assert tracker.pipeline([("SET", "e", os.urandom(2000000).hex()),
                                 ("CLIENT", "TRACKING", "OFF")]) == ["OK", "OK"]
        assert writer("STRLEN", "e") == 4000000


def early_invalidation() -> None:
    with serve(SDB, "--durability=everysec") as server:
        redis, listener = Redis(server), Redis(server)
        redis("SET", "other", 1)
        redis("CLIENT", "TRACKING", "ON", "REDIRECT", listener("CLIENT", "ID"))
        listener("SUBSCRIBE", "__redis__:invalidate")
        assert redis("GET", "k") is None
        assert Redis(server)("MSET", *["k"] * 9000) == "OK"
        assert listener("PING") == ["message", "__redis__:invalidate", ["k"]]


def slow_callback() -> None:
    with serve(SDB, "--set=log.slow_callback=1ms") as server:
        redis = Redis(server)
        redis("SET", "k", "v")
        assert redis("WATCH", *["k"] * 200000) == "OK"
    assert re.search(r'blocked the event loop" duration_ms=\d+ kind=stream work=watch function=\S+0x',
                     Path("server.log").read_text())


def take_over() -> None:
    """The first server writes during the takeover. The second warns if it is only a guest."""
    def count(redis: Redis) -> list[int]:
        numbers = [redis("INCR", "n")]
        while not has_started.wait(0.001):
            numbers.append(redis("INCR", "n"))
        return numbers

    has_started = threading.Event()
    with serve(SDB) as first, ThreadPoolExecutor(1) as pool:
        counting = pool.submit(count, Redis(first))
        try:
            with serve(SDB, "--become-owner") as second:
                has_started.set()
                numbers = counting.result()
                assert numbers == list(range(1, len(numbers) + 1))
                assert "another process owns" not in Path("server.log").read_text()
                first.process.send_signal(signal.SIGSTOP)
                assert "ok" in get(second, "/health")
                assert get(second, "/v1/kv/redis/n") == str(len(numbers))
                first.process.send_signal(signal.SIGCONT)
                assert Redis(second)("INCR", "n") == len(numbers) + 1
        finally:
            has_started.set()
            first.process.send_signal(signal.SIGCONT)
        assert Redis(first)("INCR", "n") == len(numbers) + 2


globals()[sys.argv[2]]()
