#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# corpus_sqlite3.sh: the drop-in library answers as the latest release did. See README.md.
# shellcheck disable=SC2154
. "${srcdir:-.}/tests/lib/tap.sh"
. "$top/tests/compat/corpus_lib.sh"

driver=$build/tests/sql/writes/driver_sdb
skip_unless "needs a build with SQLite, for the driver of tests/sql/writes" test -x "$driver"
replays sqlite3 "$driver"
done_testing
