# SPDX-License-Identifier: Apache-2.0
"""Python programs that each use one feature of the package."""

SAMPLES = r"""
## cursor
c = db.execute("CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT)")
c.executemany("INSERT INTO t(name) VALUES (?)", [("a",), ("b",), ("c",)]).rowcount
c.execute("INSERT INTO t(name) VALUES (:name)", {"name": "d"}).lastrowid
c.execute("SELECT id, name AS label FROM t ORDER BY id").description
c.fetchone(), c.fetchmany(2), list(c), c.fetchone()
db.total_changes, db.in_transaction, db.isolation_level
## row-factory
db.row_factory = sdb.Row
row = db.execute("SELECT 1 AS a, 'x' AS B").fetchone()
row.keys(), row["b"], tuple(row), dict(row)
## text-factory
db.text_factory = bytes
rows("SELECT 'é', DATE '2024-01-31'")
## errors
rows("CREATE TABLE t(a UNIQUE NOT NULL CHECK (a > 0))")
rows("INSERT INTO t VALUES (1), (1)")
rows("INSERT INTO t VALUES (NULL)")
rows("SELECT * FROM absent")
rows("SELECT ?", [1, 2])
rows("SELECT 1; SELECT 2")
rows("SELECT :a", {})
rows("SELECT ?", [2 ** 63])
rows("SELECT ?", [[1, 2]])
rows("SELECT ?", [{"a": 1}])
db.close()
rows("SELECT 1")
## autocommit
db = connect(isolation_level=None)
db.executescript("CREATE TABLE t(a); INSERT INTO t VALUES (1)").rowcount
rows("INSERT INTO t VALUES (2)"), db.in_transaction
connect().execute("SELECT count(*) FROM t").fetchone()
## always-in-transaction
db = connect(autocommit=False)
with db:
    db.keyspace("k").put("a", "1")
db.keyspace("k").put("b", "2")
db.rollback()
list(db.keyspace("k"))
## adapters
class Point:
    pass
sdb.register_adapter(Point, lambda point: "1;2")
sdb.register_converter("point", lambda data: data.split(b";"))
db = connect(detect_types=sdb.PARSE_DECLTYPES | sdb.PARSE_COLNAMES)
rows("CREATE TABLE t(p point, day date, at timestamp)")
rows("INSERT INTO t VALUES (?, ?, ?)", [Point(), date(2024, 1, 31), datetime(2024, 1, 31, 10)])
rows('SELECT *, p || \'\' AS "q [point]" FROM t')
## function-arguments
db.create_function("kind", 1, lambda value: repr(value))
[rows("SELECT kind(?)", [v]) for v in (1, True, Decimal("1.50"), date(2024, 1, 31), UUID(int=1))]
rows("SELECT kind(DATE '2024-01-31'), kind(1.5::DECIMAL(4, 2) * 2)")
## function-results
db.create_function("f", 1, lambda i: [True, Decimal("1.50"), date(2024, 1, 31)][i])
rows("SELECT f(0)")
rows("SELECT f(1)")
rows("SELECT f(2)")
rows("SELECT f(3)")
## function-names
for name in ["list", "unnest", "len", "array_agg", "struct_pack", "range", "regexp", "flatten"]:
    db.create_function(name, 1, lambda value: "mine")
[rows(f"SELECT {name}(1)") for name in ["list", "len", "array_agg", "struct_pack", "flatten"]]
rows("SELECT unnest(1)")
## aggregate
class Count:
    n = 0
    def step(self, value): self.n += 1
    def inverse(self, value): self.n -= 1
    def value(self): return self.n
    finalize = value
db.create_window_function("tally", 1, Count)
rows("SELECT value % 3, tally(value) FROM generate_series(1, 10) GROUP BY 1 ORDER BY 1")
rows("SELECT tally(value) OVER (ORDER BY value ROWS 1 PRECEDING) FROM generate_series(1, 3)")
## aggregate-in-little-memory
class Count:
    n = 0
    def step(self, value): self.n += 1
    def finalize(self): return self.n
db = connect(":memory:")
db.create_aggregate("tally", 1, Count)
rows("CREATE TABLE t AS SELECT value % 3 AS k, printf('%0200d', value) AS s "
     "FROM generate_series(1, 30000)")
rows("PRAGMA soft_heap_limit = 2000000")
rows("SELECT k, tally(s) FROM t GROUP BY k ORDER BY k")
## collation-in-little-memory
db = connect(":memory:")
db.create_collation("fold", lambda a, b: (a.lower() > b.lower()) - (a.lower() < b.lower()))
rows("CREATE TABLE t AS SELECT char(65 + value % 2 * 32) AS k, printf('%0400d', value) AS s "
     "FROM generate_series(1, 10000)")
rows("PRAGMA soft_heap_limit = 2000000")
rows("SELECT count(*), length(max(s)) FROM t GROUP BY k COLLATE fold")
## callbacks
seen = []
db.set_trace_callback(seen.append)
rows("SELECT ?, ?, ?", [1, date(2024, 1, 31), Decimal("1.50")]) and None
seen
db.set_authorizer(lambda action, *_: sdb.SQLITE_DENY if action == sdb.SQLITE_SELECT else 0)
rows("SELECT 2")
## blob
rows("CREATE TABLE t AS SELECT zeroblob(4) AS b")
with db.blobopen("t", "b", 1) as blob:
    blob.write(b"ab")
rows("SELECT b FROM t")
## copies
db.executescript("CREATE TABLE t(a, b DATE); INSERT INTO t VALUES (1, '2024-01-31')") and None
copy = connect("copy.sdb")
db.backup(copy)
copy.execute("SELECT * FROM t").fetchall()
memory = connect(":memory:")
memory.deserialize(db.serialize())
memory.execute("SELECT * FROM t").fetchall()
## read-only
rows("CREATE TABLE t AS SELECT 1 AS a")
db.close()
db = connect("file:app.sdb?mode=ro", uri=True)
rows("SELECT * FROM t")
rows("DELETE FROM t")
## locked
rows("CREATE TABLE t(a)"), rows("INSERT INTO t VALUES (1)")
connect().execute("INSERT INTO t VALUES (2)")
## conflict
other = connect()
db.keyspace("k").put("a", "0")
with db.transaction():
    db.keyspace("k").put("a", "1")
    other.keyspace("k").put("a", "2")
db.keyspace("k")["a"]
## threads
db = connect(check_same_thread=False, timeout=60)
rows("CREATE TABLE t(a)")
thread = threading.Thread(target=lambda: db.execute("INSERT INTO t VALUES (1)"))
thread.start(), thread.join(), db.commit()
rows("SELECT * FROM t")
## task-reads-during-write
rows("CREATE TABLE t(a)")
async def write():
    db.execute("INSERT INTO t VALUES (1)")
    await asyncio.sleep(0)
    db.commit()
async def read():
    return rows("SELECT count(*) FROM t")
async def main():
    return await asyncio.gather(write(), read())
asyncio.run(main())
## tasks-share-implicit-transaction
rows("CREATE TABLE t(a)")
async def write(n):
    db.execute("INSERT INTO t VALUES (?)", [n])
    await asyncio.sleep(0)
async def main():
    await asyncio.gather(*map(write, range(3)))
    db.commit()
asyncio.run(main())
connect().execute("SELECT count(*) FROM t").fetchone()
## task-reads-during-block
rows("CREATE TABLE t(a)")
async def write():
    with db:
        db.execute("INSERT INTO t VALUES (1)")
        await asyncio.sleep(0)
async def read():
    return rows("SELECT count(*) FROM t")
async def main():
    return await asyncio.gather(write(), read())
asyncio.run(main())
## async-function-in-helper
async def work(connection):
    connection.keyspace("k").put("a", "1")
asyncio.run(db.run_transaction(work))
db.keyspace("k").get("a")
## consumer-beside-with
db.queue("q") and None
with db:
    db.queue("q").send("job")
    got = [message.body for message in connect().queue("q").receive()]
got
## waiting-receive-in-with
with db:
    db.queue("q").send("job")
    got = [message.body for message in db.queue("q").receive(wait=1)]
got
## drop-keyspace-in-with
with db:
    db.keyspace("k").put("a", "1")
    db.keyspace("k").drop()
db.keyspace_names()
## vacuum-in-with
with db:
    db.keyspace("k").put("a", "1")
    db.execute("VACUUM")
## iterator-outlives-with
with db:
    db.keyspace("k").update({"a": "1", "b": "2"})
    pairs = db.keyspace("k").range()
list(pairs)
## keyspace-created-in-rollback
with contextlib.suppress(KeyError), db.transaction():
    k = db.keyspace("k")
    raise KeyError
db.keyspace_names()
k.put("a", "1")
## keyspace-options
db.keyspace("absent", create=False)
db.keyspace("sql/x")
k = db.keyspace("k", ttl=timedelta(days=400))
k.put(b"a", b"\xff"), k.ttl("a") > 86400, k.expire("a", None), k.ttl("a"), k[b"a"]
k.put("a", 1)
## document-types
c = db.collection("c")
c.insert_one({"_id": sdb.ObjectId("0" * 24), "at": datetime(2024, 1, 31, 10), "raw": b"a",
              "price": Decimal("1.50"), "id": UUID(int=1), "big": 2 ** 60, "x": 1.0}) and None
c.find_one({}, {"_id": 0})
c.count_documents({"at": {"$gt": datetime(2024, 1, 1)}, "s": {"$not": re.compile("a")}})
db.list_collection_names(), list(c.index_information())
## cypher
db.cypher("CREATE (:P {name: $a, born: 1990})-[:KNOWS]->(:P {name: 'Bob'})", {"a": "Ann"}).counters
list(db.cypher("MATCH (a)-->(b) RETURN a.name AS a, collect(b.name) AS b, a.born / 7 AS n"))
db.cypher("MATCH (")
## float32-vector
rows("SELECT l2_distance(?, ?)", [array.array("f", [3, 4]), sdb.vector([0, 0])])
rows("SELECT ?", [array.array("f", [1])])
## float64-array-stored
rows("CREATE TABLE t(b BLOB)"), rows("INSERT INTO t VALUES (?)", [array.array("d", [1])])
rows("SELECT b, length(b) FROM t")
rows("SELECT count(*) FROM t WHERE b = ?", [array.array("d", [1])])
## float64-array-measured
rows("SELECT vector_dims(?)", [array.array("d", [3, 4])])
## int8-array-measured
rows("SELECT vector_dims(?)", [array.array("b", [1, 2, 3, 4])])
## packed-floats-in-byte-array
rows("SELECT vector_extract(?)", [array.array("B", array.array("f", [3, 4]).tobytes())])
rows("SELECT vector_extract(?)", [memoryview(array.array("f", [3, 4]).tobytes())])
## files
with open("a.csv", "w") as file:
    file.write("day,tags\n2024-01-31,x\n")
rows("SELECT * FROM 'a.csv'")
connect(file_access=False).execute("SELECT * FROM 'a.csv'")
## nested-json-file
with open("a.jsonl", "w") as file:
    file.write('{"tags": [1, 2], "owner": {"name": "Ann"}}\n')
rows("SELECT * FROM 'a.jsonl'")
## arrow-round-trip
rows("CREATE TABLE t(day DATE, price DECIMAL(8, 2), n INTEGER) STRICT")
rows("INSERT INTO t VALUES ('2024-01-31', 1.5, 2)")
db.insert_arrow("u", connect(":memory:").execute("SELECT 1 AS n, DATE '2024-01-31' AS day"))
rows("SELECT * FROM u")
## arrow-null-column
db.insert_arrow("u", connect(":memory:").execute("SELECT NULL AS v"))
rows("SELECT type FROM pragma_table_info('u')")
## table-named-like-variable
sales = [1, 2]
rows("SELECT * FROM sales")
## tuple-keys
key = sdb.encode_tuple(("ann", sdb.Descending(9), 1.5, None, b"a"))
key, sdb.decode_tuple(key)
sdb.encode_tuple([float("nan")])
## jobs
rows("CREATE TABLE done(payload)")
_ = db.jobs.schedule("now", sql="INSERT INTO done VALUES (:payload)", payload={"id": 7})
_ = db.jobs.schedule("nightly", cron="0 3 * * *", callback="absent"), db.jobs.pause("nightly")
_ = db.jobs.work({})
[(job.name, job.state) for job in db.jobs.list()], rows("SELECT * FROM done")
db.jobs.delete("nightly"), db.jobs.get("nightly")
"""
