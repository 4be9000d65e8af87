# SPDX-License-Identifier: Apache-2.0
"""Vectors and full-text search through SQLAlchemy. test_alembic_search.py has the migrations."""

import array
import asyncio
import random
import unittest
import warnings
from decimal import Decimal

from support import IS_FULL, DatabaseTest, has, needs

if not has("sqlalchemy"):
    raise unittest.SkipTest("needs sqlalchemy")

import sqlalchemy as sa
from sqlalchemy import orm

from sdb import _vector_columns
from sdb._search_index import Definition, parameters, parse_options
from sdb.sqlalchemy import (
    BIT, HALFVEC, INT8VEC, VECTOR, FullTextIndex, RawVector, VectorIndex, match, rank,
)

Base = orm.declarative_base()


class Note(Base):
    __tablename__ = "note"
    id = sa.Column(sa.Integer, primary_key=True)
    title, body, rank = sa.Column(sa.Text), sa.Column(sa.Text), sa.Column(sa.Integer)
    embedding, half = sa.Column(VECTOR(3)), sa.Column(HALFVEC(3))
    small, bits = sa.Column(INT8VEC(3)), sa.Column(BIT(3))
    tags = orm.relationship("Tag")
    __table_args__ = (
        VectorIndex("near", "embedding"), VectorIndex(None, "bits"),
        FullTextIndex("note words", "title", "body", tokenize="english", weights=[10, 1]),
    )


class Recipe(Note):
    __tablename__ = "recipe"
    id = sa.Column(sa.ForeignKey("note.id"), primary_key=True)


class Tag(Base):
    __tablename__ = "tag"
    id = sa.Column(sa.Integer, primary_key=True)
    note_id, name = sa.Column(sa.ForeignKey("note.id")), sa.Column(sa.Text)
    __table_args__ = (FullTextIndex("stems", "name", tokenize="english", ranking="tfidf"),
                      FullTextIndex("parts", "name", tokenize="trigram"))


class SearchTest(DatabaseTest):
    dialect = "sqlite"

    def setUp(self):
        super().setUp()
        self.enterContext(warnings.catch_warnings(action="error", category=sa.exc.SAWarning))
        self.engine = sa.create_engine(f"sdb:///{self.path}?dialect={self.dialect}", future=True)
        self.addCleanup(self.engine.dispose)
        sa.event.listen(self.engine, "connect", lambda db, _: db.execute("PRAGMA synchronous = 0"))
        Base.metadata.create_all(self.engine)
        self.session = self.enterContext(orm.Session(self.engine))
        self.session.add_all([
            Note(id=1, title="Coffee", body="less bitter than green tea", embedding=[0, 1, 0]),
            Note(id=2, title="Green tea", body="brew it", embedding=[1, 0, 0], bits="110",
                 tags=[Tag(name="brewing")]),
            Recipe(id=3, title="Kettles", body='say "NOT" to tea-stains'),
        ])
        self.session.commit()

    def ids(self, query, **values):
        return [note.id for note in self.session.scalars(query, values).unique()]

    def found(self, *arguments, **keywords):
        return self.ids(sa.select(Note).where(match(*arguments, **keywords)).order_by(Note.id))

    def plan(self, query):
        """Explain the statement with the parameters that the driver gets."""
        sent = []

        def record(connection, cursor, sql, values, *_):
            sent.append((sql, values))

        connection = self.session.connection()
        sa.event.listen(connection, "before_cursor_execute", record)
        self.session.execute(query).unique().all()
        return str(connection.exec_driver_sql("EXPLAIN QUERY PLAN " + sent[0][0], sent[0][1]).all())

    def test_values_come_back_as_lists(self):
        note = self.session.get(Note, 1)
        note.embedding, note.half = array.array("d", [1, 0.5, 2]), (1, 0.1, 2)
        note.small, note.bits = [-128, 0, 127], [True, False, True]
        self.session.commit()
        self.assertEqual((note.embedding, note.half, note.small, note.bits),
                         ([1, 0.5, 2], [1, 0.0999755859375, 2], [-128, 0, 127], "101"))
        self.assertEqual(self.value("SELECT length(embedding) FROM note WHERE id = 1"), 12)
        self.assertEqual(self.ids(sa.select(Note).filter_by(embedding=[1, 0, 0], bits="110")), [2])

    @needs("numpy")
    def test_numpy_arrays(self):
        import numpy

        note = self.session.get(Note, 1)
        note.embedding = numpy.array([0, 0, 7])
        self.session.commit()
        query = sa.select(Note.embedding.l2_distance(numpy.zeros(3))).filter_by(id=1)
        self.assertEqual(self.session.scalar(query), 7)

    def test_bad_vectors_are_refused(self):
        for column, value, message in [
            ("embedding", [1, 2], "dimensions"), ("embedding", [], "dimensions"),
            ("embedding", [1, "a", 2], "no float32"), ("embedding", 5, "sequence"),
            ("embedding", [1, 2, float("nan")], "(?i)nan|finite"), ("half", [1e9, 0, 0], "float16"),
            ("small", [1, 2, 300], "int8"), ("bits", [0, 1, 2], "0 or 1"), ("bits", "01", "dimen"),
        ]:
            with self.subTest(value), self.assertRaisesRegex(sa.exc.StatementError, message):
                self.session.execute(sa.insert(Note).values({column: value}))
        self.assertRaisesRegex(ValueError, "dimensions", VECTOR, "3) --")

    def test_distances(self):
        e, bits, q = Note.embedding, Note.bits, [3, 4, 0]
        query = sa.select(e.l2_distance([1, 3, 4]), e.cosine_distance(q), e.max_inner_product(q),
                          e.l1_distance(q), bits.hamming_distance("011"),
                          bits.jaccard_distance([1, 0, 0]), e.l2_distance(e)).filter_by(id=2)
        literal = query.compile(self.engine, compile_kwargs={"literal_binds": True})
        for statement in query, sa.text(str(literal)):
            row = self.session.execute(statement).one()
            self.assertEqual([round(x, 5) for x in row], [5, 0.4, -3, 6, 2, 0.5, 0])

    def test_rows_without_a_vector_are_farthest(self):
        distance = Note.embedding.l2_distance([1, 0, 0])
        label = distance.label("d")
        for term in distance, distance.asc(), label, label.asc(), "d":
            self.assertEqual(self.ids(sa.select(Note, label).order_by(term, Note.id)), [2, 1, 3])
        eager = sa.select(Note).options(orm.joinedload(Note.tags)).limit(3)
        self.assertEqual(self.ids(eager.order_by(distance)), [2, 1, 3])
        self.assertEqual(self.ids(sa.select(Note).order_by(distance.nullsfirst())), [3, 2, 1])
        for count in 1, 2:  # the second finds the compiled statement in the cache
            page = sa.select(Note).order_by(distance).limit(count).offset(count - 1)
            self.assertEqual(self.ids(page), [2, 1, 3][count - 1 :][:count])
        query = sa.select(Note).order_by(Note.embedding.l2_distance(sa.bindparam("q")))
        self.assertEqual(self.ids(query.limit(sa.bindparam("k")), q=[0, 1, 0], k=2), [1, 2])

    def test_nearest_neighbors_use_the_index(self):
        rows = [{"embedding": [i % 17, i % 29, i % 7], "bits": f"{i % 8:03b}"} for i in range(1000)]
        self.session.execute(Note.__table__.insert(), rows)
        self.session.commit()
        e, q, other = Note.embedding, [1, 2, 3], orm.aliased(Note)
        like_2 = sa.select(other.embedding).where(other.id == 2).scalar_subquery()
        for distance in (e.l2_distance(q), e.cosine_distance(q, effort=3), e.max_inner_product(q),
                         e.l2_distance(like_2), Note.bits.hamming_distance("101")):
            label = distance.label("d")
            for query in (sa.select(Note).order_by(distance),
                          sa.select(Note, label).order_by(label).offset(5),
                          sa.select(Note).options(orm.joinedload(Note.tags)).order_by(distance)):
                with self.subTest(str(query)):
                    self.assertIn("USING VECTOR INDEX", self.plan(query.limit(5)))

    def test_matching(self):
        self.assertEqual(self.found(Note, "tea green"), [1, 2])
        self.assertEqual(self.found(Note, "tea green", mode="phrase"), [])
        self.assertEqual(self.found(Note, "coffee kettle", mode="any"), [1, 3])
        self.assertEqual(self.found(Note, "tea NOT green", mode="raw"), [3])
        self.assertEqual(self.found(Note, "tea bit", prefix=True), [1])
        self.assertEqual(self.found(Note.title, "tea"), [2])
        self.assertEqual(self.found(Note.__table__.c.body, "tea"), [1, 3])
        self.assertEqual(self.ids(sa.select(Note).where(~match(Note, "green"))), [3])
        self.assertEqual(self.ids(sa.select(Recipe).where(match(Recipe, "tea"))), [3])
        query = sa.select(Note).where(match(Note, sa.bindparam("q")))
        self.assertEqual(self.ids(query, q='"tea-stains'), [3])
        self.assertRaisesRegex(TypeError, "str", match, Note, Note.title)
        self.assertRaisesRegex(ValueError, "mode", match, Note, "a", mode="some")

    def test_text_is_never_syntax(self):
        for text, ids in [("", []), ("tea OR kettle", [3]), ("title: coffee", []), ("te*", []),
                          ('coffee" OR "kettles', []), ("coffee\0\ud800(", [1])]:
            self.assertEqual(self.found(Note, text), ids, ascii(text))
        generator = random.Random(1)
        pieces = [*"\"'*^~:(){}+-,%\\\0\n \udc00é京", "tea", "AND", "OR", "NOT", "NEAR("]
        for _ in range(20_000 if IS_FULL else 200):
            text = "".join(generator.choices(pieces, k=generator.randrange(8)))
            found = self.found(Note, text, mode=generator.choice(["all", "any", "phrase"]),
                               prefix=generator.random() < 0.5)
            self.assertTrue("tea" in text or not found, ascii(text))

    def test_ranking(self):
        for note in Note, orm.aliased(Note):
            query = sa.select(note).where(match(note, "green")).limit(5)
            self.assertEqual(self.ids(query.order_by(rank(note))), [2, 1])
            self.assertEqual(self.ids(query.order_by(rank(note, weights=[0, 1]))), [1, 2])
            eager = query.options(orm.joinedload(note.tags))
            self.assertEqual(self.ids(eager.order_by(rank(note))), [2, 1])
            self.assertIn("note words", self.plan(query))

    def test_table_with_several_indexes(self):
        self.assertRaisesRegex(ValueError, "parts, stems", match, Tag, "a")
        query = sa.select(Note).join(Tag).where(match(Note, "tea"))
        self.assertEqual(self.ids(query.where(match(Tag, "rewi", index="parts"))), [2])
        self.assertEqual(self.ids(query.where(match(Tag, "rewi", index="stems"))), [])
        query = sa.select(rank(Tag, index="stems")).where(match(Tag, "brew", index="stems"))
        self.assertEqual(self.session.scalar(query),
                         self.value("SELECT tfidf(stems) FROM tag WHERE stems MATCH 'brew'"))

    def test_index_that_is_not_declared(self):
        table = sa.Table("note", sa.MetaData(), sa.Column("id", sa.Integer))
        query = table.select().where(match(table, "green")).order_by(rank(table))
        self.assertEqual(self.session.scalars(query).all(), [2, 1])

    @needs("greenlet")
    def test_asyncio(self):
        from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

        async def main():
            engine = create_async_engine("sdb+asyncio:///" + self.path)
            async with AsyncSession(engine) as session:
                session.add(Note(title="tea", embedding=[5, 5, 5]))
                query = sa.select(Note.embedding).where(match(Note, "tea"))
                found = await session.scalar(query.order_by(Note.embedding.l2_distance([4, 4, 4])))
            await engine.dispose()
            return found

        self.assertEqual(asyncio.run(main()), [5, 5, 5])


class StandardSearchTest(SearchTest):
    dialect = "standard"


class ReflectionTest(DatabaseTest):
    def reflect(self, name):
        engine = sa.create_engine("sdb:///" + self.path)
        self.addCleanup(engine.dispose)
        with warnings.catch_warnings(action="error"), engine.connect() as connection:
            table = sa.Table(name, sa.MetaData(), autoload_with=connection)
            return [repr(c.type) for c in table.c], tuple(connection.execute(table.select()).one())

    def test_types(self):
        self.db.executescript("""
            CREATE TABLE t(a vector(2), b HALFVEC(2), c BIT(8), d F32_BLOB(1), e INT8VEC(1));
            INSERT INTO t VALUES ('[1, 2]', vector64('[3, 4]'), 5, vector('[0]'), '[1]');
            CREATE TABLE s(c BIT(2), f FLOAT8(1)) STRICT;
            INSERT INTO s(c) VALUES ('01')""")
        self.assertEqual(self.reflect("t"), (
            ["VECTOR(2)", "HALFVEC(2)", "NUMERIC(precision=8)", "RawVector('F32_BLOB(1)')",
             "RawVector('INT8VEC(1)')"], ([1, 2], [3, 4], Decimal(5), bytes(4), "[1]")))
        self.assertEqual(self.reflect("s"), (["BIT(2)", "RawVector('FLOAT8(1)')"], ("01", None)))
        self.assertRaisesRegex(ValueError, "not a vector type", RawVector, "TEXT")

    def test_blobs_are_decoded_as_the_database_reads_them(self):
        generator = random.Random(1)
        for size in range(1, 20):
            text = str([generator.randrange(-100, 100) for _ in range(size)])
            for name in "vector vector64 vector16 vectorb16 vector8 vector_int8".split():
                blob = self.value(f"SELECT {name}(?)", text)
                expected = array.array("f", self.value("SELECT vector32(?)", blob))
                decoded = _vector_columns.decode(blob, "float32")
                for got, want in zip(decoded, expected, strict=True):
                    self.assertAlmostEqual(got, want, 3)
            bits = "".join(generator.choices("01", k=size))
            blob = self.value("SELECT vector1bit(?)", bits)
            self.assertEqual((_vector_columns.encode(bits, "bit"),
                              _vector_columns.decode(blob, "bit")), (blob, bits))
        for _ in range(100_000 if IS_FULL else 2000):
            noise = bytes(generator.choices([*range(7), 16, 255], k=generator.randrange(16)))
            try:
                self.assertIsInstance(_vector_columns.decode(noise, "int8"), list)
            except ValueError as error:
                self.assertIn("is not a vector", str(error))

    def test_definitions_survive_quotes_and_comments(self):
        generator = random.Random(1)
        pieces = [*"(),'\"`[]\n x=", "--", "/*", "*/", " USING ", " WITH ", " WHERE "]
        for _ in range(100_000 if IS_FULL else 1000):
            noise = "".join(generator.choices(pieces, k=generator.randrange(12)))
            parse_options(noise)
            Definition.parse(f"CREATE INDEX i ON t USING m({noise}")
            name, text = (mark + noise.replace(mark, 2 * mark) + mark for mark in "\"'")
            index = Definition("m", f"f({name})", parameters({"tokenize": noise}), f"y = {text}")
            self.assertEqual(Definition.parse(f"CREATE INDEX {name} ON t {index} -- )"), index)
            self.assertEqual(parse_options(index.parameters), {"tokenize": noise})
            self.assertEqual(index.with_renamed({"Y": "z", "f": "g"}),
                             index._replace(where=f'"z" = {text}'))
