// SPDX-License-Identifier: Apache-2.0
// The System of Node.js: the machine's own files.
'use strict';

const fs = require('node:fs');
const os = require('node:os');
const { Open, systemError } = require('./host');
const { decodeName, encodeName } = require('./names');
const { lockFile } = require('./node-lock');

const IS_WINDOWS = process.platform === 'win32';

/**
 * C knows only paths that begin with a slash, so it puts the working directory even before
 * `D:\data`. The last drive or share in a path is therefore its real start.
 * @param {string} path
 */
const windowsPath = path => path.replace(/^.*\/(?=[A-Za-z]:(?:[\\/]|$)|\\\\)/s, '');
const toHost = IS_WINDOWS ? windowsPath : encodeName;
/** @type {(path: string) => string} */
const fromHost = path => IS_WINDOWS && /^([A-Za-z]:|\\\\)/.test(path) ? `/${path}` : path;

/** @type {Map<number, {path: fs.PathLike, lockFd: number | null}>} */
const openFiles = new Map();

/** @param {number} flags */
function openFlags(flags) {
  const c = fs.constants, writing = flags & Open.READS ? c.O_RDWR : c.O_WRONLY;
  return (flags & Open.WRITES ? writing : c.O_RDONLY) | (flags & Open.CREATES && c.O_CREAT) |
    (flags & Open.MUST_CREATE && c.O_EXCL) | (flags & Open.TRUNCATES && c.O_TRUNC) |
    (flags & Open.REFUSES_LINK && c.O_NOFOLLOW) | (flags & Open.NO_WAIT && c.O_NONBLOCK);
}

/** Windows cannot sync a folder, and NTFS logs its changes in order. @param {string} path */
function syncFolder(path) {
  if (IS_WINDOWS) return;
  const fd = fs.openSync(toHost(path), 'r');
  try {
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}

const variables = Object.entries(process.env).filter(([name]) => /^(SDB|SQLITE)_/.test(name));

/** @type {import('./host').System} */
const system = {
  environment: { ...Object.fromEntries(variables), TMPDIR: fromHost(os.tmpdir()) },
  getcwd: () => fromHost(process.cwd()),
  open(path, flags, mode) {
    const fd = fs.openSync(toHost(path), openFlags(flags), mode);
    openFiles.set(fd, { path: toHost(path), lockFd: null });
    return fd;
  },
  close(fd) {
    const lockFd = openFiles.get(fd)?.lockFd;
    openFiles.delete(fd);
    try {
      fs.closeSync(fd);
    } finally {
      if (lockFd != null) fs.closeSync(lockFd);
    }
  },
  read: (fd, to, offset) => fs.readSync(fd, to, 0, to.length, offset < 0 ? null : offset),
  write: (fd, from, offset) => fs.writeSync(fd, from, 0, from.length, offset < 0 ? null : offset),
  truncate: (fd, size) => fs.ftruncateSync(fd, size),
  sync: target => typeof target === 'number' ? fs.fdatasyncSync(target) : syncFolder(target),
  stat(target, followsLink) {
    if (typeof target === 'number') return fs.fstatSync(target, { bigint: true });
    return (followsLink ? fs.statSync : fs.lstatSync)(toHost(target), { bigint: true });
  },
  chmod: (target, mode) =>
    typeof target === 'number' ? fs.fchmodSync(target, mode) : fs.chmodSync(toHost(target), mode),
  chown: (target, user, group) => typeof target === 'number'
    ? fs.fchownSync(target, user, group) : fs.lchownSync(toHost(target), user, group),
  lock(fd, isExclusive) {
    const file = openFiles.get(fd);
    if (!file) throw systemError('EBADF');
    file.lockFd = lockFile(fd, file.path, isExclusive);
  },
  access: (path, mode) => fs.accessSync(toHost(path), mode),
  mkdir: (path, mode) => void fs.mkdirSync(toHost(path), mode),
  remove: (path, isFolder) => (isFolder ? fs.rmdirSync : fs.unlinkSync)(toHost(path)),
  rename: (from, to) => fs.renameSync(toHost(from), toHost(to)),
  link: (from, to) => fs.linkSync(toHost(from), toHost(to)),
  list: path => fs.readdirSync(toHost(path), 'buffer').map(decodeName),
  readlink: path => fromHost(decodeName(fs.readlinkSync(toHost(path), 'buffer'))),
};

module.exports = { system, windowsPath };
