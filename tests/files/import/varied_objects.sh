#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# varied_objects.sh: JSON objects whose fields vary stay as they are, and still have typed fields.
. "${srcdir:-.}/tests/lib/tap.sh"

gives() { # expected, what, SQL...
    expected=$1 what=$2
    shift 2
    run "$sdb" t.sdb "$@"
    is "$(echo "$out" | grep -v '^imported' | tr '\n' ';')" "$expected;" "$what"
}

cat >a.jsonl <<'END'
{"id":1,"who":{"name":"ann","born":"1990-04-01","pos":{"x":1}},"items":[{"sku":"a","q":2},{}]}
{"id":2,"who":{"pos":{"y":2.5},"name":"bob","vip":true,"age":31,"l":[1,2]},"items":[]}
END
echo '{"id":3,"who":{"name":"cy","a*/b":1,"age":2.5}}' >b.jsonl
echo '{"id":4,"who":{"name":"di"}}' >same.jsonl
echo '{"id":5,"who":{"name":"ed","vip":false}}' >more.jsonl
ann='{"name":"ann","born":"1990-04-01","pos":{"x":1}}'
type="SELECT type FROM pragma_table_info('u') WHERE name = 'who'"
"$sdb" t.sdb "PRAGMA dialect = standard" "import a.jsonl --table t" \
    "import a.jsonl --table c --engine column" "CREATE TABLE copied AS FROM 'a.jsonl'" >.out 2>&1

for from in t c copied "'a.jsonl'"; do
    gives "$ann|{\"x\":1}|{\"w\":{\"x\":1}}" "$from: a missing field stays missing" \
        "SELECT who, who.pos, json_object('w', who.pos) FROM $from WHERE who -> 'vip' IS NULL"
    gives 'ann|1990-04-02||1||2|a|;bob||true||2|0||true' "$from: fields have types" \
        "SELECT who['NAME'], who.born + 1, who.age > 4, who.pos.x, who.l[2], len(items),
            items[-2].sku, who.vip FROM $from"
    gives 'bob||{"y":2.5}|true|31|[1,2];bob|||2.5|true|31|[1,2]' "$from: all fields" \
        "SELECT who.* FROM $from WHERE id = 2" \
        "SELECT unnest(who, recursive := true) FROM $from WHERE id = 2"
    gives '2|2;["a",null]|{"name":"ann"}|1' "$from: functions read them as lists and structs" \
        "SELECT count(*), sum(i.q) FROM $from, unnest(items) AS u(i)" \
        "SELECT list_transform(items, i -> i.sku), who::STRUCT(name TEXT), struct_insert(who,
            z := 1).z FROM $from WHERE who.pos = {'x': 1, 'y': NULL}"
    gives '33.5' "$from: a compound has the fields of both" \
        "SELECT sum(who.age) FROM (SELECT who FROM $from UNION ALL SELECT who FROM t WHERE id = 1
            UNION ALL SELECT who FROM 'b.jsonl')"
    "$sdb" t.sdb "COPY (FROM $from) TO 'out.jsonl'; COPY (FROM $from) TO 'out.parquet'" >.out 2>&1
    is "$(cat out.jsonl .out)" "$(cat a.jsonl)" "$from: a copy equals the file"
    gives 'ann|a;bob|' "$from: Parquet gets structs" \
        "SELECT who.name, items[1].sku FROM 'out.parquet'"
done

gives 'ann|1' "a row takes any field, and an index finds it" "CREATE INDEX named ON t(who.name)" \
    "UPDATE t SET who = json_set(who, '\$.seen', 1)" \
    "SELECT who.name, who ->> 'seen' FROM t INDEXED BY named WHERE who.name = 'ann'"
run "$sdb" t.sdb "COPY t TO 'out.parquet'"
like "$status:$err" '1:*"who" needs a cast to JSON*"seen"*' "Parquet does not drop it"
gives '|;31.0|;2.5|1;ok' "a later file adds to the shape" "import b.jsonl --table t" \
    "SELECT who.age, who['a*/b'] FROM t" "PRAGMA integrity_check"
"$sdb" t.sdb .dump | "$sdb" dumped.sdb
is "$("$sdb" dumped.sdb "SELECT max(who['a*/b']) FROM t" 2>&1)" 1 "a dump keeps the shape"
gives '33.5;1;ok' "a maintained view follows the shape" \
    "CREATE MATERIALIZED VIEW m AS SELECT sum(who.age) FROM copied" \
    "import b.jsonl --table copied" "FROM m" "SELECT max(who['a*/b']) FROM copied" \
    "PRAGMA integrity_check"
gives '2|0' "a document in quotes has the shape beside it" \
    "SELECT max(len(coalesce(items, '[]'))), min(len(coalesce(items, '[]'))) FROM copied"
"$sdb" t.sdb "CREATE TABLE r AS FROM c" \
    "UPDATE r SET who = '{\"age\":2.5}', items = '[{\"q\":0.5}]'"
for reading in "SELECT who.age FROM r" "SELECT i.q FROM r, unnest(items) AS u(i)" \
    "COPY r TO 'out.parquet'"; do
    run "$sdb" t.sdb "$reading"
    like "$status:$err" '1:*would round*.5*' "a shape rounds nothing in $reading"
done
run "$sdb" t.sdb "INSERT INTO c(who) VALUES ('{\"age\":\"old\"}')" "SELECT max(who.age) FROM c"
like "$status:$err" '1:*old*INTEGER*' "a member of another type is an error where it is read"

for way in "import more.jsonl --table u" "COPY u FROM 'more.jsonl'"; do
    gives 'STRUCT(name TEXT)' "objects with the same fields are structs" "DROP TABLE IF EXISTS u" \
        "import same.jsonl --table u" "import same.jsonl --table u" "$type"
    run "$sdb" t.sdb "INSERT INTO u FROM 'more.jsonl'"
    like "$status:$err" '1:*the field "vip"*JSON*' "which do not drop a field of a file"
    gives 'JSON;{"name":"di"}|;{"name":"ed","vip":false}|false' "$way makes them JSON" "$way" \
        "$type" "SELECT DISTINCT who, who.vip FROM u"
done

echo '{"o":{"a":1},"l":[1]}' >whole.jsonl
echo '{"o":{"a":1.5},"l":[2.5]}' >fraction.jsonl
"$sdb" t.sdb "CREATE TABLE w AS FROM 'whole.jsonl'; CREATE TABLE declared(o STRUCT(a INT))"
for change in "INSERT INTO w FROM 'fraction.jsonl'" "UPDATE w SET o = json_set(o, '\$.a', 1.5)" \
    "UPDATE w SET l = [2.5]" "UPDATE w SET o = struct_insert(o, b := 1)"; do
    run "$sdb" t.sdb "$change"
    like "$status:$err" '1:*the inferred type*ALTER TABLE*' "nothing is lost by $change"
done
gives '{"a":2.0}|[3.0];{"a":1.5}|[2.5]' "what fits is stored, and COPY widens the type" \
    "UPDATE w SET o = json_set(o, '\$.a', 2.0), l = [3.0]" "COPY w FROM 'fraction.jsonl'" "FROM w"
run "$sdb" t.sdb "INSERT INTO declared VALUES ({'a': 1.4})" "INSERT INTO declared FROM (SELECT
    o FROM 'fraction.jsonl')" "SELECT sum(o.a) FROM declared" \
    "INSERT INTO declared SELECT who FROM 'same.jsonl'"
like "$out:$err" '3:*the field "name"*' "a declared type rounds, but drops no field of a file"

members() { # one file for each value
    "$sdb" t.sdb "DROP TABLE IF EXISTS n"
    for value; do
        echo "{\"v\":$value}" >n.jsonl
        "$sdb" import t.sdb n.jsonl --table n >.out 2>&1
    done
    gives "$(printf '%s;' "$@" | sed 's/;$//')" "later files keep $*" "FROM n"
}
members '{"a":1.5}' '{"a":1234567890123456789}'
members '[1.5]' '[9007199254740993]' '[12345678901234567890123]'
members '{"a":48.85837009999999}' '{"a":0.12345678901234567890123}'
members '[1]' '["a"]' '[{"a":1}]'

awk 'BEGIN { while (++n < 10500) printf "{\"o\":{\"a\":1%s}}\n", n < 10400 ? ",\"b\":2" : "" }' \
    >late.jsonl
gives '100;100' "a field that is missing only after the sample" "import late.jsonl --table late" \
    "SELECT count(*) FROM late WHERE o -> 'b' IS NULL" \
    "SELECT count(*) FROM 'late.jsonl' WHERE o -> 'b' IS NULL"
awk 'BEGIN { while (++n <= 2000) printf "{\"o\":{\"key_%d\":1}}\n", n % 190 }' >sparse.jsonl
gives '1' "sparse objects are stored at their own size" "import sparse.jsonl --table sparse" \
    "SELECT (max(length(o)) < 14)::INT FROM sparse"

# ---- Parquet files whose types differ
"$sdb" t.sdb "COPY (SELECT 1 AS n, 1.5::DECIMAL(4, 1) AS d, DATE '2024-01-01' AS at, 1 AS k)
        TO 'first.parquet';
    COPY (SELECT 2.5::DOUBLE AS n, 1.25::DECIMAL(4, 2) AS d, TIMESTAMP '2024-01-01 10:00' AS at,
        2::DOUBLE AS k) TO 'second.parquet'"
gives '1.0|1.5|2024-01-01 00:00:00|1;2.5|1.25|2024-01-01 10:00:00|2' \
    "an inferred column is widened if it would round" "import first.parquet --table p" \
    "import second.parquet --table p" "FROM p"
done_testing
