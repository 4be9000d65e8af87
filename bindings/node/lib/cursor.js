// SPDX-License-Identifier: Apache-2.0
// Iterators that read their items in batches, for ranges of keys, documents and objects.
'use strict';

const { Access } = require('./scheduler');
const { checkSignal } = require('./signals');
const { Slot } = require('./slot');

/** @import { Connection } from './connection' */
/** @import { Mark } from './open-reads' */
/** @import { Task } from './session' */
/**
 * The first batch has a mark if writes may rest on the items.
 * @template T
 * @typedef {(slot: Slot, isFirst: boolean) =>
 *   Task<{items: T[], hasMore: boolean, mark?: Mark | null}>} Fetch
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
  /** @type {Mark | null} */
  #mark = null;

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
      const batch = this.#connection.run(this.#fetch(this.#slot, isFirst));
      ({ items: this.#items, hasMore } = batch);
      this.#index = 0;
      if (batch.mark) this.#connection.openReads.add(this.#mark = batch.mark, this);
    } catch (error) {
      this.#connection.openReads.delete(this.#mark);
      throw error;
    } finally {
      if (!hasMore) this.#slot.release();
    }
  }

  hasNext() {
    this.#connection.ready();
    if (!this.#isDone) this.#slot.checkTransaction();
    while (this.#index === this.#items.length && this.#slot.number) this.#refill(false);
    this.endIfDrained();
    return this.#index < this.#items.length;
  }

  /** Once it has returned its last item, it no longer counts as an unfinished read. */
  endIfDrained() {
    if (this.#index < this.#items.length || this.#slot.number) return;
    this.#connection.openReads.delete(this.#mark);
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
    this.#connection.openReads.delete(this.#mark);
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
 * @param {boolean} joins Whether it ends with the transaction in which it began.
 */
async function* iterateBatches(connection, fetch, signal, access = Access.READ, joins = true) {
  let slot = /** @type {Slot | null} */ (null);
  let mark = /** @type {Mark | null} */ (null);
  /** @param {import('./session').Session} session @param {boolean} isFirst */
  function* task(session, isFirst) {
    if (isFirst || !slot) slot = new Slot(session).track();
    if (isFirst && joins) slot.joinTransaction();
    slot.checkTransaction();
    let batch;
    try {
      return batch = yield* fetch(slot, isFirst);
    } finally {
      if (!batch?.hasMore) slot.release();
    }
  }
  try {
    for (let isFirst = true; ; isFirst = false) {
      const batch = await connection.submitBatch(access,
        session => task(session, isFirst), signal, slot?.session);
      if (batch.mark && slot) {
        connection.openReads.add(mark = batch.mark, slot, /** @type {AbortSignal} */ (signal));
      }
      for (const item of batch.items) {
        slot?.checkTransaction();
        yield item;
        checkSignal(signal);
      }
      if (!batch.hasMore) return;
    }
  } finally {
    connection.openReads.delete(mark);
    slot?.release();
  }
}

module.exports = { BatchIterator, iterateBatches };
