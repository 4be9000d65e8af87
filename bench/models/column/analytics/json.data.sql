-- SPDX-License-Identifier: Apache-2.0
-- JSON text in columns: small events, orders with arrays, and long posts with escapes and spaces.

-- table: clicks(id BIGINT, body TEXT)
SELECT i, json_object('type', word(skewed(i, 1, 12)), 'user', tail(i, 2, 100000),
  'ms', pick(i, 3, 5000), 'ok', pick(i, 4, 10) > 0,
  'device', json_object('os', word(pick(i, 5, 6)), 'width', 320 + 80 * pick(i, 6, 20)))
FROM range(row_total()) t(i);

-- table: orders(id BIGINT, shop_id INTEGER, doc TEXT)
SELECT i, pick(i, 7, 200), json_object(
  'placed', DATE '2024-01-01' + pick(i, 8, 700)::INTEGER,
  'customer', json_object('name', words(pick(i, 9, 50000)), 'address',
    json_object('city', word(skewed(i, 10, 900)), 'zip', 10000 + pick(i, 11, 80000))),
  'lines', [json_object('sku', word(pick(i + k, 12, 4000)), 'count', 1 + pick(i + k, 13, 5),
    'price', pick(i + k, 14, 9000) / 100.0) FOR k IN range(1 + pick(i, 15, 5))],
  'coupon', if(pick(i, 16, 4) = 0, word(pick(i, 17, 30)), NULL),
  'total', pick(i, 18, 90000) / 100.0)
FROM range(row_total() // 2) t(i);

-- table: posts(id BIGINT, doc TEXT)
SELECT i, format('{{"title": {}, "text": {}, "lang": "{}", "stats": {{"views": {}, "likes": {}}}}}',
  to_json('"' || words(i) || '" caf' || chr(233)),
  to_json(repeat(address(i) || ' said: "' || words(i + 1) || '"' || chr(10), 2 + pick(i, 19, 12))),
  word(skewed(i, 20, 9)), tail(i, 21, 1000000), pick(i, 22, 300))
FROM range(row_total() // 5) t(i);

-- table: shops(id INTEGER, region TEXT)
SELECT i, 'R' || i % 8 FROM range(200) t(i);
