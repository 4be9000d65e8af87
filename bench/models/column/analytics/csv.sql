-- SPDX-License-Identifier: Apache-2.0
-- CSV files, read in place.

-- q01: narrow
SELECT sensor, count(*), max(tick), sum(reading) FROM read_csv('narrow.csv')
GROUP BY 1 ORDER BY 1 LIMIT 10;
-- q02: mixed, two columns
SELECT payment, count(*), sum(fare) FROM read_csv('trips.csv') GROUP BY 1 ORDER BY 1;
-- q03: mixed, all columns
SELECT max(id), max(started), min(booked), count(DISTINCT zone_id), sum(fare), avg(latitude),
  min(payment), max(note) FROM read_csv('trips.csv') WHERE shared;
-- q04: dates in the standard dialect
SELECT hour(started), count(*) FROM read_csv('trips.csv') WHERE booked >= DATE '2025-01-01'
GROUP BY 1 ORDER BY 1;
-- q05: joined with a table
SELECT region, avg(fare) FROM read_csv('trips.csv') t JOIN zones z ON z.id = t.zone_id
GROUP BY 1 ORDER BY 1;
-- q06: wide, three columns
SELECT c02, sum(c30), max(c58) FROM read_csv('wide.csv') GROUP BY 1 ORDER BY 1;
-- q07: quoted
SELECT city, max(name), min(born), sum(balance) FROM read_csv('quoted.csv')
GROUP BY 1 ORDER BY 1 LIMIT 10;
-- q08: the top rows
SELECT id, name FROM read_csv('quoted.csv') ORDER BY balance DESC, id LIMIT 10;
-- q09: beside long text
SELECT lang, avg(stars) FROM read_csv('reviews.csv') GROUP BY 1 ORDER BY 1;
-- q10: long text with quotes and line ends
SELECT stars, count(*) FROM read_csv('reviews.csv') WHERE review LIKE '%google%'
GROUP BY 1 ORDER BY 1;
