// SPDX-License-Identifier: Apache-2.0
// replay_peer.js PEER TRACE.json.gz: prints a row of crdt_bench.sh for Yjs, Loro or Automerge.
'use strict';
const assert = require('assert');
const fs = require('fs');
const zlib = require('zlib');

const RUNS = 3;
const REPEAT_WITHIN_MS = 3000; // no further run starts after this much CPU time

// A replay returns the text, and a function that saves the document.
function yjs(Y, edits) {
  const doc = new Y.Doc();
  const text = doc.getText('text');
  for (const [position, deleted, inserted] of edits) {
    if (deleted) text.delete(position, deleted);
    if (inserted) text.insert(position, inserted);
  }
  return [text.toString(), () => Y.encodeStateAsUpdateV2(doc)];
}

function loro({LoroDoc}, edits, isBatch) {
  const doc = new LoroDoc();
  const text = doc.getText('text');
  for (const [position, deleted, inserted] of edits) {
    if (deleted) text.delete(position, deleted);
    if (inserted) text.insert(position, inserted);
    if (!isBatch) doc.commit();
  }
  doc.commit();
  return [text.toString(), () => doc.export({mode: 'snapshot'})];
}

function automerge(A, edits) {
  const doc = A.change(A.from({text: ''}), draft => {
    for (const edit of edits) A.splice(draft, ['text'], ...edit);
  });
  return [doc.text, () => A.save(doc)];
}

// Yjs is slower in one transaction than in many. Leaving out modes keeps the benchmark short.
const PEERS = {
  Yjs: {module: 'yjs', replay: yjs, omits: 'batch'},
  Loro: {module: 'loro-crdt', replay: loro},
  Automerge: {module: '@automerge/automerge', replay: automerge, omits: 'single'},
};

function measure(replay, expected) {
  const result = {ms: Infinity};
  for (let run = 0, spent = 0; run < RUNS && spent < REPEAT_WITHIN_MS; run++) {
    const start = process.cpuUsage();
    const [text, save] = replay();
    const {user, system} = process.cpuUsage(start);
    const ms = (user + system) / 1000;
    assert(text === expected, 'the final text differs');
    result.ms = Math.min(result.ms, ms);
    result.bytes = save().length;
    spent += ms;
  }
  return result;
}

function row(name, path) {
  const peer = PEERS[name];
  const manifest = require.resolve.paths(peer.module)
    .map(folder => `${folder}/${peer.module}/package.json`).find(fs.existsSync);
  if (!manifest) return `| ${name} | skipped: run make bench-crdt-peers | | |`;
  const library = require(peer.module);
  const trace = JSON.parse(zlib.gunzipSync(fs.readFileSync(path)));
  const edits = trace.txns.flatMap(transaction => transaction.patches);
  delete trace.txns; // less work for the garbage collector
  const results = ['batch', 'single'].map(mode => mode !== peer.omits &&
    measure(() => peer.replay(library, edits, mode === 'batch'), trace.endContent));
  const times = results.map(result => result ? result.ms.toFixed(0) : 'not run').join(' | ');
  return `| ${name} ${require(manifest).version} | ${times} | ${results.find(Boolean).bytes} |`;
}

console.log(row(process.argv[2], process.argv[3]));
