// SPDX-License-Identifier: Apache-2.0
// A seekable cursor over a keyspace. Its position is a key, from which each move seeks, so writes
// and the end of a transaction cannot leave it dangling.
'use strict';

const check = require('./check');
const { Op } = require('./native');
const { takeMark } = require('./open-reads');
const { Slot } = require('./slot');

class KeyCursor {
  #connection;
  #name;
  #bounds;
  #asText;
  #slot;
  #mark;
  /** @type {Buffer | 'new' | 'before' | 'after'} */
  #position = 'new';

  /**
   * @param {import('./connection').Connection} connection @param {string} name
   * @param {unknown[]} bounds @param {number} asText
   */
  constructor(connection, name, bounds, asText) {
    connection.ready();
    this.#connection = connection;
    this.#name = name;
    this.#bounds = bounds;
    this.#asText = asText;
    this.#slot = new Slot(connection).joinTransaction().track();
    if (!connection.inTransaction) connection.call(Op.openSnapshot, this.#slot.number);
    this.#mark = takeMark(connection);
    connection.openReads.add(this.#mark, this);
  }

  #checkUsable() {
    this.#connection.ready();
    this.#slot.checkTransaction();
    if (!this.#slot.number) throw new TypeError('the cursor is closed');
  }

  /** @param {boolean} reverse @param {unknown} from null starts at an end */
  #move(reverse, from, isExclusive = false) {
    this.#checkUsable();
    const reply = this.#connection.call(Op.seekEntry, this.#name, this.#slot.number,
      ...this.#bounds, Number(reverse), Number(isExclusive), this.#asText, from);
    const key = /** @type {Buffer | null} */ (reply.value());
    this.#position = key ?? (reverse ? 'before' : 'after');
    return key ? [reply.value(), reply.value()] : undefined;
  }

  /** @param {boolean} reverse */
  #step(reverse) {
    const position = this.#position;
    if (typeof position !== 'string') return this.#move(reverse, position, true);
    if (position !== (reverse ? 'before' : 'after')) return this.#move(reverse, null);
    this.#checkUsable();
    return undefined;
  }

  first() {
    return this.#move(false, null);
  }

  last() {
    return this.#move(true, null);
  }

  /** @param {unknown} key */
  seek(key) {
    return this.#move(false, check.bytes(key, 'a key'));
  }

  /** @param {unknown} key */
  seekBack(key) {
    return this.#move(true, check.bytes(key, 'a key'));
  }

  next() {
    return this.#step(false);
  }

  prev() {
    return this.#step(true);
  }

  close() {
    this.#slot.release();
    this.#connection.openReads.delete(this.#mark);
  }
}

module.exports = { KeyCursor };
