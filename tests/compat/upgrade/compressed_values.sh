#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# compressed_values.sh: an earlier release refuses compressed values, and there is a way back to it.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

old=${SDB_PREVIOUS:?the sdb program of a release}
value=$(printf '%020000d' 7)

old_reads() { # FILE KEY DESCRIPTION
    run "$old" kv get "$1" k "$2"
    ok "$3" test "$status:$out" = "0:$value"
}

"$old" kv put --compression zstd t.sdb k old "$value"
"$sdb" kv put t.sdb k small 1
"$sdb" kv put t.sdb plain large "$value"
"$sdb" vacuum t.sdb >/dev/null
"$sdb" --compatibility raw_large_values t.sdb "put k raw $value" >/dev/null
old_reads t.sdb raw "$SDB_PREVIOUS_VERSION opens the file until a value is compressed"

"$sdb" kv put t.sdb k new "$value"
cp t.sdb before.sdb
run "$old" kv put t.sdb k other 1
like "$status:$err" "[1-9]*:*feature*" "then it refuses the file"
ok "and leaves it unchanged" cmp t.sdb before.sdb

"$sdb" --compatibility raw_large_values t.sdb "VACUUM INTO 'back.sdb'"
old_reads back.sdb new "it opens a copy that was made with raw_large_values"

done_testing
