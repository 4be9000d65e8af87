// SPDX-License-Identifier: Apache-2.0
// A write fails if it may rest on the rows of an unfinished iterator that others have outdated.
'use strict';

const { deepEqual, equal, rejects, throws } = require('node:assert/strict');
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

test('an iterator applies to every task, wherever it was made', async t => {
  const { other, scan, writeBack, counts } = openStock(t);
  async function helper() {
    await null;
    return scan.iterateAsync();
  }
  async function* delegate() {
    yield* await helper();
  }
  for (const rows of [await helper(), delegate()]) {
    let resolve;
    const consumer = new Promise(handOver => resolve = handOver)
      .then(row => writeBack.runAsync(row));
    for await (const row of rows) {
      other.exec(RESTOCK);
      resolve(row);
      await rejects(consumer, STALE);
      await rejects(writeBack.runAsync(row), STALE);
    }
    await writeBack.runAsync({ id: 3, n: 6 });
  }
  deepEqual(counts(), [60, 0, 7]);
});

test('a write that is still in line when the loop ends fails too', async t => {
  const { other, scan, writeBack, counts } = openStock(t);
  const writes = [];
  for await (const row of scan.iterateAsync()) {
    other.exec(RESTOCK);
    for (let i = 0; i < 5; i++) writes.push(rejects(writeBack.runAsync(row), STALE));
  }
  await Promise.all(writes);
  deepEqual(counts(), [30, 0, 0]);
});

for (const readers of [4, 0]) {
  test(`documents and keys count until the loop ends, with ${readers} readers`, async t => {
    const { db, other } = openStock(t, { readers });
    const parts = db.collection('parts'), keys = db.keyspace('keys');
    parts.insertMany([{ _id: 0, n: 0 }, { _id: 1 }, { _id: 2 }]);
    for (const key of 'abc') keys.put(key, '0');
    const increment = () => parts.updateOne({ _id: 0 }, { $inc: { n: 1 } });
    const reads = [
      () => parts.find(), () => parts.find().iterateAsync(), () => parts.aggregate([]),
      () => keys.range(), () => keys.keys(), () => keys.rangeAsync(),
    ];
    for (const read of reads) {
      for await (const item of read()) keys.put('a', String(increment() && item));
      for await (const item of read()) {
        other.exec(RESTOCK);
        throws(increment, STALE);
        await rejects(keys.putAsync('a', String(item)), STALE);
      }
      increment();
      const left = read(), iterator = left[Symbol.iterator]?.() ?? left;
      await iterator.next();
      other.exec(RESTOCK);
      await iterator.return();
      increment();
    }
    equal(parts.findOne({ _id: 0 }).n, 5 * reads.length);
  });
}

test('a key cursor counts until it is closed, and other reads end in their own ways', async t => {
  const { db, other, writeBack, counts } = openStock(t);
  const parts = db.collection('parts'), keys = db.keyspace('keys').put('a', '0').put('b', '0');
  const cursor = keys.cursor(), controller = new AbortController();
  parts.insertOne({ _id: 0 });
  cursor.first();
  other.exec(RESTOCK);
  throws(() => keys.put('a', '1'), STALE);
  cursor.close();
  deepEqual(parts.find().next(), { _id: 0 });
  await keys.rangeAsync({ signal: controller.signal }).next();
  controller.abort();
  other.exec(RESTOCK);
  writeBack.run({ id: 2, n: 4 });
  deepEqual(counts(), [20, 5, 0]);
});
