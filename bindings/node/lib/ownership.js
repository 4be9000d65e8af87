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
const { callerWasRefused, leaveRefusedCall } = require('./synchronous-call');

const ROLLED_BACK = "this task's transaction has already ended; " +
  'start work that does not depend on it with outsideTransaction()';

/**
 * @typedef {object} Scope
 * @property {Scope | null} parent
 * @property {'starting' | 'open' | 'committed' | 'failed'} state
 * @property {Set<() => void>} waiters
 * @property {number} childBeganAt When the latest scope directly inside it began.
 */

/** @type {AsyncLocalStorage<Map<Ownership, Scope>>} */
const scopes = new AsyncLocalStorage();

/** @param {Scope | null} parent @param {Scope['state']} state @returns {Scope} */
const newScope = (parent, state) => ({ parent, state, waiters: new Set(), childBeganAt: 0 });
/** The scope of work that a refused synchronous transaction function has started. */
const REFUSED = newScope(null, 'failed');

/** @param {Scope} scope */
const hasEnded = ({ state }) => state === 'committed' || state === 'failed';

class Ownership {
  #root = newScope(null, 'open');
  #holder = this.#root;
  /** False until the first scope, so that other programs pay for no lookup. */
  isUsed = false;

  #callerScope() {
    if (!this.isUsed) return this.#root;
    if (callerWasRefused(this)) return REFUSED;
    let scope = scopes.getStore()?.get(this) ?? this.#root;
    while (scope.parent && scope.state === 'committed') scope = scope.parent;
    return scope;
  }

  get callerHolds() {
    return this.#callerScope() === this.#holder;
  }

  get callerIsInScope() {
    return this.#callerScope() !== this.#root;
  }

  /** Throws if the caller's transaction was rolled back. @param {boolean} inTransaction */
  checkNotFailed(inTransaction) {
    const { state, parent } = this.#callerScope();
    if (state === 'failed' || (parent !== null && state === 'open' && !inTransaction)) {
      throw new TypeError(ROLLED_BACK);
    }
  }

  /** Runs `body` in the root scope. @template T @param {() => T} body */
  runInRoot(body) {
    const run = () => leaveRefusedCall(this, body), current = scopes.getStore();
    return current ? scopes.run(new Map(current).set(this, this.#root), run) : run();
  }

  /**
   * Calls `start` as soon as the caller holds the connection, which may be at once. The timeout
   * applies to each transaction ahead of the caller.
   * @template T
   * @param {() => Promise<T>} start @param {number} timeout @param {AbortSignal} [signal]
   * @returns {Promise<T>}
   */
  whenHeld(start, timeout, signal) {
    const scope = this.#callerScope();
    if (scope === this.#holder) return start();
    if (scope.state === 'failed') return Promise.reject(new TypeError(ROLLED_BACK));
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
      const checkHolder = () => {
        const remaining = scope.childBeganAt + timeout - performance.now();
        if (remaining > 0) timer = setTimeout(checkHolder, remaining);
        else giveUp();
      };
      let timer = timeout === Infinity ? undefined : setTimeout(checkHolder, timeout);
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
    const scope = newScope(this.#holder, 'starting');
    this.#holder.childBeganAt = performance.now();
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
