// SPDX-License-Identifier: Apache-2.0
// Work queues. index.d.ts documents the public methods.
'use strict';

const check = require('./check');
const { Op } = require('./native');
const { reader } = require('./wire');

/** @import { Connection, Task } from './connection' */

const ACK = 0, NACK = 1, REJECT = 2, EXTEND = 3;
const SETTINGS = ['visibility', 'maxAttempts', 'retry', 'maxRetry', 'ttl', 'dedupe'];
const RECEIVE_OPTIONS = ['max', 'visibility', 'wait'];
const PRIORITY_MAX = 9;
const WAIT_SLICE_MS = 100; // the library's wait cannot be interrupted

/** @param {Record<string, unknown>} given @param {string} key */
const positiveOption = (given, key) => check.optional(check.positive, given[key], `"${key}"`);

/** @param {unknown} wait */
function deadlineOf(wait) {
  return wait === Infinity ? wait : performance.now() + check.count(wait, '"wait"');
}

class Queue {
  #connection;
  #name;
  #asText;

  /** @param {Connection} connection @param {unknown} name @param {unknown} options */
  constructor(connection, name, options) {
    const given = check.options(options, [...SETTINGS, 'text']);
    const settings = SETTINGS.map(key => positiveOption(given, key));
    const hasSettings = settings.some(setting => setting !== null);
    this.#connection = connection;
    this.#name = check.name(name, "a queue's name");
    this.#asText = check.flag(given, 'text');
    if (hasSettings || !this.#call(Op.findQueue).number()) {
      this.#call(Op.createQueue, Number(hasSettings), ...settings);
    }
  }

  get name() {
    return this.#name;
  }

  /** @param {number} operation @param {unknown[]} values */
  #call(operation, ...values) {
    return this.#connection.call(operation, this.#name, ...values);
  }

  #readMessages() {
    const messages = [];
    while (reader.more()) {
      messages.push({
        id: reader.number(), body: this.#asText ? String(reader.value()) : reader.value(),
        state: reader.string(), attempts: reader.number(), priority: reader.number(),
        receipt: reader.string(), error: reader.string() || null,
      });
    }
    return messages;
  }

  /** @param {unknown} body @param {unknown} [options] */
  send(body, options) {
    const given = check.options(options, ['priority', 'delay', 'ttl', 'dedupeKey']);
    return this.#call(Op.sendMessage, check.bytes(body, 'the body'),
      check.count(given.priority ?? 0, '"priority"', PRIORITY_MAX),
      check.count(given.delay ?? 0, '"delay"'), positiveOption(given, 'ttl'),
      check.optional(check.name, given.dedupeKey, '"dedupeKey"')).number();
  }

  /** @param {Record<string, unknown>} given @returns {Task<unknown[]>} */
  *#receiveTask(given) {
    const values = [positiveOption(given, 'max') ?? 1, positiveOption(given, 'visibility')];
    yield this.#connection.request(Op.receiveMessages).values([this.#name, ...values]);
    return this.#readMessages();
  }

  /** @param {Connection} connection @param {number} deadline @returns {Task<void>} */
  *#waitTask(connection, deadline) {
    if (this.#connection.callerInTransaction) {
      throw new TypeError('cannot wait for a message in a transaction, which would not see it');
    }
    for (let left; (left = Math.ceil(deadline - performance.now())) > 0;) {
      yield connection.request(Op.awaitMessage).values([this.#name, Math.min(left, WAIT_SLICE_MS)]);
      if (reader.number()) return;
      connection.throwIfCancelled();
    }
  }

  /** @param {unknown} [options] */
  receive(options) {
    const given = check.options(options, RECEIVE_OPTIONS), deadline = deadlineOf(given.wait ?? 0);
    for (;;) {
      const messages = this.#connection.run(this.#receiveTask(given));
      if (messages.length || performance.now() >= deadline) return messages;
      this.#connection.run(this.#waitTask(this.#connection, deadline));
    }
  }

  /** @param {unknown} [options] */
  async receiveAsync(options) {
    const given = { ...check.options(options, [...RECEIVE_OPTIONS, 'signal']) };
    const deadline = deadlineOf(given.wait ?? 0);
    for (;;) {
      const messages = await this.#connection.submit(this.#receiveTask(given), given.signal);
      if (messages.length || performance.now() >= deadline) return messages;
      const clone = await this.#connection.clone('main', given.signal);
      await clone.submit(this.#waitTask(clone, deadline), given.signal)
        .finally(() => clone.close());
    }
  }

  /** @param {number} how @param {any} message @param {unknown} error @param {number | null} ms */
  #settle(how, message, error, ms) {
    this.#call(Op.settleMessage, how, check.name(message?.receipt ?? message, 'a receipt'),
      error == null ? null : String(error), Number(ms !== null), ms);
  }

  /** @param {unknown} message */
  ack(message) {
    this.#settle(ACK, message, null, null);
  }

  /** @param {unknown} message @param {unknown} [options] */
  nack(message, options) {
    const { delay, error } = check.options(options, ['delay', 'error']);
    this.#settle(NACK, message, error, check.optional(check.count, delay, '"delay"'));
  }

  /** @param {unknown} message @param {unknown} [options] */
  reject(message, options) {
    this.#settle(REJECT, message, check.options(options, ['error']).error, null);
  }

  /** @param {unknown} message @param {unknown} [options] */
  extend(message, options) {
    const given = check.options(options, ['visibility']);
    this.#settle(EXTEND, message, null, positiveOption(given, 'visibility'));
  }

  /** @param {unknown} [options] */
  peek(options) {
    const given = check.options(options, ['max', 'dead', 'after']);
    this.#call(Op.peekMessages, Number(check.flag(given, 'dead')),
      check.count(given.after ?? 0, '"after"'), positiveOption(given, 'max') ?? 10);
    return this.#readMessages();
  }

  /** @param {unknown} [id] */
  redrive(id) {
    return this.#call(Op.redriveMessages, check.optional(check.positive, id, 'the id')).number();
  }

  /** @param {unknown} [options] */
  purge(options) {
    this.#call(Op.purgeMessages, Number(check.flag(check.options(options, ['dead']), 'dead')));
  }

  stats() {
    const reply = this.#call(Op.countMessages);
    return {
      ready: reply.number(), delayed: reply.number(), leased: reply.number(), dead: reply.number(),
    };
  }

  drop() {
    this.#call(Op.dropQueue);
  }
}

module.exports = { Queue };
