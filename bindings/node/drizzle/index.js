// SPDX-License-Identifier: Apache-2.0
// The entry point sdb/drizzle for CommonJS. ../docs/drizzle.md is the manual.
'use strict';

module.exports = require('./exports').createExports({
  orm: require('drizzle-orm'),
  core: require('drizzle-orm/sqlite-core'),
  proxy: require('drizzle-orm/sqlite-proxy'),
  migrator: require('drizzle-orm/migrator'),
});
