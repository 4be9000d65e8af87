// SPDX-License-Identifier: Apache-2.0
// Buckets of the object store. index.d.ts documents the public methods.
'use strict';

const check = require('./check');
const { BatchIterator, iterateBatches } = require('./cursor');
const { SqliteError } = require('./errors');
const { Op } = require('./native');
const { Access } = require('./scheduler');
const { takeSignalOption, unlessAborted } = require('./signals');
const { Slot } = require('./slot');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */

const VERSIONING_ENABLED = 1, VERSIONING_SUSPENDED = 2;
const METADATA_MAX = 100;
const GET_BYTES_MAX = 2 ** 31 - 1;

/** @param {Record<string, unknown>} given @param {string} key */
const textOption = (given, key) => check.optional(check.string, given[key], `"${key}"`);

/** @param {unknown} options */
function encodePutOptions(options) {
  const given = check.options(options, ['contentType', 'metadata', 'ifMatch', 'ifAbsent']);
  const metadata = check.pairs(check.string, given.metadata, '"metadata"');
  return [
    textOption(given, 'contentType'), textOption(given, 'ifMatch'),
    Number(check.flag(given, 'ifAbsent')),
    check.count(metadata.length, 'the number of metadata entries', METADATA_MAX),
    ...metadata.flat(),
  ];
}

/** @param {unknown} options */
function readRange(options) {
  const given = check.options(options, ['version', 'offset', 'length']);
  const start = check.count(given.offset ?? 0, '"offset"');
  const stop = start + (check.optional(check.count, given.length, '"length"') ?? Infinity);
  return { version: given.version, start, stop };
}

const readVersion = () => ({
  version: reader.string(), etag: reader.string(), size: reader.number(),
  modified: new Date(reader.number()),
});

function readObject() {
  const metadata = [], object = {
    key: reader.string(), ...readVersion(), isPrefix: Boolean(reader.number()),
    isDeleteMarker: Boolean(reader.number()), contentType: reader.string() || null,
  };
  while (reader.more()) metadata.push([reader.string(), reader.string()]);
  return { ...object, metadata: Object.fromEntries(metadata) };
}

const readObjectIfFound = () => reader.more() ? readObject() : undefined;
const readBlock = () => /** @type {Buffer} */ (reader.value());

class Bucket {
  #connection;
  #name;

  /** @param {Connection} connection @param {unknown} name @param {unknown} options */
  constructor(connection, name, options) {
    const given = check.options(options, ['versioning']);
    const wanted = check.optional(check.boolean, given.versioning, '"versioning"');
    this.#connection = connection;
    this.#name = check.name(name, "a bucket's name");
    const state = connection.lookUp(Op.findBucket, [this.#name], reply => reply.value());
    if (wanted !== null && wanted !== (state === VERSIONING_ENABLED)) {
      connection.call(Op.createBucket, name, wanted ? VERSIONING_ENABLED : VERSIONING_SUSPENDED);
    } else if (state === null) {
      connection.call(Op.createBucket, name);
    }
  }

  get name() {
    return this.#name;
  }

  /** @param {unknown} key @param {unknown} [version] */
  #nameOf(key, version) {
    return [
      this.#name, check.name(key, "an object's key"),
      check.optional(check.name, version, '"version"'),
    ];
  }

  /** @param {unknown} key @param {unknown} data @param {unknown} [options] */
  put(key, data, options) {
    this.#connection.call(Op.putObject, ...this.#nameOf(key), ...encodePutOptions(options),
      check.bytes(data, 'the data'));
    return readVersion();
  }

  /** @param {unknown} key @param {any} source @param {unknown} [options] */
  async putStream(key, source, options) {
    const connection = this.#connection, { signal, rest } = takeSignalOption(options);
    const target = [...this.#nameOf(key), ...encodePutOptions(rest)];
    if (typeof source !== 'object' || !source || ArrayBuffer.isView(source)) {
      throw new TypeError('the source must be a stream or another iterable of chunks');
    }
    const slot = new Slot(connection);
    const copy = async () => {
      // Nothing is awaited before the loop, which would leave a stream's early error unhandled.
      for await (const chunk of source) {
        await connection.callAsync(Op.writeObject,
          [this.#name, slot.number, check.bytes(chunk, 'a chunk')], signal);
      }
    };
    try {
      await unlessAborted(copy(), signal);
      return await connection.ask(Op.commitObject, [...target, slot.number], readVersion, signal);
    } finally {
      slot.release();
    }
  }

  /** @param {unknown} key @param {unknown} [options] */
  head(key, options) {
    const { version } = check.options(options, ['version']);
    this.#connection.call(Op.openObject, ...this.#nameOf(key, version));
    return readObjectIfFound();
  }

  /** @param {unknown} key @param {unknown} [options] */
  async headAsync(key, options) {
    const { version, signal } = check.options(options, ['version', 'signal']);
    return this.#connection.ask(Op.openObject, this.#nameOf(key, version), readObjectIfFound,
      signal, Access.READ);
  }

  /** @param {unknown} key @param {unknown} [options] */
  get(key, options) {
    const { version, start, stop } = readRange(options), slot = new Slot(this.#connection);
    try {
      this.#connection.call(Op.openObject, ...this.#nameOf(key, version), slot.number);
      const object = readObjectIfFound();
      if (!object) return undefined;
      const size = Math.max(Math.min(stop, object.size) - start, 0);
      if (size > GET_BYTES_MAX) throw new RangeError('get() is limited to 2 GiB; use getStream()');
      const data = Buffer.alloc(size);
      for (let done = 0; done < size; done += readBlock().copy(data, done)) {
        this.#connection.call(Op.readObject, slot.number, start + done, size - done);
      }
      return data;
    } finally {
      slot.release();
    }
  }

  /** @param {unknown} key @param {unknown} [options] */
  async *getStream(key, options) {
    const { signal, rest } = takeSignalOption(options), { version, start, stop } = readRange(rest);
    const name = this.#nameOf(key, version);
    let at = start, end = stop;
    yield* iterateBatches(this.#connection, function* ({ session, number }, isFirst) {
      if (isFirst) {
        yield session.request(Op.openObject).values([...name, number]);
        const object = readObjectIfFound();
        if (!object) throw new SqliteError(`no such object: ${key}`, 'SQLITE_ERROR');
        end = Math.min(stop, object.size);
        return { items: [], hasMore: at < end };
      }
      yield session.request(Op.readObject).values([number, at, end - at]);
      const block = readBlock();
      at += block.length;
      return { items: [block], hasMore: at < end };
    }, signal, Access.READ, false);
  }

  /** @param {unknown} from @param {unknown} to */
  copy(from, to) {
    this.#connection.call(Op.copyObject, ...this.#nameOf(from), ...this.#nameOf(to));
    return readVersion();
  }

  /** @param {unknown} key @param {unknown} [options] */
  delete(key, options) {
    const { version } = check.options(options, ['version']);
    this.#connection.call(Op.deleteObject, ...this.#nameOf(key, version));
    return readVersion().version !== '';
  }

  /** @param {unknown} [options] */
  list(options) {
    const connection = this.#connection, name = this.#name;
    const given = check.options(options, ['prefix', 'delimiter', 'after', 'versions']);
    const versions = check.flag(given, 'versions');
    const filter = [Number(versions), textOption(given, 'prefix'), textOption(given, 'delimiter')];
    let after = [textOption(given, 'after')];
    return new BatchIterator(connection, function* ({ number: slot }, isFirst) {
      if (isFirst && !connection.inTransaction) yield connection.request(Op.openSnapshot).int(slot);
      yield connection.request(Op.listObjects).values([name, slot, ...filter, ...after]);
      const items = [];
      while (reader.more()) items.push(readObject());
      const last = items.at(-1);
      if (last) after = [last.key, versions && !last.isPrefix ? last.version : null];
      return { items, hasMore: Boolean(reader.number()) };
    });
  }

  stats() {
    const reply = this.#connection.call(Op.measureBucket, this.#name);
    return { objects: reply.number(), bytes: reply.number() };
  }

  drop() {
    this.#connection.call(Op.dropBucket, this.#name);
  }
}

module.exports = { Bucket };
