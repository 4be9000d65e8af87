// SPDX-License-Identifier: Apache-2.0
// Migrations with sdb/drizzle. The cases that run drizzle-kit need SDB_TEST_FULL=1 in check.sh.
'use strict';

const { deepEqual, doesNotMatch, equal, match, rejects } = require('node:assert/strict');
const { once } = require('node:events');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const Database = require('sdb');
const { drizzle, migrate } = require('sdb/drizzle');
const { writeMigrations } = require('./drizzle-helpers');
const { newFolder, open, runNode, scalar } = require('./helpers');

const KIT = process.env.DRIZZLE_KIT_MODULES, needsKit = { skip: !KIT && 'it needs drizzle-kit' };
const PACKAGE = path.dirname(require.resolve('sdb/package.json'));

/** The search indexes, each as its name and its definition from USING on. */
const searchIndexes = client => client.prepare(`SELECT name || substr(sql, instr(sql, ' USING '))
  FROM sqlite_schema WHERE type = 'index' AND sql GLOB '* USING *' ORDER BY name`).pluck().all();

const standIn = (name, column, method) => `CREATE INDEX ${name} ON notes (${column})
  WHERE search_index_needs_the_migrator_of_sdb('${JSON.stringify(method)}')`;
const WORDS = standIn('words', 'body', { using: 'fulltext', tokenize: 'ascii' });
const FIRST = [
  'CREATE TABLE notes(id integer PRIMARY KEY, body text)', WORDS,
  'CREATE TABLE tags(note integer REFERENCES notes ON DELETE CASCADE)',
  "INSERT INTO notes VALUES (1, printf('%.70000c tea', 'x'))", 'INSERT INTO tags VALUES (1)',
];
const rebuild = column => [
  'PRAGMA foreign_keys=OFF', `CREATE TABLE new(id integer PRIMARY KEY, ${column} text)`,
  'INSERT INTO new SELECT * FROM notes', 'DROP TABLE notes', 'ALTER TABLE new RENAME TO notes',
  'PRAGMA foreign_keys=ON',
];

test('a rebuild keeps search indexes and dependent rows', async t => {
  const client = open(t), db = drizzle(client);
  await migrate(db, writeMigrations([FIRST]));
  const config = writeMigrations([FIRST, [...rebuild('body'), WORDS]]);
  for (let run = 0; run < 2; run++) await migrate(db, config);
  deepEqual(searchIndexes(client), [`words USING fulltext("body") WITH (tokenize = 'ascii')`]);
  equal(scalar(client, "SELECT note FROM notes, tags WHERE words MATCH 'tea'"), 1);
  equal(scalar(client, 'SELECT count(*) FROM __drizzle_migrations'), 2);
  equal(client.pragma('foreign_keys', { simple: true }), 1);
});

test('an index that a rebuild loses is restored or reported, and DROP INDEX is obeyed', async t => {
  for (const [statements, count, warning] of [
    [rebuild('body'), 1, /words was restored/], [rebuild('other'), 0, /words was dropped with/],
    [[...rebuild('body'), 'CREATE INDEX words ON notes(id)'], 1, /words was restored/],
    [['DROP TABLE tags', 'ALTER TABLE notes RENAME TO old', FIRST[0], 'DROP TABLE old'], 1, /rest/],
    [['DROP INDEX words', ...rebuild('body')], 0],
    [['DROP TABLE tags', 'DROP TABLE notes'], 0, /words was lost/],
  ]) {
    const client = open(t), warned = warning && once(process, 'warning');
    await migrate(drizzle(client), writeMigrations([FIRST, statements]));
    equal(searchIndexes(client).length, count);
    if (warning) match((await warned)[0].message, warning);
  }
});

test('a rebuild reports an index whose condition or expression loses a column', async t => {
  for (const [column, definition, count] of [
    ['state', 'fulltext(body) WHERE State > 0', 0], ['"a""b"', 'fulltext(body) WHERE "a""b"', 0],
    ['größe', "fulltext(body) WITH (tokenize = 'ascii') WHERE [größe] > 0", 0],
    ['data', "vector(json_extract(data, '$.e')) WITH (dimensions = 3)", 0],
    ['ranking', "fulltext(body) WITH (ranking = 'tfidf') WHERE id > 0", 1],
    ['length', "fulltext(body) WHERE length(body) /* length */ AND body <> 'length'", 1],
  ]) {
    const client = open(t), warned = once(process, 'warning');
    await migrate(drizzle(client), writeMigrations([
      [`CREATE TABLE notes(id integer PRIMARY KEY, body text, ${column})`,
        `CREATE INDEX i ON notes USING ${definition}`],
      rebuild('body').map(statement => statement.replace('*', 'id, body')),
    ]));
    equal(searchIndexes(client).length, count, definition);
    match((await warned)[0].message, count ? /i was restored/ : /i was dropped with a column/);
  }
});

/** Applies FIRST and then each list of files. Returns the warnings, and the search indexes. */
async function deploy(t, ...deploys) {
  const client = open(t), files = [FIRST];
  const { mock } = t.mock.method(process, 'emitWarning', () => {});
  for (const added of deploys) {
    files.push(...added);
    await migrate(drizzle(client), writeMigrations(files));
  }
  const warnings = mock.calls.map(call => call.arguments[0]).join('\n');
  mock.restore();
  return { warnings, indexes: searchIndexes(client) };
}

test('a rebuild across two files restores or reports a search index', async t => {
  const drop = ['DROP TABLE tags', ...rebuild('body').slice(0, 4)];
  const rename = rebuild('body').slice(4);
  for (const [deploys, count, warning] of [
    [[[drop, ['SELECT 1'], rename]], 1, /^the search index words was restored.*$/],
    [[[drop], [rename]], 0, /^the search index words was lost.*it was: CREATE INDEX.*$/],
    [[[drop, [FIRST[0]]]], 0, /^the search index words was lost.*$/],
    [[[drop, [...rename, WORDS]]], 1, /^$/],
    [[[drop, [...rename, 'DROP INDEX IF EXISTS "Words";']]], 0, /^$/],
  ]) {
    const { warnings, indexes } = await deploy(t, ...deploys);
    match(warnings, warning);
    equal(indexes.length, count);
  }
});

test('an ordinary index is reported if it is gone at the end without DROP INDEX', async t => {
  const unique = 'CREATE UNIQUE INDEX uq ON notes(length(body))';
  for (const [files, warning] of [
    [[rebuild('body')], /^the index uq was lost.*it was: CREATE UNIQUE INDEX uq .*$/],
    [[rebuild('body'), [unique]], /^$/], [[['DROP INDEX `uq`;', ...rebuild('body')]], /^$/],
    [[[...rebuild('body'), unique], ['DROP INDEX uq']], /^$/],
  ]) {
    match((await deploy(t, [['DROP INDEX words', unique]], files)).warnings, warning);
  }
});

test('CREATE INDEX replaces a restored index, in the same run or a later one', async t => {
  for (const [statement, count, warning] of [
    ['CREATE INDEX IF NOT EXISTS words ON notes(id)', 0, /words was replaced by an ordinary index/],
    ['CREATE INDEX words ON notes USING fulltext(body)', 1, /words was replaced by a search index/],
  ]) {
    const together = await deploy(t, [rebuild('body'), [statement]]);
    const apart = await deploy(t, [rebuild('body')], [rebuild('body')], [[statement]]);
    doesNotMatch(together.warnings, /was restored/);
    for (const { warnings, indexes } of [together, apart]) {
      match(warnings, warning);
      equal(indexes.length, count);
    }
  }
  await rejects(deploy(t, [[WORDS]]), /already exists/);
});

test('a restored index reports the ordinary index that it replaces', async t => {
  const { warnings } = await deploy(t, [[...rebuild('body'), 'CREATE INDEX words ON notes(id)']]);
  match(warnings, /index words was replaced by the restored search index/);
});

test('a failed migration changes nothing', async t => {
  const client = open(t), db = drizzle(client);
  await migrate(db, writeMigrations([FIRST]));
  for (const [statement, error] of [
    ['DELETE FROM notes', /rows of tags that violate a foreign key/],
    [standIn('near', 'body', { using: 'vector', dimensions: 3 }), /cannot create .* index near/],
  ]) {
    await rejects(migrate(db, writeMigrations([FIRST, ['DROP INDEX words', statement]])), error);
    equal(scalar(client, "SELECT id FROM notes WHERE words MATCH 'tea'"), 1);
    equal(client.pragma('foreign_keys', { simple: true }), 1);
  }
  await rejects(db.transaction(() => migrate(db, writeMigrations([]))), /in a transaction/);
});

const SCHEMA = `import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
  import { fulltextIndex, vector, vectorIndex } from 'sdb/drizzle.mjs';
  export const notes = sqliteTable('notes', {
    id: integer().primaryKey(), state: text().default('new'), bodyText: text(),
    embedding: vector({ dimensions: 3 }),
  }, table => [
    fulltextIndex('words', { tokenize: "unicode61 tokenchars ';'" }).on(table.bodyText),
    vectorIndex('near', { metric: 'cosine', effort: 2 }).on(table.embedding),
  ]);
  export const tags = sqliteTable('tags', {
    note: integer().references(() => notes.id, { onDelete: 'cascade' }),
  });`;
const SETTINGS = `{ dialect: 'sqlite', schema: './schema.ts', casing: 'snake_case',
  dbCredentials: { url: 'file:app.sdb' } }`;
const NEAR =
  "near USING vector(\"embedding\") WITH (dimensions = 3, metric = 'cosine', effort = 2)";
const TEXT = "words USING fulltext(\"body_text\") WITH (tokenize = 'unicode61 tokenchars '';''')";

let sharedRoot;

/** A folder below one node_modules, in which the package has both of its names. */
function newProject() {
  if (!sharedRoot) {
    const modules = path.join(sharedRoot = newFolder(), 'node_modules');
    fs.cpSync(KIT, modules, { recursive: true, verbatimSymlinks: true });
    const orm = path.dirname(require.resolve('drizzle-orm'));
    const packages = { 'sdb': PACKAGE, 'better-sqlite3': PACKAGE, 'drizzle-orm': orm };
    for (const [name, from] of Object.entries(packages)) {
      fs.cpSync(from, path.join(modules, name), { recursive: true });
    }
  }
  const folder = fs.mkdtempSync(path.join(sharedRoot, 'project-'));
  const write = (name, content) => fs.writeFileSync(path.join(folder, name), content);
  const kit = (command, status = 0) => {
    const result = runNode(['../node_modules/drizzle-kit/bin.cjs', ...command.split(' ')], folder);
    equal(result.status, status, result.stdout + result.stderr);
    return result.stdout + result.stderr;
  };
  const use = body => {
    const client = new Database(path.join(folder, 'app.sdb'));
    try {
      return body(client);
    } finally {
      client.close();
    }
  };
  return { folder, write, kit, use };
}

function notesProject() {
  const project = newProject();
  project.write('schema.ts', SCHEMA);
  project.write('drizzle.config.ts', `import { withSearchIndexes } from 'sdb/drizzle.mjs';
    export default withSearchIndexes(${SETTINGS});`);
  return project;
}

const addRows = client => client.exec(`INSERT INTO notes(id, body_text, embedding)
  VALUES (1, printf('%.70000c tea', 'x'), vector('[1, 2, 3]')); INSERT INTO tags VALUES (1)`);
const findTagged = client => scalar(client, "SELECT note FROM notes, tags WHERE words MATCH 'tea'");

test('drizzle-kit generate and migrate', needsKit, () => {
  const { write, kit, use } = notesProject();
  const upgrade = source => {
    write('schema.ts', source);
    kit('generate');
    kit('migrate');
    return use(searchIndexes);
  };
  deepEqual(upgrade(SCHEMA), [NEAR, TEXT]);
  use(addRows);
  match(kit('generate --name migrate'), /No schema changes/);
  match(kit('push'), /No changes detected/);
  const rebuilt = SCHEMA.replace("'new'", "'open'");
  deepEqual(upgrade(rebuilt), [NEAR, TEXT]);
  equal(use(findTagged), 1);
  deepEqual(upgrade(rebuilt.replace('cosine', 'l2').replace(/fulltextIndex\(.*/, '')),
    [NEAR.replace('cosine', 'l2')]);
  write('schema.ts', rebuilt.replace('dimensions: 3', 'dimensions: 4'));
  kit('generate');
  match(kit('migrate', 1), /cannot create the search index near/);
});

test('drizzle-kit push', needsKit, () => {
  const { write, kit, use } = notesProject();
  kit('push');
  use(addRows);
  const unchanged = kit('push');
  match(unchanged, /No changes detected/);
  doesNotMatch(unchanged, /sdb: /);
  deepEqual(use(searchIndexes), [NEAR, TEXT]);

  const rebuilt = SCHEMA.replace("'new'", "'open'");
  write('schema.ts', rebuilt);
  match(kit('push', 1), /a key can have at most/);
  deepEqual(use(searchIndexes), [NEAR, TEXT]);
  equal(use(findTagged), 1);
  match(kit('push'), /No changes detected/);
  use(client => client.exec("UPDATE notes SET body_text = 'tea'"));
  write('schema.ts', SCHEMA);
  match(kit('push', 1), /already exists/);
  deepEqual(use(searchIndexes), [NEAR, TEXT]);

  write('schema.ts', SCHEMA.replace('dimensions: 3', 'dimensions: 4'));
  match(kit('push', 1), /cannot create the search index near/);
  deepEqual(use(searchIndexes), [NEAR, TEXT]);

  use(client => client.exec('CREATE INDEX own ON notes USING fulltext(state)'));
  const [, own] = use(searchIndexes);
  write('schema.ts', SCHEMA.replace('cosine', 'l2').replace(/fulltextIndex\(.*/, ''));
  const output = kit('push');
  match(output, /own was restored/);
  match(output, /words was dropped/);
  deepEqual(use(searchIndexes), [NEAR.replace('cosine', 'l2'), own]);
});

test('files for the dialect turso need no migrator of sdb', needsKit, () => {
  const { folder, write, kit, use } = notesProject();
  write('drizzle.config.ts', `import { withSearchIndexes } from 'sdb/drizzle.mjs';
    export default withSearchIndexes(${SETTINGS.replace('sqlite', 'turso')});`);
  const upgrade = (source, expected) => {
    write('schema.ts', source);
    kit('generate');
    const file = fs.readdirSync(path.join(folder, 'drizzle')).filter(name => name !== 'meta').pop();
    const text = fs.readFileSync(path.join(folder, 'drizzle', file), 'utf8');
    use(client => client.exec(text));
    deepEqual(use(searchIndexes), expected);
    return text;
  };
  upgrade(SCHEMA, [NEAR, TEXT]);
  use(addRows);
  match(kit('generate'), /No schema changes/);
  match(upgrade(SCHEMA.replace("'new'", "'open'"), [NEAR, TEXT]), /DROP INDEX/);
  const rebuilt = SCHEMA.replace('primaryKey()', 'primaryKey({ autoIncrement: true })');
  match(upgrade(rebuilt, [NEAR, TEXT]), /DROP TABLE `notes`/);
  equal(use(findTagged), 1);
  upgrade(rebuilt.replace('cosine', 'l2'), [NEAR.replace('cosine', 'l2'), TEXT]);
  match(kit('push', 1), /use generate and migrate/);
});

test('drizzle-kit changes nothing without withSearchIndexes', needsKit, () => {
  const { write, kit, use } = notesProject();
  write('plain.ts', `export default ${SETTINGS};`);
  kit('generate');
  kit('migrate');
  write('schema.ts', SCHEMA.replace("'new'", "'open'"));
  for (const command of ['generate', 'push']) {
    match(kit(`${command} --config plain.ts`, 1), /would lose the search index words/);
  }
  kit('generate');
  kit('migrate --config plain.ts', 1); // drizzle-kit prints no error of a migration
  deepEqual(use(searchIndexes), [NEAR, TEXT]);
  equal(use(client => scalar(client, 'INSERT INTO notes(id) VALUES (1) RETURNING state')), 'new');
});

test("the manual's example prints what it shows", needsKit, () => {
  const { folder, write, kit } = newProject();
  const home = path.dirname(require.resolve('sdb'));
  const page = fs.readFileSync(path.join(home, 'docs/drizzle.md'), 'utf8');
  for (const [, name, code] of page.matchAll(/^```js (\S+)\n([^]*?)^```/gm)) write(name, code);
  kit('generate');
  const { stdout, stderr } = runNode(['app.mjs'], folder);
  deepEqual([stdout, stderr], [/^```output\n([^]*?)^```/m.exec(page)[1], '']);
});
