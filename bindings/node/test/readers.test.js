// SPDX-License-Identifier: Apache-2.0
// The order of calls, and what they wait for. A call that blocks wrongly never returns.
'use strict';

const { deepEqual, equal, rejects, throws } = require('node:assert/strict');
const { test } = require('node:test');
const { setImmediate, setTimeout } = require('node:timers/promises');
const { ENDLESS, collect, newPath, open, randomSource, scalar } = require('./helpers');

const openTable = (t, options, file = newPath()) =>
  open(t, file, { timeout: 2 ** 31 - 1, ...options }).exec('CREATE TABLE t(a)');
const count = (db, table = 't') => db.prepare(`SELECT count(*) FROM ${table}`).pluck().getAsync();

// Starts calls that never end, and returns a function that cancels them.
function occupy(...starts) {
  const stop = new AbortController();
  const calls = starts.map(start => rejects(start(stop.signal), { name: 'AbortError' }));
  return () => stop.abort() ?? Promise.all(calls);
}

test('unawaited calls see exactly the earlier writes, wherever they run', async t => {
  const random = randomSource(t);
  for (const [readers, file] of [[0], [1], [8], [8, ':memory:']]) {
    const db = openTable(t, { readers }, file).function('same', a => a), keys = db.keyspace('k');
    db.exec('CREATE TEMP TABLE u(a)').cypher('CREATE (:M)');
    const made = { t: 0, u: 0, nodes: 0, key: 0 };
    const expect = async (promise, value) => equal(Number(await promise ?? 0), value);
    const calls = [
      () => db.prepare('INSERT INTO t VALUES (?)').runAsync(++made.t),
      () => db.prepare('INSERT INTO u VALUES (@a) RETURNING a').getAsync({ a: ++made.u }),
      () => db.cypherAsync('CREATE (:N {n: $n})', { n: ++made.nodes }),
      () => keys.putAsync('a', String(++made.key)),
      () => expect(count(db), made.t), () => expect(count(db, 'u'), made.u),
      () => expect(count(db, 't WHERE same(1)'), made.t),
      () => expect(keys.getAsync('a'), made.key),
      () => expect(db.cypherAsync('MATCH (a:N) RETURN count(a) AS n').then(([{ n }]) => n),
        made.nodes),
    ];
    const insert = db.prepare('INSERT INTO t VALUES (?)');
    // A synchronous call would be refused during a transaction.
    const writes = [a => insert.run(a)];
    // Only without readers does a read wait for a transaction.
    if (!readers) writes.push(a => db.transactionAsync(() => insert.runAsync(a)));
    for (const write of writes) {
      const mix = [...calls, () => random(4) || write(++made.t)];
      await Promise.all(Array.from({ length: 200 }, () => mix[random(mix.length)]()));
    }
  }
});

test('nothing waits for a long read that has its snapshot', async t => {
  const db = openTable(t, { readers: 2 }), endless = signal => db.prepare(ENDLESS).getAsync(signal);
  const first = occupy(endless);
  equal(await count(db.exec('INSERT INTO t VALUES (1)')), 1);
  const others = occupy(endless);
  await db.transactionAsync(() => db.exec('INSERT INTO t VALUES (2)'));
  equal(scalar(db, 'SELECT count(*) FROM t'), 2);
  await Promise.all([first(), others()]);
});

test('a write waits for the reads that wait for a free reader', async t => {
  const db = openTable(t, { readers: 2 });
  const cancel = occupy(signal => db.prepare(ENDLESS).getAsync(signal));
  const sum = db.prepare('SELECT sum(a + value - value) FROM t, generate_series(1, 300000)');
  for (const method of ['exec', 'execAsync']) {
    db.exec('INSERT INTO t VALUES (1)');
    const reads = [1, 2, 3].map(() => sum.pluck().getAsync());
    await db[method]('DELETE FROM t');
    deepEqual(await Promise.all(reads), [3e5, 3e5, 3e5]);
  }
  await cancel();
});

test('a write waits for a read whose planning is slow', async t => {
  const db = openTable(t), read = count(db,
    "t WHERE NOT regexp_matches(repeat('a', 100000), '(a|aa){50}[bc]')");
  db.exec('INSERT INTO t VALUES (1)');
  equal(await read, 0);
});

test('a read keeps its place behind a transaction that outlasts the timeout', async t => {
  const db = openTable(t, { readers: 1, timeout: 1 });
  const cancel = occupy(signal => db.prepare(ENDLESS).getAsync(signal));
  const held = db.transactionAsync(() => setTimeout(20)), read = count(db);
  await held;
  const write = db.execAsync('INSERT INTO t VALUES (1)');
  await Promise.all([write, setTimeout(20).then(cancel)]);
  equal(await read, 0);
});

test("a read passes transactions that wait for another connection's write lock", async t => {
  for (const mode of ['immediate', 'deferred']) {
    const db = openTable(t), other = open(t, db.name).exec('BEGIN IMMEDIATE');
    const add = () => db.transactionAsync(() => db.execAsync('INSERT INTO t VALUES (1)'), { mode });
    const writes = [add(), add()];
    await setImmediate();
    await occupy(signal => db.prepare(ENDLESS).getAsync(signal))();
    deepEqual([await count(db), await count(db)], [0, 0]); // before and during the wait
    other.exec('COMMIT');
    await Promise.all(writes);
    equal(await count(db), 2);
  }
});

test('a read passes a blocked write of its turn', async t => {
  for (const earlier of [0, 1]) {
    const db = openTable(t), other = open(t, db.name);
    const insert = () => db.execAsync('INSERT INTO t VALUES (1)');
    const nodes = async () => (await db.cypherAsync('MATCH (a:N) RETURN a')).length;
    db.cypher('CREATE (:M)');
    for (const [write, read] of [
      [insert, count], [() => db.transactionAsync(insert), count],
      [() => db.cypherAsync('CREATE (:N)'), nodes],
    ]) {
      other.exec('DELETE FROM t; BEGIN IMMEDIATE');
      const writes = Array.from({ length: earlier }, write);
      await setImmediate();
      writes.push(write());
      const reads = [read(db)];
      writes.push(write());
      await null;
      reads.push(read(db));
      deepEqual([...await Promise.all(reads), await read(db)], [0, 0, 0]);
      other.exec('COMMIT');
      await Promise.all(writes);
    }
  }
});

test('a read passes a transaction that has written and needs a second lock', async t => {
  const db = openTable(t), other = openTable(t);
  db.prepare('ATTACH ? AS other').run(other.name);
  other.exec('BEGIN IMMEDIATE');
  await db.transactionAsync(async () => {
    const write = db.exec('INSERT INTO t VALUES (1)').execAsync('INSERT INTO other.t VALUES (1)');
    equal(await db.outsideTransaction(() => count(db, 'main.t')), 0);
    other.exec('COMMIT');
    await write;
  }, { mode: 'deferred' });
  equal(await count(db, 'main.t'), 1);
});

test('prepare() and opening a keyspace do not wait behind a read that does', async t => {
  const db = openTable(t);
  db.keyspace('k').put('a', '1');
  const cancel = occupy(signal => db.transactionAsync(() => db.execAsync(ENDLESS), { signal }));
  await setTimeout(20);
  const reads = [count(db), db.keyspace('k', { text: true }).getAsync('a'), count(db, 't AS u')];
  await cancel();
  deepEqual(await Promise.all(reads), [0, '1', 0]);
});

test('a read joins a plain BEGIN that waits for a lock or a transaction', async t => {
  const db = openTable(t);
  for (const holder of [open(t, db.name), db]) {
    for (const run of [sql => db.execAsync(sql), sql => db.prepare(sql).runAsync()]) {
      db.exec('INSERT INTO t VALUES (1)');
      const calls = await holder.transactionAsync(() => holder.outsideTransaction(
        () => setTimeout(40, [
          run('/* first */ BEGIN IMMEDIATE'), run('DELETE FROM t'), count(db),
          run('INSERT INTO t VALUES (2)'), run('COMMIT'),
        ])));
      equal((await Promise.all(calls))[2], 0);
    }
  }
});

test('prepare() reports errors at once behind reads and short writes', async t => {
  const db = openTable(t, { readers: 1 }), endless = signal => db.prepare(ENDLESS).getAsync(signal);
  t.mock.method(performance, 'now', () => 0); // a write is short, however slow the machine is
  const cancel = occupy(endless, endless);
  throws(() => db.prepare('SELECT missing FROM t'), /no such column/);
  await cancel();
  for (const method of ['exec', 'execAsync']) {
    db.exec('CREATE TABLE u(a)').prepare('SELECT a FROM u');
    const calls = [db[method]('DROP TABLE u'), db.execAsync('INSERT INTO t VALUES (1)')];
    throws(() => db.prepare('SELECT a FROM u'), /no such table/);
    await Promise.all(calls);
  }
});

test('columns() sees a pending ALTER TABLE', async t => {
  const db = openTable(t), select = db.prepare('SELECT * FROM t');
  const altered = db.execAsync(
    'SELECT sum(value % 7) FROM generate_series(1, 300000); ALTER TABLE t ADD b');
  deepEqual(select.columns().map(({ name }) => name), ['a', 'b']);
  await altered;
});

test('every model opens and reads behind a lock wait or a transaction', async t => {
  const other = openTable(t);
  other.keyspace('k').put('a', '1');
  other.collection('c').insertOne({ _id: 1 });
  other.queue('q', { maxAttempts: 2 });
  other.topic('news', { partitions: 1 }).publish('a');
  other.bucket('files').put('a', 'data');
  other.cypher('CREATE ()');
  for (const isLocked of [true, false]) {
    const db = open(t, other.name, { timeout: 2 ** 31 - 1 });
    if (isLocked) other.exec('BEGIN IMMEDIATE');
    const cancel = occupy(signal => isLocked ? db.execAsync('INSERT INTO t VALUES (1)', signal)
      : db.transactionAsync(() => db.execAsync(`INSERT INTO t VALUES (1); ${ENDLESS}`), { signal }),
    signal => db.queue('q', { maxAttempts: 2 }).sendAsync('a', { signal }));
    await setImmediate();
    const select = db.prepare('SELECT count(*) + ? AS n FROM t').raw().bind(5);
    deepEqual([select.reader, select.columns()[0].name], [true, 'n']);
    deepEqual(await collect(select.iterateAsync()), [[5]]);
    const keys = db.keyspace('k', { text: true, engine: 'btree' });
    deepEqual([await keys.getAsync('a'), await collect(keys.rangeAsync())], ['1', [['a', '1']]]);
    deepEqual(await db.collection('c').findOneAsync(), { _id: 1 });
    equal((await db.topic('news', { partitions: 1 }).readAsync()).length, 1);
    equal((await db.bucket('files').headAsync('a')).size, 4);
    equal(String(await collect(db.bucket('files').getStream('a'))), 'data');
    equal((await db.cypherAsync('MATCH (a) RETURN a')).length, 1);
    db.changes().close();
    await cancel();
    if (isLocked) other.exec('COMMIT');
  }
  deepEqual([await count(other), other.queue('q').stats().ready], [0, 0]);
});

test('a statement that only the busy main connection can prepare is checked later', async t => {
  const db = openTable(t).function('same', a => a), named = { a: Buffer.from('a') };
  const early = await db.prepareAsync('SELECT same(1) AS one');
  const cancel = occupy(signal => db.execAsync(ENDLESS, signal));
  equal(early.columns()[0].name, 'one');
  const bound = db.prepare('SELECT same(?)').pluck().bind([3]), results = Promise.all([
    bound.getAsync(), db.prepare('SELECT hex(same(@a))').pluck().getAsync(named),
    rejects(db.prepare('SELEC').allAsync(), /syntax/), rejects(db.prepareAsync('SELEC'), /syntax/),
    rejects(db.prepare('SELECT same(?)').getAsync(), /Too few/),
    rejects(db.prepare('INSERT INTO t VALUES (same(1))').allAsync(), /does not return data/),
  ]);
  named.a.fill(0);
  await cancel();
  deepEqual((await results).slice(0, 2), [3, '61']);
  deepEqual([bound.reader, bound.get(), await count(db)], [true, 3, 0]);
  throws(() => db.prepare('SELEC'), /syntax/);
});

test('prepare() leaves a slow constant to the run', async t => {
  const db = openTable(t), match = (length, repeats) => db.prepare(
    `SELECT regexp_matches(repeat('a', ${length}), '(a|aa){${repeats}}[bc]')`).pluck();
  await rejects(match(2e7, 900).getAsync(AbortSignal.timeout(20)), { name: 'TimeoutError' });
  const slow = match(2e4, 50);
  deepEqual([slow.columns().length, await slow.getAsync(), slow.get()], [1, 0, 0]);
});

test('reads follow the settings, temporary tables and plain BEGIN of the connection', async t => {
  const logged = [], db = openTable(t, { verbose: sql => logged.push(sql) });
  const like = db.prepare("SELECT 'a' LIKE 'A'").pluck();
  deepEqual(await Promise.all([
    like.getAsync(), db.execAsync('PRAGMA case_sensitive_like = 1'), like.getAsync(),
    db.execAsync('BEGIN; INSERT INTO t VALUES (1)'), count(db), db.execAsync('ROLLBACK'), count(db),
    db.execAsync('CREATE TEMP TABLE t(a); INSERT INTO t VALUES (1), (2)'), count(db),
    db.prepare('SELECT changes()').pluck().getAsync(),
  ]).then(results => results.filter(result => result !== undefined)), [1, 0, 1, 0, 2, 2]);
  equal(logged.filter(sql => sql.startsWith('SELECT')).length, 6);
});

test('without readers, a read waits for earlier transactions', async t => {
  const db = openTable(t, { readers: 0 });
  db.transactionAsync(() => setImmediate().then(() => db.exec('INSERT INTO t VALUES (1)')));
  equal(await count(db), 1);
  throws(() => openTable(t, { readers: 257 }), /at most 256/);
});

test('open iterators do not use up the readers', async t => {
  const db = openTable(t, { readers: 1 }), keys = db.keyspace('k');
  for (let i = 0; i < 40; i++) keys.put(`${i}`, '');
  const iterators = Array.from({ length: 260 }, () => keys.rangeAsync());
  for (const iterator of iterators) await iterator.next();
  keys.clear();
  equal(await count(db), 0);
  for (const iterator of iterators) equal((await collect(iterator)).length, 39);
});

test('asynchronous writes return what their synchronous forms do', async t => {
  const db = open(t), [a, b] = [db.collection('a'), db.collection('b')], keys = db.keyspace('k');
  for (const [method, ...args] of [
    ['insertOne', { _id: 1 }], ['insertMany', [{ _id: 2 }, { _id: 3 }]], ['insertMany', []],
    ['updateOne', {}, { $set: { n: 1 } }], ['updateMany', {}, { $inc: { n: 1 } }],
    ['updateOne', { _id: 4 }, { $set: { n: 0 } }, { upsert: true }], ['findOne', { n: 2 }],
    ['countDocuments', {}, { skip: 1 }], ['deleteOne', {}], ['deleteMany', {}], ['findOne'],
  ]) deepEqual(await a[`${method}Async`](...args), b[method](...args), method);
  await keys.putAsync('a', '', { ttl: 1e7 });
  deepEqual([keys.ttl('a') > 0, await keys.deleteAsync('a'), await keys.deleteAsync('a')],
    [true, true, false]);
});

test('the key can change after reads, but not under an open iterator', async t => {
  const db = openTable(t, { key: Buffer.alloc(32) }), keys = db.keyspace('k');
  const rekey = digit => db.execAsync(`PRAGMA rekey = "x'${digit.repeat(64)}'"`);
  db.pragma('busy_timeout = 10');
  for (let i = 0; i < 40; i++) keys.put(`${i}`, '');
  deepEqual(await Promise.all([count(db), rekey('1'), count(db)]), [0, undefined, 0]);
  const iterator = keys.rangeAsync();
  await iterator.next();
  await rejects(rekey('2'), { code: 'SQLITE_BUSY' });
  equal((await collect(iterator)).length, 39);
  await rekey('3');
  equal((await collect(keys.rangeAsync())).length, 40);
});

test('opening a queue or topic with other settings still replaces them', t => {
  const db = open(t);
  db.queue('q', { maxAttempts: 2 }).send('a');
  const queue = db.queue('q', { maxAttempts: 1 });
  queue.nack(queue.receive()[0]);
  equal(queue.stats().dead, 1);
  const value = 'x'.repeat(999);
  throws(() => db.topic('news', { maxMessageBytes: 100 }).publish(value), { name: 'SqliteError' });
  equal(db.topic('news', { partitions: 1 }).publish(value).offset, 0);
});

test('opening a queue behind a running call sees the changes of its transaction', async t => {
  const db = openTable(t), queue = db.queue('q');
  await db.transactionAsync(() => {
    queue.drop();
    return Promise.all([count(db), db.queue('q').sendAsync('')]);
  });
  equal(queue.stats().ready, 1);
});
