#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILDDIR SUITES: stems the Snowball project's vocabularies and counts wrong stems.
#
# Prints TAP, one line for each language. The vocabularies are newer than libstemmer 2.2.0, and
# several algorithms have changed since. A language passes if no stem differs, or those of exactly
# the words that are known for that version. The suite takes about a second, so there is no sample.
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

# Prints the number of words whose stems differ, and the cksum of their list.
known_differences()
{
    case $1 in
    dutch) echo 20897 1143130880 ;; # since replaced by the Kraaij-Pohlmann algorithm
    english) echo 57 3102898579 ;;
    french) echo 840 3217537751 ;;
    german) echo 1247 3062418633 ;;
    italian) echo 1 2093830309 ;;
    porter) echo 1 2384106773 ;; # the stem of "s" is empty, and sdb keeps the word instead
    spanish) echo 9 3900188114 ;;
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
    paste "$temp/stems" "$folder/output.txt" "$vocabulary" |
        awk -F '\t' '$1 "" != $2 "" { print $3 }' >"$temp/words"
    different=$(wc -l <"$temp/words")
    checksum=$(cksum <"$temp/words" | cut -d' ' -f1)
    count=$((count + 1))
    if test "$different" -gt 0 && test "$different $checksum" != "$known"; then
        echo "# these are not the known words; their checksum is $checksum"
        failed=$((failed + 1))
        printf 'not '
    fi
    echo "ok $count - snowball $language: $different of $(wc -l <"$vocabulary") stems differ," \
        "${known% *} known"
done
echo "1..$count"
test "$count" -gt 0 && test "$failed" -eq 0
