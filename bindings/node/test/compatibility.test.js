// SPDX-License-Identifier: Apache-2.0
// Programs written for earlier releases: what works by default, and what needs the option.
'use strict';

const { deepEqual, equal, rejects, throws } = require('node:assert/strict');
const { test } = require('node:test');
const { setTimeout: delay } = require('node:timers/promises');
const { newPath, open, scalar } = require('./helpers');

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

test('the option compatibility reaches SQL', t => {
  for (const [compatibility, reported] of [[undefined, '0.4'], ['0.4', '0.4'], ['0.3', '0.3']]) {
    const db = open(t, newPath(), { compatibility });
    equal(db.pragma('compatibility', { simple: true }), reported);
  }
  for (const compatibility of ['0.2', 0.3]) {
    throws(() => open(t, newPath(), { compatibility }), /one of 0.3, 0.4/);
  }
});

test('the option compatibility does not depend on the tables of the file', t => {
  const path = newPath();
  open(t, path).exec('CREATE TABLE pragma_legacy_behaviors(x)');
  const db = open(t, path, { compatibility: '0.3' });
  equal(scalar(db, "SELECT l2_distance(?, '[0,0]')", new Int8Array(Float32Array.of(3, 4).buffer)),
    5);
});

test('the option compatibility reaches the handle of the file', t => {
  for (const [compatibility, expected] of [[undefined, 1], ['0.4.0', 20000]]) {
    const db = open(t, newPath(), { compatibility }).exec('PRAGMA synchronous = FULL');
    const keys = db.keyspace('k').put('first', ''), stream = db.changes();
    db.runTransaction(() => {
      for (let i = 0; i < 20000; i++) keys.put('key', 'a value long enough to cause a compaction');
    });
    equal([...stream].flatMap(part => part.changes).length, expected);
  }
});

test('with 0.3, an Int8Array is bytes, and other floats keep their size', async t => {
  const db = open(t, newPath(), { compatibility: '0.3' }), floats = Float32Array.of(3, 4);
  const sql = "SELECT l2_distance(?, '[0,0]')";
  for (const vector of [floats, new Int8Array(floats.buffer), Float64Array.of(3, 4)]) {
    equal(scalar(db, sql, vector), 5);
    equal(await db.prepare(sql).pluck().getAsync(vector), 5);
  }
});

test('a text column keeps the zone of a bound date', t => {
  const db = open(t, newPath(), { dialect: 'standard' }), at = new Date(Date.UTC(2024, 0, 31));
  db.exec('CREATE TABLE t(at TEXT)');
  db.prepare('INSERT INTO t VALUES (?)').run(at);
  equal(new Date(scalar(db, 'SELECT at FROM t')).getTime(), at.getTime());
  equal(scalar(db, "SELECT at LIKE '%Z' OR at LIKE '%+00%' FROM t"), 1);
});

test('with 0.4.0, a read stays behind a write that waits for a lock', async t => {
  const path = newPath(), holder = open(t, path);
  holder.exec('CREATE TABLE t(n)');
  for (const [compatibility, count] of [[undefined, 0], ['0.4.0', 2]]) {
    const db = open(t, path, { compatibility, timeout: 60000 });
    const insert = db.prepare('INSERT INTO t VALUES (1)');
    const select = db.prepare('SELECT count(*) FROM t').pluck();
    holder.exec('BEGIN IMMEDIATE');
    const write = insert.runAsync();
    await delay(50);
    const read = select.getAsync();
    await (compatibility ? delay(200) : read);
    holder.exec('COMMIT');
    await write;
    equal(await read, count);
  }
});
