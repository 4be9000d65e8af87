# SPDX-License-Identifier: Apache-2.0
"""The checks of keeps_data.sh. Usage: keeps_data.py SDB CHECK"""
import concurrent.futures
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import sys

from sdb_server import serve

SDB = sys.argv[1]


def sdb(*args, status=0):
    done = subprocess.run([SDB, *args], capture_output=True, text=True)
    assert done.returncode == status, done
    return (done.stderr if status else done.stdout).strip()


def file_copy():
    count = "SELECT count(*) FROM t"
    with serve(SDB, database="live.sdb") as server:
        server.sql("CREATE TABLE t(a)")
        checkpoints = [lambda: server.sql("PRAGMA wal_checkpoint(TRUNCATE)"),
                       lambda: sdb("live.sdb", "PRAGMA wal_checkpoint(TRUNCATE)"),
                       lambda: sdb("checkpoint", "live.sdb")]
        for rows, checkpoint in enumerate(checkpoints, 1):
            server.sql("INSERT INTO t VALUES (1)")
            shutil.copy("live.sdb", "copy.sdb")
            assert "is missing" in sdb("copy.sdb", count, status=1)
            sdb("check", "copy.sdb", status=1)
            checkpoint()
            sdb("check", "live.sdb")
            shutil.copy("live.sdb", "copy.sdb")
            sdb("check", "copy.sdb")
            sdb("restore", "copy.sdb", "restored.sdb", "--force")
            assert sdb("restored.sdb", "--readonly", count) == str(rows)
            assert sdb("copy.sdb", "INSERT INTO t VALUES (1)", count) == str(rows + 1)
        sdb("live.sdb", "INSERT INTO t VALUES (1)")
        server.process.kill()
    os.rename("live.sdb-wal", "aside")
    assert "is missing" in sdb("live.sdb", count, status=1)
    os.rename("aside", "live.sdb-wal")
    assert sdb("live.sdb", count) == "4"


def create_again():
    kinds = [("queue", "queues", "queue", {"max_attempts": 50}, {"max_attempts": 5}),
             ("topic", "topics", "topic", {"retention_ms": 9999999}, {"retention_ms": 0}),
             ("objects", "objects", "bucket", {"versioning": True}, {"versioning": False}),
             ("search", "search", None, {"pagerank": 0.7}, {"pagerank": 0.2})]
    with serve(SDB, database="kinds.sdb") as server:
        for command, route, function, options, other in kinds:
            path = f"/v1/{route}/one"

            def state():
                if function == "topic" or not function:
                    return server.request("GET", path)
                return server.sql(f"SELECT * FROM {function}_list()")

            server.request("PUT", path, options)
            before = state()
            server.request("PUT", path)
            server.request("PUT", path, b" { } ")
            sdb(command, "create", "kinds.sdb", "one")
            if function:
                server.sql(f"SELECT {function}_create('one'), {function}_create('one', '{{}}')")
            assert state() == before, command
            server.request("PUT", path, other)
            assert state() != before, command


def stored_sql():
    with serve(SDB, "--no-auth", database="open.sdb") as server:
        server.sql("CREATE TABLE t(a); CREATE VIEW v AS SELECT readfile('own.csv');"
                   "CREATE VIEW c AS SELECT * FROM csv('own.csv');"
                   "CREATE TRIGGER w AFTER INSERT ON t BEGIN SELECT writefile('leaked', 'x'); END")
    pathlib.Path("own.csv").write_text("a,b\n1,2\n")
    sdb("own.sdb", "CREATE TABLE own(a)")
    mine = "CREATE TEMP VIEW mine AS SELECT b FROM csv('own.csv')"
    attach = "ATTACH 'open.sdb' AS other"
    for statement in "INSERT INTO t VALUES (1)", "SELECT * FROM v", "SELECT * FROM c":
        assert "unsafe use" in sdb("open.sdb", statement, status=1)
        assert "unsafe use" in sdb("own.sdb", attach, statement, status=1)
    assert not os.path.exists("leaked")
    assert sdb("own.sdb", attach, mine, "SELECT * FROM mine") == "2"


def shared_key():
    def start(number):
        with serve(SDB, "--s3", "127.0.0.1:0", "--set", "s3.key_file=shared.key",
                   database=f"s3-{number}.sdb"):
            return pathlib.Path("shared.key").read_text()

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        assert len(set(pool.map(start, range(6)))) == 1
    assert pathlib.Path("server.log").read_text().count("created the S3 master key") == 1


def export_race():
    sdb("big.sdb", "CREATE TABLE t AS SELECT value FROM generate_series(1, 100000)")
    for attempt in range(20):  # the export may finish before it is stopped
        target = pathlib.Path(f"out{attempt}.csv")
        with subprocess.Popen([SDB, "export", "big.sdb", target, "--table", "t"]) as export:
            while export.poll() is None and not glob.glob(f"{target}.part-*"):
                pass
            export.send_signal(signal.SIGSTOP)
            try:
                with target.open("x") as file:
                    file.write("other")
            except FileExistsError:
                continue
            finally:
                export.send_signal(signal.SIGCONT)
        assert (export.returncode, target.read_text()) == (1, "other")
        return
    raise AssertionError("no export was caught running")


globals()[sys.argv[2]]()
