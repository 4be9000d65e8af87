#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# kills.sh: a process that is killed during a migration leaves a sound file with all its rows.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

ok "kills during the migration of a file of ${SDB_PREVIOUS_VERSION:?}" /usr/bin/python3 -B \
    "$top/tests/compat/upgrade/kills.py" "$sdb" "${SDB_PREVIOUS:?}" "$(test_count 17 100)"
done_testing
