#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# round_trip.sh: each export of a table loads again unchanged, or names the value that would not.
. "${srcdir:-.}/tests/lib/tap.sh"

formats='csv tsv json jsonl parquet'
[ "$(grep -cE 'define HAVE_(ZIP|EXPAT) 1' "$build/config.h")" = 2 ] && formats="$formats xlsx"
"$sdb" t.sdb 'PRAGMA dialect = standard'
run "$sdb" t.sdb "$(cat <<'END'
CREATE TABLE t(i BIGINT, r DOUBLE, s TEXT, b BLOB, f BOOLEAN, d DATE, c TIME, m TIMESTAMP,
    z TIMESTAMPTZ, p INTERVAL, n DECIMAL(30, 3), u UUID, j JSON, l TEXT[],
    o STRUCT(a BLOB, j JSON[]));
INSERT INTO t(i) VALUES (0), (9223372036854775807), (-9223372036854775808);
INSERT INTO t(r) VALUES (3.0000000000000004e-1), (5e-324), (1e300), (2e0), (9e999), (-9e999);
INSERT INTO t(s) VALUES (''), (' a '), ('007'), ('=1+1'), (char(39, 61)), ('a,"b" <&]]>'), ('\x00'),
    (char(13, 10, 9, 1, 65535)), ('01/02/2024'), ('_x0041_x0042' || char(1)), ('é😀');
INSERT INTO t(b, f) VALUES (x'', true), (x'00ff', false), (x'41', NULL);
INSERT INTO t(d) VALUES ('0001-01-01'), ('1900-02-28'), ('1900-03-01'), ('9999-12-31');
INSERT INTO t(c, m, z) VALUES ('00:00:00', '2024-01-02 00:00:00', '2024-01-02 03:04:05.12+02'),
    ('23:59:59.999999', '2024-01-02 03:04:05.123456', NULL),
    ('01:02:03.004', '9999-12-31 23:59:59.999', NULL);
INSERT INTO t(p, u) VALUES ('1 month 2 days 03:00:00', '00000000-0000-0000-0000-000000000001');
INSERT INTO t(n) VALUES ('1.234'), ('-9.5'), ('123456789012345678901234.567');
INSERT INTO t(j) VALUES ('{"a":[1]}'), ('"s"'), ('1'), ('null');
INSERT INTO t(l, o) VALUES (['a,b', '"', NULL], (x'00', ['{"x":[1]}', '"1"', '1', 'null', NULL]));
INSERT INTO t DEFAULT VALUES;
CREATE TABLE u AS FROM t LIMIT 0;
END
)"
is "$status$err" 0 "a table of all types"
rows=$("$sdb" t.sdb '.mode quote' 'FROM t')

for format in $formats; do
    run "$sdb" t.sdb "COPY t TO 'c.$format' (EXACT); DELETE FROM u; COPY u FROM 'c.$format'" \
        '.mode quote' 'FROM u' 'DELETE FROM u'
    is "$status:$out" "0:$rows" "$format: COPY"
    "$sdb" export t.sdb "e.$format" --table t --exact >.log 2>&1 || cat .log
    "$sdb" import t.sdb "e.$format" --table u >.log 2>&1 || cat .log
    is "$("$sdb" t.sdb '.mode quote' 'FROM u')" "$rows" "$format: sdb export and sdb import"
done
ok "a JSON member of a struct is nested" grep -qF '"j":[{"x":[1]},' e.jsonl
"$sdb" export t.sdb all.dump >.log && "$sdb" import dumped.sdb all.dump >.log
is "$("$sdb" dumped.sdb '.mode quote' 'FROM t')" "$rows" "a dump"

# In a new table, each column has its type and values again, unless the format lacks the type.
"$sdb" t.sdb "CREATE TABLE m AS SELECT true AS f, 1 AS i, 2e0 AS r, 9.50::DECIMAL(8, 2) AS fixed,
        1.5::DECIMAL AS varying, 10::DECIMAL(50, 2) AS wide, DATE '2024-01-31' AS d,
        TIME '07:30:00' AS c, TIMESTAMP '2024-01-31 00:00' AS m, INTERVAL '1 day' AS p,
        TIMESTAMPTZ '2024-01-31 07:30+02' AS z, '{\"a\":1}'::JSON AS j, x'00ff' AS b,
        '00000000-0000-0000-0000-000000000001'::UUID AS u, ['a', NULL] AS l, [1.5::DECIMAL] AS ld,
        {'a': 1, 'b': [DATE '2024-01-31']} AS o, {'j': '[1]'::JSON} AS oj, '12' AS number,
        '2024-01-31' AS day, '007' AS code, '' AS blank, NULL::INTEGER AS n;
    ALTER TABLE m ADD COLUMN v VECTOR(2); ALTER TABLE m ADD COLUMN g GEOGRAPHY;
    ALTER TABLE m ADD COLUMN unknown ANY;
    UPDATE m SET v = '[1, 2]', g = x'0101000000000000000000f03f0000000000000040';
    INSERT INTO m(i) VALUES (2)"
changed() { # prints the columns of a new table that differ from those of m
    echo "SELECT string_agg('\"' || a.name || '\"', ', ' ORDER BY a.cid)
        FROM pragma_table_info('m') a LEFT JOIN pragma_table_info('$1') b USING (name)
        WHERE upper(replace(a.type, ' ', '')) IS NOT upper(replace(b.type, ' ', ''));"
}
while read -r format names; do
    case $formats in *$format*) ;; *) continue ;; esac
    run "$sdb" t.sdb "COPY m TO 'mc.$format'"
    is "$status:$err" 0: "$format: COPY of all types"
    run "$sdb" t.sdb "import mc.$format --table c_$format" "$(changed "c_$format")"
    is "$status:$(echo "$out" | tail -n +2)" "0:$names" "$format: only these types are lost"
    run "$sdb" t.sdb "export me.$format --table m"
    is "$status:$err" 0: "$format: sdb export of all types"
done <<'END'
parquet
csv "fixed", "varying", "wide", "p", "j", "u", "l", "ld", "o", "oj", "number", "day", "n", "v", "g"
tsv "fixed", "varying", "wide", "p", "j", "u", "l", "ld", "o", "oj", "number", "day", "n", "v", "g"
json "fixed", "varying", "wide", "p", "j", "u", "ld", "oj", "day", "n", "v", "g"
jsonl "fixed", "varying", "wide", "p", "j", "u", "ld", "oj", "day", "n", "v", "g"
xlsx "fixed", "varying", "wide", "p", "j", "u", "l", "ld", "o", "oj", "n", "v", "g"
END
run "$sdb" t.sdb "SELECT count(*) FROM (FROM m INTERSECT FROM c_parquet);
    SELECT count(*) FROM (FROM m INTERSECT FROM 'me.parquet');
    SELECT count(*) FROM 'me.parquet' WHERE wide > 9 AND varying < 10"
is "$(echo "$out$err" | xargs)" "2 2 1" "Parquet keeps the values too, and decimals are numbers"
run "$sdb" t.sdb "CREATE TABLE wkt(g GEOGRAPHY, d DECIMAL(4, 1), l INTEGER[]);
    INSERT INTO wkt VALUES ('POINT(2 48)', 1.5, [1]); COPY wkt TO 'wkt.parquet';
    COPY (SELECT g, 1.25 AS d, l FROM wkt) TO 'finer.parquet'" \
    "import wkt.parquet --table wkt2" "import wkt.parquet --table wkt2" \
    "SELECT group_concat(type, ' ') FROM pragma_table_info('wkt2')"
like "$err:$out" ":*GEOGRAPHY DECIMAL*" "a geography that is stored as text stays one"
run "$sdb" t.sdb "import finer.parquet --table wkt"
like "$status:$err" '1:*column "d" is DECIMAL(4, 1), which cannot keep*DECIMAL(3, 2)*' \
    "an import that would round fails"

while IFS='|' read -r format value message; do
    case $formats in *$format*) ;; *) continue ;; esac
    run "$sdb" :memory: "COPY (SELECT 'a' AS v UNION ALL SELECT $value) TO 'no.$format' (EXACT)"
    like "$status:$err" "1:*column \"v\"*$message*" "$format refuses $value"
done <<'END'
csv|CAST(x'e4' AS TEXT)|row 2*UTF-8
parquet|CAST(x'e4' AS TEXT)|UTF-8
xlsx|CAST(x'e4' AS TEXT)|row 2*UTF-8
xlsx|hex(zeroblob(16384))|32,767 characters
csv|1|mixed types
jsonl|x'00'|mixed types
END
while IFS='|' read -r format type values; do
    run "$sdb" :memory: "CREATE TABLE t(v $type); INSERT INTO t VALUES $values;
        COPY t TO 'no.$format' (EXACT)"
    like "$status:$err" '1:*column "v"*use .dump' "$format refuses $values as ${type:-no type}"
done <<'END'
csv|DATETIME|('2024-01-01T10:00:00')
jsonl|DATETIME|('2024-01-01')
csv|DATETIME|(1700000000)
csv|DATE|('2024-01-01 10:00:00')
jsonl|BOOLEAN|('t')
csv|INTEGER|(1.5)
csv|TEXT|(x'00')
csv||('12')
jsonl||(1), (2.5)
END
run "$sdb" :memory: "CREATE TABLE t(m DATETIME, d DATE, f BOOLEAN, n NUMERIC, c TIME, s TEXT, v);
    INSERT INTO t VALUES ('2024-01-01 10:00:00', '2024-01-01', 1, 1.5, 'noon', '1', '2024-01-01');
    COPY t TO 'yes.csv' (EXACT); COPY t FROM 'yes.csv'; SELECT count(*) FROM t
    GROUP BY m, d, f, n, c, s, v"
is "$out$err" 2 "but takes the values that an import keeps"
"$sdb" export t.sdb nulls.csv --query "SELECT 'x' AS a, 'y' AS b UNION ALL SELECT NULL, NULL" \
    >/dev/null
"$sdb" import nulls.sdb nulls.csv --table t >/dev/null 2>&1
is "$("$sdb" nulls.sdb 'SELECT count(*), count(a), count(b) FROM t')" "2|1|1" \
    "csv keeps a row of NULLs in text columns"
for columns in a,b a; do
    "$sdb" :memory: ".headers on" ".mode csv" ".once shell.csv" \
        "WITH t(a, b) AS (VALUES (1, 2), (NULL, NULL), (3, 4)) SELECT $columns FROM t"
    is "$("$sdb" :memory: "SELECT count(*), count(a) FROM 'shell.csv'" 2>/dev/null)" "3|2" \
        "and so does the shell's csv of $columns"
done
{ echo a && yes '' | head -n 300000 && echo 7 && yes '' | head -n 300000; } >sparse.csv
is "$("$sdb" :memory: "SELECT count(*), max(rowid), max(a) FROM 'sparse.csv'" 2>/dev/null)" \
    "300001|300002|7" "a run of blank lines may be longer than the window"
run "$sdb" import sparse.sdb sparse.csv --table t --max-row-size 100K
like "$status:$err" "1:*line 2: the empty rows*--max-row-size*" "but not longer than a row may be"
run "$sdb" export t.sdb no.csv --query "SELECT NULL AS a UNION ALL SELECT 'x'"
like "$status:$err" '1:*column "a"*NULL as empty text*' "a lone NULL does not become empty text"
ok "a refusal leaves no file" test -z "$(find . -name 'no.*')"
run "$sdb" export t.sdb loose.jsonl --table t
like "$status:$err" '1:*column "b"*use --exact-blobs*' "a lost blob is an error without --exact"

case $formats in *xlsx) ;; *) done_testing ;; esac
run "$sdb" :memory: "COPY (SELECT 1) TO 'c.xlsx' (HEADER);
    COPY (SELECT '1.2.24' AS \"1\", 2.0 AS \"2\", 1 << 60 AS \"3\") TO 'c.xlsx'" \
    '.mode quote' "FROM 'c.xlsx'"
is "$out$err" "'1.2.24',2.0,1152921504606846976" "a workbook keeps its types without a table"
run "$sdb" :memory: "COPY (SELECT value AS n, hex(zeroblob(500)) FROM generate_series(1, 2500))
    TO 'c.xlsx'; SELECT sum(n) FROM 'c.xlsx'"
is "$out$err" 3126250 "a sheet of several megabytes"
"$sdb" :memory: "COPY (SELECT 'shirt_x1080.jpg' AS s) TO 'c.xlsx'"
! command -v python3 >/dev/null || ok "only a whole _xHHHH_ is escaped" python3 -c "import zipfile
assert b'>shirt_x1080.jpg<' in zipfile.ZipFile('c.xlsx').read('xl/worksheets/sheet1.xml')"
done_testing
