#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# dumps.sh: the release $SDB_PREVIOUS reads a dump of this build correctly or refuses it, and this
# build loads the dumps of that release.
. "${srcdir:-.}/tests/lib/tap.sh"

old=${SDB_PREVIOUS:?the sdb program of a release}
version=${SDB_PREVIOUS_VERSION:?its version}
times="CREATE TABLE t(at TIMESTAMP PRIMARY KEY, n INT) STRICT;
    INSERT INTO t VALUES ('2024-01-31 10:00:00.500', 7)"
lookup="SELECT n FROM t WHERE at = '2024-01-31 10:00:00.500'"
halves="CREATE VIEW /* sdb:standard */ halves AS SELECT 7 / 2"

# features FILE: the feature bits 12 and 16 of its first superblock.
features()
{
    echo $(($(od -An -tu4 -j 12 -N 4 "$1") & 0x11000))
}

"$sdb" plain.sdb "CREATE TABLE t(n); INSERT INTO t VALUES (7)" &&
    "$sdb" export plain.sdb plain.dump >/dev/null || exit 1
"$old" import plain-old.sdb plain.dump >/dev/null
run "$old" plain-old.sdb "SELECT n FROM t"
is "$status:$out" 0:7 "$version loads a dump that needs nothing new"

"$sdb" times.sdb "$times" && "$sdb" export times.sdb times.dump >/dev/null || exit 1
run "$old" import times-old.sdb times.dump
case $version in
0.[1234].*) like "$status:$err" "1:*dump*" "it refuses one with TIMESTAMP keys" ;;
*) is "$status:$("$old" times-old.sdb "$lookup")" 0:7 "it loads one with TIMESTAMP keys" ;;
esac

"$sdb" standard.sdb "$halves" && "$sdb" standard.sdb .dump >standard.sql || exit 1
"$old" standard-old.sdb <standard.sql 2>/dev/null
run "$old" standard-old.sdb "SELECT * FROM halves"
case $version in
0.[123].*) like "$status:$err" "1:*halves*" "it refuses an SQL dump in the standard dialect" ;;
*) is "$status:$out" 0:3.5 "it loads an SQL dump in the standard dialect" ;;
esac

case $version in
0.1.*) done_testing ;;
0.[23].*) "$old" own.sdb "$times" && expected=0 ;;
*) "$old" own.sdb "$times" "$halves" && expected=$((0x11000)) ;;
esac
"$old" export own.sdb own.dump >/dev/null && "$sdb" import loaded.sdb own.dump >/dev/null
run "$sdb" loaded.sdb "$lookup"
is "$status:$out" 0:7 "this build loads a dump of $version"
is "$(features loaded.sdb)" "$expected" "and sets the feature bits that its data needs"
run "$old" loaded.sdb "$lookup"
is "$status:$out" 0:7 "$version opens the result"

done_testing
