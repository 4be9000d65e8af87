// SPDX-License-Identifier: Apache-2.0
// Prepared statements and their iterators. index.d.ts documents the public methods.
//
// If the main session is occupied, a reader describes the statement. If none can, or the schema is
// about to change, db.prepare() waits for short jobs. Behind a long or blocked one, the statement
// is prepared and checked when it is first used.
'use strict';

const check = require('./check');
const { Connection } = require('./connection');
const { Op } = require('./native');
const { takeMark } = require('./open-reads');
const { copyArguments, retain } = require('./parameters');
const { Plan, Prepare } = require('./plans');
const { Access } = require('./scheduler');
const { checkSignal, onAbort } = require('./signals');
const { reader } = require('./wire');

/** @import { Mode } from './rows' */
/** @import { Session, Task } from './session' */
/** @typedef {(session: Session) => Task<{plan: Plan, values: unknown[]}>} Start */

/** Only the first row; the next row; as many rows as fit in a reply. */
const Fetch = { FIRST: 0, NEXT: 1, BATCH: 2 };
/** @type {Partial<Record<Mode, number>>} As `enum detail` in src/node_statement.c. */
const DETAILS = { expand: 1, display: 2 };
const ITERATORS_MAX = 65535;
const ALREADY_BOUND = 'This statement already has bound parameters';

/**
 * @param {Session} session @param {Plan} plan @param {number} fetch @param {Mode} mode
 * @param {unknown[]} values
 */
function requestRows(session, plan, fetch, mode, values) {
  session.request(Op.query).int(plan.slot).int(fetch).int(DETAILS[mode] ?? 0)
    .parameters(values);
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

/**
 * @param {Session} session @param {Plan} plan
 * @param {boolean} isDelivered Whether the program gets the rows of the last reply.
 */
function requestReset(session, plan, isDelivered) {
  session.request(Op.reset).int(plan.slot).int(Number(isDelivered));
}

/** @param {Session} session @param {Plan} plan @param {boolean} isDelivered */
function reset(session, plan, isDelivered) {
  requestReset(session, plan, isDelivered);
  session.send();
}

function readColumns() {
  const columns = [];
  while (reader.more()) {
    columns.push({
      name: reader.string(), column: reader.string(), table: reader.string(),
      database: reader.string(), type: reader.string(),
    });
  }
  return columns;
}

/** @param {Session} session @param {Plan} plan */
function columnsOf(session, plan) {
  session.request(Op.describe).int(plan.slot);
  session.send();
  return readColumns();
}

/** Removes a trailing AbortSignal from the arguments. @param {unknown[]} args */
const takeSignal = args =>
  args.at(-1) instanceof AbortSignal ? /** @type {AbortSignal} */ (args.pop()) : undefined;

/** Reads one row for each call, so that the query does no more work than its caller asks for. */
class RowIterator {
  #connection;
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
   * @param {Statement} statement @param {Connection} connection @param {Plan} plan
   * @param {Mode} mode @param {boolean} bigints @param {unknown[]} values
   * @param {() => void} onEnd
   */
  constructor(statement, connection, plan, mode, bigints, values, onEnd) {
    this.statement = statement;
    this.#connection = connection;
    this.#plan = plan;
    this.#mode = mode;
    this.#bigints = bigints;
    this.#values = values;
    this.#onEnd = onEnd;
    connection.iterators.add(this.#entry);
    plan.isRunning = true;
    Object.freeze(this);
  }

  /** @param {'done' | 'expired'} state */
  #end(state, isDelivered = true) {
    this.#state = state;
    this.#connection.iterators.delete(this.#entry);
    this.#onEnd();
    reset(this.#connection, this.#plan, isDelivered);
    this.#connection.plans.stop(this.#plan);
  }

  /** @returns {IteratorResult<unknown, undefined>} */
  next() {
    if (this.#state === 'expired') throw new TypeError("the iterator's transaction has ended");
    if (this.#state === 'done') return { value: undefined, done: true };
    const connection = this.#connection, plan = this.#plan, values = this.#values;
    connection.ready();
    this.#values = null;
    try {
      if (values) requestRows(connection, plan, Fetch.NEXT, this.#mode, values);
      else connection.request(Op.fetch).int(plan.slot).int(Fetch.NEXT);
      connection.send();
      if (values) readShape(plan, this.#mode);
      if (reader.more()) return { value: plan.shape.read(this.#mode, this.#bigints), done: false };
    } catch (error) {
      this.#end('done', false);
      throw error;
    }
    return this.return();
  }

  /** @returns {IteratorResult<unknown, undefined>} */
  return() {
    if (this.#state === 'open') this.#connection.finishJobs(); // which may expire it
    if (this.#state === 'open') this.#end('done');
    return { value: undefined, done: true };
  }

  [Symbol.iterator]() {
    return this;
  }
}

/** A write that is left early would commit where nothing can report its failure. */
function checkIterable(/** @type {Plan} */ plan) {
  if (!plan.isReadonly) throw new TypeError('a statement that writes needs allAsync()');
}

/** @type {FinalizationRegistry<WeakRef<RowBatches>>} */
const abandoned = new FinalizationRegistry(batches => batches.deref()?.expire());

/**
 * The state of an asynchronous iteration. It has a plan to itself, so others can run meanwhile.
 * Outside a transaction, the query also has its own snapshot, so others can write.
 */
class RowBatches {
  #connection;
  #mode;
  #bigints;
  /** @type {{session: Session, plan: Plan} | null} While the statement has more rows. */
  #query = null;
  #isExpired = false;
  /** @type {import('./open-reads').Mark | null} */
  #mark = null;
  #signal;
  #stopListening = () => {};

  /**
   * @param {Connection} connection @param {Mode} mode @param {boolean} bigints
   * @param {AbortSignal} [signal]
   */
  constructor(connection, mode, bigints, signal) {
    this.#signal = signal;
    this.#connection = connection;
    this.#mode = mode;
    this.#bigints = bigints;
  }

  /** Freeing the plan ends its query. @param {boolean} isDone */
  #endQuery(isDone) {
    if (!this.#query) return;
    const { session, plan } = this.#query;
    this.#query = null;
    if (isDone) session.plans.stop(plan);
    else session.plans.discard(plan);
    session.dropHolder();
  }

  #release() {
    this.#connection.iterators.delete(this);
    this.#connection.snapshotIterators.delete(this);
    this.#stopListening();
    this.#endQuery(false);
  }

  /** May be called at any time. */
  expire() {
    this.#isExpired = true;
    this.#connection.openReads.delete(this.#mark);
    this.#release();
  }

  #checkNotExpired() {
    checkSignal(this.#signal);
    this.#connection.checkOpen();
    if (this.#isExpired) throw new TypeError("the iterator's transaction has ended");
  }

  /** @param {Session} session @param {Start} start @returns {Task<Plan>} */
  *#open(session, start) {
    const connection = this.#connection, { plan, values } = yield* start(session);
    checkIterable(plan);
    check.count(connection.iteratorCount + 1, 'the number of iterators', ITERATORS_MAX);
    (session.inTransaction ? connection.iterators : connection.snapshotIterators).add(this);
    this.#stopListening = onAbort(this.#signal, () => this.expire());
    this.#query = { session, plan };
    session.holders++;
    plan.isRunning = true;
    try {
      yield requestRows(session, plan, Fetch.BATCH, this.#mode, values);
    } catch (error) {
      this.#release();
      throw error;
    }
    readShape(plan, this.#mode);
    return plan;
  }

  /** @param {Session} session @param {Start} start @returns {Task<unknown[]>} */
  *#fetch(session, start) {
    this.#checkNotExpired();
    let plan = this.#query?.plan;
    /** @type {unknown[]} */
    const rows = [], isFirst = !plan;
    if (plan) yield session.request(Op.fetch).int(plan.slot).int(Fetch.BATCH);
    else plan = yield* this.#open(session, start);
    this.#checkNotExpired();
    const hasMore = readRows(plan, this.#mode, this.#bigints, rows);
    if (isFirst && rows.length) {
      this.#mark = takeMark(session);
      this.#connection.openReads.add(this.#mark, this);
    }
    if (!hasMore) this.#endQuery(true);
    return rows;
  }

  /** @param {number} access @param {Start} start */
  async *iterate(access, start) {
    try {
      do {
        const rows = await this.#connection.submitBatch(access,
          session => this.#fetch(session, start), this.#signal, this.#query?.session);
        for (const row of rows) {
          yield row;
          this.#checkNotExpired();
        }
      } while (this.#query);
      this.#checkNotExpired();
    } finally {
      this.expire();
    }
  }
}

/**
 * Reads one reply of a query that returns messages. They go back unless all its rows convert.
 * @param {Session} session @param {Plan} plan @param {number} fetch @param {Mode} mode
 * @param {boolean} bigints @param {unknown[]} values @returns {Task<unknown[]>}
 */
function* messagesTask(session, plan, fetch, mode, bigints, values) {
  /** @type {unknown[]} */
  const rows = [];
  try {
    yield requestRows(session, plan, fetch, mode, values);
    readShape(plan, mode);
    if (readRows(plan, mode, bigints, rows)) yield requestReset(session, plan, true);
  } catch (error) {
    reset(session, plan, false);
    throw error;
  }
  return rows;
}

/**
 * @param {Session} session @param {Plan} plan @param {Mode} mode @param {boolean} bigints
 * @param {unknown[]} values @returns {Task<unknown[]>}
 */
function* rowsTask(session, plan, mode, bigints, values) {
  if (plan.returnsMessages) {
    return yield* messagesTask(session, plan, Fetch.BATCH, mode, bigints, values);
  }
  /** @type {unknown[]} */
  const rows = [];
  yield requestRows(session, plan, Fetch.BATCH, mode, values);
  try {
    readShape(plan, mode);
    while (readRows(plan, mode, bigints, rows)) {
      if (plan.isReadonly) session.continueRead();
      yield session.request(Op.fetch).int(plan.slot).int(Fetch.BATCH);
    }
  } catch (error) {
    reset(session, plan, false);
    throw error;
  }
  return rows;
}

/** @param {Session} session @param {Start} start @param {Mode} _mode @param {boolean} bigints */
function* runTask(session, start, _mode, bigints) {
  const { plan, values } = yield* start(session);
  yield session.request(Op.run).int(plan.slot).parameters(values);
  return readChanges(bigints);
}

/** @param {Session} session @param {Start} start @param {Mode} mode @param {boolean} bigints */
function* getTask(session, start, mode, bigints) {
  const { plan, values } = yield* start(session);
  if (plan.returnsMessages) {
    return (yield* messagesTask(session, plan, Fetch.NEXT, mode, bigints, values))[0];
  }
  yield requestRows(session, plan, Fetch.FIRST, mode, values);
  const shape = readShape(plan, mode);
  return reader.more() ? shape.read(mode, bigints) : undefined;
}

/** @param {Session} session @param {Start} start @param {Mode} mode @param {boolean} bigints */
function* allTask(session, start, mode, bigints) {
  const { plan, values } = yield* start(session);
  return yield* rowsTask(session, plan, mode, bigints, values);
}

/** @param {Connection} connection @param {string} source */
function describeWithoutMain(connection, source) {
  const cached = connection.plans.find(source);
  if (cached?.schemaEpoch === connection.schemaEpoch) return cached;
  return connection.readers.inspect(({ plans }) => plans.prepare(source, Prepare.BRIEF).detached());
}

/** @param {Connection} connection @param {string} source */
function preparePlan(connection, source) {
  const { plans, scheduler } = connection;
  connection.checkNotBusy();
  if (!connection.isOccupied) {
    connection.finishJobs();
  } else if (!scheduler.isMainCurrent) {
    const plan = describeWithoutMain(connection, source);
    if (plan && !scheduler.hasSchemaChange) return plan;
    if (!scheduler.finishShortJobs()) {
      return (plan ?? plans.find(source))?.detached() ?? new Plan(source);
    }
  }
  return plans.prepare(source, Prepare.BRIEF);
}

class Statement {
  #connection;
  #plan;
  #bigints;
  /** @type {Mode} */
  #mode = 'object';
  /** @type {unknown[] | null} */
  #bound = null;
  /** Whether `#bound` still has the arguments of bind(), instead of their values. */
  #isUnmatched = false;
  #isIterating = false;
  /** The first run does not repeat the warnings of db.prepare(). */
  #prepareFlags = Prepare.QUIET;
  /** @type {ReturnType<typeof readColumns> | null} As last seen. */
  #columns = null;

  /**
   * @param {unknown} database @param {Connection} connection @param {string} source
   * @param {Plan} [plan]
   */
  constructor(database, connection, source, plan) {
    if (!(connection instanceof Connection)) {
      throw new TypeError('use db.prepare() to create a statement');
    }
    this.#connection = connection;
    this.#plan = plan ?? preparePlan(connection, source);
    this.#bigints = connection.bigints;
    this.database = database;
    this.source = source;
    this.reader = this.#plan.returnsRows;
    this.readonly = this.#plan.isReadonly;
    if (this.#plan.isDescribed) return;
    this.#prepareFlags = 0;
    Object.defineProperties(this, {
      reader: { get: () => this.#describedPlan().returnsRows },
      readonly: { get: () => this.#describedPlan().isReadonly },
    });
  }

  /** @param {unknown} database @param {Connection} connection @param {string} source */
  static prepareAsync(database, connection, source, /** @type {unknown} */ signal) {
    return connection.submit(Access.READ, function* (session) {
      const plan = yield* session.plans.prepareTask(source);
      const statement = new Statement(database, connection, source, plan.detached());
      statement.#columns = columnsOf(session, plan);
      return statement;
    }, signal);
  }

  #describedPlan() {
    if (this.#plan.isDescribed) return this.#plan;
    this.#connection.finishJobs();
    return this.#idlePlan();
  }

  get busy() {
    return this.#isIterating;
  }

  #checkIdle() {
    this.#connection.checkNotBusy();
    if (this.#isIterating) throw new TypeError('This statement is busy executing a query');
  }

  #checkReturnsRows() {
    if (this.#plan.returnsRows || !this.#plan.isDescribed) return;
    throw new TypeError('This statement does not return data. Use run() instead');
  }

  /** @param {unknown[]} args @param {boolean} wantsRows */
  #checkMayRun(args, wantsRows) {
    if (wantsRows) this.#checkReturnsRows();
    this.#connection.checkOpen();
    this.#checkIdle();
    if (!wantsRows) this.#connection.checkMayWrite();
    if (this.#bound && args.length) throw new TypeError(ALREADY_BOUND);
    this.#connection.closeClonesBefore(this.#plan.source);
  }

  /** Checks that the statement may run, and returns its parameters. @param {unknown[]} args */
  #valuesFor(args, /** @type {boolean} */ wantsRows) {
    const { parameters } = this.#plan.isDescribed ? this.#plan : this.#readyPlan();
    this.#checkMayRun(args, wantsRows);
    if (!this.#bound) return parameters.match(args);
    return this.#isUnmatched ? parameters.match(this.#bound) : this.#bound;
  }

  #idlePlan() {
    if (!this.#plan.slot || this.#plan.isRunning) {
      this.#plan = this.#connection.plans.prepare(this.#plan.source, this.#prepareFlags);
    }
    this.#prepareFlags = 0;
    this.#plan.wasUsed = true;
    return this.#plan;
  }

  #readyPlan() {
    this.#connection.ready();
    if (this.#plan.effects.mayChangeSchema) this.#connection.schemaEpoch++;
    return this.#idlePlan();
  }

  /** @param {unknown[]} args */
  run(...args) {
    const values = this.#valuesFor(args, false), { slot } = this.#readyPlan();
    this.#connection.request(Op.run).int(slot).parameters(values);
    this.#connection.send();
    return readChanges(this.#bigints);
  }

  /** @param {unknown[]} args */
  get(...args) {
    const values = this.#valuesFor(args, true), plan = this.#readyPlan();
    if (plan.returnsMessages) {
      return this.#connection.run(
        messagesTask(this.#connection, plan, Fetch.NEXT, this.#mode, this.#bigints, values))[0];
    }
    requestRows(this.#connection, plan, Fetch.FIRST, this.#mode, values);
    this.#connection.send();
    const shape = readShape(plan, this.#mode);
    return reader.more() ? shape.read(this.#mode, this.#bigints) : undefined;
  }

  /** @param {unknown[]} args */
  all(...args) {
    const connection = this.#connection, values = this.#valuesFor(args, true);
    const plan = this.#readyPlan();
    return connection.run(rowsTask(connection, plan, this.#mode, this.#bigints, values));
  }

  /** @param {unknown[]} args */
  iterate(...args) {
    const values = retain(this.#valuesFor(args, true)), plan = this.#readyPlan();
    check.count(this.#connection.iteratorCount + 1, 'the number of iterators', ITERATORS_MAX);
    this.#isIterating = true;
    return new RowIterator(this, this.#connection, plan, this.#mode, this.#bigints, values,
      () => this.#isIterating = false);
  }

  /**
   * Checks an asynchronous call, copies its arguments, and returns the first part of its task.
   * @param {unknown[]} args @param {boolean} wantsRows @returns {Start}
   */
  #starter(args, wantsRows) {
    const flags = this.#prepareFlags;
    this.#prepareFlags = 0;
    if (this.#plan.isDescribed) {
      const values = retain(this.#valuesFor(args, wantsRows));
      return session => this.#start(session, flags, () => values);
    }
    this.#checkMayRun(args, wantsRows);
    const copies = this.#bound ?? copyArguments(args);
    return session => this.#start(session, flags, plan => {
      if (!this.#plan.isDescribed) this.#plan = plan.detached();
      if (wantsRows) this.#checkReturnsRows();
      return retain(plan.parameters.match(copies));
    });
  }

  /** @param {Session} session @param {number} flags @param {(plan: Plan) => unknown[]} match */
  *#start({ plans }, flags, match) {
    let plan = plans.find(this.#plan.source);
    if (!plan || plan.isRunning) plan = yield* plans.prepareTask(this.#plan.source, flags);
    plan.wasUsed = true;
    return { plan, values: match(plan) };
  }

  get #access() {
    const { isDescribed, isReadonly, isQuery } = this.#plan;
    if (isDescribed && !isReadonly) return Access.WRITE;
    return isDescribed && isQuery ? Access.READ : Access.UNKNOWN;
  }

  /**
   * It is not an async function, which would cost two more promises.
   * @template T @param {unknown[]} args @param {boolean} wantsRows
   * @param {(session: Session, start: Start, mode: Mode, bigints: boolean) => Task<T>} task
   */
  #submit(args, wantsRows, task) {
    try {
      const signal = takeSignal(args), start = this.#starter(args, wantsRows);
      const mode = this.#mode, bigints = this.#bigints;
      return this.#connection.submit(wantsRows ? this.#access : Access.WRITE,
        session => task(session, start, mode, bigints), signal, this.#plan.effects);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** @param {unknown[]} args */
  runAsync(...args) {
    return this.#submit(args, false, runTask);
  }

  /** @param {unknown[]} args */
  getAsync(...args) {
    return this.#submit(args, true, getTask);
  }

  /** @param {unknown[]} args */
  allAsync(...args) {
    return this.#submit(args, true, allTask);
  }

  /** @param {unknown[]} args */
  iterateAsync(...args) {
    const signal = takeSignal(args), start = this.#starter(args, true);
    if (this.#plan.isDescribed) checkIterable(this.#plan);
    const batches = new RowBatches(this.#connection, this.#mode, this.#bigints, signal);
    const iterator = batches.iterate(this.#access, start);
    abandoned.register(iterator, new WeakRef(batches));
    return iterator;
  }

  /** @param {unknown[]} args */
  bind(...args) {
    if (this.#bound) throw new TypeError(ALREADY_BOUND);
    this.#connection.checkOpen();
    this.#checkIdle();
    const { isDescribed, parameters } = this.#plan;
    this.#bound = isDescribed ? retain(parameters.match(args)) : copyArguments(args);
    this.#isUnmatched = !isDescribed;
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

  display(on = true) {
    return this.#switchMode('display', on);
  }

  safeIntegers(on = true) {
    this.#checkIdle();
    this.#bigints = check.boolean(on, 'the argument');
    return this;
  }

  /** @param {Session} session */
  #currentColumns(session) {
    const { plans } = session, flags = Prepare.BRIEF | Prepare.QUIET | Prepare.KEEP;
    if (!session.isReader && this.#plan.slot) return columnsOf(session, this.#plan);
    const plan = plans.prepare(this.#plan.source, flags), columns = columnsOf(session, plan);
    plans.discard(plan);
    return columns;
  }

  columns() {
    const connection = this.#connection;
    let columns;
    this.#checkReturnsRows();
    connection.checkOpen();
    connection.checkNotBusy();
    if (connection.scheduler.hasSchemaChange) {
      connection.finishJobs();
      this.#plan = this.#plan.detached(); // a prepared plan keeps its columns until it runs
    }
    if (connection.prefersReader && this.#plan.isDescribed) {
      columns = connection.readers.inspect(other => this.#currentColumns(other)) ?? this.#columns;
    }
    if (!columns) {
      connection.finishJobs();
      this.#describedPlan();
      this.#checkReturnsRows();
      columns = this.#currentColumns(connection);
    }
    this.#columns = columns;
    return columns.map(column => ({ ...column }));
  }
}

module.exports = { Statement };
