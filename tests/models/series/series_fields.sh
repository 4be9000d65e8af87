#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# series_fields.sh: string metrics, tags of other types than TEXT, and added and dropped columns.
. "${srcdir:-.}/tests/lib/tap.sh"

# gives SQL EXPECTED NAME
gives()
{
    run "$sdb" t.sdb "$1"
    is "$out$err" "$2" "$3"
}

# refuses SQL PATTERN NAME
refuses()
{
    run "$sdb" t.sdb "$1"
    like "$status:$err" "1:*$2*" "$3"
}

# both SQL: runs it on the series table s and on the plain table p, for which it has @.
both()
{
    "$sdb" t.sdb "$(echo "$1" | sed s/@/s/g); $(echo "$1" | sed s/@/p/g)" >/dev/null
}

# agree NAME
agree()
{
    for query in "SELECT * FROM @ ORDER BY id, at, time" "SELECT count(*), count(note) FROM @" \
        "SELECT id, min(note), max(note), last(note, time) FROM @ WHERE at = 0.5 GROUP BY id" \
        "SELECT note, count(*) FROM @ WHERE id < 0 AND note > 'n3' GROUP BY 1 ORDER BY 1" \
        "SELECT note FROM @ WHERE id = '10' AND at > -1 ORDER BY time DESC LIMIT 3"; do
        echo "$query;"
    done >queries
    sed s/@/p/ queries | "$sdb" t.sdb >expected
    sed s/@/s/ queries | "$sdb" t.sdb >actual
    ok "$1: there are rows" test "$(wc -l <expected)" -gt 6000
    ok "$1: they agree" cmp actual expected
}

columns="time TIMESTAMP, id INTEGER, at REAL, v REAL, note TEXT, w INTEGER,
    PRIMARY KEY(id, at, time)"
"$sdb" t.sdb "CREATE TABLE s($columns) ENGINE = SERIES; CREATE TABLE p($columns)"
both "INSERT INTO @ SELECT datetime(value * 60, 'unixepoch'), (value % 3 - 1) * 10,
    value % 2 - 0.5, value, CASE value % 7 WHEN 0 THEN NULL WHEN 1 THEN '' WHEN 2 THEN '00' || value
    ELSE 'n' || (value % 7) END, -value FROM generate_series(1, 7000)"
agree "pending rows"
gives "VACUUM; SELECT series, row_count FROM series_stat('s')" "6|7000" "a string makes no series"
agree "compacted rows"
both "UPDATE @ SET note = printf('%.*c', 3000 + v, 'x') WHERE v < 2000 AND id = 0;
    DELETE FROM @ WHERE note = 'n4'; ALTER TABLE @ DROP COLUMN v; ALTER TABLE @ ADD COLUMN v REAL;
    ALTER TABLE @ RENAME COLUMN w TO n; UPDATE @ SET v = 1 WHERE n % 5 = 0"
agree "after long strings, and a column that is dropped and added again"
gives "VACUUM; PRAGMA integrity_check" ok "the table is sound"
agree "after another compaction"
"$sdb" t.sdb .dump | "$sdb" dumped.sdb
is "$("$sdb" dumped.sdb "SELECT count(*) FROM (SELECT * FROM s INTERSECT SELECT * FROM p)")" \
    "$("$sdb" t.sdb "SELECT count(*) FROM p")" "a dump has every row"

gives "CREATE TABLE k(time TIMESTAMP, ok BOOLEAN, day DATE, u UUID, b BLOB, v REAL,
    PRIMARY KEY(ok, day, u, b, time)) ENGINE = SERIES;
    INSERT INTO k VALUES ('2024-01-01', true, '2024-02-29', 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11',
    x'0001', 1), ('2024-01-01', NULL, NULL, NULL, x'', 2);
    SELECT ok, day, u, quote(b) FROM k WHERE b = x'0001' OR v = 2 ORDER BY v" \
    "1|2024-02-29|a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11|X'0001'
|||X''" "tags keep their types"
refuses "INSERT INTO s(time, id) VALUES ('2024-01-01', 'ten')" "id" "and refuse other values"
refuses "INSERT INTO s(time, note) VALUES ('2024-01-01', printf('%.*c', 65537, 'x'))" "64 KiB" \
    "a string has a limit"
refuses "ALTER TABLE s DROP COLUMN id" "id" "a tag cannot be dropped"
refuses "CREATE TABLE e(time TIMESTAMP, id INT PRIMARY KEY) ENGINE = SERIES" "and its time" \
    "a key must have the time"

gives "CREATE TABLE r(time TIMESTAMP, a REAL, s STRING, b INT) ENGINE = SERIES(duplicates = last);
    CREATE VIRTUAL TABLE days USING series_rollup(r, '1d');
    INSERT INTO r VALUES ('2024-01-01', 1, '007', 2), ('2024-01-01 01:00', 3, NULL, 4); VACUUM;
    ALTER TABLE r DROP COLUMN a; ALTER TABLE r ADD COLUMN c REAL, ADD COLUMN t TAG;
    INSERT INTO r(time, s, c) VALUES ('2024-01-01 01:00', '1e3', 5);
    SELECT row_count, b_sum, c_sum FROM days; VACUUM; SELECT b_sum, c_sum FROM days;
    PRAGMA integrity_check" "2|6|5.0
6|5.0
ok" "a rollup follows the columns"
"$sdb" export t.sdb --sqlite out.db >/dev/null 2>&1 && "$sdb" import back.sdb out.db >/dev/null
is "$("$sdb" back.sdb "SELECT row_count, b_sum FROM days")" "2|6" "SQLite gets a rollup's rows"
"$sdb" export t.sdb --table r out.parquet >/dev/null 2>&1
is "$("$sdb" back.sdb "SELECT quote(s) FROM r UNION SELECT quote(s) FROM 'out.parquet'")" \
    "'007'
'1e3'" "strings that look like numbers stay strings in SQLite and Parquet"

printf 'log,host=a text="two\nlines, \\"quoted\\" \\\\",n=1i 1\nlog,host=a text="" 2\n' >in.lp
"$sdb" import t.sdb in.lp >/dev/null 2>&1
is "$("$sdb" export t.sdb --table log --format influx -)" "$(cat in.lp)" "line protocol has strings"
seq 900 | sed 's/.*/f&=&i/' | paste -s -d , | sed 's/.*/wide & 1/' >wide.lp
"$sdb" import t.sdb wide.lp >/dev/null 2>&1
gives "SELECT f1 + f900 FROM wide" 901 "and hundreds of fields"
run "$sdb" t.sdb "ALTER TABLE wide SET (retention = '1d')"
like "$status:$err" "1:*does not support changing the options*" "a change of options is refused"
seq 0 599 | awk '{ print "m" $1 % 200 ",k=a v=" $1 "i " $1 }' >many.lp
"$sdb" import t.sdb many.lp >/dev/null 2>&1
(sed 's/k=a/k=b/' many.lp && echo bad) >bad.lp
"$sdb" import t.sdb bad.lp >/dev/null 2>&1
gives "SELECT sum(v) FROM ($(seq -f 'SELECT v FROM m%g UNION ALL' 0 199) SELECT 0)" 179700 \
    "an import that closes tables as it goes stores all of its rows or none"
echo 'al,h=a v=1 1' >alias.lp
"$sdb" import t.sdb alias.lp >/dev/null 2>&1
for lines in 'al,h=a V=2 1' 'al,H=a v=2 1' 'AL,h=a v=2 1' 'al h="a",v=2 1' \
    'al V=1 2;al v=2 2' 'fresh v=1 1;FRESH v=2 1'; do
    echo "$lines" | tr ';' '\n' >alias.lp
    run "$sdb" import t.sdb alias.lp
    like "$status:$err" "1:*would be lost*another case*" "$lines is refused"
done
printf '%s\n' 'AL,H=a V=1,w=5 1' 'al h="b",v=2 1' 'al V=4 1' 'al,h=a V=8 2' >alias.lp
"$sdb" import t.sdb alias.lp >/dev/null 2>&1
gives "SELECT sum(v), sum(w) FROM al" "15.0|5.0" "such names are accepted if no value is lost"
done_testing
