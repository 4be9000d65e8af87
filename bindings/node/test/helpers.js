// SPDX-License-Identifier: Apache-2.0
'use strict';

const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const Database = require('sdb');

const root = fs.mkdtempSync(path.join(os.tmpdir(), 'sdb-node-'));
process.on('exit', () => fs.rmSync(root, { recursive: true }));

const ENDLESS = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)
  SELECT count(*) FROM n`;
const PRELUDE = `const Database = require(${JSON.stringify(require.resolve('sdb'))});
  const ENDLESS = ${JSON.stringify(ENDLESS)};`;

const newFolder = () => fs.mkdtempSync(path.join(root, 'case-'));
const newPath = () => path.join(newFolder(), 'db');
const scalar = (db, sql, ...args) => db.prepare(sql).pluck().get(...args);

// Opens a file for the duration of a test.
function open(t, file = newPath(), options) {
  const db = new Database(file, options);
  db.pragma('synchronous = OFF');
  t.after(() => db.close());
  return db;
}

function runNode(args, cwd) {
  return spawnSync(process.execPath, args, { cwd, encoding: 'utf8', timeout: 60000 });
}

async function collect(iterable) {
  const items = [];
  for await (const item of iterable) items.push(item);
  return items;
}

// Returns a function that draws an integer below its argument. SEED repeats a run.
function randomSource(t) {
  let state = Number(process.env.SEED) || 1 + Date.now() % 1e9;
  t.diagnostic(`SEED=${state}`);
  return limit => (state = state * 48271 % 0x7fffffff) % limit;
}

module.exports = {
  ENDLESS, PRELUDE, collect, newFolder, newPath, open, randomSource, runNode, scalar,
};
