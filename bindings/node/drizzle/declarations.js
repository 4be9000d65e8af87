// SPDX-License-Identifier: Apache-2.0
// Search indexes in a Drizzle schema.
//
// drizzle-kit keeps only the indexes that it knows, and cannot write USING or WITH. So it is shown
// a stand-in: an ordinary index with the same name and columns. migrations.js and kit.js replace
// each stand-in that it creates. Nothing else would, so any other reader of one gets an error.
'use strict';

const check = require('../lib/check');

/** @import { Method } from './catalog' */
/** @import { Drizzle } from './exports' */
/** @import { SQLiteColumn, SQLiteTable } from 'drizzle-orm/sqlite-core' */
/** @typedef {{name: string, table: string, columns: SQLiteColumn[], method: Method}} Declaration */
/** @typedef {(index: Declaration) => string | undefined} Reader returns the stand-in's WHERE */

const DECLARATION = Symbol.for('sdb.drizzle.index');

/** @type {Reader | null} */
let reader = null;

/** Lets this process read stand-ins. @param {Reader} value */
function setReader(value) {
  reader = value;
}

/** @param {Declaration} declaration */
function read(declaration) {
  if (reader) return reader(declaration);
  // drizzle-kit prints the error, and would exit with status 0.
  process.once('exit', () => process.exitCode = 1);
  throw new Error(`drizzle-kit would lose the search index ${declaration.name}; pass its `
    + 'configuration through withSearchIndexes() of sdb/drizzle');
}

/**
 * @param {Drizzle} modules @param {string} name
 * @param {(columns: SQLiteColumn[]) => Method} methodFor
 */
function declareIndex({ orm, core }, name, methodFor) {
  // drizzle-kit does not escape them.
  if (/[`;]/.test(check.name(name, "the index's name"))) {
    throw new TypeError("the index's name must not contain ` or ;");
  }
  /** @param {SQLiteColumn[]} columns */
  const on = (...columns) => {
    if (!columns.length || !columns.every(column => orm.is(column, core.SQLiteColumn))) {
      throw new TypeError(`the keys of the search index ${name} must be columns`);
    }
    const method = methodFor(columns);
    return Object.assign(new core.IndexBuilder(name, columns, false), {
      where() {
        throw new TypeError(`the search index ${name} cannot be declared as a partial index`);
      },
      /** @param {SQLiteTable} table */
      build(table) {
        const declaration = { name, table: orm.getTableName(table), columns, method };
        const index = new core.Index({ name, columns, unique: false, where: undefined }, table);
        Object.defineProperty(index.config, 'where', {
          get() {
            const condition = read(declaration);
            return condition && orm.sql.raw(condition);
          },
        });
        return Object.assign(index, { [DECLARATION]: declaration });
      },
    });
  };
  return { on };
}

/** @param {Drizzle} modules @param {SQLiteTable} table @returns {Declaration[]} */
function declaredIndexes({ core }, table) {
  return core.getTableConfig(table).indexes
    .flatMap(index => /** @type {any} */ (index)[DECLARATION] ?? []);
}

module.exports = { declareIndex, declaredIndexes, setReader };
