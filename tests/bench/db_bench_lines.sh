#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# db_bench_lines.sh: `sdb bench` runs db_bench's command lines, and deletes only its own files.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

export TMPDIR="$work"
# What --use_existing_db prints on this platform.
warm=
if is_configured SDB_PLATFORM_POSIX; then
    warm="note: without direct I/O, verification warms the kernel's cache"
fi

bench()
{
    run "$sdb" bench --num=1000 --seed=1 "$@"
}

counter()
{
    printf '%s\n' "$out" | awk -v name="$1" '$1 == name { print $2 }'
}

# The first four command lines of RocksDB's wiki page "Benchmarking tools".
bench --benchmarks="fillseq"
like "$status:$err:$out" '0::*fillseq      : * micros/op * 1000 operations;*MB/s' "fillseq"
bench --benchmarks="fillseq,stats" --statistics
like "$status:$out" '0:*DB Stats*STATISTICS:*sdb.commits COUNT : 1000*' "stats and --statistics"
run "$sdb" bench --benchmarks="readrandom" --use_existing_db
like "$status:$out" '0:*(1000 of 1000 found)' "a later run reads the same database"
like "$err" '*existing database sets --num=1000 *' "and names its data set"
bench --benchmarks="fillseq,readrandom,readseq"
like "$status:$out" '0:*fillseq *readrandom *readseq *' "several workloads"

bench --benchmarks=fillrandom,mergerandom,mixgraph,compact,multireadrandom,seekrandom,fill100K \
    --engine=sdb,sdb-lsm --threads=3 --batch_size=7 --mix_put_ratio=0.3 --mix_seek_ratio=0.1 \
    --bloom_bits=8 --disable_wal --write_buffer_size=65536 --max_background_jobs 4 \
    --db='<i>' --report=report.html
is "$status:$(printf '%s\n' "$out" | grep -c micros/op)" 0:14 "both engines run the workloads"
for note in '--bloom_bits has no' '--max_background_jobs has no' \
    'size has no effect on engine sdb:' 'totals over the 3 threads' '--seek_nexts defaults'; do
    like "$err" "*$note*" "a note says: $note"
done
unlike "$err" '*--disable_wal has no*' "--disable_wal is obeyed"
unlike "$err" '*size has no effect on engine sdb-lsm*' "the LSM tree has a write buffer"
is "$(grep -c '<polyline' report.html)" 20 "two plots for each result of several operations"
like "$(cat report.html)" '*--db=&#60;i&#62;*--bloom_bits has no*' "with escaped flags and notes"
is "$(grep -cwE 'nan|inf' report.html)" 0 "and finite numbers"
like "$out" '*mixgraph *( Gets:[67]?? Puts:[12]?? Seek:[4-9]?)*' "mixgraph prints its mix"
cp report.html earlier.html
bench --db=absent --use_existing_db --report=report.html
ok "a run without a result keeps the earlier report" cmp report.html earlier.html
run "$sdb" bench first --num=100 --benchmarks=fillseq --report=report.html
is "$(grep -c '<polyline' report.html):$(ls first)" 2:sdb_bench-sdb "another, in DIR, replaces it"
"$sdb" kv put mine.sdb k key value
bench --benchmarks=fillseq --report=mine.sdb
like "$status:$("$sdb" kv get mine.sdb k key):$err" '1:value:*not a benchmark report*' \
    "a report does not replace a database"

bench --benchmarks=fillrandom,readrandom,stats --writes=300
like "$status:$(counter commits):$out" '0:300:*([23]?? of 1000 found)*' "--writes fills a part"
bench --benchmarks=readseq --use_existing_db
like "$status:$out" '0:* 300 operations*' "an existing database is never refilled"
bench --benchmarks=fillseq,overwrite,readseq,stats --writes=2500 --threads=3 --use_existing_db
like "$status:$(counter commits):$err" '0:2500:*fillseq is skipped*' "--writes may exceed --num"
bench --benchmarks=overwrite,readrandom --duration=1 --threads=2 --use_existing_db \
    --stats_interval_seconds=1
like "$status:$err" "0:${warm:+$warm?}... overwrite: finished*... readrandom: finished*" \
    "--duration, progress"

bench --benchmarks=fillseq,stats --value_size=500 --compression_type=zstd --compression_ratio=1
large=$(counter file.used.bytes)
bench --benchmarks=fillseq,stats --value_size=500 --compression_type=zstd --compression_ratio=0.1
ok "--compression_ratio changes the size" test "$(counter file.used.bytes)" -lt $((large / 2))

mkdir -p foreign/sdb_bench-sdb/data linked
echo mine | tee file foreign/sdb_bench-sdb/manifest >foreign/sdb_bench-sdb/data/bench.sdb
ln -s ../foreign/sdb_bench-sdb linked/
for db in file foreign linked; do
    bench --benchmarks=fillseq --db=$db --keep_db=0
    like "$status:$err" "1:*$db*" "--db=$db is refused"
done
is "$(cat file foreign/*/manifest foreign/*/data/* | xargs)" "mine mine mine" "and left as it was"
bench --benchmarks=readrandom --db=absent --use_existing_db
like "$status:$err" '1:*run a fill workload first' "--use_existing_db needs a database"

"$sdb" bench --num=1000 --benchmarks=fillseq,overwrite --duration=600 --db=db >log 2>&1 &
pid=$!
until grep -qs micros/op log || ! kill -0 $pid; do sleep 0.1; done
bench --benchmarks=fillseq --db=db --keep_db=0
like "$status:$err" '1:*another benchmark is using it' "a database in use is not replaced"
kill $pid
wait $pid
bench --benchmarks=readseq --db=db --use_existing_db
is "$status:$err" "0:$warm" "an interrupted run leaves a usable database"
"$sdb" kv put db/sdb_bench-sdb/data/bench.sdb bench 0000000000000002 wrong
bench --benchmarks=readseq --db=db --use_existing_db
like "$status:$err" '1:*another program*' "a changed entry is detected"
touch db/bench.sdb db/sdb_bench-sdb/data/bench.sdb.copy
bench --benchmarks=fillseq --db=db --keep_db=0
is "$status:$(find db -name 'bench.sdb*' | sort | xargs)" \
    "0:db/bench.sdb db/sdb_bench-sdb/data/bench.sdb.copy" "--keep_db=0 deletes only the database"

for wrong in --benchmark=x --benchmarks=x --duration=-5 --compression_ratio=nan --db --disk; do
    bench "$wrong"
    like "$status:$err" "2:*${wrong%=*}*" "$wrong is refused by name"
done
done_testing
