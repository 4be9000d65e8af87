#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# list-exports.sh 'ARCHIVES' 'SERVER_ARCHIVES': prints the symbols that libsdb exports.
#
# These are the public functions, and the internal ones (sdb__*) that libsdb-server calls. The
# internal ones are not part of the ABI, so the two libraries must come from the same build.
set -eu
# shellcheck disable=SC2086 # the arguments and $NM are lists
{
    [ -z "$2" ] || ${NM:-nm} -u $2
    ${NM:-nm} -g --defined-only $1
} | awk '
    $1 == "U" { wanted[$2] = 1 }
    NF == 3 && ($3 ~ /^sdb_[^_]/ || ($3 ~ /^sdb__/ && $3 in wanted)) { print $3; found = 1 }
    END { exit !found }'
