#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# fair_workloads.sh: `sdb bench` draws new keys, measures the data that exists and obeys its flags.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

bench()
{
    run "$sdb" bench --db=db --num=500 "$@"
}

field()
{
    printf '%s\n' "$out" | sed -n "s/.*\"$1\":\"*\([0-9a-z]*\).*/\1/p"
}

distinct_checksums()
{
    for _ in 1 2; do
        bench --json "$@"
        field checksum
    done | sort -u | grep -c .
}

is "$(distinct_checksums --benchmarks=readmissing,readmissing --repeat=2)" 8 \
    "each workload, repetition and run draws new keys"
is "$(distinct_checksums --benchmarks=readmissing,readmissing --seed=0)" 2 "any seed repeats a run"
bench --benchmarks=fillrandom --writes=250 --seed=1
for seed in 2 2 3; do
    bench --benchmarks=readrandom --reads=5000 --use_existing_db --seed=$seed
    echo "${out##*MB/s}"
done >found
is "$(uniq found | grep -c found)" 2 "the seed also applies to an existing database"
bench --benchmarks=readseq,stats --use_existing_db --json
ok "verification leaves no warm cache" test "$(field cache.miss)" -gt 0

file=db/sdb_bench-sdb/data/bench.sdb
bench --benchmarks=fillseq --value_size=16K
if is_configured SDB_PLATFORM_POSIX; then
    bench --benchmarks=stats --use_existing_db
    like "$status:${err?}" '0:*without direct I/O*' "a note says that the kernel's cache is warm"
elif dd if=$file iflag=nocache count=0 2>/dev/null &&
    dd if=$file iflag=direct count=1 >/dev/null 2>&1 &&
    [ "$(fincore -nbro RES $file 2>/dev/null)" = 0 ]; then
    bench --benchmarks=stats --use_existing_db
    is "$status:$(($(fincore -nbro RES $file) < 4000000))" 0:1 "nor does it warm the kernel's"
else
    skip "the kernel's cache cannot be emptied and inspected"
fi

reads=readseq,readreverse,seekrandom,readwhilescanning
bench --num=8000000000000 --writes=40 --reads=100 --benchmarks=fillrandom,$reads,ycsbe,updaterandom
like "$status:$out" '0:*readseq * 40 operations*readreverse * 40 operations*(0 of 100 found)*' \
    "a small part of a huge --num is measured as it is"
like "$err" '*readseq starts with 40 of the 8000000000000 keys*' "with a note"
bench --benchmarks=readrandom,readmissing --use_existing_db --use_existing_keys
like "$status:$out" '0:*(500 of 500 found)*' "--use_existing_keys, on the database that was left"
# The unknown policy makes the fill fail before it writes.
bench --num=2097152 --value_size=1008 --benchmarks=readseq --cache_policy=absent
like "$err" '*filled before readseq*2097152 keys, 2048.0 MiB*unknown sdb cache policy*' \
    "a large fill is announced, and then begins"
bench --benchmarks=fillrandom,ycsbd,mixed --writes=50
unlike "$err" '*of ycsbd did not find*' "ycsbd reads keys that exist"
like "$status:$out$err" '0:*mixed * 500 operations*of mixed did not find*' "a mix reports misses"
for flag in --benchmark_write_rate_limit=-1 --sine_a --keyrange_num=0; do
    bench --benchmarks=mixgraph $flag
    like "$status:$err" "2:*${flag%=*} *" "$flag is a usage error"
done
bench --benchmarks=mixgraph --sine_x=1 --sine_d=2e9 --sine_mix_rate --keyrange_num=501 \
    --keyrange_dist_a=1
like "$status:$err" '0:*sine_x has no effect*' "an unknown flag of a sine wave gets a note"
bench --benchmarks=fillseq,deleteseq,$reads --report=empty.html
like "$status:$out" '0:*readseq * 0 ops/sec * 0 operations*' "an empty database has no rate"
is "$(grep -cwE 'nan|inf' empty.html)" 0 "and a finite report"
bench --benchmarks=fillseq,deleterandom,readseq,seekrandom --deletes=200 --reverse_iterator
like "$status:$out" '0:*deleterandom * 200 operations*readseq * 300 operations*' "--deletes"
bench --benchmarks=readwhilewriting,deleteseq,overwrite --json
like "$out" '*"workloads":*"overwrite"*' "checksums resume after the database is emptied"
bench --benchmarks=seekrandom --seed=1 --json
forward=$(field checksum)
bench --benchmarks=seekrandom --seed=1 --json --reverse_iterator=true
unlike "$(field checksum)" "$forward" "--reverse_iterator reads other entries"

# At 1 byte a second, a second write of 64 KiB would be due after 18 hours.
bench --benchmarks=readwhilewriting --benchmark_write_rate_limit=1 --value_size=64K --num=20 --json
is "$(field operations | xargs)" "20 1" "the write rate limits the writer beside readers"

bench --benchmarks=fillrandom,seekrandomwhilewriting,seekrandomwhilemerging,readwhilemerging \
    --benchmarks=randomtransaction,flush,compact0,waitforcompaction,levelstats,memstats \
    --engine=sdb-lsm --threads=3 --writes=200 --reverse_iterator --compression_type=lz4 \
    --value_size=8 --cache_size=0 --new_flag=1 --undefok=other,new_flag
like "$status:$out" '0:*LZ4?Date: *transactions:200 *Level Files*Uptime(secs): *Stalls(count): *' \
    "the workloads of benchmark.sh run"
is "$(printf '%s\n' "$out" | awk '$12 == "MB/s"' | grep -c .)" 5 "its report finds their MB/s"
like "$err" '*--new_flag has no*--cache_size is raised*' "notes name what was not obeyed"
bench --benchmarks=randomtransaction --num=2 --reads=2000 --threads=4
is "$status" 0 "conflicting transactions lose no update"

bench --histogram --readwritepercent=0 --value_size=1 --batch_size=100 \
    --benchmarks=multireadrandom,seekrandom,updaterandom,mergerandom,readrandomwriterandom,mixed \
    --benchmarks=deleteseq,compact
is "$(printf '%s\n' "$out" | sed -n 's/^Microseconds per//p' | xargs)" \
    "read: seek: update: merge: write: read: write: delete: op:" "a histogram for each operation"
like "$out" '*per read:?Count: 5 *' "multireadrandom times whole batches"

done_testing
