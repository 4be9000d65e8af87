// SPDX-License-Identifier: Apache-2.0
// Keyspaces: ordered maps of bytes. index.d.ts documents the public methods.
'use strict';

const check = require('./check');
const { BatchIterator } = require('./cursor');
const { SqliteError } = require('./errors');
const { Op } = require('./native');
const { retain } = require('./parameters');

/** @import { Connection } from './connection' */

const BOUNDS = ['prefix', 'start', 'stop'];
const SCAN_OPTIONS = [...BOUNDS, 'reverse', 'limit'];
const FIRST_BATCH = 32;

/** @param {string} name */
const isInternal = name => /^(sql|sdb)\//.test(name);
/** @param {unknown} key */
const checkKey = key => check.bytes(key, 'a key');
/** @param {unknown} ttl */
const expiryOf = ttl => ttl === null ? 0 : Date.now() + check.positive(ttl, 'a TTL');
/** @param {Record<string, unknown>} range */
const boundsOf = range => BOUNDS.map(key => check.optional(check.bytes, range[key], `"${key}"`));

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
    const given = check.options(options, ['create', 'text', 'ttl']);
    const ttl = check.optional(check.positive, given.ttl, 'a TTL') ?? 0;
    this.#connection = connection;
    this.#name = check.name(name, "a keyspace's name");
    this.#asText = Number(check.flag(given, 'text'));
    if (isInternal(this.#name)) throw new TypeError(`the keyspace ${name} is reserved for sdb`);
    const currentTtl = connection.call(Op.findKeyspace, name).value();
    if (!check.flag(given, 'create', true) && currentTtl === null) {
      throw new SqliteError(`no such keyspace: ${name}`, 'SQLITE_ERROR');
    }
    const setsTtl = given.ttl !== undefined && ttl !== currentTtl;
    if (currentTtl === null || setsTtl) {
      connection.call(Op.createKeyspace, name, Number(setsTtl), ttl);
    }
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

  /** @param {unknown} options @param {'keys' | 'values' | 'entries'} part */
  #scan(options, part) {
    const connection = this.#connection, given = check.options(options, SCAN_OPTIONS);
    const fixed = [
      ...retain(boundsOf(given)), Number(check.flag(given, 'reverse')), Number(part !== 'keys'),
      this.#asText,
    ];
    let left = check.optional(check.count, given.limit, '"limit"') ?? Number.MAX_SAFE_INTEGER;
    /** @type {unknown} */
    let nextKey = null;
    return new BatchIterator(connection, (slot, isFirst) => {
      if (isFirst && !connection.inTransaction) connection.call(Op.openSnapshot, slot);
      const limit = isFirst ? Math.min(left, FIRST_BATCH) : left, items = [];
      const reply = connection.call(Op.scanRange, this.#name, slot, ...fixed, limit, nextKey);
      while (reply.more()) {
        const key = reply.value();
        if (part === 'keys') items.push(key);
        else items.push(part === 'values' ? reply.value() : [key, reply.value()]);
      }
      nextKey = reply.value();
      left -= items.length;
      return { items, hasMore: nextKey !== null && left > 0 };
    });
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

module.exports = { Keyspace, keyspaceNames };
