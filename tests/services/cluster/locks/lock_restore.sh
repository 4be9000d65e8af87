#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# lock_restore.sh: fencing tokens keep rising across restores.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/cluster/locks/lock_restore.py
python_check "tokens rise after each restore of a file, and stored leases go on" $script file
python_check "tokens rise in copies of a backup, after recover and after an import" $script copies
python_check "tokens rise after a log is discarded" $script discard
python_check "tokens rise on every node of a restored cluster" $script cluster
done_testing
