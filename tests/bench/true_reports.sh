#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# true_reports.sh: `sdb bench` reports what it did, and says so where it did not obey a flag.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

bench()
{
    run "$sdb" bench --db=db --num=500 --seed=1 "$@"
}

counter()
{
    printf '%s\n' "$out" | awk -v name="$1" '$1 == name { print $2 }' | xargs
}

bench --benchmarks=fillseq
like "$out" '*100 bytes each (stored uncompressed)*' "without a codec, values are not compressed"
for engine in sdb sdb-lsm; do
    bench --engine=$engine --benchmarks=fillseq,stats --compression_type=lz4 --value_size=2032
    like "$status:$err:$out" '0::*(compressible to 1016 bytes)*' "$engine compresses 2,048 bytes"
    ok "and the file shows it" test "$(counter file.used.bytes)" -lt $((500 * 2032))
    bench --engine=$engine --benchmarks=fillseq,stats --compression_type=lz4 --value_size=4000
    like "$status:$err:$out" '0::*(compressible to 2000 bytes)*' "and large values"
    ok "and the file shows it" test "$(counter file.used.bytes)" -lt $((500 * 3000))
done

# All entries fit the memtable, so only a checkpoint or a compaction writes pages.
for direct in 0 1; do
    bench --engine=sdb-lsm --benchmarks=fillrandom,stats,compact,stats --direct=$direct
    case $direct:$status:$err in
    1:1:*irect*) skip "there is no direct I/O here" ;;
    *) like "$status:$err:$(counter checkpoints)" '0::0 [1-9]*' "compact gets the fill's work" ;;
    esac
done
bench --engine=sdb-lsm --benchmarks=fillrandom,readrandom,compact
like "$status:$err" '0:*compact times only what is left*' "a note says when it does not"
bench --engine=sdb-lsm --benchmarks=fillrandom,compact --json
like "$out" '*"fillrandom"*"checksum":"-"*"compact"*"checksum":"[0-9a-f]*' \
    "the fill is verified after the compaction"

bench --benchmarks=fillseq --open_files=-1 --num_levels=8 --block_size=8192 --num_levels=9
is "$status:$err" \
    "0:note: 3 flags are not supported and have no effect: --open_files --num_levels --block_size" \
    "one note names all flags that are ignored"

bench --engine=sdb,sdb-lsm --benchmarks=fillseq,overwrite,stats --disable_wal
is "$status:$err:$(counter wal.bytes)" "0::0 0" "--disable_wal writes no log"
bench --benchmarks=fillseq,fillsync,stats --disable_wal
like "$status:$err" '0:*no effect on fillsync*' "fillsync needs the log"
ok "and writes it" test "$(counter wal.bytes)" -gt 50000
bench --benchmarks=fillseq,stats --disable_wal --sync
like "$status:$err" '0:*--disable_wal has no effect: durable*' "so does --sync"
ok "which writes it too" test "$(counter wal.bytes)" -gt 50000
for engine in sdb sdb-lsm; do
    bench --engine=$engine --benchmarks=readrandom,stats --num=20000 --cache_mb=1
    copied=$(counter bytes.read)
    bench --engine=$engine --benchmarks=readrandom,stats --num=20000 --cache_mb=1 --mmap_read
    if [ "$(counter file.mapped.bytes)" = 0 ]; then
        like "$status:$err" '0:*--mmap_read had no effect*' "a note says that nothing was mapped"
    else
        ok "--mmap_read reads $engine in place" test "$(counter bytes.read)" -lt $((copied / 4))
    fi
done
bench --benchmarks=fillseq --mmap_read
like "$status:$err" '0:*--mmap_read had no effect*' "a fill reads nothing through a mapping"
bench --benchmarks=stats --mmap_read --use_direct_reads
like "$status:$err" '0:*--mmap_read has no effect with --use_direct_reads*' "nor does direct I/O"
bench --benchmarks=fillseq --mmap_read=maybe
like "$status:$err" '2:*--mmap_read must be*' "an invalid value of --mmap_read is refused"

bench --benchmarks=fillrandom,readheads --writes=200 --value_size=3 --threads=2 --reads=1
like "$status:$out" '0:*readheads * 400 operations;' "readheads reads all entries in each thread"
bench --benchmarks=overwrite --writes=700 --write_seconds=600
like "$status:$out" '0:*overwrite * 700 operations;*' "the count ends a limited workload"
bench --benchmarks=overwrite --writes=9000000000000 --write_seconds=1
is "$status" 0 "or else the limit does"
done_testing
