-- SPDX-License-Identifier: Apache-2.0
-- A web server's log of 90 days, in time order, with one user for every 20 requests.

-- table: log(id BIGINT, ts TIMESTAMP, user_id INTEGER, session BIGINT, country TEXT, method TEXT,
--   path TEXT, agent TEXT, status INTEGER, bytes INTEGER, latency DOUBLE, revenue DECIMAL(12, 2))
SELECT i, TIMESTAMP '2025-01-01' + to_seconds(i * 90 * 86400 // row_total()),
  pick(i, 1, row_total() // 20), wide(i // 4, 2), 'C' || skewed(i, 3, 60),
  ['GET', 'POST', 'PUT', 'DELETE'][skewed(i, 4, 5)],
  '/' || word(page % 40) || '/' || word(page // 40) || '/' || page,
  'Mozilla/5.0 (' || word(skewed(i, 6, 30)) || ') Browser/' || skewed(i, 7, 20),
  [200, 200, 200, 304, 404, 301, 500][skewed(i, 8, 8)], 200 + pick(i, 9, 100000),
  round(pow(2000, uniform(i, 10)), 3),
  if(pick(i, 11, 10) = 0, NULL, (pick(i, 12, 50000) * 0.01)::DECIMAL(12, 2))
FROM (SELECT i, skewed(i, 5, 20000) AS page FROM range(row_total()) t(i));

-- table: users(user_id INTEGER, plan TEXT, joined DATE)
SELECT i, ['free', 'team', 'business'][skewed(i, 13, 4)],
  DATE '2020-01-01' + pick(i, 14, 1800)::INTEGER
FROM range(row_total() // 20) t(i);
