// SPDX-License-Identifier: Apache-2.0
// The driver of Firefox for browser.js. It uses Puppeteer, because Playwright needs its own build
// of Firefox. No option stops all of Firefox's own traffic, so run it in a network namespace.
'use strict';

const { execFileSync } = require('node:child_process');
const { setTimeout: delay } = require('node:timers/promises');
const puppeteer = require('puppeteer-core');

const PREFERENCES = {
  'network.manage-offline-status': false,
  'dom.ipc.processPrelaunch.enabled': false, // a new tab must not get a process that was killed
  'dom.quotaManager.temporaryStorage.fixedLimit': 10e6, // KiB
};

// Runs in the worker. The quota is fixed at the start, so a sparse file takes up the rest of it.
async function leaveFree(bytes) {
  const root = await navigator.storage.getDirectory();
  const file = await (await root.getFileHandle('filler', { create: true }))
    .createSyncAccessHandle();
  const { quota, usage } = await navigator.storage.estimate();
  file.truncate(bytes === null ? 0 : file.getSize() + quota - usage - bytes);
  file.close();
}

// Returns the ids of the descendants of a process that hold pages of web sites.
function contentProcesses(ancestor) {
  const rows = execFileSync('ps', ['-e', '-o', 'pid=,ppid=,comm='], { encoding: 'utf8' })
    .trim().split('\n').map(line => line.match(/(\d+) +(\d+) +(.*)/).slice(1));
  const below = parent => rows.filter(row => row[1] === parent)
    .flatMap(row => [row, ...below(row[0])]);
  return below(String(ancestor)).filter(row => /^(Web Content|Isolated Web)/.test(row[2]))
    .map(row => Number(row[0]));
}

async function start(executablePath, userDataDir) {
  const browser = await puppeteer.launch({
    browser: 'firefox', executablePath, userDataDir, extraPrefsFirefox: PREFERENCES,
    env: { ...process.env, HOME: userDataDir }, timeout: 120000,
  });
  return {
    newPage: () => browser.newPage(),
    async limitQuota(bytes, { newTab }) {
      const tab = await newTab();
      await tab.run(leaveFree, bytes);
      await tab.page.close();
    },
    async killTabs() {
      const ids = contentProcesses(browser.process().pid);
      if (!ids.length) throw new Error('Firefox has no process with a tab');
      for (const id of ids) {
        try {
          process.kill(id, 'SIGKILL');
        } catch (error) {
          if (error.code !== 'ESRCH') throw error; // that of a closed tab may have just ended
        }
      }
      while (contentProcesses(browser.process().pid).some(id => ids.includes(id))) await delay(10);
    },
    close: () => browser.close(),
  };
}

module.exports = { start };
