#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# current_sqlite.sh: `make check-writes`, a long run against the SQLite that `./bootstrap deps all`
# installs. SEED and STATEMENTS size it, and SQLITE_FOLDER names another folder with libsqlite3.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

folder=${SQLITE_FOLDER:-$top/build/sqlite/lib}
if [ -z "${SQLITE_FOLDER:-}" ] && ! [ -e "$folder/libsqlite3.so.0" ]; then
    skip "the current SQLite is not in build/sqlite; ./bootstrap deps all installs it"
    done_testing
fi
if ! [ -x "$build/tests/sql/writes/driver_sqlite" ]; then
    skip "this build was configured without libsqlite3"
    done_testing
fi
run python3 -B "$top/tests/sql/writes/random_writes.py" --build "$build" --sqlite "$folder" \
    --seed "${SEED:-1000}" --statements "${STATEMENTS:-200000}" --jobs "$(nproc)"
printf '%s\n' "$out" | sed 's/^/# /'
is "$status" 0 "random writes do what they do in the current SQLite" || tap_show error "$err"
done_testing
