// SPDX-License-Identifier: Apache-2.0
// Runs the examples of the installed README as one module, and compares what they print.
'use strict';

const { equal, ok } = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const { newFolder, runNode } = require('./helpers');

test("the README's examples print what it shows", () => {
  const home = path.dirname(require.resolve('sdb')), folder = newFolder();
  const readme = fs.readFileSync(path.join(home, 'README.md'), 'utf8');
  const blocks = kind => [...readme.matchAll(/^```(\w+)\n([^]*?)^```/gm)]
    .filter(match => match[1] === kind).map(match => match[2]).join('');
  fs.mkdirSync(path.join(folder, 'node_modules'));
  fs.symlinkSync(path.dirname(require.resolve('sdb/package.json')),
    path.join(folder, 'node_modules/sdb'));
  fs.writeFileSync(path.join(folder, 'app.mjs'), blocks('js'));
  const { stdout, stderr } = runNode(['app.mjs'], folder);
  equal(stderr, '');
  ok(stdout);
  equal(stdout, blocks('output'));
});
