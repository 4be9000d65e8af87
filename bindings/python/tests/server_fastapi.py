# SPDX-License-Identifier: Apache-2.0
"""The FastAPI application of test_servers.py. All requests of a worker share one connection."""

import asyncio
import os
from contextlib import asynccontextmanager

from fastapi import FastAPI, HTTPException, Request
from starlette.requests import ClientDisconnect

import sdb.asyncio
from support import ENDLESS

background = set()


@asynccontextmanager
async def lifespan(app):
    global db, mail
    async with sdb.asyncio.connect("test.sdb", timeout=100) as db:
        await db.execute("PRAGMA synchronous = OFF")
        mail = await db.queue("mail")
        yield
        await asyncio.gather(*background)


app = FastAPI()
app.router.lifespan_context = lifespan


@app.post("/upload/{number}")
async def upload(number: int, request: Request):
    try:
        async with db.transaction(immediate=True):
            async for part in request.stream():
                await db.execute("INSERT INTO part VALUES (?, ?)", [number, len(part)])
                if b"!" in part:
                    raise HTTPException(422)
    except ClientDisconnect:
        raise HTTPException(400)


async def audit(number):
    async with db.transaction():
        await db.execute("INSERT INTO audit VALUES (?)", [number])


@app.post("/transfer/{number}")
async def transfer(number: int, stalls: bool = False):
    async def move(account, amount):
        await db.execute("UPDATE account SET balance = balance + ? WHERE id = ?", [amount, account])

    try:
        async with asyncio.timeout(None) as timeout, db.transaction(immediate=True):
            background.add(asyncio.create_task(audit(number)))
            await asyncio.gather(move(0, -number), mail.send(str(number)))
            if stalls:
                timeout.reschedule(asyncio.get_running_loop().time() + 0.005)
                await db.execute(ENDLESS + "SELECT count(*) FROM n")
            await move(1, number)
    except TimeoutError:
        raise HTTPException(504)


@app.post("/visit/{number}")
async def visit(number: int):
    await db.execute("INSERT INTO visit VALUES (?, ?)", [number, os.getpid()])


@app.post("/report/{number}")
async def report():
    try:
        await asyncio.wait_for(db.execute(ENDLESS + "SELECT count(*) FROM n"), 0.005)
    except TimeoutError:
        raise HTTPException(504)


@app.post("/total/{number}")
async def total():
    return sum([balance async for balance, in db.execute("SELECT balance FROM account")])
