// SPDX-License-Identifier: Apache-2.0
// ws_peer.js URL NET_PEER: tests the npm package ws against net_peer, in both roles.
const assert = require('assert');
const { spawn } = require('child_process');
const { randomBytes } = require('crypto');
const { once } = require('events');
const WebSocket = require('ws');

async function talk(url, perMessageDeflate) {
  const ws = new WebSocket(url, { perMessageDeflate });
  await once(ws, 'open');
  for (const message of ['', 'h\u00e9llo', 'text '.repeat(50000), randomBytes(70000)]) {
    ws.send(message);
    assert(Buffer.from(message).equals(Buffer.from((await once(ws, 'message'))[0])));
  }
  ws.send('frag'.repeat(500), { fin: false });
  ws.ping('between');
  assert.equal(String((await once(ws, 'pong'))[0]), 'between');
  ws.send('ments');
  assert.equal(String((await once(ws, 'message'))[0]), 'frag'.repeat(500) + 'ments');
  const extensions = ws.extensions || 'none';
  ws.close(4001, 'bye');
  console.log(extensions, (await once(ws, 'close'))[0]);
}

async function main(url, netPeer) {
  await talk(url, true);
  await talk(url, false);
  const server = new WebSocket.Server({ host: '127.0.0.1', port: 0, perMessageDeflate: true });
  server.on('connection', (ws) => ws.on('message', (data, binary) => ws.send(data, { binary })));
  await once(server, 'listening');
  const target = `ws://127.0.0.1:${server.address().port}/`;
  await once(spawn(netPeer, ['talk', target], { stdio: 'inherit' }), 'exit');
  server.close();
}

main(...process.argv.slice(2));
