# SPDX-License-Identifier: Apache-2.0
"""Vectors and full-text search through Django. Each test is a project in a process of its own."""

import pathlib
import textwrap

from support import DatabaseTest, needs

SETUP = """
import io, pickle, unittest, warnings
import django
from django.conf import settings
settings.configure(DATABASES={"default": {"ENGINE": "sdb.django", "NAME": "test.sdb"}},
                   INSTALLED_APPS=["app", "sdb.django"],
                   DEFAULT_AUTO_FIELD="django.db.models.AutoField")
django.setup()
from django.core.management import call_command
from django.db import connection
from app.models import *
from sdb._restored_indexes import MARK
t = unittest.TestCase()

def run(*arguments):
    out = io.StringIO()
    call_command(*arguments, stdout=out)
    return out.getvalue()

def ids(query):
    return list(query.values_list("pk", flat=True))

def indexes():
    sql = "SELECT name, sql FROM sqlite_schema WHERE tbl_name = 'app_note' AND type = 'index'"
    return {name: " ".join(sql.replace(MARK + " ", "").partition("USING ")[2].split())
            for name, sql in connection.sdb.execute(sql)}
"""
MODELS = """
from django.db import models
from sdb.django import *

class Note(models.Model):
    title, body = models.CharField(max_length=40), models.TextField()
    embedding = VectorField(dimensions=3, null=True, blank=True)
    half = HalfVectorField(dimensions=2, default=[0, 1])
    small = Int8VectorField(dimensions=2, null=True, blank=True)
    bits = BitField(length=3, null=True, blank=True)
    class Meta:
        indexes = [
            VectorIndex(fields=["embedding"], name="near", metric="l2"),
            VectorIndex(fields=["bits"]),
            VectorIndex(models.Func("embedding", function="binary_quantize"), name="signs",
                        dimensions=3, metric="hamming", condition=models.Q(title__gt="%s")),
            FullTextIndex(fields=["title", "body"], name="words", tokenize="english",
                          weights=(10, 1)),
        ]

class Recipe(Note):
    pass

class Tag(models.Model):
    note, name = models.ForeignKey(Note, models.CASCADE), models.TextField()
"""
ROWS = """
run("makemigrations", "app"), run("migrate")
Note.objects.create(title="Coffee", body="less bitter than green tea", embedding=[0, 1, 0])
Note.objects.create(title="Green tea", body="brew it", embedding=(1, 0, 0), bits="110")
Recipe.objects.create(title="Kettles", body='say "NOT" to tea-stains', small=[-1, 2])
Tag.objects.create(note_id=2, name="hot")
notes = Note.objects.order_by("pk")
"""


@needs("django")
class DjangoSearchTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.db.close()
        self.models = pathlib.Path(self.folder, "app", "models.py")
        self.models.parent.mkdir()
        self.models.write_text(MODELS)

    def check(self, program, start=ROWS):
        self.python(SETUP + start + textwrap.dedent(program))

    def edit(self, old, new):
        self.assertIn(old, self.models.read_text())
        self.models.write_text(self.models.read_text().replace(old, new))

    def test_fields(self):
        self.check("""
            import array
            from django.core import exceptions, serializers
            from django.forms import modelform_factory

            rows = list(notes.values_list("embedding", "half", "small", "bits"))
            t.assertEqual(rows[1:],
                          [([1, 0, 0], [0, 1], None, "110"), (None, [0, 1], [-1, 2], None)])
            for format in "json", "xml":
                saved = serializers.serialize(format, notes.all())
                notes.update(embedding=[9, 9, 9], bits="000")
                for row in serializers.deserialize(format, saved):
                    row.save()
                t.assertEqual(list(notes.values_list("embedding", "half", "small", "bits")), rows)
            note = Note.objects.defer("embedding").get(embedding=[0, 1, 0])
            t.assertEqual(note.embedding, [0, 1, 0])
            note.embedding = array.array("d", [1, 2, 3])
            note.full_clean()
            Note.objects.bulk_update([note], ["embedding"])
            t.assertEqual(notes.first().embedding, [1, 2, 3])
            for bad in [1, 2], "tea", [1, 2, "x"], [1, 2, float("nan")], 7:
                note.embedding = bad
                t.assertRaises(exceptions.ValidationError, note.full_clean)
            Form = modelform_factory(Note, fields=["embedding", "bits"])
            t.assertEqual(Form({"embedding": "[4, 5, 6]"}, instance=notes[0]).save().embedding,
                          [4, 5, 6])
            t.assertEqual(list(Form({"embedding": "{}1", "bits": "12"}).errors),
                          ["embedding", "bits"])

            source = run("inspectdb", "app_note")
            t.assertIn("sdb.django.VectorField(dimensions=3, blank=True, null=True)", source)
            inspected = {"__name__": "app.inspected"}
            exec(source, inspected)
            t.assertEqual(inspected["AppNote"].objects.values_list("half", "bits").get(pk=2),
                          ([0, 1], "110"))
        """)

    def test_distances(self):
        self.check("""
            q = [3, 4, 0]
            row = notes.values_list(
                L2Distance("embedding", [1, 3, 4]), CosineDistance("embedding", q),
                MaxInnerProduct("embedding", q), L1Distance("embedding", q),
                HammingDistance("bits", "011"), JaccardDistance("bits", [1, 0, 0]),
                L2Distance("half", models.F("half"))).get(pk=2)
            t.assertEqual([round(x, 5) for x in row], [5, 0.4, -3, 6, 2, 0.5, 0])

            def orders(distance):
                return (notes.order_by(distance), notes.annotate(d=distance).order_by("d"),
                        notes.alias(d=distance).order_by("d"),
                        notes.annotate(d=distance).order_by(models.F("d").asc()))

            distance = L2Distance("embedding", [1, 0, 0])
            for query in orders(distance):
                t.assertEqual([note.pk for note in query], [2, 1, 3])
            t.assertEqual(ids(notes.order_by(distance.asc(nulls_first=True))), [3, 2, 1])
            t.assertEqual(ids(notes.alias(d=distance).filter(d__lt=1)), [2])

            Note.objects.bulk_create(Note(embedding=[i % 17, i % 29, i % 7], bits=f"{i % 8:03b}")
                                     for i in range(1000))
            like_2 = models.Subquery(notes.filter(pk=2).values("embedding"))
            for distance in (distance, CosineDistance("embedding", q, effort=3),
                             MaxInnerProduct("embedding", q), HammingDistance("bits", "101"),
                             L2Distance("embedding", like_2)):
                for query in orders(distance):
                    t.assertIn("USING VECTOR INDEX", query[:5].explain(), str(query.query))
        """)

    def test_matching_and_ranking(self):
        self.check(r"""
            for expected, text, options in [
                ([1, 2], "tea green", {}), ([], "tea green", {"mode": "phrase"}),
                ([1, 3], "coffee kettle", {"mode": "any"}), ([3], "tea NOT green", {"mode": "raw"}),
                ([1], "tea bit", {"prefix": True}), ([2], "tea", {"on": "title"}), ([], "", {}),
                ([], 'coffee" OR "kettles', {}), ([1], "coffee\0( '%", {}),
                ([3], '"tea-stains', {}),
            ]:
                t.assertEqual(ids(notes.filter(Match(text, **options))), expected, text)
            green = notes.filter(Match("green"))
            t.assertIn("words", green.explain())
            t.assertEqual(ids(notes.exclude(Match("green"))), [3])
            t.assertEqual(ids(notes.filter(Match("coffee") | models.Q(pk=3))), [1, 3])
            t.assertEqual(ids(green.order_by(Rank())), [2, 1])
            t.assertEqual(ids(green.annotate(r=Rank(weights=[0, 1])).order_by("r")), [1, 2])
            t.assertEqual(ids(green.annotate(n=models.Count("tag")).order_by(Rank())), [2, 1])
            t.assertEqual(green.annotate(r=Rank()).filter(r__lt=0).count(), 2)
            t.assertEqual(len(pickle.loads(pickle.dumps(green.order_by(Rank()))).all()), 2)
            t.assertEqual(ids(Recipe.objects.filter(Match("tea")).order_by(Rank())), [3])
            t.assertEqual(ids(Tag.objects.filter(note__in=green.order_by(Rank())[:1])), [1])
            tags = Tag.objects.filter(Match("brew", on="note"))
            t.assertEqual(ids(tags.order_by(Rank(on="note"))), [1])
            t.assertEqual(ids(Tag.objects.filter(Match("brew", on="note__title"))), [])
            connection.sdb.execute("CREATE INDEX raw ON app_tag USING fulltext(name)")
            t.assertEqual(ids(notes.filter(Match("hot", on="tag"))), [2])
            t.assertEqual(green.update(body=""), 2)
            t.assertEqual(notes.filter(Match("coffee")).delete()[0], 1)
            t.assertRaises(TypeError, Match, None)
        """)

    def test_generated_migrations(self):
        self.check("""
            t.assertIn("No changes", run("makemigrations"))
            t.assertEqual(indexes()["words"], 'fulltext("title", "body") '
                          "WITH (tokenize = 'english', weights = '10, 1')")
        """)
        self.edit('metric="l2"', 'metric="cosine", effort=2')
        self.edit("max_length=40", "max_length=50")
        self.check("""
            before = indexes()
            run("makemigrations"), run("migrate")
            t.assertIn("No changes", run("makemigrations"))
            near = '''vector("embedding") WITH (metric = 'cosine', effort = 2)'''
            t.assertEqual(indexes(), {**before, "near": near})
            run("migrate", "app", "0001")
            t.assertEqual(indexes(), before)
            t.assertEqual(ids(Note.objects.filter(Match("brewing"))), [2])
            run("migrate", "app", "zero")
            t.assertEqual(indexes(), {})
        """, start="")

    def test_later_migration_replaces_a_restored_index(self):
        self.check('run("makemigrations", "app")', start="")
        create = "CREATE INDEX raw ON app_note USING fulltext(body) WITH (tokenize = '%s')"
        previous = "0001_initial"
        for name, operation in (
            ("0002", f"RunSQL({create % 'ascii'!r})"),
            ("0003", "AlterField('note', 'title', models.TextField())"),
            ("0004", f"RunSQL({create % 'trigram'!r})"),
        ):
            (self.models.parent / "migrations" / f"{name}.py").write_text(textwrap.dedent(f"""
                from django.db import migrations, models
                class Migration(migrations.Migration):
                    dependencies = [("app", "{previous}")]
                    operations = [migrations.{operation}]"""))
            previous = name
        finish = 'run("migrate"), t.assertIn("trigram", indexes()["raw"])'
        self.check(finish, start="")
        for file in pathlib.Path(self.folder).glob("test.sdb*"):
            file.unlink()
        self.check('run("migrate", "app", "0003"), t.assertIn("ascii", indexes()["raw"])', start="")
        self.check(finish, start="")

    def test_rebuild_keeps_undeclared_indexes(self):
        self.edit('VectorIndex(fields=["bits"])', 'models.Index(fields=["body"], name="stand_in")')
        self.edit("    class Meta:", "    spare = models.TextField(db_index=True)\n    class Meta:")
        self.check("""
            connection.sdb.executescript('''
                DROP INDEX stand_in;
                CREATE INDEX stand_in ON app_note USING fulltext(body) WITH (tokenize = 'trigram');
                CREATE INDEX "raw %s" ON app_note USING vector(vector32(half))
                    WITH (dimensions = 2) WHERE title <> 'half %s';
                CREATE INDEX on_spare ON app_note USING fulltext(spare)''')
            before = indexes()

            def alter(name, new):
                new.set_attributes_from_name(name)
                new.model = Note
                with connection.schema_editor() as editor:
                    editor.alter_field(Note, Note._meta.get_field(name), new)

            alter("title", models.TextField())
            t.assertEqual(indexes(), before)
            with t.assertWarnsRegex(RuntimeWarning, "on_spare USING fulltext"):
                with connection.schema_editor() as editor:
                    editor.remove_field(Note, Note._meta.get_field("spare"))
            t.assertNotIn("on_spare", indexes())
            connection.sdb.execute("ALTER TABLE app_note ADD spare TEXT DEFAULT ''")
            alter("half", VectorField(dimensions=2, db_column="whole"))
            t.assertEqual(indexes()["raw %s"], before["raw %s"].replace("(half)", '("whole")'))
            with t.assertWarnsRegex(RuntimeWarning, "raw %s USING vector"):
                connection.cursor().execute("ALTER TABLE app_note DROP whole")
            t.assertNotIn("raw %s", indexes())
        """)
