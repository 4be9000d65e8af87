// SPDX-License-Identifier: Apache-2.0
// A link to a session in C: its state, its synchronous requests, and its queue of background jobs.
//
// Requests run in the order in which they are made, so a synchronous one first finishes all jobs.
'use strict';

const { AsyncResource } = require('node:async_hooks');
const { Callbacks } = require('./callbacks');
const { errorOf } = require('./errors');
const { native, handlers, Op } = require('./native');
const { Ownership } = require('./ownership');
const { Kind, reader, writer } = require('./wire');

/**
 * Work that may take several requests. It yields after writing each, and then reads the reply.
 * @template T
 * @typedef {Generator<unknown, T, void>} Task
 */
/**
 * @typedef {object} Job
 * @property {Task<unknown>} task
 * @property {AsyncResource} context The caller's, in which the task and its callbacks run.
 * @property {boolean} [hasStarted]
 * @property {(value: any) => void} resolve
 * @property {(error: unknown) => void} reject
 * @property {{error: unknown}} [cancelled]
 */

const CLOSED = 'The database connection is not open';
const BUSY = 'This database connection is busy executing a query';
const TRANSACTION_ENDED = 'the transaction has already ended, because of an error or a statement';
const MANUAL_TRANSACTION = 'SQL cannot leave a transaction open while manualTransactions is ' +
  'false; use transaction() or transactionAsync()';
const NOT_OWNER = "another task's transaction is open on this connection; " +
  'make this call in transactionAsync(), or use an asynchronous method or another connection';

/** @type {Connection | null} The connection of the innermost synchronous request. */
let calling = null;
/** @type {Set<Connection>} Those that have jobs. */
const working = new Set();

/** @param {number} id */
function disconnect(id) {
  writer.begin().int(id).end();
  native.disconnect();
}
const unreachable = new FinalizationRegistry(disconnect);

class Connection {
  #id = native.connect();
  /** @type {Job[]} The first one is running. */
  #jobs = [];
  /** @type {Set<Connection>} */
  #clones = new Set();
  /** @type {Connection | null} */
  #original = null;
  #slotCount = 1; // C reads "no slot" as 0
  /** @type {number[]} */
  #freeSlots = [];
  /** @type {number[]} Slots whose objects C frees before the next request. */
  #staleSlots = [];
  #isInCallback = false;

  callbacks = new Callbacks();
  ownership = new Ownership();
  /** How long a job waits for another task's transaction. */
  timeout = 0;
  allowsManualTransactions = true;
  /** The option compatibility is '0.3'. */
  follows03 = false;
  /** Whether the current request begins the transaction of a function. */
  isBeginning = false;
  isOpen = true;
  isUnsafe = false;
  bigints = false;
  inTransaction = false;
  /** Counts the transactions that have ended. */
  epoch = 0;
  /** How many are running. */
  transactionFunctions = 0;
  /** Whether a function of runTransaction() is running, whose calls must not commit singly. */
  needsTransaction = false;
  /** @type {Set<{expire(): void}>} The open iterators of statements that exclude writes. */
  iterators = new Set();
  /** @type {Set<{expire(): void}>} The others: asynchronous, and begun outside a transaction. */
  snapshotIterators = new Set();

  constructor() {
    unreachable.register(this, this.#id, this);
  }

  checkOpen() {
    if (!this.isOpen) throw new TypeError(CLOSED);
  }

  checkNotBusy() {
    if (this.#isInCallback) throw new TypeError(BUSY);
  }

  get iteratorCount() {
    return this.iterators.size + this.snapshotIterators.size;
  }

  checkNotIterating() {
    if (this.iteratorCount) throw new TypeError(BUSY);
  }

  checkMayClose() {
    this.checkNotBusy();
    if (this.iterators.size) throw new TypeError(BUSY);
  }

  /** The iterators of another task's transaction end before the caller gets its turn. */
  checkMayWrite() {
    if (this.iterators.size && !this.isUnsafe && this.ownership.callerHolds) {
      throw new TypeError(BUSY);
    }
  }

  /** @param {Set<unknown> | null} spared */
  expireIterators(spared) {
    for (const iterator of this.iterators) {
      if (!spared?.has(iterator)) iterator.expire();
    }
  }

  get callerInTransaction() {
    return this.inTransaction && this.ownership.callerHolds;
  }

  /** Whether the caller is in the function of a transaction, which ends when that returns. */
  get callerInTransactionFunction() {
    return this.transactionFunctions > 0 || this.ownership.callerIsInScope;
  }

  #checkOwner() {
    this.checkOpen();
    this.ownership.checkNotFailed(this.inTransaction);
    if (!this.ownership.callerHolds) throw new TypeError(NOT_OWNER);
  }

  /** Must precede a synchronous request. */
  ready() {
    if (this.ownership.isUsed) this.#checkOwner();
    this.finishJobs();
    if (this.ownership.isUsed) this.#checkOwner(); // a job may have ended the transaction
  }

  /** Enough for a request that reads and writes no data, which any task may make. */
  finishJobs() {
    this.checkOpen();
    this.checkNotBusy();
    if (this.needsTransaction && !this.inTransaction) throw new TypeError(TRANSACTION_ENDED);
    while (this.#jobs.length) this.collect(true);
    if (this.#staleSlots.length) this.clearStaleSlots();
  }

  /** Begins a request. @param {number} operation */
  request(operation) {
    return writer.begin().int(this.#id).int(operation);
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

  /** @param {number} operation @param {unknown[]} values */
  call(operation, ...values) {
    return this.callWith(operation, values);
  }

  /** For more values than fit on the stack. @param {number} operation @param {unknown[]} values */
  callWith(operation, values) {
    this.ready();
    this.request(operation).values(values);
    return this.send();
  }

  /** @template T @param {Task<T>} task */
  run(task) {
    this.ready();
    for (let step = task.next(); ; step = task.next()) {
      if (step.done) return step.value;
      try {
        this.send();
      } catch (error) {
        task.throw(error);
      }
    }
  }

  /** Returns the failure, if it is one. @param {number} kind */
  #readReply(kind) {
    const thrown = this.callbacks.takeThrown();
    const failure = kind === Kind.RESULT ? null
      : thrown ?? { error: errorOf(reader.number(), reader.string()) };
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
    this.#isInCallback = true;
    try {
      values = this.callbacks.dispatch();
    } finally {
      this.#isInCallback = false;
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
    if (this.isOpen && !this.#isInCallback && !this.#jobs.length) this.clearStaleSlots();
  }

  /** No request may be running. */
  clearStaleSlots() {
    for (let slot; (slot = this.#staleSlots.pop());) {
      this.request(Op.release).int(slot);
      this.send();
      this.#freeSlots.push(slot);
    }
  }

  // ---- jobs

  checkMaySubmit() {
    this.checkOpen();
    this.checkNotBusy();
    if (this.transactionFunctions) {
      throw new TypeError('a transaction function cannot wait for an asynchronous call');
    }
  }

  /**
   * Runs a task's requests on the connection's thread, outside the transactions of other callers.
   * @template T
   * @param {Task<T>} task @param {unknown} [abortSignal]
   * @returns {Promise<T>}
   */
  async submit(task, abortSignal, timeout = this.timeout) {
    const signal = checkSignal(abortSignal);
    this.checkMaySubmit();
    return this.ownership.whenHeld(() => this.#enqueue(task, signal), timeout, signal);
  }

  /** @template T @param {Task<T>} task @param {AbortSignal} [signal] @returns {Promise<T>} */
  async #enqueue(task, signal) {
    this.checkOpen();
    let abort = () => {};
    try {
      return await new Promise((resolve, reject) => {
        const job = { task, resolve, reject, context: new AsyncResource('sdb') };
        abort = () => this.#cancel(job, signal?.reason);
        signal?.addEventListener('abort', abort);
        working.add(this);
        if (this.#jobs.push(job) === 1) this.#advance(null);
      });
    } finally {
      signal?.removeEventListener('abort', abort);
    }
  }

  /** For a request without results. @param {number} operation @param {unknown[]} values */
  callAsync(operation, values, /** @type {unknown} */ signal = undefined) {
    return this.ask(operation, values, () => {}, signal);
  }

  /**
   * Runs one request in the background, and returns what `read` makes of its reply.
   * @template T
   * @param {number} operation @param {unknown[]} values @param {() => T} read
   * @param {unknown} [signal]
   */
  ask(operation, values, read, signal) {
    const write = () => this.request(operation).values(values);
    return this.submit((function* () {
      yield write();
      return read();
    })(), signal);
  }

  /** A running write may still commit, and its job then succeeds. @param {Job} job */
  #cancel(job, /** @type {unknown} */ error) {
    job.cancelled ??= { error };
    if (job !== this.#jobs[0]) {
      this.#jobs = this.#jobs.filter(other => other !== job);
      job.reject(error);
      return;
    }
    writer.begin().int(this.#id).end();
    native.cancel();
  }

  /** For a task to call between requests, where it can stop without having changed anything. */
  throwIfCancelled() {
    const cancelled = this.#jobs[0]?.cancelled;
    if (cancelled) throw cancelled.error;
  }

  /** @param {Job} job @param {{error: unknown} | null} failure */
  #step(job, failure) {
    if (!job.hasStarted) this.ownership.checkNotFailed(this.inTransaction);
    job.hasStarted = true;
    return failure ? job.task.throw((job.cancelled ?? failure).error) : job.task.next();
  }

  /** Resumes jobs until one has submitted a request. @param {{error: unknown} | null} failure */
  #advance(failure) {
    for (let job; (job = this.#jobs[0]); failure = null) {
      try {
        const step = job.context.runInAsyncScope(this.#step, this, job, failure);
        if (!step.done) return native.submit(writer.end());
        job.resolve(step.value);
      } catch (error) {
        job.reject(error);
      }
      this.clearStaleSlots();
      this.#jobs.shift();
    }
    working.delete(this);
  }

  /** Handles the thread's next message. @param {boolean} waits */
  collect(waits) {
    writer.begin().int(this.#id).int(Number(waits)).end();
    const delivery = native.collect();
    if (delivery === null) return;
    const kind = reader.open(delivery);
    if (kind !== Kind.CALLBACK) this.#advance(this.#readReply(kind));
    else if (this.onProgress) this.#jobs[0].context.runInAsyncScope(this.onProgress);
    else native.answer(this.#jobs[0].context.runInAsyncScope(this.answer, this, true));
  }

  /** @type {(() => void) | null} A clone's handler of callbacks. The thread waits for `resume`. */
  onProgress = null;

  resume() {
    if (this.isOpen) native.answer(this.#writeAnswer([], true));
  }

  // ---- clones and closing

  /**
   * Opens a connection for work that must not occupy this one, after the jobs so far.
   * @param {string} schema @param {unknown} [signal]
   */
  clone(schema, signal) {
    this.checkMaySubmit();
    return this.#enqueue(this.#cloneTask(schema), checkSignal(signal));
  }

  /** Opens a clone now, and runs its first request. @param {number} operation */
  cloneWith(operation, /** @type {unknown[]} */ ...values) {
    this.finishJobs();
    const clone = this.#openClone('main');
    try {
      clone.callWith(operation, values);
    } catch (error) {
      clone.close();
      throw error;
    }
    return clone;
  }

  /** @param {string} schema @returns {Task<Connection>} */
  *#cloneTask(schema) { // eslint-disable-line require-yield -- C clones only on this thread
    return this.#openClone(schema);
  }

  /** @param {string} schema */
  #openClone(schema) {
    const clone = new Connection();
    try {
      this.request(Op.clone).int(clone.#id).value(schema);
      this.send();
    } catch (error) {
      clone.close();
      throw error;
    }
    clone.#original = this;
    this.#clones.add(clone);
    return clone;
  }

  /** Jobs are rejected with `reason`. @param {unknown} [reason] */
  close(reason) {
    if (!this.isOpen) return;
    if (this.#jobs.length) reason ??= new TypeError(CLOSED);
    for (const clone of this.#clones) clone.close();
    // A clone changes no database, so the outcome of its running job does not matter.
    for (const job of this.#jobs.splice(this.#original ? 0 : 1)) job.reject(reason);
    if (this.#jobs.length) this.#cancel(this.#jobs[0], reason);
    while (this.#jobs.length) this.collect(true);
    if (this.#original) this.#original.#clones.delete(this);
    this.isOpen = this.inTransaction = false;
    working.delete(this);
    unreachable.unregister(this);
    disconnect(this.#id);
    this.ownership.close();
  }
}

/** Also throws if the signal is aborted. @param {unknown} value */
function checkSignal(value) {
  const signal = /** @type {AbortSignal | undefined} */ (value);
  if (signal != null && typeof signal.addEventListener !== 'function') {
    throw new TypeError('the signal must be an AbortSignal');
  }
  if (signal?.aborted) throw signal.reason;
  return signal;
}

handlers.onCallback = delivery => {
  reader.open(delivery);
  return calling?.answer(false);
};
handlers.onMessage = () => {
  for (const connection of [...working]) {
    if (connection.isOpen) connection.collect(false);
  }
};

module.exports = { Connection, checkSignal };
