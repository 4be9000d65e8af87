// SPDX-License-Identifier: Apache-2.0
// The interface of the Node-API addon (bindings/node/lib/native.js), over the WebAssembly module.
//
// There is no background thread. A submitted request runs when its reply is collected, which a
// later turn of the event loop asks for. Its callbacks are collected and answered inside that call.
'use strict';

const { setImmediate, setTimeout } = require('node:timers');
const { Host } = require('./host');

/** @import { Addon, Delivery } from '../../node/lib/native' */
/**
 * @typedef {Record<string, (...args: number[]) => number>} Exports See src/wasm_addon.c.
 * @typedef {[(delivery: Delivery) => Buffer | undefined, (id: number) => void]} Handlers
 * @typedef {object} Job A submitted request.
 * @property {boolean} isRunning
 * @property {boolean} isScheduled
 * @property {boolean} mustDisconnect Its link was closed while it was running.
 * @property {number} callback The address of a delivery that has not been collected, or 0.
 * @property {number} answerSize
 */

/** As in bindings/node/src/node_wire.h. The link's id is the first value of a message. */
const SHARED_BYTES = 256 * 1024, HEADER_BYTES = 6, ID_BYTES = 5;
/** How often a request that waits for a message or a change looks again. */
const POLL_MS = 10;

const decoder = new TextDecoder();

class WasmAddon {
  shared = Buffer.alloc(SHARED_BYTES);
  #host;
  #exports;
  #onCallback;
  #onMessage;
  /** @type {Map<number, Job>} By the id of their link. */
  #jobs = new Map();
  /** How many requests are on the stack. */
  #depth = 0;
  /** @type {{cause: unknown} | null} Why the module cannot run any more. */
  #crash = null;
  /** @type {{error: unknown} | null} What a callback has thrown, until its request returns. */
  #thrown = null;

  /**
   * @param {WebAssembly.Module} module @param {import('./host').System} system
   * @param {Handlers[0]} onCallback @param {Handlers[1]} onMessage
   */
  constructor(module, system, onCallback, onMessage) {
    this.#onCallback = onCallback;
    this.#onMessage = onMessage;
    this.#host = new Host(system);
    const imports = this.#host.imports((id, delivery) => this.#callback(id, delivery));
    const { exports } = new WebAssembly.Instance(module, imports);
    this.#host.memory = /** @type {WebAssembly.Memory} */ (exports.memory);
    this.#exports = /** @type {Exports} */ (exports);
    this.#exports._initialize();
    this.#exports.start();
  }

  operations() {
    /** @type {Record<string, number>} */
    const numbers = {};
    for (let i = 0, name; (name = this.#exports.operation_name(i)); i++) {
      numbers[this.#host.string(name)] = i;
    }
    return numbers;
  }

  /**
   * An exception skips the rest of the C functions on the stack, so it ends the module as a crash
   * would end a process.
   * @param {Exports[string]} exported
   */
  #run(exported, a = 0, b = 0) {
    let result = 0;
    try {
      if (!this.#crash) result = exported(a, b);
    } catch (cause) {
      this.#crash ??= { cause }; // without a call, because the stack may be full
    }
    if (this.#crash) {
      queueMicrotask(() => this.#host.abandon());
      const message = `sdb's WebAssembly module has stopped (${this.#crash.cause}). Committed ` +
        'data is safe; start the process or worker again';
      throw Object.assign(new Error(message, this.#crash), { code: 'SDB_STOPPED' });
    }
    if (result < 0) throw new Error(this.#host.string(this.#exports.problem()));
    return result;
  }

  /** @param {Buffer} [message] */
  #linkOf(message = this.shared) {
    return message.readInt32LE(HEADER_BYTES + 1);
  }

  /** Copies a message into the module, and returns its size. @param {Buffer} [message] */
  #send(message = this.shared) {
    const size = message.readUInt32LE(0), at = this.#run(this.#exports.reserve, size);
    if (!at) throw new Error('out of memory');
    this.#host.bytes.set(new Uint8Array(message.buffer, message.byteOffset, size), at);
    return size;
  }

  /** @param {number} at The address of a `struct delivery`. @returns {Delivery} */
  #receive(at) {
    const host = this.#host, { view } = host;
    const size = view.getUint32(at + 8, true), poolSize = view.getUint32(at + 12, true);
    if (!size) throw new Error('out of memory');
    const bytes = host.slice(view.getUint32(at, true), size);
    const pool = !poolSize ? undefined
      : decoder.decode(host.slice(view.getUint32(at + 4, true), poolSize));
    if (size > SHARED_BYTES) return [Buffer.from(bytes), pool];
    this.shared.set(bytes);
    return pool;
  }

  /** @param {number} id @param {number} delivery @returns {number} the size of the answer */
  #callback(id, delivery) {
    const job = this.#jobs.get(id);
    let size = 0;
    try {
      if (!job?.isRunning) {
        size = this.#send(this.#onCallback(this.#receive(delivery)));
      } else if (!job.mustDisconnect) {
        Object.assign(job, { callback: delivery, answerSize: 0 });
        this.#onMessage(id);
        size = job.answerSize;
      }
    } catch (error) {
      this.#thrown ??= { error };
    }
    if (this.#crash) throw this.#crash.cause;
    return size;
  }

  /** @param {number} id */
  #serve(id) {
    this.#depth++;
    try {
      const delivery = this.#run(this.#exports.serve, id), thrown = this.#thrown;
      this.#thrown = null;
      if (thrown) throw thrown.error;
      return delivery;
    } finally {
      this.#depth--;
    }
  }

  /** @param {number} id @param {Job} job @param {number} delayMs */
  #schedule(id, job, delayMs) {
    const wake = () => {
      job.isScheduled = false;
      if (this.#jobs.get(id) === job) this.#onMessage(id);
    };
    if (job.isScheduled) return;
    job.isScheduled = true;
    if (delayMs) setTimeout(wake, delayMs);
    else setImmediate(wake);
  }

  connect() {
    return this.#run(this.#exports.connect);
  }

  disconnect(id = this.#linkOf()) {
    const job = this.#jobs.get(id);
    if (this.#crash) return;
    if (job?.isRunning) {
      job.mustDisconnect = true;
      this.#run(this.#exports.cancel, id);
    } else {
      this.#run(this.#exports.disconnect, id);
      this.#jobs.delete(id);
    }
  }

  /** @param {Buffer} [large] */
  call(large) {
    const id = this.#linkOf(large);
    this.#run(this.#exports.accept, this.#send(large), 0);
    return this.#receive(this.#serve(id));
  }

  /** @param {Buffer} [large] */
  submit(large) {
    const id = this.#linkOf(large);
    this.#run(this.#exports.accept, this.#send(large), 1);
    const job =
      { isRunning: false, isScheduled: false, mustDisconnect: false, callback: 0, answerSize: 0 };
    this.#jobs.set(id, job);
    this.#schedule(id, job, 0);
  }

  collect() {
    const id = this.#linkOf(), job = this.#jobs.get(id);
    if (!job) return false;
    if (job.isRunning) {
      const { callback } = job;
      job.callback = 0;
      return callback !== 0 && this.#receive(callback);
    }
    let delivery;
    job.isRunning = true;
    try {
      delivery = this.#serve(id);
    } finally {
      job.isRunning = false;
    }
    if (job.mustDisconnect) {
      this.disconnect(id);
      return false;
    }
    if (delivery) this.#jobs.delete(id);
    else this.#schedule(id, job, POLL_MS);
    return delivery !== 0 && this.#receive(delivery);
  }

  /** An answer after the callback has returned is too late. @param {Buffer} [message] */
  answer(message = this.shared) {
    const job = this.#jobs.get(this.#linkOf(message));
    if (!job?.isRunning) return;
    const size = message.readUInt32LE(0);
    message.copyWithin(HEADER_BYTES, HEADER_BYTES + ID_BYTES, size);
    message.writeUInt32LE(size - ID_BYTES, 0);
    job.answerSize = this.#send(message);
  }

  cancel() {
    if (!this.#crash) this.#run(this.#exports.cancel, this.#linkOf());
  }

  /** @param {Buffer} [large] */
  watch(large) {
    this.#run(this.#exports.watch, this.#send(large));
  }

  /** For the end of the process. From inside a request, it leaves the files to be recovered. */
  closeAll() {
    if (!this.#crash && !this.#depth) this.#run(this.#exports.close_all);
  }
}

/**
 * @param {ConstructorParameters<typeof WasmAddon>} args
 * @returns {Addon & {closeAll(): void}}
 */
function startAddon(...args) {
  const addon = new WasmAddon(...args);
  return {
    shared: addon.shared,
    operations: addon.operations(),
    connect: () => addon.connect(),
    disconnect: () => addon.disconnect(),
    call: large => addon.call(large),
    submit: large => addon.submit(large),
    collect: () => addon.collect(),
    answer: large => addon.answer(large),
    cancel: () => addon.cancel(),
    watch: large => addon.watch(large),
    closeAll: () => addon.closeAll(),
  };
}

module.exports = { startAddon };
