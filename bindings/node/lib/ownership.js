// SPDX-License-Identifier: Apache-2.0
// Decides which asynchronous task may use a connection during db.transactionAsync().
//
// Each such transaction or savepoint is a scope. AsyncLocalStorage carries it into everything that
// its function starts, and all other code is in the root scope. The innermost scope that has begun
// holds the connection. Calls from an outer scope wait in that scope's queue, in FIFO order.
//
// Work that outlives a scope belongs to the enclosing one. After a rollback it can only read,
// because a write or a new transaction would commit a part of the failed one.
'use strict';

const { AsyncLocalStorage, AsyncResource } = require('node:async_hooks');
const { SqliteError, rolledBack } = require('./errors');
const { List } = require('./list');
const { onAbort } = require('./signals');
const { callerWasRefused, leaveRefusedCall } = require('./synchronous-call');

/**
 * @typedef {object} Scope
 * @property {Scope | null} parent
 * @property {'starting' | 'open' | 'committed' | 'failed'} state
 * @property {boolean} isEnding Its commit or rollback is in line, so it takes no more calls.
 * @property {{isDoomed: boolean, isEnding: Promise<void>} | null} seal Set by sealer().
 * @property {{error: unknown} | null} aborted Set by a signal, until the scope has ended.
 * @property {(error: unknown) => void} onAbort
 * @property {List<() => void>} waiters
 * @property {number} childBeganAt When the latest scope directly inside it began.
 */

/** @type {AsyncLocalStorage<Map<Ownership, Scope>>} */
const scopes = new AsyncLocalStorage();

/** @param {Scope | null} parent @param {Scope['state']} state @returns {Scope} */
const newScope = (parent, state) => ({
  parent, state, isEnding: false, aborted: null, onAbort() {}, waiters: new List(), childBeganAt: 0,
  seal: null,
});

/** @param {Scope} scope */
const hasEnded = ({ state }) => state === 'committed' || state === 'failed';

class Ownership {
  #root = newScope(null, 'open');
  #holder = this.#root;
  /** False until the first scope, so that other programs pay for no lookup. */
  isUsed = false;

  /** The caller's innermost scope that has not committed. */
  #inheritedScope() {
    if (!this.isUsed) return this.#root;
    let scope = scopes.getStore()?.get(this) ?? this.#root;
    while (scope.parent && scope.state === 'committed') scope = scope.parent;
    return scope;
  }

  #callerScope() {
    let scope = this.#inheritedScope();
    while (scope.parent && hasEnded(scope)) scope = scope.parent;
    return scope;
  }

  get callerHolds() {
    return this.#callerScope() === this.#holder;
  }

  get callerMayStart() {
    return this.callerHolds && !this.#holder.isEnding;
  }

  get callerTransaction() {
    const scope = this.#callerScope();
    return scope === this.#root ? null : scope;
  }

  get callerWasAborted() {
    return this.#inheritedScope().aborted !== null;
  }

  get callerOutlivedRollback() {
    return this.#inheritedScope().state === 'failed';
  }

  /** Whether the caller's transaction is sealed, and will roll back. */
  get callerIsDoomed() {
    return this.#callerScope().seal?.isDoomed ?? false;
  }

  /**
   * Returns a function that closes the caller's scope before the scope's own function has settled.
   * From then on, asynchronous calls wait for its end. If it is doomed, synchronous writes throw.
   * @param {number} timeout For a scope inside it that is still open.
   * @param {() => void} onTimeout Must abort the scope.
   * @returns {(isDoomed: boolean) => void}
   */
  sealer(timeout, onTimeout) {
    const scope = this.#callerScope();
    return AsyncResource.bind((/** @type {boolean} */ isDoomed) => {
      const end = async () => { scope.isEnding = true; };
      const isEnding = this.whenHeld(end, timeout).catch(() => {
        onTimeout();
        return this.whenHeld(end, Infinity);
      });
      scope.seal = { isDoomed, isEnding };
    });
  }

  /** Whether the connection's transaction, if it has one, is that of a scope. */
  get hasBegun() {
    const { parent, state } = this.#holder;
    return parent !== null && (parent !== this.#root || state !== 'starting');
  }

  /** Throws if the caller is the rest of a function whose transaction was taken away. */
  checkNotRefused() {
    if (callerWasRefused(this)) throw rolledBack();
    const { aborted } = this.#inheritedScope();
    if (aborted) throw aborted.error;
  }

  checkMayBegin() {
    this.checkNotRefused();
    if (this.callerOutlivedRollback) throw rolledBack();
  }

  /** Also throws if an error has ended the caller's transaction. @param {boolean} inTransaction */
  checkNotFailed(inTransaction) {
    this.checkNotRefused();
    if (!inTransaction && this.callerTransaction?.state === 'open') throw rolledBack();
  }

  /** Aborts a scope and those inside it. @param {Scope} outermost @param {unknown} error */
  abort(outermost, error) {
    if (hasEnded(outermost)) return;
    for (let scope = this.#holder; scope.parent; scope = scope.parent) {
      scope.aborted ??= { error };
      scope.onAbort(error);
      if (scope === outermost) break;
    }
  }

  /** Runs `body` in the root scope. @template T @param {() => T} body */
  runInRoot(body) {
    const run = () => leaveRefusedCall(this, body), current = scopes.getStore();
    return current ? scopes.run(new Map(current).set(this, this.#root), run) : run();
  }

  /**
   * Calls `retry` when the caller's scope gets the connection or ends. The timeout applies to each
   * transaction ahead of the caller. Returns a function that ends the wait, as `onTimeout` may.
   * @param {() => void} retry @param {number} timeout @param {(error: Error) => void} onTimeout
   */
  wait(retry, timeout, onTimeout) {
    const scope = this.#callerScope();
    const leave = () => {
      scope.waiters.remove(entry);
      clearTimeout(timer);
    };
    const entry = scope.waiters.add(() => {
      leave();
      retry();
    });
    const checkHolder = () => {
      const remaining = scope.childBeganAt + timeout - performance.now();
      if (remaining > 0) {
        timer = setTimeout(checkHolder, remaining);
      } else if (!scope.isEnding) {
        onTimeout(new SqliteError(
          `another task's transaction has held the connection for ${timeout} ms`, 'SQLITE_BUSY'));
      }
    };
    let timer = timeout === Infinity ? undefined : setTimeout(checkHolder, timeout);
    return leave;
  }

  /**
   * Calls `start` as soon as the caller holds the connection, which may be at once.
   * @template T
   * @param {() => Promise<T>} start @param {number} timeout @param {AbortSignal} [signal]
   * @returns {Promise<T>}
   */
  whenHeld(start, timeout, signal) {
    if (this.callerMayStart) return start();
    return new Promise((resolve, reject) => {
      const context = new AsyncResource('sdb');
      const giveUp = (/** @type {unknown} */ error) => {
        stopListening();
        leave();
        reject(error);
      };
      const stopListening = onAbort(signal, giveUp);
      const leave = this.wait(() => {
        stopListening();
        resolve(context.runInAsyncScope(() => this.whenHeld(start, timeout, signal)));
      }, timeout, giveUp);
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
      scope.aborted = null;
      this.#resumeWaiters();
    }
  }

  #resumeWaiters() {
    const ended = [];
    for (; this.#holder.parent && hasEnded(this.#holder); this.#holder = this.#holder.parent) {
      ended.push(this.#holder);
    }
    const holder = this.#holder;
    while (this.#holder === holder && !holder.isEnding && holder.waiters.first) {
      holder.waiters.first();
    }
    for (const { waiters } of ended) {
      while (waiters.first) waiters.first();
    }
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
