# SPDX-License-Identifier: Apache-2.0
"""Checks `sdb serve --resp` with python3-redis and redis-cli, and against a real Redis.

usage: resp_clients.py SDB CHECK [ARGUMENT]; it runs in an empty folder, and exits 1 on a failure.
"""
import contextlib
import json
import os
import random
import socket
import subprocess
import sys
import threading
import time

import redis

import sdb_server


@contextlib.contextmanager
def serve(*options):
    with sdb_server.serve(sys.argv[1], *options) as server:
        yield server, server.resp_port


def check_clients():
    with serve() as (server, port):
        token = server.token
        client = redis.Redis("127.0.0.1", port, password=token, client_name="test")
        blob = bytes(range(256)) * 8192
        assert client.set("blob", blob, ex=1000) and client.get("blob") == blob
        assert client.hset("user", mapping={"name": "Zoë", "visits": 1}) == 2
        assert client.pipeline().hincrby("user", "visits").incr("n").execute() == [2, 1]
        assert client.mset({f"key{i}": i for i in range(500)})
        assert len(list(client.scan_iter("key*"))) == 500
        assert dict(client.hscan_iter("user", count=1))[b"name"] == "Zoë".encode()
        assert client.info()["role"] == "master"

        def add_one(pipe):
            value = int(pipe.get("n"))
            pipe.multi()
            pipe.set("n", value + 1)

        def add_many():
            for _ in range(20):
                client.transaction(add_one, "n")

        threads = [threading.Thread(target=add_many) for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert client.get("n") == b"61"

        listener = client.pubsub()
        listener.subscribe("news")
        messages = listener.listen()
        assert next(messages)["type"] == "subscribe" and client.publish("news", "hi") == 1
        assert next(messages)["data"] == b"hi"
        listener.close()

        def cli(*arguments, **options):
            return subprocess.check_output(["redis-cli", "-p", str(port), *arguments], text=True,
                                           env=dict(os.environ, REDISCLI_AUTH=token), **options)

        assert cli("-3", "hget", "user", "visits") == "2\n"
        assert cli("--scan", "--pattern", "key49?").split() == [f"key49{i}" for i in range(10)]
        assert "errors: 0, replies: 1000" in cli("--pipe", input="INCR piped\r\n" * 1000)
        client.connection_pool.disconnect()


def check_kills(rounds):
    """Each client adds 1 to two counters at once. A kill loses no acknowledged addition."""
    acknowledged = [0] * 4

    def add(port, number, enough):
        client = redis.Redis("127.0.0.1", port)
        with contextlib.suppress(redis.ConnectionError):
            while True:
                pipe = client.pipeline().incr(f"n{number}").hincrby("totals", number)
                acknowledged[number] = pipe.execute()[0]
                enough.release()

    for _ in range(int(rounds) + 1):
        with serve("--no-auth") as (server, port):
            client = redis.Redis("127.0.0.1", port)
            for number, count in enumerate(acknowledged):
                stored = int(client.get(f"n{number}") or 0)
                assert count <= stored <= count + 1, (count, stored)
                assert stored == int(client.hget("totals", number) or 0)
                acknowledged[number] = stored
            enough = threading.Semaphore(0)
            threads = [threading.Thread(target=add, args=(port, i, enough)) for i in range(4)]
            for thread in threads:
                thread.start()
            for _ in range(random.randint(10, 80)):
                assert enough.acquire(timeout=60)
            server.process.kill()
            for thread in threads:
                thread.join()


class RawClient:
    """Keeps the type bytes of replies, which python3-redis hides."""

    def __init__(self, connection):
        self.connection = connection
        self.file = connection.makefile("rb")

    def send(self, commands):
        self.connection.sendall(b"".join(
            b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)
            for words in commands))

    def read(self):
        line = self.file.readline()[:-2]
        kind, rest = line[:1], line[1:]
        if kind in b"$=" and rest != b"-1":
            return kind, self.file.read(int(rest) + 2)[:-2]
        if kind in b"*~>%" and rest != b"-1":
            return kind, [self.read() for _ in range(int(rest) * (2 if kind == b"%" else 1))]
        return kind, rest


WORDS = {
    "k": ["a", "b", "c", "ab", ""],
    "f": ["x", "y", ""],
    "v": ["1", "-7", "text", "", "1.5", "9223372036854775807", "007", " 1", "1e3"],
    "n": ["0", "1", "-1", "3", "-3", "20", "x"],
    "s": ["0", "0", "1", "-1", "16"],
    "i": ["1", "-5", "9223372036854775807", "-9223372036854775808", "1.0"],
    "d": ["0.1", "-2.5", "1e2", "x", "inf"],
    "t": ["4000000000", "5000000000", "0", "x", "9223372036854775807"],
    "c": ["", "", "nx", "xx", "gt", "lt"],
    "o": ["", "", "nx", "xx", "get", "keepttl"],
    "p": ["*", "a*", "?", "[a-b]", "[^a]*", "*b", "\\a", "[c-a]b"],
    "S": ["a", "a", "a", "b"],
    "G": ["g", "g", "g", ""],
    "I": ["0", "1", "1-1", "1-2", "1-3", "1-4", "1-5", "2-0", "2-1", "2-2", "3"] * 3 + ["1-", "-"],
    "A": ["1-*"] * 20 + ["2-*"] * 4 + ["0-*", "0-0", "1-3", "2-2", "1-1-*", "-*"],
    "B": ["-", "+", "1", "2", "1-2", "(1-2", "(1", "2-1", "(0-0", "(-", "18446744073709551616"],
    "N": ["0", "1", "2", "3", "5", "9"] * 3 + ["-1", "x"],
    "M": ["0", "0", "0", "100000000", "x"],
    "O": ["", "", "force", "justid"],
}
TEMPLATES = """get $k|set $k $v $o $o|set $k $v $o exat $t|setnx $k $v|getset $k $v|getdel $k
|getex $k persist|getex $k exat $t|mget $k $k|mset $k $v $k $v|msetnx $k $v $k $v|append $k $v
|strlen $k|getrange $k $n $n|setrange $k $n $v|incr $k|decr $k|incrby $k $i|decrby $k $i
|incrbyfloat $k $d|del $k $k|exists $k $k|type $k|rename $k $k|renamenx $k $k|expireat $k $t $c
|expire $k -1|expiretime $k|pexpiretime $k|persist $k|keys $p|dbsize|hset $k $f $v $f $v
|hmset $k $f $v|hsetnx $k $f $v|hget $k $f|hmget $k $f $f|hdel $k $f $f|hlen $k|hexists $k $f
|hstrlen $k $f|hgetall $k|hkeys $k|hvals $k|hincrby $k $f $i|hincrbyfloat $k $f $d|echo $v|ping
|select $s|get|hset $k $f|nosuch $k|publish $k $v|xadd $k 1-* $f $v
|xlen $k|lcs $k $k|lcs $k $k len
|lcs $k $k idx minmatchlen $s withmatchlen""".replace("\n", "").split("|")
STREAM_TEMPLATES = ["xadd $S $A $f $v"] * 20 + """xgroup create $S $G $I mkstream
|xreadgroup group $G $f count $N streams $S >|xadd $S maxlen $N $A $f $v $f $v|xlen $S
|xadd $S nomkstream minid = $I $A $f $v|xrange $S $B $B|xrevrange $S $B $B count $N|xdel $S $I $I
|xread count $N streams $S $S $I $I|xreadgroup group $G $f streams $S $S > $I|xack $S $G $I $I
|xpending $S $G|xpending $S $G $B $B $N|xpending $S $G idle $M - + $N $f|xinfo stream $S
|xclaim $S $G $f $M $I $I $O $O|xautoclaim $S $G $f $M $B count $N $O|xinfo groups $S
|xinfo consumers $S $G""".replace("\n", "").split("|") * 4 + """xtrim $S maxlen $N
|xtrim $S minid $I|xtrim $S maxlen $N limit $N|xtrim $S limit $N|xadd $S $A $f $v $f
|xgroup create $S $G $|xgroup setid $S $G $I|xgroup destroy $S $G|xgroup createconsumer $S $G $f
|xgroup delconsumer $S $G $f|xreadgroup group $G $f noack block 1 streams $S >|xread streams $S >
|xread block 1 streams $S $|xread block $N streams $S $S $I|xread noack streams $S $I|keys $p
|xclaim $S $G $f 0 $I idle 200000000 retrycount $N lastid $I|del $S|type $S|rename $S $S|flushdb
|expireat $S $t|expiretime $S|get $S|hlen $S|dbsize|select $s""".replace("\n", "").split("|")
# Times, and the fields of XINFO that docs/server/redis.md lists as different.
UNCOMPARED = {b"idle", b"radix-tree-keys", b"radix-tree-nodes", b"entries-read", b"lag"}
UNORDERED = {b"keys", b"hkeys", b"hvals", b"smembers", b"sinter", b"sunion", b"sdiff"}


def random_command(generator, templates, choices):
    words = []
    for word in generator.choice(templates).split():
        chosen = generator.choice(choices[word[1]]) if word[:-1] == "$" else word
        if chosen or word not in ("$c", "$o", "$O"):
            words.append(chosen.encode())
    return words


def normalized(command, reply):
    """Sorts the replies whose order Redis leaves open."""
    kind, items = reply
    if kind == b"-" or not isinstance(items, list):
        return reply
    if command[0] == b"xpending" and len(command) > 3:
        return kind, [fields[:2] + fields[3:] for _, fields in items]
    if command[0] == b"xinfo":
        return kind, [(form, [pair for pair in zip(fields[::2], fields[1::2])
                              if pair[0][1] not in UNCOMPARED])
                      for form, fields in ([reply] if command[1] == b"stream" else items)]
    if command[0] == b"hgetall":
        return kind, sorted(zip(items[::2], items[1::2]))
    return (kind, sorted(items)) if command[0] in UNORDERED else reply


def run_block(client, commands, is_multi):
    client.send([[b"multi"]] + commands + [[b"exec"]] if is_multi else commands)
    replies = [client.read() for _ in range(len(commands) + 2 * is_multi)]
    if is_multi and replies[-1][0] == b"-":
        return replies
    results = replies[-1][1] if is_multi else replies
    return [normalized(*pair) for pair in zip(commands, results)]


@contextlib.contextmanager
def real_redis(*options):
    """Yields a function that connects to it."""
    peer = subprocess.Popen(["redis-server", "--port", "0", "--unixsocket", "redis.sock",
                             "--save", "", *options], stdout=subprocess.DEVNULL)

    def connect():
        connection = socket.socket(socket.AF_UNIX)
        while connection.connect_ex("redis.sock"):
            assert peer.poll() is None
            time.sleep(0.01)
        return connection

    try:
        yield connect
    finally:
        peer.terminate()
        peer.wait()


def seeded_generator():
    seed = int(os.environ.get("SEED", 1))
    print(f"SEED={seed}")
    return random.Random(seed)


def check_against_redis(blocks, templates=TEMPLATES):
    generator = seeded_generator()
    with real_redis() as connect, serve("--no-auth") as (_, port), connect() as to_peer, \
            socket.create_connection(("127.0.0.1", port)) as to_sdb:
        clients = [RawClient(to_sdb), RawClient(to_peer)]
        for block in range(int(blocks)):
            if block % 100 == 50:
                for client in clients:
                    run_block(client, [[b"hello", b"%d" % (3 - block // 100 % 2)]], False)
            commands = [random_command(generator, templates, WORDS)
                        for _ in range(generator.randint(1, 8))]
            is_multi = generator.random() < 0.2
            ours, theirs = (run_block(client, commands, is_multi) for client in clients)
            assert ours == theirs, (commands, [p for p in zip(ours, theirs) if p[0] != p[1]])
        to_sdb.shutdown(socket.SHUT_RDWR)


def check_streams(blocks):
    check_against_redis(blocks, STREAM_TEMPLATES)


def check_schemas(folder):
    """Prints TAP: each command has the arity and the write flag of its published schema."""
    with serve("--no-auth") as (_, port), socket.create_connection(("127.0.0.1", port)) as to_sdb:
        (_, commands), = run_block(RawClient(to_sdb), [[b"command"]], False)
        to_sdb.shutdown(socket.SHUT_RDWR)
    failed = 0
    for number, (_, facts) in enumerate(commands, 1):
        name, arity, flags = facts[0][1].decode(), int(facts[1][1]), facts[2][1]
        if not os.path.exists(f"{folder}/{name}.json"):
            print(f"ok {number} # SKIP {name} has no schema")
            continue
        schema, = json.load(open(f"{folder}/{name}.json")).values()
        holds = (arity, (b"+", b"write") in flags) == (
            schema["arity"], "WRITE" in schema.get("command_flags", []))
        failed += not holds
        print(f"{'ok' if holds else 'not ok'} {number} - {name}")
    print(f"1..{len(commands)}")
    assert commands and not failed


if __name__ == "__main__":
    globals()["check_" + sys.argv[2]](*sys.argv[3:])
