#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# copy_statement.sh: COPY ... TO and COPY ... FROM.
. "${srcdir:-.}/tests/lib/tap.sh"

columns='(id INT, note TEXT, day DATE, price DECIMAL(6,2), paid BOOLEAN) STRICT'
"$sdb" t.sdb "CREATE TABLE t$columns; CREATE TABLE pair(a TEXT UNIQUE, b TEXT DEFAULT 'z');
    INSERT INTO t VALUES (1, '=\"a\",b', '2024-02-29', '-9.50', 1), (2, '', NULL, 100, 0),
                         (NULL, NULL, NULL, NULL, NULL)"
for file in o.csv o.tsv o.csv.gz o.json.zst o.parquet; do
    run "$sdb" t.sdb "CREATE TEMP TABLE u$columns; COPY t TO '$file'; COPY t TO '$file';
        COPY u FROM '$file'; SELECT changes(); SELECT * FROM t EXCEPT SELECT * FROM u"
    is "$status:$out" 0:3 "a round trip through $file"
done
like "$(gzip -dc o.csv.gz)" "id,note,*1,\"'=*,-9.50,true*" "a header, and a guarded formula"
"$sdb" t.sdb "COPY t(day, id) TO 'o.txt' (HEADER false, DELIMITER ';', NULL 'NA')" \
    '.parameter set :id 2' "COPY (SELECT id FROM t WHERE id = :id) TO 'o.json' (ARRAY)"
is "$(cat o.txt o.json | tr '\n' ' ')" '2024-02-29;1 NA;2 NA;NA [ {"id":2} ] ' "options, parameters"

chmod 664 o.csv
chmod 644 t.sdb
(umask 077 && "$sdb" t.sdb "COPY t TO 'o.csv'")
is "$(stat -c %a o.csv)" 664 "a replaced file keeps its permissions"
(umask 077 && "$sdb" private.sdb "CREATE TABLE p AS SELECT 1")
"$sdb" t.sdb "ATTACH 'private.sdb' AS a; COPY a.p TO 'p.csv'; COPY t TO 'o.csv'"
is "$(stat -c %a p.csv o.csv | sort -u)" 600 "except for users who cannot read a database"
"$sdb" t.sdb "COPY (SELECT * FROM 'p.csv') TO 'p1.csv'" \
    "COPY (SELECT * FROM '[p].csv') TO 'p2.json'" \
    ".once p3.txt" "SELECT * FROM 'p.csv'" "COPY t TO 'public.csv'" 2>/dev/null
"$sdb" export t.sdb p4.csv --query "SELECT * FROM 'p.csv'" >/dev/null 2>&1
is "$(stat -c %a p1.csv p2.json p3.txt p4.csv public.csv | xargs)" "600 600 600 600 644" \
    "or a file that the query reads"

printf 'p,q\nr,s\n' >words.csv
printf 'b,a\nx,y\n' >named.csv
echo v >one.csv
run "$sdb" t.sdb "COPY pair FROM 'words.csv'; COPY pair FROM 'named.csv';
    COPY pair(b, a) FROM 'words.csv' WITH CSV HEADER; COPY main.pair(a) FROM 'one.csv';
    BEGIN; COPY pair(b) FROM 'one.csv'; ROLLBACK; SELECT group_concat(a || b) FROM pair"
is "$out" pq,rs,xy,sr,vz "columns go by position, and words are a header only if they name columns"

run "$sdb" :memory: "CREATE TABLE o(a TEXT); COPY (VALUES (NULL), (''), (NULL)) TO 'null.csv';
    COPY o FROM 'null.csv' (HEADER); SELECT group_concat(quote(a)) FROM o"
is "$out" "NULL,'',NULL" "a single column keeps NULL"

printf 'x,2\n3,4\n' >typo.csv
printf 'lamp,NA\ndesk,31\n' >missing.csv
while IFS='|' read -r statement message; do
    run "$sdb" t.sdb "$statement"
    like "$status:$err" "1:*$message*" "refused: $message"
done <<'END'
COPY pair(b, a) FROM 'words.csv'|line 2: UNIQUE
COPY pair FROM 'o.parquet'|has 5 columns, but COPY expects 2
COPY t(id, price) FROM 'typo.csv'|line 1
COPY t(note, id) FROM 'missing.csv'|line 1 names no column*HEADER
COPY pair(a, a) FROM 'words.csv'|listed twice
COPY missing FROM 'words.csv'|no such table
COPY t(missing) TO 'one.csv'|no such column
COPY (SELECT json(note) FROM t) TO 'one.csv'|malformed JSON
COPY t TO 't.sdb'|is a database
COPY t TO 'o.geojson'|cannot write geojson
COPY t TO 'o' (PARTITION_BY (id))|no option PARTITION_BY
COPY t TO '/dev/full' (FORMAT parquet)|No space
END
is "$("$sdb" t.sdb 'SELECT count(*) FROM pair') $(cat one.csv*)" "5 v" "a failure changes nothing"
done_testing
