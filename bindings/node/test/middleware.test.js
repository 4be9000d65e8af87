// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal, rejects, throws } = require('node:assert/strict');
const { fork } = require('node:child_process');
const { EventEmitter, once } = require('node:events');
const fs = require('node:fs');
const path = require('node:path');
const { Readable } = require('node:stream');
const { pipeline } = require('node:stream/promises');
const { test } = require('node:test');
const { CHUNKS, OUTCOMES, SCHEMA, createApp } = require('./counter-server');
const { newFolder, newPath, open, randomSource, runNode, scalar } = require('./helpers');

const call = (port, route, options) =>
  fetch(`http://127.0.0.1:${port}${route}`, { method: 'POST', redirect: 'manual', ...options });

function createDatabase(t) {
  const other = open(t, newPath(), { timeout: 60000 }).exec(SCHEMA), mail = other.queue('mail');
  // The numbers of the requests that have committed, which the counter must match.
  const stored = () => {
    const numbers = mail.peek({ max: 1000 }).map(({ body }) => Number(body)).sort((a, b) => a - b);
    equal(scalar(other, 'SELECT n FROM counter'), numbers.length);
    return numbers;
  };
  return { other, stored };
}

async function serve(t, addRoutes = () => {}, timeout = 60000) {
  const { other, stored } = createDatabase(t);
  const db = open(t, other.name, { timeout });
  const server = createApp(db, (app, count) => addRoutes(app, count, db)).listen(0, '127.0.0.1');
  t.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return { other, server, stored, send: (...args) => call(server.address().port, ...args) };
}

test('the outcome is stored before the first byte of the reply', async t => {
  const { server, stored, send } = await serve(t), expected = [], warnings = [];
  let seen;
  t.mock.method(process, 'emitWarning', (_, { code }) => warnings.push(code));
  server.on('connection', socket => {
    const { write } = socket;
    socket.write = (...args) => {
      seen ??= stored();
      return write.apply(socket, args);
    };
  });
  for (const [number, [outcome, [status]]] of Object.entries(OUTCOMES).entries()) {
    seen = undefined;
    const response = await send(`/${outcome}/${number}`), text = await response.text();
    if (status < 300) expected.push(number);
    deepEqual([outcome, response.status, seen, stored()], [outcome, status, expected, expected]);
    equal(text === CHUNKS.join(''), outcome === 'stream');
    deepEqual([response.headers.get('set-cookie'), response.headers.get('x-powered-by')],
      [null, 'Express']);
  }
  deepEqual(warnings, ['SDB_COMMIT_FAILED']);
});

test('reads take no lock, and a write that cannot get it has status 503', async t => {
  const { other, stored, send } = await serve(t, undefined, 20);
  other.exec('BEGIN IMMEDIATE');
  const writes = [1, 2, 3].map(number => send(`/ok/${number}`));
  equal(await (await send('/count', { method: 'GET' })).json(), 0);
  for (const { status, headers } of await Promise.all(writes)) {
    deepEqual([status, headers.get('retry-after')], [503, '1']);
  }
  other.exec('ROLLBACK');
  deepEqual([(await send('/ok/4')).status, stored()], [201, [4]]);
});

test('a client that disconnects rolls its request back', async t => {
  const events = new EventEmitter();
  const { stored, send } = await serve(t, (app, count) => app.post('/stall', async () => {
    await count(1);
    events.emit('written');
    await once(events, 'continue');
    await count(2).catch(error => events.emit('refused', error));
  }));
  const client = new AbortController(), written = once(events, 'written');
  const stalled = send('/stall', { signal: client.signal });
  await written;
  const next = send('/ok/3');
  client.abort();
  await rejects(stalled, { name: 'AbortError' });
  equal((await next).status, 201);
  events.emit('continue');
  await once(events, 'refused');
  deepEqual(stored(), [3]);
});

test('a held reply cannot be changed, and later work commits by itself', async t => {
  const events = new EventEmitter();
  const { stored, send } = await serve(t, (app, count, db) => {
    app.post('/late', async (request, response) => {
      await count(1);
      response.json('first');
      equal(response.headersSent, true);
      throws(() => response.status(500).json('second'), { code: 'ERR_HTTP_HEADERS_SENT' });
      await once(response, 'finish');
      await db.transactionAsync(() => count(2));
      events.emit('done');
    });
  });
  const [response] = await Promise.all([send('/late'), once(events, 'done')]);
  deepEqual([response.status, await response.json(), stored()], [200, 'first', [1, 2]]);
});

test('a write in the same tick as the reply is stored or throws', async t => {
  const events = new EventEmitter();
  const { other, send } = await serve(t, (app, count, db) => {
    const insert = db.exec('CREATE TABLE audit(a)').prepare('INSERT INTO audit VALUES (1)');
    const writes = {
      async: () => insert.runAsync(),
      sync: async () => insert.run(),
      nested: () => db.transactionAsync(() => insert.runAsync()),
    };
    app.post('/audit', async ({ query }, response) => {
      const earlier = query.busy && db.transactionAsync(() => db.execAsync('SELECT 1'));
      response.sendStatus(Number(query.status));
      const outcome = await writes[query.kind]().then(() => 'stored', () => 'refused');
      await earlier;
      events.emit('done', outcome);
    });
  });
  for (const query of ['kind=async', 'kind=sync', 'kind=nested', 'kind=async&busy=1']) {
    for (const [status, ...expected] of [[400, 'refused', 0], [200, 'stored', 1]]) {
      const [response, [outcome]] =
        await Promise.all([send(`/audit?${query}&status=${status}`), once(events, 'done')]);
      const { changes } = other.prepare('DELETE FROM audit').run();
      deepEqual([query, response.status, outcome, changes], [query, status, ...expected]);
    }
  }
});

test('a nested transaction that awaits the reply fails its request', async t => {
  t.mock.method(process, 'emitWarning', () => {});
  const events = new EventEmitter();
  const { stored, send } = await serve(t, (app, count, db) => {
    app.post('/piped', (request, response) => db.transactionAsync(async () => {
      await count(1);
      await pipeline(Readable.from(['a', 'b']), response);
    }).catch(error => events.emit('failed', error)));
  }, 20);
  const [response, [error]] = await Promise.all([send('/piped'), once(events, 'failed')]);
  deepEqual([response.status, error.name], [500, 'TypeError']);
  deepEqual([(await send('/ok/2')).status, stored()], [201, [2]]);
});

test('an error after the reply does not undo what the client was told', async t => {
  const { stored, send } = await serve(t, (app, count, db) => {
    const ignore = (error, request, response, next) => response.headersSent || next(error);
    app.post('/after', (request, response, next) => count(1).then(() => {
      response.json('ok');
      next(new Error('too late'));
    }), db.middleware().rollBackOnError, ignore);
  });
  deepEqual([(await send('/after')).status, stored()], [200, [1]]);
});

test('a failed commit is reported through a wrapper that ends only once', async t => {
  t.mock.method(process, 'emitWarning', () => {});
  const { send } = await serve(t, (app, count, db) => app.post('/wrapped', (request, response) => {
    const { end } = response;
    response.end = (...args) => {
      response.end = () => response;
      return end.apply(response, args);
    };
    db.exec('INSERT INTO child VALUES (2)');
    response.json('ok');
  }));
  const response = await send('/wrapped');
  deepEqual([response.status, await response.text()], [500, 'Internal Server Error']);
});

test('`when` selects the requests, and a second middleware adds no transaction', async t => {
  const { stored, send } = await serve(t, (app, count, db) => {
    throws(() => db.middleware({ when: async () => true }), TypeError);
    app.all('/visit', db.middleware({ when: () => true }), async (request, response) => {
      await count(1);
      response.sendStatus(Number(request.query.status));
    });
  });
  for (const method of ['GET', 'POST']) {
    for (const status of [200, 404]) {
      equal((await send(`/visit?status=${status}`, { method })).status, status);
    }
  }
  deepEqual(stored(), [1, 1]);
});

test("the README's application stores only the orders that it accepts", () => {
  const homeOf = name => path.dirname(require.resolve(name)), folder = newFolder();
  const top = process.env.srcdir ?? path.join(__dirname, '../../..');
  const readme = fs.readFileSync(path.join(top, 'bindings/node/README.md'), 'utf8');
  fs.mkdirSync(path.join(folder, 'node_modules'));
  for (const name of ['sdb', 'express']) {
    fs.symlinkSync(homeOf(name), path.join(folder, 'node_modules', name));
  }
  const [, program] = /^## Express$[^]*?^```javascript\n([^]*?)^```/m.exec(readme);
  fs.writeFileSync(path.join(folder, 'app.mjs'), `${program}
    const server = app.listen(0, '127.0.0.1', async () => {
      const url = 'http://127.0.0.1:' + server.address().port + '/orders';
      const method = 'POST', headers = { 'content-type': 'application/json' };
      for (const item of ['tea', 'coffee']) {
        await fetch(url, { method, headers, body: JSON.stringify({ item }) });
      }
      console.log(await (await fetch(url)).text(), mail.stats().ready);
      server.close().closeAllConnections();
    });`);
  equal(runNode(['app.mjs'], folder).stdout, '["tea"] 1\n');
});

test('two processes store every success and nothing else', async t => {
  const { other, stored } = createDatabase(t), random = randomSource(t), expected = [];
  const workers = [0, 1].map(() =>
    fork(require.resolve('./counter-server'), [other.name], { execArgv: ['--no-warnings'] }));
  try {
    const ports = await Promise.all(workers.map(worker => once(worker, 'message')));
    const outcomes = Object.entries(OUTCOMES);
    await Promise.all([...Array(200).keys()].map(async number => {
      const [outcome, [status]] = outcomes[random(outcomes.length)];
      if (status < 300) expected.push(number);
      const response = await call(ports[number % 2][0], `/${outcome}/${number}`);
      await response.text();
      equal(response.status, status);
    }));
    deepEqual(stored(), expected);
  } finally {
    await Promise.all(workers.map(worker => (worker.disconnect(), once(worker, 'exit'))));
  }
});
