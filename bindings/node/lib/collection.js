// SPDX-License-Identifier: Apache-2.0
// Collections, with the method names of MongoDB's driver. index.d.ts documents them.
'use strict';

const check = require('./check');
const { DocumentCursor, Read, keyOf } = require('./document-cursor');
const { SqliteError } = require('./errors');
const { parseExtended, stringifyExtended } = require('./json');
const { Op } = require('./native');
const { ObjectId } = require('./object-id');
const { Access } = require('./scheduler');
const { takeSignalOption } = require('./signals');
const { quoteName } = require('./tables');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */
/** @import { Document } from './document-cursor' */

/** As `enum write_kind` in src/node_document.c. */
const Write = { INSERT: 0, UPDATE: 1, DELETE: 2, CREATE_INDEX: 3, DROP_INDEX: 4 };
const FIND_OPTIONS = ['projection', 'sort', 'skip', 'limit', 'hint'];

/** @param {unknown} value @param {string} what */
function checkDocument(value, what) {
  if (Object.prototype.toString.call(value) !== '[object Object]' || value instanceof ObjectId) {
    throw new TypeError(`${what} must be an object`);
  }
  return /** @type {Document} */ (value);
}

/** @param {unknown} filter */
const filterOf = filter => stringifyExtended(checkDocument(filter, 'the filter'));
/** @param {Document} document */
const hasOperators = document => Object.keys(document).some(key => key.startsWith('$'));

/** @param {unknown} update */
function updateOf(update) {
  if (!Array.isArray(update) && !hasOperators(checkDocument(update, 'the update'))) {
    throw new TypeError('an update needs an operator such as $set; replaceOne() takes a document');
  }
  return stringifyExtended(update);
}

/** @param {unknown} pipeline */
function readKindOf(pipeline) {
  const names = Array.isArray(pipeline) ? pipeline.flatMap(stage => Object.keys(stage ?? {})) : [];
  if (names.includes('$out') || names.includes('$merge')) return Read.MATERIALIZE;
  return names.includes('$facet') || names.includes('$unionWith') ? Read.COMBINE : Read.AGGREGATE;
}

/** @param {unknown} replacement */
function replacementOf(replacement) {
  if (hasOperators(checkDocument(replacement, 'the replacement'))) {
    throw new TypeError('a replacement must have no update operators');
  }
  return stringifyExtended(replacement);
}

/** As MongoDB's driver does, this adds a new _id to the caller's object. @param {unknown} value */
function withId(value) {
  const document = checkDocument(value, 'a document');
  const fields = typeof document.toJSON === 'function' ? document.toJSON() : document;
  const copy = { _id: /** @type {unknown} */ (null), ...checkDocument(fields, 'a document') };
  if (copy._id == null) Reflect.set(document, '_id', copy._id = new ObjectId());
  return copy;
}

/** @param {Connection} connection @param {string} table */
function isCollection(connection, table) {
  try {
    return connection.call(Op.findCollection, table).number() !== 0;
  } catch (error) {
    if (error instanceof SqliteError && error.code === 'SQLITE_ERROR') return false;
    throw error;
  }
}

/**
 * @param {number} kind @param {string} subject @param {string | null} update
 * @param {Record<string, unknown>} options
 */
function encodeWrite(kind, subject, update = null, options = {}) {
  const { many = false, upsert = false, hint, arrayFilters } = options;
  return [
    kind, subject, update, Number(many), Number(check.boolean(upsert, '"upsert"')),
    check.optional(check.name, hint, '"hint"'),
    arrayFilters == null ? null : stringifyExtended(arrayFilters),
  ];
}

/** @param {unknown} filter @param {string} update @param {unknown} options @param {boolean} many */
const encodeUpdate = (filter, update, options, many) => encodeWrite(Write.UPDATE, filterOf(filter),
  update, { ...check.options(options, ['upsert', 'hint', 'arrayFilters']), many });
/** @param {unknown} filter @param {unknown} options @param {boolean} many */
const encodeDelete = (filter, options, many) =>
  encodeWrite(Write.DELETE, filterOf(filter), null, { ...check.options(options, ['hint']), many });

/** @param {unknown} documents @param {unknown} options */
function documentsToInsert(documents, options) {
  if (!Array.isArray(documents)) throw new TypeError('the documents must be an array');
  if (!check.flag(check.options(options, ['ordered']), 'ordered', true)) {
    throw new TypeError('insertMany() is atomic, so "ordered" cannot be false');
  }
  return Array.from(documents, withId);
}

const readWrite = () =>
  ({ matched: reader.number(), modified: reader.number(), id: reader.string() });
/** @param {Document[]} stored */
const insertResult = stored => ({
  acknowledged: true, insertedCount: stored.length,
  insertedIds: { ...stored.map(document => document._id) },
});
/** @param {ReturnType<typeof readWrite>} result */
const updateResult = ({ matched, modified, id }) => ({
  acknowledged: true, matchedCount: matched, modifiedCount: modified,
  upsertedCount: id === null ? 0 : 1, upsertedId: id === null ? null : parseExtended(id),
});
/** @param {ReturnType<typeof readWrite>} result */
const deleteResult = ({ modified }) => ({ acknowledged: true, deletedCount: modified });

/** @param {Record<string, unknown>} options */
function readCount({ skip = 0, limit = 0 }) {
  const rest = Math.max(reader.number() - check.count(skip, '"skip"'), 0);
  return Math.min(rest, check.count(limit, '"limit"') || rest);
}

class Collection {
  #connection;
  #transactions;
  #name;

  /**
   * @param {Connection} connection @param {import('./transactions').Transactions} transactions
   * @param {unknown} name
   */
  constructor(connection, transactions, name) {
    connection.checkOpen();
    this.#connection = connection;
    this.#transactions = transactions;
    this.#name = check.name(name, "a collection's name");
  }

  get collectionName() {
    return this.#name;
  }

  /** @param {unknown[]} request */
  #write(request) {
    this.#connection.call(Op.writeDocuments, this.#name, ...request);
    return readWrite();
  }

  /** @param {unknown[]} request @param {unknown} signal */
  #writeAsync(request, signal) {
    return this.#connection.ask(Op.writeDocuments, [this.#name, ...request], readWrite, signal);
  }

  /** @param {unknown} document */
  insertOne(document) {
    return { acknowledged: true, insertedId: this.insertMany([document]).insertedIds[0] };
  }

  /** @param {unknown} document @param {unknown} [options] */
  async insertOneAsync(document, options) {
    const { insertedIds } = await this.insertManyAsync([document], options);
    return { acknowledged: true, insertedId: insertedIds[0] };
  }

  /** @param {unknown} documents @param {unknown} [options] */
  insertMany(documents, options) {
    const stored = documentsToInsert(documents, options);
    if (stored.length) this.#write(encodeWrite(Write.INSERT, stringifyExtended(stored)));
    return insertResult(stored);
  }

  /** @param {unknown} documents @param {unknown} [options] */
  async insertManyAsync(documents, options) {
    const { signal, rest } = takeSignalOption(options), stored = documentsToInsert(documents, rest);
    const request = encodeWrite(Write.INSERT, stringifyExtended(stored));
    if (stored.length) await this.#writeAsync(request, signal);
    return insertResult(stored);
  }

  /** @param {unknown} filter @param {unknown} [options] */
  find(filter = {}, options) {
    const { projection, sort, skip, limit, hint } = check.options(options, FIND_OPTIONS);
    const cursor = new DocumentCursor(this.#connection, this.#name, Read.FIND, filterOf(filter));
    if (projection != null) cursor.project(projection);
    if (sort != null) cursor.sort(sort);
    if (hint != null) cursor.hint(hint);
    return cursor.skip(skip ?? 0).limit(limit ?? 0);
  }

  /** @param {unknown} [filter] @param {unknown} [options] */
  findOne(filter, options) {
    return this.find(filter, options).limit(1).toArray().at(0) ?? null;
  }

  /** @param {unknown} [filter] @param {unknown} [options] */
  async findOneAsync(filter, options) {
    const { signal, rest } = takeSignalOption(options);
    return (await this.find(filter, rest).limit(1).toArrayAsync(signal)).at(0) ?? null;
  }

  /** @param {unknown} pipeline @param {unknown} [options] */
  aggregate(pipeline = [], options) {
    const { hint } = check.options(options, ['hint']), stages = stringifyExtended(pipeline);
    const cursor = new DocumentCursor(this.#connection, this.#name, readKindOf(pipeline), stages);
    return hint == null ? cursor : cursor.hint(hint);
  }

  /** @param {unknown} filter @param {unknown} [options] */
  countDocuments(filter = {}, options) {
    const { skip, limit } = check.options(options, ['skip', 'limit']);
    this.#connection.call(Op.countDocuments, this.#name, filterOf(filter));
    return readCount({ skip, limit });
  }

  /** @param {unknown} filter @param {unknown} [options] */
  async countDocumentsAsync(filter = {}, options) {
    const { skip, limit, signal } = check.options(options, ['skip', 'limit', 'signal']);
    return this.#connection.ask(Op.countDocuments, [this.#name, filterOf(filter)],
      () => readCount({ skip, limit }), signal, Access.READ);
  }

  estimatedDocumentCount() {
    return this.countDocuments();
  }

  /** @param {unknown} field @param {unknown} filter */
  distinct(field, filter = {}) {
    const path = check.name(field, 'the field').split('.'), values = new Map();
    /** @param {any} value @param {number} depth */
    const collect = (value, depth) => {
      const isIndexed = Array.isArray(value) && /^\d+$/.test(path[depth]);
      for (const item of Array.isArray(value) && !isIndexed ? value : [value]) {
        if (depth === path.length) {
          values.set(stringifyExtended(item), item);
        } else if ((isIndexed || check.isPlainObject(item)) && Object.hasOwn(item, path[depth])) {
          collect(item[path[depth]], depth + 1);
        }
      }
    };
    for (const document of this.find(filter).project({ [path[0]]: 1 })) collect(document, 0);
    return [...values.values()];
  }

  /** @param {unknown} filter @param {string} update @param {unknown} options */
  #update(filter, update, options, many = false) {
    return updateResult(this.#write(encodeUpdate(filter, update, options, many)));
  }

  /** @param {unknown} filter @param {unknown} update @param {unknown} [options] */
  async updateOneAsync(filter, update, options) {
    const { signal, rest } = takeSignalOption(options);
    const request = encodeUpdate(filter, updateOf(update), rest, false);
    return updateResult(await this.#writeAsync(request, signal));
  }

  /** @param {unknown} filter @param {unknown} update @param {unknown} [options] */
  async updateManyAsync(filter, update, options) {
    const { signal, rest } = takeSignalOption(options);
    const request = encodeUpdate(filter, updateOf(update), rest, true);
    return updateResult(await this.#writeAsync(request, signal));
  }

  /** @param {unknown} filter @param {unknown} update @param {unknown} [options] */
  updateOne(filter, update, options) {
    return this.#update(filter, updateOf(update), options);
  }

  /** @param {unknown} filter @param {unknown} update @param {unknown} [options] */
  updateMany(filter, update, options) {
    return this.#update(filter, updateOf(update), options, true);
  }

  /** @param {unknown} filter @param {unknown} replacement @param {unknown} [options] */
  replaceOne(filter, replacement, options) {
    return this.#update(filter, replacementOf(replacement), options);
  }

  /** @param {unknown} filter @param {unknown} [options] */
  deleteOne(filter, options) {
    return deleteResult(this.#write(encodeDelete(filter, options, false)));
  }

  /** @param {unknown} filter @param {unknown} [options] */
  async deleteOneAsync(filter, options) {
    const { signal, rest } = takeSignalOption(options);
    return deleteResult(await this.#writeAsync(encodeDelete(filter, rest, false), signal));
  }

  /** @param {unknown} filter @param {unknown} [options] */
  deleteMany(filter, options) {
    return deleteResult(this.#write(encodeDelete(filter, options, true)));
  }

  /** @param {unknown} filter @param {unknown} [options] */
  async deleteManyAsync(filter, options) {
    const { signal, rest } = takeSignalOption(options);
    return deleteResult(await this.#writeAsync(encodeDelete(filter, rest, true), signal));
  }

  /** @param {unknown} filter @param {string | null} update null deletes @param {unknown} options */
  #findAndModify(filter, update, options) {
    const { projection, sort, returnDocument = 'before', ...changes } = check.options(options,
      ['projection', 'sort', ...update ? ['upsert', 'returnDocument', 'arrayFilters'] : []]);
    if (returnDocument !== 'before' && returnDocument !== 'after') {
      throw new TypeError('"returnDocument" must be "before" or "after"');
    }
    const conditions = checkDocument(filter, 'the filter');
    const read = (/** @type {unknown} */ id) => this.findOne({ _id: { $eq: id } }, { projection });
    return this.#transactions.run('BEGIN IMMEDIATE', () => {
      const match = this.findOne(conditions, { sort, projection: { _id: 1 } });
      const before = match && returnDocument === 'before' ? read(match._id) : null;
      // The positional operator `$` needs the original conditions.
      const target = match ? { ...conditions, _id: { $eq: match._id } } : conditions;
      if (!update) {
        if (match) this.deleteOne(target);
        return before;
      }
      const { upsertedCount, upsertedId } = this.#update(target, update, changes);
      if (returnDocument === 'before' || (!match && !upsertedCount)) return before;
      return read(match ? match._id : upsertedId);
    });
  }

  /** @param {unknown} filter @param {unknown} update @param {unknown} [options] */
  findOneAndUpdate(filter, update, options) {
    return this.#findAndModify(filter, updateOf(update), options);
  }

  /** @param {unknown} filter @param {unknown} replacement @param {unknown} [options] */
  findOneAndReplace(filter, replacement, options) {
    return this.#findAndModify(filter, replacementOf(replacement), options);
  }

  /** @param {unknown} filter @param {unknown} [options] */
  findOneAndDelete(filter, options) {
    return this.#findAndModify(filter, null, options);
  }

  /** @param {unknown} fields @param {unknown} [options] */
  createIndex(fields, options) {
    const key = keyOf(fields), given = check.options(options);
    const name = check.name(given.name ?? [...key].flat().join('_'), "an index's name");
    this.#write(encodeWrite(Write.CREATE_INDEX, stringifyExtended({ key, ...given, name })));
    return name;
  }

  /** @param {unknown} name */
  dropIndex(name) {
    this.#write(encodeWrite(Write.DROP_INDEX, check.name(name, "an index's name")));
  }

  listIndexes() {
    return new DocumentCursor(this.#connection, this.#name, Read.INDEXES, null);
  }

  indexes() {
    return this.listIndexes().toArray();
  }

  drop() {
    return this.#transactions.run('BEGIN IMMEDIATE', () => {
      const exists = this.#connection.call(Op.findCollection, this.#name).number() !== 0;
      if (exists) this.#connection.call(Op.exec, `DROP TABLE ${quoteName(this.#name)}`);
      return exists;
    });
  }
}

module.exports = { Collection, isCollection };
