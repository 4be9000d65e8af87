#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# random_queries.sh: queries made by chance give what they give with SQLite.
#
# QUERIES is how many (4000), SEED what they are made from: then another one each time is worth it,
#   make sql-soak SEED=$(date +%s)
# of which some in a million differ, for SQLite gives a value as what it became to be compared.
. "${srcdir:-.}/tests/lib/tap.sh"

queries=${QUERIES:-4000}
seed=${SEED:-1}
program=$build/tests/sql/random_queries
sqlite=${SQLITE:-libsqlite3.so.0}

run "$program" "$seed" "$queries"
is "$status:$err" "0:" "seed $seed: $queries queries run"
printf '%s\n' "$out" >ours
run env LD_PRELOAD="$sqlite" "$program" "$seed" "$queries"
printf '%s\n' "$out" >theirs
if [ "$status" -ne 0 ] || [ "$(head -n 1 ours)" = "$(head -n 1 theirs)" ]; then
    [ -z "${NEEDS_SQLITE:-}" ] || tap_claim 1 "$sqlite answers"
    skip "there is no SQLite to ask"
    done_testing
    exit
fi
sed -i 1d ours theirs
is "$(diff ours theirs | grep '^[<>]' | head -n 10)" "" "and give what SQLite does"
ok "most of them give something" test "$(grep -vc '^0	' ours)" -gt $((queries / 3))
for kind in ' OVER (' 'FROM w[01] AS a' 'AS w JOIN'; do
    ok "so do many with '$kind'" \
        test "$(grep '^[1-9]' ours | grep -c "$kind")" -gt $((queries / 100))
done
ok "few of them fail" test "$(grep -c '^failed' ours)" -lt $((queries / 100))
done_testing
