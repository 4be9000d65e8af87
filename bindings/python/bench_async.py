# SPDX-License-Identifier: Apache-2.0
"""Compares sdb.asyncio with aiosqlite: point reads by CPU time, and a FastAPI application.

Both sides run the same code on one shared connection, and sync each commit. The application gets
80 % point reads, 10 % lists of 20 rows and 10 % inserts, from 32 keep-alive connections of wrk.
"""

import asyncio
import pathlib
import re
import socket
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any

import aiosqlite
import fastapi
import uvicorn

import sdb.asyncio

ROUNDS = 3
ROWS = 10_000
READS = 9_600
SECONDS = 4
SYSTEMS = "sdb", "aiosqlite"
SCHEMA = f"""
PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
CREATE TABLE note(id INTEGER PRIMARY KEY, title TEXT, score REAL);
WITH RECURSIVE n(i) AS (VALUES (0) UNION ALL SELECT i + 1 FROM n WHERE i < {ROWS})
INSERT INTO note SELECT i, 'note ' || i, i / 7.0 FROM n"""
REQUESTS = f"""
function request()
  local kind, id = math.random(10), math.random({ROWS})
  return wrk.format(kind == 1 and "POST" or "GET", (kind == 2 and "/pages/" or "/notes/") .. id)
end"""


@asynccontextmanager
async def database(system: str, folder: str) -> AsyncIterator[Any]:
    path = f"{folder}/notes.db"
    async with (sdb.asyncio.connect(path) if system == "sdb"
                else aiosqlite.connect(path, isolation_level=None)) as db:
        await db.executescript(SCHEMA)
        yield db


async def read_note(db: Any, number: int) -> Any:
    cursor = await db.execute("SELECT id, title, score FROM note WHERE id = ?", (number,))
    return await cursor.fetchone()


async def reads_per_cpu_second(system: str, folder: str, tasks: int) -> float:
    async def read(first: int) -> None:
        for step in range(first, READS, tasks):
            number = step * 7919 % ROWS
            assert (await read_note(db, number))[0] == number

    async with database(system, folder) as db:
        start = time.process_time()
        await asyncio.gather(*map(read, range(tasks)))
        return READS / (time.process_time() - start)


async def serve(system: str, folder: str, descriptor: str) -> None:
    async def show(number: int) -> Any:
        return await read_note(db, number)

    async def page(number: int) -> Any:
        cursor = await db.execute("SELECT * FROM note WHERE id >= ? ORDER BY id LIMIT 20", [number])
        return await cursor.fetchall()

    async def add(number: int) -> Any:
        cursor = await db.execute("INSERT INTO note(title, score) VALUES ('new', ?)", [number])
        return cursor.lastrowid

    app = fastapi.FastAPI()
    app.get("/notes/{number}")(show)
    app.get("/pages/{number}")(page)
    app.post("/notes/{number}")(add)
    async with database(system, folder) as db:
        server = uvicorn.Server(uvicorn.Config(app, log_level="warning"))
        await server.serve([socket.socket(fileno=int(descriptor))])


def requests_per_second(system: str, folder: str) -> float:
    script = pathlib.Path(folder, "requests.lua")
    script.write_text(REQUESTS)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        server = subprocess.Popen(
            [sys.executable, "-BP", __file__, system, folder, str(listener.fileno())],
            pass_fds=[listener.fileno()])
    try:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url + "/notes/1").close()
        report = subprocess.check_output(
            ["wrk", "-t1", "-c32", f"-d{SECONDS}", "-s", str(script), url], text=True)
    finally:
        server.terminate()
        server.wait()
    rate = re.search(r"Requests/sec: +([\d.]+)", report)
    assert rate and "Non-2xx" not in report and "errors" not in report, report
    return float(rate[1])


def compare(work: str, measure: Callable[[str, str], float]) -> None:
    rates: dict[str, list[float]] = {system: [] for system in SYSTEMS}
    for system in SYSTEMS * ROUNDS:
        with tempfile.TemporaryDirectory(dir=".") as folder:
            rates[system].append(measure(system, folder))
    ours, theirs = (statistics.median(rates[system]) for system in SYSTEMS)
    print(f"| {work} | {ours:,.0f} | {theirs:,.0f} | {ours / theirs:.2f} |", flush=True)


def main() -> None:
    print(f"sdb {sdb.__version__}, aiosqlite {aiosqlite.__version__}, "
          f"SQLite {sqlite3.sqlite_version}, FastAPI {fastapi.__version__}, "
          f"Python {sys.version.split()[0]}")
    print("\n| work | sdb | aiosqlite | ratio |\n|---|--:|--:|--:|")
    compare("point reads per CPU second, 1 task",
            lambda system, folder: asyncio.run(reads_per_cpu_second(system, folder, 1)))
    compare("point reads per CPU second, 32 tasks",
            lambda system, folder: asyncio.run(reads_per_cpu_second(system, folder, 32)))
    compare("FastAPI requests per second", requests_per_second)


if __name__ == "__main__":
    asyncio.run(serve(*sys.argv[1:])) if sys.argv[1:] else main()
