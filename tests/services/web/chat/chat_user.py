# SPDX-License-Identifier: Apache-2.0
"""A client of /v1/chat, for the tests and the benchmark."""
import contextlib
import http.client
import json
import re
import socket
import struct
import zlib

PASSWORD = "a test password"
CHAT = ("--chat", "--set", "chat.password_cost=4", "--set", "chat.address_rate=0")


class Socket:
    """A blocking WebSocket client for unfragmented frames of up to 64 KiB."""

    def __init__(self, user, path="/v1/chat/ws"):
        self.socket = socket.create_connection(tuple(user.address.split(":")), 60)
        self.socket.sendall(
            f"GET {path} HTTP/1.1\r\nHost: {user.address}\r\nConnection: Upgrade\r\nUpgrade: "
            f"websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}==\r\n"
            f"Sec-WebSocket-Protocol: sdb-chat, {user.token}\r\n\r\n".encode())
        self.input = self.socket.makefile("rb")
        self.status = int(self.input.readline().split()[1])
        while self.input.readline().strip():
            pass

    def send(self, **frame):
        data = json.dumps(frame).encode().ljust(126)
        self.socket.sendall(struct.pack(">BBHI", 0x81, 0xfe, len(data), 0) + data)

    def receive(self):
        opcode, size = self.input.read(2)
        data = self.input.read(size if size < 126 else int.from_bytes(self.input.read(2), "big"))
        if opcode == 0x88:
            return {"type": "close", "code": int.from_bytes(data[:2], "big")}
        return json.loads(data) if opcode == 0x81 else self.receive()

    def until(self, **wanted):
        """Returns the events up to and including the first one with these members."""
        events = [self.receive()]
        while not wanted.items() <= events[-1].items():
            events.append(self.receive())
        return events

    def drain(self):
        self.send(op="ping")
        return self.until(type="pong")[:-1]

    def close(self):
        self.input.close()
        self.socket.close()


class User:
    def __init__(self, address, token="", name=None):
        self.address, self.token, self.name, self.reply = address, token, name, None

    def call(self, method, path, body=None, status=(200, 201, 204)):
        """A path without a leading slash is under /v1/chat. Returns JSON or bytes."""
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as link:
            link.request(method, path if path[0] == "/" else f"/v1/chat/{path}",
                         body if body is None or isinstance(body, bytes) else json.dumps(body),
                         {"Authorization": f"Bearer {self.token}"})
            self.reply = link.getresponse()
            data = self.reply.read()
        expected = [status] if isinstance(status, int) else status
        assert self.reply.status in expected, (self.name, method, path, self.reply.status, data)
        is_json = data and self.reply.headers["Content-Type"] == "application/json"
        return json.loads(data) if is_json else data

    def create_group(self, *others, title="Group"):
        """Returns the conversation's path."""
        body = {"title": title, "members": [other.name for other in others]}
        return f"conversations/{self.call('POST', 'conversations', body)['id']}"

    def send(self, conversation, text, status=201, **members):
        return self.call("POST", f"{conversation}/messages", {"text": text, **members}, status)


def register(address, *names):
    guest = User(address)
    replies = [guest.call("POST", "register", {"name": name, "password": PASSWORD})
               for name in names]
    return [User(address, reply["token"], reply["name"]) for reply in replies]


def metric(server, name):
    text = User(server.address, server.token).call("GET", "/metrics").decode()
    return int(re.search(rf"^{name} (\d+)", text, re.M)[1])


def png(width, height, claimed_size=None, extra_chunks=()):
    """An image with a vertical gradient, whose header may claim another size."""
    rows = b"".join(b"\0" + bytes([40, y * 255 // height, 200]) * width for y in range(height))
    chunks = [b"IHDR" + struct.pack(">IIBB3x", *claimed_size or (width, height), 8, 2),
              *extra_chunks, b"IDAT" + zlib.compress(rows), b"IEND"]
    return b"\x89PNG\r\n\x1a\n" + b"".join(
        struct.pack(">I", len(chunk) - 4) + chunk + struct.pack(">I", zlib.crc32(chunk))
        for chunk in chunks)
