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

printf 'caf\351,n/a,1/31/55\nx,5 USD,1/31/24\ny,7,1/31/24\n' >odd.csv
options="HEADER false"
while IFS='|' read -r advice option; do
    run "$sdb" :memory: "CREATE TABLE o(a TEXT, b REAL, c DATE); COPY o FROM 'odd.csv' ($options)"
    like "$status:$err" "1:*$advice*" "an error names $advice as COPY takes it"
    options="$options, $option"
done <<'END'
ENCODING 'NAME'|ENCODING 'windows-1252'
CENTURY 1900|CENTURY 1900
NULL 'TEXT'|NULL 'n/a'
TYPES 'b:decimal'|TYPES 'b:decimal'
END
is "$("$sdb" :memory: "CREATE TABLE o(a TEXT, b REAL, c DATE); COPY o FROM 'odd.csv' ($options);
    SELECT * FROM o LIMIT 2" | tr '\n' ';')" "café||1955-01-31;x|5.0|2024-01-31;" \
    "and those load it"

late='2024-01-31 23:30:00-05:00' utc='2024-02-01 04:30:00'
printf 'd,ts,t,tz\n%s,%s,23:30:00-05,%s\n' "$late" "$late" "$late" >late.csv
printf '{"d":"%s","ts":"%s","t":"23:30Z","tz":"%s"}\n' "$late" "$late" "$late" >late.json
for load in "COPY z FROM 'late.csv'" "COPY z FROM 'late.json'" \
    "INSERT INTO z VALUES ('$late', '$late', '23:30:00-05', '$late')"; do
    for engine in "" "ENGINE = COLUMN"; do
        run "$sdb" -dialect standard :memory: \
            "CREATE TABLE z(d DATE, ts TIMESTAMP, t TIME, tz TIMESTAMPTZ) $engine" "$load" \
            "SELECT * FROM z WHERE t = '23:30:00+02:00'"
        is "$out$err" "2024-01-31|2024-01-31 23:30:00|23:30:00|$utc+00" \
            "only a TIMESTAMPTZ counts the offset: $load $engine"
    done
done
printf 'ts,v\n%s,1\n' "$late" >late.csv
while IFS='|' read -r dialect kind time; do
    run "$sdb" -dialect "$dialect" :memory: "CREATE TABLE z(ts TIMESTAMP, v REAL) $kind" \
        "COPY z FROM 'late.csv'" "import late.csv --table z" "SELECT ts FROM z"
    like "$status:$out" "0:*$time
$time" "COPY and import agree for a $dialect table $kind"
done <<END
standard||2024-01-31 23:30:00
sqlite|STRICT|$utc
END
is "$("$sdb" -dialect standard :memory: "CREATE TABLE z(ts TIMESTAMP, v REAL) ENGINE = SERIES" \
    "COPY z FROM 'late.csv'" "INSERT INTO z VALUES ('2024-01-31 23:31:00-05:00', 2)" \
    "SELECT min(ts), count(*) FROM z WHERE ts >= '$late'")" "$utc|2" \
    "the time of a series is an instant"
is "$("$sdb" -dialect standard :memory: "SELECT '24:00:00+01'::TIME, '7:30:00.5 -02:00'::TIME,
    TRY_CAST('7:30x' AS TIME), TRY_CAST('7:30+01' AS DATE)")" "24:00:00|07:30:00.5||" \
    "a cast also ignores the offset of a time of day"
done_testing
