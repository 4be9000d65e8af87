#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# letter_case.sh: key-value commands work in either letter case, and SQL stays SQL.
. "${srcdir:-.}/tests/lib/tap.sh"

# prints SCRIPT OUTPUT NAME. Both may have \n and \t.
prints()
{
    is "$(printf '%b\n' "$1" | "$sdb" :memory: 2>&1)" "$(printf '%b' "$2")" "$3"
}

prints 'CREATE u --engine lsm\nUSE u\nPUT K V\nGet K\nMERGE K APPEND !\nSCAN\nDEL K\nCOUNT' \
    'V\nK\tV!\n0' "commands may have capitals, and their arguments keep theirs"
prints 'CREATE u\nALTER u --ttl 1h\nDROP u\n.keyspaces' '' "also those whose verb SQL has"
like "$(printf 'PUT u k v\nEXPLAIN u k\n' | "$sdb" :memory: 2>&1)" \
    "$(printf 'put u k v\nexplain u k\n' | "$sdb" :memory: | cut -f1 | head -n 1)*" "and EXPLAIN"
prints 'BEGIN\nPUT u a 1\nCOMMIT\nBEGIN\nPUT u b 2\nROLLBACK\nSCAN u' 'a\t1' \
    "a transaction needs no semicolon before a key-value command"
prints 'BEGIN;\nPUT u a 1\nsavepoint\nPUT u b 2\nROLLBACK TO 1\nCOMMIT;
BEGIN READ\nSCAN u\nCOMMIT' \
    'savepoint 1\na\t1' "ROLLBACK TO and BEGIN READ"

prints 'BEGIN\n;\nCREATE TABLE\nt(a);\nCOMMIT\n-- note\nTRANSACTION;\nSELECT count(*) FROM t;' 0 \
    "SQL may continue on the next line"
prints 'CREATE TEMP\nTABLE t(a);\nCREATE UNIQUE\nINDEX i ON t(a);\nDROP INDEX\ni;\nALTER TABLE
t ADD b;\nCREATE -- note\nVIEW v AS SELECT 1;\nDROP/**/VIEW\nv;\n.keyspaces' \
    "$(printf 'CREATE TEMP TABLE t(a); CREATE VIEW v AS SELECT 1; DROP VIEW v;\n.keyspaces\n' |
        "$sdb" :memory:)" "also after CREATE, DROP and ALTER"
prints 'SAVEPOINT\nget;\nROLLBACK\nTO get;\nRELEASE get;' '' \
    "a savepoint may be named like a command"
prints 'CREATE TABLE t(a);\nMERGE INTO t\nUSING (SELECT 7 AS a) AS s ON t.a = s.a
WHEN NOT MATCHED THEN INSERT VALUES (s.a);\nSELECT a FROM t;' 7 "MERGE INTO is SQL"
like "$(printf 'EXPLAIN SELECT\n1;\n' | "$sdb" :memory: 2>&1)" "*SCAN CONSTANT ROW" \
    "and so is EXPLAIN before a statement"
is "$(printf 'EXPLAIN CALL\ndb.labels();\n' | "$sdb" :memory: 2>/dev/null)" \
    "$("$sdb" :memory: 'EXPLAIN CALL db.labels()' 2>/dev/null)" "also of Cypher"
prints 'create table t(a);\nbegin;\ninsert into t values (1);\ncommit --counter is set\n;
create --tuple table\ntable u(a);\nselect count(*) from t;' 1 "a comment may look like an option"
for start in 'CREATE SEQUENCE' 'Create sequence'; do
    like "$(printf '%s\n s;\n' "$start" | "$sdb" :memory: 2>&1)" "*does not support sequences*" \
        "a statement that sdb lacks creates no keyspace"
done
for typo in 'CREATE TABEL t\n(a);' 'DROP t;'; do
    like "$(printf '%b\n' "$typo" | "$sdb" :memory: 2>&1)" "*syntax error*" \
        "mistyped SQL is reported as SQL"
done

run "$sdb" t.sdb BEGIN 'PUT u k v' COMMIT 'GET u k'
is "$status:$out:$err" "0:v:" "each argument may be a command"
run "$sdb" t.sdb GET u k
is "$status:$out:$err" "0:v:" "or a word of one"
done_testing
