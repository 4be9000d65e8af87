// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal, rejects, throws } = require('node:assert/strict');
const { test } = require('node:test');
const { newPath, open, scalar } = require('./helpers');

test('the option "dialect" is stored in the file', t => {
  const file = newPath();
  for (const [options, expected] of [
    [{}, 'sqlite'], [{ dialect: 'standard' }, 'standard'], [{}, 'standard'],
    [{ dialect: 'standard', readonly: true }, 'standard'], [{ dialect: 'sqlite' }, 'sqlite'],
  ]) {
    const db = open(t, file, options);
    equal(db.pragma('dialect', { simple: true }), expected);
    db.close();
  }
  throws(() => open(t, file, { dialect: 'standard; SELECT 1' }), /one of sqlite, standard/);
});

for (const dialect of ['sqlite', 'standard']) {
  test(`the package's own SQL works in the ${dialect} dialect`, async t => {
    const db = open(t, newPath(), { dialect }), books = db.collection('my "books"');
    db.table('echo', { columns: ['b'], *rows(a) { yield [a]; } });
    deepEqual(db.prepare("SELECT * FROM echo('x')").all(), [{ b: 'x' }]);
    await db.transactionAsync(async () => {
      db.transaction(() => books.insertOne({ _id: 1, n: 1 }))();
      await rejects(db.transactionAsync(() => books.insertOne({ _id: 1 })), { code: /CONSTRAINT/ });
    });
    books.createIndex('n');
    db.runTransaction(() => books.findOneAndUpdate({ n: 1 }, { $inc: { n: 1 } }));
    deepEqual(books.aggregate([{ $group: { _id: '$n' } }]).toArray(), [{ _id: 2 }]);
    db.transaction(() => db.cypher('CREATE (:A {n: 7})')).exclusive();
    equal(db.cypher('MATCH (a:A) RETURN a.n / 2 AS half')[0].half, 3);
    deepEqual([db.collectionNames(), books.drop()], [['my "books"'], true]);
  });
}

test('a text column keeps the zone of a bound date', t => {
  const db = open(t, newPath(), { dialect: 'standard' }), at = new Date(Date.UTC(2024, 0, 31));
  db.exec('CREATE TABLE t(at TEXT)');
  db.prepare('INSERT INTO t VALUES (?)').run(at);
  equal(new Date(scalar(db, 'SELECT at FROM t')).getTime(), at.getTime());
  equal(scalar(db, "SELECT at LIKE '%Z' OR at LIKE '%+00%' FROM t"), 1);
});
