// SPDX-License-Identifier: Apache-2.0
// The full-text index, matching and ranking.
'use strict';

const check = require('../lib/check');
const { declareIndex, declaredIndexes } = require('./declarations');

/** @import { Drizzle } from './exports' */
/** @import { SQLiteColumn, SQLiteTable } from 'drizzle-orm/sqlite-core' */

const RANKINGS = ['bm25', 'tfidf'];

/** @param {string} text */
const phrase = text => `"${text.replaceAll('"', '""').replaceAll('\0', ' ')}"`;
/** @param {string} text */
const words = text => text.replaceAll('\0', ' ').trim().split(/\s+/).map(phrase);

/** @type {Record<string, (text: string) => string>} Each makes a query of the caller's text. */
const MODES = {
  all: text => words(text).join(' '),
  any: text => words(text).join(' OR '),
  phrase,
  raw: text => check.string(text, 'the query'),
};

/** @param {unknown} value @param {string} what */
function weight(value, what) {
  if (typeof value === 'number' && Number.isFinite(value) && value >= 0) return value;
  throw new TypeError(`${what} must be a number of at least 0`);
}

/** @param {unknown} value @param {number} count of the index's columns */
function readWeights(value, count) {
  const weights = check.list(weight, value, 'the weights');
  if (weights.length === count) return weights.join(', ');
  throw new RangeError(`expected a weight for each of ${count} columns, got ${weights.length}`);
}

/** @param {Drizzle} modules */
function createFulltext(modules) {
  const { orm, orm: { sql }, core } = modules;

  /** @param {string} name @param {unknown} [options] */
  function fulltextIndex(name, options) {
    // The schema spells the default out, and push compares its text.
    const { tokenize = 'unspaced', ranking, weights } =
      check.options(options, ['tokenize', 'ranking', 'weights']);
    return declareIndex(modules, name, columns => ({
      using: 'fulltext',
      tokenize: check.name(tokenize, 'the option "tokenize"'),
      ranking: ranking === undefined ? ranking : check.choice(ranking, 'the ranking', RANKINGS),
      weights: weights === undefined ? weights : readWeights(weights, columns.length),
    }));
  }

  /** @param {unknown} table @param {unknown} name */
  function findIndex(table, name) {
    if (!orm.is(table, core.SQLiteTable)) throw new TypeError('expected a table');
    const tableName = orm.getTableName(table);
    const found = declaredIndexes(modules, table).filter(index =>
      index.method.using === 'fulltext' && (name === undefined || index.name === name));
    if (found.length !== 1) {
      throw new TypeError(found.length
        ? `${tableName} has several full-text indexes; name one with the option "index"`
        : `${tableName} declares no full-text index${name === undefined ? '' : ` ${name}`}`);
    }
    // A relational query renames its table, so only an explicit alias can qualify the name.
    const isAlias = /** @type {any} */ (table)[Symbol.for('drizzle:IsAlias')];
    const path = [...isAlias ? [tableName] : [], found[0].name].map(part => sql.identifier(part));
    return { ...found[0], operand: sql.join(path, sql`.`) };
  }

  /** @param {SQLiteTable | SQLiteColumn} target @param {unknown} text @param {unknown} [options] */
  function matches(target, text, options) {
    const isColumn = orm.is(target, orm.Column);
    const given = check.options(options, ['mode', 'prefix', ...isColumn ? [] : ['index']]);
    const { mode = 'all', index } = given, prefix = check.flag(given, 'prefix');
    const toQuery = MODES[check.choice(mode, 'the option "mode"', Object.keys(MODES))];
    if (prefix && mode === 'raw') {
      throw new TypeError('a raw query cannot have the option "prefix"; write * in the query');
    }
    const encoder = {
      mapToDriverValue(/** @type {unknown} */ value) {
        if (typeof value !== 'string') throw new TypeError('the search text must be a string');
        return toQuery(value) + (prefix ? '*' : '');
      },
    };
    const query = orm.is(text, orm.Placeholder) ? sql.param(text, encoder)
      : encoder.mapToDriverValue(text);
    return sql`(${isColumn ? target : findIndex(target, index).operand} match ${query})`;
  }

  /** SQL's `rank` is ambiguous in a join, and a column may hide it. @param {SQLiteTable} table */
  function rank(table, /** @type {unknown} */ options) {
    const given = check.options(options, ['index', 'weights']);
    const { operand, method, columns } = findIndex(table, given.index);
    const weights = given.weights ? readWeights(given.weights, columns.length) : method.weights;
    const formula = sql.raw(String(method.ranking ?? 'bm25'));
    return sql`${formula}(${operand}${sql.raw(weights ? `, ${weights}` : '')})`;
  }

  return { fulltextIndex, matches, rank };
}

module.exports = { createFulltext };
