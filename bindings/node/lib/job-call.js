// SPDX-License-Identifier: Apache-2.0
// What the function of a callback job gets. index.d.ts documents it.
'use strict';

const check = require('./check');
const { SqliteError } = require('./errors');
const { Op } = require('./native');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */

/** As `enum bridged_outcome` in C. */
const Outcome = { SUCCESS: 0, FAILURE: 1, INTERRUPTED: 2, NOT_STARTED: 3 };

/** Reads what put_job_call has written. */
function readLeased() {
  const lease = reader.value();
  return lease === null ? null : {
    lease: String(lease), callback: reader.string(), name: reader.string(),
    payload: reader.string(), key: reader.string(), scheduled: new Date(reader.number()),
    attempt: reader.number(), fence: reader.number(), deadline: new Date(reader.number()),
  };
}

/** @typedef {NonNullable<ReturnType<typeof readLeased>>} Leased */

class JobCall {
  #connection;
  #request;

  /**
   * @param {import('./database').Database} db @param {Connection} connection
   * @param {Leased} leased @param {AbortSignal} signal
   */
  constructor(db, connection, { lease, name, payload, ...attempt }, signal) {
    this.#connection = connection;
    this.#request = [lease, Outcome.SUCCESS, ''];
    this.name = name;
    this.payload = payload;
    Object.assign(this, attempt);
    this.db = db;
    this.signal = signal;
  }

  json() {
    return this.payload ? JSON.parse(this.payload) : undefined;
  }

  #checkInTransaction() {
    if (!this.#connection.callerInTransaction) {
      throw new TypeError("complete() needs the transaction of the job's writes");
    }
  }

  #readCompletion() {
    if (reader.value() !== null) return;
    throw new SqliteError(`this attempt of the job ${this.name} is over: it was already ` +
      'completed, exceeded its timeout, or the job was replaced or deleted', 'SQLITE_ABORT');
  }

  complete() {
    this.#checkInTransaction();
    this.#connection.callWith(Op.recordJob, this.#request);
    this.#readCompletion();
  }

  async completeAsync() {
    this.#checkInTransaction();
    await this.#connection.ask(Op.recordJob, this.#request, () => this.#readCompletion());
  }

  /** @param {unknown} body */
  async transaction(body) {
    const fn = check.callable(body, 'the transaction');
    return this.db.transactionAsync(async () => {
      await this.completeAsync();
      return fn(this.db);
    }, { signal: this.signal });
  }
}

module.exports = { JobCall, Outcome, readLeased };
