#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# peers.sh SDB_BENCH run|table: the standard table. `make bench-peers` and `bench-table` run it.
#
#   run    measures, then makes the table
#   table  makes the table of what was measured so far, of an interrupted run too
#
# Every run of every engine is a process of its own, and the engines take turns: first all of them
# through one configuration, each time beginning with another, then the next, then all again.
# By environment:
#   NUM       entries (40000)               RUNS      runs, of which medians are taken (1)
#   ENGINES   "sdb,lmdb,…" (all built)      OUT       folder for the results (./bench-peers.dir)
#   CACHE_MB  cache and memtables (1024)    DB        folder for the databases (OUT/db)
#   GOAL_NUM  goals are judged only with at least this many entries (5000000)
#   ENGINE    lsm: compare LSM trees. NUM is then 200000 and GOAL_NUM 20000000. CACHE_MB is 256 at
#             20000000 entries and shrinks with NUM, down to 8.
#   LABELS    "base,disk,…": these configurations only (all)
#   PATIENCE  seconds that an engine may take for a line (1800); what it has not measured then is
#             left out
#   ONCE      "sqlite,…": engines that take part in the first run only, because they are slow
#   PREVIOUS  the sdb_bench of another sdb build, which then runs after each run of sdb; its lines
#             go to previous.txt, and the ratios of the mean rates to previous.md
# Leaves in OUT: results.txt (every line measured, as soon as it is), medians.txt, peers.md,
# peers.svg. Exit 1 when an engine failed, or two engines did not read the same.
set -u
LC_ALL=C
export LC_ALL
bench=${1:?usage: peers.sh SDB_BENCH run|table}
what=${2:-run}
here=$(cd "$(dirname "$0")" && pwd) || exit 1
num=40000
goal_num=5000000
cache_mb=1024
ours=sdb
case ${ENGINE:-btree} in
btree) goals=$here/goals.txt ;;
lsm) ours=sdb-lsm goals=$here/goals_lsm.txt num=200000 goal_num=20000000 ;;
*) echo "peers.sh: ENGINE is btree or lsm, not $ENGINE" >&2; exit 2 ;;
esac
num=${NUM:-$num}
runs=${RUNS:-1}
goal_num=${GOAL_NUM:-$goal_num}
case $num$runs$goal_num in
*[!0-9]*) echo "peers.sh: NUM, RUNS and GOAL_NUM must be whole numbers" >&2; exit 2 ;;
esac
out=${OUT:-bench-peers.dir}
labels=${LABELS:-}
once=${ONCE:-}
patience=${PATIENCE:-1800}
mkdir -p "$out" || exit 1
out=$(cd "$out" && pwd) || exit 1
db=${DB:-$out/db}
results=$out/results.txt
failed=0
interrupted=0
equal_memory=--equal_memory

least()
{
    if [ "$1" -lt "$2" ]; then echo "$1"; else echo "$2"; fi
}

most()
{
    if [ "$1" -gt "$2" ]; then echo "$1"; else echo "$2"; fi
}

if [ "$ours" = sdb-lsm ]; then cache_mb=$(least 256 "$(most 8 $((num * 256 / 20000000)))"); fi
cache_mb=${CACHE_MB:-$cache_mb}

# label, engines or all, workloads, options: one line a configuration. Words: README.md.
configurations()
{
    quarter=$(most $((num * 116 / 4 / 1048576)) 1)
    few=$(most $((num / 50)) 1000)
    some=$(most $((num / 5)) 1000)
    syncs="--syncs=$(least "$(most $((num / 100)) 1000)" "$(least 5000 "$num")")"
    # Enough for a rate; of the slow ones, what can be waited for.
    reads="--reads=$(least "$num" 1000000)"
    part=$(least "$num" 500000)
    part_mb=$(most $((part * 116 / 4 / 1048576)) 1)
    read=readrandom,readmissing,readseq,readreverse,seekrandom
    if [ "$ours" = sdb-lsm ]; then # five minutes of overwriting for twenty million entries
        read=readrandom,readmissing,readseq,seekrandom,overwrite,readwhilewriting
        seconds=$(most $((num * 15 / 1000000)) 1)
        cat <<LINES
base all fillrandom,$read,overwritesustained $reads --seconds=$seconds
batch all fillrandom --batch=1000
zstd sdb-lsm,rocksdb fillrandom --compression=zstd
LINES
        return
    fi
    cat <<LINES
calibration disk - $syncs --reads=$few
base all fillseq,fillrandom,overwrite,$read,readwhilewriting,deleterandom,fillsync $syncs $reads
batch all fillseq,fillrandom --batch=1000
threads all readrandom --threads=2 $reads
threads all mixed --threads=2 --reads=$some
sync8 all fillsync --threads=8 $syncs
disk all readrandom --direct=1 --cache_mb=$quarter --reads=$few
inflight sdb readrandom --direct=1 --cache_mb=$quarter --reads=$few --inflight=32
checkpoint sdb,wiredtiger overwritecheckpoint
writes all overwrite --direct=1 --cache_mb=$part_mb --num=$part
zstd sdb,rocksdb fillrandom --compression=zstd
ycsb all ycsba,ycsbb,ycsbc,ycsbf,ycsbd,ycsbe --reads=$some
LINES
}

# The engines of $engines that are also in the list $2 (all: everyone), beginning with number $1.
rotated()
{
    echo "$engines" | awk -v first="$1" -v only=",$2," '{
        for (i = 0; i < NF; i++) {
            name = $((first - 1 + i) % NF + 1)
            if (only == ",all," || index(only, "," name ",")) printf "%s ", name
        }
    }'
}

# measure LABEL ENGINE OPTION…: appends what is measured to the results, and shows it.
measure()
{
    label=$1
    engine=$2
    shift 2
    echo "run $run of $runs, $label: $engine"
    before=$(wc -l <"$results")
    # One seed lets medians.awk compare checksums. Each process has a new database.
    # shellcheck disable=SC2086 # the flag may be empty
    timeout -s INT -k 10 "$patience" \
        "$bench" --num="$num" --db="$db" --cache_mb="$cache_mb" --label="$label" --seed=1 \
        $equal_memory "$@" </dev/null >>"$results" 2>"$out/stderr"
    status=$?
    [ "$interrupted" -eq 0 ] || return
    tail -n +$((before + 1)) "$results" | grep -E '^(engine|failure)='
    [ "$status" -eq 0 ] && return
    if [ "$status" -eq 124 ] || [ "$status" -eq 137 ]; then
        echo "$engine was stopped after $patience s (PATIENCE): its other lines are left out"
        return
    fi
    failed=1
    tail -n +$((before + 1)) "$results" | grep -q '^failure=' && return
    # It did not come to say so itself.
    echo "failure=$engine workload=- threads=- batch=- label=$label why=status $status:" \
        "$(tail -n 1 "$out/stderr")" | tee -a "$results"
}

measure_previous()
{
    current_bench=$bench current_results=$results
    # An older sdb_bench lacks the flag, which does not affect sdb.
    bench=$PREVIOUS results=$out/previous.txt equal_memory=
    measure "$@"
    bench=$current_bench results=$current_results equal_memory=--equal_memory
}

compare_previous()
{
    awk -v ours="engine=$ours" '
        $1 == ours {
            for (i = 1; i <= NF; i++) { split($i, pair, "="); field[pair[1]] = pair[2] }
            row = field["label"] " | " field["workload"]
            side = FILENAME == ARGV[1]
            if (!runs[side, row]++ && side) rows[++count] = row
            sum[side, row] += field["ops_per_sec"]
        }
        END {
            print "| label | workload | this build | previous | ratio |\n|---|---|--:|--:|--:|"
            for (i = 1; i <= count; i++) {
                if (!sum[0, rows[i]]) continue
                new = sum[1, rows[i]] / runs[1, rows[i]]
                old = sum[0, rows[i]] / runs[0, rows[i]]
                printf "| %s | %d | %d | %.2f |\n", rows[i], new, old, new / old
            }
        }' "$results" "$out/previous.txt"
}

run_all()
{
    engines=$("$bench" --help | sed -n 's/^.*--engine=LIST.*built: //p' | tr ' ' '\n')
    if [ "$ours" = sdb-lsm ]; then
        engines=$(echo "$engines" | grep -Ex 'sdb-lsm|rocksdb|leveldb')
    else
        engines=$(echo "$engines" | grep -vx sdb-lsm)
    fi
    engines=$(echo "${ENGINES:-$engines}" | tr ',\n' '  ')
    trap 'interrupted=1' INT TERM
    : >"$results"
    rm -f "$out/previous.txt" "$out/previous.md"
    [ -z "${PREVIOUS:-}" ] || : >"$out/previous.txt"
    configurations >"$out/configurations"
    run=1
    while [ "$run" -le "$runs" ] && [ "$interrupted" -eq 0 ]; do
        while read -r label only workloads options; do
            case ",${labels:-$label}," in *",$label,"*) ;; *) continue ;; esac
            if [ "$only" = disk ]; then
                # shellcheck disable=SC2086
                measure "$label" disk --disk $options
                continue
            fi
            for engine in $(rotated "$run" "$only"); do
                [ "$interrupted" -eq 0 ] || break
                if [ "$run" -gt 1 ]; then
                    case ",$once," in *",$engine,"*) continue ;; esac
                fi
                # shellcheck disable=SC2086
                measure "$label" "$engine" --engine="$engine" --benchmarks="$workloads" $options
                [ "$engine" = "$ours" ] && [ -n "${PREVIOUS:-}" ] || continue
                # shellcheck disable=SC2086
                measure_previous "$label" "previous $ours" --engine="$ours" \
                    --benchmarks="$workloads" $options
            done
        done <"$out/configurations"
        run=$((run + 1))
    done
    trap - INT TERM
    rmdir "$db" 2>/dev/null
    rm -f "$out/stderr" "$out/configurations"
    [ "$interrupted" -eq 0 ] || echo "interrupted: the table is of what was measured until then"
}

# table: prints the results as Markdown.
table()
{
    awk -f "$here/table.awk" -v ours="$ours" -v goal_num="$goal_num" "$out/medians.txt" \
        "$goals" "$results"
}

case $what in
run) run_all ;;
table)
    [ -s "$results" ] || { echo "peers.sh: there are no results in $out" >&2; exit 1; }
    ;;
*) echo "peers.sh: run or table, not $what" >&2; exit 2 ;;
esac
awk -f "$here/medians.awk" "$results" >"$out/medians.txt" || failed=1
table >"$out/peers.md" || failed=1
awk -f "$here/chart.awk" "$results" "$out/medians.txt" >"$out/peers.svg" || failed=1
cat "$out/peers.md"
[ ! -s "$out/previous.txt" ] || compare_previous | tee "$out/previous.md"
echo "written: $out/peers.md, $out/peers.svg"
[ "$interrupted" -eq 0 ] || exit 130
exit $failed
