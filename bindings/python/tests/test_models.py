# SPDX-License-Identifier: Apache-2.0
import array
import math
import random
import re
import threading
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from uuid import uuid4

import sdb
from support import DatabaseTest, in_threads, needs


class VectorTest(DatabaseTest):
    def text_of(self, vector):
        return self.db.execute("SELECT vector_extract(?)", [vector]).fetchone()[0]

    def test_arrays_and_lists(self):
        self.db.execute("CREATE TABLE t(v VECTOR(2)) STRICT")
        self.db.execute("CREATE INDEX near ON t USING vector(v)")
        self.db.executemany("INSERT INTO t VALUES (?)", [
            [array.array("f", [0, 1])], [sdb.vector([5, 5])],
            [sdb.vector(array.array("d", [9, 0]))]])
        found = self.db.execute(
            "SELECT v FROM t INDEXED BY near ORDER BY l2_distance(v, ?) LIMIT 1",
            [array.array("f", [8, 0])]).fetchone()[0]
        self.assertEqual(array.array("f", found).tolist(), [9, 0])
        self.assertEqual(self.text_of(sdb.vector(array.array("b", [1, -2]))), "[1,-2]")
        self.assertEqual(self.text_of(sdb.vector(array.array("i", [1, 300, 3]))), "[1,300,3]")
        self.assertRaisesRegex(sdb.IntegrityError, "2 dimensions, got 4", self.db.execute,
                               "INSERT INTO t VALUES (?)", [array.array("d", [1, 2, 3, 4])])
        self.assertRaises(TypeError, sdb.vector, b"1234")

    def test_arrays_keep_the_type_of_their_elements(self):
        self.db.executescript("CREATE TABLE t(v VECTOR(2)) STRICT; CREATE TABLE plain(b BLOB)")
        self.db.executemany("INSERT INTO t VALUES (?)", [[array.array(k, [5, 1])] for k in "fdb"])
        for kind in "fdb":
            rows = self.db.execute("SELECT l2_distance(v, ?) FROM t", [array.array(kind, [2, 1])])
            self.assertEqual(rows.fetchall(), [(3,)] * 3)
        for length in 0, 2, 16001:
            data = array.array("d", [math.nan] * length)
            self.assertEqual(self.value("INSERT INTO plain VALUES (?) RETURNING b", data),
                             data.tobytes())

    def test_documents(self):
        notes = self.db.collection("notes")
        notes.insert_many([{"_id": 1, "e": sdb.vector([1, 0])}, {"_id": 2, "e": [0, 1]}])
        search = {"path": "e", "queryVector": sdb.vector([0.1, 1]), "limit": 1}
        self.assertEqual([d["_id"] for d in notes.aggregate([{"$vectorSearch": search}])], [2])

    @needs("numpy")
    def test_numpy(self):
        import numpy

        self.assertEqual(self.text_of(numpy.array([1.5, 2], "float32")), "[1.5,2]")
        for kind in "float16", "float64", "int8":
            self.assertEqual(self.text_of(numpy.array([1, 9, -2], kind)[::2]), "[1,-2]")
            self.assertEqual(self.text_of(numpy.array([[1, -2]], kind)), "[1,-2]")
        for kind in "float16", "float32", "float64", ">f4", "int8", "int64":
            self.assertEqual(self.text_of(sdb.vector(numpy.array([1, 9, -2], kind)[::2])), "[1,-2]")
        self.assertEqual(self.text_of(sdb.vector(numpy.arange(9) % 8 == 0)), f"[1,{'-1,' * 7}1]")
        self.assertRaisesRegex(ValueError, "one axis", sdb.vector, numpy.zeros((2, 2)))


class QueryOnlyTest(DatabaseTest):
    def test_no_model_writes(self):
        space, queue, books = self.db.keyspace("k"), self.db.queue("q"), self.db.collection("c")
        space["a"] = "1"
        queue.send("m")
        writes = [
            lambda: space.put("a", "2"), space.clear, space.drop, lambda: self.db.keyspace("new"),
            lambda: queue.send("n"), queue.receive, queue.purge, lambda: books.insert_one({}),
            lambda: self.db.cypher("CREATE (:A)"),
        ]
        self.db.execute("PRAGMA query_only = ON")
        for write in writes:
            self.assertRaisesRegex(sdb.OperationalError, "query_only", write)
            with self.db.transaction():
                self.assertRaisesRegex(sdb.OperationalError, "query_only", write)
        self.assertEqual((dict(self.db.keyspace("k")), self.db.queue("q").stats().ready),
                         ({b"a": b"1"}, 1))
        self.db.execute("PRAGMA query_only = OFF")
        self.assertTrue(space.delete("a"))


class KeyspaceTest(DatabaseTest):
    def test_is_a_mapping(self):
        space = self.db.keyspace("k", text=True)
        self.assertFalse(space)
        space.update({"b": "2", "": ""}, a="é")
        space[bytearray(b"big")] = "x" * 100_000
        self.assertEqual((len(space), len(space["big"]), "" in space), (4, 100_000, True))
        self.assertEqual((space.delete("big"), space.delete("big")), (True, False))
        self.assertEqual((space.get("z", default=5), space.setdefault("a", "no")), (5, "é"))
        self.assertEqual(list(reversed(space)), ["b", "a", ""])
        self.assertEqual((space.pop("b"), space.pop("b", 0), space.popitem()), ("2", 0, ("", "")))
        self.assertRaises(KeyError, space.__getitem__, "z")
        self.assertRaises(KeyError, space.__delitem__, "z")
        self.assertRaises(TypeError, space.update, {"c": "3", "d": 4})
        self.assertRaises(sdb.DatabaseError, space.put, "x" * 70_000, "")
        self.assertRaises(sdb.DatabaseError, space.get, "x" * 70_000)
        self.assertEqual(list(space.values()), ["é"])

    def test_ranges_agree_with_a_sorted_list(self):
        chance = random.Random(1)

        def key(longest):
            return bytes(chance.choices(b"\0a\xff", k=chance.randint(0, longest)))

        space = self.db.keyspace("k")
        pairs = sorted({key(7): key(3) for _ in range(2000)}.items())
        space.update(pairs)
        for _ in range(200):
            start, stop, prefix = key(3), chance.choice([None, key(3)]), key(1)
            step, limit = chance.choice([1, -1]), chance.choice([None, 0, 16, 50])
            wanted = [(k, v) for k, v in pairs
                      if start <= k and (stop is None or k < stop) and k.startswith(prefix)]
            found = space.range(start, stop, prefix=prefix, reverse=step < 0, limit=limit)
            self.assertEqual(list(found), wanted[::step][:limit])
            self.assertEqual(space.count(start, stop, prefix=prefix), len(wanted))
        space.delete_range("a")
        self.assertEqual(list(space.items()), [pair for pair in pairs if pair[0] < b"a"])

    def test_iterator_keeps_its_snapshot_across_the_longest_keys(self):
        space = self.db.keyspace("k")
        space.update((bytes([i]) * 65536, "") for i in range(40))
        keys = iter(space)
        space.clear()
        self.assertEqual(([key[0] for key in keys], len(space)), (list(range(40)), 0))

    def test_ttl(self):
        space = self.db.keyspace("k", ttl=timedelta(days=1))
        space["default"] = ""
        space.put("own", "", ttl=3600)
        space.put("gone", "", ttl=0)
        self.assertEqual([round(space.ttl(key) / 3600) for key in space], [24, 1])
        self.assertEqual((space.expire("own", None), space.expire("gone", 5)), (True, False))
        self.assertIsNone(space.ttl("own"))
        for bad in -1, math.nan, math.inf:
            self.assertRaises(ValueError, space.put, "a", "", bad)

    def test_names_and_dropping(self):
        self.db.execute("CREATE TABLE t(v)")
        space = self.db.keyspace("k")
        self.assertEqual(self.db.keyspace_names(), ["k"])
        self.assertRaises(sdb.ProgrammingError, self.db.keyspace, "sql/t")
        with self.assertRaisesRegex(sdb.OperationalError, "commit before"), self.db.transaction():
            space.drop()
            self.db.keyspace("k")
        self.connect().keyspace("k").drop()
        self.assertRaises(sdb.OperationalError, self.db.keyspace, "k", create=False)
        for use in lambda: space.get("a"), lambda: space.put("a", ""), lambda: list(space.range()):
            self.assertRaisesRegex(sdb.OperationalError, "dropped", use)


class CollectionTest(DatabaseTest):
    def setUp(self):
        super().setUp()
        self.c = self.db.collection('my "things"')

    def test_values_round_trip(self):
        document = {"values": [
            None, True, 2**63 - 1, 1.0, -0.0, 1e300, math.inf, "é\0😀", b"\xff", Decimal("1.10"),
            uuid4(), datetime(2026, 1, 2, 3, 4, 5, 6000), datetime.min, {"a": {}}, {"$minKey": 1},
        ]}
        found = self.c.find_one(self.c.insert_one(document).inserted_id)
        self.assertEqual((found, repr(found["values"])), (document, repr(document["values"])))
        zoned = datetime(2026, 1, 2, 4, 4, 5, 6000, timezone(timedelta(hours=1)))
        self.assertEqual(self.c.count_documents({"values": zoned}), 1)
        self.assertRaises(OverflowError, self.c.insert_one, {"n": 2**64})
        self.assertRaises(TypeError, self.c.insert_one, {"n": {1: 2}})

    def test_missing_collection_is_empty(self):
        self.assertEqual((self.c.find_one(), self.c.count_documents({})), (None, 0))
        self.assertEqual(self.c.delete_many({}).deleted_count, 0)
        self.c.drop()
        self.assertEqual(self.db.list_collection_names(), [])

    def test_queries_and_updates(self):
        c = self.c
        c.insert_many({"_id": i, "s": f"N{i}", "a": [{"b": [i % 2, None]}]} for i in range(300))
        self.assertEqual(len(list(c.find())), 300)
        page = c.find({"s": re.compile("^n1", re.I)}, {"_id": 1}).sort("_id", -1).skip(1).limit(2)
        self.assertEqual(list(page), [{"_id": 198}, {"_id": 197}])
        self.assertEqual([c.distinct(k) for k in ("a.b", "a.0.b.0", "x")],
                         [[None, 0, 1], [0, 1], []])
        self.assertEqual(c.update_many({"_id": {"$lt": 3}}, {"$set": {"s": "N0"}})[:2], (3, 2))
        self.assertEqual(c.replace_one({"_id": "new"}, {"n": 1}, upsert=True)[:3], (0, 0, "new"))
        self.assertEqual(c.replace_one({"_id": "new"}, {"n": 2}, upsert=True)[:3], (1, 1, None))
        self.assertEqual(c.find_one_and_replace({"n": 2}, {"n": 3}), {"_id": "new", "n": 2})
        self.assertEqual(c.find_one_and_delete({"s": "N0"}, ["_id"], [("_id", -1)]), {"_id": 2})
        self.assertEqual((c.delete_one({}).deleted_count, c.estimated_document_count()), (1, 299))
        self.assertRaises(ValueError, c.update_one, {}, {"n": 1})
        self.assertRaises(TypeError, c.delete_many, None)
        self.assertRaisesRegex(sdb.OperationalError, "nope", c.find_one, {"n": {"$nope": 1}})

    def test_array_filters_and_pipelines_that_write(self):
        self.c.insert_one({"_id": 1, "a": [1, 5]})
        self.c.update_one({}, {"$inc": {"a.$[e]": 1}}, array_filters=[{"e": 5}])
        self.assertEqual(list(self.c.aggregate([{"$out": "copy"}])), [])
        collection = self.c.connection.collection
        self.assertEqual(list(collection("copy").find()), [{"_id": 1, "a": [1, 6]}])
        with self.assertRaisesRegex(sdb.OperationalError, "missing"):
            collection("missing").aggregate([{"$out": "copy"}])

    def test_indexes_and_atomic_inserts(self):
        self.assertEqual(self.c.create_index([("n", sdb.DESCENDING)], unique=True), "n_-1")
        documents = [{"n": i % 9, "pad": "x" * 100_000} for i in range(10)]
        self.assertRaises(sdb.IntegrityError, self.c.insert_many, documents)
        self.assertEqual(list(self.c.find().hint("n_-1")), [])
        self.c.drop_indexes()
        self.assertEqual(len(self.c.insert_many(documents).inserted_ids), 10)
        self.assertEqual(self.db.list_collection_names(), [self.c.name])

    def test_drop_spares_other_tables(self):
        self.db.execute("CREATE TABLE t AS SELECT 1")
        self.assertRaises(sdb.OperationalError, self.db.collection("t").drop)
        self.assertEqual(self.value("SELECT * FROM t"), 1)

    def test_counter_from_threads(self):
        def draw(_):
            c = self.connect().collection("c")
            return [c.find_one_and_update({}, {"$inc": {"n": 1}}, upsert=True,
                                          return_document=True)["n"] for _ in range(25)]

        self.assertEqual(sorted(sum(in_threads(4, draw), [])), list(range(1, 101)))


class CypherTest(DatabaseTest):
    def test_values_and_counters(self):
        for value in None, True, 2**63 - 1, 1.0, "[é]", [1, [False]], {"$date": 1}:
            self.assertEqual(repr(self.db.cypher("RETURN $v AS v; // end", {"v": value})),
                             repr([{"v": value}]))
        self.assertEqual(self.db.cypher("CREATE (:A {n: 1})", graph="g").counters["nodes_created"],
                         1)
        node = self.db.cypher("MATCH (a) RETURN a", graph="g")[0]["a"]
        self.assertEqual((node["labels"], node["properties"]), (["A"], {"n": 1}))

    def test_errors(self):
        for text in "RETURN x", "", "RETURN 1; RETURN 2", "RETURN $v":
            self.assertRaises(sdb.DatabaseError, self.db.cypher, text)
        self.assertRaises(TypeError, self.db.cypher, "RETURN $v", {"v": b""})


class QueueTest(DatabaseTest):
    def test_life_of_a_message(self):
        self.db.queue("q", max_attempts=2)
        queue = self.db.queue("q")
        queue.send("later", delay=3600)
        first = queue.send("low", dedupe_key="k")
        self.assertEqual(queue.send("again", dedupe_key="k"), first)
        queue.send(b"high", priority=9)
        high, low = queue.receive(10)
        self.assertEqual((high.body, low.id), (b"high", first))
        queue.extend(high, visibility=600)
        queue.ack(high)
        self.assertRaisesRegex(sdb.OperationalError, "stale", queue.ack, high.receipt)
        queue.nack(low, delay=0)
        queue.nack(queue.receive()[0], error="twice")
        self.assertEqual([(m.attempts, m.error) for m in queue.peek(dead=True)], [(2, "twice")])
        self.assertEqual(queue.redrive(), 1)
        queue.reject(queue.receive()[0])
        queue.purge(dead=True)
        self.assertEqual((queue.stats(), queue.receive(wait=0.01)), ((0, 1, 0, 0, False), []))
        queue.drop()
        self.assertRaisesRegex(sdb.OperationalError, "no such queue", queue.send, "")

    def test_receive_waits_for_a_sender(self):
        sender = threading.Timer(0.02, self.connect().queue("q").send, ["m"])
        sender.start()
        self.assertEqual(self.db.queue("q").receive(wait=60)[0].body, b"m")
        sender.join()

    def test_threads_receive_each_message_once(self):
        def work(_):
            queue = self.connect().queue("q", visibility=3600)
            sent = [queue.send("") for _ in range(50)]
            return sent, [batch[0].id for batch in iter(queue.receive, [])]

        sent, received = (sorted(sum(ids, [])) for ids in zip(*in_threads(4, work)))
        self.assertEqual(received, sent)
