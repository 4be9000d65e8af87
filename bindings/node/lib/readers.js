// SPDX-License-Identifier: Apache-2.0
// A connection's pool of readers: sessions that answer as the main one would outside a transaction,
// or else fail with NEEDS_MAIN. They are opened on demand.
'use strict';

const { NEEDS_MAIN } = require('./errors');
const { Session } = require('./session');

/** Each has a thread. Further iterators share the main session. */
const HELD_MAX = 256;

/** @param {Session} reader */
const isIdle = reader => !reader.job && !reader.holders;

class Readers {
  #main;
  /** @type {Session[]} */
  #all = [];
  /** How many reads may run at once. */
  max = 0;

  /** @param {import('./connection').Connection} main */
  constructor(main) {
    this.#main = main;
  }

  get canHoldAnother() {
    return this.#all.length < HELD_MAX ||
      this.#all.filter(reader => reader.holders).length < HELD_MAX;
  }

  findIdle() {
    const idle = this.#all.find(isIdle);
    if (idle) return idle;
    const reader = new Session(this.#main);
    reader.openAsReader(this.#main);
    reader.callbacks.logger = this.#main.callbacks.logger;
    this.#all.push(reader);
    return reader;
  }

  /**
   * Makes short synchronous requests on a reader. Returns undefined if they need the main session.
   * @template T @param {(reader: Session) => T} look
   */
  inspect(look) {
    const reader = this.findIdle();
    try {
      if (reader.isStale()) throw NEEDS_MAIN;
      return look(reader);
    } catch (error) {
      if (error !== NEEDS_MAIN) throw error;
      this.giveBack(reader, true);
      return undefined;
    }
  }

  /** Closes an idle reader that is stale or surplus. One is spare, for inspect(). */
  giveBack(/** @type {Session} */ reader, hasRefused = false) {
    if (!reader.isOpen || !isIdle(reader)) return;
    const isSurplus = this.#all.length > this.max + 1 &&
      this.#all.filter(isIdle).length > this.max + 1;
    if (!isSurplus && !(hasRefused && reader.isStale())) return;
    this.#all = this.#all.filter(other => other !== reader);
    reader.disconnect();
  }

  /** @param {unknown} reason */
  close(reason) {
    for (const reader of this.#all) reader.interrupt(reason);
    for (const reader of this.#all.splice(0)) reader.disconnect(reason);
  }
}

module.exports = { Readers };
