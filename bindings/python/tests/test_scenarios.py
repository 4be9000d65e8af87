# SPDX-License-Identifier: Apache-2.0
"""Runs the scenarios that both packages share. bindings/README.md defines their steps."""

import asyncio
import json
import re
from contextlib import suppress
from pathlib import Path

import sdb
import sdb.asyncio
from support import ENDLESS, DatabaseTest

SCENARIOS = json.loads((Path(__file__).parents[2] / "scheduler-scenarios.json").read_text())
QUERY = "SELECT coalesce(group_concat(n), 'none') FROM (SELECT n FROM t ORDER BY n)"
ERRORS = {
    "conflict": "^ConflictError", "constraint": "^IntegrityError", "busy": "database is locked",
    "closed": "closed database", "refused": "rolled back|already ended", "failed": "^KeyError",
}


def outcome_of(task):
    if task.cancelled():
        return "cancelled"
    if not task.exception():
        return str(task.result() or "ok")
    text = repr(task.exception())
    return next((name for name, pattern in ERRORS.items() if re.search(pattern, text)), text)


class Calls:
    """Each method is a call of the table."""

    def __init__(self, db, other):
        self.db, self.other = db, other
        self.transactions = {}

    async def write(self, name, number):
        await self.db.execute("INSERT INTO t VALUES (?)", [int(number)])

    async def read(self, name, query=QUERY):
        return (await (await self.db.execute(query)).fetchone())[0]

    def main_read(self, name):
        return self.read(name, QUERY + " WHERE NOT EXISTS (SELECT * FROM temp.empty)")

    def endless_read(self, name):
        return self.read(name, ENDLESS + "SELECT count(*) FROM n")

    async def endless_write(self, name):
        await self.db.execute(f"INSERT INTO t {ENDLESS} SELECT count(*) FROM n")

    def begin(self, name, mode=None):
        async def serve():
            while True:
                (await inbox.get())()
                inbox.task_done()

        async def run():
            async with self.db.transaction(immediate=mode == "immediate"):
                begun.set_result(asyncio.create_task(serve()))
                if not await commits:
                    raise KeyError

        begun, commits, inbox = asyncio.Future(), asyncio.Future(), asyncio.Queue()
        self.transactions[name] = begun, commits, inbox
        return run()

    def retry(self, name, conflicts, timeout=None):
        async def attempt(db):
            nonlocal attempts
            attempts += 1
            await self.write(name, attempts)
            await db.execute("UPDATE hot SET n = n + 1")
            if attempts <= int(conflicts):
                with suppress(sdb.OperationalError):  # the attempt has the lock
                    self.other.execute("UPDATE hot SET n = n + 1")
            return attempts

        attempts = 0
        return self.db.run_transaction(attempt, timeout=timeout and int(timeout) / 1000)

    def close(self, name):
        return self.db.close()


class ScenarioTest(DatabaseTest):
    def start(self, verb, *words):
        if verb == "outside":
            with self.calls.db.outside_transaction():
                return self.start(*words)
        call = getattr(self.calls, verb.replace("-", "_"))
        self.tasks[words[0]] = asyncio.create_task(call(*words))

    async def step(self, verb, name=None, *words):
        if verb in ("in", "commit", "fail"):
            begun, commits, inbox = self.calls.transactions[name]
            await begun
            if verb != "in":
                return commits.set_result(verb == "commit")
            inbox.put_nowait(lambda: self.start(*words))
            await inbox.join()
        elif verb == "expect":
            await asyncio.wait([self.tasks[name]])
            self.assertEqual(outcome_of(self.tasks.pop(name)), words[0])
        elif verb == "waits":
            for _ in range(4):
                await asyncio.sleep(0.002)
            self.assertEqual(self.tasks[name].done() and outcome_of(self.tasks[name]), False)
        elif verb == "cancel":
            self.tasks[name].cancel()
        elif verb in ("lock", "unlock"):
            self.calls.other.execute("BEGIN IMMEDIATE" if verb == "lock" else "COMMIT")
        elif verb == "stored":
            self.assertEqual(self.value(QUERY), name)
        else:
            self.start(verb, name, *words)

    async def play(self, rule, steps, differs=None, timeout=600_000, readers=8):
        self.db.executescript("CREATE TABLE t(n UNIQUE); CREATE TABLE hot AS SELECT 0 AS n")
        db = await sdb.asyncio.connect(self.path, timeout / 1000, readers=readers)
        await db.executescript("PRAGMA synchronous = OFF; CREATE TEMP TABLE empty(n)")
        self.calls, self.tasks = Calls(db, self.connect(timeout=0, autocommit=True)), {}
        self.assertEqual(bool(differs), any(": " in step for step in steps))
        for step in steps:
            try:
                if not step.startswith("node: "):
                    async with asyncio.timeout(60):
                        await self.step(*step.removeprefix("python: ").split())
            except Exception as error:
                error.add_note(f"at the step: {step}")
                raise
        self.assertEqual(list(self.tasks), [])
        await db.close()


def add_test(group, scenario):
    name = re.sub(r"\W+", "_", f"test {group} {scenario['rule']}")
    assert not hasattr(ScenarioTest, name)
    setattr(ScenarioTest, name, lambda self: asyncio.run(self.play(**scenario)))


for group, scenarios in SCENARIOS.items():
    for scenario in scenarios:
        add_test(group, scenario)
