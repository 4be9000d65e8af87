// SPDX-License-Identifier: Apache-2.0
// check.sh compiles this file, and does not run it.
import { gt, sql } from 'drizzle-orm';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import Database from 'sdb';
import {
  cosineDistance, drizzle, fulltextIndex, matches, migrate, nearestFirst, rank, vector, vectorIndex,
  withSearchIndexes,
} from 'sdb/drizzle.mjs';

const notes = sqliteTable('notes', {
  id: integer().primaryKey(), body: text(), embedding: vector({ dimensions: 3 }).notNull(),
}, table => [fulltextIndex('words').on(table.body), vectorIndex('near').on(table.embedding)]);

const db = drizzle(new Database(), { schema: { notes } });
await migrate(db, { migrationsFolder: withSearchIndexes({ dialect: 'sqlite', out: 'out' }).out });

const distance = cosineDistance(notes.embedding, sql.placeholder('to'));
const rows: { embedding: number[]; distance: number; score: number }[] = await db
  .select({ embedding: notes.embedding, distance, score: rank(notes) }).from(notes)
  .where(matches(notes, 'tea', { mode: 'any' })).orderBy(nearestFirst(distance));
const changes: number = await db.transaction(async tx =>
  (await tx.insert(notes).values({ embedding: rows[0].embedding })).changes);
const [first] = await db.batch([db.query.notes.findFirst({ where: gt(notes.id, changes) })]);
first?.embedding.map(Math.abs);

// @ts-expect-error
db.insert(notes).values({ embedding: '[1, 2, 3]' });
// @ts-expect-error
vectorIndex('near', { metric: 'l1' });
