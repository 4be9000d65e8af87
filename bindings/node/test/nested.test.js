// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal, throws } = require('node:assert/strict');
const { test } = require('node:test');
const { open } = require('./helpers');

test('lists and structs are arrays and objects', async t => {
  const db = open(t);
  throws(() => db.prepare('SELECT ?').get([[1]]), TypeError);
  db.exec(`PRAGMA dialect = standard;
    CREATE TABLE n(l INT[][], s STRUCT("a"" )" TEXT[], d DECIMAL(5,2), z BLOB, b BOOLEAN))`);
  const s = { 'a" )': ['],"\\', ''], d: '1.50', z: Buffer.from([0, 255]), b: true };
  const row = { l: [[1, null], [], null], s };
  db.prepare('INSERT INTO n VALUES (@l, @s)').run(row);
  deepEqual(db.prepare('FROM n').get(), row);

  const echo = db.prepare('SELECT ? AS x').pluck();
  for (const list of [[1, 0.5, Infinity], ['x'], [[true]], []]) deepEqual(echo.get([list]), list);
  deepEqual(echo.get([[{ a: 1 }, null]]), [{ a: 1 }, null]);
  equal(db.prepare('SELECT len(?)').pluck().get([[{ a: 1 }, 'x']]), 2);
  deepEqual(await echo.getAsync([[1]]), [1]);
  deepEqual(echo.safeIntegers().get([[2n ** 62n + 1n]]), [2n ** 62n + 1n]);
  deepEqual(db.prepare("SELECT row(1, 'x')").pluck().get(), [1, 'x']);
  equal(db.prepare('SELECT 2 = ANY(@ids)').pluck().get({ ids: [1, 2] }), 1);

  const cycle = [];
  cycle.push(cycle);
  throws(() => echo.get([cycle]), /nested over 32 deep/);
});

test('documents with varied fields are objects', t => {
  const db = open(t);
  db.exec(`PRAGMA dialect = standard;
    CREATE TABLE n(o /* sdb:shape STRUCT("a b" TEXT, d DECIMAL, j JSON) */ JSON);
    INSERT INTO n VALUES ('{"d": 1.50, "j": {"k": [1, "x y"]}, "new": [{"z": 1}]}'), ('{}')`);
  deepEqual(db.prepare('FROM n').pluck().all(), [
    { 'a b': null, d: '1.50', j: '{"k":[1,"x y"]}', new: [{ z: 1 }] },
    { 'a b': null, d: null, j: null }]);
});
