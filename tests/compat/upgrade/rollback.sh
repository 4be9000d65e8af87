#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# rollback.sh: writes that are undone leave a file that the earlier release still opens.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

old=${SDB_PREVIOUS:?the sdb program of a release}
for write in "INSERT INTO t VALUES (2, zeroblob(100000))" \
    "CREATE INDEX i ON t(date(a, 'end of month'))" \
    "CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM t; CREATE INDEX w ON v(\"count(*)\")"; do
    rm -rf old.sdb*
    "$old" old.sdb "CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES (1, 'x')"
    run "$sdb" old.sdb "BEGIN; $write; ROLLBACK; BEGIN; SAVEPOINT s; $write; ROLLBACK TO s;
        UPDATE t SET a = 'y'; COMMIT"
    is "$status:$err" 0: "this build undoes: $write"
    run "$sdb" old.sdb "INSERT INTO t VALUES (3, zeroblob(100000)), (1, 0)"
    is "$status" 1 "and a statement with a large value fails"
    run "$old" old.sdb "SELECT * FROM t; PRAGMA integrity_check"
    is "$status:$(echo "$out" | xargs)" "0:1|y ok" "$SDB_PREVIOUS_VERSION opens the file"
done

done_testing
