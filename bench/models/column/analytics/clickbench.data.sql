-- SPDX-License-Identifier: Apache-2.0
-- Page views with the 25 columns that ClickBench's queries read. As in its data, rows are ordered
-- by site and day, most search phrases are empty, and users, pages and phrases are skewed.

-- table: hits(watch_id BIGINT, site INTEGER, day DATE, seen TIMESTAMP, user_id BIGINT,
--   client_ip INTEGER, region INTEGER, ad_engine INTEGER, search_engine INTEGER, phrase TEXT,
--   url TEXT, url_hash BIGINT, title TEXT, referrer TEXT, referrer_hash BIGINT, source INTEGER,
--   phone INTEGER, phone_model TEXT, screen_width INTEGER, window_width INTEGER,
--   window_height INTEGER, is_refresh INTEGER, is_link INTEGER, is_download INTEGER,
--   is_uncounted INTEGER)
SELECT wide(i, 1), site, seen::DATE AS day, seen, wide(visitor, 2),
  pick(visitor * 2 + pick(i, 3, 2), 4, 2000000000), skewed(visitor, 5, 5000),
  if(pick(i, 6, 100) = 0, skewed(i, 7, 30), 0), if(pick(i, 8, 100) < 15, skewed(i, 9, 90), 0),
  if(pick(i, 8, 100) < 13, words(tail(i, 10, row_total())), ''),
  address(page), wide(page, 11),
  if(page % 97 = 0, 'Google ', '') || words(page // 2) || ' - ' || words(page // 64),
  if(pick(i, 12, 5) = 0, '', address(origin)), wide(origin, 13), pick(i, 14, 11) - 1,
  if(pick(visitor, 15, 16) = 0, skewed(visitor, 16, 40), 0),
  if(pick(visitor, 15, 16) = 0, 'model ' || skewed(visitor, 17, 160), ''),
  960 + 32 * skewed(visitor, 18, 50), 600 + 7 * skewed(visitor, 19, 200),
  400 + 3 * skewed(visitor, 20, 200), (pick(i, 21, 15) = 0)::INTEGER,
  (pick(i, 22, 12) = 0)::INTEGER, (pick(i, 23, 100) = 0)::INTEGER, (pick(i, 24, 10) = 0)::INTEGER
FROM (SELECT i, if(pick(i, 25, 20) = 0, 62, skewed(i // 6, 26, 6000)) AS site,
        TIMESTAMP '2013-07-01' +
          to_seconds(pick(i // 6, 27, 30 * 86400) + pick(i, 28, 900)) AS seen,
        tail(i // 3, 29, row_total()) AS visitor, tail(i, 30, row_total() // 2) AS page,
        tail(i, 31, row_total() // 2) AS origin
      FROM range(row_total()) t(i))
ORDER BY site, day, visitor, i;
