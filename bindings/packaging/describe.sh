#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# describe.sh: prints a fact for the metadata of a package, after bundle-libraries.sh has run.
#
#   describe.sh glibc PACKAGE      the oldest glibc that loads every ELF file in that folder
#   describe.sh license LICENSES   the SPDX expression for sdb and the files in LICENSES/INDEX
set -eu
export LC_ALL=C

case $#:${1:-} in
2:glibc)
    # The marker of packed relocations has no number.
    find "$2" -type f -perm -u+x -exec objdump -p {} + 2>/dev/null |
        sed -n 's/GLIBC_ABI_DT_RELR/GLIBC_2.36/; s/.* GLIBC_\(2\.[0-9]*\).*/\1/p' |
        sort -V | tail -n 1 | grep . && exit
    echo "describe.sh: objdump finds no file that uses glibc in $2" >&2
    exit 1
    ;;
2:license)
    terms=$(awk -F '\t' 'NR > 1 { gsub(/ AND /, "\n", $4); print $4 }' "$2/INDEX")
    echo "$terms" | sort -u |
        awk '$0 && $0 != own { rest = rest " AND " $0 } END { print own rest }' own=Apache-2.0
    ;;
*)
    echo 'usage: describe.sh glibc PACKAGE | license LICENSES' >&2
    exit 2
    ;;
esac
