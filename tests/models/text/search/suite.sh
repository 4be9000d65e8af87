#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: ranking quality on the Cranfield, MEDLINE and CACM collections, as TAP.
#
# nDCG@10 must be within 0.01 of Lucene 8's with BM25 and EnglishAnalyzer. A query is the OR of its
# terms. The figures depend on whether a repeated term counts once or each time, so both are tested.
# The gain of a document is 2^grade - 1, and queries without a relevant document are left out.
set -u
LC_ALL=C
export LC_ALL
build=${1:?usage: suite.sh BUILD SUITES}
archive=${2:?usage: suite.sh BUILD SUITES}/models/models-dev.tar.zst
temp=$(mktemp -d "${TMPDIR:-/tmp}/sdb-ndcg.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM
zstd -dc "$archive" | tar x -C "$temp" dev/fts/ir || exit 1

failed=0
for run in cran:distinct:0.355 med:distinct:0.703 cacm:distinct:0.429 \
    cran:repeated:0.356 med:repeated:0.690 cacm:repeated:0.494; do
    name=${run%%:*}
    terms=${run#*:}
    terms=${terms%:*}
    folder=$temp/dev/fts/ir/$name
    "$build/tests/models/text/search/rank_queries" "$folder/docs.tsv" "$folder/queries.tsv" \
        "$terms" \
        >"$temp/ranked" || exit 1
    # With the judgments sorted by descending grade, their order is the ideal ranking.
    sort -k4,4nr "$folder/qrels.txt" | awk -v name="$name, $terms terms" -v lucene="${run##*:}" '
        function discount(rank) { return rank <= 10 ? log(2) / log(rank + 1) : 0 }
        NF == 4 && $4 > 0 { ideal[$1] += (gain[$1, $3] = 2 ^ $4 - 1) * discount(++judged[$1]) }
        NF == 2 { found[$1] += gain[$1, $2] * discount(++ranked[$1]) }
        END {
            for (query in ideal) { sum += found[query] / ideal[query]; count++ }
            good = sum / count >= lucene - 0.01 && sum / count <= lucene + 0.01
            printf "%s - nDCG@10 on %s, %d queries: %.4f (Lucene: %s)\n",
                (good ? "ok" : "not ok"), name, count, sum / count, lucene
            exit !good
        }' - "$temp/ranked" || failed=1
done
echo 1..6
exit $failed
