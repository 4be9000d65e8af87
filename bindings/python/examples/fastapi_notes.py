# SPDX-License-Identifier: Apache-2.0
"""A notes service. Each request stores rows, a vector and a job in one transaction.

    NOTES_DB=notes.sdb uvicorn fastapi_notes:app
    curl localhost:8000/notes --json '{"title": "Tea", "embedding": [1, 0, 0], "tags": ["hot"]}'
    curl localhost:8000/search --json '{"embedding": [1, 0.2, 0]}'
    curl -X POST 'localhost:8000/reviews?wait=10'
"""

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import FastAPI, HTTPException, Query
from pydantic import BaseModel, Field

import sdb.asyncio

SCHEMA = """
CREATE TABLE IF NOT EXISTS note(
  id INTEGER PRIMARY KEY, title TEXT UNIQUE, embedding VECTOR(3), reviewed BOOLEAN DEFAULT FALSE
) STRICT;
CREATE TABLE IF NOT EXISTS tag(note INTEGER, name TEXT, PRIMARY KEY (note, name)) STRICT;
CREATE INDEX IF NOT EXISTS note_near ON note USING vector(embedding);
"""
Coordinate = Annotated[float, Field(ge=-1, le=1)]


class Point(BaseModel):
    embedding: tuple[Coordinate, Coordinate, Coordinate]


class Note(Point):
    title: str
    tags: list[str] = []


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    path = os.environ.get("NOTES_DB", "notes.sdb")
    async with sdb.asyncio.connect(path) as db:
        await db.executescript(SCHEMA)
        app.state.db, app.state.reviews = db, await db.queue("reviews")
        yield


app = FastAPI(lifespan=lifespan)


@app.post("/notes", status_code=201)
async def add_note(note: Note) -> int:
    """Store a note and ask for its review. A repeated title or tag stores nothing."""
    try:
        async with app.state.db.transaction(immediate=True) as db:
            added = await db.execute("INSERT INTO note(title, embedding) VALUES (?, ?)",
                                     [note.title, sdb.vector(note.embedding)])
            number: int = added.lastrowid
            await app.state.reviews.send(str(number))
            await db.executemany("INSERT INTO tag VALUES (?, ?)", [(number, t) for t in note.tags])
    except sdb.IntegrityError as error:
        raise HTTPException(409, str(error)) from error
    return number


@app.post("/search")
async def search(point: Point) -> list[str]:
    """Return the titles of the 3 nearest notes."""
    rows = await app.state.db.execute(
        "SELECT title FROM note ORDER BY cosine_distance(embedding, ?) LIMIT 3",
        [sdb.vector(point.embedding)],
    )
    return [title async for title, in rows]


@app.post("/reviews")
async def review(wait: Annotated[float, Query(ge=0, le=60)] = 0) -> int | None:
    """Do the next job, and return its note. Other requests run while this one waits."""
    for job in await app.state.reviews.receive(wait=wait):
        async with app.state.db.transaction(immediate=True) as db:
            await db.execute("UPDATE note SET reviewed = TRUE WHERE id = ?", [int(job.body)])
            await app.state.reviews.ack(job)
        return int(job.body)
    return None
