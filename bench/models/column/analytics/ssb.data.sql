-- SPDX-License-Identifier: Apache-2.0
-- Tables in the shape of the Star Schema Benchmark (O'Neil, O'Neil and Chen, 2009), with the columns
-- that its queries use. 6,000,000 rows are scale 1. The rows differ from those of its generator.
CREATE TEMP MACRO region(n) AS ['AFRICA', 'AMERICA', 'ASIA', 'EUROPE', 'MIDDLE EAST'][1 + n % 5];
CREATE TEMP MACRO nation(n) AS
  CASE n WHEN 1 THEN 'UNITED STATES' WHEN 3 THEN 'UNITED KINGDOM' ELSE upper(word(n * 17)) END;
CREATE TEMP MACRO city(n, i) AS rpad(left(nation(n), 9), 9, ' ') || pick(i, 2, 10);
CREATE TEMP MACRO day_key(n) AS strftime(DATE '1992-01-01' + n::INTEGER, '%Y%m%d')::INTEGER;

-- table: lineorder(lo_orderkey BIGINT, lo_custkey INTEGER, lo_partkey INTEGER, lo_suppkey INTEGER,
--   lo_orderdate INTEGER, lo_quantity INTEGER, lo_extendedprice BIGINT, lo_discount BIGINT,
--   lo_revenue BIGINT, lo_supplycost BIGINT)
SELECT i // 4, pick(i // 4, 1, row_total() // 200), pick(i, 2, row_total() // 30),
  pick(i, 3, row_total() // 3000), day_key(pick(i // 4, 4, 2406)), quantity, quantity * price,
  discount, quantity * price * (100 - discount) // 100, price * 6 // 10
FROM (SELECT i, 1 + pick(i, 5, 50) AS quantity, 90000 + pick(i, 6, 110000) AS price,
        pick(i, 7, 11) AS discount FROM range(row_total()) t(i));

-- table: customer(c_custkey INTEGER, c_city TEXT, c_nation TEXT, c_region TEXT)
SELECT i, city(n, i), nation(n), region(n)
FROM (SELECT i, pick(i, 8, 25) AS n FROM range(row_total() // 200) t(i));

-- table: supplier(s_suppkey INTEGER, s_city TEXT, s_nation TEXT, s_region TEXT)
SELECT i, city(n, i), nation(n), region(n)
FROM (SELECT i, pick(i, 9, 25) AS n FROM range(row_total() // 3000) t(i));

-- table: part(p_partkey INTEGER, p_mfgr TEXT, p_category TEXT, p_brand1 TEXT)
SELECT i, maker, maker || category, maker || category || (1 + pick(i, 12, 40))
FROM (SELECT i, 'MFGR#' || (1 + pick(i, 10, 5)) AS maker, 1 + pick(i, 11, 5) AS category
      FROM range(row_total() // 30) t(i));

-- table: dates(d_datekey INTEGER, d_year INTEGER, d_yearmonthnum INTEGER, d_yearmonth TEXT,
--   d_weeknuminyear INTEGER)
SELECT day_key(i), year(d), day_key(i) // 100, strftime(d, '%b%Y'), 1 + dayofyear(d) // 7
FROM (SELECT i, DATE '1992-01-01' + i::INTEGER AS d FROM range(2556) t(i));
