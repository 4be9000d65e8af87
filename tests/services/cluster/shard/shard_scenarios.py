# SPDX-License-Identifier: Apache-2.0
"""Sharding on real processes. usage: shard_scenarios.py SDB service ROUNDS | SDB nodes"""
import concurrent.futures
import glob
import http.client
import os
import random
import signal
import subprocess
import sys
import threading
import urllib.parse
import uuid

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import Cluster, RedisError, wait_for

SDB = sys.argv[1]
TRANSACTION = "/v1/shards/transaction"
KEYSPACES = "/v1/shards/keyspaces"
ACCOUNTS, BALANCE = [f"account{i}" for i in range(12)], 100


def command(node, name, *words, status=0):
    result = subprocess.run([SDB, "cluster", name, node.url, *words], text=True, timeout=120,
                            capture_output=True, env={**os.environ, "SDB_TOKEN": node.cluster.token})
    assert result.returncode == status, result
    return result.stdout + result.stderr


def send(nodes, method, path, body=None, key=None):
    """Repeats a request on random nodes until its outcome is known."""
    headers = {"Idempotency-Key": key or uuid.uuid4().hex}

    def attempt():
        try:
            node = random.choice([node for node in nodes if node is not node.cluster.isolated])
            reply = node.request(method, path, body, headers)
            return reply.status not in (503, 504) and reply
        except (OSError, http.client.HTTPException):
            return None
    return wait_for(attempt, f"{method} {path}", 120)


def expect(status, *arguments, **options):
    reply = send(*arguments, **options)
    assert reply.status == status, (arguments[1:3], reply)
    return reply


def transact(status, nodes, keyspace, *ops, **options):
    return expect(status, nodes, "POST", TRANSACTION, {"keyspace": keyspace, "ops": ops},
                  **options).json()


def settle(nodes):
    def find():
        status = expect(200, nodes, "GET", "/v1/shards").json()
        return not status["pending"] and status
    return wait_for(find, "moves to end", 120)


def load(nodes, keyspace, keys):
    for first in range(0, len(keys), 1000):
        transact(200, nodes, keyspace,
                 *({"op": "put", "key": key, "value": key * 8} for key in keys[first:first + 1000]))


def assert_loaded(nodes, keyspace, keys):
    entries = [{"key": key, "value": key * 8} for key in keys]
    path = f"/v1/kv/{keyspace}?prefix=n"
    assert expect(200, nodes, "GET", path).json() == {"entries": entries, "more": False}
    assert expect(200, nodes, "GET", path + "&reverse").json()["entries"] == entries[::-1]
    assert expect(200, nodes, "GET", path + "&count").json() == {"count": len(keys)}


def check_scans(nodes, rounds):
    """Each strategy must answer as a local keyspace with the same keys does."""
    keys = [b"a", b"a/1", b"b", b"b/", b"b/1", b"b0", b"c\xff", b"\xff\xff"]
    names = ("local", "hash", "range", "directory")
    for name in names:
        for key in keys:
            expect(204, nodes, "PUT", f"/v1/kv/{name}/{urllib.parse.quote(key)}", key)
    for name, action, body in (
            ("range", "split", {"key": "b"}), ("range", "split", {"key_base64": "Y/8="}),
            *(("range", "move", {"shard": n, "group": n}) for n in (1, 2, 3)),
            ("directory", "move", {"directory": "a", "group": 1}), ("hash", "split", {"shard": 1}),
            ("directory", "move", {"directory": "b", "group": 2})):
        expect(200, nodes, "POST", f"{KEYSPACES}/{name}/{action}", body)
    for _ in range(15 * rounds):
        query = {name: random.choice([b"", *keys]) for name in ("prefix", "from", "to", "after")}
        query.update(reverse=1, keys_only=1)
        query.update(random.choice([{"count": 1}, {"limit": random.randrange(5)}]))
        text = urllib.parse.urlencode({k: v for k, v in query.items() if random.random() < 0.35})
        replies = [expect(200, nodes, "GET", f"/v1/kv/{name}?{text}").body for name in names]
        assert len(set(replies)) == 1, (text, replies)
    assert expect(200, nodes, "GET", "/v1/kv").json()["keyspaces"] == sorted(names)

    many = [f"n{i:05}" for i in range(5000)]
    load(nodes, "range", many)
    settle(nodes)
    expect(200, nodes, "POST", f"{KEYSPACES}/range/move", {"shard": 3, "group": 2})
    settle(nodes)
    assert_loaded(nodes, "range", many)


def check_requests(nodes):
    node, get = nodes[1], {"op": "get", "key": "a"}
    assert expect(200, nodes, "GET", "/v1/kv/hash/c%FF").body == b"c\xff"
    expect(204, nodes, "DELETE", "/v1/kv/hash/b")
    expect(404, nodes, "GET", "/v1/kv/hash/b")
    assert node.request("PUT", "/v1/kv/hash/a", b"", {"If-None-Match": "*"}).status in (412, 504)
    assert node.request("PUT", "/v1/kv/hash/a", b"", {"Sdb-Fence": "lock=1"}).status == 400
    expect(413, nodes, "PUT", "/v1/kv/hash/a", bytes(2**20 + 1))

    swap = ({"op": "put", "key": "b", "value": "new"}, {**get, "op": "check", "value": "a"},
            {**get, "op": "delete"})
    transact(200, nodes, "range", *swap, key="swap")
    assert transact(200, nodes, "range", *swap, key="swap") == {"replayed": True}
    assert transact(409, nodes, "range", *swap)["operation"] == 1
    transact(422, nodes, "range", swap[0], key="swap")
    assert transact(200, nodes, "range", get, {**get, "key": "b"}, {**get, "keyspace": "hash"}) == {
        "results": [{"value": None}, {"value": "new"}, {"value": "a"}]}
    transact(409, nodes, "hash", {**get, "op": "add", "by": 1})
    for op in (5, {"op": "get"}, {**get, "by": 1}, {**get, "op": "check"}, {**get, "op": "merge"},
               {**get, "op": "add", "by": 0.5}):
        transact(400, nodes, "hash", op)
    transact(404, nodes, "local", get)
    transact(413, nodes, "hash", *[get] * 1001)

    token = wait_for(lambda: send(nodes, "POST", "/v1/tokens", {
        "name": uuid.uuid4().hex, "role": "read"}).json()["token"], "a token")
    assert node.request("POST", TRANSACTION, {"keyspace": "hash", "ops": swap},
                        {"Authorization": f"Bearer {token}"}).status == 403
    redis = node.redis()
    redis.call("SELECT", "hash")
    try:
        raise AssertionError(redis.call("GET", "a"))
    except RedisError as error:
        assert "is sharded" in str(error), error

    for status, name in ((409, "local"), (409, "hash"), (403, "sdb%2Fx"), (400, "a%00b")):
        expect(status, nodes, "PUT", f"{KEYSPACES}/{name}", {})
    assert "no group 9" in command(node, "move", "hash", "1", "9", status=1)
    assert "by hash" in command(node, "move", "hash", "a/", "1", status=1)
    expect(200, nodes, "DELETE", f"{KEYSPACES}/directory")
    settle(nodes)
    expect(404, nodes, "GET", "/v1/kv/directory/a")
    expect(200, nodes, "PUT", f"{KEYSPACES}/directory", {})
    assert expect(200, nodes, "GET", "/v1/kv/directory?count").json() == {"count": 0}


class Bank:
    """A transfer has no condition here, so that a repeated one has exactly one outcome."""

    def __init__(self, nodes):
        self.nodes, self.transfers, self.is_closed = nodes, [], threading.Event()
        transact(200, nodes, "hash", *({"op": "add", "key": key, "by": BALANCE} for key in ACCOUNTS))

    def audit(self):
        reply = transact(200, self.nodes, "hash", *({"op": "get", "key": key} for key in ACCOUNTS))
        balances = [int(result["value"]) for result in reply["results"]]
        assert sum(balances) == BALANCE * len(ACCOUNTS), balances
        return balances

    def serve(self):
        while not self.is_closed.is_set():
            amount = random.randrange(1, 50)
            change = dict(zip(random.sample(ACCOUNTS, 2), (-amount, amount)))
            transact(200, self.nodes, "hash",
                     *({"op": "add", "key": key, "by": by} for key, by in change.items()))
            self.transfers.append(change)
            if random.random() < 0.2:
                self.audit()

    def move_and_continue(self, clients):
        for shard in random.sample(range(1, 7), 2):
            expect(200, self.nodes, "POST", f"{KEYSPACES}/hash/move",
                   {"shard": shard, "group": random.randint(1, 3)})
        goal = len(self.transfers) + 15
        wait_for(lambda: len(self.transfers) >= goal or any(client.done() for client in clients),
                 "transfers", 120)
        settle(self.nodes)


def check_bank(cluster, rounds):
    bank = Bank(cluster.nodes)
    with concurrent.futures.ThreadPoolExecutor(4 + rounds) as pool:
        clients = [pool.submit(bank.serve) for _ in range(4)]
        try:
            for _ in range(rounds):
                bank.move_and_continue(clients)
                cluster.isolated = random.choice(cluster.nodes)
                clients.append(pool.submit(bank.serve))  # the others may wait on the isolated node
                bank.move_and_continue(clients)
                cluster.isolated = None
                victim = random.choice(cluster.nodes)
                victim.stop()
                bank.move_and_continue(clients)
                assert victim.start(), victim.log()
        finally:
            cluster.isolated = None
            bank.is_closed.set()
        for client in clients:
            client.result()
    assert bank.audit() == [BALANCE + sum(change.get(key, 0) for change in bank.transfers)
                            for key in ACCOUNTS]
    print(f"{len(bank.transfers)} transfers, {rounds} partitions, {rounds} kills")


def check_backup(node):
    result = subprocess.run([SDB, "backup", f"{node.name}.sdb", "backup.sdb", "--partial"],
                            text=True, timeout=120, capture_output=True)
    assert result.returncode == 0, result
    for name in ("hash", "range", "directory"):
        assert f'does not include the sharded keyspace "{name}"' in result.stderr, result


def check_file_commands(path):
    with open("rows.csv", "w") as file:
        file.write("key,value\nk,v\n")
    for words in (("kv", "put", path, "hash", "k", "v"), ("kv", "get", path, "hash", "k"),
                  ("kv", "del", path, "hash", "k"), ("kv", "scan", path, "hash"),
                  (path, "put hash k v"), (path, "get hash k"),
                  ("import", path, "hash", "rows.csv"), ("export", path, "hash", "out.csv"),
                  ("sync", path, "other.sdb", "hash")):
        result = subprocess.run([SDB, *words], text=True, timeout=120, capture_output=True)
        assert result.returncode == 1 and "is sharded" in result.stderr, result


def check_creation_race(leader):
    """A write that meets the sharding of its new keyspace is not hidden by that."""
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        for name in (f"raced{i}" for i in range(10)):
            # The next two gather behind this write, and so tend to share a batch.
            pool.submit(expect, 204, [leader], "PUT", "/v1/kv/ahead/key", b"")
            creation = pool.submit(send, [leader], "PUT", f"{KEYSPACES}/{name}", {"shards": 1})
            pool.submit(expect, 204, [leader], "PUT", f"/v1/kv/{name}/key", b"value").result()
            assert creation.result().status in (200, 409), creation.result()
            assert expect(200, [leader], "GET", f"/v1/kv/{name}/key").body == b"value"


def redis_keys():
    """Of a Redis write and the sharding of its keyspace, exactly one succeeds."""
    with Cluster(SDB, size=1) as cluster, concurrent.futures.ThreadPoolExecutor(2) as pool:
        redis = cluster.leader().redis()

        def shard(name):
            reply = send(cluster.nodes, "PUT", f"{KEYSPACES}/{name}", {"shards": 1})
            assert reply.status in (200, 409), reply
            return reply.status == 200

        def write(name, words):
            redis.call("SELECT", name)
            try:
                redis.call(*words)
            except RedisError as error:
                assert "is sharded" in str(error), error
                return False
            return True

        for text in "HSET x f 1", "RPUSH x 1", "SADD x 1", "ZADD x 1 m", "XADD x * f 1":
            words = text.split()
            name = words[0]
            assert write(name, words) and not shard(name), text
            assert redis.call("DEL", "x") == 1
            assert shard(name) and not write(name, words), text
            for raced in (f"{name}{i}" for i in range(4)):
                pool.submit(expect, 204, cluster.nodes, "PUT", "/v1/kv/ahead/key", b"")
                sharding = pool.submit(shard, raced)
                assert write(raced, words) != sharding.result(), text


def service(rounds):
    with Cluster(SDB, has_proxies=True) as cluster:
        for name, shards in (("hash", 6), ("range", 1), ("directory", 1)):
            expect(200, cluster.nodes, "PUT", f"{KEYSPACES}/{name}",
                   {"strategy": name, "shards": shards})
        check_scans(cluster.nodes, int(rounds))
        check_backup(cluster.leader())
        for path in (f"{cluster.leader().name}.sdb", "backup.sdb"):
            check_file_commands(path)
        check_requests(cluster.nodes)
        check_bank(cluster, int(rounds))
        check_creation_race(cluster.leader())


def replica_counts(nodes):
    return sorted(len(glob.glob(f"{node.name}.sdb-shards/*")) for node in nodes)


def nodes():
    with Cluster(SDB, size=1) as cluster:
        first, keys = cluster.nodes[0], [f"n{i:05}" for i in range(30000)]
        command(first, "create-keyspace", "keys", "--groups", "2")
        load([first], "keys", keys)
        for _ in range(4):
            cluster.add()
        cluster.wait_until_healthy()
        assert "for its quorum" in command(first, "remove", status=1)
        command(first, "rebalance", "--groups", "5")
        wait_for(lambda: replica_counts(cluster.nodes) == [3] * 5, "3 replicas on each node")
        assert_loaded(cluster.nodes, "keys", keys)

        first.stop()
        rest = cluster.running()
        expect(200, [cluster.leader()], "DELETE", f"/v1/cluster/members/{first.id}")
        wait_for(lambda: first.id not in str(settle(rest)), "its replicas to be replaced")
        assert sum(replica_counts(rest)) == 15
        command(rest[0], "place", "1", rest[1].url)
        wait_for(lambda: sum(replica_counts(rest)) == 13, "2 replicas to be deleted")

        for node in rest:
            node.stop(random.choice((signal.SIGKILL, signal.SIGTERM)))
        for node in rest:
            assert node.start(), node.log()
        assert_loaded(rest, "keys", keys)


SEED = int(os.environ.get("SEED", "1"))
print(f"SEED={SEED}")
random.seed(SEED)
{"service": service, "nodes": nodes, "redis_keys": redis_keys}[sys.argv[2]](*sys.argv[3:])
