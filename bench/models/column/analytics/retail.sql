-- SPDX-License-Identifier: Apache-2.0
-- Files read in place, joins without a single key, and other forms that the other suites lack.

-- q01: CSV in place, two columns
SELECT channel, count(*), sum(amount) FROM read_csv('sales.csv') GROUP BY 1 ORDER BY 1;
-- q02: CSV in place, all columns
SELECT max(id), max(ts), count(DISTINCT customer_id), max(product_id), max(store_id), sum(quantity),
  sum(amount), min(channel), max(note) FROM read_csv('sales.csv');
-- q03: JSON Lines in place
SELECT channel, count(*), sum(amount) FROM read_json('sales.jsonl') GROUP BY 1 ORDER BY 1;
-- q04: CSV joined with a table
SELECT category, sum(quantity) FROM read_csv('sales.csv') s JOIN products p ON p.id = s.product_id
GROUP BY 1 ORDER BY 1;
-- q05: ROLLUP over a join
SELECT region, category, brand, count(*), sum(amount)
FROM sales s JOIN products p ON p.id = s.product_id JOIN stores t ON t.id = s.store_id
GROUP BY ROLLUP(region, category, brand) ORDER BY 1, 2, 3;
-- q06: CUBE
SELECT channel, store_id, quantity, count(*), sum(amount) FROM sales
GROUP BY CUBE(channel, store_id, quantity) ORDER BY 1, 2, 3;
-- q07: join with OR
SELECT count(*), sum(amount) FROM sales s JOIN (SELECT * FROM customers WHERE id % 500 = 499) c
  ON s.customer_id = c.id OR s.customer_id = c.referrer_id;
-- q08: range join
SELECT count(*), sum(b.id) FROM sales s JOIN bands b ON s.amount >= b.low AND s.amount < b.high;
-- q09: ASOF join
SELECT count(*), sum(amount * rate)
FROM sales s ASOF JOIN rates r ON s.store_id = r.store_id AND s.ts >= r.ts;
-- q10: join on IS NOT DISTINCT FROM
SELECT country, count(*) FROM sales s JOIN customers c ON s.customer_id IS NOT DISTINCT FROM c.id
GROUP BY 1 ORDER BY 1;
-- q11: JSON paths
SELECT body ->> '$.kind', count(*), sum((body ->> '$.cart.items')::INTEGER) FROM events
GROUP BY 1 ORDER BY 1;
-- q12: quantiles
SELECT quantile_cont(amount, 0.5), quantile_cont(amount, 0.99) FROM sales;
-- q13: quantiles by group
SELECT store_id, quantile_cont(amount, 0.9), median(quantity) FROM sales GROUP BY 1 ORDER BY 1;
-- q14: correlated subquery
SELECT count(*) FROM sales s
WHERE amount > (SELECT 1.9 * avg(amount) FROM sales o WHERE o.product_id = s.product_id);
