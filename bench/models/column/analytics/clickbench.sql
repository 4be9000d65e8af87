-- SPDX-License-Identifier: Apache-2.0
-- The work of the 43 queries of ClickBench (ClickHouse, Inc.), restated for the generated table and
-- numbered as there. Each ORDER BY has enough terms to decide ties, so answers can be compared.

-- q00: count
SELECT count(*) FROM hits;
-- q01: count with a filter
SELECT count(*) FROM hits WHERE ad_engine <> 0;
-- q02: sum, count, average
SELECT sum(ad_engine), count(*), avg(screen_width) FROM hits;
-- q03: average of large integers
SELECT avg(user_id) FROM hits;
-- q04: distinct integers
SELECT count(DISTINCT user_id) FROM hits;
-- q05: distinct text
SELECT count(DISTINCT phrase) FROM hits;
-- q06: minimum and maximum
SELECT min(day), max(day) FROM hits;
-- q07: few groups
SELECT ad_engine, count(*) FROM hits WHERE ad_engine <> 0 GROUP BY 1 ORDER BY 2 DESC, 1;
-- q08: distinct users by region
SELECT region, count(DISTINCT user_id) FROM hits GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- q09: the same with other aggregates
SELECT region, sum(ad_engine), count(*), avg(screen_width), count(DISTINCT user_id) FROM hits
GROUP BY 1 ORDER BY 3 DESC, 1 LIMIT 10;
-- q10: distinct users by model
SELECT phone_model, count(DISTINCT user_id) FROM hits WHERE phone_model <> ''
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- q11: distinct users by phone and model
SELECT phone, phone_model, count(DISTINCT user_id) FROM hits WHERE phone_model <> ''
GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 10;
-- q12: top phrases
SELECT phrase, count(*) FROM hits WHERE phrase <> '' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- q13: distinct users by phrase
SELECT phrase, count(DISTINCT user_id) FROM hits WHERE phrase <> ''
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- q14: top engines and phrases
SELECT search_engine, phrase, count(*) FROM hits WHERE phrase <> ''
GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 10;
-- q15: top users
SELECT user_id, count(*) FROM hits GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- q16: top users and phrases
SELECT user_id, phrase, count(*) FROM hits GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 10;
-- q17: any 10 of those groups
SELECT count(*) FROM (SELECT user_id, phrase, count(*) AS n FROM hits GROUP BY 1, 2 LIMIT 10)
WHERE n > 0;
-- q18: top users, minutes and phrases
SELECT user_id, minute(seen), phrase, count(*) FROM hits
GROUP BY 1, 2, 3 ORDER BY 4 DESC, 1, 2, 3 LIMIT 10;
-- q19: one user
SELECT user_id FROM hits WHERE user_id = 2000000000000009002;
-- q20: LIKE
SELECT count(*) FROM hits WHERE url LIKE '%google%';
-- q21: LIKE, by phrase
SELECT phrase, min(url), count(*) FROM hits WHERE url LIKE '%google%' AND phrase <> ''
GROUP BY 1 ORDER BY 3 DESC, 1 LIMIT 10;
-- q22: two LIKEs, by phrase
SELECT phrase, min(url), min(title), count(*), count(DISTINCT user_id) FROM hits
WHERE title LIKE '%Google%' AND url NOT LIKE '%.google.%' AND phrase <> ''
GROUP BY 1 ORDER BY 4 DESC, 1 LIMIT 10;
-- q23: top whole rows
SELECT * FROM hits WHERE url LIKE '%google%' ORDER BY seen, watch_id LIMIT 10;
-- q24: top rows by time
SELECT phrase FROM hits WHERE phrase <> '' ORDER BY seen, watch_id LIMIT 10;
-- q25: top rows by text
SELECT phrase FROM hits WHERE phrase <> '' ORDER BY phrase LIMIT 10;
-- q26: top rows by both
SELECT phrase FROM hits WHERE phrase <> '' ORDER BY seen, phrase LIMIT 10;
-- q27: average length by site
SELECT site, avg(strlen(url)), count(*) FROM hits WHERE url <> ''
GROUP BY 1 HAVING count(*) > 1000 ORDER BY 2 DESC, 1 LIMIT 25;
-- q28: groups by a regular expression
SELECT regexp_replace(referrer, '^https?://(?:www\.)?([^/]+)/.*$', '\1'), avg(strlen(referrer)),
  count(*), min(referrer)
FROM hits WHERE referrer <> '' GROUP BY 1 HAVING count(*) > 1000 ORDER BY 2 DESC, 1 LIMIT 25;
-- q29: 90 sums
SELECT sum(screen_width), sum(screen_width + 1), sum(screen_width + 2), sum(screen_width + 3),
  sum(screen_width + 4), sum(screen_width + 5), sum(screen_width + 6), sum(screen_width + 7),
  sum(screen_width + 8), sum(screen_width + 9), sum(screen_width + 10), sum(screen_width + 11),
  sum(screen_width + 12), sum(screen_width + 13), sum(screen_width + 14), sum(screen_width + 15),
  sum(screen_width + 16), sum(screen_width + 17), sum(screen_width + 18), sum(screen_width + 19),
  sum(screen_width + 20), sum(screen_width + 21), sum(screen_width + 22), sum(screen_width + 23),
  sum(screen_width + 24), sum(screen_width + 25), sum(screen_width + 26), sum(screen_width + 27),
  sum(screen_width + 28), sum(screen_width + 29), sum(screen_width + 30), sum(screen_width + 31),
  sum(screen_width + 32), sum(screen_width + 33), sum(screen_width + 34), sum(screen_width + 35),
  sum(screen_width + 36), sum(screen_width + 37), sum(screen_width + 38), sum(screen_width + 39),
  sum(screen_width + 40), sum(screen_width + 41), sum(screen_width + 42), sum(screen_width + 43),
  sum(screen_width + 44), sum(screen_width + 45), sum(screen_width + 46), sum(screen_width + 47),
  sum(screen_width + 48), sum(screen_width + 49), sum(screen_width + 50), sum(screen_width + 51),
  sum(screen_width + 52), sum(screen_width + 53), sum(screen_width + 54), sum(screen_width + 55),
  sum(screen_width + 56), sum(screen_width + 57), sum(screen_width + 58), sum(screen_width + 59),
  sum(screen_width + 60), sum(screen_width + 61), sum(screen_width + 62), sum(screen_width + 63),
  sum(screen_width + 64), sum(screen_width + 65), sum(screen_width + 66), sum(screen_width + 67),
  sum(screen_width + 68), sum(screen_width + 69), sum(screen_width + 70), sum(screen_width + 71),
  sum(screen_width + 72), sum(screen_width + 73), sum(screen_width + 74), sum(screen_width + 75),
  sum(screen_width + 76), sum(screen_width + 77), sum(screen_width + 78), sum(screen_width + 79),
  sum(screen_width + 80), sum(screen_width + 81), sum(screen_width + 82), sum(screen_width + 83),
  sum(screen_width + 84), sum(screen_width + 85), sum(screen_width + 86), sum(screen_width + 87),
  sum(screen_width + 88), sum(screen_width + 89) FROM hits;
-- q30: engines and addresses
SELECT search_engine, client_ip, count(*), sum(is_refresh), avg(screen_width) FROM hits
WHERE phrase <> '' GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 10;
-- q31: a group for each filtered row
SELECT watch_id, client_ip, count(*), sum(is_refresh), avg(screen_width) FROM hits
WHERE phrase <> '' GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 10;
-- q32: a group for each row
SELECT watch_id, client_ip, count(*), sum(is_refresh), avg(screen_width) FROM hits
GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 10;
-- q33: top URLs
SELECT url, count(*) FROM hits GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- q34: the same with a constant key
SELECT 1, url, count(*) FROM hits GROUP BY 1, 2 ORDER BY 3 DESC, 2 LIMIT 10;
-- q35: four dependent keys
SELECT client_ip, client_ip - 1, client_ip - 2, client_ip - 3, count(*) FROM hits
GROUP BY 1, 2, 3, 4 ORDER BY 5 DESC, 1 LIMIT 10;
-- q36: one site's URLs
SELECT url, count(*) FROM hits WHERE site = 62 AND day >= '2013-07-01' AND day <= '2013-07-31'
  AND is_uncounted = 0 AND is_refresh = 0 AND url <> '' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- q37: one site's titles
SELECT title, count(*) FROM hits WHERE site = 62 AND day >= '2013-07-01' AND day <= '2013-07-31'
  AND is_uncounted = 0 AND is_refresh = 0 AND title <> '' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- q38: one site's links
SELECT url, count(*) FROM hits WHERE site = 62 AND day >= '2013-07-01' AND day <= '2013-07-31'
  AND is_refresh = 0 AND is_link <> 0 AND is_download = 0
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10 OFFSET 1000;
-- q39: one site's sources
SELECT source, search_engine, ad_engine,
  CASE WHEN search_engine = 0 AND ad_engine = 0 THEN referrer ELSE '' END, url, count(*)
FROM hits WHERE site = 62 AND day >= '2013-07-01' AND day <= '2013-07-31' AND is_refresh = 0
GROUP BY 1, 2, 3, 4, 5 ORDER BY 6 DESC, 1, 2, 3, 4, 5 LIMIT 10 OFFSET 1000;
-- q40: one referrer's pages
SELECT url_hash, day, count(*) FROM hits
WHERE site = 62 AND day >= '2013-07-01' AND day <= '2013-07-31' AND is_refresh = 0
  AND source IN (-1, 6) AND referrer_hash = 2000000000000001013
GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 10 OFFSET 100;
-- q41: one page's window sizes
SELECT window_width, window_height, count(*) FROM hits
WHERE site = 62 AND day >= '2013-07-01' AND day <= '2013-07-31' AND is_refresh = 0
  AND is_uncounted = 0 AND url_hash = 2000000000000001011
GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT 10 OFFSET 100;
-- q42: one site's minutes
SELECT date_trunc('minute', seen), count(*) FROM hits
WHERE site = 62 AND day >= '2013-07-14' AND day <= '2013-07-15' AND is_refresh = 0
  AND is_uncounted = 0 GROUP BY 1 ORDER BY 1 LIMIT 10 OFFSET 1000;
