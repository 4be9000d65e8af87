#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh CHECK_SLT ARCHIVE [KNOWN]: a corpus of sqllogictest files, a claim for each, two at once.
#
# ARCHIVE is a tar.zst of *.test files. KNOWN names the records that are known to fail (see
# known_records.pl). Prints TAP, and how many records passed. With STRIDE=N in the environment,
# only every Nth file is run.
set -u
here=$(cd "$(dirname "$0")" && pwd)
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
    timeout 600 "$0" -v "$@" >"$TEMP/out/$$" 2>&1 || [ $? -eq 1 ] ||
        printf "\nnot ok 0 - ended early: %s\n" "$*" >>"$TEMP/out/$$"
' "$check"
cat "$temp"/out/* | perl "$here/known_records.pl" "$temp/in/" "${known:-/dev/null}"
