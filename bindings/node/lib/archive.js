// SPDX-License-Identifier: Apache-2.0
// Continuous archiving to a folder or to S3, and restores. index.d.ts documents them.
//
// Requests run on connections to ":memory:", which only lend their threads. So they wait for no
// transaction or query of the program.
'use strict';

const path = require('node:path');
const check = require('./check');
const { Connection } = require('./connection');
const { SqliteError } = require('./errors');
const { Op } = require('./native');
const { TIMER_MAX_MS, checkSignal, takeSignalOption, unlessAborted } = require('./signals');
const { reader } = require('./wire');

const TIMEOUT_MS = 10_000;
const S3_OPTIONS = ['endpoint', 'region', 'accessKeyId', 'secretAccessKey', 'sessionToken',
  'profile', 'caBundle'];
const OPEN_OPTIONS = ['key', 's3', 'replace', 'interval', 'checkpointInterval', 'retention',
  'backlogBytes', 'closeTimeout'];

/** Archiving does not depend on the program keeping a reference. @type {Set<Archive>} */
const openArchives = new Set();
/** Each settles when a closeAsync() has ended or timed out. @type {Set<Promise<unknown>>} */
const closes = new Set();
const nothing = () => {};

function closeAll() {
  for (const archive of openArchives) {
    try {
      archive.close();
    } catch (error) {
      console.error(`sdb: the last commits are not archived: ${error}`);
    }
  }
}

/** Ends the process by a signal, which emits no 'exit'. @param {NodeJS.Signals} signal */
async function closeArchivesAndRaise(signal) {
  while (closes.size) await Promise.all(closes);
  closeAll();
  process.kill(process.pid, signal);
}

/** @param {Promise<unknown>} closing @param {number} timeout */
function trackClose(closing, timeout) {
  /** @type {NodeJS.Timeout | undefined} */
  let timer;
  const expiry = new Promise(resolve => timer = setTimeout(resolve, timeout));
  /** @type {Promise<unknown>} */
  const ended = Promise.race([closing.catch(nothing), expiry]).then(() => {
    clearTimeout(timer);
    closes.delete(ended);
  });
  closes.add(ended);
}

function newCarrier() {
  const carrier = new Connection();
  try {
    carrier.call(Op.open, ':memory:', 0, 0, 0, 0, 0, null, null, 0, 'auto');
  } catch (error) {
    carrier.close();
    throw error;
  }
  return carrier;
}

/** @template T @param {number} operation @param {unknown[]} values @param {() => T} read */
function callOnce(operation, values, read) {
  const carrier = newCarrier();
  try {
    carrier.callWith(operation, values);
    return read();
  } finally {
    carrier.close();
  }
}

/**
 * Closes the carrier afterwards.
 * @template T @param {Connection} carrier @param {number} operation @param {unknown[]} values
 * @param {() => T} read @param {unknown} [signal]
 */
function askOnce(carrier, operation, values, read, signal) {
  return carrier.ask(operation, values, read, signal).finally(() => carrier.close());
}

/** The URL and the fields of sdb_s3_options. @param {unknown} location @param {unknown} s3 */
function readStore(location, s3) {
  if (Op.openArchive === undefined) {
    throw new TypeError('this package was built without the feature "archive"');
  }
  const name = check.name(location, "the archive's location");
  const given = check.options(s3, S3_OPTIONS);
  return [name.includes('://') ? name.replace(/\/+$/, '') : `file://${path.resolve(name)}`,
    ...S3_OPTIONS.map(key => check.optional(check.string, given[key], `the option "${key}"`))];
}

/** @param {unknown} value */
const readTimeout = value => check.count(value ?? TIMEOUT_MS, 'the timeout', TIMER_MAX_MS);
/** @param {number} ms */
const dateOrNull = ms => ms ? new Date(ms) : null;

class Archive {
  #carrier;
  #closeTimeout;
  /** Flushes share one thread. A caller joins the batch that has not started yet. */
  #lastBatch = Promise.resolve();
  /** @type {number | null} null once that batch has started. */
  #batchDeadline = null;
  /** @type {Set<Promise<unknown>>} */
  #pending = new Set();

  /** @param {Connection} carrier It has the archive. @param {number} closeTimeout */
  constructor(carrier, closeTimeout) {
    this.#carrier = carrier;
    this.#closeTimeout = closeTimeout;
    if (!openArchives.size) process.on('exit', closeAll);
    openArchives.add(this);
  }

  get open() {
    return openArchives.has(this);
  }

  #checkOpen() {
    if (!this.open) throw new TypeError('the archive is closed');
  }

  /** @param {Promise<void>} work */
  #track(work) {
    /** @type {Promise<unknown>} */
    const settled = work.catch(nothing).then(() => this.#pending.delete(settled));
    this.#pending.add(settled);
    return work;
  }

  /** Leaves this.#carrier idle. @param {number} operation @param {unknown[]} values */
  async #ask(operation, values) {
    this.#carrier.checkOpen();
    const carrier = newCarrier();
    carrier.call(Op.shareArchive, this.#carrier.id);
    return askOnce(carrier, operation, values, nothing);
  }

  status() {
    this.#checkOpen();
    return this.#status();
  }

  #status() {
    this.#carrier.call(Op.statArchive);
    return {
      role: reader.string(), error: reader.string() || null, hasGap: reader.number() !== 0,
      commit: reader.number(), commitTime: dateOrNull(reader.number()), lag: reader.number(),
      backlogBytes: reader.number(), checkpointCommit: reader.number(),
      checkpointTime: dateOrNull(reader.number()), errorCount: reader.number(),
    };
  }

  /** @param {unknown} [options] */
  flush(options) {
    this.#checkOpen();
    this.#carrier.call(Op.flushArchive, readTimeout(check.options(options, ['timeout']).timeout));
  }

  /** @param {number} timeout */
  #joinBatch(timeout) {
    if (this.#batchDeadline === null) {
      this.#lastBatch = this.#track(this.#lastBatch.catch(nothing).then(() => {
        const left = Math.max(Math.ceil(Number(this.#batchDeadline) - performance.now()), 0);
        this.#batchDeadline = null;
        return this.#ask(Op.flushArchive, [left]);
      }));
    }
    this.#batchDeadline = Math.max(this.#batchDeadline ?? 0, performance.now() + timeout);
    return this.#lastBatch;
  }

  /** @param {unknown} [options] @returns {Promise<void>} */
  async flushAsync(options) {
    const given = check.options(options, ['timeout', 'signal']);
    const timeout = readTimeout(given.timeout), signal = checkSignal(given.signal);
    this.#checkOpen();
    /** @type {NodeJS.Timeout | undefined} */
    let timer;
    const expiry = new Promise(resolve => timer = setTimeout(resolve, timeout)).then(() => {
      const cause = this.open && this.#status().error;
      throw new SqliteError(`timed out waiting for the archive${cause ? `: ${cause}` : ''}`,
        'SQLITE_BUSY');
    });
    await unlessAborted(Promise.race([this.#joinBatch(timeout), expiry]), signal)
      .finally(() => clearTimeout(timer));
  }

  checkpoint() {
    this.#checkOpen();
    this.#carrier.call(Op.checkpointArchive);
  }

  async checkpointAsync() {
    this.#checkOpen();
    await this.#track(this.#ask(Op.checkpointArchive, []));
  }

  /** Returns whether it was open. */
  #beginClose() {
    const wasOpen = openArchives.delete(this);
    if (!openArchives.size) process.off('exit', closeAll);
    return wasOpen;
  }

  close() {
    if (!this.#beginClose()) return;
    try {
      this.#carrier.call(Op.closeArchive, this.#closeTimeout);
    } finally {
      this.#carrier.close();
    }
  }

  async closeAsync() {
    if (!this.#beginClose()) return;
    const closing = Promise.all(this.#pending)
      .then(() => askOnce(this.#carrier, Op.closeArchive, [this.#closeTimeout], nothing));
    trackClose(closing, this.#closeTimeout);
    await closing;
  }
}

/** @param {unknown} file @param {unknown} location @param {unknown} options */
function readOpenRequest(file, location, options) {
  const given = check.options(options, OPEN_OPTIONS);
  const closeTimeout = readTimeout(given.closeTimeout);
  const [interval, ...limits] = ['interval', 'checkpointInterval', 'retention', 'backlogBytes']
    .map(key => check.optional(check.positive, given[key], `the option "${key}"`) ?? 0);
  const values = [...readStore(location, given.s3), check.name(file, 'the file name').trim(),
    check.key(given.key), Number(check.flag(given, 'replace')), Math.min(interval, TIMER_MAX_MS),
    Math.max(closeTimeout, 1), ...limits];
  return { values, closeTimeout };
}

/** @param {Connection} carrier @param {unknown} file @param {number} closeTimeout */
function finishOpen(carrier, file, closeTimeout) {
  const archive = new Archive(carrier, closeTimeout), { hasGap, role } = archive.status();
  if (hasGap && role === 'writer') {
    process.emitWarning(`${file} was changed without its archive, which now has those changes, ` +
      'but cannot restore a moment among them', { code: 'SDB_ARCHIVE_GAP' });
  }
  return archive;
}

/** @param {unknown} file @param {unknown} location @param {unknown} [options] */
function openArchive(file, location, options) {
  const { values, closeTimeout } = readOpenRequest(file, location, options), carrier = newCarrier();
  try {
    carrier.callWith(Op.openArchive, values);
  } catch (error) {
    carrier.close();
    throw error;
  }
  return finishOpen(carrier, file, closeTimeout);
}

/** @param {unknown} file @param {unknown} location @param {unknown} [options] */
async function openArchiveAsync(file, location, options) {
  const { values, closeTimeout } = readOpenRequest(file, location, options), carrier = newCarrier();
  await carrier.callAsync(Op.openArchive, values).catch(error => {
    carrier.close();
    throw error;
  });
  return finishOpen(carrier, file, closeTimeout);
}

/** @param {unknown} file @param {unknown} [options] */
function forgetArchive(file, options) {
  const { key } = check.options(options, ['key']);
  callOnce(Op.forgetArchive, [check.name(file, 'the file name'), check.key(key)], nothing);
}

/** @param {unknown} location @param {unknown} file @param {unknown} options */
function readRestoreRequest(location, file, options) {
  const given = check.options(options, ['until', 'key', 's3', 'partial']), { until } = given;
  const isTime = until instanceof Date;
  const target = check.optional(check.positive, isTime ? until.getTime() : until,
    'the option "until"') ?? 0;
  return [...readStore(location, given.s3), check.name(file, 'the file name'), check.key(given.key),
    isTime ? 0 : target, isTime ? target : 0, Number(check.flag(given, 'partial'))];
}

const readRestored = () =>
  ({ commit: reader.number(), time: new Date(reader.number()), endsEarly: reader.number() !== 0 });

/** @param {unknown} location @param {unknown} file @param {unknown} [options] */
function restoreArchive(location, file, options) {
  return callOnce(Op.restoreArchive, readRestoreRequest(location, file, options), readRestored);
}

/** @param {unknown} location @param {unknown} file @param {unknown} [options] */
async function restoreArchiveAsync(location, file, options) {
  const { signal, rest } = takeSignalOption(options);
  const values = readRestoreRequest(location, file, rest);
  return askOnce(newCarrier(), Op.restoreArchive, values, readRestored, signal);
}

function readGenerations() {
  const numbers = reader.list().map(Number), generations = [];
  while (numbers.length) {
    const [firstCommit, firstMs, lastCommit, lastMs, missingObjects, starts] = numbers.splice(0, 6);
    generations.push({
      firstCommit, firstTime: new Date(firstMs), lastCommit, lastTime: new Date(lastMs),
      missingObjects, startsHistory: starts !== 0,
    });
  }
  return generations;
}

/** @param {unknown} location @param {unknown} [options] */
function listArchive(location, options) {
  const store = readStore(location, check.options(options, ['s3']).s3);
  return callOnce(Op.listArchive, store, readGenerations);
}

/** @param {unknown} location @param {unknown} [options] */
async function listArchiveAsync(location, options) {
  const { s3, signal } = check.options(options, ['s3', 'signal']), store = readStore(location, s3);
  return askOnce(newCarrier(), Op.listArchive, store, readGenerations, signal);
}

module.exports = {
  closeArchivesAndRaise, listArchive, listArchiveAsync, openArchive, openArchiveAsync,
  forgetArchive, restoreArchive, restoreArchiveAsync,
};
