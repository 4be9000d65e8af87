// SPDX-License-Identifier: Apache-2.0
// Named snapshots. An open one is a clone of the connection that reads the snapshot instead.
'use strict';

const check = require('./check');
const { Keyspace, keyspaceNames } = require('./keyspace');
const { Op } = require('./native');

/** @import { Connection } from './connection' */

/** @param {unknown} name */
const checkSnapshotName = name => check.name(name, "a snapshot's name");

/** @param {Connection} connection */
function listSnapshots(connection) {
  const reply = connection.call(Op.listSnapshots), snapshots = [];
  while (reply.more()) {
    snapshots.push(
      { name: reply.string(), commit: reply.number(), created: new Date(reply.number()) });
  }
  return snapshots;
}

class Snapshot {
  #clone;

  /** @param {Connection} connection @param {unknown} name */
  constructor(connection, name) {
    this.name = checkSnapshotName(name);
    this.#clone = connection.cloneWith(Op.enterSnapshot, name);
  }

  /** @param {unknown} name @param {unknown} [options] */
  keyspace(name, options) {
    return new Keyspace(this.#clone, name, { ...check.options(options, ['text']), create: false });
  }

  keyspaceNames() {
    return keyspaceNames(this.#clone);
  }

  close() {
    this.#clone.close();
  }
}

module.exports = { Snapshot, checkSnapshotName, listSnapshots };
