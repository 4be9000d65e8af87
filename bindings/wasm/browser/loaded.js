// SPDX-License-Identifier: Apache-2.0
// What load() has prepared for the npm package's code. The bundle has this in place of sdb.node.
'use strict';

const { startAddon } = require('../lib/addon');

/** @import { Volume } from './volume' */
/** @typedef {{module: WebAssembly.Module, volume: Volume, warn: Function}} Loaded */

const loaded = /** @type {Loaded} */ ({});

/** @param {import('../lib/addon').Handlers} handlers */
const start = (...handlers) => startAddon(loaded.module, loaded.volume, ...handlers);

module.exports = { loaded, start };
