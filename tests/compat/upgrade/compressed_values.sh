#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# compressed_values.sh: the large values that a release left in a compressed keyspace stay readable
# beside new ones. A release that cannot read those refuses the file.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

old=${SDB_PREVIOUS:?the sdb program of a release}
value=$(printf '%020000d' 7)

"$old" kv put --compression zstd t.sdb k old "$value"
"$sdb" kv put t.sdb k new "$value"
"$sdb" vacuum t.sdb >/dev/null
for key in old new; do
    run "$sdb" kv get t.sdb k "$key"
    ok "the $key value is read" test "$status:$out" = "0:$value"
done
run "$sdb" check t.sdb
is "$status:$err" 0: "the file is sound"

cp t.sdb before.sdb
case ${SDB_PREVIOUS_VERSION:?} in
0.[1-5].*)
    run "$old" kv put t.sdb k other 1
    like "$status:$err" "[1-9]*:*feature*" "$SDB_PREVIOUS_VERSION refuses the file"
    ok "and leaves it unchanged" cmp t.sdb before.sdb
    ;;
*)
    run "$old" kv get t.sdb k new
    ok "$SDB_PREVIOUS_VERSION reads the new value" test "$status:$out" = "0:$value"
    ;;
esac
done_testing
