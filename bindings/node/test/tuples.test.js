// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal, ok, throws } = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { Descending, decodeTuple, encodeTuple } = require('sdb');
const { open } = require('./helpers');

const READERS = {
  null: () => null,
  int: text => Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text),
  real: Number,
  text: digits => Buffer.from(digits, 'hex').toString(),
  bytes: digits => Buffer.from(digits, 'hex'),
};

function parseField(token) {
  const [, sign, kind, text] = /^(-?)(\w+):?(.*)/.exec(token), value = READERS[kind](text);
  return sign ? new Descending(value) : value;
}

test('tuples match the golden vectors', () => {
  const golden = path.join(process.env.srcdir, 'tests/golden/tuples.txt');
  const lines = fs.readFileSync(golden, 'utf8').match(/^\w.*/gm);
  ok(lines.length > 100);
  for (const [digits, ...tokens] of lines.map(line => line.split(' '))) {
    const key = Buffer.from(digits, 'hex');
    if (tokens[0] === 'invalid') {
      throws(() => decodeTuple(key), /not a tuple/, digits);
    } else {
      equal(encodeTuple(tokens.map(parseField)).toString('hex'), digits);
      deepEqual(decodeTuple(key), tokens.map(parseField));
    }
  }
});

test('equal values have one key', () => {
  deepEqual(encodeTuple([1, -0, 2 ** 60, new Uint8Array([7])]),
    encodeTuple([1n, 0n, 2n ** 60n, Buffer.from([7])]));
  deepEqual(decodeTuple(encodeTuple([])), []);
  const longest = Array(65536).fill(null);
  deepEqual(decodeTuple(encodeTuple(longest)), longest);
});

test('bad fields are refused', () => {
  for (const [message, fields] of [
    [/field 2 is NaN/, [1, NaN]], [/at most 65536 bytes/, [Buffer.alloc(400000)]],
    [/lone surrogate/, ['\ud800']], [/64 bits/, [2n ** 63n]], [/got undefined/, [undefined]],
    [/got undefined/, Array(1)], [/got boolean/, [true]], [/got object/, [[1]]],
    [/got object/, [new Descending(new Descending(1))]], [/must be an array/, 'ab'],
  ]) throws(() => encodeTuple(fields), message);
  throws(() => decodeTuple(1), TypeError);
});

test('a prefix selects whole fields, in order', t => {
  const keyspace = open(t).keyspace('k');
  const rows = [['a'], ['a', new Descending(10)], ['a', new Descending(-1.5)], ['a\0'], ['ab', 1]];
  const scan = range => Array.from(keyspace.range(range), ([key]) => decodeTuple(key));
  for (const row of [...rows].reverse()) keyspace.put(encodeTuple(row), '');
  deepEqual(scan(), rows);
  deepEqual(scan({ prefix: encodeTuple(['a']) }), rows.slice(0, 3));
});

test('an SQL function can use the codec', async t => {
  const db = open(t).function('pair', (a, b) => encodeTuple([a, b]));
  const select = db.prepare("SELECT pair('a', 2)").pluck();
  deepEqual(decodeTuple(select.get()), ['a', 2]);
  deepEqual(decodeTuple(await select.getAsync()), ['a', 2]);
});
