#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# run_sim.sh SRCDIR TARGET: runs the simulator for a make target, in its build directory. It prints
# TAP. README.md describes the targets, and the variables that it takes from the environment.
# shellcheck disable=SC2317 # `check` calls the functions
set -u
src=$(cd "$1" && pwd) || exit 1
simulator=./tests/engine/sim/simulator
jobs=$(nproc)
core='index/kv wal engine/pager'
temp=$(mktemp -d "${TMPDIR:-/tmp}/sdb-sim.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM
failed=0

# simulate OPTION...
simulate()
{
    # shellcheck disable=SC2086 # MIX is a list
    "$simulator" "$@" ${MUTANT:+--mutant "$MUTANT"} ${MIX:-}
}

# simulate_in_parallel FIRST_SEED OPTION...: the processors take the seeds in turn.
simulate_in_parallel()
{
    first=$1
    shift
    children=
    for job in $(seq "$jobs"); do
        simulate --seed $((first + job - 1)) --step "$jobs" "$@" >"$temp/job$job" &
        children="$children $!"
    done
    for child in $children; do wait "$child" || failed=1; done
    cat "$temp"/job*
}

# check NAME COMMAND...
check()
{
    name=$1
    shift
    if "$@"; then echo "ok - $name"; else echo "not ok - $name"; failed=1; fi
}

# The program is loaded at other addresses each time, and the environment differs too.
repeats()
{
    "$simulator" --trace --count 40 | grep -v ' seeds in ' >"$temp/first"
    PADDING=$(seq 999) "$simulator" --trace --count 40 | grep -v ' seeds in ' >"$temp/second"
    [ "$(wc -l <"$temp/first")" -gt 10000 ] && cmp "$temp/first" "$temp/second"
}

schedule_matters()
{
    { "$simulator" && "$simulator" schedule=1; } >"$temp/two" &&
        [ "$(grep '^ok' "$temp/two" | sort -u | wc -l)" -eq 2 ]
}

# reports NUMBER PATTERN: planted_faults.c
reports()
{
    ! "$simulator" "planted_fault=$1" >"$temp/report" && grep -q "$2" "$temp/report"
}

# The printed command must repeat the failure, with a simpler mix. Short runs leave time for that.
shrinks()
{
    "$simulator" --mutant version_forgotten --count 50 --shrink 120 cluster=0 replicated=0 sql=0 \
        steps=60 keys=30 >"$temp/shrunk"
    replay=$(grep '^# replay' "$temp/shrunk" | sed -n 2p)
    failure=$(sed -n 's/^# shrunk from .* thread switches: //p' "$temp/shrunk")
    seed=${replay#*SEED=} mix=${replay#*MIX=\'}
    # shellcheck disable=SC2086 # a list
    awk '/^# shrunk from/ { is_simpler = $6 < $4 } END { exit !is_simpler }' "$temp/shrunk" &&
        "$simulator" --mutant version_forgotten --seed "${seed%% *}" ${mix%\'} |
        grep '^not ok' | grep -qF "$failure"
}

# finds MUTANTS PATTERN KNOB...: an outage ends in this failure, within 60 seeds.
finds()
{
    mutants=$1 pattern=$2
    shift 2
    case $* in *shards=*) ;; *) set -- shards=0 "$@" ;; esac
    "$simulator" --mutant "$mutants" --count 60 cluster=1 faults=1 outage=1 events=1 steps=20 \
        keys=30 sql=0 election_ms=400 "$@" | grep -q "^not ok.*$pattern"
}

find_outage_mutants()
{
    check 'a message for a poll that has ended is found' finds forwarded_work_outlives_requester \
        'went to a poll' cut_off_members=1 outage_at_leader=0 queues=1 locks=0
    check 'a lock for a wait that has ended is found' finds forwarded_work_outlives_requester \
        'went to a wait' cut_off_members=1 outage_at_leader=0 queues=0 locks=1
    check 'a leader that blocks a healthy majority is found' finds leader_ignores_stalled_commits \
        'a majority is healthy' size_loss=1 outage_at_leader=1
    check 'a ready member that cannot commit is found' \
        finds leader_ignores_stalled_commits,ready_ignores_stalled_commits 'has been ready' \
        size_loss_everywhere=1
    check 'a shard that a healthy majority cannot use is found' finds shard_ignores_lost_links \
        'no sharded write' size_loss=1 shards=1
    check 'a log that blocks the server is found' finds log_blocks_caller \
        'not answered /health' stalled_logs=1 request_log=1
}

# Other snapshots and frequent checkpoints would keep the change buffer from filling.
fills_change_buffer()
{
    "$simulator" --count 2 blind_overwrites=1 pairs_is_lsm=0 cluster=0 replicated=0 no_threads=0 \
        large_cache=0 cache_kib=1024 page_size=2 checkpoint_kib=4096 group_ms=2 readers=0 \
        streams=0 sql=0 steps=40 "$@"
}

run_fixed_seeds()
{
    check 'puts survive a full change buffer' fills_change_buffer mapped_reads=0
    check 'mapped reads see buffered puts' fills_change_buffer mapped_reads=1 partly_mapped=0 \
        encryption=0 direct_io=0
    simulate_in_parallel 1 --count $((${SEEDS:-800} / jobs))
}

# try_mutant NAME: runs it with the first seeds that reach its code; the others cannot differ.
try_mutant()
{
    tried=0
    awk -v name="$1" '$4 == name { print $3 }' "$temp/reach" | sort -nu |
        head -n "${TRIES:-100}" >"$temp/$1.seeds"
    while read -r seed; do
        tried=$((tried + 1))
        failure=$(MUTANT=$1 simulate --seed "$seed" --keep-going 2>/dev/null | grep '^not ok')
        [ -n "$failure" ] || continue
        printf '# %s: caught at try %d, %.150s\n' "$1" $tried "${failure#not ok - }"
        return
    done <"$temp/$1.seeds"
    echo "# $1: survives $tried seeds"
}

try_mutants()
{
    simulate_in_parallel 1 --count $((${SEEDS:-800} / jobs)) --reach >"$temp/reach"
    [ $failed = 0 ] || { grep -v '^ok\|^# reaches' "$temp/reach"; return; }
    # shellcheck disable=SC2086 # a list
    (cd "$src" && grep -rhoE --include='*.[ch]' 'MUTANT\([a-z0-9_]+\)' $core) |
        sed 's/.*(\(.*\))/\1/' | sort -u >"$temp/names"
    for job in $(seq "$jobs"); do
        while read -r name; do
            if mkdir "$temp/$name.taken" 2>/dev/null; then try_mutant "$name"; fi
        done <"$temp/names" | tee "$temp/mutants$job" &
    done
    wait
    echo "# $(cat "$temp"/mutants* | grep -c ': caught ') of $(wc -l <"$temp/names") caught"
}

for name in $(echo "${MUTANT:-}" | tr , ' '); do
    grep -q "^$name *|" "$src"/tests/mutants/*list && continue
    echo "tests/mutants has no mutant named $name" >&2
    exit 2
done
case $2 in
sim)
    simulate --seed "${SEED:-1}" --count "${SEEDS:-1}" --shrink "${SHRINK_SECONDS:-60}" \
        ${TRACE:+--trace} || failed=1
    ;;
check-sim)
    check 'a seed repeats its trace exactly' repeats
    check 'another schedule gives another trace' schedule_matters
    check 'a deadlock is reported with who waits for whom' \
        reports 1 'second.* waits for a mutex, which depends on thread main'
    check 'two orders of locks are reported' reports 2 '^not ok.*lock order'
    check 'a stall is reported' reports 3 '^not ok.*stall: thread main'
    check 'a write after a free is reported' reports 4 '^not ok.*after it was freed'
    check 'a failing run is shrunk' shrinks
    find_outage_mutants
    run_fixed_seeds
    ;;
sim-seeds) run_fixed_seeds ;;
sim-soak)
    simulate_in_parallel "${SEED:-$(date +%s)000}" --seconds "${SOAK_SECONDS:-3600}" \
        --shrink "${SHRINK_SECONDS:-60}" >"$temp/soak"
    grep -v '^ok' "$temp/soak"
    ;;
sim-mutants) try_mutants ;;
sim-coverage)
    find . -name '*.gcda' -delete
    simulate_in_parallel 1 --count $((${SEEDS:-800} / jobs)) >"$temp/seeds"
    grep -v '^ok' "$temp/seeds"
    sh "$src/build-aux/coverage.sh" "$src" >coverage.txt || exit 1
    for folder in $core; do
        awk -v folder="$folder" '$1 == "file" && index($2, folder "/") == 1 {
            lines += $5; hit += $5 * $3 / 100 }
            END { printf "# %s: %.1f %% of %d lines\n", folder, 100 * hit / lines, lines }' \
            coverage.txt
    done
    echo "# each file: $PWD/coverage.txt"
    ;;
esac
exit $failed
