// SPDX-License-Identifier: Apache-2.0
// Decides when each asynchronous call runs, and whether on the main session or on a reader.
//
// Every call is a job, and takes a place in the main session's line as soon as no other task's
// transaction is open. The main session runs the first job of that line. A read outside a
// transaction is also offered to the readers. It keeps its place until it ends, or has its snapshot
// and turns out to be slow. Later writes therefore stay invisible to it, and it runs in order if
// only the main session can answer it. A read after a pending plain BEGIN is not offered.
//
// A barrier is a job in the line that may write, outside transactionAsync(). A read starts after
// the barriers that precede it, unless the main session is waiting for a lock.
//
// Behind another task's transaction, a read is offered at once, and takes its place later.
'use strict';

const assert = require('node:assert');
const { AsyncResource } = require('node:async_hooks');
const { NEEDS_MAIN } = require('./errors');
const { List } = require('./list');
const { TIMER_MAX_MS, onAbort } = require('./signals');

/** @import { Connection } from './connection' */
/** @import { Entry } from './list' */
/** @import { Scope } from './ownership' */
/** @import { Session, Task } from './session' */

/**
 * What a job does. UNKNOWN is found out by trying a reader. MAIN_READ needs the main session.
 * CONTROL is the package's own work, which waits for no transaction and is never refused.
 */
const Access = { READ: 0, UNKNOWN: 1, MAIN_READ: 2, WRITE: 3, CONTROL: 4 };

/** How long finishShortJobs() may block. */
const SHORT_WAIT_MS = 50;
/** How long a blocking wait stays with one session: if others may end the wait too, and if not. */
const POLL_MS = 1, WAIT_SLICE_MS = 1000;

/**
 * @typedef {object} JobOptions
 * @property {Session} [reader] One that the caller has to itself.
 * @property {boolean} [mayBegin] See effects.js.
 * @property {boolean} [mayChangeSchema]
 * @property {{deadline: number, result: unknown}} [expiry] Replaces the connection's timeout, and
 *   its error, in a wait for another task's transaction.
 */

class Job {
  /** The caller's, in which the task and its callbacks run. */
  context = new AsyncResource('sdb');
  /** @type {Session | null} Where it is running. */
  session = null;
  /** @type {Scope | null} The transaction that it is part of. */
  scope = null;
  /** @type {{error: unknown} | null} */
  cancelled = null;
  /** On a reader, nothing waits for it any more. On the main session, it has waited for a lock. */
  isSlow = false;
  /** Whether finishShortJobs() has given up on it. */
  isLong = false;
  /** Whether its wait for another task's transaction timed out while it was offered. */
  isOverdue = false;
  /** Whether it is running on a reader, or waiting for one. */
  isOffered = false;
  /** Whether a reader has passed its statement to the option `verbose`. */
  wasLogged = false;
  /** @type {import('./open-reads').Mark | null} As of its call: the iterator may end first. */
  readMark = null;
  offeredAt = 0;
  placedAt = 0;
  /** @type {Entry<Job> | null} */
  place = null;
  /** @type {Entry<Job> | null} */
  barrier = null;
  /** @type {Entry<Job> | null} */
  offer = null;
  /** @type {(() => void) | null} Ends its wait for another task's transaction. */
  stopWaiting = null;
  /** @type {(() => void) | null} */
  stopListening = null;

  /**
   * @param {number} access @param {(session: Session) => Task<unknown>} newTask
   * @param {(value: any) => void} resolve @param {(error: unknown) => void} reject
   * @param {JobOptions} options
   */
  constructor(access, newTask, resolve, reject, options) {
    this.options = options;
    this.access = access;
    this.newTask = newTask;
    this.resolve = resolve;
    this.reject = reject;
  }

  get mayWrite() {
    return this.access === Access.UNKNOWN || this.access === Access.WRITE;
  }

  get isRead() {
    return this.access === Access.READ || this.access === Access.MAIN_READ;
  }
}

class Scheduler {
  #main;
  /** @type {List<Job>} */
  #line = new List();
  /** @type {List<Job>} */
  #barriers = new List();
  /** @type {List<Job>} The reads that have not started. */
  #offers = new List();
  /** @type {Job[]} The reads that have started. */
  #reading = [];
  /** @type {Set<Job>} The unfinished jobs that may open a shared transaction. */
  #begins = new Set();
  /** @type {Set<Job>} The jobs in the line whose SQL may change the schema. */
  #schemaChanges = new Set();
  /** How many jobs in the line are not known to be reads. */
  #writeCount = 0;
  #clock = 0;
  #isDispatching = false;

  /** @param {Connection} main */
  constructor(main) {
    this.#main = main;
  }

  /** Whether a synchronous call would have to wait. */
  get isBusy() {
    return this.#line.first !== undefined;
  }

  /** Whether the main session is idle, and no job in the line can change it. */
  get isMainCurrent() {
    return !this.#main.job && !this.#writeCount;
  }

  /** Whether a job in the line may change the schema that the caller sees. */
  get hasSchemaChange() {
    for (const { scope } of this.#schemaChanges) {
      if (!scope || this.#main.ownership.callerTransaction) return true;
    }
    return false;
  }

  /**
   * @template T
   * @param {number} access @param {(session: Session) => Task<T>} newTask
   * @param {AbortSignal} [signal] @param {JobOptions} [options]
   * @returns {Promise<T>}
   */
  submit(access, newTask, signal, options = {}) {
    return new Promise((resolve, reject) => {
      const job = new Job(access, newTask, resolve, reject, options);
      job.readMark = this.#main.openReads.oldest;
      if (signal) job.stopListening = onAbort(signal, reason => this.cancel(job, reason));
      if (options.reader) options.reader.start(job);
      else this.#enter(job);
    });
  }

  /** Runs in the job's context, and again whenever its wait ends. @param {Job} job */
  #enter(job) {
    const { ownership, readers, allowsManualTransactions } = this.#main;
    job.isOverdue = false;
    job.stopWaiting = null;
    try {
      this.#main.checkOpen();
      if (job.access !== Access.CONTROL) ownership.checkNotRefused();
    } catch (error) {
      this.cancel(job, error);
      return;
    }
    job.scope = ownership.callerTransaction;
    if (job.options.mayBegin && !job.scope && allowsManualTransactions) this.#begins.add(job);
    const mayUseReader = !job.scope && !this.#begins.size && readers.max > 0;
    if (job.access <= Access.UNKNOWN && !job.offeredAt && mayUseReader) this.#offer(job);
    if (job.access === Access.CONTROL || ownership.callerMayStart) this.#place(job);
    else this.#awaitTransaction(job);
    this.#dispatch();
  }

  /** @param {Job} job */
  #offer(job) {
    assert(!job.offeredAt && !job.session);
    job.isOffered = true;
    job.offeredAt = ++this.#clock;
    job.offer = this.#offers.add(job);
  }

  /** @param {Job} job */
  #awaitTransaction(job) {
    const { expiry } = job.options;
    const timeout = !expiry ? this.#main.timeout
      : Math.min(Math.max(expiry.deadline - performance.now(), 0), TIMER_MAX_MS);
    const retry = () => job.context.runInAsyncScope(this.#enter, this, job);
    job.stopWaiting = this.#main.ownership.wait(retry, timeout, error => {
      if (job.isOffered) job.isOverdue = true;
      else if (expiry) this.finish(job, false, expiry.result);
      else this.cancel(job, error);
    });
  }

  /** @param {Job} job */
  #place(job) {
    const logsInOrder = job.isOffered && this.#main.callbacks.logger;
    job.placedAt = ++this.#clock;
    job.place = this.#line.add(job);
    if (!job.isRead) this.#writeCount++;
    if (job.options.mayChangeSchema) this.#schemaChanges.add(job);
    if (!job.scope && (job.mayWrite || logsInOrder)) job.barrier = this.#barriers.add(job);
  }

  /** @param {Job} job */
  #leaveLine(job) {
    job.stopWaiting?.();
    if (job.place && !job.isRead) this.#writeCount--;
    if (this.#schemaChanges.delete(job)) this.#main.schemaEpoch++;
    this.#line.remove(job.place);
    this.#barriers.remove(job.barrier);
    job.stopWaiting = job.place = job.barrier = null;
  }

  /** Takes a job away from the readers. @param {Job} job */
  #withdraw(job) {
    const index = this.#reading.indexOf(job);
    if (index >= 0) this.#reading.splice(index, 1);
    this.#offers.remove(job.offer);
    job.isOffered = job.isSlow = false;
  }

  #dispatch() {
    if (this.#isDispatching) return;
    this.#isDispatching = true;
    try {
      while (this.#advanceOffers() || this.#advanceLine());
    } finally {
      this.#isDispatching = false;
    }
  }

  /** Returns the oldest offer that no barrier holds up. */
  #nextOffer() {
    const job = this.#offers.first;
    const limit = this.#barriers.first?.placedAt ?? Infinity;
    return job && (job.offeredAt < limit || this.#main.job?.isSlow) ? job : undefined;
  }

  /** Returns whether it has changed anything. */
  #advanceOffers() {
    const job = this.#nextOffer(), main = this.#main;
    if (!job) return false;
    if (job.place && main.hasSharedTransaction) {
      this.#withdraw(job);
      return true;
    }
    if (this.#reading.length >= main.readers.max) return false;
    this.#offers.remove(job.offer);
    this.#reading.push(job);
    try {
      main.readers.findIdle().start(job);
    } catch (error) {
      this.cancel(job, error);
    }
    return true;
  }

  /** Returns whether it has changed anything. */
  #advanceLine() {
    const job = this.#line.first;
    if (!job || job.session) return false;
    if (!job.isOffered) this.#main.start(job);
    else if (this.#reading.some(other => !other.isSlow)) return false;
    else if (job.access === Access.UNKNOWN || this.#main.hasSharedTransaction) this.#withdraw(job);
    else return false;
    return true;
  }

  /** @param {Job} job */
  noteSlow(job) {
    job.isSlow = true;
    if (job.isOffered) this.#leaveLine(job);
    this.#dispatch();
  }

  /** Settles a job that is not running. @param {Job} job @param {boolean} hasFailed */
  finish(job, hasFailed, /** @type {unknown} */ outcome) {
    assert(!job.session);
    const needsMain = outcome === NEEDS_MAIN && job.isOffered;
    this.#withdraw(job);
    if (!needsMain) {
      this.#leaveLine(job);
      this.#begins.delete(job);
      job.stopListening?.();
      (hasFailed ? job.reject : job.resolve)(outcome);
    } else if (job.isOverdue || (!job.place && !job.stopWaiting)) {
      this.#leaveLine(job);
      job.context.runInAsyncScope(this.#enter, this, job);
    }
    this.#dispatch();
  }

  /** A running write may still commit, and its job then succeeds. @param {Job} job */
  cancel(job, /** @type {unknown} */ error) {
    if (job.session) job.session.interrupt(error);
    else this.finish(job, true, error);
  }

  /** Cancels the calls of the transactions that have been aborted. */
  cancelAborted() {
    for (const job of this.#line.toArray().reverse()) {
      const aborted = job.scope?.aborted;
      if (aborted && job.access !== Access.CONTROL) this.cancel(job, aborted.error);
    }
  }

  /** Cancels all that have not started. @param {unknown} error */
  cancelWaiting(error) {
    this.#isDispatching = true;
    for (const job of [...this.#line.toArray(), ...this.#offers.toArray()]) {
      if (!job.session) this.cancel(job, error);
    }
    this.#isDispatching = false;
  }

  /** Handles messages that the first job of the line waits for. @param {number} waitMs */
  #collect(waitMs) {
    const session = this.#line.first?.session;
    if (session) return session.collect(waitMs);
    assert(this.#reading.length, 'the first job is running, or waits for a free reader');
    [...this.#reading].forEach((job, index) => job.session?.collect(index ? 0 : POLL_MS));
  }

  /** Blocks until the line is empty. */
  drain() {
    while (this.isBusy) this.#collect(WAIT_SLICE_MS);
  }

  /** Blocks until `isMainCurrent`. Returns false instead if a long or blocked job comes first. */
  finishShortJobs() {
    const deadline = performance.now() + SHORT_WAIT_MS;
    for (let job; !this.isMainCurrent && (job = this.#line.first);) {
      const left = Math.ceil(deadline - performance.now());
      job.isLong ||= left <= 0;
      if (job.isLong || job.isSlow) return false;
      this.#collect(left);
    }
    return true;
  }
}

module.exports = { Access, Job, Scheduler };
