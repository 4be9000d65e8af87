#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# area.sh AREA [ITEM...]: prints the items that belong to AREA, one per line.
#
# An item is the path of a test or fuzz target, suite/NAME, or a make target. AREA is one of:
#   empty            every item
#   a source folder  what tests/areas lists for it and for the folders inside it; if it has no line
#                    there, for the nearest folder around it. Also every item that no line names.
#   a test folder    the items inside it, and what tests/areas lists for it
# Exits with 2 for any other AREA.
set -u
top=$(dirname "$0")/..
area=${1%/}
shift

if ! [ -d "$top/$area" ]; then
    echo "AREA=$area is not a folder of the source tree" >&2
    exit 2
fi
awk -v area="$area" -v items="$*" '
    function inside(path, folder) { return index(path "/", folder "/") == 1 }
    function named_by(item, list,    prefixes, i) {
        for (i = split(list, prefixes, " "); i > 0; i--)
            if (index(item, prefixes[i]) == 1) return 1
        return 0
    }
    /^#/ || NF == 0 { next }
    {
        folder = $1
        sub(/^[^|]*\|/, "")
        all = all $0
        listed[folder] = listed[folder] $0
        if (inside(folder, area)) wanted = wanted $0
        if (inside(area, folder) && length(folder) > length(parent)) parent = folder
    }
    END {
        is_test_folder = inside(area, "tests")
        if (is_test_folder) wanted = wanted " " area "/"
        if (wanted == "") wanted = listed[parent]
        if (wanted == "" && area != "") {
            print "AREA=" area " has no line in tests/areas" >"/dev/stderr"
            exit 2
        }
        count = split(items, item, " ")
        for (i = 1; i <= count; i++)
            if (area == "" || named_by(item[i], wanted) ||
                (!is_test_folder && !named_by(item[i], all)))
                print item[i]
    }' "$top/tests/areas"
