#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# make_corpus.sh SDB FOLDER: writes the seeds of the fuzz targets into FOLDER, from files that the
# program SDB makes. The first byte of a seed is the target's own; see its head.
set -eu
sdb=$(cd "$(dirname "$1")" && pwd)/$(basename "$1")
for target in dense file filter history import json load log merge shim sql tables value; do
    mkdir -p "$2/fuzz_$target"
done
out=$(cd "$2" && pwd)
work=$(mktemp -d "${TMPDIR:-/tmp}/sdb-corpus.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"

# seed TARGET NAME BYTE: standard input behind BYTE (octal)
seed()
{
    { printf '%b' "\\0$3"; cat; } >"$out/$1/$2"
}

# ---- importers ----------------------------------------------------------------------------------
printf 'k,v,note\n1,one,"a ""quoted"", cell"\n2,two,"over\ntwo lines"\n3,,\303\244\n' >t.csv
tr ',' '\t' <t.csv >t.tsv
"$sdb" import t.sdb table t.csv >/dev/null
"$sdb" kv put --hex t.sdb bytes 00ff 80
"$sdb" kv put t.sdb bytes text value
"$sdb" export t.sdb table t.jsonl >/dev/null
"$sdb" export t.sdb bytes bytes.jsonl >/dev/null
"$sdb" export t.sdb all.dump >/dev/null
printf '{"k":"a","v":[1,-2.5e3,{"x":null}]}\n{"k":7,"v":"\\u00e9\\ud83d\\ude00"}\n' >documents
printf 'alpha\nbeta\r\n\ngamma' >words
# 5 × bits + format
seed fuzz_import csv 0 <t.csv
seed fuzz_import csv-no-header 5 <t.csv
seed fuzz_import csv-key 12 <t.csv
seed fuzz_import csv-key-value 36 <t.csv
tr ',' ';' <t.csv | seed fuzz_import csv-semicolon 50
seed fuzz_import tsv 1 <t.tsv
seed fuzz_import jsonl 2 <t.jsonl
seed fuzz_import jsonl-base64 2 <bytes.jsonl
seed fuzz_import jsonl-key 14 <documents
seed fuzz_import jsonl-key-value 40 <documents
seed fuzz_import lines 3 <words
seed fuzz_import dump 4 <all.dump
"$sdb" e.sdb "create t --ttl 3650d"
"$sdb" kv put e.sdb s a 1
"$sdb" kv put --ttl 3650d e.sdb t b 2
"$sdb" export e.sdb expiries.dump >/dev/null
seed fuzz_import dump-expiries 4 <expiries.dump
# 128 + 5 × bits + format
"$sdb" export t.sdb - --format mdb | seed fuzz_import mdb 200
"$sdb" export t.sdb bytes - --format mdb-print | seed fuzz_import mdb-print 206
printf '%s\n' VERSION=3 format=bytevalue database=d duplicates=1 dupsort=1 integerkey=1 \
    reversedup=1 HEADER=END ' 01000000' ' 0201' ' 01000000' ' 0102' DATA=END |
    seed fuzz_import mdb-dupsort 224
printf 'a ==> 1\nb ==> two\r\nKeys in range: 2\n' | seed fuzz_import ldb 202
"$sdb" export t.sdb bytes - --format ldb --hex | seed fuzz_import ldb-hex 221
printf 'a : b : 0x31\nc : 0x\n' | seed fuzz_import ldb-scan 215
"$sdb" kv scan --hex t.sdb bytes | seed fuzz_import hex 204

# ---- histories ----------------------------------------------------------------------------------
# event PROCESS TYPE F VALUE
event()
{
    printf '{:process %s, :type :%s, :f :%s, :value %s}\n' "$1" "$2" "$3" "$4"
}

# both PROCESS F IN OUT
both()
{
    event "$1" invoke "$2" "$3"
    event "$1" ok "$2" "$4"
}
{
    both 0 write 1 1
    event 1 invoke cas '[1 2]'
    both 0 read nil 1
    event 1 info cas '[1 2]'
    event 2 invoke cas '[7 8]'
    event 2 fail cas '[7 8]'
    both 0 read nil 2
} >register
seed fuzz_history cas-register 0 <register
seed fuzz_history etcd 1 <register
sed -e 's/{:process /INFO  log - /' -e 's/, :[a-z]* /\t/g' -e 's/}$//' register |
    seed fuzz_history etcd-log 21
printf '(%s)' "$(both 0 put '"a"' '"a"'; both 1 append '"b"' '"b"'; both 0 get nil '"ab"')" |
    sed 's/:value/:key "k" :value/' | seed fuzz_history kv 2
{
    both 0 txn '[[:append x 1] [:r x nil]]' '[[:append x 1] [:r x [1]]]'
    event 1 invoke txn '[[:r x nil] [:append y 2]]'
    both 2 txn '[[:r y nil] [:append x 3]]' '[[:r y []] [:append x 3]]'
    event 1 ok txn '[[:r x [1]] [:append y 2]]'
    both 0 txn '[[:r x nil] [:r y nil]]' '[[:r x [1 3]] [:r y [2]]]'
} >txns
seed fuzz_history list-append 3 <txns
printf '[%s\n%s]' '{"process":0,"type":"invoke","f":"txn","value":[["w","x",1],["r","y",null]]},' \
    '{"process":0,"type":"ok","f":"txn","value":[["w","x",1],["r","y",null]]}' |
    seed fuzz_history rw-register-json 14
{
    both 0 add 2 2
    both 1 read nil 2
} | seed fuzz_history counter 5
{
    both 0 add 1 1
    both 1 read nil '#{1}'
} | seed fuzz_history set 6
both 0 read nil '{0 10, 1 -2}' | seed fuzz_history bank 7

# ---- files --------------------------------------------------------------------------------------
"$sdb" --page-size 4K small.sdb 'put a key value'
seq 300 >numbers.txt
"$sdb" import --page-size 4K tree.sdb numbers numbers.txt >/dev/null
awk 'BEGIN { for (i = 0; i < 330; i++) { s = ""; for (j = 1; j < 70; j++)
    s = s sprintf("%d=%d;", j * 7919 * 104729 % 999999937, j % 9 ? j % 7 : i * j % 100)
    printf "%04d,%s\n", i, s } }' >texts.csv
"$sdb" import --page-size 4K --no-header --compression zstd dict.sdb texts texts.csv >/dev/null
"$sdb" kv train --rewrite dict.sdb texts >/dev/null
"$sdb" vacuum dict.sdb >/dev/null
"$sdb" --page-size 4K ttl.sdb 'create t --ttl=7d'
"$sdb" ttl.sdb 'put t a 1'
"$sdb" ttl.sdb 'put t b 2 --ttl=none'
head -c 2000 texts.csv | "$sdb" kv put --ttl=9999d ttl.sdb t large -
seed fuzz_file expiries 0 <ttl.sdb
seed fuzz_file expiries-sealed 1 <ttl.sdb
seed fuzz_file dictionary 0 <dict.sdb
seed fuzz_file dictionary-sealed 1 <dict.sdb
"$sdb" --page-size 4K kept.sdb 'put a key value'
"$sdb" snapshot make kept.sdb one >/dev/null
"$sdb" kept.sdb 'put a key other'
"$sdb" snapshot make kept.sdb two >/dev/null
seed fuzz_file kept 0 <kept.sdb
seed fuzz_file kept-sealed 1 <kept.sdb
seed fuzz_file small 0 <small.sdb
seed fuzz_file small-sealed 1 <small.sdb
seed fuzz_file tree-sealed 1 <tree.sdb
printf '\0\1\40\0\1\2\3\4' | seed fuzz_file order-bytes 2
printf '\1\2\3\0\5\0\0\0\2\3\1\0\0\20\0\0' | seed fuzz_file order-child 2
printf '\3\1\0\0\2\0\0\0\4\2\0\0\100\0\0\0' | seed fuzz_file order-place 2
printf '\6\1\2\0\0\0\0\0\7\0\3\0\5\0\0\0' | seed fuzz_file order-slot 2
printf '\1\3\0\0\377\377\377\377\1\4\4\0\1\0\0\0' | seed fuzz_file order-packed-head 3
printf '\0\3\40\0\1\2\3\4\2\5\100\0\0\0\0\0' | seed fuzz_file order-packed-bytes 3
# a record's field, the table's count, a place in the snapshot's page map
printf '\12\0\11\0\3\0\0\0' | seed fuzz_file order-kept-record 2
printf '\12\0\4\0\2\0\0\0' | seed fuzz_file order-kept-table 2
printf '\13\2\0\0\40\0\0\0' | seed fuzz_file order-kept-place 2
# found once: reading on for ever, and a name that the check let pass
printf '\6\25\2\0\5\0\0\0' | seed fuzz_file order-gap 2
printf '\10\24\140\0\1\0\0\0' | seed fuzz_file order-name 2
printf '\10\24\140\0\0\0\0\0' | seed fuzz_file order-name-end 2
# of an LSM keyspace: where a table begins, a filter's root, bits of a filter, a packed table
printf '\10\1\20\3\377\0\0\0' | seed fuzz_file order-lsm-lower 6
printf '\2\1\3\0\11\0\0\0' | seed fuzz_file order-lsm-filter 6
printf '\0\143\24\1\0\0\0\0' | seed fuzz_file order-lsm-bits 6
printf '\1\1\5\0\7\0\0\0' | seed fuzz_file order-lsm-packed 7

# ---- logs: what a program that was killed left, without the segment's header --------------------
mkfifo script
# log NAME BITS OPTION…: seeds NAME-… of the log of a killed program; BITS (octal) say its format
log()
{
    file=$1 bits=$2
    shift 2
    : >said
    "$sdb" "$@" "$file.sdb" <script >said 2>&1 &
    shell=$!
    exec 4>script
    printf 'put a one 1\nput a two 2\ndel a one\nbegin\nput b x y\nput c x z\n' >&4
    printf 'delrange b --prefix w --to z\ndelrange a --from u\nmerge a n add 7\ncommit\n' >&4
    printf 'merge a two append 2\nalter a --ttl=1h\nput a t x --ttl=7d\n' >&4
    printf 'put b long %0400d\nget c x\n' 0 >&4
    tries=0
    until grep -q z said || [ $tries -gt 200 ]; do
        sleep 0.05
        tries=$((tries + 1))
    done
    kill -9 $shell
    wait $shell 2>/dev/null || :
    exec 4>&-
    segment=$file.sdb-wal/0000000000000001.log # the next one is made ahead, and empty
    tail -c +4097 "$segment" | head -c 2048 >records
    # The bytes behind the last record are zero.
    seed fuzz_log "$file-records" "${bits}3" <records
    seed fuzz_log "$file-records-unsealed" "${bits}1" <records
    seed fuzz_log "$file-records-two-segments" "${bits}7" <records
    head -c 4500 "$segment" | seed fuzz_log "$file-segment" 0
}
log plain 0
log packed 2 --log-compression lz4

# ---- loads: the number 1, no expiry, and tables --------------------------------------------------
zeros='\0\0\0\0\0\0\0'
# entry SIZE ROOT FILTER LOWER
entry()
{
    printf '%b' "\\0$1\\0\\0$2$zeros\\0$3$zeros\\021$zeros\\021$zeros\\0\\0\\01\\0\\0\\0\\0\\0$4"
}
{ printf '%b' "$zeros$zeros\\0"; entry 50 4 5 ''; entry 52 6 7 cb; } | seed fuzz_load tables 1
{ printf '%b' "$zeros$zeros\\0"; entry 52 6 0 cb; } | seed fuzz_load no-filter 1
{ printf '%b' "$zeros$zeros\\0"; entry 52 6 7 cb; entry 50 4 5 ''; } | seed fuzz_load disorder 1

# ---- dense forms: the page size, header, fences, planes, suffixes, payloads ----------------------
# dense LEVEL FLAGS COUNT LOWER UPPER REST: the prefix is empty, the page number 7 of tree 3
dense()
{
    printf '%b' "\\0$1\\0$2\\0$3\\0000\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0$4\\0\\0$5\\0\\0\\0"
    printf '%b' '\03\0\0\0\07\0\0\0\0\0\0\0' "$6"
}
dense 0 1 0 0 0 '' | seed fuzz_dense empty 0
dense 0 1 2 0 0 '\01\02\0\0\02\03\0\0abcxxyyy' | seed fuzz_dense leaf 0
dense 0 0 2 1 1 'za\01\01\0\0\01\01\0\0bcxy' | seed fuzz_dense leaf-with-fences 1
dense 1 1 2 0 0 '\0\01\0\0\07\010\0\0\0\0\0\0\0\0\0\0\0\0\0\0m' | seed fuzz_dense inner 1

# ---- merges: the operator, how much is the value, the value and the operand ----------------------
printf '\10\377\377\377\377\377\377\377\177\1\0\0\0\0\0\0\0' | seed fuzz_merge add 1
printf '\377\5\0\0\0\0\0\0\0' | seed fuzz_merge add-first 1
printf '\2abcd' | seed fuzz_merge append 2
printf '\2abb' | seed fuzz_merge max 3
printf '\2abb' | seed fuzz_merge min 4
printf '\12\1\0\0\0b\1\0\0\0d\1\0\0\0a\1\0\0\0b\2\0\0\0da' | seed fuzz_merge union 5
printf '\5\1\0\0\0b\5\0\0\0a' | seed fuzz_merge union-torn 5

# ---- filters: the kind, the head of one part, its cells; the target adds the digest
# --------------- filter NAME KIND UNITS GRADE BYTES: of three keys, with so many bytes of cells
filter()
{
    {
        printf 'sdbf%b' "\\01\\0$2\\01\\0{\\0024\\0256G\\0341z\\0204?" # one wrong in a hundred
        printf '%b' "\\03\\0\\0\\0\\0\\0\\0\\0\\03\\0\\0\\0\\0\\0\\0\\0"
        printf '%b' "\\0$3\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0\\0$4\\0\\0\\0\\0\\0\\0"
        printf "%0$5d" 0
    } >"$out/fuzz_filter/$1"
}
filter bloom 0 2 '06\0' 128
filter fuse 1 3 '010\01' 6
filter cuckoo 2 3 '012\0' 15
filter counting 3 1 '05\0' 64

# ---- JSON ---------------------------------------------------------------------------------------
printf '%s' '{"a":[1,2.5e3,"x\u00e9\n",null,true,false],"b":{}}' >"$out/fuzz_json/json"
printf '%s' '{a: 1, "b c": [+1, .5, 5., 0x1F, -Infinity, NaN,], /* x */ $d: '"'\"\\x41'"'} // y' \
    >"$out/fuzz_json/json5"
echo "SELECT writefile('$out/fuzz_json/blob', jsonb('{\"a\":[1,2.5,true],\"b\":\"c\\n\"}'));" |
    "$sdb" :memory: >/dev/null
printf '\253I\\x41D0x1F' >"$out/fuzz_json/blob-json5" # ["A",31]

# ---- statements ---------------------------------------------------------------------------------
statement()
{
    cat >"$out/fuzz_sql/$1"
}
statement define <<'SQL'
CREATE TABLE t(a INTEGER PRIMARY KEY, b TEXT NOT NULL DEFAULT 'x' COLLATE NOCASE, c REAL
CHECK(c>0));
CREATE UNIQUE INDEX i ON t(b, c DESC) WHERE a > 1; CREATE VIEW v(p) AS SELECT b FROM t;
CREATE TRIGGER r AFTER UPDATE OF c ON t WHEN new.c > old.c BEGIN DELETE FROM t WHERE a = old.a; END;
INSERT INTO t(b, c) VALUES('p', 1), ('q', 2.5e3); UPDATE t SET c = c + 1; SELECT * FROM v; DROP
VIEW v;
SQL
statement extended <<'SQL'
CREATE OR REPLACE TABLE t AS FROM (VALUES (1, 'a'), (2, NULL)) v(a, b); SHOW TABLES; SUMMARIZE t;
SELECT DISTINCT ON (b) * EXCLUDE (u.b) REPLACE (a::text AS a) FROM (DESCRIBE t), t u
QUALIFY rank() OVER () >= ALL (SELECT a FROM t) ORDER BY ALL OFFSET 1 FETCH FIRST ROW ONLY;
SELECT a, grouping(a, t.b) FROM t ASOF LEFT JOIN t u USING (a) ANTI JOIN t v ON v.b ILIKE u.b
GROUP BY GROUPING SETS (CUBE (a), ()), ROLLUP ((a, t.b)); (FROM t GROUP BY ALL) UNION (FROM t);
SQL
statement migrations <<'SQL'
CREATE TABLE t(k BIGINT CONSTRAINT p PRIMARY KEY, v VARCHAR(9) DEFAULT 'a') STRICT;
INSERT INTO t VALUES (1, DEFAULT); ALTER TABLE t ALTER v TYPE INT USING length(v);
ALTER TABLE t ALTER v SET DEFAULT 1 + 1;
ALTER TABLE t ADD CONSTRAINT f FOREIGN KEY (v) REFERENCES t;
MERGE INTO t x USING (VALUES (1), (2)) s(k) ON x.k = s.k WHEN MATCHED AND v
THEN UPDATE SET v = DEFAULT
WHEN NOT MATCHED THEN INSERT VALUES (k, 1) WHEN NOT MATCHED BY SOURCE THEN DELETE RETURNING *;
PIVOT t ON k IN (1, 2 AS b) USING sum(v); FROM t UNPIVOT (x FOR n IN (k, v)) UNION BY NAME FROM t;
ALTER TABLE t DROP CONSTRAINT f; ALTER TABLE t DROP CONSTRAINT IF EXISTS p; CREATE INDEX ON t(v);
ALTER TABLE t ADD IF NOT EXISTS e VECTOR(1) DEFAULT ('[1]'::vector(1));
SELECT e <=> e, e <-> e FROM t;
CREATE INDEX ON t USING hnsw (e vector_l2_ops); DELETE FROM t x USING t WHERE x.k < t.k; TRUNCATE t;
SQL
statement shared_plans <<'SQL'
CREATE TABLE t(a, b TEXT); INSERT INTO t VALUES(1, 'x'); INSERT INTO t VALUES(-2.5, 'it''s');
INSERT INTO t VALUES(NULL, x'00'); SELECT * FROM t WHERE a > 1 OR b IN ('x', 'y');
SELECT * FROM t WHERE a > 2 OR b IN ('', 'z'); SELECT * FROM t WHERE a > 3 OR b IN ('a', 'b');
INSERT INTO t(a) VALUES (1),(2),(3),(4),(5),(6),(7),(8),(9),(1),(2),(3),(4),(5),(6),(7),
(-8),('9'),(x'ab'),(1e9),(NULL) RETURNING a;
SQL
statement literals <<'SQL'
SELECT DATE '2024-01-31', position('a' IN 'b' || 'a'); SELECT TRY_CAST('x' AS DECIMAL(4, 1)),
EXTRACT(day FROM TIMESTAMP '2024-01-31 10:00' AT TIME ZONE 'UTC' + INTERVAL 3 DAY),
trim(BOTH 'x' FROM substring('xyz' FROM 1 FOR 2)), percentile_disc(.5) WITHIN GROUP (ORDER BY 1);
SQL
statement select <<'SQL'
SELECT DISTINCT a.x + -1 * 2 AS n, count(*) FILTER (WHERE y IS NOT NULL), group_concat(y, '-')
FROM (SELECT 1 AS x, NULL AS y UNION ALL VALUES(2, x'6869')) a LEFT JOIN (SELECT 2 z) b ON a.x = b.z
WHERE x IN (1, 2, 3) AND NOT (y LIKE '%a_' ESCAPE '!') IS NULL OR x BETWEEN 0 AND 9
GROUP BY 1 HAVING sum(x) <> 7 ORDER BY n DESC NULLS LAST LIMIT 5 OFFSET 0;
SQL
statement change <<'SQL'
BEGIN; CREATE TABLE t(k, v, PRIMARY KEY(k)) WITHOUT ROWID; SAVEPOINT s;
INSERT INTO t VALUES(1, 'a') ON CONFLICT(k) DO UPDATE SET v = excluded.v || v WHERE k < 5
RETURNING *;
REPLACE INTO t SELECT k + 1, v FROM t; DELETE FROM t WHERE EXISTS (SELECT 1 FROM t u WHERE u.k >
t.k);
ROLLBACK TO s; COMMIT; PRAGMA table_info(t);
SQL
statement recursion <<'SQL'
WITH RECURSIVE n(i) AS (VALUES(1) UNION SELECT i % 7 + 1 FROM n) SELECT i, CASE i WHEN 1 THEN
substr('hello', i, 2) ELSE CAST(i AS TEXT) END, (SELECT max(i) FROM n m WHERE m.i < n.i) FROM n;
SQL

# ---- forged tables ------------------------------------------------------------------------------
# bytes NUMBER…
bytes()
{
    for number in "$@"; do printf '%b' "\\0$(printf %o "$number")"; done
}
# forge NAME TEXT HOW KEYSPACE ENTRY FIELD PLACE COUNT
forge()
{
    name=$1 text=$2
    shift 2
    { bytes "$@"; printf '%b\n' "$text"; } | seed fuzz_tables "$name" "$mode"
}
mode=0
forge text-is-a-number '' 1 0 1 4 1 0
forge keyspace-not-named '' 1 0 1 3 0 0
forge keyspace-dropped '' 6 6 0 0 0 0
forge keyspace-of-another sql/t/1 0 0 4 3 0 99
forge constraint-without-entry '' 5 0 2 0 0 0
forge index-is-a-table 'CREATE TABLE tc(a)' 0 0 4 4 0 99
forge table-is-dropped 'DROP TABLE t' 0 0 1 4 0 99
forge narrow-sequences 'CREATE TABLE sqlite_sequence(name)' 0 0 3 4 0 99
forge no-sequences '' 5 0 3 0 0 0
forge other-columns 'd, c, b UNIQUE, a)' 0 0 1 4 15 99
forge short-row '' 2 6 1 0 3 99
forge short-row-key '' 3 6 1 0 3 99
forge entry-of-no-row '\0100a' 4 7 1 0 0 1
mode=4
forge short-label '' 3 1 0 0 2 3
forge descending-label A 3 2 1 0 1 1
forge earlier-nocase-key b 3 3 0 0 4 2
forge large-row-header A 2 4 0 0 2 1
forge large-row-checksum A 2 4 0 0 131 1

# ---- calls of SQLite's interface: which, on what, a number --------------------------------------
calls()
{
    name=$1
    shift
    bytes "$@" >"$out/fuzz_shim/$name"
}
calls rows  1 0 2  4 0 11  4 0 22  2 0 0  3 0 1  7 0 0  5 0 0  6 0 0
calls dropped-while-read  0 0 16  1 0 1  2 0 3  0 0 26  2 0 0  0 0 19  2 0 255
calls two-writers  0 0 17  0 4 14  9 0 8  0 0 13  0 0 18  0 4 28
calls functions  8 0 142  1 0 3  2 0 0  0 0 4  0 0 5  0 0 6  8 0 3  2 0 9
calls blob  10 0 72  10 0 102  13 0 1  10 4 101
calls no-statement  3 0 1  4 0 21  10 0 3
calls closed-while-copied  7 8 0  11 0 2  13 0 1  11 4 2  11 4 0
calls image  1 0 0  12 0 100  2 0 9
calls indexed-while-written  8 0 151  0 0 13
calls detached-with-a-loose-keyspace  0 0 20  0 0 33  0 0 22  0 0 34
calls empty-blob-in-a-key  0 1 16  1 0 10  32 3 0  4 0 26  120 0 2  0 0 21  0 0 19  2 0 255
calls redefined-while-read  0 0 42  0 0 28  1 0 0  2 0 0  0 0 44  2 0 0  0 0 43  2 0 9  7 0 200

# ---- compressed values: the rest of the size, the range, the table, the pieces -------------------
printf '\0\0\360\10\0\0\0\14\0\0\0\0abc' | seed fuzz_value uncompressed 3
printf '\0\0\123\10\0\0\0\24\0\0\0\1\37a\1\0\113\120aaaaa' | seed fuzz_value lz4 144
printf '\100\0\367\14\0\0\0\27\0\0\0\32\0\0\0\2\50\265\57\375\0\40\3\0\2a\0bc' |
    seed fuzz_value zstd-and-uncompressed 2
