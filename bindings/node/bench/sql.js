// SPDX-License-Identifier: Apache-2.0
// sql.js [ROWS]: the same SQL work on sdb and on better-sqlite3, as a Markdown table.
//
// Each run is a new process with a new file. Both engines use a write-ahead log, synchronous =
// NORMAL and a cache of 256 MiB. They alternate, and the table has the median of 3 runs.
'use strict';

const assert = require('node:assert');
const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');

const ENGINES = ['sdb', 'better-sqlite3'];
const RUNS = 3;

function measure(Database, file, rows) {
  const db = new Database(file), rates = {}, lookups = Math.ceil(rows / 4);
  const time = (name, count, work) => {
    global.gc();
    const start = performance.now();
    assert.equal(work(), count);
    rates[name] = count / (performance.now() - start) * 1000;
  };
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA cache_size = -262144;
    CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT, age INTEGER, score REAL)`);
  const insert = db.prepare('INSERT INTO t VALUES (?, ?, ?, ?)');
  const point = db.prepare('SELECT * FROM t WHERE id = ?'), scan = db.prepare('SELECT * FROM t');
  time('INSERT in one transaction', rows, db.transaction(() => {
    let changes = 0;
    for (let i = 0; i < rows; i++) changes += insert.run(i, `user ${i}`, i % 90, i / 8).changes;
    return changes;
  }));
  time('point SELECT', lookups, () => {
    let found = 0;
    for (let i = 0, seed = 1; i < lookups; i++) {
      const id = (seed = seed * 48271 % 2147483647) % rows;
      found += point.get(id).id === id;
    }
    return found;
  });
  time('fetching with all()', rows, () => scan.all().length);
  time('fetching with iterate()', rows, () => {
    let count = 0;
    for (const row of scan.iterate()) count += row.id === count;
    return count;
  });
  db.close();
  return rates;
}

function runProcess(engine, rows) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'sdb-bench-'));
  try {
    return JSON.parse(execFileSync(process.execPath,
      ['--expose-gc', __filename, rows, engine, path.join(folder, 'db')]));
  } finally {
    fs.rmSync(folder, { recursive: true });
  }
}

function compare(rows) {
  const runs = Array.from({ length: RUNS }, () => ENGINES.map(engine => runProcess(engine, rows)));
  const { version } = require('better-sqlite3/package.json');
  console.log(`Node.js ${process.versions.node}, ${rows} rows; thousands of rows a second\n`);
  console.log(`| | sdb | better-sqlite3 ${version} | ratio |\n|---|--:|--:|--:|`);
  for (const name of Object.keys(runs[0][0])) {
    const [ours, theirs] = ENGINES.map(
      (_, i) => runs.map(run => run[i][name] / 1000).sort((a, b) => a - b)[RUNS >> 1]);
    const cells = [name, ours.toFixed(0), theirs.toFixed(0), (ours / theirs).toFixed(2)];
    console.log(`| ${cells.join(' | ')} |`);
  }
}

const [rows = '1000000', engine, file] = process.argv.slice(2);
if (engine) console.log(JSON.stringify(measure(require(engine), file, Number(rows))));
else compare(rows);
