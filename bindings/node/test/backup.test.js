// SPDX-License-Identifier: Apache-2.0
// Incremental backups.
'use strict';

const { equal, ok, rejects, throws } = require('node:assert/strict');
const { test } = require('node:test');
const { newPath, open, scalar } = require('./helpers');

const FILL = 'CREATE TABLE t AS SELECT randomblob(1000) AS b FROM generate_series(1, 2000)';

function rowsIn(t, file, options) {
  const copy = open(t, file, { readonly: true, ...options });
  const rows = scalar(copy, 'SELECT count(*) FROM t');
  copy.close();
  return rows;
}

test('an update copies only the committed changes', async t => {
  for (const method of ['backupIncremental', 'backupIncrementalAsync']) {
    const key = Buffer.alloc(32, 1), db = open(t, newPath(), { key }).exec(FILL), file = newPath();
    const first = await db[method](file);
    ok(first.copiedBytes > 2e6);
    db.exec('INSERT INTO t VALUES (1); BEGIN; INSERT INTO t VALUES (2)');
    const second = await db[method](file);
    ok(second.commit > first.commit && second.copiedBytes * 4 < second.reusedBytes);
    equal(rowsIn(t, file, { key }), 2001);
    ok(db.inTransaction);
  }
});

test('a cancelled update keeps the earlier backup', async t => {
  const db = open(t, newPath()).exec(FILL), file = newPath(), reports = [];
  await db.backupIncrementalAsync(file, { progress: state => reports.push(state) });
  ok(reports.length && reports.every(state => state.doneBytes <= state.totalBytes));
  db.exec('INSERT INTO t SELECT randomblob(1000) FROM t');
  const fail = () => { throw new Error('enough'); }, controller = new AbortController();
  await rejects(db.backupIncrementalAsync(file, { progress: fail }), /enough/);
  await rejects(db.backupIncrementalAsync(file,
    { progress: () => controller.abort(), signal: controller.signal }), { name: 'AbortError' });
  equal(rowsIn(t, file), 2000);
  await db.backupIncrementalAsync(file);
  equal(rowsIn(t, file), 4000);
});

test('other files and bad arguments are refused', async t => {
  const db = open(t, newPath()).exec(FILL), other = newPath();
  open(t, other).exec('CREATE TABLE t(b)').close();
  throws(() => db.backupIncremental(other), /backup/);
  await rejects(db.backupIncrementalAsync(other), /backup/);
  equal(rowsIn(t, other), 0);
  throws(() => db.backupIncremental(db.name), /its own/);
  throws(() => db.backupIncremental(':memory:'), TypeError);
  await rejects(db.backupIncrementalAsync(newPath(), { pages: 1 }), /unknown option/);
});
