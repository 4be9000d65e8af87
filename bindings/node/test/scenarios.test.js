// SPDX-License-Identifier: Apache-2.0
// Runs the scenarios that both packages share. bindings/README.md defines their steps.
'use strict';

const { deepEqual, equal } = require('node:assert/strict');
const { AsyncResource } = require('node:async_hooks');
const path = require('node:path');
const { test } = require('node:test');
const { setTimeout } = require('node:timers/promises');
const { ENDLESS, newPath, open, scalar } = require('./helpers');

const top = process.env.srcdir ?? path.join(__dirname, '../../..');
const SCENARIOS = require(path.resolve(top, 'bindings/scheduler-scenarios.json'));
const QUERY = "SELECT coalesce(group_concat(n), 'none') FROM (SELECT n FROM t ORDER BY n)";
const ERRORS = {
  conflict: /^SQLITE_BUSY_SNAPSHOT/, busy: /^SQLITE_BUSY/, constraint: /^SQLITE_CONSTRAINT/,
  cancelled: /AbortError/, closed: /is not open/, refused: /already ended|another task/,
  failed: /RangeError/,
};

function describe(error) {
  const text = `${error.code} ${error}`;
  return Object.keys(ERRORS).find(name => ERRORS[name].test(text)) ?? text;
}

// Each gets the state of its task, and the step's words after the name.
function callsOn(db, other) {
  const read = sql => {
    const statement = db.prepare(sql).pluck(); // now, because prepare() can block
    return ({ signal }) => statement.getAsync(signal);
  };
  return {
    write: ({ signal }, number) => db.execAsync(`INSERT INTO t VALUES (${number})`, signal),
    read: read(QUERY),
    'main-read': read(`${QUERY} WHERE NOT EXISTS (SELECT * FROM temp.empty)`),
    'endless-read': read(ENDLESS),
    'endless-write': ({ signal }) => db.execAsync(`INSERT INTO t ${ENDLESS}`, signal),
    begin: (task, mode) => db.transactionAsync(() => new Promise((commit, reject) => {
      const fail = () => reject(new RangeError());
      task.onBegun({ commit, fail, inside: new AsyncResource('task') });
    }), { mode, signal: task.signal }),
    retry(task, conflicts, timeout) {
      let attempts = 0;
      return db.runTransaction(() => {
        db.exec(`INSERT INTO t VALUES (${++attempts}); UPDATE hot SET n = n + 1`);
        try {
          if (attempts <= Number(conflicts)) other.exec('UPDATE hot SET n = n + 1');
        } catch (error) {
          equal(error.code, 'SQLITE_BUSY'); // the attempt has the lock
        }
        return attempts;
      }, { timeout: timeout && Number(timeout) });
    },
    close: () => void db.close(),
  };
}

async function play(t, { steps, differs, timeout = 600000, readers = 8 }) {
  const db = open(t, newPath(), { timeout, readers });
  db.exec(`CREATE TABLE t(n UNIQUE); CREATE TABLE hot AS SELECT 0 AS n;
    CREATE TEMP TABLE empty(n)`);
  const other = open(t, db.name, { timeout: 0 }), calls = callsOn(db, other);
  const tasks = new Map(), unchecked = new Set();

  function start(verb, name, ...words) {
    if (verb === 'outside') return db.outsideTransaction(() => start(name, ...words));
    const stop = new AbortController(), task = { stop, signal: stop.signal };
    task.begun = new Promise(resolve => { task.onBegun = resolve; });
    task.end = (async () => calls[verb](task, ...words))()
      .then(result => String(result ?? 'ok'), describe).then(outcome => task.outcome = outcome);
    tasks.set(name, task);
    unchecked.add(name);
  }

  equal(Boolean(differs), steps.some(step => step.includes(': ')));
  for (const step of steps.filter(step => !step.startsWith('python: '))) {
    const [verb, name, ...words] = step.replace('node: ', '').split(' '), task = tasks.get(name);
    if (verb === 'in') {
      (await task.begun).inside.runInAsyncScope(start, null, ...words);
    } else if (verb === 'commit' || verb === 'fail') {
      (await task.begun)[verb]();
    } else if (verb === 'expect') {
      equal(await task.end, words[0], `${step}, but got ${task.outcome}`);
      unchecked.delete(name);
    } else if (verb === 'waits') {
      equal(await setTimeout(8).then(() => task.outcome), undefined, `${step}: ${task.outcome}`);
    } else if (verb === 'cancel') {
      task.stop.abort();
    } else if (verb === 'lock' || verb === 'unlock') {
      other.exec(verb === 'lock' ? 'BEGIN IMMEDIATE' : 'COMMIT');
    } else if (verb === 'stored') {
      equal(scalar(other, QUERY), name, step);
    } else {
      start(verb, name, ...words);
    }
  }
  deepEqual([...unchecked], []);
}

test('the scheduler follows the shared scenarios', async t => {
  for (const [group, scenarios] of Object.entries(SCENARIOS)) {
    for (const scenario of scenarios) {
      await t.test(`${group}: ${scenario.rule}`, { timeout: 60000 }, t => play(t, scenario));
    }
  }
});
