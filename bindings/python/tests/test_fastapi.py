# SPDX-License-Identifier: Apache-2.0
"""sdb.fastapi, called through ASGI and in forked workers."""

import asyncio
import contextlib
import random
import threading
import unittest
from datetime import datetime

import sdb
import sdb.fastapi
import test_servers
from support import IS_FULL, DatabaseTest, has, in_threads, needs
from test_sharing import contents

if has("fastapi"):
    import anyio.to_thread
    from fastapi import BackgroundTasks, Depends, FastAPI
    from fastapi.middleware import Middleware
    from fastapi.responses import StreamingResponse
    from server_requests import ASYNC_DB, DB, OUTCOMES, SCHEMA, count, create_app, respond
    from starlette.middleware.base import BaseHTTPMiddleware


def prepare(db):
    db.executescript(SCHEMA)
    db.queue("mail"), db.queue("audit")


def stored(db):
    """Return the numbers of the requests that have committed, which the counter must match."""
    numbers = sorted(int(message.body) for message in db.queue("mail").peek(1000))
    assert db.execute("SELECT n FROM counter").fetchall() == [(len(numbers),)]
    return numbers


@needs("fastapi")
class RequestTest(DatabaseTest, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        prepare(self.db)
        self.errors = []
        self.app = await self.start()

    async def start(self, **options):
        return await self.enterAsyncContext(self.lifespan(create_app(self.path, **options)))

    @contextlib.asynccontextmanager
    async def lifespan(self, app):
        events, replies = asyncio.Queue(), asyncio.Queue()
        lifespan = asyncio.create_task(app({"type": "lifespan"}, events.get, replies.put))
        await events.put({"type": "lifespan.startup"})
        await replies.get()
        yield app
        await events.put({"type": "lifespan.shutdown"})
        await lifespan

    async def request(self, method, path, on_start=lambda: None, body=b""):
        async def send(message):
            replies.append(message)
            if message["type"] == "http.response.start":
                on_start()

        replies, messages = [], asyncio.Queue()
        messages.put_nowait({"type": "http.request", "body": body})
        try:
            await self.app({"type": "http", "method": method, "path": path, "headers": [],
                            "query_string": b""}, messages.get, send)
        except Exception as error:
            self.errors.append(error)
        self.body = b"".join(reply.get("body", b"") for reply in replies)
        return replies[0]["status"]

    async def test_outcome_is_stored_before_the_reply(self):
        expected, seen = [], []
        cases = [(method, kind, outcome) for method in ("POST", "GET") for kind in ("def", "async")
                 for outcome in OUTCOMES]
        for number, (method, kind, outcome) in enumerate(cases):
            status = await self.request(method, f"/{kind}/{outcome}/{number}",
                                        lambda: seen.append(stored(self.db)))
            expected += [number] if status < 300 else []
            self.assertEqual((status, seen.pop(), stored(self.db)),
                             (OUTCOMES[outcome], expected, expected), cases[number])
        self.assertEqual([type(error) for error in self.errors], [KeyError, sdb.IntegrityError] * 4)
        self.assertEqual(self.db.queue("audit").stats().ready, 4)

    async def test_other_middleware_may_surround_it_or_lie_within(self):
        async def forward(request, call_next):
            return await call_next(request)

        expected = []
        for position in 0, 1:
            self.app = create_app(self.path)
            self.app.user_middleware.insert(position,
                                            Middleware(BaseHTTPMiddleware, dispatch=forward))
            self.app.middleware_stack = self.app.build_middleware_stack()
            async with self.lifespan(self.app):
                for number, (outcome, status) in enumerate(OUTCOMES.items(), 100 * position):
                    self.assertEqual(await self.request("POST", f"/def/{outcome}/{number}"), status)
                    expected += [number] if status < 300 else []
        self.assertEqual(stored(self.db), expected)

    async def test_more_requests_wait_than_the_pool_has_threads(self):
        anyio.to_thread.current_default_thread_limiter().total_tokens = 2
        self.app = await self.start(connections=8)
        statuses = await asyncio.gather(*(
            self.request(("POST", "GET")[n % 2], f"/def/background/{n}") for n in range(60)))
        self.assertEqual((statuses, stored(self.db)), ([200] * 60, list(range(60))))
        self.assertEqual(self.db.queue("audit").stats().ready, 60)

    async def test_background_task_leaves_a_thread_to_the_holder_of_the_lock(self):
        def audit(db):
            started.set()
            locked.wait()
            db.queue("audit").send("")

        async def tell(db=DB):
            locked.set()

        @self.app.post("/first")
        def first(tasks: BackgroundTasks, db=DB):
            tasks.add_task(audit, db)

        @self.app.post("/second", dependencies=[Depends(tell)])
        def second(db=DB):
            count(db, 1, "ok")

        started, locked = threading.Event(), threading.Event()
        limiter = anyio.to_thread.current_default_thread_limiter()
        limiter.total_tokens = 1
        earlier = asyncio.create_task(self.request("POST", "/first"))
        await asyncio.to_thread(started.wait)
        self.assertEqual([await self.request("POST", "/second"), await earlier], [200, 200])
        self.assertEqual((self.errors, self.db.queue("audit").stats().ready), ([], 1))
        self.assertEqual(limiter.total_tokens, 1)

    async def test_reads_take_no_lock_and_writes_time_out(self):
        def read(db=DB):
            contents(db)
            return db.execute("SELECT n FROM counter").fetchone()[0]

        self.db.executescript("CREATE TABLE t(n)")
        contents(self.db)  # which creates every model
        self.app = await self.start(timeout=0.05)
        self.app.get("/read")(read)
        self.app.post("/read", dependencies=[Depends(sdb.fastapi.without_lock)])(read)
        self.app.post("/other")(lambda: None)
        self.db.execute("UPDATE counter SET n = 9")
        for method, path in ("GET", "/read"), ("POST", "/read"), ("POST", "/other"):
            self.assertEqual(await self.request(method, path), 200)
        with self.assertLogs("sdb"):
            writes = [self.request(method, "/def/ok/1") for method in ["GET"] + ["POST"] * 5]
            self.assertEqual(await asyncio.gather(*writes), [503] * 6)
        self.db.rollback()
        self.assertEqual((await self.request("POST", "/def/ok/2"), stored(self.db)), (200, [2]))

    async def test_only_a_safe_request_runs_again_after_a_conflict(self):
        @self.app.api_route("/lose", methods=["GET", "POST"],
                            dependencies=[Depends(sdb.fastapi.without_lock)])
        def lose(db=DB):
            attempts.append(None)
            count(db, 1, "ok")
            if len(attempts) == 1:
                self.db.run_transaction(lambda db: count(db, 0, "ok"))

        attempts = []
        self.assertEqual((await self.request("GET", "/lose"), len(attempts)), (200, 2))
        attempts = []
        with self.assertLogs("sdb"):
            self.assertEqual((await self.request("POST", "/lose"), len(attempts)), (503, 1))
        self.assertEqual(stored(self.db), [0, 0, 1])

    async def test_stream_reads_on_without_the_lock(self):
        @self.app.post("/rows")
        def rows(db=DB):
            def lines():
                self.connect(timeout=0).queue("audit").send("")
                yield from (str(value) for value, in cursor)
                yield str(db.in_transaction)

            cursor = db.execute("SELECT value FROM generate_series(1, 3)")
            return StreamingResponse(lines())

        self.assertEqual((await self.request("POST", "/rows"), self.body), (200, b"123False"))

    async def test_cancelled_requests_release_everything(self):
        @self.app.post("/stall")
        async def stall(db=ASYNC_DB, same=DB):
            await db.run_sync(lambda db: count(db, 1, "ok"))
            seen.append((same, db.in_transaction, stored(same)))
            entered.set()
            await asyncio.Event().wait()

        entered, seen = asyncio.Event(), []
        tasks = [asyncio.create_task(self.request("POST", "/stall")) for _ in range(3)]
        await entered.wait()
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        self.assertEqual((await self.request("POST", "/def/ok/2"), stored(self.db)), (200, [2]))
        (db, *state), = seen
        self.assertEqual(state, [True, [1]])
        self.assertRaisesRegex(sdb.ProgrammingError, "closed", db.execute, "SELECT 1")

    async def test_transaction_that_an_error_has_ended_is_no_success(self):
        @self.app.post("/swallow")
        def swallow(db=DB):
            count(db, 1, "ok")
            with contextlib.suppress(sdb.IntegrityError):
                db.execute("INSERT OR ROLLBACK INTO counter VALUES (1, 0)")

        self.assertEqual((await self.request("POST", "/swallow"), stored(self.db)), (500, []))
        self.assertRegex(str(self.errors), "already ended")

    async def test_own_dependency_is_atomic_in_any_pool_thread(self):
        for block in (lambda db: db), (lambda db: db.transaction(immediate=True)):
            def get_db():
                with contextlib.closing(self.connect()) as db, block(db):
                    yield db

            def reject(db=Depends(get_db)):
                count(db, 1, "ok")
                raise KeyError

            self.app = FastAPI()
            self.app.post("/reject")(reject)
            await asyncio.gather(*(self.request("POST", "/reject") for _ in range(10)))
        self.assertEqual(([type(e) for e in self.errors], stored(self.db)), ([KeyError] * 20, []))

    @needs("sqlalchemy")
    async def test_session_shares_the_transaction(self):
        from sqlalchemy import Column, DateTime, Integer, orm

        class Visit(orm.declarative_base()):
            __tablename__ = "visit"
            id = Column(Integer, primary_key=True)
            at = Column(DateTime, default=datetime(2030, 1, 2))

        def later(db, session, number):
            session.query(Visit).all()
            db.queue("audit").send("")
            session.rollback()
            with session.begin_nested():
                session.add(Visit(id=number))
            session.commit()
            session.add(Visit(id=-number))
            session.flush()

        def visit(outcome: str, number: int, tasks: BackgroundTasks, db=DB,
                  session=Depends(sdb.fastapi.session)):
            session.add(Visit(id=-number))
            session.flush()
            session.rollback()
            session.add(Visit(id=number))
            session.commit()
            self.assertEqual(session.get(Visit, number).at.year, 2030)
            count(db, number, outcome)
            session.add(Visit(id=number + 100 * (outcome != "duplicate")))
            if outcome == "background":
                tasks.add_task(later, db, session, 1000)
            return respond(outcome)

        self.db.execute("CREATE TABLE visit(id INTEGER PRIMARY KEY, at TIMESTAMP) STRICT")
        self.app = await self.start(sessions=orm.sessionmaker())
        self.app.post("/orm/{outcome}/{number}")(visit)
        for number, (outcome, status) in enumerate({**OUTCOMES, "duplicate": 500}.items(), 1):
            self.assertEqual(await self.request("POST", f"/orm/{outcome}/{number}"), status,
                             self.errors)
        self.assertEqual([type(error).__name__ for error in self.errors],
                         ["KeyError", "IntegrityError", "IntegrityError"])
        ids = [number for number, in self.db.execute("SELECT id FROM visit ORDER BY id")]
        self.assertEqual((stored(self.db), ids), ([1, 2, 3], [1, 2, 3, 101, 102, 103, 1000]))
        self.assertEqual(self.db.queue("audit").stats().ready, 1)

    @needs("sqlalchemy")
    async def test_session_rolls_back_to_its_first_write_across_blocks(self):
        from sqlalchemy import orm, text

        def steps(session=Depends(sdb.fastapi.session), db=DB):
            def add(number, prefix=""):
                session.execute(text(f"{prefix} INSERT INTO t VALUES ({number})"))

            with session:
                session.execute(text("SELECT * FROM t")).all()
                db.execute("INSERT INTO t VALUES (1)")
            add(-1, "WITH unused AS (SELECT 1)")
            session.rollback()
            with contextlib.suppress(KeyError), db.transaction():
                add(-2)
                raise KeyError
            with db.transaction():
                add(2)
            with db.transaction():
                add(-3)
                session.rollback()
            for end, number in (session.commit, 3), (session.rollback, -4):
                add(number)
                with contextlib.suppress(KeyError), db.transaction():
                    end()
                    add(-5)
                    raise KeyError
                session.commit()
            with db.transaction():
                add(4)

        self.db.execute("CREATE TABLE t(n INTEGER)")
        self.app = await self.start(sessions=orm.Session)
        self.app.post("/steps")(steps)
        self.assertEqual(await self.request("POST", "/steps"), 200, self.errors)
        self.assertEqual([n for n, in self.db.execute("SELECT n FROM t")], [1, 2, 3, 4])

    @needs("sqlalchemy")
    async def test_session_tells_writes_from_reads(self):
        from sqlalchemy import exc, orm, text

        def steps(session=Depends(sdb.fastapi.session), db=DB):
            for write in (
                lambda _: session.execute(text("SELECT queue_send('audit', 'x')")).all(),
                lambda _: session.execute(text("--\nWITH x AS (SELECT 1) INSERT INTO t SELECT 0")),
                lambda driver: driver.queue("audit").send("x"),
                lambda driver: driver.execute("INSERT INTO t VALUES (0)"),
                lambda driver: driver.executemany("INSERT INTO t VALUES (?)", [(0,)]),
            ):
                write(session.connection().connection)
                session.rollback()
            with session:
                session.execute(text("WITH x AS (SELECT 'delete') SELECT * FROM x")).all()
                self.assertRaises(exc.OperationalError, session.execute, text("SELECT missing"))
                db.execute("INSERT INTO t VALUES (1)")
            session.execute(text("SELECT queue_send('audit', 'kept')")).all()

        self.db.execute("CREATE TABLE t(n INTEGER)")
        self.app = await self.start(sessions=orm.Session)
        self.app.post("/steps")(steps)
        self.assertEqual(await self.request("POST", "/steps"), 200, self.errors)
        self.assertEqual(self.db.execute("SELECT n FROM t").fetchall(), [(1,)])
        self.assertEqual([message.body for message in self.db.queue("audit").peek()], [b"kept"])

    @needs("sqlalchemy")
    async def test_connect_listener_is_not_a_write_of_the_session(self):
        from sqlalchemy import engine, event, orm, text

        def configure(driver, _):
            driver.cursor().execute("PRAGMA foreign_keys = ON")

        def steps(session=Depends(sdb.fastapi.session), db=DB):
            db.execute("INSERT INTO t VALUES (1)")
            with session:
                session.execute(text("SELECT * FROM t")).all()

        event.listen(engine.Engine, "connect", configure)
        self.addCleanup(event.remove, engine.Engine, "connect", configure)
        self.db.execute("CREATE TABLE t(n INTEGER)")
        self.app = await self.start(sessions=orm.Session)
        self.app.post("/steps")(steps)
        for _ in range(2):  # an engine rolls back after its first connection
            self.assertEqual(await self.request("POST", "/steps"), 200, self.errors)
        self.assertEqual(self.db.execute("SELECT n FROM t").fetchall(), [(1,), (1,)])

    async def test_misuse_is_refused(self):
        self.app = FastAPI()
        self.app.post("/")(lambda db=DB: None)
        self.assertEqual(await self.request("POST", "/"), 500)
        self.assertRegex(str(self.errors), "add_middleware")
        self.assertRaisesRegex(ValueError, "file", sdb.fastapi.Transactions, None, ":memory:")
        self.assertRaises(TypeError, sdb.fastapi.Transactions, None, self.path, autocommit=True)


@needs("fastapi", "uvicorn", "gunicorn")
class WorkersTest(test_servers.ServerCase):
    expected_errors = "KeyError: 'expected'", "IntegrityError: FOREIGN KEY"

    def test_every_success_is_stored_and_nothing_else(self):
        def run_client(index):
            choose = random.Random(f"{test_servers.SEED} {index}").choice
            for number in range(index * requests, (index + 1) * requests):
                outcome, kind = choose(list(OUTCOMES)), choose(["def", "async"])
                with self.client() as client:
                    client.request(choose(["POST", "POST", "GET"]), f"/{kind}/{outcome}/{number}")
                    self.assertEqual(client.getresponse().status, OUTCOMES[outcome])
                committed.extend([number] if OUTCOMES[outcome] < 300 else [])

        committed, requests = [], 20 if IS_FULL else 2
        prepare(self.db)
        self.db.close()
        with self.server("server_requests:create_app()"):
            in_threads(100, run_client)
        self.assertEqual(stored(self.connect()), sorted(committed))
