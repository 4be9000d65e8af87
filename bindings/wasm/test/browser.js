// SPDX-License-Identifier: Apache-2.0
// Starts Chromium with tabs that run functions in a worker, where `sdb` is the loaded package.
/* global worker */
'use strict';

const { execFileSync } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const { chromium } = require('playwright-core');

const WORKER = `import load from './sdb.mjs';
  globalThis.load = load;
  globalThis.progress = value => postMessage({ progress: value });
  onmessage = async ({ data: [source, args] }) => {
    try {
      postMessage({ result: await (0, eval)('(' + source + ')')(...args) });
    } catch (error) {
      postMessage({ failure: error.code + ': ' + error.stack });
    }
  };`;
const PAGE = `<!doctype html><title>test</title>
  <script>globalThis.worker = new Worker('worker.mjs', { type: 'module' })</script>`;

async function serve(moreRoutes) {
  const read = name => fs.readFileSync(path.join(require.resolve('sdb'), '..', name));
  const routes = {
    ...moreRoutes,
    '/': ['text/html', PAGE], '/worker.mjs': ['text/javascript', WORKER],
    '/sdb.mjs': ['text/javascript', read('sdb.mjs')],
    '/sdb.wasm': ['application/wasm', read('sdb.wasm')],
  };
  const server = http.createServer(({ url }, response) => {
    const [type, body] = routes[url] ?? ['text/plain', ''];
    response.writeHead(body ? 200 : 404, { 'Content-Type': type }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server;
}

// Runs in the page.
function callWorker(request) {
  return new Promise((resolve, reject) => {
    worker.onerror = event => reject(new Error(event.message));
    worker.onmessage = ({ data }) => {
      if ('progress' in data) globalThis.onProgress?.(data.progress);
      else if ('failure' in data) reject(new Error(data.failure));
      else resolve(data.result);
    };
    worker.postMessage(request);
  });
}

// The profile is on disk, because a private window keeps OPFS in memory.
async function launch(profile, moreRoutes = {}) {
  const server = await serve(moreRoutes), origin = `http://127.0.0.1:${server.address().port}`;
  const context = await chromium.launchPersistentContext(profile, {
    executablePath: execFileSync('sh', ['-c', 'command -v chromium'], { encoding: 'utf8' }).trim(),
    args: ['--disable-gpu', '--disable-quic', '--disable-sync'],
  });
  const session = await context.browser().newBrowserCDPSession();
  // An override lasts as long as its session, and killTabs() ends those of all pages.
  let quotaSession;
  return {
    async newTab() {
      const page = await context.newPage();
      const run = (body, ...args) => page.evaluate(callWorker, [String(body), args]);
      await page.goto(origin);
      const load = options =>
        run(async given => { globalThis.sdb = await globalThis.load(given); }, options);
      return { page, run, load };
    },
    // Leaves this many bytes free, or removes the limit.
    async limitQuota(bytes) {
      quotaSession ??= await context.newCDPSession(await context.newPage());
      const { usage } = await quotaSession.send('Storage.getUsageAndQuota', { origin });
      await quotaSession.send('Storage.overrideQuotaForOrigin',
        bytes === null ? { origin } : { origin, quotaSize: usage + bytes });
    },
    async killTabs() {
      const { processInfo } = await session.send('SystemInfo.getProcessInfo');
      for (const { type, id } of processInfo) if (type === 'renderer') process.kill(id, 'SIGKILL');
    },
    async close() {
      await context.close();
      server.close();
    },
  };
}

module.exports = { launch };
