#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# comparisons.sh: release 0.3.0 stores random comparisons of typed columns in indexes. Each must be
# right after the migration, or be reported as one that cannot be computed.
# shellcheck source=tests/lib/tap.sh
. "${srcdir:-.}/tests/lib/tap.sh"

if [ "${SDB_PREVIOUS_VERSION:?}" != 0.3.0 ]; then
    skip "only 0.3.0 stored comparisons of semantics version 2"
    done_testing
fi
seed=${SEED:-1}
echo "# SEED=$seed"

awk -v seed="$seed" -v count="$(test_count 600 2000)" '
function pick(list,    items, n) { n = split(list, items, "|"); return items[1 + int(rand() * n)] }
function leaf() {
    return rand() < 0.65 ? pick("a|a|b|f|f|h|p|p|q|n|r|s|x|d") : pick(times "|" others)
}
function operand(depth) { return depth && rand() < 0.4 ? "(" expression(depth - 1) ")" : leaf() }
function expression(depth,    form, at) {
    form = pick("_ = _|_ <> _|_ < _|_ >= _|_ IS _|_ > _ AND _|_ IN (_, _)|_ NOT IN (_)|" \
                "_ BETWEEN _ AND _|coalesce(_, _)|ifnull(_, _)|iif(_, _, _)|nullif(_, _)|" \
                "min(_, _)|greatest(_, _)|CASE _ WHEN _ THEN _ END|CASE WHEN _ THEN _ ELSE _ END|" \
                "_ + _|_ * _|- _|+ _|trim(_)|abs(_)|date(_)|CAST(_ AS TEXT)|CAST(_ AS TIMESTAMP)|" \
                "_ COLLATE NOCASE|_ IS NULL|NOT _")
    while ((at = index(form, "_")) > 0)
        form = substr(form, 1, at - 1) operand(depth) substr(form, at + 1)
    return form
}
function quoted(list) { gsub(/~/, "\047", list); return list }
BEGIN {
    srand(seed)
    print ".bail off"
    ten = "~2024-05-01 10:00:00"
    times = quoted(ten "~|" ten ".0~|" ten ".000~|" ten ".5~|" ten ".50~|~2024-05-01~|NULL")
    others = quoted("0|1|1.0|9.5|-1|TRUE|~1~|~1.0~|~true~|~9.50~|~~|x~00~|x~31~")
    any = times "|" others
    for (table = 0; table < 2; table++) {
        print "CREATE TABLE t" table "(a TIMESTAMP, b TIMESTAMP, f BOOLEAN, h BOOLEAN," \
              " p DECIMAL(8, 2), q DECIMAL(9, 3), n INTEGER, r REAL, s TEXT, x ANY, d DATE) " \
              (table ? "TYPED;" : "STRICT;")
        for (row = 0; row < 150; row++)
            print "INSERT INTO t" table " VALUES (" pick(times) ", " pick(times) ", " \
                  pick("0|1|NULL") ", " pick("0|1|NULL") ", " pick("0|1|9.5|NULL") ", " \
                  pick("1|9.5|9.501|NULL") ", " pick(table ? any : "0|1|NULL") ", " \
                  pick(table ? any : "1|9.5|NULL") ", CAST(" pick(any) " AS TEXT), " pick(any) \
                  ", " pick(quoted("~2024-05-01~|NULL")) ");"
    }
    print "CREATE INDEX loose ON t1(n) WHERE (+ r) <> h;"
    print "CREATE INDEX condition ON t0(trim(x) > (d >= d), h IS NULL);"
    for (i = 0; i < count; i++) {
        do e = expression(2); while (e !~ /[=<>]|IN |BETWEEN|CASE|if|min|greatest|coalesce/)
        print "CREATE INDEX i" i " ON t" i % 2 (i % 4 < 2 ? "((" e "));" : "(n) WHERE " e ";")
    }
}' >script.sql

# It refuses expressions whose types do not fit.
"$SDB_PREVIOUS" --durability none t.sdb <script.sql >/dev/null 2>&1
ok "the earlier release stored most indexes" \
    test "$("$SDB_PREVIOUS" t.sdb "SELECT count(*) FROM sqlite_schema")" -gt 300
run "$sdb" --readonly t.sdb "PRAGMA integrity_check"
is "$out$err" ok "outdated indexes are no damage"
run "$sdb" t.sdb "PRAGMA integrity_check"
is "$status:$(echo "$out$err" | grep -cv '^ok$\|cannot be recomputed')" 0:0 \
    "migrated indexes have the current results"
done_testing
