# SPDX-License-Identifier: Apache-2.0
"""Topics, objects, and the SQL of the package in both dialects."""

import hashlib
from unittest import mock

import sdb
from support import DatabaseTest


class ServiceTest(DatabaseTest):
    dialect = "sqlite"

    def connect(self, **options):
        return super().connect(**{"dialect": self.dialect, **options})

    def test_dialect_is_stored(self):
        self.db.close()
        self.db = self.connect(dialect=None)
        self.assertEqual((self.db.dialect, self.value("SELECT 7 / 2")),
                         (self.dialect, 3.5 if self.dialect == "standard" else 3))
        self.assertRaises(ValueError, self.connect, dialect="sqlite; DROP TABLE t")

    def test_collections_and_frames(self):
        books = self.db.collection("bü\\cher")
        books.insert_one({"_id": 1})
        books.aggregate([{"$out": "copy"}])
        self.assertEqual(self.db.list_collection_names(), [books.name, "copy"])
        books.drop()
        self.db.register("frame", self.db.execute("SELECT 7 AS n"))
        self.assertEqual(self.db.insert_arrow("t", self.db.execute("FROM frame")), 1)
        self.assertEqual(self.db.cypher("RETURN 7 / 2 AS n"), [{"n": 3}])

    def test_topic(self):
        self.db.row_factory = self.db.text_factory = lambda *arguments: None
        self.db.topic("log", partitions=2, retention=60)
        log = self.db.topic("log")
        self.assertEqual(log.publish(b"\xff", key="é", headers={"a": "'"}, partition=1), 0)
        self.assertEqual([log.publish(None, key="k", partition=1, producer="p", sequence=1)
                          for _ in range(2)], [1, None])
        records = log.poll("g", member="m")
        self.assertEqual([record[3:] for record in records],
                         [("é".encode(), b"\xff", {"a": "'"}), (b"k", None, {})])
        self.assertEqual(log.read(1, 1), records[1:])
        log.commit("g", records[:1])
        self.assertRaises(sdb.IntegrityError, log.commit, "g", records)
        self.assertEqual(log.groups()[1], ("g", 1, 1, 1, "m"))
        log.seek("g", offset=0)
        self.assertEqual([log.consume("g", member="m") for _ in range(2)], [records, []])
        log.drop_group("g")
        self.assertEqual(([part.messages for part in log.partitions()], log.groups()), ([0, 2], []))
        log.drop()
        self.assertRaisesRegex(sdb.OperationalError, "log", log.publish, "")

    def test_bucket(self):
        files = self.db.bucket("files", versioning=True)
        etag = files.put("a/é", b"12345\xff", content_type="text/plain")
        self.assertEqual(etag, hashlib.md5(b"12345\xff").hexdigest())
        first = files.head("a/é")
        self.assertEqual((first.size, first.content_type, files.head("a")), (6, "text/plain", None))
        self.assertRaises(sdb.IntegrityError, files.put, "a/é", "", if_absent=True)
        for size in 2, 4, 99:
            with mock.patch("sdb._bucket._PART_BYTES", size):
                self.assertEqual((files.get("a/é"), files.get("a/é", offset=1, length=4)),
                                 (b"12345\xff", b"2345"))
        files.put("a/é", "", if_match=etag)
        self.assertEqual((files.get("a/é"), files.get("none")), (b"", None))
        self.assertEqual([info.key for info in files.list(delimiter="/")], ["a/"])
        self.assertTrue(files.delete("a/é"))
        self.assertEqual(files.get("a/é", version=first.version, length=1), b"1")
        self.assertRaises(sdb.IntegrityError, files.drop)
        for info in files.list(versions=True):
            files.delete(info.key, version=info.version)
        files.drop()


class StandardServiceTest(ServiceTest):
    dialect = "standard"
