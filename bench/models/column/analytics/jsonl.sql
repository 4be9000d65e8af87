-- SPDX-License-Identifier: Apache-2.0
-- Files of JSON Lines, read in place.

-- q01: flat, two members
SELECT level, count(*), sum(ms) FROM read_json('log.jsonl') GROUP BY 1 ORDER BY 1;
-- q02: flat, all members
SELECT max(id), max(logged), min(level), count(DISTINCT host_id), avg(ms), max(url)
FROM read_json('log.jsonl') WHERE ok;
-- q03: flat, joined with a table
SELECT region, count(*) FROM read_json('log.jsonl') l JOIN hosts h ON h.id = l.host_id
WHERE url LIKE 'https%' GROUP BY 1 ORDER BY 1;
-- q04: beside nested members
SELECT status, max(placed), sum(total) FROM read_json('orders.jsonl') GROUP BY 1 ORDER BY 1;
-- q05: a path in a nested member
SELECT customer ->> '$.address.city', count(*) FROM read_json('orders.jsonl')
GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 10;
-- q06: structs in the standard dialect
SELECT customer.address.city, sum(total) FROM read_json('orders.jsonl')
GROUP BY 1 ORDER BY 1 LIMIT 10;
-- q07: lists in the standard dialect
SELECT tags[1], sum(len(lines)), sum(lines[1].count) FROM read_json('orders.jsonl')
GROUP BY 1 ORDER BY 1;
-- q08: wide, three members
SELECT field_2, sum(field_18), max(field_37) FROM read_json('wide.jsonl') GROUP BY 1 ORDER BY 1;
-- q09: beside long text
SELECT lang, count(*) FROM read_json('posts.jsonl') GROUP BY 1 ORDER BY 1;
-- q10: long text with escapes
SELECT count(*), max(title) FROM read_json('posts.jsonl') WHERE text LIKE '%google%';
