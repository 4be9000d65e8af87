// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal, ok, rejects, throws } = require('node:assert/strict');
const { test } = require('node:test');
const Database = require('sdb');
const fs = require('node:fs');
const path = require('node:path');
const { setTimeout } = require('node:timers/promises');
const { ENDLESS, newPath, open, scalar } = require('./helpers');

test('timers run during a query, and a signal cancels it', async t => {
  const db = open(t), endless = db.prepare(ENDLESS), queued = new AbortController();
  const first = endless.getAsync(AbortSignal.timeout(20));
  const second = db.execAsync('CREATE TABLE t(a)', queued.signal);
  queued.abort();
  await rejects(second, { name: 'AbortError' });
  await rejects(first, { name: 'TimeoutError' });
  await rejects(endless.allAsync(queued.signal), { name: 'AbortError' });
  await rejects(db.prepare(ENDLESS.replace('count(*)', 'i')).allAsync(AbortSignal.timeout(20)),
    { name: 'TimeoutError' });
  await rejects(db.cypherAsync(
    'UNWIND range(1, 99999) AS a UNWIND range(1, 99999) AS b RETURN sum(a % b)', {},
    { signal: AbortSignal.timeout(20) }), { name: 'TimeoutError' });
  equal(scalar(db, 'SELECT count(*) FROM sqlite_schema'), 0);
});

test('calls run in order, whether synchronous or not', async t => {
  const db = open(t).exec('CREATE TABLE t(a UNIQUE)').function('same', a => a);
  const insert = db.prepare('INSERT INTO t VALUES (same(?))');
  const results = Promise.allSettled([...'abbc'].map(letter => insert.runAsync(letter)));
  equal(insert.run('d').lastInsertRowid, 4);
  deepEqual((await results).map(result => result.value?.lastInsertRowid), [1, 2, undefined, 3]);
});

test('writers wait for a lock in the background', async t => {
  const db = open(t).exec('CREATE TABLE t(a); BEGIN IMMEDIATE');
  const writes = Array.from({ length: 6 },
    () => open(t, db.name, { timeout: 60000 }).execAsync('INSERT INTO t VALUES (1)'));
  await fs.promises.stat(db.name);
  db.exec('COMMIT');
  await Promise.all(writes);
  equal(scalar(db, 'SELECT count(*) FROM t'), 6);
});

test('close() cancels what is pending', async t => {
  const db = open(t), pending = [db.queue('q').receiveAsync({ wait: Infinity })];
  await setTimeout(20);
  pending.push(db.execAsync(ENDLESS), db.execAsync('SELECT 1'), db.backup(newPath()));
  db.close();
  await Promise.all(pending.map(promise => rejects(promise, /not open/)));
});

test('a consumer waits without occupying the connection', async t => {
  for (const db of [open(t), open(t, ':memory:')]) {
    const queue = db.queue('q', { text: true }), waiting = queue.receiveAsync({ wait: Infinity });
    await setTimeout(20);
    queue.send('job');
    equal((await waiting)[0].body, 'job');
    deepEqual(queue.receive({ wait: 5 }), []);
    await rejects(queue.receiveAsync({ wait: Infinity, signal: AbortSignal.timeout(5) }),
      { name: 'TimeoutError' });
    throws(db.transaction(() => queue.receive({ wait: 60000 })), /in a transaction/);
  }
});

test('a backup replaces only a closed database, and only when it is whole', async t => {
  const db = open(t), target = newPath(), keys = db.keyspace('k', { text: true });
  const read = copy => copy.keyspace('k', { text: true }).get('a');
  await open(t, ':memory:').backup(target);
  keys.put('a', '1');
  let calls = 0;
  await db.backup(target, { progress: () => keys.put('a', '2') && Number(++calls > 2) });
  ok(calls > 2);
  await rejects(db.backup(target, { progress() { throw new Error('stop'); } }), /stop/);
  deepEqual(fs.readdirSync(path.dirname(target)), ['db']);
  equal(read(open(t, target)), '1');
  await rejects(db.backup(target), { code: 'SQLITE_BUSY' });
  await rejects(db.backup(db.name), { code: 'SQLITE_BUSY' });
  equal(read(open(t, db.serialize())), '2');
  throws(() => new Database(Buffer.from('not a database')), { code: 'SQLITE_NOTADB' });
});

test('a backup that replaces a file is as private as its source',
  { skip: process.platform === 'win32' }, async t => {
    const db = open(t), target = newPath();
    await db.backup(target);
    fs.chmodSync(target, 0o644);
    fs.chmodSync(db.name, 0o600);
    await db.backup(target);
    equal(fs.statSync(target).mode & 0o777, 0o600);
  });

test('the backups and images of an encrypted database need its key', async t => {
  const key = Buffer.alloc(32, 7), db = open(t, newPath(), { key }), target = newPath();
  const read = copy => copy.prepare('SELECT a FROM t').pluck().get();
  await db.backup(target);
  db.exec("CREATE TABLE t AS SELECT 'a secret marker' AS a");
  await db.backup(target);
  ok(!fs.readFileSync(target).includes('a secret marker'));
  await rejects(open(t).backup(target), { code: 'SQLITE_NOTADB' });
  throws(() => new Database(target), { code: 'SQLITE_NOTADB' });
  throws(() => new Database(target, { key: Buffer.alloc(32) }), { code: 'SQLITE_NOTADB' });
  equal(read(open(t, target, { key })), 'a secret marker');
  await rejects(db.backup(target), { code: 'SQLITE_BUSY' });
  equal(read(open(t, db.serialize(), { key })), 'a secret marker');
});
