// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal, ok, rejects, throws } = require('node:assert/strict');
const { test } = require('node:test');
const Database = require('sdb');
const { setTimeout } = require('node:timers/promises');
const { open, scalar } = require('./helpers');

const numbers = length => Array.from({ length }, (_, i) => String(i).padStart(5, '0'));

function writers(db) {
  return [
    () => db.keyspace('k').put('a', 'b'), () => db.collection('c').insertOne({}),
    () => db.queue('q').send('m'), () => db.cypher('CREATE (:N)'),
    () => db.exec('INSERT INTO t VALUES (1)'),
  ];
}

function counts(db) {
  return [
    db.keyspace('k').count(), db.collection('c').countDocuments(), db.queue('q').stats().ready,
    db.cypher('MATCH (n) RETURN n').length, scalar(db, 'SELECT count(*) FROM t'),
  ];
}

test('a vector keeps the type of its elements', async t => {
  const db = open(t).exec('CREATE TABLE t(v VECTOR(2)) STRICT; CREATE TABLE plain(b BLOB)');
  db.prepare('INSERT INTO t VALUES (?)').run(Float64Array.of(5, 1));
  const distance = db.prepare('SELECT l2_distance(v, ?) FROM t').pluck();
  for (const Kind of [Float32Array, Float64Array, Int8Array]) {
    const vector = Kind.of(0, 2, 1).subarray(1);
    equal(distance.get(vector), 3);
    equal(await distance.getAsync(vector), 3);
    deepEqual([...distance.iterate(vector)], [3]);
  }
  for (const length of [0, 2, 16001]) {
    const data = new Float64Array(length).fill(NaN);
    deepEqual(db.prepare('INSERT INTO plain VALUES (?) RETURNING b').pluck().get(data),
      Buffer.from(data.buffer));
  }
});

test('typed arrays are vectors', t => {
  const db = open(t).exec('CREATE TABLE t(v VECTOR(2)) STRICT');
  db.exec('CREATE INDEX i ON t USING vector(v)');
  const floats = new Float32Array([0, 1, 9, 0]);
  const insert = db.prepare('INSERT INTO t VALUES (?)');
  insert.run(floats.subarray(0, 2));
  insert.run(floats.subarray(2));
  const { v } = db.prepare(`SELECT v FROM t INDEXED BY i
    ORDER BY l2_distance(v, vector_from_blob(?, 'int8')) LIMIT 1`).get(new Int8Array([8, 0]));
  deepEqual(new Float32Array(new Uint8Array(v).buffer), floats.subarray(2));
  throws(() => insert.run(floats), /expected a vector of 2 dimensions, got 4/);
  db.collection('c').insertMany([{ _id: 1, e: floats.subarray(0, 2) }, { _id: 2, e: [9, 0] }]);
  const search = { path: 'e', queryVector: new Float32Array([0, 5]), limit: 1 };
  equal(db.collection('c').aggregate([{ $vectorSearch: search }]).toArray()[0]._id, 1);
});

test('all models commit or roll back together', t => {
  for (const run of [(db, body) => db.transaction(body)(), (db, body) => db.runTransaction(body)]) {
    const db = open(t).exec('CREATE TABLE t(a)');
    const writeAll = () => writers(db).forEach(write => write());
    const undone = () => throws(() => run(db, () => {
      scalar(db, 'SELECT count(*) FROM t');
      writeAll();
      throw new Error('undo');
    }), /undo/);
    undone();
    run(db, undone);
    deepEqual(counts(db), [0, 0, 0, 0, 0]);
    run(db, writeAll);
    deepEqual(counts(open(t, db.name)), [1, 1, 1, 1, 1]);
    deepEqual([db.keyspaceNames(), db.collectionNames()], [['k'], ['c']]);
  }
});

test('all models obey locks and read-only connections', t => {
  const db = open(t).exec('CREATE TABLE t(a)');
  writers(db).forEach(write => write());
  const refuses = (other, code) => {
    for (const write of writers(other)) throws(write, { code });
    deepEqual(counts(other), [1, 1, 1, 1, 1]);
  };
  refuses(open(t, db.name, { readonly: true }), 'SQLITE_READONLY');
  const limited = open(t, db.name);
  limited.keyspace('k').put('a', 'c');
  refuses(limited.exec('PRAGMA query_only = ON'), 'SQLITE_READONLY');
  db.exec('BEGIN IMMEDIATE');
  refuses(open(t, db.name, { timeout: 0 }), 'SQLITE_BUSY');
});

test('runTransaction() retries a conflict', t => {
  const db = open(t), keys = db.keyspace('k', { text: true }).put('n', 'a');
  let attempts = 0;
  db.runTransaction(() => {
    const old = keys.get('n');
    if (attempts++ === 0) open(t, db.name).keyspace('k').put('n', 'b');
    keys.put('n', `${old}c`);
  });
  deepEqual([attempts, keys.get('n')], [2, 'bc']);
});

test('runTransaction() writes nothing after its transaction has ended', t => {
  const db = open(t).exec('CREATE TABLE t(a UNIQUE)');
  counts(db);
  throws(() => db.runTransaction(() => {
    throws(() => db.exec('INSERT OR ROLLBACK INTO t VALUES (1), (1)'), /UNIQUE/);
    for (const write of writers(db)) throws(write, /already ended/);
  }), /no transaction is active/);
  throws(() => db.runTransaction(async () => writers(db)[0]()), /promise/);
  deepEqual(counts(db), [0, 0, 0, 0, 0]);
});

test('runTransaction() lets others write, and conflicts with what it has read', t => {
  const db = open(t), mine = db.keyspace('k'), theirs = open(t, db.name).keyspace('k');
  for (const key of ['c', 'b']) {
    let attempts = 0;
    db.runTransaction(() => {
      mine.put('a', mine.get('b') ?? '');
      if (attempts++ === 0) theirs.put(key, '');
    });
    equal(attempts, key === 'b' ? 2 : 1);
  }
});

test('a keyspace is an ordered map', t => {
  const db = open(t), keys = db.keyspace('k', { text: true }), all = numbers(3000);
  db.transaction(() => all.forEach(key => keys.set(key, key)))();
  deepEqual([...keys.values({ reverse: true })].reverse(), all);
  deepEqual([...keys.keys({ start: '00010', limit: 100 })], all.slice(10, 110));
  deepEqual([...keys.range({ prefix: '001', stop: '00101' })], [['00100', '00100']]);
  deepEqual([...keys.keys({ limit: 0 }), ...keys.keys({ stop: '' })], []);
  keys.deleteRange({ prefix: '01' });
  deepEqual([keys.count(), keys.delete('00000'), keys.delete('00000')], [2000, true, false]);
  deepEqual([keys.has('x'), keys.get('x'), keys.put('', '').get('')], [false, undefined, '']);
  deepEqual(db.keyspace('k').put(Buffer.of(255), Buffer.of(0)).get(Buffer.of(255)), Buffer.of(0));
  throws(() => keys.deleteRange({ prefx: 'a' }), /unknown option/);
  throws(() => keys.deleteRange({ prefix: undefined }), /needs a prefix/);
  throws(() => keys.put('x'.repeat(70000), ''), Database.SqliteError);
  throws(() => db.keyspace('sql/schema'), /reserved/);
  throws(db.transaction(() => keys.drop()), /in a transaction/);
  keys.clear();
  equal(keys.count(), 0);
  keys.drop();
  throws(() => keys.get('a'), /no such keyspace: k/);
  throws(() => db.keyspace('k', { create: false }), /no such keyspace: k/);
});

test('values expire', async t => {
  const keys = open(t).keyspace('k', { ttl: 1e9, text: true });
  keys.put('a', '').put('b', '', { ttl: null }).put('c', '', { ttl: 1 }).put('d', '');
  deepEqual([keys.expire('d', 1), keys.expire('e', 1)], [true, false]);
  await setTimeout(30);
  deepEqual([[...keys.keys()], keys.ttl('b'), keys.ttl('c')], [['a', 'b'], null, undefined]);
  ok(keys.ttl('a') > 9e8);
});

test('a loop reads one snapshot, and may write', t => {
  const db = open(t), keys = db.keyspace('k', { text: true }), docs = db.collection('c');
  const all = numbers(1500), seen = [];
  docs.insertMany(all.map(_id => ({ _id })));
  for (const { id } of db.prepare('SELECT id FROM c').iterate()) keys.put(id, '');
  for (const [key] of keys) keys.put(`x${key}`, '');
  equal(keys.count(), 3000);
  for (const { _id } of docs.find()) {
    if (seen.push(_id) > 2000) break;
    db.transaction(() => docs.insertOne({ _id: `x${_id}` }))();
  }
  deepEqual(seen, all);
});

test('a half-read cursor does not hold the connection back', t => {
  const db = open(t), docs = db.collection('c');
  docs.insertMany(numbers(1500).map(_id => ({ _id })));
  const cursor = docs.find();
  cursor.next();
  docs.insertOne({});
  docs.createIndex('a');
  open(t, db.name).collection('c').insertOne({});
  equal(docs.countDocuments(), 1502);
  throws(() => docs.insertOne({}), { code: 'SQLITE_BUSY_SNAPSHOT' });
  throws(() => db.function('f', () => 1).function('f', () => 2), /active statements/);
  equal(cursor.toArray().length, 1499);
  docs.insertOne({});
});

test('documents keep their types', t => {
  const docs = open(t).collection('c');
  const document = {
    date: new Date(1e12), old: new Date(-1), bytes: Buffer.of(0, 255), empty: Buffer.alloc(0),
    long: 2n ** 62n + 1n, numbers: [0.1, 1e18, 2 ** 53, -1e-300, NaN, -Infinity, 2 ** 53 - 1],
    text: '":12345678901234567890\0', pattern: /a\/b/i, ['__proto__']: { at: new Date(0) },
    id: new Database.ObjectId(), price: { $numberDecimal: '1.10' }, none: null, yes: true,
  };
  ok(docs.insertOne(document).insertedId.equals(document._id));
  deepEqual(docs.findOne({ _id: document._id, text: /^"/ }), document);
  equal(docs.deleteMany({ _id: undefined }).deletedCount, 0);
  throws(() => docs.deleteMany({ _id: () => 1 }), TypeError);
  throws(() => docs.deleteMany(), TypeError);
  throws(() => docs.insertOne({ set: new Set() }), /Set/);
  throws(() => docs.insertOne(Object.assign(document, { document })), /circular/);
});

test("a collection has MongoDB's methods", async t => {
  const db = open(t), docs = db.collection('my "docs"');
  deepEqual([docs.findOne(), docs.deleteOne({}).deletedCount, docs.drop()], [null, 0, false]);
  docs.insertMany([1, 2, 3].map(n => ({ _id: n, n, tags: [{ t: 'x' }, { t: `t${n % 2}` }] })));
  deepEqual(docs.find().sort('n', 'desc').skip(1).limit(1).project({ _id: 1 }).toArray(),
    [{ _id: 2 }]);
  deepEqual(docs.distinct('tags.t'), ['x', 't1', 't0']);
  equal(docs.updateMany({}, { $inc: { n: 10 } }).modifiedCount, 3);
  equal(docs.replaceOne({ _id: 4 }, { n: 4 }, { upsert: true }).upsertedId, 4);
  throws(() => docs.updateOne({}, { n: 1 }), /operator/);
  equal(docs.findOneAndUpdate({ 'tags.t': 't1' }, { $set: { 'tags.$.t': 'y' } },
    { sort: { n: -1 }, returnDocument: 'after' }).tags[1].t, 'y');
  equal(docs.findOneAndReplace({ n: 5 }, { n: 5 }, { upsert: true, returnDocument: 'after' }).n, 5);
  deepEqual(docs.findOneAndDelete({ n: 4 }), { _id: 4, n: 4 });
  equal(docs.updateMany({ _id: 1 }, { $set: { 'tags.$[e].u': 1 } },
    { arrayFilters: [{ 'e.t': 'x' }] }).modifiedCount, 1);
  deepEqual(docs.aggregate([{ $match: { 'tags.u': 1 } }, { $out: 'copy' }]).toArray(), []);
  deepEqual(db.collection('copy').distinct('_id'), [1]);
  throws(() => db.collection('missing').aggregate([{ $out: 'copy' }]).toArray(), /missing/);
  db.collection('copy').drop();
  equal(docs.createIndex({ n: 1 }, { unique: true }), 'n_1');
  equal(docs.find({ n: 5 }).explain().scan, 'index n_1');
  throws(() => docs.insertMany([{ n: 6 }, { n: 5 }]), { code: /^SQLITE_CONSTRAINT/ });
  deepEqual(await docs.aggregate([{ $group: { _id: null, n: { $sum: '$n' } } }]).toArrayAsync(),
    [{ _id: null, n: 41 }]);
  await rejects(docs.find({ n: { $nope: 1 } }).toArrayAsync(), /\$nope/);
  docs.dropIndex(docs.indexes()[0].name);
  deepEqual([docs.indexes(), docs.drop(), db.collectionNames()], [[], true, []]);
  throws(() => db.exec('CREATE TABLE t(a)').collection('t').drop(), Database.SqliteError);
});

test('Cypher takes and returns JavaScript values', t => {
  const db = open(t);
  for (const v of [1, 1.5, 1e18, 'a', false, null, 2n ** 60n + 1n, [{ k: -(2n ** 60n) - 1n }]]) {
    deepEqual(db.cypher('RETURN $v AS v; ', { v }), [{ v }]);
  }
  const result = db.cypher('CREATE (n:P {a: 1}) RETURN n', {}, { graph: 'g' });
  deepEqual([result[0].n.properties, result.counters.nodesCreated], [{ a: 1 }, 1]);
  throws(() => db.cypher('RETURN 1;; RETURN 2'), /exactly one/);
  throws(() => db.cypher('RETURN $v', { v: [Buffer.from('a')] }), /unsupported value/);
  throws(() => db.cypher('RETURN x'), /line 1, column 8/);
});

test('a queue leases, retries and keeps dead letters', t => {
  const db = open(t), queue = db.queue('q', { maxAttempts: 2, text: true });
  equal(queue.send('low', { dedupeKey: 'd' }), queue.send('again', { dedupeKey: 'd' }));
  queue.send('high', { priority: 9 });
  queue.send('later', { delay: 1e6 });
  const [high, low] = queue.receive({ max: 5 });
  deepEqual([high.body, low.body], ['high', 'low']);
  queue.extend(high, { visibility: 1e6 });
  queue.ack(high);
  throws(() => queue.ack(high.receipt), /receipt/);
  queue.nack(low, { delay: 0 });
  db.queue('q').nack(queue.receive()[0], { error: 'broken' });
  deepEqual(queue.peek({ dead: true }).map(message => message.error), ['broken']);
  equal(queue.redrive(), 1);
  queue.reject(queue.receive()[0]);
  queue.purge({ dead: true });
  deepEqual(queue.stats(), { ready: 0, delayed: 1, leased: 0, dead: 0 });
  queue.drop();
  throws(() => queue.send('x'), /queue/);
});

test('a query gives back the messages that it does not return', t => {
  const db = open(t), consume = db.prepare("SELECT value FROM topic_consume('log', 'g')").pluck();
  db.exec(`SELECT topic_create('log');
    SELECT topic_publish('log', char(value)) FROM generate_series(97, 100)`);
  equal(consume.get(), 'a');
  for (const value of consume.iterate()) {
    equal(value, 'b');
    break;
  }
  deepEqual(consume.all(), ['c', 'd']);
});

test('a call that discards rows takes no message', async t => {
  const db = open(t), consume = "SELECT value FROM topic_consume('log', 'g')";
  db.exec(`SELECT topic_create('log');
    SELECT topic_publish('log', char(value)) FROM generate_series(97, 100)`);
  throws(() => db.exec(consume), /exec\(\) could drop the messages/);
  throws(() => db.prepare(consume).run(), /run\(\) could drop the messages/);
  await rejects(db.prepare(consume).runAsync(), /could drop the messages/);
  db.exec("SELECT count(*) FROM topic_consume('log', 'g', 1)");
  equal(await db.prepare(consume).pluck().getAsync(), 'b');
  deepEqual(await db.prepare(consume).pluck().allAsync(), ['c', 'd']);
  deepEqual(db.prepare(consume).all(), []);
  equal(db.prepare(consume).get(), undefined);
});

test('messages go back if a row cannot be converted', async t => {
  const db = open(t), consume = db.prepare("SELECT value FROM topic_consume('log', 'g')").pluck();
  db.exec(`SELECT topic_create('log');
    SELECT topic_publish('log', zeroblob(30000)) FROM generate_series(1, 9);
    SELECT topic_publish('log', zeroblob(777))`);
  const allocate = Buffer.allocUnsafeSlow;
  t.after(() => Buffer.allocUnsafeSlow = allocate);
  Buffer.allocUnsafeSlow = size => allocate(size === 777 ? -1 : size);
  const lag = () => db.topic('log').partitions('g').map(at => at.nextOffset - at.groupOffset)[0];
  throws(() => consume.all(), RangeError);
  await rejects(consume.allAsync(), RangeError);
  equal(lag(), 10);
  throws(() => [...consume.iterate()], RangeError);
  throws(() => consume.get(), RangeError);
  await rejects(consume.getAsync(), RangeError);
  equal(lag(), 1);
});
