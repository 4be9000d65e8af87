# SPDX-License-Identifier: Apache-2.0
"""Runs every operation on every registered kind of data. Usage: kind_matrix.py SDB NAME BACKUP"""
import pathlib
import re
import shutil
import subprocess
import sys

import every_kind
from every_kind import KINDS, PROJECTION, serve

SDB, _, BACKUP = sys.argv[1:]
TOP = pathlib.Path(__file__).parents[3]
FORMATS = ("backup", "dump", "sqlite", "sync")


def sdb(*arguments, **options):
    return every_kind.run(SDB, *arguments, **options)


REGISTERED = {row["kind"]: row for row in every_kind.json_rows(sdb("kinds", "--json")[0])}


def held_by(column):
    return [name for name in KINDS if REGISTERED[name][column] == "yes"]


def assert_whole(file, column, expected=None):
    names = held_by(column)
    listed, contents = every_kind.items(SDB, file), every_kind.contents(SDB, file, names)
    for name in names:
        assert sorted(listed.get(name, [])) == sorted(ITEMS[name]), (file, name, listed.get(name))
        assert contents[name] == (expected or CONTENTS)[name], (file, name)
    assert sdb("check", file)[0].startswith(b"sound")


def assert_names_omissions(notices, column):
    for name in set(KINDS) - {"crdts"}:
        noun = "sharded keyspace" if name == "sharded-keyspaces" else name
        is_named = re.search(f'the {noun} ".*{KINDS[name].item}".*; .', notices)
        assert bool(is_named) == (name not in held_by(column)), (name, column, notices)


def every_kind_is_covered_and_documented():
    assert set(REGISTERED) == set(KINDS) == set(ITEMS), set(REGISTERED) ^ set(ITEMS)
    for name, kind in KINDS.items():
        assert any(item.endswith(kind.item) for item in ITEMS[name]), (name, ITEMS[name])
        assert bool(CONTENTS[name]) == bool(kind.query or kind.keyspaces), name
    documented = {}
    for line in (TOP / "docs/engine/operations.md").read_text().splitlines():
        cells = [cell.strip() for cell in line.split("|")[1:-1]]
        for name in re.findall("`(.*?)`", cells[0]) if len(cells) == 8 else []:
            documented[name] = [cell == "yes" for cell in cells[1:5]]
    assert documented == {name: [row[each] == "yes" for each in FORMATS]
                          for name, row in REGISTERED.items()}


def all_storage_has_a_kind():
    assert ITEMS["other-internal-keyspaces"] == ["sdb/later"]
    source = "".join(path.read_text() for top in ("index", "services", "sql-lite-frontend")
                     for path in (TOP / top).rglob("*.[ch]"))
    names = set(re.findall(r'(?:#define \w*(?<!CHANNEL)|=) \{?"(sdb/[\w/-]+)"', source))
    names -= {"sdb/receipts", "sdb/replication", "sdb/prepared"}  # the engine's, without a handle
    assert len(names) > 20
    sdb("names.sdb", *(f"put {name}{'x' * name.endswith('/')} zz 1" for name in names))
    assert not every_kind.json_rows(
        sdb("kinds", "names.sdb", "other-internal-keyspaces", "--json")[0])
    claimed = " ".join(re.findall(r"\.methods = KIND_NAMES\((.*?)\)", source))
    stored = [re.search(r'\.name = ("\w+")', body)[1]
              for body in re.findall(r"const struct method \w+ = \{(.*?)\};", source, re.S)
              if re.search(r"\.(write|is_index|is_engine) =", body)
              and re.search(r'\.name = "\w', body)]
    assert len(stored) >= 5 and all(name in claimed for name in stored), (stored, claimed)


def copies_without_shards_or_drives_are_refused():
    for file, lack in (("all.sdb", ""), ("local.sdb", "object-drives"), ("shards.sdb", "sharded")):
        for command in (["backup", file, "no.sdb"], ["backup", file, "no.sdb", "--incremental"],
                        ["backup", file, "no.sdb", "--clean"], ["export", file, "no.dump"],
                        [file, ".backup no.sdb"], [file, ".save no.sdb"], [file, ".dump"],
                        [file, ".dump --sqlite"], [file, "export no.dump"],
                        [file, "VACUUM INTO 'no.sdb'"]):
            text, refusal = sdb(*command, status=1)
            assert f"would lack the {lack}" in refusal and "--partial" in refusal, refusal
            assert not text and not list(pathlib.Path().glob("no.*")), command


def backups_are_whole():
    for number, command in enumerate([["backup", "all.sdb", "{}", "--partial"],
                                      ["all.sdb", ".save --partial {}"],
                                      ["all.sdb", ".backup --partial {}"],
                                      ["backup", "all.sdb", "{}", "--clean", "--partial"]]):
        copy = f"backup{number}.sdb"
        assert_names_omissions(sdb(*(word.format(copy) for word in command))[1], "backup")
        assert_whole(copy, "backup")
    assert "the snapshots" in sdb("alone.sdb", "VACUUM INTO 'vacuumed.sdb'")[1]
    assert_whole("vacuumed.sdb", "backup", every_kind.contents(SDB, "alone.sdb"))


def sqlite3_backup_is_whole_or_fails():
    sdb("online.sdb", "CREATE TABLE old(a); SELECT queue_create('old')", "put old key value")
    for _ in range(2):
        subprocess.run([BACKUP, "alone.sdb", "online.sdb"], check=True)
        assert_whole("online.sdb", "dump", every_kind.contents(SDB, "alone.sdb"))
    for file, lack in (("shards.sdb", 'sharded keyspace "bank"'), ("local.sdb", "object-drives")):
        refusal = every_kind.run(BACKUP, file, "refused.sdb", status=1)[1]
        assert f"would lack the {lack}" in refusal, refusal
        assert not every_kind.items(SDB, "refused.sdb")


def sql_dump_is_whole():
    text, notices = sdb("all.sdb", ".dump --partial")
    assert_names_omissions(notices, "dump")
    assert sdb("text.sdb", stdin=text) == (b"", "")
    assert_whole("text.sdb", "dump")
    sdb("text.sdb", PROJECTION, "SELECT events_append('cart-1', 'Paid'), queue_send('work', 'b')")
    assert sdb("text.sdb", "SELECT count(*) FROM totals",
               "SELECT count(*) FROM queue_messages('work')")[0] == b"2\n2\n"


def projection_is_defined_over_a_copy_of_its_tables():
    sdb("tables.sdb", stdin=sdb("all.sdb", ".dump %")[0])
    sdb("tables.sdb", PROJECTION, PROJECTION)
    assert sdb("tables.sdb", "SELECT count(*) FROM totals",
               "SELECT count(*) FROM sdb_projection_1_totals")[0] == b"0\n1\n"


def binary_dump_is_whole():
    assert_names_omissions(sdb("export", "all.sdb", "all.dump", "--partial")[1], "dump")
    sdb("import", "binary.sdb", "all.dump")
    assert_whole("binary.sdb", "dump")
    sdb("used.sdb", "SELECT queue_create('work'), queue_send('work', 'mine')")
    assert "overwrite the queues" in sdb("import", "used.sdb", "all.dump", status=1)[1]
    assert every_kind.items(SDB, "used.sdb") == {"queues": ["work"]}
    sdb("import", "one.sdb", "renamed", "-", "--format=dump",
        stdin=sdb("export", "all.sdb", "packed", "-", "--format=dump")[0])
    assert b"restore_keyspace='2,3,2,7,0,renamed'" in sdb("one.sdb", ".dump")[0]


def sqlite_export_names_what_it_lacks():
    notices = sdb("export", "all.sdb", "all.db", "--partial", status=None)[1]
    if "built without libsqlite3" in notices:
        return
    assert_names_omissions(notices, "sqlite")
    sdb("import", "back.sdb", "all.db")
    names = held_by("sqlite")
    assert every_kind.contents(SDB, "back.sdb", names) == {name: CONTENTS[name] for name in names}


def sync_and_keyspace_export_name_what_they_lack():
    shutil.copy("all.sdb", "a.sdb")
    assert_names_omissions(sdb("sync", "a.sdb", "b.sdb")[1], "sync")
    sdb("sync", "a.sdb", "b.sdb", "counters")
    assert every_kind.contents(SDB, "b.sdb", ["crdts"])["crdts"] == CONTENTS["crdts"]
    assert sdb("kv", "get", "b.sdb", "packed", "key")[0] == b"value\n"
    with serve(SDB, "--no-auth", database="binary.sdb") as server:
        remote = sdb("sync", f"http://{server.address}", "c.sdb", "redis")[1]
        shared = sdb("binary.sdb", ".dump --partial")[0]
    assert b"restore_keyspace='2,3,2,7,0,packed'" in shared
    for notices in (remote, sdb("sync", "a.sdb", "b.sdb", "redis")[1],
                    sdb("export", "a.sdb", "redis", "redis.jsonl")[1]):
        assert 'redis-hashes "cart"' in notices and 'streams "orders"' in notices, notices
    assert "expiry times" in sdb("export", "a.sdb", "expiring", "expiring.csv")[1]
    assert sdb("export", "a.sdb", "counters", "counters.csv")[1] == ""


def vacuum_keeps_everything():
    for command in (["vacuum", "small.sdb"], ["small.sdb", "VACUUM"]):
        shutil.copy("all.sdb", "small.sdb")
        notices = sdb(*command)[1].splitlines()
        assert len(notices) == 1 and "a named snapshot may hold it" in notices[0], notices
        assert_whole("small.sdb", "backup")
        assert every_kind.items(SDB, "small.sdb") == ITEMS


def check_finds_damaged_records():
    keys = {"queues": b"work\0m" + bytes(8), "topics-and-streams": b"n\0x", "events": b"ex",
            "jobs": b"jx\0", "sagas": b"tx", "notifications": b"tx", "objects": b"Ofiles\0x\0",
            "redis-hashes": b"hx"}
    shutil.copy("all.sdb", "bad.sdb")
    for name, key in keys.items():
        sdb("kv", "put", "bad.sdb", KINDS[name].keyspaces[0], key.hex(), "ff", "--hex")
    report = str(sdb("check", "bad.sdb", status=1))
    assert all(f"{name}: key" in report for name in keys), report


def dump_continues_past_damage():
    sdb("torn.sdb", "CREATE TABLE a(x); CREATE TABLE b(x); INSERT INTO a VALUES ('MARKER')",
        "INSERT INTO b VALUES ('intact')", "put c key MARKER", "put d A B")
    path = pathlib.Path("torn.sdb")
    path.write_bytes(path.read_bytes().replace(b"MARKER", b"damage"))
    text, notices = sdb("torn.sdb", ".dump", status=1)
    assert b"'intact'" in text and b"'0,41,42'" in text and b"COMMIT" not in text, text
    assert "table a is damaged" in notices and 'keyspaces in "c"' in notices, notices


def each_kind_is_dropped_or_refused():
    refused = {"module-tables", "crdts", "compression-dictionaries", "snapshots", "objects",
               "prepared-transactions", "object-drives", "sharded-keyspaces", "server-records"}
    shutil.copy("all.sdb", "less.sdb")
    for name in refused:
        assert "cannot drop" in sdb("kinds", "less.sdb", name, "--delete", status=1)[1]
    assert every_kind.items(SDB, "less.sdb") == ITEMS
    sdb("less.sdb", "ROLLBACK PREPARED 'transfer'")
    left = set(KINDS) - {"prepared-transactions"}
    for name in [each for each in reversed(KINDS) if each not in refused]:
        sdb("kinds", "less.sdb", name, "--delete")
        left -= {name, "crdts", "compression-dictionaries"} if name == "keyspaces" else {name}
        assert set(every_kind.items(SDB, "less.sdb")) == left, name
    sdb("check", "less.sdb")
    sdb("less.sdb", "CREATE VIEW of_a_client AS SELECT readfile('pages/tea.md')")
    assert "unsafe use" in sdb("less.sdb", "SELECT * FROM of_a_client", status=1)[1]


every_kind.build(SDB, "local.sdb")
shutil.copy("local.sdb", "all.sdb")
every_kind.add_shard_catalog(SDB, "all.sdb")
shutil.copy("local.sdb", "alone.sdb")
sdb("kv", "del", "alone.sdb", "sdb/objects", "D")  # the list of drives
every_kind.add_shard_catalog(SDB, "shards.sdb")
ITEMS, CONTENTS = every_kind.items(SDB, "all.sdb"), every_kind.contents(SDB, "all.sdb")
for test in (every_kind_is_covered_and_documented, all_storage_has_a_kind,
             copies_without_shards_or_drives_are_refused, backups_are_whole,
             sqlite3_backup_is_whole_or_fails, sql_dump_is_whole,
             projection_is_defined_over_a_copy_of_its_tables, binary_dump_is_whole,
             sqlite_export_names_what_it_lacks, sync_and_keyspace_export_name_what_they_lack,
             vacuum_keeps_everything, check_finds_damaged_records, dump_continues_past_damage,
             each_kind_is_dropped_or_refused):
    print("#", test.__name__, flush=True)
    test()
