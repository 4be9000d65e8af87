# SPDX-License-Identifier: Apache-2.0
"""The cases of lock_cli.sh. Usage: lock_cli.py SDB CASE"""
import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import time

from sdb_server import serve

SDB = sys.argv[1]


def start(urls, *words):
    return subprocess.Popen([SDB, "lock", urls, "job", *words], text=True, stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def finish(process, status, message=""):
    output, errors = process.communicate(timeout=60)
    assert process.returncode == status and message in errors, (process.returncode, errors)
    return output


def hold(urls, *options, script="read line"):
    """Returns a running holder and its token. The default script ends with a line of input."""
    process = start(urls, *options, "--", "sh", "-c", f"echo $SDB_LOCK_TOKEN; {script}; true")
    token = process.stdout.readline()
    assert token, process.stderr.read()
    return process, int(token)


def wait_until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def enqueue(server, urls, label):
    count = server.request("GET", "/v1/locks/job")["waiters"]
    process = start(urls, "--", "sh", "-c", f"echo {label} >>order")
    wait_until(lambda: server.request("GET", "/v1/locks/job")["waiters"] > count)
    return process


def url_of(server):
    return f"http://{server.address}"


def case_command():
    with serve(SDB) as server:
        url = url_of(server)
        finish(start(url, "--", "true"), 1, "token")
        os.environ["SDB_TOKEN"] = server.token
        assert finish(start(url, "--", "echo", "$HOME;", "--ttl"), 0) == "$HOME; --ttl\n"
        script = "echo $SDB_LOCK_NAME $SDB_LOCK_TOKEN $SDB_FENCE; exit 3"
        assert finish(start(url, "--", "sh", "-c", script), 3) == "job 2 job=2\n"
        script = '"$0" --fence "$SDB_FENCE" "$1" "CREATE TABLE t(a)"'
        finish(start(url, "--", "sh", "-c", script, SDB, url), 0)
        finish(start(url, "--", SDB, "--fence", "job=3", url, "DROP TABLE t"), 1, "stale")
        finish(start(url, "--", "./missing"), 127, "cannot run")
        finish(start(url, "--", "/"), 126, "cannot run")
        finish(start(url), 2, "missing command")
        finish(start(url, "--ttl", "5ms", "--", "true"), 2, "from 100")
        finish(start("nonsense", "--", "true"), 2)
        holder, _ = hold(url, "--owner", "me", script="exec sleep 600")
        assert server.request("GET", "/v1/locks/job")["owner"] == "me"
        finish(start(url, "--wait", "0", "--", "true"), 75, "held by another")
        finish(start(url, "--wait", "20ms", "--", "true"), 75, "held by another")
        holder.send_signal(signal.SIGUSR1)
        finish(holder, 128 + signal.SIGUSR1)
        assert server.request("GET", "/v1/locks")["locks"] == []


def case_queue():
    with serve(SDB, "--no-auth") as server:
        url = url_of(server)
        holder, _ = hold(url)
        waiters = [enqueue(server, url, label) for label in "abcde"]
        for place, number in (3, signal.SIGTERM), (1, signal.SIGKILL):
            waiters[place].send_signal(number)
            finish(waiters.pop(place), -number)
        wait_until(lambda: server.request("GET", "/v1/locks/job")["waiters"] == 3)
        for process in [holder] + waiters:
            finish(process, 0)
        assert pathlib.Path("order").read_text().split() == list("ace")


def case_lost():
    stubborn = "(trap '' TERM; setsid sleep 600 &); sleep 600"
    with serve(SDB, "--no-auth") as server:
        holder, token = hold(url_of(server), "--ttl", "2s", script=stubborn)
        server.request("POST", "/v1/locks/job/release", {"token": token})
        finish(holder, 76, "lost lock")  # which waits until no process has the pipes open
        holder, _ = hold(url_of(server), "--ttl", "1s", script="sleep 600")
        server.process.kill()
        finish(holder, 76, "stopped the command")


def case_redlock():
    with contextlib.ExitStack() as stack:
        a, b, c = (stack.enter_context(serve(SDB, "--no-auth", database=name)) for name in "abc")
        urls = ",".join(map(url_of, (a, b, c)))
        for name in range(5):
            a.request("POST", f"/v1/locks/{name}/acquire", {})
        holder, first = hold(urls, "--redlock")
        finish(start(urls, "--redlock", "--wait", "0", "--", "true"), 75)
        a.process.kill()
        a.process.wait()
        finish(holder, 0)
        holder, second = hold(urls, "--redlock")
        assert first == 6 and second > first, (first, second)
        finish(holder, 0)
        b.process.kill()
        b.process.wait()
        finish(start(urls, "--redlock", "--wait", "0", "--", "true"), 1, "1 of 3 servers")
        assert c.request("GET", "/v1/locks")["locks"] == []


def case_paused():
    with serve(SDB, "--no-auth") as server:
        url = url_of(server)
        write = f'read line; "{SDB}" --fence $SDB_FENCE {url} "CREATE TABLE t(a)"; echo $?'
        holder, _ = hold(url, "--ttl", "1s", script=write + "; sleep 600")
        holder.send_signal(signal.SIGSTOP)
        finish(start(url, "--", "true"), 0)
        print(file=holder.stdin, flush=True)
        assert holder.stdout.readline() == "1\n"
        holder.send_signal(signal.SIGCONT)
        finish(holder, 76, "is stale")
        assert server.sql("SELECT count(*) FROM sqlite_schema") == [[0]]

        # To a paused server, its clock has jumped.
        lease = server.request("POST", "/v1/locks/job/acquire", {"ttl_ms": 2000})
        server.process.send_signal(signal.SIGSTOP)
        time.sleep(2.5)
        server.process.send_signal(signal.SIGCONT)
        time.sleep(0.1)
        assert server.request("GET", "/v1/locks/job")["token"] == lease["token"]


def case_restart():
    with serve(SDB, "--no-auth") as server:
        url = url_of(server)
        holder, token = hold(url, "--ttl", "6s")
        waiters = [enqueue(server, url, label) for label in "abcd"]
        server.process.kill()
    with serve(SDB, "--no-auth", listen=server.address) as server:
        time.sleep(9)  # longer than the TTL, and than a place is kept without a request
        assert server.request("GET", "/v1/locks/job")["token"] == token
        for process in [holder] + waiters:
            finish(process, 0)
        assert pathlib.Path("order").read_text().split() == list("abcd")


if __name__ == "__main__":
    globals()[f"case_{sys.argv[2]}"]()
