// SPDX-License-Identifier: Apache-2.0
/* eslint-env node */
// The producer that resp_libraries.py expects, for the libraries in JavaScript.
'use strict';

const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const Redis = require('ioredis');

const record = (name, number) => fs.appendFileSync(name, `${number}\n`);
const connect = () =>
  new Redis(process.env.REDIS_URL, { maxRetriesPerRequest: null }).on('error', () => {});

// Repeats a call while the server is away.
async function persist(call) {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!/TRYAGAIN|INDOUBT|onnection|quorum/.test(error.message)) throw error;
      await sleep(100);
    }
  }
}

async function produce(send) {
  const total = Number(process.env.JOBS);
  for (let number = 1; number <= total; number++) {
    while (number > total / 2 && !fs.existsSync('after-fault')) await sleep(50);
    await persist(() => send(number));
    record('sent', number);
  }
}

module.exports = { connect, persist, produce, record };
