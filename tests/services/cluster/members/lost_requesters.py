# SPDX-License-Identifier: Apache-2.0
"""Breaks single streams, followers and clients while requests wait. usage: SDB SCENARIO"""
import contextlib
import re
import signal
import socket
import sys
import threading
import time

import cluster_harness
from cluster_harness import Cluster, RedisError, receive, wait_for

TIMERS = ("--set", "cluster.heartbeat=50ms", "--set", "cluster.election_timeout=500ms",
          "--set", "cluster.request_timeout=2s", "--set", "log.requests=on")
CHANNEL_AT, LOG_CHANNEL, HTTP_CHANNEL = 6, 2, 8
LONG = {"wait_ms": 60000}
JOBS, ONCE = "/v1/queues/jobs/receive", "/v1/queues/once/receive"
POLL, LOCK = "/v1/topics/t/groups/g/poll", "/v1/locks/door"


class FaultyProxy(cluster_harness.Proxy):
    """Passes the data through `fault`. None loses it and all that follows, even the end."""
    fault = None

    def relay(self, source, target, hello, is_client):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if is_client:
                    hello += data[:cluster_harness.HELLO_BYTES - len(hello)]
                if (fault := FaultyProxy.fault) and len(hello) > CHANNEL_AT:
                    data = fault(hello[CHANNEL_AT], is_client, data)
                if data is None:
                    threading.Event().wait()
                while self.is_cut(hello):
                    time.sleep(0.01)
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_WR)


def gauge(node, name):
    return float(re.search(rf"^{name} (\S+)", node.call("GET", "/metrics").decode(), re.M)[1])


def count_waits(node):
    return [gauge(node, name)
            for name in ("sdb_queue_long_polls", "sdb_topic_long_polls", "sdb_locks_waiters")]


def prepare(cluster):
    leader, follower, _ = cluster.roles()
    leader.call("PUT", "/v1/queues/jobs", {"max_attempts": 1})
    leader.call("PUT", "/v1/queues/once", {"at_most_once": True})
    leader.call("PUT", "/v1/topics/t", {})
    return leader, follower


def start_waits(leader, follower):
    """Returns the connections of four waits through the follower, and the token of the lock."""
    token = leader.call("POST", f"{LOCK}/acquire", {"ttl_ms": 600000})["token"]
    waits = [follower.send("POST", JOBS, LONG), follower.send("POST", ONCE, LONG),
             follower.send("POST", POLL, {**LONG, "auto_commit": True}),
             follower.send("POST", f"{LOCK}/acquire", {**LONG, "ttl_ms": 600000})]
    wait_for(lambda: count_waits(leader) == [2, 1, 1], "the waits to reach the leader")
    return waits, token


def offer(leader, token):
    leader.call("POST", "/v1/queues/jobs/messages", {"body": "job"})
    leader.call("POST", "/v1/queues/once/messages", {"body": "once"})
    leader.call("POST", "/v1/topics/t/messages", {"messages": [{"value": "news"}]})
    assert leader.call("POST", f"{LOCK}/release", {"token": token})["released"]


def check_replies(node, job, once, news, lock):
    assert [(m["body"], m["attempts"]) for m in job["messages"] + once["messages"]] == [
        ("job", 1), ("once", 1)], (job, once)
    assert [m["value"] for m in news["messages"]] == ["news"], news
    node.call("POST", "/v1/queues/jobs/ack", {"receipt": job["messages"][0]["receipt"]})
    assert node.call("POST", f"{LOCK}/release", {"token": lock["token"]})["released"]


def check_nothing_was_taken(leader):
    wait = {"wait_ms": 20000}
    wait_for(lambda: count_waits(leader) == [0, 0, 0], "the leader to end the waits", 20)
    check_replies(leader, leader.call("POST", JOBS, wait), leader.call("POST", ONCE, wait),
                  leader.call("POST", POLL, {**wait, "auto_commit": True}),
                  leader.call("POST", f"{LOCK}/acquire", wait))


def check_empty_ends(waits):
    replies = [receive(wait) for wait in waits]
    assert [reply.json()["messages"] for reply in replies[:3]] == [[]] * 3, replies
    assert replies[3].json()["outcome"] == "not_committed", replies


def dead_streams(cluster):
    leader, follower = prepare(cluster)
    waits, token = start_waits(leader, follower)
    offer(leader, token)
    check_replies(follower, *(receive(wait).json() for wait in waits))

    # Heartbeats pass all the time. First the follower's answers are lost, and then the replies.
    waits, token = start_waits(leader, follower)
    FaultyProxy.fault = lambda channel, is_client, data: (
        None if channel == HTTP_CHANNEL and is_client else data)
    offer(leader, token)
    check_nothing_was_taken(leader)
    check_empty_ends(waits)

    FaultyProxy.fault = None
    waits, token = start_waits(leader, follower)
    client = follower.redis()
    client.send(("BLPOP", "list", 0))
    wait_for(lambda: gauge(follower, "sdb_resp_blocked_clients"), "the pop to block")
    FaultyProxy.fault = lambda channel, is_client, data: (
        None if channel == HTTP_CHANNEL and not is_client and data.startswith(b"HTTP") else data)
    offer(leader, token)
    assert leader.redis().call("RPUSH", "list", "item") == 1
    check_nothing_was_taken(leader)
    assert [receive(wait).status for wait in waits] == [504] * 4
    with contextlib.suppress(RedisError):
        assert not client.read()
    FaultyProxy.fault = None
    assert follower.redis().call("BLPOP", "list", 20) == ["list", "item"]


@contextlib.contextmanager
def held_commit(cluster):
    """Holds back the next log entry. The result waits until there is one."""
    is_held, may_pass = threading.Event(), threading.Event()

    def hold(channel, _, data):
        if channel == LOG_CHANNEL and len(data) > 64:  # not a ping
            is_held.set()
            may_pass.wait()
        return data
    cluster.wait_until_healthy()
    FaultyProxy.fault = hold
    yield lambda: wait_for(is_held.is_set, "the commit")
    may_pass.set()


def leaving_clients(cluster):
    leader, follower = prepare(cluster)
    token = leader.call("POST", f"{LOCK}/acquire", {})["token"]
    offer(leader, token)
    for path, body in ((JOBS, LONG), (ONCE, LONG), (POLL, {**LONG, "auto_commit": True})):
        with held_commit(cluster) as wait_for_commit:
            client = leader.send("POST", path, body)
            wait_for_commit()
            client.sock.shutdown(socket.SHUT_WR)
            leader.call("GET", "/health")
        assert receive(client).json()["messages"] == []
    check_nothing_was_taken(leader)

    # A client that half-closes with its request, and does not wait, still reads.
    for node in (leader, follower):
        leader.call("POST", "/v1/queues/once/messages", {"body": "once"})
        client = node.send("POST", ONCE, {})
        client.sock.shutdown(socket.SHUT_WR)
        assert len(receive(client).json()["messages"]) == 1


def values_of(reply):
    return [message.get("value", message.get("body")) for message in reply["messages"]]


def publish(leader, *values):
    leader.call("POST", "/v1/topics/t/messages", {"messages": [{"value": v} for v in values]})


def overtaken_takes(cluster):
    leader, _ = prepare(cluster)
    one = {"auto_commit": True, "limit": 1}

    def check_stays_in_reply(path, value, *requests):
        """The requests run between the take and its give-back. Returns the last one's reply."""
        warnings = leader.log().count("cannot give back")
        others = []
        with held_commit(cluster) as wait_for_commit:
            client = leader.send("POST", path, {**LONG, **(one if path == POLL else {})})
            wait_for_commit()
            client.sock.shutdown(socket.SHUT_WR)
            for request in requests:
                others.append(leader.send(*request))
                leader.call("GET", "/health")
        replies = [receive(other) for other in others]
        assert all(reply.status // 100 == 2 for reply in replies), replies
        assert values_of(receive(client).json()) == [value]
        wait_for(lambda: leader.log().count("cannot give back") > warnings, "the warning")
        return replies[-1]

    publish(leader, "n0", "n1", "n2")
    assert values_of(check_stays_in_reply(POLL, "n0", ("POST", POLL, one)).json()) == ["n1"]
    seek = "/v1/topics/t/groups/g/seek"
    check_stays_in_reply(POLL, "n2", ("POST", seek, {"end": True}))
    assert not values_of(leader.call("POST", POLL, one))
    publish(leader, "n3")
    check_stays_in_reply(POLL, "n3", ("POST", seek, {"partition": 0, "offset": 3}),
                         ("POST", POLL, one))
    assert not values_of(leader.call("POST", POLL, one))

    queue = "/v1/queues/once"
    for requests in ([("DELETE", f"{queue}/messages")],
                     [("DELETE", queue), ("PUT", queue, {"at_most_once": True})]):
        leader.call("POST", f"{queue}/messages", {"body": "old"})
        check_stays_in_reply(ONCE, "old", *requests, ("POST", f"{queue}/messages", {"body": "new"}),
                             ("POST", ONCE, {}))
        assert not values_of(leader.call("POST", ONCE, {}))


def two_lost_polls(cluster):
    leader, follower = prepare(cluster)
    publish(leader, "n0", "n1")
    polls = []
    with held_commit(cluster) as wait_for_commit:
        for _ in range(2):
            polls.append(follower.send("POST", POLL, {"auto_commit": True, "limit": 1}))
            wait_for_commit()
            time.sleep(0.2)  # longer than a confirmation holds
        follower.process.send_signal(signal.SIGSTOP)
    wait_for(lambda: leader.log().count(POLL) == 2, "the leader to end the polls")
    assert values_of(leader.call("POST", POLL, {"auto_commit": True})) == ["n0", "n1"]


def polls_of_one_commit(cluster):
    """Two polls gather behind a held commit, and leave during their own. Offset 1 is compacted."""
    leader, _ = prepare(cluster)
    leader.call("PUT", "/v1/topics/t", {"compact_after_ms": 1})
    for key, value in (("a", "n0"), ("b", "old"), ("b", "n1"), ("c", "n2")):
        leader.call("POST", "/v1/topics/t/messages", {"messages": [{"key": key, "value": value}]})
        time.sleep(0.05)
    wait_for(lambda: "old" not in values_of(leader.call("GET", "/v1/topics/t/messages")), "a gap")
    with contextlib.ExitStack() as first:
        wait_for_first = first.enter_context(held_commit(cluster))
        other = leader.send("POST", "/v1/queues/jobs/messages", {"body": "other"})
        wait_for_first()
        polls = [leader.send("POST", POLL, {**LONG, "auto_commit": True, "limit": 1})
                 for _ in range(2)]
        time.sleep(0.1)
        with held_commit(cluster) as wait_for_polls:
            first.close()
            receive(other)
            wait_for_polls()
            for poll in polls:
                poll.sock.shutdown(socket.SHUT_WR)
            leader.call("GET", "/health")
    assert [values_of(receive(poll).json()) for poll in polls] == [[], []]
    assert values_of(leader.call("POST", POLL, {"auto_commit": True})) == ["n0", "n1", "n2"]


def deleted_message(cluster):
    leader, _ = prepare(cluster)
    ids = [leader.call("POST", "/v1/queues/jobs/messages", {"body": body})["id"] for body in "ab"]
    with held_commit(cluster) as wait_for_commit:
        client = leader.send("POST", JOBS, {**LONG, "max": 2})
        wait_for_commit()
        client.sock.shutdown(socket.SHUT_WR)
        deletion = leader.send("DELETE", f"/v1/queues/jobs/messages/{ids[0]}")
        leader.call("GET", "/health")
    assert receive(deletion).status == 204 and not values_of(receive(client).json())
    assert values_of(leader.call("POST", JOBS, {"max": 2})) == ["b"]


def confirmations(cluster):
    leader, follower = prepare(cluster)
    client, asked, delayed = follower.redis(), [], []

    def slow_commits(channel, is_client, data):
        if channel == LOG_CHANNEL and len(data) > 64:
            time.sleep(0.015)
        elif channel == HTTP_CHANNEL and is_client and data.startswith(b"POST") and delayed:
            time.sleep(0.2)
        elif b"Sdb-Confirm" in data:
            asked.append(data)
        return data

    def take_all():
        """Returns how often the follower was asked."""
        leader.call("POST", "/v1/queues/once/messages", {"body": "once"})
        publish(leader, "news")
        leader.redis().call("RPUSH", "list", "item")
        asked.clear()
        time.sleep(0.2)  # the stream has been idle for longer than a confirmation holds
        assert values_of(follower.call("POST", ONCE, LONG)) == ["once"]
        assert values_of(follower.call("POST", POLL, {**LONG, "auto_commit": True})) == ["news"]
        assert client.call("BLPOP", "list", 0) == ["list", "item"]
        token = follower.call("POST", f"{LOCK}/acquire", LONG)["token"]
        follower.call("POST", f"{LOCK}/release", {"token": token})
        return len(asked)

    FaultyProxy.fault = slow_commits
    wait_for(lambda: take_all() == 0, "takes without a confirmation")
    delayed.append(True)
    assert take_all() >= 4


def large_replies(cluster):
    leader, follower = prepare(cluster)
    large, client = "x" * 5000, follower.redis()

    def pop():
        with contextlib.suppress(RedisError):
            return client.call("BLPOP", "list", 1)[1:]
        return []

    def take():
        return values_of({"messages": [], **follower.request("POST", ONCE, {}).json()})

    leader.call("POST", "/v1/queues/once/messages", {"body": large})
    leader.redis().call("RPUSH", "list", large)
    for attempt in (pop, take):
        follower.call("POST", JOBS, {})  # no large reply is expected after this one
        time.sleep(0.2)  # and no full packet, such as its confirmation, has just passed
        FaultyProxy.fault = lambda channel, is_client, data: (
            None if channel == HTTP_CHANNEL and not is_client and len(data) > 1400 else data)
        assert attempt() == []
        FaultyProxy.fault = None
        follower.call("PUT", "/v1/queues/jobs", {})
        assert attempt() == [large]


def cut_off_follower(cluster):
    leader, follower = prepare(cluster)
    leader.redis().call("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
    read = ("BLOCK", 0, "STREAMS", "s")
    commands = [("BLPOP", "list", 0), ("XREADGROUP", "GROUP", "g", "c", *read, ">"),
                ("XREAD", *read, "$"), ("XREAD", *read, 0)]
    *clients, stale = [follower.redis() for _ in commands]
    stale.call("READONLY")
    cluster.wait_until_healthy()
    for client, command in zip((*clients, stale), commands):
        client.send(command)
    wait_for(lambda: gauge(follower, "sdb_resp_blocked_clients") == 4, "the commands to block")
    time.sleep(0.3)  # their first attempts end
    cluster.isolated = follower
    for client in clients:
        try:
            raise AssertionError(client.read())
        except RedisError as error:
            assert str(error).startswith("TRYAGAIN"), error

    # Only a take ends with a half-close while it waits for a leader.
    write = follower.send("POST", "/v1/queues/once/messages", {"body": "once"})
    take = follower.send("POST", JOBS, {})
    time.sleep(0.4)
    for client in (write, take):
        client.sock.shutdown(socket.SHUT_WR)
    assert b"client has closed" in receive(take).body
    cluster.isolated = None
    reply = receive(write)
    assert reply.status // 100 == 2 or b"no leader accepted" in reply.body, reply
    leader.redis().call("XADD", "s", "1-1", "k", "v")
    assert stale.read() == [["s", [["1-1", ["k", "v"]]]]]


def stale_replica(cluster):
    def serve(*options):
        node = cluster.new_node()
        node.command = [cluster.sdb, "serve", f"{node.name}.sdb", "--listen", node.http, "--resp",
                        node.resp, "--no-auth", *options]
        assert node.start(), node.log()
        return node

    primary = serve()
    writer = cluster_harness.Redis(primary.resp, None)
    writer.call("XADD", "s", "1-1", "k", "v")
    replica = serve("--replica-of", primary.url)
    reader = cluster_harness.Redis(replica.resp, None)
    wait_for(lambda: replica.request("GET", "/ready").status == 200, "the replica")
    reader.send(("XREAD", "BLOCK", 0, "STREAMS", "s", "1-1"))
    primary.process.send_signal(signal.SIGSTOP)
    time.sleep(7)  # a replica is stale after 5 s
    primary.process.send_signal(signal.SIGCONT)
    writer.call("XADD", "s", "2-1", "k", "v")
    assert reader.read() == [["s", [["2-1", ["k", "v"]]]]]


def leaving_pop(cluster):
    leader = cluster.leader()
    writer, consumer = leader.redis(), leader.redis()
    with held_commit(cluster) as wait_for_commit:
        writer.send(("RPUSH", "list", "item"))
        wait_for_commit()
        consumer.send(("BLPOP", "list", 0))
        wait_for(lambda: gauge(leader, "sdb_resp_blocked_clients"), "the pop to block")
        consumer.socket.shutdown(socket.SHUT_WR)
        time.sleep(0.3)  # an earlier attempt would still serve a client that has half-closed
    assert writer.read() == 1 and consumer.read() is None
    assert writer.call("LPOP", "list") == "item"


def stopped_follower(cluster):
    leader, follower = prepare(cluster)
    waits, token = start_waits(leader, follower)
    time.sleep(3)  # longer than any limit of silence
    assert count_waits(leader) == [2, 1, 1]
    follower.process.send_signal(signal.SIGSTOP)
    offer(leader, token)
    check_nothing_was_taken(leader)
    follower.process.send_signal(signal.SIGCONT)
    assert all(not receive(wait).json().get("messages") for wait in waits)


def probe(cluster):
    leader, follower = prepare(cluster)
    for count, from_follower in enumerate((True, False), 1):
        FaultyProxy.fault = lambda channel, is_client, data, side=from_follower: (
            None if channel == HTTP_CHANNEL and is_client == side and len(data) > 1400 else data)
        wait_for(lambda n=count: follower.log().count("drop large packets") == n, "the problem")
        FaultyProxy.fault = None
        wait_for(lambda n=count: follower.log().count("works again") == n, "the recovery")
    assert "/peer/probe" not in leader.log() + leader.call("GET", "/metrics").decode()


def main(sdb, scenario):
    cluster_harness.Proxy = FaultyProxy
    with Cluster(sdb, TIMERS, has_proxies=True) as cluster:
        try:
            globals()[scenario](cluster)
        finally:
            FaultyProxy.fault = None


main(*sys.argv[1:])
