// SPDX-License-Identifier: Apache-2.0
// server-app.js PACKAGE sync|async FILE POSTS AUTHORS: the Express application of server.js.
// It sends its port to the parent, and answers each message with its CPU time and its row count.
'use strict';

const express = require('express');

const [engine, style, file, posts, authors] = process.argv.slice(2);
const db = new (require(engine))(file);
db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA cache_size = -262144;
  CREATE TABLE post(id INTEGER PRIMARY KEY, author INTEGER, title TEXT, body TEXT);
  CREATE INDEX post_author ON post(author)`);
const insert = db.prepare('INSERT INTO post(author, title, body) VALUES (?, ?, ?)');
const point = db.prepare('SELECT * FROM post WHERE id = ?');
const list = db.prepare('SELECT id, title FROM post WHERE author = ? ORDER BY id DESC LIMIT 20');
const count = db.prepare('SELECT count(*) FROM post').pluck();
db.transaction(() => {
  for (let i = 0; i < Number(posts); i++) {
    insert.run(i % Number(authors), `post ${i}`, 'text '.repeat(40));
  }
})();

const app = express();
if (style === 'sync') {
  app.get('/posts/:id', ({ params }, response) => response.json(point.get(Number(params.id))));
  app.get('/authors/:id', ({ params }, response) => response.json(list.all(Number(params.id))));
  app.post('/posts', express.json(), ({ body }, response) =>
    response.json({ id: insert.run(body.author, body.title, body.body).lastInsertRowid }));
} else {
  app.get('/posts/:id', async ({ params }, response) =>
    response.json(await point.getAsync(Number(params.id))));
  app.get('/authors/:id', async ({ params }, response) =>
    response.json(await list.allAsync(Number(params.id))));
  app.post('/posts', express.json(), async ({ body }, response) => response.json(
    { id: (await insert.runAsync(body.author, body.title, body.body)).lastInsertRowid }));
}

const server = app.listen(0, '127.0.0.1', () => process.send(server.address().port));
process.on('disconnect', () => process.exit()).on('message', () => {
  const { user, system } = process.cpuUsage();
  process.send({ cpu: user + system, rows: count.get() });
});
