#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# doc_cli.sh: sdb doc, and the import, export, dump, backup and check of collections.
# shellcheck disable=SC2016
. "${srcdir:-.}/tests/lib/tap.sh"

doc()
{
    verb=$1
    shift
    run "$sdb" doc "$verb" --durability none d.sdb 'a "b' "$@"
}

doc find
is "$status:$(ls)" "1:" "find creates no file"
doc insert '{"_id":1,"n":{"$numberLong":"5"},"s":"\u001b[2J"}' '[{"_id":2},{"_id":3,"n":7}]'
is "$out" '{"inserted":1,"_id":1}
{"inserted":2}' "insert reports each operand"
doc insert '{"_id":4}' '{"_id":1}'
like "$status:$out:$err" "1::*duplicate key*" "a duplicate _id fails the whole command"
doc index '{"key":{"n":1},"unique":true}'
is "$out" '{"name":"n_1","key":{"n":1},"unique":true}' "index lists the indexes"
doc find '{"n":{"$gt":0}}' '{"_id":0}' --sort '{"n":-1}' --skip 1 --limit 1
is "$out" '{"n":5,"s":"\u001b[2J"}' "find sorts, skips and escapes control characters"
doc find '{"n":5}' --explain
like "$out" '{"scan":"index n_1",*' "explain names the index"
doc update '{"_id":9}' '{"$set":{"n":9}}' --upsert
is "$out" '{"matched":0,"modified":0,"upserted":9}' "update can upsert"
doc update '{"_id":9}' '{"$inc":{"n":1}}' --if-version 2
like "$status:$err" "1:*has version 1, not 2" "update can require a version"
doc delete '{"n":{"$gt":6}}' --many
is "$out" '{"deleted":2}' "delete counts"
doc aggregate '[{"$densify":{}}]'
like "$status:$err" '1:*unsupported pipeline stage: $densify' "a stage is refused by name"

run "$sdb" doc insert s.sdb c \
    "{_id: 1, a: [1, 5,], s: 'it\\'s Crème 北京大学', d: ISODate('2020-01-02')}"
run "$sdb" doc update s.sdb c '{s: /^IT/i}' '{$inc: {"a.$[e]": 1}}' --array-filters '[{e: 5}]'
run "$sdb" doc find s.sdb c '{} // all' '{s: 0}' --sort '{a: 1}'
is "$out" '{"_id":1,"a":[1,6],"d":{"$date":"2020-01-02T00:00:00Z"}}' "the shell's syntax works"
run env TZ=EST5 "$sdb" doc find s.sdb c '{a: 2*3}' \
    '{_id: 0, r: [9 / 5, -2 * 3/4, new Date("01/05/2020")]}'
is "$out" '{"r":[1.8,-1.5,{"$date":"2020-01-05T05:00:00Z"}]}' "products and local dates work"
for value in '1 + 2*3' '1+2*3' '2**3' '1/0' '010*2' 'new Date("02/30/2020")'; do
    run "$sdb" doc find s.sdb c "{a: $value}"
    is "$status:$out" 1: "$value is refused"
done
run "$sdb" doc insert s.sdb teas '[{t: "Tea"}, {t: ["green teas", "tea and tea", "mint"]}]'
run "$sdb" doc index s.sdb teas '{key: {t: "text"}, scoring: "other"}'
like "$status:$err" '1:*scoring must be*' "an unknown scoring is refused"
run "$sdb" doc index s.sdb teas '{t: "text"}'
run "$sdb" doc find s.sdb teas '{$text: {$search: "tea green -red"}}' \
    '{_id: 0, t: 0, s: {$meta: "textScore"}}'
is "$out" '{"s":1.1}
{"s":3.0}' "text scores are those of MongoDB"
is "$err" '' "without a warning"
run "$sdb" doc insert s.sdb sayings '{t: "hola", also: [{language: "spanish"}]}'
is "$status:$err" 0: "without a text index, language is an ordinary field"
run "$sdb" doc index s.sdb sayings '{t: "text"}'
like "$status:$err" '1:*asks for spanish*default_language*' "a new text index refuses it"
run "$sdb" doc index s.sdb sayings '{key: {t: "text"}, default_language: "none"}'
is "$status:$err" 0: "unless it stems no words"
"$sdb" doc index s.sdb words '{t: "text"}'
run "$sdb" doc insert s.sdb words '[{t: "hi", language: "EN"}, {t: "def", language: "python"}]'
is "$status:$err" 0: "a document may name the index's language, or one without a stemmer"
run "$sdb" doc insert s.sdb words '{t: "salut", language : "fr"}'
like "$status:$err" '1:*asks for french*' "an insert refuses another"
echo '{"t": "ciao", "language": "italian"}' >words.jsonl
run "$sdb" import s.sdb words.jsonl --collection words
like "$status:$err" '1:*asks for italian*' "so does an import"
run "$sdb" s.sdb "UPDATE words SET doc = json_set(doc, '\$.language', 'dutch')"
like "$status:$err" '1:*asks for dutch*' "and an update"
run "$sdb" s.sdb "INSERT INTO words(doc, version) VALUES ('{\"language\":\"dutch\"}', 3);
    UPDATE words SET doc = json_set(doc, '\$.t', 'hoi'); SELECT count(*) FROM words"
is "$out$err" 3 "a document from a dump is loaded, and can be updated"
run "$sdb" doc insert s.sdb shops '[{_id: 1, t: "CAFÉ shop"}, {_id: 2, t: "cafe, shopping"},
    {_id: 3, t: ["cafe", "shop"]}, {_id: 4, t: "green tea"}]'
run "$sdb" doc index s.sdb shops '{key: {t: "text"}, scoring: "bm25"}'
run "$sdb" doc find s.sdb shops '{$text: {$search: "tea"}}' '{s: {$meta: "textScore"}}'
like "$out" '*"s":1.20397*' "the score can be BM25: ln(1 + 3.5 / 1.5)"
run "$sdb" doc find s.sdb shops '{$text: {$search: "\"cafe shop\""}}' '{t: 0}'
is "$out" '{"_id":1}' "a phrase matches literally, except for case and accents"
run "$sdb" doc find s.sdb shops '{$text: {$search: "cafe -\"cafe shop\""}}' --count
is "$out" '{"count":2}' "an excluded phrase does too"
run "$sdb" doc find s.sdb c '{a: process.exit()}'
like "$status:$out:$err" '1::*process*' "other JavaScript is refused"
run "$sdb" doc index s.sdb c '{s: "text"}' '{p: "2dsphere"}'
for word in creme 大学; do
    run "$sdb" doc find s.sdb c "{\$text: {\$search: '$word'}}" --count
    is "$out" '{"count":1}' "a text index finds $word"
done
run "$sdb" doc aggregate s.sdb c '[{$project: {_id: 1}}, {$out: "o"}]'
run "$sdb" doc find s.sdb o
is "$out" '{"_id":1}' "aggregate can write a collection"
run "$sdb" doc validator s.sdb c '{n: {$gt: 0}}'
"$sdb" s.sdb .dump | "$sdb" restored.sdb
run "$sdb" doc find restored.sdb c --count
is "$out" '{"count":1}' "a dump keeps a document that is older than the validator"
run "$sdb" doc insert restored.sdb c '{n: 0}'
like "$status:$err" '1:*fails the validator*' "and the validator"

"$sdb" d.sdb .dump >dump.sql
"$sdb" reloaded.sdb <dump.sql
run "$sdb" reloaded.sdb .dump
is "$out" "$(cat dump.sql)" "a dump reloads with its indexes, versions and times"
"$sdb" backup d.sdb backup.sdb >/dev/null && "$sdb" vacuum backup.sdb >/dev/null
run "$sdb" backup.sdb .dump
is "$out" "$(cat dump.sql)" "so does a vacuumed backup"
run "$sdb" check backup.sdb
like "$out" "sound*" "and it passes the check"

for file in out.json out.jsonl; do
    "$sdb" export d.sdb "$file" --collection 'a "b' >/dev/null
    run "$sdb" import copy.sdb "$file" --collection "$file"
    is "$out" "imported 2 documents into $file" "$file is imported"
    run "$sdb" export copy.sdb - --collection "$file" --format "${file#*.}"
    is "$out" "$(cat "$file")" "and exported unchanged"
done
ok "an export keeps a long" grep -q numberLong out.jsonl
printf '{"_id":1}\n[2]\n{"_id":1}\n{"d":{"$date":"x"}}\n{"_id":5}\n' >bad.jsonl
run "$sdb" import copy.sdb bad.jsonl --collection bad
like "$status:$err" "1:*bad.jsonl, line 2: *must be an object*" "a bad line stops the import"
run "$sdb" doc find copy.sdb bad
like "$status:$err" "1:*no such collection: bad" "and nothing is left of it"
run "$sdb" import copy.sdb bad.jsonl --collection bad --keep-going --json
like "$out:$err" '{"imported":2,"skipped":3}:*line 3: duplicate*line 4: *' "--keep-going skips"

run "$sdb" doc insert r.sdb c '{"_id":0,"a":1,"b":[{"x":1,"\u0078":2}],"a":2,"_id":1}'
run "$sdb" doc index r.sdb c '{"key":{"a":1}}'
run "$sdb" doc find r.sdb c '{"a":2,"b.x":2}'
is "$out" '{"_id":1,"a":2,"b":[{"x":2}]}' "a repeated name keeps its last value"
run "$sdb" doc update r.sdb c '{}' '{"$set":{"b":{"y":1,"y":2}}}'
run "$sdb" doc find r.sdb c '{"b.y":2}'
is "$out" '{"_id":1,"a":2,"b":{"y":2}}' "also in an update"
run "$sdb" doc find r.sdb c '{"a":{"$gt":5},"a":{"$lt":3}}'
is "$status:$out" 0: "a filter keeps every condition on a repeated name"
wide=$(seq -f '"f%g":0,' 300 | tr -d '\n')
run "$sdb" r.sdb "REPLACE INTO c(doc) VALUES ('{\"_id\":9,$wide\"f299\":7,\"_id\":1}')"
run "$sdb" doc find r.sdb c '{"f299":7}' '{"f299":1}'
is "$out" '{"_id":1,"f299":7}' "SQL merges the names of a wide document before it replaces"
run "$sdb" r.sdb "INSERT INTO c(doc, version) VALUES ('{\"_id\":2,\"a\":3,\"a\":4}', 1)"
run "$sdb" doc find r.sdb c '{"_id":2}'
is "$out" '{"_id":2,"a":3,"a":4}' "a row of an earlier release's dump is restored unchanged"
run "$sdb" doc update r.sdb c '{"_id":2}' '{"$set":{"a":5}}'
run "$sdb" doc find r.sdb c '{"a":5}' '{"_id":1}'
is "$out" '{"_id":2}' "and an update of it is not undone"

# Restores a document with repeats, runs sdb with the other arguments, and expects the fields $1.
check_repeats() {
    fields=$1
    shift
    run "$sdb" r.sdb "DELETE FROM c; INSERT INTO c(doc, version)
        VALUES ('{\"_id\":1,\"a\":1,\"a\":2,\"n\":[{\"x\":3,\"x\":4}]}', 1)"
    run "$sdb" "$@"
    run "$sdb" doc find r.sdb c
    is "$out" "{\"_id\":1,$fields}" "no repeats are left by $*"
    run "$sdb" check r.sdb
    is "$status" 0 "and the index agrees"
}
check_repeats '"a":9,"n":[{"x":3}]' doc update r.sdb c '{}' '{"$set":{"a":9}}'
check_repeats '"a":1,"n":[{"x":3}]' doc update r.sdb c '{}' '{"$set":{"a":1}}'
check_repeats '"a":1,"n":[{"x":13}]' doc update r.sdb c '{}' '{"$inc":{"n.0.x":10}}'
check_repeats '"n":[{"x":3}]' doc update r.sdb c '{}' '{"$unset":{"a":1}}'
check_repeats '"b":2' doc update r.sdb c '{}' '{"b":1,"b":2}'
check_repeats '"a":8' doc update r.sdb c '{}' '{"a":7,"a":8}'
check_repeats '"a":9,"n":[{"x":3}]' r.sdb "UPDATE c SET doc = json_set(doc, '\$.a', 9)"
check_repeats '"b":2' r.sdb "UPDATE c SET doc = '{\"b\":1,\"b\":2}'"
done_testing
