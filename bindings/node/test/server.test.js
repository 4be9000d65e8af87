// SPDX-License-Identifier: Apache-2.0
// A seeded mix of requests to two Express workers on one file. SDB_TEST_FULL=1 makes it longer.
'use strict';

const { deepEqual, equal, ok } = require('node:assert/strict');
const cluster = require('node:cluster');
const { once } = require('node:events');
const http = require('node:http');
const { text } = require('node:stream/consumers');
const { test } = require('node:test');
const { open, randomSource, scalar } = require('./helpers');

const CLIENTS = 8, REQUESTS_EACH = process.env.SDB_TEST_FULL === '1' ? 400 : 40;
const BODY = 'x'.repeat(300_000), DISCONNECTED = 0;
const ACTIONS = [
  { route: 'total', statuses: [200] },
  { route: 'note', statuses: [200] },
  { route: 'transfer', statuses: [200] },
  { route: 'transfer', statuses: [200, 504], timesOut: true },
  { route: 'transfer', statuses: [200, DISCONNECTED], leaves: true },
  { route: 'upload', statuses: [200], body: BODY },
  { route: 'upload', statuses: [422], body: `${BODY}!${BODY}` },
  { route: 'upload', statuses: [DISCONNECTED], body: BODY, leaves: true, isPartial: true },
  { route: 'report', statuses: [504], timesOut: true },
  { route: 'report', statuses: [DISCONNECTED], leaves: true },
  { route: 'export', statuses: [DISCONNECTED], leaves: true },
];

function send(agent, port, { id, ms, route, body, timesOut, leaves, isPartial }) {
  const path = `/${route}/${id}${timesOut ? `?timeout=${ms}` : ''}`;
  const request = http.request({ agent, port, path, host: '127.0.0.1', method: 'POST' });
  const timer = leaves && setTimeout(() => request.destroy(), ms);
  if (isPartial) request.write(body);
  else request.end(body);
  return new Promise((resolve, reject) => request.on('response', resolve).on('error', reject))
    .then(async response => ({
      status: response.statusCode, answer: await text(response), reused: request.reusedSocket,
    }))
    .catch(error => leaves ? { status: DISCONNECTED } : Promise.reject(error))
    .finally(() => clearTimeout(timer));
}

async function runClient(port, requests) {
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  for (const request of requests) {
    const { id, route, statuses, status, answer } =
      Object.assign(request, await send(agent, port, request));
    ok(statuses.includes(status), `${route} ${id}: ${status} ${answer}`);
    if (route === 'total') equal(answer, '1000');
  }
  agent.destroy();
}

function checkTotals(db, requests) {
  const amount = (id, kind) =>
    scalar(db, 'SELECT sum(amount) FROM entry WHERE id = ? AND kind = ?', id, kind);
  const idsOf = kind => db.prepare('SELECT id FROM entry WHERE kind = ?').pluck().all(kind);
  for (const { id, route, status } of requests) {
    if (route === 'upload') {
      equal(amount(id, route), status === 200 ? BODY.length : null, `upload ${id}`);
      if (status !== DISCONNECTED) equal(amount(id, 'audit'), 1000, `audit ${id}`);
    } else if (['note', 'transfer'].includes(route) && status !== DISCONNECTED) {
      equal(amount(id, route), status === 200 ? 0 : null, `${route} ${id}`);
    }
  }
  const transfers = idsOf('transfer'), moved = transfers.reduce((sum, id) => sum + id);
  deepEqual(db.prepare('SELECT balance FROM account ORDER BY id').pluck().all(),
    [1000 - moved, moved]);
  const unserved = db.queue('jobs').peek({ max: 1000 }).map(job => Number(job.body));
  deepEqual([...idsOf('job'), ...unserved].sort(), transfers.sort());
  ok(idsOf('job').length);
  equal(scalar(db, 'PRAGMA integrity_check'), 'ok');
}

async function runMix(t) {
  const random = randomSource(t), setup = open(t).exec(`
    CREATE TABLE account(id INTEGER PRIMARY KEY, balance INTEGER);
    CREATE TABLE entry(id INTEGER, kind TEXT, amount INTEGER); CREATE INDEX entry_id ON entry(id);
    INSERT INTO account VALUES (1, 1000), (2, 0)`);
  setup.queue('jobs', { visibility: 600_000 });
  const args = [setup.close().name];
  cluster.setupPrimary({ exec: require.resolve('./bank-server'), args });
  const workers = [cluster.fork(), cluster.fork()], exits = workers.map(w => once(w, 'exit'));
  t.after(() => workers.forEach(worker => worker.process.kill()));
  const [[{ port }]] = await Promise.all(workers.map(worker => once(worker, 'listening')));
  let id = 0;
  const scripts = Array.from({ length: CLIENTS }, () => Array.from({ length: REQUESTS_EACH },
    () => ({ ...ACTIONS[random(ACTIONS.length)], id: ++id, ms: 1 + random(30) })));
  await Promise.race([Promise.all(scripts.map(script => runClient(port, script))), ...exits]);
  ok(!workers.some(worker => worker.isDead()), 'a worker has failed');
  for (const worker of workers) worker.send('stop');
  deepEqual(await Promise.all(exits), [[0, null], [0, null]]);
  const requests = scripts.flat();
  ok(requests.some(({ reused }, i) => reused && requests[i - 1].status === 422));
  checkTotals(open(t, setup.name), requests);
}

test('no request harms another, and the totals match', runMix);
