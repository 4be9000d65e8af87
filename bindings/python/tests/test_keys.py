# SPDX-License-Identifier: Apache-2.0
import bisect
import contextlib
import os
import random

import sdb
from sdb import _merge
from support import DatabaseTest


class KeyTest(DatabaseTest):
    def test_cursor_moves_as_in_a_sorted_list(self):
        generator = random.Random(1)

        def any_key():
            return bytes(generator.choices(b"\0a\xff", k=generator.randrange(4)))

        for engine in ["btree", "lsm"] * 20:
            space = self.db.keyspace(engine, engine=engine)
            space.update((any_key(), "") for _ in range(3))
            start, stop, prefix = any_key()[2:], b"\xff" + any_key(), any_key()[2:]
            keys = [key for key in space if start <= key < stop and key.startswith(prefix)]
            cursor, at = space.cursor(start, stop, prefix=prefix), 0
            cursor.first()
            for _ in range(50):
                key = any_key()
                at, move, *arguments = generator.choice([
                    (0, cursor.first), (len(keys) - 1, cursor.last),
                    (min(at + 1, len(keys)), cursor.next), (max(at - 1, -1), cursor.prev),
                    (bisect.bisect_left(keys, key), cursor.seek, key),
                    (bisect.bisect_right(keys, key) - 1, cursor.seek_back, key)])
                self.assertEqual(move(*arguments), (keys[at], b"") if 0 <= at < len(keys) else None)

    def test_cursor_reads_its_snapshot_or_transaction(self):
        space, longest = self.db.keyspace("k", text=True), "a" * 65536
        outside = space.cursor()
        with self.db.transaction():
            inside = space.cursor()
            space[longest] = "1"
            self.assertEqual(list(inside), [(longest, "1")])
        self.assertIsNone(outside.first())
        self.assertRaisesRegex(sdb.ProgrammingError, "has ended", inside.first)

    def test_get_many(self):
        space = self.db.keyspace("k", text=True)
        space.update(a="é", b="")
        self.assertEqual(space.get_many(["b", "x", b"a", "a"], 0), ["", 0, "é", "é"])
        self.assertEqual(space.get_many([]), [])
        self.assertEqual(space.get_many(["a", "x", "b"] * 50), ["é", None, ""] * 50)
        self.assertRaises(TypeError, space.get_many, "ab")
        space.drop()
        self.assertRaisesRegex(sdb.OperationalError, "dropped", space.get_many, ["a"])

    def test_storage_options(self):
        options = dict(engine="lsm-tiered", compression="zstd", level=3, filter_prefix=2)
        space = self.db.keyspace("k", **options)
        space.update((str(i), "x" * 500) for i in range(500))
        space.compact()
        self.db.close()
        db = self.connect()
        stats = db.keyspace("k", **options).stats()
        self.assertEqual(stats[:2], ("lsm-tiered", "zstd"))
        self.assertLess(stats.stored_bytes, stats.page_bytes / 2)
        self.assertRaisesRegex(sdb.OperationalError, "lsm-tiered", db.keyspace, "k", engine="btree")
        self.assertRaisesRegex(ValueError, "lz4", db.keyspace, "n", compression="zip")
        self.assertRaises(sdb.ProgrammingError, db.keyspace, "sdb/x", engine="lsm")
        self.assertRaises(sdb.OperationalError, db.keyspace, "n", engine="lsm", create=False)

    def test_merges_do_not_conflict(self):
        ours, theirs = self.db.keyspace("k", text=True), self.connect().keyspace("k")
        with self.db.transaction():
            for space, number, text in (ours, -5, "a"), (theirs, 2, "b"):
                space.merge("add", number, "add")
                space.merge("union", ["c", text, "c"], "union")
                for operator in "append", "max", "min":
                    space.merge(operator, text, operator)
        self.assertEqual(ours.get_many(["append", "max", "min"]), ["ba", "b", "a"])
        self.assertEqual((ours.get_counter("add"), ours.get_set("union")), (-3, set("abc")))
        self.assertRaises(sdb.OperationalError, ours.merge, "max", 1, "add")
        self.assertRaises(sdb.DataError, ours.get_counter, "max")

    def test_any_bytes_are_a_set_or_are_refused(self):
        generator, accepted = random.Random(1), 0
        for _ in range(5000):
            data = bytes(generator.choices(b"\0\0\0\1\2\xff", k=generator.randrange(14)))
            with contextlib.suppress(sdb.DataError):
                self.assertEqual(_merge.encode_operand("union", _merge.decode_set(data)), data)
                accepted += bool(data)
        self.assertGreater(accepted, 10)

    def test_named_snapshot(self):
        self.db.execute("CREATE TABLE t AS SELECT 7 AS n")
        self.db.keyspace("k")["a"] = "old"
        self.db.create_snapshot("monday")
        self.db.keyspace("k").update(a="new", b="")
        self.db.close()
        db, copy = self.connect(), os.path.join(self.folder, "copy.sdb")
        self.assertEqual([info.name for info in db.snapshots()], ["monday"])
        self.assertRaisesRegex(sdb.OperationalError, "exists", db.create_snapshot, "monday")
        with db.snapshot("monday") as past:
            space = past.keyspace("k", text=True)
            self.assertEqual((dict(space), len(space), space.cursor().last(), "b" in space),
                             ({"a": "old"}, 1, ("a", "old"), False))
            self.assertEqual(past.keyspace_names(), ["k"])
            self.assertRaisesRegex(sdb.OperationalError, "read-only", space.put, "a", "")
            self.assertRaises(sdb.OperationalError, db.drop_snapshot, "monday")
            past.backup(copy)
            self.assertRaisesRegex(sdb.OperationalError, "exist", past.backup, copy)
        self.assertRaisesRegex(sdb.ProgrammingError, "closed", space.get, "a")
        self.assertEqual(sdb.connect(copy).execute("FROM t").fetchall(), [(7,)])
        db.drop_snapshot("monday")
        self.assertRaisesRegex(sdb.OperationalError, "no such snapshot", db.snapshot, "monday")

    def test_change_stream(self):
        self.db.execute("PRAGMA synchronous = FULL")
        space = self.db.keyspace("k")
        stream = self.db.changes("k", wait=0)
        space["a"] = "1"
        self.db.keyspace("other")["a"] = ""
        self.db.execute("CREATE TABLE t AS SELECT 1")
        space.merge("a", "2", "append")
        del space["a"]
        first, *rest = stream
        self.assertEqual([commit.changes for commit in (first, *rest)], [
            [("put", "k", b"a", b"1", 0, None)], [("merge", "k", b"a", b"2", 0, "append")],
            [("delete", "k", b"a", b"", 0, None)]])
        self.assertEqual(list(self.db.changes("k", position=first.position, wait=0)), rest)
        space.update((str(i), "") for i in range(9000))
        parts = list(stream)
        self.assertEqual([part.is_last for part in parts], [False, True])
        self.assertEqual(sum(len(part.changes) for part in parts), 9000)
        self.db.close()
        self.assertRaisesRegex(sdb.ProgrammingError, "closed", next, stream)
        self.assertEqual(os.listdir(self.folder), ["test.sdb"])
        with self.assertRaisesRegex(sdb.OperationalError, "oldest"):
            self.connect().changes(position=first.position)
