# SPDX-License-Identifier: Apache-2.0
"""Usage: queue_worker.py SDB. Runs `sdb queue work` on a file and on a server."""
import json
import os
import pathlib
import signal
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import wait_for
from sdb_server import serve

SDB = sys.argv[1]
os.environ["SDB_TOKEN_FILE"] = "test.sdb.token"
# The first attempt of "flaky" fails, and "bad" is refused.
HANDLER = """body=$(cat); echo "$SDB_QUEUE $SDB_ATTEMPT $body"
case $body$SDB_ATTEMPT in flaky1) exit 1 ;; bad*) exit 65 ;; esac"""


def sdb(*words, status=0):
    done = subprocess.run([SDB, *words], capture_output=True)
    assert done.returncode == status, done
    return done.stdout + done.stderr if status else done.stdout


def check(place, queue):
    def work(*words, **options):
        return sdb("queue", "work", place, queue, *words, **options)

    def message(state):
        return json.loads(sdb("queue", "peek", place, queue, state, "--json"))

    sdb("queue", "create", place, queue, '{"retry_ms": 1, "visibility_ms": 60000}')
    for body in "$(exit 1) é", "flaky", "bad":
        sdb("queue", "send", place, queue, body)
    lines = work("--limit", "4", "--", "sh", "-c", HANDLER).decode().splitlines()
    assert sorted(lines) == [f"{queue} {rest}" for rest in (
        "1 $(exit 1) é", "1 bad", "1 flaky", "2 flaky")], lines
    assert message("dead")["error"] == "exit status 65"
    sdb(place, f"SELECT queue_send('{queue}', x'00ff0a')")
    assert work("--drain", "--", "cat") == b"\0\xff\n" and work("--drain", "--", "cat") == b""

    sdb("queue", "send", place, queue, "once")
    done = subprocess.run([SDB, "queue", "work", place, queue, "--limit", "1", "--", "cat"],
                          preexec_fn=lambda: signal.signal(signal.SIGCHLD, signal.SIG_IGN),
                          capture_output=True)
    assert (done.returncode, done.stdout, done.stderr) == (0, b"once", b""), done

    sdb("queue", "send", place, queue, "own")
    ack = """exec "$0" "$1" "SELECT queue_ack('$SDB_QUEUE', '$SDB_RECEIPT')" """
    assert work("--drain", "--", "sh", "-c", ack, SDB, place) == b"1\n"

    sdb("queue", "send", place, queue, "kept")
    assert b"cannot run" in work("--", "./absent", status=1)
    worker = subprocess.Popen([SDB, "queue", "work", place, queue, "--", "sh", "-c",
                               f"cat >{queue}.got; until [ -e {queue}.go ]; do sleep 0.01; done"])
    wait_for(pathlib.Path(f"{queue}.got").exists, "the command")
    worker.terminate()
    pathlib.Path(f"{queue}.go").touch()
    assert worker.wait() == -signal.SIGTERM and pathlib.Path(f"{queue}.got").read_text() == "kept"
    assert sdb(place, "SELECT sum(ready + delayed + leased) FROM queue_list()") == b"0\n"

    sdb("queue", "create", place, queue, '{"retry_ms": 1, "visibility_ms": 900}')
    sdb("queue", "send", place, queue, "slow")
    due = f"SELECT visible_ms FROM queue_messages('{queue}')"
    work("--limit", "1", "--", "sh", "-c", 'first=$("$@"); while [ "$("$@")" = "$first" ]; do '
         "sleep 0.05; done; touch renewed", "sh", SDB, place, due)
    os.remove("renewed")
    assert b"queue" in sdb("queue", "work", place, "absent", "--", "cat", status=1)


check("test.sdb", "local")
with serve(SDB) as server:
    check(f"http://{server.address}", "remote")
