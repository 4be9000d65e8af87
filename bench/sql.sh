#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# sql.sh SQL_WORK: SQL on sdb beside SQLite, through the same interface. `make bench-sql` runs it.
#
# Both take turns; medians of the runs are printed, as operations (or rows) a second, and their
# ratio: above 1 sdb is faster. By environment:
#   ROWS  of the table (200000)     RUNS  of each (3)     DB  folder for the files (a temporary one)
#   SQLITE  its library (libsqlite3.so.0)
set -u
LC_ALL=C
export LC_ALL
work=${1:?usage: sql.sh SQL_WORK}
rows=${ROWS:-200000}
runs=${RUNS:-3}
sqlite=${SQLITE:-libsqlite3.so.0}
temp=$(mktemp -d "${DB:-${TMPDIR:-/tmp}}/sdb-sql.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM

# measure NAME COMMAND…: adds the lines of one run to the results
measure()
{
    name=$1
    shift
    "$@" "$temp" "$rows" >"$temp/out" || exit 1
    sed -n "s/^# /# $name: /p" "$temp/out" >>"$temp/versions"
    grep -v '^#' "$temp/out" | sed "s/^/$name	/" >>"$temp/results"
}

run=1
while [ "$run" -le "$runs" ]; do
    measure sdb "$work"
    measure sqlite env LD_PRELOAD="$sqlite" "$work"
    run=$((run + 1))
done
if [ "$(sort -u "$temp/versions" | sed 's/^.*: //' | sort -u | wc -l)" -ne 2 ]; then
    echo "sql.sh: $sqlite was not loaded: SQLITE names SQLite's library" >&2
    exit 1
fi
sort -u "$temp/versions"
echo "# $rows rows, medians of $runs runs, taking turns; $(nproc) processors"
echo "| | sdb | SQLite | ratio |"
echo "|---|--:|--:|--:|"
awk -F '\t' '
    function median(list, count,    a, i, k, x) {
        split(list, a, " ")
        for (i = 2; i <= count; i++)
            for (k = i; k > 1 && a[k - 1] + 0 > a[k] + 0; k--) {
                x = a[k]
                a[k] = a[k - 1]
                a[k - 1] = x
            }
        return a[int((count + 1) / 2)]
    }
    function short(x) {
        if (x >= 1e6) return sprintf("%.2fM", x / 1e6)
        return x >= 1e4 ? sprintf("%.0fk", x / 1e3) : sprintf("%.0f", x)
    }
    !($2 in seen) { seen[$2] = 1; order[++lines] = $2 }
    { list[$1, $2] = list[$1, $2] " " $3; count[$1, $2]++ }
    END {
        for (i = 1; i <= lines; i++) {
            a = median(list["sdb", order[i]], count["sdb", order[i]])
            b = median(list["sqlite", order[i]], count["sqlite", order[i]])
            printf "| %s | %s | %s | %.2f |\n", order[i], short(a), short(b), a / b
            if (order[i] ~ /again$/) continue  # SQLite leaves keeping statements to its caller
            product += log(a / b)
            counted++
        }
        printf "| geometric mean | | | %.2f |\n", exp(product / counted)
    }' "$temp/results"
