#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# surroundings.sh: what a command finds around it costs no data: closed outputs, other locales,
# permissions, an input that is no file.
. "${srcdir:-.}/tests/lib/tap.sh"

seq 5000 >list.txt
run "$sdb" import t.sdb numbers list.txt

# ---- closed outputs and inputs ------------------------------------------------------------------
"$sdb" t.sdb 'scan numbers' >&- 2>.err
is "$?" 1 "a closed output: status 1"
"$sdb" t.sdb 'get numbers nobody' 2>&-
"$sdb" kv put t.sdb numbers one 1 >&- 2>&- <&-
run "$sdb" check t.sdb
like "$status:$out" "0:sound*" "and nothing is written into the database instead"
run "$sdb" kv get t.sdb numbers one
is "$out" 1 "what was to be written is there"
run sh -c '"$0" t.sdb </tmp' "$sdb"
is "$status" 1 "a script that cannot be read fails"

# ---- permissions --------------------------------------------------------------------------------
chmod 600 t.sdb
run "$sdb" backup t.sdb b.sdb
is "$(stat -c %a b.sdb)" 600 "a backup is for those who may read the database"
cp b.sdb old.sdb
chmod 640 old.sdb
chmod 644 b.sdb
run "$sdb" restore b.sdb old.sdb --force
is "$status:$(stat -c %a old.sdb)" 0:640 "a file that is replaced keeps its permissions"
run "$sdb" export t.sdb numbers list.csv
chmod 600 list.csv
run "$sdb" export t.sdb numbers list.csv --force
is "$status:$(stat -c %a list.csv)" 0:600 "by an export, too"

# ---- what is refused changes nothing ------------------------------------------------------------
run "$sdb" kv merge new.sdb a k ad 1
is "$status" 2 "an operator that there is not"
run "$sdb" kv put new.sdb a k v --engine bogus
is "$status" 2 "and an engine"
ok "make no database" test ! -e new.sdb
run "$sdb" kv put t.sdb numbers k v --engine bogus
is "$status" 2 "also if the keyspace is there"
run sh -c 'printf "begin read\nput fresh a b\nrollback\n" | "$0" t.sdb' "$sdb"
run "$sdb" t.sdb .keyspaces
is "$(printf '%s\n' "$out" | grep -c fresh)" 0 "who reads makes no keyspace"
printf 'put numbers a b\nimport numbers - --format lines\nput numbers c d\n' >script
run sh -c '"$0" t.sdb <script' "$sdb"
like "$status:$err" "1:*cannot import from standard input*" "a script is not its own import"
run "$sdb" kv get t.sdb numbers a
is "$out" b "what comes before it is done"
printf '{"key":null,"value":"a"}\n' >null.jsonl
run "$sdb" import t.sdb nulls null.jsonl
like "$status:$err" "1:*the key must be a string*" "null is no key"
printf '{"id":1,"key":"x"}\n' >twice.jsonl
run "$sdb" import t.sdb twice twice.jsonl --key id
run "$sdb" export t.sdb twice - --format csv --columns all
like "$status:$err" "1:*duplicate column name*" "two columns of one name are not written"
run "$sdb" restore b.sdb later.sdb --archive nowhere --until 2026-12-21T25:61:61Z
is "$status" 2 "a time that there is not"
run "$sdb" kv put t.sdb numbers k v --cache 16000T
is "$status" 2 "more cache than memory"
run "$sdb" --readonly stat t.sdb
like "$err" "*'stat' must come before its options*" "options before the command"
done_testing
