#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# time_comparisons.sh: what is compared with a time is parsed or refused.
. "${srcdir:-.}/tests/lib/tap.sh"

"$sdb" t.sdb "CREATE TABLE m(time TIMESTAMP, v INT) ENGINE = SERIES;
    INSERT INTO m VALUES ('2024-01-05', 1), ('2024-06-05', 2), ('2024-12-05 01:02:03.5', 4);
    CREATE VIRTUAL TABLE days USING series_rollup(m, '1d');
    CREATE VIEW rolled AS SELECT time, v_sum AS v FROM days;
    CREATE VIEW limited AS SELECT * FROM m LIMIT 9;
    CREATE VIEW buckets AS SELECT time_bucket('1d', time) AS time, sum(v) AS v FROM m GROUP BY 1;
    CREATE TABLE dates(time DATE, v INT) STRICT, ENGINE = COLUMN;
    CREATE TABLE stamps(time TIMESTAMP, v INT) STRICT;
    CREATE TABLE loose(time DATE, v INT) ENGINE = COLUMN;
    CREATE TABLE plain(time DATE, v INT);
    INSERT INTO dates SELECT date(time), v FROM m; INSERT INTO stamps SELECT * FROM m;
    INSERT INTO loose SELECT * FROM dates; INSERT INTO plain SELECT * FROM dates;
    CREATE TABLE typed(time TEXT); INSERT INTO typed VALUES ('2024-6-5')"

sums() { # expected, FROM clause
    run "$sdb" t.sdb "SELECT sum(v) FROM $2"
    is "$out$err" "$1" "$2"
}
refused() {
    run "$sdb" t.sdb "$1"
    like "$status:$err" "1:*cannot be compared with*" "refuses $1"
}
bound() { # value, table
    run "$sdb" t.sdb ".parameter set :t \"'$1'\"" "SELECT sum(v) FROM $2 WHERE time < :t"
}

for t in m rolled limited buckets dates stamps loose; do
    sums 1 "$t WHERE time < '2024-2-1'"
    sums 6 "$t WHERE '2024/6/5 2:00 +02:00' <= time OR v = 0"
    sums 2 "$t WHERE time BETWEEN '2024-2-1' AND '2024-7-1'"
    sums 3 "$t WHERE time IN ('2024-1-5', '2024-06-05T00:00Z')"
    sums 6 "$t WHERE time >= '2024-06' AND time < '2025-01'"
    refused "SELECT sum(v) FROM $t WHERE time < '31.01.2024' OR v = 0"
    bound 1/2/2024 $t
    like "$status:$err" "1:*compared with '1/2/2024'*" "$t refuses bound text"
done
for t in m dates stamps; do
    sums 7 "$t WHERE time >= '2024' AND time < '2025'"
    refused "DELETE FROM $t WHERE time < 'yesterday'"
    sums 7 "$t WHERE time <> 'unknown' AND time NOT IN ('', '0000-00-00')"
    sums '' "$t WHERE time = 'unknown'"
    sums '' "$t WHERE time = '0000'"
    sums 2 "$t WHERE time IN ('n/a', '2024-06-05')"
    refused "DELETE FROM $t WHERE time < 'unknown'"
    refused "DELETE FROM $t WHERE time <> '2024-02-30'"
    bound 2024-2-1 $t
    is "$out$err" 1 "$t parses bound text"
    refused "DELETE FROM $t WHERE time > 1700000000 OR v = 0"
done
sums 7 "plain WHERE time < '2024-2-1'"
sums 4 "m WHERE time = '2024-12-05 01:02:03.5' OR v = 0"
sums 3 "m WHERE time <> '2024-12-05 01:02:03.500000'"
sums 3 "m WHERE +time <= date('2024-06-05')"
sums 1 "m WHERE (time, v) < ('2024-6-5', 2)"
sums 2 "m WHERE CASE time WHEN '2024-6-5' THEN 1 END"
sums 1 "m WHERE coalesce(time, '2020-01-01') < '2024-2-1'"
sums 2 "m JOIN typed USING (time)"
sums 1 "m CROSS JOIN typed ON m.time < typed.time"
sums 1 "typed CROSS JOIN m ON m.time < typed.time"
sums 2 "m WHERE time IN (SELECT time FROM typed)"
sums 3 "m WHERE time IN (SELECT time FROM typed UNION VALUES ('2024-1-5'))"
sums 2 "m WHERE (time, v) IN (VALUES ('2024-6-5', 2), ('2024-1-5', 9))"
sums 7 "m HAVING max(time) > '2024-2-1'"
for first in m buckets; do
    mixed="(SELECT * FROM $first UNION ALL SELECT time, 8 FROM typed UNION ALL SELECT 'total', 16)"
    sums 15 "$mixed WHERE time <> 'total'"
    sums 16 "(WITH c AS $mixed SELECT * FROM c) WHERE time = 'total'"
    sums 8 "$mixed JOIN typed USING (time)"
    sums 6 "$mixed WHERE time >= '2024-06' AND v < 8"
    sums 1 "$mixed WHERE time < '2024-2-1'"
done
mixed="(SELECT 'total' AS time, 16 AS v UNION ALL SELECT * FROM m)"
sums 16 "$mixed WHERE time = 'total'"
sums 1 "$mixed WHERE time < '2024-2-1'"
for text in 2024-02-30 2024-13 today '2024-01-01 25:00' '2024-01-01 1:00 PM'; do
    refused "UPDATE m SET v = 0 WHERE time <> '$text'"
done
"$sdb" t.sdb "DELETE FROM m WHERE time < '2024-2-1'; UPDATE m SET v = 8 WHERE time > '2024-7-1'"
sums 10 m
done_testing
