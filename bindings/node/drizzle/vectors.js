// SPDX-License-Identifier: Apache-2.0
// The vector column, its distances and its index.
//
// The column's SQL type is `blob`. drizzle-kit reads VECTOR(n) back as `numeric`, so every push
// would rebuild the table. The column's encoder and the index check the dimension instead.
'use strict';

const check = require('../lib/check');
const { declareIndex } = require('./declarations');

/** @import { Drizzle } from './exports' */
/** @import { SQLWrapper } from 'drizzle-orm' */
/** @import { SQLiteAsyncDialect, SQLiteColumn } from 'drizzle-orm/sqlite-core' */
/** @typedef {Parameters<SQLiteAsyncDialect['buildRelationalQuery']>[0]} RelationalQuery */

const DIMENSIONS = Symbol.for('sdb.drizzle.dimensions');
const DIMENSIONS_MAX = 16000, EFFORT_MAX = 1e6, FLOAT_BYTES = 4;
const METRICS = ['l2', 'cosine', 'inner_product'], CODES = ['stored', 'derived'];

/** @param {any} column @returns {number | undefined} for anything but a vector column */
const dimensionsOf = column => column?.config?.fieldConfig?.[DIMENSIONS];

/** @param {unknown} value @param {number} [dimensions] */
function encode(value, dimensions) {
  if (value === null) return null;
  if (!(Array.isArray(value) || value instanceof Float32Array || value instanceof Float64Array)) {
    throw new TypeError('a vector must be an array of numbers, a Float32Array or a Float64Array');
  }
  if (dimensions && value.length !== dimensions) {
    throw new RangeError(`the vector must have ${dimensions} dimensions, got ${value.length}`);
  }
  const bytes = Buffer.alloc(value.length * FLOAT_BYTES);
  for (const [i, element] of value.entries()) {
    if (typeof element !== 'number' || !Number.isFinite(Math.fround(element))) {
      throw new TypeError(`element ${i} of the vector is not a finite 32-bit float`);
    }
    bytes.writeFloatLE(element, i * FLOAT_BYTES);
  }
  return bytes;
}

/** SQL may also have stored JSON text, as a default does. @param {unknown} stored */
function decode(stored, /** @type {number} */ dimensions) {
  if (Buffer.isBuffer(stored) && stored.length === dimensions * FLOAT_BYTES) {
    return Array.from({ length: dimensions }, (_, i) => stored.readFloatLE(i * FLOAT_BYTES));
  }
  const elements = typeof stored === 'string' ? JSON.parse(stored) : stored;
  if (Array.isArray(elements) && elements.length === dimensions) return elements.map(Math.fround);
  throw new TypeError(`the stored value is not a vector of ${dimensions} 32-bit floats`);
}

/** @param {unknown} options */
function readIndexOptions(options) {
  const { metric = 'l2', effort, codes } = check.options(options, ['metric', 'effort', 'codes']);
  if (effort !== undefined && !(typeof effort === 'number' && effort > 0 && effort <= EFFORT_MAX)) {
    throw new RangeError(`the option "effort" must be a number above 0 and at most ${EFFORT_MAX}`);
  }
  return {
    metric: check.choice(metric, 'the option "metric"', METRICS), effort,
    codes: codes === undefined ? codes : check.choice(codes, 'the option "codes"', CODES),
  };
}

/** @param {Drizzle} modules */
function createVectors(modules) {
  const { orm, orm: { sql }, core } = modules;

  /** @param {unknown} name @param {unknown} [config] */
  function vector(name, config) {
    if (typeof name !== 'string') [name, config] = ['', name];
    const given = check.options(config, ['dimensions']).dimensions, what = '"dimensions"';
    const dimensions = check.count(check.positive(given, what), what, DIMENSIONS_MAX);
    return core.customType({
      dataType: () => 'blob',
      toDriver: value => encode(value, dimensions),
      fromDriver: stored => decode(stored, dimensions),
    })(String(name), { [DIMENSIONS]: dimensions });
  }

  /** @param {string} name @param {unknown} [options] */
  function vectorIndex(name, options) {
    const given = readIndexOptions(options);
    return declareIndex(modules, name, columns => {
      const dimensions = dimensionsOf(columns[0]);
      if (dimensions && columns.length === 1) return { using: 'vector', dimensions, ...given };
      throw new TypeError(`the vector index ${name} must be on one vector column`);
    });
  }

  /** @param {string} name of the SQL function */
  const distance = name => (/** @type {SQLWrapper} */ column, /** @type {unknown} */ value) => {
    const encoder = { mapToDriverValue: (/** @type {unknown} */ given) =>
      encode(given, dimensionsOf(column)) };
    const isExpression = orm.isSQLWrapper(value) && !orm.is(value, orm.Placeholder);
    return sql`${sql.raw(name)}(${column}, ${isExpression ? value : sql.param(value, encoder)})`;
  };

  return {
    vector, vectorIndex,
    l1Distance: distance('l1_distance'),
    l2Distance: distance('l2_distance'),
    cosineDistance: distance('cosine_distance'),
    innerProduct: distance('vector_negative_inner_product'),
    nearestFirst: (/** @type {SQLWrapper} */ value) => sql`${value} asc nulls last`,
  };
}

/**
 * The keys that the option `columns` of a relational query selects.
 * @param {string[]} keys @param {Record<string, boolean | undefined>} [choices]
 */
function selectedKeys(keys, choices) {
  if (!choices) return keys;
  const chosen = keys.filter(key => choices[key]);
  if (chosen.length || keys.every(key => choices[key] === undefined)) return chosen;
  return keys.filter(key => choices[key] === undefined);
}

/**
 * Drizzle nests related rows as JSON, which cannot hold a blob. This dialect selects their vectors
 * as text. @param {Drizzle} modules
 */
function createDialect({ orm: { sql }, core }) {
  return class extends core.SQLiteAsyncDialect {
    /** @param {RelationalQuery} query */
    buildRelationalQuery(query) {
      const config = query.queryConfig === true ? {} : query.queryConfig;
      const columns = /** @type {Record<string, SQLiteColumn>} */ (query.tableConfig.columns);
      const keys = selectedKeys(Object.keys(columns), config.columns), { extras } = config;
      const vectors = keys.filter(key => dimensionsOf(columns[key]));
      if (!query.nestedQueryRelation || !vectors.length) return super.buildRelationalQuery(query);
      const texts = vectors.map(key => [key, sql`vector_extract(${columns[key]})`.as(key)]);
      const result = super.buildRelationalQuery({
        ...query,
        queryConfig: {
          ...config,
          columns: Object.fromEntries(keys.map(key => [key, true])
            .filter(([key]) => !vectors.includes(String(key)))),
          extras: (fields, operators) => ({
            ...Object.fromEntries(texts),
            ...typeof extras === 'function' ? extras(fields, operators) : extras,
          }),
        },
      });
      for (const item of result.selection) {
        if (vectors.includes(item.tsKey)) item.field = columns[item.tsKey]; // which decodes it
      }
      return result;
    }
  };
}

module.exports = { createDialect, createVectors };
