# SPDX-License-Identifier: Apache-2.0
"""Requests in the forms of InfluxDB and Prometheus, and the recorded answers of InfluxDB."""
import http.client
import json
import math
import pathlib
import struct
import urllib.parse

FOLDER = pathlib.Path(__file__).parent


class Client:
    def __init__(self, address, token=None):
        self.address = address
        self.headers = {"Authorization": f"Token {token}"} if token else {}

    def send(self, method, path, body=None, headers=None, **parameters):
        """Returns the status and the body."""
        connection = http.client.HTTPConnection(self.address, timeout=60)
        query = "?" + urllib.parse.urlencode(parameters) if parameters else ""
        try:
            connection.request(method, path + query, body, {**self.headers, **(headers or {})})
            reply = connection.getresponse()
            return reply.status, reply.read()
        finally:
            connection.close()

    def write(self, lines, db="db", **parameters):
        status, body = self.send("POST", "/write", lines.encode(), db=db, **parameters)
        assert status == 204, body

    def influxql(self, text, db="db", **parameters):
        form = urllib.parse.urlencode({"q": text, "db": db, **parameters})
        headers = {"Content-Type": "application/x-www-form-urlencoded"}
        return json.loads(self.send("POST", "/query", form, headers)[1])

    def values(self, text, **parameters):
        reply = self.influxql(text, **parameters)
        assert "results" in reply and "error" not in reply["results"][0], reply
        return [row for series in reply["results"][0].get("series", []) for row in series["values"]]

    def remote_write(self, series, **parameters):
        """Each of `series` is a dict of labels, a list of (time, value), and more of its fields."""
        message = b"".join(field(1, b"".join(
            [field(1, field(1, k.encode()) + field(2, v.encode())) for k, v in labels.items()] +
            [field(2, b"\x09" + bits(value) + field(2, time)) for time, value in samples] + more))
            for labels, samples, *more in series)
        return self.send("POST", "/api/v1/prom/write", snappy(message), SNAPPY, **parameters)

    def remote_read(self, matchers, start=0, end=2**62, **parameters):
        """Returns the status, and the series with the bytes of each value."""
        query = field(1, start) + field(2, end) + b"".join(
            field(3, field(1, ["=", "!=", "=~", "!~"].index(operator)) + field(2, name.encode()) +
                  field(3, value.encode())) for name, operator, value in matchers)
        status, body = self.send("POST", "/api/v1/prom/read", snappy(field(1, query)), SNAPPY,
                                 **parameters)
        if status != 200:
            return status, body
        (result,) = fields(unsnappy(body), 1)
        return status, [
            ({fields(x, 1)[0].decode(): fields(x, 2)[0].decode() for x in fields(series, 1)},
             [(signed((fields(x, 2) or [0])[0]), (fields(x, 1) or [bytes(8)])[0])
              for x in fields(series, 2)]) for series in fields(result, 1)]


# ---- Protocol Buffers and Snappy ----

SNAPPY = {"Content-Encoding": "snappy", "Content-Type": "application/x-protobuf"}


def bits(value):
    return value if isinstance(value, bytes) else struct.pack("<d", value)


def signed(number):
    return number - 2**64 if number >= 2**63 else number


def varint(number):
    number %= 2**64
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number >> 7)


def take_varint(data, at):
    number = shift = 0
    while data[at] >= 128:
        number, shift, at = number | (data[at] - 128) << shift, shift + 7, at + 1
    return number | data[at] << shift, at + 1


def field(number, value):
    if isinstance(value, int):
        return varint(number * 8) + varint(value)
    return varint(number * 8 + 2) + varint(len(value)) + value


def fields(data, number):
    found, at = [], 0
    while at < len(data):
        tag, at = take_varint(data, at)
        value, at = (8, at) if tag % 8 == 1 else take_varint(data, at)
        if tag % 8:
            value, at = data[at:at + value], at + value
        if tag // 8 == number:
            found.append(value)
    return found


def snappy(data):
    literal = b"\xfc" + struct.pack("<I", len(data) - 1) + data if data else b""
    return varint(len(data)) + literal


def unsnappy(data):
    size, at = take_varint(data, 0)
    out = bytearray()
    while at < len(data):
        kind, length = data[at] % 4, data[at] // 4
        width = [max(length - 59, 0), 1, 2, 4][kind]
        number, at = int.from_bytes(data[at + 1:at + 1 + width], "little"), at + 1 + width
        if kind == 0:
            length = (number if width else length) + 1
            out += data[at:at + length]
            at += length
            continue
        if kind == 1:
            number, length = number + length // 8 * 256, length % 8 + 3
        for _ in range(length + 1):
            out.append(out[-number])
    assert len(out) == size
    return bytes(out)


# ---- recorded answers ----

def agrees(a, b):
    if isinstance(a, dict) and isinstance(b, dict):
        return a.keys() == b.keys() and all(agrees(a[key], b[key]) for key in a)
    if isinstance(a, list) and isinstance(b, list):
        return len(a) == len(b) and all(map(agrees, a, b))
    if isinstance(a, float) and isinstance(b, float):
        return math.isclose(a, b, rel_tol=1e-14)
    return a == b and type(a) is type(b)


def check_answers(client):
    """influxql_answers.txt has pairs of lines: a query, and the results of InfluxDB 1.6.7."""
    assert client.values("CREATE DATABASE db") == []
    client.write((FOLDER / "influxql_data.lp").read_text(), precision="s")
    lines = (FOLDER / "influxql_answers.txt").read_text().splitlines()
    wrong = []
    for query, answer in zip(lines[::2], lines[1::2]):
        reply = client.influxql(query)
        if not agrees(reply.get("results"), json.loads(answer)):
            wrong.append(f"{query}\n  got  {json.dumps(reply, separators=',:')}\n  want {answer}")
    assert len(lines) > 200 and not wrong, "\n".join(wrong)
