/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ws_echo.js serve PORT                          an echo server
 * ws_echo.js load URL TOKEN CLIENTS MESSAGES     sends 64-byte messages, and checks each echo
 */
const WebSocket = require("ws");

const [mode, target, token, clients, messages] = process.argv.slice(2);
const payload = Buffer.alloc(64, "sdb");

function serve() {
  const server = new WebSocket.Server({host: "127.0.0.1", port: Number(target)});
  server.on("connection", (socket) => socket.on("message", (data) => socket.send(data)));
}

function load() {
  const headers = {Authorization: `Bearer ${token}`};
  const socket = new WebSocket(target, {headers, perMessageDeflate: false});
  let left = Number(messages) / Number(clients);
  socket.on("open", () => socket.send(payload));
  socket.on("message", (data) => {
    if (!payload.equals(data)) throw new Error("wrong echo");
    if (--left > 0) socket.send(payload);
    else socket.close();
  });
  socket.on("close", () => {
    if (left > 0) throw new Error("closed early");
  });
}

if (mode === "serve") serve();
else for (let i = 0; i < Number(clients); i++) load();
