// SPDX-License-Identifier: Apache-2.0
// An iterator that reads its items in batches, for ranges of keys and for documents.
'use strict';

/** @import { Connection } from './connection' */

/** @type {FinalizationRegistry<{connection: WeakRef<Connection>, slot: number}>} */
const abandoned = new FinalizationRegistry(
  ({ connection, slot }) => connection.deref()?.releaseSlot(slot));

/** @template T */
class BatchIterator {
  #connection;
  #fetch;
  #slot;
  /** The transaction that it reads, or null if it has its own snapshot. */
  #epoch;
  /** @type {T[]} */
  #items = [];
  #index = 0;
  #isTracked = false;

  /**
   * Reads the first batch at once.
   * @param {Connection} connection
   * @param {(slot: number, isFirst: boolean) => {items: T[], hasMore: boolean}} fetch
   */
  constructor(connection, fetch) {
    connection.ready();
    this.#connection = connection;
    this.#fetch = fetch;
    this.#slot = connection.takeSlot();
    this.#epoch = connection.inTransaction ? connection.epoch : null;
    this.#refill(true);
    if (!this.#slot) return;
    abandoned.register(this, { connection: new WeakRef(connection), slot: this.#slot }, this);
    this.#isTracked = true;
  }

  /** @param {boolean} isFirst */
  #refill(isFirst) {
    let hasMore = false;
    try {
      ({ items: this.#items, hasMore } = this.#fetch(this.#slot, isFirst));
      this.#index = 0;
    } finally {
      if (!hasMore) this.#release();
    }
  }

  #release() {
    if (this.#isTracked) abandoned.unregister(this);
    if (this.#slot) this.#connection.releaseSlot(this.#slot);
    this.#slot = 0;
  }

  hasNext() {
    this.#connection.ready();
    if (this.#epoch !== null && this.#epoch !== this.#connection.epoch) {
      this.#release();
      throw new TypeError("the iterator's transaction has ended");
    }
    while (this.#index === this.#items.length && this.#slot) this.#refill(false);
    return this.#index < this.#items.length;
  }

  /** @returns {IteratorResult<T, undefined>} */
  next() {
    return this.hasNext() ? { value: this.#items[this.#index++], done: false } : this.return();
  }

  /** @returns {IteratorResult<T, undefined>} */
  return() {
    this.#release();
    this.#index = this.#items.length = 0;
    this.#epoch = null;
    return { value: undefined, done: true };
  }

  [Symbol.iterator]() {
    return this;
  }
}

module.exports = { BatchIterator };
