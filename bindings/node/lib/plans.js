// SPDX-License-Identifier: Apache-2.0
// The prepared statements that a connection has in C.
//
// Finalizers do not run during synchronous code, so a loop that prepares statements would grow
// without bound if each Statement owned one. They are a cache instead: Statements with the same
// text share a plan, and one whose plan was evicted prepares it again.
'use strict';

const { Op } = require('./native');
const { Parameters } = require('./parameters');
const { Shape } = require('./rows');

const PLANS_MAX = 1000;
const TEXT_LENGTH_MAX = 4_000_000;
const BLANK = /[ \t\n\v\f\r;]+|--[^\n]*|\/\*[^]*?(?:\*\/|$)/gy;

class Plan {
  slot = 0; // 0: evicted, or not prepared yet
  isRunning = false;
  wasUsed = false;
  returnsRows = false;
  isReadonly = false;
  parameters = new Parameters([]);
  shape = new Shape([]);

  /** @param {string} source */
  constructor(source) {
    this.source = source;
  }
}

class Plans {
  /** @type {Map<string, Plan>} In the order of eviction. */
  #cached = new Map();
  #textLength = 0;

  /** @param {import('./connection').Connection} connection */
  constructor(connection) {
    this.connection = connection;
  }

  /** Prepares the text against the current schema. No request may be running. */
  prepare(/** @type {string} */ source) {
    let plan = this.#cached.get(source);
    if (!plan || plan.isRunning) {
      if (plan) this.#evict(plan);
      this.#makeRoom();
      plan = new Plan(source);
      plan.slot = this.connection.takeSlot();
      this.#cached.set(source, plan);
      this.#textLength += source.length;
    }
    try {
      this.#compile(plan);
    } catch (error) {
      this.#evict(plan);
      throw error;
    }
    return plan;
  }

  /** @param {Plan} plan */
  #compile(plan) {
    this.connection.request(Op.prepare).int(plan.slot).value(plan.source);
    const reply = this.connection.send(), rest = reply.string();
    if (rest === null) throw new RangeError('The supplied SQL string contains no statements');
    if (rest && rest.replace(BLANK, '')) {
      throw new RangeError('The supplied SQL string contains more than one statement');
    }
    plan.returnsRows = reply.number() > 0;
    plan.isReadonly = reply.number() !== 0;
    plan.parameters = new Parameters(reply.strings(), reply.number() !== 0);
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
    this.connection.releaseSlot(plan.slot);
    plan.slot = 0;
  }
}

module.exports = { Plan, Plans };
