// SPDX-License-Identifier: Apache-2.0
// server.js [REQUESTS]: a small Express application on sdb and on better-sqlite3, as a table.
//
// 32 keep-alive clients send the same seeded mix: 80% point reads, 10% lists of 20 rows and 10%
// inserts. Both engines use a write-ahead log and synchronous = NORMAL. A round sends REQUESTS to
// each server. A machine's speed can drift within a second, so the servers take short turns during
// a round, in rotating order. The table covers all rounds after a warm-up. CPU time is of all
// threads, also between a server's turns.
'use strict';

const assert = require('node:assert');
const { fork } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const net = require('node:net');
const os = require('node:os');
const path = require('node:path');

const VARIANTS = [['better-sqlite3', 'sync'], ['sdb', 'sync'], ['sdb', 'async']];
const POSTS = 50_000, AUTHORS = 500, CLIENTS = 32, WARM_UP_ROUNDS = 3, ROUNDS = 7;
const TURN_REQUESTS = 150;
/** A client closes an idle connection before the server does, which could lose a request. */
const IDLE_MS = 2000;

/** @typedef {{text: string, expected: string}} Request */
/** @typedef {{name: string, child: import('node:child_process').ChildProcess, port: number,
 *   seconds: number, cpu: number}} Server */

/** @param {number} length @param {number} seed @returns {Request[]} */
function drawRequests(length, seed) {
  const random = limit => (seed = seed * 48271 % 0x7fffffff) % limit;
  const get = (url, expected) => ({ text: `GET ${url} HTTP/1.1\r\nHost: a\r\n\r\n`, expected });
  return Array.from({ length }, () => {
    const kind = random(10), id = 1 + random(POSTS), author = random(AUTHORS);
    if (kind < 8) return get(`/posts/${id}`, `{"id":${id},`);
    if (kind === 8) return get(`/authors/${author}`, '[{"id":');
    const body = JSON.stringify({ author, title: 'new', body: 'text '.repeat(40) });
    const text = 'POST /posts HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n' +
      `Content-Length: ${body.length}\r\n\r\n${body}`;
    return { text, expected: '{"id":' };
  });
}

/** @param {Server} server */
function connect({ name, port }) {
  const socket = net.connect(port, '127.0.0.1').setEncoding('latin1');
  const isIdle = () => socket.listenerCount('data') === 0;
  socket.setTimeout(IDLE_MS).on('timeout', () => isIdle() && socket.destroy());
  return socket.on('end', () => assert(isIdle(), `${name} has not answered`));
}

/** Node.js's HTTP client would cost as much as the server. @param {Request[]} pending */
function runClient(/** @type {net.Socket} */ socket, pending) {
  const done = once(socket, 'done');
  let request, received = '';
  const next = () => {
    request = pending.pop();
    if (request) socket.write(request.text);
    else socket.removeAllListeners('data').emit('done');
  };
  socket.on('data', chunk => {
    const start = (received += chunk).indexOf('\r\n\r\n') + 4;
    if (start < 4 || received.length < start + Number(/Length: (\d+)/.exec(received)[1])) return;
    assert(received.startsWith(request.expected, start), received);
    received = '';
    next();
  });
  next();
  return done;
}

/** @param {Server} server */
const usage = async ({ child }) => child.send('usage') && (await once(child, 'message'))[0];

/** Adds to each server's times. @param {Server[]} servers @param {Request[]} requests */
async function runRound(servers, requests) {
  const runs = [], inserts = requests.filter(({ text }) => /^POST/.test(text)).length;
  for (const server of servers) runs.push({ server, before: await usage(server), sockets: [] });
  for (let at = 0; at < requests.length; at += TURN_REQUESTS) {
    for (const run of runs) {
      const pending = requests.slice(at, at + TURN_REQUESTS), start = performance.now();
      run.sockets = Array.from({ length: CLIENTS },
        (_, i) => run.sockets[i]?.writable ? run.sockets[i] : connect(run.server));
      await Promise.all(run.sockets.map(socket => runClient(socket, pending)));
      run.server.seconds += (performance.now() - start) / 1000;
    }
    runs.push(runs.shift());
  }
  for (const { server, before, sockets } of runs) {
    const start = performance.now();
    await Promise.all(sockets.map(socket => socket.writable && once(socket.end(), 'close')));
    server.seconds += (performance.now() - start) / 1000;
    const after = await usage(server);
    assert.equal(after.rows - before.rows, inserts);
    server.cpu += after.cpu - before.cpu;
  }
}

/** @param {Server[]} servers @param {number} count The requests that each has answered. */
function print(servers, count) {
  const means = ({ seconds, cpu }) => [count / seconds, cpu / count];
  const [peerRate, peerCpu] = means(servers[0]);
  console.log(`\nExpress ${require('express/package.json').version}, ${CLIENTS} clients\n`);
  console.log('| | requests a second | ratio | CPU µs a request | ratio |\n|---|--:|--:|--:|--:|');
  for (const server of servers) {
    const [rate, cpu] = means(server);
    console.log(`| ${server.name} | ${rate.toFixed(0)} | ${(rate / peerRate).toFixed(2)} | ` +
      `${cpu.toFixed(0)} | ${(peerCpu / cpu).toFixed(2)} |`);
  }
}

/** @param {number} count */
async function compare(count) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'sdb-bench-')), servers = [];
  process.on('exit', () => fs.rmSync(folder, { recursive: true }));
  for (const [engine, style] of VARIANTS) {
    const child = fork(path.join(__dirname, 'server-app.js'),
      [engine, style, path.join(folder, engine + style), POSTS, AUTHORS]);
    child.on('exit', status => assert.equal(status, 0));
    const [port] = await once(child, 'message'), { version } = require(`${engine}/package.json`);
    const name = `${engine} ${version}, ${style}hronous`;
    servers.push({ name, child, port, seconds: 0, cpu: 0 });
  }
  for (let round = 1; round <= WARM_UP_ROUNDS + ROUNDS; round++) {
    await runRound(servers, drawRequests(count, round));
    if (round === WARM_UP_ROUNDS) for (const server of servers) server.seconds = server.cpu = 0;
  }
  print(servers, count * ROUNDS);
  for (const { child } of servers) child.disconnect();
}

compare(Number(process.argv[2] ?? 1500));
