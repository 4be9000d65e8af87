// SPDX-License-Identifier: Apache-2.0
// Cursors, storage options, merges, snapshots, change streams, topics and objects.
'use strict';

const { deepEqual, equal, match, ok, rejects, throws } = require('node:assert/strict');
const { createHash, randomBytes } = require('node:crypto');
const fs = require('node:fs');
const { test } = require('node:test');
const { PRELUDE, collect, newFolder, newPath, open, randomSource, runNode } = require('./helpers');

const text = true;

test('random cursor moves match a sorted array, in each engine', t => {
  const db = open(t), random = randomSource(t);
  for (const [engine, bounds] of [['btree', {}], ['lsm', { start: '2', stop: '7' }]]) {
    const keys = db.keyspace(engine, { engine, text }), all = ['', ...'124578'];
    for (const key of all) keys.put(key, `v${key}`);
    const model = all.filter(key => !bounds.start || (key >= bounds.start && key < bounds.stop));
    const cursor = keys.cursor(bounds);
    keys.clear();
    cursor.first();
    for (let i = 0, at = 0; i < 500; i++) {
      const key = String(random(10) || '');
      const [move, target] = Object.entries({
        first: 0, last: model.length - 1, next: Math.min(at + 1, model.length),
        prev: Math.max(at - 1, -1), seek: model.filter(other => other < key).length,
        seekBack: model.filter(other => other <= key).length - 1,
      })[random(6)];
      at = target;
      deepEqual(cursor[move](key), at in model ? [model[at], `v${model[at]}`] : undefined, move);
    }
    cursor.close();
    throws(() => cursor.next(), /closed/);
  }
});

test("a cursor sees its transaction's writes, and ends with it", t => {
  const db = open(t), keys = db.keyspace('k', { text }).put('a', '1').put('c', '3');
  db.exec('BEGIN');
  const cursor = keys.cursor();
  keys.put('b', '2').delete(cursor.next()[0]);
  deepEqual([cursor.next(), cursor.prev()], [['b', '2'], undefined]);
  db.exec('COMMIT');
  throws(() => cursor.first(), /transaction has ended/);
});

test('a keyspace keeps its engine and compression, and answers batches', async t => {
  const db = open(t), options = { engine: 'lsm-tiered', compression: 'zstd', level: 5, text };
  const keys = db.keyspace('k', options), value = 'abc'.repeat(100);
  for (let i = 0; i < 500; i++) keys.put(String(i), value);
  await keys.compactAsync();
  deepEqual(await keys.getManyAsync(['none', '7']), [undefined, value]);
  const again = open(t, db.close().name, { readonly: true });
  const stats = again.keyspace('k', options).stats();
  ok(stats.compactions > 0 && stats.storedBytes < stats.pageBytes / 2, JSON.stringify(stats));
  deepEqual(again.keyspace('k').getMany(['1', '']), [Buffer.from(value), undefined]);
  throws(() => again.keyspace('k', { engine: 'btree' }), /exists with engine lsm-tiered/);
  throws(() => again.keyspace('k', { compression: 'zip' }), /one of none, lz4, zstd/);
  await rejects(again.keyspace('k').compactAsync(), { code: 'SQLITE_READONLY' });
});

test('merges combine values without conflicts', t => {
  const db = open(t), keys = db.keyspace('k', { text }), other = open(t, db.name).keyspace('k');
  db.runTransaction(() => keys.merge('n', 'add', -1) && other.merge('n', 'add', 2n ** 62n));
  equal(keys.getInteger('n'), 2n ** 62n - 1n);
  throws(() => keys.merge('n', 'add', 2n ** 62n + 1n), { name: 'SqliteError' });
  throws(() => keys.merge('n', 'add', 0.5), /integer/);
  const operators = ['append', 'max', 'min'];
  for (const name of operators) keys.merge(name, name, 'b').merge(name, name, 'a');
  deepEqual(keys.getMany(operators), ['ba', 'b', 'a']);
  const repeated = (list) => Array(50).fill(list).flat();
  deepEqual(keys.getMany(repeated(operators)), repeated(['ba', 'b', 'a']));
  throws(() => keys.getInteger('max'), /not a 64-bit integer/);
  keys.merge('s', 'union', ['b', '', 'b']).merge('s', 'union', ['é', 'a']);
  deepEqual(keys.getSet('s'), ['', 'a', 'b', 'é']);
});

test('getSet() accepts exactly the damaged sets that the engine accepts', t => {
  const keys = open(t, ':memory:').keyspace('k'), random = randomSource(t);
  const valid = keys.merge('s', 'union', ['', '\x01', '\x01\x02', '\x03']).get('s');
  for (let i = 0; i < 1000; i++) {
    const bytes = Buffer.from(valid.subarray(0, random(2 * valid.length)));
    bytes[random(valid.length)] = random(6) - 1;
    let members;
    try {
      members = keys.put('s', bytes).getSet('s');
    } catch (error) {
      match(error.message, /not a set/);
    }
    if (members) deepEqual(keys.merge('s', 'union', members).get('s'), bytes);
    else throws(() => keys.merge('s', 'union', ['z']), { name: 'SqliteError' });
  }
});

test('a named snapshot survives reopening, and is read-only', async t => {
  const first = open(t).exec('CREATE TABLE t AS SELECT 1 AS a'), copy = newPath();
  first.keyspace('k').put('a', 'old');
  first.createSnapshot('monday').exec('DELETE FROM t').keyspace('k').drop();
  const db = open(t, first.close().name), snapshot = db.openSnapshot('monday');
  const keys = snapshot.keyspace('k', { text });
  deepEqual([db.snapshots()[0].name, snapshot.keyspaceNames()], ['monday', ['k']]);
  deepEqual(await collect(keys.rangeAsync()), [['a', 'old']]);
  deepEqual(keys.cursor().last(), ['a', 'old']);
  throws(() => keys.put('a', ''), { code: 'SQLITE_READONLY' });
  throws(() => db.dropSnapshot('monday'), /open/);
  throws(db.transaction(() => db.createSnapshot('x')), /in a transaction/);
  await db.backup(copy, { snapshot: 'monday' });
  deepEqual(open(t, copy).prepare('SELECT a FROM t').all(), [{ a: 1 }]);
  snapshot.close();
  throws(() => keys.get('a'), /not open/);
  deepEqual(db.dropSnapshot('monday').snapshots(), []);
  throws(() => db.openSnapshot('monday'), /monday/);
});

test('a change stream reports commits in order, and resumes', t => {
  const db = open(t).exec('PRAGMA synchronous = FULL'), stream = db.changes({ text });
  const keys = db.keyspace('k').put('a', '1').merge('n', 'add', 2);
  db.exec('CREATE TABLE t(a); BEGIN').keyspace('k').put('undone', '');
  db.exec('ROLLBACK');
  keys.delete('a');
  keys.deleteRange({ start: 'm' });
  const commits = [...stream], { keyspaceId } = commits[0].changes[0];
  deepEqual(commits.flatMap(commit => commit.changes), [
    { type: 'create', name: 'k' }, { type: 'put', key: 'a', value: '1', expires: null },
    { type: 'merge', key: 'n', operator: 'add', operand: 2n }, { type: 'delete', key: 'a' },
    { type: 'deleteRange', start: 'm', stop: null },
  ].map(change => ({ keyspace: 'k', keyspaceId, ...change })));
  deepEqual([...db.changes({ from: commits[1].position, text })], commits.slice(2));
  db.runTransaction(() => Array.from({ length: 9000 }, (_, i) => keys.put(String(i), '')));
  const parts = [...stream];
  equal(parts.flatMap(part => part.changes).length, 9000);
  deepEqual([parts[0].first, parts[0].last, parts.at(-1).last], [true, false, true]);
  throws(() => open(t, ':memory:').changes(), /log/);
});

test('following changes leaves the connection free, until a close or a signal', async t => {
  const db = open(t).exec('PRAGMA synchronous = FULL'), keys = db.keyspace('k');
  const stream = db.changes({ keyspace: 'k', text }), iterator = stream[Symbol.asyncIterator]();
  const next = iterator.next();
  throws(() => [...stream], /another loop/);
  db.keyspace('other').put('b', '');
  keys.put('a', '');
  equal((await next).value.changes[0].key, 'a');
  const end = iterator.next();
  stream.close();
  ok((await end).done);
  await rejects(collect(db.changes({ signal: AbortSignal.timeout(5) })), { name: 'TimeoutError' });
  const orphan = collect(db.changes());
  db.close();
  await rejects(orphan, /not open/);
});

test('a topic keeps messages, and its groups move with transactions', t => {
  const db = open(t), topic = db.topic('orders', { partitions: 2, text });
  deepEqual(topic.publish('', { partition: 1, headers: { h: 'é' } }), { partition: 1, offset: 0 });
  const batch = ['b', null].map(value => ({ key: 'k', value, partition: 1 }));
  const publish = () => topic.publishMany(batch, { producer: 'p', sequence: 1 }).length;
  deepEqual([publish(), publish()], [2, 0]);
  const messages = topic.poll('g', { member: 'm' });
  deepEqual(messages.map(({ key, value, headers }) => [key, value, headers]),
    [[null, '', { h: 'é' }], ['k', 'b', {}], ['k', null, {}]]);
  deepEqual(topic.read({ partition: 1, offset: 1, max: 1 }), [messages[1]]);
  topic.commit('g', messages[0]);
  throws(db.transaction(() => topic.publish('undone') && topic.commit('g', messages[0])),
    { code: /CONSTRAINT/ });
  deepEqual(topic.partitions('g').map(p => [p.messages, p.groupOffset, p.member]),
    [[0, 0, 'm'], [3, 1, 'm']]);
  topic.leave('g', 'm');
  throws(() => topic.seek('g', { offset: 0 }), /partition/);
  topic.seek('g', { partition: 1, offset: topic.offsetAt(messages[0].time, 1) });
  deepEqual([topic.poll('g'), topic.groups(), db.topicNames()], [messages, ['g'], ['orders']]);
  topic.dropGroup('g');
  deepEqual(topic.groups(), []);
  topic.drop();
  throws(() => topic.read(), /orders/);
});

test('objects have metadata, conditions, versions and listings', t => {
  const db = open(t), bucket = db.bucket('files', { versioning: true });
  const attributes = { contentType: 'text/plain', metadata: { author: 'é' } };
  const first = bucket.put('a', 'one', attributes), { version } = first;
  deepEqual(bucket.head('a'),
    { key: 'a', ...first, ...attributes, isPrefix: false, isDeleteMarker: false });
  throws(() => bucket.put('a', '', { ifAbsent: true }), { code: /CONSTRAINT/ });
  bucket.put('a', 'two', { ifMatch: first.etag });
  for (let i = 0; i < 200; i++) bucket.copy('a', `d/${i % 100}`);
  const listing = bucket.list({ prefix: 'd/', versions: true });
  ok(bucket.delete('d/99'));
  deepEqual([[...listing].length, [...bucket.list()].length], [200, 100]);
  deepEqual([...bucket.list({ delimiter: '/' })].map(o => [o.key, o.isPrefix]),
    [['a', false], ['d/', true]]);
  deepEqual([String(bucket.get('a', { version })), bucket.get('d/99')], ['one', undefined]);
  deepEqual([bucket.stats(), db.bucketNames()], [{ objects: 202, bytes: 606 }, ['files']]);
  throws(() => bucket.drop(), { code: /CONSTRAINT/ });
});

test('large objects stream, and join transactions', async t => {
  const db = open(t), bucket = db.bucket('files'), data = randomBytes(2_500_000), file = newPath();
  fs.writeFileSync(file, data);
  const { etag } =
    await db.transactionAsync(() => bucket.putStream('a', fs.createReadStream(file)));
  equal(etag, createHash('md5').update(data).digest('hex'));
  ok(Buffer.concat(await collect(bucket.getStream('a'))).equals(data));
  db.runTransaction(() => bucket.put('a', data));
  ok(bucket.get('a', { offset: 1e6, length: 1e5 }).equals(data.subarray(1e6, 1.1e6)));
  await rejects(db.transactionAsync(async () => {
    bucket.put('b', data);
    ok(bucket.get('b').equals(data));
    await bucket.putStream('c', fs.createReadStream(newPath()));
  }), { code: 'ENOENT' });
  await rejects(collect(bucket.getStream('b')), /no such object/);
  equal((await bucket.putStream('a', [])).size, 0);
  deepEqual([bucket.delete('a'), bucket.delete('a')], [true, false]);
  ok(db.reclaimObjects({ grace: 0 }) > 0);
  bucket.drop();
  throws(() => bucket.get('a'), /files/);
});

test("Parquet's codecs do not mix with the copies that Node.js exports", t => {
  const db = open(t).exec("CREATE TABLE t AS SELECT 'green tea' AS a");
  for (const codec of ['brotli', 'gzip', 'zstd']) {
    const file = `${newPath()}.parquet`;
    db.exec(`COPY t TO '${file}' (COMPRESSION ${codec})`);
    deepEqual(db.prepare(`SELECT a FROM read_parquet('${file}')`).all(), [{ a: 'green tea' }]);
  }
});

test('an exit closes the file, whatever is open', t => {
  for (const ending of ['', 'db.changes()[Symbol.asyncIterator]().next(); process.exit()']) {
    const folder = newFolder();
    const { status, stderr } = runNode(['-e', `${PRELUDE} const db = Database('db');
      const keys = db.keyspace('k').put('a', 'kept'), bucket = db.bucket('files');
      const held = [db.createSnapshot('s').openSnapshot('s').keyspace('k').cursor(), db.changes()];
      db.transactionAsync(async () => {
        keys.put('a', 'undone');
        await bucket.putStream('o', (async function* () {
          yield Buffer.alloc(1e5);
          ${ending};
          await new Promise(() => {});
        })());
      });`], folder);
    deepEqual([status, stderr, fs.readdirSync(folder)], [0, '', ['db']]);
    equal(open(t, `${folder}/db`).keyspace('k', { text }).get('a'), 'kept');
  }
});

test('a stream gets the last of the writes that replace each other', t => {
  const db = open(t, newPath()).exec('PRAGMA synchronous = FULL');
  const keys = db.keyspace('k').put('first', ''), stream = db.changes();
  db.runTransaction(() => {
    for (let i = 0; i < 20000; i++) keys.put('key', 'a value long enough to cause a compaction');
  });
  equal([...stream].flatMap(part => part.changes).length, 1);
});
