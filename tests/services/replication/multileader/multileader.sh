#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# multileader.sh: `sdb sync` and leaderless keyspaces, with real processes.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/replication/multileader/check_multileader.py
python_check "files and servers sync, and their conflicts are resolved" $script sync
python_check "a sync that is killed is finished by the next" $script killed
python_check "leaderless members survive a kill and a lost disk" $script leaderless
done_testing
