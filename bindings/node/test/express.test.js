// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal } = require('node:assert/strict');
const { once } = require('node:events');
const { test } = require('node:test');
const { createApp } = require('../examples/express-notes');
const { open, scalar } = require('./helpers');

test('concurrent requests commit or roll back their rows, vectors and job together', async t => {
  const db = open(t, undefined, { timeout: 60000 }), server = createApp(db).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const post = (path, body) => fetch(`http://127.0.0.1:${server.address().port}${path}`, {
    method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body),
  });
  const numbers = [...Array(20).keys()];
  const responses = await Promise.all(numbers.map(i =>
    post('/notes', { title: `note ${i}`, embeddings: [[1, i, 0], i % 2 ? [] : [0, 0, 1]] })));
  deepEqual(responses.map(({ status }) => status), numbers.map(i => i % 2 ? 400 : 201));
  const ids = db.prepare('SELECT id FROM note ORDER BY id').pluck().all();
  equal(ids.length, 10);
  equal(scalar(db, 'SELECT count(*) FROM passage'), 20);
  deepEqual(db.queue('summaries').receive({ max: 99 }).map(job => JSON.parse(job.body).note), ids);
  equal((await (await post('/search', { embedding: [1, 2, 0] })).json())[0], 'note 2');
  equal((await post('/search', { embedding: [1e300, 0, 0] })).status, 400);
});
