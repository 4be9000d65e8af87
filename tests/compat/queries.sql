-- SPDX-License-Identifier: Apache-2.0
-- Reads every table, view and index. A listing shows each row after its statement's number.
-- PRAGMA integrity_check is in change.sql: it makes a checkpoint, which would empty the log.
PRAGMA user_version;
PRAGMA application_id;
SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY name;
SELECT name, seq FROM sqlite_sequence ORDER BY name;
SELECT tbl, idx, stat FROM sqlite_stat1 ORDER BY tbl, idx;
SELECT * FROM people ORDER BY id;
SELECT * FROM pets ORDER BY owner, name;
SELECT rowid, * FROM typed ORDER BY rowid;
SELECT rowid, * FROM mixed ORDER BY rowid;
SELECT * FROM events ORDER BY id;
SELECT rowid, * FROM audit ORDER BY rowid;
SELECT rowid, * FROM altered ORDER BY rowid;
SELECT * FROM adults ORDER BY id;
SELECT id FROM people WHERE name = 'BOB';
SELECT id FROM people INDEXED BY people_city WHERE city = 'Oslo' ORDER BY id;
SELECT id FROM people INDEXED BY people_descending WHERE age < 40 ORDER BY age DESC, city;
SELECT id FROM people INDEXED BY people_partial WHERE age > 30 ORDER BY id;
SELECT id FROM people INDEXED BY people_expression WHERE upper(city) = 'LIMA' ORDER BY id;
SELECT id FROM people INDEXED BY people_rtrim WHERE city COLLATE RTRIM = 'Lima  ' ORDER BY id;
SELECT id FROM people INDEXED BY people_generated WHERE twice = 122;
SELECT name FROM pets WHERE tag = 'a';
SELECT owner FROM pets INDEXED BY pets_name WHERE name = 'Rex' ORDER BY owner;
SELECT i FROM typed INDEXED BY typed_price WHERE price = '9.50';
SELECT rowid FROM mixed INDEXED BY mixed_v WHERE v > -1e30 ORDER BY v;
SELECT id FROM events INDEXED BY events_kind WHERE kind = 'kind1' ORDER BY id;
SELECT * FROM codes ORDER BY code;
SELECT code FROM codes WHERE label = 'Peru';
SELECT * FROM files ORDER BY name;
SELECT i FROM typed WHERE date(day, 'end of month') = '2024-02-29';
