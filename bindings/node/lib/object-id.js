// SPDX-License-Identifier: Apache-2.0
// MongoDB's ObjectId: 4 bytes of Unix time, 5 random bytes for the thread, and a 3-byte counter.
'use strict';

let origin = '';
let counter = 0;

/** @param {number} value @param {number} digits */
const hexOf = (value, digits) => value.toString(16).padStart(digits, '0');

function generate() {
  if (counter === 0) origin = require('node:crypto').randomBytes(5).toString('hex');
  const hex = hexOf(Date.now() / 1000 >>> 0, 8) + origin + hexOf(counter, 6);
  counter = (counter + 1) % 2 ** 24;
  return hex;
}

class ObjectId {
  /** @param {string | ObjectId} [id] */
  constructor(id = generate()) {
    if (!ObjectId.isValid(id)) throw new TypeError('an ObjectId must be 24 hexadecimal digits');
    /** @type {string} Named as in Extended JSON, so that a structured clone still is an id. */
    this.$oid = String(id).toLowerCase();
  }

  /** @param {unknown} id */
  static isValid(id) {
    return id instanceof ObjectId || (typeof id === 'string' && /^[0-9a-f]{24}$/i.test(id));
  }

  /** @param {unknown} other */
  equals(other) {
    return String(other).toLowerCase() === this.$oid;
  }

  getTimestamp() {
    return new Date(parseInt(this.$oid.slice(0, 8), 16) * 1000);
  }

  toHexString() {
    return this.$oid;
  }

  toString() {
    return this.$oid;
  }

  toJSON() {
    return this.$oid;
  }

  toExtendedJSON() {
    return { $oid: this.$oid };
  }

  [Symbol.for('nodejs.util.inspect.custom')]() {
    return `new ObjectId('${this.$oid}')`;
  }
}

module.exports = { ObjectId };
