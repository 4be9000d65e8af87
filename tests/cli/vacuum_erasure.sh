#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# vacuum_erasure.sh: a vacuum that cannot erase everything still shrinks the file, and warns.
. "${srcdir:-.}/tests/lib/tap.sh"

size_of() { wc -c <"$1" | tr -d ' '; }

# with_room KIB COMMAND...: v.sdb may grow by that much. ulimit counts blocks of 512 bytes.
with_room()
{
    blocks=$(($(size_of v.sdb) / 512 + $1 * 2))
    shift
    run sh -c 'trap "" XFSZ; ulimit -f "$1"; shift; exec "$@"' sh "$blocks" "$@"
}

"$sdb" base.sdb "CREATE TABLE d AS SELECT randomblob(1000) FROM generate_series(1, 500);
    CREATE VIRTUAL TABLE f USING fts5(v);
    INSERT INTO f SELECT 'word' || value || ' ' || hex(randomblob(8))
    FROM generate_series(1, 40000);
    INSERT INTO f VALUES ('swordfish'); INSERT INTO f(f) VALUES ('optimize')"
cp base.sdb whole.sdb
"$sdb" base.sdb "DELETE FROM f WHERE rowid = 40001; DROP TABLE d"

for way in statement command; do
    cp base.sdb v.sdb
    if [ $way = statement ]; then set -- v.sdb VACUUM; else set -- vacuum v.sdb; fi
    with_room 400 "$sdb" "$@"
    like "$status:$err" "0:*not yet erased*no room*" "$way: without room for the index, it warns"
    ok "and shrinks the file" test "$(size_of v.sdb)" -lt "$(size_of base.sdb)"
    ok "and closes it" test ! -e v.sdb-wal
    run "$sdb" "$@"
    is "$status:$err:$(grep -c ordfish v.sdb)" 0::0 "with room, it erases"
done

cp whole.sdb v.sdb
with_room 400 "$sdb" v.sdb "DROP TABLE d; VACUUM; PRAGMA integrity_check"
is "$status:$out:$err" 0:ok: "an index without deletions needs no room"

cp base.sdb v.sdb
with_room 400 "$sdb" v.sdb "PRAGMA secure_delete = ON; PRAGMA wal_checkpoint"
is "$status:$out:$err" "0:1
1|0|0:" "secure delete is delayed without room, and the close succeeds"
run "$sdb" v.sdb "PRAGMA secure_delete = ON; PRAGMA wal_checkpoint; PRAGMA integrity_check"
is "$(echo "$out" | paste -s -d ' ' -):$(grep -c ordfish v.sdb)" "1 0|0|0 ok:0" \
    "it goes on when there is room"
done_testing
