-- SPDX-License-Identifier: Apache-2.0
-- Paths in JSON text that is stored in column tables.

-- q01: one path as a filter
SELECT count(*) FROM clicks WHERE (body ->> '$.type') = 'lokaka';
-- q02: four paths, grouped
SELECT body ->> 'type', body ->> '$.device.os', count(*), sum((body ->> 'ms')::INTEGER),
  max((body ->> '$.device.width')::INTEGER) FROM clicks GROUP BY 1, 2 ORDER BY 1, 2;
-- q03: the same in the standard dialect
SELECT body ->> 'type', body ->> '$.device.os', count(*), sum((body ->> 'ms')::INTEGER),
  max((body ->> '$.device.width')::INTEGER) FROM clicks GROUP BY 1, 2 ORDER BY 1, 2;
-- q04: json_extract, with a filter
SELECT count(DISTINCT CAST(json_extract(body, '$.user') AS INTEGER)) FROM clicks
WHERE CAST(json_extract(body, '$.ms') AS INTEGER) > 2500;
-- q05: chained arrows
SELECT doc -> 'customer' -> 'address' ->> 'city' AS city, count(*) FROM orders
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- q06: arrays
SELECT json_array_length(doc, '$.lines'), count(*), sum((doc ->> '$.lines[0].count')::INTEGER),
  max(doc ->> '$.lines[#-1].sku') FROM orders GROUP BY 1 ORDER BY 1;
-- q07: dates and decimals in the standard dialect
SELECT year((doc ->> 'placed')::DATE), sum((doc ->> 'total')::DECIMAL(10, 2)) FROM orders
WHERE (doc ->> 'coupon') IS NULL GROUP BY 1 ORDER BY 1;
-- q08: a join
SELECT region, avg((doc ->> 'total')::DOUBLE) FROM orders o JOIN shops s ON s.id = o.shop_id
GROUP BY 1 ORDER BY 1;
-- q09: a path after long text
SELECT doc ->> 'lang', sum((doc ->> '$.stats.views')::INTEGER) FROM posts GROUP BY 1 ORDER BY 1;
-- q10: long text with escapes
SELECT count(*), max(doc ->> 'title') FROM posts WHERE (doc ->> 'text') LIKE '%google%';
-- q11: objects as results in the standard dialect
SELECT id, doc -> 'stats' FROM posts
ORDER BY json_extract_string(doc, '$.stats.likes')::INTEGER DESC, id LIMIT 20;
