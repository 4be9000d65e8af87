#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# posix_backend.sh: with that backend, the sdb command survives a filter that kills on io_uring.
. "${srcdir:-.}/tests/lib/tap.sh"

sandbox=$build/tests/safety/without_io_uring
if ! "$sandbox" true || ! is_configured HAVE_LIBURING; then
    skip "needs seccomp filters and io_uring"
    done_testing
fi
unset SDB_BACKEND
run "$sandbox" "$sdb" killed.sdb "SELECT 1"
is "$status" 159 "the filter kills the default backend"

# works NAME ARGUMENT...
works()
{
    name=$1
    shift
    run "$sandbox" "$sdb" "$@"
    is "$status" 0 "$how: $name"
}

# commands [OPTION]
commands()
{
    mkdir "$how" && cd "$how" || exit 1
    works "SQL, attached and temporary files" "$@" a.sdb "
        CREATE TABLE t AS SELECT value, randomblob(200) AS b FROM generate_series(1, 5000);
        CREATE TEMP TABLE u AS SELECT * FROM t ORDER BY b;
        ATTACH 'b.sdb' AS b; CREATE TABLE b.t AS SELECT * FROM u; DETACH b;
        VACUUM; VACUUM INTO 'c.sdb'"
    works "a file attached to memory" "$@" :memory: "ATTACH 'b.sdb' AS b; DELETE FROM b.t"
    works ".save over a database" "$@" a.sdb ".save c.sdb"
    works ".restore" "$@" b.sdb ".restore c.sdb"
    works backup backup "$@" a.sdb copy.sdb
    works "incremental backup" backup "$@" a.sdb nightly.sdb --incremental
    works restore restore "$@" copy.sdb restored.sdb
    works check check "$@" restored.sdb
    works recover recover "$@" a.sdb recovered.sdb
    works "a queue" queue list "$@" a.sdb
    works stat stat "$@" restored.sdb --json
    like "$out" '*"backend":"posix"*' "$how: stat names the backend"
    cd .. || exit 1
}

how=option
commands --backend=posix
how=variable
export SDB_BACKEND=posix
commands

SDB_BACKEND=aio
run "$sdb" a.sdb "SELECT 1"
like "$status:$err" '1:*SDB_BACKEND must be auto, io_uring or posix, got "aio"*' "a wrong value"
works "the option overrides it" --backend=posix a.sdb "SELECT 1"
done_testing
