-- SPDX-License-Identifier: Apache-2.0
-- Writes through the stored schema: defaults, AUTOINCREMENT, triggers and foreign key actions.
PRAGMA integrity_check;
PRAGMA foreign_keys = ON;
INSERT INTO people(name, city) VALUES('Gus', 'Oslo') RETURNING *;
INSERT INTO adults(name) VALUES('Hal');
UPDATE people SET age = age + 1 WHERE id = 3;
DELETE FROM people WHERE id = 2;
INSERT INTO typed(i, price) VALUES('3', '9.5');
INSERT INTO events(kind) VALUES('kind1');
DELETE FROM mixed WHERE v IN (127, 0.5, 'text', x'0001');
ALTER TABLE altered ADD COLUMN later DEFAULT 5;
CREATE INDEX typed_day ON typed(day);
UPDATE files SET data = x'01', body = body || '!' WHERE size = 16384;
DELETE FROM files WHERE size = 4096;

-- Each of these violates a stored constraint.
INSERT INTO people(name) VALUES('ANN');
INSERT INTO people(name) VALUES(NULL);
INSERT INTO people(name, age) VALUES('Ivy', -1);
DELETE FROM people WHERE id = 1;
INSERT INTO pets VALUES(1, 'Rex', 'new');
INSERT INTO pets VALUES(1, 'New', 'a');
INSERT INTO pets VALUES(99, 'Stray', NULL);
INSERT INTO typed(i) VALUES('text');

PRAGMA integrity_check;
