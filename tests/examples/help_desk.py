# SPDX-License-Identifier: Apache-2.0
"""Runs two workers of examples/help_desk under load, kills them in turn, and checks the totals.

usage: help_desk.py SDB COMMAND..., in an empty folder. {port} in COMMAND, and $PORT, are a worker's.
"""
import http.client
import itertools
import json
import os
import random
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from cluster_harness import free_address, wait_for

SDB, *COMMAND = sys.argv[1:]
CLIENTS, KILLS, TICKETS_PER_KILL, PATIENCE = 8, 6, 60, 300


class Worker:
    def __init__(self):
        self.address = free_address()
        self.start()

    def start(self):
        port = self.address.split(":")[1]
        self.process = subprocess.Popen([word.format(port=port) for word in COMMAND],
                                        env={**os.environ, "PORT": port, "DESK_DB": "desk.sdb",
                                             "DESK_ESCALATE_SECONDS": "1"})

    def stop(self, number):
        assert self.process.poll() is None, "a worker has ended by itself"
        self.process.send_signal(number)
        return self.process.wait(PATIENCE)

    def request(self, path, body=None):
        """Returns the status and the reply, or None if the request must be repeated."""
        connection = http.client.HTTPConnection(self.address, timeout=PATIENCE)
        try:
            connection.request("POST" if body else "GET", path, body and json.dumps(body),
                               {"Content-Type": "application/json"})
            reply = connection.getresponse()
            text = reply.read()
        except (ConnectionError, http.client.HTTPException):
            return None
        finally:
            connection.close()
        if reply.status >= 500:  # allowed only as the outcome of a kill, which a repeat settles
            failures.append((path, reply.status, text[:200]))
            assert len(failures) <= KILLS * CLIENTS, failures[:3]
            return None
        return reply.status, json.loads(text)


def call(path, body=None):
    def attempt():
        assert all(worker.process.poll() in (None, -signal.SIGKILL) for worker in workers)
        return random.choice(workers).request(path, body)
    return wait_for(attempt, path, PATIENCE)


def run_client(name):
    """Opens each ticket twice, and closes every third."""
    for number in itertools.count():
        if is_done:
            return
        ticket = {"reference": f"{name}-{number}", "body": f"The app crashes, case {name}x{number}"}
        assert call("/tickets", ticket)[0] in (201, 409)  # 409 after a reply that was lost
        opened.append(ticket["reference"])
        assert call("/tickets", ticket)[0] == 409
        found = call(f"/search?q=crashing+%22{name}x{number}")[1]
        assert found["matching"] == [ticket["reference"]] and found["similar"], found
        if number % 3 == 0:
            assert call(f"/tickets/{ticket['reference']}/close", {"body": "Fixed"})[0] in (200, 404)
            closed.append(ticket["reference"])


def query(sql):
    return sorted(subprocess.run([SDB, "desk.sdb", sql], check=True, capture_output=True,
                                 text=True).stdout.split())


def kill_under_load(clients):
    for turn in range(KILLS):
        goal = len(opened) + TICKETS_PER_KILL
        wait_for(lambda: len(opened) >= goal or any(c.done() for c in clients), "load", PATIENCE)
        time.sleep(random.random())
        workers[turn % 2].stop(signal.SIGKILL)
        workers[turn % 2].start()
        wait_for(lambda: workers[turn % 2].request("/totals"), "the restart", PATIENCE)


def check_totals():
    remaining = sorted(set(opened) - set(closed))
    expected = {"tickets": len(remaining), "notes": len(remaining), "sent": len(opened),
                "unsent": 0}
    totals = {}
    try:
        wait_for(lambda: totals.update(call("/totals")[1]) or totals == expected, "the jobs", 120)
    finally:
        print(f"expected {expected}, got {totals}; {len(failures)} server errors: {failures[:3]}")
    for worker in workers:
        assert worker.stop(signal.SIGTERM) in (0, -signal.SIGTERM)
    assert query("SELECT reference FROM receipt") == sorted(opened)
    assert query("SELECT reference FROM ticket WHERE ticket MATCH 'crash'") == remaining
    assert query("SELECT reference FROM note JOIN ticket ON id = ticket "
                 "WHERE note.body = 'escalated'") == remaining
    subprocess.run([SDB, "check", "desk.sdb"], check=True)


opened, closed, failures, is_done = [], [], [], False
workers = [Worker(), Worker()]
try:
    with ThreadPoolExecutor(CLIENTS) as pool:
        running = [pool.submit(run_client, f"c{number}") for number in range(CLIENTS)]
        try:
            kill_under_load(running)
        finally:
            is_done = True
    for client in running:
        client.result()
    check_totals()
finally:
    for each in workers:
        each.process.kill()
