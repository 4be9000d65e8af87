#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: JSONTestSuite and the cases derived from DocumentDB's tests, both from
# SUITES/models. SUITES may also be an unpacked folder of the document data. Prints TAP.
# check_mongo.c says which cases count, and known_cases.txt which are expected to fail.
builddir=$1
data=$(cd "$2" && pwd) || exit 1
srcdir=$(dirname "$0")/../../..
. "$srcdir/tests/lib/tap.sh"

if ! [ -f "$data/mongo-cases.jsonl" ]; then
    zstd -dc --long=27 "$data/models/models-dev.tar.zst" |
        tar x --wildcards '*/doc/mongo-cases.jsonl' '*/doc/JSONTestSuite/*' || exit 1
    data=$(dirname "$(find "$work" -name mongo-cases.jsonl)")
fi

run "$build/tests/models/document/check_mongo" json "$data"/JSONTestSuite/*.json
like "$out" "[1-9]* passed, 0 failed*" "JSONTestSuite: $out"

"$build/tests/models/document/check_mongo" cases "$data/mongo-cases.jsonl" -v >report
is "$?" 0 "MongoDB cases: $(tail -n 1 report)"
sed -n 's/^failed: \(.*\)\.out /\1 /p' report | sort -u >failed
awk '!/^#/ { for (i = 2; i <= NF; i++) print $1, $i }' \
    "$top/tests/models/document/known_cases.txt" |
    sort -u >known
is "$(comm -23 failed known)" "" "only the known cases fail"
done_testing
