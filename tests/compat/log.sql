-- SPDX-License-Identifier: Apache-2.0
-- Changes that a crash leaves in the log, and a backup in the archive.
PRAGMA user_version = 8;
BEGIN;
INSERT INTO adults(name) VALUES('Finn');
UPDATE people SET age = 18, city = 'Rome' WHERE id = 2;
INSERT INTO pets VALUES(3, 'Ace', 'c');
DELETE FROM events WHERE id % 5 = 0;
COMMIT;
BEGIN;
DELETE FROM mixed;
ROLLBACK;
DROP TABLE altered;
CREATE TABLE altered(x TEXT PRIMARY KEY, y);
INSERT INTO altered VALUES('recreated', 1);
CREATE INDEX audit_what ON audit(what);
UPDATE files SET body = body || ' changed' WHERE size = 16384;
UPDATE files SET name = 'renamed' WHERE size = 40000;
