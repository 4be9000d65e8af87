// SPDX-License-Identifier: Apache-2.0
// The messages that JavaScript and C exchange; src/node_wire.h describes the format.
//
// All connections of a thread share one buffer. So no code of the application may run while a
// message is written or read: collect the values first, and convert them afterwards.
'use strict';

const { types } = require('node:util');
const { native } = require('./native');
const { NestedParameter, parseNested } = require('./nested');

/** @typedef {null | number | bigint | string | Buffer} Value */

const NULL = 0, INT32 = 1, INT64 = 2, REAL = 3, TEXT = 4, BLOB = 5, POOLED = 6, END = 7;
const TYPED = 8, VECTOR = 9;
const KIND_AT = 4, TRANSACTION_AT = 5, HEADER_BYTES = 6;
const FIXED_BYTES = 9; // the most that a value takes beside its text or bytes
const SHORT = 48; // up to this length, a loop is faster than a call into Node.js
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;
const Kind = { RESULT: 0, FAILURE: 1, CALLBACK: 2, READ_ONLY: 3 };

/** @param {Buffer} bytes */
const viewOf = bytes => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
const shared = native.shared;
const sharedView = viewOf(shared);

/**
 * Throws unless SQL has a type for the value.
 * @param {unknown} value
 */
function checkValue(value) {
  if (typeof value === 'bigint') {
    if (BigInt.asIntN(64, value) !== value) throw new RangeError('a bigint must fit in 64 bits');
  } else if (value != null && typeof value !== 'number' && typeof value !== 'string' &&
      !ArrayBuffer.isView(value)) {
    throw new TypeError(
      `an SQL value must be a number, string, bigint, Buffer or null, got ${typeof value}`);
  }
}

/**
 * Throws unless the value can be the parameter of a statement.
 * @param {unknown} value
 */
function checkParameter(value) {
  if (value instanceof NestedParameter) return;
  if (typeof value !== 'boolean' && !types.isDate(value)) checkValue(value);
}

/** The arrays that are bound as vectors, in the order of `elements` in src/node_statement.c. */
const VECTOR_ARRAYS = ['Float32Array', 'Float64Array', 'Float16Array', 'Int8Array'];
const DIMENSIONS_MAX = 16000;
const typedArrayPrototype = Object.getPrototypeOf(Uint8Array.prototype);

/** Returns the built-in class of a typed array, also if it is a subclass. @param {object} view */
const arrayClassOf = view => Reflect.get(typedArrayPrototype, Symbol.toStringTag, view);

/** Returns a value's position in VECTOR_ARRAYS, or -1 if it is not a vector. */
function elementOf(/** @type {unknown} */ value) {
  const element = ArrayBuffer.isView(value) ? VECTOR_ARRAYS.indexOf(arrayClassOf(value)) : -1;
  if (element < 0) return -1;
  const length = Reflect.get(typedArrayPrototype, 'length', value);
  return length > 0 && length <= DIMENSIONS_MAX ? element : -1;
}

class Writer {
  bytes = shared;
  view = sharedView;
  at = 0;

  begin(kind = Kind.RESULT) {
    if (this.bytes !== shared) this.#useShared();
    shared[KIND_AT] = kind;
    this.at = HEADER_BYTES;
    return this;
  }

  /** Returns the message if it has outgrown the shared buffer. */
  end() {
    const { bytes } = this;
    this.view.setUint32(0, this.at, true);
    if (bytes === shared) return undefined;
    this.#useShared();
    return bytes;
  }

  #useShared() {
    this.bytes = shared;
    this.view = sharedView;
  }

  /** @param {number} size */
  #grow(size) {
    const needed = this.at + size + FIXED_BYTES;
    if (needed <= this.bytes.length) return;
    if (needed > MESSAGE_BYTES_MAX) throw new RangeError('the values of one call exceed 2 GiB');
    const bytes = Buffer.allocUnsafeSlow(Math.min(needed + this.at + 256, MESSAGE_BYTES_MAX));
    this.bytes.copy(bytes, 0, 0, this.at);
    this.bytes = bytes;
    this.view = viewOf(bytes);
  }

  /**
   * For the first few fields of a message, which always fit.
   * @param {number} value
   */
  int(value) {
    shared[this.at] = INT32;
    sharedView.setInt32(this.at + 1, value, true);
    this.at += 5;
    return this;
  }

  /** @param {string} text */
  #text(text) {
    const { length } = text;
    if (this.at + 3 * length + FIXED_BYTES > this.bytes.length) this.#grow(Buffer.byteLength(text));
    const { bytes, at } = this, start = at + 5;
    let size = 0;
    if (length <= SHORT) {
      for (let code; size < length && (code = text.charCodeAt(size)) < 0x80; size++) {
        bytes[start + size] = code;
      }
    }
    if (size < length) size = bytes.write(text, start);
    bytes[at] = TEXT;
    this.view.setUint32(at + 1, size, true);
    bytes[start + size] = 0;
    this.at = start + size + 1;
  }

  /** @param {ArrayBufferView} data */
  #blob(data) {
    const size = data.byteLength;
    this.#grow(size);
    this.bytes[this.at] = BLOB;
    this.view.setUint32(this.at + 1, size, true);
    this.bytes.set(
      data instanceof Uint8Array ? data : new Uint8Array(data.buffer, data.byteOffset, size),
      this.at + 5);
    this.at += 5 + size;
  }

  /** @param {unknown} value */
  value(value) {
    if (this.at + FIXED_BYTES > this.bytes.length) this.#grow(0);
    if (typeof value === 'number') {
      this.bytes[this.at] = REAL;
      this.view.setFloat64(this.at + 1, value, true);
      this.at += 9;
    } else if (typeof value === 'string') {
      this.#text(value);
    } else if (value == null) {
      this.bytes[this.at++] = NULL;
    } else if (ArrayBuffer.isView(value)) {
      this.#blob(value);
    } else {
      checkValue(value);
      this.bytes[this.at] = INT64;
      this.view.setBigInt64(this.at + 1, /** @type {bigint} */ (value), true);
      this.at += 9;
    }
  }

  /** @param {readonly unknown[]} values */
  values(values) {
    for (let i = 0; i < values.length; i++) this.value(values[i]);
    return this;
  }

  /** @param {number} tag @param {string | number} type @param {unknown} value */
  #withType(tag, type, value) {
    this.#grow(1);
    this.bytes[this.at++] = tag;
    this.value(type);
    this.value(value);
  }

  /** @param {unknown} value */
  #parameter(value) {
    const element = elementOf(value);
    if (element >= 0) {
      this.#withType(VECTOR, element, value);
    } else if (typeof value === 'boolean') {
      this.#withType(TYPED, 'BOOLEAN', value ? '1' : '0');
    } else if (typeof value === 'object' && types.isDate(value)) {
      this.#withType(TYPED, 'TIMESTAMPTZ', Date.prototype.toISOString.call(value));
    } else if (value instanceof NestedParameter) {
      this.#withType(TYPED, value.type, value.text);
    } else {
      this.value(value);
    }
  }

  /**
   * Writes the parameters of a statement, with their types.
   * @param {readonly unknown[]} values
   */
  parameters(values) {
    for (let i = 0; i < values.length; i++) this.#parameter(values[i]);
    return this;
  }
}

class Reader {
  bytes = shared;
  view = sharedView;
  at = 0;
  pool = '';
  poolAt = 0;

  /**
   * Begins to read a message, and returns its kind.
   * @param {import('./native').Delivery} delivery
   */
  open(delivery) {
    if (typeof delivery === 'object') {
      [this.bytes, delivery] = delivery;
      this.view = viewOf(this.bytes);
    } else if (this.bytes !== shared) {
      this.bytes = shared;
      this.view = sharedView;
    }
    if (delivery !== undefined) this.pool = delivery;
    this.poolAt = 0;
    this.at = HEADER_BYTES;
    return this.bytes[KIND_AT];
  }

  get inTransaction() {
    return this.bytes[TRANSACTION_AT] !== 0;
  }

  /** Whether the current list has another value. If not, this passes its end. */
  more() {
    if (this.bytes[this.at] !== END) return true;
    this.at++;
    return false;
  }

  /** @returns {Value} */
  value(bigints = false) {
    const { bytes, at } = this, tag = bytes[at];
    if (tag === INT32) {
      const integer = this.view.getInt32(at + 1, true);
      this.at = at + 5;
      return bigints ? BigInt(integer) : integer;
    }
    if (tag === POOLED) {
      this.at = at + 2;
      return this.pool.slice(this.poolAt, this.poolAt += bytes[at + 1]);
    }
    if (tag !== REAL) return this.#otherValue(tag, bigints);
    this.at = at + 9;
    return this.view.getFloat64(at + 1, true);
  }

  /** @param {number} tag @param {boolean} bigints */
  #otherValue(tag, bigints) {
    const { bytes, view } = this, at = ++this.at;
    if (tag === NULL) return null;
    if (tag === TYPED) { // only in rows, whose values callers pass on unread
      return /** @type {Value} */ (parseNested(this.string(), this.string(), bigints));
    }
    if (tag === INT64) {
      this.at += 8;
      if (bigints) return view.getBigInt64(at, true);
      return view.getInt32(at + 4, true) * 2 ** 32 + view.getUint32(at, true);
    }
    const size = view.getUint32(at, true), start = at + 4;
    this.at = start + size;
    if (tag === TEXT) return bytes.toString(undefined, start, this.at);
    // Not from Buffer's pool: programs read vectors with `new Float32Array(blob.buffer)`.
    const blob = Buffer.allocUnsafeSlow(size);
    if (size > SHORT) bytes.copy(blob, 0, start, this.at);
    else for (let i = 0; i < size; i++) blob[i] = bytes[start + i];
    return blob;
  }

  number() {
    return /** @type {number} */ (this.value());
  }

  string() {
    return /** @type {string} */ (this.value());
  }

  list(bigints = false) {
    const values = [];
    while (this.more()) values.push(this.value(bigints));
    return values;
  }

  strings() {
    return /** @type {string[]} */ (this.list());
  }
}

module.exports = {
  Kind, VECTOR_ARRAYS, checkParameter, checkValue, elementOf,
  writer: new Writer(), reader: new Reader(),
};
