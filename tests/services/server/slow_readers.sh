#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# slow_readers.sh: sdb serve with outputs that are not read, and a port that stays in use.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/server/slow_readers.py
python_check "stalled readers stop neither requests nor the exit" $script stalled
python_check "a reader that comes late gets every line" $script late
python_check "a closed pipe does not end the server" $script closed
python_check "a failed start says why" $script failed_start
python_check "the loop does not wait for a port" $script busy_port
done_testing
