// SPDX-License-Identifier: Apache-2.0
// The WebAssembly package in the browser SDB_BROWSER, with its files in OPFS. SDB names the native
// sdb program, and KILLED_TABS is the number of tabs to kill.
/* global sdb, db, progress, acknowledge, history, location, Worker */
'use strict';

const assert = require('node:assert');
const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const { after, test } = require('node:test');
const { launch } = require('./browser');
const { ENDLESS, newFolder, newPath, randomSource } = require('./helpers');
const { FILL, QUERIES } = require('./samples');

const native = (...args) => execFileSync(process.env.SDB, args, { encoding: 'utf8' }).trim();
const launched = launch(newFolder());
after(async () => (await launched).close());

async function newTab(t, options) {
  const tab = await (await launched).newTab();
  t.after(() => tab.page.close());
  await tab.load(options);
  return tab;
}

test('files outlive their tab, and pass to the native build and back', async t => {
  const theirs = newPath(), ours = newPath();
  native(theirs, FILL);
  const expected = QUERIES.map(sql => native(theirs, sql));
  const first = await newTab(t, { storage: 'exchange' });
  await first.run((fill, image) => {
    globalThis.db = new sdb.Database('ours.sdb').exec(fill); // or it could be collected
    sdb.files.write('theirs.sdb', sdb.Buffer.from(image, 'base64'));
  }, FILL, fs.readFileSync(theirs, 'base64'));
  await assert.rejects(first.run(() => sdb.files.read('ours.sdb')), /it is open/);
  await first.page.close();

  const second = await newTab(t, { storage: 'exchange' });
  await assert.rejects(second.run(() => sdb.files.read('ours.sdb')), /was not closed/);
  for (const name of ['ours.sdb', 'theirs.sdb']) {
    assert.deepStrictEqual(await second.run((file, queries) => {
      const db = new sdb.Database(file);
      const answers = queries.map(sql => String(db.prepare(sql).pluck().get()));
      db.close();
      return answers;
    }, name, QUERIES), expected);
  }
  assert.deepStrictEqual(await second.run(() => sdb.files.list()),
    ['ours.sdb', 'theirs.sdb', 'tmp']);
  fs.writeFileSync(ours, await second.run(() =>
    sdb.Buffer.from(sdb.files.read('ours.sdb')).toString('base64')), 'base64');
  native('check', ours);
  assert.deepStrictEqual(QUERIES.map(sql => native(ours, sql)), expected);
});

test('the other data models and the asynchronous calls work', async t => {
  const tab = await newTab(t, { storage: 'models' });
  assert.deepStrictEqual(await tab.run(async () => {
    const db = new sdb.Database('app.sdb', { dialect: 'standard' }), books = db.collection('books');
    const colors = db.keyspace('colors', { text: true }), queue = db.queue('q', { text: true });
    const received = queue.receiveAsync({ wait: 60000 });
    db.transaction(() => {
      colors.put('sky', 'blue');
      books.insertOne({ title: 'Plain Bread', added: new Date(5) });
    })();
    sdb.files.write('/tmp/a.csv', 'n\n1\n2\n');
    const sum = await db.function('twice', n => 2 * n)
      .prepare("SELECT sum(twice(n)) FROM read_csv('/tmp/a.csv')").pluck().getAsync();
    queue.send('hello');
    await db.backup('copy.sdb');
    const copy = new sdb.Database(new sdb.Database('copy.sdb').serialize());
    return [await colors.getAsync('sky'), books.findOne({ title: /bread/i }).added.getTime(), sum,
      (await received)[0].body, copy.keyspace('colors', { text: true }).get('sky'),
      await db.transactionAsync(async () => {}).catch(error => error.name)];
  }), ['blue', 5, 6, 'hello', 'blue', 'TypeError']);
});

test("the deepest SQL fits on a worker's stack", async t => {
  const tab = await newTab(t, {});
  const outcomes = await tab.run(() => {
    const db = new sdb.Database(), chain = (count, link) => Array.from({ length: count }, link);
    const cascade = rows => `INSERT INTO f SELECT value, nullif(value - 1, 0)
      FROM generate_series(1, ${rows}); DELETE FROM f WHERE id = 1`;
    db.exec(`CREATE TABLE f(id INTEGER PRIMARY KEY, p REFERENCES f ON DELETE CASCADE);
      CREATE TABLE t(x); PRAGMA recursive_triggers = 1; CREATE VIEW v0 AS SELECT x FROM t;
      CREATE TRIGGER again AFTER INSERT ON t
      BEGIN INSERT INTO t SELECT new.x${'+1'.repeat(990)}; END`);
    return [cascade(99), cascade(999), 'INSERT INTO t VALUES (1)',
      `SELECT x${'+x'.repeat(990)} FROM t`, `SELECT json('${'['.repeat(999)}${']'.repeat(999)}')`,
      chain(500, (_, i) => `SELECT ${i}`).join(' UNION '),
      `${chain(999, (_, i) => `CREATE VIEW v${i + 1} AS SELECT x + 1 x FROM v${i} LIMIT 1;
        SELECT * FROM v${i + 1};`).join('')}`,
    ].map(sql => {
      try {
        return db.exec(sql) && 'ok';
      } catch (error) {
        return error.message.match(/too many levels|nested too deeply|$/)[0] || error.message;
      }
    });
  });
  assert.deepStrictEqual(outcomes,
    ['ok', 'too many levels', 'too many levels', 'ok', 'ok', 'ok', 'nested too deeply']);
});

test('a second tab is refused until the first has gone', async t => {
  const first = await newTab(t, { storage: 'shared' }), second = await (await launched).newTab();
  t.after(() => second.page.close());
  await first.run(() => { globalThis.db = new sdb.Database('app.sdb').exec('CREATE TABLE t(x)'); });
  await assert.rejects(second.load({ storage: 'shared' }), /SQLITE_BUSY.*another tab/);
  await first.run(() => { db.exec('INSERT INTO t VALUES (1)'); });
  await first.page.close();
  await second.load({ storage: 'shared' });
  assert.deepStrictEqual(
    await second.run(() => new sdb.Database('app.sdb').prepare('SELECT * FROM t').get()), { x: 1 });
});

// Runs in the worker, and leaves the database open.
function countVisit() {
  return new sdb.Database('app.sdb')
    .exec('CREATE TABLE IF NOT EXISTS visits(n); INSERT INTO visits VALUES (1)')
    .prepare('SELECT count(*) FROM visits').pluck().get();
}

test('a new worker gets the storage of one that was terminated in a query', async t => {
  const tab = await newTab(t, { storage: 'stopped' });
  await tab.run(countVisit);
  await tab.run(sql => { setTimeout(() => new sdb.Database('app.sdb').exec(sql)); }, ENDLESS);
  await tab.page.evaluate(() => {
    globalThis.worker.terminate();
    globalThis.worker = new Worker('worker.mjs', { type: 'module' });
  });
  await tab.load({ storage: 'stopped' });
  assert.strictEqual(await tab.run(countVisit), 2);
});

const followLink = () => { location.href = '/next'; };
const goBack = () => history.back();
const goForward = () => history.forward();

test('the next page of a site gets the storage, and so does the one before it', async t => {
  const tab = await newTab(t, { storage: 'pages' });
  let visits = await tab.run(countVisit);
  for (const step of [followLink, goBack, goForward, () => location.reload()]) {
    await tab.navigate(step);
    await tab.load({ storage: 'pages' }); // it throws in a worker that came back from the cache
    assert.strictEqual(await tab.run(countVisit), ++visits);
  }
});

test('a page without a storage comes back from the back/forward cache', async t => {
  if (process.env.SDB_BROWSER !== 'firefox') return t.skip('Playwright loses such a page');
  const tab = await newTab(t, {});
  await tab.run(() => { globalThis.db = new sdb.Database().exec('CREATE TABLE t AS SELECT 7 x'); });
  await tab.navigate(followLink);
  await tab.navigate(goBack);
  assert.deepStrictEqual(await tab.run(() => db.prepare('SELECT x FROM t').get()), { x: 7 });
});

test('without a storage, only memory is offered', async t => {
  const tab = await newTab(t, {});
  await assert.rejects(tab.run(() => new sdb.Database('app.sdb')), /without the option "storage"/);
  assert.deepStrictEqual(await tab.page.evaluate(async () => {
    const { default: load } = await import('./sdb.mjs');
    const code = await load({ storage: 'page' }).catch(error => error.code);
    return [code, new (await load()).Database().prepare('SELECT 6 * 7').pluck().get()];
  }), ['SQLITE_CANTOPEN', 42]);
});

// Runs in the worker. Each commit adds the next row and its key, and some are large.
function commitUntilFailure(limit) {
  const db = globalThis.db = new sdb.Database('app.sdb'), keys = db.keyspace('keys');
  db.exec('CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, data)');
  const insert = db.prepare('INSERT INTO t(data) VALUES (randomblob(?))');
  const add = db.transaction(() => {
    const id = insert.run(Math.ceil(Math.random() ** 8 * limit)).lastInsertRowid;
    keys.put(`${id}`, '');
    return id;
  });
  for (;;) {
    const id = add();
    progress(id);
    if (id % 7 === 0) db.pragma('wal_checkpoint');
  }
}

// Runs in the worker.
function verify() {
  const db = new sdb.Database('app.sdb');
  const [count, last] = db.prepare('SELECT count(*), max(id) FROM t').raw().get();
  const result = [count, last, [...db.keyspace('keys').range()].length,
    db.pragma('integrity_check', { simple: true })];
  db.close();
  return result;
}

async function checkCommits(tab, acknowledged) {
  const [count, ...rest] = await tab.run(verify);
  assert(count >= acknowledged, `${acknowledged} commits were acknowledged, but ${count} remain`);
  assert.deepStrictEqual(rest, [count, count, 'ok']);
}

test('a full quota fails a commit, and loses nothing', async t => {
  const browser = await launched, first = await newTab(t, { storage: 'quota' });
  let acknowledged = 0;
  await first.page.exposeFunction('acknowledge', id => { acknowledged = id; });
  await first.page.evaluate(() => { globalThis.onProgress = acknowledge; });
  await browser.limitQuota(60e6);
  await assert.rejects(first.run(commitUntilFailure, 3e6), /SQLITE_FULL.*quota is used up/);
  await assert.rejects(first.run(() => sdb.files.write('big', new Uint8Array(70e6))), /quota/);
  assert.strictEqual(await first.run(() => db.prepare('SELECT count(*) FROM t').pluck().get()),
    acknowledged);
  await first.page.close();
  assert(acknowledged > 0);

  const second = await newTab(t, { storage: 'quota' });
  assert.strictEqual(await second.run(() =>
    new sdb.Database('app.sdb').prepare('SELECT count(*) FROM t').pluck().get()), acknowledged);
  await second.page.close();

  // The integrity check begins with a checkpoint, which needs space.
  await browser.limitQuota(null);
  const third = await newTab(t, { storage: 'quota' });
  await checkCommits(third, acknowledged);
  await third.page.close();

  await browser.limitQuota(20e6);
  const fourth = await newTab(t, { storage: 'quota' });
  assert.deepStrictEqual(await fourth.run(async () => {
    sdb.files.remove('app.sdb');
    for (const name of 'abc') {
      await sdb.files.ready();
      new sdb.Database(name).exec('CREATE TABLE t AS SELECT randomblob(8000000)').close();
      sdb.files.remove(name);
    }
    await sdb.files.ready();
    sdb.files.write('big', new Uint8Array(30e6));
    return sdb.files.list();
  }), ['big', 'tmp']);
  await browser.limitQuota(null);
});

test('a new storage is refused while the quota is full', async t => {
  const browser = await launched, tab = await browser.newTab();
  t.after(() => tab.page.close());
  await browser.limitQuota(50e3);
  await assert.rejects(tab.load({ storage: 'late' }), /SQLITE_FULL/);
  await browser.limitQuota(null);
  await tab.load({ storage: 'late' });
  assert.strictEqual(await tab.run(countVisit), 1);
});

test('killed tabs lose no commit', async t => {
  const browser = await launched, random = randomSource(t);
  const rounds = Number(process.env.KILLED_TABS ?? 10);
  let acknowledged = 0;
  for (let round = 0; round <= rounds; round++) {
    const tab = await newTab(t, { storage: 'killed' });
    // In the other rounds, the writer itself recovers the database.
    if (round % 2 || round === rounds) await checkCommits(tab, acknowledged);
    if (round === rounds) break;
    const first = new Promise(resolve => tab.page.exposeFunction('acknowledge', id => {
      acknowledged = Math.max(acknowledged, id);
      resolve();
    }).then(() => tab.page.evaluate(() => { globalThis.onProgress = acknowledge; }))
      .then(() => tab.run(commitUntilFailure, 1e5)).catch(resolve));
    // Some kills fall into the recovery.
    if (round % 4 !== 2) assert.ifError(await first);
    await new Promise(resolve => setTimeout(resolve, random(150)));
    await browser.killTabs();
    await tab.page.close();
  }
  t.diagnostic(`${rounds} tabs killed, ${acknowledged} commits acknowledged`);
  assert(acknowledged >= rounds / 2);
});
