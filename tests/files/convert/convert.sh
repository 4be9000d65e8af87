#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# convert.sh: SQLite files in sdb convert, the shell, ATTACH and the drop-in library.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! command -v sqlite3 >/dev/null; then
    skip "there is no sqlite3"
    done_testing
fi
unset SDB_SQLITE_CONVERT
sqlite3 before "PRAGMA synchronous = OFF; CREATE TABLE t(a); INSERT INTO t VALUES('one'), ('two')"
sqlite3 words.db "PRAGMA synchronous = OFF;
    CREATE VIRTUAL TABLE w USING fts4(a, compress=trim, uncompress=trim);
    INSERT INTO w VALUES('text')"
mkdir files tmp
TMPDIR=$work/tmp
export TMPDIR
cp before files/a.db

run "$sdb" files/a.db "SELECT max(a) FROM t"
is "$status:$out" 0:two "the shell reads a SQLite file"
run "$sdb" files/a.db "DELETE FROM t"
like "$status:$err" "1:*sdb convert*read-only*" "and says how to make it writable"
run "$sdb" :memory: "ATTACH 'files/a.db' AS s; CREATE TABLE c AS SELECT * FROM s.t;
    SELECT count(*), (SELECT file LIKE '%/files/a.db' FROM pragma_database_list WHERE name = 's')
    FROM c"
like "$status:$out" "0:2?1" "ATTACH reads it"
run "$sdb" kv put files/a.db k a b
like "$status:$err" "1:*sdb convert files/a.db*" "a command that writes names sdb convert"
ok "none of them changes it" cmp before files/a.db
is "$(find files tmp -mindepth 1)" files/a.db "or leaves a file"

run "$sdb" convert --json files/a.db
like "$status:$out" '0:{"converted":true,"tables":1,"rows":2,"original":"*/a.db.sqlite",*' \
    "sdb convert reports what it did"
ok "and keeps the original" cmp before files/a.db.sqlite
is "$("$sdb" files/a.db "INSERT INTO t VALUES(3); SELECT count(*) FROM t")" 3 "the file is sdb's"
run "$sdb" convert files/a.db
like "$status:$out" "0:*already" "a second conversion does nothing"
run "$sdb" convert words.db
like "$status:$err" '1:*table "w": *compress*; --force*' "compressed FTS4 is refused"
run "$sdb" convert --force words.db
like "$status:$err:$("$sdb" words.db "SELECT c0a FROM w_content")" '0:*skipped table "w"*:text' \
    "--force keeps its text"

# SQLite's shell registers the function sha3, which sdb lacks.
sqlite3 app.db "PRAGMA synchronous = OFF; CREATE TABLE plain(a); INSERT INTO plain VALUES('kept');
    CREATE TABLE hashed(a, b AS (sha3(a)) STORED); INSERT INTO hashed VALUES('x');
    CREATE TABLE keyed(a); INSERT INTO keyed VALUES('y'); CREATE INDEX by_hash ON keyed(sha3(a))"
is "$("$sdb" app.db "SELECT * FROM plain, keyed" 2>/dev/null)" "kept|y" \
    "the other tables of a file with an unsupported one can be read"
for command in .dump '.dump --sqlite' '.dump h%' '.backup out' '.save out' "VACUUM INTO 'out'" \
    'export out --format dump' 'SELECT count(*) FROM hashed'; do
    run "$sdb" app.db "$command"
    like "$status:$out:$(echo out*):$err" '1::out[*]:*cannot read*table "hashed"*sha3*--force*' \
        "$command fails"
done
for command in backup 'backup --clean' 'backup --incremental' 'export --format=dump' \
    'export --sqlite' 'export --table=hashed --format=csv'; do
    # shellcheck disable=SC2086 # a command and its options
    run "$sdb" $command app.db out
    like "$status:$(echo out*):$err" '1:out[*]:*cannot read*table "hashed"*' "sdb $command fails"
done
run "$sdb" :memory: "ATTACH 'app.db' AS s; VACUUM s INTO 'out'"
like "$status:$(echo out*):$err" '1:out[*]:*cannot read*table "hashed"*' "so does a copy by ATTACH"
run "$sdb" app.db '.dump keyed'
like "$status:$err" '1:*cannot read*index "by_hash"*' "and a dump that would lack an index"
run "$sdb" app.db '.dump plain'
like "$status:$out" "0:*'kept'*COMMIT;" "a dump of another table succeeds"

# shellcheck source=tests/sql/sqlite3/shim.sh
. "$top/tests/sql/sqlite3/shim.sh"
run "$sdb" export files/a.db out.sqlite
like "$status:$err" "1:*drop-in*" "an export does not mistake the drop-in library for SQLite"
if ! python3 -c 'import _sqlite3' 2>/dev/null; then
    skip "there is no Python with sqlite3"
    done_testing
fi
cp before b.db
cat >program.py <<'END'
import os, sqlite3
def attempt(call):
    try: print(call())
    except sqlite3.OperationalError as error: print(error)
def rows(connection, table="t"):
    return connection.execute("SELECT count(*) FROM " + table).fetchone()[0]
def is_unchanged(): return open("b.db", "rb").read() == open("before", "rb").read()
attempt(lambda: sqlite3.connect("b.db"))
os.environ["SDB_SQLITE_CONVERT"] = "1"
other = sqlite3.connect(":memory:")
other.execute("ATTACH 'b.db' AS s")
attempt(lambda: other.execute("DELETE FROM s.t"))
reader = sqlite3.connect("file:b.db?mode=ro", uri=True)
print("read", rows(other, "s.t"), rows(reader), is_unchanged())
with sqlite3.connect("b.db") as writer: writer.execute("INSERT INTO t VALUES(3)")
print("written", rows(writer), rows(reader), is_unchanged())
END
run python3 program.py
like "$status:$out" "0:unable to open database file: *'sdb convert */b.db'*SDB_SQLITE_CONVERT=1
*" "the drop-in library names the command"
like "$out" "*
attempt to write a readonly database: *'sdb convert */b.db'
read 2 2 True
*" "ATTACH and a read-only connection leave the file as it is"
like "$out" "*
written 3 3 False" "SDB_SQLITE_CONVERT=1 converts it, and the reader follows"
for call in 'backup(sqlite3.connect(":memory:"))' 'iterdump()'; do
    run python3 -c "import sqlite3; list(sqlite3.connect('file:app.db?mode=ro', uri=True).$call)"
    like "$status:$err" '1:*OperationalError*table "hashed"*' "$call fails for a skipped table"
done
done_testing
