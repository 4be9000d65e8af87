// SPDX-License-Identifier: Apache-2.0
// The asynchronous driver. It extends Drizzle's sqlite-proxy, whose BEGIN would include the
// queries of every task, with the transactions of db.transactionAsync().
'use strict';

const check = require('../lib/check');
const { createDialect } = require('./vectors');

/** @import { Database, Statement } from '..' */
/** @import { Drizzle } from './exports' */
/** @import { DrizzleConfig, Logger } from 'drizzle-orm' */
/** @import { SQLiteAsyncDialect, SQLiteTransactionConfig } from 'drizzle-orm/sqlite-core' */
/** @import { RemoteCallback, SQLiteRemoteSession } from 'drizzle-orm/sqlite-proxy' */
/** @typedef {SQLiteRemoteSession<any, any>} Session */

const BEHAVIORS = ['deferred', 'immediate', 'exclusive'];

/**
 * Returns the function that runs one query, which it prepares at the first call.
 * @param {Database} client @param {boolean} isMapped Drizzle builds the rows, from arrays.
 * @returns {RemoteCallback}
 */
function queryRunner(client, isMapped) {
  /** @type {Statement<unknown[], any> | undefined} */
  let statement;
  return async (source, values, method) => {
    statement ??= client.prepare(source);
    if (method === 'run') return /** @type {any} */ (statement.runAsync(...values));
    statement.raw(isMapped || method === 'values');
    return { rows: await statement[method === 'get' ? 'getAsync' : 'allAsync'](...values) };
  };
}

/** @param {Drizzle} modules */
function createSession({ proxy }) {
  /** @extends {proxy.SQLiteProxyTransaction<any, any>} */
  class Transaction extends proxy.SQLiteProxyTransaction {
    /** A savepoint. @param {(tx: any) => Promise<any>} body */
    transaction(body) {
      return /** @type {any} */ (this).session.transaction(body);
    }
  }

  /** @extends {proxy.SQLiteRemoteSession<any, any>} */
  class TaskSession extends proxy.SQLiteRemoteSession {
    #client;
    #newTransaction;
    #newSession;

    /**
     * @param {Database} client @param {SQLiteAsyncDialect} dialect @param {any} schema
     * @param {{logger?: Logger, cache?: DrizzleConfig['cache']}} options
     */
    constructor(client, dialect, schema, options) {
      super(() => Promise.reject(new Error('each query has its own callback')), dialect, schema);
      this.#client = client;
      this.#newTransaction = () => new Transaction('async', dialect, this, schema);
      this.#newSession = (/** @type {RemoteCallback} */ run) =>
        new proxy.SQLiteRemoteSession(run, dialect, schema, undefined, options);
    }

    /** @param {Parameters<Session['prepareQuery']>} args @returns {any} */
    prepareQuery(...args) {
      const [, fields, , , mapper] = args;
      return this.#newSession(queryRunner(this.#client, Boolean(fields || mapper)))
        .prepareQuery(...args);
    }

    /** @param {(tx: any) => Promise<any>} body @param {SQLiteTransactionConfig} [config] */
    async transaction(body, config) {
      const behavior = check.choice(config?.behavior ?? 'immediate', 'the behavior', BEHAVIORS);
      return this.#client.transactionAsync(async () => await body(this.#newTransaction()),
        { mode: behavior === 'deferred' ? 'deferred' : 'immediate' });
    }

    /** @param {readonly any[]} queries */
    batch(queries) {
      return this.transaction(async () => {
        const results = [];
        for (const query of queries) results.push(await query);
        return results;
      });
    }
  }

  return TaskSession;
}

/** @param {Drizzle} modules */
function createDriver(modules) {
  const { orm, proxy } = modules;
  const Session = createSession(modules), Dialect = createDialect(modules);

  /** @param {Record<string, unknown>} fullSchema @returns {any} */
  function describe(fullSchema) {
    const { tables, tableNamesMap } =
      orm.extractTablesRelationalConfig(fullSchema, orm.createTableRelationsHelpers);
    return { fullSchema, schema: tables, tableNamesMap };
  }

  /** @param {Database} client @param {DrizzleConfig<Record<string, unknown>>} [config] */
  function drizzle(client, config = {}) {
    if (typeof client?.transactionAsync !== 'function') {
      throw new TypeError('the first argument of drizzle() must be a Database of sdb');
    }
    check.options(config, ['schema', 'casing', 'logger', 'cache']);
    const { casing, cache } = config, schema = config.schema && describe(config.schema);
    const logger = config.logger === true ? new orm.DefaultLogger() : config.logger || undefined;
    const dialect = new Dialect({ casing });
    const session = new Session(client, dialect, schema, { logger, cache });
    const db = new proxy.SqliteRemoteDatabase('async', dialect, session, schema);
    if (cache) db.$cache = { invalidate: changes => cache.onMutate(changes) };
    return Object.assign(db, { $client: client });
  }

  return { drizzle };
}

module.exports = { createDriver };
