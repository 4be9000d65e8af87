// SPDX-License-Identifier: Apache-2.0
// Converts SQL's lists and structs, which travel as a type name and JSON, to arrays and objects.
'use strict';

const { types } = require('node:util');
const { isPlainObject } = require('./check');

/** @typedef {{ name: string, members: Type[] }} Type A list or struct has members. */

const DEPTH_MAX = 32;
const TYPE_TOKEN = /(?:"[^"]*")+ |\w+ |DECIMAL\(\d+,\d+\)|\w+|\[\]|\)/g;
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^,:[\]{}]+/g;
/** @type {Map<string, Type>} The library limits the number of types. */
const knownTypes = new Map();

/** @param {string[]} tokens In reverse order. @returns {Type} */
function takeType(tokens) {
  if (tokens.at(-1)?.endsWith(' ')) tokens.pop(); // the name of a field
  /** @type {Type} */
  let type = { name: String(tokens.pop()), members: [] };
  if (type.name === 'STRUCT') {
    while (tokens.length > 0 && tokens.at(-1) !== ')') type.members.push(takeType(tokens));
    tokens.pop();
  }
  for (; tokens.at(-1) === '[]'; tokens.pop()) type = { name: 'LIST', members: [type] };
  return type;
}

/** @param {string} token @param {string} type @param {boolean} bigints @returns {unknown} */
function scalarOf(token, type, bigints) {
  if (token === 'null') return null;
  if (type.startsWith('DECIMAL')) return token;
  if (type !== 'BLOB') return bigints && /^-?\d+$/.test(token) ? BigInt(token) : JSON.parse(token);
  const digits = token.replace(/["\\x]/g, ''), blob = Buffer.alloc(digits.length / 2);
  blob.write(digits, 'hex');
  return blob;
}

/**
 * @param {string[]} tokens In reverse order.
 * @param {Type} type
 * @param {boolean} bigints
 * @returns {unknown}
 */
function takeValue(tokens, type, bigints) {
  const first = String(tokens.pop());
  if (first === 'null' || type.members.length === 0) return scalarOf(first, type.name, bigints);
  if (type.name === 'LIST') {
    const elements = [];
    while (tokens.length > 0 && tokens.at(-1) !== ']') {
      elements.push(takeValue(tokens, type.members[0], bigints));
    }
    tokens.pop();
    return elements;
  }
  const fields = type.members.map(
    member => [scalarOf(String(tokens.pop()), 'TEXT', false), takeValue(tokens, member, bigints)]);
  tokens.pop();
  return fields[0][0] === '' ? fields.map(field => field[1]) : Object.fromEntries(fields);
}

/** @param {string} typeName @param {string} text @param {boolean} bigints */
function parseNested(typeName, text, bigints) {
  const type = knownTypes.get(typeName) ?? takeType((typeName.match(TYPE_TOKEN) ?? []).reverse());
  knownTypes.set(typeName, type);
  return takeValue((text.match(JSON_TOKEN) ?? []).reverse(), type, bigints);
}

/** @param {unknown} value @returns {[string, string]} Its SQL type and JSON. */
function describeScalar(value) {
  if (typeof value === 'string') return ['TEXT', JSON.stringify(value)];
  if (typeof value === 'boolean') return ['BOOLEAN', String(value)];
  if (typeof value === 'bigint' || Number.isSafeInteger(value)) return ['INTEGER', String(value)];
  if (typeof value === 'number') return ['REAL', String(value).replace('Infinity', '9e999')];
  if (types.isDate(value)) return ['TIMESTAMPTZ', JSON.stringify(value.toISOString())];
  if (!types.isUint8Array(value)) {
    throw new TypeError(`an SQL list or struct cannot hold this ${typeof value}`);
  }
  return ['BLOB', JSON.stringify(Buffer.from(value).toString('hex').replace(/../g, '\\x$&'))];
}

/**
 * An array or object as a parameter. Only an array with one type of scalar has an SQL type. Others
 * are JSON, which converts where a type is expected, so that varying keys create no types.
 */
class NestedParameter {
  /** @type {Set<string>} The type of the whole that each scalar implies. */
  #types = new Set();
  #depth = 0;

  /** @param {unknown} value */
  constructor(value) {
    this.text = this.#write(value, 0);
    const suffix = '[]'.repeat(this.#depth);
    if (this.#types.has(`REAL${suffix}`)) this.#types.delete(`INTEGER${suffix}`);
    const [only = `ANY${suffix}`] = this.#types;
    this.type = this.#types.size <= 1 && only.endsWith(suffix) ? only : 'JSON';
  }

  /** @param {unknown} value @param {number} depth @returns {string} */
  #write(value, depth) {
    if (depth > DEPTH_MAX) throw new RangeError(`a parameter is nested over ${DEPTH_MAX} deep`);
    if (value == null || Number.isNaN(value)) return 'null';
    if (Array.isArray(value)) {
      this.#depth = Math.max(this.#depth, depth + 1);
      return `[${Array.from(value, element => this.#write(element, depth + 1)).join()}]`;
    }
    if (isPlainObject(value)) {
      this.#types.add('JSON');
      return `{${Object.entries(value).map(
        ([key, field]) => `${JSON.stringify(key)}:${this.#write(field, depth + 1)}`).join()}}`;
    }
    const [type, text] = describeScalar(value);
    this.#types.add(type + '[]'.repeat(depth));
    return text;
  }
}

/** Wraps an array or a plain object, and returns any other value. @param {unknown} value */
function wrapNested(value) {
  return Array.isArray(value) || isPlainObject(value) ? new NestedParameter(value) : value;
}

module.exports = { NestedParameter, parseNested, wrapNested };
