# SPDX-License-Identifier: Apache-2.0
"""Checks field expiry, stream counters, DUMP, WAIT and the reply and tracking modes.

usage: resp_state.py SDB CHECK; it runs in an empty folder, and exits 1 on a failure.
"""
import os
import subprocess
import sys

import redis

from cluster_harness import Cluster, free_address, wait_for
from resp_clients import real_redis, serve

LATER = 4102444800000


class Client:
    """Returns replies as they were sent, and errors as text."""

    def __init__(self, port, **options):
        self.link = redis.Connection("127.0.0.1", int(port), socket_timeout=120, **options)

    def send(self, text, *words):
        self.link.send_command(*text.split(), *words)

    def read(self):
        try:
            return self.link.read_response()
        except redis.ResponseError as error:
            return str(error)

    def __call__(self, text, *words):
        self.send(text, *words)
        return self.read()


def output(*arguments):
    return subprocess.check_output([sys.argv[1], *arguments], text=True).strip()


def facts(reply):
    return {name.decode(): value for name, value in zip(reply[::2], reply[1::2])}


def check_field_expiry():
    with serve("--no-auth") as (_, port):
        call, listener = Client(port), Client(port)
        call("HSET h a 1 b 2 c 3 d 4 e 5")
        assert call(f"HPEXPIREAT h {LATER} FIELDS 5 a b c d none") == [1, 1, 1, 1, -2]
        for condition, expected in ("GT", [0, 0]), ("XX", [1, 0]), ("LT", [0, 1]), ("NX", [0, 0]):
            assert call(f"HPEXPIREAT h {LATER} {condition} FIELDS 2 a e") == expected
        assert call("HINCRBY h a 1") == 2 and call("HSET h b 3") == 0
        assert call("HPERSIST h FIELDS 2 b c") == [-1, 1] and call("HEXPIRE h 0 FIELDS 1 d") == [2]
        assert "number of arguments" in call("HEXPIRE h 1 FIELDS 2 a")
        assert "invalid expire time" in call(f"HEXPIRE h {2**62} FIELDS 1 a")
        assert call("COPY h copy") == call("PEXPIREAT copy", LATER + 1) == 1
        call("RENAME copy kept")
        assert call("HPEXPIRETIME kept FIELDS 4 a b c d") == [LATER, -1, -1, -2]
        output("backup", "test.sdb", "backup.sdb")
        call("CONFIG SET notify-keyspace-events Ehg")
        listener("SUBSCRIBE __keyevent@0__:hexpired")
        names = [f"f{i}" for i in range(1200)]
        call("HSET h", *(word for name in names for word in (name, 0)))
        call("HPEXPIRE h 1 FIELDS 1200", *names)
        assert listener.read()[2] == b"h" and call("HKEYS h") == [b"a", b"b", b"c", b"e"]
        call("HPEXPIRE h 1 FIELDS 4 a b c e")
        wait_for(lambda: not call("EXISTS h"), "the last field to expire")
        call("DEL kept")
        wait_for(lambda: output("test.sdb", "count sdb/resp1/redis") == "1", "the removal")
    output("check", "backup.sdb")
    assert output("backup.sdb", "SELECT length FROM redis_keys()").split() == ["4", "4"]


def scoped_client(leader, node):
    grant = leader.call("POST", "/v1/tokens", {"name": "app", "scope": "write:keyspace:redis:app/"})
    return Client(node.resp.split(":")[1], password=grant["token"])


def check_unremoved_fields():
    """Without a leader, nothing removes expired fields."""
    with Cluster(sys.argv[1]) as cluster:
        leader, follower, third = cluster.roles()
        call = scoped_client(leader, follower)
        assert "scope" in call("HEXPIRE other 1 FIELDS 1 a")
        for command in ("MULTI", "HSET app/h a 1 b 2 c 3", "HSET app/all a 1", "RPUSH app/l h",
                        "HPEXPIRE app/h 900 FIELDS 2 a c", "HPEXPIRE app/all 900 FIELDS 1 a",
                        "EXEC", "HLEN app/h", "READONLY"):
            assert not isinstance(call(command), str)
        call("WATCH app/h")
        was_whole = call("HLEN app/h") == 3
        leader.stop()
        third.stop()
        wait_for(lambda: not call("EXISTS app/all"), "the fields to expire")
        assert call("MULTI") == b"OK" and (call("EXEC") is None or not was_whole)
        assert call("HLEN app/h") == 1 and call("HMGET app/h a b") == [None, b"2"]
        assert call("HGETALL app/h") == call("HSCAN app/h 0")[1] == [b"b", b"2"]
        assert call("HRANDFIELD app/h -9") == call("HRANDFIELD app/h 3") * 9 == [b"b"] * 9
        assert call("HTTL app/h FIELDS 2 a b") == [-2, -1]
        assert call("SORT_RO app/l BY nosort GET app/*->a") == [None]
        query = "SELECT length, member, expires_ms IS NULL FROM redis_keys(), redis_members(key)"
        follower.stop()
        assert output(f"{follower.name}.sdb", query + " WHERE type = 'hash'") == "1|b|1"


def check_stream_counters():
    with serve("--no-auth") as (_, port):
        call = Client(port)
        for number in 5, 6, 7:
            call(f"XADD s {number} f v")
        assert "stream length" in call("XSETID s 7 ENTRIESADDED 2")
        assert call("XSETID s 7 ENTRIESADDED 70 MAXDELETEDID 4") == b"OK"
        call("XGROUP CREATE s g 5 ENTRIESREAD 60")
        call("XADD s 8 f v")
        call("XREADGROUP GROUP g ann COUNT 2 STREAMS s >")
        call("COPY s t")
        stream = facts(call("XINFO STREAM t FULL COUNT 1"))
        group = facts(stream["groups"][0])
        assert (stream["entries-added"], stream["max-deleted-entry-id"]) == (71, b"4-0")
        assert stream["entries"] == [[b"5-0", [b"f", b"v"]]]
        assert (group["entries-read"], group["lag"], group["pel-count"]) == (62, 1, 2)
        (entry, owner, time, deliveries), = group["pending"]
        assert (entry, owner, deliveries) == (b"6-0", b"ann", 1)
        assert facts(group["consumers"][0])["pending"] == [[entry, time, 1]]
        call("XREADGROUP GROUP g ann STREAMS t >")
        assert facts(call("XINFO GROUPS t")[0])["entries-read"] == 71
    output("check", "test.sdb")


def fill(call):
    """Returns the command that reads each key. Redis packs the small ones."""
    numbers = [0, 127, -1, 4095, -4097, 2**15, -2**23, 2**31 - 1, -2**63]
    reads = {"text": "GET {}", "number": "GET {}", "stream": "XINFO STREAM {} FULL COUNT 0"}
    call("MSET text", "abc" * 9000, "number", -300)
    for name, items in (("numbers", numbers), ("small", ["", "a", "x" * 64, 7]),
                        ("large", [*range(600), "y" * 200, "z" * 20000])):
        pairs = [word for i, item in enumerate(items) for word in (i / 2, item)]
        for write, words, read in (("RPUSH", items, "LRANGE {} 0 -1"),
                                   ("SADD", items, "SORT {} ALPHA"), ("HSET", pairs, "HGETALL {}"),
                                   ("ZADD", pairs, "ZRANGE {} 0 -1 WITHSCORES")):
            call(write, write + name, *words)
            reads[write + name] = read
    for i in range(1, 130):
        call(f"XADD stream {i * 1000}-{i % 3} f{i % 2}", "v" * (20000 if i == 9 else i))
    call("XGROUP CREATE stream g 0")
    for consumer in "ann", "bob":
        call(f"XREADGROUP GROUP g {consumer} COUNT 2 STREAMS stream >")
    call("XDEL stream 2000-2")
    return reads


def contents(call, command):
    reply = call(command)
    if command.startswith(("HGETALL", "XINFO")):
        return {name: value for name, value in facts(reply).items() if "radix" not in name}
    return sorted(reply) if command.startswith("SORT") else reply


def check_dump():
    peer_port = free_address().split(":")[1]
    with serve("--no-auth") as (_, port), real_redis(
            "--port", peer_port, "--bind", "127.0.0.1", "--sanitize-dump-payload", "yes") as wait:
        wait().close()
        ours, theirs = Client(port), Client(peer_port)
        for key, read in fill(theirs).items():
            assert ours("RESTORE", key, LATER, theirs("DUMP", key), "ABSTTL") == b"OK", key
            assert theirs("RESTORE back 0", ours("DUMP", key), "REPLACE") == b"OK", key
            assert ours("PEXPIRETIME", key) == LATER
            assert (contents(theirs, read.format(key)) == contents(ours, read.format(key))
                    == contents(theirs, read.format("back"))), key
        assert theirs("XREVRANGE stream + -") == ours("XREVRANGE stream + -")
        ours("HSET h a 1 b 2")
        ours(f"HPEXPIREAT h {LATER} FIELDS 1 b")
        ours("RESTORE copy 0", ours("DUMP h"))
        assert ours("HPEXPIRETIME copy FIELDS 2 a b") == [-1, LATER] and ours("DUMP none") is None
        assert ours("DUMP h") == sealed(
            b"\x18" + LATER.to_bytes(8, "little") + b"\2\0\1a\0011\1\1b\0012", 12)
    output("check", "test.sdb")


def check_name_ranges():
    bounds = ["-", "+", *(kind + name for kind in "[(" for name in "abcdefg")]
    peer_port = free_address().split(":")[1]
    with serve("--no-auth") as (_, port), real_redis(
            "--port", peer_port, "--bind", "127.0.0.1") as wait:
        wait().close()
        ours, theirs = Client(port), Client(peer_port)
        for command in ("ZADD z 1 b 1 c 2 d 3 f",
                        *(f"ZRANGEBYLEX z {low} {high}" for low in bounds for high in bounds),
                        "ZREVRANGEBYLEX z [f (b LIMIT 1 2", "ZREMRANGEBYLEX z [f +",
                        "ZRANGE z 0 -1"):
            assert ours(command) == theirs(command), command


def sealed(body, version=9):
    body, crc = body + bytes([version, 0]), 0
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (crc & 1) * 0x95ac9329ac4bc9b5
    return body + crc.to_bytes(8, "little")


def valkey_hash(**expiries: int) -> bytes:
    """The body of a hash in Valkey's form, in which each field has the value "v"."""
    return bytes([22, len(expiries)]) + b"".join(
        bytes([len(name)]) + name.encode() + b"\1v" + time.to_bytes(8, "little", signed=True)
        for name, time in expiries.items())


def check_valkey_hashes(call: Client) -> None:
    # What Valkey 9.1.0 dumps for {a: 1, b: xyz}, where the field a expires at LATER.
    recorded = bytes.fromhex("1602 0161 c001 00d8c32cbb030000 0162 0378797a ffffffffffffffff"
                             "5000 2b443a9131fb9f42")
    assert call("RESTORE h 0", recorded) == b"OK"
    assert call("HGETALL h") == [b"a", b"1", b"b", b"xyz"]
    assert call("HPEXPIRETIME h FIELDS 2 a b") == [LATER, -1]
    whole = valkey_hash(a=LATER, b=-1, past=1, zero=0)
    assert call("RESTORE h 0", sealed(whole, 80), "REPLACE") == b"OK"
    for body in *(whole[:size] for size in range(1, len(whole))), valkey_hash(a=-2):
        assert call("RESTORE h 0", sealed(body, 80), "REPLACE") == "Bad data format"
    assert "latest" in call("RESTORE h 0", sealed(valkey_hash(a=1 << 62), 80), "REPLACE")
    assert "type 22 of RDB version 12" in call("RESTORE h 0", sealed(whole, 12), "REPLACE")
    assert "type 24 of RDB version 80" in call("RESTORE h 0", sealed(b"\x18", 80), "REPLACE")
    assert call("DUMP h") == sealed(valkey_hash(a=LATER, b=-1), 80)
    assert call("HPERSIST h FIELDS 1 a") == [1] and call("DUMP h") == sealed(b"\4\2\1a\1v\1b\1v")


def check_damaged_payloads():
    with serve("--no-auth", "--set", "resp.dump_format=valkey") as (_, port):
        call = Client(port)
        check_valkey_hashes(call)
        ziplist = bytes.fromhex("0e0114 14000000 0f000000 0300 000161 03f8 02c0d4fe ff")
        assert call("RESTORE k 0", sealed(ziplist)) == b"OK"
        assert call("RESTORE k 0", sealed(ziplist)).startswith("BUSYKEY")
        assert "checksum" in call("RESTORE k 0", sealed(ziplist)[1:], "REPLACE")
        assert "type 7" in call("RESTORE k 0", sealed(b"\7"), "REPLACE")
        repeated_member, huge_string = b"\2\2\1a\1a", b"\0\xc3\1\x80\xff\xff\xff\xffa"
        for body in repeated_member, huge_string, ziplist[:-1], ziplist + b"x", b"\1\0":
            assert call("RESTORE k 0", sealed(body), "REPLACE") == "Bad data format"
        assert call("LRANGE k 0 -1") == [b"a", b"7", b"-300"]


def check_released_entry():
    """A stream of Redis 8.8, whose group has one entry that XNACK has released."""
    entry = "0000000000000001 0000000000000000"
    stream = bytes.fromhex(
        f"1b 01 10{entry} 1d 1d0000000a00 0101 0001 0101 816102 0001 0201 0001 0001 816202 0401 ff"
        f"01 0100 0100 0000 01 01 0167 0100 01 01{entry} 0000000000000000 01 00 01{entry} 40644064")
    with serve("--no-auth") as (_, port):
        call = Client(port)
        assert "idempotency" in call("RESTORE s 0", sealed(stream + b"\1\1p\1\1i\1\0\1\0"))
        whole = stream + bytes(3)
        for size in range(1, len(whole)):
            assert call("RESTORE s 0", sealed(whole[:size])) == "Bad data format"
        assert call("RESTORE s 0", sealed(whole)) == b"OK"
        assert call("XPENDING s g")[0] == 1
        assert call("XAUTOCLAIM s g ann 60000 0")[1] == [[b"1-0", [b"a", b"b"]]]
    output("check", "test.sdb")


def check_cluster():
    with Cluster(sys.argv[1]) as cluster:
        leader, follower, third = cluster.roles()
        call = scoped_client(leader, follower)
        leader.redis().call("XADD", "app/stream", "*", "f", "v")
        assert "scope" in call("DUMP app/stream")
        call("SADD app/set a")
        assert call("RESTORE app/copy 0", call("DUMP app/set")) == b"OK" and call("WAIT 2 0") == 2
        third.stop()
        wait_for(lambda: isinstance(call("INCR app/n"), int) and call("WAIT 1 0") == 1, "a write")
        assert call("WAIT 2 20") != 2


def check_replica_wait():
    with serve() as (primary, port):
        call = Client(port, password=primary.token)
        assert call("WAIT 0 0") == call("WAIT 1 1") == 0
        with subprocess.Popen([sys.argv[1], "serve", "copy.sdb", "--listen", "127.0.0.1:0",
                               "--replica-of", f"http://{primary.address}"],
                              env=dict(os.environ, SDB_TOKEN=primary.token)) as replica:
            try:
                for number in 1, 2:
                    assert call("INCR n") == number and call("WAIT 1 0") == 1
            finally:
                replica.kill()
        assert call("INCR n") == 3 and call("WAIT 1 20") == 0
        call.send("WAIT 1 0")  # the server must stop in spite of it


def check_reply_modes():
    with serve("--no-auth") as (_, port):
        call, other = Client(port), Client(port)
        call.link.send_packed_command([
            b"CLIENT REPLY SKIP\nINCR n\nINCR n\nCLIENT REPLY SKIP\nGET n\nGET n\n"
            b"CLIENT REPLY OFF\nINCR n\nNOSUCH\nBLPOP l 0.001\nCLIENT REPLY SKIP\nPING\nPING\n"
            b"CLIENT REPLY ON\nGET n\n"])
        assert [call.read() for _ in range(4)] == [2, b"2", b"OK", b"3"]
        number = call("CLIENT ID")
        call.send("BLPOP l 0")
        wait_for(lambda: other(f"CLIENT UNBLOCK {number} ERROR"), "the client to block")
        assert call.read().startswith("UNBLOCKED")


def check_broadcast():
    """An invalidation may be repeated, so each step waits for the expected one."""
    with serve("--no-auth") as (_, port):
        call, listener, other = Client(port), Client(port), Client(port)
        call("SET first 1")
        receiver = listener("CLIENT ID")
        call("CLIENT TRACKING ON BCAST NOLOOP PREFIX a PREFIX b REDIRECT", receiver)
        listener("SUBSCRIBE __redis__:invalidate")
        assert facts(call("CLIENT TRACKINGINFO"))["flags"] == [b"on", b"bcast", b"noloop"]
        other("MSET a1 1 a2 1 c 1 b1 1")
        assert [listener.read()[2] for _ in range(2)] == [[b"a1", b"a2"], [b"b1"]]

        def hides_own_write():
            call("SET a-own 1")
            marker, keys = b"b%d" % other("INCR n"), []
            other("SET", marker, 1)
            while marker not in keys:
                keys += listener.read()[2]
            return b"a-own" not in keys

        wait_for(hides_own_write, "NOLOOP to take effect")
        call("SET brief 1 PX 1")
        wait_for(lambda: b"brief" in listener.read()[2], "the expiry")
        call("CLIENT TRACKING OFF")
        call("CLIENT TRACKING ON NOLOOP REDIRECT", receiver)
        for command in "MULTI", "SET own 1", "GET own", "EXEC":
            call(command)
        other("SET own 2")
        wait_for(lambda: b"own" in listener.read()[2], "a key that a write has read")


def check_follower_tracking():
    """No whole key has an expiry here."""
    with Cluster(sys.argv[1]) as cluster:
        leader, follower, _ = cluster.roles()
        writer, reader, listener = leader.redis(), follower.redis(), follower.redis()
        reader.call("CLIENT", "TRACKING", "ON", "BCAST", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        for database in 1, 0:
            writer.call("SELECT", database)
            writer.call("XADD", f"s{database}", "*", "f", "v")
            assert listener.read()[2] == [f"s{database}"]
        writer.call("HSET", "h", "a", 1, "b", 2)
        writer.call("HPEXPIRE", "h", 200, "FIELDS", 1, "a")
        other = follower.redis()
        wait_for(lambda: listener.read()[2] == ["h"] and other.call("HLEN", "h") == 1, "the expiry")


globals()["check_" + sys.argv[2]]()
