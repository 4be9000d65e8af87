// SPDX-License-Identifier: Apache-2.0
/* eslint-env node */
// Each job takes a lock with redlock, and a point with rate-limiter-flexible. A lock and a spent
// limit from before the fault must still hold after it.
'use strict';

const assert = require('node:assert');
const { RateLimiterRedis } = require('rate-limiter-flexible');
const Redlock = require('redlock');
const { connect, persist, produce, record } = require('./job_files');

async function main() {
  const client = connect(), locks = new Redlock([client], { retryCount: 0 });
  const patient = new Redlock([client], { retryCount: 200, retryDelay: 100 });
  const limiter = new RateLimiterRedis({ storeClient: client, points: 3, duration: 600 });
  locks.on('clientError', () => {});
  patient.on('clientError', () => {});
  const held = await locks.lock('held', 600000);
  await limiter.consume('spent', 3);
  await produce(async number => {
    const lock = await patient.lock('each', 2000);
    assert.ok((await limiter.consume(`user${number}`)).remainingPoints <= 2);
    record('done', number);
    await lock.unlock().catch(() => {}); // it expires
  });
  await persist(() => client.ping());
  await assert.rejects(locks.lock('held', 1000), { name: 'LockError' });
  await assert.rejects(limiter.consume('spent'), { consumedPoints: 4 });
  await (await held.extend(1000)).unlock();
  await locks.lock('held', 1000);
  process.exit(0);
}

main();
