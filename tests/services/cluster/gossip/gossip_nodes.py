# SPDX-License-Identifier: Apache-2.0
"""Checks services/cluster/gossip. usage: gossip_nodes.py SDB CHECK; it runs in an empty folder."""
import asyncio
import json
import os
import signal
import subprocess
import sys
import urllib.error

import websockets

from sdb_server import serve

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../lib"))
from cluster_harness import FAST_TIMERS, Cluster, RedisError, wait_for  # noqa: E402

SDB = sys.argv[1]
MESSAGES = 5000 if os.environ.get("SDB_TEST_FULL") == "1" else 100


def alone():
    with serve(SDB) as server:
        try:
            server.request("GET", "/v1/gossip/members")
            raise AssertionError("the request succeeded")
        except urllib.error.HTTPError as error:
            assert error.code == 404 and b"not in a cluster" in error.read()
    refused = subprocess.run([SDB, "serve", "test.sdb", "--listen", "127.0.0.1:0", "--set",
                              "gossip.metadata=[1]"], capture_output=True, text=True, timeout=60)
    assert refused.returncode and "gossip.metadata: " in refused.stderr, refused


def wait_for_view(viewers, **states):
    """Waits until the viewers see the nodes in these states, and agree on the coordinator."""
    expected = {node.id: state for state, nodes in states.items() for node in nodes}

    def agrees(viewer):
        view = viewer.call("GET", "/v1/gossip/members")
        return ({member["id"]: member["state"] for member in view["members"]} == expected and
                view["coordinator"] == max(node.id for node in states["alive"]))
    wait_for(lambda: all(map(agrees, viewers)), f"the view {expected}")


def wait_for_metadata(viewer, node, expected):
    wait_for(lambda: viewer.call("GET", f"/v1/gossip/members/{node.id}")["metadata"] == expected,
             f"the metadata {expected}")


def check_routes(nodes):
    first, second, _ = nodes
    assert first.call("GET", "/v1/gossip/metadata") == {"zone": "a"}
    metadata = {"zone": "b", "note": "<é>"}
    assert first.call("PUT", "/v1/gossip/metadata", metadata) == metadata
    wait_for_metadata(second, first, metadata)
    for body, status in ((b"", 400), (b"{", 400), (b"7", 400), ({"a": "x" * 510}, 413)):
        assert first.request("PUT", "/v1/gossip/metadata", body).status == status, body
    assert first.request("GET", "/v1/gossip/members/7").status == 404
    highest = max(nodes, key=lambda node: node.id)
    coordinator = highest.call("GET", "/v1/gossip/coordinator")
    assert coordinator["is_self"] and coordinator["member"]["address"] == highest.address
    assert b"\nsdb_gossip_alive_members 3\n" in first.call("GET", "/metrics")


async def check_rooms(nodes):
    clients, names = [], []
    for node in nodes:
        client = await websockets.connect(
            f"ws://{node.http}/v1/ws", subprotocols=["sdb", node.cluster.token], max_queue=None)
        await client.send(json.dumps({"op": "join", "room": "r"}))
        joined = json.loads(await client.recv())
        assert joined["node"] == node.id
        clients.append(client)
        names.append((joined["node"], joined["client"]))
    for number in range(MESSAGES):
        for client in clients:
            await client.send(json.dumps({"op": "send", "room": "r", "data": number}))
    for client, own in zip(clients, names):
        received = {name: [] for name in names if name != own}
        for _ in range(MESSAGES * len(received)):
            message = json.loads(await asyncio.wait_for(client.recv(), 60))
            received[message["node"], message["from"]].append(message["data"])
        assert all(numbers == list(range(MESSAGES)) for numbers in received.values())
        await client.close()


def subscribe(nodes):
    subscribers = [node.redis() for node in nodes]
    for subscriber in subscribers:
        subscriber.call("PSUBSCRIBE", "from.*")
    return subscribers


def check_pubsub(nodes, has_quorum=True):
    """Every tenth message is part of a transaction, which the leader runs."""
    subscribers = subscribe(nodes)
    for node in nodes:
        commands = []
        for number in range(MESSAGES):
            publish = ("PUBLISH", f"from.{node.name}", number)
            in_block = has_quorum and number % 10 == 0
            commands += [("MULTI",), ("INCR", "n"), publish, ("EXEC",)] if in_block else [publish]
        publisher = node.redis()
        publisher.send(*commands)
        for _ in commands:
            publisher.read()
    for subscriber in subscribers:
        received = {f"from.{node.name}": [] for node in nodes}
        for _ in range(MESSAGES * len(nodes)):
            _, _, channel, payload = subscriber.read()
            received[channel].append(int(payload))
        assert all(numbers == list(range(MESSAGES)) for numbers in received.values()), received
        assert subscriber.call("PING") == ["pong", ""]


def check_size_limit(node):
    try:
        node.redis().call("PUBLISH", "large", "x" * (2 << 20))
        raise AssertionError("the message was published")
    except RedisError as error:
        assert "gossip.pubsub_buffer" in str(error), error


def check_size_limit_on_worker(node) -> None:
    redis, slow = node.redis(), ["BITCOUNT", "bits"]
    redis.call("SETBIT", "bits", 24000000, 1)
    for last in ["PING"], ["SET", "refused", 1]:
        for command in ["MULTI"], slow, slow, ["PUBLISH", "large", "x" * (1100 << 10)], last:
            redis.call(*command)
        try:
            redis.call("EXEC")
            raise AssertionError("the message was published")
        except RedisError as error:
            assert "gossip.pubsub_buffer" in str(error), error
    assert redis.call("GET", "refused") is None


def cluster():
    options = (*FAST_TIMERS, "--set", "gossip.interval=100ms", "--set", "gossip.pubsub_buffer=1M",
               "--set", 'gossip.metadata={"zone":"a"}')
    with Cluster(SDB, options, has_proxies=True) as group:
        nodes = low, middle, high = sorted(group.nodes, key=lambda node: node.id)
        wait_for_view(nodes, alive=nodes)
        check_routes(nodes)
        asyncio.run(check_rooms(nodes))
        check_pubsub(nodes)
        check_size_limit(low)
        check_size_limit_on_worker(low)

        group.isolated = high
        wait_for_view([low, middle], alive=[low, middle], dead=[high])
        if MESSAGES > 100:  # without confirmations, Lifeguard waits 6 times as long
            wait_for_view([high], alive=[high], dead=[low, middle])
        high.call("PUT", "/v1/gossip/metadata", {"alone": True})
        check_pubsub([high], has_quorum=False)
        group.isolated = None
        wait_for_view(nodes, alive=nodes)
        wait_for_metadata(low, high, {"alone": True})
        check_pubsub(nodes, has_quorum=False)

        high.stop(signal.SIGKILL)
        wait_for_view([low, middle], alive=[low, middle], dead=[high])
        assert middle.stop(signal.SIGTERM) == 0
        wait_for_view([low], alive=[low], left=[middle], dead=[high])
        assert high.start()
        wait_for(lambda: low.call("GET", f"/v1/gossip/members/{high.id}")["state"] == "alive",
                 "the restarted node")
        wait_for_metadata(low, high, {"zone": "a"})
        check_pubsub([low, high], has_quorum=False)


{"alone": alone, "cluster": cluster}[sys.argv[2]]()
