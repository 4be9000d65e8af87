// SPDX-License-Identifier: Apache-2.0
// Tracks the unfinished iterators that a connection's writes may rest on.
//
// The main session does not see an iterator that runs on a reader, has read ahead to its end, or
// scans a keyspace. So each call takes the mark of the oldest one to it (read_mark.h). Tasks can
// pass rows to each other, so the mark applies to all of them, as in SQLite.
'use strict';

const { Op } = require('./native');

/** @typedef {{bytes: unknown, snapshot: number, signal?: AbortSignal}} Mark */

/**
 * The mark of the read that a session has just begun. Overwrites the reply.
 * @param {import('./session').Session} session
 * @returns {Mark | null} null: it reads no table, or ends with the open transaction.
 */
function takeMark(session) {
  if (session.inTransaction) return null;
  session.request(Op.getReadMark);
  const reply = session.send(), bytes = reply.value();
  return bytes ? { bytes, snapshot: reply.number() } : null;
}

class OpenReads {
  /** @type {Set<Mark>} */
  #marks = new Set();
  /** @type {FinalizationRegistry<Mark>} */
  #abandoned = new FinalizationRegistry(mark => this.#marks.delete(mark));

  /**
   * The mark applies until it is deleted, `owner` is garbage collected or `signal` is aborted.
   * @param {Mark | null} mark @param {object} owner @param {AbortSignal} [signal]
   */
  add(mark, owner, signal) {
    if (!mark) return;
    mark.signal = signal;
    this.#marks.add(mark);
    this.#abandoned.register(owner, mark, mark);
  }

  /** @param {Mark | null} mark */
  delete(mark) {
    if (mark && this.#marks.delete(mark)) this.#abandoned.unregister(mark);
  }

  /** @returns {Mark | null} */
  get oldest() {
    let oldest = null;
    if (!this.#marks.size) return null;
    for (const mark of this.#marks) {
      if (mark.signal?.aborted) this.delete(mark);
      else if (!oldest || mark.snapshot < oldest.snapshot) oldest = mark;
    }
    return oldest;
  }
}

module.exports = { OpenReads, takeMark };
