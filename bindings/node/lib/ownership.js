// SPDX-License-Identifier: Apache-2.0
// Decides which asynchronous task may use a connection during db.transactionAsync().
//
// Each such transaction or savepoint is a scope. AsyncLocalStorage carries it into everything that
// its function starts, and all other code is in the root scope. The innermost scope that has begun
// holds the connection. Calls from an outer scope wait in that scope's queue, in FIFO order.
//
// Work that outlives a committed scope belongs to the enclosing one. Work that outlives a failed
// scope is refused, because it would commit a part of the transaction.
'use strict';

const { AsyncLocalStorage, AsyncResource } = require('node:async_hooks');
const { SqliteError } = require('./errors');

/**
 * @typedef {object} Scope
 * @property {Scope | null} parent
 * @property {'starting' | 'open' | 'committed' | 'failed'} state
 * @property {Set<() => void>} waiters
 */

/** @type {AsyncLocalStorage<Map<Ownership, Scope>>} */
const scopes = new AsyncLocalStorage();

/** @param {Scope} scope */
const hasEnded = ({ state }) => state === 'committed' || state === 'failed';

class Ownership {
  /** @type {Scope} */
  #root = { parent: null, state: 'open', waiters: new Set() };
  #holder = this.#root;
  /** False until the first scope, so that other programs pay for no lookup. */
  isUsed = false;

  #callerScope() {
    let scope = (this.isUsed && scopes.getStore()?.get(this)) || this.#root;
    while (scope.parent && scope.state === 'committed') scope = scope.parent;
    return scope;
  }

  get callerHolds() {
    return this.#callerScope() === this.#holder;
  }

  /** Whether the caller's transaction was rolled back. @param {boolean} inTransaction */
  callerHasFailed(inTransaction) {
    const { state, parent } = this.#callerScope();
    return state === 'failed' || (parent !== null && state === 'open' && !inTransaction);
  }

  /**
   * Calls `start` as soon as the caller holds the connection, which may be at once.
   * @template T
   * @param {() => Promise<T>} start @param {number} timeout @param {AbortSignal} [signal]
   * @returns {Promise<T>}
   */
  whenHeld(start, timeout, signal) {
    const scope = this.#callerScope();
    if (scope === this.#holder) return start();
    if (scope.state === 'failed') {
      return Promise.reject(new TypeError("this task's transaction has already ended"));
    }
    return new Promise((resolve, reject) => {
      const leave = () => {
        scope.waiters.delete(resume);
        clearTimeout(timer);
        signal?.removeEventListener('abort', giveUp);
      };
      const resume = AsyncResource.bind(() => {
        leave();
        resolve(this.whenHeld(start, timeout, signal));
      });
      const giveUp = () => {
        leave();
        reject(signal?.aborted ? signal.reason : new SqliteError(
          `another task's transaction has held the connection for ${timeout} ms`, 'SQLITE_BUSY'));
      };
      const timer = timeout === Infinity ? undefined : setTimeout(giveUp, timeout);
      signal?.addEventListener('abort', giveUp);
      scope.waiters.add(resume);
    });
  }

  /**
   * Runs `body` in a new scope, which has failed unless `body` marks it as committed.
   * @template T @param {(scope: Scope) => Promise<T>} body
   */
  async hold(body) {
    if (!this.callerHolds) throw new Error('only the holder of a connection can begin a scope');
    /** @type {Scope} */
    const scope = { parent: this.#holder, state: 'starting', waiters: new Set() };
    this.#holder = scope;
    this.isUsed = true;
    try {
      return await scopes.run(new Map(scopes.getStore()).set(this, scope), body, scope);
    } finally {
      if (!hasEnded(scope)) scope.state = 'failed';
      this.#resumeWaiters();
    }
  }

  #resumeWaiters() {
    const orphans = [];
    for (; this.#holder.parent && hasEnded(this.#holder); this.#holder = this.#holder.parent) {
      for (const resume of this.#holder.waiters) orphans.push(resume);
    }
    const holder = this.#holder;
    for (const resume of holder.waiters) {
      if (this.#holder !== holder) break;
      resume();
    }
    for (const resume of orphans) resume();
  }

  /** Fails every scope, after the connection has been closed. */
  close() {
    for (let scope = this.#holder; scope.parent; scope = scope.parent) {
      if (!hasEnded(scope)) scope.state = 'failed';
    }
    this.#resumeWaiters();
  }
}

module.exports = { Ownership };
