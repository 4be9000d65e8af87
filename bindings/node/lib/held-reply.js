// SPDX-License-Identifier: Apache-2.0
// Keeps the reply of an HTTP handler from its client, until it is released or replaced by an error.
//
// The methods of the response stay wrapped, because later middleware may have wrapped them again.
'use strict';

const { STATUS_CODES } = require('node:http');

/** @import { ServerResponse } from 'node:http' */

const SENDING = ['writeHead', 'flushHeaders', 'write', 'end'];
const CHANGING_HEADERS = ['setHeader', 'appendHeader', 'removeHeader'];

const headersSent = () => Object.assign(
  new Error('Cannot change headers after they are sent to the client'),
  { code: 'ERR_HTTP_HEADERS_SENT' });

class HeldReply {
  #response;
  /** @type {'passing' | 'awaited' | 'held' | 'discarded'} */
  #state = 'passing';
  /** @type {{name: string, call: () => unknown}[]} */
  #calls = [];
  /** @type {Record<string, Function>} The methods as they were. */
  #methods = {};
  /** Those of earlier middleware, which an error reply keeps. */
  #headers;
  #status = 0;
  /** @type {unknown} */
  #ownEnd;

  /** @param {ServerResponse} response */
  constructor(response) {
    this.#response = response;
    this.#headers = structuredClone(response.getHeaders());
  }

  /**
   * When the handler starts to reply, calls `onStart` at once, and resolves to its result.
   * @template T @param {(status: number) => T} onStart @returns {Promise<T>}
   */
  hold(onStart) {
    const response = /** @type {any} */ (this.#response);
    this.#state = 'awaited';
    return new Promise(resolve => {
      for (const name of [...SENDING, ...CHANGING_HEADERS].filter(name => response[name])) {
        const method = this.#methods[name] = response[name];
        response[name] = (/** @type {unknown[]} */ ...args) => {
          const call = () => method.apply(response, args);
          if (this.#state === 'passing') return call();
          if (CHANGING_HEADERS.includes(name)) {
            if (this.#state === 'held') throw headersSent();
            return this.#state === 'awaited' ? call() : response;
          }
          if (this.#state === 'awaited') {
            this.#start(name === 'writeHead' ? Number(args[0]) : response.statusCode);
            resolve(onStart(this.#status));
          } else if (name === 'writeHead') {
            return response; // a wrapper asks again, because Node.js has not stored the head
          }
          if (this.#state === 'held') this.#calls.push({ name, call });
          return name === 'write' ? false : response;
        };
      }
      this.#ownEnd = response.end;
    });
  }

  /** @param {number} status */
  #start(status) {
    this.#state = 'held';
    this.#status = this.#response.statusCode = status;
    Object.defineProperty(this.#response, 'headersSent', { value: true, configurable: true });
  }

  #takeCalls() {
    Reflect.deleteProperty(this.#response, 'headersSent');
    this.#state = 'passing';
    return this.#calls.splice(0);
  }

  /** Sends what the handler has written so far. @param {(error: unknown) => void} onError */
  release(onError) {
    const response = this.#response, calls = this.#takeCalls();
    if (!calls.length) return;
    response.statusCode = this.#status;
    try {
      for (const { call } of calls) call();
    } catch (error) {
      return onError(error);
    }
    const hasRefusedWrite = calls.some(({ name }) => name === 'write');
    if (hasRefusedWrite && !response.writableEnded && !response.writableNeedDrain) {
      response.emit('drain');
    }
  }

  /** Drops the handler's reply. @param {any} error @param {(error: unknown) => void} onError */
  replace(error, onError) {
    const response = this.#response, calls = this.#takeCalls();
    for (const name of response.getHeaderNames()) response.removeHeader(name);
    for (const [name, value] of Object.entries(this.#headers)) {
      if (value !== undefined) response.setHeader(name, value);
    }
    response.statusCode = error.status ?? 500;
    response.statusMessage = '';
    // An error handler cannot reply while the handler is still writing, or through a later wrapper,
    // such as one that compresses, for which the reply has ended.
    const hasEnded = calls.some(({ name }) => name === 'end');
    if (!calls.length || (hasEnded && response.end === this.#ownEnd)) return onError(error);
    this.#methods.writeHead.call(response, response.statusCode,
      { ...error.headers, 'Content-Type': 'text/plain' });
    this.#methods.end.call(response, STATUS_CODES[response.statusCode]);
    this.#state = 'discarded';
    process.emitWarning(`a reply was replaced by an error: ${error.message}`,
      { code: 'SDB_COMMIT_FAILED' });
  }
}

module.exports = { HeldReply };
