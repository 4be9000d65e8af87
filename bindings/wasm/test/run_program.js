// SPDX-License-Identifier: Apache-2.0
// run_program.js PROGRAM.wasm ARGUMENT...: runs a C program that was linked for WebAssembly.
'use strict';

const fs = require('node:fs');
const { Host } = require('../lib/host');
const { system } = require('../lib/node-system');

const words = process.argv.slice(2).map(word => Buffer.from(`${word}\0`));
const host = new Host(system), imports = host.imports(() => 0);
const [sizes, get] = host.wasiList(words);
Object.assign(imports.wasi_snapshot_preview1,
  { args_sizes_get: sizes, args_get: get, proc_exit: status => process.exit(status) });

const { exports: program } =
  new WebAssembly.Instance(new WebAssembly.Module(fs.readFileSync(process.argv[2])), imports);
host.memory = program.memory;
program._start();
