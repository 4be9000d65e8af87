#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILD SUITES: ranking quality on the Cranfield, MEDLINE and CACM collections, as TAP.
#
# nDCG@10 must not be more than 0.01 below that of Lucene 8.7's BM25 with English analysis. The gain
# of a document is its relevance grade, and queries without a relevant document are left out.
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
for pair in cran:0.355 med:0.703 cacm:0.429; do
    name=${pair%:*}
    folder=$temp/dev/fts/ir/$name
    "$build/tests/text/search/rank_queries" "$folder/docs.tsv" "$folder/queries.tsv" \
        >"$temp/ranked" || exit 1
    # With the judgments sorted by descending grade, their order is the ideal ranking.
    sort -k4,4nr "$folder/qrels.txt" | awk -v name="$name" -v lucene="${pair#*:}" '
        function discount(rank) { return rank <= 10 ? log(2) / log(rank + 1) : 0 }
        NF == 4 && $4 > 0 { grade[$1, $3] = $4; ideal[$1] += $4 * discount(++judged[$1]) }
        NF == 2 { found[$1] += grade[$1, $2] * discount(++ranked[$1]) }
        END {
            for (query in ideal) { sum += found[query] / ideal[query]; count++ }
            good = sum / count >= lucene - 0.01
            printf "%s - nDCG@10 on %s, %d queries: %.4f (Lucene: %s)\n",
                (good ? "ok" : "not ok"), name, count, sum / count, lucene
            exit !good
        }' - "$temp/ranked" || failed=1
done
echo 1..3
exit $failed
