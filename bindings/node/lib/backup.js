// SPDX-License-Identifier: Apache-2.0
// Online backups. A clone of the connection writes the copy, which is then renamed into place.
// An incremental backup is updated in place instead.
'use strict';

const fs = require('node:fs/promises');
const path = require('node:path');
const timers = require('node:timers/promises');
const check = require('./check');
const { Op } = require('./native');
const { checkSignal } = require('./signals');
const { reader } = require('./wire');

/** @import { Connection } from './connection' */

const PAGE_BYTES = 4096;
const PAUSE_MS = 10;

/** Holds the copy for as long as `progress` returns 0. @param {Connection} clone */
async function report(clone, /** @type {Function | null} */ progress) {
  const [done, total] = reader.list().slice(-2).map(bytes => Math.ceil(Number(bytes) / PAGE_BYTES));
  while (progress && clone.isOpen) {
    const pages = progress({ totalPages: total, remainingPages: Math.max(total - done, 0) });
    if (pages !== undefined && (typeof pages !== 'number' || Number.isNaN(pages))) {
      throw new TypeError('the progress callback must return a number or undefined');
    }
    if (pages === undefined || pages > 0) break;
    await timers.setTimeout(PAUSE_MS);
  }
  clone.resume();
}

/** @param {string} folder */
async function syncFolder(folder) {
  // On Windows, a flush needs write access.
  const handle = await fs.open(folder, process.platform === 'win32' ? 'r+' : 'r');
  await handle.sync().finally(() => handle.close());
}

/** @param {Connection} clone @param {string} target */
async function copyTo(clone, target) {
  const scratch = await fs.mkdtemp(`${target}-backup-`), copy = path.join(scratch, 'copy');
  try {
    await clone.callAsync(Op.backup, [copy]);
    const { size, mode } = await fs.stat(copy), old = await fs.stat(target).catch(() => null);
    if (old) {
      await clone.callAsync(Op.checkReplaceable, [target]);
      await fs.chmod(copy, old.mode & mode); // the copy has the source's permissions
    }
    await fs.rename(copy, target);
    await syncFolder(path.dirname(target));
    return { totalPages: Math.ceil(size / PAGE_BYTES), remainingPages: 0 };
  } finally {
    await fs.rm(scratch, { recursive: true, force: true });
  }
}

/** @param {unknown} destination */
function checkDestination(destination) {
  const name = check.name(check.string(destination, 'the destination').trim(), 'the destination');
  if (name === ':memory:') throw new TypeError('the destination must be a file');
  return name;
}

/** @param {Connection} connection @param {unknown} destination @param {unknown} options */
async function backup(connection, destination, options) {
  const name = checkDestination(destination);
  const given = check.options(options);
  const schema = check.name(given.attached ?? 'main', 'the option "attached"');
  const progress = check.optional(check.synchronous, given.progress, 'the option "progress"');
  const snapshot = check.optional(check.name, given.snapshot, 'the option "snapshot"');
  const absolute = path.resolve(name), target = await fs.realpath(absolute).catch(() => absolute);
  await fs.access(path.dirname(target)).catch(cause => {
    throw new TypeError(`the directory of ${name} does not exist`, { cause });
  });
  const clone = await connection.clone(schema);
  clone.onProgress = () => report(clone, progress).catch(error => clone.close(error));
  try {
    if (snapshot) await clone.callAsync(Op.enterSnapshot, [snapshot]);
    return await copyTo(clone, target);
  } finally {
    clone.close();
  }
}

const readUpdate = () =>
  ({ commit: reader.number(), copiedBytes: reader.number(), reusedBytes: reader.number() });

/** @param {Connection} connection @param {unknown} destination */
function backupIncremental(connection, destination) {
  connection.call(Op.updateBackup, checkDestination(destination), 0);
  return readUpdate();
}

/** @param {Connection} connection @param {unknown} destination @param {unknown} options */
async function backupIncrementalAsync(connection, destination, options) {
  const target = path.resolve(checkDestination(destination));
  const given = check.options(options, ['progress', 'signal']);
  const progress = check.optional(check.synchronous, given.progress, 'the option "progress"');
  const clone = await connection.clone('main', given.signal);
  clone.onProgress = () => {
    const [doneBytes, totalBytes] = reader.list().slice(-2).map(Number);
    try {
      progress?.({ doneBytes, totalBytes });
      checkSignal(given.signal);
      clone.resume();
    } catch (error) {
      clone.close(error);
    }
  };
  return clone.ask(Op.updateBackup, [target, 1], readUpdate, given.signal)
    .finally(() => clone.close());
}

module.exports = { backup, backupIncremental, backupIncrementalAsync };
