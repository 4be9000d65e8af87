#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sql_keyspaces.sh: key-value commands change the keyspaces of SQL only with --force.
. "${srcdir:-.}/tests/lib/tap.sh"

"$sdb" t.sdb "CREATE TABLE t(a); CREATE INDEX i ON t(a); INSERT INTO t VALUES(7)" "put a k v"
"$sdb" export t.sdb all.dump >/dev/null
rows=$("$sdb" t.sdb .keyspaces | grep '^sql/t/')
echo word >words.txt

# refused ARGUMENT...
refused()
{
    run "$sdb" "$@"
    like "$status:$err" "1:*belongs to SQL*--force*" "refused: $*"
}

refused kv put t.sdb sql/schema k v
refused kv merge t.sdb "$rows" k append v
refused kv del t.sdb sql/schema --hex 00000001
refused kv ttl t.sdb sql/schema --hex 00000001 --ttl 1ms
refused kv delrange t.sdb "$rows" --from ''
refused import t.sdb "$rows" words.txt
refused import t.sdb sql/new words.txt --bulk
refused import t.sdb all.dump
for command in "put $rows k v" "merge $rows k append v" "del sql/schema x'00000001'" \
    "ttl sql/schema x'00000001' --ttl 1ms" "delrange $rows --from ''" "create sql/new" \
    "alter $rows --ttl 1ms" "drop sql/schema" "import $rows words.txt" "import all.dump"; do
    refused t.sdb "$command"
done
refused t.sdb "use $rows" "put k v"
"$sdb" export t.sdb after.dump >/dev/null
ok "nothing has changed" cmp all.dump after.dump
refused kv put new.sdb sql/schema k v
ok "a refusal creates no database" test ! -e new.sdb

run "$sdb" t.sdb "count $rows" "ttl sql/schema x'00000001'" "put sql k v" "put sqlx/a k v"
is "$status:$out" "0:1
for ever" "reading them, and writing other names, needs no --force"

# ---- dumps --------------------------------------------------------------------------------------
run "$sdb" import new.sdb all.dump
is "$status:$("$sdb" new.sdb "SELECT a FROM t WHERE a = 7")" 0:7 "a dump restores into a new file"
run "$sdb" keys.sdb "put z k v" .tables "import all.dump" "SELECT a FROM t"
like "$status:$out" "0:imported*7" "and into a database without tables"
refused import expiring.sdb all.dump --ttl 1s
"$sdb" other.sdb "CREATE TABLE u(b); INSERT INTO u VALUES(8)"
refused import other.sdb all.dump
run "$sdb" other.sdb "SELECT b FROM u" .keyspaces
unlike "$out" "*sql/t/*" "a refused dump leaves none of its keyspaces"
like "$out" "8
sql/*" "and the tables are intact"

# ---- --force ------------------------------------------------------------------------------------
run "$sdb" import t.sdb all.dump --force
is "$status" 0 "import --force"
run "$sdb" kv delrange t.sdb "$rows" --from '' --force
is "$status:$("$sdb" kv count t.sdb "$rows")" 0:0 "a subcommand with --force"
run "$sdb" t.sdb "drop --force $rows" .keyspaces
unlike "$status:$out" "*$rows*" "a shell command with --force"
run "$sdb" --force t.sdb "drop sql/schema" .tables
is "$status:$out" 0: "--force for the whole shell"
done_testing
