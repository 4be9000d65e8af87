-- Release 0.1.0 wrote semantics0_kept.db from this script, with TZ=JST-9.
CREATE TABLE parent(x, g AS (round(x, 1)) STORED UNIQUE, h AS (round(x, 1)) STORED);
CREATE TABLE child(r REFERENCES parent(g) ON DELETE CASCADE);
INSERT INTO parent VALUES(1.25), (1.3);
INSERT INTO child VALUES(1.2), (1.3);
CREATE TABLE zoned(x, shown AS (datetime(x, 'LocalTime')) STORED);
INSERT INTO zoned VALUES('2020-01-01');
