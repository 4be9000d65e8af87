// SPDX-License-Identifier: Apache-2.0
// Keyspaces: ordered maps of bytes. index.d.ts documents the public methods.
'use strict';

const check = require('./check');
const { BatchIterator, iterateBatches } = require('./cursor');
const { SqliteError } = require('./errors');
const { KeyCursor } = require('./key-cursor');
const { decodeInteger, decodeSet, encodeMerge } = require('./merge');
const { Op } = require('./native');
const { takeMark } = require('./open-reads');
const { retain } = require('./parameters');
const { Access } = require('./scheduler');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */

const BOUNDS = ['prefix', 'start', 'stop'];
const SCAN_OPTIONS = [...BOUNDS, 'reverse', 'limit'];
const FIRST_BATCH = 32;
/** In the order of sdb_engine and sdb_compression. */
const ENGINES = ['btree', 'lsm', 'lsm-leveled', 'lsm-tiered'];
const COMPRESSIONS = ['none', 'lz4', 'zstd'];
const STORAGE_OPTIONS = /** @type {const} */ (['engine', 'compression', 'level']);
const LEVEL_MAX = 19;

/** @param {string} name */
const isInternal = name => /^(sql|sdb)\//.test(name);
/** @param {unknown} key */
const checkKey = key => check.bytes(key, 'a key');
/** @param {unknown} ttl */
const expiryOf = ttl => ttl === null ? 0 : Date.now() + check.positive(ttl, 'a TTL');
/** @param {Record<string, unknown>} range */
const boundsOf = range => BOUNDS.map(key => check.optional(check.bytes, range[key], `"${key}"`));

/** @param {Record<string, unknown>} given */
const storageOf = ({ engine, compression, level }) => [
  ENGINES.indexOf(check.choice(engine ?? 'btree', '"engine"', ENGINES)),
  COMPRESSIONS.indexOf(check.choice(compression ?? 'none', '"compression"', COMPRESSIONS)),
  check.count(check.optional(check.positive, level, '"level"') ?? 0, '"level"', LEVEL_MAX),
];
const readValues = () => reader.list().map(value => value ?? undefined);
const readStats = () => ({
  engine: ENGINES[reader.number()], compression: COMPRESSIONS[reader.number()],
  level: reader.number(), pageBytes: reader.number(), storedBytes: reader.number(),
  compactions: reader.number(),
});

/** @param {Connection} connection */
function keyspaceNames(connection) {
  return connection.call(Op.listKeyspaces).strings().filter(name => !isInternal(name));
}

class Keyspace {
  #connection;
  #name;
  #asText;

  /** @param {Connection} connection @param {unknown} name @param {unknown} options */
  constructor(connection, name, options) {
    const given = check.options(options, ['create', 'text', 'ttl', ...STORAGE_OPTIONS]);
    const storage = storageOf(given);
    const ttl = check.optional(check.positive, given.ttl, 'a TTL') ?? 0;
    this.#connection = connection;
    this.#name = check.name(name, "a keyspace's name");
    this.#asText = Number(check.flag(given, 'text'));
    if (isInternal(this.#name)) throw new TypeError(`the keyspace ${name} is reserved for sdb`);
    const currentTtl = connection.lookUp(Op.findKeyspace, [this.#name], reply => reply.value());
    if (!check.flag(given, 'create', true) && currentTtl === null) {
      throw new SqliteError(`no such keyspace: ${name}`, 'SQLITE_ERROR');
    }
    if (currentTtl === null) connection.call(Op.createKeyspace, name, ...storage);
    this.#checkStorage(given);
    if (given.ttl !== undefined && ttl !== currentTtl) connection.call(Op.setDefaultTtl, name, ttl);
  }

  /** @param {Record<string, unknown>} given */
  #checkStorage(given) {
    const keys = STORAGE_OPTIONS.filter(key => given[key] != null);
    if (!keys.length) return;
    const stats = this.#connection.lookUp(Op.measureKeyspace, [this.#name], readStats);
    const key = stats && keys.find(other => given[other] !== stats[other]);
    if (!key) return;
    throw new SqliteError(`the keyspace ${this.#name} exists with ${key} ${stats[key]}, ` +
      `not ${given[key]}`, 'SQLITE_ERROR');
  }

  get name() {
    return this.#name;
  }

  /** Returns the operation's one result. @param {number} operation @param {unknown[]} values */
  #ask(operation, ...values) {
    return this.#connection.call(operation, this.#name, ...values).value();
  }

  /** @param {unknown} key */
  get(key) {
    return this.#ask(Op.getValue, checkKey(key), this.#asText) ?? undefined;
  }

  /** @param {unknown} key @param {unknown} [signal] */
  async getAsync(key, signal) {
    return (await this.getManyAsync([checkKey(key)], signal))[0];
  }

  /** @param {unknown} keys */
  getMany(keys) {
    this.#connection.callWith(Op.getValues,
      [this.#name, this.#asText, ...check.list(check.bytes, keys, 'the keys')]);
    return readValues();
  }

  /** @param {unknown} keys @param {unknown} [signal] */
  async getManyAsync(keys, signal) {
    const values = [this.#name, this.#asText, ...retain(check.list(check.bytes, keys, 'the keys'))];
    return this.#connection.ask(Op.getValues, values, readValues, signal, Access.READ);
  }

  /** @param {unknown} key @param {unknown} operator @param {unknown} operand */
  merge(key, operator, operand) {
    this.#connection.call(Op.mergeValue, this.#name, checkKey(key),
      ...encodeMerge(operator, operand));
    return this;
  }

  /** @param {unknown} key */
  getInteger(key) {
    const bytes = this.#ask(Op.getValue, checkKey(key));
    return Buffer.isBuffer(bytes) ? decodeInteger(bytes) : undefined;
  }

  /** @param {unknown} key */
  getSet(key) {
    const bytes = this.#ask(Op.getValue, checkKey(key));
    if (!Buffer.isBuffer(bytes)) return undefined;
    return this.#asText ? decodeSet(bytes).map(String) : decodeSet(bytes);
  }

  /** @param {unknown} key */
  has(key) {
    return this.#ask(Op.getExpiry, checkKey(key)) !== null;
  }

  /** @param {unknown} key @param {unknown} value @param {unknown} [options] */
  put(key, value, options) {
    const ttl = options === undefined ? undefined : check.options(options, ['ttl']).ttl;
    this.#connection.call(Op.putValue, this.#name, checkKey(key), check.bytes(value, 'a value'),
      Number(ttl !== undefined), expiryOf(ttl ?? null));
    return this;
  }

  /** @param {unknown} key @param {unknown} value @param {unknown} [options] */
  set(key, value, options) {
    return this.put(key, value, options);
  }

  /** @param {unknown} key */
  delete(key) {
    return this.#ask(Op.deleteValue, checkKey(key)) !== null;
  }

  /** @param {unknown} key @param {unknown} value @param {unknown} [options] */
  async putAsync(key, value, options) {
    const { ttl, signal } = check.options(options, ['ttl', 'signal']);
    const entry = retain([checkKey(key), check.bytes(value, 'a value')]);
    await this.#connection.callAsync(Op.putValue,
      [this.#name, ...entry, Number(ttl !== undefined), expiryOf(ttl ?? null)], signal);
  }

  /** @param {unknown} key @param {unknown} [signal] */
  async deleteAsync(key, signal) {
    return this.#connection.ask(Op.deleteValue, retain([this.#name, checkKey(key)]),
      () => reader.value() !== null, signal);
  }

  /** @param {unknown} key */
  ttl(key) {
    const expiry = this.#ask(Op.getExpiry, checkKey(key));
    if (expiry === null) return undefined;
    return expiry === 0 ? null : Math.max(Number(expiry) - Date.now(), 0);
  }

  /** @param {unknown} key @param {unknown} ttl */
  expire(key, ttl) {
    return this.#ask(Op.setExpiry, checkKey(key), expiryOf(ttl)) !== null;
  }

  /** @param {unknown} [range] */
  count(range) {
    return Number(this.#ask(Op.countRange, ...boundsOf(check.options(range, BOUNDS))));
  }

  /** @param {unknown} range */
  deleteRange(range) {
    const bounds = boundsOf(check.options(range, BOUNDS));
    if (bounds.every(bound => bound === null)) {
      throw new TypeError('deleteRange() needs a prefix, start or stop; clear() deletes all keys');
    }
    this.#connection.call(Op.deleteRange, this.#name, ...bounds);
  }

  clear() {
    this.#connection.call(Op.deleteRange, this.#name);
  }

  drop() {
    this.#connection.call(Op.dropKeyspace, this.#name);
  }

  stats() {
    this.#connection.call(Op.measureKeyspace, this.#name);
    return readStats();
  }

  /** @param {unknown} [signal] */
  async compactAsync(signal) {
    const clone = await this.#connection.clone('main', signal);
    await clone.callAsync(Op.compactKeyspace, [this.#name], signal).finally(() => clone.close());
  }

  /** @param {unknown} [range] */
  cursor(range) {
    const bounds = retain(boundsOf(check.options(range, BOUNDS)));
    return new KeyCursor(this.#connection, this.#name, bounds, this.#asText);
  }

  /**
   * @param {Record<string, unknown>} given @param {'keys' | 'values' | 'entries'} part
   * @returns {import('./cursor').Fetch<unknown>}
   */
  #fetcher(given, part) {
    const name = this.#name;
    const fixed = [
      ...retain(boundsOf(given)), Number(check.flag(given, 'reverse')), Number(part !== 'keys'),
      this.#asText,
    ];
    let left = check.optional(check.count, given.limit, '"limit"') ?? Number.MAX_SAFE_INTEGER;
    /** @type {unknown} */
    let nextKey = null;
    return function* ({ session, number: slot }, isFirst) {
      if (isFirst && !session.inTransaction) yield session.request(Op.openSnapshot).int(slot);
      const limit = isFirst ? Math.min(left, FIRST_BATCH) : left, items = [];
      yield session.request(Op.scanRange).values([name, slot, ...fixed, limit, nextKey]);
      while (reader.more()) {
        const key = reader.value();
        if (part === 'keys') items.push(key);
        else items.push(part === 'values' ? reader.value() : [key, reader.value()]);
      }
      nextKey = reader.value();
      left -= items.length;
      const mark = isFirst && items.length ? takeMark(session) : null;
      return { items, hasMore: nextKey !== null && left > 0, mark };
    };
  }

  /** @param {unknown} options @param {'keys' | 'values' | 'entries'} part */
  #scan(options, part) {
    const fetch = this.#fetcher(check.options(options, SCAN_OPTIONS), part);
    return new BatchIterator(this.#connection, fetch);
  }

  /** @param {unknown} [options] */
  rangeAsync(options) {
    const given = check.options(options, [...SCAN_OPTIONS, 'signal']);
    return iterateBatches(this.#connection, this.#fetcher(given, 'entries'), given.signal);
  }

  /** @param {unknown} [options] */
  range(options) {
    return this.#scan(options, 'entries');
  }

  /** @param {unknown} [options] */
  keys(options) {
    return this.#scan(options, 'keys');
  }

  /** @param {unknown} [options] */
  values(options) {
    return this.#scan(options, 'values');
  }

  [Symbol.iterator]() {
    return this.range();
  }
}

module.exports = { Keyspace, isInternal, keyspaceNames };
