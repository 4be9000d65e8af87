/* SPDX-License-Identifier: Apache-2.0 */
/* room_client.js URL TOKEN: signs in as a browser does, and prints its own message from a room. */
const WebSocket = require("ws");

const socket = new WebSocket(process.argv[2], ["sdb", process.argv[3]]);
socket.on("open", () => {
  socket.send(JSON.stringify({op: "join", room: "r"}));
  socket.send(JSON.stringify({op: "send", room: "r", data: "é".repeat(5000), echo: true}));
});
socket.on("message", (text) => {
  const message = JSON.parse(text);
  if (message.type !== "message") return;
  console.log(socket.protocol, socket.extensions, message.data.length);
  socket.close();
});
