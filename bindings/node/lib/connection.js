// SPDX-License-Identifier: Apache-2.0
// The main session of a Database or a clone, with the rules for who may use it and when.
//
// Calls start in the order in which they are made, so a synchronous one first finishes the jobs in
// the scheduler's line.
'use strict';

const { NEEDS_MAIN } = require('./errors');
const { Op } = require('./native');
const { OpenReads } = require('./open-reads');
const { Ownership } = require('./ownership');
const { Readers } = require('./readers');
const { Receivers } = require('./receivers');
const { Access, Scheduler } = require('./scheduler');
const { Session } = require('./session');
const { checkSignal } = require('./signals');

/** @import { Mark } from './open-reads' */
/** @import { Job, JobOptions } from './scheduler' */
/** @import { Task } from './session' */

const REKEY = /rekey\b/i;
const CLOSED = 'The database connection is not open';
const BUSY = 'This database connection is busy executing a query';
const TRANSACTION_ENDED = 'the transaction has already ended, because of an error or a statement';
const NOT_OWNER = "another task's transaction is open on this connection; " +
  'make this call in transactionAsync(), or use an asynchronous method or another connection';

/**
 * @template T
 * @param {Session} session @param {number} operation @param {unknown[]} values
 * @param {() => T} read @returns {Task<T>}
 */
function* requestTask(session, operation, values, read) {
  yield session.request(operation).values(values);
  return read();
}

class Connection extends Session {
  /** @type {Set<Connection>} */
  #clones = new Set();
  /** @type {Set<Connection>} Those that close as soon as their threads are idle. */
  #closingClones = new Set();
  /** @type {Connection | null} */
  #original = null;

  ownership = new Ownership();
  /** @type {Scheduler} */
  scheduler = new Scheduler(this);
  /** @type {Readers} */
  readers = new Readers(this);
  /** @type {Receivers} */
  receivers = new Receivers(this);
  /** How long a job waits for another task's transaction. */
  timeout = 0;
  isInCallback = false;
  isUnsafe = false;
  bigints = false;
  /** Advances with each SQL call that may change the schema. */
  schemaEpoch = 0;
  /** How many are running. */
  transactionFunctions = 0;
  /** Whether a function of runTransaction() is running, whose calls must not commit singly. */
  needsTransaction = false;
  /** @type {Set<{expire(): void}>} The open iterators of statements that exclude writes. */
  iterators = new Set();
  /** @type {Set<{expire(): void}>} The others: asynchronous, and begun outside a transaction. */
  snapshotIterators = new Set();
  openReads = new OpenReads();
  /** @type {Mark | null} The one that the library has. */
  #readMark = null;

  /** @type {Map<string, (target: Connection) => void>} Its names for SQL, the latest last. */
  #definitions = new Map();
  /** @type {Set<() => void>} Called when it has closed. */
  closeListeners = new Set();

  /**
   * Defines a name for SQL, in a way that the clones of a job runner can repeat.
   * @param {string} key @param {(target: Connection) => unknown} define
   */
  define(key, define) {
    const { bigints } = this;
    define(this);
    this.#definitions.delete(key);
    this.#definitions.set(key, target => {
      target.bigints = bigints;
      define(target);
    });
  }

  /** Repeats the definitions that this clone lacks. @param {Connection} original */
  copyDefinitions(original) {
    for (const [key, define] of original.#definitions) {
      if (this.#definitions.get(key) === define) continue;
      this.#definitions.set(key, define);
      define(this);
    }
  }

  checkOpen() {
    if (!this.isOpen) throw new TypeError(CLOSED);
  }

  checkNotBusy() {
    if (this.isInCallback) throw new TypeError(BUSY);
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
    return this.transactionFunctions > 0 || this.ownership.callerTransaction !== null;
  }

  /** Whether a plain BEGIN or a synchronous iterator has opened one, which all tasks share. */
  get hasSharedTransaction() {
    return (this.inTransaction || this.iterators.size > 0) && !this.ownership.hasBegun;
  }

  /** Whether a look at the schema should use a reader, because it would wait for this session. */
  get isOccupied() {
    return this.scheduler.isBusy && this.readers.max > 0;
  }

  /** The same, or it would see another task's transaction. A reader would miss the caller's. */
  get prefersReader() {
    if (this.callerInTransaction) return false;
    return this.isOccupied || (this.readers.max > 0 && !this.ownership.callerHolds);
  }

  #checkOwner() {
    this.checkOpen();
    this.ownership.checkNotFailed(this.inTransaction);
    if (!this.ownership.callerHolds) throw new TypeError(NOT_OWNER);
    this.refusesWrites = this.ownership.callerOutlivedRollback || this.ownership.callerIsDoomed;
  }

  /** Must precede a synchronous request. */
  ready() {
    if (this.ownership.isUsed && this.scheduler.isBusy) this.#checkOwner();
    this.finishJobs();
    if (this.ownership.isUsed) this.#checkOwner(); // a job may have ended the transaction
    this.#setReadMark(this.openReads.oldest);
  }

  /** Makes writes fail if others have committed since the mark. @param {Mark | null} mark */
  #setReadMark(mark) {
    if (mark === this.#readMark) return;
    this.request(Op.setReadMark).value(mark?.bytes ?? null);
    this.send();
    this.#readMark = mark;
  }

  /** Enough for a request that reads and writes no data, which any task may make. */
  finishJobs() {
    this.checkOpen();
    this.checkNotBusy();
    if (this.needsTransaction && !this.inTransaction) throw new TypeError(TRANSACTION_ENDED);
    if (this.scheduler.isBusy) this.scheduler.drain();
    this.clearStaleSlots();
  }

  /**
   * Looks up a keyspace, queue, topic or bucket. Outside a transaction, finding one does not wait.
   * @template T @param {number} operation @param {unknown[]} values
   * @param {(reply: typeof import('./wire').reader) => T | null} read null: it does not exist
   */
  lookUp(operation, values, read) {
    this.checkOpen();
    this.checkNotBusy();
    const usesReader = this.prefersReader || (this.readers.max && this.ownership.callerWasAborted);
    const found = !usesReader ? null : this.readers.inspect(session => {
      session.request(operation).values(values);
      return read(session.send());
    });
    return found ?? read(this.callWith(operation, values));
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

  // ---- jobs

  checkMaySubmit() {
    this.checkOpen();
    this.checkNotBusy();
    if (this.transactionFunctions) {
      throw new TypeError('a transaction function cannot wait for an asynchronous call');
    }
  }

  /** Called in a job's context as it starts on this session. @param {Job} job */
  admit(job) {
    const isControl = job.access === Access.CONTROL;
    if (!isControl) this.ownership.checkNotFailed(this.inTransaction);
    this.refusesWrites = !isControl && this.ownership.callerOutlivedRollback;
    this.#setReadMark(job.readMark);
  }

  /**
   * Runs a task in the background, outside the transactions of other callers. If a reader cannot
   * run it, `newTask` is called again for this session.
   * @template T
   * @param {number} access @param {(session: Session) => Task<T>} newTask @param {unknown} [signal]
   * @param {JobOptions} [options]
   */
  submit(access, newTask, signal, options) {
    const checked = checkSignal(signal);
    this.checkMaySubmit();
    return this.scheduler.submit(access, newTask, checked, options);
  }

  /**
   * Submits a batch of an iterator, which stays on the session that has run its first batch.
   * @template T
   * @param {number} access @param {(session: Session) => Task<T>} newTask @param {unknown} signal
   * @param {Session | undefined} session
   */
  submitBatch(access, newTask, signal, session) {
    if (!session) return this.submit(access, first => {
      if (first.isReader && !this.readers.canHoldAnother) throw NEEDS_MAIN;
      return newTask(first);
    }, signal);
    const reader = session.isReader ? session : undefined;
    return this.submit(Access.MAIN_READ, newTask, signal, { reader });
  }

  /** For a request without results. @param {number} operation @param {unknown[]} values */
  callAsync(operation, values, /** @type {unknown} */ signal = undefined) {
    return this.ask(operation, values, () => {}, signal);
  }

  /**
   * Runs one request in the background, and returns what `read` makes of its reply.
   * @template T
   * @param {number} operation @param {unknown[]} values @param {() => T} read
   * @param {unknown} [signal] @param {number} [access] @param {JobOptions} [options]
   */
  async ask(operation, values, read, signal, access = Access.WRITE, options = undefined) {
    return this.submit(access, session => requestTask(session, operation, values, read), signal,
      options);
  }

  // ---- clones and closing

  /**
   * Opens a connection for work that must not occupy this one, after the jobs so far.
   * @param {string} schema @param {unknown} [signal]
   */
  clone(schema, signal) {
    return this.submit(Access.CONTROL, () => this.#cloneTask(schema), signal);
  }

  /** @param {string} schema @returns {Task<Connection>} */
  *#cloneTask(schema) { // eslint-disable-line require-yield -- C clones only on this thread
    return this.#openClone(this, schema);
  }

  /** Opens a clone that only reads, without waiting, and runs its first request. */
  cloneWith(/** @type {number} */ operation, /** @type {unknown[]} */ ...values) {
    this.checkOpen();
    this.checkNotBusy();
    let clone = this.job && this.readers.inspect(reader => this.#openClone(reader, 'main'));
    if (!clone && this.job) this.finishJobs();
    clone ??= this.#openClone(this, 'main');
    try {
      clone.callWith(operation, values);
    } catch (error) {
      clone.close();
      throw error;
    }
    return clone;
  }

  /** @param {Session} source An idle one. @param {string} schema */
  #openClone(source, schema) {
    const clone = new Connection();
    try {
      source.request(Op.clone).int(clone.id).value(schema);
      source.send();
    } catch (error) {
      clone.close();
      throw error;
    }
    clone.#original = this;
    this.#clones.add(clone);
    return clone;
  }

  /** Lets a clone stay open after its original has closed. */
  detach() {
    if (this.#original) this.#original.#clones.delete(this);
    this.#original = null;
  }

  /** Rejects a clone's job now, and closes it when its thread is idle. */
  closeSoon(/** @type {unknown} */ reason = new TypeError(CLOSED)) {
    const { job } = this;
    if (!job) return this.close(reason);
    if (job.cancelled) return;
    job.reject(reason);
    job.resolve = job.reject = () => this.close(reason);
    if (this.#original) this.#original.#closingClones.add(this);
    this.interrupt(reason);
  }

  /** A change of key fails while a clone has the file open. @param {string} sql It runs next. */
  closeClonesBefore(sql) {
    if (!this.#closingClones.size || !REKEY.test(sql)) return;
    for (const clone of this.#closingClones) clone.close();
  }

  /**
   * Jobs are rejected with `reason`. With `mustSync`, it throws and stays open if commits that have
   * no log cannot be saved.
   * @param {unknown} [reason]
   */
  close(reason, mustSync = false) {
    if (!this.isOpen) return;
    reason ??= new TypeError(CLOSED);
    this.scheduler.cancelWaiting(reason);
    this.receivers.failAll(reason);
    for (const session of [this, ...this.#clones]) session.interrupt(reason);
    for (const clone of this.#clones) clone.close();
    this.readers.close(reason);
    // A clone changes no database, so the outcome of its running job does not matter.
    if (this.#original) {
      this.#original.#clones.delete(this);
      this.#original.#closingClones.delete(this);
    } else {
      this.scheduler.drain();
    }
    if (mustSync) {
      this.request(Op.syncBeforeClose);
      this.send();
    }
    this.disconnect(reason);
    this.ownership.close();
    for (const listener of this.closeListeners) listener();
  }
}

module.exports = { Connection };
