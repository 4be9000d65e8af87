# SPDX-License-Identifier: Apache-2.0
"""The checks of guest_waits.sh. Usage: guest_waits.py SDB CHECK

Two servers share a file. cold_disk.c and slow_owner.c hold up a thread until a check removes a
file, so a loop that waited for that thread would never answer.
"""
import contextlib
import os
import signal
import socket
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Iterator

from cluster_harness import Redis, RedisError, free_address, split_address, wait_for
from scopes_fixture import User, grants
from sdb_server import Server, preload, serve

SDB = sys.argv[1]
OPTIONS = ("--set=io_threads=1", "--set=workers=2", "--durability=everysec",
           "--set=outbound.allow=127.0.0.1", "--set=shutdown_timeout=0")
LARGE = "x" * 20000  # in neither the page cache nor the guests' cache


@contextlib.contextmanager
def control_file(name: str) -> Iterator[Path]:
    path = Path(name)
    path.touch()
    try:
        yield path
    finally:
        path.unlink()


@contextlib.contextmanager
def two_servers() -> Iterator[tuple[Server, User, User]]:
    """Yields the owner, a client of it, and a client of the guest."""
    with serve(SDB, *OPTIONS) as first:
        owner = User(first.address, first.facts["resp"], first.token)
        owner.redis().call("MSET", "small", 1, "large", LARGE)
        with serve(SDB, *OPTIONS) as second:
            try:
                yield first, owner, User(second.address, second.facts["resp"], second.token)
            finally:
                first.process.send_signal(signal.SIGCONT)


def metric(client: User, name: str) -> int:
    return int(client.request("GET", "/metrics").body.split(f"\n{name} ".encode())[1].split()[0])


def check_responds(guest: User, redis: Redis) -> None:
    for _ in range(3):
        assert redis.call("PING") == "PONG"
        assert [guest.request("GET", path).status for path in ("/health", "/ready")] == [200, 200]


def slow_disk() -> None:
    keys = [f"k{i}" for i in range(20)]
    with two_servers() as (_, owner, guest), ThreadPoolExecutor(len(keys)) as pool:
        owner.redis().call("MSET", *(word for key in keys for word in (key, key + LARGE)))
        other = guest.redis()
        with control_file("gate") as gate:
            replies = [pool.submit(guest.request, "GET", f"/v1/kv/redis/{key}") for key in keys]
            wait_for(lambda: gate.read_text().count("(pread") >= len(keys), "the reads")
            check_responds(guest, other)
            assert guest.call("GET", "/v1/kv/redis/small") == 1
            assert guest.sql("SELECT 6 * 7") == [[42]]
        assert [reply.result().body.decode() for reply in replies] == [k + LARGE for k in keys]


def slow_reads() -> None:
    with two_servers() as (_, owner, guest):
        reader, other, writer = guest.redis(), guest.redis(), owner.redis()

        def read_late(*command: object) -> object:
            with control_file("gate") as gate:
                reader.send(command)
                wait_for(gate.read_text, "the owner's read")
                check_responds(guest, other)
            return reader.read()

        for i in range(3):
            assert guest.request("GET", f"/v1/kv/new{i}/a").status == 404
            owner.call("PUT", f"/v1/kv/new{i}/a", i)
            assert guest.call("GET", f"/v1/kv/new{i}/a") == i
            writer.call("SET", "large", f"{i}{LARGE}")
            assert read_late("GET", "large") == f"{i}{LARGE}"
            writer.call("HSET", "hash", "f", f"{i}{LARGE}")
            assert read_late("HVALS", "hash") == [f"{i}{LARGE}"]
        writer.call("SET", "large", LARGE, "PX", 300)
        with control_file("slow"):
            assert reader.call("GET", "large") in (LARGE, None)
        wait_for(lambda: writer.call("GET", "large") is None, "the expiry")
        assert reader.call("GET", "large") is None


def silent_owner() -> None:
    with two_servers() as (_, owner, guest), ThreadPoolExecutor(8) as pool:
        owner.call("PUT", "/v1/queues/q", {})
        other, reader, writer, popper, tracker = (guest.redis() for _ in range(5))
        scoped = owner.scoped(grants("write", "redis"))
        tracker.call("CLIENT", "TRACKING", "ON", "BCAST", "REDIRECT", other.call("CLIENT", "ID"))
        popper.send(["BLPOP", "list", 0])
        with control_file("silent"):
            reader.send(["GET", "large"])
            writer.send(["INCR", "n"], ["RPUSH", "list", "a"])
            replies = [pool.submit(guest.request, "GET", path) for path in (
                "/metrics", "/v1/kv/redis/small", "/v1/queues/q", "/v1/kv/redis")]
            replies.append(pool.submit(User(guest.address, None, scoped.token).request,
                                       "GET", "/v1/kv/redis/large"))
            # Meanwhile the periodic timers run.
            assert owner.redis().call("BLPOP", "nothing", 1.1) is None
            check_responds(guest, other)
            assert not any(reply.done() for reply in replies)
        assert [reply.result().status for reply in replies] == [200] * len(replies)
        assert [reader.read(), writer.read(), writer.read()] == [LARGE, 1, 1]
        assert popper.read() == ["list", "a"]


def slow_owner() -> None:
    huge = "0123456789" * 50000  # it takes several frames
    keys = [f"k{i}" for i in range(6)]
    with two_servers() as (_, owner, guest), ThreadPoolExecutor(4) as pool:
        owner.redis().call("SET", "huge", huge)
        # With expiring values in the file, each transaction begins with a call.
        owner.call("PUT", "/v1/queues/q", {})
        owner.call("POST", "/v1/queues/q/messages", {"body": "0", "dedupe_key": "a"})
        redis = guest.redis()
        with control_file("slow"):
            counts = pool.map(lambda _: guest.redis().call("INCR", "n"), range(4))
            assert sorted(counts) == [1, 2, 3, 4]
            list(pool.map(lambda body: guest.call("POST", "/v1/queues/q/messages", {"body": body}),
                          "1234"))
            assert redis.call("GET", "huge") == huge
            assert redis.call("WATCH", "huge", *keys) == "OK"
            assert redis.call("KEYS", "h*") == ["huge"]
            assert guest.call("GET", "/v1/kv/redis/n") == 4
            assert metric(guest, "sdb_postponed_reads_total") > 0
        messages = owner.call("POST", "/v1/queues/q/receive", {"max": 10})["messages"]
        assert sorted(message["body"] for message in messages) == list("01234")
        wait_for(lambda: metric(owner, "sdb_open_snapshots") == 0, "the end of the snapshots")


def late_invalidation() -> None:
    with two_servers() as (_, owner, guest):
        owner.call("PUT", "/v1/queues/q", {})  # for an expiring value, as in slow_owner
        owner.call("POST", "/v1/queues/q/messages", {"body": "0", "dedupe_key": "a"})
        listener, tracker = guest.redis(), guest.redis()
        listener_id = listener.call("CLIENT", "ID")
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        tracker.call("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "k", "REDIRECT", listener_id)
        with control_file("slow"):
            owner.redis().call("SET", "k", 1)
            assert listener.read() == ["message", "__redis__:invalidate", ["k"]]
            assert tracker.call("GET", "k") == "1"


def own_changes() -> None:
    with two_servers() as (_, owner, guest):
        token = owner.call("POST", "/v1/tokens", {"name": "test", "role": "write"})
        revoked, address = Redis(guest.resp, token["token"]), free_address()
        guest.call("PUT", "/v1/balancer/pools/p", {"backends": [owner.address]})
        with control_file("slow"):
            guest.call("PUT", "/v1/balancer/listeners/l", {"listen": address, "pool": "p"})
            socket.create_connection(split_address(address)).close()
            guest.call("DELETE", f"/v1/tokens/{token['id']}")
            with contextlib.suppress(ConnectionError, RedisError):
                assert revoked.call("PING") != "PONG"
        # The sweep finds a token that the owner has revoked, although it takes many turns.
        tokens = [owner.call("POST", "/v1/tokens", {"name": f"t{i}", "role": "read"})
                  for i in range(4)]
        clients = [Redis(guest.resp, token["token"]) for token in tokens]
        with control_file("slow"):
            for token in tokens[1:]:
                owner.call("DELETE", f"/v1/tokens/{token['id']}")
            wait_for(lambda: all(Path("server.log").read_text().count(f'valid" id={token["id"]}')
                                 for token in tokens[1:]), "the sweep")
        assert clients[0].call("PING") == "PONG"


def take_over_after(number: signal.Signals) -> None:
    with two_servers() as (first, _, guest), control_file("loop-reads") as loop_reads:
        reader, writer, other = (guest.redis() for _ in range(3))
        with control_file("gate") as gate:
            first.process.send_signal(number)
            os.waitid(os.P_PID, first.process.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)
            reader.send(["GET", "large"])
            writer.send(["INCR", "small"])
            wait_for(gate.read_text, "the recovery")
            check_responds(guest, other)
        assert [reader.read(), writer.read()] == [LARGE, 2]
        keys = [f"k{i}" for i in range(100)]
        writer.call("MSET", *(word for key in keys for word in (key, LARGE)))
        assert reader.call("WATCH", *keys) == "OK"
        assert writer.call("APPEND", "large", "!") == len(LARGE) + 1
        assert guest.request("GET", "/v1/kv/redis/large").body.decode() == LARGE + "!"
        assert not loop_reads.read_text(), loop_reads.read_text()[:5000]


def stopped_owner() -> None:
    take_over_after(signal.SIGSTOP)


def killed_owner() -> None:
    take_over_after(signal.SIGKILL)


def large_writes() -> None:
    keys = [f"k{i}" for i in range(40000)]
    with two_servers() as (first, _, guest), ThreadPoolExecutor(1) as pool:
        large, small, count = guest.redis(), guest.redis(), 1
        first.process.kill()
        first.process.wait()
        for value in "ab":
            reply = pool.submit(large.call, "MSET", *(w for key in keys for w in (key, value)))
            while not reply.done():
                count += 1
                assert small.call("INCR", "small") == count
            assert reply.result() == "OK"
            assert small.call("MGET", keys[0], keys[-1]) == [value, value]


def kill_after_large_write() -> None:
    with two_servers() as (first, _, guest):
        large, count = guest.redis(), 100000
        assert large.call("RPUSH", "list", *range(count)) == count
        first.process.kill()  # usually while it applies the commit
        first.process.wait()
        assert large.call("RPUSH", "list", "end") == count + 1
        assert large.call("LRANGE", "list", -2, -1) == [str(count - 1), "end"]
        assert "cannot finish" not in Path("server.log").read_text()


def failed_takeover() -> None:
    with two_servers() as (first, _, guest):
        redis = guest.redis()
        os.rename("test.sdb", "moved")
        first.process.kill()
        first.process.wait()
        for command in ["GET", "large"], ["WATCH", "n"]:
            try:
                reply = redis.call(*command)
            except RedisError as error:
                reply = error
            assert "was renamed or deleted" in str(reply), reply
        assert guest.request("GET", "/v1/kv/redis/small").status >= 500
        wait_for(lambda: guest.request("GET", "/health").status == 503, "a failed health check")
        os.rename("moved", "test.sdb")
        wait_for(lambda: guest.request("GET", "/health").status == 200, "the takeover")
        assert redis.call("INCR", "n") == 1


preload(os.environ["PRELOADED"])
globals()[sys.argv[2]]()
