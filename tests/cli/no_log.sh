#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# no_log.sh: --no-log in the shell and the commands, and what a killed shell leaves.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

mkfifo script
"$sdb" --no-log t.sdb <script >shell.out 2>shell.err &
shell=$!
exec 4>script
echo "CREATE TABLE t(a); INSERT INTO t VALUES (1); PRAGMA wal_checkpoint;" >&4
echo "PRAGMA synchronous = FULL; INSERT INTO t VALUES (2); PRAGMA synchronous = OFF;" >&4
echo "INSERT INTO t VALUES (4); SELECT 'sum', sum(a) FROM t;" >&4
tries=0
until grep -q sum shell.out || [ "$tries" -gt 600 ]; do
    sleep 0.1
    tries=$((tries + 1))
done
is "$(tail -n 1 shell.out)" "sum|7" "the shell has committed three rows"
ok "there is no log" test ! -e t.sdb-wal
run "$sdb" kv put t.sdb users alice 1
like "$status:$err" "1:*is open in*" "the file is not shared"
kill -9 "$shell"
wait "$shell" 2>/dev/null
exec 4>&-
run "$sdb" check t.sdb
is "$status" 0 "after a kill the file is sound"
run "$sdb" t.sdb "SELECT sum(a) FROM t"
is "$out" 3 "and has the checkpointed row and the FULL commit"

printf 'a\n8\n16\n' >rows.csv
run "$sdb" import --no-log t.sdb rows.csv --table t
is "$status" 0 "import takes the option"
run "$sdb" "file:t.sdb?sdb_no_log=1" "SELECT sum(a) FROM t" "PRAGMA synchronous"
is "$(echo "$out" | xargs)" "27 0" "so does a URI, and commits are not synced by default"
run "$sdb" --no-log t.sdb .changes
like "$status:$err" "1:*a change stream needs a log*" "a change stream is refused"
run "$sdb" kv put --no-log --archive archive t.sdb users alice 1
like "$status:$err" "1:*an archive needs a log*" "so is an archive"
if is_configured WITH_SERVER; then
    run "$sdb" serve --no-log t.sdb
    is "$status" 2 "the server has no such option"
fi

done_testing
