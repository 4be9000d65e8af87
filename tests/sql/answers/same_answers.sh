#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# same_answers.sh: every source and every plan gives the same answer (README.md). With
# ANSWERS_SECONDS it tries new seeds for so long, and otherwise a few fixed ones.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if ! python3 -c 'import sys; sys.exit(sys.version_info < (3, 10))' 2>/dev/null; then
    skip "needs Python 3.10"
    done_testing
fi
if [ -n "${ANSWERS_SECONDS:-}" ]; then
    set -- --seconds "$ANSWERS_SECONDS" --jobs "$(nproc)"
else
    set -- --seeds "$(test_count 2 8)" --statements "$(test_count 150 600)" --small
fi
run python3 -B "$top/tests/sql/answers/same_answers.py" --build "$build" --seed "${SEED:-1}" "$@"
printf '%s\n' "$out" | sed 's/^/# /'
is "$status" 0 "each plan gives the answer of the plainest one" || tap_show error "$err"
done_testing
