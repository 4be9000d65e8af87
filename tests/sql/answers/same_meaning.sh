#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# same_meaning.sh: a bound value means what its literal means, and a definition what its query
# means (README.md).
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! python3 -c 'import sys; sys.exit(sys.version_info < (3, 10))' 2>/dev/null; then
    skip "needs Python 3.10"
    done_testing
fi
for places in bound "view trigger generated check index"; do
    # shellcheck disable=SC2086 # a list of words
    run python3 -B "$top/tests/sql/answers/same_meaning.py" --build "$build" --seed "${SEED:-1}" \
        --cases "$(test_count 1000 14000)" --places $places
    printf '%s\n' "$out" | sed 's/^/# /'
    is "$status" 0 "$places: the answer is that of a plain query" || tap_show error "$err"
done
done_testing
