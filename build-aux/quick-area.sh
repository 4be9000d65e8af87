#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# quick-area.sh AREA [LONG_TESTS ITEM...]: prints the items of `make check-area QUICK=1`.
#
# An item is the path of a test, or a make target. A folder gets:
#   - the items of its lines in tests/quick-areas, or of the nearest folder around it that has some;
#   - if it is a test folder, the tests that are directly in it;
#   - the tests of the folders inside it, except LONG_TESTS, which is one argument.
# Exits with 2 if AREA is not a folder, or if nothing names its tests.
set -u
top=$(dirname "$0")/..
area=${1%/} long_tests=${2:-}
shift $(($# < 2 ? $# : 2))

if [ -z "$area" ] || ! [ -d "$top/$area" ]; then
    echo "QUICK=1 needs AREA to be a folder of the source tree, got '$area'" >&2
    exit 2
fi
awk -v area="$area" -v long_tests=" $long_tests " -v items="$*" '
    function inside(path, folder) { return index(path "/", folder "/") == 1 }
    function named_by(item, list,    prefixes, i) {
        for (i = split(list, prefixes, " "); i > 0; i--)
            if (index(item, "tests/" prefixes[i]) == 1 || item == prefixes[i]) return 1
        return 0
    }
    /^#/ || NF == 0 { next }
    {
        split($0, sides, "|")
        for (i = split(sides[1], folders, " "); i > 0; i--) {
            folder = folders[i]
            listed[folder] = listed[folder] sides[2]
            if (folder != area && inside(folder, area)) inner = inner sides[2]
            if (inside(area, folder) && length(folder) > length(nearest)) nearest = folder
        }
    }
    END {
        is_test_folder = inside(area, "tests")
        if (nearest == "" && inner == "" && !is_test_folder) {
            print "AREA=" area " has no line in tests/quick-areas" >"/dev/stderr"
            exit 2
        }
        count = split(items, item, " ")
        for (i = 1; i <= count; i++) {
            folder = item[i]
            sub(/\/[^\/]*$/, "", folder)
            is_short = !index(long_tests, " " item[i] " ")
            if (named_by(item[i], listed[nearest]) || folder == area ||
                (is_short && (inside(folder, area) || named_by(item[i], inner))))
                print item[i]
        }
    }' "$top/tests/quick-areas"
