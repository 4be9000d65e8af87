// SPDX-License-Identifier: Apache-2.0
// The Database class. index.d.ts documents its methods.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { outsideTransaction, transactionAsync } = require('./async-transaction');
const { backup, backupIncremental, backupIncrementalAsync } = require('./backup');
const { Bucket } = require('./bucket');
const { ChangeStream } = require('./changes');
const check = require('./check');
const { Collection, isCollection } = require('./collection');
const { Connection } = require('./connection');
const { encodeCypher, readCypherResult } = require('./cypher');
const { effectsOf } = require('./effects');
const { defineAggregate, defineScalar } = require('./functions');
const { Jobs } = require('./jobs');
const { Keyspace, keyspaceNames } = require('./keyspace');
const { middleware } = require('./middleware');
const { Op } = require('./native');
const { Queue } = require('./queue');
const { Access } = require('./scheduler');
const { Snapshot, checkSnapshotName, listSnapshots } = require('./snapshot');
const { Statement } = require('./statement');
const { defineTable } = require('./tables');
const { Topic } = require('./topic');
const { Transactions } = require('./transactions');

const BUSY_TIMEOUT_MS = 5000;
const READERS = 8, READERS_MAX = 256;
const OBJECT_GRACE_MS = 15 * 60_000;
const BACKENDS = ['auto', 'io_uring', 'posix'];
const DIALECTS = ['sqlite', 'standard'];
/** Each option that no longer exists, with the value that asks for what the package always does. */
const REMOVED_OPTIONS = { compatibility: '0.4', snapshotReads: true };
const VIRTUAL_TABLES = `SELECT name FROM pragma_table_list
  WHERE schema = 'main' AND type = 'virtual' ORDER BY name`;

/** @param {Record<string, unknown>} given */
function refuseRemovedOptions(given) {
  for (const [name, harmless] of Object.entries(REMOVED_OPTIONS)) {
    if ((given[name] ?? harmless) === harmless) continue;
    throw new TypeError(`the option "${name}" has been removed; see "Upgrading from 0.6.0" in the `
      + 'changelog (CHANGELOG.md)');
  }
}

/** @param {unknown} source @param {unknown} options */
function readSettings(source, options) {
  const image = Buffer.isBuffer(source) ? source : null, given = check.options(options);
  const name = image ? ':memory:' : check.string(source ?? '', 'the file name'), file = name.trim();
  const memory = file === '' || file === ':memory:', readonly = check.flag(given, 'readonly');
  const timeout = 'timeout' in given ? given.timeout : BUSY_TIMEOUT_MS;
  if ('readOnly' in given) throw new TypeError('the option is spelled "readonly"');
  if ('memory' in given) throw new TypeError('for a database in memory, open ":memory:"');
  if (given.nativeBinding != null) throw new TypeError('sdb has no option "nativeBinding"');
  if (readonly && memory && !image) throw new TypeError('a new memory database cannot be readonly');
  refuseRemovedOptions(given);
  if (!memory && !/^(file|rados):/.test(file) && !fs.existsSync(path.dirname(file))) {
    throw new TypeError('Cannot open database because the directory does not exist');
  }
  return {
    name, file, image, memory, readonly, key: check.key(given.key),
    dialect: given.dialect == null ? null
      : check.choice(given.dialect, 'the option "dialect"', DIALECTS),
    backend: check.choice(given.backend ?? 'auto', 'the option "backend"', BACKENDS),
    noLog: check.flag(given, 'noLog'),
    mmapSize: check.count(given.mmapSize ?? 0, 'the option "mmapSize"'),
    manualTransactions: check.flag(given, 'manualTransactions', true),
    mustExist: check.flag(given, 'fileMustExist'),
    fileAccess: 'fileAccess' in given ? 1 + Number(check.flag(given, 'fileAccess')) : 0,
    timeout: check.count(timeout, 'the option "timeout"', 2 ** 31 - 1),
    readers: check.count(given.readers ?? READERS, 'the option "readers"', READERS_MAX),
    logger: check.optional(check.callable, given.verbose, 'the option "verbose"'),
  };
}

/** Writes only if the file has another dialect. @param {Connection} connection */
function setDialect(connection, /** @type {string} */ dialect) {
  if (new Statement(null, connection, 'PRAGMA dialect').pluck().get() === dialect) return;
  connection.call(Op.exec, `PRAGMA dialect = ${dialect}`);
}

// Not private fields, because programs wrap a Database in a Proxy to open it lazily.
const CONNECTION = Symbol(), TRANSACTIONS = Symbol();

class Database {
  /** @param {unknown} [source] @param {unknown} [options] */
  constructor(source, options) {
    const settings = readSettings(source, options), connection = new Connection();
    try {
      connection.call(Op.open, settings.file, Number(settings.readonly), Number(settings.mustExist),
        settings.fileAccess, settings.timeout, settings.logger && 1, settings.image,
        settings.key, Number(settings.noLog), settings.backend);
      if (settings.mmapSize) connection.call(Op.exec, `PRAGMA mmap_size = ${settings.mmapSize}`);
      if (settings.dialect) setDialect(connection, settings.dialect);
    } catch (error) {
      connection.close();
      throw error;
    }
    connection.callbacks.logger = settings.logger;
    connection.allowsManualTransactions = settings.manualTransactions;
    connection.timeout = settings.timeout;
    connection.readers.max = settings.readers;
    this[CONNECTION] = connection;
    this[TRANSACTIONS] = new Transactions(connection);
    for (const key of [CONNECTION, TRANSACTIONS]) {
      Object.defineProperty(this, key, { enumerable: false });
    }
    this.name = settings.name;
    this.memory = settings.memory;
    this.readonly = settings.readonly;
  }

  get open() {
    return this[CONNECTION].isOpen;
  }

  get inTransaction() {
    return this[CONNECTION].callerInTransaction;
  }

  close() {
    this[CONNECTION].checkMayClose();
    this[CONNECTION].close(undefined, true);
    return this;
  }

  // ---- SQL

  /** @param {unknown} sql */
  prepare(sql) {
    return new Statement(this, this[CONNECTION], check.string(sql, 'the SQL'));
  }

  /** @param {unknown} sql @param {unknown} [signal] */
  async prepareAsync(sql, signal) {
    return Statement.prepareAsync(this, this[CONNECTION], check.string(sql, 'the SQL'), signal);
  }

  /** @param {unknown} sql */
  exec(sql) {
    this[CONNECTION].checkMayWrite();
    const text = check.string(sql, 'the SQL'), effects = effectsOf(text);
    this[CONNECTION].closeClonesBefore(text);
    this[CONNECTION].ready();
    if (effects.mayChangeSchema) this[CONNECTION].schemaEpoch++;
    this[CONNECTION].call(Op.exec, text);
    return this;
  }

  /** @param {unknown} sql @param {unknown} [signal] */
  async execAsync(sql, signal) {
    this[CONNECTION].checkMayWrite();
    const text = check.string(sql, 'the SQL'), effects = effectsOf(text);
    this[CONNECTION].closeClonesBefore(text);
    await this[CONNECTION].ask(Op.exec, [text], () => {}, signal, Access.WRITE, effects);
  }

  /** @param {unknown} source @param {unknown} [options] */
  pragma(source, options) {
    const isSimple = check.flag(check.options(options), 'simple');
    this[CONNECTION].checkMayWrite();
    this[CONNECTION].ready();
    const statement = this.prepare(`PRAGMA ${check.string(source, 'the pragma')}`);
    if (statement.reader) return isSimple ? statement.pluck().get() : statement.all();
    statement.run();
    return isSimple ? undefined : [];
  }

  /** @param {unknown} body */
  transaction(body) {
    this[CONNECTION].checkOpen();
    return this[TRANSACTIONS].wrap(this, check.callable(body, 'the transaction'));
  }

  /** @param {unknown} body @param {unknown} [options] */
  runTransaction(body, options) {
    const { timeout } = check.options(options, ['timeout']);
    return this[TRANSACTIONS].runWithRetries(check.callable(body, 'the transaction'),
      timeout === undefined ? undefined : check.count(timeout, 'the option "timeout"'));
  }

  /** @param {unknown} body @param {unknown} [options] */
  transactionAsync(body, options) {
    return transactionAsync(this[CONNECTION], body, options);
  }

  /** @param {unknown} body */
  outsideTransaction(body) {
    return outsideTransaction(this[CONNECTION], body);
  }

  /** @param {unknown} [options] */
  middleware(options) {
    this[CONNECTION].checkOpen();
    return middleware(this, this[CONNECTION], options);
  }

  /** @param {unknown} name @param {unknown} options @param {unknown} [fn] */
  function(name, options, fn) {
    if (typeof options === 'function') [options, fn] = [null, options];
    const given = check.options(options), scalar = check.synchronous(fn, 'the last argument');
    this[CONNECTION].define(`function ${String(name)} ${given.varargs ? '' : scalar.length}`,
      target => defineScalar(target, name, given, scalar));
    return this;
  }

  /** @param {unknown} name @param {unknown} options */
  aggregate(name, options) {
    const given = check.options(options);
    const arity = given.varargs ? '' : /** @type {Function} */ (given.step)?.length;
    this[CONNECTION].define(`aggregate ${String(name)} ${arity}`,
      target => defineAggregate(target, name, given));
    return this;
  }

  /** @param {unknown} name @param {unknown} definition */
  table(name, definition) {
    this[CONNECTION].define(`table ${String(name)}`,
      target => defineTable(target, name, definition));
    return this;
  }

  /** @param {unknown} file @param {unknown} [entryPoint] */
  loadExtension(file, entryPoint) {
    this[CONNECTION].checkNotIterating();
    const values = [check.string(file, 'the path'),
      check.optional(check.string, entryPoint, 'the entry point')];
    this[CONNECTION].define(`extension ${values}`,
      target => target.callWith(Op.loadExtension, values));
    return this;
  }

  defaultSafeIntegers(on = true) {
    this[CONNECTION].bigints = check.boolean(on, 'the argument');
    return this;
  }

  unsafeMode(on = true) {
    this[CONNECTION].call(Op.allowSchemaWrites, Number(check.boolean(on, 'the argument')));
    this[CONNECTION].isUnsafe = on;
    return this;
  }

  // ---- copies

  /** @param {unknown} destination @param {unknown} [options] */
  backup(destination, options) {
    return backup(this[CONNECTION], destination, options);
  }

  /** @param {unknown} destination */
  backupIncremental(destination) {
    return backupIncremental(this[CONNECTION], destination);
  }

  /** @param {unknown} destination @param {unknown} [options] */
  backupIncrementalAsync(destination, options) {
    return backupIncrementalAsync(this[CONNECTION], destination, options);
  }

  /** @param {unknown} [options] */
  serialize(options) {
    const schema = check.name(check.options(options).attached ?? 'main', 'the option "attached"');
    this[CONNECTION].checkNotIterating();
    return this[CONNECTION].call(Op.serialize, schema).value();
  }

  // ---- snapshots and changes

  /** @param {unknown} name */
  createSnapshot(name) {
    this[CONNECTION].call(Op.createSnapshot, checkSnapshotName(name));
    return this;
  }

  /** @param {unknown} name */
  openSnapshot(name) {
    return new Snapshot(this[CONNECTION], name);
  }

  /** @param {unknown} name */
  dropSnapshot(name) {
    this[CONNECTION].call(Op.dropSnapshot, checkSnapshotName(name));
    return this;
  }

  snapshots() {
    return listSnapshots(this[CONNECTION]);
  }

  /** @param {unknown} [options] */
  changes(options) {
    return new ChangeStream(this[CONNECTION], options);
  }

  // ---- other data models

  /** @param {unknown} name @param {unknown} [options] */
  keyspace(name, options) {
    return new Keyspace(this[CONNECTION], name, options);
  }

  keyspaceNames() {
    return keyspaceNames(this[CONNECTION]);
  }

  /** @param {unknown} name */
  collection(name) {
    return new Collection(this[CONNECTION], this[TRANSACTIONS], name);
  }

  collectionNames() {
    const tables = this.prepare(VIRTUAL_TABLES).pluck().all().map(String);
    return tables.filter(table => isCollection(this[CONNECTION], table));
  }

  /** @param {unknown} name @param {unknown} [options] */
  queue(name, options) {
    return new Queue(this[CONNECTION], name, options);
  }

  get jobs() {
    return new Jobs(this, this[CONNECTION]);
  }

  /** Programs may already use the name for a property of their own. */
  set jobs(value) {
    Object.defineProperty(this, 'jobs',
      { value, writable: true, enumerable: true, configurable: true });
  }

  /** @param {unknown} name @param {unknown} [options] */
  topic(name, options) {
    return new Topic(this[CONNECTION], name, options);
  }

  topicNames() {
    return this[CONNECTION].call(Op.listTopics).strings();
  }

  /** @param {unknown} name @param {unknown} [options] */
  bucket(name, options) {
    return new Bucket(this[CONNECTION], name, options);
  }

  bucketNames() {
    return this[CONNECTION].call(Op.listBuckets).strings();
  }

  /** @param {unknown} [options] */
  reclaimObjects(options) {
    const { grace = OBJECT_GRACE_MS } = check.options(options, ['grace']);
    return this[CONNECTION].call(Op.collectObjects, check.count(grace, '"grace"')).number();
  }

  /** @param {unknown} query @param {unknown} [parameters] @param {unknown} [options] */
  cypher(query, parameters, options) {
    const { graph } = check.options(options, ['graph']);
    this[CONNECTION].callWith(Op.cypher, encodeCypher(query, parameters, graph));
    return readCypherResult();
  }

  /** @param {unknown} query @param {unknown} [parameters] @param {unknown} [options] */
  async cypherAsync(query, parameters, options) {
    const { graph, signal } = check.options(options, ['graph', 'signal']);
    const values = encodeCypher(query, parameters, graph);
    return this[CONNECTION].ask(Op.cypher, values, readCypherResult, signal, Access.UNKNOWN);
  }
}

module.exports = { Database };
