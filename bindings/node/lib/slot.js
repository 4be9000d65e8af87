// SPDX-License-Identifier: Apache-2.0
// A slot that holds the C object of a cursor or an iterator.
'use strict';

/** @import { Session } from './session' */

/** @param {Session | undefined} session @param {number} number */
function release(session, number) {
  session?.releaseSlot(number);
  session?.dropHolder();
}

/** @type {FinalizationRegistry<{session: WeakRef<Session>, number: number}>} */
const abandoned = new FinalizationRegistry(
  ({ session, number }) => release(session.deref(), number));

class Slot {
  /** @type {number | null} The transaction that it reads, or null if it has its own snapshot. */
  #epoch = null;
  #isTracked = false;

  /** @param {Session} session */
  constructor(session) {
    this.session = session;
    /** 0 once it is released. */
    this.number = session.takeSlot();
    session.holders++;
  }

  /** Ties it to the open transaction, if there is one. */
  joinTransaction() {
    this.#epoch = this.session.inTransaction ? this.session.epoch : null;
    return this;
  }

  checkTransaction() {
    if (this.#epoch === null || this.#epoch === this.session.epoch) return;
    this.release();
    throw new TypeError("the iterator's transaction has ended");
  }

  /** Lets garbage collection release it. */
  track() {
    const { number } = this;
    abandoned.register(this, { session: new WeakRef(this.session), number }, this);
    this.#isTracked = true;
    return this;
  }

  release() {
    if (this.#isTracked) abandoned.unregister(this);
    if (this.number) release(this.session, this.number);
    this.number = 0;
  }
}

module.exports = { Slot };
