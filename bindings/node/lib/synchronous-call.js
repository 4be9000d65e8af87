// SPDX-License-Identifier: Apache-2.0
// Calls the function of a synchronous transaction, and refuses it if it returns a promise.
//
// By then it has started work that would commit the rest of the transaction. AsyncLocalStorage
// marks that work, so that the connection can refuse it. The storage slows every promise in the
// process, so it is disabled soon after a transaction, unless a call has been refused.
'use strict';

const { AsyncLocalStorage } = require('node:async_hooks');
const { setTimeout } = require('node:timers');
const { isAsyncFunction, isPromise } = require('node:util').types;

/** Enabling the storage costs as much as a small transaction, so several share that cost. */
const DISABLE_DELAY_MS = 10;
const RETURNS_PROMISE = 'Transaction function cannot return a promise; use transactionAsync()';

/** @import { Ownership } from './ownership' */
/** @typedef {{ownership: Ownership | null, isRefused: boolean}} Call null: it ended normally */

/** @type {AsyncLocalStorage<Call[]>} */
const calls = new AsyncLocalStorage();
let hasRefused = false, isEnabled = false;

function disableIfUnused() {
  if (hasRefused) return;
  isEnabled = false;
  calls.disable();
}

/** @param {Function} body */
function checkNotAsync(body) {
  if (isAsyncFunction(body)) throw new TypeError(RETURNS_PROMISE);
}

/**
 * @param {Ownership} ownership @param {Function} body @param {unknown} self
 * @param {unknown[]} args
 */
function callSynchronous(ownership, body, self, args) {
  /** @type {Call} */
  const call = { ownership, isRefused: false };
  const enclosing = calls.getStore()?.filter(outer => outer.ownership) ?? [];
  if (!isEnabled) setTimeout(disableIfUnused, DISABLE_DELAY_MS).unref();
  isEnabled = true;
  try {
    const result = calls.run([...enclosing, call], () => Reflect.apply(body, self, args));
    if (typeof result?.then !== 'function') return result;
    call.isRefused = hasRefused = ownership.isUsed = true;
    // The caller never gets this promise, so it could not handle the rejection that follows.
    if (isPromise(result)) result.catch(() => {});
    throw new TypeError(RETURNS_PROMISE);
  } finally {
    if (!call.isRefused) call.ownership = null;
  }
}

/** Whether a refused function started the caller. @param {Ownership} ownership */
function callerWasRefused(ownership) {
  return hasRefused &&
    (calls.getStore() ?? []).some(call => call.isRefused && call.ownership === ownership);
}

/** @template T @param {Ownership} ownership @param {() => T} body */
function leaveRefusedCall(ownership, body) {
  if (!callerWasRefused(ownership)) return body();
  return calls.run((calls.getStore() ?? []).filter(call => call.ownership !== ownership), body);
}

module.exports = { callSynchronous, callerWasRefused, checkNotAsync, leaveRefusedCall };
