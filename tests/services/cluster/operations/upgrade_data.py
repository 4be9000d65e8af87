# SPDX-License-Identifier: Apache-2.0
"""A load that writes numbers to every kind of data, and checks that each node has all of them."""
import contextlib
import http.client
import itertools
import random
import threading
import uuid
from typing import Any, Callable, NamedTuple

from operation_steps import expect
from cluster_harness import Node, RedisError, wait_for

STALE = "?consistency=stale"
PASSING_ERRORS = ("not committed", "outcome is unknown", "try again", "TRYAGAIN", "CLUSTERDOWN")
# The trailing zeros are in the keys of old releases, but not in new ones.
TIME = "datetime(1767225600 + ?1, 'unixepoch') || '.500'"
SCHEMA = """
CREATE TABLE event(n INTEGER, at TIMESTAMP, done BOOLEAN) STRICT;
CREATE INDEX event_at ON event(at);
CREATE INDEX event_latest ON event(coalesce(at, '2026-01-01 00:00:00'));
CREATE TABLE moment(at TIMESTAMP PRIMARY KEY, n INTEGER) STRICT, WITHOUT ROWID;
CREATE TABLE sale(day DATE, n INTEGER) ENGINE = COLUMN;
CREATE TABLE cpu(time TIMESTAMP, host TEXT, n INTEGER) ENGINE = SERIES;
CREATE TABLE note(n INTEGER PRIMARY KEY, body TEXT);
CREATE INDEX note_text ON note USING fulltext(body);
CREATE TABLE item(n INTEGER PRIMARY KEY, embedding VECTOR(2)) STRICT;
CREATE INDEX item_near ON item USING vector(embedding);
CREATE TABLE place(n INTEGER PRIMARY KEY, geom geography);
CREATE INDEX place_geom ON place USING spatial(geom);
CREATE VIRTUAL TABLE orders USING collection;
CREATE VIRTUAL TABLE graph USING graph;
SELECT queue_create('work');
SELECT topic_create('news', '{"partitions": 1}');
SELECT bucket_create('files')"""


class Kind(NamedTuple):
    write: Callable[[Node, int, dict[str, str]], bool]  # False: its outcome is unknown
    read: Callable[[Node], list[Any]]


def is_done(node: Node, headers: dict[str, str], method: str, path: str, body: Any) -> bool:
    reply = node.request(method, path, body, headers)
    assert reply.status // 100 == 2 or reply.status in (503, 504), (node.name, path, body, reply)
    return reply.status // 100 == 2


def sql_kind(write: str, read: str) -> Kind:
    return Kind(lambda node, n, headers: is_done(node, headers, "POST", "/v1/sql",
                                                 {"sql": write, "params": [n]}),
                lambda node: [row[0] for row in node.sql(read, STALE)])


def call_redis(node: Node, *words: Any) -> Any:
    redis = node.redis()
    with contextlib.closing(redis.socket), contextlib.closing(redis.input):
        return redis.call(*words)


def redis_kind(command: str, read: Callable[[Node], list[Any]]) -> Kind:
    def write(node: Node, n: int, _: dict[str, str]) -> bool:
        try:
            call_redis(node, *command.format(n=n).split())
        except RedisError as error:
            assert any(word in str(error) for word in PASSING_ERRORS), (node.name, error)
            return False
        return True
    return Kind(write, read)


KINDS = {
    "timestamp index": sql_kind(
        f"INSERT INTO event VALUES (?1, {TIME}, 1)",
        "SELECT n FROM event e WHERE EXISTS (SELECT 1 FROM event WHERE n = e.n AND at = "
        f"{TIME.replace('?1', 'e.n')})"),
    "timestamp key": sql_kind(f"INSERT INTO moment VALUES ({TIME}, ?1)",
                              "SELECT n FROM moment WHERE at > '2026-01-01 00:00:00'"),
    "column": sql_kind("INSERT INTO sale VALUES ('2026-01-01', ?1)", "SELECT n FROM sale"),
    "series": sql_kind(f"INSERT INTO cpu VALUES ({TIME}, 'a', ?1)", "SELECT n FROM cpu"),
    "text": sql_kind("INSERT INTO note VALUES (?1, 'green tea')",
                     "SELECT n FROM note WHERE body MATCH 'tea'"),
    "vector": sql_kind("INSERT INTO item VALUES (?1, json_array(1, ?1))",
                       "SELECT n FROM item ORDER BY cosine_distance(embedding, '[1, 0]')"),
    "geo": sql_kind("INSERT INTO place VALUES (?1, ST_Point(2 + ?1 / 1e6, 48))",
                    "SELECT n FROM place WHERE ST_DWithin(geom, ST_Point(2, 48), 50000)"),
    "documents": sql_kind("INSERT INTO orders(doc) VALUES (json_object('n', ?1))",
                          "SELECT doc ->> 'n' FROM orders"),
    "graph": sql_kind("INSERT INTO graph(labels, properties) VALUES ('[\"N\"]', "
                      "json_object('n', ?1))", "SELECT properties ->> 'n' FROM graph_nodes"),
    "queues": sql_kind("SELECT queue_send('work', ?1 || '')",
                       "SELECT body FROM queue_messages('work')"),
    "topics": sql_kind("SELECT topic_publish('news', ?1 || '')",
                       "SELECT value FROM topic_read('news')"),
    "jobs": sql_kind("SELECT job_schedule('job' || ?1, json_object('cron', '0 3 */2 * 1', "
                     "'sql', 'SELECT 1'))", "SELECT substr(name, 4) FROM job_list()"),
    "objects": sql_kind("SELECT object_put('files', ?1 || '', ?1 || '')",
                        "SELECT CAST(object_get('files', key) AS TEXT) FROM object_list('files')"),
    "keys": Kind(lambda node, n, headers: is_done(node, headers, "PUT", f"/v1/kv/keys/{n}", b"x"),
                 lambda node: [entry["key"] for entry in node.call(
                     "GET", f"/v1/kv/keys{STALE}&limit=10000")["entries"]]),
    "redis strings": redis_kind("SET s:{n} x",
                                lambda node: [key[2:] for key in call_redis(node, "KEYS", "s:*")]),
    "redis hashes": redis_kind("HSET hash {n} x", lambda node: call_redis(node, "HKEYS", "hash")),
    "redis sets": redis_kind("SADD set {n}", lambda node: call_redis(node, "SMEMBERS", "set")),
    "redis sorted sets": redis_kind("ZADD zset {n} {n}",
                                    lambda node: call_redis(node, "ZRANGE", "zset", 0, -1)),
    "redis lists": redis_kind("RPUSH list {n}",
                              lambda node: call_redis(node, "LRANGE", "list", 0, -1)),
    "redis streams": redis_kind("XADD stream * n {n}", lambda node: [
        fields[1] for _, fields in call_redis(node, "XRANGE", "stream", "-", "+")]),
}


class Load:
    """A context manager that writes in the background, through random nodes."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes, self.numbers = nodes, itertools.count(1)
        self.acknowledged: list[tuple[str, int]] = []
        self.retries, self.is_stopping = 0, False
        self.failures: list[BaseException] = []
        self.threads = [threading.Thread(target=self.work, daemon=True) for _ in range(2)]
        for statement in SCHEMA.split(";"):
            expect(200, nodes, "POST", "/v1/sql", {"sql": statement})

    def write(self, name: str) -> None:
        n, headers = next(self.numbers), {"Idempotency-Key": uuid.uuid4().hex}

        def attempt() -> bool:
            with contextlib.suppress(OSError, http.client.HTTPException):
                if KINDS[name].write(random.choice(self.nodes), n, headers):
                    return True
            self.retries += 1
            return False
        wait_for(attempt, f"a write to {name}", 120)
        self.acknowledged.append((name, n))

    def work(self) -> None:
        try:
            for name in itertools.cycle(KINDS):
                if self.is_stopping:
                    return
                self.write(name)
        except BaseException as failure:
            self.failures.append(failure)

    def __enter__(self) -> "Load":
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.is_stopping = True
        for thread in [] if failure else self.threads:
            thread.join()
        assert not self.failures, self.failures

    def advance(self) -> None:
        """Waits until each kind has had another write."""
        start = len(self.acknowledged)
        wait_for(lambda: self.failures or {name for name, _ in self.acknowledged[start:]} ==
                 set(KINDS), "writes of every kind", 240)
        assert not self.failures, self.failures

    def check(self, nodes: list[Node]) -> None:
        """Each node must get all acknowledged writes into its own file, with intact indexes."""
        written = self.acknowledged[:]
        for node, (name, kind) in itertools.product(nodes, KINDS.items()):
            wanted = {n for written_to, n in written if written_to == name}
            wait_for(lambda: wanted <= {int(n) for n in kind.read(node)},
                     f"{node.name} to have all writes to {name}")
        for node in nodes:
            result = node.sql("PRAGMA integrity_check", STALE)
            assert result == [["ok"]], (node.name, result)
