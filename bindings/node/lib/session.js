// SPDX-License-Identifier: Apache-2.0
// A link to a session in C: its requests, its slots, and the one job that its thread is running.
'use strict';

const assert = require('node:assert');
const { Callbacks } = require('./callbacks');
const { NEEDS_MAIN, errorOf } = require('./errors');
const { native, handlers, Op } = require('./native');
const { Plans } = require('./plans');
const { Kind, reader, writer } = require('./wire');

/** @import { Connection } from './connection' */
/** @import { Job } from './scheduler' */
/**
 * Work that may take several requests. It yields after writing each, and then reads the reply.
 * @template T
 * @typedef {Generator<unknown, T, void>} Task
 */

const MANUAL_TRANSACTION = 'SQL cannot leave a transaction open while manualTransactions is ' +
  'false; use transaction() or transactionAsync()';

/** @type {Session | null} The session of the innermost synchronous request. */
let calling = null;
/** @type {(Session | null)[]} Those that have a job, by id. */
const working = [];

/** @param {number} id */
function disconnect(id) {
  writer.begin().int(id).end();
  native.disconnect();
}
const unreachable = new FinalizationRegistry(disconnect);

class Session {
  #id = native.connect();
  #slotCount = 1; // C reads "no slot" as 0
  /** @type {number[]} */
  #freeSlots = [];
  /** @type {number[]} Slots whose objects C frees before the next request. */
  #staleSlots = [];
  /** @type {Task<unknown> | null} */
  #task = null;

  /** @type {Job | null} */
  job = null;
  callbacks = new Callbacks();
  /** @type {Plans} */
  plans = new Plans(this);
  /** How many open iterators and cursors use it. */
  holders = 0;
  isOpen = true;
  inTransaction = false;
  /** Counts the transactions that have ended. */
  epoch = 0;
  allowsManualTransactions = true;
  /** Whether the current request begins the transaction of a function. */
  isBeginning = false;
  /** Whether the current request comes from work that has outlived a rollback. */
  refusesWrites = false;
  /** @type {(() => void) | null} A clone's handler of callbacks. The thread waits for `resume`. */
  onProgress = null;

  /** @param {Connection} [main] Of a reader. */
  constructor(main) {
    this.isReader = main !== undefined;
    this.main = main ?? /** @type {Connection} */ (/** @type {unknown} */ (this));
    unreachable.register(this, this.#id, this);
  }

  get id() {
    return this.#id;
  }

  /** @param {Session} original It may be running a job. */
  openAsReader(original) {
    try {
      this.request(Op.openReader).int(original.#id);
      this.send();
    } catch (error) {
      this.disconnect();
      throw error;
    }
  }

  /** Whether the original of a reader has switched to another database. */
  isStale() {
    this.request(Op.isStale);
    return this.send().number() !== 0;
  }

  /** Begins a request. @param {number} operation */
  request(operation) {
    return writer.begin(this.refusesWrites ? Kind.READ_ONLY : Kind.RESULT)
      .int(this.#id).int(operation);
  }

  /** Runs the request that was written, and returns the reader of its results. */
  send() {
    const large = writer.end(), outer = calling;
    let delivery;
    calling = this;
    try {
      delivery = large ? native.call(large) : native.call();
    } finally {
      calling = outer;
    }
    const failure = this.#readReply(reader.open(delivery));
    if (failure) throw failure.error;
    return reader;
  }

  /** Returns the failure, if it is one. @param {number} kind */
  #readReply(kind) {
    const thrown = this.callbacks.takeThrown();
    const failure = kind === Kind.RESULT ? null
      : thrown ?? { error: errorOf(reader.number(), reader.string(), reader.number()) };
    if (this.inTransaction === reader.inTransaction) return failure;
    if (this.inTransaction) this.epoch++;
    this.inTransaction = !this.inTransaction;
    if (!this.inTransaction || this.allowsManualTransactions || this.isBeginning) return failure;
    this.request(Op.rollBack);
    this.send();
    return failure ?? { error: new TypeError(MANUAL_TRANSACTION) };
  }

  /** Runs the callback that is being read, and writes its answer. @param {boolean} withId */
  answer(withId) {
    let values;
    this.main.isInCallback = true;
    try {
      values = this.callbacks.dispatch(this.job, this.isReader);
    } finally {
      this.main.isInCallback = false;
    }
    try {
      return this.#writeAnswer(values, withId);
    } catch (error) {
      this.callbacks.fail(error);
      return this.#writeAnswer(null, withId);
    }
  }

  /** @param {unknown[] | null} values @param {boolean} withId */
  #writeAnswer(values, withId) {
    writer.begin(values ? Kind.RESULT : Kind.FAILURE);
    if (withId) writer.int(this.#id);
    return writer.values(values ?? []).end();
  }

  // ---- slots

  takeSlot() {
    return this.#freeSlots.pop() ?? this.#slotCount++;
  }

  /** May be called at any time, but overwrites the current reply. @param {number} slot */
  releaseSlot(slot) {
    this.#staleSlots.push(slot);
    if (this.isOpen && !this.main.isInCallback && !this.job) this.clearStaleSlots();
  }

  /** No request may be running. */
  clearStaleSlots() {
    while (this.#staleSlots.length) {
      const slot = Number(this.#staleSlots.pop());
      this.request(Op.release).int(slot);
      this.send();
      this.#freeSlots.push(slot);
    }
  }

  /** Notes that an iterator or cursor has ended. */
  dropHolder() {
    assert(this.holders > 0);
    this.holders--;
    if (this.isReader) this.main.readers.giveBack(this);
  }

  // ---- the job

  /** @param {Job} job */
  start(job) {
    assert(!this.job && !job.session);
    this.job = job;
    job.session = working[this.#id] = this;
    this.#advance(job, null);
  }

  /** @param {Job} job @param {{error: unknown} | null} failure */
  #step(job, failure) {
    if (!this.#task) {
      if (!this.isReader) this.main.admit(job);
      this.#task = job.newTask(this);
    }
    return failure ? this.#task.throw((job.cancelled ?? failure).error) : this.#task.next();
  }

  /** Submits the job's next request, or ends it. @param {Job} job */
  #advance(job, /** @type {{error: unknown} | null} */ failure) {
    let outcome, hasFailed = false;
    try {
      const step = job.context.runInAsyncScope(this.#step, this, job, failure);
      if (!step.done) {
        native.submit(writer.end());
        return;
      }
      outcome = step.value;
    } catch (error) {
      outcome = error;
      hasFailed = true;
    }
    this.clearStaleSlots();
    this.#end(job, hasFailed, outcome);
  }

  /** @param {Job} job @param {boolean} hasFailed @param {unknown} outcome */
  #end(job, hasFailed, outcome) {
    this.job = this.#task = job.session = working[this.#id] = null;
    if (this.isReader) this.main.readers.giveBack(this, outcome === NEEDS_MAIN);
    this.main.scheduler.finish(job, hasFailed, outcome);
  }

  /** Handles the thread's next message, if it comes in time. @param {number} waitMs */
  collect(waitMs) {
    const { job } = this;
    assert(job);
    writer.begin().int(this.#id).int(waitMs).end();
    const delivery = native.collect();
    if (delivery === true) this.main.scheduler.noteSlow(job);
    if (typeof delivery === 'boolean') return;
    const kind = reader.open(delivery);
    if (kind !== Kind.CALLBACK) this.#advance(job, this.#readReply(kind));
    else if (this.onProgress) job.context.runInAsyncScope(this.onProgress);
    else native.answer(job.context.runInAsyncScope(this.answer, this, true));
  }

  resume() {
    if (this.isOpen) native.answer(this.#writeAnswer([], true));
  }

  /** Makes the job's current request fail with `error`, unless it ends first. */
  interrupt(/** @type {unknown} */ error) {
    if (!this.job) return;
    this.job.cancelled ??= { error };
    writer.begin().int(this.#id).end();
    native.cancel();
  }

  /** For a task to call between requests, where it can stop without having changed anything. */
  throwIfCancelled() {
    const cancelled = this.job?.cancelled;
    if (cancelled) throw cancelled.error;
  }

  /** For a read to call between batches, when it has its snapshot. Overwrites the reply. */
  continueRead() {
    this.throwIfCancelled();
    if (this.isReader && this.job) this.main.scheduler.noteSlow(this.job);
  }

  /** Changes the queues of Op.awaitQueue, even while that runs. @param {string} name */
  watchQueue(name, /** @type {boolean} */ isWanted) {
    native.watch(writer.begin().int(this.#id).int(Number(isWanted)).values([name]).end());
  }

  /** Ends the thread and the session. A job is rejected with `reason`. */
  disconnect(/** @type {unknown} */ reason = undefined) {
    this.isOpen = this.inTransaction = false;
    unreachable.unregister(this);
    disconnect(this.#id);
    if (this.job) this.#end(this.job, true, this.job.cancelled?.error ?? reason);
  }
}

handlers.onCallback = delivery => {
  reader.open(delivery);
  return calling?.answer(false);
};
handlers.onMessage = id => working[id]?.collect(0);

module.exports = { Session };
