// SPDX-License-Identifier: Apache-2.0
// JSON with 64-bit integers, for Cypher, and MongoDB's Extended JSON, for documents.
//
// JSON.stringify omits `undefined` and functions, which would turn the filter {id: undefined} into
// one that matches everything. Here the first is null, and the second is an error.
'use strict';

const { isDate, isMap, isRegExp } = require('node:util').types;
const { ObjectId } = require('./object-id');
const { checkValue } = require('./wire');

const DEPTH_MAX = 128;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** @param {bigint} value A number if that holds it exactly. */
const narrow = value => Number.isSafeInteger(Number(value)) ? Number(value) : value;

/**
 * @param {unknown} original
 * @param {(value: any) => unknown} convert Replaces a value for which JSON has no type.
 * @returns {string}
 */
function stringify(original, convert, depth = 0) {
  if (typeof original === 'string') return JSON.stringify(original);
  const value = original == null ? null : convert(original);
  if (value == null) return 'null';
  if (typeof value === 'string' || typeof value === 'boolean') return JSON.stringify(value);
  if (typeof value === 'bigint') checkValue(value);
  if (typeof value === 'bigint' || Number.isSafeInteger(value)) return String(value);
  if (typeof value === 'number' && Number.isFinite(value)) return value.toExponential();
  if (depth > DEPTH_MAX) throw new RangeError(`a value is circular or over ${DEPTH_MAX} deep`);
  if (Array.isArray(value)) {
    return `[${Array.from(value, item => stringify(item, convert, depth + 1)).join()}]`;
  }
  const type = Object.prototype.toString.call(value).slice(8, -1);
  if (type !== 'Object' && !isMap(value)) {
    throw new TypeError(`unsupported value: ${type === 'Number' ? value : type}`);
  }
  const fields = (isMap(value) ? [...value] : Object.entries(value)).map(
    ([key, item]) => `${JSON.stringify(String(key))}:${stringify(item, convert, depth + 1)}`);
  return `{${fields.join()}}`;
}

/** @param {any} value */
const toPlain = value => typeof value.toJSON === 'function' ? value.toJSON() : value;

/** @param {any} value */
function toExtended(value) {
  if (typeof value === 'number' && !Number.isFinite(value)) return { $numberDouble: `${value}` };
  if (typeof value !== 'object') return value;
  if (value.constructor === Object || Array.isArray(value)) return toPlain(value);
  if (isDate(value)) {
    if (Number.isNaN(value.getTime())) throw new RangeError('unsupported value: Invalid Date');
    return { $date: { $numberLong: String(value.getTime()) } };
  }
  if (isRegExp(value)) {
    const options = value.flags.replace(/[^ims]/g, '');
    return { $regularExpression: { pattern: value.source, options } };
  }
  if (ArrayBuffer.isView(value)) {
    const base64 = Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('base64');
    return { $binary: { base64, subType: '00' } };
  }
  // ObjectId, and the types of the package `bson`
  return typeof value.toExtendedJSON === 'function' ? value.toExtendedJSON({}) : toPlain(value);
}

/** @param {{pattern: string, options: string}} stored */
function regExpOf({ pattern, options }) {
  try {
    return new RegExp(pattern, options);
  } catch {
    return null; // only PCRE2 has this syntax
  }
}

/** A type that JavaScript lacks stays in its Extended JSON form. @param {any} value */
function fromExtended(value) {
  if (value.$oid) return new ObjectId(value.$oid);
  if (value.$numberLong) return narrow(BigInt(value.$numberLong));
  if (value.$numberDouble) return Number(value.$numberDouble);
  if (value.$binary?.subType === '00') return Buffer.from(value.$binary.base64, 'base64');
  if (value.$regularExpression) return regExpOf(value.$regularExpression) ?? value;
  if (value.$date === undefined || typeof value.$date === 'bigint') return value;
  const date = new Date(value.$date);
  return Number.isNaN(date.getTime()) ? value : date;
}

/** Replaces each object, from the inside out. @param {any} value @returns {any} */
function revive(value) {
  for (const key of Object.keys(value)) {
    if (typeof value[key] === 'object' && value[key] !== null) value[key] = revive(value[key]);
  }
  return fromExtended(value);
}

/**
 * Corrects the integers that JSON.parse has rounded.
 * @param {any} value @param {any} exact The same, with long integers as strings.
 * @returns {unknown}
 */
function restoreIntegers(value, exact) {
  if (typeof value === 'number' && typeof exact === 'string') return narrow(BigInt(exact));
  if (typeof value !== 'object' || value === null) return value;
  for (const key of Object.keys(value)) value[key] = restoreIntegers(value[key], exact[key]);
  return value;
}

/** @param {string} text @returns {any} */
function parseJson(text) {
  const value = JSON.parse(text);
  if (!/(?:^|[:,[ ])-?\d{16}/.test(text)) return value;
  return restoreIntegers(value, JSON.parse(
    text.replace(STRING_OR_NUMBER, token => /^-?\d{16,}$/.test(token) ? `"${token}"` : token)));
}

/** @param {string} text @returns {any} */
function parseExtended(text) {
  const value = parseJson(text);
  return typeof value === 'object' && text.includes('{"$') ? revive(value) : value;
}

/** Buffer's toJSON() would give a map of its type and its bytes. @param {unknown} value */
const stringifyJson = value =>
  stringify(value, item => Buffer.isBuffer(item) ? item : toPlain(item));
/** @param {unknown} value */
const stringifyExtended = value => stringify(value, toExtended);

module.exports = { narrow, parseJson, parseExtended, stringifyJson, stringifyExtended };
