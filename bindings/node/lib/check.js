// SPDX-License-Identifier: Apache-2.0
// Checks of arguments. Each returns the value, or throws an error that names it as `what`.
'use strict';

const { isAsyncFunction } = require('node:util').types;

/** @param {unknown} value @param {string} what */
function string(value, what) {
  if (typeof value !== 'string') throw new TypeError(`${what} must be a string`);
  if (value.includes('\0')) throw new TypeError(`${what} must not contain a NUL character`);
  return value;
}

/** @param {unknown} value @param {string} what */
function name(value, what) {
  if (value === '') throw new TypeError(`${what} must not be empty`);
  return string(value, what);
}

/** @param {unknown} value @param {string} what */
function bytes(value, what) {
  if (typeof value === 'string' || ArrayBuffer.isView(value)) return value;
  throw new TypeError(`${what} must be a string, Buffer or typed array`);
}

/** @param {unknown} value @param {string} what */
function boolean(value, what) {
  if (typeof value !== 'boolean') throw new TypeError(`${what} must be a boolean`);
  return value;
}

/** @param {unknown} value @param {string} what */
function count(value, what, max = Number.MAX_SAFE_INTEGER) {
  if (typeof value !== 'number' || !Number.isInteger(value) || value < 0) {
    throw new TypeError(`${what} must be a nonnegative integer`);
  }
  if (value > max) throw new RangeError(`${what} must be at most ${max}, got ${value}`);
  return value;
}

/** @param {unknown} value @param {string} what */
function positive(value, what) {
  if (value === 0) throw new RangeError(`${what} must be at least 1`);
  return count(value, what);
}

/** @param {unknown} value @param {string} what */
function callable(value, what) {
  if (typeof value !== 'function') throw new TypeError(`${what} must be a function`);
  return value;
}

/** For a callback whose promise nothing would wait for. @param {unknown} value */
function synchronous(value, /** @type {string} */ what) {
  if (isAsyncFunction(value)) throw new TypeError(`${what} must not be an async function`);
  return callable(value, what);
}

/** Bytes as a Buffer, which may share their memory. @param {unknown} value @param {string} what */
function buffer(value, what) {
  const data = bytes(value, what);
  if (typeof data === 'string') return Buffer.from(data);
  return Buffer.from(data.buffer, data.byteOffset, data.byteLength);
}

/** @param {unknown} value @param {string} what @param {readonly string[]} choices */
function choice(value, what, choices) {
  if (typeof value === 'string' && choices.includes(value)) return value;
  throw new TypeError(`${what} must be one of ${choices.join(', ')}`);
}

/**
 * @template T
 * @param {(value: unknown, what: string) => T} rule @param {unknown} value @param {string} what
 */
function list(rule, value, what) {
  if (!Array.isArray(value)) throw new TypeError(`${what} must be an array`);
  const each = `each of ${what}`;
  return Array.from(value, item => rule(item, each));
}

/**
 * The entries of an optional object.
 * @template T
 * @param {(value: unknown, what: string) => T} rule @param {unknown} value @param {string} what
 */
function pairs(rule, value, what) {
  value ??= {};
  if (!isPlainObject(value)) throw new TypeError(`${what} must be a plain object`);
  return Object.entries(value).map(
    ([key, item]) => [string(key, `a name in ${what}`), rule(item, `a value in ${what}`)]);
}

/**
 * @template T
 * @param {(value: unknown, what: string) => T} rule @param {unknown} value @param {string} what
 */
function optional(rule, value, what) {
  return value == null ? null : rule(value, what);
}

/**
 * Also true of an object literal from another context.
 * @param {unknown} value
 * @returns {value is Record<string, unknown>}
 */
function isPlainObject(value) {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === Object.prototype || !prototype || !Object.getPrototypeOf(prototype);
}

/**
 * An optional object of options. With `known`, any other option is refused.
 * @param {unknown} value @param {readonly string[]} [known]
 */
function options(value, known) {
  value ??= {};
  if (typeof value !== 'object') throw new TypeError('the options must be an object');
  const given = /** @type {Record<string, unknown>} */ (value);
  const unknown = known && Object.keys(given).find(key => !known.includes(key));
  if (unknown) throw new TypeError(`unknown option "${unknown}"; expected ${known.join(', ')}`);
  return given;
}

/** @param {Record<string, unknown>} given @param {string} key */
function flag(given, key, fallback = false) {
  return key in given ? boolean(given[key], `the option "${key}"`) : fallback;
}

/** @param {unknown} key @returns {Buffer | null} the text that sqlite3_key takes */
function encryptionKey(key) {
  if (key === undefined) return null;
  if (Buffer.isBuffer(key) && key.length === 32) return Buffer.from(`x'${key.toString('hex')}'`);
  if (typeof key === 'string' && key) return Buffer.from(key);
  throw new TypeError('the option "key" must be a passphrase or a Buffer of 32 bytes');
}

module.exports = {
  string, name, bytes, boolean, count, positive, callable, optional, isPlainObject, options, flag,
  synchronous, buffer, choice, list, pairs, key: encryptionKey,
};
