// SPDX-License-Identifier: Apache-2.0
// Cancelled waits, the tasks that a transaction leaves behind, and waiting receivers.
'use strict';

const { deepEqual, equal, rejects, throws } = require('node:assert/strict');
const { once } = require('node:events');
const { PassThrough } = require('node:stream');
const { test } = require('node:test');
const { setImmediate } = require('node:timers/promises');
const { ENDLESS, PRELUDE, newPath, open, runNode } = require('./helpers');

const openTable = t => open(t, newPath(), { timeout: 2 ** 31 - 1 }).exec('CREATE TABLE t(a)');
const add = (db, value) => db.prepare('INSERT INTO t VALUES (?)').runAsync(value);
const select = db => db.prepare('SELECT a FROM t ORDER BY a').pluck();
const never = () => new Promise(() => {});

function timesOut(start) {
  const stop = new AbortController();
  setTimeout(() => stop.abort(new Error('too late')), 15);
  return rejects(start(stop.signal), /too late/);
}

test('a signal ends a wait for a lock or a transaction', async t => {
  const db = openTable(t), keys = db.keyspace('k'), queue = db.queue('q');
  const bucket = db.bucket('files');
  for (const holder of [open(t, db.name), db]) {
    await holder.transactionAsync(() => holder.outsideTransaction(async () => {
      for (const start of [
        signal => db.execAsync('INSERT INTO t VALUES (1)', signal),
        signal => db.transactionAsync(() => add(db, 1), { signal }),
        signal => db.transactionAsync(() => add(db, 1), { signal, mode: 'deferred' }),
        signal => keys.putAsync('a', '', { signal }), signal => queue.sendAsync('', { signal }),
        signal => queue.receiveAsync({ wait: Infinity, signal }),
        signal => bucket.putStream('a', ['data'], { signal }),
        signal => db.cypherAsync('CREATE ()', {}, { signal }),
      ]) await timesOut(start);
    }));
  }
  await add(db, 2);
  deepEqual([select(db).all(), keys.count(), queue.stats().ready], [[2], 0, 0]);
});

test('a signal rolls a transaction back, whatever its function waits for', async t => {
  const db = openTable(t);
  for (const wait of [
    never, () => db.execAsync(ENDLESS), () => db.execAsync(`INSERT INTO t ${ENDLESS}`),
    () => Promise.all([db.transactionAsync(never), db.transactionAsync(never), add(db, 1)]),
  ]) await timesOut(signal => db.transactionAsync(() => add(db, 1).then(wait), { signal }));
  await db.transactionAsync(async () => {
    const stop = new AbortController(), { signal } = stop;
    await add(db, 2);
    await rejects(db.transactionAsync(() => add(db, 1).then(() => stop.abort()), { signal }),
      { name: 'AbortError' });
  });
  const stop = new AbortController(), { signal } = stop;
  let rest;
  const aborted = rejects(db.transactionAsync(() => rest = (async () => {
    await Promise.all([once(signal, 'abort'), stop.abort(), aborted]);
    await rejects(db.transactionAsync(() => add(db, 1)), /already ended/);
  })(), { signal }), { name: 'AbortError' });
  await aborted;
  await rest;
  deepEqual(select(db).all(), [2]);
});

test('after a rollback, a task can read, but writes only in outsideTransaction()', async t => {
  const db = openTable(t), keys = db.keyspace('k'), documents = db.collection('c');
  async function leftover() {
    deepEqual([await select(db).allAsync(), select(db).all(), keys.count()], [[], [], 0]);
    await rejects(db.transactionAsync(() => add(db, 9)), /already ended/);
    await db.outsideTransaction(async () => {
      await db.transactionAsync(() => add(db, 1));
      db.transaction(() => db.exec('INSERT INTO t VALUES (2)'))();
      db.runTransaction(() => db.exec('INSERT INTO t VALUES (3)'));
    });
    for (const write of [
      db.transaction(() => keys.put('a', '')), () => db.runTransaction(() => keys.put('a', '')),
      () => db.exec('SELECT 1; DELETE FROM t'), () => keys.put('a', ''), () => db.exec('BEGIN'),
      () => db.prepare('DELETE FROM t RETURNING a').all(), () => documents.findOneAndDelete({}),
    ]) throws(write, /already ended/);
    await rejects(db.cypherAsync('CREATE ()'), /already ended/);
  }
  let task;
  const failed = rejects(db.transactionAsync(async () => {
    task = failed.then(leftover);
    await add(db, 0);
    throw new Error('undo');
  }), /undo/);
  await failed;
  await task;
  deepEqual(select(db.exec('INSERT INTO t VALUES (4)')).all(), [1, 2, 3, 4]);
});

test('a task can open a transaction before, during or after the commit of its own', async t => {
  const db = openTable(t), delays = [...Array(20).keys()];
  for (const delay of delays) {
    const [task] = await db.transactionAsync(() => [(async () => {
      for (let i = 0; i < delay; i++) await (i < 15 ? null : setImmediate());
      await db.transactionAsync(() => add(db, delay));
    })()]);
    await task;
  }
  deepEqual(select(db).all(), delays);
});

test('receivers are served in order, and one that leaves passes its turn on', async t => {
  const db = open(t), stop = new AbortController(), wait = Infinity;
  const [queue, idle] = ['a', 'b'].map(name => db.queue(name, { text: true }));
  const leaving = rejects(queue.receiveAsync({ wait, signal: stop.signal }), /abort/);
  const bodies = [...Array(50).keys()].map(String);
  const waiting = bodies.map(() => queue.receiveAsync({ wait }));
  const orphans = [1, 2].map(() => rejects(idle.receiveAsync({ wait }), { name: 'SqliteError' }));
  deepEqual(await queue.receiveAsync({ wait: 5 }), []);
  queue.send(bodies[0]);
  stop.abort();
  const sender = open(t, db.name).queue('a');
  for (const body of bodies.slice(1)) await sender.sendAsync(body);
  deepEqual((await Promise.all(waiting)).map(([{ body }]) => body), bodies);
  idle.drop();
  await Promise.all([leaving, ...orphans]);
});

test("a receiver waits behind another task's transaction until its own deadline", async t => {
  for (const timeout of [1, 2 ** 31 - 1]) {
    const db = open(t, newPath(), { timeout }), queue = db.queue('q', { text: true });
    const waiting = [queue.receiveAsync({ wait: Infinity })];
    queue.send('a');
    await db.transactionAsync(() => {
      const other = db.queue('other', { text: true });
      other.send('b');
      return db.outsideTransaction(async () => {
        waiting.push(other.receiveAsync({ wait: 1e6 }));
        deepEqual(await queue.receiveAsync({ wait: 50 }), []);
      });
    });
    deepEqual((await Promise.all(waiting)).map(([{ body }]) => body), ['a', 'b']);
  }
});

test('a signal ends an upload whose source has stalled', async t => {
  const bucket = open(t).bucket('files'), source = new PassThrough();
  const closed = new Promise(resolve => source.on('close', resolve));
  source.write('a');
  await timesOut(signal => bucket.putStream('a', source, { signal }));
  await rejects(bucket.putStream('a', new PassThrough(), { signal: AbortSignal.abort() }), /abort/);
  source.end('b');
  await closed;
  equal(bucket.head('a'), undefined);
});

test('a process ends when its last receiver has left', () => {
  const { status, stderr } = runNode(['-e', `${PRELUDE} const db = Database(':memory:');
    const signal = AbortSignal.timeout(30);
    for (let i = 0; i < 20; i++) {
      db.queue('q' + i % 2).receiveAsync({ wait: Infinity, signal }).catch(() => {});
    }`]);
  equal(stderr, '');
  equal(status, 0);
});

test('the key can change as soon as a receiver or a change stream has ended', async t => {
  const db = open(t, newPath(), { key: Buffer.alloc(32) }), queue = db.queue('q');
  const rekey = digit => `rekey = "x'${digit.repeat(64)}'"`;
  await queue.receiveAsync({ wait: 20 });
  db.pragma(rekey('1'));
  for (const [method, digit] of [['exec', '2'], ['execAsync', '3']]) {
    const stream = db.changes(), next = stream[Symbol.asyncIterator]().next();
    stream.close();
    await Promise.all([db[method](`PRAGMA ${rekey(digit)}`), next]);
  }
  equal(open(t, db.close().name, { key: Buffer.alloc(32, 0x33) }).queue('q').stats().ready, 0);
});
