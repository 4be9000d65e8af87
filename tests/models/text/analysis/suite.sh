#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILDDIR SUITES: stems the Snowball project's vocabularies and counts wrong stems.
#
# Prints TAP, one line for each language. The vocabularies are newer than libstemmer 2.2.0, and
# several algorithms have changed since. A language passes if no more stems differ than the count
# that is known for that version. The whole suite takes about a second, so there is no sample.
set -u
print_tokens=$1/tests/models/text/analysis/print_tokens
archive=$2/models/models-dev.tar.zst
if ! test -f "$archive"; then
    echo "1..0 # SKIP there is no $archive"
    exit 0
fi
if ! "$print_tokens" snowball english </dev/null 2>/dev/null && test -x "$print_tokens"; then
    echo "1..0 # SKIP sdb was built without libstemmer"
    exit 0
fi
temp=$(mktemp -d "${TMPDIR:-/tmp}/sdb-snowball.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
zstd -dc "$archive" | tar -x -C "$temp" --wildcards '*fts/snowball/*' || exit 1

known_differences()
{
    case $1 in
    dutch) echo 20897 ;; # "dutch" has since been replaced by the Kraaij-Pohlmann algorithm
    english) echo 57 ;;
    french) echo 840 ;;
    german) echo 1247 ;;
    italian) echo 1 ;;
    porter) echo 1 ;; # the stem of "s" is empty, and sdb keeps the word instead
    spanish) echo 9 ;;
    *) echo 0 ;;
    esac
}

count=0
failed=0
for vocabulary in $(find "$temp" -name voc.txt | sort); do
    folder=${vocabulary%/*}
    language=${folder##*/}
    known=$(known_differences "$language")
    # With these token characters, ascii leaves each line as it is.
    "$print_tokens" snowball "$language" ascii tokenchars "'-." <"$vocabulary" >"$temp/stems"
    different=$(paste "$temp/stems" "$folder/output.txt" | awk -F '\t' '$1 "" != $2 ""' | wc -l)
    count=$((count + 1))
    if test "$different" -gt "$known"; then
        failed=$((failed + 1))
        printf 'not '
    fi
    echo "ok $count - snowball $language: $different of $(wc -l <"$vocabulary") stems differ," \
        "$known known"
done
echo "1..$count"
test "$count" -gt 0 && test "$failed" -eq 0
