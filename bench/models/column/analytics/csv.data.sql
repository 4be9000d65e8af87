-- SPDX-License-Identifier: Apache-2.0
-- CSV files: narrow, mixed, wide, all in quotes, and with long text over several lines.

COPY (SELECT pick(i, 1, 1000) AS sensor, i AS tick, (pick(i, 2, 20000) - 5000) / 100.0 AS reading
  FROM range(row_total()) t(i)) TO 'narrow.csv';

COPY (SELECT i AS id, TIMESTAMP '2025-01-01' + to_seconds(i * 7) AS started,
  DATE '2024-01-01' + pick(i, 3, 700)::INTEGER AS booked, pick(i, 4, 200) AS zone_id,
  (pick(i, 5, 90000) / 100.0)::DECIMAL(9, 2) AS fare, uniform(i, 6) * 90 AS latitude,
  word(skewed(i, 7, 6)) AS payment, pick(i, 8, 2) = 0 AS shared,
  if(pick(i, 9, 3) = 0, NULL, words(pick(i, 10, 100000))) AS note
  FROM range(row_total() // 2) t(i)) TO 'trips.csv';

COPY (SELECT * EXCLUDE (i) FROM (PIVOT (
  SELECT i, printf('c%02d', k) AS name, CASE k % 3 WHEN 0 THEN pick(i, k, 100000)::TEXT
    WHEN 1 THEN (pick(i, k, 100000) / 100.0)::TEXT ELSE word(pick(i, k, 50)) END AS cell
  FROM range(row_total() // 10) t(i), range(60) u(k)) ON name USING first(cell)) ORDER BY i)
TO 'wide.csv';

COPY (SELECT i AS id, word(pick(i, 11, 4000)) || ', ' || word(pick(i, 12, 4000)) AS name,
  word(skewed(i, 13, 900)) AS city, DATE '1950-01-01' + pick(i, 14, 20000)::INTEGER AS born,
  pick(i, 15, 9000000) / 100.0 AS balance,
  strftime(TIMESTAMP '2025-01-01' + to_milliseconds(i * 7919), '%Y-%m-%dT%H:%M:%S.%g') AS seen
  FROM range(row_total() // 2) t(i)) TO 'quoted.csv' (FORCE_QUOTE *);

COPY (SELECT i AS id, 1 + pick(i, 16, 5) AS stars,
  repeat(address(i) || ', "' || words(i + 1) || '"' || chr(10), 1 + pick(i, 17, 8)) AS review,
  word(skewed(i, 18, 9)) AS lang
  FROM range(row_total() // 10) t(i)) TO 'reviews.csv';

-- table: zones(id INTEGER, region TEXT)
SELECT i, 'R' || i % 8 FROM range(200) t(i);
