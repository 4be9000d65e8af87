// SPDX-License-Identifier: Apache-2.0
// The parts of Node.js's modules that the npm package's code uses. pack.js maps `node:NAME` here.
'use strict';

/** @param {...string} tags */
const hasTag = (...tags) => (/** @type {unknown} */ value) =>
  tags.includes(Object.prototype.toString.call(value).slice('[object '.length, -1));

/** A browser has no asynchronous context, so this one lasts only for a synchronous call. */
let context = new Map();

/** @template T @param {Map<unknown, unknown>} inner @param {() => T} body */
function runIn(inner, body) {
  const outer = context;
  context = inner;
  try {
    return body();
  } finally {
    context = outer;
  }
}

class AsyncLocalStorage {
  getStore() {
    return context.get(this);
  }

  /** @param {unknown} store @param {Function} body @param {unknown[]} args */
  run(store, body, ...args) {
    return runIn(new Map(context).set(this, store), () => body(...args));
  }

  disable() {}
}

class AsyncResource {
  #context = context;

  /** @param {Function} body @param {unknown} self @param {unknown[]} args */
  runInAsyncScope(body, self, ...args) {
    return runIn(this.#context, () => body.apply(self, args));
  }
}

/** @type {(() => void)[]} */
const immediates = [];
/** @type {MessageChannel | undefined} Unlike a timer, a message is not delayed by 4 ms or more. */
let channel;

/** @param {() => void} callback */
function setImmediate(callback) {
  channel ??= new MessageChannel();
  channel.port1.onmessage = () => immediates.shift()?.();
  immediates.push(callback);
  channel.port2.postMessage(null);
}

/** Not at the top, because that module needs this one. */
const loaded = () => require('./loaded').loaded;
const volume = () => loaded().volume;
/** @param {number} size */
const randomBytes = size => Buffer.from(crypto.getRandomValues(new Uint8Array(size)));

/** @param {string} name */
function existsSync(name) {
  try {
    volume().access(name);
    return true;
  } catch {
    return false;
  }
}

/** What backup() needs. */
const filePromises = {
  access: async (/** @type {string} */ name) => volume().access(name),
  chmod: async (/** @type {string} */ name) => volume().chmod(name),
  async mkdtemp(/** @type {string} */ prefix) {
    const name = prefix + randomBytes(4).toString('hex');
    volume().mkdir(name);
    return name;
  },
  open: async (/** @type {string} */ name) =>
    ({ sync: async () => volume().sync(name), close: async () => {} }),
  realpath: async (/** @type {string} */ name) => name,
  rename: async (/** @type {string} */ from, /** @type {string} */ to) => volume().rename(from, to),
  rm: async (/** @type {string} */ name) => new (require('./files').Files)(volume()).remove(name),
  stat: async (/** @type {string} */ name) => ({ size: Number(volume().stat(name).size) }),
};

module.exports = {
  assert(/** @type {unknown} */ condition, message = 'an assertion has failed') {
    if (!condition) throw new Error(message);
  },
  async_hooks: { AsyncLocalStorage, AsyncResource },
  crypto: { randomBytes },
  fs: { existsSync },
  'fs/promises': filePromises,
  http: { STATUS_CODES: {} }, // for db.middleware(), which needs a server
  process: {
    cwd: () => '/',
    emitWarning: (/** @type {string} */ text) => queueMicrotask(() => loaded().warn(text)),
    nextTick: (/** @type {() => void} */ callback) => queueMicrotask(callback),
  },
  timers: {
    setImmediate,
    setTimeout(/** @type {() => void} */ callback, /** @type {number} */ ms) {
      setTimeout(callback, ms);
      return { unref() {} };
    },
  },
  'timers/promises': {
    setTimeout: (/** @type {number} */ ms) => new Promise(resolve => setTimeout(resolve, ms)),
  },
  util: {
    types: {
      isAsyncFunction: hasTag('AsyncFunction', 'AsyncGeneratorFunction'),
      isDate: hasTag('Date'),
      isGeneratorFunction: hasTag('GeneratorFunction', 'AsyncGeneratorFunction'),
      isMap: hasTag('Map'),
      isPromise: hasTag('Promise'),
      isRegExp: hasTag('RegExp'),
      isUint8Array: hasTag('Uint8Array'),
    },
  },
};
