# SPDX-License-Identifier: Apache-2.0
"""Stopped upgrades and refusals, with $SDB_PREVIOUS. usage: old_release_scenarios.py SDB NAME"""
import contextlib
import os
import signal
from typing import Iterator

from operation_steps import Bank, expect, read_replica, run_scenario, send
from upgrade_data import KINDS, STALE, Load
from cluster_harness import Cluster, Node, wait_for

PREVIOUS = os.environ["SDB_PREVIOUS"]
CAUSE = "runs a release of sdb before 0.6.0"


def restart(nodes: list[Node], program: str, number: int = signal.SIGTERM) -> None:
    for node in nodes:
        assert node.stop(number) == 0 or number == signal.SIGKILL, node.log()
    for node in nodes:
        node.command[0] = program
        assert node.start(), node.log()


def insert(nodes: list[Node], number: int) -> None:
    expect(200, nodes, "POST", "/v1/sql", {"sql": "CREATE TABLE IF NOT EXISTS t(n)"})
    expect(200, nodes, "POST", "/v1/sql", {"sql": f"INSERT INTO t VALUES ({number})"})


def numbers(node: Node) -> list[int]:
    reply = send([node], "POST", f"/v1/sql{STALE}", {"sql": "SELECT n FROM t ORDER BY n"})
    return [row[0] for row in reply.json().get("rows", [])]


def await_numbers(nodes: list[Node], expected: list[int]) -> None:
    wait_for(lambda: all(numbers(node) == expected for node in nodes), f"the rows {expected}")


def await_refusal(node: Node, old: list[Node]) -> None:
    ids = {member.id for member in old}
    wait_for(lambda: ids == {m["id"] for m in node.status()["members"] if m["health"] == "too_old"},
             f"{node.name} to refuse the old members")
    wait_for(lambda: node.log().count(CAUSE) == len(old), "one warning for each")


def stopped(sdb: str) -> None:
    """All members are killed, and start again with this build."""
    with Cluster(PREVIOUS) as cluster:
        members = cluster.nodes
        insert(members, 1)
        with Bank(members) as bank:
            bank.advance()
        restart(members, sdb, signal.SIGKILL)
        cluster.wait_until_healthy()
        insert(members, 2)
        await_numbers(members, [1, 2])
        bank.transfer()
        assert bank.audit(members) == set(bank.acknowledged)
        assert not any(CAUSE in node.log() for node in members)


def stopped_with_all_kinds(sdb: str) -> None:
    with Cluster(PREVIOUS) as cluster:
        with Load(cluster.nodes) as load:
            load.advance()
        restart(cluster.nodes, sdb, signal.SIGKILL)
        for name in KINDS:
            load.write(name)
        load.check(cluster.nodes)


def mixed(sdb: str) -> None:
    """The side with the majority goes on, and the other one catches up after the upgrade."""
    with Cluster(PREVIOUS) as cluster:
        first, second, third = members = cluster.nodes
        bank = Bank(members)
        insert(members, 1)
        await_numbers(members, [1])
        restart([first], sdb)
        await_refusal(first, [second, third])
        insert([second, third], 2)
        await_numbers([second, third], [1, 2])
        assert numbers(first) == [1] and not first.status()["leader"]
        bank.nodes = [second, third]
        bank.transfer()
        restart([second], sdb)
        insert([first, second], 3)
        await_refusal(second, [third])
        assert numbers(third) == [1, 2]
        restart([third], sdb)
        await_numbers(members, [1, 2, 3])
        cluster.wait_until_healthy()
        assert bank.audit(members) == set(bank.acknowledged)


def old_joiner(sdb: str) -> None:
    with Cluster(sdb, size=1) as cluster:
        (leader,) = cluster.nodes
        cluster.sdb = PREVIOUS
        late = cluster.new_node("--join", leader.address, "--set", "cluster.join_timeout=2s")
        late.start()
        assert late.process.wait(120) == 1, late.log()
        assert "refused a join" in leader.log() and CAUSE in leader.log(), leader.log()
        assert len(leader.status()["members"]) == 1
        insert([leader], 1)


def new_joiner(sdb: str) -> None:
    """It must not become a voter, without which the old leader would have no quorum."""
    with Cluster(PREVIOUS, size=1) as cluster:
        (leader,) = cluster.nodes
        cluster.sdb = sdb
        late = cluster.new_node("--join", leader.address)
        late.start()
        assert late.process.wait(120) == 1, late.log()
        assert f"cannot join: the cluster {CAUSE}" in late.log(), late.log()
        assert [member["role"] for member in leader.status()["members"]] == ["leader", "learner"]
        insert([leader], 1)
        restart([leader], sdb)
        assert late.start(), late.log()
        await_numbers([late], [1])


@contextlib.contextmanager
def old_pair() -> Iterator[tuple[Node, Node]]:
    """A primary and its replica, which both have the number 1."""
    cluster = Cluster(PREVIOUS, ("--no-auth",))
    with cluster.without_waiting():
        primary = cluster.new_node()
        primary.command = [PREVIOUS, "serve", "primary.sdb", "--no-auth", "--listen", primary.http]
        assert primary.start(), primary.log()
        with read_replica(cluster, primary, PREVIOUS) as replica:
            insert([primary], 1)
            await_numbers([replica], [1])
            yield primary, replica


def upgrade_in_turn(sdb: str, is_primary_first: bool, is_refused: bool) -> None:
    with old_pair() as (primary, replica):
        first, second = (primary, replica) if is_primary_first else (replica, primary)
        restart([first], sdb)
        insert([primary], 2)
        if is_refused:
            wait_for(lambda: CAUSE in replica.log() and CAUSE in first.log(), "the refusal")
            assert numbers(replica) == [1]
        else:
            await_numbers([replica], [1, 2])
        if is_refused and not is_primary_first:
            reply = replica.request("POST", "/v1/replica/promote", {})
            assert reply.status == 409 and CAUSE in reply.json()["error"], reply
        insert([primary], 3)
        restart([second], sdb)
        insert([primary], 4)
        await_numbers([primary, replica], [1, 2, 3, 4])


def primary_first(sdb: str) -> None:
    upgrade_in_turn(sdb, True, False)


def replica_first(sdb: str) -> None:
    upgrade_in_turn(sdb, False, False)


def refused_replica(sdb: str) -> None:
    upgrade_in_turn(sdb, True, True)


def refused_primary(sdb: str) -> None:
    upgrade_in_turn(sdb, False, True)


def stopped_pair(sdb: str) -> None:
    with old_pair() as (primary, replica):
        restart([primary, replica], sdb, signal.SIGKILL)
        insert([primary], 2)
        await_numbers([primary, replica], [1, 2])
        assert CAUSE not in primary.log() + replica.log()


run_scenario(stopped, stopped_with_all_kinds, mixed, old_joiner, new_joiner, primary_first,
             replica_first, refused_replica, refused_primary, stopped_pair)
