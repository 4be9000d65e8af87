# SPDX-License-Identifier: Apache-2.0
import random
import unittest
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from uuid import UUID

from support import IS_FULL, DatabaseTest, has, in_threads, needs

if not has("sqlalchemy"):
    raise unittest.SkipTest("needs sqlalchemy")

import sqlalchemy as sa
from sqlalchemy import orm
from sqlalchemy.dialects import sqlite

from sdb import _ddl

Base = orm.declarative_base()


class Author(Base):
    __tablename__ = "author"
    id = sa.Column(sa.Integer, primary_key=True)
    name = sa.Column(sa.String(40), unique=True)
    posts = orm.relationship("Post", cascade="all, delete-orphan")


class Post(Base):
    __tablename__ = "post"
    id = sa.Column(sa.Integer, primary_key=True)
    author_id = sa.Column(sa.ForeignKey("author.id"), index=True)
    body = sa.Column(sa.JSON)
    written = sa.Column(sa.DateTime, server_default=sa.func.now())
    price = sa.Column(sa.Numeric(8, 2), default=Decimal("1.10"))
    score = sa.Column(sa.Float, default=0.5)


def create_app(sessions):
    import flask

    app = flask.Flask(__name__)
    app.register_error_handler(sa.exc.IntegrityError, lambda error: ("taken", 409))

    @app.post("/authors/<name>")
    def register(name):
        with sessions.begin() as session:
            post = Post(body=flask.request.json)
            session.add(post)
            session.flush()
            session.connection().connection.queue("welcome").send(name)
            session.add(Author(name=name, posts=[post]))
        return "", 201

    @app.get("/authors/<name>")
    def show(name):
        with sessions() as session:
            post = session.scalars(sa.select(Post).join(Author).filter_by(name=name)).one()
            return {"body": post.body, "price": str(post.price), "score": post.score,
                    "dated": isinstance(post.written, datetime)}

    return app


class DialectTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.engine = sa.create_engine(f"sdb:///{self.path}?timeout=60", future=True)
        self.addCleanup(self.engine.dispose)
        Base.metadata.create_all(self.engine)

    @needs("flask")
    def test_flask_application(self):
        app, count = create_app(orm.sessionmaker(self.engine)), 100 if IS_FULL else 5

        def register_all(_):
            client = app.test_client()
            return [client.post(f"/authors/a{i}", json=[i]).status_code for i in range(count)]

        statuses = sorted(sum(in_threads(4, register_all), []))
        self.assertEqual(statuses, [201] * count + [409] * 3 * count)
        self.assertEqual(self.db.queue("welcome").stats().ready, count)
        self.assertEqual(app.test_client().get("/authors/a3").json,
                         {"body": [3], "price": "1.10", "score": 0.5, "dated": True})

    def test_reflection_keeps_strict_types_exact(self):
        self.db.execute("CREATE TABLE t(d DATE, at TIMESTAMP, n DECIMAL(30, 2), b BOOLEAN) STRICT")
        table = sa.Table("t", sa.MetaData(), autoload_with=self.engine)
        row = date(2026, 1, 2), datetime(2026, 1, 2, 3, 4, 5, 6), Decimal("9" * 25 + ".01"), True
        with self.engine.begin() as connection:
            connection.execute(table.insert().values(row))
            self.assertEqual(connection.execute(table.select()).one(), row)
        keys = sa.inspect(self.engine).get_foreign_keys("post")
        self.assertEqual([key["referred_table"] for key in keys], ["author"])

    def test_parameters_keep_their_types(self):
        self.db.executescript("""
            CREATE TABLE t(day DATE, at TIMESTAMP, units INTEGER) STRICT;
            INSERT INTO t VALUES ('2019-05-05', '2019-05-05', 50),
                                 ('2024-02-27', '2024-02-27', 10)""")
        t = sa.Table("t", sa.MetaData(), autoload_with=self.engine).c
        week = sa.literal_column("INTERVAL 7 DAY")
        with self.engine.begin() as connection:
            for condition in (t.day > sa.literal(date(2024, 2, 29)) - 7,
                              t.at > sa.literal(datetime(2024, 2, 29)).op("-")(week),
                              t.units * 2 < Decimal(100) / 3):
                query = sa.select(t.units).where(condition)
                self.assertEqual(connection.scalars(query).all(), [10])

    def test_plain_tables_store_the_text_of_sqlites_dialect(self):
        class Shouted(sqlite.TIME):
            def bind_processor(self, dialect):
                return lambda value: value and f"{value.hour}!"

        at = datetime(2026, 1, 2, 3, 4)
        kinds = [(sa.Date, at.date()), (sa.DateTime, at), (sa.TIMESTAMP, at), (sa.Time, time(3)),
                 (sa.Interval, timedelta(1)), (Shouted, time(3)),
                 (sqlite.DATE(storage_format="%(day)d.%(month)d."), at.date())]
        columns = [sa.Column(f"c{i}", kind) for i, (kind, _) in enumerate(kinds)]
        table = sa.Table("t", sa.MetaData(), *columns)
        row = {column.name: value for column, (_, value) in zip(columns, kinds)}
        with self.engine.begin() as connection:
            table.create(connection)
            connection.execute(table.insert(), [row, dict.fromkeys(row)])
            count = sa.select(sa.func.count()).select_from(table).filter_by(**row)
            self.assertEqual(connection.scalar(count), 1)
        self.assertEqual(self.db.execute("SELECT * FROM t").fetchone(), (
            "2026-01-02", "2026-01-02 03:04:00.000000", "2026-01-02 03:04:00.000000",
            "03:00:00.000000", "1970-01-02 00:00:00.000000", "3!", "2.1."))

    def test_reflection_has_the_types_that_sqlite_lacks(self):
        self.db.execute("CREATE TABLE t(at TIMESTAMP WITH TIME ZONE, id UUID, gap INTERVAL) STRICT")
        table = sa.Table("t", sa.MetaData(), autoload_with=self.engine)
        zone = timezone(timedelta(hours=2))
        row = datetime(2026, 1, 2, 3, tzinfo=zone), UUID(int=7), timedelta(-1, 2, 3)
        with self.engine.begin() as connection:
            table.drop(connection)
            table.create(connection)
            connection.execute(table.insert().values([row, (None, None, None)]))
            self.assertEqual(connection.execute(table.select()).all(), [row, (None, None, None)])
            query = sa.select(table.c.id).where(table.c.at == row[0], table.c.gap < timedelta(0))
            self.assertEqual(connection.scalar(query), row[1])

    def create_tables_with_options(self):
        self.db.executescript("""
            CREATE TABLE fact(price DECIMAL(8, 2), spare TEXT) STRICT, ENGINE = COLUMN;
            CREATE TABLE "a) b"(day DATE, spare TEXT) /* , */ TYPED;
            CREATE TABLE cpu(time TIMESTAMP, host TEXT, spare REAL, v REAL)
                ENGINE = SERIES(retention = '30d');
            CREATE TABLE pair(k TEXT PRIMARY KEY, spare TEXT) ENGINE = LSM, WITHOUT ROWID;
            CREATE TABLE note(id INTEGER PRIMARY KEY, body TEXT, spare TEXT);
            CREATE INDEX "words (" ON note USING fulltext(body) WITH (tokenize = 'english');
        """)
        return "fact", "a) b", "cpu", "pair", "note"

    def check_tables_with_options(self):
        self.db.executescript("""
            INSERT INTO fact(price) VALUES (1.1);
            INSERT INTO "a) b"(day) VALUES ('2026-01-31');
            INSERT INTO cpu(time, v) VALUES (datetime('now'), 1);
            INSERT INTO note(body) VALUES ('brewed');
        """)
        self.assertEqual(self.value("SELECT price * 3 FROM fact"), Decimal("3.30"))
        self.assertEqual(self.value('SELECT day + 1 FROM "a) b"'), date(2026, 2, 1))
        self.assertEqual(self.value("SELECT count(*) FROM note WHERE note MATCH 'brewing'"), 1)
        sql = dict(self.db.execute("SELECT name, sql FROM sqlite_schema"))
        self.assertRegex(sql["fact"], r"STRICT, ENGINE = COLUMN$")
        self.assertRegex(sql["cpu"], r"ENGINE = SERIES\(retention = '30d'\)$")
        self.assertRegex(sql["pair"], r"WITHOUT ROWID, ENGINE = LSM$")

    def test_reflection_keeps_table_options_and_index_methods(self):
        metadata = sa.MetaData()
        metadata.reflect(self.engine, only=self.create_tables_with_options())
        metadata.drop_all(self.engine)
        metadata.create_all(self.engine)
        self.check_tables_with_options()

    def test_generated_column_is_reflected_beside_table_options(self):
        self.db.execute("CREATE TABLE t(day DATE, due DATE GENERATED ALWAYS AS (day + 1)) TYPED")
        due = sa.inspect(self.engine).get_columns("t")[1]
        self.assertIn("day + 1", due["computed"]["sqltext"])

    def test_collections_and_graphs_are_not_listed_as_tables(self):
        self.db.collection("books").insert_one({})
        self.db.cypher("CREATE (:Reader)")
        self.db.execute("CREATE VIRTUAL TABLE collection USING keyspace(graph)")
        self.assertEqual(sa.inspect(self.engine).get_table_names(),
                         ["author", "collection", "post"])
        self.assertIn("doc", sa.Table("books", sa.MetaData(), autoload_with=self.engine).c)

    def test_definitions_are_split_outside_quotes_and_comments(self):
        generator = random.Random(1)
        pieces = [*"(),'\"`[]\n x", "--", "/*", "*/", "USING", "WITH"]
        for _ in range(100_000 if IS_FULL else 2000):
            noise = "".join(generator.choices(pieces, k=generator.randrange(12)))
            self.assertEqual("".join(_ddl.split(noise)), noise)
            for function in _ddl.method, _ddl.index_parameters, _ddl.table_options:
                function(noise)
            name, text = (mark + noise.replace(mark, 2 * mark) + mark for mark in "\"'")
            comment = "/*" + noise.replace("*", "") + "*/"
            index = f"CREATE INDEX {name} ON t {comment} USING m({name}) WITH (o = {text}) WHERE 1"
            self.assertEqual((_ddl.method(index), _ddl.index_parameters(index)),
                             ("m", f"o = {text}"))
            table = f"CREATE TABLE {name}(a DEFAULT ({text})) TYPED{comment}, ENGINE = E(1, {text})"
            self.assertEqual(_ddl.table_options(table), ["TYPED", f"ENGINE = E(1, {text})"])

    def test_released_savepoint_can_be_rolled_back(self):
        with orm.Session(self.engine) as session:
            with session.begin_nested():
                session.add(Author(name="a"))
            session.rollback()
        self.assertEqual(self.value("SELECT count(*) FROM author"), 0)

    @needs("alembic")
    def test_batch_migration_keeps_table_options_and_index_methods(self):
        from alembic import migration, operations

        for table in self.create_tables_with_options():
            with self.engine.begin() as connection:
                operation = operations.Operations(migration.MigrationContext.configure(connection))
                with operation.batch_alter_table(table) as batch:
                    batch.drop_column("spare")
        self.check_tables_with_options()

    @needs("alembic")
    def test_migrations_need_no_batch_mode(self):
        from alembic import autogenerate, migration, operations

        metadata = sa.MetaData()
        sa.Table("m", metadata, sa.Column("id", sa.Integer, primary_key=True),
                 sa.Column("login", sa.String(40)), sa.Column("age", sa.String(3)),
                 sa.Column("seen", sa.DateTime), sdb_options="STRICT")
        with sa.create_engine("sdb://").begin() as connection:
            metadata.create_all(connection)
            context = migration.MigrationContext.configure(connection, opts={"compare_type": True})
            self.assertEqual(autogenerate.compare_metadata(context, metadata), [])
            connection.exec_driver_sql("INSERT INTO m(login, age) VALUES ('a', '30')")
            op = operations.Operations(context)
            op.alter_column("m", "age", type_=sa.BigInteger(), server_default="7", nullable=False)
            op.create_unique_constraint("one_login", "m", ["login"])
            op.create_foreign_key("own", "m", "m", ["login"], ["login"])
            with self.assertRaises(sa.exc.IntegrityError):
                connection.exec_driver_sql("INSERT INTO m(login) VALUES ('a')")
            op.drop_constraint("own", "m", type_="foreignkey")
            op.drop_constraint("one_login", "m", type_="unique")
            connection.exec_driver_sql("INSERT INTO m(login) VALUES ('a')")
            self.assertEqual(connection.exec_driver_sql("SELECT age FROM m").all(), [(30,), (7,)])

    @needs("alembic")
    def test_alembic_compares_columns_without_a_table(self):
        from alembic import migration

        compare = migration.MigrationContext.configure(url="sdb://").impl.compare_type
        number = sa.Column("a", sa.Integer)
        self.assertFalse(compare(number, sa.Column("a", sa.Integer)))
        self.assertTrue(compare(number, sa.Column("a", sa.Text)))
        self.assertTrue(compare(number, sa.table("t", sa.column("a", sa.Text)).c.a))

    @needs("alembic")
    def test_alembic_treats_a_dialect_without_a_driver_as_sqlite(self):
        from alembic import migration, operations
        from sdb import _alembic

        context = migration.MigrationContext.configure(dialect=sqlite.base.SQLiteDialect())
        self.assertIsInstance(context.impl, _alembic.Migrations)
        self.assertTrue(context.impl.compare_type(Author.__table__.c.id, Author.__table__.c.name))
        with self.assertRaisesRegex(NotImplementedError, "batch mode"):
            operations.Operations(context).create_unique_constraint("one", "author", ["name"])

    @needs("alembic")
    def test_alembic(self):
        from alembic import autogenerate, migration, operations

        self.db.collection("books").insert_one({})
        with self.engine.begin() as connection:
            context = migration.MigrationContext.configure(connection)
            self.assertEqual(autogenerate.compare_metadata(context, Base.metadata), [])
            with operations.Operations(context).batch_alter_table("post") as batch:
                batch.drop_column("score")
            changes = autogenerate.compare_metadata(context, Base.metadata)
        self.assertEqual([change[0] for change in changes], ["add_column"])
