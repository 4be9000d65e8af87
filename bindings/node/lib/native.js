// SPDX-License-Identifier: Apache-2.0
// Loads the addon. Its functions take their arguments from the message that wire.js has written.
'use strict';

/**
 * Where a message from C is: in the shared buffer, with this pool of text, or in a Buffer.
 * @typedef {string | undefined | [Buffer, string?]} Delivery
 *
 * @typedef {object} Addon
 * @property {Buffer} shared
 * @property {Record<string, number>} operations
 * @property {() => number} connect Returns the id of a new link.
 * @property {() => void} disconnect
 * @property {(large?: Buffer) => Delivery} call Runs a request.
 * @property {(large?: Buffer) => void} submit Starts a request on the link's thread.
 * @property {() => Delivery | null} collect Takes that thread's reply or callback, if it has one.
 * @property {(large?: Buffer) => void} answer Answers that callback.
 * @property {() => void} cancel
 */

/** Set by connection.js. */
const handlers = {
  /** @type {(delivery: Delivery) => Buffer | undefined} Answers a callback during `call`. */
  onCallback: () => undefined,
  /** Some thread has a message to collect. */
  onMessage: () => {},
};

/** @returns {{start(onCallback: typeof handlers.onCallback, onMessage: () => void): Addon}} */
function load() {
  try {
    // @ts-expect-error: the build creates this file.
    return require('../sdb.node');
  } catch (cause) {
    const [reason] = /** @type {Error} */ (cause).message.split('\n');
    throw new Error(`cannot load sdb's addon: ${reason}; see "Install" in its README`, { cause });
  }
}

const native = load().start(delivery => handlers.onCallback(delivery), () => handlers.onMessage());

module.exports = { native, handlers, Op: { ...native.operations } };
