-- SPDX-License-Identifier: Apache-2.0
-- Every kind of table, index, view and trigger that a database can store.
PRAGMA user_version = 7;
PRAGMA application_id = 1234;
CREATE TABLE people(
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    name TEXT NOT NULL COLLATE NOCASE UNIQUE,
    age INT DEFAULT (6 * 7) CHECK(age >= 0),
    city TEXT,
    twice INT GENERATED ALWAYS AS (age * 2) STORED,
    initial TEXT GENERATED ALWAYS AS (substr(name, 1, 1)) VIRTUAL);
CREATE INDEX people_city ON people(city);
CREATE INDEX people_descending ON people(age DESC, city);
CREATE INDEX people_partial ON people(age) WHERE age > 30;
CREATE INDEX people_expression ON people(upper(city));
CREATE INDEX people_rtrim ON people(city COLLATE RTRIM);
CREATE INDEX people_generated ON people(twice);
CREATE TABLE pets(
    owner INT REFERENCES people ON DELETE CASCADE,
    name TEXT,
    tag TEXT UNIQUE,
    PRIMARY KEY(owner, name DESC)) WITHOUT ROWID;
CREATE INDEX pets_name ON pets(name);
CREATE TABLE codes(code TEXT PRIMARY KEY, label TEXT UNIQUE) WITHOUT ROWID;
CREATE TABLE typed(
    i INT, r REAL, t TEXT, b BLOB, a ANY, flag BOOLEAN, day DATE, moment TIMESTAMP,
    price DECIMAL(20, 2), id UUID) STRICT;
CREATE INDEX typed_price ON typed(price);
CREATE TABLE mixed(v);
CREATE INDEX mixed_v ON mixed(v);
CREATE TABLE events(id INTEGER PRIMARY KEY, kind TEXT) ENGINE = LSM;
CREATE UNIQUE INDEX events_kind ON events(kind, id);
CREATE TABLE audit(what TEXT);
CREATE TABLE first_name(a, b, c);
CREATE VIEW adults(id, name) AS SELECT id, name FROM people WHERE age >= 18;
CREATE TRIGGER people_keep BEFORE DELETE ON people WHEN old.id = 1
    BEGIN SELECT RAISE(ABORT, 'person 1 must stay'); END;
CREATE TRIGGER people_audit AFTER UPDATE OF age ON people
    BEGIN INSERT INTO audit VALUES(old.name || ' is now ' || new.age); END;
CREATE TRIGGER adults_insert INSTEAD OF INSERT ON adults
    BEGIN INSERT INTO people(name) VALUES(new.name); END;

INSERT INTO people(name, age, city) VALUES
    ('Ann', 34, 'Oslo'), ('bob', 17, 'oslo '), ('Çelik', 61, NULL), ('Dora', 25, 'Lima'),
    ('Eve', 40, 'Oslo');
DELETE FROM people WHERE name = 'Eve';
UPDATE people SET age = 35 WHERE id = 1;
INSERT INTO pets VALUES(1, 'Rex', 'a'), (1, 'Tom', NULL), (2, 'Rex', NULL), (4, 'Kit', 'b');
INSERT INTO codes VALUES('no', 'Norway'), ('pe', 'Peru');
INSERT INTO typed VALUES
    (1, 1.5, 'one', x'00ff', '01', 1, '2024-02-29', '2024-02-29 12:34:56',
        '123456789012345678.91', '0190f0a0-1234-7abc-8def-0123456789ab'),
    (-1, -2.25, '', x'', 2.5, 0, '1970-01-01', '1970-01-01 00:00:00', '9.50', NULL);
INSERT INTO mixed VALUES
    (NULL), (0), (1), (-1), (127), (-32769), (4294967296), (9223372036854775807),
    (-9223372036854775807 - 1), (0.5), (-1234.25), (1e20), (9e999), (''), ('text'),
    ('a' || char(0) || 'b'), (hex(zeroblob(3000))), (x''), (x'0001'), (zeroblob(20000));
INSERT INTO events SELECT value, 'kind' || (value % 3) FROM generate_series(1, 20);

-- The stored row predates the added column.
INSERT INTO first_name VALUES(1, 2, 3);
ALTER TABLE first_name RENAME TO altered;
ALTER TABLE altered DROP COLUMN b;
ALTER TABLE altered RENAME COLUMN c TO renamed;
ALTER TABLE altered ADD COLUMN added DEFAULT 'default';
ANALYZE;

-- From 0.5.0 on, values of 4 KiB or more are in chunks. The LSM table has a key that is no rowid.
CREATE TABLE files(name TEXT PRIMARY KEY, body TEXT, data BLOB, size INT)
    WITHOUT ROWID, ENGINE = LSM;
INSERT INTO files
    SELECT 'file' || value, printf('%.*c', value, 't') || 'end', zeroblob(value), value
    FROM json_each('[4092, 4096, 16384, 40000]');
