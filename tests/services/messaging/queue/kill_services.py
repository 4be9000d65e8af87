# SPDX-License-Identifier: Apache-2.0
"""Usage: kill_services.py SDB kills. Kills a server under load, and checks all messaging services.

Each order is one transaction that inserts a row, sends to a pull queue and a push queue, publishes
to a topic, appends an event and schedules a job. Every committed order must then have each effect
exactly once, and be pushed at least once. No constraint hides a duplicate. Another producer sends
over HTTP, and retries with a dedupe key.
"""
import collections
import concurrent.futures
import http.client
import http.server
import itertools
import json
import os
import random
import signal
import sys
import threading
import time

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import Cluster, wait_for

KILLS = 100 if os.environ.get("SDB_TEST_FULL") == "1" else 3
SEED = int(os.environ.get("SEED") or 1)
ORDER = """
    INSERT INTO orders VALUES ({0});
    SELECT queue_send('pull', {0}), queue_send('push', {0}), topic_publish('orders', {0}),
           events_append('order-{0}', 'Placed', '{0}'),
           job_schedule('job-{0}', json_object('in', '10ms',
                                               'sql', 'INSERT INTO effects VALUES (''job'', {0})'))
"""
EFFECTS = "SELECT kind, n FROM effects UNION ALL SELECT 'event', n FROM placed"

numbers = itertools.count(1)
acknowledged, deduped, pushed, interrupted, stale = [], [], [], [], []
is_up, stop_producers, stop_consumers = (threading.Event() for _ in range(3))


class Endpoint(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        size = int(self.headers["Content-Length"] or 0)
        body = self.rfile.read(size)
        if size and len(body) == size:
            pushed.append(int(body))
            self.send_response(204)
            self.end_headers()

    def log_message(self, *_):
        pass


def post(path, body):
    """Returns the reply's JSON, or None if the outcome is unknown."""
    is_up.wait()
    try:
        reply = node.request("POST", path, body)
    except (OSError, http.client.HTTPException):
        interrupted.append(path)
        return None
    if reply.status == 409 and b"stale receipt" in reply.body:
        stale.append(body)
    else:
        assert reply.status == 200, (body, reply)
    return reply.json()


def place_order():
    number = next(numbers)
    if post("/v1/sql", {"sql": ORDER.format(number)}):
        acknowledged.append(number)


def send_with_retries():
    number = next(numbers)
    message = {"body": number, "dedupe_key": str(number)}
    while not post("/v1/queues/pull/messages", message) and not stop_consumers.is_set():
        pass
    deduped.append(number)


def consume_queue():
    reply = post("/v1/queues/pull/receive", {"max": 3, "wait_ms": 50})
    for message in reply["messages"] if reply else []:
        text = (f"INSERT INTO effects VALUES ('queue', {message['body']});"
                f"SELECT queue_ack('pull', '{message['receipt']}')")
        while not post("/v1/sql", {"sql": text}) and not stop_consumers.is_set():
            pass


def consume_topic():
    post("/v1/sql", {"sql": "INSERT INTO effects "
                            "SELECT 'topic', value FROM topic_consume('orders', 'group', 20)"})
    time.sleep(0.005)


def repeat(action, stop):
    while not stop.is_set():
        action()


def set_up():
    endpoint = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
    endpoint.handle_error = lambda *_: None  # a kill resets connections
    threading.Thread(target=endpoint.serve_forever, daemon=True).start()
    projection = json.dumps({"schema": "CREATE TABLE {placed}(n INT)",
                             "handlers": {"Placed": "INSERT INTO {placed} VALUES (new.data)"}})
    node.sql("CREATE TABLE orders(n INT); CREATE TABLE effects(kind TEXT, n INT)")
    node.sql("SELECT topic_create('orders')")
    node.sql(f"SELECT projection_define('placed', '{projection}')")
    node.call("PUT", "/v1/queues/pull", {"visibility_ms": 300, "max_attempts": 1000})
    node.call("PUT", "/v1/queues/push", {"push_url": f"http://127.0.0.1:{endpoint.server_port}",
                                         "max_attempts": 1000, "max_retry_ms": 10,
                                         "push_concurrency": 4})


def is_drained():
    time.sleep(0.05)
    return node.sql("""SELECT (SELECT sum(ready + delayed + leased) FROM queue_list()),
                              (SELECT sum(lag) FROM topic_groups('orders')),
                              (SELECT sum(lag) FROM projections_list()),
                              (SELECT count(*) FROM job_list() WHERE state <> 'succeeded')"""
                    ) == [[0, 0, 0, 0]]


def run_load(pool):
    producers = [pool.submit(repeat, action, stop_producers)
                 for action in [place_order] * 3 + [send_with_retries]]
    consumers = [pool.submit(repeat, action, stop_consumers)
                 for action in [consume_queue] * 4 + [consume_topic] * 2]

    def raise_failures():
        for client in producers + consumers:
            if client.done():
                client.result()

    for _ in range(KILLS):
        wanted = len(acknowledged) + random.randint(5, 25)
        wait_for(lambda: raise_failures() or len(acknowledged) >= wanted, "orders")
        node.process.kill()
        is_up.clear()
        assert node.process.wait() == -signal.SIGKILL, node.log()
        assert node.start(), node.log()
        is_up.set()
    stop_producers.set()
    concurrent.futures.wait(producers)
    wait_for(lambda: raise_failures() or is_drained(), "the consumers")


def check_effects():
    orders = [n for n, in node.sql("SELECT n FROM orders")]
    assert set(acknowledged) <= set(orders), "an acknowledged order was lost"
    wanted = collections.Counter(itertools.product(("queue", "topic", "event", "job"), orders))
    wanted.update(("queue", number) for number in deduped)
    found = collections.Counter(map(tuple, node.sql(EFFECTS)))
    assert found == wanted, f"lost: {wanted - found}, repeated: {found - wanted}"
    assert set(pushed) == set(orders), set(pushed) ^ set(orders)
    assert node.sql("SELECT count(*), max(position) FROM events_log()") == [[len(orders)] * 2]
    print(f"{KILLS} kills, {len(interrupted)} failed requests, {len(orders)} orders "
          f"({len(acknowledged)} acknowledged), {len(found)} effects, {len(stale)} stale receipts, "
          f"{len(pushed) - len(orders)} repeated pushes")


print(f"SEED={SEED}")
random.seed(SEED)
node = Cluster(sys.argv[1]).new_node()
node.command = [sys.argv[1], "serve", "kills.sdb", "--listen", node.http, "--no-auth",
                "--set", "outbox.lease=300ms"]
with concurrent.futures.ThreadPoolExecutor(16) as clients:
    try:
        assert node.start(), node.log()
        set_up()
        is_up.set()
        run_load(clients)
        check_effects()
    finally:
        for event in stop_producers, stop_consumers, is_up:
            event.set()
        node.stop()
