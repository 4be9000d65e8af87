// SPDX-License-Identifier: Apache-2.0
// Converts SQL's lists and structs, which travel as a type name and JSON, to arrays and objects.
'use strict';

const { types } = require('node:util');
const { isPlainObject } = require('./check');

/** @typedef {{ name: string, members: Type[], fields: string[] }} Type A struct has fields. */

const DEPTH_MAX = 32;
const TYPE_TOKEN = /(?:"[^"]*")+ |\w+ |DECIMAL\(\d+,\d+\)|\w+|\[\]|\)/g;
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^\s,:[\]{}]+/g;
const KNOWN_TYPES_MAX = 256;
/** @type {Map<string, Type>} */
const knownTypes = new Map();

/** @type {Type} Of a part of a document that its shape does not describe. */
const UNTYPED = { name: 'ANY', members: [], fields: [] };

/** @param {string[]} tokens In reverse order. */
function takeFieldName(tokens) {
  const name = tokens.at(-1)?.endsWith(' ') ? String(tokens.pop()).slice(0, -1) : '';
  return name.startsWith('"') ? name.slice(1, -1).replaceAll('""', '"') : name;
}

/** @param {string[]} tokens In reverse order. @returns {Type} */
function takeType(tokens) {
  /** @type {Type} */
  let type = { name: String(tokens.pop()), members: [], fields: [] };
  if (type.name === 'STRUCT') {
    while (tokens.length > 0 && tokens.at(-1) !== ')') {
      type.fields.push(takeFieldName(tokens));
      type.members.push(takeType(tokens));
    }
    tokens.pop();
  }
  for (; tokens.at(-1) === '[]'; tokens.pop()) type = { name: 'LIST', members: [type], fields: [] };
  return type;
}

/** @param {string} token @param {string} type @param {boolean} bigints @returns {unknown} */
function scalarOf(token, type, bigints) {
  if (token === 'null') return null;
  if (type.startsWith('DECIMAL') && !token.startsWith('"')) return token;
  if (type === 'REAL') return JSON.parse(token);
  if (type !== 'BLOB') return bigints && /^-?\d+$/.test(token) ? BigInt(token) : JSON.parse(token);
  const digits = token.replace(/["\\x]/g, ''), blob = Buffer.alloc(digits.length / 2);
  blob.write(digits, 'hex');
  return blob;
}

/** The text of one value. @param {string[]} tokens In reverse order. @returns {string} */
function takeJson(tokens) {
  const first = String(tokens.pop()), items = [];
  if (first !== '[' && first !== '{') return first;
  while (tokens.length > 0 && tokens.at(-1) !== ']' && tokens.at(-1) !== '}') {
    items.push((first === '{' ? `${tokens.pop()}:` : '') + takeJson(tokens));
  }
  return first + items.join() + tokens.pop();
}

/**
 * A document of a JSON column may lack fields of its shape, and have others.
 * @param {string[]} tokens In reverse order, after the opening brace.
 * @param {Type} type
 * @param {boolean} bigints
 */
function takeObject(tokens, type, bigints) {
  /** @type {[string, unknown][]} */
  const fields = type.fields.map(name => [name, null]);
  for (let i = 0; tokens.length > 0 && tokens.at(-1) !== '}'; i++) {
    const name = JSON.parse(String(tokens.pop()));
    const at = type.fields[i] === name ? i : type.fields.indexOf(name);
    fields[at < 0 ? fields.length : at] =
      [name, takeValue(tokens, type.members[at] ?? UNTYPED, bigints)];
  }
  tokens.pop();
  return type.fields[0] === '' ? fields.map(field => field[1]) : Object.fromEntries(fields);
}

/**
 * @param {string[]} tokens In reverse order.
 * @param {Type} type
 * @param {boolean} bigints
 * @returns {unknown}
 */
function takeValue(tokens, type, bigints) {
  if (type.name === 'JSON' && !/^["n]/.test(String(tokens.at(-1)))) return takeJson(tokens);
  const first = String(tokens.pop()), elements = [];
  if (first === '{') return takeObject(tokens, type, bigints);
  if (first !== '[') return scalarOf(first, type.name, bigints);
  while (tokens.length > 0 && tokens.at(-1) !== ']') {
    elements.push(takeValue(tokens, type.name === 'LIST' ? type.members[0] : UNTYPED, bigints));
  }
  tokens.pop();
  return elements;
}

/** @param {string} typeName @param {string} text @param {boolean} bigints */
function parseNested(typeName, text, bigints) {
  const type = knownTypes.get(typeName) ?? takeType((typeName.match(TYPE_TOKEN) ?? []).reverse());
  if (knownTypes.size >= KNOWN_TYPES_MAX) knownTypes.clear();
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

/** @param {unknown} value */
const isMissing = value => value == null || Number.isNaN(value);

/** @param {unknown} value @param {number} depth @returns {string} */
function toJson(value, depth) {
  if (depth > DEPTH_MAX) throw new RangeError(`a parameter is nested over ${DEPTH_MAX} deep`);
  if (isMissing(value)) return 'null';
  if (Array.isArray(value)) return `[${Array.from(value, one => toJson(one, depth + 1)).join()}]`;
  if (!isPlainObject(value)) return describeScalar(value)[1];
  return `{${Object.entries(value).map(
    ([key, field]) => `${JSON.stringify(key)}:${toJson(field, depth + 1)}`).join()}}`;
}

/** @param {unknown} value Its scalar type, LIST, or its keys as JSON. */
function shapeOf(value) {
  if (Array.isArray(value)) return 'LIST';
  return isPlainObject(value) ? JSON.stringify(Object.keys(value)) : describeScalar(value)[0];
}

/** @param {unknown[]} all @returns {string | null} The SQL type that they share, if any. */
function commonType(all) {
  const values = all.filter(value => !isMissing(value)), shapes = new Set(values.map(shapeOf));
  if (shapes.has('REAL')) shapes.delete('INTEGER');
  if (shapes.size > 1) return null;
  const [shape = 'ANY'] = shapes, objects = values.filter(isPlainObject);
  if (shape === 'LIST') return commonType(values.flat())?.concat('[]') ?? null;
  if (objects.length === 0) return shape;
  const keys = Object.keys(objects[0]), names = new Set(keys.map(key => key.toLowerCase()));
  const kinds = keys.map(key => commonType(objects.map(object => object[key])));
  if (!names.size || names.size < keys.length || names.has('') || kinds.includes(null)) return null;
  return `STRUCT(${keys.map((key, i) => `"${key.replaceAll('"', '""')}" ${kinds[i]}`).join()})`;
}

/**
 * An array or object as a parameter. An array has the type that its elements share, or else
 * JSON[]. An object is JSON, which converts where a type is expected.
 */
class NestedParameter {
  /** @param {unknown} value */
  constructor(value) {
    this.text = toJson(value, 0);
    this.type = Array.isArray(value) ? commonType([value]) ?? 'JSON[]' : 'JSON';
    if (Array.isArray(value) && this.type === 'JSON[]') {
      this.text = JSON.stringify(value.map(one => (isMissing(one) ? null : toJson(one, 1))));
    }
  }
}

/** Wraps an array or a plain object, and returns any other value. @param {unknown} value */
function wrapNested(value) {
  return Array.isArray(value) || isPlainObject(value) ? new NestedParameter(value) : value;
}

module.exports = { NestedParameter, parseNested, wrapNested };
