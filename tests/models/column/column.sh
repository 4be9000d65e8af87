#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# column.sh: column tables through the sdb program, and random queries on both kinds of table.
. "${srcdir:-.}/tests/lib/tap.sh"

cat >setup.sql <<'END'
CREATE TABLE sales(day DATE, shop TEXT, price DECIMAL(8, 2) DEFAULT 1) ENGINE = COLUMN;
WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 1000)
INSERT INTO sales
SELECT date('2026-01-01', (i % 90) || ' days'), 'shop ' || (i % 4), i / 4.0 FROM n;
DELETE FROM sales WHERE price = 7;
CREATE TABLE column_stats(mine);
END
run "$sdb" t.sdb ".read setup.sql"
is "$status:$err" "0:" "a column table is created and filled"
query='SELECT shop, count(*), sum(price), max(day) FROM sales GROUP BY shop'
answer=$("$sdb" t.sdb "$query")
like "$answer" "shop 0|249|31368|2026-03-30*" "and answers queries"

run "$sdb" stat t.sdb
like "$out" "*column sales.shop*dictionary, * for 1,000 rows*column sales.price*ALP*unmerged*" \
    "sdb stat shows the encoding and size of each column"
like "$("$sdb" stat --json t.sdb)" \
    '*"columns":?{"table":"sales","column":"day","encoding":"bit-packing","segments":1,*' \
    "also as JSON"

"$sdb" t.sdb .dump | "$sdb" reloaded.sdb
is "$("$sdb" reloaded.sdb "$query")" "$answer" "a dump reloads"
like "$("$sdb" reloaded.sdb .schema)" "*ENGINE = COLUMN*" "as a column table"
"$sdb" zeros.sdb "CREATE TABLE z(a ANY, r REAL) STRICT, ENGINE = COLUMN; CREATE TABLE y(a, b);
    INSERT INTO z VALUES (-0.0, 0.0), (0, NULL), ('-0.0', -1); INSERT INTO y VALUES (0.0, -0.0)" \
    .dump | "$sdb" zeros_again.sdb
is "$("$sdb" zeros_again.sdb "SELECT group_concat(typeof(a) || (atan2(a, -1) < 0), ' ') FROM z
    WHERE r IS NOT -1; SELECT atan2(a, -1) < 0, atan2(b, -1) < 0 FROM y" | tr '\n' ' ')" \
    "real1 integer0 0|1 " "a dump keeps the sign of zero"
"$sdb" backup t.sdb copy.sdb >/dev/null 2>&1
is "$("$sdb" copy.sdb VACUUM "$query")" "$answer" "a backup has the rows, also after VACUUM"
like "$("$sdb" check copy.sdb)" "sound:*" "and is sound"

# A FULL JOIN with a LIMIT is left to the row operators, which go by the estimated table size.
for change in "ADD note TEXT" "DROP day"; do
    run "$sdb" copy.sdb "BEGIN; ALTER TABLE sales $change" \
        "EXPLAIN QUERY PLAN SELECT 1 FROM sales FULL JOIN sales b USING (price) LIMIT 99999999" \
        ROLLBACK
    like "$out" "*HASH FOR JOIN*" "a join is hashed after an uncommitted $change"
done

run "$sdb" export --sqlite t.sdb t.db
if [ "$status" -eq 0 ] && command -v sqlite3 >/dev/null; then
    is "$(sqlite3 t.db "$query")" "$answer" "SQLite reads an export as a row table"
else
    skip "there is no SQLite to export to"
fi

"$sdb" kv put --force copy.sdb sql/sales/1 stray value
run "$sdb" check copy.sdb
like "$status:$out" "1:damaged: table sales:*" "sdb check verifies the contents"

# .import appends batches to a column table, with its own conversion of plain numbers.
{
    awk 'BEGIN { for (i = 0; i < 1500; i++) print i "," i / 8 "," i % 7 ".0," 2000 + i "-01-31" }'
    for text in 007 1. .5 1.2.3 -4 1e3 1e-2 5- 0.000 ' 6' 999999999999999 9007199254740993 x; do
        echo "$text,$text,$text,$text"
    done
    printf '%s\n' '1,2' '' '3,3,3,3'
} >numbers.csv
for engine in btree column; do
    run "$sdb" $engine.sdb ".mode csv" \
        "CREATE TABLE t(a INT, b NUMERIC, c REAL, d DATE NOT NULL) ENGINE = $engine" \
        "CREATE TABLE u(a CHECK (a <> '700'), b, c, d) ENGINE = $engine" ".import numbers.csv t"
    printf '%s\n' "$err" | grep -v '^sdb' >$engine.out
    run "$sdb" $engine.sdb ".import --csv numbers.csv u"
    printf '%s\n' "$err" | grep -v '^sdb' >>$engine.out
    "$sdb" $engine.sdb ".mode quote" "SELECT * FROM t" "SELECT * FROM u" >>$engine.out
done
is "$(diff btree.out column.out | head)" "" ".import stores and reports as for a row table"
like "$(cat column.out)" "*numbers.csv:701: INSERT failed*1499,187.375,1.0,'3499-01-31'*" \
    "with the line of a refused row"

queries=$(test_count 1000 40000)
for tables in rows columns; do
    run env RANDOM_TABLES=$tables "$build/tests/sql/random_queries" "${SEED:-1}" "$queries"
    is "$status:$err" "0:" "seed ${SEED:-1}: $queries random queries run on $tables"
    printf '%s\n' "$out" >$tables
done
is "$(diff rows columns | grep '^[<>]' | head -n 10)" "" "and give the same results"
ok "most of them give rows" test "$(grep -c '^[1-9]' columns)" -gt $((queries / 3))
like "$(RANDOM_TABLES=columns "$build/tests/sql/random_queries" 1 1 1)" "*ENGINE = COLUMN*VACUUM*" \
    "on column tables with row groups"
done_testing
