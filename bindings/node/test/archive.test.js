// SPDX-License-Identifier: Apache-2.0
// openArchive() and restoreArchive(), on folders and on a mock of S3.
'use strict';

const { deepEqual, doesNotMatch, equal, match, ok, rejects, throws } =
  require('node:assert/strict');
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const path = require('node:path');
const readline = require('node:readline');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const Database = require('sdb');
const { PRELUDE, newFolder, newPath, runNode } = require('./helpers');

const { listArchive, listArchiveAsync, openArchive, openArchiveAsync, restoreArchive,
  restoreArchiveAsync } = Database;
const timeout = 60000;
process.env.AWS_EC2_METADATA_DISABLED = 'true';
process.env.no_proxy = '127.0.0.1';

function insert(file, numbers, key) {
  const db = new Database(file, { key, timeout });
  db.exec('CREATE TABLE IF NOT EXISTS t(n PRIMARY KEY)');
  for (const n of numbers) db.prepare('INSERT INTO t VALUES (?)').run(n);
  db.close();
}

function rows(file, key) {
  const db = new Database(file, { key, readonly: true });
  const numbers = db.prepare('SELECT n FROM t ORDER BY n').pluck().all();
  db.close();
  return numbers;
}

function restored(location, options) {
  const copy = newPath();
  restoreArchive(location, copy, options);
  return rows(copy, options?.key);
}

// Returns the process, and a function that reads its next line.
function start(t, program, args) {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = readline.createInterface(child.stdout)[Symbol.asyncIterator]();
  t.after(() => child.kill('SIGKILL'));
  return { child, exit: once(child, 'exit'), read: async () => (await lines.next()).value };
}

test('an archive restores the newest commit, a commit and a time', async () => {
  for (const key of [undefined, Buffer.alloc(32, 7)]) {
    const file = newPath(), folder = newPath(), archive = openArchive(file, folder, { key });
    insert(file, [1], key);
    archive.flush();
    const { role, error, commit, commitTime } = archive.status();
    deepEqual([role, error], ['writer', null]);
    await sleep(5);
    insert(file, [2, 3], key);
    archive.checkpoint();
    archive.close();
    deepEqual(restored(folder, { key }), [1, 2, 3]);
    deepEqual(restored(folder, { key, until: commit }), [1]);
    deepEqual(restoreArchive(folder, newPath(), { key, until: commitTime }),
      { commit, time: commitTime, endsEarly: false });
    equal(listArchive(folder).at(-1).lastCommit, commit + 2);
    if (key) throws(() => restored(folder), { code: 'SQLITE_NOTADB' });
    throws(() => archive.status(), /closed/);
  }
});

test('requests wait for their commits, also on a connection that came first', async () => {
  const file = newPath(), folder = newPath(), copy = newPath(), db = new Database(file);
  db.exec('CREATE TABLE t(n)');
  const archive = await openArchiveAsync(file, folder, { interval: 3600000 });
  const numbers = [...Array(50).keys()];
  await Promise.all(numbers.map(async n => {
    await db.execAsync(`INSERT INTO t VALUES (${n})`);
    await archive.flushAsync({ timeout });
  }));
  equal((await restoreArchiveAsync(folder, copy)).commit, archive.status().commit);
  deepEqual(rows(copy), numbers);
  db.close();
  await Promise.all([archive.checkpointAsync(), archive.closeAsync()]);
  equal((await listArchiveAsync(folder)).length, 2);
});

test('an outage of the archive is shown while the event loop runs', async () => {
  const file = newPath(), folder = newPath(), archive = openArchive(file, folder, { interval: 10 });
  fs.renameSync(folder, `${folder}-away`);
  insert(file, [1]);
  const patient = archive.flushAsync({ timeout });
  while (!archive.status().error) await sleep(10);
  await rejects(archive.flushAsync({ timeout: 10 }), /timed out.*archive's folder/);
  throws(() => archive.flush({ timeout: 10 }), { code: 'SQLITE_BUSY' });
  const controller = new AbortController(), aborted = archive.flushAsync({
    signal: controller.signal });
  controller.abort();
  await rejects(aborted, { name: 'AbortError' });
  fs.renameSync(`${folder}-away`, folder);
  await patient;
  deepEqual(restored(folder), [1]);
  await archive.closeAsync();
});

test('commits without the archive are refused until it is forgotten, and an exit flushes', () => {
  const folder = newFolder();
  const run = code => runNode(['-e', `${PRELUDE} ${code}; process.exit()`], folder);
  const write = n => `new Database('db').exec(
    'CREATE TABLE IF NOT EXISTS t(n); INSERT INTO t VALUES (${n})')`;
  const warned = code => runNode(['-e', `${PRELUDE} ${code}`], folder).stderr;
  equal(run(`Database.openArchive('db', 'backups'); ${write(1)}`).stderr, '');
  deepEqual(restored(path.join(folder, 'backups')), [1]);
  match(warned(write(2)), /would not be archived.*openArchive/);
  equal(warned(`Database.forgetArchive('db'); ${write(2)}`), '');
  match(warned(`Database.openArchive('db', 'backups')`), /SDB_ARCHIVE_GAP/);
  deepEqual(restored(path.join(folder, 'backups')), [1, 2]);
});

test('a signal that stops a job runner closes the archive', () => {
  const closeToo = `process.prependOnceListener('SIGTERM', () => archive.closeAsync())`;
  for (const [signal, code] of [['SIGTERM', ''], ['SIGINT', ''], ['SIGTERM', closeToo]]) {
    const folder = newFolder(), ended = runNode(['-e', `${PRELUDE}
      const archive = Database.openArchive('db', 'backups', { interval: 3600000 });
      const db = new Database('db');
      db.jobs.start({});
      db.exec('CREATE TABLE t(n); INSERT INTO t VALUES (1)');
      ${code};
      process.kill(process.pid, '${signal}');`], folder);
    deepEqual([ended.signal, ended.stderr, ended.error], [signal, '', undefined]);
    deepEqual(restored(path.join(folder, 'backups')), [1]);
  }
});

test('a worker takes over the archive from a killed writer', async t => {
  const file = newPath(), folder = newPath();
  insert(file, []);
  const workers = [0, 1].map(() => start(t, process.execPath, ['-e', `${PRELUDE}
    const archive = Database.openArchive(...process.argv.slice(1));
    const db = new Database(process.argv[1], { timeout: ${timeout} });
    console.log(archive.status().role);
    require('readline').createInterface(process.stdin).on('line', async line => {
      await db.execAsync('INSERT INTO t VALUES (' + line + ')');
      await archive.flushAsync({ timeout: ${timeout} });
      console.log(archive.status().role);
    });`, file, folder]));
  const roles = await Promise.all(workers.map(worker => worker.read()));
  deepEqual([...roles].sort(), ['standby', 'writer']);
  const [writer, standby] = roles[0] === 'writer' ? workers : workers.reverse();
  standby.child.stdin.write('1\n');
  equal(await standby.read(), 'standby');
  insert(file, [2]);
  writer.child.kill('SIGKILL');
  await writer.exit;
  standby.child.stdin.write('3\n');
  equal(await standby.read(), 'writer');
  deepEqual(restored(folder), [1, 2, 3]);
  equal(listArchive(folder).length, 1);
});

test('an archive can be in S3, and its errors have no credentials', async t => {
  const top = process.env.srcdir ?? path.join(__dirname, '../../..');
  const mocks = path.join(top, 'tests/engine/s3');
  const server = start(t, 'python3', ['-B', '-c', `import sys; sys.path.append(sys.argv[1])
import mock_s3
store = mock_s3.Store()
store.faults.append(lambda _: mock_s3.error(403, 'AccessDenied', 'the-secret the-token'))
print(store.url, flush=True)
sys.stdin.read()`, mocks]);
  const file = newPath(), url = 's3://bucket/app', endpoint = await server.read();
  match(endpoint, /^http:\/\/127\.0\.0\.1:/);
  const s3 = {
    endpoint, accessKeyId: 'id', secretAccessKey: 'the-secret', sessionToken: 'the-token',
  };
  await rejects(listArchiveAsync(url, { s3 }), error => {
    doesNotMatch(error.stack, /the-secret|the-token/);
    return error.code === 'SQLITE_PERM';
  });
  const archive = await openArchiveAsync(file, url, { s3 });
  insert(file, [1, 2]);
  await archive.closeAsync();
  deepEqual(restored(url, { s3 }), [1, 2]);
});

test('bad arguments of an archive are refused', async () => {
  const file = newPath(), folder = newPath(), copy = newPath(), archive = openArchive(file, folder);
  throws(() => openArchive(file, newPath()), /this process archives/);
  throws(() => openArchive(':memory:', folder), /local file/);
  throws(() => openArchive(file, folder, { retension: 1 }), /unknown option/);
  throws(() => openArchive(file, folder, { interval: 0 }), RangeError);
  throws(() => restoreArchive(folder, file), /exists/);
  throws(() => restoreArchive(folder, copy, { until: new Date(NaN) }), /until/);
  await rejects(restoreArchiveAsync(folder, copy, { until: 99 }), /commit 99/);
  await rejects(restoreArchiveAsync(folder, copy, { signal: AbortSignal.abort() }));
  await rejects(openArchiveAsync(copy, folder), /already holds a database/);
  ok(!fs.existsSync(copy));
  archive.close();
});
