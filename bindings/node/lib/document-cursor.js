// SPDX-License-Identifier: Apache-2.0
// The result of find(), aggregate() and listIndexes(). The query runs when it is first read.
'use strict';

const check = require('./check');
const { BatchIterator, iterateBatches } = require('./cursor');
const { parseExtended, stringifyExtended } = require('./json');
const { Op } = require('./native');
const { takeMark } = require('./open-reads');
const { Access } = require('./scheduler');
const { Slot } = require('./slot');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */
/** @import { Task } from './session' */
/** @typedef {Record<string, any>} Document */

/**
 * As `enum read_kind` in src/node_document.c. The last two are pipelines that have a result or an
 * effect even without input, so their collection must exist. MATERIALIZE ends in $out or $merge.
 */
const Read = { FIND: 0, AGGREGATE: 1, INDEXES: 2, COMBINE: 3, MATERIALIZE: 4 };
const DIRECTIONS = new Map([['asc', 1], ['ascending', 1], ['desc', -1], ['descending', -1]]);

/**
 * A sort order or an index key: a field's name, an object, a Map, or an array of names and pairs.
 * @param {any} key @param {unknown} [direction]
 */
function keyOf(key, direction = 1) {
  if (typeof key === 'string') key = [[key, direction]];
  if (typeof key !== 'object' || !key) throw new TypeError('a key must be a name or an object');
  const fields = Symbol.iterator in key ? [...key] : Object.entries(key);
  return new Map(fields.map(field => {
    const [name, order] = typeof field === 'string' ? [field, 1] : field;
    return [check.name(name, "a field's name"), DIRECTIONS.get(order) ?? order];
  }));
}

/** @returns {{items: Document[], hasMore: boolean}} */
const readBatch = () => ({ items: reader.strings().map(parseExtended), hasMore: !!reader.value() });

class DocumentCursor {
  #connection;
  #query;
  /** @type {Record<string, unknown>} In the order of the request. */
  #options = { projection: null, sort: null, skip: 0, limit: 0, hint: null };
  /** @type {BatchIterator<Document> | null} */
  #iterator = null;
  #isClosed = false;
  #isReadAsync = false;

  /** @param {Connection} connection @param {[string, number, string | null]} query */
  constructor(connection, ...query) {
    this.#connection = connection;
    this.#query = query;
  }

  #checkUnread() {
    if (this.#iterator || this.#isClosed || this.#isReadAsync) {
      throw new TypeError('the cursor has already been read');
    }
  }

  /** @param {string} option @param {unknown} value */
  #set(option, value) {
    this.#checkUnread();
    if (this.#query[1] !== Read.FIND && option !== 'hint') {
      throw new TypeError(`only find() takes a ${option}; in a pipeline, use a stage`);
    }
    this.#options[option] = value;
    return this;
  }

  /** @param {unknown} projection */
  project(projection) {
    return this.#set('projection', stringifyExtended(projection));
  }

  /** @param {unknown} key @param {unknown} [direction] */
  sort(key, direction) {
    const order = keyOf(key, direction);
    return this.#set('sort', order.size ? stringifyExtended(order) : null);
  }

  /** @param {unknown} count */
  skip(count) {
    return this.#set('skip', check.count(count, '"skip"'));
  }

  /** @param {unknown} count */
  limit(count) {
    return this.#set('limit', check.count(count, '"limit"'));
  }

  /** @param {unknown} index */
  hint(index) {
    return this.#set('hint', check.name(index, '"hint"'));
  }

  get #access() {
    return this.#query[1] === Read.MATERIALIZE ? Access.WRITE : Access.READ;
  }

  /** @param {Slot} slot @param {boolean} isFirst */
  #request({ session, number }, isFirst, explains = false) {
    if (!isFirst) return session.request(Op.fetchDocuments).int(number);
    const writes = this.#access === Access.WRITE;
    return session.request(writes ? Op.materializeDocuments : Op.readDocuments).int(number)
      .values([...this.#query, ...Object.values(this.#options), Number(explains)]);
  }

  /** @param {import('./session').Session} session @returns {Task<Document[]>} */
  *#readAll(session, explains = false) {
    const slot = new Slot(session), documents = [];
    try {
      for (let isFirst = true; ; isFirst = false) {
        yield this.#request(slot, isFirst, explains);
        const { items, hasMore } = readBatch();
        for (const item of items) documents.push(item);
        if (!hasMore) return documents;
        session.continueRead();
      }
    } finally {
      slot.release();
    }
  }

  /** @param {Slot} slot @param {boolean} isFirst */
  *#fetch(slot, isFirst) {
    if (this.#isClosed) return { items: [], hasMore: false };
    yield this.#request(slot, isFirst);
    const batch = readBatch();
    return { ...batch, mark: isFirst && batch.items.length ? takeMark(slot.session) : null };
  }

  [Symbol.iterator]() {
    if (this.#isReadAsync) throw new TypeError('the cursor has already been read');
    return this.#iterator ??= new BatchIterator(this.#connection, this.#fetch.bind(this));
  }

  /** @param {unknown} [signal] */
  iterateAsync(signal) {
    this.#checkUnread();
    this.#isReadAsync = true;
    return iterateBatches(this.#connection, this.#fetch.bind(this), signal, this.#access);
  }

  hasNext() {
    return this[Symbol.iterator]().hasNext();
  }

  next() {
    const iterator = this[Symbol.iterator](), document = iterator.next().value ?? null;
    iterator.endIfDrained(); // a caller that expects one document does not ask again
    return document;
  }

  /** @param {(document: Document) => unknown} visit */
  forEach(visit) {
    // The rest of an async callback would run after the transaction.
    const rule = this.#connection.callerInTransactionFunction ? check.synchronous : check.callable;
    rule(visit, 'the callback');
    for (const document of this) {
      if (visit(document) === false) break;
    }
  }

  toArray() {
    return [...this];
  }

  /** @param {unknown} [signal] */
  async toArrayAsync(signal) {
    this.#checkUnread();
    this.#isClosed = true;
    return this.#connection.submit(this.#access, session => this.#readAll(session), signal);
  }

  explain() {
    return this.#connection.run(this.#readAll(this.#connection, true))[0] ?? null;
  }

  close() {
    this.#isClosed = true;
    this.#iterator?.return();
  }
}

module.exports = { DocumentCursor, Read, keyOf };
