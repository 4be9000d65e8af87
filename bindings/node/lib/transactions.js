// SPDX-License-Identifier: Apache-2.0
// Runs functions in transactions, and in savepoints if a transaction is open.
'use strict';

const { isBusy, rolledBack } = require('./errors');
const { Op } = require('./native');
const { Statement } = require('./statement');
const { callSynchronous, checkNotAsync } = require('./synchronous-call');

const SAVEPOINT = '"sdb transaction"';

/** @param {number} ms */
const sleep = ms => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

class Transactions {
  #connection;
  /** @type {Map<string, Statement>} */
  #statements = new Map();

  /** @param {import('./connection').Connection} connection */
  constructor(connection) {
    this.#connection = connection;
  }

  /** @param {string} sql */
  #execute(sql) {
    let statement = this.#statements.get(sql);
    if (!statement) {
      this.#statements.set(sql, statement = new Statement(null, this.#connection, sql));
    }
    statement.run();
  }

  /** @param {string | null} sql */
  #begin(sql) {
    const connection = this.#connection;
    connection.isBeginning = true;
    try {
      if (sql) this.#execute(sql);
      else connection.call(Op.beginConcurrent);
    } finally {
      connection.isBeginning = false;
    }
  }

  /**
   * Calls `body`, and ends the iterators that it leaves open.
   * @param {Function} body @param {unknown} self @param {unknown[]} args
   */
  #callBody(body, self, args) {
    const connection = this.#connection;
    const earlier = connection.iterators.size ? new Set(connection.iterators) : null;
    connection.transactionFunctions++;
    try {
      return callSynchronous(connection.ownership, body, self, args);
    } finally {
      connection.transactionFunctions--;
      connection.expireIterators(earlier);
    }
  }

  /**
   * @param {string | null} begin null begins a concurrent transaction
   * @param {Function} body @param {unknown} [self] @param {unknown[]} args
   */
  run(begin, body, self, args = []) {
    const connection = this.#connection;
    checkNotAsync(body);
    connection.ready();
    if (connection.refusesWrites) throw rolledBack();
    const isNested = connection.inTransaction;
    connection.checkMayWrite();
    if (isNested) this.#execute(`SAVEPOINT ${SAVEPOINT}`);
    else this.#begin(begin);
    try {
      const result = this.#callBody(body, self, args);
      this.#execute(isNested ? `RELEASE ${SAVEPOINT}` : 'COMMIT');
      return result;
    } catch (error) {
      if (connection.inTransaction) {
        this.#execute(isNested ? `ROLLBACK TO ${SAVEPOINT}` : 'ROLLBACK');
        if (isNested) this.#execute(`RELEASE ${SAVEPOINT}`);
      }
      throw error;
    }
  }

  /** If `body` catches an error that ended the transaction, its later calls throw. */
  #callGuarded(/** @type {Function} */ body) {
    const connection = this.#connection, { needsTransaction } = connection;
    connection.needsTransaction = true;
    try {
      return body();
    } finally {
      connection.needsTransaction = needsTransaction;
    }
  }

  /**
   * Only the outermost transaction can get a newer snapshot.
   * @param {Function} body @param {number} [timeout]
   */
  runWithRetries(body, timeout) {
    const connection = this.#connection;
    const firstBegun = performance.now();
    checkNotAsync(body);
    connection.ready();
    const isNested = connection.inTransaction;
    for (let attempt = 0, longest = 0, locks = false; ; attempt++) {
      let begun = performance.now();
      let isRequesting = attempt > 0;
      try {
        // Priority also stops the writers that ignore the write lock.
        if (attempt) connection.call(Op.requestPriority, attempt, Math.ceil(longest));
        return this.run(locks ? 'BEGIN IMMEDIATE' : null, () => {
          begun = performance.now();
          isRequesting = false;
          return this.#callGuarded(body);
        });
      } catch (error) {
        if (isRequesting) connection.call(Op.requestPriority, 0, 0); // BEGIN has failed
        if (!isBusy(error) || isNested) throw error;
        longest = Math.max(longest, performance.now() - begun);
        const spentUs = Math.floor((performance.now() - firstBegun) * 1000);
        const decision = connection.call(Op.afterConflict, attempt + 1, spentUs, timeout ?? null);
        const pause = decision.value();
        if (pause === null) throw error;
        locks = Boolean(decision.number());
        if (pause) sleep(Number(pause));
      }
    }
  }

  /** Returns what db.transaction() does. @param {unknown} database @param {Function} body */
  wrap(database, body) {
    const transactions = this;
    /** @param {string} begin */
    const variant = begin => ({
      /** @this {unknown} @param {unknown[]} args */
      value: function transaction(...args) {
        return transactions.run(begin, body, this, args);
      },
    });
    const variants = {
      default: variant('BEGIN'),
      deferred: variant('BEGIN DEFERRED'),
      immediate: variant('BEGIN IMMEDIATE'),
      exclusive: variant('BEGIN EXCLUSIVE'),
    };
    const properties = { ...variants, database: { value: database, enumerable: true } };
    for (const { value } of Object.values(variants)) Object.defineProperties(value, properties);
    return variants.default.value;
  }
}

module.exports = { Transactions };
