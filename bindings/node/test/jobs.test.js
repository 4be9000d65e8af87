// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal, match, ok, rejects, throws } = require('node:assert/strict');
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const express = require('express');
const Database = require('sdb');
const { ENDLESS, PRELUDE, newPath, open, scalar } = require('./helpers');

const HOUR = 3_600_000;

function openWithLog(t, file) {
  return open(t, file, { timeout: 60_000 }).exec('CREATE TABLE log(value)');
}

const logged = db => db.prepare('SELECT value FROM log ORDER BY value').pluck().all();
const outcomes = (db, name = 'j') => db.jobs.history(name).map(attempt => attempt.outcome);

async function until(condition) {
  while (!await condition()) await sleep(5);
}

// Returns the messages of the errors.
async function work(db, callbacks) {
  const errors = [];
  await db.jobs.work(callbacks, { onError: error => errors.push(error.message) });
  return errors;
}

function startWorker(t, file, rest = '') {
  const child = spawn(process.execPath, ['-e', `${PRELUDE}
    const db = new Database(${JSON.stringify(file)}, { timeout: 60000 });
    db.pragma('synchronous = OFF');
    db.jobs.start({
      add: job => job.transaction(async () => {
        db.prepare('INSERT INTO log VALUES (?)').run(job.name);
        console.log('working');
        await new Promise(resolve => setTimeout(resolve, job.json()));
      }),
      exit: () => process.exit(0),
    }, { concurrency: 2, onError() {} });
    ${rest}`], { stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => child.kill('SIGKILL'));
  return child;
}

test('a job is part of the transaction', async t => {
  const db = open(t);
  throws(db.transaction(() => {
    db.jobs.schedule('j', { sql: 'SELECT 1' });
    throw new RangeError();
  }), RangeError);
  await rejects(db.transactionAsync(async () => {
    await db.jobs.scheduleAsync('j', { sql: 'SELECT 1' });
    equal((await db.jobs.getAsync('j')).state, 'scheduled');
    throw new RangeError();
  }), RangeError);
  deepEqual(db.jobs.list(), []);
});

for (const suffix of ['', 'Async']) {
  test(`jobs are listed and controlled ${suffix}`, async t => {
    const db = open(t).defaultSafeIntegers(), at = new Date('2100-01-02'), seen = [];
    const call = (method, ...args) => db.jobs[method + suffix](...args);
    deepEqual(await call('schedule', 'j', { callback: 'f', at, payload: { a: 1 } }), at);
    await call('pause', 'j');
    deepEqual(await call('list'), [{
      name: 'j', state: 'paused', kind: 'callback', target: 'f', payload: '{"a":1}', nextRun: null,
      lastRun: null, successes: 0, failures: 0, error: null,
    }]);
    await call('resume', 'j');
    deepEqual((await call('get', 'j')).nextRun, at);
    await call('runNow', 'j');
    await work(db, { f: job => seen.push(job.name, job.json(), job.attempt) });
    deepEqual(seen, ['j', { a: 1 }, 1]);
    equal((await call('history', 'j'))[0].outcome, 'succeeded');
    deepEqual([await call('delete', 'j'), await call('delete', 'j')], [true, false]);
    equal(await call('get', 'j'), undefined);
  });
}

test('a program may use the new names for properties of its own', t => {
  const db = open(t), queue = db.queue('jobs');
  for (const name of ['jobs', 'middleware']) {
    db[name] = queue;
    equal(db[name], queue);
  }
  deepEqual(open(t).jobs.list(), []);
});

test('bad input is refused', t => {
  const db = open(t), callback = 'f';
  for (const job of [{}, { callback, sql: 'SELECT 1' }, { callback() {} }, { callback, in: 1 },
    { callback, every: '1s' }, { callback, at: new Date(NaN) }, { callback, payload() {} }]) {
    throws(() => db.jobs.schedule('j', job), TypeError);
  }
  throws(() => db.jobs.schedule('j', { sql: 'SELEC' }), Database.SqliteError);
  throws(() => db.jobs.start({ f: 1 }), TypeError);
  throws(() => db.jobs.start({ 'a b'() {} }), /callback name/);
  throws(() => db.jobs.start({}, { concurrency: 65 }), RangeError);
  const reader = new Database(db.name, { readonly: true });
  throws(() => reader.jobs.start(), /read-only/);
  reader.close();
});

test('SQL has the settings and the names of the program', async t => {
  const db = openWithLog(t, ':memory:').exec(`CREATE TABLE parent(id INTEGER PRIMARY KEY);
    CREATE TABLE child(id REFERENCES parent ON DELETE CASCADE);
    INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1)`);
  const runner = db.jobs.start({}, { onError() {} });
  await sleep(5);
  db.function('twice', n => 2 * n).aggregate('product', { start: 1, step: (a, b) => a * b });
  db.table('pair', { columns: ['n'], *rows() { yield [3]; yield [7]; } });
  db.jobs.schedule('j',
    { sql: 'DELETE FROM parent; INSERT INTO log SELECT twice(product(n)) FROM pair' });
  await until(() => outcomes(db).length);
  await runner.stop();
  deepEqual([logged(db), scalar(db, 'SELECT count(*) FROM child')], [[42], 0]);
});

test('a runner without a name of the program leaves the job', async t => {
  const db = openWithLog(t).function('one', () => 1);
  db.table('two', { columns: ['n'], *rows() { yield [2]; } });
  db.jobs.schedule('a', { sql: 'INSERT INTO log VALUES (one())', maxAttempts: 1 });
  db.jobs.schedule('b', { sql: 'INSERT INTO log SELECT n FROM two', maxAttempts: 1 });
  match(String(await work(open(t, db.name))), /waiting for another runner.*one.*waiting.*two/);
  deepEqual([await work(db), logged(db)], [[], [1, 2]]);
});

test('failed SQL changes nothing', async t => {
  const db = openWithLog(t).function('bad', () => { throw new RangeError('boom'); });
  const failing = ['COMMIT', 'PRAGMA foreign_keys = 0', "COPY log TO 'x.csv'", 'SELECT bad()'];
  for (const [i, sql] of failing.entries()) {
    db.jobs.schedule(`j${i}`, { sql: `INSERT INTO log VALUES (0); ${sql}`, maxAttempts: 1 });
  }
  db.jobs.schedule('k', { sql: 'INSERT INTO log VALUES (1)' });
  match(String(await work(db)), /RangeError: boom/);
  deepEqual([logged(db), db.jobs.list().filter(job => job.failures).length], [[1], 4]);
});

test('a SQL job blocks neither the event loop nor writers, and close() undoes it', async t => {
  const file = newPath(), db = openWithLog(t, file);
  let hasStarted = false;
  db.function('note', () => Number(hasStarted = true));
  db.jobs.schedule('j', { sql: `INSERT INTO log VALUES (note()); ${ENDLESS}`, timeout: HOUR });
  const runner = db.jobs.start();
  await until(() => hasStarted);
  db.exec('INSERT INTO log VALUES (2)').close();
  await runner.wait();
  const again = open(t, file);
  deepEqual([logged(again), outcomes(again), again.jobs.get('j').state], [[2], [], 'scheduled']);
});

test('a SQL job that calls JavaScript makes no writer wait, even after conflicts', async t => {
  const db = openWithLog(t).exec('INSERT INTO log VALUES (0)'), other = open(t, db.name);
  const add = other.prepare('UPDATE log SET value = value + 1');
  // Each attempt loses to this write. With priority, each lease would outlast the one before.
  let calls = 0;
  db.function('disturb', () => ++calls > 40 ? 0 : add.run().changes);
  db.jobs.schedule('j', { sql: 'UPDATE log SET value = value + 1000 + disturb()' });
  deepEqual([await work(db), logged(db), outcomes(db)], [[], [1040], ['succeeded']]);
});

test('a failed function is rolled back and retried', async t => {
  const db = openWithLog(t), insert = db.prepare('INSERT INTO log VALUES (?)'), keys = new Set();
  const f = db.transaction(job => {
    job.complete();
    keys.add(job.key);
    insert.run(job.attempt);
    if (job.attempt === 1) throw new RangeError('first');
  });
  const errors = [];
  db.jobs.schedule('j', { callback: 'f', retry: 1 });
  const runner = db.jobs.start({ f }, { onError: error => errors.push(error.cause) });
  await until(() => db.jobs.get('j').successes);
  await runner.stop();
  deepEqual([logged(db), keys.size, errors], [[2], 1, [new RangeError('first')]]);
  equal(db.jobs.history('j')[1].message, 'RangeError: first');
});

test('an attempt that is over cannot commit', async t => {
  const db = openWithLog(t);
  db.jobs.schedule('j', { callback: 'f' });
  match(String(await work(db, {
    f(job) {
      throws(() => job.complete(), /needs the transaction/);
      db.jobs.schedule('j', { callback: 'f', delay: HOUR });
      return job.transaction(() => db.exec('INSERT INTO log VALUES (1)'));
    },
  })), /is over/);
  deepEqual([logged(db), outcomes(db)], [[], []]);
});

test('the timeout ends the transaction of a function that hangs', async t => {
  const db = openWithLog(t);
  db.jobs.schedule('j', { callback: 'f', timeout: 50, maxAttempts: 1 });
  match(String(await work(db, {
    f: job => job.transaction(() => new Promise(() => db.exec('INSERT INTO log VALUES (1)'))),
  })), /exceeded its timeout/);
  await db.transactionAsync(() => deepEqual([logged(db), outcomes(db)], [[], ['failed']]));
});

test('a function that close() interrupts is repeated, even after its last attempt', async t => {
  const file = newPath(), db = openWithLog(t, file);
  db.jobs.schedule('j', { callback: 'f', maxAttempts: 2, retry: 1 });
  await db.jobs.start({
    f: job => job.transaction(() => {
      if (job.attempt === 2) db.close();
      db.exec('INSERT INTO missing VALUES (1)');
    }),
  }, { onError() {} }).wait();
  const again = open(t, file);
  await work(again, { f() {} });
  deepEqual(outcomes(again), ['succeeded', 'failed', 'failed']);
});

test('jobs run beside the requests that schedule them', async t => {
  const db = openWithLog(t), insert = db.prepare('INSERT INTO log VALUES (?)'), errors = [];
  const f = job => job.transaction(() => insert.runAsync(job.json()));
  const runner = db.jobs.start({ f }, { concurrency: 2, onError: error => errors.push(error) });
  const server = express().use(db.middleware()).post('/:n', async ({ params: { n } }, response) => {
    const action = n % 2 ? { callback: 'f' } : { sql: 'INSERT INTO log VALUES (0 + :payload)' };
    await db.jobs.scheduleAsync(`j${n}`, { ...action, payload: n });
    response.sendStatus(n < 20 ? 201 : 409);
  }).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const numbers = [...Array(24).keys()], url = `http://127.0.0.1:${server.address().port}`;
  await Promise.all(numbers.map(n => fetch(`${url}/${n}`, { method: 'POST' })));
  await until(async () => (await db.jobs.listAsync()).every(job => job.successes));
  await runner.stop();
  deepEqual([logged(db), errors], [numbers.slice(0, 20), []]);
});

test('a signal ends the process after the function', async t => {
  const db = openWithLog(t);
  for (const [name, signal, rest, ending] of [
    ['a', 'SIGTERM', '', [null, 'SIGTERM']], ['b', 'SIGINT', '', [null, 'SIGINT']],
    ['c', 'SIGTERM', "process.once('SIGTERM', () => { process.exitCode = 7; })", [7, null]],
  ]) {
    db.jobs.schedule(name, { callback: 'add', payload: 100 });
    const child = startWorker(t, db.name, rest);
    await once(child.stdout, 'data');
    child.kill(signal);
    deepEqual([await once(child, 'exit'), outcomes(db, name)], [ending, ['succeeded']]);
  }
});

test('process.exit() gives up the lease', async t => {
  const db = openWithLog(t);
  db.jobs.schedule('j', { callback: 'exit', timeout: HOUR });
  deepEqual(await once(startWorker(t, db.name), 'exit'), [0, null]);
  await work(db, { exit() {} });
  deepEqual(outcomes(db), ['succeeded', 'failed']);
});

test('each job commits once in processes that are killed', async t => {
  const db = openWithLog(t), names = Array.from({ length: 40 }, (_, i) => `j${i}`).sort();
  const options = { payload: 5, timeout: 500, retry: 1, maxRetry: 1, maxAttempts: 1000 };
  db.transaction(() => names.forEach((name, i) => db.jobs.schedule(name,
    { ...options, ...i % 2 ? { callback: 'add' } : { sql: 'INSERT INTO log VALUES (:job)' } })))();
  for (const i of [0, 1]) db.jobs.schedule(`bait${i}`, { ...options, callback: 'add', every: 10 });
  startWorker(t, db.name).stdout.resume();
  await Promise.all([0, 1].map(async () => {
    const child = startWorker(t, db.name);
    await once(child.stdout, 'data');
    ok(child.kill('SIGKILL'));
  }));
  await until(() => names.every(name => db.jobs.get(name).successes));
  deepEqual(logged(db).filter(name => name.startsWith('j')), names);
});
