// SPDX-License-Identifier: Apache-2.0
// Change streams. Each reads the log on a clone, so that its waits leave the connection free.
'use strict';

const check = require('./check');
const { isInternal } = require('./keyspace');
const { decodeMerge } = require('./merge');
const { Op } = require('./native');
const { Access } = require('./scheduler');
const { checkSignal, onAbort } = require('./signals');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */

const KEEP_BYTES = 64 * 2 ** 20;

/** Reads the fields that depend on the type. @param {(bytes: Buffer) => unknown} convert */
function readDetails(convert) {
  const type = reader.string(), key = /** @type {Buffer} */ (reader.value());
  const value = /** @type {Buffer} */ (reader.value()), ms = reader.number();
  switch (type) {
  case 'put':
    return { type, key: convert(key), value: convert(value), expires: ms ? new Date(ms) : null };
  case 'delete': return { type, key: convert(key) };
  case 'merge': return { type, key: convert(key), ...decodeMerge(value, convert) };
  case 'deleteRange':
    return { type, start: convert(key), stop: value.length ? convert(value) : null };
  case 'ttl': return { type, ttl: ms || null };
  case 'create': return { type, name: String(key) };
  default: return { type };
  }
}

class ChangeStream {
  #clone;
  #keyspace;
  #signal;
  #position;
  /** @type {(bytes: Buffer) => unknown} */
  #convert;
  #isFollowed = false;
  #isClosed = false;

  /** @param {Connection} connection @param {unknown} options */
  constructor(connection, options) {
    const given = check.options(options, ['from', 'keyspace', 'keepBytes', 'text', 'signal']);
    const from = given.from ?? 0n;
    if (typeof from !== 'bigint' || BigInt.asUintN(64, from) !== from) {
      throw new TypeError('"from" must be the position of a commit, which is a bigint');
    }
    this.#keyspace = check.optional(check.name, given.keyspace, '"keyspace"');
    this.#convert = check.flag(given, 'text') ? String : bytes => bytes;
    this.#signal = given.signal;
    if (!connection.isOccupied) connection.finishJobs();
    this.#clone = connection.cloneWith(Op.openChanges, BigInt.asIntN(64, from),
      check.count(given.keepBytes ?? KEEP_BYTES, '"keepBytes"'));
    this.#position = readPosition();
  }

  get position() {
    return this.#position;
  }

  #readChanges() {
    const changes = [];
    while (reader.more()) {
      const keyspace = reader.string(), keyspaceId = reader.number();
      const details = readDetails(this.#convert);
      if (this.#keyspace === null ? !isInternal(keyspace) : keyspace === this.#keyspace) {
        changes.push({ keyspace, keyspaceId, ...details });
      }
    }
    return changes;
  }

  /** Returns the next commit that has wanted changes, or null if there is none yet. */
  *#nextTask(/** @type {boolean} */ waits) {
    for (;;) {
      yield this.#clone.request(Op.nextChanges).int(Number(waits));
      this.#clone.throwIfCancelled();
      if (!reader.more()) return null;
      const commit = {
        commit: reader.number(), time: new Date(reader.number()), position: readPosition(),
        first: Boolean(reader.number()), last: Boolean(reader.number()),
        changes: this.#readChanges(),
      };
      this.#position = commit.position;
      if (commit.changes.length || !commit.first || !commit.last) return commit;
    }
  }

  #checkNotFollowed() {
    if (this.#isFollowed) throw new TypeError('another loop is reading this change stream');
  }

  *[Symbol.iterator]() {
    while (!this.#isClosed) {
      this.#checkNotFollowed();
      const commit = this.#clone.run(this.#nextTask(false));
      if (!commit) return;
      yield commit;
    }
  }

  async *[Symbol.asyncIterator]() {
    this.#checkNotFollowed();
    this.#isFollowed = true;
    let stopListening;
    try {
      stopListening = onAbort(checkSignal(this.#signal), reason => this.#clone.closeSoon(reason));
      for (;;) {
        checkSignal(this.#signal);
        yield await this.#clone.submit(Access.MAIN_READ, () => this.#nextTask(true));
      }
    } catch (error) {
      if (!this.#isClosed) throw error;
    } finally {
      stopListening?.();
      this.#isFollowed = false;
      this.close();
    }
  }

  close() {
    this.#isClosed = true;
    this.#clone.closeSoon();
  }
}

function readPosition() {
  return BigInt.asUintN(64, /** @type {bigint} */ (reader.value(true)));
}

module.exports = { ChangeStream };
