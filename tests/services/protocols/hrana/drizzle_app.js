// SPDX-License-Identifier: Apache-2.0
// drizzle_app.js STEP TOKEN URL...: an application on Drizzle and @libsql/client.
const assert = require("node:assert/strict");
const {createClient} = require("@libsql/client");
const {eq} = require("drizzle-orm");
const {drizzle} = require("drizzle-orm/libsql");
const {users, posts} = require("./drizzle_schema.js");

const [step, authToken, ...urls] = process.argv.slice(2);
const nodes = urls.map((url) => drizzle(createClient({url, authToken, concurrency: 100})));
const db = nodes[0];
const ann = {id: 1, name: "Ann", balance: 100, active: true, score: "7",
  photo: Buffer.from([0, 255])};
const isAnn = eq(users.id, ann.id);

async function deposit(tx) {
  const {balance} = await tx.select().from(users).where(isAnn).get();
  await tx.update(users).set({balance: balance + 1}).where(isAnn);
}

async function use() {
  assert.deepEqual(await db.insert(users).values(ann).returning(), [ann]);
  const [inserted, rows] = await db.batch([
    db.insert(posts).values({author: 1, tags: ["a"]}), db.select().from(posts)]);
  assert.equal(inserted.lastInsertRowid, 1n);
  assert.deepEqual(rows, [{id: 1, author: 1, tags: ["a"]}]);
  await assert.rejects(db.batch([db.delete(posts), db.insert(posts).values({author: 9})]),
    {code: "SQLITE_CONSTRAINT"});
  await db.transaction(async (tx) => {
    await deposit(tx);
    await assert.rejects(tx.transaction(async (nested) => {
      await nested.delete(posts);
      nested.rollback();
    }), /Rollback/);
  });
  assert.equal(await db.$count(posts), 1);
  await Promise.all(Array.from({length: 60}, (_, i) => nodes[i % nodes.length])
    .map((node) => node.transaction(deposit)));
  for (const node of nodes) assert.equal((await node.select().from(users).get()).balance, 161);
}

async function checkUpgraded() {
  assert.deepEqual(await db.select().from(users), [{...ann, balance: 161, score: 7, city: "Oslo"}]);
  assert.equal(await db.$count(posts), 1);
  await db.delete(users);
  assert.equal(await db.$count(posts), 0);
  const {rows} = await db.$client.execute("INSERT INTO users(name) VALUES ('Bob') RETURNING *");
  assert.deepEqual([rows[0].id, rows[0].balance], [2, 300]);
}

({use, checkUpgraded})[step]().finally(() => nodes.forEach((node) => node.$client.close()));
