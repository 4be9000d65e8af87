#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# long_run.sh: `make check-standard`, a long run against the DuckDB that `./bootstrap deps all`
# installs. SEED and STATEMENTS size it, and DUCKDB_LIBRARY names another libduckdb.so.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

library=${DUCKDB_LIBRARY:-$top/build/duckdb/lib/libduckdb.so}
if [ -z "${DUCKDB_LIBRARY:-}" ] && ! [ -e "$library" ]; then
    skip "DuckDB is not in build/duckdb; ./bootstrap deps all installs it"
    done_testing
fi
run python3 -B "$top/tests/sql/standard/random_standard.py" --build "$build" --duckdb "$library" \
    --cache "${DUCKDB_CACHE:-$build/check-standard.dir}" --seed "${SEED:-1000}" \
    --statements "${STATEMENTS:-100000}" --jobs "$(nproc)"
printf '%s\n' "$out" | sed 's/^/# /'
is "$status" 0 "the standard dialect gives DuckDB's answers" || tap_show error "$err"
done_testing
