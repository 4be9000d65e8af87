// SPDX-License-Identifier: Apache-2.0
// Runs an async function in a transaction. ownership.js keeps other tasks out of it.
'use strict';

const { AsyncResource } = require('node:async_hooks');
const check = require('./check');
const { Op } = require('./native');
const { Access } = require('./scheduler');
const { checkSignal, onAbort } = require('./signals');

/** @import { Connection } from './connection' */
/** @import { Task } from './session' */
/** @import { Scope } from './ownership' */

const SAVEPOINT = '"sdb async transaction"';

class AsyncTransaction {
  #connection;
  #scope;
  #isNested;
  #isCommitting = false;
  /** @type {Set<unknown>} The iterators that were open before it, which unsafeMode() allows. */
  #earlier = new Set();

  /** @param {Connection} connection @param {Scope} scope */
  constructor(connection, scope) {
    this.#connection = connection;
    this.#scope = scope;
    this.#isNested = Boolean(scope.parent?.parent);
  }

  /** @param {string} sql */
  #request(sql) {
    this.#connection.request(Op.exec).value(sql);
  }

  /** @param {string} mode @returns {Task<void>} */
  *#begin(mode) {
    const connection = this.#connection;
    if (this.#isNested && (this.#scope.parent?.state !== 'open' || !connection.inTransaction)) {
      throw new TypeError('the enclosing transaction has already ended');
    }
    if (!this.#isNested && connection.inTransaction) {
      throw new TypeError('transactionAsync() cannot join a transaction that BEGIN has opened');
    }
    connection.checkMayWrite();
    this.#earlier = new Set(connection.iterators);
    connection.isBeginning = true;
    try {
      yield this.#request(this.#isNested ? `SAVEPOINT ${SAVEPOINT}` : `BEGIN ${mode}`);
    } finally {
      connection.isBeginning = false;
    }
    this.#scope.state = 'open';
  }

  /** One job, so that no call can run between a failed commit and the rollback. */
  *#end(/** @type {boolean} */ commits) {
    try {
      this.#connection.expireIterators(this.#earlier);
      this.#connection.clearStaleSlots(); // COMMIT would read their queries to the end
      if (!commits) return;
      this.#connection.ownership.checkNotFailed(this.#connection.inTransaction);
      this.#isCommitting = !this.#isNested;
      yield this.#request(this.#isNested ? `RELEASE ${SAVEPOINT}` : 'COMMIT');
      this.#scope.state = 'committed';
    } finally {
      this.#isCommitting = false;
      if (this.#scope.state !== 'committed') yield* this.#rollBack();
    }
  }

  *#rollBack() {
    this.#scope.state = 'failed';
    if (!this.#connection.inTransaction) return;
    if (this.#isNested) yield this.#request(`ROLLBACK TO ${SAVEPOINT}; RELEASE ${SAVEPOINT}`);
    else yield this.#connection.request(Op.rollBack);
  }

  /** Settles as `body` does, or at once when the scope is aborted. @param {Function} body */
  #call(body) {
    const scope = this.#scope, context = new AsyncResource('sdb');
    /** @param {unknown} listener */
    const bind = listener =>
      context.bind(/** @type {() => unknown} */ (check.callable(listener, 'the listener')));
    if (scope.aborted) throw scope.aborted.error;
    return new Promise((resolve, reject) => {
      scope.onAbort = reject;
      Promise.resolve(body({ bind })).then(resolve, reject);
    });
  }

  /** @param {Function} body @param {string} mode @param {AbortSignal} [signal] */
  async run(body, mode, signal) {
    const connection = this.#connection;
    const stopListening = onAbort(signal, reason => {
      connection.ownership.abort(this.#scope, reason);
      connection.scheduler.cancelAborted();
      if (this.#isCommitting) connection.interrupt(reason);
    });
    try {
      await connection.submit(Access.WRITE, () => this.#begin(mode));
      return await this.#callAndEnd(body);
    } finally {
      stopListening();
    }
  }

  /** @param {Function} body */
  async #callAndEnd(body) {
    const connection = this.#connection;
    let result;
    try {
      result = await this.#call(body);
    } catch (error) {
      await this.#finish(false).catch(failure => {
        // Otherwise the transaction was already gone, and `error` tells why.
        if (connection.inTransaction) throw new AggregateError([error, failure], 'rollback failed');
      });
      throw error;
    }
    await this.#finish(true);
    return result;
  }

  /** Waits for the savepoints that the function has left running. @param {boolean} commits */
  #finish(commits) {
    const end = async () => {
      this.#scope.isEnding = true;
      await this.#connection.submit(Access.CONTROL, () => this.#end(commits));
    };
    const { seal } = this.#scope;
    return seal ? seal.isEnding.then(end) : this.#connection.ownership.whenHeld(end, Infinity);
  }
}

/** @param {Connection} connection @param {unknown} body @param {unknown} options */
async function transactionAsync(connection, body, options) {
  const fn = check.callable(body, 'the transaction'), { ownership } = connection;
  const given = check.options(options, ['mode', 'signal']), signal = checkSignal(given.signal);
  const mode =
    check.choice(given.mode ?? 'immediate', 'the option "mode"', ['immediate', 'deferred']);
  connection.checkMaySubmit();
  ownership.checkMayBegin();
  return ownership.whenHeld(async () => {
    ownership.checkMayBegin();
    return ownership.hold(scope => new AsyncTransaction(connection, scope).run(fn, mode, signal));
  }, connection.timeout, signal);
}

/** @param {Connection} connection @param {unknown} body */
function outsideTransaction(connection, body) {
  const fn = check.callable(body, 'the argument');
  connection.checkOpen();
  if (connection.transactionFunctions) {
    throw new TypeError('a synchronous transaction function cannot leave its transaction');
  }
  return connection.ownership.runInRoot(() => fn());
}

module.exports = { outsideTransaction, transactionAsync };
