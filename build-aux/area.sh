#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# area.sh [--quick LONG_TESTS] AREA [ITEM...]: prints the items that belong to AREA, one per line.
#
# An item is the path of a test or fuzz target, suite/NAME, or a make target. With --quick, a folder
# gets its closest items:
#   - those of its lines in tests/quick-areas, or of the nearest folder around it that has some;
#   - if it is a test folder, the tests that are directly in it;
#   - those of the folders inside it, except LONG_TESTS, which is one argument.
# Otherwise it gets those, with the long tests, and also:
#   - what tests/areas lists for it and for the folders inside it, or else for the nearest folder
#     around it;
#   - if it is a source folder, every item that no line of tests/areas names.
# An empty AREA selects every item, except with --quick. Exits with 2 for an AREA that is unknown.
set -u
top=$(dirname "$0")/..
is_quick=0 long_tests=
if [ "$1" = --quick ]; then
    is_quick=1 long_tests=$2
    shift 2
fi
area=${1%/}
shift

if [ "$is_quick:$area" = 1: ]; then
    echo "QUICK=1 needs AREA=folder" >&2
    exit 2
elif ! [ -d "$top/$area" ]; then
    echo "AREA=$area is not a folder of the source tree" >&2
    exit 2
fi
awk -v area="$area" -v is_quick=$is_quick -v long_tests=" $long_tests " -v items="$*" '
    function inside(path, folder) { return index(path "/", folder "/") == 1 }
    function named_by(item, list,    prefixes, i) {
        for (i = split(list, prefixes, " "); i > 0; i--)
            if (index(item, prefixes[i]) == 1 || index(item, "tests/" prefixes[i]) == 1) return 1
        return 0
    }
    function is_close(item,    folder) {
        folder = item
        sub(/\/[^\/]*$/, "", folder)
        if (folder == area || named_by(item, own["quick"])) return 1
        return !index(long_tests, " " item " ") &&
               (inside(folder, area) || named_by(item, inner["quick"]))
    }
    /^#/ || NF == 0 { next }
    {
        table = FILENAME ~ /quick-areas$/ ? "quick" : "wide"
        split($0, sides, "|")
        all[table] = all[table] sides[2]
        for (i = split(sides[1], folders, " "); i > 0; i--) {
            folder = folders[i]
            if (folder != area && inside(folder, area)) inner[table] = inner[table] sides[2]
            if (!inside(area, folder) || length(folder) < length(nearest[table])) continue
            own[table] = (folder == nearest[table] ? own[table] : "") sides[2]
            nearest[table] = folder
        }
    }
    END {
        is_test_folder = inside(area, "tests")
        if (area != "" && !is_test_folder && own["quick"] inner["quick"] == "") {
            print "AREA=" area " has no line in tests/quick-areas" >"/dev/stderr"
            exit 2
        }
        wide = inner["wide"] (nearest["wide"] == area || inner["wide"] == "" ? own["wide"] : "")
        count = split(items, list, " ")
        for (i = 1; i <= count; i++)
            if (area == "" || is_close(list[i]) ||
                (!is_quick && (named_by(list[i], wide) ||
                               (!is_test_folder && !named_by(list[i], all["wide"])))))
                print list[i]
    }' "$top/tests/areas" "$top/tests/quick-areas"
