// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal, match, ok, throws } = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { setImmediate } = require('node:timers/promises');
const { PRELUDE, collect, newFolder, newPath, open, runNode } = require('./helpers');

function setUp(t) {
  const file = path.join(newFolder(), 'a.csv');
  fs.writeFileSync(file, 'a,z\n1,1\n2,2\n3,3\n4,4\n5\n');
  const query = `SELECT a FROM read_csv('${file}', pad_rows = true)`;
  return { db: open(t, newPath(), { fileAccess: true }), file, query };
}

async function warningsOf(action) {
  const seen = [], listeners = process.listeners('warning');
  process.removeAllListeners('warning').on('warning', warning => seen.push(warning));
  try {
    await action();
    await setImmediate();
  } finally {
    process.removeAllListeners('warning');
    for (const listener of listeners) process.on('warning', listener);
  }
  return seen;
}

test('each run of a statement emits its warning once', async t => {
  const { db, file, query } = setUp(t);
  let statement;
  for (const action of [
    () => equal((statement = db.prepare(query)).all().length, 5),
    () => statement.get(),
    () => equal([...statement.iterate()].length, 5),
    async () => equal((await statement.allAsync()).length, 5),
    () => collect(statement.iterateAsync()),
    () => db.exec(query),
    () => db.execAsync(query),
    () => throws(() => db.prepare(query.replace('a', 'b')), /no such column/),
  ]) {
    const seen = await warningsOf(action);
    deepEqual(seen.map(({ name, code }) => [name, code]), [['SdbWarning', 'SDB_WARNING']]);
    match(seen[0].message, /short row/);
  }
  fs.writeFileSync(file, 'a\n1\n');
  deepEqual(await warningsOf(() => deepEqual(statement.all(), [{ a: 1 }])), []);
});

test("a warning's stack has the caller", async t => {
  const { db, query } = setUp(t);
  const [warning] = await warningsOf(() => db.exec(query));
  ok(warning.stack.includes(__filename), warning.stack);
});

test('without a listener, a warning goes to standard error', () => {
  const dump = 'PRAGMA loading_dump = ON; BEGIN; CREATE TABLE t(id SERIAL); ' +
    'INSERT INTO t VALUES (NULL); COMMIT';
  const { stderr, status } = runNode(['-e', `${PRELUDE} new Database(':memory:').exec('${dump}')`]);
  equal(status, 0);
  match(stderr, /\[SDB_WARNING\] SdbWarning: .*SERIAL/);
});
