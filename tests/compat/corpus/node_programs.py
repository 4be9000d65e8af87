# SPDX-License-Identifier: Apache-2.0
"""Node.js programs that combine each type of parameter, and each data model, with each use."""
import itertools
import json
from collections.abc import Iterator

from program_text import CONNECT, random_programs, script_of
from python_programs import USES, parameter_table
from recording import Script

# name: the value, and the type of column that it belongs in.
PARAMETERS = {
    "null": ("null", "TEXT"), "undefined": ("undefined", "TEXT"), "whole": ("7", "INTEGER"),
    "number": ("2.5", "DECIMAL(8, 2)"), "bigint": ("2n ** 60n", "INTEGER"),
    "string": ("'tea'", "TEXT"), "date-text": ("'2024-01-31'", "DATE"),
    "iso-text": ("new Date(1706695200000).toISOString()", "TIMESTAMP"),
    "seconds": ("1706695200n", "TIMESTAMP"), "buffer": ("Buffer.from('ab')", "BLOB"),
    "float32": ("Float32Array.of(1)", "VECTOR(1)"), "float64": ("Float64Array.of(1)", "BLOB"),
    "boolean": ("true", "BOOLEAN"), "date": ("new Date(0)", "TIMESTAMP"),
}

# name: opening the model, a write, and a read through the connection `c`.
MODELS = {
    "sql": ("db.exec('CREATE TABLE t(a)')", "db.prepare('INSERT INTO t VALUES (1)').run()",
            "c.prepare('SELECT count(*) FROM t').pluck().get()"),
    "keyspace": ("db.keyspace('k')", "db.keyspace('k').put('a', '1')", "c.keyspace('k').get('a')"),
    "collection": ("db.collection('c').insertOne({ _id: 0 })",
                   "db.collection('c').insertOne({ _id: 1 })",
                   "c.collection('c').countDocuments()"),
    "graph": ("db.cypher('CREATE (:A)')", "db.cypher('CREATE (:B)')",
              "c.cypher('MATCH (n) RETURN count(n) AS n')"),
    "queue": ("db.queue('q')", "db.queue('q').send('job')", "c.queue('q').stats().ready"),
}
# Each runs `work`, which writes and may then throw.
BLOCKS = {
    "none": ["work()"],
    "transaction": ["db.transaction(work)()"],
    "immediate": ["db.transaction(work).immediate()"],
    "run": ["db.runTransaction(work)"],
    "nested": ["db.transaction(() => { try { db.transaction(work)(); } catch {} })()"],
    "run-in-transaction": ["db.transaction(() => db.runTransaction(work))()"],
    "begin": ["db.exec('BEGIN')", "work()", "db.exec('COMMIT')"],
    "rollback": ["db.exec('BEGIN')", "work()", "db.exec('ROLLBACK')"],
    "across-await": [
        "(async () => { db.exec('BEGIN'); await null; work(); db.exec('COMMIT'); })()"],
    "other-callback": ["db.exec('BEGIN')", "new Promise(setImmediate).then(work)",
                       "db.exec('COMMIT')"],
    "async-transaction": ["db.transaction(async () => work())()"],
    "async-run": ["db.runTransaction(async () => work())"],
    "async-never-called": ["typeof db.transaction(async () => work())"],
}

# name: the arguments of random_programs.
OPERATIONS = {
    "keyspace": ("m = db.keyspace('k', { text: true })", "[...m.range()]", [
        "m.put('KEY', 'NUMBER')", "m.put('KEY', 'xNUMBER')", "m.get('KEY')", "m.delete('KEY')",
        "m.has('KEY')", "m.count()", "[...m.range({ start: 'KEY', limit: NUMBER })]",
        "[...m.range({ prefix: 'a', reverse: true })]", "m.ttl('KEY')",
        "m.deleteRange({ start: 'KEY', stop: 'b' })"]),
    "collection": ("m = db.collection('c')", "m.find().sort({ _id: 1 }).toArray()", [
        "m.insertOne({ _id: 'KEY', n: NUMBER, tags: ['KEY'] })",
        "m.updateOne({ _id: 'KEY' }, { $inc: { n: NUMBER } }, { upsert: true })",
        "m.updateMany({ n: { $lt: NUMBER } }, { $push: { tags: 'KEY' } })",
        "m.findOne({ _id: 'KEY' })", "m.countDocuments({ tags: 'KEY' })", "m.distinct('n').sort()",
        "m.deleteOne({ _id: 'KEY' })", "m.createIndex({ n: 1 })",
        "m.findOneAndUpdate({ _id: 'KEY' }, { $set: { n: NUMBER } })",
        "m.aggregate([{ $group: { _id: null, n: { $sum: '$n' } } }]).toArray()"]),
    "queue": ("m = db.queue('q', { visibility: 864e5, text: true })", "m.stats()", [
        "m.send('KEY') > 0", "m.send('KEY', { priority: NUMBER }) > 0",
        "m.send('KEY', { dedupeKey: 'KEY' }) > 0", "m.receive({ max: NUMBER }).map(x => x.body)",
        "m.receive().map(x => m.ack(x))", "m.receive().map(x => m.reject(x))", "m.redrive()",
        "(await m.receiveAsync()).map(x => x.body)", "m.stats()"]),
}

SAMPLES = r"""
## statement
db.exec('CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT)')
db.prepare('INSERT INTO t(name) VALUES (@a), (@b)').run({ a: 'x', b: 'y' })
(s = db.prepare('SELECT id, name FROM t ORDER BY id'), [s.reader, s.readonly, s.columns()])
[s.get(), s.all(), [...s.iterate()], s.expand().get(), s.pluck().all()]
db.prepare('SELECT 9007199254740993').safeIntegers().pluck().get()
db.prepare('SELECT ?, ?').raw().bind([1, 'a']).get()
[db.pragma('user_version', { simple: true }), db.pragma('table_info(t)').length, db.memory]
## typed-results
rows(`SELECT DATE '2024-01-31' + 1, 1.5::DECIMAL(4, 2), 'true'::BOOLEAN, '[1]'::JSON`)
## errors
db.exec('CREATE TABLE t(a UNIQUE NOT NULL CHECK (a > 0))')
db.exec('INSERT INTO t VALUES (1), (1)')
db.exec('INSERT INTO t VALUES (NULL)')
db.exec('INSERT INTO t VALUES (0)')
rows('SELECT * FROM absent')
rows('SELECT ?', 1, 2)
db.prepare('SELECT 1; SELECT 2')
db.close()
rows('SELECT 1')
## functions
db.function('kind', value => typeof value)
rows(`SELECT kind(1), kind(DATE '2024-01-31'), kind(1.5::DECIMAL(4, 2) * 2), kind(x'00')`)
db.aggregate('tally', { start: 0, step: (n, value) => n + 1, inverse: (n, value) => n - 1 })
rows('SELECT value % 3, tally(value) FROM generate_series(1, 10) GROUP BY 1 ORDER BY 1')
db.table('pair', { columns: ['a'], *rows() { yield [1]; yield { a: 2 }; } })
rows('SELECT * FROM pair')
## function-names
['list', 'len', 'array_agg', 'unnest'].map(name => (db.function(name, value => 'mine'),
  rows(`SELECT ${name}(1)`)))
## aggregate-in-little-memory
db = connect(':memory:')
db.aggregate('tally', { start: 0, step: (n, value) => n + 1 })
db.exec(`CREATE TABLE t AS SELECT value % 3 AS k, printf('%0200d', value) AS s
  FROM generate_series(1, 30000); PRAGMA soft_heap_limit = 2000000`)
rows('SELECT k, tally(s) FROM t GROUP BY k ORDER BY k')
## promises
db.execAsync('CREATE TABLE t(a)')
Promise.all([1, 2, 3].map(n => db.prepare('INSERT INTO t VALUES (?)').runAsync(n)))
db.prepare('SELECT sum(a) FROM t').pluck().getAsync()
db.prepare('SELECT a FROM t ORDER BY a').allAsync()
db.prepare('SELECT 1').getAsync(AbortSignal.abort())
db.cypherAsync('RETURN 1 AS n')
## promises-in-transaction
db.exec('CREATE TABLE t(a); BEGIN')
Promise.all([1, 2].map(async n => db.prepare('INSERT INTO t VALUES (?)').runAsync(n)))
db.execAsync('COMMIT')
rows('SELECT count(*) FROM t')
## for-await
db.keyspace('k', { text: true }).put('a', '1')
(async () => { const all = [];
  for await (const pair of db.keyspace('k', { text: true }).range()) all.push(pair);
  for await (const row of db.prepare('SELECT 1 AS a').iterate()) all.push(row);
  return all; })()
## write-while-iterating
db.exec('CREATE TABLE t AS SELECT 1 AS a')
(() => { for (const row of db.prepare('SELECT a FROM t').iterate()) db.exec('DELETE FROM t'); })()
## helper-returns-promise
db.transaction(() => Promise.resolve(1))()
db.runTransaction(() => Promise.resolve(1))
## locked
db.exec('CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES (1)')
connect().exec('INSERT INTO t VALUES (2)')
## read-only
db.exec('CREATE TABLE t AS SELECT 1 AS a').close()
db = connect('app.sdb', { readonly: true })
rows('SELECT * FROM t')
db.exec('DELETE FROM t')
connect('absent.sdb', { fileMustExist: true })
## copies
db.exec('CREATE TABLE t AS SELECT 1 AS a')
(await db.backup('copy.sdb'), connect('copy.sdb').prepare('SELECT * FROM t').all())
new Database(db.serialize()).prepare('SELECT * FROM t').all()
## keyspace-created-in-rollback
db.transaction(() => { k = db.keyspace('k'); throw new RangeError(); })()
db.keyspaceNames()
k.put('a', '1')
## document-types
c = db.collection('c')
c.insertOne({ _id: 1, at: new Date(0), raw: Buffer.from('a'), big: 2n ** 60n, none: undefined,
  price: { $numberDecimal: '1.10' } })
[c.findOne(), c.countDocuments({ at: { $lt: new Date(1) } })]
## cypher
db.cypher('CREATE (:P {name: $a})-[:KNOWS]->(:P {name: "Bob"})', { a: 'Ann' }).counters
db.cypher('MATCH (a)-->(b) RETURN a.name AS a, collect(b.name) AS b')
db.cypher('MATCH (')
## float32-vector
rows('SELECT l2_distance(?, ?)', Float32Array.of(3, 4), '[0, 0]')
## float64-array-measured
rows('SELECT vector_dims(?)', Float64Array.of(3, 4))
## int8-array-measured
rows('SELECT vector_dims(?)', Int8Array.of(1, 2, 3, 4))
## packed-floats-in-byte-array
rows('SELECT vector_extract(?)', new Uint8Array(Float32Array.of(3, 4).buffer))
## files
db.exec(`COPY (SELECT DATE '2024-01-31' AS day, json_array(1, 2) AS tags) TO 'a.jsonl'`)
rows(`SELECT * FROM 'a.jsonl'`)
connect('app.sdb', { fileAccess: false }).prepare(`SELECT * FROM 'a.jsonl'`)
## tuple-keys
key = Database.encodeTuple(['ann', new Database.Descending(9), 1.5, null])
Database.decodeTuple(key)
Database.encodeTuple([NaN])
## jobs
db.exec('CREATE TABLE done(payload)')
void db.jobs.schedule('now', { sql: 'INSERT INTO done VALUES (:payload)', payload: { id: 7 } })
db.jobs.work({}).then(() => db.jobs.list().map(job => [job.name, job.state]))
rows('SELECT * FROM done')
"""


def parameters(options: str) -> Script:
    script = Script(f"parameter/{options.lower() or 'plain'}")
    for name, (value, declared) in PARAMETERS.items():
        queries = [f"rows({json.dumps(query.replace('?1', '@v'))}{', { v }' * ('?' in query)})"
                   for query in USES.values()]
        setup = [f"void (db = connect(':memory:'), v = {value})",
                 f"db.exec('{parameter_table(declared, options)}')",
                 "db.prepare('INSERT INTO t VALUES (3, @v, @v, @v)').run({ v })"]
        for use, query in zip(USES, queries):
            script.add(f"{name}/{use}", [*setup, query])
    return script


def blocks(model: str) -> Script:
    script = Script(f"block/{model}")
    opening, write, read = MODELS[model]
    for (name, block), fails in itertools.product(BLOCKS.items(), [False, True]):
        script.add(f"{name}/{'throws' if fails else 'returns'}", [
            CONNECT, f"void {opening}",
            f"work = () => {{ {write};{' throw new RangeError();' * fails} }}",
            *block, "c = connect()", read, "db.inTransaction"])
    return script


def scripts() -> Iterator[Script]:
    yield from map(parameters, ["", "STRICT"])
    yield from map(blocks, MODELS)
    yield from (random_programs(model, *parts) for model, parts in OPERATIONS.items())
    yield script_of("sample", SAMPLES)
