// SPDX-License-Identifier: Apache-2.0
// Preloaded into the npm package's tests: skips those that skipped.txt names.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const runner = require('node:test');

const skipped = new Set(fs.readFileSync(path.join(__dirname, 'skipped.txt'), 'utf8').split('\n'));
const { test } = runner;
const filtered = (name, ...rest) => skipped.has(name) ? test.skip(name) : test(name, ...rest);

Object.defineProperty(runner, 'test', { value: filtered });
