// SPDX-License-Identifier: Apache-2.0
// The prepared statements that a session has in C.
//
// Finalizers do not run during synchronous code, so a loop that prepares statements would grow
// without bound if each Statement owned one. They are a cache instead: Statements with the same
// text share a plan, and one whose plan was evicted prepares it again.
'use strict';

const { effectsOf } = require('./effects');
const { Op } = require('./native');
const { Parameters } = require('./parameters');
const { Shape } = require('./rows');
const { reader } = require('./wire');

/** @import { Session, Task } from './session' */

const PLANS_MAX = 1000;
const TEXT_LENGTH_MAX = 4_000_000;
const BLANK = /[ \t\n\v\f\r;]+|--[^\n]*|\/\*[^]*?(?:\*\/|$)/gy;
const QUERY = /^(?:select|with|values|from)\b/i;
/** As `enum prepare_flag` in src/node_statement.c. With KEEP, the caller discards the plan. */
const Prepare = { BRIEF: 1, QUIET: 2, KEEP: 4 };

class Plan {
  slot = 0; // 0: evicted, or not prepared yet
  isRunning = false;
  wasUsed = false;
  /** Whether the next fields are known. */
  isDescribed = false;
  /** The connection's, when it was prepared. */
  schemaEpoch = 0;
  returnsRows = false;
  isReadonly = false;
  /** Whether it takes messages, which go back unless their rows are confirmed. */
  returnsMessages = false;
  parameters = new Parameters([]);
  shape = new Shape([]);

  /** @param {string} source */
  constructor(source) {
    this.source = source;
    this.effects = effectsOf(source);
    /** Other read-only statements, such as PRAGMA, may change the connection. */
    this.isQuery = QUERY.test(source.replace(BLANK, ''));
  }

  /** A copy that belongs to no session. */
  detached() {
    return Object.assign(new Plan(this.source), this, { slot: 0, isRunning: false });
  }
}

class Plans {
  /** @type {Map<string, Plan>} In the order of eviction. */
  #cached = new Map();
  #textLength = 0;
  #session;

  /** @param {Session} session */
  constructor(session) {
    this.#session = session;
  }

  /** May be called at any time. @param {string} source */
  find(source) {
    const plan = this.#cached.get(source);
    return plan?.isDescribed ? plan : undefined;
  }

  /** Prepares the text against the current schema. No request may be running. */
  prepare(/** @type {string} */ source, flags = 0) {
    const plan = this.#reserve(source);
    try {
      this.#request(plan, flags);
      this.#session.send();
      plan.isRunning = Boolean(flags & Prepare.KEEP);
      if (!this.#describe(plan)) this.#evict(plan);
    } catch (error) {
      this.#evict(plan);
      throw error;
    }
    return plan;
  }

  /** The same as a part of a job. @param {string} source @returns {Task<Plan>} */
  *prepareTask(source, flags = 0) {
    const plan = this.#reserve(source);
    try {
      yield this.#request(plan, flags);
      this.#describe(plan);
      this.#session.throwIfCancelled();
    } catch (error) {
      this.#evict(plan);
      throw error;
    }
    return plan;
  }

  /** @param {string} source */
  #reserve(source) {
    let plan = this.#cached.get(source);
    if (!plan || plan.isRunning) {
      if (plan) this.#evict(plan);
      this.#makeRoom();
      plan = new Plan(source);
      plan.slot = this.#session.takeSlot();
      this.#cached.set(source, plan);
      this.#textLength += source.length;
    }
    return plan;
  }

  /** @param {Plan} plan @param {number} flags */
  #request(plan, flags) {
    this.#session.request(Op.prepare).int(plan.slot).int(flags).value(plan.source);
  }

  /** Reads the reply. Returns false if Prepare.BRIEF has left work undone. @param {Plan} plan */
  #describe(plan) {
    const rest = reader.string();
    if (rest === null) throw new RangeError('The supplied SQL string contains no statements');
    if (rest && rest.replace(BLANK, '')) {
      throw new RangeError('The supplied SQL string contains more than one statement');
    }
    plan.returnsRows = reader.number() > 0;
    plan.isReadonly = reader.number() !== 0;
    plan.returnsMessages = reader.number() !== 0;
    plan.parameters = new Parameters(reader.strings(), reader.number() !== 0);
    plan.isDescribed = true;
    plan.schemaEpoch = this.#session.main.schemaEpoch;
    return reader.number() !== 0;
  }

  /** A plan that was used since its last turn gets a second chance. */
  #makeRoom() {
    const isFull = () => this.#cached.size >= PLANS_MAX || this.#textLength > TEXT_LENGTH_MAX;
    if (!isFull()) return;
    for (const plan of this.#cached.values()) {
      if (plan.wasUsed) {
        plan.wasUsed = false;
        this.#cached.delete(plan.source);
        this.#cached.set(plan.source, plan);
      } else {
        this.#evict(plan);
        if (!isFull()) return;
      }
    }
  }

  /** @param {Plan} plan */
  #evict(plan) {
    this.#cached.delete(plan.source);
    this.#textLength -= plan.source.length;
    if (!plan.isRunning) this.stop(plan);
  }

  /** Frees a plan that an iterator has left running. @param {Plan} plan */
  discard(plan) {
    if (this.#cached.get(plan.source) === plan) this.#evict(plan);
    this.stop(plan);
  }

  /** Notes that an iterator has ended, and frees its plan if that was evicted. */
  stop(/** @type {Plan} */ plan) {
    plan.isRunning = false;
    if (this.#cached.get(plan.source) === plan) return;
    this.#session.releaseSlot(plan.slot);
    plan.slot = 0;
  }
}

module.exports = { Plan, Plans, Prepare };
