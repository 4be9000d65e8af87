// SPDX-License-Identifier: Apache-2.0
// Cypher queries.
'use strict';

const check = require('./check');
const { narrow, parseJson, stringifyJson } = require('./json');
const { setField } = require('./rows');
const { reader } = require('./wire');

const BOOLEAN = 1, LIST = 5; // sdb_cypher_type; from LIST on, values are JSON
const COUNTERS = [
  'nodesCreated', 'nodesDeleted', 'relationshipsCreated', 'relationshipsDeleted', 'propertiesSet',
  'labelsAdded', 'labelsRemoved', 'indexesCreated', 'indexesDropped',
];

function readValue() {
  const type = reader.number(), value = reader.value(true);
  if (type === BOOLEAN) return Boolean(value);
  if (type >= LIST) return parseJson(String(value));
  return typeof value === 'bigint' ? narrow(value) : value;
}

function readCypherResult() {
  const names = reader.strings(), rows = [];
  while (reader.more()) {
    /** @type {Record<string, unknown>} */
    const row = {};
    for (const name of names) setField(row, name, readValue());
    rows.push(row);
  }
  const counters = Object.fromEntries(COUNTERS.map(name => [name, reader.number()]));
  return Object.defineProperty(rows, 'counters', { value: counters });
}

/** @param {unknown} text @param {unknown} parameters @param {unknown} graph */
function encodeCypher(text, parameters, graph) {
  parameters ??= {};
  if (!check.isPlainObject(parameters)) throw new TypeError('the parameters must be an object');
  const values = [check.optional(check.name, graph, '"graph"'), check.string(text, 'the query')];
  for (const [name, value] of Object.entries(parameters)) {
    values.push(`$${check.name(name, "a parameter's name")}`, stringifyJson(value));
  }
  return values;
}

module.exports = { encodeCypher, readCypherResult };
