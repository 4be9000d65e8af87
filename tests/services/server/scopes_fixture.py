# SPDX-License-Identifier: Apache-2.0
"""A client of every protocol, and a database with a "mine" and a "theirs" of each kind."""
import http.client
import json
import pathlib
import sys

from cluster_harness import Redis, RedisError, receive

TOP = pathlib.Path(__file__).resolve().parents[3]
sys.path += [str(TOP / "tests/services" / folder) for folder in ("objects/s3", "protocols/hrana")]
import hrana_client  # noqa: E402
import s3_client  # noqa: E402

KINDS = ("table", "collection", "keyspace", "bucket", "queue", "topic")
OPTIONS = ("--set", "s3.listen=127.0.0.1:0", "--durability", "everysec")


def grants(access, name):
    return " ".join(f"{access}:{kind}:{name}" for kind in KINDS)


class User:
    def __init__(self, address, resp, token):
        self.address, self.resp, self.token = address, resp, token

    def request(self, method, path, body=None, headers=()):
        connection = http.client.HTTPConnection(self.address, timeout=120)
        connection.request(method, path, None if body is None else json.dumps(body),
                           {"Authorization": f"Bearer {self.token}", **dict(headers)})
        return receive(connection)

    def call(self, *request):
        reply = self.request(*request)
        assert reply.status // 100 == 2, (request, reply)
        return reply.json() if reply.body else None

    def denied(self, *request):
        reply = self.request(*request)
        assert reply.status == 403 and reply.json()["code"] == "denied", (request, reply)

    def sql(self, text, *params):
        body = {"sql": text, "params": params, "foreign_keys": True}
        return self.call("POST", "/v1/sql", body)["rows"]

    def sql_denied(self, *texts):
        for text in texts:
            self.denied("POST", "/v1/sql", {"sql": text, "foreign_keys": True})

    def scoped(self, scope):
        reply = self.call("POST", "/v1/tokens", {"name": "test", "scope": scope})
        return User(self.address, self.resp, reply["token"])

    def redis(self, keyspace="redis"):
        client = Redis(self.resp, self.token, 120)
        client.call("SELECT", keyspace)
        return client

    def s3(self):
        return s3_client.Client(**self.call("GET", "/v1/s3/credentials"))

    def websocket(self, **message):
        socket = hrana_client.Socket(self.address, f"sdb, {self.token}", path="/v1/ws")
        socket.write(message)
        return socket

    def streams(self):
        return [transport(self.address, self.token) for transport in hrana_client.TRANSPORTS]


def redis_denied(client, *commands):
    for command in commands:
        try:
            reply = client.call(*command.split())
        except RedisError as error:
            reply = str(error)
        assert str(reply).startswith("NOPERM"), (command, reply)


def stream_denied(stream, text):
    with hrana_client.fails("SQLITE_AUTH", "scope"):
        stream.execute(text)


def populate(admin):
    for name in ("mine", "theirs"):
        admin.sql(f"CREATE TABLE {name}(id INTEGER PRIMARY KEY AUTOINCREMENT, v);"
                  f"INSERT INTO {name} VALUES (1, '{name}');"
                  f"SELECT queue_create('{name}'), topic_create('{name}'), bucket_create('{name}')")
        admin.call("POST", f"/v1/docs/{name}_docs", {"_id": 1, "v": name})
        for key in ("a/1", "b/1"):
            admin.call("PUT", f"/v1/kv/{name}/{key}", 1)
            admin.call("PUT", f"/v1/objects/{name}/{key}", 1)
    return admin
