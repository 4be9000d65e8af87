#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# processes.sh: the tools on a database that a shell has open, and Python programs on the drop-in
# library. Django under gunicorn runs only with SDB_TEST_FULL=1.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

mkfifo input output
"$sdb" app.sdb <input >output &
exec 3>input 4<output
echo "CREATE TABLE t(a); INSERT INTO t VALUES (1); SELECT 'ready';" >&3
read -r _ <&4

run "$sdb" app.sdb "INSERT INTO t VALUES (2); SELECT sum(a) FROM t"
is "$status $out" "0 3" "a second shell reads and writes"
run "$sdb" kv put app.sdb notes key value
is "$status" 0 "kv put works beside a shell"
run "$sdb" stat app.sdb --json
like "$status $out" '0 *"keyspaces":3,*' "stat reports the owner's figures"
run "$sdb" check app.sdb
is "$status" 0 "check verifies an open database"
run "$sdb" backup app.sdb copy.sdb
is "$status" 0 "backup copies an open database"
run "$sdb" copy.sdb "SELECT sum(a) FROM t"
is "$out" 3 "the copy has the last commit"
echo "SELECT sum(a) FROM t;" >&3
read -r sum <&4
is "$sum" 3 "the first shell sees the other's row"
exec 3>&- 4<&-
wait
is "$(echo app.sdb*)" app.sdb "sharing leaves no file behind"

# The restore finds no table, and then waits for the write lock of a shell that creates one.
"$sdb" export app.sdb app.dump >/dev/null 2>&1
"$sdb" new.sdb <input >output &
exec 3>input 4<output
echo "BEGIN IMMEDIATE; SELECT 'ready';" >&3
read -r _ <&4
"$sdb" import new.sdb app.dump >restore.log 2>&1 3>&- 4<&- &
restore=$!
until "$sdb" new.sdb .keyspaces | grep -q notes || ! kill -0 $restore 2>/dev/null; do :; done
echo "CREATE TABLE mine(a); INSERT INTO mine VALUES (7); COMMIT;" >&3
exec 3>&- 4<&-
wait
run "$sdb" new.sdb "SELECT a FROM mine"
like "$out $(cat restore.log)" "7 *another writer*" "a restore keeps a concurrent table"

"$sdb" app.sdb <input >output &
exec 3>input 4<output
echo "SELECT sum(a) FROM t;" >&3
read -r sum <&4
is "$sum $(echo app.sdb*)" "3 app.sdb" "a shell that only reads adds no file"
run "$sdb" app.sdb "INSERT INTO t VALUES (4)"
echo "SELECT sum(a) FROM t;" >&3
read -r sum <&4
is "$sum" 7 "it sees the row of a writer that has come and gone"
exec 3>&- 4<&-
wait
is "$(echo app.sdb*)" app.sdb "it leaves no file behind"

# shellcheck source=tests/sql/sqlite3/shim.sh
. "$top/tests/sql/sqlite3/shim.sh"
if python3 -c 'import _sqlite3' 2>/dev/null; then
    run python3 "$top/tests/index/share/drop_in.py" locks.db
    like "$out" "read beside a writer: ?(0,)?*" "a reader does not wait"
    like "$out" "*write beside a writer: database is locked*" "a writer times out"
    like "$out" "*write after a wait: ?(2,)?*" "a writer waits, and sees what it waited for"
    like "$out" "*write after a stale read: database is locked*" "a stale snapshot cannot write"
    like "$out" "*commit without the owner: ??
*" "a transaction outlasts the owner"
    like "$out" "*files of a reader: ?'locks.db'?
*" "a connection that only reads adds no file"
    like "$out" "*after the takeover: ?(110,)?" "the connection goes on"
    [ "${SDB_TEST_FULL:-}" != 1 ] ||
        like "$out" "*stopped owner: ?(3,)?*" "a stopped owner is deposed"
    if unshare -Urnpf true 2>/dev/null; then
        run python3 "$top/tests/index/share/namespaces.py" volume.db
        if is_configured SDB_PLATFORM_POSIX; then socket=False; else socket=True; fi
        is "$out$err" "90 rows; socket: False, $socket; left: volume.db" "containers share a volume"
    else
        skip "namespaces are not available"
    fi
else
    skip "there is no Python with sqlite3"
fi

# serve NAME COMMAND...
serve()
{
    name=$1
    shift
    rm -rf app.db app.db-wal
    run "$@"
    # gunicorn reports a new worker that its own shutdown has caught while it was starting.
    err=$(printf '%s' "$err" | grep -v 'terminated due to signal 15')
    is "$out$err" "0 failed, 300 rows" "Django under gunicorn, $name"
}

if [ "${SDB_TEST_FULL:-}" != 1 ]; then
    :
elif /usr/bin/python3 -c 'import django, gunicorn' 2>/dev/null; then
    set -- /usr/bin/python3 "$top/tests/index/share/web_workers.py"
    serve "with a connection for each request" "$@"
    serve "with persistent connections and workers that are replaced" \
        env CONN_MAX_AGE=600 "$@" --max-requests=60
    serve "forked from a master that owns the file" env OPEN_ON_IMPORT=1 "$@" --preload
else
    skip "Django or gunicorn is not installed"
fi
done_testing
