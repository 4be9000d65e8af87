#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh CHECK_SLT ARCHIVE [KNOWN]: a corpus of sqllogictest files, a claim for each, two at once.
#
# ARCHIVE is a tar.zst of *.test files. KNOWN has a line for each file in which something fails that
# is known to: its name, how many records, and why. More than that is a failure; fewer is told, to
# be put right there. Prints TAP, and how many records passed. With STRIDE=N in the environment,
# only every Nth file is run.
set -u
check=$(cd "$(dirname "$1")" && pwd)/$(basename "$1")
known=${3:+$(cd "$(dirname "$3")" && pwd)/$(basename "$3")}
temp=$(mktemp -d "${TMPDIR:-/tmp}/sdb-slt.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM
mkdir "$temp/in" "$temp/out" "$temp/work" # some records attach files
zstd -dc --long=27 "$2" | tar x -C "$temp/in" || exit 1
cd "$temp/work" || exit 1
TEMP=$temp
export TEMP
find "$temp/in" -name '*.test' | LC_ALL=C sort |
    awk -v stride="${STRIDE:-1}" '(NR - 1) % stride == 0' | xargs -P 2 -n 8 sh -c '
    timeout 600 "$0" "$@" >"$TEMP/out/$$" 2>&1 || [ $? -eq 1 ] ||
        echo "not ok 0 - ended early: $*" >>"$TEMP/out/$$"
' "$check"
grep -v '^#' "${known:-/dev/null}" >"$temp/known"
cat "$temp"/out/* | awk -v folder="$temp/in/" -v known="$temp/known" '
    BEGIN {
        while ((getline line <known) > 0) {
            split(line, word, " ")
            most[word[1]] = word[2]
            why[word[1]] = substr(line, length(word[1]) + length(word[2]) + 3)
        }
    }
    / records passed/ { passed += $2; failed += $5 }
    !/^(not )?ok / { next }
    {
        good = $1 == "ok"
        line = $0
        sub(/^(not )?ok [0-9]* - /, "", line)
        sub(folder, "", line)
        name = line
        sub(/: .*/, "", name)
        sub(/.*\//, "", name)
        left = $NF - $(NF - 2)
        if (!good && name in most && left <= most[name]) {
            good = 1
            line = line ", known: " why[name]
        }
        if (name in most && left < most[name])
            line = line " (of " most[name] " that are known to fail " left " do)"
        print (good ? "ok - " : "not ok - ") line
        bad += !good
    }
    END {
        printf "# sqllogictest: %d records passed, %d failed\n", passed, failed
        exit bad != 0
    }'
