// SPDX-License-Identifier: Apache-2.0
// Iterators that read their items in batches, for ranges of keys, documents and objects.
'use strict';

const { checkSignal } = require('./connection');
const { Slot } = require('./slot');

/** @import { Connection, Task } from './connection' */
/**
 * @template T
 * @typedef {(slot: number, isFirst: boolean) => Task<{items: T[], hasMore: boolean}>} Fetch
 */

/** @template T */
class BatchIterator {
  #connection;
  #fetch;
  #slot;
  /** @type {T[]} */
  #items = [];
  #index = 0;
  #isDone = false;

  /** Reads the first batch at once. @param {Connection} connection @param {Fetch<T>} fetch */
  constructor(connection, fetch) {
    connection.ready();
    this.#connection = connection;
    this.#fetch = fetch;
    this.#slot = new Slot(connection).joinTransaction();
    this.#refill(true);
    if (this.#slot.number) this.#slot.track();
  }

  /** @param {boolean} isFirst */
  #refill(isFirst) {
    let hasMore = false;
    try {
      const task = this.#fetch(this.#slot.number, isFirst);
      ({ items: this.#items, hasMore } = this.#connection.run(task));
      this.#index = 0;
    } finally {
      if (!hasMore) this.#slot.release();
    }
  }

  hasNext() {
    this.#connection.ready();
    if (!this.#isDone) this.#slot.checkTransaction();
    while (this.#index === this.#items.length && this.#slot.number) this.#refill(false);
    return this.#index < this.#items.length;
  }

  /** @returns {IteratorResult<T, undefined>} */
  next() {
    return this.hasNext() ? { value: this.#items[this.#index++], done: false } : this.return();
  }

  /** @returns {IteratorResult<T, undefined>} */
  return() {
    this.#slot.release();
    this.#index = this.#items.length = 0;
    this.#isDone = true;
    return { value: undefined, done: true };
  }

  [Symbol.iterator]() {
    return this;
  }
}

/**
 * Reads each batch in the background, when the previous one has been consumed.
 * @template T
 * @param {Connection} connection @param {Fetch<T>} fetch @param {unknown} signal
 */
async function* iterateBatches(connection, fetch, signal) {
  const slot = new Slot(connection).track();
  /** @param {boolean} isFirst */
  function* task(isFirst) {
    if (isFirst) slot.joinTransaction();
    slot.checkTransaction();
    return yield* fetch(slot.number, isFirst);
  }
  try {
    for (let isFirst = true; ; isFirst = false) {
      const { items, hasMore } = await connection.submit(task(isFirst), signal);
      for (const item of items) {
        slot.checkTransaction();
        yield item;
        checkSignal(signal);
      }
      if (!hasMore) return;
    }
  } finally {
    slot.release();
  }
}

module.exports = { BatchIterator, iterateBatches };
