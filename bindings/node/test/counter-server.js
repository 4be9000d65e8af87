// SPDX-License-Identifier: Apache-2.0
// The application of middleware.test.js. Each request adds 1 to a counter, and sends its number.
'use strict';

const { Readable } = require('node:stream');
const express = require('express');
const Database = require('sdb');

const SCHEMA = `CREATE TABLE counter(id INTEGER PRIMARY KEY, n); INSERT INTO counter VALUES (1, 0);
  CREATE TABLE child(parent REFERENCES counter DEFERRABLE INITIALLY DEFERRED)`;
const CHUNKS = Array(20).fill('x'.repeat(20000));
const fail = message => { throw new Error(message); };

// The status of each outcome, and its reply. Those below 300 commit. An orphan fails the commit.
const OUTCOMES = {
  'ok': [201, response => response.status(201).json('ok')],
  'head': [202, response => response.writeHead(202, { 'X-Handler': '1' }).end('ok')],
  'stream': [200, response => Readable.from(CHUNKS).pipe(response)],
  'reply': [409, response => response.sendStatus(409)],
  'bad-head': [400, response => response.writeHead(400).end()],
  'throw': [500, () => fail('declined')],
  'redirect': [302, () => fail('moved')],
  'orphan': [500, response => response.cookie('order', '1').json('ok')],
  'orphan-stream': [500, response => Readable.from(CHUNKS).pipe(response.cookie('order', '1'))],
};

function createApp(db, addRoutes = () => {}) {
  db.pragma('foreign_keys = ON');
  const mail = db.queue('mail', { text: true }), transactions = db.middleware();
  const read = db.prepare('SELECT n FROM counter').pluck();
  const write = db.prepare('UPDATE counter SET n = ?');
  async function count(number) {
    mail.send(String(number));
    write.run(await read.getAsync() + 1);
  }
  const app = express().set('env', 'test').use(express.json(), transactions);
  app.get('/count', async (request, response) => response.json(await read.getAsync()));
  app.post('/:outcome/:number', async ({ params: { outcome, number } }, response) => {
    await count(number);
    if (outcome.startsWith('orphan')) db.exec('INSERT INTO child VALUES (2)');
    OUTCOMES[outcome][1](response);
  });
  addRoutes(app, count);
  return app.use(transactions.rollBackOnError, (error, request, response, next) =>
    error.message === 'moved' ? response.redirect('/count') : next(error));
}

if (require.main === module) {
  const db = new Database(process.argv[2], { timeout: 60000 });
  db.pragma('synchronous = OFF');
  const server = createApp(db).listen(0, '127.0.0.1', () => process.send(server.address().port));
  process.once('disconnect', () => server.close().closeAllConnections());
}

module.exports = { CHUNKS, OUTCOMES, SCHEMA, createApp };
