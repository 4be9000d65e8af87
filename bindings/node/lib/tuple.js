// SPDX-License-Identifier: Apache-2.0
// Keys of several typed fields, through the codec in C. index.d.ts documents the functions.
'use strict';

const check = require('./check');
const { Op } = require('./native');
const { Session } = require('./session');

const LONE_SURROGATE = /\p{Surrogate}/u;

/** @type {Session | undefined} It has no database, and is never closed. */
let codec;

class Descending {
  /** @param {unknown} value */
  constructor(value) {
    this.value = value;
    Object.freeze(this);
  }
}

/** @param {unknown} value */
function checkField(value) {
  if (typeof value === 'string' && LONE_SURROGATE.test(value)) {
    throw new TypeError('a string in a tuple must not contain a lone surrogate');
  }
  if (value === null || ['number', 'bigint', 'string'].includes(typeof value) ||
      ArrayBuffer.isView(value)) return value;
  throw new TypeError(
    `a tuple field must be null, a number, bigint, string or Buffer, got ${typeof value}`);
}

/** @param {number} operation @param {unknown[]} values */
function call(operation, values) {
  codec ??= new Session();
  codec.request(operation).values(values);
  return codec.send();
}

/** @param {unknown} fields */
function encodeTuple(fields) {
  const pairs = check.list(field => field instanceof Descending
    ? [1, checkField(field.value)] : [0, checkField(field)], fields, 'the fields of a tuple');
  return /** @type {Buffer} */ (call(Op.encodeTuple, [pairs.length, ...pairs.flat()]).value());
}

/** @param {unknown} key */
function decodeTuple(key) {
  const reply = call(Op.decodeTuple, [check.bytes(key, 'a key')]), fields = [];
  while (reply.more()) {
    const isDescending = reply.number(), exact = reply.value(true);
    const value =
      typeof exact === 'bigint' && Number.isSafeInteger(Number(exact)) ? Number(exact) : exact;
    fields.push(isDescending ? new Descending(value) : value);
  }
  return fields;
}

module.exports = { Descending, decodeTuple, encodeTuple };
