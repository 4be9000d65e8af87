#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# suite.sh BUILDDIR SUITES: compares the command table with the published command schemas.
here=$(cd "$(dirname "$0")" && pwd) || exit 1
schemas=$(cd "$2/blocks/redis/command_schemas" && pwd) || exit 1
if ! /usr/bin/python3 -c 'import redis' 2>/dev/null; then
    printf 'ok 1 # SKIP needs python3-redis\n1..1\n'
    exit 0
fi
work=$(mktemp -d "${TMPDIR:-/tmp}/sdb-test.XXXXXX") || exit 1
trap 'rm -rf "$work"' EXIT
env -C "$work" PYTHONPATH="$here/../../../lib" /usr/bin/python3 -B \
    "$here/resp_clients.py" "$1/sdb" schemas "$schemas"
