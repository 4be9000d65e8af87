#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# backup.sh: backup, restore, check, stat and checkpoint.
. "${srcdir:-.}/tests/lib/tap.sh"

seq 2000 >list.txt
run "$sdb" import t.sdb numbers list.txt
run "$sdb" check t.sdb
like "$status:$out" "0:sound: 2,000 entries in 1 keyspace;*" "check says sound, and what it read"
run "$sdb" check t.sdb --json
like "$status:$out" '0:{"problems":\[\],"outcome":"sound","keyspaces":1,"entries":2000,*}' "as JSON"
run "$sdb" stat t.sdb
like "$status:$out" "0:*keyspaces*1*" "stat"
run "$sdb" stat t.sdb --json
like "$status:$out" '0:{"backend":"*"keyspaces":1,*}' "stat as JSON"
run "$sdb" checkpoint t.sdb
like "$status:$out" "0:*checkpoint written: *" "checkpoint"

# ---- backup -------------------------------------------------------------------------------------
run "$sdb" backup t.sdb b.sdb
like "$status:$out" "0:backed up to b.sdb: *" "backup"
run "$sdb" kv get b.sdb numbers 77
is "$out" 77 "is a database"
run "$sdb" backup t.sdb b.sdb
is "$status" 1 "is not written over"
run "$sdb" backup t.sdb j.sdb --json
like "$status:$out" '0:{"bytes":*,"seconds":*}' "backup as JSON"
run "$sdb" restore j.sdb j2.sdb --json
like "$status:$out" '0:{"seconds":*}' "restore as JSON"
run "$sdb" checkpoint j2.sdb --json
like "$status:$out" '0:{"recovered_commits":0,"recovery_ms":0,"seconds":*}' "checkpoint as JSON"
run "$sdb" backup t.sdb nowhere/b.sdb
is "$status" 1 "nor into a folder that is not there"
printf 'put numbers 1 changed\n.backup c.sdb\n.check\nput numbers 1 again\n' >script
"$sdb" t.sdb <script >.out 2>.err
is $? 0 "backup and check from within the shell"
like "$(cat .out)" "backed up to c.sdb: *sound: 2,000 entries*" "both say so"
run "$sdb" kv get c.sdb numbers 1
is "$out" changed "the copy is as of its instant"

# ---- restore ------------------------------------------------------------------------------------
run "$sdb" restore b.sdb r.sdb
like "$status:$out" "0:restored r.sdb from b.sdb, checked before and after: *" "restore"
run "$sdb" kv get r.sdb numbers 1
is "$out" 1 "brings the old data"
ok "leaves no unfinished file" test -z "$(ls r.sdb.part* 2>/dev/null)"
run "$sdb" restore b.sdb t.sdb
like "$status:$err" "1:*t.sdb already exists; use --force to replace it*" "does not replace a file"
run "$sdb" kv get t.sdb numbers 1
is "$out" again "which is as it was"
run "$sdb" restore b.sdb t.sdb --force
is "$status" 0 "with --force it does"
run "$sdb" kv get t.sdb numbers 1
is "$out" 1 "and that is the backup"
run "$sdb" restore b.sdb b.sdb --force
like "$status:$err" "1:*is the backup itself*" "never itself"
run "$sdb" restore nowhere.sdb x.sdb
is "$status" 1 "a backup that is not there"
ok "makes no file" test ! -e x.sdb
head -c 3000 /dev/urandom >junk
run "$sdb" restore junk x.sdb
is "$status" 1 "a backup that is none"
ok "makes no file either" test ! -e x.sdb
run "$sdb" restore junk t.sdb --force
is "$status" 1 "even with --force"
run "$sdb" kv get t.sdb numbers 1
is "$out" 1 "the old database stays"
"$sdb" kv put own.sdb a k v && "$sdb" backup own.sdb own.sdb-new >/dev/null
"$sdb" kv put own.sdb a k w
is "$("$sdb" kv get own.sdb-new a k)" v "a user's file named FILE-new is not taken for a marker"
echo text >foreign && echo text >foreign-new
run "$sdb" kv put foreign a k v
is "$status:$(cat foreign foreign-new | wc -l)" 1:2 "nor does it let FILE be overwritten"

touch r.sdb-new # as a program that was killed while it made r.sdb leaves it
run "$sdb" restore b.sdb r.sdb --force
is "$status" 0 "restore takes the place of a database that was never finished"
run "$sdb" r.sdb "put numbers new 1" "get numbers 1"
run "$sdb" kv get r.sdb numbers 1
is "$out" 1 "and it is there when it is opened for writing"
mkdir b.sdb-wal
run "$sdb" restore b.sdb x.sdb
like "$status:$err" "1:*is not a backup: it is in use*" "a database with its log is no backup"
rmdir b.sdb-wal

# ---- deleted data -------------------------------------------------------------------------------
"$sdb" d.sdb "CREATE VIRTUAL TABLE f USING fts5(v); INSERT INTO f VALUES ('swordfish'), ('kept');
    DELETE FROM f WHERE rowid = 1" >/dev/null
"$sdb" backup d.sdb pages.sdb >/dev/null
ok "a backup of pages has the deleted row" grep -q ordfish pages.sdb
run "$sdb" backup d.sdb clean.sdb --clean
is "$status:$(grep -c ordfish clean.sdb):$("$sdb" clean.sdb "SELECT * FROM f('kept')")" 0:0:kept \
    "a clean backup does not"
run "$sdb" backup d.sdb clean.sdb --clean --incremental
like "$status:$err" "2:*cannot be used together*" "and cannot be incremental"
run "$sdb" export d.sdb d.dump --format dump
"$sdb" import loaded.sdb d.dump --format dump >/dev/null
is "$status:$(grep -c ordfish d.dump):$("$sdb" loaded.sdb "SELECT * FROM f('kept')")" 0:0:kept \
    "nor does a binary dump"
is "$("$sdb" d.sdb .dump | grep -c 'ordfish\|6f726466697368\|6F726466697368')" 0 "or an SQL dump"
"$sdb" kv put d.sdb k a 1
"$sdb" backup d.sdb merged.sdb --clean >/dev/null
"$sdb" kv put d.sdb k a 2 --archive d-archive
run "$sdb" restore merged.sdb rolled.sdb --archive d-archive
like "$status:$err" "1:*has no log for the backup*is a new database if deleted rows*" \
    "a copy that was merged is not rolled forward"
run "$sdb" backup d.sdb merged.sdb --incremental
like "$status:$err" "1:*is not a backup of*is a new database if deleted rows*" "or updated"
"$sdb" archive forget d.sdb >/dev/null
ok "the database was only read" grep -q ordfish d.sdb
run "$sdb" vacuum d.sdb
is "$status:$err:$(grep -c ordfish d.sdb)" 0::0 "a vacuum erases it"

"$sdb" kv put logged.sdb k a 1 --archive a-archive
"$sdb" logged.sdb "CREATE VIRTUAL TABLE f USING fts5(v);
    INSERT INTO f VALUES ('swordfish'), ('kept'); DELETE FROM f WHERE rowid = 1" >/dev/null
run "$sdb" backup logged.sdb a-base.sdb --clean
is "$status:$err:$(grep -c ordfish a-base.sdb)" 0::0 "an archived database is merged in place"
"$sdb" logged.sdb "INSERT INTO f VALUES ('later')"
run "$sdb" restore a-base.sdb a-rolled.sdb --archive a-archive
is "$status:$("$sdb" a-rolled.sdb "SELECT * FROM f('later')")" 0:later "and its copy rolls forward"
run "$sdb" -readonly -file-access logged.sdb "VACUUM INTO 'a-clean.sdb'"
is "$status:$err" 0: "a read-only source needs no merge while nothing is deleted"
"$sdb" logged.sdb "DELETE FROM f WHERE v = 'kept'"
run "$sdb" -readonly -file-access logged.sdb "VACUUM INTO 'a-warned.sdb'"
like "$status:$(grep -c kept a-warned.sdb):$err" "0:0:*the copy is a new database*read-only*" \
    "and otherwise its copy is merged, and leaves the archive"
run "$sdb" -readonly -file-access a-warned.sdb "VACUUM INTO 'a-public.sdb'"
is "$status:$err:$(grep -c kept a-public.sdb)" 0::0 "a copy has no archive of its own to keep"
"$sdb" logged.sdb "ALTER TABLE f RENAME TO g"
run "$sdb" backup logged.sdb a-renamed.sdb --clean
like "$status:$err" "1:*could not be rolled forward*old name of g*VACUUM INTO*" \
    "a clean backup is refused if its archive needs an old name"

# ---- old names ----------------------------------------------------------------------------------
"$sdb" n.sdb "CREATE TABLE hush_a(hush_b UNIQUE, c, hush_d); CREATE INDEX hush_e ON hush_a(c);
    INSERT INTO hush_a VALUES (1, zeroblob(9000), 2); CREATE VIEW hush_f AS SELECT 1;
    CREATE TABLE hush_g(a); CREATE VIRTUAL TABLE hush_h USING fts5(v);
    INSERT INTO hush_h VALUES ('word'); DROP INDEX hush_e; DROP VIEW hush_f; DROP TABLE hush_g;
    ALTER TABLE hush_a RENAME hush_b TO b; ALTER TABLE hush_a DROP hush_d;
    ALTER TABLE hush_a RENAME TO a; ALTER TABLE hush_h RENAME TO h;
    CREATE VIRTUAL TABLE g USING graph;
    INSERT INTO g(id, labels) VALUES (1, '[\"Kept\"]'), (2, '[\"hush_i\"]');
    DELETE FROM g WHERE id = 2"
"$sdb" n.sdb "VACUUM INTO 'n-vacuum.sdb'"
"$sdb" backup n.sdb n-clean.sdb --clean >/dev/null
"$sdb" export n.sdb n.dump >/dev/null
"$sdb" import n-loaded.sdb n.dump >/dev/null
for copy in n-vacuum.sdb n-clean.sdb n-loaded.sdb; do
    is "$(grep -c hush "$copy"):$("$sdb" "$copy" "SELECT length(c), v FROM a, h('word') WHERE b = 1;
        SELECT labels ->> 0 FROM g; PRAGMA integrity_check" | xargs)" "0:9000|word Kept ok" \
        "$copy has the rows, and no old name"
done
is "$(grep -c hush n.dump)" 0 "nor has the binary dump one"
done_testing
