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
 * @property {() => void} [closeAtExit] Closes every link of this thread. WebAssembly lacks it.
 * @property {(large?: Buffer) => Delivery} call Runs a request.
 * @property {(large?: Buffer) => void} submit Starts a request on the link's thread.
 * @property {() => Delivery | boolean} collect Takes that thread's reply or callback. If it has
 *   none, returns whether the request has turned out to be slow.
 * @property {(large?: Buffer) => void} answer Answers that callback.
 * @property {() => void} cancel
 * @property {(large?: Buffer) => void} watch Adds or removes a watched queue.
 */

/** Set by session.js. */
const handlers = {
  /** @type {(delivery: Delivery) => Buffer | undefined} Answers a callback during `call`. */
  onCallback: () => undefined,
  /** @type {(id: number) => void} That link's thread has a message to collect. */
  onMessage: () => {},
};

/** @returns {{start(call: typeof handlers.onCallback, wake: typeof handlers.onMessage): Addon}} */
function load() {
  try {
    // @ts-expect-error: the build creates this file.
    return require('../sdb.node');
  } catch (cause) {
    const [reason] = /** @type {Error} */ (cause).message.split('\n');
    throw new Error(`cannot load sdb's addon: ${reason}; see "Install" in its README`, { cause });
  }
}

const native =
  load().start(delivery => handlers.onCallback(delivery), id => handlers.onMessage(id));

/** Whether this is the addon, and not the WebAssembly module. */
const hasThreads = 'closeAtExit' in native;

// See close_at_exit in node_addon.c. It must come after all listeners, which may use a database.
if (hasThreads && process.platform === 'win32') {
  const { emit } = process;
  /** @type {(this: unknown, event: string | symbol, ...rest: unknown[]) => unknown} */
  const emitAndClose = function (event, ...rest) {
    try {
      return Reflect.apply(emit, this, [event, ...rest]);
    } finally {
      if (event === 'exit') native.closeAtExit?.();
    }
  };
  Object.assign(process, { emit: emitAndClose });
}

module.exports = { native, handlers, hasThreads, Op: { ...native.operations } };
