#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# corpus.sh: every file of each corpus folder goes through its target, without libFuzzer.
. "${srcdir:-.}/tests/lib/tap.sh"

for folder in $(cd "$top" && find tests -type d -path '*/corpus/fuzz_*' | sort); do
    folder=$top/$folder/
    target=$(basename "$folder")
    program=$(find "$build/tests" -name "run_$target" ! -path '*/.libs/*')
    if [ -z "$program" ] && ! is_configured WITH_SERVER; then
        skip "$target needs the server"
        continue
    fi
    files=0
    # One process reads them all. If it fails, each file is run alone to find the cause.
    run timeout 300 "$program" "$folder"*
    together=$status
    is "$together" 0 "$target: all files in one process"
    for file in "$folder"*; do
        [ "$together" -eq 0 ] || run timeout 60 "$program" "$file"
        [ "$status" -eq 0 ] || tap_show "$target" "$err"
        tap_claim "$status" "$target: ${file##*/}"
        files=$((files + 1))
    done
    ok "$target has a corpus" test "$files" -gt 1
done
printf '\2{"key":"a","value":1}\n' >input
status=0
"$build/tests/fuzz/run_fuzz_import" <input >out || status=$?
is "$status:$(cat out)" "0:standard input: 23 bytes" "input from a pipe, as AFL gives it"
run "$build/tests/fuzz/run_fuzz_import" "$work/nowhere"
is "$status" 2 "a file that is not there is an error"
done_testing
