#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# fts_unicode.sh: FTS tables keep SQLite's tokens through conversions and copies, and older tables
# keep theirs. SQLite takes this emoji for a letter, and utf8proc for a separator.
. "${srcdir:-.}/tests/lib/tap.sh"

smile=$(printf '\360\237\245\260')
counts="SELECT (SELECT count(*) FROM t WHERE t MATCH 'great$smile'),
    (SELECT count(*) FROM t WHERE t MATCH 'great')"

# reload FROM TO
reload()
{
    "$sdb" "$1" .dump >dump.sql && "$sdb" "$2" ".read dump.sql"
}

for module in "fts5(a)" "fts5(a, content='')" "fts5(a, content=c, tokenize=porter)" \
    "fts4(a, tokenize=unicode61)" "fts4(a, content='', tokenize=unicode61)"; do
    rm -rf ./*.db* ./*.sdb*
    script="CREATE TABLE c(a); INSERT INTO c VALUES ('thanks$smile'), ('great$smile');
        CREATE VIRTUAL TABLE t USING $module; INSERT INTO t(rowid, a) SELECT rowid, a FROM c"
    is "$("$sdb" new.sdb "$script" "$counts")" "1|0" "$module: a new table has SQLite's tokens"
    reload new.sdb reloaded.sdb
    is "$("$sdb" reloaded.sdb "$counts")" "1|0" "$module: so has its dump"
    "$sdb" new.sdb "VACUUM INTO 'copy.sdb'"
    is "$("$sdb" copy.sdb "$counts")" "1|0" "$module: and its copy"
    if ! python3 -c 'import sqlite3, sys; sqlite3.connect("a.db").executescript(sys.argv[1])' \
        "$script" 2>/dev/null; then
        skip "Python has no SQLite with this module"
        continue
    fi
    run "$sdb" convert a.db
    is "$status:$("$sdb" a.db "$counts")" "0:1|0" "$module: a converted table keeps them"
    case $module in fts5*content*)
        is "$("$sdb" a.db "INSERT INTO t(t, rowid, a) VALUES ('delete', 1, 'thanks$smile');
            SELECT count(*) FROM t('thank*')")" 0 "$module: the delete command finds them"
    esac
done

if ! grep -q 'define HAVE_UTF8PROC' "$build/config.h"; then
    skip "built without utf8proc"
    done_testing
fi

# The dumps of release 0.6.0 have these statements for a row with 'great' and the emoji.
for dump in "fts5(a, content=''); INSERT INTO t(t, rowid, a)
        VALUES ('insert-tokens', 2, '6772656174:0')" \
    "fts4(a, content='', tokenize=unicode61); INSERT INTO t(t, docid)
        VALUES ('insert-tokens=6772656174:0@0', 2)"; do
    rm -rf ./*.sdb*
    "$sdb" old.sdb "CREATE VIRTUAL TABLE t USING $dump"
    is "$("$sdb" old.sdb "$counts")" "1|1" "an older table keeps utf8proc's tokens"
    reload old.sdb reloaded.sdb
    is "$("$sdb" reloaded.sdb "INSERT INTO t(rowid, a) VALUES (3, 'great$smile')" "$counts")" \
        "2|2" "so does its dump, also for new rows"
done

"$sdb" emptied.sdb "CREATE VIRTUAL TABLE t USING fts5(a, content='');
    INSERT INTO t(t, rowid, a) VALUES ('insert-tokens', 2, '6772656174:0')"
refill="INSERT INTO t(t) VALUES ('delete-all'); INSERT INTO t(rowid, a) VALUES (2, 'great$smile')"
is "$("$sdb" emptied.sdb "BEGIN; $refill; $counts; ROLLBACK; $counts; $refill; $counts;
    SELECT version FROM fts5_unicode('t')" | xargs)" "1|0 1|1 1|0 6.1" \
    "emptying it changes to SQLite's tokens, unless that is rolled back"
done_testing
