// SPDX-License-Identifier: Apache-2.0
// User-defined scalar, aggregate and window functions.
'use strict';

const { Callback } = require('./callbacks');
const check = require('./check');
const { Op } = require('./native');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */

const SCALAR = 0, AGGREGATE = 1, WINDOW = 2;
const ARGUMENTS_MAX = 100;

/** @param {Function} fn @param {number} ignored Leading parameters that are not SQL's. */
function arityOf(fn, ignored) {
  const length = check.count(fn.length, "a function's length", ARGUMENTS_MAX + ignored);
  return Math.max(length - ignored, 0);
}

/**
 * @param {Connection} connection @param {unknown} name @param {Record<string, unknown>} options
 * @param {number} kind @param {() => number} arity @param {(kind: number) => unknown[]} call
 */
function define(connection, name, options, kind, arity, call) {
  const definition = [
    kind, check.name(name, "a function's name"), check.flag(options, 'varargs') ? null : arity(),
    Number(check.flag(options, 'deterministic')), Number(check.flag(options, 'directOnly')),
  ];
  connection.ready();
  connection.checkNotIterating();
  connection.call(Op.defineFunction, connection.callbacks.add({ call }), ...definition);
}

/**
 * @param {Connection} connection @param {unknown} name @param {Record<string, unknown>} options
 * @param {Function} fn
 */
function defineScalar(connection, name, options, fn) {
  const bigints = check.flag(options, 'safeIntegers', connection.bigints);
  define(connection, name, options, SCALAR, () => arityOf(fn, 0),
    () => [fn(...reader.list(bigints))]);
}

/** @param {Connection} connection @param {unknown} name @param {Record<string, unknown>} options */
function defineAggregate(connection, name, options) {
  const start = 'start' in options ? options.start : null;
  if (typeof start === 'function') check.synchronous(start, 'the option "start"');
  const step = check.synchronous(options.step, 'the option "step"');
  const inverse = check.optional(check.synchronous, options.inverse, 'the option "inverse"');
  const result = check.optional(check.synchronous, options.result, 'the option "result"');
  const bigints = check.flag(options, 'safeIntegers', connection.bigints);
  /** @type {Map<number, unknown>} */
  const totals = new Map();
  /** The results of the windows that have not changed since. @type {Map<number, unknown[]>} */
  const answers = new Map();
  let lastGroup = 0;

  /** @param {number} kind */
  function call(kind) {
    const known = reader.number(), args = reader.list(bigints), group = known || ++lastGroup;
    let total = totals.get(group);
    const previous = answers.get(group);
    answers.delete(group);
    if (kind === Callback.FINISH) totals.delete(group);
    // A statement that has failed still finishes its groups.
    if (connection.callbacks.thrown) throw connection.callbacks.thrown.error;
    if (kind === Callback.FINISH && previous) return previous;
    if (!known) total = typeof start === 'function' ? start() : start;
    const update = kind === Callback.STEP ? step : kind === Callback.INVERSE ? inverse : null;
    const updated = update?.(total, ...args);
    const answer = update ? [group] : [group, result ? result(total) : total];
    if (kind !== Callback.FINISH) totals.set(group, updated === undefined ? total : updated);
    if (kind === Callback.VALUE) answers.set(group, answer);
    return answer;
  }

  define(connection, name, options, inverse ? WINDOW : AGGREGATE,
    () => Math.max(arityOf(step, 1), inverse ? arityOf(inverse, 1) : 0), call);
}

module.exports = { defineScalar, defineAggregate };
