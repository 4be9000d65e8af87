// SPDX-License-Identifier: Apache-2.0
// What the package loads in Node.js instead of the file sdb.node.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { startAddon } = require('./addon');
const { system } = require('./node-system');

/** @type {(...handlers: import('./addon').Handlers) => import('../../node/lib/native').Addon} */
function start(...handlers) {
  const module = new WebAssembly.Module(fs.readFileSync(path.join(__dirname, '../sdb.wasm')));
  const addon = startAddon(module, system, ...handlers);
  process.once('exit', addon.closeAll);
  return addon;
}

module.exports = { start };
