-- SPDX-License-Identifier: Apache-2.0
-- The data models, and the SQL types and row formats that are new in 0.3.0 and later.
CREATE TABLE typed(
    id INTEGER PRIMARY KEY, day DATE, clock TIME, instant TIMESTAMPTZ, span INTERVAL,
    price DECIMAL(8, 2), flag BOOLEAN, note TEXT,
    due GENERATED ALWAYS AS (day + 30) STORED) TYPED;
CREATE INDEX typed_span ON typed(span);
CREATE INDEX typed_double ON typed(price * 2);
INSERT INTO typed VALUES
    (1, '2024-02-29', '12:34:56', '2024-02-29 12:00:00+02', '1 day', '9.50', 1, 'one'),
    (2, '1970-01-01', '00:00:00', '1970-01-01 00:00:00+00', '90 minutes', '-0.25', 0, 2);

-- A NOCASE key with a NUL, and a row that is large enough to have block checksums.
CREATE TABLE names(name TEXT PRIMARY KEY COLLATE NOCASE, data BLOB) WITHOUT ROWID;
INSERT INTO names VALUES('A' || char(0) || 'b', x'01');
CREATE TABLE large(id INTEGER PRIMARY KEY AUTOINCREMENT, data BLOB);
INSERT INTO large(data) VALUES(zeroblob(17000));

-- Column format 2: timestamps and decimals are stored as integers.
CREATE TABLE sales(n INTEGER, at TIMESTAMP, price DECIMAL(8, 2), item TEXT)
    STRICT, ENGINE = COLUMN;
INSERT INTO sales
    SELECT value, datetime(1704067200 + value * 60, 'unixepoch'), (value % 50) || '.25',
           'item' || (value % 3)
    FROM generate_series(1, 2000);

-- Series format 2: a string metric and a tag that is not TEXT.
CREATE TABLE cpu(time TIMESTAMP, host TEXT, usage REAL, state STRING, core INTEGER,
    PRIMARY KEY(host, core, time)) ENGINE = SERIES;
INSERT INTO cpu
    SELECT datetime(1704067200 + value * 10, 'unixepoch'), 'host' || (value % 2), value / 4.0,
           'state' || (value % 3), value % 2
    FROM generate_series(1, 40);

CREATE TABLE notes(id INTEGER PRIMARY KEY, body TEXT, embedding VECTOR(3));
INSERT INTO notes VALUES(1, 'green tea', '[1, 0, 0]'), (2, '東京の緑茶', '[0, 1, 0]');
INSERT INTO notes
    SELECT value, 'note', json_array(value % 7, value % 11, value) FROM generate_series(10, 200);
CREATE INDEX notes_near ON notes USING vector(embedding);
CREATE INDEX notes_words ON notes USING fulltext(body);
CREATE VIRTUAL TABLE mail USING fts4(subject);
INSERT INTO mail VALUES('tea at five'), ('coffee at six');

CREATE TABLE places(name TEXT, geom geography);
CREATE INDEX places_geom ON places USING spatial(geom);
INSERT INTO places VALUES('Paris', ST_Point(2.35, 48.85)), ('Oslo', ST_Point(10.75, 59.91));

-- Collection format 2: a validator, a text index and a 2dsphere index.
CREATE VIRTUAL TABLE shops USING collection;
INSERT INTO shops(command, doc) VALUES('set_validator', '{"name": {"$type": "string"}}');
INSERT INTO shops(command, doc) VALUES('create_index', '{"key": {"name": "text"}}');
INSERT INTO shops(command, doc) VALUES('create_index', '{"key": {"at": "2dsphere"}}');
INSERT INTO shops(doc)
    VALUES('{"_id": 1, "name": "Café Nord", "at": {"type": "Point", "coordinates": [2, 48]}}');

-- Graph format 2: a temporal property and a composite index.
SELECT * FROM cypher('CREATE INDEX person_name FOR (p:Person) ON (p.first, p.last)');
SELECT * FROM cypher('CREATE (:Person {first: "Ann", last: "Lee", born: date("1990-05-17")})
    -[:KNOWS {length: duration("P2Y")}]->(:Person {first: "Bob", last: "Ray"})');

-- From 0.4.0 on: keys that ignore the trailing zeros of a TIMESTAMP, and an UNCHECKED table.
CREATE TABLE readings(at TIMESTAMP PRIMARY KEY, seen TIMESTAMP, n INTEGER) STRICT, WITHOUT ROWID;
CREATE INDEX readings_seen ON readings(seen DESC);
CREATE INDEX readings_later ON readings(max(at, seen));
INSERT INTO readings VALUES('2024-01-31 10:00:00.000', '2024-01-31 10:00:00.50', 1),
    ('2024-01-31 11:00:00', '2024-01-31 10:00:00.5', 2);
CREATE TABLE report AS SELECT day, price FROM typed;
INSERT INTO report VALUES('total', '9.25');

-- Materialized views that are kept current, and refreshed on demand.
CREATE MATERIALIZED VIEW flag_totals AS
    SELECT flag, count(*) AS n, sum(price) AS total, max(price) AS highest FROM typed GROUP BY flag;
CREATE MATERIALIZED VIEW typed_count REFRESH ON DEMAND AS SELECT count(*) AS n FROM typed;

-- Definitions in the standard dialect, with lists and structs.
PRAGMA dialect = standard;
CREATE TABLE posts(id SERIAL PRIMARY KEY, score NUMERIC(4, 1), tags TEXT[],
    author STRUCT(name TEXT, born DATE));
CREATE VIEW halves AS SELECT id, id / 2 AS half, tags[1] AS tag, author.born AS born FROM posts;
CREATE TABLE samples(id INT, points INT[]) ENGINE = COLUMN;
INSERT INTO posts(score, tags, author)
    VALUES(1.25, ['sql', 'c'], {'name': 'a', 'born': '1990-04-01'});
INSERT INTO samples VALUES(1, [1, 2, NULL]), (2, []), (3, NULL);
PRAGMA dialect = sqlite;

-- From 0.5.0 on, with feature bit 17: an index on a materialized view, a standard column in an
-- older table, a VIRTUAL column that failed for an old row, geometry in a STRICT table, and a list
-- in a series.
CREATE MATERIALIZED VIEW prices AS SELECT id, price FROM typed;
CREATE INDEX prices_price ON prices(price);
CREATE TABLE orders(id INTEGER PRIMARY KEY, doc TEXT);
INSERT INTO orders VALUES(1, '{"n": 1}'), (2, 'no JSON');
ALTER TABLE orders ADD COLUMN n AS (doc ->> 'n');
CREATE TABLE stops(name TEXT, geom geometry) STRICT;
INSERT INTO stops VALUES('Nord', ST_Point(1, 2));
PRAGMA dialect = standard;
ALTER TABLE orders ADD COLUMN total DECIMAL(8, 2) DEFAULT 9.5;
CREATE TABLE waves(time TIMESTAMP, site TEXT, heights INT[], PRIMARY KEY(site, time))
    ENGINE = SERIES;
INSERT INTO waves VALUES('2024-01-31 10:00:00', 'pier', [1, 2]);
PRAGMA dialect = sqlite;

-- From 0.6.0 on. Feature bit 19: an index that reads JSON by its shape. Feature bit 21: a view that
-- records its input rows, and partial indexes with locators and marks.
PRAGMA dialect = standard;
CREATE TABLE visits(id INT PRIMARY KEY, who /* sdb:shape STRUCT(name TEXT, age BIGINT) */ JSON);
CREATE INDEX visits_age ON visits((who.age));
CREATE VIEW adult_visits AS SELECT id, who.name AS name FROM visits WHERE who.age > 20;
INSERT INTO visits VALUES(1, '{"name": "Ann", "age": 34}'), (2, '{"name": "Bob"}');
PRAGMA dialect = sqlite;
CREATE TABLE angles(id INTEGER PRIMARY KEY, x REAL, geom geometry);
CREATE INDEX angles_cos ON angles(cos(x)) WHERE sin(x) > 0.1;
CREATE INDEX angles_geom ON angles USING spatial(ST_Centroid(geom)) WHERE sin(x) > 0.1;
CREATE MATERIALIZED VIEW cosines AS SELECT cos(x) AS c, count(*) AS n FROM angles GROUP BY 1;
INSERT INTO angles VALUES(1, 1, ST_Point(1, 1)), (2, 1, ST_Point(2, 2)), (3, 4, ST_Point(3, 3));

-- Moves the new rows of column and series tables into their compact formats.
VACUUM;
