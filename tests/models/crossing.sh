#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# crossing.sh: each way to make a table gives the same answers in each model, or a listed refusal.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

for dialect in sqlite standard; do
    python_check "tables and models combine in the $dialect dialect" tests/models/crossing.py \
        "$dialect" "$build/tests/models/insert_frame"
done
done_testing
