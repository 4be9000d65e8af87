#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# file_sets.sh: patterns, Hive partitions and GeoJSON, in SQL and in sdb import.
. "${srcdir:-.}/tests/lib/tap.sh"

gives()
{
    is "$("$sdb" t.sdb "$1" 2>.err | tr '\n' ' ')" "$2 " "$3"
}

refuses()
{
    run "$sdb" t.sdb "$1"
    like "$status:$err" "1:*$2*" "$3"
}

# ---- patterns -----------------------------------------------------------------------------------
printf 'item,qty,day\ntea,1,01/02/2024\n' >s-1.csv
printf 'Report\n\nDAY\tqty\tnote\r\n13/02/2024\t2.5\tnew\r\n' >s-2.csv
: >s-3.csv
gives "SELECT * FROM 's-*.csv'" "tea|1.0|2024-02-01| |2.5|2024-02-13|new" \
    "columns match by name; types and the order of dates come from all files"
gives "SELECT filename FROM read_csv('s-?.csv', filename=true)" "s-1.csv s-2.csv" "file names"
gives "SELECT count(DISTINCT a.rowid), count(*) FROM 's-*.csv' a, 's-[12].csv' b" "2|4" "two scans"
printf '{"a":1}\n{"b":[1, 2]}\n' >j1.json
printf '[{"c":true,"a":2}]' >j2.json
gives "SELECT * FROM 'j*.json'" "1|| |[1,2]| 2||1" "JSON files with different members"
printf 'n\n7\n' >'lit[1].csv'
gives "SELECT n FROM 'lit[1].csv'" 7 "an existing name is not a pattern"
refuses "SELECT * FROM 'none-*.csv'" "no file matches" "no match"
printf 'a,b\n1,2\n' >m1.csv
printf '3,4\n5,6\n' >m2.csv
refuses "SELECT * FROM 'm?.csv'" "m2.csv: only one of*m1.csv*header" "a missing header"
printf 'a;b\n1.234;2,5\n' >m2.csv
refuses "SELECT * FROM 'm?.csv'" "m2.csv: the separator differs" "another decimal convention"
printf 'a,b\n2,2\n1,3\n4\n' >m2.csv
refuses "SELECT * FROM 'm?.csv'" "m2.csv: line 4" "a bad row names its file"
"$sdb" t.sdb 'CREATE TABLE once(a INT UNIQUE, b INT)'
run "$sdb" import t.sdb 'm?.csv' --table once --pad-rows
like "$status:$err" "1:*m2.csv: line 3*UNIQUE*" "so does a constraint"
run "$sdb" import t.sdb 'm?.csv' --table m --engine column --keep-going
gives "SELECT sum(b) FROM m" 7 "sdb import takes a pattern"

# ---- partitions ---------------------------------------------------------------------------------
for folder in k=10/d=2024-01-05/m=01 k=9/d=null/m=a%2Fb k=NULL/d=__HIVE_DEFAULT_PARTITION__/m=; do
    mkdir -p "h/$folder"
    for format in csv jsonl parquet; do
        "$sdb" export t.sdb "h/$folder/p.$format" --query "SELECT 'stored' AS k, 1 AS v" >.out
    done
done
for format in csv jsonl parquet; do
    "$sdb" import t.sdb "h/**/*.$format" --table "$format" >.out 2>&1
    gives "SELECT k, v, d, quote(m) FROM 'h/**/*.$format' ORDER BY k;
           SELECT type FROM pragma_table_info('$format')" \
        "|1||'' 9|1||'a/b' 10|1|2024-01-05|'01' INTEGER INTEGER DATE TEXT" "partitions of $format"
    gives "SELECT k FROM 'h/**/*.$format' WHERE d > '2024-01-01' AND k > 9" 10 "and a filter"
done
gives "SELECT DISTINCT * FROM read_csv('h/**/*.csv', hive_partitioning=false)" "stored|1" "off"
for format in csv parquet; do
    for month in 02 09 10; do
        mkdir -p "padded/m=$month"
        "$sdb" t.sdb "COPY (SELECT $month AS v) TO 'padded/m=$month/p.$format'"
    done
    from="FROM 'padded/*/*.$format' WHERE"
    gives "SELECT m $from m = 2; SELECT sum(v) $from m > 2; SELECT sum(v) $from m IN ('02', 9)" \
        "02 19 11" "a padded key of $format compares as a number"
done

# ---- GeoJSON ------------------------------------------------------------------------------------
point='{"type":"Point","coordinates":[1,2]}'
first='{"type":"Feature","id":7,"properties":{"id":"a","geometry":1},"geometry":'$point'}'
second='{"type":"Feature","geometry":null,"properties":null}'
crs='"crs":{"type":"name","properties":{"name":"EPSG:3857"}}'
echo "{\"features\":[$first,$second],\"type\":\"FeatureCollection\"}" | tee g.json >g.geojson
printf '%s\n' "$first" "$second" >g.geojsonl
printf '\036%s\n' "$first" "$second" >g.geojsons
"$sdb" import t.sdb g.json --table g >.out 2>&1
for source in g "'g.geojson'" "'g.geojsonl'" "'g.geojsons'" "'*.geojson'"; do
    gives "SELECT id, feature_id, property_geometry, ST_Y(geometry) FROM $source" "a|7|1|2.0 |||" \
        "a row for each feature of $source"
done
gives "SELECT json_array_length(features) FROM 'g.json'" 2 "read_json keeps the one object"
echo "{$crs,\"features\":[$first]}" >g.geojson
gives "SELECT ST_SRID(geometry) FROM 'g.geojson'" 3857 "geometries keep the collection's system"
printf '{"features":[%s%5000000s],%s}' "$first" '' "$crs" >g.geojson
refuses "SELECT * FROM 'g.geojson'" "move the member" "which cannot be applied afterwards"
echo "{\"features\":[$first]}{\"features\":[$first]}" >g.geojson
refuses "SELECT * FROM 'g.geojson'" "unexpected text after" "a second collection is not dropped"
echo '{"features":[1]}' >g.geojson
refuses "SELECT * FROM 'g.geojson'" "expected a GeoJSON Feature" "nor is what is not a feature"

# ---- instants, times of day and decimals ---------------------------------------------------------
printf 'ts,tod,d,lap\n2024-06-01T12:00:00.50+02:00,7:30 PM,1.5,3:25\n' >zoned.csv
gives "SELECT ts AT TIME ZONE 'Asia/Tokyo', tod, tod > '9:00', lap FROM 'zoned.csv'" \
    "2024-06-01 19:00:00.5|19:30:00|1|3:25" "instants and times are inferred"
gives "FROM read_csv('zoned.csv', types='d:decimal(4, 2),lap:time,ts:timestamp')" \
    "2024-06-01 10:00:00.50|19:30:00|1.50|03:25:00" "or are given"
refuses "FROM read_csv('zoned.csv', types='d:decimal(4)')" "does not fit the DECIMAL(4, 0)" \
    "a decimal is not rounded"
for type in 'decimal(' 'decimal(0)' 'decimal(2,3)' 'decimal(257)' 'decimal(2,1)x' 'time(3)'; do
    refuses "FROM read_csv('zoned.csv', types='d:$type')" "the types are" "$type is malformed"
done
gives "CREATE TABLE zoned(ts TIMESTAMPTZ, tod TIME, d DECIMAL(10, 2), lap TIME) STRICT;
    COPY zoned FROM 'zoned.csv'; FROM zoned" \
    "2024-06-01 10:00:00.5+00|19:30:00|1.50|03:25:00" "a STRICT table supplies the types"
gives "CREATE TABLE plain(ts, tod TIME, d, lap); COPY plain FROM 'zoned.csv' (HEADER);
    INSERT INTO plain FROM 'zoned.csv'; SELECT count(date(ts)), max(tod) FROM plain" \
    "2|7:30 PM" "a plain table gets times that SQLite's functions read"

mkdir -p flags/paid=true flags/paid=false
printf 'n\n1\n' >flags/paid=true/a.csv
printf 'n\n2\n' >flags/paid=false/a.csv
for condition in paid "paid = true" "paid = 'true'" "paid <> false" "paid AND n" "paid IS TRUE" \
    "paid IS NOT FALSE" "NOT NOT paid" "iif(paid, 1, 0)" "CASE WHEN paid THEN 1 END"; do
    gives "SELECT n, paid FROM 'flags/*/*.csv' WHERE $condition" "1|true" "WHERE $condition"
done
done_testing
