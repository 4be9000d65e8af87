// SPDX-License-Identifier: Apache-2.0
// A middleware for Express that runs the rest of a request in transactionAsync(), and holds the
// reply back until that has ended. It uses only node:http's interface and `next`.
'use strict';

const check = require('./check');
const { isBusy } = require('./errors');
const { HeldReply } = require('./held-reply');

/** @import { IncomingMessage, ServerResponse } from 'node:http' */
/** @import { Connection } from './connection' */
/** @typedef {(error?: unknown) => void} Next */
/** @typedef {import('./database').Database} Database */

const SAFE_METHODS = ['GET', 'HEAD', 'OPTIONS'];
const ROLL_BACK = Symbol('the request has failed');
const NESTED_WAIT_MIN_MS = 1000; // a savepoint needs time to end, even if `timeout` is 0

/** @param {IncomingMessage} request */
const mayWrite = request => !SAFE_METHODS.includes(request.method ?? '');

const stalledReply = () => new TypeError('a nested transactionAsync() is still open after the ' +
  'reply has started, and the reply is held until it ends: reply after transactionAsync()');

/** Express reads `status` and `headers` of an error. @param {unknown} error */
function withStatus(error) {
  if (!isBusy(error)) return error;
  return Object.assign(error, { status: 503, headers: { 'Retry-After': '1' } });
}

/** The requests that have a transaction. @type {WeakMap<Database, WeakMap<object, Exchange>>} */
const exchanges = new WeakMap();

class Exchange {
  hasFailed = false;

  /**
   * @param {Database} db @param {Connection} connection @param {ServerResponse} response
   * @param {Next} next
   */
  async run(db, { ownership, timeout }, response, next) {
    const controller = new AbortController();
    let isDisconnected = false;
    const abort = () => {
      isDisconnected = true;
      controller.abort();
    };
    const reply = new HeldReply(response);
    response.once('close', abort);
    try {
      await db.transactionAsync(async () => {
        const seal = ownership.sealer(Math.max(timeout, NESTED_WAIT_MIN_MS),
          () => controller.abort(stalledReply()));
        const outcome = reply.hold(status => {
          const fails = status >= 400 || this.hasFailed;
          response.off('close', abort);
          seal(fails);
          return fails;
        });
        next();
        if (await outcome) throw ROLL_BACK;
      }, { signal: controller.signal });
    } catch (error) {
      if (error !== ROLL_BACK && !isDisconnected) {
        return reply.replace(withStatus(error), next);
      }
    } finally {
      response.off('close', abort);
    }
    reply.release(next);
  }
}

/** @param {Database} db @param {Connection} connection @param {unknown} options */
function middleware(db, connection, options) {
  const given = check.options(options, ['when']);
  const when = check.synchronous(given.when ?? mayWrite, 'the option "when"');
  const open = exchanges.get(db) ?? new WeakMap();
  exchanges.set(db, open);

  /** @param {IncomingMessage} request @param {ServerResponse} response @param {Next} next */
  function transaction(request, response, next) {
    if (open.has(response) || !when(request)) return next();
    if (response.headersSent) return next(new TypeError('the reply precedes its transaction'));
    if (response.destroyed || request.socket.destroyed) return;
    const exchange = new Exchange();
    open.set(response, exchange);
    // A request can inherit the context of an earlier one on its socket.
    db.outsideTransaction(() => exchange.run(db, connection, response, next).catch(next));
  }

  /**
   * @param {unknown} error @param {IncomingMessage} request @param {ServerResponse} response
   * @param {Next} next
   */
  transaction.rollBackOnError = (error, request, response, next) => {
    const exchange = open.get(response);
    if (exchange && !response.headersSent) exchange.hasFailed = true;
    next(error);
  };
  return transaction;
}

module.exports = { middleware };
