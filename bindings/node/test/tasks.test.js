// SPDX-License-Identifier: Apache-2.0
// Asynchronous transactions, contexts and iteration.
'use strict';

const { deepEqual, equal, ok, rejects, throws } = require('node:assert/strict');
const { AsyncLocalStorage } = require('node:async_hooks');
const { EventEmitter, once } = require('node:events');
const { test } = require('node:test');
const { setImmediate, setTimeout } = require('node:timers/promises');
const { ENDLESS, collect, newPath, open, randomSource, scalar } = require('./helpers');

const ROWS = ENDLESS.replace('count(*)', 'i');
const openTable = (t, timeout = 60000) =>
  open(t, newPath(), { timeout }).exec('CREATE TABLE t(a UNIQUE)');
const add = (db, value) => db.prepare('INSERT INTO t VALUES (?)').runAsync(value);
const rowsOf = db => db.prepare('SELECT a FROM t ORDER BY a').pluck().allAsync();

// Resolves, once a transaction has inserted a row, to a function that rolls it back.
const hold = db => new Promise(started => {
  const done = db.transactionAsync(async () => {
    await add(db, 0);
    await new Promise((_, fail) => started(() => {
      fail(new Error('undo'));
      return rejects(done, /undo/);
    }));
  });
});

test('another task waits or is refused, and never joins the transaction', async t => {
  const db = openTable(t), keys = db.keyspace('k'), undo = await hold(db);
  equal(db.inTransaction, false);
  for (const call of [
    () => db.exec('COMMIT'), () => scalar(db, 'SELECT * FROM t'), () => keys.put('a', ''),
    () => keys.range(), () => db.collection('c').insertOne({}), () => db.cypher('CREATE ()'),
    () => db.runTransaction(() => {}), db.transaction(() => {}),
  ]) throws(call, /another task's transaction/);
  await rejects(db.execAsync('DROP TABLE t', AbortSignal.timeout(1)), { name: 'TimeoutError' });
  const waiting = [add(db, 1), db.transactionAsync(() => add(db, 2))];
  await Promise.all([undo(), ...waiting]);
  deepEqual(await rowsOf(db), [1, 2]);
});

test('a read passes a transaction and the calls behind it', async t => {
  const db = openTable(t), undo = await hold(db);
  const waiting = [add(db, 1), db.transactionAsync(() => add(db, 2))];
  deepEqual(await rowsOf(db), []);
  await Promise.all([undo(), ...waiting]);
  deepEqual(await rowsOf(db), [1, 2]);
});

test('a task that is told of a row from inside a transaction does not see it yet', async t => {
  const db = openTable(t), events = new EventEmitter();
  const read = once(events, 'added').then(() => rowsOf(db));
  await db.transactionAsync(async () => {
    await add(db, 1);
    events.emit('added');
    deepEqual(await read, []);
  });
  deepEqual(await rowsOf(db), [1]);
});

test('a wait ends with the timeout or the connection', async t => {
  const db = openTable(t, 5), undo = await hold(db);
  await rejects(add(db, 1), { code: 'SQLITE_BUSY' });
  deepEqual(await rowsOf(db), []);
  const waiting = [add(db, 1), db.transactionAsync(() => {}), add(db, 2)];
  db.close();
  await Promise.all(waiting.map(promise => rejects(promise, /not open/)));
  await undo();
  deepEqual(await rowsOf(open(t, db.name)), []);
});

test('random trees of concurrent savepoints keep exactly the successful writes', async t => {
  const db = openTable(t), random = randomSource(t);
  let last = 0;
  const branch = async depth => (await Promise.all(
    Array.from({ length: depth ? random(4) : 30 }, () => work(depth)))).flat();
  async function work(depth) {
    const id = ++last;
    if (random(2)) await setImmediate();
    if (depth === 3 || !random(4)) return add(db, id).then(() => [id]);
    return db.transactionAsync(async () => {
      db.exec(`INSERT INTO t VALUES (${id})`);
      const kept = await branch(depth + 1);
      if (!random(3)) throw 'undo';
      return [id, ...kept];
    }).catch(error => equal(error, 'undo') ?? []);
  }
  const kept = await branch(0);
  deepEqual(await rowsOf(db), kept.sort((a, b) => a - b));
});

test('work that outlives a rollback commits nothing', async t => {
  const db = openTable(t);
  for (const write of [add, (_, i) => db.transactionAsync(() => add(db, i))]) {
    let stray;
    await rejects(db.transactionAsync(async () => {
      stray = rejects(async () => {
        for (let i = 0; i < 1e4; i++) await write(db, i);
      }, /already ended/);
      await setImmediate();
      throw new Error('undo');
    }), /undo/);
    await stray;
  }
  await rejects(db.transactionAsync(async () => {
    const failing = db.execAsync('INSERT OR ROLLBACK INTO t VALUES (1), (1)'), next = add(db, 2);
    throws(() => db.exec('INSERT INTO t VALUES (3)'), /already ended/);
    await Promise.all([rejects(failing, /UNIQUE/), rejects(next, /already ended/)]);
  }), { name: 'TypeError', message: /already ended/ });
  deepEqual(await rowsOf(db), []);
});

test('a failed commit rolls back, and work after a commit runs by itself', async t => {
  const db = openTable(t).exec('CREATE TABLE c(a REFERENCES t(a) DEFERRABLE INITIALLY DEFERRED)');
  await rejects(db.transactionAsync(() => db.exec('INSERT INTO c VALUES (1)')), /FOREIGN KEY/);
  let later;
  const done = db.transactionAsync(() => {
    later = done.then(() => add(db, 1));
  }, { mode: 'deferred' });
  await done;
  await later;
  deepEqual([await rowsOf(db), scalar(db, 'SELECT count(*) FROM c')], [[1], 0]);
  await rejects(db.exec('BEGIN').transactionAsync(() => {}), /cannot join/);
  ok(db.inTransaction);
});

test('without manual transactions, SQL cannot leave one open', async t => {
  const db = open(t, newPath(), { manualTransactions: false });
  db.exec('BEGIN; CREATE TABLE t(a); COMMIT');
  db.transaction(() => db.exec('INSERT INTO t VALUES (1)'))();
  db.runTransaction(() => db.exec('INSERT INTO t VALUES (2)'));
  await db.transactionAsync(() => add(db, 3));
  throws(() => db.prepare('SAVEPOINT s').run(), /manualTransactions/);
  throws(() => db.exec('BEGIN; DELETE FROM t; SELECT nothing()'), { name: 'SqliteError' });
  await rejects(db.execAsync('BEGIN; DELETE FROM t'), /manualTransactions/);
  deepEqual([db.inTransaction, await rowsOf(db)], [false, [1, 2, 3]]);
});

test('a waiting consumer gets only committed messages', async t => {
  const db = openTable(t), queue = db.queue('q', { text: true });
  const waiting = queue.receiveAsync({ wait: Infinity });
  await rejects(db.transactionAsync(() => queue.send('a') && queue.receiveAsync({ max: 0 })));
  await db.transactionAsync(() => queue.send('b'));
  equal((await waiting)[0].body, 'b');
});

test('synchronous helpers refuse an async function', t => {
  const db = open(t), fn = async () => {}, step = () => {};
  for (const call of [
    () => db.function('f', fn), () => db.table('f', fn), db.transaction(fn),
    () => db.runTransaction(fn), db.transaction(() => db.collection('c').find().forEach(fn)),
    ...['start', 'step', 'inverse', 'result'].map(
      key => () => db.aggregate('f', { step, [key]: fn })),
  ]) throws(call, /async function|promise/);
});

test("callbacks run in their caller's context", async t => {
  const user = new AsyncLocalStorage(), who = () => user.getStore() ?? null, logged = [];
  const db = open(t, newPath(), { verbose: sql => /whose/.test(sql) && logged.push(who()) });
  db.function('who', who).aggregate('last_who', { step: who })
    .table('whose', { columns: ['name'], *rows() { yield [who()]; } });
  const query = db.prepare('SELECT who() || last_who() || name FROM whose').pluck();
  deepEqual(await Promise.all([
    user.run('a', () => query.allAsync()), user.run('b', () => query.all()),
    user.run('c', () => db.transactionAsync(() => query.allAsync())),
    user.run('d', () => db.transactionAsync(() => query.all())),
    user.run('e', () => collect(query.iterateAsync())),
  ]), [...'abcde'].map(name => [name.repeat(3)]));
  await user.run('f', () => db.backup(newPath(), { progress: () => void logged.push(who()) }));
  deepEqual([...new Set(logged)], [...'abcdef']);
});

test('rows stream in batches, and every way out frees the connection', async t => {
  const db = openTable(t), endless = db.prepare(ROWS).pluck(), stop = new AbortController();
  const wide = db.prepare('SELECT value, zeroblob(999) FROM generate_series(1, ?)').raw();
  deepEqual(await Promise.all([0, 500, 700].map(n => collect(wide.iterateAsync(n)))),
    [0, 500, 700].map(n => wide.all(n)));
  for await (const i of endless.iterateAsync()) {
    throws(() => db.function('f', () => 1), /busy/);
    if (i === 2) break;
  }
  await rejects(async () => {
    for await (const i of endless.iterateAsync(stop.signal)) stop.abort(new Error(`at ${i}`));
  }, /at 1/);
  await rejects(collect(db.prepare("SELECT json('{')").iterateAsync()), /JSON/);
  throws(() => db.prepare('DELETE FROM t RETURNING a').iterateAsync(), /allAsync/);
  const left = endless.iterateAsync();
  await db.transactionAsync(() => add(db, 1).then(() => left.next()));
  await rejects(left.next(), /transaction has ended/);
  db.function('f', () => 2);
  deepEqual(await rowsOf(db.exec('INSERT INTO t VALUES (f())')), [1, 2]);
});

test('keys and documents stream from one snapshot', async t => {
  const db = open(t), keys = db.keyspace('k'), documents = db.collection('c');
  const items = Array.from({ length: 300 }, (_, i) => ({ _id: i, text: 'x'.repeat(999) }));
  documents.insertMany(items);
  for (const { _id, text } of items) keys.put(String(_id), text);
  const entries = [...keys], iterators = [keys.rangeAsync(), documents.find().iterateAsync()];
  for (const iterator of iterators) await iterator.next();
  keys.clear();
  documents.deleteMany({});
  deepEqual(await Promise.all(iterators.map(collect)), [entries.slice(1), items.slice(1)]);
});

test('a synchronous transaction that returns a promise commits nothing', async t => {
  const db = openTable(t), other = openTable(t), keys = db.keyspace('k');
  const insert = db.prepare('INSERT INTO t VALUES (random())');
  for (const run of [
    fn => db.runTransaction(fn), fn => db.transaction(fn)(),
    fn => db.runTransaction(() => db.transaction(() => [fn()])()[0]),
    fn => db.runTransaction(() => other.runTransaction(() => [fn()])[0]),
  ]) {
    for (const write of [
      () => insert.run(), () => insert.runAsync(), () => keys.put('a', ''),
      () => db.transactionAsync(() => insert.run()),
    ]) {
      let stray;
      const work = async () => {
        insert.run();
        await setTimeout(15);
        await write();
      };
      throws(() => run(() => stray = work()), /promise; use transactionAsync/);
      await setTimeout(20); // an unhandled rejection would fail the test here
      await rejects(stray, /already ended/);
    }
  }
  deepEqual([await rowsOf(db), [...keys]], [[], []]);
});

test('work that any other synchronous transaction starts runs by itself', async t => {
  const db = openTable(t), later = [];
  const start = db.transaction(value => {
    later.push(setImmediate().then(() => add(db, value)));
    if (value === 2) throw new Error('undo');
  });
  start(1);
  throws(() => start(2), /undo/);
  await Promise.all(later);
  deepEqual(await rowsOf(db), [1, 2]);
});

test('outsideTransaction() starts work that survives a rollback', async t => {
  const db = openTable(t), later = [];
  const recover = async value => {
    await rejects(add(db, 0), /outsideTransaction/);
    await db.outsideTransaction(() => db.transactionAsync(() => add(db, value)));
  };
  const failed = rejects(db.transactionAsync(() => {
    later.push(db.outsideTransaction(() => add(db, 1)), failed.then(() => recover(2)));
    throw new Error('undo');
  }), /undo/);
  await failed;
  await Promise.all(later);
  throws(db.transaction(() => later[0] = setImmediate(3).then(recover)), /promise/);
  await later[0];
  throws(db.transaction(() => db.outsideTransaction(() => {})), /cannot leave/);
  deepEqual(await rowsOf(db), [1, 2, 3]);
});

test('a bound listener writes in its transaction', async t => {
  const db = openTable(t), source = new EventEmitter(), writes = [];
  const failed = rejects(db.transactionAsync(async ({ bind }) => {
    throws(() => bind(1), /listener/);
    source.on('data', bind(value => writes.push(add(db, value)))).emit('ready');
    await once(source, 'data');
    deepEqual(await rowsOf(db), [1]);
    throw new Error('undo');
  }), /undo/);
  await once(source, 'ready');
  source.emit('data', 1);
  await failed;
  source.emit('data', 2);
  await rejects(writes[1], /already ended/);
  deepEqual(await rowsOf(db), []);
});

test('the timeout applies to each transaction in the queue', async t => {
  const db = openTable(t, 5), values = [1, 2, 3, 4];
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  await Promise.all(values.map(value => db.transactionAsync(async () => {
    now += 4;
    await setTimeout(4);
    await add(db, value);
  })));
  deepEqual(await rowsOf(db), values);
});

test('rows stream from one snapshot while the connection writes', async t => {
  for (const table of ['TABLE t(a UNIQUE)', 'TEMP TABLE t(a)', 'VIRTUAL TABLE t USING fts5(a)']) {
    const db = open(t).exec(`CREATE ${table}; INSERT INTO t SELECT * FROM generate_series(1, 600)`);
    const half = 'SELECT a, zeroblob(2000) FROM t';
    const query = db.prepare(`${half} UNION ALL ${half}`).pluck(), expected = query.all();
    const iterators = [query.iterateAsync(), query.iterateAsync(), query.iterateAsync()];
    for (const iterator of iterators) await iterator.next();
    await (await hold(db))();
    await db.transactionAsync(() => db.execAsync('DELETE FROM t'));
    await add(db, -1);
    db.runTransaction(() => db.exec('INSERT INTO t VALUES (-2)'));
    deepEqual(await collect(iterators[0]), expected.slice(1), table);
    deepEqual(await db.transactionAsync(() => add(db, -3).then(() => collect(iterators[1]))),
      expected.slice(1), table);
    deepEqual(await rowsOf(db), [-3, -2, -1]);
    db.close();
    await rejects(iterators[2].next(), /not open/);
  }
});

test("cancelling a query does not interrupt another task's iterator", async t => {
  const db = openTable(t);
  const rows = db.prepare('SELECT zeroblob(999) FROM generate_series(0, 900)').iterateAsync();
  await rows.next();
  await rejects(db.prepare(ENDLESS).getAsync(AbortSignal.timeout(20)), { name: 'TimeoutError' });
  await add(db, 1);
  equal((await collect(rows)).length, 900);
});

test('an abort or garbage collection ends a suspended iterator', async t => {
  const db = openTable(t).exec('BEGIN'), stop = new AbortController();
  const endless = db.prepare(ROWS), aborted = endless.iterateAsync(stop.signal);
  await aborted.next();
  await rejects(add(db, 1), /busy/);
  stop.abort(new Error('stop'));
  await add(db, 1);
  await rejects(aborted.next(), /stop/);
  await (() => endless.iterateAsync().next())();
  for (let attempt = 0; attempt < 100 && (await rowsOf(db)).length < 2; attempt++) {
    globalThis.gc();
    await setImmediate();
    await add(db, 2).catch(error => ok(/busy/.test(error.message)));
  }
  deepEqual(await rowsOf(db), [1, 2]);
});

test('forEach takes an async function unless a transaction would end before it', async t => {
  const db = open(t), books = db.collection('books'), seen = [];
  const visit = async ({ _id }) => seen.push(_id);
  books.insertMany([{ _id: 1 }, { _id: 2 }]);
  books.find().forEach(visit);
  db.exec('BEGIN');
  books.find().forEach(visit);
  db.exec('COMMIT');
  throws(() => db.runTransaction(() => books.find().forEach(visit)), /async function/);
  await rejects(db.transactionAsync(async () => books.find().forEach(visit)), /async function/);
  deepEqual(seen, [1, 2, 1, 2]);
});
