// SPDX-License-Identifier: Apache-2.0
// A slot that holds the C object of a cursor or an iterator.
'use strict';

/** @import { Connection } from './connection' */

/** @type {FinalizationRegistry<{connection: WeakRef<Connection>, number: number}>} */
const abandoned = new FinalizationRegistry(
  ({ connection, number }) => connection.deref()?.releaseSlot(number));

class Slot {
  #connection;
  /** @type {number | null} The transaction that it reads, or null if it has its own snapshot. */
  #epoch = null;
  #isTracked = false;

  /** @param {Connection} connection */
  constructor(connection) {
    this.#connection = connection;
    /** 0 once it is released. */
    this.number = connection.takeSlot();
  }

  /** Ties it to the open transaction, if there is one. */
  joinTransaction() {
    this.#epoch = this.#connection.inTransaction ? this.#connection.epoch : null;
    return this;
  }

  checkTransaction() {
    if (this.#epoch === null || this.#epoch === this.#connection.epoch) return;
    this.release();
    throw new TypeError("the iterator's transaction has ended");
  }

  /** Lets garbage collection release it. */
  track() {
    const { number } = this;
    abandoned.register(this, { connection: new WeakRef(this.#connection), number }, this);
    this.#isTracked = true;
    return this;
  }

  release() {
    if (this.#isTracked) abandoned.unregister(this);
    if (this.number) this.#connection.releaseSlot(this.number);
    this.number = 0;
  }
}

module.exports = { Slot };
