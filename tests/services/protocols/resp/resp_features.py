# SPDX-License-Identifier: Apache-2.0
"""Checks the Redis service where it has no peer to be compared with.

usage: resp_features.py SDB CHECK; it runs in an empty folder, and exits 1 on a failure.
"""
import collections
import contextlib
import os
import socket
import subprocess
import sys

import redis

from cluster_harness import Cluster, Redis, RedisError, free_address, wait_for
from resp_clients import RawClient, real_redis, run_block, serve


def sdb(*arguments, **options):
    return subprocess.run([sys.argv[1], *arguments], text=True, capture_output=True, **options)


def connect(port, token=None):
    return Redis(f"127.0.0.1:{port}", token, 120)


def refusal(client, *words):
    try:
        reply = client.call(*words)
    except RedisError as error:
        return str(error)
    raise AssertionError(f"{words} gave {reply}")


def info(client, name):
    lines = client.call("INFO").split()
    return int(dict(line.split(":", 1) for line in lines if ":" in line)[name])


def block(client, observer, *words):
    before = info(observer, "blocked_clients")
    client.send(words)
    wait_for(lambda: info(observer, "blocked_clients") > before, "a client to block")


def check_blocking():
    with serve("--no-auth") as (_, port):
        a, b, gone, writer = (connect(port) for _ in range(4))
        block(gone, writer, "BLPOP", "jobs", 0)
        gone.socket.shutdown(socket.SHUT_RDWR)
        wait_for(lambda: not info(writer, "blocked_clients"), "the server to notice")
        block(a, writer, "BLMOVE", "jobs", "active", "LEFT", "RIGHT", 0)
        block(b, writer, "BRPOP", "other", "jobs", 0)
        assert writer.call("RPUSH", "jobs", 1) == 1 and a.read() == "1"
        assert writer.call("RPUSH", "jobs", 2, 3) == 2 and b.read() == ["jobs", "3"]
        assert [writer.call("LRANGE", key, 0, -1) for key in ("jobs", "active")] == [["2"], ["1"]]
        block(a, writer, "BZPOPMIN", "due", 0)
        writer.send(["ZADD", "new", 5, "x"], ["RENAME", "new", "due"])
        assert [writer.read(), writer.read(), a.read()] == [1, "OK", ["due", "x", "5"]]
        assert a.call("BZMPOP", 0.01, 1, "due", "MIN") is None
        number = a.call("CLIENT", "ID")
        block(a, writer, "BLPOP", "none", 0)
        assert writer.call("CLIENT", "UNBLOCK", number) == 1 and a.read() is None


def check_sampling():
    with serve("--no-auth", "--durability", "everysec") as (_, port):
        client, names = connect(port), [f"m{i}" for i in range(400)]
        client.call("SADD", "set", *names)
        client.call("ZADD", "zset", *(word for name in names for word in (1, name)))
        client.call("HSET", "hash", *(word for name in names for word in (name, name)))
        for command, key in ("SRANDMEMBER", "set"), ("ZRANDMEMBER", "zset"), ("HRANDFIELD", "hash"):
            counts = collections.Counter(client.call(command, key, -20000))
            # Each is expected 50 times, with a deviation of 7.
            assert set(counts) == set(names) and max(counts.values()) < 110
            for count in 5, 100, 999:
                assert len(set(client.call(command, key, count))) == min(count, 400)
        pairs = client.call("HRANDFIELD", "hash", 3, "WITHVALUES")
        assert pairs[::2] == pairs[1::2] and len(pairs) == 6
        assert client.call("RANDOMKEY") in ("set", "zset", "hash")
        library = redis.Redis("127.0.0.1", port, decode_responses=True)
        assert set(library.sscan_iter("set")) == set(dict(library.zscan_iter("zset"))) == set(names)
        assert list(library.scan_iter(_type="zset")) == ["zset"]
        popped = [client.call("SPOP", "set")]
        for count in 7, 200, 999:
            popped += client.call("SPOP", "set", count)
        assert sorted(popped) == sorted(names) and not client.call("EXISTS", "set")


def check_expiry():
    with serve("--no-auth") as (_, port):
        client, listener = connect(port), connect(port)
        client.call("CONFIG", "SET", "notify-keyspace-events", "Ex")
        listener.call("SUBSCRIBE", "__keyevent@0__:expired")
        client.send(["MULTI"], ["SET", "kept", 1, "PX", 1], ["SET", "kept", 2],
                    ["SET", "text", 1], ["RPUSH", "list", *range(300)],
                    ["SETBIT", "bits", 10**7, 1],
                    ["HSET", "large", *range(600)], ["HSET", "small", 1, 2], ["SADD", "old", 1],
                    ["PEXPIRE", "old", 600000], ["RENAME", "old", "set"])
        names = ["text", "list", "bits", "large", "small", "set"]
        client.send(*(["PEXPIRE", name, 300] for name in names), ["EXEC"])
        assert [client.read() for _ in range(18)][-1][-6:] == [1] * 6
        events = set()
        while not events >= set(names):
            events.add(listener.read()[2])
        assert client.call("KEYS", "*") == ["kept"] and events <= {*names, "kept"}
        # The members of a large key are removed after its event. Only the last id is left.
        wait_for(lambda: private_entries() == 1, "the removal of the members")


def private_entries(file: str = "test.sdb") -> int:
    """A change of the server's role ends the transactions of its guests, so this retries."""
    def count() -> str:
        result = sdb(file, "count sdb/resp1/redis")
        assert result.returncode == 0 or "retry it" in result.stderr, result.stderr
        return result.stdout

    return int(wait_for(count, "the count"))


def check_lazy_free() -> None:
    pairs = [word for i in range(9000) for word in (i, i)]
    with serve("--no-auth") as (server, port):
        client = connect(port)
        client.call("RPUSH", "before", "b")
        client.call("ZADD", "zset", *pairs)
        client.call("HSET", "hash", *pairs)
        client.call("SADD", "set", *pairs, *(f"{i:060000}" for i in range(12)))
        client.call("RPUSH", "after", "a")
        client.send(["UNLINK", "zset"], ["SET", "hash", "v"], ["RENAME", "after", "set"])
        assert [client.read() for _ in range(3)] == [1, "OK", "OK"]
        server.process.kill()
    with serve("--no-auth") as (_, port):
        client = connect(port)
        # Two lists of one element, and the last id.
        wait_for(lambda: private_entries() == 5, "the removal to resume")
        names = [f"list{i}" for i in range(17)]  # one more than can wait
        for name in names:
            client.call("RPUSH", name, *range(8192))
        assert client.call("DEL", *names) == len(names)
        wait_for(lambda: private_entries() == 5, "the removal of the lists")
        assert [client.call("LPOP", key) for key in ("before", "set")] == ["b", "a"]


def check_lazy_free_failover() -> None:
    with Cluster(sys.argv[1]) as cluster:
        cluster.leader().redis().call("RPUSH", "kept", "k")
        for _ in range(5):  # until the leader dies before it has finished
            cluster.wait_until_healthy()
            leader, survivor, third = cluster.roles()
            client, file = leader.redis(), f"{survivor.name}.sdb"
            for _ in range(12):
                client.call("RPUSH", "large", *range(8000))
            assert client.call("DEL", "large") == 1
            # Without a majority, the removal stands still.
            leader.stop()
            third.stop()
            was_pending = min(private_entries(f"{node.name}.sdb") for node in cluster.nodes) > 8000
            assert third.start()
            # The other list's header and element, and the last id.
            wait_for(lambda: private_entries(file) == private_entries(f"{third.name}.sdb") == 3,
                     "the new leader to finish the removal")
            assert survivor.redis().call("KEYS", "*") == ["kept"]
            if was_pending:
                return
            assert leader.start()
        raise AssertionError("no removal was pending at a change of leader")


def check_consumer_events() -> None:
    with serve("--no-auth") as (_, port):
        client, listener = connect(port), connect(port)
        for key in "x", "y":
            client.call("XADD", key, "1-1", "f", "v")
            client.call("XGROUP", "CREATE", key, "g", 0)
        client.call("CONFIG", "SET", "notify-keyspace-events", "Kt", "maxmemory", "1gb")
        listener.call("PSUBSCRIBE", "*")
        for command, keys in (("XREADGROUP GROUP g a BLOCK 0 STREAMS x y > >", "xy"),
                              ("XREADGROUP GROUP g a STREAMS x 0", ""),
                              ("XREADGROUP GROUP g b STREAMS x >", ""),
                              ("XREADGROUP GROUP g b STREAMS x 0", "x"),
                              ("XCLAIM x g c 0 9-9", ""), ("XCLAIM x g c 0 1-1", "x"),
                              ("XAUTOCLAIM x g d 9999999 0", ""), ("XAUTOCLAIM x g d 0 0", "x"),
                              ("XGROUP DELCONSUMER x g e", ""),
                              ("XGROUP CREATECONSUMER x g e", "x")):
            client.call(*command.split())
            client.call("PUBLISH", "end", "")
            assert list(iter(lambda: listener.read()[2:], ["end", ""])) == [
                [f"__keyspace@0__:{key}", "xgroup-createconsumer"] for key in keys], command
        client.call("XADD", "x", "2-1", "f", "v")
        client.call("XREADGROUP", "GROUP", "g", "a", "STREAMS", "x", ">")
        client.call("XDEL", "x", "1-1")
        assert client.call("XAUTOCLAIM", "x", "g", "f", 0, 0, "JUSTID") == ["0-0", ["2-1"], ["1-1"]]


def check_trimmed_size() -> None:
    with serve("--no-auth") as (_, port):
        client, elements = connect(port), ["x" * size for size in range(400)]
        for start, stop in (0, 9), (390, 399), (150, 160), (70, 330), (1, 399), (9, 0):
            kept = elements[start:stop + 1]
            client.call("DEL", "a", "b")
            client.call("RPUSH", "a", *elements)
            client.send(["LTRIM", "a", start, stop], ["RPUSH", "a", "end"])
            assert [client.read(), client.read()] == ["OK", client.call("LLEN", "a")]
            client.call("RPUSH", "b", *kept, "end")
            assert client.call("LRANGE", "a", 0, -1) == [*kept, "end"]
            assert client.call("MEMORY", "USAGE", "a") == client.call("MEMORY", "USAGE", "b")


def check_eviction():
    limit = 200000
    with serve("--no-auth", "--durability", "everysec") as (_, port):
        client = connect(port)
        client.call("ZADD", "cold", *range(2000))
    with serve("--no-auth", "--durability", "everysec") as (_, port):
        client = connect(port)
        for policy in "allkeys-lru", "allkeys-lfu":
            client.call("CONFIG", "SET", "maxmemory", limit, "maxmemory-policy", policy)
            client.call("SET", "hot", "x")
            for i in range(300):
                client.call("RPUSH" if i % 2 else "SET", f"{policy}{i}", "x" * 2000)
                assert client.call("GET", "hot") == "x"
            wait_for(lambda: client.call("DBSIZE") <= limit // 2000, "evictions")
            assert client.call("DBSIZE") > 50 and client.call("EXISTS", "hot", "cold") == 1
            assert info(client, "used_memory") <= limit and info(client, "evicted_keys") >= 200
        client.call("CONFIG", "SET", "maxmemory", "10kb", "maxmemory-policy", "noeviction")
        wait_for(lambda: 10240 < info(client, "used_memory") <= limit, "the keys to be measured")
        assert client.call("CONFIG", "GET", "maxmemory") == ["maxmemory", "10240"]

        def accepts_data():
            try:
                return client.call("SADD", "more", os.urandom(4).hex())
            except RedisError as error:
                assert str(error).startswith("OOM")

        wait_for(lambda: not accepts_data(), "a refusal")
        assert client.call("DEL", "hot") == 1 and client.call("FLUSHALL") == "OK"
        wait_for(accepts_data, "room")


def check_chunked_strings():
    with serve("--no-auth", "--set", "resp.chunk_strings=true") as (server, port):
        client, text = connect(port), "x" * 40000
        client.call("MSET", "expiring", text, "growing", text, "short", "a")
        assert client.call("EXPIRE", "expiring", 500) == client.call("EXPIRE", "short", 500) == 1
        assert client.call("APPEND", "growing", "y") == 40001
        assert client.call("MGET", "expiring", "growing") == [text, text + "y"]
        assert client.call("TTL", "expiring") > 0 and client.call("PERSIST", "expiring") == 1
        assert client.call("TTL", "expiring") == client.call("TTL", "growing") == -1
        assert [row["key"] for row in server.request("GET", "/v1/kv/redis")["entries"]] == ["short"]


def check_full():
    with serve("--no-auth", "--durability", "everysec") as (server, port):
        client = connect(port)

        def accepts_data():
            try:
                return client.call("SET", "more", 1)
            except RedisError as error:
                assert str(error).startswith("OOM")

        client.call("RPUSH", "list", 1)
        client.call("SET", "large", "x" * 20000)
        client.call("CONFIG", "SET", "maxmemory", "10kb")
        wait_for(lambda: not accepts_data(), "a refusal")
        assert refusal(client, "XADD", "log", "*", "a", 1).startswith("OOM")
        assert refusal(client, "SORT", "list", "STORE", "sorted").startswith("OOM")
        assert client.call("SELECT", "users") and accepts_data() and client.call("SELECT", 0)
        server.request("DELETE", "/v1/kv/redis/large")
        wait_for(accepts_data, "the deletion to be noticed")
        for remedy in ["FLUSHALL"], ["CONFIG", "SET", "maxmemory", 0]:
            client.call("SET", "large", "x" * 20000)
            wait_for(lambda: not accepts_data(), "a refusal")
            client.send(remedy, ["SET", "more", 1])
            assert [client.read(), client.read(), accepts_data()] == ["OK"] * 3


def check_long_streams() -> None:
    with serve("--no-auth", "--durability", "everysec") as (_, port):
        client, reader, size = connect(port), connect(port), 9000
        ids = [f"1-{i}" for i in range(size)]
        entries = [[entry_id, ["f", "v"]] for entry_id in ids]

        def check_reply(command: str, reply: object) -> None:
            assert client.call(*command.split()) == reply, command

        client.send(*(["XADD", "x", entry_id, "f", "v"] for entry_id in ids))
        assert [client.read() for _ in ids] == ids
        for trim, reply, left in (("XTRIM y MAXLEN 1", size - 1, entries[-1:]),
                                  ("XTRIM y MAXLEN ~ 1 LIMIT 8500", 8500, entries[8500:]),
                                  ("XADD y MINID 2 2-0 f v", "2-0", [["2-0", ["f", "v"]]])):
            check_reply("COPY x y REPLACE", 1)
            check_reply(trim, reply)
            assert client.call("XRANGE", "y", "-", "+") == left
            # Each stream also has a name and a head, and one record holds the last id.
            assert int(sdb("test.sdb", "count sdb/topics1").stdout) == size + len(left) + 5
        check_reply("XREAD BLOCK 1 STREAMS x 0", [["x", entries]])
        block(reader, client, "XREAD", "BLOCK", 0, "STREAMS", "z", 0)
        assert client.call("COPY", "x", "z") == 1 and reader.read() == [["z", entries]]
        reader.send(["XREAD", "BLOCK", 0, "STREAMS", "z", 0])
        reader.socket.shutdown(socket.SHUT_RDWR)
        client.call("XGROUP", "CREATE", "x", "g", 0)
        check_reply("XREADGROUP GROUP g a BLOCK 0 STREAMS x >", [["x", entries]])
        check_reply("XREADGROUP GROUP g a STREAMS x 0", [["x", entries]])
        check_reply(f"XAUTOCLAIM x g b 0 0 COUNT {size} JUSTID", ["0-0", ids, []])
        assert {item[3] for item in client.call("XPENDING", "x", "g", "-", "+", size)} == {2}
        check_reply("XTRIM x MAXLEN 0", size)
        check_reply("COPY x pending", 1)
        check_reply("XGROUP DELCONSUMER pending g b", size)
        wait_for(lambda: not info(client, "blocked_clients"), "the closed reader to be dropped")


def check_long_bitmaps():
    with serve("--no-auth", "--durability", "everysec") as (_, port):
        client, last = connect(port), 5 << 23
        client.call("SETBIT", "bits", last, 1)
        assert client.call("BITCOUNT", "bits") == 1 and client.call("BITPOS", "bits", 1) == last
        for write in [], [["SET", "a", 1]]:
            client.send(["MULTI"], ["BITCOUNT", "bits"], *write, ["EXEC"])
            assert [client.read() for _ in range(3 + len(write))][-1][0] == 1
        assert client.call("BITOP", "OR", "copy", "bits", "a") == last // 8 + 1
        assert client.call("BITCOUNT", "copy") == 4


def check_scope():
    with serve() as (server, port):
        token = server.request("POST", "/v1/tokens",
                               {"name": "app", "scope": "write:keyspace:redis:app/"})["token"]
        scoped, admin = connect(port, token), connect(port, server.token)
        scoped.call("RPUSH", "app/list", "app/a", "secret")
        for store in [], ["STORE", "app/sorted"]:
            scoped.send(["SORT", "app/list", "ALPHA", "GET", "*", *store], ["PING"])
            assert scoped.input.readline().startswith(b"-NOPERM") and scoped.read() == "PONG"
        scoped.call("DEL", "app/list")
        if "NOSCRIPT" in refusal(scoped, "EVALSHA", "0" * 40, 0):
            cache = RawClient(socket.create_connection(("127.0.0.1", port), 60))
            for text in f"hello 3 auth x {token}", "client tracking on", "eval_ro ; 2 secret app/a":
                run_block(cache, [text.replace(";", "return").encode().split()], False)
            admin.call("MSET", "secret", 1, "app/a", 1)
            assert cache.read()[1][1][1][0][1] == b"app/a"
    # Only the last id is left.
    assert sdb("test.sdb", "count sdb/resp1/redis").stdout.strip() == "1"


def check_tracking():
    with serve("--no-auth") as (server, port):
        writer = connect(port)
        cache = RawClient(socket.create_connection(("127.0.0.1", port), 60))

        def ask(text):
            return run_block(cache, [text.encode().split()], False)[0]

        def invalidated():
            kind, (word, keys) = cache.read()
            assert (kind, word[1]) == (b">", b"invalidate")
            return keys[1] and keys[1][0][1].decode()

        ask("hello 3")
        assert ask("client tracking on") == (b"+", b"OK")
        assert [ask(text)[0] for text in ("multi", "select 1", "exec")] == [b"+", b"-", b"-"]
        writer.call("SET", "brief", 1, "PX", 200)
        if ask("get brief")[0] == b"$":
            assert invalidated() == "brief"
        for key, change in (("a", lambda: writer.call("SET", "a", 1)),
                            ("b", lambda: writer.call("LPUSH", "b", 1)),
                            ("c", lambda: server.request("PUT", "/v1/kv/redis/c", b"1")),
                            (b"", lambda: writer.call("FLUSHALL"))):
            ask(f"exists {key or 'd'}")
            writer.call("SET", "unread", 1)
            change()
            assert invalidated() == key
        while ask("client tracking off")[0] == b">":
            assert cache.read() is not None
        cache = RawClient(socket.create_connection(("127.0.0.1", port), 60))
        ask("hello 3")
        ask("client tracking on bcast prefix user:")
        writer.call("MSET", "other", 1, "user:1", 1)
        assert invalidated() == "user:1"

        listener, reader = connect(port), connect(port)
        reader.call("CLIENT", "TRACKING", "ON", "OPTIN", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        reader.call("GET", "skipped")
        reader.call("CLIENT", "CACHING", "YES")
        reader.call("GET", "chosen")
        writer.call("MSET", "skipped", 1, "chosen", 1)
        assert listener.read() == ["message", "__redis__:invalidate", ["chosen"]]


def check_tracked_expiry() -> None:
    """No commit reports these expiries, because the keys were set before tracking began."""
    with serve("--no-auth") as (_, port):
        listener, reader = connect(port), connect(port)
        for key in "read", "written":
            reader.call("SET", key, 1, "PX", 1500)
        reader.call("CLIENT", "TRACKING", "ON", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        cached = {"read": reader.call("GET", "read")}
        reader.send(["MULTI"], ["INCR", "n"], ["GET", "written"], ["EXEC"])
        cached["written"] = [reader.read() for _ in range(4)][-1][1]
        while any(cached.values()):
            cached[listener.read()[2][0]] = None


def check_repeated_gets() -> None:
    """These keys are in cached pages, so the event loop answers some of the commands itself."""
    with serve("--no-auth") as (_, port):
        client = connect(port)
        values = {"empty": "", "short": "v", "long": "x" * 5000, "missing": None}
        assert client.call("GET", "short") is None  # no keyspace exists yet
        client.call("MSET", "empty", "", "short", "v", "long", values["long"])
        client.call("RPUSH", "list", 1)
        client.call("XADD", "stream", "*", "f", "v")
        client.send(*(["GET", key] for key in [*values] * 2))
        assert [client.read() for _ in range(2 * len(values))] == [*values.values()] * 2
        for key in "list", "stream":
            assert refusal(client, "GET", key).startswith("WRONGTYPE")
        client.send(["GET", "short"], ["SELECT", 1], ["GET", "short"], ["GET", "stream"],
                    ["SELECT", 0], ["GET", "short"])
        assert [client.read() for _ in range(6)] == ["v", "OK", None, None, "OK", "v"]
        client.call("PEXPIRE", "short", 50)
        wait_for(lambda: not client.call("EXISTS", "short"), "the key to expire")
        assert client.call("GET", "short") is None


def check_pipelined_reads() -> None:
    with serve("--no-auth", "--set", "resp.max_reply=1MiB") as (_, port):
        client, values = connect(port), [str(i) * 100000 for i in range(4)]
        client.call("RPUSH", "list", *values)
        client.call("SET", "huge", "x" * 2000000)
        for _ in range(20):
            client.send(*(["LINDEX", "list", i] for i in range(4)), ["GET", "huge"],
                        ["LLEN", "list"], ["PING"])
        for _ in range(20):
            assert [client.read() for _ in values] == values
            assert b"resp.max_reply" in client.input.readline()
            assert [client.read(), client.read()] == [4, "PONG"]


def check_clients():
    with serve() as (server, port):
        admin = redis.Redis("127.0.0.1", port, password=server.token, single_connection_client=True)
        user = connect(port, server.create_token("write")["token"])
        user.call("CLIENT", "SETNAME", "worker")
        user.send(["SELECT", 2], ["SET", "a", 1, "EX", 1000], ["SADD", "b", 1])
        assert [user.read() for _ in range(3)] == ["OK", "OK", 1]
        assert admin.info("keyspace") == {"db2": {"keys": 2, "expires": 1, "avg_ttl": 0}}
        assert admin.info()["maxmemory_policy"] == "noeviction" and admin.info("nosuch") == {}
        assert admin.config_get("maxmemory*") == {"maxmemory": "0",
                                                  "maxmemory-policy": "noeviction"}
        assert admin.execute_command("COMMAND GETKEYS", "ZUNIONSTORE", "a", 1, "b") in (
            ["a", "b"], [b"a", b"b"])
        listed = {client["name"]: client for client in admin.client_list()}
        assert listed["worker"]["db"] == "2" and listed["worker"]["cmd"] == "sadd"
        assert user.call("CLIENT", "LIST").count("id=") == 1
        assert user.call("CLIENT", "KILL", "ID", admin.client_info()["id"]) == 0
        assert admin.client_kill_filter(addr=listed["worker"]["addr"]) == 1
        with contextlib.suppress(ConnectionResetError):
            assert user.input.read() == b""


def check_replica():
    with serve() as (primary, port):
        address, url = free_address(), f"http://{primary.address}"
        with subprocess.Popen([sys.argv[1], "serve", "copy.sdb", "--listen", "127.0.0.1:0",
                               "--resp", address, "--replica-of", url],
                              env=dict(os.environ, SDB_TOKEN=primary.token),
                              stdout=subprocess.PIPE) as process:
            try:
                assert process.stdout.readline()
                client, writer = Redis(address, primary.token), connect(port, primary.token)
                assert "role:slave" in client.call("INFO", "replication")
                assert "replica" in client.call("HELLO") and "master" in writer.call("HELLO")
                assert refusal(client, "ROLE").startswith("READONLY")
                assert "role:master" in writer.call("INFO") and writer.call("ROLE")[0] == "master"
            finally:
                process.terminate()


def check_sql():
    with serve("--no-auth") as (_, port):
        client = connect(port)
        for text in ("RPUSH jobs b a", "ZADD top 2.5 ann 1 bob", "HSET user name Ada",
                     "SADD tags x",
                     "SET text abc PXAT 4000000000000", "SELECT 1", "SADD tags y"):
            client.call(*text.split())
    assert sdb("backup", "test.sdb", "backup.sdb").returncode == 0
    assert sdb("dump.sdb", input=sdb("test.sdb", ".dump").stdout).returncode == 0
    for file in "test.sdb", "backup.sdb", "dump.sdb":
        assert sdb(file, "SELECT k.*, m.* FROM redis_keys k LEFT JOIN redis_members(k.key) m "
                         "ORDER BY 1, 5; SELECT member FROM redis_members('tags', 'redis-1')"
                   ).stdout.split() == [
            "jobs|list|2||0|b||", "jobs|list|2||1|a||", "tags|set|1||0|x||",
            "text|string|3|4000000000000||||", "top|zset|2||0|bob||1.0", "top|zset|2||1|ann||2.5",
            "user|hash|1||0|name|Ada|", "y"]
    assert "is internal" in sdb("test.sdb", "SELECT * FROM redis_keys('sdb/tokens')").stderr


def check_import():
    port = free_address().split(":")[1]
    with real_redis("--port", port, "--bind", "127.0.0.1", "--requirepass", "p@ss") as wait:
        wait().close()
        source, many = connect(port, "p@ss"), range(2500)
        source.call("RPUSH", "list", *many)
        source.call("ZADD", "zset", "-inf", "low", 0.1, "tenth", *many)
        source.call("SADD", "set", *(f"m{i}" for i in many))
        source.call("HSET", "hash", *many)
        source.call("PFADD", "sketch", *many)
        source.call("MSET", *(word for i in range(600) for word in (f"key{i}", i)), "empty", "")
        for text in ("EXPIRE list 1000", "EXPIRE key0 1000", "EXPIRE key599 1000",
                     "XADD log 1-1 a b", "XADD log 2-1 c d", "XADD log 3-1 e f",
                     "XDEL log 3-1", "XGROUP CREATE log g 0", "XGROUP CREATE none g $ MKSTREAM",
                     "XREADGROUP GROUP g c COUNT 1 STREAMS log >", "SELECT 3", "SADD other 1",
                     "SELECT 0"):
            source.call(*text.split())
        url = f"redis://:p%40ss@127.0.0.1:{port}"
        assert "NOAUTH" in sdb("import", "test.sdb", f"redis://127.0.0.1:{port}").stderr
        assert sdb("import", "test.sdb", url).stdout == "imported 609 keys\n"
        again = sdb("import", "test.sdb", url + "/3")
        assert again.returncode == 1 and "redis-3 already has keys" in again.stderr
        with serve("--no-auth") as (_, ours):
            copy = connect(ours)
            for text in ("LRANGE list 0 -1", "ZRANGE zset 0 -1 WITHSCORES", "SORT set ALPHA",
                         "DBSIZE", "PEXPIRETIME list", "PEXPIRETIME key0", "PEXPIRETIME key599",
                         "HMGET hash 0 2498", "HLEN hash", "PFCOUNT sketch", "MGET key599 empty",
                         "XRANGE log - +", "XPENDING log g", "XADD log 3-* x y", "TYPE none",
                         "XREADGROUP GROUP g c STREAMS log >", "SELECT 3", "SMEMBERS other"):
                assert copy.call(*text.split()) == source.call(*text.split()), text
            copy.call("SELECT", 0)
            assert 0 < copy.call("TTL", "list") <= 1000


def assert_undone(client, script, limit):
    error = refusal(client, "EVAL", f"redis.call('set', 'k', 1) ;{script}", 0)
    assert limit in error and not client.call("EXISTS", "k"), error


def check_scripts():
    with serve("--no-auth", "--set", "resp.script_timeout=100ms") as (_, port):
        client = connect(port)
        for script in ("while true do pcall(function() while true do end end) end",
                       "xpcall(error, function() while true do end end)",
                       "('a'):rep(9999):find(('a*'):rep(20) .. 'b')"):
            assert_undone(client, script, "resp.script_timeout")
        # Without a check after each of these slow steps, the scripts would reach their end.
        client.call("SETBIT", "bits", 2**25 - 1, 1)
        for step in "redis.call('bitcount', 'bits')", "redis.sha1hex(s)":
            script = f"local s = ARGV[1] {(step + ' ') * 190} return 1"
            assert "script_timeout" in refusal(client, "EVAL", script, 0, "x" * 6000000)
        assert "script_timeout" in refusal(client, "EVAL_RO", "while true do end", 0)
        sha = client.call("SCRIPT", "LOAD", "return redis.call('incr', KEYS[1])")
    with serve("--no-auth", "--set", "resp.script_timeout=1h", "--set",
               "resp.script_memory=8MiB") as (server, port):
        client, other = connect(port), connect(port)
        for name in "os io load loadstring dofile require debug getfenv newproxy".split():
            assert "nonexistent global" in refusal(client, "EVAL", f"return {name}", 0)
        for script in ("rawset(_G, 'x', 1)", "setmetatable(redis, nil)", "table.insert(math, 1)",
                       "getmetatable('').__index.len = nil", "cjson.encode = nil", "\x1bLua",
                       "unpack({}, -2^31, 2^31)", "('a'):find(('a?'):rep(9999))",
                       "local t = {} for i = 1, 99 do t = {t, t} end cjson.encode(t)",
                       "local t = {} t[1] = t return t", "cmsgpack.unpack(('\\145'):rep(99999))"):
            assert refusal(client, "EVAL", script, 0).startswith("ERR")
        # The leak check finds cjson's buffer if a limit interrupts it.
        for script in ("cjson.decode('[' .. ('[],'):rep(300000) .. '1]')",
                       "local t = {} "
                       "for i = 1, 99 do t[i] = cjson.decode('[' .. ('[],'):rep(9999) .. '1]') end",
                       "local s, t = ('x'):rep(500000), {} "
                       "for i = 1, 99 do t[i] = cjson.encode{s, i} end"):
            assert "resp.script_memory" in refusal(client, "EVAL", script, 0)
        assert client.call("EVAL", "return bit.tohex(1, -2^31)", 0) == "00000001"
        assert_undone(client, "pcall(string.rep, 'x', 2^30)", "resp.script_memory")
        assert client.call("EVALSHA", sha, 1, "n") == 1
        sha = client.call("SCRIPT", "LOAD", "return 5")
        assert client.call("EVALSHA_RO", sha, 0) == client.call("EVALSHA", sha, 0) == 5
        client.call("SCRIPT", "FLUSH")
        for name in "EVALSHA_RO", "EVALSHA":
            assert "NOSCRIPT" in refusal(client, name, sha, 0)
        client.send(["EVAL", "redis.call('del', 'n') while true do end", 0])

        def kill():
            assert other.call("GET", "n") == "1" and server.request("GET", "/health")
            try:
                return other.call("SCRIPT", "KILL")
            except RedisError as error:
                assert str(error).startswith("NOTBUSY")

        wait_for(kill, "the script to run long enough")
        assert "killed" in refusal(client, "PING") and other.call("GET", "n") == "1"
        assert other.call("EVAL", "local t = redis.call('time')[1] redis.call('rpush', 'new', 1) "
                          "while redis.call('time')[1] - t < 2 do end return 7", 0) == 7
        assert other.call("LLEN", "new") == 1


def check_cluster():
    with Cluster(sys.argv[1]) as cluster:
        leader, follower, third = cluster.roles()
        token = leader.call("POST", "/v1/tokens", {"name": "app", "scope":
                                                   "write:keyspace:redis:app/"})["token"]
        scoped, admin = Redis(follower.resp, token), third.redis()
        script = "return redis.call('rpush', ARGV[1], redis.call('spop', 'app/set'))"
        admin.call("SET", "secret", 1)
        assert admin.call("ROLE")[0] == "master"
        scoped.call("SADD", "app/set", 1, 2, 3, 4)
        for words in (["EVAL", script, 0, "outside"],
                      ["EVAL_RO", "return redis.call('get', 'secret')", 0],
                      ["SORT", "app/set", "GET", "*"], ["SORT", "app/set", "STORE", "outside"],
                      ["COPY", "app/set", "app/set", "DB", 1], ["ZUNION", 2, "app/set", "secret"],
                      ["BLPOP", "app/list", "secret", 1], ["CONFIG", "SET", "maxmemory", 1]):
            assert refusal(scoped, *words).startswith("NOPERM"), words
        watcher = follower.redis()
        admin.call("HSET", "hash", "field", 1)
        watcher.call("WATCH", "hash")
        assert admin.call("DEL", "hash") == admin.call("HSET", "hash", "field", 2) == 1
        watcher.send(["MULTI"], ["DEL", "hash"], ["EXEC"])
        assert [watcher.read() for _ in range(3)] == ["OK", "QUEUED", None]
        sha = scoped.call("SCRIPT", "LOAD", script)
        block(admin, third.redis(), "BLPOP", "app/list", 0)
        assert scoped.call("EVALSHA", sha, 0, "app/list") == 1
        taken = [admin.read()[1]]
        leader.stop()
        cluster.leader()
        assert scoped.call("EVALSHA", sha, 0, "app/list") == 1
        taken += admin.call("LRANGE", "app/list", 0, -1) + admin.call("SMEMBERS", "app/set")
        assert len(set(taken)) == len(taken) == 3


globals()["check_" + sys.argv[2]](*sys.argv[3:])
