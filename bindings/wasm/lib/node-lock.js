// SPDX-License-Identifier: Apache-2.0
// File locks in Node.js, which has no call for them. The kernel holds each one, so it ends with its
// process, and it excludes the native builds of every release.
'use strict';

const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const { systemError } = require('./host');

const CONFLICT_STATUS = 75;
/** F_OFD_SETLK on all of descriptor 3. It locks the open file, and so outlives the child. */
const PERL_LOCK = `open(my $file, $ARGV[0] ? '+<&=' : '<&=', 3) or die "$!\\n";
  my $range = pack('s x38', $ARGV[0]);
  fcntl($file, 37, $range) or $! == 11 || $! == 13 ? exit ${CONFLICT_STATUS} : die "$!\\n"`;
const O_SHLOCK = 0x10, O_EXLOCK = 0x20, UV_FS_O_EXLOCK = 0x10000000;

/** @param {number} fd @param {boolean} isExclusive */
function lockThroughChild(fd, isExclusive) {
  const commands = [
    ['perl', '-e', PERL_LOCK, isExclusive ? '1' : '0'],
    ['flock', '--fcntl', '-n', '-E', `${CONFLICT_STATUS}`, isExclusive ? '-x' : '-s', '3'],
  ];
  for (const [program, ...args] of commands) {
    const { status, stderr } = spawnSync(program, args,
      { stdio: ['ignore', 'ignore', 'pipe', fd], env: { PATH: process.env.PATH } });
    if (status === 0) return;
    if (status === CONFLICT_STATUS) throw systemError('EBUSY');
    if (status !== null && program === 'perl') throw systemError('ENOLCK', `${stderr}`.trim());
  }
  throw systemError('ENOLCK', 'on Linux, sdb for WebAssembly needs to run perl, or flock of ' +
    'util-linux 2.41 or later');
}

/** @param {fs.PathLike} path @param {number} flags */
function lockByOpening(path, flags) {
  try {
    return fs.openSync(path, flags);
  } catch (error) {
    const { code } = /** @type {NodeJS.ErrnoException} */ (error);
    throw code === 'EAGAIN' ? systemError('EBUSY') : error;
  }
}

/**
 * Locks a whole file. Returns a further descriptor that holds the lock, or null if `fd` does.
 * @param {number} fd @param {fs.PathLike} path @param {boolean} isExclusive
 */
function lockFile(fd, path, isExclusive) {
  const { O_CREAT, O_NONBLOCK, O_RDONLY, O_RDWR } = fs.constants;
  if (process.platform === 'win32') {
    // There, the flag would also keep out this process's other descriptors of the file.
    return lockByOpening(`${fs.realpathSync(path)}-sdblock`, O_RDWR | O_CREAT | UV_FS_O_EXLOCK);
  }
  if (process.platform === 'darwin' || process.platform.endsWith('bsd')) {
    return lockByOpening(path, O_RDONLY | O_NONBLOCK | (isExclusive ? O_EXLOCK : O_SHLOCK));
  }
  if (process.platform !== 'linux' && process.platform !== 'android') {
    throw systemError('ENOLCK', `sdb cannot lock files on ${process.platform}`);
  }
  lockThroughChild(fd, isExclusive);
  return null;
}

module.exports = { lockFile };
