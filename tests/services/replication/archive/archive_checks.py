# SPDX-License-Identifier: Apache-2.0
"""The checks of archive_s3.sh: archive_checks.py SDB CHECK. The AWS_* variables name the store."""
import contextlib
import glob
import json
import os
import random
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.error

from sdb_server import Server, serve

SDB = sys.argv[1]
URL = f"s3://{os.environ.get('SDB_TEST_S3_BUCKET')}/{sys.argv[2]}"
FAST = ("--set", "archive.interval=5ms", "--set", "archive.poll=5ms")


def sdb(*arguments, fails=False, **environment):
    done = subprocess.run([SDB, *arguments], capture_output=True, text=True,
                          env={**os.environ, **environment})
    assert done.returncode == int(fails), done
    return done.stderr if fails else done.stdout.strip()


def archived(database, *options, url=URL):
    return serve(SDB, "--archive", url, *FAST, *options, database=database)


def flush(server):
    return server.request("POST", "/v1/archive/flush?timeout_ms=60000")


def refusal(server, sql):
    try:
        server.sql(sql)
    except urllib.error.HTTPError as error:
        return json.load(error)["error"]
    return None


def await_role(server, role):
    deadline = time.monotonic() + 60
    while server.request("GET", "/v1/archive")["role"] != role:
        assert time.monotonic() < deadline
        time.sleep(0.01)


def restored(sql, *options, url=URL):
    sdb("restore", url, "restored.sdb", *options)
    rows = sdb("restored.sdb", sql)
    os.remove("restored.sdb")
    assert not glob.glob("restored.sdb*")
    return rows


def life_cycle():
    with archived("a.sdb") as writer:
        writer.sql("CREATE TABLE t(n)")
        writer.sql("INSERT INTO t VALUES (1)")
        first = flush(writer)["commit"]
        os.link("a.sdb.token", "b.sdb.token")  # a replica has the writer's tokens
        with archived("b.sdb", "--follow") as replica:
            writer.sql("INSERT INTO t VALUES (2)")
            assert flush(writer)["commit"] == flush(replica)["commit"]
            assert replica.sql("SELECT sum(n) FROM t") == [[3]]
            assert "read replica" in refusal(replica, "INSERT INTO t VALUES (100)")
            assert restored("SELECT sum(n) FROM t", "--until", f"commit:{first}") == "1"
            assert replica.request("POST", "/v1/archive/take-over")["role"] == "writer"
            replica.sql("INSERT INTO t VALUES (4)")
            await_role(writer, "fenced")
            assert "fenced" in refusal(writer, "INSERT INTO t VALUES (100)")
    assert "is fenced" in sdb("serve", "a.sdb", "--archive", URL, fails=True)
    sdb("b.sdb", "--archive", URL, "INSERT INTO t VALUES (8)")
    assert restored("SELECT sum(n) FROM t") == "15"
    generations = [json.loads(line) for line in sdb("archive", "list", URL, "--json").splitlines()]
    assert [g["starts_history"] for g in generations] == [True, True], generations


def permissions():
    os.umask(0o022)
    sdb("a.sdb", "CREATE TABLE t(n)")
    os.chmod("a.sdb", 0o600)
    url = f"file://{os.path.abspath('folder')}"
    with archived("a.sdb", "--no-auth", url=url) as writer:
        writer.sql("INSERT INTO t VALUES (1)")
        flush(writer)
        with archived("b.sdb", "--no-auth", "--follow", url=url) as replica:
            flush(replica)
            assert replica.sql("SELECT n FROM t") == [[1]]
            paths = ["folder", *glob.glob("folder/*"), *glob.glob("b.sdb*")]
            assert "folder/uploads" in paths and glob.glob("folder/id-*"), paths
            assert not [path for path in paths if os.stat(path).st_mode & 0o077], paths


def errors():
    secret = "not-the-right-secret-key"
    message = sdb("serve", "a.sdb", "--archive", URL, fails=True, AWS_SECRET_ACCESS_KEY=secret)
    assert URL in message and "SignatureDoesNotMatch" in message and secret not in message, message
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        port = unused.getsockname()[1]
        endpoint = f"http://127.0.0.1:{port}"
        message = sdb("restore", URL, "a.sdb", fails=True, AWS_MAX_ATTEMPTS="1",
                      AWS_ENDPOINT_URL=endpoint, AWS_ENDPOINT_URL_S3=endpoint)
    assert URL in message and str(port) in message, message
    assert f"no archive at {URL}" in sdb("restore", URL, "a.sdb", fails=True)
    assert "no-such-bucket" in sdb("archive", "list", "s3://no-such-bucket/db", fails=True)
    assert not os.listdir(".")


def frozen_store():
    """The store keeps its connections, and answers none."""
    with open("../minio/s3/minio.pid") as file:
        minio = int(file.read())
    with archived("a.sdb", "--set", "archive.backlog=1M") as writer:
        writer.sql("CREATE TABLE t(v)")
        flush(writer)
        os.kill(minio, signal.SIGSTOP)
        try:
            results = [refusal(writer, "INSERT INTO t VALUES (randomblob(400000))")
                       for _ in range(5)]
            assert results[:3] == [None] * 3, results
            assert all("backlog" in text and "over 3 s" in text for text in results[3:]), results
            assert writer.sql("SELECT count(*) FROM t") == [[3]]
        finally:
            os.kill(minio, signal.SIGCONT)
        flush(writer)
        writer.sql("INSERT INTO t VALUES (1)")
    assert restored("SELECT count(*) FROM t") == "4"


def insert_until_killed(server, progress):
    """Commit n inserts the rows n and -n. `progress` gets the last one sent and acknowledged."""
    with contextlib.suppress(OSError, ValueError):
        while True:
            n = progress["sent"] = progress["acknowledged"] + 1
            size = 400000 if n % 40 == 0 else 200
            server.sql(f"INSERT INTO t VALUES ({n}, randomblob({size})), (-{n}, NULL)")
            progress["acknowledged"] = n


def kills():
    generator = random.Random(int(os.environ.get("SEED", "1")))
    options = ("--no-auth", "--set", "archive.checkpoint_interval=50ms",
               "--set", "archive.retention=1s")
    # The ballast makes each checkpoint a multipart upload.
    sdb("a.sdb", "CREATE TABLE t(n INTEGER PRIMARY KEY, v); CREATE TABLE ballast(v);"
        "INSERT INTO ballast VALUES (randomblob(9000000))")
    with serve(SDB, "--no-auth", database="a.sdb"):
        pass  # The first start commits the mark of a served file, which would count as backlog.
    progress, in_checkpoint, in_log = {"sent": 0, "acknowledged": 0}, 0, 0
    for turn in range(50):
        with archived("a.sdb", *options) as writer:
            status = writer.request("GET", "/v1/archive")
            assert not status["has_gap"] and not status["backlog_bytes"], status
            [[shipped]] = writer.sql("SELECT count(*) / 2 FROM t")
            assert shipped >= progress["acknowledged"]
            progress["acknowledged"] = shipped
            earlier = set(glob.glob("a.sdb-archive/upload-*"))
            client = threading.Thread(target=insert_until_killed, args=(writer, progress))
            client.start()
            while turn % 2 and not set(glob.glob("a.sdb-archive/upload-*")) - earlier:
                time.sleep(0.002)
            time.sleep(generator.uniform(0.02, 0.15))
            writer.process.kill()
            client.join()
        count, low, high = map(int, restored(
            "SELECT count(*), ifnull(min(n), 0), ifnull(max(n), 0) FROM t").split("|"))
        assert count == 2 * high and low == -high and shipped <= high <= progress["sent"]
        in_checkpoint += bool(set(glob.glob("a.sdb-archive/upload-*")) - earlier)
        in_log += high < progress["acknowledged"]
    with archived("a.sdb", *options) as writer:
        assert writer.request("POST", "/v1/archive/checkpoint")["failure"] is None
        [[rows]] = writer.sql("SELECT count(*) FROM t")
    assert restored("SELECT count(*) FROM t") == str(rows)
    assert not glob.glob("a.sdb-archive/upload-*")
    assert not glob.glob("../minio/s3/data/.minio.sys/multipart/*/*"), "an upload was abandoned"
    print(f"{in_checkpoint} kills inside a checkpoint's upload, {in_log} with log outstanding")
    assert in_checkpoint >= 10 and in_log >= 10


def race(url, names, *options):
    """Starts all servers at once, and returns those whose commit reaches the archive."""
    processes = [subprocess.Popen(
        [SDB, "serve", name, "--archive", url, "--no-auth", "--json", "--listen", "127.0.0.1:0",
         "--resp", "127.0.0.1:0", *options], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        for name in names]
    winners = []
    try:
        lines = [process.stdout.readline() for process in processes]
        for name, process, line in zip(names, processes, lines):
            if not line:
                assert process.wait() == 1
                continue
            server = Server(process, json.loads(line))
            with contextlib.suppress(urllib.error.HTTPError):
                server.sql(f"CREATE TABLE '{name}'(n)")
                flush(server)
                winners.append(name)
    finally:
        for process in processes:
            process.terminate()
            process.wait()
    return winners


def races():
    for turn in range(10):
        url = f"{URL}/{turn}"
        first = race(url, [f"{turn}a", f"{turn}b"])
        second = race(url, [f"{turn}c", f"{turn}d"], "--take-over")
        assert len(first) == len(second) == 1, (first, second)
        assert restored("SELECT name FROM sqlite_schema", url=url).split() == first + second


def models():
    statements = [
        "CREATE TABLE keyed(k TEXT PRIMARY KEY, v) WITHOUT ROWID",
        "CREATE INDEX keyed_v ON keyed(v, k)",
        "CREATE TABLE facts(a INT, b TEXT) ENGINE = column",
        "CREATE TABLE logs(a INTEGER PRIMARY KEY, b) ENGINE = lsm",
        "CREATE VIRTUAL TABLE notes USING fts5(body)",
        "CREATE VIRTUAL TABLE boxes USING rtree(id, x0, x1)",
        "CREATE TABLE gone(a)", "DROP TABLE gone",
        "INSERT INTO keyed SELECT value, value % 7 FROM generate_series(1, 3000)",
        "INSERT INTO facts SELECT value, 'b' || value FROM generate_series(1, 30000)",
        "INSERT INTO logs SELECT value, value FROM generate_series(1, 3000)",
        "INSERT INTO notes SELECT 'word' || (value % 10) FROM generate_series(1, 3000)",
        "INSERT INTO boxes SELECT value, value, value + 1 FROM generate_series(1, 300)",
        "DELETE FROM facts WHERE a % 3 = 0", "DELETE FROM notes WHERE rowid < 100"]
    query = ("SELECT (SELECT count(*) FROM keyed WHERE v = 3), (SELECT sum(a) FROM facts), "
             "(SELECT sum(b) FROM logs), (SELECT count(*) FROM notes WHERE notes MATCH 'word3'), "
             "(SELECT count(*) FROM boxes WHERE x0 < 50)")
    with archived("a.sdb", "--no-auth") as writer, \
            archived("b.sdb", "--no-auth", "--follow") as standby, \
            archived("c.sdb", "--no-auth", "--follow") as replica:
        for statement in statements:
            writer.sql(statement)
            flush(writer)
            flush(replica)
            replica.sql("SELECT count(*) FROM sqlite_schema")
        assert replica.sql(query) == writer.sql(query)
        assert restored(query) == "|".join(map(str, writer.sql(query)[0]))
        standby.request("POST", "/v1/archive/take-over")
        standby.sql("INSERT INTO notes VALUES ('word3')")
        standby.sql("INSERT INTO facts VALUES (5, 'five')")
        flush(standby)
        flush(replica)
        assert replica.sql(query) == standby.sql(query) != writer.sql(query)
        assert restored(query) == "|".join(map(str, standby.sql(query)[0]))
    for database in "a.sdb", "b.sdb", "c.sdb":
        sdb("check", database)


def console():
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service
    from selenium.webdriver.support.ui import WebDriverWait

    options = webdriver.ChromeOptions()
    for argument in ("--headless", "--no-sandbox", "--disable-background-networking",
                     "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"):
        options.add_argument(argument)
    with archived("a.sdb", "--no-auth"), archived("b.sdb", "--no-auth", "--follow") as replica, \
            webdriver.Chrome(service=Service("chromedriver"), options=options) as browser:
        def shows(text):
            WebDriverWait(browser, 60).until(
                lambda _: text in browser.find_element("id", "panel-archive").text)

        browser.get(f"http://{replica.address}/#archive")
        shows("Applied commit")
        browser.find_element("xpath", "//button[text()='Take over']").click()
        browser.switch_to.alert.accept()
        shows("Shipped commit")
        shows(URL)
        await_role(replica, "writer")


globals()[sys.argv[2]]()
