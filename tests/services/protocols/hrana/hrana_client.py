# SPDX-License-Identifier: Apache-2.0
"""A minimal Hrana client, whose streams have the same interface over HTTP and WebSocket."""
import base64
import contextlib
import http.client
import itertools
import json
import socket
import struct

from cluster_harness import receive, split_address


class Failure(Exception):
    def __init__(self, error):
        super().__init__(error)
        self.code = error["code"]


@contextlib.contextmanager
def fails(code, text=""):
    try:
        yield
    except Failure as failure:
        assert failure.code == code and text in str(failure), failure
    else:
        raise AssertionError(f"expected {code}")


def encode(value):
    if isinstance(value, bytes):
        return {"type": "blob", "base64": base64.b64encode(value).decode()}
    if isinstance(value, int):
        return {"type": "integer", "value": str(value)}
    return {"type": {float: "float", str: "text", type(None): "null"}[type(value)], "value": value}


def decode(value):
    if value["type"] == "blob":
        assert "=" not in value["base64"]
        return base64.b64decode(value["base64"] + "==")
    return int(value["value"]) if value["type"] == "integer" else value.get("value")


def stmt(sql, *args, **named):
    return {"sql" if isinstance(sql, str) else "sql_id": sql, "args": [encode(a) for a in args],
            "named_args": [{"name": name, "value": encode(v)} for name, v in named.items()]}


def batch(*steps):
    """A step is SQL, or a pair of SQL and its condition."""
    pairs = (step if isinstance(step, tuple) else (step, None) for step in steps)
    return {"steps": [{"stmt": stmt(sql), "condition": condition} for sql, condition in pairs]}


class Stream:
    def call(self, kind, **members):
        return self.send(kind, **members)()

    def start(self, *arguments, **named):
        """Sends a statement, and returns a function that waits for its response."""
        return self.send("execute", stmt=stmt(*arguments, **named))

    def execute(self, *arguments, **named):
        return self.start(*arguments, **named)()["result"]

    def rows(self, *arguments, **named):
        return [[decode(v) for v in row] for row in self.execute(*arguments, **named)["rows"]]

    def script(self, sql):
        self.call("sequence", sql=sql)
        return self


class HttpStream(Stream):
    def __init__(self, address, token):
        self.address, self.token, self.baton, self.connection = address, token, None, None

    def post(self, path, body, **headers):
        self.connection = http.client.HTTPConnection(self.address, timeout=120)
        self.connection.request("POST", path, json.dumps({"baton": self.baton, **body}),
                                {"Authorization": f"Bearer {self.token}", **headers})

    def read(self):
        reply = receive(self.connection)
        if reply.status != 200:
            raise Failure(reply.json())
        lines = [json.loads(line) for line in reply.body.splitlines()]
        self.baton = lines[0]["baton"]
        return lines

    def send(self, kind, **members):
        def wait():
            [result] = self.read()[0]["results"]
            if result["type"] == "error":
                raise Failure(result["error"])
            assert result["response"]["type"] == kind
            return result["response"]
        self.post("/v3/pipeline", {"requests": [{"type": kind, **members}]})
        return wait

    def cursor(self, *steps):
        self.post("/v3/cursor", {"batch": batch(*steps)})
        return self.read()[1:]

    def close(self):
        self.call("close")
        assert self.baton is None

    def disconnect(self):
        self.connection.close()


class Socket:
    """A refused handshake or a close frame raises a Failure with its number as the code."""

    def __init__(self, address, protocols="hrana3-protobuf, hrana3, hrana2", headers="", path="/"):
        self.socket = socket.create_connection(split_address(address), 120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input, self.ids, self.responses = self.socket.makefile("rb"), itertools.count(-3), {}
        self.socket.sendall(
            f"GET {path} HTTP/1.1\r\nHost: {address}\r\n"
            "Upgrade: websocket\r\nConnection: Upgrade\r\n"
            f"Sec-WebSocket-Key: {'A' * 22}==\r\nSec-WebSocket-Version: 13\r\n{headers}"
            f"Sec-WebSocket-Protocol: {protocols}\r\n\r\n".encode())
        if not (line := self.input.readline()):
            raise ConnectionError("the server closed the connection")
        status = int(line.split()[1])
        if status != 101:
            raise Failure({"code": status})
        self.protocol = http.client.parse_headers(self.input)["Sec-WebSocket-Protocol"]

    def write(self, message):
        data = json.dumps(message).encode()
        size = len(data)
        length = (bytes([128 | size]) if size < 126 else struct.pack(">BH", 254, size)
                  if size < 65536 else struct.pack(">BQ", 255, size))
        self.socket.sendall(b"\x81" + length + bytes(4) + data)

    def read(self):
        head = self.input.read(2)
        if not head:
            raise ConnectionError("the server closed the connection")
        extra = {126: 2, 127: 8}.get(head[1])
        data = self.input.read(int.from_bytes(self.input.read(extra), "big") if extra else head[1])
        if head[0] == 0x88:
            self.disconnect()
            raise Failure({"code": int.from_bytes(data[:2], "big"), "message": data[2:]})
        return self.read() if head[0] == 0x89 else json.loads(data)

    def hello(self, token):
        self.write({"type": "hello", "jwt": token})
        if (reply := self.read())["type"] != "hello_ok":
            raise Failure(reply["error"])
        return self

    def send(self, kind, **members):
        def wait():
            while number not in self.responses:
                message = self.read()
                self.responses[message["request_id"]] = message
            message = self.responses.pop(number)
            if message["type"] == "response_error":
                raise Failure(message["error"])
            assert message["response"]["type"] == kind
            return message["response"]
        number = next(self.ids)
        self.write({"type": "request", "request_id": number, "request": {"type": kind, **members}})
        return wait

    def disconnect(self):
        self.input.close()
        self.socket.close()


class SocketStream(Stream):
    def __init__(self, address=None, token=None, shared=None):
        self.socket = shared or Socket(address).hello(token)
        self.id = next(self.socket.ids)
        self.call("open_stream")

    def send(self, kind, **members):
        return self.socket.send(kind, stream_id=self.id, **members)

    def cursor(self, *steps):
        self.call("open_cursor", cursor_id=self.id, batch=batch(*steps))
        entries, part = [], {"done": False}
        while not part["done"]:
            part = self.call("fetch_cursor", cursor_id=self.id, max_count=100)
            assert len(part["entries"]) <= 100
            entries += part["entries"]
        self.call("close_cursor", cursor_id=self.id)
        return entries

    def close(self):
        self.call("close_stream")

    def disconnect(self):
        self.socket.disconnect()


def metric(address, token, name, prefix="sdb_libsql"):
    connection = http.client.HTTPConnection(address)
    connection.request("GET", "/metrics", headers={"Authorization": f"Bearer {token}"})
    return int(receive(connection).body.decode().split(f"\n{prefix}_{name} ")[1].split()[0])


TRANSPORTS = (HttpStream, SocketStream)
NUMBERS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "
ENDLESS = NUMBERS + "SELECT count(*) FROM n"
