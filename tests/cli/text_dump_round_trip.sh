#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# text_dump_round_trip.sh: data goes from LMDB and RocksDB through sdb and back, byte for byte.
#
# It moves 2 MiB, or 1 GiB with SDB_TEST_FULL=1, which needs 8 GiB in $TMPDIR. It prints the time
# and peak memory of each sdb command. DUMP_PEERS=lmdb or rocksdb runs one half.
. "${srcdir:-.}/tests/lib/tap.sh"

megabytes=$(test_count 2 1024)

# generate FORMAT: sorted binary keys, with random values of which a few span many pages.
generate()
{
    python3 -c '
import random, sys
form, left, number = sys.argv[1].replace("|", "\n"), int(sys.argv[2]) << 20, 0
random.seed(1)
while left > 0:
    number += 1
    key = number.to_bytes(5, "big") + random.randbytes(random.randrange(24))
    value = random.randbytes(random.randrange(200000 if number % 1000 == 0 else 1000))
    sys.stdout.write(form % (key.hex(), value.hex()))
    left -= len(key) + len(value)' "$1" "$megabytes"
}

# measured FILE COMMAND...: writes the exit status, seconds and peak MiB of the command to FILE.
measured()
{
    python3 -c '
import resource, subprocess, sys, time
start = time.monotonic()
status = subprocess.call(sys.argv[2:])
peak = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss >> 10
with open(sys.argv[1], "w") as report:
    print(status, round(time.monotonic() - start, 1), peak, file=report)' "$@"
}

# check_measured FILE
check_measured()
{
    read -r code seconds peak <"$1"
    echo "# $1: $seconds s, $peak MiB"
    is "$code" 0 "$1 succeeds"
    grep -q '^MODE_CFLAGS = .*-fsanitize=' "$build/Makefile" ||
        ok "in less than 768 MiB" test "$peak" -lt 768
}

# check_copy PEER: compares the output of `dump first` and `dump second`.
check_copy()
{
    check_measured "$1-import"
    check_measured "$1-export"
    dump first >first.out
    ok "$1 has the data" test "$(wc -c <first.out)" -gt $((megabytes << 21))
    dump second | cmp - first.out
    is "$?" 0 "$1: the copy has the same bytes"
    rm -rf first first.out second t.sdb*
}

round_trip_lmdb()
{
    dump() { mdb_dump -a "$1" | grep -v '^mapsize='; }
    mkdir first second
    {
        printf '%s\n' VERSION=3 database=data "mapsize=$((megabytes << 23))" HEADER=END
        generate ' %s| %s|'
        echo DATA=END
    } | mdb_load first
    mdb_dump -a first | measured lmdb-import "$sdb" import t.sdb - >/dev/null
    measured lmdb-export "$sdb" export t.sdb - --format mdb | mdb_load second
    check_copy lmdb
}

round_trip_rocksdb()
{
    dump() { ldb --db="$1" dump --hex; }
    generate '0x%s ==> 0x%s|' | ldb --db=first --create_if_missing load --hex
    dump first | measured rocksdb-import "$sdb" import t.sdb data - --format ldb --hex >/dev/null
    measured rocksdb-export "$sdb" export t.sdb data - --format ldb --hex |
        ldb --db=second --create_if_missing load --hex
    check_copy rocksdb
}

for peer in ${DUMP_PEERS:-lmdb rocksdb}; do
    if ! command -v python3 >/dev/null; then
        skip "python3 is missing"
    elif [ "$peer" = lmdb ] && command -v mdb_load >/dev/null; then
        round_trip_lmdb
    elif [ "$peer" = rocksdb ] && command -v ldb >/dev/null; then
        round_trip_rocksdb
    else
        skip "the programs of $peer are missing"
    fi
done
done_testing
