// SPDX-License-Identifier: Apache-2.0
// server.js [REQUESTS]: a small Express application on sdb and on better-sqlite3, as a table.
//
// 32 keep-alive clients send the same seeded mix: 80% point reads, 10% lists of 20 rows and 10%
// inserts. Both engines use a write-ahead log and synchronous = NORMAL. The servers take turns in
// rounds of REQUESTS, and the table has the medians after a warm-up. CPU time is of all threads.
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

/** @typedef {{text: string, expected: string}} Request */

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

/** Node.js's HTTP client would cost as much as the server. @param {Request[]} pending */
function runClient(/** @type {number} */ port, pending) {
  const socket = net.connect(port, '127.0.0.1').setEncoding('latin1');
  let request, received = '';
  const next = () => {
    request = pending.pop();
    if (request) socket.write(request.text);
    else socket.end();
  };
  socket.on('data', chunk => {
    const start = (received += chunk).indexOf('\r\n\r\n') + 4;
    if (start < 4 || received.length < start + Number(/Length: (\d+)/.exec(received)[1])) return;
    assert(received.startsWith(request.expected, start), received);
    received = '';
    next();
  });
  next();
  return once(socket, 'close');
}

/** @param {{child: import('node:child_process').ChildProcess, port: number}} server */
async function measure({ child, port }, /** @type {Request[]} */ requests) {
  const usage = async () => child.send('usage') && (await once(child, 'message'))[0];
  const pending = [...requests], before = await usage(), start = performance.now();
  await Promise.all(Array.from({ length: CLIENTS }, () => runClient(port, pending)));
  const seconds = (performance.now() - start) / 1000, after = await usage();
  assert.equal(after.rows - before.rows, requests.filter(({ text }) => /^POST/.test(text)).length);
  return { rate: requests.length / seconds, cpu: (after.cpu - before.cpu) / requests.length };
}

/** @param {{name: string, rounds: {rate: number, cpu: number}[]}[]} servers */
function print(servers) {
  const medians = ({ rounds }) =>
    ['rate', 'cpu'].map(key => rounds.map(round => round[key]).sort((a, b) => a - b)[ROUNDS >> 1]);
  const [peerRate, peerCpu] = medians(servers[0]);
  console.log(`\nExpress ${require('express/package.json').version}, ${CLIENTS} clients\n`);
  console.log('| | requests a second | ratio | CPU µs a request | ratio |\n|---|--:|--:|--:|--:|');
  for (const server of servers) {
    const [rate, cpu] = medians(server);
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
    servers.push({ name: `${engine} ${version}, ${style}hronous`, child, port, rounds: [] });
  }
  for (let round = 1; round <= WARM_UP_ROUNDS + ROUNDS; round++) {
    const requests = drawRequests(count, round);
    for (const server of servers) {
      const result = await measure(server, requests);
      if (round > WARM_UP_ROUNDS) server.rounds.push(result);
    }
  }
  print(servers);
  for (const { child } of servers) child.disconnect();
}

compare(Number(process.argv[2] ?? 1500));
