# SPDX-License-Identifier: Apache-2.0
"""Checks topics and Redis streams on real servers. usage: topic_server.py SDB alone|cluster"""
import concurrent.futures
import http.server
import json
import os
import queue
import re
import socket
import sys
import threading
import types

import redis

import sdb_server

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import Cluster, Node, receive, split_address, wait_for

T = "/v1/topics/"


def publish(node, topic, *values, **extras):
    return node.call("POST", f"{T}{topic}/messages",
                     {"messages": [{"value": value, **extras} for value in values]})


def values(reply):
    return [message.get("value") for message in reply["messages"]]


def await_gauge(node, name, count):
    def total():
        texts = (each.call("GET", "/metrics").decode() for each in node.cluster.running())
        return sum(int(re.search(rf"^{name} (\d+)", text, re.M)[1]) for text in texts)
    wait_for(lambda: total() == count, f"{name} = {count}")


def refused(node, status, words, *request, **options):
    reply = node.request(*request, **options)
    assert reply.status == status and words in reply.json()["error"], reply


def redis_refuses(words, function, *arguments):
    try:
        result = function(*arguments)
    except redis.ResponseError as error:
        assert words in str(error), error
    else:
        raise AssertionError(result)


def redis_client(node, **options):
    return redis.Redis(*split_address(node.resp), decode_responses=True,
                       **{"password": node.cluster.token, **options})


def use_routes(node):
    path = T + "a/messages"
    refused(node, 404, "no such topic: a", "GET", path + "?wait_ms=60000")
    node.call("PUT", T + "a", {"max_message_bytes": 100})
    sent = [{"key": "k", "value": "é\n", "headers": {"h": "1"}}, {"value_base64": "/wA="},
            {"key": "k"}, {"value": ""}]
    batch = {"producer": "p", "sequence": 1, "messages": sent}
    assert [node.call("POST", path, batch)["duplicate"] for _ in range(2)] == [False, True]
    refused(node, 409, "next sequence", "POST", path, {**batch, "sequence": 3})
    refused(node, 413, "max_message_bytes", "POST", path,
            {"messages": [{"value": 1}, {"value": "x" * 100}]})
    refused(node, 400, "messages[1]", "POST", path, {"messages": [{"value": 1}, {"valeu": 1}]})
    refused(node, 400, "topic name", "PUT", T + "a%00b")
    got = node.call("GET", path)["messages"]
    assert got == [{**message, "partition": 0, "offset": i, "time_ms": got[0]["time_ms"]}
                   for i, message in enumerate(sent)], got
    assert node.call("GET", path + "?offset=4&wait_ms=10") == {"messages": [], "next_offset": 4}
    waiting = node.send("GET", path + "?offset=4&wait_ms=60000")
    await_gauge(node, "sdb_topic_long_polls", 1)
    assert node.sql("SELECT topic_publish('a', 'from SQL')") == [[4]]
    assert values(receive(waiting).json()) == ["from SQL"]

    token = node.call("POST", "/v1/tokens", {"name": "r", "role": "read"})["token"]
    for sql, status in [("topic_publish('a', 1)", 403), ("* FROM topic_consume('a', 'g')", 403),
                        ("* FROM topic_read('a')", 200)]:
        reply = node.request("POST", "/v1/sql", {"sql": "SELECT " + sql},
                             {"Authorization": "Bearer " + token})
        assert reply.status == status, reply
    redis_refuses("write role", redis_client(node, password=token).xgroup_create, "a", "g")
    node.call("PUT", T + "a", {"retention_messages": 1})


def use_groups(node):
    group = T + "b/groups/g"

    def owners():
        return [p.get("member") for p in node.request("GET", group).json().get("partitions", [])]

    node.call("PUT", T + "b", {"partitions": 2})
    polls = {}
    for member, wanted in [("x", ["x", "x"]), ("y", ["x", "y"])]:
        polls[member] = node.send("POST", group + "/poll", {"member": member, "wait_ms": 60000})
        wait_for(lambda: owners() == wanted, "rebalancing")
    publish(node, "b", "1", "2", partition=1)
    first = receive(polls["y"]).json()
    node.call("DELETE", group + "/members/y")
    assert receive(polls["x"]).json() == first and values(first) == ["1", "2"]
    node.call("GET", T + "b")  # a read barrier: /metrics shows only what this node has applied
    assert b'sdb_topic_group_lag{topic="b",group="g"} 2' in node.call("GET", "/metrics")
    commit = {"commit": first["commit"]}
    assert not values(node.call("POST", group + "/poll", {"member": "x", **commit}))
    refused(node, 409, "already committed", "POST", group + "/commit", commit)
    node.call("POST", group + "/seek", {"partition": 1, "offset": 1})
    assert [values(node.call("POST", group + "/poll", {"auto_commit": True}))
            for _ in range(2)] == [["2"], []]
    gone = node.send("POST", group + "/poll", {"auto_commit": True, "wait_ms": 60000})
    await_gauge(node, "sdb_topic_long_polls", 1)
    gone.close()
    await_gauge(node, "sdb_topic_long_polls", 0)


def repeat_long_poll(node):
    publish(node, "b", "once")
    poll = ("POST", T + "b/groups/r/poll", {"auto_commit": True, "wait_ms": 60000},
            {"Idempotency-Key": "poll"})
    assert node.call(*poll) == node.call(*poll, timeout=30)


def poll_after_hangup(node):
    """The receive ends at the hangup, so the pipelined poll starts after it."""
    body = '{"wait_ms": 60000}'
    node.call("PUT", "/v1/queues/empty")
    with socket.create_connection(split_address(node.http), 30) as client:
        client.sendall("".join(
            f"POST {path} HTTP/1.1\r\nHost: {node.http}\r\nContent-Length: {len(body)}\r\n"
            f"Authorization: Bearer {node.cluster.token}\r\n\r\n{body}"
            for path in ("/v1/queues/empty/receive", T + "b/groups/r/poll")).encode())
        client.shutdown(socket.SHUT_WR)
        assert client.makefile("rb").read().startswith(b"HTTP/1.1 200")
    await_gauge(node, "sdb_topic_long_polls", 0)


def use_push(node):
    posts, keys = queue.Queue(), set()

    class Receiver(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            batch = values(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            if self.headers["Idempotency-Key"] not in keys:
                keys.add(self.headers["Idempotency-Key"])
                posts.put((self.headers["Authorization"], batch))
            self.send_response_only(500 if "poison" in batch else 204)
            self.end_headers()

    receiver = http.server.HTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    push = {"url": f"http://127.0.0.1:{receiver.server_port}/", "limit": 2, "max_attempts": 1}
    node.call("PUT", T + "c")
    refused(node, 400, "printable", "PUT", T + "c/groups/g/push", {**push, "authorization": "\n"})
    node.call("PUT", T + "c/groups/g/push", {**push, "authorization": "secret"})
    publish(node, "c", "1", "2", "poison", "4", "5")
    for batch in ["1", "2"], ["poison", "4"], ["5"]:
        assert posts.get(timeout=60) == ("secret", batch)
    assert node.sql("SELECT dead FROM queue_list() WHERE name = 'sdb.topics'") == [[1]]
    return posts


def use_redis_group(node):
    """Three workers share a stream, and one claims the entry of a consumer that has crashed."""
    client = redis_client(node)

    def work(name):
        done = []
        while True:
            (_, [(entry, fields)]), = client.xreadgroup("g", name, {"jobs": ">"}, 1, block=0)
            assert client.xack("jobs", "g", entry) == 1
            if "stop" in fields:
                return done
            done.append(int(fields["n"]))

    client.xgroup_create("jobs", "g", mkstream=True)
    assert client.xreadgroup("g", "idle", {"jobs": ">"}, block=10) == []
    gone = node.redis()
    gone.send("XREADGROUP GROUP g gone BLOCK 0 STREAMS jobs >".split())
    await_gauge(node, "sdb_resp_blocked_clients", 1)
    gone.input.close()
    gone.socket.close()
    await_gauge(node, "sdb_resp_blocked_clients", 0)
    lost = client.xadd("jobs", {"n": "lost"})
    assert client.xreadgroup("g", "crashed", {"jobs": ">"})
    pool = concurrent.futures.ThreadPoolExecutor()
    workers = [pool.submit(work, name) for name in "abc"]
    await_gauge(node, "sdb_resp_blocked_clients", 3)
    for fields in [{"n": n} for n in range(20)] + [{"stop": 1}] * 3:
        client.xadd("jobs", fields)
    assert sorted(n for worker in workers for n in worker.result(60)) == list(range(20))
    assert client.xpending("jobs", "g")["consumers"] == [{"name": "crashed", "pending": 1}]
    assert client.xautoclaim("jobs", "g", "a", 0)[1] == [(lost, {"n": "lost"})]
    info, = client.xinfo_groups("jobs")
    assert (info["pending"], info["entries-read"], info["lag"]) == (1, 24, 0), info

    client.xgroup_create("short", "g", mkstream=True)
    blocked = pool.submit(client.xreadgroup, "g", "a", {"short": ">"}, block=0)
    await_gauge(node, "sdb_resp_blocked_clients", 1)
    client.pexpire("short", 1)
    redis_refuses("NOGROUP", blocked.result, 60)


def use_shared_storage(node):
    client, raw = redis_client(node), node.redis()
    assert node.call("GET", T + "jobs/messages?limit=1")["messages"][0]["headers"] == {"n": "lost"}
    raw.send(["PING"], "XREAD BLOCK 0 STREAMS b/0 b/1 $ $".split(), ["XLEN", "b/1"])
    assert raw.read() == "PONG"
    await_gauge(node, "sdb_resp_blocked_clients", 1)
    publish(node, "b", "v", key="k", partition=1)
    (key, [(_, fields)]), = raw.read()
    assert (key, fields, raw.read()) == ("b/1", ["key", "k", "value", "v"], 3)
    assert client.pipeline().xread({"b/1": "$"}, block=0).execute() == [[]]
    redis_refuses("2 partitions", client.xlen, "b")
    redis_refuses("a topic named", client.rename, "jobs", "a")
    redis_refuses("at most 1024", client.xadd, "k" * 1025, {"a": 1})
    assert list(client.scan_iter(count=1, _type="stream")) == ["jobs"] and client.delete("a") == 0


def use_all(node):
    use_routes(node)
    use_groups(node)
    posts = use_push(node)
    use_redis_group(node)
    use_shared_storage(node)
    wait_for(lambda: values(node.call("GET", T + "a/messages")) == ["from SQL"], "retention")
    return posts


def check_alone():
    with sdb_server.serve(sys.argv[1]) as server:
        node = Node(types.SimpleNamespace(sdb="", options=(), token=server.token,
                                          running=lambda: [node]), "alone", ())
        node.http, node.resp = server.address, server.facts["resp"]
        use_all(node)
        repeat_long_poll(node)
        poll_after_hangup(node)
        assert redis_client(node).flushall()
        assert [topic["name"] for topic in node.call("GET", T[:-1])["topics"]] == ["a", "b", "c"]
        blocked, waiting = node.redis(), node.send("GET", T + "a/messages?offset=9&wait_ms=60000")
        blocked.send("XREAD BLOCK 0 STREAMS a $".split())
        await_gauge(node, "sdb_resp_blocked_clients", 1)
        await_gauge(node, "sdb_topic_long_polls", 1)
    assert blocked.read() is None and receive(waiting).status == 503


def check_cluster():
    with Cluster(sys.argv[1], ("--set", "outbox.lease=1s")) as cluster:
        leader, node, other = cluster.roles()
        posts = use_all(node)
        blocked = node.redis()
        blocked.send("XREADGROUP GROUP g last BLOCK 0 STREAMS jobs >".split())
        await_gauge(node, "sdb_resp_blocked_clients", 1)
        for _ in range(3):  # the first attempt of the read must not be in doubt
            publish(node, "b", "later")
        leader.stop()
        cluster.leader()
        entry = redis_client(other).xadd("jobs", {"n": 1})
        assert blocked.read() == [["jobs", [[entry, ["n", "1"]]]]]
        assert redis_client(other).xpending("jobs", "g")["pending"] == 2
        publish(other, "c", "6")
        assert posts.get(timeout=60) == ("secret", ["6"])


globals()["check_" + sys.argv[2]]()
