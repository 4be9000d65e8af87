// SPDX-License-Identifier: Apache-2.0
// A notes service on Express 5. A note, its embeddings and its job commit together or not at all.
//
//   node express-notes.js notes.sdb 3000
//   curl localhost:3000/notes --json '{"title": "Tea", "embeddings": [[0.9, 0.1, 0]]}'
//   curl localhost:3000/search --json '{"embedding": [1, 0, 0]}'
'use strict';

const express = require('express');
const Database = require('sdb');

const DIMENSIONS = 3;
const TIMEOUT_MS = 10_000;
const SCHEMA = `
  CREATE TABLE IF NOT EXISTS note(id INTEGER PRIMARY KEY, title TEXT NOT NULL) STRICT;
  CREATE TABLE IF NOT EXISTS passage(
    note INTEGER NOT NULL REFERENCES note, embedding VECTOR(${DIMENSIONS})) STRICT;
  CREATE INDEX IF NOT EXISTS passage_near ON passage USING vector(embedding);`;

class BadRequest extends Error {}

/** @param {unknown} value */
const fitsFloat32 = value => typeof value === 'number' && Number.isFinite(Math.fround(value));

/** @param {unknown} numbers */
function vectorOf(numbers) {
  if (Array.isArray(numbers) && numbers.length === DIMENSIONS && numbers.every(fitsFloat32)) {
    return Float32Array.from(numbers);
  }
  throw new BadRequest(`an embedding is an array of ${DIMENSIONS} numbers in the range of float32`);
}

/** All requests share `db`, and a search waits for no transaction. @param {Database.Database} db */
function createApp(db) {
  db.exec(SCHEMA);
  const jobs = db.queue('summaries');
  const addNote = db.prepare('INSERT INTO note(title) VALUES (?) RETURNING id').pluck();
  const addPassage = db.prepare('INSERT INTO passage VALUES (?, ?)');
  const nearest = db.prepare(`SELECT (SELECT title FROM note WHERE id = passage.note) FROM passage
    ORDER BY cosine_distance(embedding, ?) LIMIT 5`).pluck();
  const app = express().use(express.json());

  app.post('/notes', async (request, response) => {
    const { title, embeddings } = request.body ?? {};
    if (typeof title !== 'string' || !Array.isArray(embeddings)) {
      throw new BadRequest('a note needs a title and embeddings');
    }
    const id = await db.transactionAsync(async () => {
      const note = await addNote.getAsync(title);
      await jobs.sendAsync(JSON.stringify({ note }));
      // A bad embedding throws, which also rolls back the note and the job.
      for (const embedding of embeddings) await addPassage.runAsync(note, vectorOf(embedding));
      return note;
    }, { signal: AbortSignal.timeout(TIMEOUT_MS) });
    response.status(201).json({ id });
  });

  app.post('/search', async (request, response) => {
    const vector = vectorOf(request.body?.embedding);
    response.json(await nearest.allAsync(vector, AbortSignal.timeout(TIMEOUT_MS)));
  });

  return app.use((error, request, response, next) => {
    if (error instanceof BadRequest) response.status(400).json({ error: error.message });
    else if (error.name === 'TimeoutError') response.status(503).json({ error: 'timed out' });
    else next(error);
  });
}

if (require.main === module) {
  const [file = 'notes.sdb', port = '3000'] = process.argv.slice(2);
  const db = new Database(file, { manualTransactions: false });
  const server = createApp(db).listen(Number(port), '127.0.0.1');
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => server.close());
}

module.exports = { createApp };
