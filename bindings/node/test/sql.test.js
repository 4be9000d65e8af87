// SPDX-License-Identifier: Apache-2.0
'use strict';

const { deepEqual, equal, ok, rejects, throws } = require('node:assert/strict');
const { test } = require('node:test');
const Database = require('sdb');
const { PRELUDE, newPath, open, runNode, scalar } = require('./helpers');

test('values of every type and size survive a round trip', t => {
  const db = open(t).function('same', value => value);
  const values = [null, 0, -1.5, 2 ** 53, Infinity, 'a\0b', 'é😀', '\ufeffx'];
  for (const size of [0, 1, 7, 8, 48, 49, 255, 256, 4097, 87380, 600000]) {
    values.push('x'.repeat(size), `${'x'.repeat(size)}é`, '€'.repeat(size), Buffer.alloc(size, 7));
  }
  for (let size = 262090; size < 262150; size++) values.push('y'.repeat(size));
  const echo = db.prepare("SELECT 'a', same(?), ?, 'z'").raw();
  for (const value of values) deepEqual(echo.get(value, 1), ['a', value, 1, 'z']);
  deepEqual([...new Float32Array(scalar(db, 'SELECT ?', Float32Array.of(1, 2)).buffer)], [1, 2]);
  for (const big of [0n, 2n ** 31n, -(2n ** 63n), 2n ** 63n - 1n, -(2n ** 40n) - 1n]) {
    equal(db.prepare('SELECT ?').pluck().safeIntegers().get(big), big);
    equal(scalar(db, 'SELECT ?', big), Number(big));
  }
  throws(() => echo.get(2n ** 63n, 1), RangeError);
  for (const bad of [new Map(), Symbol(), () => 1]) {
    throws(() => echo.get(bad, 1), TypeError);
  }
});

test('booleans and dates keep their types', async t => {
  const db = open(t).exec(`CREATE TABLE visit(at TIMESTAMP, paid BOOLEAN) STRICT;
    CREATE TABLE plain(at, paid)`);
  const old = new Date('2019-05-05T08:00:00Z'), now = new Date('2024-02-29T10:00:00.5+02:00');
  db.prepare('INSERT INTO visit VALUES (?, ?), (?, ?)').run(old, false, [now, true]);
  deepEqual(db.prepare('SELECT * FROM visit WHERE at = @now AND paid = @paid').raw()
    .all({ now, paid: true }), [['2024-02-29 08:00:00.500', 1]]);
  const recent = db.prepare('SELECT count(*) FROM visit WHERE at > ? - INTERVAL 7 DAY').pluck();
  equal(recent.get(now), 1);
  throws(() => scalar(db, 'SELECT count(*) FROM visit WHERE at > ? - 7', now), /not defined/);
  const pending = recent.getAsync(old);
  old.setFullYear(2030);
  equal(await pending, 2);
  db.prepare('INSERT INTO plain VALUES (?, ?)').run(now, true);
  deepEqual(db.prepare('SELECT * FROM plain WHERE at = ?').raw().get(now), [now.toISOString(), 1]);
  throws(() => recent.get(new Date(NaN)), RangeError);
  throws(() => recent.get(new Date('+012000-01-01')), /TIMESTAMPTZ/);
  throws(() => db.keyspace('k').put('a', true), TypeError);
});

test('parameters are positional, named or bound', t => {
  const db = open(t), select = db.prepare('SELECT ?, @a, ?, :b, $a').raw();
  deepEqual(select.get(1, { a: 2, get b() { return scalar(db, 'SELECT 4'); } }, [3]),
    [1, 2, 3, 4, 2]);
  throws(() => select.get(1, { a: 1, b: 1 }), /Too few/);
  throws(() => select.get(1, 2, 3, { a: 1, b: 1 }), /Too many/);
  throws(() => select.get(1, 2, { a: 1 }), /Missing named parameter "b"/);
  const blob = Buffer.from('a'), bound = db.prepare('SELECT ?').pluck().bind(blob);
  blob.fill(0);
  equal(scalar(db, 'SELECT ?', 5), 5);
  equal(String(bound.get()), 'a');
});

test('column names stay data, also in compiled rows', t => {
  const names = ['__proto__', 'constructor', '"+process.exit(9)+"', '\\', '\n\u2028', '`${a}`', ''];
  const list = names.map(name => `x'01' AS "${name.replaceAll('"', '""')}"`);
  const rows = open(t).prepare(`SELECT ${list} FROM generate_series(1, 500)`).all();
  const expected = Object.fromEntries(names.map(name => [name, Buffer.of(1)]));
  deepEqual([rows[0], rows[499]], [expected, expected]);
  equal(runNode(['--disallow-code-generation-from-strings', '-p', `${PRELUDE}
    Database().prepare('SELECT * FROM generate_series(1, 500)').all()[499].value`]).stdout,
  '500\n');
});

test('rows follow the mode and the schema', t => {
  const db = open(t).exec('CREATE TABLE t(a INT)'), select = db.prepare('SELECT *, 2 AS b FROM t');
  equal(select.get(), undefined);
  deepEqual(db.prepare('INSERT INTO t VALUES (1) RETURNING a').run(),
    { changes: 1, lastInsertRowid: 1 });
  deepEqual(select.expand().all(), [{ t: { a: 1 }, $: { b: 2 } }]);
  deepEqual(select.columns()[0],
    { name: 'a', column: 'a', table: 't', database: 'main', type: 'INT' });
  open(t, db.name).exec('ALTER TABLE t RENAME a TO c; ALTER TABLE t ADD d');
  deepEqual([...select.expand(false).iterate()], [{ c: 1, d: null, b: 2 }]);
});

test('large results are whole', async t => {
  const select = open(t).prepare("SELECT value, 'n' || value AS s FROM generate_series(0, 29999)");
  const expected = Array.from({ length: 30000 }, (_, value) => ({ value, s: `n${value}` }));
  for (const rows of [select.all(), [...select.iterate()], await select.allAsync()]) {
    deepEqual(rows, expected);
  }
});

test('a statement survives the eviction and sharing of its plan', t => {
  const db = open(t), sql = 'SELECT value FROM generate_series(?, 3)';
  const first = db.prepare(sql).pluck(), second = db.prepare(sql).pluck(), rows = first.iterate(1);
  equal(rows.next().value, 1);
  deepEqual(second.all(3), [3]);
  const many = Array.from({ length: 2500 }, (_, i) => db.prepare(`SELECT ${i}`).pluck());
  ok(many.every((statement, i) => statement.get() === i));
  deepEqual([[...rows], first.all(2), second.all(3)], [[2, 3], [2, 3], [3]]);
});

test('a long script is split only between statements', t => {
  const part = `-- a; b\n/* ; */ ;; INSERT INTO t VALUES (';') -- ;\n, ('--;'); -- c; d
    CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT 1; SELECT 2; END; DROP TRIGGER g;`;
  const db = open(t).exec(`CREATE TABLE t(a); BEGIN; ${part.repeat(200)} COMMIT`);
  equal(scalar(db, 'SELECT count(*) FROM t'), 400);
  throws(() => db.prepare('SELECT 1; /**/ SELECT 2'), RangeError);
  throws(() => db.prepare(' ; '), RangeError);
  throws(() => db.exec('DELETE FROM t\0 WHERE 0'), /NUL/);
});

test('the option backend overrides the environment, also for attached files', t => {
  process.env.SDB_BACKEND = 'aio';
  t.after(() => delete process.env.SDB_BACKEND);
  throws(() => new Database(newPath()), /SDB_BACKEND must be/);
  const db = open(t, newPath(), { backend: 'posix' }).exec('CREATE TABLE t(a)');
  db.exec(`ATTACH '${newPath()}' AS other; CREATE TABLE other.t(a)`);
  throws(() => new Database(newPath(), { backend: /** @type {any} */ ('aio') }), /"backend"/);
});

test('the option mmapSize is the pragma', t => {
  const file = newPath(), mapped = open(t, file, { mmapSize: 2 ** 40 }), plain = open(t, file);
  deepEqual(plain.pragma('mmap_size'), [{ mmap_size: 0 }]);
  deepEqual(mapped.pragma('mmap_size'), plain.pragma(`mmap_size = ${2 ** 40}`));
  throws(() => new Database(file, { mmapSize: -1 }), /"mmapSize"/);
});

test('the option noLog holds for all writers of a file', t => {
  const file = newPath(), db = new Database(file, { noLog: true });
  db.exec('CREATE TABLE t(a); INSERT INTO t VALUES (1)');
  throws(() => new Database(file), /open without a log/);
  db.close();
  throws(() => open(t, file).exec('CREATE TABLE t(a)'), /already exists/);
});

test("errors have SQLite's codes", t => {
  const db = open(t).exec('CREATE TABLE t(a UNIQUE, b REFERENCES t(a))');
  throws(() => db.exec('INSERT INTO t(a) VALUES (1), (1)'), {
    name: 'SqliteError', code: 'SQLITE_CONSTRAINT_UNIQUE', message: 'UNIQUE constraint failed: t.a',
  });
  throws(() => db.exec('INSERT INTO t VALUES (1, 2)'), { code: 'SQLITE_CONSTRAINT_FOREIGNKEY' });
  throws(() => new Database(newPath(), { fileMustExist: true }), { code: 'SQLITE_CANTOPEN' });
  throws(() => db.loadExtension(newPath()), Database.SqliteError);
  db.exec('BEGIN IMMEDIATE');
  throws(() => open(t, db.name, { timeout: 0 }).exec('DELETE FROM t'), { code: 'SQLITE_BUSY' });
});

test('transactions nest, and refuse asynchronous work', async t => {
  const log = [], db = open(t, newPath(), { verbose: sql => log.push(sql) });
  const insert = db.exec('CREATE TABLE t(a NOT NULL)').prepare('INSERT INTO t VALUES (?)');
  const add = db.transaction(values => values.forEach(value => insert.run(value)));
  db.transaction(() => {
    add(['a']);
    throws(() => add(['b', null]), /NOT NULL/);
  }).immediate();
  throws(db.transaction(async () => insert.run('c')), /promise/);
  await rejects(db.transaction(() => [insert.runAsync('d')])()[0], /asynchronous/);
  equal(scalar(db, 'SELECT group_concat(a) FROM t'), 'a');
  ok(log.includes("INSERT INTO t VALUES ('b')"));
});

test('functions, windows and tables call JavaScript', async t => {
  const db = open(t), other = open(t), error = new Error('mine');
  let closed = 0;
  db.function('remote', text => scalar(other, 'SELECT upper(?)', text));
  db.function('fail', () => { throw error; });
  db.aggregate('plus', { start: 0, step: (a, b) => a + b, inverse: (a, b) => a - b });
  db.table('upto', {
    columns: ['n'],
    *rows(max) {
      try {
        for (let n = 1; n <= max; n++) yield { n };
      } finally {
        closed++;
      }
    },
  });
  db.table('one', value => ({ columns: ['v'], *rows() { yield [value]; } }));
  const select = db.exec('CREATE VIRTUAL TABLE o USING one(x)').prepare(
    'SELECT remote(v) || (plus(n) OVER (ORDER BY n ROWS 1 PRECEDING) | 0) FROM o, upto(3)').pluck();
  deepEqual(select.all(), ['X1', 'X3', 'X5']);
  deepEqual(await select.allAsync(), ['X1', 'X3', 'X5']);
  deepEqual([scalar(db, 'SELECT n FROM upto(1e9)'), closed], [1, 3]);
  equal(scalar(db, 'SELECT count(*) FROM upto(3) a, upto(a.n)'), 6);
  equal(scalar(db, 'SELECT plus(n) FROM upto(0)'), 0);
  throws(() => db.exec('SELECT plus(fail()) FROM upto(2)'), thrown => thrown === error);
  await rejects(db.execAsync('SELECT fail()'), thrown => thrown === error);
});

test('get() completes a write with RETURNING, and reports a failed commit', t => {
  const db = open(t);
  db.exec('CREATE TABLE t(a UNIQUE, b REFERENCES t(a) DEFERRABLE INITIALLY DEFERRED)');
  const insert = db.prepare('INSERT INTO t VALUES (1, 1), (2, ?) RETURNING a');
  throws(() => insert.get(3), { code: 'SQLITE_CONSTRAINT_FOREIGNKEY' });
  deepEqual(insert.get(1), { a: 1 });
  equal(scalar(open(t, db.name), 'SELECT count(*) FROM t'), 2);
});

test('a Database can be subclassed or proxied', t => {
  const db = open(t), Own = class extends Database {};
  equal(scalar(new Proxy({}, { get: (_, key) => db[key] }), 'SELECT 1'), 1);
  ok(new Own().close() instanceof Own);
});

test('SQL reads and writes files unless fileAccess is off', t => {
  const db = open(t), file = `${newPath()}.csv`;
  db.exec(`CREATE TABLE t(n INTEGER); COPY (SELECT 7 AS n UNION ALL SELECT 8) TO '${file}'`);
  equal(db.prepare(`COPY t FROM '${file}'`).run().changes, 2);
  equal(scalar(db, `SELECT sum(n) FROM t JOIN '${file}' USING (n)`), 15);
  const closed = new Database(db.name, { fileAccess: false });
  throws(() => closed.exec(`SELECT * FROM read_csv('${file}')`), /disabled/);
  throws(() => closed.exec(`COPY t TO '${file}'`), /disabled/);
  closed.close();
});

test('a read-only connection reaches other files only with fileAccess', async t => {
  const db = open(t), file = `${newPath()}.csv`, query = `SELECT n FROM read_csv('${file}')`;
  const statements = [query, `COPY (SELECT 8 AS n) TO '${file}'`, `ATTACH '${open(t).name}' AS a`];
  db.exec(`COPY (SELECT 7 AS n) TO '${file}'`);
  const confined = open(t, db.name, { readonly: true });
  for (const sql of [...statements, `VACUUM INTO '${newPath()}'`]) {
    throws(() => confined.exec(sql), /fileAccess: true/);
    await rejects(confined.execAsync(sql), /fileAccess: true/);
  }
  equal((await db.prepare(query).getAsync()).n, 7);
  open(t, db.name, { readonly: true, fileAccess: true }).exec(statements.join(';'));
  equal(scalar(db, query), 8);
});

test('the parameters of a table can be joined, and set from each other', t => {
  const db = open(t);
  db.table('total', {
    columns: ['n'], parameters: ['a', 'b', 'c'], *rows(a, b, c) { yield [a + b + c]; },
  });
  equal(scalar(db, 'SELECT n FROM total WHERE c = b AND a = b AND a = 2'), 6);
  equal(scalar(db, 'SELECT n FROM total(1, 5) WHERE c = b'), 11);
  equal(scalar(db, 'SELECT y.n FROM total(1, 2, 3) JOIN total y USING (a, b, c)'), 6);
});

test('an iterator calls JavaScript only for the row that is due', t => {
  let yielded = 0;
  const db = open(t).table('naturals', {
    columns: ['n'],
    *rows() { for (;;) yield [++yielded]; },
  });
  db.function('below7', n => {
    if (n >= 7) throw new RangeError('too large');
    return n;
  });
  const rows = db.prepare('SELECT below7(n) FROM naturals').pluck().iterate();
  for (let n = 1; n < 7; n++) deepEqual([rows.next().value, yielded], [n, n]);
  throws(() => rows.next(), RangeError);
  db.exec('CREATE TABLE t(n); INSERT INTO t VALUES (1), (2), (3), (7)');
  const stored = db.prepare('SELECT below7(n) FROM t').pluck().iterate();
  for (let n = 1; n <= 3; n++) equal(stored.next().value, n);
  throws(() => stored.next(), RangeError);
});

test('a window function computes one result for each row', t => {
  let results = 0;
  const db = open(t).aggregate('plus', {
    start: 0, step: (a, b) => a + b, inverse: (a, b) => a - b, result: sum => (results++, sum),
  });
  const sql = 'SELECT plus(column1) OVER (ROWS 1 PRECEDING) FROM (VALUES (1), (2), (4))';
  deepEqual([db.prepare(sql).pluck().all(), results], [[1, 3, 6], 3]);
});
