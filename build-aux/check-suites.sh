#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# check-suites.sh SRCDIR BUILDDIR: runs other people's test suites, as far as they apply to sdb.
#
# The suites are data beside this tree (../shared/suites, or $SDB_SUITES); a missing one is reported
# as skipped. Each suite that applies is a line below: `suite NAME COMMAND…`, where the command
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

skip()
{
    echo "ok # SKIP $1"
    echo "# check-suites: skipped: $1"
}

# applies PATH: the suites have this file or folder. If not, it is reported as skipped.
looked_at=
applies()
{
    test -e "$suites/$1" || { skip "$suites/$1 is missing"; return 1; }
    looked_at="$looked_at $1"
}

# needs WHAT COMMAND…: if the command fails, reports the suite that last applied as skipped.
needs()
{
    what=$1
    shift
    "$@" >/dev/null || { skip "${looked_at##* } needs $what"; return 1; }
}

has_server()
{
    needs 'a build with the server' grep 'define WITH_SERVER' "$build/config.h"
}

has_program()
{
    needs "$1" command -v "$1"
}

# ---- suites that apply: one line each -----------------------------------------------------------
if applies distributed/linearizability && applies distributed/txn-histories; then
    suite histories sh "$src/tests/histories/suite.sh" \
        "$build/tests/histories/check_history" "$suites/distributed"
fi
if applies distributed/membership && has_program \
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
if applies sql/slt-dev.tar.zst; then
    suite sql env STRIDE="$(stride 16)" sh "$src/tests/sql/suite.sh" \
        "$build/tests/sql/check_slt" "$suites/sql/slt-dev.tar.zst"
fi
if applies sql/sqlite-tcl-core-dev.tar.zst; then
    suite sqlite env STRIDE="$(stride 3)" sh "$src/tests/sql/suite.sh" \
        "$build/tests/sql/check_slt" "$suites/sql/sqlite-tcl-core-dev.tar.zst" \
        "$src/tests/sql/known.txt"
fi
if applies sql/sqlite-tcl-fts5-dev.tar.zst; then
    suite text/fts5 sh "$src/tests/sql/suite.sh" "$build/tests/sql/check_slt" \
        "$suites/sql/sqlite-tcl-fts5-dev.tar.zst" "$src/tests/models/text/sql/known_fts5.txt"
fi
if applies sql/turso-sqltest-dev.tar.zst; then
    suite sqltest sh "$src/tests/sql/sqltest.sh" "$build" \
        "$suites/sql/turso-sqltest-dev.tar.zst" "$src/tests/sql/known_sqltest.txt"
fi
if applies sql/tpch; then
    suite tpch env RUNS=0 STRIDE="$(stride 3)" sh "$src/bench/tpch.sh" "$build" "$suites/sql/tpch"
fi
if applies models/parquet-dev.tar.zst; then
    suite parquet sh "$src/tests/files/parquet/suite.sh" "$build" "$suites"
fi
if applies models/models-dev.tar.zst; then
    suite text/snowball sh "$src/tests/models/text/analysis/suite.sh" "$build" "$suites"
    suite text/ranking sh "$src/tests/models/text/search/suite.sh" "$build" "$suites"
    suite geo/geometry sh "$src/tests/models/geo/geometry/suite.sh" "$build" "$suites"
    suite document sh "$src/tests/models/document/suite.sh" "$build" "$suites"
    suite geo/spatial sh "$src/tests/models/geo/spatial/suite.sh" "$build" "$suites"
    suite graph/cypher sh "$src/tests/models/cypher/suite.sh" "$build" "$suites"
    suite document/jsonpath sh "$src/tests/models/jsonpath/suite.sh" "$build" "$suites"
    suite graph/graphalytics sh "$src/tests/models/graph/suite.sh" "$build" "$suites"
    suite series sh "$src/tests/models/series/suite.sh" "$build" "$suites"
fi
if applies blocks/cache; then
    suite blocks/cache sh "$src/build-aux/check-cache.sh" "$suites/blocks/cache" "$build"
fi
if applies blocks/redis && has_server; then
    suite redis sh "$src/tests/services/protocols/resp/suite.sh" "$build" "$suites"
fi
if applies blocks/sigv4; then
    suite blocks/sigv4 sh "$src/tests/engine/s3/suite.sh" "$build" "$suites"
fi
if applies blocks/cron && has_program python3; then
    suite blocks/cron python3 "$src/tests/services/messaging/scheduler/cron_vectors.py" \
        "$build/sdb" \
        "$suites/blocks/cron"
fi
if applies blocks/url && has_program "$build/tests/services/web/links/parse_web_url" &&
    has_program python3; then
    suite blocks/url python3 "$src/tests/services/web/links/web_url_cases.py" \
        "$build/tests/services/web/links/parse_web_url" "$suites/blocks/url"
fi
if applies blocks/jwt && has_server; then
    suite blocks/jwt python3 -B "$src/tests/services/web/gateway/jws_vectors.py" "$build/sdb" \
        "$suites/blocks/jwt"
fi
if applies blocks/search && has_server; then
    suite blocks/search env PYTHONPATH="$src/tests/lib" python3 -B \
        "$src/tests/services/web/search/cranfield.py" "$build/sdb" "$suites/blocks/search"
fi
if applies blocks/ids; then
    suite blocks/ids "$build/tests/engine/base/check_ids" "$suites/blocks/ids/vectors.json"
fi
if applies blocks/http && has_program "$build/tests/engine/net/parse_http"; then
    suite http sh "$src/tests/engine/net/suite.sh" "$build" "$suites"
fi

wait
for number in $(seq $ran); do cat "$temp/$number.out"; done
broken=$(cat "$temp/broken" 2>/dev/null | wc -l)

# ---- what is there and was not run --------------------------------------------------------------
not_run=
for folder in "$suites"/*/ "$suites"/distributed/*/ "$suites"/blocks/*/; do
    test -d "$folder" || continue
    area=${folder#"$suites"/}
    area=${area%/}
    case "$looked_at " in
    *" $area "* | *" $area/"*) ;;
    *) not_run="$not_run $area" ;;
    esac
done
echo "# check-suites: $ran run, $broken of them with failures"
test -z "$not_run" || echo "# check-suites: not run, sdb has nothing yet that they test:$not_run"
test $broken -eq 0
