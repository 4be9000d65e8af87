# SPDX-License-Identifier: Apache-2.0
"""The application of test_fastapi.py. Each request adds 1 to a counter, and sends its number."""

import asyncio

from fastapi import BackgroundTasks, Depends, FastAPI, HTTPException, Request
from fastapi.responses import JSONResponse, RedirectResponse, StreamingResponse

import sdb.fastapi

SCHEMA = """
CREATE TABLE counter(id INTEGER PRIMARY KEY, n INTEGER);
INSERT INTO counter VALUES (1, 0);
CREATE TABLE child(parent REFERENCES counter DEFERRABLE INITIALLY DEFERRED);
"""
# The status of each outcome. Those below 300 commit.
OUTCOMES = {"ok": 200, "background": 200, "stream": 200, "raise": 500, "reject": 402, "reply": 409,
            "redirect": 307, "orphan": 500}
DB, ASYNC_DB = Depends(sdb.fastapi.connection), Depends(sdb.fastapi.async_connection)


class Moved(Exception):
    pass


def setup(db):
    db.executescript("PRAGMA synchronous = OFF; PRAGMA foreign_keys = ON")


def count(db, number, outcome):
    db.queue("mail").send(str(number))
    (n,), = db.execute("SELECT n FROM counter")
    db.execute("UPDATE counter SET n = ?", [n + 1])
    if outcome == "orphan":
        db.execute("INSERT INTO child VALUES (2)")  # which fails the commit


def respond(outcome):
    if outcome == "raise":
        raise KeyError("expected")
    if outcome == "reject":
        raise HTTPException(402)
    if outcome == "redirect":
        raise Moved
    if outcome == "stream":
        return StreamingResponse(iter("ab"))
    return JSONResponse(outcome, 409 if outcome == "reply" else 200)


def create_app(database="test.sdb", **options):
    app = FastAPI()
    app.add_middleware(sdb.fastapi.Transactions, database=database, setup=setup,
                       **{"timeout": 60, **options})
    app.add_exception_handler(Moved, lambda request, error: RedirectResponse("/"))

    @app.api_route("/def/{outcome}/{number}", methods=["GET", "POST"])
    def in_thread(outcome: str, number: int, tasks: BackgroundTasks, db=DB):
        count(db, number, outcome)
        if outcome in ("background", "orphan"):
            tasks.add_task(db.queue("audit").send, str(number))
        return respond(outcome)

    @app.api_route("/async/{outcome}/{number}", methods=["GET", "POST"])
    async def in_task(outcome: str, number: int, tasks: BackgroundTasks, request: Request,
                      db=ASYNC_DB):
        async def audit():
            await (await db.queue("audit")).send(str(number))

        await request.body()
        async with db.transaction():
            await asyncio.gather(db.run_sync(lambda db: count(db, number, outcome)))
        if outcome in ("background", "orphan"):
            tasks.add_task(audit)
        return respond(outcome)

    return app
