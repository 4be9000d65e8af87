#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# shapes.sh: a release that knows no shapes adds no result of its own to one that a shape decides.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

old=${SDB_PREVIOUS:?the sdb program of a release}
case $SDB_PREVIOUS_VERSION in 0.[123].*)
    skip "$SDB_PREVIOUS_VERSION has no standard tables"
    done_testing ;;
esac
echo '{"id":1,"items":[{"sku":"a"},{"q":2}]}' >a.jsonl
insert="INSERT INTO t(id, items) VALUES (2, '[{}]')"

load() { # a new table, and statements of this build
    rm -rf t.sdb*
    "$sdb" t.sdb "PRAGMA dialect = standard" "import a.jsonl --table t" "$@" >.out 2>&1
}

for definition in "CREATE INDEX i ON t(length(items))" "CREATE INDEX i ON t(items[1].sku)" \
    "ALTER TABLE t ADD COLUMN n INT GENERATED ALWAYS AS (length(items))" \
    "CREATE MATERIALIZED VIEW m AS SELECT sum(length(items)) FROM t"; do
    load "$definition"
    run "$old" t.sdb "SELECT 1"
    like "$status:$err" "[1-9]*:*feature*" "$SDB_PREVIOUS_VERSION refuses the file: $definition"
done

load "CREATE INDEX i ON t((items ->> 0), json_array_length(items))" \
    "CREATE MATERIALIZED VIEW m AS SELECT count(*) FROM t"
run "$old" t.sdb "$insert" "PRAGMA integrity_check"
is "$status:$out" 0:ok "it writes beside results that ignore the shape"

load
"$old" t.sdb "CREATE INDEX i ON t(length(items))" \
    "CREATE MATERIALIZED VIEW m AS SELECT sum(length(items)) FROM t"
run "$sdb" t.sdb "SELECT id FROM t WHERE length(items) = 2" "FROM m" "$insert" "FROM m" \
    "PRAGMA integrity_check"
is "$status:$(echo "$out" | xargs)" "0:1 2 3 ok" "this build recomputes the results that it stored"

done_testing
