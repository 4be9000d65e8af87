# SPDX-License-Identifier: Apache-2.0
"""Destroys whole pages of each role, and checks what that costs."""
import json
import os
import random
import shutil

from damaged_file import FULL, SDB, holding, main, parts, read, recover, run, sdb, wipe, write_bad

ROWS = "WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 1000) "
CASES = []
case = CASES.append


def tables():
    sdb("a.sdb", "CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE, b); CREATE TABLE other(a);"
        "CREATE INDEX i ON t(upper(b)); INSERT INTO other VALUES (42);" + ROWS +
        "INSERT INTO t SELECT i, 'unique' || i, printf('marker%04d%40s', i, '') FROM s")
    return read("a.sdb")


def with_role(data, role):
    found = [p for p in parts(data) if p.role == role]
    assert found, role
    return found


def lsm():
    sdb("a.sdb", "CREATE TABLE other(a); INSERT INTO other VALUES (42)")
    sdb("a.sdb", "create --engine lsm --ttl 100d c", "put c deleted in-run")
    sdb("a.sdb", "put c kept old", "put c replaced old", "compact c", "put c replaced in-memtable",
        "del c deleted", "put c large " + "L" * 5000, "put c " + "k" * 2000 + " long")
    return read("a.sdb")


@case
def no_lsm_page_locks_the_file():
    data = lsm()
    tree = holding(data, b"in-run")[0].tree
    for part in parts(data):
        if part.role != "extent" and (part.tree or 0) & 0x7fffffff != tree:
            continue
        wipe(data, part)
        assert recover()["lost"] == (part.role != "filter")
        if part.role == "filter":
            assert sdb("kv", "get", "bad.sdb", "c", "kept") == "old"
        run("kv", "put", "bad.sdb", "c", "k" * 2000, "x")
        run("bad.sdb", "delrange c --from a --to z")
        assert sdb("bad.sdb", "INSERT INTO other VALUES (1); SELECT sum(a) FROM other") == "43"
        wipe(data, part)
        sdb("bad.sdb", "drop c")
        sdb("check", "bad.sdb")


@case
def settings_and_newest_values_are_kept():
    lsm()
    sdb("kv", "put", "--compression", "zstd", "a.sdb", "z", "k", "v")
    shutil.copy("a.sdb", "bad.sdb")
    assert recover()["findings"] == []
    assert sdb("kv", "scan", "new.sdb", "c") == sdb("kv", "scan", "a.sdb", "c")
    sdb("kv", "put", "new.sdb", "c", "later", "v")
    for key in "kept", "large", "later":
        assert sdb("kv", "ttl", "new.sdb", "c", key) != "for ever"
    assert json.loads(sdb("stat", "--json", "new.sdb", "c"))["engine"] == "lsm"
    assert "zstd" in sdb("stat", "new.sdb", "z")


@case
def a_write_to_a_damaged_page_is_refused():
    data = tables()
    wipe(data, *holding(data, b"500  "))
    for write in "INSERT INTO t(b) VALUES ('marker0500')", "DELETE FROM t WHERE id = 500":
        assert b"corrupt" in run("bad.sdb", write).stderr
        assert sdb("bad.sdb", "SELECT a FROM other") == "42"


@case
def reindex_repairs_each_kind_of_index():
    tables()
    sdb("a.sdb", "CREATE TABLE d(body, shape); CREATE INDEX f ON d USING fulltext(body);"
        "CREATE INDEX g ON d USING spatial(shape);"
        "INSERT INTO d VALUES ('some words', ST_Point(1, 2))")
    data = read("a.sdb")
    keep = {holding(data, m)[0].tree for m in (b"marker0500", b"some words", b"CREATE TABLE")}
    sdb("a.sdb", "DROP TABLE other")
    data = read("a.sdb")
    wipe(data, *[p for p in parts(data) if p.tree and p.tree not in keep])
    assert recover()["lost"] == 0
    sdb("bad.sdb", "BEGIN; REINDEX; ROLLBACK")
    assert run("check", "bad.sdb").returncode == 1
    assert sdb("bad.sdb", "REINDEX i; REINDEX d; REINDEX binary; PRAGMA integrity_check") == "ok"
    sdb("check", "bad.sdb")
    sdb("backup", "bad.sdb", "copy.sdb")
    assert b"UNIQUE" in run("copy.sdb", "INSERT INTO t(a) VALUES ('unique7')").stderr


@case
def another_process_follows_a_reindex():
    tables()
    assert sdb("a.sdb", "PRAGMA integrity_check", f".system {SDB} a.sdb REINDEX",
               "INSERT INTO t(a) VALUES (0); PRAGMA integrity_check") == "ok\nok"


@case
def a_leaf_costs_exactly_the_listed_rows():
    data = tables()
    wipe(data, *holding(data, b"marker0500"))
    finding, = recover()["findings"]
    assert (finding["type"], finding["table"]) == ("lost", "t")
    low, high = (int(finding[k].ljust(16, "0"), 16) - 2**63 for k in ("from_hex", "before_hex"))
    assert low <= 500 < high < low + 200
    assert sdb("new.sdb", "SELECT * FROM t") == sdb(
        "a.sdb", f"SELECT * FROM t WHERE id < {low} OR id >= {high} ORDER BY id")
    assert sdb("new.sdb", "PRAGMA integrity_check") == "ok"


@case
def tables_with_a_method_are_consistent_again():
    fill = ROWS + "INSERT INTO m{} SELECT {} FROM s;"
    for script in (
            "TABLE m(a, b) ENGINE = COLUMN;" + fill.format("", "i, sin(i)"),
            "TABLE m(time TIMESTAMP, h TEXT, v REAL) ENGINE = SERIES;"
            "CREATE VIRTUAL TABLE r USING series_rollup(m, '1h');" +
            fill.format("", "datetime(i, 'unixepoch'), 'h' || (i % 100), sin(i)"),
            "VIRTUAL TABLE m USING fts5(a);" + fill.format("", "'w' || i"),
            'VIRTUAL TABLE "m" USING rtree(id, a, b);' + fill.format("", "i, i, i"),
            "VIRTUAL TABLE m USING collection;" + fill.format("(doc)", "json_object('_id', i)"),
            "VIRTUAL TABLE m USING graph;" + fill.format("(id)", "i") +
            fill.format("(type, source, target)", "'T', i, 1001 - i")):
        sdb("a.sdb", "CREATE " + script + "VACUUM")
        if "COLUMN" in script:
            sdb("a.sdb", "INSERT INTO m VALUES (0, 0)")
        data, rows = read("a.sdb"), set(sdb("a.sdb", "SELECT * FROM m").splitlines())
        victims = [p for p in parts(data) if p.role in ("leaf", "extent", "compressed")
                   and p not in holding(data, b"CREATE ")]
        saved = set()
        for part in victims if FULL else victims[:2] + victims[-1:]:
            wipe(data, part)
            assert recover()["findings"], (script, part)
            saved |= set(sdb("new.sdb", "SELECT * FROM m").splitlines())
        rows |= {row.replace("|T|", "||") for row in rows}  # a graph can lose a type name
        assert saved and saved <= rows, script
        os.remove("a.sdb")


@case
def inner_pages_and_one_superblock_cost_nothing():
    data = tables()
    wipe(data, parts(data)[0], *with_role(data, "inner"))
    report = recover()
    assert (report["lost"], report["uncertain"]) == (0, 0)
    assert sdb("new.sdb", ".dump") == sdb("a.sdb", ".dump")


@case
def pages_are_found_without_superblocks_or_map():
    data = tables()
    for role in "superblock", "directory", "map":
        wipe(data, *with_role(data, role))
        assert bool(recover()["uncertain"]) == (role == "superblock"), role
        assert sdb("new.sdb", ".dump") == sdb("a.sdb", ".dump"), role


@case
def rows_outlive_their_schema_and_catalog():
    data = tables()
    wipe(data, *holding(data, b"CREATE TABLE"))
    recover()
    assert sdb("new.sdb", "SELECT count(c2) FROM lost_and_found_t_1") == "1000"
    wipe(data, *with_role(data, "catalog"))
    recover()
    everything = ".schema", "SELECT * FROM t, other ORDER BY id"
    assert sdb("new.sdb", *everything) == sdb("a.sdb", *everything)
    wipe(data, *with_role(data, "catalog"), *holding(data, b"CREATE TABLE"))
    recover()
    tree = holding(data, b"marker0500")[0].tree
    assert sdb("kv", "count", "new.sdb", f"lost+found/{tree}") == "1000"


def recover_without_schema_sector(sector):
    """Zeroes a sector of the schema's leaf, and returns the messages of the uncertain findings."""
    data = read("a.sdb")
    leaf, = holding(data, b"CREATE TABLE")
    wipe(data, leaf._replace(offset=leaf.offset + 512 * sector, size=512))
    return "\n".join(f["message"] for f in recover()["findings"] if f["type"] == "uncertain")


def found_definitions():
    return sdb("kv", "scan", "new.sdb", "lost+found/sql/schema")


@case
def dropped_triggers_and_views_stay_inactive():
    sdb("a.sdb", "CREATE TABLE t(a); CREATE TABLE u(a); INSERT INTO u VALUES (1), (2);"
        "CREATE VIEW v AS SELECT 1; CREATE TRIGGER wipe AFTER INSERT ON t BEGIN DELETE FROM u; END;"
        "CREATE TABLE w(a)")
    sdb("a.sdb", "DROP TRIGGER wipe; DROP VIEW v")
    uncertain = recover_without_schema_sector(0)
    for name in "table t", "table u", "table w", "view v", "trigger wipe":
        assert f"{name} may be outdated or dropped" in uncertain, name
    assert sdb("new.sdb", ".schema") == sdb("a.sdb", ".schema")
    assert sdb("new.sdb", "INSERT INTO t VALUES (1); SELECT count(*) FROM u") == "2"
    assert "DELETE FROM u" in found_definitions() and "SELECT 1" in found_definitions()


@case
def definitions_with_a_slot_stay_active():
    sdb("a.sdb", f"CREATE TABLE first(a /* {'x' * 600} */); CREATE VIEW v AS SELECT 7")
    assert "view v" not in recover_without_schema_sector(15)
    assert sdb("new.sdb", "SELECT * FROM v") == "7"


@case
def an_outdated_definition_does_not_shift_columns():
    for *changes, row in (("RENAME a TO aaaa", "DROP b", "1|3"),
                          ("RENAME a TO aaaa", "RENAME b TO bbbb", "1|2|3"),
                          ("RENAME a TO x", "DROP b; ALTER TABLE t RENAME c TO ccc", "1|3")):
        sdb("a.sdb", "CREATE TABLE t(a,b,c); CREATE TABLE u(a); INSERT INTO t VALUES (1, 2, 3);"
            "CREATE TABLE w(a); INSERT INTO w VALUES (4)")
        for change in changes:
            sdb("a.sdb", "ALTER TABLE t " + change)
        assert "table t may be outdated or dropped" in recover_without_schema_sector(15)
        assert sdb("new.sdb", ".schema t") == "", changes
        assert sdb("new.sdb", "SELECT * FROM lost_and_found_t_1, w") == row + "|4"
        assert "CREATE TABLE t(" in found_definitions()
        os.remove("a.sdb")


@case
def an_unconfirmed_definition_must_have_the_columns_of_its_rows():
    sdb("a.sdb", "CREATE TABLE t(a, b, c); INSERT INTO t VALUES (1, 2, 3)")
    sdb("a.sdb", "ALTER TABLE t DROP b")
    data = read("a.sdb")
    wipe(data, *holding(data, b"CREATE TABLE"))
    assert any("the rows have other columns" in f["message"] for f in recover()["findings"])
    assert sdb("new.sdb", "SELECT * FROM lost_and_found_t_1") == "1|3"


@case
def a_definition_from_the_log_is_certain():
    sdb("a.sdb", "CREATE TABLE t(a, b); INSERT INTO t VALUES (1, 2)")
    sdb("a.sdb", "ALTER TABLE t ADD c DEFAULT 3",
        ".system cp a.sdb crashed.sdb && cp -R a.sdb-wal bad.sdb-wal")
    os.replace("crashed.sdb", "a.sdb")
    assert "table t" not in recover_without_schema_sector(0)
    assert sdb("new.sdb", "SELECT * FROM t") == "1|2|3"


@case
def the_dialect_outlives_a_repair():
    sdb("a.sdb", "PRAGMA dialect = standard", "CREATE TABLE t(a TEXT)",
        "INSERT INTO t VALUES ('marker')")
    data = read("a.sdb")
    wipe(data, *holding(data, b"marker"))
    assert [f.get("table") for f in recover()["findings"]] == ["t"]
    assert sdb("new.sdb", "PRAGMA dialect") == "standard"


@case
def a_catalog_entry_without_a_slot_is_reported():
    sdb("kv", "put", "a.sdb", "things", "k", "v")
    data = read("a.sdb")
    wipe(data, with_role(data, "catalog")[0]._replace(size=512))
    assert any((f["type"], f.get("keyspace")) == ("uncertain", "things") and
               "dropped" in f["message"] for f in recover()["findings"])


@case
def the_limit_of_the_searches_is_reported():
    sdb("a.sdb", "CREATE TABLE t(a);" + ROWS +
        "INSERT INTO t SELECT printf('marker%1100s', '') FROM s")
    data = read("a.sdb")
    leaves = holding(data, b"marker")
    for count in 1, 130:  # the search for a flipped bit hashes 512 MiB for each
        wipe(data, *leaves[:count])
        assert ("limit of 64 GiB" in recover()["findings"][-1]["message"]) == (count > 1)


@case
def rows_that_fit_two_tables_are_given_to_neither():
    sdb("a.sdb", "CREATE TABLE a(x); CREATE TABLE b(x); CREATE TABLE c(x, y);"
        "INSERT INTO a VALUES (1); INSERT INTO b VALUES (2); INSERT INTO c VALUES (3, 4)")
    data = read("a.sdb")
    wipe(data, *with_role(data, "catalog"))
    recover()
    assert sdb("new.sdb", "SELECT x FROM a; SELECT x FROM b; SELECT x FROM c") == "3"
    found = sdb("new.sdb", "SELECT name FROM sqlite_schema WHERE name GLOB 'lost_and_found_*'")
    assert [sdb("new.sdb", f"SELECT * FROM {name}") for name in found.split()] == ["1", "2"]


@case
def a_bad_sector_in_a_superblock_costs_no_commit_after_a_crash():
    tables()
    sdb("a.sdb", "UPDATE t SET b = 1; PRAGMA wal_checkpoint(TRUNCATE)", "UPDATE t SET b = 2",
        "PRAGMA wal_checkpoint(TRUNCATE)", "INSERT INTO other VALUES (1)",
        ".system cp a.sdb crashed.sdb && cp -R a.sdb-wal bad.sdb-wal")
    data = read("crashed.sdb")
    for at in 0, 512, 3584, 4096, 4608, 7680:
        write_bad(data[:at] + b"#" * 512 + data[at + 512:])
        report = recover()
        assert (report["lost"], report["uncertain"]) == (0, 0), (at, report)
        assert sdb("new.sdb", ".dump") == sdb("a.sdb", ".dump"), at


@case
def fuzzed_metadata_and_truncation_give_a_sound_file():
    data, rng = tables(), random.Random(1)
    victims = parts(data)[2:4] + with_role(data, "catalog") + holding(data, b"CREATE TABLE")
    for _ in range(150 if FULL else 10):
        bad = bytearray(data)
        for part in rng.sample(victims, rng.randint(1, 2)):
            used = [at for at in range(part.offset, part.offset + part.size) if data[at]]
            for at in rng.sample(used, 3):
                bad[at] = rng.randrange(256)
        write_bad(bad if rng.randrange(5) else bad[:rng.randrange(8192, len(bad))])
        recover()


@case
def an_lsm_table_larger_than_the_cache_is_copied():
    sdb("--cache", "1M", "a.sdb", "CREATE TABLE t(a UNIQUE, b) ENGINE = LSM;" + ROWS +
        "INSERT INTO t SELECT i, randomblob(1500) FROM s; VACUUM; DELETE FROM t WHERE a % 7 = 0;"
        "REINDEX; UPDATE t SET b = 1 WHERE a % 5 = 0")
    sdb("recover", "--cache", "1M", "a.sdb", "new.sdb")
    sdb("check", "new.sdb")
    assert sdb("new.sdb", ".dump") == sdb("a.sdb", ".dump")


@case
def the_log_is_replayed_and_a_missing_one_is_listed():
    tables()
    sdb("a.sdb", "INSERT INTO other VALUES (1); CREATE TABLE late AS SELECT 7",
        ".system cp a.sdb bad.sdb && cp -R a.sdb-wal bad.sdb-wal")
    assert recover()["commits"] >= 2
    assert sdb("new.sdb", ".dump") == sdb("a.sdb", ".dump")
    shutil.rmtree("bad.sdb-wal")
    assert "log is missing" in recover()["findings"][0]["message"]
    sdb("a.sdb", "DELETE FROM other; PRAGMA wal_checkpoint(TRUNCATE)", ".system cp a.sdb bad.sdb")
    assert recover()["findings"] == []


@case
def the_shell_recovers_a_file_that_does_not_open():
    data = bytearray(tables())
    data[with_role(data, "catalog")[0].offset + 100] ^= 1
    write_bad(data)
    assert run("bad.sdb", "SELECT 1").returncode == 1
    sdb("piped.sdb", stdin=sdb("bad.sdb", ".recover").encode())
    sdb("bad.sdb", ".recover named.sdb")
    assert sdb("piped.sdb", ".dump") == sdb("named.sdb", ".dump") == sdb("a.sdb", ".dump")
    assert sdb("a.sdb", ".recover", "SELECT a FROM other").endswith("COMMIT;\n42")


def chunked():
    """Each row has three chunks, and the middle one has a marker."""
    sdb("a.sdb", "CREATE TABLE t(id INTEGER PRIMARY KEY, name UNIQUE, data);" + ROWS +
        "INSERT INTO t SELECT i, 'name' || i, printf('%20000smiddle%d%20000s', '', i, '') "
        "FROM s LIMIT 3")
    return read("a.sdb")


def lost_rows(report):
    return [f["message"] for f in report["findings"] if f.get("keyspace") == "sql/t/1"]


@case
def a_lost_chunk_costs_its_row():
    data = chunked()
    wipe(data, *holding(data, b"middle2"))
    assert sdb("bad.sdb", "SELECT name FROM t WHERE id = 2") == "name2"
    assert b"corrupt" in run("bad.sdb", "SELECT hex(data) FROM t").stderr
    assert lost_rows(recover()) == ['column "data" of row 2: chunk 1 is missing or unreadable']
    assert sdb("new.sdb", "SELECT group_concat(name || trim(data)) FROM t",
               "PRAGMA integrity_check").split() == ["name1middle1,name3middle3", "ok"]
    assert "name2" in sdb("kv", "scan", "new.sdb", "lost+found/sql/t/1")
    assert sdb("kv", "count", "new.sdb", "lost+found/sql/t/1+chunks") == "2"


@case
def chunks_outlive_their_definition_but_not_their_row():
    data = chunked()
    wipe(data, *holding(data, b"CREATE TABLE"))
    recover()
    assert sdb("new.sdb", "SELECT trim(c2) FROM lost_and_found_t_1 WHERE rowid = 3") == "middle3"
    wipe(data, *holding(data, b"name2"))
    recover()
    assert sdb("kv", "count", "new.sdb", "lost+found/sql/t/1+chunks") == "9"


@case
def wrong_chunks_in_sound_pages_are_found():
    def key(row, number):
        return f"--force sql/t/1+chunks x'80{row:014x}0002{number:08x}'"

    write_bad(chunked())
    sdb("bad.sdb", stdin=f"del {key(1, 0)}\nput {key(2, 2)} short\nput {key(3, 0)} {'x' * 16384}\n"
        f"put {key(3, 3)} extra\nput {key(4, 0)} extra\n".encode())
    problems = ['column "data" of row 1: chunk 0 is missing or unreadable',
                'column "data" of row 2: chunk 2 has 5 bytes instead of 7239',
                'column "data" of row 3: its chunks do not match its digest',
                "chunk 3 in slot 2 of row 3 is orphaned", "chunk 0 in slot 2 of row 4 is orphaned"]
    lines = [f"table t: {problem}" for problem in problems]
    assert sdb("bad.sdb", "PRAGMA integrity_check").split("\n") == lines
    assert json.loads(run("check", "--json", "bad.sdb").stdout)["problems"] == lines
    assert lost_rows(recover()) == problems[:3]
    sdb("bad.sdb", "drop --force sql/t/1+chunks")
    assert "missing" in sdb("bad.sdb", "PRAGMA quick_check")
    assert run("check", "bad.sdb").stdout.count(b"chunk 0 is missing") == 3
    assert len(lost_rows(recover())) == 3


@case
def refusals_change_and_leave_no_file():
    data = tables()
    write_bad(b"no database" * 2000)
    for source, target, why in (("a.sdb", "a.sdb", b"exists"), ("a.sdb", "bad.sdb", b"exists"),
                                ("bad.sdb", "new.sdb", b"not an sdb"), ("no", "new.sdb", b"no")):
        done = run("recover", source, target)
        assert done.returncode == 1 and why in done.stderr, done
    assert read("a.sdb") == data and read("bad.sdb") == b"no database" * 2000
    assert b"open for writing" in run("a.sdb", f".system {SDB} recover a.sdb new.sdb").stderr
    assert sorted(os.listdir()) == ["a.sdb", "bad.sdb"]


main(CASES)
