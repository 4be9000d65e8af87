# SPDX-License-Identifier: Apache-2.0
"""A help desk on FastAPI: tables, search, a queue and jobs in one file. See README.md.

    DESK_DB=desk.sdb uvicorn desk:app --workers 2
"""

import os
import re
import zlib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from typing import Annotated, Any

from fastapi import Depends, FastAPI, HTTPException
from pydantic import BaseModel, Field

import sdb
import sdb.asyncio
import sdb.fastapi

PATH = os.environ.get("DESK_DB", "desk.sdb")
ESCALATE_AFTER = float(os.environ.get("DESK_ESCALATE_SECONDS", "3600"))
DIMENSIONS = 64
SCHEMA = [
    f"""CREATE TABLE IF NOT EXISTS ticket(
          id INTEGER PRIMARY KEY AUTOINCREMENT, reference TEXT NOT NULL UNIQUE, body TEXT NOT NULL,
          embedding VECTOR({DIMENSIONS}) NOT NULL, closed INTEGER NOT NULL DEFAULT 0) STRICT""",
    """CREATE TABLE IF NOT EXISTS note(
          ticket INTEGER NOT NULL REFERENCES ticket ON DELETE CASCADE,
          body TEXT NOT NULL) STRICT""",
    "CREATE TABLE IF NOT EXISTS receipt(reference TEXT NOT NULL) STRICT",
    "CREATE INDEX IF NOT EXISTS note_ticket ON note(ticket)",
    "CREATE INDEX IF NOT EXISTS ticket_words ON ticket USING fulltext(body) "
    "WITH (tokenize = 'english')",
    "CREATE INDEX IF NOT EXISTS ticket_near ON ticket USING vector(embedding)",
]


def words_of(text: str) -> list[str]:
    return re.findall(r"\w+", text.lower())


def embed(text: str) -> Any:
    """Stands in for an embedding model: counts the words by their hashes."""
    counts = [1.0] + [0.0] * (DIMENSIONS - 1)
    for word in words_of(text):
        counts[zlib.crc32(word.encode()) % DIMENSIONS] += 1
    return sdb.vector(counts)


def escalate(job: sdb.JobCall) -> None:
    with job.transaction() as db:  # commits with the job's success, so exactly once
        db.execute("INSERT INTO note SELECT id, 'escalated' FROM ticket "
                   "WHERE id = ? AND NOT closed", [job.json()])


def send_receipts(job: sdb.JobCall) -> None:
    with job.transaction() as db:
        receipts = db.queue("receipts")
        for message in receipts.receive(100):
            db.execute("INSERT INTO receipt VALUES (?)", [message.body.decode()])
            receipts.ack(message)


def configure(db: sdb.Connection) -> None:
    db.execute("PRAGMA foreign_keys = ON")


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    with closing(sdb.connect(PATH)) as setup:
        configure(setup)  # a SQL job has the settings of the connection that schedules it
        with setup.transaction(immediate=True):
            for statement in SCHEMA:
                setup.execute(statement)
            setup.queue("receipts")
            setup.jobs.schedule("receipts", every=1, callback="send_receipts", timeout=5)
            setup.jobs.schedule("purge", every=ESCALATE_AFTER,
                                sql="DELETE FROM ticket WHERE closed")
    callbacks = {"escalate": escalate, "send_receipts": send_receipts}
    async with sdb.asyncio.connect(PATH) as db, db.jobs.start(callbacks):
        yield


app = FastAPI(lifespan=lifespan)
app.add_middleware(sdb.fastapi.Transactions, database=PATH, setup=configure)
connection = Depends(sdb.fastapi.connection)


class Note(BaseModel):
    body: Annotated[str, Field(min_length=1, max_length=10_000)]


class Ticket(Note):
    reference: Annotated[str, Field(min_length=1, max_length=100)]


@app.post("/tickets", status_code=201)
def open_ticket(ticket: Ticket, db: sdb.Connection = connection) -> dict[str, int]:
    """Stores the ticket, its index entries, its receipt and its job, or none of them."""
    db.queue("receipts").send(ticket.reference)
    added = db.execute("INSERT INTO ticket(reference, body, embedding) VALUES (?, ?, ?) "
                       "ON CONFLICT DO NOTHING RETURNING id",
                       [ticket.reference, ticket.body, embed(ticket.body)]).fetchall()
    if not added:
        raise HTTPException(409, "this reference is in use")  # rolls the message back
    (number,), = added
    db.jobs.schedule(f"escalate-{number}", delay=ESCALATE_AFTER, callback="escalate",
                     payload=number, timeout=5)
    return {"id": number}


@app.post("/tickets/{reference}/close")
def close_ticket(reference: str, note: Note, db: sdb.Connection = connection) -> dict[str, int]:
    closed = db.execute("UPDATE ticket SET closed = 1 WHERE reference = ? RETURNING id",
                        [reference]).fetchall()
    if not closed:
        raise HTTPException(404, "there is no such ticket")
    (number,), = closed
    db.execute("INSERT INTO note VALUES (?, ?)", [number, note.body])
    db.jobs.delete(f"escalate-{number}")
    return {"id": number}


@app.get("/search")
def search(q: str, db: sdb.Connection = connection) -> dict[str, list[str]]:
    """Finds the tickets that have all words, and those that are most alike."""
    query = " ".join(f'"{word}"' for word in words_of(q))  # quoted, so that none is an operator
    if not query:
        raise HTTPException(422, "q has no word")
    matching = db.execute("SELECT reference FROM ticket WHERE ticket MATCH ? "
                          "ORDER BY bm25(ticket) LIMIT 10", [query])
    similar = db.execute("SELECT reference FROM ticket "
                         "ORDER BY cosine_distance(embedding, ?) LIMIT 3", [embed(q)])
    return {"matching": [row[0] for row in matching], "similar": [row[0] for row in similar]}


@app.get("/totals")
def totals(db: sdb.Connection = connection) -> dict[str, int]:
    tickets, notes, sent = db.execute(
        "SELECT (SELECT count(*) FROM ticket), (SELECT count(*) FROM note), "
        "(SELECT count(*) FROM receipt)").fetchone()
    return {"tickets": tickets, "notes": notes, "sent": sent,
            "unsent": db.queue("receipts").stats().ready}
