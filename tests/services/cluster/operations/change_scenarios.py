# SPDX-License-Identifier: Apache-2.0
"""Changes to a cluster under load. usage: change_scenarios.py SDB NAME"""
import os
import signal
import subprocess
import sys
import uuid
from pathlib import Path
from typing import Callable

from operation_steps import (Bank, expect, found_cluster, read_replica, run_scenario, run_sdb,
                             settle)
from cluster_harness import FAST_TIMERS, Cluster, Node, wait_for


class MixedBank(Bank):
    """Each transfer is followed by a row in the main database."""

    def __init__(self, nodes: list[Node]) -> None:
        super().__init__(nodes)
        self.rows: list[str] = []
        expect(200, nodes, "POST", "/v1/sql", {"sql": "CREATE TABLE log(name TEXT)"})

    def transfer(self) -> None:
        name = uuid.uuid4().hex
        expect(200, self.nodes, "POST", "/v1/sql",
               {"sql": "INSERT INTO log VALUES (?)", "params": [name]})
        self.rows.append(name)
        super().transfer()

    def check(self, nodes: list[Node]) -> None:
        assert self.audit(nodes) == set(self.acknowledged)
        for node in nodes:
            rows = expect(200, [node], "POST", "/v1/sql", {"sql": "SELECT name FROM log"}).json()
            assert sorted(row[0] for row in rows["rows"]) == sorted(self.rows)


def restart_each(cluster: Cluster, bank: Bank, change: Callable[[Node], None],
                 nodes: list[Node] | None = None) -> None:
    """The other two nodes must make progress without each one."""
    for node in nodes or cluster.nodes[:3]:
        assert node.stop(signal.SIGTERM) == 0, node.log()
        bank.advance(8)
        change(node)
        assert node.start(), node.log()
        expect(200, [node], "GET", "/v1/kv")


def secret(sdb: str) -> None:
    secrets = {"old": "o" * 32, "new": "n" * 32}

    def install(node: Node, own: str, accepted: str) -> None:
        for kind, name in (("own", own), ("accepted", accepted)):
            Path(f"{node.name}.{kind}").touch(0o600)
            Path(f"{node.name}.{kind}").write_text(secrets[name])
        node.command = [word for word in node.command if "secret" not in word]
        node.command += [f"--secret-file={node.name}.own",
                         f"--set=cluster.accepted_secret_file={node.name}.accepted"]

    Path("first").touch(0o600)
    Path("first").write_text(secrets["old"])
    with Cluster(sdb, (*FAST_TIMERS, "--secret-file=first")) as cluster:
        with MixedBank(cluster.nodes[:]) as bank:
            for own, accepted in (("old", "new"), ("new", "old"), ("new", "new")):
                restart_each(cluster, bank, lambda node: install(node, own, accepted))
        bank.check(cluster.nodes)
        assert not any("different cluster secret" in node.log() for node in cluster.nodes)
        stranger = cluster.new_node("--join", cluster.nodes[0].address)
        stranger.start()
        assert stranger.process.wait() == 1 and "different cluster secret" in stranger.log()


def certificates(sdb: str) -> None:
    """A reload affects only new connections, so the test then restarts each node."""
    for name in ("old", "new"):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", f"{name}.key", "-out",
                        f"{name}.pem"], check=True, capture_output=True)

    def install(own: str, *authorities: str) -> None:
        Path("ca.pem").write_text("".join(Path(f"{name}.pem").read_text() for name in authorities))
        for ending in ("pem", "key"):
            Path(f"node.{ending}").write_text(Path(f"{own}.{ending}").read_text())

    install("old", "old")
    files = ("tls_ca=ca.pem", "tls_certificate=node.pem", "tls_key=node.key")
    with Cluster(sdb, (*FAST_TIMERS, *(f"--set=cluster.{file}" for file in files))) as cluster:
        with MixedBank(cluster.nodes[:]) as bank:
            steps = (("old", "old", "new"), ("new", "old", "new"), ("new", "new"))
            for count, step in enumerate(steps, 1):
                install(*step)
                for node in cluster.nodes:
                    node.process.send_signal(signal.SIGHUP)
                    wait_for(lambda: node.log().count("message=reloaded") == count, "a reload")
                    bank.advance(4)
            restart_each(cluster, bank, lambda _: None)
        bank.check(cluster.nodes)
        install("old", "old", "new")
        stranger = cluster.new_node("--join", cluster.nodes[0].address, "--set",
                                    "cluster.join_timeout=500ms")
        stranger.start()
        assert stranger.process.wait() == 1, stranger.log()


def names(sdb: str) -> None:
    """It runs again in a mount namespace, in which only its own hosts file resolves names."""
    if not os.path.exists("hosts"):
        Path("hosts").touch()
        Path("nsswitch.conf").write_text("hosts: files\n")
        os.execvp("unshare", [
            "unshare", "-rm", "sh", "-c", "mount --bind hosts /etc/hosts && "
            'mount --bind nsswitch.conf /etc/nsswitch.conf && exec "$@"', "sh",
            sys.executable, "-B", *sys.argv])
    hosts: dict[str, str] = {}

    def publish(**changes: str) -> None:
        hosts.update(changes)
        Path("hosts").write_text("".join(f"{ip} {name}\n" for name, ip in hosts.items() if ip))

    def recorded_ips() -> set[str]:
        return {member["address"].split(":")[0] for member in cluster.leader().status()["members"]}

    with Cluster(sdb) as cluster:
        ports = {node.name: node.address.split(":")[1] for node in cluster.nodes}
        seeds = ",".join(f"{name}:{port}" for name, port in ports.items())
        publish(**dict.fromkeys(ports, "127.0.0.1"))

        def move(node: Node, network: int) -> None:
            publish(**{node.name: f"127.0.{network}.{node.name[-1]}"})
            node.command = [sdb, "serve", f"{node.name}.sdb", "--listen", node.http, *FAST_TIMERS,
                            "--cluster", f"{node.name}:{ports[node.name]}", "--join", seeds]

        with MixedBank(cluster.nodes) as bank:
            restart_each(cluster, bank, lambda node: move(node, 1))
            wait_for(lambda: recorded_ips() == set(hosts.values()), "the new addresses")
            # All move at once, and each starts while only its own name resolves.
            for node in cluster.nodes:
                node.stop()
            for node in cluster.nodes:
                publish(**dict.fromkeys(ports, ""))
                move(node, 2)
                assert node.start(), node.log()
            for node in cluster.nodes:
                move(node, 2)
            bank.advance()
            wait_for(lambda: recorded_ips() == set(hosts.values()), "the new addresses")
        bank.check(cluster.nodes)


def upgrade(sdb: str) -> None:
    """Members and replicas of the previous release also apply transactions in pieces."""
    def replace_program(node: Node) -> None:
        node.command[0] = sdb

    def insert_large(table: str) -> None:
        expect(200, cluster.nodes, "POST", "/v1/sql", {
            "sql": f"CREATE TABLE {table} AS SELECT zeroblob(1000) FROM generate_series(1, 10000)"})

    def has_large(node: Node, table: str) -> bool:
        reply = node.request("POST", "/v1/sql?consistency=stale",
                             {"sql": f"SELECT count(*) FROM {table}"})
        return reply.status == 200 and reply.json()["rows"] == [[10000]]

    with Cluster(os.environ["SDB_PREVIOUS"]) as cluster:
        members = cluster.nodes[:]
        with MixedBank(members) as bank:
            bank.advance()
            restart_each(cluster, bank, replace_program, members[:2])
            expect(200, members, "POST", "/v1/cluster/transfer", {"to": members[0].id})
            bank.advance()
            insert_large("mixed")
            wait_for(lambda: has_large(members[2], "mixed"), "the old member to apply it")
            restart_each(cluster, bank, replace_program, members[2:])
            with read_replica(cluster, members[1], os.environ["SDB_PREVIOUS"]) as replica:
                insert_large("followed")
                wait_for(lambda: has_large(replica, "followed"), "the old replica to apply it")
            expect(200, cluster.nodes, "POST", "/v1/shards/rebalance", {"groups": 4})
            settle(cluster.nodes)
            bank.advance()
        bank.check(cluster.nodes)
        cluster.sdb = sdb
        run_sdb(cluster, "cluster", "backup", cluster.nodes[0].url, "all.backup")
    run_sdb(cluster, "cluster", "restore", "all.backup", "new1.sdb")
    with found_cluster(cluster, "new", 1) as restored:
        bank.check(restored.nodes)


run_scenario(secret, certificates, names, upgrade)
