-- SPDX-License-Identifier: Apache-2.0
-- Reads every table and index of models.sql.
SELECT * FROM typed ORDER BY id;
SELECT id FROM typed INDEXED BY typed_span WHERE span > '100 minutes' ORDER BY span;
SELECT id FROM typed INDEXED BY typed_double WHERE price * 2 = 19;
SELECT * FROM names WHERE name = 'a' || char(0) || 'c';
SELECT * FROM large ORDER BY id;
SELECT name, seq FROM sqlite_sequence;
SELECT item, count(*), sum(n), sum(price), min(at), max(at) FROM sales GROUP BY item ORDER BY item;
SELECT * FROM sales WHERE n < 10 OR n > 1995 ORDER BY n;
SELECT * FROM cpu ORDER BY time;
SELECT * FROM notes ORDER BY id;
SELECT id FROM notes ORDER BY cosine_distance(embedding, '[1, 0.01, 0]') LIMIT 2;
SELECT id FROM notes WHERE notes MATCH 'tea OR 緑茶' ORDER BY id;
SELECT rowid, subject FROM mail WHERE mail MATCH 'tea' ORDER BY rowid;
SELECT name FROM places WHERE ST_DWithin(geom, ST_Point(2.3, 48.8), 50000) ORDER BY name;
SELECT id, doc ->> 'name', doc ->> '$.at.coordinates' FROM shops ORDER BY id;
SELECT id FROM doc_find('shops', '{"$text": {"$search": "cafe"}}') ORDER BY id;
SELECT id FROM doc_find('shops', '{"at": {"$geoWithin": {"$centerSphere": [[2, 48], 0.01]}}}');
SELECT name FROM doc_indexes('shops') ORDER BY name;
SELECT count(*) FROM doc_validator('shops');
SELECT first, born FROM cypher('MATCH (p:Person) RETURN p.first AS first, toString(p.born) AS born')
    ORDER BY first;
SELECT * FROM cypher('MATCH (:Person {first: "Ann", last: "Lee"})-[k]->(p)
                      RETURN p.first AS first, toString(k.length) AS length');
SELECT * FROM readings ORDER BY at;
SELECT n FROM readings WHERE at = '2024-01-31 10:00:00';
SELECT n FROM readings INDEXED BY readings_seen WHERE seen = '2024-01-31 10:00:00.500' ORDER BY n;
SELECT n FROM readings INDEXED BY readings_later WHERE max(at, seen) = '2024-01-31 11:00:00';
SELECT * FROM report ORDER BY rowid;
SELECT * FROM flag_totals ORDER BY flag;
SELECT * FROM typed_count;
SELECT * FROM posts ORDER BY id;
SELECT * FROM halves ORDER BY id;
SELECT * FROM samples ORDER BY id;
SELECT id FROM prices WHERE price > 5 ORDER BY price;
SELECT id, iif(id = 2, NULL, n), total, total * 3 FROM orders ORDER BY id;
SELECT name, ST_AsText(geom) FROM stops ORDER BY name;
SELECT * FROM waves ORDER BY time;
SELECT * FROM visits ORDER BY id;
SELECT id FROM angles INDEXED BY angles_cos WHERE sin(x) > 0.1 AND cos(x) > 0 ORDER BY id;
SELECT id FROM angles
    WHERE sin(x) > 0.1 AND ST_DWithin(ST_Centroid(geom), ST_Point(0, 0), 5) ORDER BY id;
SELECT round(c, 3), n FROM cosines ORDER BY 1;
SELECT * FROM adult_visits ORDER BY id;
