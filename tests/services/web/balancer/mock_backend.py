# SPDX-License-Identifier: Apache-2.0
"""An HTTP back end on loopback that can misbehave. As a program, it prints its address."""
import contextlib
import json
import socket
import threading
import zlib

BLOCK = bytes(range(256)) * 256


def read_head(stream):
    """Returns the words of the first line, and the headers with repeated ones joined."""
    words, headers = stream.readline().decode().split(), {}
    while line := stream.readline().decode().strip():
        name, _, value = line.partition(":")
        name = name.lower()
        headers[name] = (headers[name] + "|" if name in headers else "") + value.strip()
    return words, headers


def read_body(stream, headers):
    if "transfer-encoding" not in headers:
        return stream.read(int(headers.get("content-length", 0)))
    body = bytearray()
    while size := int(stream.readline(), 16):
        body += stream.read(size + 2)[:-2]
    stream.readline()
    return body


class Backend:
    """Describes each request in JSON, unless `script` has raw bytes to send before closing."""

    def __init__(self, tls=None, listener=None):
        self.listener = listener or socket.create_server(("127.0.0.1", 0), backlog=256)
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.tls, self.health, self.connections, self.blocks_sent = tls, 200, 0, 0
        self.script, self.seen, self.gate = [], [], threading.Event()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            connection, _ = self.listener.accept()
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.connections += 1
            threading.Thread(target=self.serve, args=(connection,), daemon=True).start()

    def serve(self, connection):
        with contextlib.suppress(OSError, ValueError):
            if self.tls:
                connection = self.tls.wrap_socket(connection, server_side=True)
            with connection, connection.makefile("rb") as stream:
                while self.answer(connection.sendall, stream):
                    pass

    def answer(self, send, stream):
        (method, target, _), headers = read_head(stream)
        if target == "/health":
            send(b"HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n" % self.health)
            return True
        self.seen.append(target)
        if target == "/wait":
            self.gate.wait()
        if target == "/refuse":
            send(b"HTTP/1.1 413 X\r\nContent-Length: 0\r\n\r\n")
        body = read_body(stream, headers)
        if self.script:
            send(self.script.pop(0))
            return False
        if "upgrade" in headers:
            send(b"HTTP/1.1 101 X\r\nConnection: upgrade\r\nUpgrade: websocket\r\n"
                 b"Sec-WebSocket-Accept: key\r\n\r\nhello ")
            send(stream.read() + b" bye")
            return False
        if target.startswith("/blocks/"):
            count = int(target[8:])
            send(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % (count * len(BLOCK)))
            for self.blocks_sent in range(1, count + 1):
                send(BLOCK)
            return True
        text = json.dumps({"backend": self.address, "target": target, "headers": headers,
                           "crc": zlib.crc32(body), "size": len(body)}).encode()
        send(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(text))
        send(b"" if method == "HEAD" else text)
        return True


if __name__ == "__main__":
    print(Backend().address, flush=True)
    threading.Event().wait()
