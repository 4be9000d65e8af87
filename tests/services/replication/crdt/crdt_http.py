# SPDX-License-Identifier: Apache-2.0
"""The routes of CRDTs and logical clocks. Usage: crdt_http.py SDB CASE"""
import concurrent.futures
import http.client
import json
import pathlib
import sys

from sdb_server import serve

sys.path.insert(0, str(pathlib.Path(__file__).parent / "../../../lib"))
from cluster_harness import Cluster, receive

SDB = sys.argv[1]


def call(server, path, body=None, status=None, says=""):
    """A GET, or a POST if there is a body. Without `status`, it must succeed."""
    connection = http.client.HTTPConnection(server.address)
    data = json.dumps(body) if isinstance(body, dict) else body
    connection.request("GET" if body is None else "POST", f"/v1/{path}", data,
                       {"Authorization": f"Bearer {server.token}"})
    reply = receive(connection)
    assert reply.status in ([status] if status else [200, 204]), (path, body, reply)
    assert not says or says in reply.json()["error"], (path, body, reply)
    return reply.json() if reply.headers["Content-Type"] == "application/json" else reply.body


def update(server, kind, op, status=None, **members):
    """Each type has a key of the same name."""
    call(server, f"crdt/k/{kind}", {"type": kind, "op": op, **members}, status)


def read(server, key, member="value"):
    return call(server, f"crdt/k/{key}")[member]


def check_convergence(a, b):
    add, remove = {"op": "add", "value": "x"}, {"op": "remove", "value": "x"}
    assign, increment = {"op": "assign", "value": "x"}, {"op": "increment"}
    binary, odd = {"base64": "/wA="}, 'a:"<\\\n'
    # The type, a shared update, two concurrent ones, and the result.
    for kind, shared, at_a, at_b, expected in [
        ("g-counter", increment, increment, {**increment, "amount": 2**60}, 2**60 + 2),
        ("pn-counter", increment, increment, {**increment, "amount": -5}, -3),
        ("g-set", add, {**add, "value": "\0"}, {**add, "value": binary}, ["\0", "x", binary]),
        ("2p-set", add, add, remove, []),
        ("or-set", add, add, remove, ["x"]),
        ("lww-register", assign, {**assign, "value": "", "timestamp": str(2**62)}, assign, ""),
        ("mv-register", assign, {**assign, "value": "a"}, {**assign, "value": "b"}, ["a", "b"]),
        ("map", {**add, "path": ["m:map", "tags:or-set"]}, {"op": "clear", "path": ["m:map"]},
         {**increment, "path": ["m:map", f"{odd}:g-counter"]}, {"m:map": {f"{odd}:g-counter": 1}}),
        ("text", {"op": "splice", "position": 0, "value": "😀 cat"},
         {"op": "splice", "position": 3, "length": 1, "value": "ü"},
         {"op": "splice", "position": 5, "value": "s"}, "😀 cüts"),
    ]:
        state = f"crdt-state/k/{kind}"
        update(a, kind, **shared)
        call(b, state, call(a, state))
        update(a, kind, **at_a)
        update(b, kind, **at_b)
        for source, target in ((a, b), (b, a)):
            call(target, state, call(source, f"{state}?since={read(target, kind, 'version')}"))
        assert read(a, kind) == expected, (kind, read(a, kind))
        assert call(a, state) == call(b, state) == call(b, f"kv/k/{kind}"), kind


def check_versions(server):
    version = read(server, "mv-register", "version")
    for value in "cd":
        update(server, "mv-register", "assign", value=value, version=version)
    assert read(server, "mv-register") == ["c", "d"]

    version = read(server, "or-set", "version")
    update(server, "or-set", "add", value="y")
    update(server, "or-set", "clear", version=version)
    assert read(server, "or-set") == ["y"]

    version = read(server, "text", "version")
    update(server, "text", "splice", position=0, value="x" * 10000, version=version)
    update(server, "text", "splice", 409, position=0, length=1, version=version)
    version = read(server, "text", "version")
    update(server, "text", "splice", position=5000, value="y")
    assert len(call(server, f"crdt-state/k/text?since={version}")) < 100


def check_refusals(server):
    state = call(server, "crdt-state/k/text")
    splice = {"type": "text", "op": "splice", "position": 0}
    for route, body, says in [
        ("crdt", {**splice, "type": "list"}, "unknown type"),
        ("crdt", {**splice, "op": "insert"}, "unknown op"),
        ("crdt", {**splice, "amount": 1}, "does not take"),
        ("crdt", {**splice, "position": None}, "position"),
        ("crdt", {**splice, "value": 5}, "must be a string"),
        ("crdt", {**splice, "version": "abc"}, "version"),
        ("crdt", {**splice, "type": "map", "path": ["a"]}, "likes:g-counter"),
        ("crdt", {**splice, "type": "map", "path": ["a:text"]}, "cannot hold text"),
        ("crdt", {"type": "g-counter", "op": "increment", "amount": 1.5}, "integer"),
        ("crdt", {"type": "g-counter", "op": "increment", "amount": -1}, "decrease"),
        ("crdt-state", b"", "not a CRDT"),
        ("crdt-state", state[:-1], "malformed"),
    ]:
        for keyspace in ("k", "new"):
            call(server, f"{route}/{keyspace}/text", body, 400, says)
    call(server, "crdt/k/text", {**splice, "length": 10**6}, 400, "outside the text")
    call(server, "crdt/k/map", {"type": "map", "op": "clear", "path": ["a:map"] * 17}, 413)
    call(server, "crdt-state/k/map", state, 400, "type map, not text")
    call(server, "crdt-state/sdb%2Ftokens/x", state, 403)
    call(server, "crdt/k/missing", None, 404, "no such key")
    update(server, "2p-set", "add", 409, value="x")
    assert call(server, "crdt-state/k/text") == state
    assert call(server, "kv")["keyspaces"] == ["k"]


def check_clocks(server):
    a, b = {"ann": 2, 'b"': 1}, {'b"': 3, "cy": 0}
    merged = call(server, "clocks/merge", {"a": a, "b": b})["clock"]
    assert merged == {"ann": 2, 'b"': 3}
    for other, order in ((a, "equal"), (merged, "before"), ({}, "after"), (b, "concurrent")):
        assert call(server, "clocks/compare", {"a": a, "b": other})["order"] == order
    assert call(server, "clocks/tick", {"clock": a, "actor": "cy"})["clock"] == {**a, "cy": 1}
    assert call(server, "clocks/prune", {"clock": merged, "stable": a})["clock"] == {'b"': 3}
    for bad in (b"[]", b'{"x":-1}', b'{"x":null}', b'{"x":1,"x":2}', b'{"":1}'):
        call(server, "clocks/merge", b'{"a":{},"b":%s}' % bad, 400)
    call(server, "clocks/merge", {"a": dict.fromkeys(range(257), 1), "b": {}}, 413, "256")

    ahead = int(call(server, "clocks/hlc", b"")["timestamp"]) + (30000 << 16)
    call(server, "clocks/hlc", {"after": str(2**62)}, 400, "drift limit")
    assert ahead < int(call(server, "clocks/hlc", {"after": str(ahead)})["timestamp"]) < 2**62


def case_servers():
    with serve(SDB, database="a.sdb") as a, serve(SDB, database="b.sdb") as b:
        check_convergence(a, b)
        check_versions(a)
        check_refusals(a)
        check_clocks(a)


def case_cluster():
    def increment(number):
        nodes = cluster.running()
        nodes[number % len(nodes)].call(
            "POST", "/v1/crdt/k/n", {"type": "g-counter", "op": "increment"},
            {"Idempotency-Key": f"request-{number}"})

    with Cluster(SDB, options=()) as cluster, concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(increment, range(60)))
        cluster.leader().stop()
        cluster.leader()
        list(pool.map(increment, range(100)))
        first, second = (node.call("GET", "/v1/crdt/k/n") for node in cluster.running())
        assert first == second and first["value"] == 100, (first, second)


if __name__ == "__main__":
    globals()[f"case_{sys.argv[2]}"]()
