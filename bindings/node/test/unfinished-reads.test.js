// SPDX-License-Identifier: Apache-2.0
// A write fails if it may rest on the rows of an unfinished iterator that others have outdated.
'use strict';

const { deepEqual, rejects, throws } = require('node:assert/strict');
const { test } = require('node:test');
const { newPath, open } = require('./helpers');

const STALE = { code: 'SQLITE_BUSY_SNAPSHOT', message: /was unfinished; finish or close/ };
const RESTOCK = 'UPDATE stock SET n = n + 10 WHERE id = 1';

function openStock(t, options) {
  const db = open(t, newPath(), options);
  db.exec(`CREATE TABLE stock(id INTEGER PRIMARY KEY, n);
    INSERT INTO stock VALUES (1, 0), (2, 0), (3, 0)`);
  return {
    db, other: open(t, db.name), scan: db.prepare('SELECT id, n FROM stock'),
    writeBack: db.prepare('UPDATE stock SET n = :n + 1 WHERE id = :id'),
    counts: () => db.prepare('SELECT n FROM stock').pluck().all(),
  };
}

test('a write in unsafe mode fails after another connection has committed', t => {
  const { db, other, scan, writeBack, counts } = openStock(t);
  db.unsafeMode();
  for (const row of scan.iterate()) writeBack.run(row);
  for (const row of scan.iterate()) {
    other.exec(RESTOCK);
    throws(() => writeBack.run(row), STALE);
  }
  writeBack.run({ id: 2, n: 4 });
  deepEqual(counts(), [31, 5, 1]);
});

for (const readers of [4, 0]) {
  test(`so does one in an asynchronous loop, with ${readers} readers`, async t => {
    const { db, other, scan, writeBack, counts } = openStock(t, { readers });
    other.exec(RESTOCK);
    for await (const row of scan.iterateAsync()) await writeBack.runAsync(row);
    for await (const row of scan.iterateAsync()) {
      other.exec(RESTOCK);
      await rejects(writeBack.runAsync(row), STALE);
      await rejects(db.transactionAsync(async () => writeBack.run(row)), STALE);
      throws(() => writeBack.run(row), STALE);
    }
    await writeBack.runAsync({ id: 2, n: 4 });
    deepEqual(counts(), [41, 5, 1]);
  });
}

test("an iterator does not affect another task's writes", async t => {
  const { other, scan, writeBack, counts } = openStock(t);
  let signal;
  const bystander = new Promise(resolve => signal = resolve)
    .then(() => writeBack.runAsync({ id: 3, n: 6 }));
  for await (const row of scan.iterateAsync()) {
    other.exec(RESTOCK);
    signal();
    await bystander;
    await rejects(writeBack.runAsync(row), STALE);
  }
  deepEqual(counts(), [30, 0, 7]);
});
