# SPDX-License-Identifier: Apache-2.0
"""resp_import.py SDB CHECK: `sdb import` from a Redis server."""
import contextlib
import itertools
import os
import socket
import subprocess
import sys
import threading
from typing import Callable, Iterator

from cluster_harness import Redis, free_address, wait_for
from resp_clients import RawClient, real_redis, serve

USERS = {"reader": "", "unwatched": "+multi +exec", "watcher": "+@transaction"}


def run(client: Redis, *commands: str) -> list:
    client.send(*(text.split() for text in commands))
    return [client.read() for _ in commands]


@contextlib.contextmanager
def source_server() -> Iterator[tuple]:
    address = free_address()
    with real_redis("--port", address.split(":")[1], "--bind", "127.0.0.1") as wait:
        wait().close()
        source = Redis(address, None)
        for user, more in USERS.items():
            run(source, f"ACL SETUSER {user} on >p %R~* +@read +select +info {more}")
        yield source, address


def import_from(*arguments: str) -> str:
    """Returns the exit status and all output."""
    result = subprocess.run([sys.argv[1], "import", "test.sdb", *arguments], text=True,
                            capture_output=True)
    return f"{result.returncode} {result.stdout}{result.stderr}"


@contextlib.contextmanager
def imported(*arguments: str) -> Iterator[Redis]:
    output = import_from(*arguments)
    assert output.startswith("0 imported"), output
    subprocess.run([sys.argv[1], "check", "test.sdb"], check=True, stdout=subprocess.DEVNULL)
    with serve("--no-auth") as (_, port):
        copy = Redis(f"127.0.0.1:{port}", None, 120)
        yield copy
        copy.call("FLUSHALL")


def relay(address: str, rewrite: Callable) -> str:
    """Passes each command of one connection through `rewrite`. Returns its own address."""
    listener = socket.create_server(("127.0.0.1", 0))
    server = RawClient(Redis(address, None, None).socket)

    def pass_replies(client: socket.socket) -> None:
        while data := server.connection.recv(65536):
            client.sendall(data)

    def pass_commands() -> None:
        client = RawClient(listener.accept()[0])
        threading.Thread(target=pass_replies, args=(client.connection,), daemon=True).start()
        while client.file.peek(1):
            server.send([rewrite([word for _, word in client.read()[1]])])

    threading.Thread(target=pass_commands, daemon=True).start()
    return f"127.0.0.1:{listener.getsockname()[1]}"


def facts(reply: list, *names: str) -> list:
    return [reply[reply.index(name) + 1] for name in names]


def stream_state(client: Redis) -> list:
    stream, groups, consumers, pending, *rest = run(
        client, "XINFO STREAM jobs", "XINFO GROUPS jobs", "XINFO CONSUMERS jobs g",
        "XPENDING jobs g - + 2000", "XRANGE jobs - +", "PEXPIRETIME jobs", "PEXPIRETIME text",
        "GET text")
    return [facts(stream, "length", "entries-added", "max-deleted-entry-id", "last-generated-id"),
            facts(groups[0], "pending", "entries-read", "last-delivered-id"),
            [facts(consumer, "name", "pending") for consumer in consumers],
            [(entry, owner, idle >= 10**9, count) for entry, owner, idle, count in pending], *rest]


def check_streams() -> None:
    def without_exclusive_ranges(words: list) -> list:
        return [word.replace(b"(", b"?") for word in words]

    with source_server() as (source, address):
        run(source, *(f"XADD jobs {i}-{2**64 - 1} n {i}" for i in range(1, 1021)),
            "XGROUP CREATE jobs g 0", "XGROUP CREATE jobs late $", "XGROUP CREATECONSUMER jobs g c",
            "XREADGROUP GROUP g a COUNT 1010 STREAMS jobs >",
            f"XCLAIM jobs g b 0 1-{2**64 - 1} IDLE {2 * 10**9} RETRYCOUNT 7",
            "XTRIM jobs MINID 3", f"XDEL jobs 4-{2**64 - 1}", "EXPIRE jobs 9999",
            "SET text a EX 9999")
        for user in USERS:
            with imported(f"redis://{user}:p@{relay(address, without_exclusive_ranges)}") as copy:
                for ours, theirs in zip(stream_state(copy), stream_state(source)):
                    assert ours == theirs, (user, ours, theirs)
                history, claimed = run(copy, "XREADGROUP GROUP g b STREAMS jobs 0",
                                       "XAUTOCLAIM jobs g c 0 0")
                assert history == [["jobs", [[f"1-{2**64 - 1}", None]]]]
                assert claimed[2] == [f"{i}-{2**64 - 1}" for i in (1, 2, 4)]


def check_fields() -> None:
    """Redis 7.0 has no field expiry, so a script answers with each field's value as its time."""
    script = (b"local t = {} for i, field in ipairs(ARGV) do "
              b"t[i] = tonumber(redis.call('hget', KEYS[1], field)) end return t")

    def with_field_expiry(words: list) -> list:
        if words[0] != b"HPEXPIRETIME":
            return words
        return [b"EVAL_RO", script, b"1", *words[1:2], *words[4:]]

    with serve("--no-auth") as (_, port):
        client = Redis(f"127.0.0.1:{port}", None)
        run(client, "HSET h a 1 b 2", "HPEXPIRE h 100 FIELDS 1 a")
        wait_for(lambda: client.call("HKEYS", "h") == ["b"], "the only expiry of a database")
        client.call("DEL", "h")
    times = [4 * 10**12 + i if i % 2 else -1 for i in range(1500)]
    with source_server() as (source, address):
        source.call("HSET", "large", *itertools.chain(*enumerate(times)))
        run(source, f"HSET small 0 -1 1 {times[1]} 2 1000", "HSET stale 0 -1 1 -2", "HSET past 0 1")
        for user in "reader", "watcher":
            run(source, f"ACL SETUSER {user} +eval_ro")
            with imported(f"redis://{user}:p@{relay(address, with_field_expiry)}") as copy:
                assert copy.call("HPEXPIRETIME", "large", "FIELDS", 1500, *range(1500)) == times
                assert run(copy, "HPEXPIRETIME small FIELDS 3 0 1 2", "HKEYS stale",
                           "EXISTS past") == [[-1, times[1], -2], ["0"], 0]


def check_skipping() -> None:
    with source_server() as (source, address):
        run(source, "SET other 1", "SELECT 2", "MSET kept 1 cache:1 1 cache:2 1",
            "SADD big[1] " + "x" * 70000, "SAVE")
        source.call("FUNCTION", "LOAD", "#!lua name=a\nredis.register_function('f', function()end)")
        url = f"valkey://{address}"
        for arguments, message in (([url], "'big[1]' (--skip-key"), (["dump.rdb"], "RDB files"),
                                   ([url + "/1?db=2"], "two databases"),
                                   ([url + "?ssl=true"], "only db="),
                                   ([os.devnull, "--skip-key", "a"], "needs a redis://")):
            output = import_from(*arguments)
            assert output[0] in "12" and message in output, output
        output = import_from(url + "?db=2", "--skip-key", r"big\[1]", "--skip-key", "cache:*")
        assert output == ("0 imported 1 key; skipped 3\n"
                          "sdb: warning: the server's function libraries are not copied\n"), output


def check_changes() -> None:
    def rotating(times: int) -> str:
        left = iter(range(times, 0, -1))

        def rotate(words: list) -> list:
            if words[:3] == [b"LRANGE", b"list", b"1000"] and next(left, 0):
                run(source, "RPOPLPUSH list list")
            return words

        return f"redis://{user}:p@{relay(address, rotate)}"

    with source_server() as (source, address):
        source.call("RPUSH", "list", *range(1100))
        for user in "reader", "watcher":
            assert "keeps changing" in import_from(rotating(100))
            with imported(rotating(1)) as copy:
                assert run(copy, "LRANGE list 0 -1") == run(source, "LRANGE list 0 -1")


globals()["check_" + sys.argv[2]]()
