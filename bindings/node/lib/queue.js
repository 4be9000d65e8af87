// SPDX-License-Identifier: Apache-2.0
// Work queues. index.d.ts documents the public methods.
'use strict';

const check = require('./check');
const { Op } = require('./native');
const { retain } = require('./parameters');
const { Access } = require('./scheduler');
const { checkSignal, takeSignalOption } = require('./signals');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */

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

/** @param {unknown} body @param {unknown} options */
function encodeMessage(body, options) {
  const given = check.options(options, ['priority', 'delay', 'ttl', 'dedupeKey']);
  return [
    check.bytes(body, 'the body'), check.count(given.priority ?? 0, '"priority"', PRIORITY_MAX),
    check.count(given.delay ?? 0, '"delay"'), positiveOption(given, 'ttl'),
    check.optional(check.name, given.dedupeKey, '"dedupeKey"'),
  ];
}

/** @param {Record<string, unknown>} given */
const encodeReceive = given =>
  [positiveOption(given, 'max') ?? 1, positiveOption(given, 'visibility')];
/** @param {any} message */
const receiptOf = message => check.name(message?.receipt ?? message, 'a receipt');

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
    const request = [this.#name, Number(hasSettings), ...settings];
    if (!connection.lookUp(Op.findQueue, request, reply => reply.value())) {
      connection.callWith(Op.createQueue, request);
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
    return this.#call(Op.sendMessage, ...encodeMessage(body, options)).number();
  }

  /** @param {unknown} body @param {unknown} [options] */
  async sendAsync(body, options) {
    const { signal, rest } = takeSignalOption(options);
    return this.#connection.ask(Op.sendMessage, retain([this.#name, ...encodeMessage(body, rest)]),
      () => reader.number(), signal);
  }

  #checkMayWait() {
    if (this.#connection.callerInTransaction) {
      throw new TypeError('cannot wait for a message in a transaction, which would not see it');
    }
  }

  /** @param {unknown} [options] */
  receive(options) {
    const given = check.options(options, RECEIVE_OPTIONS), deadline = deadlineOf(given.wait ?? 0);
    for (;;) {
      this.#call(Op.receiveMessages, ...encodeReceive(given));
      const messages = this.#readMessages();
      if (messages.length || performance.now() >= deadline) return messages;
      this.#checkMayWait();
      for (let left; (left = Math.ceil(deadline - performance.now())) > 0;) {
        if (this.#call(Op.awaitMessage, Math.min(left, WAIT_SLICE_MS)).number()) break;
      }
    }
  }

  /** @param {unknown} [options] */
  async receiveAsync(options) {
    const connection = this.#connection, { ownership, receivers } = connection;
    const given = check.options(options, [...RECEIVE_OPTIONS, 'signal']);
    const deadline = deadlineOf(given.wait ?? 0), signal = checkSignal(given.signal);
    const values = [this.#name, ...encodeReceive(given)];
    const expiry = given.wait ? { deadline, result: [] } : undefined;
    const take = () => connection.ask(Op.receiveMessages, values, () => this.#readMessages(),
      signal, Access.WRITE, { expiry });
    const isFree = !connection.callerInTransaction && !ownership.callerTransaction &&
      !ownership.callerOutlivedRollback;
    if (!(given.wait && isFree && receivers.has(this.#name))) {
      const messages = await take();
      if (messages.length || performance.now() >= deadline) return messages;
      // A consumer that a transaction has started last gets here during the commit.
      if (!ownership.callerTransaction?.isEnding) this.#checkMayWait();
    }
    return receivers.receive(this.#name, take, deadline, signal);
  }

  /** @param {number} how @param {any} message @param {unknown} error @param {number | null} ms */
  #settle(how, message, error, ms) {
    this.#call(Op.settleMessage, how, receiptOf(message),
      error == null ? null : String(error), Number(ms !== null), ms);
  }

  /** @param {unknown} message */
  ack(message) {
    this.#settle(ACK, message, null, null);
  }

  /** @param {unknown} message @param {unknown} [signal] */
  async ackAsync(message, signal) {
    const values = [this.#name, ACK, receiptOf(message)];
    await this.#connection.callAsync(Op.settleMessage, values, signal);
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
