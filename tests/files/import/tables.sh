#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# tables.sh: sdb import --table, and the text forms that share its reader.
. "${srcdir:-.}/tests/lib/tap.sh"

# ---- typed tables -------------------------------------------------------------------------------
printf 'Umsatz\r\n\r\nTag;Ort;Betrag\r\n31.01.2024;K\366ln;1.234,50\r\n' >bank.csv
run "$sdb" import t.sdb bank.csv --table bank
like "$status:$err" "1:*line 4 is not valid UTF-8*--encoding NAME*" "an encoding is not guessed"
run "$sdb" import t.sdb bank.csv --table bank --encoding Windows-1252
like "$status:$out" "0:imported 1 row into new table bank: *" "a new database and table"
like "$err" "*title row*separator ';'*Windows-1252*day first*decimal comma*" "the layout is shown"
"$sdb" import t.sdb - --table bank --json --encoding cp1252 <bank.csv >.out 2>.err
like "$(cat .out)" '{"table":"bank","rows":1,"skipped":0,"columns":3,"created":false,*}' "appending"
run "$sdb" t.sdb "SELECT max(Tag), max(Ort), sum(Betrag) FROM bank" \
    "SELECT Ort FROM read_csv('bank.csv', encoding='cp1252')"
is "$out" "2024-01-31|Köln|2469.0
Köln" "the values are typed, and SQL reads the file too"
is "$err" "" "without a warning"

# ---- encodings ----------------------------------------------------------------------------------
printf 'id,name\n1,Dvo\370\341k\n' >cs.csv
printf "INSERT INTO t VALUES (1, 'Dvo\370\341k');\n" >cs.sql
table='CREATE TABLE t(id, name)'
while IFS='|' read -r before after option; do
    run "$sdb" :memory: "$table" "$before$after" "SELECT name FROM t"
    like "$status:$err" "1:*not valid UTF-8*encoding*windows-1250*" "refused: $before"
    run "$sdb" :memory: "$table" "$before$option$after" "SELECT name FROM t"
    like "$status:$out" "0:*Dvořák" "decoded: $before"
done <<'END'
import cs.csv --table t|| --encoding windows-1250
.import --skip 1| cs.csv t| --encoding windows-1250
.read| cs.sql| --encoding windows-1250
COPY t FROM 'cs.csv' (HEADER|)|, ENCODING 'windows-1250'
INSERT INTO t FROM read_csv('cs.csv'|)|, encoding='iso-8859-2'
END
run "$sdb" import t.sdb cs.csv --table cs --encoding czech
like "$status:$err" '2:*unknown encoding "czech"*iconv -l*' "an unknown encoding"

# ---- other formats ------------------------------------------------------------------------------
echo 'air,room=hall celsius=19.5 1704067200000000000' | tee air.line >air.data
"$sdb" import t.sdb air.line >.out 2>&1
is "$("$sdb" t.sdb 'SELECT celsius FROM air')" 19.5 ".line is line protocol"
run "$sdb" import t.sdb air.data
like "$status:$err" "2:*influx*" "another extension needs the format"
run "$sdb" import t.sdb air.data --table points
like "$status:$err" "1:*--format influx*" "and is not read as CSV"

printf 'n\n9007199254740993\n' >long.csv
run "$sdb" :memory: "CREATE TABLE t(n REAL)" "import long.csv --table t"
like "$status:$err" "1:*would round*--types 'n:real'*" "an import rounds only on request"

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

printf 'id,v\n1,\n' >empty.csv
printf 'id,v,day\n2,9.5,2024-01-31\n3,10.5,\n' >later.csv
run "$sdb" :memory: "import empty.csv --table t" "import later.csv --table t"
like "$status:$err" '1:*no column "day"*--add-columns*' "an unknown column is refused"
run "$sdb" :memory: "import empty.csv --table t" "import later.csv --table t --add-columns" \
    "SELECT max(v), max(day) + 1 FROM t"
like "$out:$err" '*10.5|2024-02-01:*added the column "day" as DATE*' \
    "--add-columns adds it, and a column that was empty takes numbers"

printf 'x,y\n1,2\n3,4,5\n' >uneven.csv
run "$sdb" -dialect standard :memory: ".import --keep-going uneven.csv a" \
    ".import --keep-going --no-header --types *:text uneven.csv b" \
    "SELECT (SELECT sum(y) FROM a), count(*) FROM b"
is "$status:$out" "0:2|2" "a typed .import takes the options that its errors name"
run "$sdb" :memory: ".import --keep-going uneven.csv a"
like "$err" "*--keep-going applies only to a new table in the standard dialect*" \
    "an untyped one refuses them"

# ---- the standard dialect
cat >posts.jsonl <<'END'
{"tags":["a","b"],"by":{"name":"x","born":"1990-04-01"},"n":[1],"no":[],"mix":[[1],"x"],"e":null}
{"tags":[],"by":{"pos":{"x":1}},"n":[2, 3],"at":{"type":"Point","coordinates":[1,2]}}
END
echo '{"by":{"age":3,"pos":{"x":1.5}},"n":[0.5],"no":[{"k":true}]}' >more.jsonl
types="SELECT string_agg(type, '; ') FROM pragma_table_info"
inferred='TEXT[]; JSON; INTEGER[]; ANY[]; JSON'
run "$sdb" -dialect standard s.sdb "import posts.jsonl --table i" "$types('i')" \
    "CREATE TABLE c AS FROM 'posts.jsonl'; $types('c'); SELECT count(*) FROM (FROM c EXCEPT FROM i)"
is "$(echo "$out" | tail -n +2)" "$inferred; ANY; JSON
$inferred; ANY; JSON
0" "an import of JSON and CREATE TABLE AS give lists and structs"
run "$sdb" s.sdb "SELECT len(tags), tags[1], \"by\".born + 1, \"by\" ->> 'name', tags LIKE '%b%',
    '>' || tags FROM 'posts.jsonl' LIMIT 1" "SELECT sum(len(n)) FROM 'posts.jsonl'" \
    "SELECT typeof(tags) FROM read_json('posts.jsonl', nested = false) LIMIT 1"
is "$(echo "$out" | xargs)" '2|a|1990-04-02|x|true|>[a,b] 3 JSON' \
    "a query reads them as lists, and as JSON where it needs text"
run "$sdb" s.sdb "import more.jsonl --table i" "SELECT \"by\".age, \"by\".pos.x, n, no[1].k FROM i"
like "$out:$err" '*|1.0|*2.0,3.0*3|1.5|?0.5?|true:*widened the column "by"*' \
    "a later file widens them"
awk 'BEGIN { while (++n < 10500) print "{\"id\":1,\"o\":{\"a\":1}}" }' >late.jsonl
echo '{"o":{"b":2}}' >>late.jsonl
run "$sdb" s.sdb "import late.jsonl --table late" "SELECT sum(o.a), sum(o.b) FROM late" \
    "import late.jsonl --table flat --no-nested" "$types('flat')"
like "$out" '*10499|2*INTEGER; JSON' "a field after the sample is found; --no-nested keeps JSON"
run "$sdb" s.sdb ".import later.csv dot" "$types('dot')" "SELECT max(v) FROM dot"
is "$out:$err" 'INTEGER; REAL; DATE
10.5:' ".import infers the types of a new table"

echo '{"n":[1],"day":["2024-01-31"],"o":{"k":1},"s":[1],"m":[1],"z":[1]}' >first.jsonl
echo '{"n":["007"],"day":["soon"],"o":{"k":[2]},"s":{"a":1},"m":[2,"n/a"],"z":[]}' >other.jsonl
run "$sdb" s.sdb "import first.jsonl --table w" "import other.jsonl --table w" "$types('w')" \
    "FROM w"
is "$(echo "$out" | tail -n 3)" 'ANY[]; TEXT[]; JSON; JSON; ANY[]; INTEGER[]
[1]|["2024-01-31"]|{"k":1}|[1]|[1]|[1]
["007"]|["soon"]|{"k":[2]}|{"a":1}|[2,"n/a"]|[]' "an inferred type gives way to a later file"
echo '{"day":["soon"]}' >soon.jsonl
run "$sdb" s.sdb "CREATE TABLE declared(day DATE[])" "import soon.jsonl --table declared"
like "$status:$err" '1:*soon*DATE*' "a declared type does not"
done_testing
