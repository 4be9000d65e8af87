// SPDX-License-Identifier: Apache-2.0
// A removed option is refused, unless its value asks for what the package always does.
'use strict';

const { equal, throws } = require('node:assert/strict');
const { test } = require('node:test');
const { newPath, open, scalar } = require('./helpers');

test('an option that selects a removed behavior is refused', t => {
  for (const options of [
    { compatibility: '0.3' }, { compatibility: '0.4.0' }, { compatibility: 'ordered_reads' },
    { compatibility: 0.4 }, { snapshotReads: false },
  ]) throws(() => open(t, newPath(), options), /^TypeError.*has been removed.*changelog/);
});

test('the value that is now the only one is accepted', t => {
  for (const options of [
    { compatibility: undefined }, { compatibility: '0.4' }, { snapshotReads: true },
  ]) equal(scalar(open(t, newPath(), options), 'SELECT 1'), 1);
});
