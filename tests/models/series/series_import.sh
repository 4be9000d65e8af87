#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# series_import.sh: an import merges rows only if the table asks for it.
. "${srcdir:-.}/tests/lib/tap.sh"

printf 'time,id,v\n2024-01-01,1,1.5\n2024-01-01,2,2.5\n2024-01-01,3,3.5\n' >r.csv
"$sdb" import t.sdb r.csv --table plain >/dev/null 2>&1
"$sdb" export t.sdb --table plain r.json >/dev/null
"$sdb" export t.sdb --table plain r.parquet >/dev/null
for format in csv json parquet; do
    db=$format.sdb
    "$sdb" $db "CREATE TABLE metric(time TIMESTAMP, id INT, v REAL) ENGINE = SERIES;
        CREATE TABLE tag(time TIMESTAMP, id TEXT, v REAL) ENGINE = SERIES;
        CREATE TABLE sums(time TIMESTAMP, id INT, v REAL) ENGINE = SERIES(duplicates = sum);
        CREATE TABLE brief(time TIMESTAMP, id TEXT, v REAL) ENGINE = SERIES(retention = '1d')"
    run "$sdb" import $db r.$format --table fresh --engine series
    like "$status:$err" "1:*2 rows would replace*" "$format: a new table does not merge rows"
    run "$sdb" import $db r.$format --table metric
    like "$status:$err" "1:*2 rows would replace*" "nor does an existing one"
    run "$sdb" import $db r.$format --table tag
    like "$status:$out" "0:imported 3 rows*" "a TEXT id keeps them"
    run "$sdb" import $db r.$format --table tag
    like "$status:$err" "1:*3 rows would replace*" "stored rows are not replaced"
    run "$sdb" import $db r.$format --table sums
    like "$out:$err" "imported 1 row *merged 2 rows*" "a declared policy applies"
    run "$sdb" import $db r.$format --table brief
    like "$status:$err" "1:*has expired*retention*" "expired rows are refused"
    run "$sdb" $db "COPY brief FROM 'r.$format'"
    like "$status:$err" "1:*has expired*retention*" "also by COPY"
    run "$sdb" $db "SELECT count(*), (SELECT count(*) FROM metric), (SELECT v FROM sums)
        FROM sqlite_master"
    is "$out" "4|0|7.5" "a refused import leaves nothing"
done
run "$sdb" import t.sdb r.csv --table typed --engine series --types id:text
like "$status:$out" "0:imported 3 rows*" "--types makes a tag"
run "$sdb" import t.sdb r.csv --table firsts --engine series --keep-going
like "$status:$out" "0:imported 1 row *2 bad rows skipped" "--keep-going counts duplicates"
run "$sdb" csv.sdb ".import --csv --skip 1 r.csv metric"
like "$status:$err" "1:*r.csv:3:*with these tags*2 rows*" ".import names duplicates"
run "$sdb" csv.sdb ".import --csv --skip 1 r.csv sums"
is "$status:$err" "0:" "unless the table has a policy"
printf 'time,v\n2024-01-01,1\nsoon,1\nlater,1\n' >words.csv
run "$sdb" import t.sdb words.csv --table words --engine series
like "$status:$err" "1:*no column has only times*NAME:timestamp*" "a missing time is explained"
run "$sdb" csv.sdb ".import --csv --skip 1 r.csv brief"
like "$status:$err" "1:*r.csv:2:*has expired*3 rows*" ".import names expired rows"
printf 'cpu a=1 1\nmem a=2 1\n' >two.lp
run "$sdb" import t.sdb two.lp --table joint --precision s
like "$status:$err" "1:*joint already has a row*another value*" "a line replaces no value"
printf 'brief,id=a v=1 1\nbrief,id=a v=2\n' >old.lp
run "$sdb" import csv.sdb old.lp --precision s
like "$status:$err" "1:*line 1: the row at 1970*has expired*" "an expired line is refused"
run "$sdb" import csv.sdb old.lp --precision s --keep-going
like "$status:$out:$err" "0:imported 1 row *skipped: 1" "or skipped on request"
done_testing
