// SPDX-License-Identifier: Apache-2.0
// AbortSignals. All waits on a signal share one listener, because adding a listener takes time in
// proportion to their number, and Node.js warns of more than 10.
'use strict';

const check = require('./check');

/** The longest delay that setTimeout() accepts. */
const TIMER_MAX_MS = 2 ** 31 - 1;

/** @type {WeakMap<AbortSignal, {handlers: Set<(reason: unknown) => void>, notify(): void}>} */
const watched = new WeakMap();
const nothing = () => {};

/** Also throws if the signal is aborted. @param {unknown} value */
function checkSignal(value) {
  const signal = /** @type {AbortSignal | undefined} */ (value);
  if (signal != null && typeof signal.addEventListener !== 'function') {
    throw new TypeError('the signal must be an AbortSignal');
  }
  if (signal?.aborted) throw signal.reason;
  return signal;
}

/**
 * Returns a function that removes the handler. The newest handler is called first, so that
 * cancelling one call does not start a later one with the same signal.
 * @param {AbortSignal | undefined} signal @param {(reason: unknown) => void} handler
 */
function onAbort(signal, handler) {
  if (!signal) return nothing;
  const state = watched.get(signal) ?? {
    handlers: new Set(),
    notify() {
      for (const each of [...state.handlers].reverse()) {
        if (state.handlers.has(each)) each(signal.reason);
      }
    },
  };
  watched.set(signal, state);
  if (!state.handlers.size) signal.addEventListener('abort', state.notify);
  state.handlers.add(handler);
  return () => {
    state.handlers.delete(handler);
    if (!state.handlers.size) signal.removeEventListener('abort', state.notify);
  };
}

/**
 * Settles as `work` does, or rejects as soon as the signal aborts.
 * @template T @param {Promise<T>} work @param {unknown} signal @returns {Promise<T>}
 */
function unlessAborted(work, signal) {
  let stopListening = nothing;
  return new Promise((resolve, reject) => {
    work.then(resolve, reject);
    stopListening = onAbort(checkSignal(signal), reject);
  }).finally(() => stopListening());
}

/** Separates `signal` from the options of a method's synchronous form. @param {unknown} options */
function takeSignalOption(options) {
  const given = check.options(options), { signal, ...rest } = given;
  return { signal, rest: 'signal' in given ? rest : given };
}

module.exports = { TIMER_MAX_MS, checkSignal, onAbort, takeSignalOption, unlessAborted };
