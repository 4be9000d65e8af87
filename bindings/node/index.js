// SPDX-License-Identifier: Apache-2.0
// The package's entry point. README.md is the manual, and index.d.ts the reference.
'use strict';

const archive = require('./lib/archive');
const { Database } = require('./lib/database');
const { SqliteError } = require('./lib/errors');
const { ObjectId } = require('./lib/object-id');
const { Descending, decodeTuple, encodeTuple } = require('./lib/tuple');

/**
 * better-sqlite3's constructors also work without `new`.
 * @template {Function} T @param {T} type
 */
function callable(type) {
  const proxy = new Proxy(type, { apply: (target, _, args) => Reflect.construct(target, args) });
  type.prototype.constructor = proxy;
  return proxy;
}

const exported = callable(Database);

module.exports = exported;
module.exports.Database = exported;
module.exports.SqliteError = callable(SqliteError);
module.exports.openArchive = archive.openArchive;
module.exports.openArchiveAsync = archive.openArchiveAsync;
module.exports.restoreArchive = archive.restoreArchive;
module.exports.restoreArchiveAsync = archive.restoreArchiveAsync;
module.exports.forgetArchive = archive.forgetArchive;
module.exports.listArchive = archive.listArchive;
module.exports.listArchiveAsync = archive.listArchiveAsync;
module.exports.ObjectId = ObjectId;
module.exports.Descending = Descending;
module.exports.encodeTuple = encodeTuple;
module.exports.decodeTuple = decodeTuple;
