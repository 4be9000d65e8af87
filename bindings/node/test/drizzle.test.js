// SPDX-License-Identifier: Apache-2.0
// sdb/drizzle: the driver and searches. drizzle-migrations.test.js has the migrations.
'use strict';

const { deepEqual, equal, match, ok, rejects, throws } = require('node:assert/strict');
const { test } = require('node:test');
const { setImmediate: nextTurn } = require('node:timers/promises');
const { TransactionRollbackError, and, eq, not, relations, sql } = require('drizzle-orm');
const { alias, integer, sqliteTable, text } = require('drizzle-orm/sqlite-core');
const entry = require('sdb/drizzle');
const { open, randomSource, scalar } = require('./helpers');

const {
  cosineDistance, drizzle, fulltextIndex, innerProduct, l1Distance, l2Distance, matches,
  nearestFirst, rank, vector, vectorIndex,
} = entry;

const users = sqliteTable('users', { id: integer().primaryKey(), fullName: text().unique() });
const notes = sqliteTable('notes', {
  id: integer().primaryKey(), owner: integer(), title: text(), body: text(),
  topicVector: vector({ dimensions: 3 }),
}, table => [
  fulltextIndex('words', { weights: [10, 1] }).on(table.title, table.body),
  vectorIndex('near').on(table.topicVector),
]);
const schema = {
  users, notes,
  ofUsers: relations(users, ({ many }) => ({ notes: many(notes) })),
  ofNotes: relations(notes, ({ one }) =>
    ({ user: one(users, { fields: [notes.owner], references: [users.id] }) })),
};

function setUp(t, options) {
  const client = open(t, undefined, { timeout: 60000, ...options });
  client.exec(`CREATE TABLE users(id integer PRIMARY KEY, full_name text UNIQUE);
    CREATE TABLE notes(id integer PRIMARY KEY, owner integer, title text, body text,
      topic_vector blob);
    CREATE INDEX words ON notes USING fulltext(title, body);
    CREATE INDEX near ON notes USING vector(topic_vector) WITH (dimensions = 3)`);
  return { client, db: drizzle(client, { schema, casing: 'snake_case' }) };
}

const ids = async query => (await query).map(({ id }) => id);
const addUser = (db, id) => db.insert(users).values({ id });

for (const dialect of ['sqlite', 'standard']) {
  test(`queries, returning and prepared statements, in the ${dialect} dialect`, async t => {
    const { db } = setUp(t, { dialect });
    deepEqual(await addUser(db, 1), { changes: 1, lastInsertRowid: 1 });
    deepEqual(await db.insert(users).values({ id: 2, fullName: 'Bo' }).returning(),
      [{ id: 2, fullName: 'Bo' }]);
    const byId = db.select().from(users).where(eq(users.id, sql.placeholder('id'))).prepare();
    deepEqual(await Promise.all([byId.get({ id: 2 }), byId.get({ id: 3 }), byId.values({ id: 2 })]),
      [{ id: 2, fullName: 'Bo' }, undefined, [[2, 'Bo']]]);
    deepEqual(await db.all(sql`select 1 as one`), [{ one: 1 }]);
    deepEqual(await db.get(sql`select 1 as one`), { one: 1 });
    equal(await db.$count(users), 2);
    await rejects(async () => db.update(users).set({ fullName: 'Bo' }),
      ({ cause }) => cause.code === 'SQLITE_CONSTRAINT_UNIQUE');
    await db.insert(notes).values({ id: 1, owner: 2, body: 'tea', topicVector: [1, 2, 3] });
    deepEqual(await db.query.users.findFirst({
      columns: {}, where: eq(users.id, 2), with: { notes: { columns: { topicVector: true } } },
    }), { notes: [{ topicVector: [1, 2, 3] }] });
    deepEqual(await ids(db.select().from(notes).where(matches(notes, 'tea'))
      .orderBy(rank(notes), l2Distance(notes.topicVector, [0, 0, 0])).limit(1)), [1]);
  });
}

test("a query joins its task's transaction, and waits for another's", async t => {
  const { client, db } = setUp(t), jobs = client.queue('jobs');
  const forms = [body => db.transaction(body), body => client.transactionAsync(body)];
  const request = id => forms[id % 4 >> 1](
    async () => {
      await addUser(db, id);
      await nextTurn();
      await jobs.sendAsync('job');
      equal((await db.query.users.findFirst({ where: eq(users.id, id) })).id, id);
      if (id % 2) throw new Error('declined');
    }).catch(error => equal(error.message, 'declined'));
  const bystander = async id => {
    await nextTurn();
    await addUser(db, 100 + 2 * id);
    ok((await ids(db.select().from(users))).every(seen => seen % 2 === 0));
  };
  await Promise.all([...Array(20).keys()].flatMap(id => [request(id), bystander(id)]));
  deepEqual([await db.$count(users), jobs.stats().ready], [30, 10]);
  await client.transactionAsync(() => addUser(db, 99)); // a query that starts when it is awaited
  equal(await db.$count(users), 31);
});

test('nested transactions are savepoints, and a batch is atomic', async t => {
  const { client, db } = setUp(t);
  await client.transactionAsync(() => db.transaction(async tx => {
    await addUser(tx, 1);
    await rejects(tx.transaction(async inner => {
      await addUser(inner, 2);
      inner.rollback();
    }), TransactionRollbackError);
    await tx.transaction(inner => addUser(inner, 3));
  }, { behavior: 'deferred' }));
  await rejects(db.batch([addUser(db, 4), addUser(db, 1)]));
  const [, rows, one] =
    await db.batch([addUser(db, 5), db.query.users.findMany(), db.get(sql`select 1 as n`)]);
  deepEqual([await ids(rows), one], [[1, 3, 5], { n: 1 }]);
  await rejects(db.transaction(() => {}, { behavior: 'late' }), /must be one of/);
});

test('vectors keep every bit, also in related rows', async t => {
  const { db } = setUp(t), draw = randomSource(t);
  const element = () => Math.fround((draw(2e6) - 1e6) / 7 * 10 ** (draw(40) - 25));
  const vectors = [null, ...Array.from({ length: 50 }, () => [element(), element(), element()])];
  await addUser(db, 1);
  await db.insert(notes).values(vectors.map(topicVector => ({ owner: 1, topicVector })));
  const read = rows => rows.map(({ topicVector }) => topicVector);
  deepEqual(read(await db.select().from(notes)), vectors);
  const related = async options =>
    (await db.query.users.findFirst({ with: { notes: options } })).notes;
  deepEqual(read(await related(true)), vectors);
  deepEqual(await related({
    columns: { title: false, body: false }, orderBy: notes.id, limit: 1, offset: 1,
    extras: fields => ({ next: sql`${fields.id} + 1`.as('next') }),
  }), [{ id: 2, owner: 1, topicVector: vectors[1], next: 3 }]);
  deepEqual(await related({ columns: { id: true }, limit: 1 }), [{ id: 1 }]);
});

test('distances, and the rows without a vector', async t => {
  const { db } = setUp(t), column = notes.topicVector, to = new Float32Array([0, 4, 0]);
  await db.insert(notes).values([[3, 0, 0], null, [0, 2, 0]].map(topicVector => ({ topicVector })));
  deepEqual(await db.select({
    l1: l1Distance(column, to), l2: l2Distance(column, to), cosine: cosineDistance(column, to),
    product: innerProduct(column, [2, 0, 0]),
  }).from(notes).get(), { l1: 7, l2: 5, cosine: 1, product: -6 });
  const third = db.select({ column }).from(notes).where(eq(notes.id, 3));
  deepEqual(await ids(db.select().from(notes).orderBy(nearestFirst(l2Distance(column, third)))),
    [3, 1, 2]);
  deepEqual(await ids(db.select().from(notes).orderBy(l2Distance(column, third))), [3, 1, 2]);
  const insert = async topicVector => db.insert(notes).values({ topicVector });
  await rejects(insert([1, 2]), /must have 3 dimensions, got 2/);
  for (const bad of [NaN, 1e300, '1', undefined]) await rejects(insert([1, 2, bad]), /element 2/);
  await rejects(insert('[1, 2, 3]'), /must be an array/);
  await rejects(async () => db.select().from(notes).orderBy(l2Distance(column, [1])), /got 1/);
});

test('nearest-neighbor queries use the index', async t => {
  const { client, db } = setUp(t), column = notes.topicVector, to = [7, 0, 1];
  client.exec(`INSERT INTO notes(id, topic_vector)
    SELECT value, vector(json_array(value, value % 7, 1)) FROM generate_series(1, 1000)`);
  const plan = query => {
    const { sql: source, params } = query.toSQL();
    return JSON.stringify(client.prepare(`EXPLAIN QUERY PLAN ${source}`).all(...params));
  };
  for (const distance of [l2Distance, cosineDistance, innerProduct].map(fn => fn(column, to))) {
    const select = () => db.select({ id: notes.id, distance }).from(notes);
    for (const query of [
      select().orderBy(distance).limit(3), select().orderBy(nearestFirst(distance)).limit(3),
      db.query.notes.findMany({ orderBy: distance, limit: 3, with: { user: true } }),
    ]) match(plan(query), /USING VECTOR INDEX near/);
  }
  const nearest = db.select().from(notes).orderBy(l2Distance(column, sql.placeholder('to')))
    .limit(1).prepare();
  deepEqual(await ids(nearest.all({ to })), [7]);
});

test('full-text matching and ranking', async t => {
  const { db } = setUp(t);
  await addUser(db, 1);
  await db.insert(notes).values([
    { owner: 1, title: 'Cups', body: 'green tea, and more tea' },
    { owner: 1, title: 'Tea', body: 'black or not green' }, { title: 'Coffee', body: 'black' },
  ]);
  const find = (condition, order = notes.id) =>
    ids(db.select().from(notes).where(condition).orderBy(order));
  deepEqual(await find(matches(notes, 'tea'), rank(notes)), [2, 1]);
  deepEqual(await find(matches(notes, 'tea'), rank(notes, { weights: [0, 1] })), [1, 2]);
  deepEqual(await find(matches(notes.title, 'tea')), [2]);
  deepEqual(await find(not(matches(notes, 'tea'))), [3]);
  deepEqual(await find(matches(notes, 'cups\tcoffee', { mode: 'any' })), [1, 3]);
  deepEqual(await find(matches(notes, 'green tea', { mode: 'phrase' })), [1]);
  deepEqual(await find(matches(notes, 'black NOT green')), [2]);
  deepEqual(await find(matches(notes, 'black NOT green', { mode: 'raw' })), [3]);
  deepEqual(await find(matches(notes, 'coff')), []);
  deepEqual(await find(matches(notes.title, 'coff ', { prefix: true })), [3]);
  deepEqual(await find(matches(notes, 'cup coff', { mode: 'any', prefix: true })), [3]);
  deepEqual(await find(matches(notes, 'green te', { mode: 'phrase', prefix: true })), [1]);
  throws(() => matches(notes, 'te', { mode: 'raw', prefix: true }), /write \* in the query/);
  for (const empty of ['', ' ', '*', '"']) {
    deepEqual(await find(matches(notes, empty)), []);
    deepEqual(await find(matches(notes, empty, { prefix: true })), []);
  }
  const search = { where: matches(notes, 'tea'), orderBy: rank(notes) };
  deepEqual(await ids(db.query.notes.findMany(search)), [2, 1]);
  deepEqual(await ids((await db.query.users.findFirst({ with: { notes: search } })).notes), [2, 1]);
  const a = alias(notes, 'a'), b = alias(notes, 'b');
  deepEqual(await db.select({ a: a.id, b: b.id }).from(a).crossJoin(b)
    .where(and(matches(a, 'cups'), matches(b, 'coffee'))).orderBy(rank(b)), [{ a: 1, b: 3 }]);
});

test('no search text is read as syntax', async t => {
  const { client, db } = setUp(t), draw = randomSource(t);
  const pieces = [...'"\'*^~:(){}+-,;\\ \n\0\ud800é京', 'AND', 'NOT', 'NEAR', 'title:', 'te'];
  await db.insert(notes).values({ body: 'tea' });
  for (const mode of ['all', 'any', 'phrase']) {
    const search = db.select().from(notes)
      .where(matches(notes, sql.placeholder('text'), { mode })).prepare();
    deepEqual(await ids(search.all({ text: '(tea"' })), [1]);
    for (let i = 0; i < 200; i++) {
      const typed = Array.from({ length: draw(8) }, () => pieces[draw(pieces.length)]).join('');
      deepEqual(await search.all({ text: typed }), [], typed);
    }
    await rejects(search.all({ text: ['tea'] }), /must be a string/);
  }
  equal(scalar(client, 'SELECT count(*) FROM notes'), 1);
});

test('mistakes in declarations are named', () => {
  const twice = sqliteTable('twice', { body: text() }, ({ body }) =>
    [fulltextIndex('one').on(body), fulltextIndex('two').on(body)]);
  matches(twice, 'tea', { index: 'two' });
  throws(() => matches(twice, 'tea'), /several full-text indexes/);
  throws(() => rank(users), /users declares no full-text index/);
  throws(() => matches(notes, undefined), /must be a string/);
  throws(() => vector({ dimensions: 16001 }), /at most 16000/);
  throws(() => vectorIndex('i', { metric: 'l1' }), /must be one of/);
  throws(() => vectorIndex('i').on(notes.body), /one vector column/);
  throws(() => fulltextIndex('i', { weights: [1, 2] }).on(notes.body), /each of 1 columns/);
  throws(() => fulltextIndex('i').on(sql`1`), /must be columns/);
  throws(() => fulltextIndex('i').on(notes.body).where(sql`1`), /partial/);
  throws(() => drizzle('app.sdb'), /must be a Database/);
});

test('the entry point hides no other path of the package', () => {
  const main = require.resolve('sdb'), folder = main.match(/sdb(.bindings.node)?(?=.index.js$)/)[0];
  for (const name of ['sdb/', folder, `${folder}/index`]) equal(require.resolve(name), main);
  equal(require.resolve(`${folder}/sdb`), require.resolve(`${folder}/sdb.node`));
});

test('ES modules get the same names, and the errors of their own drizzle-orm', async t => {
  const [module, orm] = await Promise.all([import('sdb/drizzle.mjs'), import('drizzle-orm')]);
  deepEqual(Object.keys(module), Object.keys(entry).sort());
  const db = module.drizzle(open(t));
  await rejects(db.transaction(tx => tx.rollback()), orm.TransactionRollbackError);
  await rejects(async () => db.run(orm.sql`nonsense`), orm.DrizzleQueryError);
});
