#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# run_test.sh PROGRAM: runs PROGRAM.exe under Wine. It prints "pass N", "skip CASE: REASON" and
# "fail CASE: MESSAGE" lines, each after the program's name, where N counts the cases that passed.
#
# Check cannot fork here, so a case that ends early leaves its state to the next. Unless all pass
# together, each case therefore runs in a process of its own.
program=$1 skipped=$(dirname "$0")/skipped.txt log=$1.log

run_wine()
{
    env "$@" timeout -k 5 "${WINE_TIMEOUT:-900}" wine "$program.exe" </dev/null >"$log" 2>&1
}

# reason_for NAME: the comment above that line of skipped.txt.
reason_for()
{
    awk -v name="$1" '/^# / { reason = substr($0, 3) } $0 == name { print reason; found = 1 }
        END { exit !found }' "$skipped"
}

if reason=$(reason_for "$program"); then
    echo "$program skip all: $reason"
    exit
fi
if ! grep -q "^$program " "$skipped" && run_wine; then
    count=$(sed -n 's/.*Checks: \([0-9]*\).*/\1/p' "$log" | tail -n 1)
    echo "$program pass ${count:-1}"
    exit
fi
run_wine SDB_TEST_CASE='?'
if [ $? -eq 77 ]; then
    echo "$program skip all: $(sed -n 's/^skipped: //p' "$log")"
    exit
fi
cases=$(sed -n 's/^case //p' "$log" | sort -u)
[ -n "$cases" ] || echo "$program fail all: $(tail -n 3 "$log" | tr '\n' ' ')"
[ -z "$cases" ] || echo "$cases" | while read -r name index; do
    if reason=$(reason_for "$program $name" || reason_for "$program $name $index"); then
        echo "$program skip $name: $reason"
    elif run_wine SDB_TEST_CASE="$name" SDB_TEST_INDEX="$index"; then
        echo "$program pass 1"
    elif reason=$(grep -om1 'SKIP: .*\|needs the GEOS library\|needs the PROJ library' "$log"); then
        echo "$program skip $name: ${reason#SKIP: }"
    else
        echo "$program fail $name $index: $(tail -n 2 "$log" | tr '\n' ' ' | cut -c 1-600)"
    fi
done
