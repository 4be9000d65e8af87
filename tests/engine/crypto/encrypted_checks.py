# SPDX-License-Identifier: Apache-2.0
"""The checks of encrypted.sh: encrypted_checks.py SDB CHECK"""
import contextlib
import glob
import os
import pathlib
import pty
import re
import sqlite3
import subprocess
import sys

from marker_search import (MARKER, ROWS, SDB, errors_of, every_kind, expect_marked, marked,
                           new_folder, sdb, stored_files)
from sdb_server import serve


def prompts():
    def type_into(arguments, *lines):
        pid, terminal = pty.fork()
        if pid == 0:
            os.execv(SDB, [SDB, *arguments])
        shown, lines = b"", list(lines)
        with contextlib.suppress(OSError):
            while data := os.read(terminal, 4096):
                shown += data
                if lines and re.search(rb"((phrase|it):|>) $", shown):
                    os.write(terminal, lines.pop(0) + b"\n")
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), shown

    sdb("a.sdb", "put users ann tea")
    status, shown = type_into(["encrypt", "a.sdb"], b"hidden", b"hiden")
    assert status == 1 and b"differ" in shown, shown
    status, shown = type_into(["encrypt", "a.sdb"], b"hidden", b"hidden")
    assert status == 0 and b"hidden" not in shown, shown
    status, shown = type_into(["kv", "get", "a.sdb", "users", "ann"], b"hidden")
    assert status == 0 and b"tea" in shown and b"hidden" not in shown, shown

    os.environ.update(HOME=os.getcwd(), XDG_STATE_HOME="", TERM="dumb")
    type_into(["plain.sdb"], b"PRAGMA key = 'hidden';", b"ATTACH 'b' AS b KEY 'hidden';",
              b"SELECT 'kept';", b".quit")
    assert b"tea" in type_into(["a.sdb"], b"hidden", b"get users ann", b".quit")[1]
    for history in pathlib.Path().glob(".sdb_history"):  # there is none without libedit
        assert re.findall("kept|hidden|users", history.read_text()) == ["kept"]


def attach_with_key():
    attach = "ATTACH 'b.sdb' AS b KEY "
    key = "\"x'" + "a5" * 32 + "'\""
    with new_folder(False):
        sdb("a.sdb", attach + key, "CREATE TABLE b.t AS SELECT 'confidential' AS a")
        assert b"confidential" not in pathlib.Path("b.sdb").read_bytes()
        assert b"confidential" in sdb("a.sdb", attach + key, "SELECT a FROM b.t")
        for wrong in "''", key.replace("5", "6"):
            assert "key" in errors_of("a.sdb", attach + wrong, status=1)
        limit = "PRAGMA soft_heap_limit = 4000000"
        rows = "SELECT a || hex(zeroblob(500)) || value FROM t, generate_series(1, 9000) "
        for query in rows + "ORDER BY 1", rows + "GROUP BY 1", rows + "UNION SELECT 1":
            assert "cannot spill" in errors_of("a.sdb", attach + key, limit, query, status=1)
            assert b"confidential" not in pathlib.Path("a.sdb").read_bytes()


def recovery():
    with new_folder(True):
        sdb("a.sdb", f"CREATE TABLE t AS {ROWS}", "CREATE TABLE big AS SELECT zeroblob(50000) AS b")
        sdb("backup", "a.sdb", "bad.sdb")
        data = bytearray(pathlib.Path("bad.sdb").read_bytes())
        data[len(data) // 2] ^= 4
        pathlib.Path("bad.sdb").write_bytes(data)
        sdb("check", "bad.sdb", status=1)
        assert b"corrected a flipped bit" in sdb("recover", "bad.sdb", "new.sdb")
        assert sdb("new.sdb", ".dump") == sdb("a.sdb", ".dump")
        assert not marked(stored_files())


class Shell:
    def __init__(self, *options):
        self.process = subprocess.Popen([SDB, "a.sdb", *options], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)

    def ask(self, sql):
        print(sql, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def unnamed_files(self, prefix="sdb-spill"):
        links = pathlib.Path(f"/proc/{self.process.pid}/fd").iterdir()
        return {os.readlink(link): link.read_bytes() for link in links
                if prefix in os.readlink(link)}

    def close(self):
        self.process.stdin.close()
        assert self.process.wait() == 0


def spills():
    for is_encrypted in (False, True):
        with new_folder(is_encrypted):
            owner = Shell("--txn-memory", "64K")
            assert owner.ask(f"CREATE TABLE t(id, v); BEGIN; INSERT INTO t {ROWS}; SELECT 1;")
            expect_marked(stored_files(), is_encrypted, r"a\.sdb$")  # only spilled, so far
            assert owner.ask("COMMIT; SELECT count(*) FROM t;") == "8000"
            expect_marked(stored_files(), is_encrypted, "-wal/")
            guest = Shell("--txn-memory", "64K")
            assert guest.ask("PRAGMA soft_heap_limit = 4000000;")
            assert guest.ask("SELECT v FROM t, generate_series(1, 30) ORDER BY v || value; "
                             "SELECT 'end';")
            spilled = guest.unnamed_files()  # the sort is waiting to print its other rows
            assert "end\n" in guest.process.stdout
            assert sum(map(len, spilled.values())) > 1 << 20
            expect_marked(spilled, is_encrypted, "sdb-spill")
            assert guest.ask("BEGIN; SELECT count(*) FROM t;") == "8000"
            assert owner.ask("DELETE FROM t WHERE id <= 100; SELECT 1;")
            owner.close()
            expect_marked(stored_files(), is_encrypted, "sdbundo")
            assert guest.ask(f"SELECT count(*) FROM t WHERE v GLOB '*{MARKER}*'; END;") == "8000"
            guest.close()


def sqlite_copies() -> None:
    with contextlib.closing(sqlite3.connect("old.db")) as source:
        source.execute(f"CREATE TABLE t AS SELECT '{MARKER}' AS v")
    for is_encrypted in (False, True):
        with new_folder(is_encrypted):
            shell = Shell()
            for command in ("ATTACH '../old.db' AS old;", ".open ../old.db"):
                assert shell.ask(f"{command}\nSELECT v FROM t;") == MARKER
                expect_marked(shell.unnamed_files("/copy (deleted)"), is_encrypted, "sdb-copy")
            shell.close()
            sdb("../old.db", "VACUUM INTO 'new.sdb'")
            expect_marked(stored_files(), is_encrypted, "new.sdb")


def fill_every_kind():
    every_kind.build(SDB, "all.sdb")
    every_kind.add_shard_catalog(SDB, "all.sdb")
    sdb("all.sdb", "SELECT bucket_create('far', '{\"storage\": \"replicated\"}')",
        f"SELECT object_put('far', 'k', printf('%.900000c{MARKER}', 'x'))")
    sdb("backup", "all.sdb", "backup.sdb", "--partial")
    assert sdb("all.sdb", "SELECT substr(object_get('far', 'k'), -15)") == f"{MARKER}\n".encode()
    assert sdb("check", "all.sdb").startswith(b"sound")
    assert set(every_kind.items(SDB, "all.sdb")) == {
        row["kind"] for row in every_kind.json_rows(sdb("kinds", "--json"))}
    assert all(every_kind.contents(SDB, "backup.sdb", ["tables", "objects"]).values())
    return {name: data for name, data in stored_files().items()
            if not name.endswith(("server.log", ".token", ".md"))}  # not the database's files


def every_kind_of_data():
    """Every word that the plain database stores, in any kind of data, serves as a marker."""
    def words(files):
        return {word for data in files.values()
                for word in re.findall(rb"(?=([a-z/_ -]{8}))", data)}

    with new_folder(False):
        plain = fill_every_kind()
    with new_folder(True):
        encrypted = fill_every_kind()
    expect_marked(plain, False, "^drive")
    expect_marked(encrypted, True, "^drive")
    assert len(words(plain)) > 300
    assert words(plain) & words(encrypted) == {b"sdb file"}, words(plain) & words(encrypted)
    os.chdir("encrypted")
    with serve(SDB, database="all.sdb") as server:
        sdb("backup", f"http://{server.address}", "remote.sdb", "--token-file", "all.sdb.token")
    assert words({"": pathlib.Path("remote.sdb").read_bytes()}) & words(plain) == {b"sdb file"}


def transfers():
    key = ("--key-file", os.path.abspath("key"))
    with new_folder(True), serve(SDB, "--no-auth", database="a.sdb") as server:
        os.environ["SDB_KEY_FILE"] = ""
        url = f"http://{server.address}"
        sdb(url, f"CREATE TABLE t AS SELECT '{MARKER}' AS v")
        assert b"give its key with --key-file" in subprocess.run(
            [SDB, "backup", url, "copy.sdb"], capture_output=True).stderr
        assert not list(pathlib.Path().glob("copy.sdb*"))
        sdb("backup", url, "copy.sdb", *key)
        assert not marked(stored_files())
        assert sdb("copy.sdb", *key, "SELECT v FROM t") == f"{MARKER}\n".encode()
        for name in ("t.csv", "t.parquet"):
            assert errors_of("export", url, name, "--table", "t", *key).count("plain text") == 1
            sdb("import", url, name, "--table", "t", *key)
        assert sdb(url, "SELECT count(*) FROM t") == b"4\n"
        assert "plain text" in errors_of("export", url, "keyless.csv", "--table", "t")


def piped_imports() -> None:
    """$TMPDIR does not exist, so an import fails if it copies the pipe to a file."""
    text = f"id,v\n1,{MARKER}\n".encode()
    sdb("source.sdb", f"put users ann {MARKER}")
    dump = sdb("export", "source.sdb", "-", "--format", "dump")
    for is_encrypted in (False, True):
        with new_folder(is_encrypted):
            os.environ["TMPDIR"] += "/missing"
            for source, *words in ((text, "-", "--table", "t"), (text, "--nodes", "N=-"),
                                   (dump, "-", "--format", "dump")):
                result = subprocess.run([SDB, "import", "a.sdb", *words], input=source,
                                        capture_output=True)
                assert result.returncode == 0 if is_encrypted else b"temporary" in result.stderr, (
                    result)
            if is_encrypted:
                assert sdb("a.sdb", "SELECT v FROM t", "get users ann").count(MARKER.encode()) == 2


def earlier_drives() -> None:
    def put(name: str) -> None:
        sdb("a.sdb", f"SELECT object_put('far', '{name}', printf('%.900000c{MARKER}', 'x'))")

    def expect_shards(plain: int, total: int) -> None:
        assert len(marked(stored_files())) == plain and len(glob.glob("drive?/*.*")) == total
        for name in ("old", "new"):
            assert sdb("objects", "get", "a.sdb", "far", name).endswith(MARKER.encode())

    with new_folder(False):
        sdb("a.sdb", "SELECT bucket_create('far', '{\"storage\": \"replicated\"}')")
        sdb("objects", "drives", "a.sdb", "drive1", "drive2", "drive3")
        put("old")
        before = stored_files()
        put("gone")
        sdb("objects", "delete", "a.sdb", "far", "gone")
        os.environ["SDB_KEY_FILE"] = "../key"
        assert "sdb objects claim" in errors_of("encrypt", "a.sdb")
        put("new")
        expect_shards(6, 9)
        lost, left = marked(before)[:2]
        os.remove(lost)
        sdb("objects", "claim", "a.sdb")
        expect_shards(0, 6)
        pathlib.Path(left).write_bytes(before[left])  # as after a crash before its removal
        put("new")  # the shards that it replaces are encrypted, and keep their grace period
        sdb("objects", "maintain", "a.sdb")
        expect_shards(0, 9)
        sdb("decrypt", "a.sdb")
        os.environ["SDB_KEY_FILE"] = ""
        expect_shards(0, 9)


globals()[sys.argv[2]]()
