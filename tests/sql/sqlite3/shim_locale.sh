#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# shim_locale.sh: test_sqlite3_text passes in a Turkish locale.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! localedef -i tr_TR -f ISO-8859-9 ./tr_TR >/dev/null 2>&1; then
    skip "there are no locale sources"
    done_testing
fi
run env LOCPATH="$PWD" LC_ALL=tr_TR "$build/tests/sql/sqlite3/test_sqlite3_text"
like "$status:$out" "0:decimal point: ,*" "text functions ignore the locale"
done_testing
