// SPDX-License-Identifier: Apache-2.0
// node_runner.js FOLDER: runs programs on the package in FOLDER.
//
// The input and output are those of python_runner.py. A step is an expression, whose promise is
// awaited. Each program starts in an empty folder, with `Database`, `rows`, and `connect`, which
// opens "app.sdb" by default. Its variables are globals, which are then removed.
'use strict';
const fs = require('fs');
const path = require('path');
const util = require('util');
const vm = require('vm');

const folder = process.argv[2];
const Database = require(path.join(folder, 'sdb'));

/**
 * Like util.inspect, whose format depends on the version of Node.js.
 * @param {any} value
 * @returns {string}
 */
function describe(value) {
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'function') return 'function';
  if (value === null || typeof value !== 'object') return String(value);
  if (Array.isArray(value)) return `[${value.map(describe).join(', ')}]`;
  if (util.types.isDate(value)) return `Date(${value.toISOString()})`;
  if (util.types.isTypedArray(value)) return `${value.constructor.name}(${value.join(' ')})`;
  const prototype = Object.getPrototypeOf(value);
  if (prototype && prototype !== Object.prototype) return value.constructor.name;
  return `{${Object.keys(value).map(key => `${key}: ${describe(value[key])}`).join(', ')}}`;
}

/**
 * @param {string} step
 * @returns {Promise<string[]>} the value or the kind of error, and the whole error
 */
async function answer(step) {
  const run = vm.runInThisContext(`async () => (${step})`);
  try {
    return [describe(await run()), ''];
  } catch (error) {
    const kind = [error.name, error.code].filter(Boolean).join(' ');
    return [kind, `${kind}: ${error.message}`];
  }
}

/** @param {string[]} steps */
async function runProgram(steps) {
  const earlier = new Set(Object.keys(global));
  const connections = [];
  const connect = (file = 'app.sdb', options = {}) => {
    connections.push(new Database(file, { timeout: 50, ...options }));
    return connections[connections.length - 1];
  };
  const rows = (sql, ...parameters) => global.db.prepare(sql).raw().all(...parameters);
  Object.assign(global, { Database, connect, rows });
  for (const step of steps) console.log(JSON.stringify(await answer(step)));
  for (const connection of connections) connection.close();
  for (const name of Object.keys(global)) {
    if (!earlier.has(name)) delete global[name];
  }
}

async function main() {
  for (const [number, steps] of JSON.parse(fs.readFileSync(0, 'utf8')).entries()) {
    fs.mkdirSync(String(number));
    process.chdir(String(number));
    await runProgram(steps);
    process.chdir('..');
  }
}

main();
