# SPDX-License-Identifier: Apache-2.0
import unittest
from datetime import date, datetime
from decimal import Decimal

from support import IS_FULL, DatabaseTest, has, in_threads, needs

if not has("sqlalchemy"):
    raise unittest.SkipTest("needs sqlalchemy")

import sqlalchemy as sa
from sqlalchemy import orm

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

    def test_released_savepoint_can_be_rolled_back(self):
        with orm.Session(self.engine) as session:
            with session.begin_nested():
                session.add(Author(name="a"))
            session.rollback()
        self.assertEqual(self.value("SELECT count(*) FROM author"), 0)

    @needs("alembic")
    def test_alembic(self):
        from alembic import autogenerate, migration, operations

        with self.engine.begin() as connection:
            context = migration.MigrationContext.configure(connection)
            self.assertEqual(autogenerate.compare_metadata(context, Base.metadata), [])
            with operations.Operations(context).batch_alter_table("post") as batch:
                batch.drop_column("score")
            changes = autogenerate.compare_metadata(context, Base.metadata)
        self.assertEqual([change[0] for change in changes], ["add_column"])
