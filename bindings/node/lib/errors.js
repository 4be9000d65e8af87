// SPDX-License-Identifier: Apache-2.0
// The error of a failed database operation, with SQLite's name for its result code.
'use strict';

const PRIMARY = [
  'OK', 'ERROR', 'INTERNAL', 'PERM', 'ABORT', 'BUSY', 'LOCKED', 'NOMEM', 'READONLY', 'INTERRUPT',
  'IOERR', 'CORRUPT', 'NOTFOUND', 'FULL', 'CANTOPEN', 'PROTOCOL', 'EMPTY', 'SCHEMA', 'TOOBIG',
  'CONSTRAINT', 'MISMATCH', 'MISUSE', 'NOLFS', 'AUTH', 'FORMAT', 'RANGE', 'NOTADB',
];

/** @type {Record<string, Record<number, string> | undefined>} */
const EXTENDED = {
  ERROR: { 1: 'MISSING_COLLSEQ' },
  ABORT: { 2: 'ROLLBACK' },
  BUSY: { 2: 'SNAPSHOT' },
  READONLY: { 4: 'DBMOVED' },
  CONSTRAINT: {
    1: 'CHECK', 2: 'COMMITHOOK', 3: 'FOREIGNKEY', 5: 'NOTNULL', 6: 'PRIMARYKEY', 7: 'TRIGGER',
    8: 'UNIQUE', 10: 'ROWID', 12: 'DATATYPE',
  },
};

class SqliteError extends Error {
  /** @param {string} message @param {string} code */
  constructor(message, code) {
    if (typeof code !== 'string') throw new TypeError('the code must be a string');
    super(String(message));
    this.code = code;
  }
}
Object.defineProperty(SqliteError.prototype, 'name',
  { value: 'SqliteError', writable: true, configurable: true });

/** @param {number} code An extended result code. @param {string} message */
function errorOf(code, message) {
  const primary = PRIMARY[code & 0xff], detail = EXTENDED[primary]?.[code >> 8];
  if (!primary) return new SqliteError(message, `UNKNOWN_SQLITE_ERROR_${code}`);
  return new SqliteError(message, detail ? `SQLITE_${primary}_${detail}` : `SQLITE_${primary}`);
}

module.exports = { SqliteError, errorOf };
