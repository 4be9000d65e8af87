#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# check-suites.sh SRCDIR BUILDDIR: runs other people's test suites, as far as they apply to sdb.
#
# The suites are data beside this tree (../shared/suites, or $SDB_SUITES); without them there is
# nothing to do. Each suite that applies is a line below: `suite NAME COMMAND…`, where the command
# prints TAP on its standard output. What was not run is named and is not counted.
#
# The large suites run a fixed sample unless SDB_TEST_FULL is 1. AREA selects suites (area.sh).
set -u
src=$1
build=$2
suites=${SDB_SUITES:-$src/../shared/suites}
ran=0
temp=$(mktemp -d "${TMPDIR:-/tmp}/sdb-suites.XXXXXX") || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM

# suite NAME COMMAND…: starts one suite in the background.
suite()
{
    suite_name=$1
    shift
    test -n "$(sh "$src/build-aux/area.sh" "${AREA:-}" "suite/$suite_name")" || return 0
    ran=$((ran + 1))
    {
        echo "# suite $suite_name"
        "$@" || { echo "# suite $suite_name ended with status $?"; echo >>"$temp/broken"; }
    } >"$temp/$ran.out" 2>&1 &
}

# stride N: a sample is every Nth file or row.
stride()
{
    if test "${SDB_TEST_FULL:-}" = 1; then echo 1; else echo "$1"; fi
}

if ! test -d "$suites"; then
    echo "# check-suites: there is no folder $suites: nothing was run"
    exit 0
fi

# applies AREA: there is this folder of the suites, and something below looks at it.
looked_at=
applies()
{
    test -d "$suites/$1" || return 1
    looked_at="$looked_at $1"
}

# ---- suites that apply: one line each -----------------------------------------------------------
if applies distributed/linearizability && applies distributed/txn-histories; then
    suite histories sh "$src/tests/histories/suite.sh" \
        "$build/tests/histories/check_history" "$suites/distributed"
fi
if applies distributed/membership && test -x \
    "$build/tests/services/cluster/gossip/check_lifeguard"; then
    suite membership sh "$src/tests/services/cluster/gossip/suite.sh" "$build" "$suites"
fi
if applies distributed/raft; then
    suite raft sh "$src/tests/engine/raft/suite.sh" "$build" "$suites"
fi
if applies distributed/crdt; then
    suite crdt sh "$src/tests/services/replication/crdt/suite.sh" "$build" "$suites"
fi
if applies distributed/hash; then
    suite hash "$build/tests/engine/base/check_ring" "$suites/distributed/hash"
fi
if applies sql; then
    suite sql env STRIDE="$(stride 16)" sh "$src/tests/sql/suite.sh" \
        "$build/tests/sql/check_slt" "$suites/sql/slt-dev.tar.zst"
    suite sqlite env STRIDE="$(stride 3)" sh "$src/tests/sql/suite.sh" \
        "$build/tests/sql/check_slt" "$suites/sql/sqlite-tcl-core-dev.tar.zst" \
        "$src/tests/sql/known.txt"
    suite text/fts5 sh "$src/tests/sql/suite.sh" "$build/tests/sql/check_slt" \
        "$suites/sql/sqlite-tcl-fts5-dev.tar.zst" "$src/tests/models/text/sql/known_fts5.txt"
    suite sqltest sh "$src/tests/sql/sqltest.sh" "$build" \
        "$suites/sql/turso-sqltest-dev.tar.zst" "$src/tests/sql/known_sqltest.txt"
    suite tpch env RUNS=0 STRIDE="$(stride 3)" sh "$src/bench/tpch.sh" "$build" "$suites/sql/tpch"
fi
if applies models; then
    suite text/snowball sh "$src/tests/models/text/analysis/suite.sh" "$build" "$suites"
    suite text/ranking sh "$src/tests/models/text/search/suite.sh" "$build" "$suites"
    suite geo/geometry sh "$src/tests/models/geo/geometry/suite.sh" "$build" "$suites"
    suite document sh "$src/tests/models/document/suite.sh" "$build" "$suites"
    suite geo/spatial sh "$src/tests/models/geo/spatial/suite.sh" "$build" "$suites"
    suite graph/cypher sh "$src/tests/models/cypher/suite.sh" "$build" "$suites"
    suite parquet sh "$src/tests/files/parquet/suite.sh" "$build" "$suites"
    suite document/jsonpath sh "$src/tests/models/jsonpath/suite.sh" "$build" "$suites"
    suite graph/graphalytics sh "$src/tests/models/graph/suite.sh" "$build" "$suites"
    suite series sh "$src/tests/models/series/suite.sh" "$build" "$suites"
fi
if applies blocks/cache; then
    suite blocks/cache sh "$src/build-aux/check-cache.sh" "$suites/blocks/cache" "$build"
fi
if applies blocks/redis && grep -q 'define WITH_SERVER' "$build/config.h"; then
    suite redis sh "$src/tests/services/protocols/resp/suite.sh" "$build" "$suites"
fi
if applies blocks/sigv4; then
    suite blocks/sigv4 sh "$src/tests/engine/s3/suite.sh" "$build" "$suites"
fi
if applies blocks/cron && command -v python3 >/dev/null; then
    suite blocks/cron python3 "$src/tests/services/messaging/scheduler/cron_vectors.py" \
        "$build/sdb" \
        "$suites/blocks/cron"
fi
if applies blocks/url && test -x "$build/tests/services/web/links/parse_web_url" &&
    command -v python3 >/dev/null; then
    suite blocks/url python3 "$src/tests/services/web/links/web_url_cases.py" \
        "$build/tests/services/web/links/parse_web_url" "$suites/blocks/url"
fi
if applies blocks/jwt && grep -q 'define WITH_SERVER' "$build/config.h"; then
    suite blocks/jwt python3 -B "$src/tests/services/web/gateway/jws_vectors.py" "$build/sdb" \
        "$suites/blocks/jwt"
fi
if applies blocks/search && grep -q 'define WITH_SERVER' "$build/config.h"; then
    suite blocks/search env PYTHONPATH="$src/tests/lib" python3 -B \
        "$src/tests/services/web/search/cranfield.py" "$build/sdb" "$suites/blocks/search"
fi
if applies blocks/ids; then
    suite blocks/ids "$build/tests/engine/base/check_ids" "$suites/blocks/ids/vectors.json"
fi
if applies blocks/http && test -x "$build/tests/engine/net/parse_http"; then
    suite http sh "$src/tests/engine/net/suite.sh" "$build" "$suites"
fi

wait
for number in $(seq $ran); do cat "$temp/$number.out"; done
broken=$(cat "$temp/broken" 2>/dev/null | wc -l)

# ---- what is there and was not run --------------------------------------------------------------
not_run=
for folder in "$suites"/*/ "$suites"/distributed/*/ "$suites"/blocks/*/; do
    area=${folder#"$suites"/}
    area=${area%/}
    case "$looked_at " in
    *" $area "* | *" $area/"*) ;;
    *) not_run="$not_run $area" ;;
    esac
done
echo "# check-suites: $ran run, $broken of them with failures"
echo "# check-suites: not run, sdb has nothing yet that they test:$not_run"
test $broken -eq 0
