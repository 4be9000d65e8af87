// SPDX-License-Identifier: Apache-2.0
// The calls of receiveAsync() that wait for a message. One thread watches all their queues.
//
// The receivers of a queue wait in FIFO order. A ready message wakes only the first, and the queue
// is watched again when that receiver has left or has found nothing.
'use strict';

const { List } = require('./list');
const { Op } = require('./native');
const { TIMER_MAX_MS, checkSignal, onAbort } = require('./signals');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */
/** @typedef {{wake(): void, fail(error: unknown): void}} Receiver */

class Receivers {
  #connection;
  /** @type {Map<string, List<Receiver>>} No list is empty. */
  #queues = new Map();
  /** @type {Set<string>} */
  #watched = new Set();
  /** @type {Connection | null} */
  #watcher = null;
  #isWatching = false;

  /** @param {Connection} connection */
  constructor(connection) {
    this.#connection = connection;
  }

  /** @param {string} name */
  has(name) {
    return this.#queues.has(name);
  }

  /**
   * Calls `take` whenever a message may be ready for the caller, and at the deadline.
   * @param {string} name @param {() => Promise<unknown[]>} take @param {number} deadline
   * @param {AbortSignal} [signal]
   */
  async receive(name, take, deadline, signal) {
    /** @type {Receiver} */
    const receiver = { wake() {}, fail() {} };
    const line = this.#queues.get(name) ?? new List(), entry = line.add(receiver);
    const stopListening = onAbort(signal, reason => receiver.fail(reason));
    let timer;
    this.#queues.set(name, line);
    try {
      for (;;) {
        checkSignal(signal);
        this.#connection.checkOpen();
        await new Promise((wake, fail) => {
          const left = Math.max(Math.ceil(deadline - performance.now()), 0);
          Object.assign(receiver, { wake, fail });
          if (left < Infinity) timer = setTimeout(wake, Math.min(left, TIMER_MAX_MS));
          if (line.first === receiver) this.#watch(name);
        });
        clearTimeout(timer);
        const messages = await take();
        if (messages.length || performance.now() >= deadline) return messages;
      }
    } finally {
      const wasFirst = line.first === receiver;
      clearTimeout(timer);
      stopListening();
      line.remove(entry);
      if (!line.first) this.#forget(name);
      else if (wasFirst && this.#connection.isOpen) this.#watch(name);
    }
  }

  /** @param {string} name */
  #watch(name) {
    try {
      this.#watcher ??= this.#connection.cloneWith(Op.openWatch);
      this.#watcher.watchQueue(name, true);
      this.#watched.add(name);
      if (!this.#isWatching) this.#follow(this.#watcher);
    } catch (error) {
      this.failAll(error);
    }
  }

  /** @param {string} name */
  #forget(name) {
    this.#queues.delete(name);
    // An open watcher would keep the process alive, and prevent a change of key.
    if (!this.#queues.size) this.#stop();
    else if (this.#watched.delete(name)) this.#watcher?.watchQueue(name, false);
  }

  /** @param {Connection} watcher */
  async #follow(watcher) {
    this.#isWatching = true;
    try {
      while (this.#watched.size) {
        const name = await watcher.ask(Op.awaitQueue, [], () => reader.string());
        if (watcher !== this.#watcher) return;
        if (this.#watched.delete(name)) this.#queues.get(name)?.first?.wake();
      }
      this.#isWatching = false;
    } catch (error) {
      if (watcher === this.#watcher) this.failAll(error);
    }
  }

  #stop() {
    this.#watcher?.closeSoon();
    this.#watcher = null;
    this.#isWatching = false;
    this.#watched.clear();
  }

  /** @param {unknown} error */
  failAll(error) {
    this.#stop();
    for (const line of this.#queues.values()) {
      for (const receiver of line.toArray()) receiver.fail(error);
    }
  }
}

module.exports = { Receivers };
