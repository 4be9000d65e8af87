-- The contents of semantics0.db, written by sdb at commit 7ec34db (semantics version 0):
-- this script ran through Python's sqlite3 module on sdb's libsqlite3.so.0, with a deterministic
-- function one() that returns 1.
-- semantics1.db is a copy that version 1 has migrated, by running: SELECT 1; VACUUM

-- An expression index, a partial index, and one that no change affects.
CREATE TABLE price(id INTEGER PRIMARY KEY, x REAL, note TEXT);
CREATE INDEX price_rounded ON price(round(x, 1));
CREATE INDEX price_partial ON price(id) WHERE note LIKE 'a';
CREATE INDEX price_lower ON price(lower(note));
INSERT INTO price VALUES(1, 1.25, 'a' || char(0) || 'b'), (2, 1.2, 'a'), (3, 7, 'c');

-- Generated columns: virtual, stored, derived from another, and dependent on the clock.
CREATE TABLE due(k TEXT PRIMARY KEY, day TEXT, next AS (date(day, '+1 month')),
    month AS (next || '') STORED, made AS (strftime('%Y-%m-%d %H:%M:%f', 'now')) STORED,
    made_copy) WITHOUT ROWID, ENGINE = LSM;
CREATE INDEX due_month ON due(month);
INSERT INTO due(k, day) VALUES('a', '2021-04-31'), ('b', '2021-01-05');
UPDATE due SET made_copy = strftime('%Y-%m-%d %H:%M:%f', 'now');
CREATE TRIGGER due_frozen BEFORE UPDATE ON due BEGIN SELECT RAISE(ABORT, 'trigger ran'); END;

-- UNIQUE keys that collide under version 1: of an index, and of a column's constraint.
CREATE TABLE clash(id INTEGER PRIMARY KEY, x REAL, note TEXT);
CREATE UNIQUE INDEX clash_rounded ON clash("ROUND"(x, 1));
INSERT INTO clash(id, x) VALUES(1, 1.25), (2, 1.3), (3, 5), (4, NULL), (5, NULL);
CREATE TABLE clash_column(x REAL, r AS /* rounded */ (round(x, 1)) UNIQUE);
INSERT INTO clash_column VALUES(1.25), (1.3);

-- An index that needs a user-defined function.
CREATE TABLE custom(x REAL);
CREATE UNIQUE INDEX custom_rounded ON custom(round(x, 1), one());
INSERT INTO custom VALUES(1.25);

VACUUM;
