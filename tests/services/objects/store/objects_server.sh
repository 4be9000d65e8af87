#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# objects_server.sh: the object store on real servers, folders and nodes.
. "${srcdir:-.}/tests/lib/tap.sh"

script=tests/services/objects/store/objects_server.py
python_check "routes, roles, lifecycle and sdb objects" $script alone
if grep -q 'define HAVE_ISAL' "${build:?}/config.h"; then
    python_check "every object is readable with three of nine folders removed" $script folders
else
    skip "erasure coding needs ISA-L"
fi
python_check "shards on other nodes survive the loss of one, and are repaired" $script nodes
if [ "${SDB_TEST_FULL:-}" = 1 ]; then
    python_check "a cluster whose members are its drives survives a failover" $script cluster
    python_check "1 GB streams in bounded memory, through an overwrite" $script gigabyte
fi
done_testing
