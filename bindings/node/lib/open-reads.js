// SPDX-License-Identifier: Apache-2.0
// Tells which unfinished asynchronous iterators a task's writes may rest on.
//
// The main session does not see a query that runs on a reader, or whose rows have been read ahead.
// So AsyncLocalStorage carries the iterator into the rest of the task that created it, and each
// call takes the mark of the oldest one to the main session (read_mark.h).
'use strict';

const { AsyncLocalStorage } = require('node:async_hooks');

/** @type {AsyncLocalStorage<OpenRead[]>} */
const reads = new AsyncLocalStorage();

class OpenRead {
  /** @type {unknown} Set with the first batch, unless that reads no table. */
  mark = null;
  hasEnded = false;

  /** Belongs to the calling task from now on. @param {object} connection */
  constructor(connection) {
    this.connection = new WeakRef(connection);
    reads.enterWith([...(reads.getStore() ?? []).filter(read => !read.hasEnded), this]);
  }
}

/** @param {object} connection @returns {unknown} null: the caller has no unfinished iterator. */
function oldestMark(connection) {
  return reads.getStore()?.find(read =>
    read.mark && !read.hasEnded && read.connection.deref() === connection)?.mark ?? null;
}

module.exports = { OpenRead, oldestMark };
