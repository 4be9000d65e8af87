#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# tables.sh: sdb import --table, and the text forms that share its reader.
. "${srcdir:-.}/tests/lib/tap.sh"

# ---- typed tables -------------------------------------------------------------------------------
printf 'Umsatz\r\n\r\nTag;Ort;Betrag\r\n31.01.2024;K\366ln;1.234,50\r\n' >bank.csv
run "$sdb" import t.sdb bank.csv --table bank
like "$status:$out" "0:imported 1 row into new table bank: *" "a new database and table"
like "$err" "*Windows-1252*title row*separator ';'*day first*decimal comma*" "guesses are reported"
"$sdb" import t.sdb - --table bank --json <bank.csv >.out 2>.err
like "$(cat .out)" '{"table":"bank","rows":1,"skipped":0,"columns":3,"created":false,*}' "appending"
run "$sdb" t.sdb "SELECT max(Tag), max(Ort), sum(Betrag) FROM bank" \
    "SELECT bank.Ort FROM 'bank.csv'"
is "$out" "2024-01-31|Köln|2469.0
Köln" "the values are typed, and SQL reads the file too"
like "$err" "*date_order='dmy|mdy|ymd'*" "its notices name SQL arguments"

printf 'd,n\n01/02/2024,1\n' >unclear.csv
run "$sdb" import new.sdb unclear.csv --table t
like "$status:$err" "1:*nothing was imported*--date-order dmy or --date-order mdy" "ambiguity"
is "$(echo new.sdb*)" "new.sdb*" "a failed import leaves no file"
for engine in lsm column series; do
    printf 'd,n\n01/02/2024,1\n' |
        "$sdb" import t.sdb - --table "$engine" --engine "$engine" --date-order dmy >.out 2>&1
    run "$sdb" t.sdb "SELECT date(d), n + 0.0 FROM $engine" ".schema $engine"
    like "$out" "2024-02-01|1.0*ENGINE = *" "--engine $engine, from a pipe"
done
run "$sdb" import t.sdb unclear.csv --table t --key d
like "$status:$err" "2:*--key applies to keyspaces*" "a keyspace's option is refused"
run "$sdb" import t.sdb k unclear.csv --decimal comma
like "$status:$err" "2:*--decimal applies only to --table*" "and the other way round"

# ---- exported tables come back ------------------------------------------------------------------
"$sdb" t.sdb "CREATE TABLE a(n INTEGER, \"=t\" TEXT, r REAL, ok BOOLEAN, b BLOB,
        at TIMESTAMP) STRICT;
    INSERT INTO a VALUES (1, '=1+1', 0.1, 1, x'00ff', '2024-01-31 07:30:00.5'),
        (2, '', -1e300, 0, x'', NULL), (3, NULL, NULL, NULL, NULL, NULL),
        (4, '''@a,\"b\"' || char(13, 10), 3, 1, x'41', NULL)"
for format in csv tsv json jsonl; do
    [ $format != json ] || "$sdb" t.sdb "ALTER TABLE a DROP COLUMN b" # JSON has no blobs
    "$sdb" export t.sdb "a.$format" --table a >.out 2>&1
    "$sdb" import t.sdb "a.$format" --table "$format" >.out 2>&1
    run "$sdb" t.sdb "SELECT count(*) FROM (SELECT * FROM a INTERSECT SELECT * FROM $format)"
    is "$out" 4 "a table survives $format"
done
echo '{"id":1,"tags":["a",{"b":2}]}' >nested.jsonl
"$sdb" import nested.sdb nested.jsonl --table t >.out 2>&1
run "$sdb" export nested.sdb - --format jsonl --table t
is "$out" "$(cat nested.jsonl)" "nested JSON stays nested"
like "$("$sdb" nested.sdb ".dump --sqlite")" "*tags TEXT) STRICT*" "and is text for SQLite"
"$sdb" export t.sdb a.parquet --table a >.out 2>&1
run "$sdb" import t.sdb a.parquet --table p --engine column
like "$status:$out" "0:imported 4 rows into new table p*" "Parquet"

# ---- the text forms -----------------------------------------------------------------------------
printf 'id;f\n007;'"'"'=1\n' >text.csv
run "$sdb" :memory: ".import text.csv t" "SELECT * FROM t" "SELECT * FROM csv('text.csv')" \
    "SELECT * FROM csv('text.csv', ',')" "import k text.csv --json" "get k 007"
like "$out" "007|'=1
007|'=1
007;'=1
*\"replaced\":0,\"created\":true}
*'=1*" "they detect the separator, and keep text and guards"
run "$sdb" :memory: "CREATE TABLE l(line)" ".import text.csv l" "SELECT max(line) FROM l"
is "$out" "id;f" "a table of one column gets whole lines"
printf 'x\037"1\036y\0372\036' >units.txt
run "$sdb" :memory: "CREATE TABLE t(a, b)" ".import --ascii --schema temp units.txt t" \
    "SELECT * FROM temp.t" "SELECT count(*) FROM main.t"
is "$out" "y|2
0" "--ascii and --schema"
printf '[{"id":1,"n":0},\n {"id":2}]' >array.json
run "$sdb" :memory: "import k array.json --key id --json" "get k 2" ".import array.json t" \
    "SELECT typeof(id) FROM t LIMIT 1" ".import array.json t"
like "$out:$err" '*"rows":2*id*2*text:*array.json is JSON*' "a JSON array"

printf '%s\n' '{"a":NaN,"b":[NaN,"\"NaN",-Infinity]}' '{"a":-Infinity}' '{"a":1}' >nan.jsonl
run "$sdb" :memory: "SELECT typeof(a), a < -1e308, b FROM read_json_auto('nan.jsonl')"
is "$out" 'null||[null,"\"NaN",-9.0e+999]
real|1|
real|0|' "NaN is NULL, and Infinity is a real"
printf 'a,b,c\n1.50,2,\n' >varchar.csv
run "$sdb" :memory: '.mode quote' \
    "FROM read_csv_auto('varchar.csv', all_varchar=true, types='b:integer')"
is "$out" "'1.50',2,NULL" "all_varchar applies to the columns without a given type"
done_testing
