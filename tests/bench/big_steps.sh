#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# big_steps.sh: `make bench-big`, `bench-lsm-sim` and `bench-recovery`, small: every step runs,
# contents are compared, memory is judged, a log that a kill left is recovered.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

big()
{
    run env BIG_MB=24 BIG_CACHE_MB=4 "$@" BIG_DB="$work/big" sh "$top/bench/big.sh" "$build"
}

big BIG_RSS_MB=8000
is "$status" 0 "a database of six times the cache goes all its way: $err"
is "$(printf '%s\n' "$out" | grep -c ' MB/s .* MB$')" 12 "each step says its time, rate and memory"
like "$out" '*all contents are right*' "and what is there was compared"
ok "what it made is removed" test ! -e "$work/big"

big BIG_RSS_MB=8000 BIG_ENGINE=lsm BIG_VALUE=100
is "$status" 0 "so does an LSM tree of small entries: $err"
like "$out" 'lsm: 216946 entries of 16 + 100 bytes*order: random*' "which is filled at random"

big BIG_RSS_MB=1
is "$status" 1 "more memory than is allowed is a failure"
like "$out" '*MORE THAN 1 MB*' "that stands at its step"

mkdir "$work/big"
big BIG_RSS_MB=8000
is "$status" 1 "a folder that is there is left alone"
ok "and not removed" test -d "$work/big"

"$build/bench/big_work" put "$work/x.sdb" 500 0 400 1 >"$work/line"
run "$build/bench/big_work" verify "$work/x.sdb" 500 400:1,100:0
is "$status" 0 "contents as they were written are right"
run "$build/bench/big_work" verify "$work/x.sdb" 500 399:1,1:2,100:0
is "$status" 1 "others are not"
like "$err" '*400 entries*and must be 400*' "and it says what there is"
run "$build/bench/big_work" verify "$work/x.sdb" 500 400:1
is "$status" 2 "runs must add up"
run "$build/bench/big_work" run sh -c 'exit 3'
is "$status" 3 "a command's status is passed on"
like "$out" 'seconds=*peak_kb=[1-9]*' "with what it needed"

recovery()
{
    run env RECOVERY_MB=4 RECOVERY_CACHE_MB=16 "$@" RECOVERY_DB="$work/recovery" \
        sh "$top/bench/recovery.sh" "$build"
}

if script -qec true /dev/null >/dev/null 2>&1 </dev/null; then
    recovery A=1
    is "$status" 0 "a log that a kill left is recovered: $err"
    is "$(printf '%s\n' "$out" | grep -c ' MB of log, .* records/s; progress shown ')" 2 \
        "filled in order and at random"
    ok "what it made is removed" test ! -e "$work/recovery"
else
    skip "there is no script(1) to make a terminal with"
fi

simulation()
{
    run env SIM_KEYS=100000 SIM_MEMORY_MB=1 SIM_DB="$work/sim" "$@" sh "$top/bench/lsm_real.sh" \
        "$build"
}

lazy_fill()
{
    "$build/bench/lsm_sim" --keys=10000000 --memory=16777216 "$@" | grep 'lazy phase=fill'
}

like "$(lazy_fill)" "* written=1.76 * runs_last=??" "lsm_sim leaves the runs of a fill unmerged"
like "$(lazy_fill --idle=1)" "* written=2.76 * runs_last=1" "--idle=1 rewrites them once, into one"
simulation SIM_PERCENT=60
is "$status" 0 "merges write about what lsm_sim says"
is "$(printf '%s\n' "$out" | grep -c '^[fo][a-z]* .*[0-9]\.[0-9][0-9]$')" 6 "side by side"
ok "what it made is removed" test ! -e "$work/sim"
simulation SIM_PERCENT=-90
is "$status" 1 "more than a tenth of that is too much, if so little is allowed"
simulation SIM_ENGINE=btree
is "$status" 2 "a B+tree is not simulated"

run env RECOVERY_MB=much sh "$top/bench/recovery.sh" "$build"
is "$status" 2 "a size that is none is misuse"
done_testing
