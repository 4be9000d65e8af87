#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# shared_file.sh: this build shares a file with the latest release, and refuses older ones.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

old=${SDB_PREVIOUS:?the sdb program of a release}
version=${SDB_PREVIOUS_VERSION:?its version}
mkfifo owner.in owner.out guest.in guest.out

start_owner() { # PROGRAM: its shell writes a row to a new file, and keeps that open
    rm -rf t.sdb*
    "$1" t.sdb <owner.in >owner.out 2>&1 &
    owner=$!
    exec 3>owner.in 4<owner.out
    echo "CREATE TABLE t(a); INSERT INTO t VALUES (1); SELECT 'ready';" >&3
    read -r answer <&4
    is "$answer" ready "the owner has the file open"
}

stop_owner() {
    exec 3>&- 4<&-
    wait "$owner"
}

expect_sum() { # SUM
    run "$sdb" t.sdb "SELECT sum(a) FROM t; PRAGMA integrity_check"
    like "$out" "$1?ok" "the file is sound, and has the rows that were committed"
}

shares() { # OWNER GUEST DESCRIPTION
    start_owner "$1"
    "$2" t.sdb <guest.in >guest.out 2>&1 3>&- 4<&- &
    exec 5>guest.in 6<guest.out
    echo "INSERT INTO t VALUES (10); SELECT sum(a) FROM t;" >&5
    read -r answer <&6
    is "$answer" 11 "$3 writes and reads as a guest"
    echo "INSERT INTO t VALUES (100); SELECT sum(a) FROM t;" >&3
    read -r answer <&4
    is "$answer" 111 "the owner sees the guest's row"
    stop_owner
    echo "INSERT INTO t VALUES (1000); SELECT sum(a) FROM t;" >&5
    read -r answer <&6
    is "$answer" 1111 "the guest takes the file over"
    run "$1" t.sdb "INSERT INTO t VALUES (10000)"
    is "$status:$err" 0: "and serves the other release"
    exec 5>&- 6<&-
    wait
    expect_sum 11111
}

spares_open_transaction() {
    start_owner "$old"
    echo "CREATE INDEX i ON t(abs(a)); BEGIN IMMEDIATE; INSERT INTO t VALUES (10); SELECT 2;" >&3
    read -r answer <&4
    run "$sdb" t.sdb "SELECT sum(a) FROM t WHERE abs(a) > 0"
    is "$status:$out" 0:1 "this build reads an outdated table beside a writer of $version"
    echo "INSERT INTO t VALUES (100); COMMIT; SELECT sum(a) FROM t;" >&3
    read -r answer <&4
    is "$answer" 111 "which commits"
    stop_owner
    expect_sum 111
}

# The migration waits for the process of the previous release, which keeps working.
waits_with_migration() { # OWNER GUEST
    start_owner "$1"
    "$2" t.sdb <guest.in >guest.out 2>&1 3>&- 4<&- &
    exec 5>guest.in 6<guest.out
    echo "INSERT INTO t VALUES (10); SELECT 1;" >&5
    read -r answer <&6
    run "$old" t.sdb "CREATE INDEX i ON t(abs(a))"
    is "$status:$err" 0: "$version creates an expression index"
    echo "INSERT INTO t VALUES (100); SELECT sum(a) FROM t WHERE abs(a) > 0;" >&3
    read -r answer <&4
    is "$answer" 111 "the owner writes to its table"
    echo "INSERT INTO t VALUES (1000); SELECT sum(a) FROM t WHERE abs(a) > 0;" >&5
    read -r answer <&6
    is "$answer" 1111 "and so does the guest"
    run "$sdb" t.sdb "CREATE INDEX j ON t(-a)"
    like "$status:$err" "1:*needs*" "this build creates no such index yet"
    exec 5>&- 6<&-
    stop_owner
    wait
    expect_sum 1111
}

refuses() { # OWNER GUEST DESCRIPTION MESSAGE
    start_owner "$1"
    run "$2" t.sdb "INSERT INTO t VALUES (10)"
    like "$status $err" "[12] *$4*" "$3 cannot write"
    run "$2" stat t.sdb
    like "$status $err" "[12] *$4*" "$3 cannot read"
    stop_owner
    expect_sum 1
}

case $version in
0.1.0 | 0.2.0) # they do not share files
    refuses "$old" "$sdb" "beside $version, this build" "is open in"
    refuses "$sdb" "$old" "beside this build, $version" "is open in"
    ;;
0.3.0 | 0.4.0)
    refuses "$old" "$sdb" "beside $version, this build" "incompatible version of sdb"
    refuses "$sdb" "$old" "beside this build, $version" "incompatible version of sdb"
    ;;
0.5.0) # as a guest, it sends the same messages as 0.6.0
    refuses "$old" "$sdb" "beside $version, this build" "incompatible version of sdb"
    ;;
*)
    shares "$old" "$sdb" "beside $version, this build"
    shares "$sdb" "$old" "beside this build, $version"
    spares_open_transaction
    waits_with_migration "$old" "$sdb"
    waits_with_migration "$sdb" "$old"
    ;;
esac

done_testing
