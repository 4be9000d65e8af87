# SPDX-License-Identifier: Apache-2.0
"""hrana_cluster.py SDB SCENARIO: Hrana on three nodes, and on a read replica."""
import http.client
import itertools
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster_harness import FAST_TIMERS, Cluster, wait_for
from hrana_client import (ENDLESS, NUMBERS, TRANSPORTS, Failure, HttpStream, SocketStream, fails,
                          metric)
from sdb_server import serve

# An election that the test did not ask for would end its transactions.
STEADY = ("--set", "cluster.election_timeout=3s", "--set", "libsql.transaction_timeout=1h")


def any_node(sdb):
    with Cluster(sdb, STEADY) as cluster:
        leader, second, third = nodes = cluster.roles()
        leader.sql("CREATE TABLE t(id INTEGER PRIMARY KEY)")
        roaming = HttpStream(third.http, cluster.token).script("BEGIN IMMEDIATE")
        for node in nodes:
            roaming.address = node.http
            roaming.execute("INSERT INTO t DEFAULT VALUES")
        roaming.execute("COMMIT")
        for kind in TRANSPORTS:
            token = leader.call("POST", "/v1/tokens", {"name": "r", "role": "read"})["token"]
            reader = kind(second.http, token)
            with fails("SQLITE_AUTH"):
                reader.execute("DELETE FROM t")
            assert len(reader.cursor(NUMBERS + "SELECT zeroblob(1000) FROM n LIMIT 300")) == 302
            reader.close()
            reader.disconnect()
            leaving = kind(second.http, cluster.token).script("BEGIN; DELETE FROM t")
            leaving.start(ENDLESS)
            leaving.disconnect()
            wait_for(lambda: not metric(leader.http, cluster.token, "streams"), "the rollback", 20)

        lost = SocketStream(third.http, cluster.token).script("BEGIN; DELETE FROM t")
        waiters = [kind(node.http, cluster.token) for kind in TRANSPORTS for node in nodes]
        waits = [s.start("INSERT INTO t DEFAULT VALUES") for s in waiters]
        wait_for(lambda: metric(leader.http, cluster.token, "waiting_writers") == 6, "the queue")
        leader.call("POST", "/v1/cluster/transfer", {"to": second.id})
        assert sorted(wait()["result"]["last_insert_rowid"] for wait in waits) == list("456789")
        with fails("STREAM_EXPIRED"):
            lost.execute("COMMIT")
        assert roaming.rows("SELECT last_insert_rowid(), count(*) FROM t") == [[3, 9]]
        for s in (lost, *waiters):
            s.disconnect()


def replica(sdb):
    with serve(sdb, "--no-auth") as primary:
        primary.sql("CREATE TABLE t(x); INSERT INTO t VALUES (1)")
        with serve(sdb, "--no-auth", "--replica-of", f"http://{primary.address}",
                   database="replica.sdb") as copy:
            wait_for(lambda: copy.sql("SELECT 1 FROM sqlite_schema"), "the table")
            for kind in TRANSPORTS:
                s = kind(copy.address, None).script("BEGIN IMMEDIATE")
                assert s.rows("SELECT x FROM t") == [[1]]
                with fails("SQLITE_READONLY"):
                    s.execute("DELETE FROM t")
                s.execute("COMMIT")
                s.disconnect()


def write_pair(kind, node, number):
    """Returns whether both rows were committed, or None if the client cannot know."""
    last = f"INSERT INTO t VALUES ({number}), ({number})"
    is_sent = False
    try:
        s = kind(node.http, node.cluster.token)
        if number % 2:
            s.script(f"BEGIN IMMEDIATE; INSERT INTO t VALUES ({number})")
            s.execute(f"INSERT INTO t VALUES ({number})")
            last = "COMMIT"
        is_sent = True
        s.execute(last)
        return True
    except Failure as failure:
        if failure.code in ("SQLITE_BUSY", "STREAM_EXPIRED", "SQLITE_INTERRUPT"):
            return False
        assert failure.code in ("OUTCOME_UNKNOWN", 1001, 503), failure
    except (OSError, http.client.HTTPException):
        time.sleep(0.05)
    return None if is_sent else False


def failover(sdb):
    outcomes, numbers, done = {}, itertools.count(), threading.Event()

    def write(kind, node):
        while not done.is_set():
            number = next(numbers)
            outcomes[number] = write_pair(kind, node, number)

    def await_commits():
        goal = list(outcomes.values()).count(True) + 30
        wait_for(lambda: list(outcomes.values()).count(True) >= goal, "more commits")

    options = (*FAST_TIMERS, "--set", "libsql.transaction_timeout=500ms")
    with Cluster(sdb, options) as cluster, ThreadPoolExecutor(6) as pool:
        cluster.leader().sql("CREATE TABLE t(n)")
        writers = [pool.submit(write, kind, node) for kind in TRANSPORTS for node in cluster.nodes]
        try:
            for fault in (signal.SIGKILL, signal.SIGSTOP, signal.SIGTERM) * 3:
                await_commits()
                leader = cluster.leader()
                leader.process.send_signal(fault)
                await_commits()
                if fault == signal.SIGSTOP:
                    leader.process.send_signal(signal.SIGCONT)
                else:
                    assert leader.process.wait() in (0, -signal.SIGKILL) and leader.start()
        finally:
            done.set()
        for writer in writers:
            writer.result()
        counts = dict(cluster.leader().sql("SELECT n, count(*) FROM t GROUP BY n"))
        assert set(counts.values()) == {2}
        for number, outcome in outcomes.items():
            assert outcome in (None, number in counts), (number, outcome)


globals()[sys.argv[2]](sys.argv[1])
