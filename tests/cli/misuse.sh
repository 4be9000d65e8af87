#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# misuse.sh: what is asked wrongly ends with status 2, says what is right, and makes nothing.
. "${srcdir:-.}/tests/lib/tap.sh"

# misused PATTERN ARGUMENT…
misused()
{
    pattern=$1
    shift
    run "$sdb" "$@"
    is "$status:$out" "2:" "misuse: sdb $*"
    like "$err" "$pattern" "and says so: sdb $*"
}

misused "*no such command or file: imprt; did you mean 'import'*" imprt t.sdb words list.txt
misused "*no such command or file: chekc; did you mean 'check'*" chekc t.sdb
misused "*no such command or file*'sdb ./frobnicate'*" frobnicate
misused "*unknown command 'kv gte'; did you mean 'kv get'*" kv gte t.sdb
misused "*kv requires a subcommand: get*" kv
misused "*unknown command 'improt'; did you mean 'import'*" help improt
misused "*missing argument; usage: kv get FILE KEYSPACE KEY*" kv get t.sdb users
misused '*extra argument: "bob"*' kv get t.sdb users alice bob
# shellcheck disable=SC2046
misused '*at most 256 arguments*' doc insert t.sdb c $(seq 255)
misused "*unknown option: --jsno; did you mean '--json'*" stat --jsno t.sdb
misused "*--reverse takes no argument*" kv scan t.sdb users --reverse=yes
misused "*missing argument to --limit*" kv scan t.sdb users --limit
misused "*--limit must be an integer*" kv scan t.sdb users --limit many
misused "*--json was given twice*" stat --json --json t.sdb
misused "*--cache must be a size*" stat --cache big t.sdb
misused "*--page-size must be 4K*" kv put --page-size 5000 t.sdb a b c
misused "*--durability must be one of full|group|none*" kv put --durability some t.sdb a b c
misused "*--log-compression must be one of none|lz4*" kv put --log-compression zstd t.sdb a b c
misused "*--backend must be one of*" stat --backend tape t.sdb
misused "*cannot infer the format*" import t.sdb words list
misused "*--format must be csv*" import t.sdb words list.txt --format xml
misused "*only the dump format stores keyspace names*" import t.sdb list.txt
misused "*--separator must be one byte*" import t.sdb words list.csv --separator ab
misused "*apply only to csv and tsv*" import t.sdb words list.txt --no-header
misused "*--key and --value apply only to*" import t.sdb words list.txt --key a
misused "*--batch must be an integer*" import t.sdb words list.txt --batch 0
misused "*--raw and --json cannot be used together*" kv scan t.sdb users --raw --json
misused "*unknown option: --force*" backup --force a.sdb b.sdb
misused "*unterminated quoted argument*" t.sdb "put a 'b"
ok "and none of them made a file" test -z "$(ls)"

run "$sdb" kv put t.sdb users alice 1
misused "*only the dump format can hold all keyspaces*" export t.sdb out.csv
misused "*--documents applies only to jsonl*" export t.sdb users out.csv --documents
misused "*apply only to csv and tsv*" export t.sdb users out.jsonl --columns all
misused "*--columns must be 'all'*" export t.sdb users out.csv --columns a,,b
ok "nor did these" test "$(ls)" = t.sdb

for command in "kv get" "kv put" "kv del" "kv scan" "kv count" import export backup restore check \
    stat checkpoint version help; do
    # shellcheck disable=SC2086
    run "$sdb" $command --help
    like "$status:$out" "0:usage: sdb $command*Exit status: 0 success*" "sdb $command --help"
done
for arguments in help --help "kv --help" "help kv" "help shell" version --version; do
    # shellcheck disable=SC2086
    run "$sdb" $arguments
    is "$status:$err" "0:" "sdb $arguments"
done
run "$sdb" version --json
like "$out" '{"version":"*","line_editing":*}' "version as JSON"
done_testing
