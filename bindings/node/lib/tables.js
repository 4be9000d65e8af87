// SPDX-License-Identifier: Apache-2.0
// Virtual tables whose rows come from a generator.
'use strict';

const { isGeneratorFunction, isAsyncFunction } = require('node:util').types;
const check = require('./check');
const { Op } = require('./native');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */
/** @typedef {ReturnType<typeof readDefinition>} Definition */

const PARAMETERS_MAX = 32;

/** @param {string} name */
const quoteName = name => `"${name.replaceAll('"', '""')}"`;

/** @param {unknown} value @param {string} what */
function readNames(value, what) {
  if (!Array.isArray(value)) throw new TypeError(`a virtual table's ${what} must be an array`);
  return Array.from(value, name => check.string(name, `each of a virtual table's ${what}`));
}

/** @param {unknown} value @param {boolean} bigints */
function readDefinition(value, bigints) {
  const given = check.options(value), rows = /** @type {Function} */ (given.rows);
  if (!isGeneratorFunction(given.rows) || isAsyncFunction(rows)) {
    throw new TypeError("a virtual table's rows must be a generator function");
  }
  const columns = readNames(given.columns, 'columns');
  const parameters = 'parameters' in given ? readNames(given.parameters, 'parameters')
    : Array.from({ length: check.count(rows.length, "a generator's length", PARAMETERS_MAX) },
      (_, i) => `$${i + 1}`);
  check.count(parameters.length, 'the number of parameters', PARAMETERS_MAX);
  if (!columns.length) throw new RangeError('a virtual table needs at least one column');
  if (new Set([...parameters, ...columns]).size < parameters.length + columns.length) {
    throw new TypeError("a virtual table's columns and parameters must have distinct names");
  }
  return {
    rows, columns, parameters,
    bigints: check.flag(given, 'safeIntegers', bigints),
    directOnly: check.flag(given, 'directOnly'),
  };
}

/** @param {any} row @param {string[]} columns @returns {unknown[]} */
function valuesOf(row, columns) {
  if (Array.isArray(row)) {
    if (row.length === columns.length) return row;
  } else if (typeof row === 'object' && row && Object.keys(row).length === columns.length &&
      columns.every(column => Object.hasOwn(row, column))) {
    return columns.map(column => row[column]);
  }
  throw new TypeError(`a virtual table must yield rows with the columns ${columns.join(', ')}`);
}

/** @param {Definition} definition @returns {import('./callbacks').Target} */
function startScan({ rows, columns, parameters, bigints }) {
  const supplied = reader.number();
  const args = parameters.map((_, i) => supplied >> i & 1 ? reader.value(bigints) : undefined);
  if (args.includes(null)) return { call: () => [] }; // nothing equals NULL
  /** @type {Generator} */
  const generator = rows(...args.map(arg => Buffer.isBuffer(arg) ? Buffer.from(arg) : arg));
  return {
    call() {
      const { done, value } = generator.next();
      return done ? [] : [...args, ...valuesOf(value, columns)];
    },
    release: () => generator.return(undefined),
  };
}

/** @param {Connection} connection @param {Definition} definition */
function openTable({ callbacks }, definition) {
  const { parameters, columns, directOnly } = definition;
  const all = [...parameters.map(name => `${quoteName(name)} HIDDEN`), ...columns.map(quoteName)];
  const id = callbacks.add({ call: () => [callbacks.add(startScan(definition))] });
  return [id, parameters.length, all.length, Number(directOnly), `CREATE TABLE x(${all.join()})`];
}

/** @param {Connection} connection @param {unknown} name @param {unknown} source */
function defineTable(connection, name, source) {
  check.name(name, "a virtual table's name");
  if (typeof source === 'function') check.synchronous(source, "a virtual table's factory");
  const { bigints } = connection;
  const fixed = typeof source === 'function' ? null : readDefinition(source, bigints);
  const call = () => {
    const [module, database, table, ...args] = reader.strings();
    const create = () => /** @type {Function} */ (source).apply({ module, database, table }, args);
    return openTable(connection, fixed ?? readDefinition(create(), bigints));
  };
  connection.ready();
  connection.checkNotIterating();
  connection.call(Op.defineModule, connection.callbacks.add({ call }), name, fixed ? 1 : 0);
}

module.exports = { defineTable, quoteName };
