// SPDX-License-Identifier: Apache-2.0
// A help desk on Express 5: tables, search, a queue and jobs in one file. See README.md.
//
//   DESK_DB=desk.sdb PORT=8000 node desk.js
'use strict';

const { createHash } = require('node:crypto');
const express = require('express');
const Database = require('sdb');

const ESCALATE_AFTER_MS = 1000 * Number(process.env.DESK_ESCALATE_SECONDS || 3600);
const DIMENSIONS = 64;
const SCHEMA = `
  CREATE TABLE IF NOT EXISTS ticket(
    id INTEGER PRIMARY KEY AUTOINCREMENT, reference TEXT NOT NULL UNIQUE, body TEXT NOT NULL,
    embedding VECTOR(${DIMENSIONS}) NOT NULL, closed INTEGER NOT NULL DEFAULT 0) STRICT;
  CREATE TABLE IF NOT EXISTS note(
    ticket INTEGER NOT NULL REFERENCES ticket ON DELETE CASCADE, body TEXT NOT NULL) STRICT;
  CREATE TABLE IF NOT EXISTS receipt(reference TEXT NOT NULL) STRICT;
  CREATE INDEX IF NOT EXISTS note_ticket ON note(ticket);
  CREATE INDEX IF NOT EXISTS ticket_words ON ticket USING fulltext(body)
    WITH (tokenize = 'english');
  CREATE INDEX IF NOT EXISTS ticket_near ON ticket USING vector(embedding);`;

/** @param {string} text */
const wordsOf = text => text.toLowerCase().match(/[\p{L}\p{N}_]+/gu) || [];

/** Stands in for an embedding model: counts the words by their hashes. @param {string} text */
function embed(text) {
  const counts = new Float32Array(DIMENSIONS).fill(1, 0, 1);
  for (const word of wordsOf(text)) {
    counts[createHash('sha256').update(word).digest()[0] % DIMENSIONS]++;
  }
  return counts;
}

/** @param {unknown} value @param {number} maxLength @returns {value is string} */
const isText = (value, maxLength) =>
  typeof value === 'string' && value.length > 0 && value.length <= maxLength;

// Foreign keys are on by default, and so in the SQL job that this connection schedules.
const db = new Database(process.env.DESK_DB || 'desk.sdb');
db.transaction(() => {
  db.exec(SCHEMA);
  db.jobs.schedule('receipts', { every: 1000, callback: 'send_receipts', timeout: 5000 });
  db.jobs.schedule('purge', { every: ESCALATE_AFTER_MS, sql: 'DELETE FROM ticket WHERE closed' });
}).immediate();

const receipts = db.queue('receipts', { text: true });
const addTicket = db.prepare(`INSERT INTO ticket(reference, body, embedding) VALUES (?, ?, ?)
  ON CONFLICT DO NOTHING RETURNING id`).pluck();
const closeTicket =
  db.prepare('UPDATE ticket SET closed = 1 WHERE reference = ? RETURNING id').pluck();
const addNote = db.prepare('INSERT INTO note VALUES (?, ?)');
const addEscalation =
  db.prepare("INSERT INTO note SELECT id, 'escalated' FROM ticket WHERE id = ? AND NOT closed");
const addReceipt = db.prepare('INSERT INTO receipt VALUES (?)');
const findMatching = db.prepare(`SELECT reference FROM ticket WHERE ticket MATCH ?
  ORDER BY bm25(ticket) LIMIT 10`).pluck();
const findSimilar = db.prepare(`SELECT reference FROM ticket
  ORDER BY cosine_distance(embedding, ?) LIMIT 3`).pluck();
const readTotals = db.prepare(`SELECT (SELECT count(*) FROM ticket) AS tickets,
  (SELECT count(*) FROM note) AS notes, (SELECT count(*) FROM receipt) AS sent,
  (SELECT ready FROM queue_list() WHERE name = 'receipts') AS unsent`);

// The writes of job.transaction commit with the job's success, so they happen exactly once.
const runner = db.jobs.start({
  escalate: job => job.transaction(() => addEscalation.runAsync(job.json())),
  send_receipts: job => job.transaction(async () => {
    for (const message of await receipts.receiveAsync({ max: 100 })) {
      await addReceipt.runAsync(message.body);
      await receipts.ackAsync(message);
    }
  }),
});

const app = express().use(express.json(), db.middleware());

// Stores the ticket, its index entries, its receipt and its job, or none of them.
app.post('/tickets', async (request, response) => {
  const { reference, body } = request.body || {};
  if (!isText(reference, 100) || !isText(body, 10000)) {
    return response.status(422).json({ detail: 'a ticket needs a reference and a body' });
  }
  await receipts.sendAsync(reference);
  const id = await addTicket.getAsync(reference, body, embed(body));
  if (id === undefined) { // the status rolls the message back
    return response.status(409).json({ detail: 'this reference is in use' });
  }
  await db.jobs.scheduleAsync(`escalate-${id}`,
    { delay: ESCALATE_AFTER_MS, callback: 'escalate', payload: id, timeout: 5000 });
  response.status(201).json({ id });
});

app.post('/tickets/:reference/close', async (request, response) => {
  const { body } = request.body || {};
  if (!isText(body, 10000)) return response.status(422).json({ detail: 'a note needs a body' });
  const id = await closeTicket.getAsync(request.params.reference);
  if (id === undefined) return response.status(404).json({ detail: 'there is no such ticket' });
  await addNote.runAsync(id, body);
  await db.jobs.deleteAsync(`escalate-${id}`);
  response.json({ id });
});

// Finds the tickets that have all words, and those that are most alike.
app.get('/search', async (request, response) => {
  const text = String(request.query.q || '');
  const query = wordsOf(text).map(word => `"${word}"`).join(' '); // so that none is an operator
  if (!query) return response.status(422).json({ detail: 'q has no word' });
  response.json({
    matching: await findMatching.allAsync(query),
    similar: await findSimilar.allAsync(embed(text)),
  });
});

app.get('/totals', async (request, response) => response.json(await readTotals.getAsync()));

const server = app.listen(Number(process.env.PORT || 8000), '127.0.0.1');
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => server.close(() => runner.stop().then(() => db.close())));
}
