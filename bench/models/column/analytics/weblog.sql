-- SPDX-License-Identifier: Apache-2.0
-- Ordinary questions about a web log. An outer query sums most large results; q13 returns all rows.

-- q01: sum of decimals
SELECT sum(revenue), avg(revenue) FROM log;
-- q02: decimal arithmetic by country
SELECT country, sum(revenue), sum(revenue * 1.19), max(revenue) FROM log GROUP BY 1 ORDER BY 1;
-- q03: by day
SELECT date_trunc('day', ts), count(*), sum(bytes) FROM log GROUP BY 1 ORDER BY 1;
-- q04: by weekday and hour
SELECT dayofweek(ts), hour(ts), avg(latency) FROM log GROUP BY 1, 2 ORDER BY 1, 2;
-- q05: by formatted month
SELECT strftime(ts, '%Y-%m'), count(*) FROM log GROUP BY 1 ORDER BY 1;
-- q06: one hour
SELECT count(*), avg(latency) FROM log
WHERE ts >= '2025-02-10 12:00:00' AND ts < '2025-02-10 13:00:00';
-- q07: window, last request of each user
SELECT count(*), sum(bytes)
FROM (SELECT bytes, row_number() OVER (PARTITION BY user_id ORDER BY id DESC) AS n FROM log)
WHERE n = 1;
-- q08: window, running sum
SELECT max(s), avg(s)
FROM (SELECT sum(bytes) OVER (PARTITION BY country ORDER BY id) AS s FROM log);
-- q09: window, lag
SELECT count(*), avg(abs(d))
FROM (SELECT bytes - lag(bytes) OVER (PARTITION BY user_id ORDER BY ts, id) AS d FROM log);
-- q10: window, moving average
SELECT max(m), avg(m)
FROM (SELECT avg(latency) OVER (ORDER BY id ROWS BETWEEN 99 PRECEDING AND CURRENT ROW) AS m
      FROM log);
-- q11: median
SELECT median(latency) FROM log;
-- q12: quantiles and mode by country
SELECT country, median(bytes), quantile_cont(latency, 0.95), mode(status) FROM log
GROUP BY 1 ORDER BY 1;
-- q13: full sort
SELECT id, latency FROM log ORDER BY latency, id;
-- q14: UNION
SELECT count(*) FROM (SELECT user_id, country FROM log WHERE status = 200
                      UNION SELECT user_id, country FROM log WHERE method = 'POST');
-- q15: EXCEPT
SELECT count(*) FROM (SELECT session FROM log WHERE status = 200
                      EXCEPT SELECT session FROM log WHERE status = 404);
-- q16: a group for each user
SELECT user_id, count(*), sum(bytes) FROM log GROUP BY 1 ORDER BY 3 DESC, 1 LIMIT 10;
-- q17: a group for almost each row
SELECT count(*), max(n) FROM (SELECT user_id, path, count(*) AS n FROM log GROUP BY 1, 2);
-- q18: DISTINCT
SELECT count(*) FROM (SELECT DISTINCT user_id, status FROM log);
-- q19: distinct users by day
SELECT ts::DATE, count(DISTINCT user_id) FROM log GROUP BY 1 ORDER BY 1;
-- q20: top rows
SELECT * FROM log ORDER BY latency DESC, id LIMIT 100;
-- q21: text functions
SELECT upper(split_part(path, '/', 2)), count(*), avg(length(agent)) FROM log GROUP BY 1 ORDER BY 1;
-- q22: filters
SELECT count(*), sum(bytes) FROM log WHERE status >= 400 AND latency > 100 AND method <> 'GET';
-- q23: few groups, with FILTER
SELECT method, count(*), count(*) FILTER (WHERE status >= 500), avg(latency) FROM log
GROUP BY 1 ORDER BY 1;
-- q24: LIKE
SELECT count(*) FROM log WHERE path LIKE '%ka%7' AND agent LIKE '%Browser/1%';
-- q25: join
SELECT plan, year(joined), count(*), sum(bytes) FROM log JOIN users USING (user_id)
GROUP BY 1, 2 ORDER BY 1, 2;
-- q26: statistics and arg_max
SELECT status, stddev(latency), corr(bytes, latency), arg_max(path, id) FROM log
GROUP BY 1 ORDER BY 1;
