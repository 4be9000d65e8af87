// SPDX-License-Identifier: Apache-2.0
// Scheduled jobs: defining, listing and controlling them. index.d.ts documents the methods.
'use strict';

const check = require('./check');
const { SqliteError } = require('./errors');
const { JobRunner } = require('./job-runner');
const { checkSignal, takeSignalOption } = require('./signals');
const { Statement } = require('./statement');

/** @import { Connection } from './connection' */
/** @typedef {{sql: string, values: unknown[], read: (rows: any[]) => unknown}} Query */

const ACTIONS = ['sql', 'callback', 'queue'];
/** The options, with their names in a definition. @type {Record<string, string>[]} */
const [TEXTS, DURATIONS, TIMES] = [
  { sql: 'sql', callback: 'callback', queue: 'queue', cron: 'cron', timeZone: 'time_zone',
    misfire: 'misfire' },
  { delay: 'in', every: 'every', timeout: 'timeout', retry: 'retry', maxRetry: 'max_retry',
    grace: 'grace', retention: 'retention' },
  { at: 'at', until: 'until' },
];
const OPTIONS = [...Object.keys({ ...TEXTS, ...DURATIONS, ...TIMES }), 'payload', 'maxAttempts'];
const INFO = `SELECT name, state, kind, target, payload, next_ms, last_ms, successes, failures,
  error FROM job_list`;
const HISTORY = `SELECT scheduled_ms, started_ms, ended_ms, attempt, outcome, message
  FROM job_history(?)`;

/** @param {number | null} ms */
const dateOf = ms => ms ? new Date(ms) : null;

/** @param {unknown} value @param {string} what */
function unixMs(value, what) {
  const ms = typeof value === 'number' ? value : /** @type {Date} */ (value)?.getTime?.();
  if (!Number.isSafeInteger(ms)) throw new TypeError(`${what} must be a Date or Unix milliseconds`);
  return ms;
}

/** @param {unknown} payload */
function payloadText(payload) {
  const text = typeof payload === 'string' ? payload : JSON.stringify(payload);
  if (text === undefined) throw new TypeError('"payload" must be a string or a JSON value');
  return text;
}

/** @param {unknown} options */
function definitionOf(options) {
  const given = check.options(options, OPTIONS);
  /** @type {Record<string, unknown>} */
  const definition = {};
  /** @param {Record<string, string>} names @param {(value: unknown, what: string) => any} rule */
  const copy = (names, rule) => {
    for (const [option, member] of Object.entries(names)) {
      if (given[option] != null) definition[member] = rule(given[option], `"${option}"`);
    }
  };
  copy(TEXTS, check.string);
  copy(DURATIONS, (value, what) => `${check.count(value, what)}ms`);
  copy(TIMES, unixMs);
  copy({ maxAttempts: 'max_attempts' }, check.positive);
  copy({ payload: 'payload' }, payloadText);
  if (ACTIONS.filter(action => action in definition).length !== 1) {
    throw new TypeError('a job needs exactly one of "sql", "callback" and "queue"');
  }
  if (!['in', 'at', 'every', 'cron'].some(member => member in definition)) definition.in = '0ms';
  return JSON.stringify(definition);
}

/** @param {any[]} row */
const infoOf = ([name, state, kind, target, payload, next, last, successes, failures, error]) => ({
  name, state, kind, target, payload: payload ?? '', nextRun: dateOf(next), lastRun: dateOf(last),
  successes, failures, error,
});

/** @param {any[]} row */
const attemptOf = ([scheduled, started, ended, attempt, outcome, message]) => ({
  scheduled: dateOf(scheduled), started: dateOf(started), ended: dateOf(ended), attempt, outcome,
  message,
});

/** @param {string} sql @param {Query['read']} read @returns {(...args: unknown[]) => Query} */
const named = (sql, read = () => {}) =>
  (name, ...more) => ({ sql, values: [check.name(name, "a job's name"), ...more], read });

const queries = {
  schedule: named('SELECT job_schedule(?, ?)', ([[next]]) => dateOf(next)),
  delete: named('SELECT job_delete(?)', ([[existed]]) => existed === 1),
  pause: named('SELECT job_pause(?)'),
  resume: named('SELECT job_resume(?)'),
  runNow: named('SELECT job_run_now(?)'),
  get: named(`${INFO}(?)`, ([row]) => infoOf(row)),
  history: named(HISTORY, rows => rows.map(attemptOf)),
  /** @returns {Query} */
  list: () => ({ sql: `${INFO}()`, values: [], read: rows => rows.map(infoOf) }),
};

/** @param {unknown} error */
function ignoreMissing(error) {
  if (!(error instanceof SqliteError && error.message.startsWith('no such job'))) throw error;
}

class Jobs {
  #database;
  #connection;

  /** @param {import('./database').Database} database @param {Connection} connection */
  constructor(database, connection) {
    this.#database = database;
    this.#connection = connection;
  }

  /** @param {string} sql */
  #prepare(sql) {
    return new Statement(null, this.#connection, sql).raw().safeIntegers(false);
  }

  /** @param {Query} query */
  #run({ sql, values, read }) {
    return read(this.#prepare(sql).all(...values));
  }

  /** @param {Query} query @param {unknown} signal */
  async #runAsync({ sql, values, read }, signal) {
    const last = checkSignal(signal) ? [signal] : [];
    return read(await this.#prepare(sql).allAsync(...values, ...last));
  }

  /** @param {unknown} name @param {unknown} options */
  schedule(name, options) {
    return this.#run(queries.schedule(name, definitionOf(options)));
  }

  /** @param {unknown} name @param {unknown} options */
  async scheduleAsync(name, options) {
    const { signal, rest } = takeSignalOption(options);
    return this.#runAsync(queries.schedule(name, definitionOf(rest)), signal);
  }

  /** @param {unknown} name */
  delete(name) {
    return this.#run(queries.delete(name));
  }

  /** @param {unknown} name @param {unknown} [signal] */
  async deleteAsync(name, signal) {
    return this.#runAsync(queries.delete(name), signal);
  }

  /** @param {unknown} name */
  pause(name) {
    this.#run(queries.pause(name));
  }

  /** @param {unknown} name @param {unknown} [signal] */
  async pauseAsync(name, signal) {
    await this.#runAsync(queries.pause(name), signal);
  }

  /** @param {unknown} name */
  resume(name) {
    this.#run(queries.resume(name));
  }

  /** @param {unknown} name @param {unknown} [signal] */
  async resumeAsync(name, signal) {
    await this.#runAsync(queries.resume(name), signal);
  }

  /** @param {unknown} name */
  runNow(name) {
    this.#run(queries.runNow(name));
  }

  /** @param {unknown} name @param {unknown} [signal] */
  async runNowAsync(name, signal) {
    await this.#runAsync(queries.runNow(name), signal);
  }

  /** @param {unknown} name */
  get(name) {
    try {
      return this.#run(queries.get(name));
    } catch (error) {
      return ignoreMissing(error);
    }
  }

  /** @param {unknown} name @param {unknown} [signal] */
  async getAsync(name, signal) {
    return this.#runAsync(queries.get(name), signal).catch(ignoreMissing);
  }

  list() {
    return this.#run(queries.list());
  }

  /** @param {unknown} [signal] */
  async listAsync(signal) {
    return this.#runAsync(queries.list(), signal);
  }

  /** @param {unknown} name */
  history(name) {
    return this.#run(queries.history(name));
  }

  /** @param {unknown} name @param {unknown} [signal] */
  async historyAsync(name, signal) {
    return this.#runAsync(queries.history(name), signal);
  }

  /** @param {unknown} [callbacks] @param {unknown} [options] */
  start(callbacks, options) {
    return new JobRunner(this.#database, this.#connection, callbacks, options, false);
  }

  /** @param {unknown} [callbacks] @param {unknown} [options] */
  async work(callbacks, options) {
    if (this.#connection.callerInTransaction) {
      throw new TypeError('cannot wait for jobs within a transaction');
    }
    await new JobRunner(this.#database, this.#connection, callbacks, options, true).wait();
  }
}

module.exports = { Jobs };
