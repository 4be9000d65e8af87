# SPDX-License-Identifier: Apache-2.0
"""Checks field expiry, stream counters, DUMP, WAIT and the reply and tracking modes.

usage: resp_state.py SDB CHECK; it runs in an empty folder, and exits 1 on a failure.
"""
import subprocess
import sys

import redis

from cluster_harness import Cluster, wait_for
from resp_clients import serve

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


def check_unremoved_fields():
    """Without a leader, nothing removes expired fields."""
    with Cluster(sys.argv[1]) as cluster:
        leader, follower, third = cluster.roles()
        token = leader.call("POST", "/v1/tokens", {"name": "app", "scope":
                                                   "write:keyspace:redis:app/"})["token"]
        call = Client(follower.resp.split(":")[1], password=token)
        assert "scope" in call("HEXPIRE other 1 FIELDS 1 a")
        for command in ("MULTI", "HSET app/h a 1 b 2 c 3", "HSET app/all a 1", "RPUSH app/l h",
                        "HPEXPIRE app/h 900 FIELDS 2 a c", "HPEXPIRE app/all 900 FIELDS 1 a",
                        "EXEC", "HLEN app/h", "READONLY"):
            assert not isinstance(call(command), str)
        leader.stop()
        third.stop()
        wait_for(lambda: not call("EXISTS app/all"), "the fields to expire")
        assert call("HLEN app/h") == 1 and call("HMGET app/h a b") == [None, b"2"]
        assert call("HGETALL app/h") == call("HSCAN app/h 0")[1] == [b"b", b"2"]
        assert call("HRANDFIELD app/h -9") == call("HRANDFIELD app/h 3") * 9 == [b"b"] * 9
        assert call("HTTL app/h FIELDS 2 a b") == [-2, -1]
        assert call("SORT_RO app/l BY nosort GET app/*->a") == [None]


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


globals()["check_" + sys.argv[2]]()
