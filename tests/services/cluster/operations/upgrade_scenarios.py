# SPDX-License-Identifier: Apache-2.0
"""A rolling upgrade from the program $SDB_PREVIOUS. usage: upgrade_scenarios.py SDB NAME"""
import contextlib
import os
import signal

from operation_steps import Bank, expect, read_replica, run_scenario, send
from upgrade_data import STALE, Load
from cluster_harness import Cluster, Node, wait_for

PREVIOUS = os.environ["SDB_PREVIOUS"]
PREVIOUS_FORMAT = "0.6.0"
VIEW_STATEMENT = "CREATE MATERIALIZED VIEW IF NOT EXISTS total AS SELECT count(*) FROM note"
STATEMENTS = ("CREATE TABLE days AS SELECT day FROM sale",
              "CREATE TABLE visit(at TIMESTAMP UNIQUE, until TIMESTAMP) STRICT",
              "INSERT INTO visit(at) VALUES ('2026-01-01 10:00:00.500')")
# These store results of the current semantics version, which the previous release cannot maintain.
NEW_DEFINITIONS = ("CREATE INDEX visit_end ON visit(coalesce(until, at))",
                   "CREATE INDEX visit_last ON visit(max(until, at))", VIEW_STATEMENT)


def replace_program(node: Node, program: str, load: Load) -> None:
    assert node.stop(signal.SIGTERM) == 0, node.log()
    if "--replica-of" not in node.command and len(load.nodes) > 1:
        load.advance()
    node.command[0] = program
    assert node.start(), node.log()
    expect(200, [node], "GET", "/v1/kv")


def lead(cluster: Cluster, node: Node) -> None:
    wait_for(lambda: send(cluster.nodes, "POST", "/v1/cluster/transfer", {"to": node.id}).status ==
             200 and cluster.leader() is node, f"{node.name} to lead")


def run_statements(nodes: list[Node], readers: list[Node]) -> None:
    for statement in STATEMENTS:
        expect(200, nodes, "POST", "/v1/sql", {"sql": statement})
    query = {"sql": "SELECT count(*) FROM visit WHERE at = '2026-01-01 10:00:00.500' AND "
                    "EXISTS (SELECT 1 FROM days)"}
    for node in readers:
        wait_for(lambda: node.request("POST", f"/v1/sql{STALE}", query).json().get("rows") == [[1]],
                 f"{node.name} to read the new tables")


def expect_refused_definitions(node: Node) -> None:
    for statement in NEW_DEFINITIONS:
        reply = expect(400, [node], "POST", "/v1/sql", {"sql": statement})
        assert "has not confirmed it" in reply.json()["error"], reply


def create_definitions(nodes: list[Node], readers: list[Node]) -> None:
    for statement in NEW_DEFINITIONS:
        expect(200, nodes, "POST", "/v1/sql", {"sql": statement})
    for node in readers:
        wait_for(lambda: node.request("POST", f"/v1/sql{STALE}",
                                      {"sql": "SELECT * FROM total"}).status == 200,
                 f"{node.name} to read the view")


def report(load: Load, transfers: int) -> None:
    print(f"from {PREVIOUS_FORMAT}: {len(load.acknowledged)} writes and {transfers} transfers "
          f"acknowledged, none lost, {len(load.failures)} failed, {load.retries} attempts repeated")


def rolling(sdb: str) -> None:
    """The replica follows the member that is upgraded second, and is itself upgraded last."""
    with Cluster(PREVIOUS) as cluster, contextlib.ExitStack() as stack:
        first, second, third = members = cluster.nodes
        replica = stack.enter_context(read_replica(cluster, second, PREVIOUS))
        everyone = [*members, replica]
        with Bank(members) as bank, Load(members) as load:
            load.advance()
            replace_program(first, sdb, load)
            lead(cluster, first)
            load.advance()
            wait_for(lambda: first.status()["format"] == PREVIOUS_FORMAT, "the members' formats")
            load.check(everyone)
            lead(cluster, third)
            load.advance()
            replace_program(second, sdb, load)
            lead(cluster, second)
            wait_for(lambda: [r["format"] for r in second.call("GET", "/v1/replica")["replicas"]] ==
                     [PREVIOUS_FORMAT], "the replica's format")
            run_statements([second], everyone)
            expect_refused_definitions(second)
            load.advance()
            load.check(everyone)
            lead(cluster, third)
            replace_program(third, sdb, load)
            lead(cluster, first)
            load.advance()
            load.check([replica])
            replace_program(replica, sdb, load)
            wait_for(lambda: "format_limited_by" not in first.status(), "the version to rise")
            create_definitions(members, everyone)
            load.advance()
            bank.advance()
        load.check(everyone)
        assert bank.audit(members) == set(bank.acknowledged)
        assert all(node.is_running() for node in everyone)
        report(load, len(bank.acknowledged))


def joins(sdb: str) -> None:
    with Cluster(PREVIOUS, size=1) as cluster:
        expect(200, cluster.nodes, "POST", "/v1/sql", {"sql": "CREATE TABLE t AS SELECT 7 AS n"})
        cluster.sdb = sdb
        new = cluster.add()
        cluster.wait_until_healthy()
        lead(cluster, new)
        cluster.sdb = PREVIOUS
        cluster.add()
        cluster.wait_until_healthy()
        assert all(node.sql("SELECT n FROM t") == [[7]] for node in cluster.nodes)
        assert all(member["format"] for member in cluster.nodes[-1].status()["members"])


STORED_RESULTS = """
    CREATE TABLE cpu(at TIMESTAMP, v REAL, used INT, shift TEXT,
        due TEXT AS (date(at, shift))) STRICT;
    CREATE INDEX busy ON cpu(at) WHERE v - used > 0;
    CREATE UNIQUE INDEX shifted ON cpu(datetime(at, shift));
    CREATE TABLE disk(at TIMESTAMP, v REAL, used INT, shift TEXT) STRICT;
    CREATE MATERIALIZED VIEW hourly AS
        SELECT time_bucket('1h', at) AS hour, avg(v) FROM disk WHERE v >= 0 GROUP BY hour;
    CREATE MATERIALIZED VIEW daily AS
        SELECT date(at) AS day, sum(v) FROM disk WHERE v - used > 0 GROUP BY day"""


def results(sdb: str) -> None:
    """Old and new members lead in turn, and write to tables that store results of expressions."""
    def sql(node: Node, text: str) -> list:
        return expect(200, [node], "POST", "/v1/sql", {"sql": text}).json().get("rows")

    def insert(table: str, minute: int, shift: str) -> str:
        return (f"INSERT INTO {table}(at, v, used, shift) "
                f"VALUES ('2026-01-01 10:{minute:02}:00', {minute}, 1, '{shift}')")

    def write_and_check(node: Node, minute: int) -> None:
        lead(cluster, node)
        for table in ("cpu", "disk"):
            sql(node, f"{insert(table, minute, '+1 day')}; {insert(table, minute + 1, '+0 days')};"
                      f"UPDATE {table} SET shift = '+2 days' WHERE v = {minute};"
                      f"DELETE FROM {table} WHERE v = {minute - 1}")
        assert sql(node, "PRAGMA integrity_check") == [["ok"]]
        assert (sql(node, "SELECT * FROM daily ORDER BY 1") ==
                sql(node, "SELECT date(at), sum(v) FROM disk GROUP BY 1 ORDER BY 1"))

    def upgrade(node: Node) -> None:
        assert node.stop(signal.SIGTERM) == 0, node.log()
        node.command[0] = sdb
        assert node.start(), node.log()

    with Cluster(PREVIOUS) as cluster:
        new, old, other = cluster.nodes
        lead(cluster, old)
        sql(old, STORED_RESULTS)
        write_and_check(old, 2)
        upgrade(new)
        write_and_check(new, 4)
        reply = send([new], "POST", "/v1/sql", {"sql": insert("cpu", 4, "+2 days")})
        assert "UNIQUE" in reply.json()["error"], reply
        write_and_check(old, 6)
        write_and_check(new, 8)
        upgrade(old)
        upgrade(other)
        lead(cluster, new)
        wait_for(lambda: not new.status().get("format_limited_by"), "the cluster's version to rise")
        sql(new, insert("cpu", 30, "end of month"))
        write_and_check(new, 10)
        assert sql(new, "SELECT due FROM cpu WHERE v = 30") == [["2026-01-31"]]


def primary(sdb: str) -> None:
    """The primary is upgraded before its replica."""
    cluster = Cluster(PREVIOUS, ("--no-auth",))
    with cluster.without_waiting(), contextlib.ExitStack() as stack:
        source = cluster.new_node()
        source.command = [PREVIOUS, "serve", "primary.sdb", "--no-auth", "--listen", source.http,
                          "--resp", source.resp]
        assert source.start(), source.log()
        replica = stack.enter_context(read_replica(cluster, source, PREVIOUS))
        with Load([source]) as load:
            load.advance()
            replace_program(source, sdb, load)
            load.advance()
            wait_for(lambda: source.call("GET", "/v1/replica")["format"] == PREVIOUS_FORMAT,
                     "the format")
            run_statements([source], [replica])
            expect_refused_definitions(source)
            load.check([source, replica])
            replace_program(replica, sdb, load)
            wait_for(lambda: "format_limited_by" not in source.call("GET", "/v1/replica"),
                     "the upgrade")
            create_definitions([source], [replica])
            load.advance()
        load.check([source, replica])
        report(load, 0)


run_scenario(rolling, joins, results, primary)
