#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# corpus.sh: SQL gets the answers that the latest release gave. See README.md.
# shellcheck disable=SC2154
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers
. "$top/tests/compat/corpus_lib.sh"

ok "the comparison and the list detect what they should" \
    /usr/bin/python3 -B "$top/tests/compat/corpus/test_comparison.py"
replays sql "${SQL_RUNNER:-$build/tests/compat/sql_runner}"
done_testing
