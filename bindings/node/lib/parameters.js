// SPDX-License-Identifier: Apache-2.0
// Matches the arguments of a call to the parameters of a statement.
'use strict';

const { types } = require('node:util');
const { isPlainObject } = require('./check');
const { wrapNested } = require('./nested');
const { VECTOR_ARRAYS, checkParameter, elementOf } = require('./wire');

/** @param {unknown} value */
const isScalar = value => typeof value !== 'object' || value === null || ArrayBuffer.isView(value);

class Parameters {
  /**
   * @param {(string | null)[]} names With their prefixes; null for `?`.
   * @param {boolean} takesNested Whether arrays and objects are values: in the standard dialect.
   */
  constructor(names, takesNested = false) {
    this.takesNested = takesNested;
    this.keys = names.map(name => name && name.slice(1));
    this.hasNames = names.some(name => name !== null);
  }

  /**
   * Returns a value for each parameter. The arguments are values or arrays of values for the
   * anonymous parameters, and at most one object for the named ones.
   * @param {unknown[]} args
   */
  match(args) {
    if (!this.hasNames && args.length === this.keys.length && args.every(isScalar)) return args;
    const anonymous = [];
    let named = null;
    for (const arg of args) {
      if (Array.isArray(arg)) {
        for (let i = 0; i < arg.length; i++) anonymous.push(arg[i]);
      } else if (isPlainObject(arg)) {
        if (named) throw new TypeError('named parameters must be given in a single object');
        named = arg;
      } else {
        checkParameter(arg);
        anonymous.push(arg);
      }
    }
    return this.#merge(anonymous, named);
  }

  /** @param {unknown[]} anonymous @param {Record<string, unknown> | null} named */
  #merge(anonymous, named) {
    const { keys } = this, values = new Array(keys.length);
    let used = 0;
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i];
      if (key === null) values[i] = anonymous[used++];
      else if (named && Object.hasOwn(named, key)) values[i] = named[key];
      else if (named) throw new RangeError(`Missing named parameter "${key}"`);
    }
    if (used < anonymous.length) throw new RangeError('Too many parameter values were provided');
    if (this.hasNames && !named) throw new TypeError('Missing named parameters');
    if (used > anonymous.length) throw new RangeError('Too few parameter values were provided');
    return this.takesNested ? values.map(wrapNested) : values;
  }
}

/** @param {unknown} value */
function copyValue(value) {
  if (typeof value !== 'object') return value;
  if (types.isDate(value)) return new Date(value);
  if (!ArrayBuffer.isView(value)) return value;
  const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice();
  const element = elementOf(value);
  if (element < 0) return bytes;
  return new (Reflect.get(globalThis, VECTOR_ARRAYS[element]))(bytes.buffer);
}

/** Checks values that are used later, and copies those that can change. */
function retain(/** @type {unknown[]} */ values) {
  values.forEach(checkParameter);
  return values.map(copyValue);
}

/**
 * Copies arguments that cannot be matched yet, because their statement has not been prepared.
 * @param {any} value @param {Map<unknown, unknown>} copies @returns {any}
 */
function copyArguments(value, copies = new Map()) {
  if (!Array.isArray(value) && !isPlainObject(value)) return copyValue(value);
  if (copies.has(value)) return copies.get(value);
  const copy = Array.isArray(value) ? [] : Object.create(null);
  copies.set(value, copy);
  for (const key of Object.getOwnPropertyNames(value)) {
    copy[key] = copyArguments(Reflect.get(value, key), copies);
  }
  return copy;
}

module.exports = { Parameters, copyArguments, retain };
