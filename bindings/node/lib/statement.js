// SPDX-License-Identifier: Apache-2.0
// Prepared statements and their iterators. index.d.ts documents the public methods.
'use strict';

const check = require('./check');
const { checkSignal } = require('./connection');
const { Op } = require('./native');
const { retain } = require('./parameters');
const { Plans } = require('./plans');
const { reader } = require('./wire');

/** @import { Connection, Task } from './connection' */
/** @import { Plan } from './plans' */
/** @import { Mode } from './rows' */

/** Only the first row; the next row; as many rows as fit in a reply. */
const Fetch = { FIRST: 0, NEXT: 1, BATCH: 2 };
const ITERATORS_MAX = 65535;

/**
 * @param {Connection} connection @param {Plan} plan @param {number} fetch @param {Mode} mode
 * @param {unknown[]} values
 */
function requestRows(connection, plan, fetch, mode, values) {
  connection.request(Op.query).int(plan.slot).int(fetch).int(mode === 'expand' ? 1 : 0)
    .parameters(values, connection.follows03);
}

/** Reads the reply to requestRows up to its rows. @param {Plan} plan @param {Mode} mode */
function readShape(plan, mode) {
  if (reader.more()) plan.shape = plan.shape.update(mode === 'expand');
  return plan.shape;
}

/**
 * Appends the rows of a reply, and returns whether more may follow.
 * @param {Plan} plan @param {Mode} mode @param {boolean} bigints @param {unknown[]} rows
 */
function readRows({ shape }, mode, bigints, rows) {
  while (reader.more()) rows.push(shape.read(mode, bigints));
  return reader.number() !== 0;
}

/** @param {boolean} bigints */
const readChanges = bigints => ({
  changes: reader.number(),
  lastInsertRowid: /** @type {number | bigint} */ (reader.value(bigints)),
});

/** @param {Connection} connection @param {Plan} plan */
function reset(connection, plan) {
  connection.request(Op.reset).int(plan.slot);
  connection.send();
}

/** Removes a trailing AbortSignal from the arguments. @param {unknown[]} args */
const takeSignal = args =>
  args.at(-1) instanceof AbortSignal ? /** @type {AbortSignal} */ (args.pop()) : undefined;

/** Reads one row for each call, so that the query does no more work than its caller asks for. */
class RowIterator {
  #plans;
  #plan;
  #mode;
  #bigints;
  #onEnd;
  /** @type {unknown[] | null} The parameters, until the first row. */
  #values;
  /** @type {'open' | 'done' | 'expired'} */
  #state = 'open';
  #entry = { expire: () => this.#end('expired') };

  /**
   * @param {Statement} statement @param {Plans} plans @param {Plan} plan @param {Mode} mode
   * @param {boolean} bigints @param {unknown[]} values @param {() => void} onEnd
   */
  constructor(statement, plans, plan, mode, bigints, values, onEnd) {
    this.statement = statement;
    this.#plans = plans;
    this.#plan = plan;
    this.#mode = mode;
    this.#bigints = bigints;
    this.#values = values;
    this.#onEnd = onEnd;
    plans.connection.iterators.add(this.#entry);
    plan.isRunning = true;
    Object.freeze(this);
  }

  /** @param {'done' | 'expired'} state */
  #end(state) {
    this.#state = state;
    this.#plans.connection.iterators.delete(this.#entry);
    this.#onEnd();
    reset(this.#plans.connection, this.#plan);
    this.#plans.stop(this.#plan);
  }

  /** @returns {IteratorResult<unknown, undefined>} */
  next() {
    if (this.#state === 'expired') throw new TypeError("the iterator's transaction has ended");
    if (this.#state === 'done') return { value: undefined, done: true };
    const { connection } = this.#plans, plan = this.#plan, values = this.#values;
    connection.ready();
    this.#values = null;
    try {
      if (values) requestRows(connection, plan, Fetch.NEXT, this.#mode, values);
      else connection.request(Op.fetch).int(plan.slot).int(Fetch.NEXT);
      connection.send();
      if (values) readShape(plan, this.#mode);
      if (reader.more()) return { value: plan.shape.read(this.#mode, this.#bigints), done: false };
    } catch (error) {
      this.#end('done');
      throw error;
    }
    return this.return();
  }

  /** @returns {IteratorResult<unknown, undefined>} */
  return() {
    if (this.#state === 'open') this.#plans.connection.finishJobs(); // which may expire it
    if (this.#state === 'open') this.#end('done');
    return { value: undefined, done: true };
  }

  [Symbol.iterator]() {
    return this;
  }
}

/** @type {FinalizationRegistry<WeakRef<RowBatches>>} */
const abandoned = new FinalizationRegistry(batches => batches.deref()?.expire());

/**
 * The state of an asynchronous iteration. It has a plan to itself, so others can run meanwhile.
 * Outside a transaction, the query also has its own snapshot, so others can write.
 */
class RowBatches {
  #plans;
  #mode;
  #bigints;
  /** @type {Plan | null} While the statement has more rows. */
  #plan = null;
  #isExpired = false;
  #signal;
  #onAbort = () => this.expire();

  /**
   * @param {Plans} plans @param {Mode} mode @param {boolean} bigints @param {AbortSignal} [signal]
   */
  constructor(plans, mode, bigints, signal) {
    this.#signal = signal;
    this.#plans = plans;
    this.#mode = mode;
    this.#bigints = bigints;
  }

  /** May be called at any time. Freeing the plan ends its query. */
  expire() {
    this.#isExpired = true;
    this.#plans.connection.iterators.delete(this);
    this.#plans.connection.snapshotIterators.delete(this);
    this.#signal?.removeEventListener('abort', this.#onAbort);
    if (this.#plan) this.#plans.discard(this.#plan);
    this.#plan = null;
  }

  #checkNotExpired() {
    checkSignal(this.#signal);
    this.#plans.connection.checkOpen();
    if (this.#isExpired) throw new TypeError("the iterator's transaction has ended");
  }

  /** @param {() => Plan} takePlan @param {unknown[]} values @returns {Task<unknown[]>} */
  *#fetch(takePlan, values) {
    this.#checkNotExpired();
    const { connection } = this.#plans, plan = this.#plan ?? takePlan();
    /** @type {unknown[]} */
    const rows = [];
    if (this.#plan) {
      yield connection.request(Op.fetch).int(plan.slot).int(Fetch.BATCH);
    } else {
      check.count(connection.iteratorCount + 1, 'the number of iterators', ITERATORS_MAX);
      (connection.inTransaction ? connection.iterators : connection.snapshotIterators).add(this);
      this.#signal?.addEventListener('abort', this.#onAbort);
      this.#plan = plan;
      plan.isRunning = true;
      yield requestRows(connection, plan, Fetch.BATCH, this.#mode, values);
      readShape(plan, this.#mode);
    }
    this.#checkNotExpired();
    if (!readRows(plan, this.#mode, this.#bigints, rows)) {
      this.#plan = null;
      this.#plans.stop(plan);
    }
    return rows;
  }

  /** @param {() => Plan} takePlan @param {unknown[]} values */
  async *iterate(takePlan, values) {
    const signal = this.#signal;
    try {
      do {
        const rows = await this.#plans.connection.submit(this.#fetch(takePlan, values), signal);
        for (const row of rows) {
          yield row;
          this.#checkNotExpired();
        }
      } while (this.#plan);
      this.#checkNotExpired();
    } finally {
      this.expire();
    }
  }
}

class Statement {
  #plans;
  #connection;
  #plan;
  #bigints;
  /** @type {Mode} */
  #mode = 'object';
  /** @type {unknown[] | null} */
  #bound = null;
  #isIterating = false;

  /** @param {unknown} database @param {Plans} plans @param {string} source */
  constructor(database, plans, source) {
    if (!(plans instanceof Plans)) throw new TypeError('use db.prepare() to create a statement');
    this.#plans = plans;
    this.#connection = plans.connection;
    this.#connection.finishJobs();
    this.#plan = plans.prepare(source);
    this.#bigints = this.#connection.bigints;
    this.database = database;
    this.source = source;
    this.reader = this.#plan.returnsRows;
    this.readonly = this.#plan.isReadonly;
  }

  get busy() {
    return this.#isIterating;
  }

  #checkIdle() {
    this.#connection.checkNotBusy();
    if (this.#isIterating) throw new TypeError('This statement is busy executing a query');
  }

  #checkReturnsRows() {
    if (!this.reader) throw new TypeError('This statement does not return data. Use run() instead');
  }

  /** Checks that the statement may run, and returns its parameters. @param {unknown[]} args */
  #valuesFor(args, /** @type {boolean} */ wantsRows) {
    if (wantsRows) this.#checkReturnsRows();
    this.#connection.checkOpen();
    this.#checkIdle();
    if (!wantsRows) this.#connection.checkMayWrite();
    if (!this.#bound) return this.#plan.parameters.match(args);
    if (args.length) throw new TypeError('This statement already has bound parameters');
    return this.#bound;
  }

  #idlePlan() {
    if (!this.#plan.slot || this.#plan.isRunning) {
      this.#plan = this.#plans.prepare(this.#plan.source);
    }
    this.#plan.wasUsed = true;
    return this.#plan;
  }

  #readyPlan() {
    this.#connection.ready();
    return this.#idlePlan();
  }

  /** @param {unknown[]} args */
  run(...args) {
    const values = this.#valuesFor(args, false), { slot } = this.#readyPlan();
    this.#connection.request(Op.run).int(slot).parameters(values, this.#connection.follows03);
    this.#connection.send();
    return readChanges(this.#bigints);
  }

  /** @param {unknown[]} args */
  get(...args) {
    const values = this.#valuesFor(args, true), plan = this.#readyPlan();
    requestRows(this.#connection, plan, Fetch.FIRST, this.#mode, values);
    this.#connection.send();
    const shape = readShape(plan, this.#mode);
    return reader.more() ? shape.read(this.#mode, this.#bigints) : undefined;
  }

  /** @param {unknown[]} args */
  all(...args) {
    return this.#connection.run(this.#rowsTask(Fetch.BATCH, this.#valuesFor(args, true)));
  }

  /** @param {unknown[]} args */
  iterate(...args) {
    const values = retain(this.#valuesFor(args, true)), plan = this.#readyPlan();
    check.count(this.#connection.iteratorCount + 1, 'the number of iterators', ITERATORS_MAX);
    this.#isIterating = true;
    return new RowIterator(this, this.#plans, plan, this.#mode, this.#bigints, values,
      () => this.#isIterating = false);
  }

  /**
   * The defaults take the statement's settings when the task is created, not when it starts.
   * @param {number} fetch @param {unknown[]} values
   * @returns {Task<unknown[]>}
   */
  *#rowsTask(fetch, values, mode = this.#mode, bigints = this.#bigints) {
    const connection = this.#connection, plan = this.#idlePlan();
    /** @type {unknown[]} */
    const rows = [];
    yield requestRows(connection, plan, fetch, mode, values);
    try {
      readShape(plan, mode);
      while (readRows(plan, mode, bigints, rows)) {
        if (plan.isReadonly) connection.throwIfCancelled();
        yield connection.request(Op.fetch).int(plan.slot).int(fetch);
      }
    } catch (error) {
      reset(connection, plan);
      throw error;
    }
    return rows;
  }

  /** @param {unknown[]} values @returns {Task<ReturnType<typeof readChanges>>} */
  *#runTask(values, bigints = this.#bigints) {
    const { slot } = this.#idlePlan();
    yield this.#connection.request(Op.run).int(slot).parameters(values, this.#connection.follows03);
    return readChanges(bigints);
  }

  /** @param {unknown[]} args */
  async runAsync(...args) {
    const signal = takeSignal(args), values = retain(this.#valuesFor(args, false));
    return this.#connection.submit(this.#runTask(values), signal);
  }

  /** @param {unknown[]} args */
  async getAsync(...args) {
    const signal = takeSignal(args), values = retain(this.#valuesFor(args, true));
    return (await this.#connection.submit(this.#rowsTask(Fetch.FIRST, values), signal))[0];
  }

  /** @param {unknown[]} args */
  async allAsync(...args) {
    const signal = takeSignal(args), values = retain(this.#valuesFor(args, true));
    return this.#connection.submit(this.#rowsTask(Fetch.BATCH, values), signal);
  }

  /** @param {unknown[]} args */
  iterateAsync(...args) {
    const signal = takeSignal(args), values = retain(this.#valuesFor(args, true));
    // A write that is left early would commit where nothing can report its failure.
    if (!this.readonly) throw new TypeError('a statement that writes needs allAsync()');
    const batches = new RowBatches(this.#plans, this.#mode, this.#bigints, signal);
    const iterator = batches.iterate(() => this.#idlePlan(), values);
    abandoned.register(iterator, new WeakRef(batches));
    return iterator;
  }

  /** @param {unknown[]} args */
  bind(...args) {
    if (this.#bound) throw new TypeError('This statement already has bound parameters');
    this.#connection.checkOpen();
    this.#checkIdle();
    this.#bound = retain(this.#plan.parameters.match(args));
    return this;
  }

  /** @param {Mode} mode @param {unknown} on */
  #switchMode(mode, on) {
    this.#checkReturnsRows();
    this.#checkIdle();
    if (check.boolean(on, 'the argument')) this.#mode = mode;
    else if (this.#mode === mode) this.#mode = 'object';
    return this;
  }

  pluck(on = true) {
    return this.#switchMode('pluck', on);
  }

  expand(on = true) {
    return this.#switchMode('expand', on);
  }

  raw(on = true) {
    return this.#switchMode('raw', on);
  }

  safeIntegers(on = true) {
    this.#checkIdle();
    this.#bigints = check.boolean(on, 'the argument');
    return this;
  }

  columns() {
    this.#checkReturnsRows();
    const reply = this.#connection.call(Op.describe, this.#readyPlan().slot), columns = [];
    while (reply.more()) {
      columns.push({
        name: reply.string(), column: reply.string(), table: reply.string(),
        database: reply.string(), type: reply.string(),
      });
    }
    return columns;
  }
}

module.exports = { Statement };
