#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# features.sh: each row of features.md is true of sdb and, where its shell is installed, of SQLite
# 3.40. features.md says how to read a row. The table of functions in docs/sql.md is compared with
# sdb and the current SQLite.
. "${srcdir:-.}/tests/lib/tap.sh"
slow_under_sanitizers

page=$top/tests/sql/features.md
tab=$(printf '\t')
sqlite=
if command -v sqlite3 >/dev/null && sqlite3 -version | grep -q '^3[.]40[.]'; then
    sqlite="sqlite3"
else
    skip "there is no shell of SQLite 3.40: its column is not checked"
fi

# rows_of HEADING: the rows of the tables under it, their cells parted by tabs; an empty one is -.
rows_of()
{
    awk -v heading="## $1" '
        /^## / { inside = index($0, heading) == 1 }
        !/^\|/ { line = 0 }
        inside && /^\|/ && ++line > 2 {
            count = split($0, cells, "|")
            for (i = 2; i < count; i++) {
                gsub(/^ +| +$/, "", cells[i])
                printf "%s%s", cells[i] == "" ? "-" : cells[i], i + 1 < count ? "\t" : "\n"
            }
        }' "$page"
}

# code CELL: what stands between its backquotes
code()
{
    set -- "${1#*\`}"
    printf '%s' "${1%\`*}"
}

# cell_of SHELL EXAMPLE GIVES: runs it on a new file, and prints what its cell has to say.
cell_of()
(
    rm -rf row && mkdir row && cp "${1##*/}.db" row/t.db && cd row || exit 1
    failed=
    printf '%s;\n' "$2" | "$1" -bail -init /dev/null -separator , t.db >out 2>err || failed=$?
    got=$(paste -s -d ' ' out)
    wanted=$(code "$3")
    case $failed:$3 in
    1:"an error with "*) grep -qF -e "$wanted" err && echo yes || echo no ;;
    1:*) echo no ;;
    :"a plan with "*) grep -qF -e "$wanted" out && echo yes || echo no ;;
    :\`*) [ "$got" = "$wanted" ] && echo yes || echo "${got:+\`}${got:-nothing}${got:+\`}" ;;
    *) echo "status ${failed:-0}: $got" ;;
    esac
)

# says SHELL CELL: the present row has the right cell for it.
says()
{
    got=$(cell_of "$1" "$(code "$example")" "$gives")
    is "$got" "$2" "${1##*/}: $feature"
    [ "$got" = "$2" ] || tap_show printed "$(cat row/out row/err)"
}

sed -n '/^```sql$/,/^```$/p' "$page" | grep -v '^```' >tables.sql
for shell in "$sdb" $sqlite; do
    ok "$(basename "$shell") makes the tables" "$shell" "$(basename "$shell").db" ".read tables.sql"
done
rows_of Features >features
while IFS=$tab read -r feature example gives theirs ours; do
    says "$sdb" "$ours"
    [ -z "$sqlite" ] || says "$sqlite" "$theirs"
    # an example that has a mistake would be refused by both
    [ "$ours" = yes ] || is "$theirs" yes "one of them has it: $feature"
done <features
is "$(wc -l <features)" "$(grep -c ' yes |' "$page")" "all rows of features were read"
ok "and they are many" test "$(wc -l <features)" -gt 100

# missing SHELL CELL: those of its names that are no functions there. Others may want arguments.
missing()
{
    for name in $(code "${2#-}"); do
        printf 'SELECT "%s"();\n' "$name"
    done | "$1" -init /dev/null -cmd ".bail off" :memory: 2>&1 |
        sed -n 's/.*no such function: //p' |
        paste -s -d ' ' -
}

# The functions of the current SQLite, which `./bootstrap deps all` installs: "NAME IS_BUILT_IN"
folder=${SQLITE_FOLDER:-$top/build/sqlite/lib}
current=
if [ -n "$sqlite" ] && [ -e "$folder/libsqlite3.so.0" ] && command -v python3 >/dev/null; then
    current=yes
    LD_PRELOAD=$folder/libsqlite3.so.0 python3 -c 'import sqlite3
for row in sqlite3.connect(":memory:").execute("SELECT name, builtin FROM pragma_function_list"):
    print(*row)' >known
else
    skip "the current SQLite is not in build/sqlite: only the names of 3.40 are checked"
fi
# The shell has more, such as readfile.
[ -z "$sqlite" ] ||
    $sqlite -init /dev/null -separator ' ' :memory: \
        "SELECT name, builtin FROM pragma_function_list" >>known

# unknown CELL: those of its names that SQLite lacks
unknown()
{
    for name in $(code "${1#-}"); do
        grep -q "^$name " known || echo "$name"
    done | paste -s -d ' ' -
}

page=$top/docs/sql.md
rows_of "All functions" >functions
while IFS=$tab read -r kind both ours theirs; do
    is "$(missing "$sdb" "$both")$(missing "$sdb" "$ours"):$(missing "$sdb" "$theirs")" \
        ":$(code "${theirs#-}")" "sdb: functions, $kind"
    [ -z "$sqlite" ] ||
        is "$(unknown "$theirs"):$(unknown "$ours")" ":$(code "${ours#-}")" \
            "SQLite: functions of one side, $kind"
    [ -z "$current" ] || is "$(unknown "$both")" "" "SQLite: functions of both, $kind"
done <functions
ok "the functions were read" test "$(wc -w <functions)" -gt 100
if [ -n "$sqlite" ]; then
    names=$(sed -n '/^current_/d; s/^\([a-z][^ ]*\) 1$/\1/p' known | sort -u)
    is "$(for name in $names; do grep -q "[\` ]${name}[\` ]" functions || echo "$name"; done)" "" \
        "none of SQLite's own is left out"
fi
done_testing
