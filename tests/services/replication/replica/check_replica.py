# SPDX-License-Identifier: Apache-2.0
"""check_replica.py SDB CHECK: runs primaries and read replicas as processes on loopback ports."""
import contextlib
import glob
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.error
from pathlib import Path

from sdb_server import Server, preload

SDB = sys.argv[1]
FULL = os.environ.get("SDB_TEST_FULL") == "1"
PATIENT_SYNC = ("--replication", "sync", "--set", "replication.timeout=60s")
running = []


def start(name, *options, address="127.0.0.1:0", token=None):
    """Returns a Server. With a token, or with an empty one on a new file, it requires tokens."""
    command = [SDB, "serve", name, "--json", "--listen", address, "--resp", "127.0.0.1:0",
               *(["--no-auth"] if token is None else []), *options]
    with open("server.log", "a") as log:
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True)
    running.append(process)
    line = process.stdout.readline()
    assert line, f"{command} did not start"
    server = Server(process, json.loads(line))
    server.url, server.token = f"http://{server.address}", token
    return server


def start_replica(name, primary, *options, **keywords):
    return start(name, "--replica-of", primary.url, "--set", f"replica.name={name}", *options,
                 **keywords)


def stop(server, how=signal.SIGTERM):
    server.process.send_signal(how)
    assert server.process.wait() == (0 if how == signal.SIGTERM else -how)


def sdb(*words, fails_with=None):
    result = subprocess.run([SDB, *words], capture_output=True, text=True, check=False, timeout=60)
    if fails_with:
        assert result.returncode and fails_with in result.stderr, result
    else:
        assert result.returncode == 0, result
    return result.stdout


def status(server):
    return server.request("GET", "/v1/replica")


def until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "waited in vain"
        time.sleep(0.02)


def check_privacy():
    os.umask(0o022)
    primary = start("a.sdb")
    primary.sql("CREATE TABLE t AS SELECT 1")
    caught_up(start_replica("b.sdb", primary), primary)
    modes = {path: os.stat(path).st_mode & 0o777 for path in ("a.sdb", "b.sdb", "b.sdb-wal")}
    assert modes == {"a.sdb": 0o644, "b.sdb": 0o600, "b.sdb-wal": 0o700}, modes


def caught_up(replica, primary):
    def is_level():
        own, goal = status(replica), status(primary)
        return own["state"] == "streaming" and all(own[k] == goal[k] for k in ("term", "sequence"))

    until(is_level)


def refusal(server, text):
    try:
        server.sql(text)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)
    raise AssertionError(f"{text} was accepted")


def rows(server):
    return server.sql("SELECT count(*), total(a) FROM t")


def insert(server, count=1, size=0):
    server.sql(f"INSERT INTO t SELECT value, randomblob({size}) FROM generate_series(1, {count})")


def new_primary(*options):
    sdb("a.sdb", "CREATE TABLE t(a, b); INSERT INTO t VALUES (1, 1)")
    return start("a.sdb", *options)


def check_follow():
    """A snapshot first, then commits; restarts of either side; a replica that is too far behind."""
    backlog = ("--set", "replication.backlog=1MiB")
    primary = new_primary(*backlog)
    assert status(primary)["role"] == "standalone"
    replica = start_replica("b.sdb", primary)
    insert(primary, 300, 2000)
    sdb("a.sdb", "INSERT INTO t VALUES (7, 'from another process')")
    caught_up(replica, primary)
    assert rows(replica) == rows(primary) and status(replica)["snapshots"] == 1
    code, reply = refusal(replica, "DELETE FROM t")
    assert code == 403 and primary.url in reply["error"], reply
    sdb("b.sdb", "DELETE FROM t", fails_with="read replica")
    until(lambda: status(primary)["replicas"][0]["lag_commits"] == 0)
    assert "b.sdb" in sdb("replica", "status", primary.url)
    assert sdb("replica", "status", primary.url).count("format") == 2
    assert json.loads(sdb("replica", "status", replica.url, "--json"))["lag_commits"] == 0

    stop(replica, signal.SIGKILL)
    sdb("b.sdb", "DELETE FROM t", fails_with="sdb replica detach")
    insert(primary)
    assert status(primary)["replicas"][0]["lag_commits"] == 1
    replica = start_replica("b.sdb", primary)
    caught_up(replica, primary)
    stop(primary, signal.SIGKILL)
    until(lambda: status(replica)["state"] == "connecting" and status(replica)["lag_ms"] > 0)
    primary = start("a.sdb", *backlog, address=primary.address)
    insert(primary)
    caught_up(replica, primary)
    assert rows(replica) == rows(primary) and status(replica)["snapshots"] == 0

    insert(primary, 1200, 2000)
    caught_up(replica, primary)
    stop(primary)
    sdb("a.sdb", "DELETE FROM t WHERE a > 5")
    primary = start("a.sdb", address=primary.address)
    caught_up(replica, primary)
    assert rows(replica) == rows(primary)
    assert (status(replica)["snapshots"], status(replica)["divergences"]) == (2, 0)
    stop(replica)
    sdb("replica", "detach", "b.sdb")
    sdb("b.sdb", "DELETE FROM t")
    sdb("serve", "b.sdb", "--listen", "127.0.0.1:0", "--replica-of", primary.url,
        fails_with="data of its own")
    replica = start_replica("b.sdb", primary, "--force")
    caught_up(replica, primary)
    assert rows(replica) == rows(primary)


def check_modes():
    """What a write waits for, and what it is told when a replica is away."""
    timeout = ("--set", "replication.timeout=300ms")
    primary = new_primary(*PATIENT_SYNC)
    replicas = [start_replica(name, primary) for name in ("b.sdb", "c.sdb")]
    for replica in replicas:
        caught_up(replica, primary)
    for _ in range(10):
        insert(primary)
        assert [rows(replica) for replica in replicas] == [rows(primary)] * 2
    stop(primary)
    stop(replicas[1])
    quick = (*timeout, "--set", "replication.fence_wait=0ms")
    primary = start("a.sdb", "--replication", "sync", *quick, address=primary.address)
    code, reply = refusal(primary, "INSERT INTO t VALUES (1, 1)")
    assert code >= 500 and reply["outcome"] == "unknown", reply
    sdb("replica", "remove", primary.url, "c.sdb")
    assert [replica["name"] for replica in status(primary)["replicas"]] == ["b.sdb"]

    stop(primary)
    primary = start("a.sdb", "--replication", "semi-sync", *quick, address=primary.address)
    replicas[0].process.send_signal(signal.SIGSTOP)
    insert(primary)
    assert status(primary)["degraded"]
    replicas[0].process.send_signal(signal.SIGCONT)
    until(lambda: not status(primary)["degraded"])

    stop(primary)
    replicas[0].process.send_signal(signal.SIGSTOP)
    primary = start("a.sdb", "--replication", "semi-sync", "--set", "replication.timeout=1m",
                    "--set", "replication.fence_wait=0ms", address=primary.address)
    replies = []
    writer = threading.Thread(
        target=lambda: replies.append(refusal(primary, "INSERT INTO t VALUES ('last', 1)")))
    writer.start()
    until(lambda: primary.sql("SELECT 1 FROM t WHERE a = 'last'"))
    stop(primary)
    writer.join()
    replicas[0].process.send_signal(signal.SIGCONT)
    assert replies[0][1]["outcome"] == "unknown", replies


def check_switchover():
    """With tokens: no commit is lost, both keep their roles, and the old primary can follow."""
    primary = start("a.sdb", token="")
    with open("a.sdb.token") as file:
        primary.token = token = file.read().strip()
    access = ("--token-file", "a.sdb.token")
    primary.sql("CREATE TABLE t(a, b)")
    if FULL:  # on a loaded machine the replica may start before it is refused
        sdb("serve", "b.sdb", "--listen", "127.0.0.1:0", "--replica-of", primary.url,
            fails_with="admin token")
    replica = start_replica("b.sdb", primary, *access, token=token)
    caught_up(replica, primary)
    written = []

    def write():
        with contextlib.suppress(urllib.error.HTTPError):
            while True:
                insert(primary)
                written.append(1)

    writer = threading.Thread(target=write)
    writer.start()
    until(lambda: len(written) > 5)
    assert "primary" in sdb("replica", "promote", replica.url, *access)
    writer.join()
    assert rows(replica) == rows(primary) and rows(replica)[0][0] >= len(written)
    insert(replica)
    stop(primary)
    stop(replica)
    replica = start_replica("b.sdb", primary, *access, "--force", token=token)
    insert(replica)
    stop(replica)
    replica = start_replica("b.sdb", primary, *access, token=token)
    insert(replica)
    primary = start("a.sdb", token=token)
    assert status(primary)["role"] == "fenced" and refusal(primary, "DELETE FROM t")[0] == 403
    sdb("replica", "promote", primary.url, *access, fails_with="--force")
    stop(primary)
    primary = start_replica("a.sdb", replica, *access, token=token)
    caught_up(primary, replica)
    assert rows(primary) == rows(replica) and status(primary)["divergences"] == 0


def check_failover():
    """The old primary comes back with a commit that its successor lacks."""
    primary = new_primary()
    replica = start_replica("b.sdb", primary)
    caught_up(replica, primary)
    until(lambda: status(primary)["replicas"][0]["lag_commits"] == 0)
    stop(replica)
    primary.sql("INSERT INTO t VALUES (1000, 'never replicated')")
    stop(primary, signal.SIGKILL)
    replica = start_replica("b.sdb", primary)
    sdb("replica", "promote", replica.url)
    insert(replica, 2)
    stop(replica, signal.SIGKILL)
    replica = start("b.sdb")
    assert status(replica)["old_primary"] == {"url": primary.url, "fenced": False}
    primary = start("a.sdb", "--set", "replication.fence_wait=60s", address=primary.address)
    assert refusal(primary, "DELETE FROM t")[0] == 403
    until(lambda: status(replica)["old_primary"]["fenced"])
    stop(primary)
    primary = start_replica("a.sdb", replica)
    until(lambda: status(primary)["snapshots"] == 1)
    caught_up(primary, replica)
    assert rows(primary) == rows(replica) == [[3, 4.0]] and status(primary)["divergences"] == 1
    [copy] = glob.glob("a.sdb-diverged-*")
    assert "never replicated" in sdb(copy, "SELECT b FROM t WHERE a = 1000")
    stop(primary)
    other = start("other.sdb")
    primary = start_replica("a.sdb", other)
    until(lambda: "another database" in status(primary).get("error", ""))
    assert rows(primary) == rows(replica)


def check_pause():
    """A primary that was only stopped does not acknowledge a write once it runs again."""
    primary = new_primary("--set", "replication.timeout=500ms")
    replica = start_replica("b.sdb", primary)
    caught_up(replica, primary)
    primary.process.send_signal(signal.SIGSTOP)
    with socket.create_connection(primary.address.rsplit(":", 1)) as client:
        client.sendall(b"PUT /v1/kv/k/a HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1\r\n\r\nx")
        sdb("replica", "promote", replica.url)
        primary.process.send_signal(signal.SIGCONT)
        assert not client.recv(100).startswith(b"HTTP/1.1 2")
    until(lambda: status(primary)["role"] == "fenced")


def check_kills():
    """In sync mode, a promoted replica has every write that was acknowledged."""
    primary = new_primary(*PATIENT_SYNC)
    names, acknowledged = ["a.sdb", "b.sdb"], []
    for turn in range(20 if FULL else 1):
        replica = start_replica(names[1], primary, *PATIENT_SYNC)
        caught_up(replica, primary)

        def write(server, first):
            with contextlib.suppress(OSError):
                for number in range(first, first + 100000):
                    server.sql(f"INSERT INTO t VALUES ({number}, 'sync')")
                    acknowledged.append(number)

        goal = len(acknowledged) + 20
        writers = [threading.Thread(target=write, args=(primary, (turn * 4 + i) * 100000))
                   for i in range(4)]
        for writer in writers:
            writer.start()
        until(lambda goal=goal: len(acknowledged) >= goal)
        stop(primary, signal.SIGKILL)
        for writer in writers:
            writer.join()
        sdb("replica", "promote", replica.url)
        assert set(acknowledged) <= {row[0] for row in replica.sql("SELECT a FROM t")}
        primary = replica
        names.reverse()


def fail_one_write(primary):
    broken = Path(f"broken-{primary.process.pid}")
    broken.touch()
    assert refusal(primary, "INSERT INTO t VALUES (2, 'not synced')")[0] >= 500
    broken.unlink()


def check_failed_sync():
    """A primary with an unusable handle ends its streams, and refuses new ones."""
    def has_lost_primary(server):
        own = status(server)
        return own["state"] == "connecting" and "unusable" in own.get("error", "")

    preload(os.environ["WATCHED_DISK"])
    primary = new_primary()
    replica = start_replica("b.sdb", primary)
    caught_up(replica, primary)
    fail_one_write(primary)
    sdb("a.sdb", "INSERT INTO t VALUES (3, 'from the new owner')")
    until(lambda: has_lost_primary(replica))
    stop(replica)
    replica = start_replica("b.sdb", primary)
    until(lambda: has_lost_primary(replica))
    stop(primary, signal.SIGKILL)
    primary = start("a.sdb", address=primary.address)
    caught_up(replica, primary)
    assert replica.sql("SELECT b FROM t WHERE a = 3") == [["from the new owner"]]

    before = rows(replica)
    fail_one_write(primary)
    sdb("replica", "promote", replica.url, fails_with="last commits have not arrived")
    sdb("replica", "promote", replica.url, "--force")
    assert status(replica)["role"] == "primary" and rows(replica) == before


def check_failed_semi_sync():
    """A write that can no longer reach a replica is not acknowledged."""
    preload(os.environ["WATCHED_DISK"])
    primary = new_primary("--replication", "semi-sync", "--set", "replication.timeout=1m")
    replies = []
    writer = threading.Thread(
        target=lambda: replies.append(refusal(primary, "INSERT INTO t VALUES ('last', 1)")))
    writer.start()
    until(lambda: primary.sql("SELECT 1 FROM t WHERE a = 'last'"))
    fail_one_write(primary)
    writer.join()
    assert replies and not status(primary)["degraded"], replies


try:
    globals()[f"check_{sys.argv[2]}"]()
except BaseException:
    with open("server.log", "a+") as log_file:
        log_file.seek(0)
        print(log_file.read()[-6000:])
    raise
finally:
    for child in running:
        child.kill()
        child.wait()
