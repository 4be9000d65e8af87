#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# json_blobs.sh: blobs, and text that is not UTF-8, survive JSON Lines.
. "${srcdir:-.}/tests/lib/tap.sh"

columns="a TEXT, b BLOB, c, n INTEGER"
rows() {
    "${sdb:?}" t.sdb "SELECT typeof(a), hex(a), quote(b), typeof(c), hex(c), quote(n) FROM $1"
}
"$sdb" t.sdb "CREATE TABLE t($columns); INSERT INTO t VALUES ('x', x'00ff', x'6162', 1),
    (x'ff', x'', 'ab', x'31'), (CAST(x'e9' AS TEXT), 'text', CAST(x'ff' AS TEXT), 2),
    (NULL, CAST('\\x00' AS BLOB), x'00', NULL)"
run "$sdb" export t.sdb - --format jsonl --table t
like "$status:$err" '1:*column "c", row 1*--exact-blobs*' "by default, a blob does not become text"
is "$("$sdb" export t.sdb - --format jsonl --query 'SELECT a, b FROM t LIMIT 1')" \
    '{"a":"x","b_base64":"AP8="}' "and a column has one member"
run "$sdb" export t.sdb t.csv --table t --exact-blobs
like "${err?}" "*only to json*" "CSV refuses --exact-blobs"
run "$sdb" export t.sdb t.jsonl --table t --exact-blobs
is "$(head -n 1 t.jsonl)" '{"a":"x","b_base64":"AP8=","c":"ab","c_base64":"YWI=","n":1}' \
    "a blob that is UTF-8 is also written as a string"
for engine in "" "ENGINE = COLUMN"; do
    for source in t.jsonl 't*.jsonl'; do
        "$sdb" t.sdb "DROP TABLE IF EXISTS u; CREATE TABLE u($columns) $engine"
        run "$sdb" import t.sdb "$source" --table u
        is "$(rows u)" "$(rows t)" "$source loads unchanged $engine"
    done
done
run "$sdb" export t.sdb - --format jsonl --exact-blobs --query "SELECT x'61' AS b, 1 AS b_base64"
like "$err" "*rename one*" "the second member may not repeat the name of a column"

# loads DEFINITION LINE EXPECTED NAME
loads() {
    "$sdb" t.sdb "DROP TABLE u; CREATE TABLE u$1"
    echo "$2" >line.jsonl
    run "$sdb" import t.sdb line.jsonl --table u
    like "${err?}:$("$sdb" t.sdb "SELECT quote(b) FROM u")" "*$3" "$4"
}
loads "(b BLOB) STRICT" '{"b": { "base64": "AP8=" }}' ":X'00FF'" "a tagged blob"
loads "(b VECTOR(1))" '{"b":{"base64":"AACAPw=="}}' ":X'0000803F'" "a tagged vector"
loads "(b TEXT)" '{"b":{"text_base64":"YQ=="}}' ":'{*}'" "UTF-8 is never tagged"
loads "(b AS (hex(t)), t TEXT)" '{"t":{"text_base64":"/w=="}}' ":'FF'" "tagged text"
loads "(b JSON)" '{"b":{"text_base64":"/w=="}}' ":'{*}'" "a JSON column keeps tagged text"
loads "(b JSONB)" '{"b":{"base64":"AP8="}}' ":'{*}'" "a JSONB column keeps the object"
loads "(b)" '{"b":{"base64":"AP8="}}' ":'{*}'" "a column without a type keeps the object"
loads "(b JSON)" '{"b":{"base64":"AP8="}}' ":'{*}'" "a JSON column keeps the object"
loads "(b BLOB)" '{"b":{"base64":"AP8=","n":1}}' ":'{*}'" "a larger object is not a blob"
loads "(b, b_base64)" '{"b_base64":"AP8="}' ":NULL" "a column with the suffix keeps its member"
loads "(b TEXT) STRICT" '{"b":"a","b_base64":"YQ=="}' ":'a'" "a STRICT text column gets text"
loads "(b)" '{"b_base64":"!"}' "line 1*not valid base64*:" "malformed base64 is refused"
loads "(b)" '{"b":"x","b_base64":"YQ=="}' "twice*:" "members that disagree are refused"
"$sdb" points.sdb "CREATE TABLE t(g geometry(Point)); INSERT INTO t VALUES (x'0101')"
run "$sdb" export points.sdb points.csv --table t
run "$sdb" import points.sdb points.csv --table t
is "$("$sdb" points.sdb "SELECT quote(g), count(*) FROM t GROUP BY g")" "X'0101'|2" \
    "geometry(Point) is not taken for an integer type"
done_testing
