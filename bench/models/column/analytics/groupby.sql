-- SPDX-License-Identifier: Apache-2.0
-- The work of the 10 group-by questions of H2O.ai's db-benchmark. There, each answer is stored and
-- then summed as a check. Here an outer query sums it, so neither engine stores or returns it.

-- q01: sum by a small text key
SELECT count(*), sum(a) FROM (SELECT id1, sum(v1) AS a FROM g GROUP BY id1);
-- q02: sum by two small text keys
SELECT count(*), sum(a) FROM (SELECT id1, id2, sum(v1) AS a FROM g GROUP BY id1, id2);
-- q03: sum and mean by a large text key
SELECT count(*), sum(a), sum(b) FROM (SELECT id3, sum(v1) AS a, avg(v3) AS b FROM g GROUP BY id3);
-- q04: means by a small integer key
SELECT count(*), sum(a), sum(b), sum(c)
FROM (SELECT id4, avg(v1) AS a, avg(v2) AS b, avg(v3) AS c FROM g GROUP BY id4);
-- q05: sums by a large integer key
SELECT count(*), sum(a), sum(b), sum(c)
FROM (SELECT id6, sum(v1) AS a, sum(v2) AS b, sum(v3) AS c FROM g GROUP BY id6);
-- q06: median and standard deviation
SELECT count(*), sum(a), sum(b)
FROM (SELECT id4, id5, median(v3) AS a, stddev(v3) AS b FROM g GROUP BY id4, id5);
-- q07: maximum minus minimum
SELECT count(*), sum(a) FROM (SELECT id3, max(v1) - min(v2) AS a FROM g GROUP BY id3);
-- q08: the largest two of each group
SELECT count(*), sum(v3)
FROM (SELECT id6, v3, row_number() OVER (PARTITION BY id6 ORDER BY v3 DESC) AS place FROM g)
WHERE place <= 2;
-- q09: correlation
SELECT count(*), sum(a)
FROM (SELECT id2, id4, pow(corr(v1, v2), 2) AS a FROM g GROUP BY id2, id4);
-- q10: six keys
SELECT count(*), sum(a), sum(b)
FROM (SELECT id1, id2, id3, id4, id5, id6, sum(v3) AS a, count(*) AS b FROM g
      GROUP BY id1, id2, id3, id4, id5, id6);
