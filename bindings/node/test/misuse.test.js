// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal, ok, rejects, throws } = require('node:assert/strict');
const { test } = require('node:test');
const Database = require('sdb');
const { once } = require('node:events');
const fs = require('node:fs');
const path = require('node:path');
const { setTimeout } = require('node:timers/promises');
const { Worker } = require('node:worker_threads');
const { PRELUDE, newFolder, newPath, open, runNode, scalar } = require('./helpers');

const isClosed = file => fs.readdirSync(path.dirname(file)).length === 1;

function filled(db) {
  db.transaction(() => {
    for (let i = 0; i < 500; i++) db.keyspace('k').put(`${i}`, '');
    db.collection('c').insertMany(Array.from({ length: 500 }, () => ({})));
  })();
  return db;
}

function startCursors(db) {
  const cursors = [
    db.keyspace('k').range(), db.collection('c').find(), db.prepare('SELECT * FROM c').iterate(),
  ];
  for (const cursor of cursors) cursor.next();
  return cursors;
}

function startWorker(file, code) {
  return new Worker(`${PRELUDE} const { parentPort, workerData } = require('node:worker_threads');
    const db = new Database(workerData, { timeout: 60000 }); ${code}`,
  { eval: true, workerData: file });
}

test('everything throws after close()', async t => {
  const db = filled(open(t)), [range, cursor, rows] = startCursors(db);
  const select = db.prepare('SELECT 1'), keys = db.keyspace('k'), queue = db.queue('q');
  throws(() => db.close(), /busy/);
  rows.return();
  db.close().close();
  open(t); // gets the same id in C
  for (const use of [
    () => select.get(), () => select.columns(), () => keys.get('a'), () => queue.stats(),
    () => range.next(), () => cursor.next(), () => db.cypher('RETURN 1'), () => db.serialize(),
  ]) throws(use, /not open/);
  await rejects(select.getAsync(), /not open/);
  ok(isClosed(db.name));
});

test('a cursor throws after its transaction', t => {
  const db = filled(open(t)), cursors = db.transaction(startCursors)(db);
  throws(db.transaction(() => {
    cursors.push(...startCursors(db));
    throw new Error('undo');
  }), /undo/);
  db.exec('BEGIN');
  for (const cursor of cursors) throws(() => cursor.next(), /transaction has ended/);
});

test('a callback or getter cannot pull the connection from under a query', async t => {
  const db = open(t).function('shut', () => db.close()).function('again', () => db.exec(''));
  db.function('deep', function deep() { return deep() + 1; }).function('bad', () => ({}));
  for (const [name, error] of
    Object.entries({ shut: /busy/, again: /busy/, deep: RangeError, bad: TypeError })) {
    throws(() => db.exec(`SELECT ${name}()`), error);
    await rejects(db.execAsync(`SELECT ${name}()`), error);
  }
  throws(() => db.prepare('SELECT @a').get({ get a() { return db.close().name; } }), /not open/);
});

test('every method survives arguments of the wrong type', async t => {
  const db = open(t), samples = [undefined, null, -1, NaN, 2n ** 70n, '\0', {}, [[]], Symbol()];
  const makers = [
    () => db, () => db.prepare('SELECT ?'), () => db.keyspace('k'), () => db.collection('c'),
    () => db.queue('q'), () => db.collection('c').find(), () => db.keyspace('k').cursor(),
    () => db.topic('t'), () => db.bucket('files'),
  ];
  const attempt = async call => (await call())?.return?.();
  for (const make of makers) {
    const names = Object.getOwnPropertyNames(Object.getPrototypeOf(make()));
    for (const name of names.filter(other => !['constructor', 'close'].includes(other))) {
      for (const args of samples.flatMap(a => [[a], [{}, a], [a, a, a]])) {
        await attempt(() => make()[name](...args)).catch(
          error => ok(/^(Type|Range|Sqlite)Error$/.test(error.name), error));
      }
    }
  }
  equal(scalar(db, 'PRAGMA integrity_check'), 'ok');
});

test('garbage collection closes a connection after its last user', async () => {
  const file = newPath();
  const users = (() => {
    const db = filled(new Database(file));
    db.function('cycle', () => db.name).exec('BEGIN');
    return [db.keyspace('k'), ...startCursors(db)];
  })();
  for (; users.length; users.pop()) {
    global.gc();
    await setTimeout(1);
    equal(users[0].count(), 500);
  }
  for (let i = 0; i < 200 && !isClosed(file); i++) {
    global.gc();
    await setTimeout(5);
  }
  ok(isClosed(file));
});

test('workers and processes share a file', async t => {
  const db = open(t), keys = db.keyspace('k', { text: true }).put('n', '0');
  const code = `db.pragma('synchronous = OFF');
    const keys = db.keyspace('k');
    const add = () => keys.put('n', String(Number(keys.get('n')) + 1));
    for (let i = 0; i < 200; i++) db.runTransaction(add, { timeout: 60000 });`;
  const exits = [1, 2].map(() => once(startWorker(db.name, code), 'exit'));
  equal(runNode(['-e', `${PRELUDE} const db = Database('db'); ${code}`],
    path.dirname(db.name)).stderr, '');
  await Promise.all(exits);
  equal(keys.get('n'), '600');
});

test('terminating a worker ends its query and its transaction', async t => {
  const db = open(t).exec('CREATE TABLE t(a)');
  for (const method of ['exec', 'execAsync']) {
    for (const result of ['count(*)', 'sum(same(i))']) {
      const worker = startWorker(db.name, `
        db.function('same', i => i).function('started', () => void parentPort.postMessage(0));
        db.${method}('BEGIN; INSERT INTO t VALUES (started());' +
          ENDLESS.replace('count(*)', '${result}'));`);
      await once(worker, 'message');
      await setTimeout(5);
      await worker.terminate();
      equal(db.prepare('DELETE FROM t').run().changes, 0);
    }
  }
});

test('a process can end at any point, and keeps its commits', t => {
  for (const [ending, status, closes] of [
    ["process.on('exit', () => db.exec('SELECT 1'))", 0, true],
    ["db.prepare('SELECT * FROM t').iterate().next(); throw 1", 1, true],
    ['db.execAsync(ENDLESS); setTimeout(process.exit, 10, 3)', 3, true],
    ["db.function('quit', () => process.exit(4)).execAsync('SELECT quit()')", 4, true],
    ["db.function('quit', () => process.exit(5)).exec('SELECT quit()')", 5, false],
  ]) {
    const folder = newFolder(), file = path.join(folder, 'db');
    const child = runNode(['-e', `${PRELUDE} const db = Database('db');
      db.exec('CREATE TABLE t AS SELECT 7; BEGIN; DELETE FROM t'); ${ending}`], folder);
    deepEqual([child.status, isClosed(file)], [status, closes], ending);
    equal(scalar(open(t, file), 'SELECT * FROM t'), 7);
  }
});
