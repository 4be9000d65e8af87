#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# kind_matrix.sh: one database with every kind of data goes through every operation.
. "${srcdir:-.}/tests/lib/tap.sh"

python_check "each copy is whole, or names what it lacks" tests/sql/kinds/kind_matrix.py matrix \
    "$build/tests/sql/kinds/online_backup"
done_testing
