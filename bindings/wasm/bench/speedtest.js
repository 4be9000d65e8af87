// SPDX-License-Identifier: Apache-2.0
// speedtest.js [ROWS]: the kinds of work of SQLite's speedtest1, on sdb and on SQLite's own
// WebAssembly build, in a worker of Chromium. It prints a Markdown table.
//
// Each engine is used through its JavaScript interface, with a cache of 256 MiB and durable commits
// in OPFS; SQLite has its opfs-sahpool VFS and a write-ahead log. They alternate, each run in a new
// tab, and the table has the median of 3 runs. The answers must agree.
/* global sdb */
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { launch } = require('../test/browser');

const RUNS = 3;

/** Runs in the worker. `each` runs a statement `count` times, and sums its first column. */
async function openEngine(name, run) {
  if (name === 'sdb') {
    await globalThis.load({ storage: `bench-${run}` }).then(loaded => { globalThis.sdb = loaded; });
    const db = new sdb.Database('bench.sdb');
    globalThis.engine = { exec: sql => db.exec(sql), each(sql, count, values) {
      const statement = db.prepare(sql), reads = statement.reader && statement.pluck();
      let sum = 0;
      for (let i = 1; i <= count; i++) {
        sum += reads ? statement.get(values(i)) ?? 0 : statement.run(values(i)).changes;
      }
      return sum;
    } };
    return db.pragma('cache_size = -262144') && 'sdb';
  }
  const sqlite3 = await (await import('./sqlite/index.mjs')).default();
  const pool = await sqlite3.installOpfsSAHPoolVfs({ name: `bench-${run}` });
  const db = new pool.OpfsSAHPoolDb('/bench.db');
  db.exec(`PRAGMA locking_mode = exclusive; PRAGMA journal_mode = wal; PRAGMA synchronous = full;
    PRAGMA cache_size = -262144`);
  globalThis.engine = { exec: sql => db.exec(sql), each(sql, count, values) {
    const statement = db.prepare(sql), reads = statement.columnCount > 0;
    let sum = 0;
    for (let i = 1; i <= count; i++) {
      if (statement.parameterCount) statement.bind(values(i));
      const hasRow = statement.step();
      sum += reads ? (hasRow && statement.get(0)) || 0 : db.changes();
      statement.reset();
    }
    statement.finalize();
    return sum;
  } };
  return `SQLite ${sqlite3.version.libVersion}`;
}

/** Runs in the worker. Returns the name, milliseconds and answer of each job. */
function measure(rows) {
  const { exec, each } = globalThis.engine, results = [], none = () => [];
  const mix = i => i * 48271 % rows + 1;
  const row = i => [i, mix(i), `item ${mix(i)} of group ${i % 97}`];
  const range = i => [mix(i), mix(i) + rows / 1000];
  const job = (name, sql, count = 1, values = none, isOneCommit = true) => {
    const start = performance.now();
    if (isOneCommit) exec('BEGIN');
    const answer = each(sql, count, values);
    if (isOneCommit) exec('COMMIT');
    results.push([name, performance.now() - start, sql.startsWith('CREATE') ? 0 : answer]);
  };
  exec(`CREATE TABLE t1(a INTEGER, b INTEGER, c TEXT);
    CREATE TABLE t2(a INTEGER PRIMARY KEY, b INTEGER, c TEXT);
    CREATE TABLE t3(a INTEGER, b INTEGER PRIMARY KEY, c TEXT)`);
  job('INSERT without an index', 'INSERT INTO t1 VALUES (?, ?, ?)', rows, row);
  job('INSERT in key order', 'INSERT INTO t2 VALUES (?, ?, ?)', rows, row);
  job('INSERT in random order', 'INSERT INTO t3 VALUES (?, ?, ?)', rows, row);
  job('scan with BETWEEN', 'SELECT count(*) FROM t1 WHERE b BETWEEN ? AND ?', 50, range);
  job('scan with LIKE', 'SELECT count(*) FROM t1 WHERE c LIKE ?', 20, i => [`%${i}7 of%`]);
  job('ORDER BY with LIMIT', 'SELECT a FROM t1 WHERE a > ? ORDER BY c, a LIMIT 10', 10, i => [i]);
  job('GROUP BY', 'SELECT max(n) FROM (SELECT sum(a) n FROM t1 GROUP BY b % 1000)', 10);
  job('CREATE INDEX', 'CREATE INDEX t2b ON t2(b)');
  job('range of an index', 'SELECT sum(a) FROM t2 WHERE b BETWEEN ? AND ?', rows / 20, range);
  job('SELECT by key', 'SELECT b FROM t2 WHERE a = ?', rows, i => [mix(i)]);
  job('join of 3 tables', `SELECT sum(length(t3.c)) FROM t1 JOIN t2 ON t2.a = t1.b
    JOIN t3 ON t3.b = t2.b`, 3);
  job('UPDATE by key', 'UPDATE t2 SET b = b + 1 WHERE a = ?', rows, i => [mix(i)]);
  job('UPDATE of all rows', "UPDATE t3 SET c = c || '!'");
  job('INSERT from SELECT', 'INSERT INTO t1 SELECT * FROM t3');
  job('DELETE by key', 'DELETE FROM t2 WHERE a = ?', rows / 2, i => [mix(i)]);
  job('a commit for each INSERT', 'INSERT INTO t1 VALUES (?, ?, ?)', 300, row, false);
  return results;
}

async function compare(rows, profile) {
  const folder = path.join(require.resolve('@sqlite.org/sqlite-wasm/package.json'), '../dist');
  const browser = await launch(profile, Object.fromEntries(fs.readdirSync(folder).map(name => [
    `/sqlite/${name}`, [name.endsWith('.wasm') ? 'application/wasm' : 'text/javascript',
      fs.readFileSync(path.join(folder, name))]])));
  const runs = [[], []], titles = [], ratios = [];
  try {
    for (let i = 0; i < 2 * RUNS; i++) {
      const tab = await browser.newTab();
      titles[i % 2] = await tab.run(openEngine, i % 2 ? 'sqlite' : 'sdb', i);
      runs[i % 2].push(await tab.run(measure, rows));
      await tab.page.close();
    }
  } finally {
    await browser.close();
  }
  console.log(`| ${rows} rows | ${titles.join(', ms | ')}, ms | Ratio |\n|---|--:|--:|--:|`);
  runs[0][0].forEach(([name, , answer], job) => {
    for (const run of runs.flat()) assert.strictEqual(run[job][2], answer, name);
    const [ours, theirs] =
      runs.map(list => list.map(run => run[job][1]).sort((a, b) => a - b)[RUNS >> 1]);
    ratios.push(theirs / ours);
    const cells = [name, ours.toFixed(0), theirs.toFixed(0), ratios[job].toFixed(2)];
    console.log(`| ${cells.join(' | ')} |`);
  });
  const mean = Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length);
  console.log(`| geometric mean | | | ${mean.toFixed(2)} |`);
}

const profile = fs.mkdtempSync(path.join(os.tmpdir(), 'sdb-bench-'));
compare(Number(process.argv[2] ?? 100000), profile)
  .finally(() => fs.rmSync(profile, { recursive: true }));
