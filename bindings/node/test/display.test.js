// SPDX-License-Identifier: Apache-2.0
// What a program needs to show results and errors to a person.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const Database = require('sdb');

test('display() gives each value with the text of the shell', async () => {
  const db = new Database(':memory:', { dialect: 'standard' })
    .exec('CREATE TABLE t(v VECTOR(2)); INSERT INTO t VALUES ([0.1, 2])');
  const query = db.prepare(`SELECT true, 1e100::DOUBLE, [1.50], NULL, x'00ff', 'é', v FROM t`);
  const row = query.display().get();
  assert.deepStrictEqual(row.map(({ text }) => text),
    ['true', '1e+100', '[1.50]', null, "X'00ff'", 'é', '[0.1,2]']);
  assert.deepStrictEqual(await query.allAsync(), [row]);
  assert.deepStrictEqual([...query.iterate()], [row]);
  assert.deepStrictEqual(row.map(({ value }) => value), query.raw().get());
  db.close();
});

test('a syntax error has its index in the SQL', () => {
  const db = new Database(), sql = "; SELECT 'é😀' FROM FROM";
  assert.throws(() => db.prepare(sql), { offset: sql.lastIndexOf('FROM') });
  const script = `${"SELECT 'é';".repeat(3000)} SELEC 1`;
  assert.throws(() => db.exec(script), { offset: script.indexOf('SELEC 1') });
  assert.throws(() => db.exec("SELECT json('{')"), error => !('offset' in error));
  db.close();
});
