// SPDX-License-Identifier: Apache-2.0
// A FIFO list from which any item can be removed in constant time. A Set would not do: it finds its
// first item by skipping the deleted ones.
'use strict';

/** @template T @typedef {{item: T, previous: Entry<T> | null, next: Entry<T> | null}} Entry */

/** @template T */
class List {
  /** @type {Entry<T> | null} */
  #head = null;
  /** @type {Entry<T> | null} */
  #tail = null;

  get first() {
    return this.#head?.item;
  }

  /** Returns the argument for remove(). @param {T} item @returns {Entry<T>} */
  add(item) {
    const entry = { item, previous: this.#tail, next: null };
    if (this.#tail) this.#tail.next = entry;
    else this.#head = entry;
    return this.#tail = entry;
  }

  /** Ignores an entry that has already been removed. @param {Entry<T> | null} entry */
  remove(entry) {
    if (!entry || (!entry.previous && entry !== this.#head)) return;
    if (entry.previous) entry.previous.next = entry.next;
    else this.#head = entry.next;
    if (entry.next) entry.next.previous = entry.previous;
    else this.#tail = entry.previous;
    entry.previous = entry.next = null;
  }

  toArray() {
    const items = [];
    for (let entry = this.#head; entry; entry = entry.next) items.push(entry.item);
    return items;
  }
}

module.exports = { List };
