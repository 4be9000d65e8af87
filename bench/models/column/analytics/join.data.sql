-- SPDX-License-Identifier: Apache-2.0
-- The shape of the H2O.ai join data. The three right tables have unique keys in random order, and
-- each matches 90% of the rows of x.

-- table: x(id1 INTEGER, id2 INTEGER, id3 INTEGER, id4 TEXT, id5 TEXT, id6 TEXT, v1 DOUBLE)
SELECT a, b, i, 'id' || a, 'id' || b, 'id' || i, pick(i, 3, 100000000) / 1e6
FROM (SELECT i, pick(i, 1, 10) AS a, pick(i, 2, row_total() // 1000) AS b
      FROM range(row_total()) t(i))
ORDER BY uniform(i, 4), i;

-- table: small(id1 INTEGER, id4 TEXT, v2 DOUBLE)
SELECT i, 'id' || i, pick(i, 5, 100000000) / 1e6 FROM range(1, 11) t(i) ORDER BY uniform(i, 6), i;

-- table: medium(id1 INTEGER, id2 INTEGER, id4 TEXT, id5 TEXT, v2 DOUBLE)
SELECT pick(i, 7, 10), i, 'id' || pick(i, 7, 10), 'id' || i, pick(i, 8, 100000000) / 1e6
FROM range(row_total() // 10000, row_total() // 10000 + row_total() // 1000) t(i)
ORDER BY uniform(i, 9), i;

-- table: big(id1 INTEGER, id2 INTEGER, id3 INTEGER, id4 TEXT, id5 TEXT, id6 TEXT, v2 DOUBLE)
SELECT a, b, i, 'id' || a, 'id' || b, 'id' || i, pick(i, 12, 100000000) / 1e6
FROM (SELECT i, pick(i, 10, 10) AS a, pick(i, 11, row_total() // 1000) AS b
      FROM range(row_total() // 10, row_total() // 10 + row_total()) t(i))
ORDER BY uniform(i, 13), i;
