-- SPDX-License-Identifier: Apache-2.0
-- A year of a shop's sales, in time order. The sales are also written to sales.csv and sales.jsonl.

-- table: sales(id BIGINT, ts TIMESTAMP, customer_id INTEGER, product_id INTEGER, store_id INTEGER,
--   quantity INTEGER, amount DOUBLE, channel TEXT, note TEXT)
SELECT i, TIMESTAMP '2025-01-01' + to_seconds(i * 365 * 86400 // row_total()),
  tail(i, 1, row_total() // 20), skewed(i, 2, 5000), pick(i, 3, 200), 1 + pick(i, 4, 9),
  pick(i, 5, 50000) / 100.0, ['web', 'app', 'shop'][skewed(i, 6, 4)], words(pick(i, 7, 100000))
FROM range(row_total()) t(i);
COPY sales TO 'sales.csv';
COPY sales TO 'sales.jsonl';

-- table: events(id BIGINT, body TEXT)
SELECT i, json_object('kind', word(skewed(i, 8, 20)), 'tags', [word(i % 7), word(i % 11)],
  'cart', json_object('items', pick(i, 9, 12), 'coupon', word(pick(i, 10, 300))))
FROM range(row_total()) t(i);

-- table: customers(id INTEGER, referrer_id INTEGER, country TEXT)
SELECT i, pick(i, 11, row_total() // 20), 'C' || skewed(i, 12, 40)
FROM range(row_total() // 20) t(i);

-- table: products(id INTEGER, category TEXT, brand TEXT)
SELECT i, word(i % 12), word(pick(i, 13, 150)) FROM range(5000) t(i);

-- table: stores(id INTEGER, region TEXT)
SELECT i, 'R' || i % 8 FROM range(200) t(i);

-- table: bands(id INTEGER, low DOUBLE, high DOUBLE)
SELECT i, i / 2.0, (i + 1) / 2.0 FROM range(1000) t(i);

-- table: rates(store_id INTEGER, ts TIMESTAMP, rate DOUBLE)
SELECT i % 200, TIMESTAMP '2025-01-01' + to_days((i // 200)::INTEGER), 1 + pick(i, 14, 100) / 1000.0
FROM range(200 * 365) t(i);
