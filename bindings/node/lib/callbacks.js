// SPDX-License-Identifier: Apache-2.0
// The objects that SQL calls back: functions, their groups, virtual tables and their scans.
'use strict';

const { reader } = require('./wire');

/** As `enum callback` in src/node_session.h. */
const Callback = {
  LOG: 0, PROGRESS: 1, SCALAR: 2, STEP: 3, INVERSE: 4, VALUE: 5, FINISH: 6, OPEN_TABLE: 7,
  START_SCAN: 8, NEXT_ROW: 9, RELEASE: 10, WARN: 11,
};

/**
 * @typedef {object} Target
 * @property {(kind: number) => unknown[]} call Reads its arguments, and returns the answer.
 * @property {() => void} [release]
 */

class Callbacks {
  /** @type {Map<number, Target>} */
  #targets = new Map();
  #lastId = 0;
  /** @type {{error: unknown} | null} The first exception of the current request. */
  thrown = null;
  /** @type {Function | null} */
  logger = null;

  /** Returns the id by which C calls and releases it. @param {Target} target */
  add(target) {
    this.#targets.set(++this.#lastId, target);
    return this.#lastId;
  }

  /** @param {unknown} error */
  fail(error) {
    this.thrown ??= { error };
  }

  takeThrown() {
    const { thrown } = this;
    if (thrown) this.thrown = null;
    return thrown;
  }

  /**
   * Runs the callback that is being read. Returns its answer, or null if it threw.
   * @param {import('./scheduler').Job | null} job @param {boolean} isReader
   */
  dispatch(job, isReader) {
    const kind = reader.number(), id = reader.number(), target = this.#targets.get(id);
    try {
      if (kind === Callback.LOG) {
        if (!job?.wasLogged) this.logger?.call(undefined, reader.string().trimStart());
        if (job && isReader) job.wasLogged = true;
      } else if (kind === Callback.WARN) {
        for (const message of reader.list()) {
          process.emitWarning(String(message), { type: 'SdbWarning', code: 'SDB_WARNING' });
        }
      } else if (kind === Callback.RELEASE) {
        this.#targets.delete(id);
        target?.release?.();
      } else {
        return /** @type {Target} */ (target).call(kind);
      }
      return [];
    } catch (error) {
      this.fail(error);
      return null;
    }
  }
}

module.exports = { Callback, Callbacks };
