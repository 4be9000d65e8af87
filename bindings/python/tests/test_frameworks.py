# SPDX-License-Identifier: Apache-2.0
"""Async SQLAlchemy, Django and the FastAPI example."""

import asyncio
import contextlib
import os
import pathlib
import runpy
import warnings
from datetime import datetime, timedelta
from decimal import Decimal
from unittest import mock

from support import DatabaseTest, in_threads, needs

DJANGO_PROGRAM = """
import contextlib, datetime, decimal, uuid
import django
from django.conf import settings
settings.configure(
    DATABASES={"default": {"ENGINE": "sdb.django", "NAME": "test.sdb"}}, USE_TZ=True,
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth"])
django.setup()
from django.contrib.auth.models import User
from django.core.management import call_command
from django.db import IntegrityError, connection, models, transaction

class Sale(models.Model):
    user = models.ForeignKey(User, models.CASCADE)
    price = models.DecimalField(max_digits=8, decimal_places=2)
    at, day, time = models.DateTimeField(), models.DateField(), models.TimeField()
    paid, key, extra = models.BooleanField(), models.UUIDField(), models.JSONField()
    class Meta:
        app_label = "auth"

call_command("migrate", verbosity=0)
with connection.schema_editor() as editor:
    editor.create_model(Sale)
for _ in range(2):
    with contextlib.suppress(IntegrityError), transaction.atomic():
        connection.sdb.queue("mail").send("welcome")
        ann = User.objects.create(username="Ann")
at = datetime.datetime(2026, 6, 2, 3, 4, 5, 6, datetime.UTC)
row = dict(price=decimal.Decimal("1.10"), at=at, day=at.date(), time=at.time(), paid=True,
           key=uuid.uuid4(), extra={"a": [1]})
Sale.objects.bulk_create([Sale(user=ann, **row), Sale(user=ann, **row)])
assert list(Sale.objects.filter(**row).values(*row)) == [row, row]
sales = Sale.objects.filter(user__username__icontains="ann", at__month=6, extra__a__0=1)
assert sales.aggregate(total=models.Sum("price")) == {"total": decimal.Decimal("2.20")}
connection.sdb.collection("docs").insert_one({})
assert {"docs", "auth_sale"} & {*connection.introspection.table_names()} == {"auth_sale"}
print(ann.delete()[0], connection.sdb.queue("mail").stats().ready)
"""


class FrameworkTest(DatabaseTest):
    @needs("sqlalchemy")
    def test_models_join_sqlalchemy_before_its_first_write(self):
        import sqlalchemy

        engine = sqlalchemy.create_engine("sdb:///" + self.path)
        self.addCleanup(engine.dispose)
        for fails in True, False:
            with contextlib.suppress(KeyError), engine.begin() as connection:
                connection.connection.queue("mail").send(str(fails))
                if fails:
                    raise KeyError
        self.assertEqual([message.body for message in self.db.queue("mail").peek()], [b"False"])

    @needs("sqlalchemy")
    def test_sqlalchemy_in_the_standard_dialect(self):
        import sqlalchemy as sa

        at = datetime(2026, 1, 2, 3, 4, 5, 500_000)
        row = {sa.Integer: 7, sa.DateTime: at, sa.Time: at.time(), sa.Date: at.date(),
               sa.Interval: timedelta(1, 0.25), sa.Numeric(8, 2): Decimal("1.10"), sa.Float: 0.1,
               sa.Boolean: True, sa.JSON: {"a": [1]}, sa.LargeBinary: b"\xff", sa.Enum("a"): "a"}
        table = sa.Table("t", sa.MetaData(), *(sa.Column(f"c{i}", k) for i, k in enumerate(row)))
        engine = sa.create_engine(f"sdb:///{self.path}?dialect=standard")
        self.addCleanup(engine.dispose)
        with engine.begin() as connection:
            table.create(connection)
            connection.execute(table.insert().values([tuple(row.values())] * 2))
            query = table.select().where(table.c.c1 == at, table.c.c8["a", 0].as_integer() == 1)
            self.assertEqual(tuple(connection.execute(query.offset(1)).one()), tuple(row.values()))
            if hasattr(table.c.c0, "__floordiv__"):  # since 2.0
                self.assertEqual(connection.scalar(sa.select(table.c.c0 // 2)), 3)

    @needs("sqlalchemy")
    def test_reflection_of_standard_types_and_materialized_views(self) -> None:
        import sqlalchemy as sa

        self.db.executescript("""PRAGMA dialect = standard;
            CREATE TABLE t(id SERIAL, b BYTEA, l INT[], s STRUCT("a b" REAL, d DECIMAL(5, 2)[]));
            CREATE VIEW v AS SELECT l FROM t;
            CREATE MATERIALIZED VIEW m AS SELECT count(*) AS n, avg(id) AS a FROM t""")
        self.enterContext(warnings.catch_warnings(action="error", category=sa.exc.SAWarning))
        engine, metadata = sa.create_engine("sdb:///" + self.path), sa.MetaData()
        self.addCleanup(engine.dispose)
        metadata.reflect(engine, views=True)
        t, v, m = (metadata.tables[name] for name in "tvm")
        row = {"b": b"x", "l": [1, None], "s": {"a b": 0.5, "d": [Decimal("1.50")]}}
        with engine.begin() as connection:
            connection.execute(t.insert().values(row))
            self.assertEqual(repr(connection.execute(t.select()).one()), repr((1, *row.values())))
            self.assertEqual(connection.scalar(v.select()), row["l"])
        self.assertEqual([column.type.python_type for column in m.c], [int, float])
        if hasattr(inspector := sa.inspect(engine), "get_materialized_view_names"):  # since 2.0
            self.assertEqual(inspector.get_materialized_view_names(), ["m"])
            self.assertEqual(inspector.get_view_names(), ["v"])

    @needs("alembic")
    def test_alembic_can_be_imported_last(self) -> None:
        self.assertEqual(self.python("""
            import sqlalchemy as sa
            with sa.create_engine("sdb://").begin() as connection:
                connection.exec_driver_sql("CREATE TABLE q(n INT)")
                from alembic import migration, operations
                op = operations.Operations(migration.MigrationContext.configure(connection))
                op.create_unique_constraint("uq", "q", ["n"])
                print(sa.inspect(connection).get_unique_constraints("q")[0]["name"])"""), "uq\n")

    @needs("sqlalchemy", "greenlet")
    def test_async_sqlalchemy(self):
        import sqlalchemy as sa
        from sqlalchemy import orm
        from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

        class User(orm.declarative_base()):
            __tablename__ = "account"
            id = sa.Column(sa.Integer, primary_key=True)
            name = sa.Column(sa.String, unique=True)

        async def mail(connection):
            return await (await connection.get_raw_connection()).driver_connection.queue("mail")

        async def register(engine, name):
            with contextlib.suppress(sa.exc.IntegrityError):
                async with AsyncSession(engine) as session, session.begin():
                    await (await mail(await session.connection())).send(name)
                    async with session.begin_nested():
                        session.add(User(name=name))

        async def main(url):
            engine = create_async_engine(url, connect_args={"timeout": 60})
            async with engine.begin() as connection:
                await connection.run_sync(User.metadata.create_all)
            await asyncio.gather(*(register(engine, name) for name in "abcabc"))
            async with engine.connect() as connection:
                query = sa.select(User.name).order_by(User.name)
                self.assertEqual([n async for n, in await connection.stream(query)], list("abc"))
                self.assertEqual(await connection.scalar(query), "a")
                self.assertEqual((await (await mail(connection)).stats()).ready, 3)
                reflected = sa.MetaData()
                await connection.run_sync(reflected.reflect)
                self.assertEqual(reflected.tables["account"].c.keys(), ["id", "name"])
            await engine.dispose()

        for place in self.path, ":memory:", self.path + "2?dialect=standard":
            with self.subTest(place):
                asyncio.run(main("sdb+asyncio:///" + place))

    @needs("django")
    def test_django(self):
        self.db.close()
        self.assertEqual(self.python(DJANGO_PROGRAM), "3 1\n")

    @needs("fastapi", "httpx")
    def test_fastapi_example(self):
        from fastapi import __version__
        from fastapi.testclient import TestClient

        if tuple(map(int, __version__.split(".")[:2])) < (0, 95):
            self.skipTest("needs FastAPI 0.95")
        example = pathlib.Path(__file__).parent.parent / "examples" / "fastapi_notes.py"
        self.enterContext(mock.patch.dict(os.environ, NOTES_DB=self.path))
        client = self.enterContext(TestClient(runpy.run_path(str(example))["app"]))

        def post(n):
            note = {"title": str(n), "embedding": [1, n / 10, 0], "tags": ["a", "ba"[n % 2]]}
            return client.post("/notes", json=note).status_code

        self.assertEqual(in_threads(8, post), [201, 409] * 4)
        self.assertEqual(self.value("SELECT count(*) FROM tag"), 8)
        self.assertEqual(client.post("/search", json={"embedding": [0, 1, 0]}).json(), list("642"))
        self.assertEqual([client.post("/reviews").json() is None for _ in range(5)],
                         [False] * 4 + [True])
        self.assertEqual(self.value("SELECT count(*) FROM note WHERE reviewed"), 4)
