#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# smoke_run.sh SRCDIR TARGET...: runs each libFuzzer target for $FUZZ_SECONDS seconds (20), one per
# processor, starting from corpus/NAME beside it. $FUZZ_SEED fixes the sequence of inputs.
# Prints TAP. The status is 1 after a finding, whose input stays in ./findings.
set -u
top=$1
shift
seconds=${FUZZ_SECONDS:-20}

if [ $# -ne 1 ]; then
    printf '%s\n' "$@" | xargs -r -n 1 -P "$(nproc)" sh "$0" "$top"
    status=$?
    echo "1..$#"
    exit $((status != 0))
fi

name=${1##*/}
# New inputs go into the first folder; the seeds are only read.
temp=$(mktemp -d "${TMPDIR:-/tmp}/sdb-fuzz.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM
mkdir -p findings || exit 1
start=$(date +%s)
timeout -k 10 $((seconds + 120)) "./$1" -max_total_time="$seconds" -timeout=20 \
    -seed="${FUZZ_SEED:-0}" -rss_limit_mb=2048 -max_len=65536 -print_final_stats=1 \
    -artifact_prefix="findings/$name-" "$temp" "$top/${1%/*}/corpus/$name" >"$name.log" 2>&1 \
    </dev/null
status=$?
runs=$(sed -n 's/^stat::number_of_executed_units: *//p' "$name.log")
if [ $status -ne 0 ] || [ "${runs:-0}" -eq 0 ]; then
    printf 'not ok - %s: status %d; %s, %s\n%s\n' "$name" $status "$PWD/$name.log" \
        "$PWD/findings" "$(tail -n 40 "$name.log" | sed 's/^/# /')"
    exit 1
fi
echo "ok - $name: $runs inputs in $(($(date +%s) - start)) s"
