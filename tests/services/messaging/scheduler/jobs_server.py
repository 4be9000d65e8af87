# SPDX-License-Identifier: Apache-2.0
"""Usage: jobs_server.py SDB SCENARIO. See jobs_server.sh."""
import collections
import contextlib
import fcntl
import http.server
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
import urllib.error

sys.path.append(os.path.join(os.path.dirname(__file__), "../../../lib"))
from cluster_harness import FAST_TIMERS, Cluster, wait_for
from sdb_server import serve

SDB = sys.argv[1]
ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n"
TASK_BYTE = 2 ** 62 + 17  # a server locks it while it runs a task
calls = collections.defaultdict(list)


class Endpoint(http.server.BaseHTTPRequestHandler):
    """The path lists the status for each request of a job; the last one repeats."""

    def do_POST(self):
        earlier, script = calls[self.headers["Sdb-Job"]], self.path.split("/")[1:]
        status = script[min(len(earlier), len(script) - 1)]
        with contextlib.suppress(ConnectionError):
            earlier.append((self.headers, self.rfile.read(int(self.headers["Content-Length"]))))
            if status == "hang":
                self.rfile.read()
            else:
                self.wfile.write(b"HTTP/1.0 %s X\r\n\r\nreason\xff" % status.encode())


def check_retry(name):
    """Returns the first request, after checking that the others were fenced retries of it."""
    fences = [int(headers["Sdb-Job-Fence"]) for headers, _ in calls[name]]
    assert len(fences) > 1 and fences == sorted(set(fences)), fences
    assert len({headers["Idempotency-Key"] for headers, _ in calls[name]}) == 1
    return calls[name][0]


def ended(call, name):
    def read():
        job = call("GET", f"/v1/jobs/{name}")
        return job["state"] in ("succeeded", "failed") and job
    return wait_for(read, f"the end of {name}")


def run(server, name, **definition):
    server.request("PUT", f"/v1/jobs/{name}", {"in": "0s", "max_attempts": 1, **definition})
    return ended(server.request, name)


def refused(server, status, words, *request):
    try:
        server.request(*request)
    except urllib.error.HTTPError as error:
        message = json.load(error)["error"]
        assert error.code == status and words in message, (request, error.code, message)
    else:
        raise AssertionError(request)


def check_http(server, url):
    retries = {"max_attempts": 3, "retry": "1ms"}
    job = run(server, "flaky", url=f"{url}/503/429/200", payload={"a": 1}, authorization="secret",
              **retries)
    headers, body = check_retry("flaky")
    assert job["successes"] == 1 and "secret" not in str(job), job
    assert json.loads(body) == {"a": 1} and headers["Authorization"] == "secret"
    attempts = server.request("GET", "/v1/jobs/flaky/history")["attempts"]
    assert [each["message"][:8] for each in attempts] == ["HTTP 200", "HTTP 429", "HTTP 503"]
    assert "409" in run(server, "conflict", url=f"{url}/425/409/200", **retries)["error"]
    assert "404" in run(server, "gone", url=f"{url}/404", **retries)["error"]
    assert len(calls["gone"]) == 1
    assert "20 ms" in run(server, "slow", url=f"{url}/hang", timeout="20ms")["error"]
    denied = {"in": "1ms", "url": f"http://{server.address}/", "max_attempts": 1}
    refused(server, 403, "outbound.allow", "PUT", "/v1/jobs/denied", denied)
    server.sql(f"SELECT job_schedule('denied', '{json.dumps(denied)}')")
    assert "outbound.allow" in ended(server.request, "denied")["error"]


def check_headers(server, url):
    job = run(server, "headers", url=f"{url}/200", payload="a",
              headers={"X-Api-Key": "hidden: 1", "content-type": "text/plain"})
    [(headers, _)] = calls["headers"]
    assert (headers["X-Api-Key"], headers.get_all("Content-Type")) == ("hidden: 1", ["text/plain"])
    assert job["successes"] == 1 and "hidden" not in str(job), job
    for words, wrong in (("ASCII", {"A": "b\r\nC: d"}), ("name", {"A B": "c"}),
                         ("string", {"A": 1}), ("set by sdb", {"Content-Length": "1"})):
        refused(server, 400, words, "PUT", "/v1/jobs/bad",
                {"in": "1s", "url": url, "headers": wrong})


def tasks(_):
    with serve(SDB) as server:
        for words, action in (("jobs.backup_folder", {"task": "backup"}), ("vacuum", {"task": "x"}),
                              ("statement 2", {"sql": "SELECT 1; DELEET FROM t"})):
            refused(server, 400, words, "PUT", "/v1/jobs/bad", {"in": "1s", **action})
        server.sql("CREATE TABLE t AS SELECT 7")
        for task in "check", "checkpoint", "vacuum":
            assert run(server, task, task=task)["successes"] == 1
    folder = pathlib.Path("backups")
    with serve(SDB, "--set", f"jobs.backup_folder={folder}") as server:
        assert "cannot open" in run(server, "early", task="backup")["error"]
        folder.mkdir()
        others = {folder / "other-20200101T000000.000Z.sdb", folder / "nightly-notes.txt"}
        for path in *others, folder / "nightly-20200101T000000.000Z.sdb":
            path.touch()
        assert run(server, "nightly", task="backup", max_attempts=2, retry="1ms")["successes"] == 1
    [backup] = set(folder.iterdir()) - others
    assert all(path.exists() for path in others)
    assert subprocess.check_output([SDB, backup, "SELECT * FROM t"]) == b"7\n"
    # The backup has its own job as running, like a database after a crash in a task.
    other_server = backup.rename("restored.sdb").open()
    fcntl.lockf(other_server, fcntl.LOCK_SH, 1, TASK_BYTE)
    with serve(SDB, "--set", f"jobs.backup_folder={folder}", "--no-auth",
               database="restored.sdb") as server:
        assert run(server, "later", task="checkpoint")["successes"] == 1
        assert server.request("GET", "/v1/jobs/nightly/history")["attempts"] == []
        other_server.close()
        assert ended(server.request, "nightly")["successes"] == 1
        _, first = server.request("GET", "/v1/jobs/nightly/history")["attempts"]
        assert "interrupted" in first["message"], first


def check_restricted_sql(server):
    pathlib.Path("private.csv").write_text("a\n1\n")
    server.sql("CREATE TABLE log(a)")
    server.sql("CREATE TABLE other(a)")
    server.request("POST", "/v1/sql",
                   {"sql": "INSERT INTO other VALUES(1); PREPARE TRANSACTION 'open'"})
    for sql in ("COMMIT", "PREPARE TRANSACTION 'p'", "COMMIT PREPARED 'open'", "VACUUM",
                "ATTACH 'copy.sdb' AS a", "VACUUM INTO 'copy.sdb'", "PRAGMA database_list",
                "SELECT * FROM read_csv('private.csv')"):
        job = run(server, "sql", sql=f"INSERT INTO log VALUES(1); {sql}")
        assert job["state"] == "failed", job
    server.sql("ROLLBACK PREPARED 'open'")
    assert not server.sql("SELECT * FROM log") and not os.path.exists("copy.sdb")


def check_settings(server):
    """A job has the foreign keys of its scheduler, and leaves the pooled connection as it was."""
    server.sql("CREATE TABLE parent(id INTEGER PRIMARY KEY)")
    server.sql("CREATE TABLE child(id REFERENCES parent)")
    orphan = "INSERT INTO child VALUES(1)"
    for is_on, state in (True, "failed"), (False, "succeeded"):
        definition = json.dumps({"in": "0s", "max_attempts": 1, "sql": orphan})
        server.request("POST", "/v1/sql", {"sql": f"SELECT job_schedule('keys', '{definition}')",
                                           "foreign_keys": is_on})
        assert ended(server.request, "keys")["state"] == state
        server.sql(orphan)
    server.request("DELETE", "/v1/jobs/keys")


def check_refusals(server, url):
    for words, definition in [
            ("schedule", {}), ("empty", {"cron": ""}), ("hour", {"cron": "0 24 * * *"}),
            ("duration", {"every": 5}), ("duration", {"every": "1 month"}), ("crn", {"crn": 1}),
            ("milliseconds", {"at": 1900000000}), ("time such as", {"at": "2031-02-30"}),
            ("time zone", {"in": "1s", "time_zone": "X"}), ("one of", {"in": "1s", "sql": "a"}),
            ("misfire", {"in": "1s", "misfire": "x"}), ("method", {"in": "1s", "method": "A B"}),
            ("ASCII", {"in": "1s", "authorization": "a\r\nB: c"})]:
        refused(server, 400, words, "PUT", "/v1/jobs/bad", {"url": url, **definition})
    refused(server, 404, "no such job", "POST", "/v1/jobs/bad/run")
    refused(server, 400, "job name", "DELETE", "/v1/jobs/sql%00")
    scoped = server.request("POST", "/v1/tokens", {"name": "scoped", "scope": "write:table:log"})
    reader, server.token = server.create_token("read"), scoped["token"]
    refused(server, 403, "scope", "POST", "/v1/sql", {
        "sql": "SELECT job_schedule('bad', json_object('in', '0s', 'sql', 'DELETE FROM other'))"})
    server.token = reader["token"]
    refused(server, 403, "role", "POST", "/v1/jobs/sql/run")
    refused(server, 403, "role", "POST", "/v1/sql", {"sql": "SELECT job_run_now('sql')"})
    page = server.request("GET", "/v1/jobs?state=failed&after=denied&limit=2")
    assert [job["name"] for job in page["jobs"]] == ["gone", "slow"] and page["more"], page


def command(*words, status=0):
    done = subprocess.run([SDB, "jobs", *words], capture_output=True, text=True,
                          env={**os.environ, "SDB_TOKEN_FILE": "test.sdb.token"})
    assert done.returncode == status, done
    return done.stdout + done.stderr


def api(url):
    with serve(SDB, "--set", f"outbound.allow={url[7:]}", "--set", "jobs.max_sql=1") as server:
        check_http(server, url)
        check_headers(server, url)
        check_restricted_sql(server)
        check_settings(server)
        for place in ("test.sdb", f"http://{server.address}"):
            command("add", place, "cli", '{"at": "2190-01-01", "sql": "SELECT 1"}')
            assert "2190-01-01T00:00:00Z" in command("show", place, "cli")
            command("run", place, "cli")
            ended(server.request, "cli")
            assert "succeeded" in command("history", place, "cli", "--json")
            command("delete", place, "cli")
            assert "no such job" in command("delete", place, "cli", status=1)
        check_refusals(server, url)
        # Slow SQL holds up neither other kinds of job nor the shutdown.
        server.token = pathlib.Path("test.sdb.token").read_text().strip()
        server.request("PUT", "/v1/jobs/long", {"in": "1ms", "sql": ENDLESS, "max_attempts": 1})
        assert run(server, "beside", url=f"{url}/204")["successes"] == 1
    with serve(SDB, "--set", "jobs.max_sql_time=5ms") as server:
        assert "5 ms (jobs.max_sql_time)" in ended(server.request, "long")["error"]
    with serve(SDB, "--set", "jobs.run=off", "--set", "sql.foreign_keys=on") as server:
        server.request("PUT", "/v1/jobs/keys", {"in": "0s", "sql": "INSERT INTO child VALUES(1)"})
        server.request("POST", "/v1/jobs/sql/run")
        assert "scheduled" in command("show", "test.sdb", "sql")
    # Nor can a client's job read files outside the server.
    assert "warning: job sql failed: " in command("work", "test.sdb")
    assert "failed" in command("show", "test.sdb", "sql")
    assert "FOREIGN KEY" in command("history", "test.sdb", "keys")


def repeated_sql(_: str) -> None:
    insert = "INSERT INTO t SELECT :job, (SELECT count(*) FROM t), user_version FROM v"
    with serve(SDB, "--set", "workers=1") as server:
        for source in "(SELECT 0 AS user_version)", "pragma_user_version":
            server.sql("DROP TABLE IF EXISTS t")
            server.sql("DROP VIEW IF EXISTS v")
            assert "no such table" in run(server, "missing", sql=insert)["error"]
            server.sql("CREATE TABLE t(job, earlier, version)")
            server.sql(f"CREATE VIEW v AS SELECT * FROM {source}")
            expected = [[f"job{i}", i, i * ("pragma" in source)] for i in range(4)]
            for name, _, version in expected:
                if version:
                    server.sql(f"PRAGMA user_version = {version}")
                assert run(server, name, sql=insert)["state"] == "succeeded"
            assert server.sql("SELECT * FROM t") == expected, server.sql("SELECT * FROM t")
        for name in "abc":
            assert run(server, name, sql="DELETE FROM t")["state"] == "succeeded"
        server.token = server.create_token("read")["token"]
        refused(server, 403, "read role", "POST", "/v1/sql", {"sql": "DELETE FROM t"})


def failover(url):
    with Cluster(SDB, (*FAST_TIMERS, "--set", "outbox.lease=300ms")) as cluster:
        def call(*request):
            key = {"Idempotency-Key": os.urandom(8).hex()}
            reply = wait_for(lambda: (each := follower.request(*request, headers=key)).status < 500
                             and each, request)
            assert reply.status < 300, reply
            return reply.json()

        def sql(text):
            return call("POST", "/v1/sql", {"sql": text})["rows"]

        follower = cluster.roles()[1]
        sql("CREATE TABLE log(ms)")
        sql("SELECT queue_create('q')")
        ticks = {"every": "20ms", "misfire": "all"}
        call("PUT", "/v1/jobs/sql", {"sql": "INSERT INTO log VALUES(:scheduled_ms)", **ticks})
        call("PUT", "/v1/jobs/queue", {"queue": "q", **ticks})
        for turn in range(20 if os.environ.get("SDB_TEST_FULL") == "1" else 2):
            name = f"call{turn}"
            call("PUT", f"/v1/jobs/{name}",
                 {"in": "1ms", "url": f"{url}/hang/200", "retry": "1ms", "max_attempts": 99})
            wait_for(lambda: calls[name], "the first request")
            leader, follower, other = cluster.roles()
            if turn % 2:
                leader.process.send_signal(signal.SIGSTOP)
            else:
                leader.stop()
            cluster.leader([follower, other])
            assert ended(call, name)["successes"] == 1
            if turn % 2:
                leader.process.send_signal(signal.SIGCONT)
            else:
                assert leader.start(), leader.log()
            cluster.wait_until_healthy()
            check_retry(name)
        runs, sends = (call("POST", f"/v1/jobs/{name}/pause")["successes"]
                       for name in ("sql", "queue"))
        assert runs > 1 and sql("SELECT count(*), count(DISTINCT ms), "
                                "(max(ms) - min(ms)) / 20 + 1 FROM log") == [[runs] * 3]
        assert sends > 1 and sql("SELECT ready FROM queue_list() WHERE name = 'q'") == [[sends]]
        assert b"\nsdb_scheduler_jobs 0\n" in follower.call("GET", "/metrics")
        print(runs, "SQL runs,", sends, "messages")


endpoint = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
threading.Thread(target=endpoint.serve_forever, daemon=True).start()
globals()[sys.argv[2]](f"http://127.0.0.1:{endpoint.server_port}")
