-- SPDX-License-Identifier: Apache-2.0
-- Files of JSON Lines: flat, nested, wide with missing members, and with long text.

COPY (SELECT i AS id, TIMESTAMP '2025-01-01' + to_seconds(i * 7) AS logged,
  word(skewed(i, 1, 6)) AS level, pick(i, 2, 200) AS host_id, pick(i, 3, 90000) / 100.0 AS ms,
  pick(i, 4, 9) > 0 AS ok, address(pick(i, 5, 100000)) AS url
  FROM range(row_total() // 2) t(i)) TO 'log.jsonl';

COPY (SELECT i AS id, DATE '2024-01-01' + pick(i, 6, 700)::INTEGER AS placed,
  {'name': words(pick(i, 7, 50000)),
   'address': {'city': word(skewed(i, 8, 900)), 'zip': 10000 + pick(i, 9, 80000)}} AS customer,
  [{'sku': word(pick(i + k, 10, 4000)), 'count': 1 + pick(i + k, 11, 5),
    'price': pick(i + k, 12, 9000) / 100.0} FOR k IN range(1 + pick(i, 13, 5))] AS lines,
  [word(i % 7), word(i % 11)] AS tags, word(pick(i, 14, 4)) AS status,
  pick(i, 15, 90000) / 100.0 AS total
  FROM range(row_total() // 4) t(i)) TO 'orders.jsonl';

COPY (SELECT '{"id": ' || i || ', ' || array_to_string(
  [format('"field_{}": {}', k, CASE k % 3 WHEN 0 THEN pick(i, k, 100000)::TEXT
     WHEN 1 THEN (pick(i, k, 100000) / 100.0)::TEXT ELSE '"' || word(pick(i, k, 50)) || '"' END)
   FOR k IN range(40) IF pick(i + k, 50, 10) > 0], ', ') || '}'
  FROM range(row_total() // 10) t(i)) TO 'wide.jsonl' (FORMAT csv, HEADER false, QUOTE '');

COPY (SELECT i AS id, '"' || words(i) || '" caf' || chr(233) AS title,
  repeat(address(i) || ' said: "' || words(i + 1) || '"' || chr(10), 2 + pick(i, 16, 12)) AS text,
  word(skewed(i, 17, 9)) AS lang,
  strftime(TIMESTAMP '2025-01-01' + to_milliseconds(i * 7919), '%Y-%m-%dT%H:%M:%S.%gZ') AS sent
  FROM range(row_total() // 10) t(i)) TO 'posts.jsonl';

-- table: hosts(id INTEGER, region TEXT)
SELECT i, 'R' || i % 8 FROM range(200) t(i);
