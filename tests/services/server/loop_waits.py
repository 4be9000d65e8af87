# SPDX-License-Identifier: Apache-2.0
"""The checks of loop_waits.sh. Usage: loop_waits.py SDB CHECK

The page cache has no large values, so under cold_disk.c each read of one needs the disk.
"""
import contextlib
import os
import random
import socket
import sys
from pathlib import Path
from typing import Iterator

from cluster_harness import Cluster, free_address, wait_for
from scopes_fixture import TOP, User, grants, redis_denied
from sdb_server import Server, preload, serve
from s3_forms import ANY_KEY, FORM, encode_form, sign_form

sys.path.append(str(TOP / "tests/services/web/chat"))
import chat_user

SDB = sys.argv[1]
LARGE = "x" * 20000
LONG_SCOPE = " ".join([grants("write", "mine"), *(f"read:table:t{i:050}" for i in range(62))])
LOOP_READS, GATE = Path("loop-reads"), Path("gate")


@contextlib.contextmanager
def no_loop_reads() -> Iterator[None]:
    LOOP_READS.write_text("")
    yield
    stacks = LOOP_READS.read_text()
    LOOP_READS.unlink()
    assert not stacks, stacks[:5000]


@contextlib.contextmanager
def cold_server(*options: str) -> Iterator[tuple[Server, User]]:
    LOOP_READS.write_text("")
    is_new = not os.path.exists("test.sdb")
    with serve(SDB, "--set=io_threads=1", "--durability=everysec", *options) as server:
        assert is_new or LOOP_READS.read_text(), "the reads that open the file were not noticed"
        with no_loop_reads():
            yield server, User(server.address, server.facts["resp"], server.token)


def store_keys(count: int) -> list[str]:
    keys = [f"k{i:05}" for i in range(count)]
    with cold_server() as (_, admin):
        admin.redis().call("MSET", *(word for key in keys for word in (key, key * 100)))
    return keys


def uncached_data() -> None:
    keys = store_keys(3000)
    with cold_server("--cache=1M") as (_, admin):
        redis = admin.redis()
        assert redis.call("SCAN", 0, "COUNT", 1000)[1] == keys[:1000]
        redis.call("MSET", "huge", "y" * 5000000, "large", LARGE)
        assert redis.call("WATCH", "huge", "large") == "OK"
        redis.send(["MULTI"], ["APPEND", "huge", "!"], ["GET", "large"], ["EXEC"])
        assert [redis.read() for _ in range(4)][3] == [5000001, LARGE]
        assert redis.call("WATCH", *keys[::10]) == "OK"
        admin.call("PUT", "/v1/queues/q", {})
        for _ in range(20):
            admin.call("POST", "/v1/queues/q/messages", {"body": LARGE})
        messages = admin.call("POST", "/v1/queues/q/receive", {"max": 20})["messages"]
        assert [message["body"] for message in messages] == [LARGE] * 20


def read_only_block() -> None:
    keys = [f"k{i}" for i in range(300)]
    values = [key + LARGE[:5000] for key in keys]
    with cold_server() as (_, admin):
        def execute(*commands: list[str]) -> object:
            redis.send(["MULTI"], *commands, ["EXEC"])
            return [redis.read() for _ in range(len(commands) + 2)][-1]

        redis = admin.redis()
        redis.call("MSET", *(word for pair in zip(keys, values) for word in pair))
        assert execute(*(["GET", key] for key in keys)) == values
        assert execute(["MGET", *keys], ["PING"]) == [values, "PONG"]
        assert execute(["MGET", *keys], ["PUBLISH", "news", "x"]) == [values, 0]
        assert redis.call("WATCH", *keys) == "OK"
        assert execute(["PING"]) == ["PONG"]
        redis.call("WATCH", *keys)
        admin.call("DELETE", f"/v1/kv/redis/{keys[-1]}")
        assert execute(["PING"]) is None
        listener = admin.redis()
        listener.call("SUBSCRIBE", "news")
        redis.call("RPUSH", "list", *values)
        redis.call("SELECT", 1)
        assert execute(["PUBLISH", "news", "once"], ["SELECT", "0"],
                       ["LRANGE", "list", "0", "-1"]) == [1, "OK", values]
        redis.call("PUBLISH", "news", "last")
        assert [listener.read()[2] for _ in range(2)] == ["once", "last"]


def cursors_and_streams() -> None:
    pairs = [word for i in range(300) for word in (f"f{i:03}", f"{i}{LARGE}")]
    with cold_server() as (_, admin):
        redis = admin.redis()
        redis.call("HSET", "hash", *pairs)
        cursor, first = redis.call("HSCAN", "hash", 0)
        assert first + redis.call("HSCAN", "hash", cursor, "COUNT", 1000)[1] == pairs
        for value in pairs[1::2]:
            redis.call("XADD", "stream", "*", "f", value)
        entries = redis.call("XREAD", "BLOCK", 0, "STREAMS", "stream", 0)[0][1]
        assert [fields[1] for _, fields in entries] == pairs[1::2]


def batched_writes() -> None:
    bodies = [f"{i}{LARGE[:4500]}" for i in range(200)]
    with cold_server() as (_, admin):
        admin.call("PUT", "/v1/queues/q", {})
        admin.call("POST", "/v1/queues/q/messages", [{"body": body} for body in bodies])
        messages = admin.call("POST", "/v1/queues/q/receive", {"max": 200})["messages"]
        assert [(each["body"], each["attempts"]) for each in messages] == [(b, 1) for b in bodies]
        admin.call("PUT", "/v1/topics/t", {"partitions": 1})
        for body in bodies:
            admin.call("POST", "/v1/topics/t/messages", {"messages": [{"value": body}]})
        reply = admin.call("POST", "/v1/topics/t/groups/g/poll",
                           {"member": "m", "limit": 200, "auto_commit": True})
        assert [message["value"] for message in reply["messages"]] == bodies


def chat_members() -> None:
    with cold_server(*chat_user.CHAT) as (server, _):
        users = chat_user.register(server.address, *(f"{i:04}".ljust(32, "x") for i in range(500)))
        group = users[0].create_group(*users[1:])
    with cold_server(*chat_user.CHAT) as (server, _):
        users[0].address = users[-1].address = server.address
        sockets = [chat_user.Socket(user) for user in (users[0], users[-1])]
        message = users[0].send(group, "to all")
        for events in sockets:
            assert [event.get("message") for event in events.drain()].count(message) == 1
        users[-1].call("POST", f"{group}/receipts", {"read": message["seq"]})
        assert sockets[0].until(type="receipts")[-1]["read_by_all"] < message["seq"]
        for events in sockets:
            events.close()


def tracked_key() -> None:
    key = store_keys(500)[250]
    with cold_server() as (_, admin):
        listener, reader = admin.redis(), admin.redis()
        reader.call("CLIENT", "TRACKING", "ON", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        assert reader.call("GET", key) == key * 100
        admin.redis().call("APPEND", key, "!")
        assert listener.read() == ["message", "__redis__:invalidate", [key]]


def tracked_log() -> None:
    with cold_server() as (_, admin):
        listener, writer = admin.redis(), admin.redis()
        writer.call("CLIENT", "TRACKING", "ON", "BCAST", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        sizes = {"a": 1, "b": 200000, "c": 1, "d": 100000}
        Path("cold-log").touch()
        for key, size in sizes.items():
            admin.call("PUT", f"/v1/kv/redis/{key}", os.urandom(size).hex())
        keys = []
        while len(keys) < len(sizes):
            keys += listener.read()[2]
        assert keys == list(sizes)
        # All keys are invalidated when the stream fails, and again when it has reopened.
        Path("bad-log").touch()
        admin.call("PUT", "/v1/kv/redis/e", 1)
        assert [listener.read()[2] for _ in range(2)] == [None, None]
        admin.call("PUT", "/v1/kv/redis/e", 2)
        assert listener.read()[2] == ["e"]


def latched_page() -> None:
    key = store_keys(500)[250]
    with cold_server() as (_, admin):
        first, second, third = (admin.redis() for _ in range(3))
        assert first.call("GET", "k00001") == "k00001" * 100
        GATE.write_text("")
        try:
            first.send(["GET", key])
            wait_for(GATE.read_text, "the reader's read")
            second.send(["GET", key])
            assert [third.call("PING") for _ in range(3)] == ["PONG"] * 3
        finally:
            GATE.unlink()
        assert first.read() == second.read() == key * 100


def tokens() -> None:
    with cold_server() as (_, admin):
        user = admin.scoped(LONG_SCOPE)
        redis = user.redis("mine")
        redis.send(*[["INCR", "n"]] * 3, ["GET", "n"], ["WATCH", "n"])
        assert [redis.read() for _ in range(5)] == [1, 2, 3, "3", "OK"]
        redis_denied(user.redis("theirs"), "SET a b", "GET a")
        assert user.websocket(op="subscribe", keyspaces=["mine"]).read()["type"] == "subscribed"
        assert user.websocket(op="subscribe", keyspaces=["theirs"]).read()["type"] == "error"
        for stream in user.streams():
            assert "42" in str(stream.execute("SELECT 6 * 7"))


def configuration() -> None:
    with cold_server("--gateway=127.0.0.1:0", "--set=outbound.allow=127.0.0.1") as (server, admin):
        def put_large(path: str, members: str) -> None:
            server.request("PUT", path, ("{" + " " * 5000 + members + "}").encode())

        gateway = User(server.facts["gateway"], None, "")
        for name in "health", "ready":
            put_large(f"/v1/balancer/pools/{name}", f'"backends": ["{server.address}"]')
            for method in "PUT", "DELETE":
                admin.call(method, f"/v1/balancer/pools/{name}/draining/{server.address}")
            put_large(f"/v1/gateway/routes/{name}", f'"path": "/{name}", "pool": "{name}"')
            assert gateway.request("GET", f"/{name}").status == 200
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(60)
            admin.call("PUT", "/v1/queues/q", {
                "push_url": f"http://127.0.0.1:{listener.getsockname()[1]}/{LARGE[:1000]}",
                "push_authorization": LARGE[:1024]})
            admin.call("POST", "/v1/queues/q/messages", {"body": "hello"})
            with listener.accept()[0] as push, push.makefile() as lines:
                assert lines.readline().split()[:2] == ["POST", f"/{LARGE[:1000]}"]


def s3_requests() -> None:
    with cold_server("--s3=127.0.0.1:0") as (_, admin):
        admin.s3()("PUT", "/box")
        s3 = admin.scoped(LONG_SCOPE.replace("mine", "box")).s3()
        fields = {**sign_form(s3, [ANY_KEY]), "key": "form"}
        for data in b"", b"data", bytes(range(256)) * 4000:
            s3.send("POST", "/box", encode_form(fields, data), FORM, 204)
            assert s3("GET", "/box/form").body == data
        s3.send("POST", "/box", encode_form({**fields, "acl": "private"}, b""), FORM, 403)


def shard_group() -> None:
    with Cluster(SDB, size=1) as cluster:
        node = cluster.leader()
        node.call("PUT", "/v1/shards/keyspaces/s", {"shards": 1})
        wait_for(lambda: not node.call("GET", "/v1/shards")["pending"], "the group")
        for key in "abc":
            node.call("PUT", f"/v1/kv/s/{key}", (key + LARGE).encode())
        with no_loop_reads():
            node.call("POST", "/v1/shards/transaction", {"keyspace": "s", "ops": [
                {"op": "add", "key": "n", "by": 1}, *({"op": "get", "key": key} for key in "abc")]})
            entries = node.call("GET", "/v1/kv/s")["entries"]
        assert [entry["value"] for entry in entries] == [*(key + LARGE for key in "abc"), "1"]


def shard_batches() -> None:
    keys = [f"k{i:03}" for i in range(200)]
    with Cluster(SDB, size=1) as cluster:
        node = cluster.leader()
        node.call("PUT", "/v1/shards/keyspaces/s", {"shards": 1})
        wait_for(lambda: not node.call("GET", "/v1/shards")["pending"], "the group")
        node.call("POST", "/v1/shards/transaction", {"keyspace": "s", "ops": [
            {"op": "put", "key": key, "value": key + LARGE[:5000]} for key in keys]})
        with no_loop_reads():
            reply = node.call("POST", "/v1/shards/transaction", {"keyspace": "s", "ops": [
                {"op": "add", "key": "n", "by": 1}, *({"op": "get", "key": key} for key in keys)]})
            entries = node.call("GET", "/v1/kv/s")["entries"]
        values = [key + LARGE[:5000] for key in keys]
        assert [result["value"] for result in reply["results"][1:]] == values
        assert [entry["value"] for entry in entries] == [*values, "1"]


def leaderless_backup() -> None:
    addresses = [free_address() for _ in range(2)]
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(serve(
            SDB, "--no-auth", "--secret-file=secret", "--set=io_threads=1",
            f"--set=leaderless.members={','.join(addresses)}", f"--set=leaderless.self={address}",
            "--set=leaderless.keyspaces=k:n=2", "--set=leaderless.timeout=60s",
            database=f"{i}.sdb")) for i, address in enumerate(addresses)]
        user = User(servers[1].address, None, "")
        value = random.Random(1).randbytes(20000)
        servers[1].request("PUT", "/v1/leaderless/k/a?w=2", value)
        with no_loop_reads():
            backup = user.request("GET", "/v1/cluster/backup").body
        assert backup.count(value[100:132]) == 3  # in the file, and in each member's page


preload(os.environ["COLD_DISK"])
globals()[sys.argv[2]]()
