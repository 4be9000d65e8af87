#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# random_forms.sh: the queries of random_forms.c give the same answers on row and column tables, and
# in the SQLite that `./bootstrap deps all` installs. Older ones answer many of them differently.
# SEED and QUERIES size the run, and SQLITE_FOLDER names another folder with libsqlite3.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

queries=${QUERIES:-4000}
seed=${SEED:-1}
sqlite=${SQLITE_FOLDER:-$top/build/sqlite/lib}/libsqlite3.so.0

# answers FILE [VARIABLE=VALUE...]: the first line of FILE identifies the library.
answers() {
    file=$1
    shift
    run env RANDOM_FORMS=1 "$@" "$build/tests/sql/random_queries" "$seed" "$queries"
    is "$status:$err" "0:" "seed $seed: $queries queries run for '$file'"
    printf '%s\n' "$out" >"$file"
}

differences() {
    diff "$1" "$2" | grep '^[<>] [^#]' | head -n 10
}

answers rows RANDOM_TABLES=rows
answers columns RANDOM_TABLES=columns
is "$(differences rows columns)" "" "column tables give what row tables give"

answers ours
for form in 'JOIN (t[0-9] [A-Z ]*JOIN' 'FULL JOIN.*USING' 'RIGHT JOIN.*USING' NATURAL rowid \
    INTERSECT 'COLLATE.*UNION' ') IS (' ') IN ('; do
    ok "many queries with '$form' return rows" \
        test "$(grep '^[1-9]' ours | grep -c "$form")" -gt $((queries / 200))
done

if [ -z "${SQLITE_FOLDER:-}" ] && ! [ -e "$sqlite" ]; then
    skip "the current SQLite is not in build/sqlite; ./bootstrap deps all installs it"
    done_testing
fi
answers theirs LD_PRELOAD="$sqlite"
ok "another library answered" test "$(head -n 1 ours)" != "$(head -n 1 theirs)"
is "$(differences ours theirs)" "" "the current SQLite gives the same answers"
done_testing
