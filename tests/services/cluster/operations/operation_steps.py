# SPDX-License-Identifier: Apache-2.0
"""What the scenarios of cluster operations share: commands, files, and a bank under load."""
import contextlib
import glob
import http.client
import os
import random
import shutil
import subprocess
import sys
import threading
import uuid
from pathlib import Path
from typing import Any, Callable, Iterator

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import Cluster, Node, Reply, wait_for

BALANCE = 100


def run_sdb(cluster: Cluster, *words: str, status: int = 0) -> str:
    result = subprocess.run([cluster.sdb, *words], text=True, timeout=240, capture_output=True,
                            env={**os.environ, "SDB_TOKEN": cluster.token or ""})
    assert result.returncode == status, result
    return result.stdout + result.stderr


def files_of(name: str) -> list[str]:
    return glob.glob(f"{name}.sdb*")


def delete_files(name: str) -> None:
    for path in files_of(name):
        (shutil.rmtree if os.path.isdir(path) else os.remove)(path)


def copy_files(source: str, target: str) -> None:
    for path in files_of(source):
        copy = shutil.copytree if os.path.isdir(path) else shutil.copy
        copy(path, target + path[len(source):])


def destroy(*nodes: Node) -> None:
    for node in nodes:
        node.stop()
    for node in nodes:
        delete_files(node.name)


def send(nodes: list[Node], method: str, path: str, body: Any = None) -> Reply:
    """Repeats a request on random nodes until its outcome is known."""
    headers = {"Idempotency-Key": uuid.uuid4().hex}

    def attempt() -> Reply | None:
        try:
            reply = random.choice(nodes).request(method, path, body, headers)
            return reply if reply.status not in (503, 504) else None
        except (OSError, http.client.HTTPException):
            return None
    return wait_for(attempt, f"{method} {path}", 120)


def expect(status: int, nodes: list[Node], method: str, path: str, body: Any = None) -> Reply:
    reply = send(nodes, method, path, body)
    assert reply.status == status, (method, path, reply)
    return reply


def settle(nodes: list[Node]) -> dict:
    """Returns the shard status once no change is pending."""
    def find() -> dict | None:
        status = expect(200, nodes, "GET", "/v1/shards").json()
        return None if status["pending"] else status
    return wait_for(find, "the shard groups to settle", 120)


def wait_for_replicas(nodes: list[Node]) -> None:
    """Waits until each of up to 3 nodes has a replica of every group, and each has a leader."""
    ids = {node.id for node in nodes}
    wait_for(lambda: all(ids <= set(group["nodes"]) and group["leader"]
                         for group in settle(nodes)["groups"]),
             "a replica of each group on each node", 120)


def found_cluster(old: Cluster, name: str, size: int, *options: str) -> Cluster:
    """A cluster whose first node starts on the file NAME1.sdb, which has the old one's tokens."""
    cluster = Cluster(old.sdb, (*old.options, *options), size, name=name)
    cluster.token = old.token
    return cluster


@contextlib.contextmanager
def read_replica(cluster: Cluster, source: Node, program: str) -> Iterator[Node]:
    """Runs a read replica with the name "copy"."""
    node = Node(cluster, "replica", ())
    node.command = [program, "serve", "replica.sdb", "--listen", node.http, "--resp", node.resp,
                    "--replica-of", source.url, "--set", "replica.name=copy"]
    Path("token").touch(0o600)
    Path("token").write_text(cluster.token or "")
    node.command += ["--token-file", "token"] if cluster.token else ["--no-auth"]
    try:
        assert node.start(), node.log()
        yield node
    finally:
        node.stop()


class Bank:
    """Accounts in a sharded keyspace. Each transfer also writes its own row in a ledger."""

    def __init__(self, nodes: list[Node], accounts: int = 20) -> None:
        self.nodes, self.accounts = nodes, [f"account{i:06}" for i in range(accounts)]
        self.acknowledged: list[str] = []
        self.threads: list[threading.Thread] = []
        self.failures: list[BaseException] = []
        self.is_stopping = False
        for keyspace in ("bank", "ledger"):
            expect(200, nodes, "PUT", f"/v1/shards/keyspaces/{keyspace}", {})
        settle(nodes)
        for first in range(0, accounts, 1000):
            self.transact([{"op": "put", "key": key, "value": str(BALANCE)}
                           for key in self.accounts[first:first + 1000]])

    def transact(self, ops: list[dict]) -> None:
        expect(200, self.nodes, "POST", "/v1/shards/transaction", {"keyspace": "bank", "ops": ops})

    def transfer(self) -> None:
        source, target = random.sample(self.accounts, 2)
        name, amount = uuid.uuid4().hex, random.randrange(1, 50)
        self.transact([{"op": "add", "key": source, "by": -amount},
                       {"op": "add", "key": target, "by": amount},
                       {"op": "put", "keyspace": "ledger", "key": name,
                        "value": f"{source} {target} {amount}"}])
        self.acknowledged.append(name)

    def work(self) -> None:
        try:
            while not self.is_stopping:
                self.transfer()
        except BaseException as failure:
            self.failures.append(failure)

    def __enter__(self) -> "Bank":
        """Runs transfers in the background."""
        self.is_stopping = False
        self.threads = [threading.Thread(target=self.work, daemon=True) for _ in range(4)]
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.is_stopping = True
        for thread in [] if failure else self.threads:
            thread.join()
        assert not self.failures, self.failures

    def advance(self, count: int = 20) -> set[str]:
        """Waits for more transfers, and returns all that are acknowledged by then."""
        goal = len(self.acknowledged) + count
        wait_for(lambda: self.failures or len(self.acknowledged) >= goal, "transfers", 120)
        return set(self.acknowledged)

    def audit(self, nodes: list[Node]) -> set[str]:
        """Checks that every balance follows from the ledger, and returns its transfers."""
        ledger, expected = read_all(nodes, "ledger"), dict.fromkeys(self.accounts, BALANCE)
        for row in ledger.values():
            source, target, amount = row.split()
            expected[source] -= int(amount)
            expected[target] += int(amount)
        assert {key: int(value) for key, value in read_all(nodes, "bank").items()} == expected
        return set(ledger)


def read_all(nodes: list[Node], keyspace: str) -> dict[str, str]:
    reply = expect(200, nodes, "GET", f"/v1/kv/{keyspace}").json()
    assert not reply["more"]
    return {entry["key"]: entry["value"] for entry in reply["entries"]}


def run_scenario(*scenarios: Callable[[str], None]) -> None:
    """The arguments are the sdb program and the name of a scenario."""
    seed = int(os.environ.get("SEED", "1"))
    print(f"SEED={seed}")
    random.seed(seed)
    {scenario.__name__: scenario for scenario in scenarios}[sys.argv[2]](sys.argv[1])
