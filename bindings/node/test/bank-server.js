// SPDX-License-Identifier: Apache-2.0
// bank-server.js FILE OPTIONS: a cluster worker for server.test.js, with one shared Database.
//
// Every write adds a row to `entry` under the request's id, so that the test can compare the
// database with the responses. A message from the primary makes the worker finish and exit.
'use strict';

const { setTimeout } = require('node:timers/promises');
const express = require('express');
const Database = require('sdb');

const db = new Database(process.argv[2], { timeout: 60000, manualTransactions: false });
db.pragma('synchronous = OFF');
const app = express(), stop = new AbortController(), running = new Set();
const REJECTED = new Error('rejected');
const SERIES = 'FROM generate_series(1, 100000000000000)';

const record = (id, kind, amount = 0) =>
  db.prepare('INSERT INTO entry VALUES (?, ?, ?)').runAsync(id, kind, amount);
const total = () => db.prepare('SELECT sum(balance) FROM account').pluck().getAsync();

// A failure is an unhandled rejection, which ends the worker.
function track(promise) {
  running.add(promise);
  promise.then(() => running.delete(promise));
}

// The handler's signal aborts at a disconnect, or after the request's `timeout`.
function route(name, handler) {
  app.post(`/${name}/:id`, (request, response) => {
    const controller = new AbortController(), { signal } = controller, { timeout } = request.query;
    response.on('close', () => controller.abort());
    if (timeout) setTimeout(Number(timeout)).then(() => controller.abort());
    track(handler(Number(request.params.id), signal, request, response).then(
      result => response.end(String(result)),
      error => {
        if (error !== REJECTED && error !== signal.reason && error.code !== 'ECONNRESET') {
          throw error;
        }
        request.resume();
        response.status(error === REJECTED ? 422 : 504).end();
      }));
  });
}

route('total', total);
route('note', id => record(id, 'note'));
route('report', (id, signal) => db.prepare(`SELECT sum(value % 7) ${SERIES}`).getAsync(signal));

route('export', async (id, signal, request, response) => {
  for await (const value of db.prepare(`SELECT value ${SERIES}`).pluck().iterateAsync(signal)) {
    response.write(`${value}\n`);
    await setTimeout(1);
  }
});

route('transfer', (id, signal) => db.transactionAsync(async () => {
  const add = db.prepare('UPDATE account SET balance = balance + ? WHERE id = ?');
  await add.runAsync(-id, 1);
  await setTimeout(id % 3);
  await Promise.all(
    [add.runAsync(id, 2), record(id, 'transfer'), db.queue('jobs').sendAsync(String(id))]);
}, { signal }));

async function store(id, request) {
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    await record(id, 'upload', chunk.length);
    if (chunk.includes('!')) throw REJECTED;
  }
}

route('upload', (id, signal, request) => {
  const upload = db.transactionAsync(() => {
    const stored = store(id, request);
    // This task inherits the transaction's context, and outlives it.
    track(Promise.allSettled([upload, stored]).then(total)
      .then(sum => db.outsideTransaction(
        () => db.transactionAsync(() => record(id, 'audit', sum)))));
    return stored;
  }, { signal });
  return upload;
});

async function consume() {
  for (const jobs = db.queue('jobs', { text: true }); ;) {
    const [job] = await jobs.receiveAsync({ wait: Infinity, signal: stop.signal });
    await db.transactionAsync(() => Promise.all([record(job.body, 'job'), jobs.ackAsync(job)]));
  }
}

for (let i = 0; i < 3; i++) {
  track(consume().catch(error => error === stop.signal.reason || Promise.reject(error)));
}
const server = app.listen(0, '127.0.0.1');
server.keepAliveTimeout = 0;
process.once('message', async () => {
  server.close().closeAllConnections();
  stop.abort();
  while (running.size) await Promise.all(running);
  db.close();
  process.disconnect();
});
