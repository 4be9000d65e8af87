// SPDX-License-Identifier: Apache-2.0
/* eslint-env node */
// bullmq_jobs.js [send]: a worker or a producer for BullMQ, with delays, retries and flows.
'use strict';

const assert = require('node:assert');
const { FlowProducer, Queue, Worker } = require('bullmq');
const { connect, produce, record } = require('./job_files');

async function send() {
  const queue = new Queue('jobs', { connection: connect() }).on('error', () => {});
  const flows = new FlowProducer({ connection: connect() }).on('error', () => {});
  await produce(number => {
    const opts = { attempts: 5, backoff: 100, delay: number % 5 ? 0 : 500, priority: number % 2 };
    if (number % 3) return queue.add('single', number, opts);
    const children = [1, 2].map(data => ({ name: 'child', queueName: 'jobs', data }));
    return flows.add({ name: 'parent', queueName: 'jobs', data: number, opts, children });
  });
  process.exit(0);
}

async function work(job) {
  if (job.name === 'child') return job.data;
  if (job.name === 'parent') {
    assert.deepEqual(Object.values(await job.getChildrenValues()).sort(), [1, 2]);
  }
  if (job.data % 7 === 0 && !job.attemptsMade) throw new Error('the first attempt fails');
  record('done', job.data);
  return null;
}

if (process.argv[2] === 'send') {
  send();
} else {
  const options = { connection: connect(), stalledInterval: 1000, lockDuration: 2000 };
  new Worker('jobs', work, { ...options, maxStalledCount: 9, concurrency: 3 })
    .on('error', () => {});
}
