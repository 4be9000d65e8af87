# SPDX-License-Identifier: Apache-2.0
"""Alembic's migrations of vector columns and search indexes, through generated files."""

import io
import logging
import pathlib
import unittest
import warnings
from unittest import mock

from support import DatabaseTest, has

if not has("alembic"):
    raise unittest.SkipTest("needs alembic")

import sqlalchemy as sa
from alembic import autogenerate, command, config, migration, operations, util

from sdb._search_index import Definition
from sdb.sqlalchemy import BIT, HALFVEC, INT8VEC, UUID, VECTOR, FullTextIndex, VectorIndex

ENV = """
from alembic import context
with context.config.attributes["engine"].begin() as connection:
    context.configure(connection, **context.config.attributes["options"])
    context.run_migrations()
"""
TEMPLATE = """
from alembic import op
import sqlalchemy as sa
${imports if imports else ""}
revision, down_revision = ${repr(up_revision)}, ${repr(down_revision)}
def upgrade():
    ${upgrades if upgrades else "pass"}
def downgrade():
    ${downgrades if downgrades else "pass"}
"""
RAW_INDEXES = """
    CREATE INDEX raw_words ON note USING fulltext(Title, body) WITH (tokenize = 'porter');
    CREATE INDEX raw_near ON note USING hnsw(embedding vector_cosine_ops);
    CREATE INDEX raw_bits ON note USING vector(binary_quantize(embedding))
        WITH (dimensions = 3, metric = hamming) WHERE title <> ' :a %s' -- a comment
        AND id > 0;
"""


def model(*items, embedding=VECTOR(3), nullable=True):
    vector = [sa.Column("embedding", embedding)] if embedding else []
    return sa.Table("note", sa.MetaData(), sa.Column("id", sa.Integer, primary_key=True),
                    sa.Column("title", sa.Text, nullable=nullable), sa.Column("body", sa.Text),
                    *vector, *items)


class MigrationTest(DatabaseTest):
    dialect, in_batch = "sqlite", False

    def setUp(self):
        super().setUp()
        self.enterContext(warnings.catch_warnings(action="error", category=UserWarning))
        self.engine = sa.create_engine(f"sdb:///{self.path}?dialect={self.dialect}", future=True)
        self.addCleanup(self.engine.dispose)
        sa.event.listen(self.engine, "connect", lambda db, _: db.execute("PRAGMA synchronous = 0"))
        folder = pathlib.Path(self.folder)
        (folder / "versions").mkdir()
        (folder / "env.py").write_text(ENV)
        (folder / "script.py.mako").write_text(TEMPLATE)
        self.config = config.Config(stdout=io.StringIO())
        self.config.set_main_option("script_location", self.folder)
        self.enterContext(mock.patch("sys.stdout", io.StringIO()))

    def changes(self, table, **options):
        with self.engine.connect() as connection:
            context = migration.MigrationContext.configure(
                connection, opts={"compare_type": True, **options})
            return [change[0] for change in autogenerate.compare_metadata(context, table.metadata)]

    def indexes(self):
        rows = self.db.execute("SELECT name, sql FROM sqlite_schema WHERE type = 'index' "
                               "AND tbl_name = 'note'")
        return {name: Definition.parse(sql) for name, sql in rows}

    def assert_indexes(self, expected):
        found = self.indexes()
        self.assertEqual(sorted(found), sorted(expected))
        for name, index in expected.items():
            self.assertTrue(index.creates(found[name]) if index else not found[name], found[name])

    def migrate(self, table):
        """Generate a file, and run it up, down and up again."""
        before = self.indexes()
        self.config.attributes.update(engine=self.engine, options={
            "target_metadata": table.metadata, "compare_type": True,
            "render_as_batch": self.in_batch})
        command.revision(self.config, autogenerate=True)
        command.upgrade(self.config, "head")
        command.downgrade(self.config, "-1")
        self.assert_indexes(before)
        command.upgrade(self.config, "head")
        self.assertEqual(self.changes(table), [])

    def test_new_and_removed_table(self):
        table = model(
            sa.Column("half", HALFVEC(2)), sa.Column("bits", BIT(8)), sa.Column("many", BIT(65)),
            sa.Column("small", INT8VEC(2)), sa.Column("key", UUID), VectorIndex(None, "bits"),
            VectorIndex("near", "embedding", metric="cosine", effort=2.5, codes="stored"),
            FullTextIndex("words", "title", "body", weights=[10, 1], ranking="tfidf"),
            FullTextIndex("quoted", "body", tokenize="unicode61 tokenchars '-%s:,)'"))
        VectorIndex("signs", sa.func.binary_quantize(table.c.embedding), dimensions=3,
                    metric="hamming", sqlite_where=table.c.title != " :a")
        self.migrate(table)
        self.assertEqual(len(self.indexes()), 5)
        with self.assertLogs("alembic", logging.WARNING):
            self.migrate(sa.Table("other", sa.MetaData(), sa.Column("a", sa.Integer)))

    def test_changed_options_are_noticed(self):
        self.migrate(model(sa.Index("i", "body")))
        self.db.executescript("INSERT INTO note VALUES (1, 'a', 'b', '[1, 2, 3]')")
        for index in (
            FullTextIndex("i", "body"), FullTextIndex("i", "body", tokenize="english"),
            FullTextIndex("i", "title", "body"), FullTextIndex("i", "body", "title"),
            FullTextIndex("i", "body", "title", weights=[2, 1]), VectorIndex("i", "embedding"),
            VectorIndex("i", "embedding", metric="cosine"),
            VectorIndex("i", "embedding", metric="cosine", sqlite_where=sa.text("id > 0")),
            sa.Index("i", "body", sdb_using="fulltext"),
            sa.Index("i", "body", sdb_using="fulltext", sdb_with="tokenize = 'porter'"),
            FullTextIndex("i", "body"), sa.Index("i", "embedding"),
        ):
            table = model(index)
            self.assertEqual(self.changes(table), ["remove_index", "add_index"])
            self.migrate(table)

    def test_other_spellings_are_no_change(self):
        self.db.executescript("""
            CREATE TABLE note(id INTEGER PRIMARY KEY NOT NULL, title TEXT, body TEXT,
                              embedding F32_BLOB(3));
            CREATE INDEX near ON note USING VECTOR("Embedding") WITH (effort = 2, METRIC = L2);
            CREATE INDEX words ON note USING fulltext(title,body) WITH (weights = '2.0,1')""")
        self.assertEqual(self.changes(model(
            VectorIndex("near", "embedding", effort=2.0),
            FullTextIndex("words", "title", "body", weights=(2, 1), ranking="bm25"))), [])

    def test_plain_index_leaves_method_and_options_to_the_database(self):
        model().create(self.engine)
        self.db.executescript(RAW_INDEXES + "CREATE INDEX tree ON note(body)")
        for words, near in ({}, {}), ({"sdb_using": "fulltext"}, {"sdb_using": "vector"}):
            for bits in [], [sa.Index("raw_bits", sa.text("binary_quantize(embedding)"), **near)]:
                self.assertEqual(self.changes(model(
                    sa.Index("raw_words", "title", "body", **words), *bits,
                    sa.Index("raw_near", "embedding", **near), sa.Index("tree", "body", **words),
                )), [])

    def test_other_types_can_map_a_vector_column(self):
        class Own(sa.types.UserDefinedType):
            def get_col_spec(self):
                return "F32_BLOB"

        class Wrapped(sa.types.TypeDecorator):
            impl = VECTOR

        for stored, same, changed in (
            ("F32_BLOB(3)", [sa.LargeBinary(), sa.Text(), sa.JSON(), Own(), Wrapped(3)],
             [VECTOR(2), HALFVEC(3), Wrapped(2)]),
            ("VECTOR(3)", [sa.Numeric(), sa.DECIMAL()], [sa.Text()]),
            ("INT8VEC(3)", [sa.Integer()], [VECTOR(3)]), ("FLOAT32(99)", [sa.REAL()], [sa.Text()]),
        ):
            self.db.executescript(f"""DROP TABLE IF EXISTS note; CREATE TABLE note(
                id INTEGER PRIMARY KEY NOT NULL, title TEXT, body TEXT, embedding {stored})""")
            for kind in same + changed:
                with self.subTest(stored=stored, kind=kind):
                    self.assertEqual(len(self.changes(model(embedding=kind))), kind in changed)

    def test_changed_and_removed_column(self):
        self.migrate(model(embedding=None))
        self.migrate(model(VectorIndex("near", "embedding")))
        self.migrate(model(VectorIndex("near", "embedding"), embedding=VECTOR(2)))
        self.db.executescript("INSERT INTO note VALUES (1, 'a', 'b', '[3, 4]')")
        self.migrate(model(VectorIndex("near", "embedding"), embedding=HALFVEC(2), nullable=False))
        self.assertEqual(self.value("SELECT type FROM pragma_table_info('note') WHERE cid = 3"),
                         "HALFVEC(2)")
        self.assertEqual(self.value("SELECT id FROM vector_top_k('near', '[3, 4]', 1)"), 1)
        with self.assertLogs("alembic", logging.WARNING):
            self.migrate(model(embedding=None))

    def test_undeclared_index_is_dropped_visibly_and_reversibly(self):
        self.migrate(model())
        self.db.executescript(RAW_INDEXES)
        for name, allow in (("include_name", lambda name, kind, _: kind != "index"),
                            ("include_object", lambda index, name, kind, *_: kind != "index")):
            self.assertEqual(self.changes(model(), **{name: allow}), [])
        with self.assertLogs("alembic", logging.WARNING) as log:
            self.migrate(model(nullable=False))
        self.assertEqual((len(log.output), list(self.indexes())), (2, ["raw_bits"]))


class BatchMigrationTest(MigrationTest):
    in_batch = True

    def rebuild(self, change, **keywords):
        with self.engine.begin() as connection:
            op = operations.Operations(migration.MigrationContext.configure(connection))
            with op.batch_alter_table("note", recreate="always", **keywords) as batch:
                change(batch)

    def create_raw_indexes(self):
        model().create(self.engine)
        self.db.executescript(RAW_INDEXES + "INSERT INTO note VALUES (1, 'tea', 'b', '[1, 2, 3]')")
        return self.indexes()

    def test_rebuild_keeps_undeclared_indexes(self):
        before = self.create_raw_indexes()
        for copy_from in None, model(), model(sa.Index("raw_words", "title")):
            self.rebuild(lambda batch: batch.alter_column("body", nullable=False),
                         copy_from=copy_from)
            self.assert_indexes(before)
        self.assertEqual(self.value("SELECT id FROM note WHERE note MATCH 'teas'"), 1)

    def test_later_migration_replaces_a_restored_index(self):
        expected = self.create_raw_indexes()
        for copy_from in model(), None:
            self.rebuild(lambda batch: None, copy_from=copy_from)
        self.engine.dispose()
        words = 'CREATE INDEX main."RAW_words" ON note USING fulltext(body)'
        with self.engine.begin() as connection:
            op = operations.Operations(migration.MigrationContext.configure(connection))
            self.assertRaisesRegex(sa.exc.DBAPIError, "missing", op.execute,
                                   words.replace("body", "missing"))
            self.assertEqual(self.value("SELECT id FROM note WHERE note MATCH 'teas'"), 1)
            op.execute("-- lost above\n" + words)
            op.create_index("raw_near", "note", ["embedding"], sdb_using="vector")
            connection.exec_driver_sql(
                "create index if not exists raw_bits on note using vector(embedding)")
            self.assertRaisesRegex(sa.exc.DBAPIError, "already exists", op.execute, words)
        del expected["raw_words"]
        expected = dict.fromkeys(expected, Definition("vector", "embedding", None, None))
        self.assert_indexes({**expected, "RAW_words": Definition.parse(words)})

    def test_restored_index_goes_with_its_column(self):
        self.create_raw_indexes()
        self.rebuild(lambda batch: None, copy_from=model())
        with self.engine.begin() as connection:
            op = operations.Operations(migration.MigrationContext.configure(connection))
            with self.assertWarnsRegex(RuntimeWarning, "raw_words USING fulltext"):
                op.drop_column("note", "body")
        self.assertEqual(sorted(self.indexes()), ["raw_bits", "raw_near"])

    def test_index_that_alembic_keeps_is_not_replaced(self):
        before = self.create_raw_indexes()
        self.rebuild(lambda batch: None)
        with self.engine.begin() as connection:
            for name in "raw_words", "raw_bits":
                connection.exec_driver_sql(
                    f"CREATE INDEX IF NOT EXISTS {name} ON note USING fulltext(body)")
        self.assert_indexes({**before, "raw_bits": Definition("fulltext", "body", None, None)})

    def test_rebuild_follows_renamed_columns(self):
        before, names = self.create_raw_indexes(), {"embedding": "order", "title": "head"}
        self.rebuild(lambda batch: [batch.alter_column(old, new_column_name=new)
                                    for old, new in names.items()])
        self.assert_indexes({name: index.with_renamed(names) for name, index in before.items()})

    def test_rebuild_does_not_drop_an_index_silently_with_its_column(self):
        before = self.create_raw_indexes()
        with self.assertRaisesRegex(util.CommandError, "raw_words uses the column body"):
            self.rebuild(lambda batch: batch.drop_column("body"))
        self.assert_indexes(before)
        with self.assertWarnsRegex(RuntimeWarning, "raw_bits USING vector"):
            self.rebuild(lambda b: (b.drop_index("raw_near"), b.drop_column("embedding")))
        self.assertEqual(list(self.indexes()), ["raw_words"])

    def test_text_column_becomes_a_vector(self):
        model(embedding=sa.Text()).create(self.engine)
        self.db.executescript("INSERT INTO note(embedding) VALUES ('[3, 4]')")
        self.rebuild(lambda batch: batch.alter_column("embedding", type_=VECTOR(2)))
        self.assertEqual(self.value("SELECT vector_norm(embedding) FROM note"), 5)


class StandardMigrationTest(MigrationTest):
    dialect = "standard"
