-- SPDX-License-Identifier: Apache-2.0
-- Writes to every table of models.sql.
PRAGMA integrity_check;
UPDATE typed SET day = '2024-03-01', span = '3 days' WHERE id = 2;
INSERT INTO large(data) VALUES(x'03') RETURNING id;
UPDATE sales SET price = '1.50' WHERE n = 2;
INSERT INTO cpu VALUES('2024-01-03 00:00:00', 'host1', 0.5, 'idle', 1);
UPDATE notes SET body = 'white tea', embedding = '[1, 0.01, 0]' WHERE id = 11;
DELETE FROM mail WHERE rowid = 1;
INSERT INTO places VALUES('Orly', ST_Point(2.39, 48.74));
INSERT INTO shops(doc) VALUES('{"_id": 3, "name": "Cafe Est"}');
SELECT first FROM cypher('CREATE (p:Person {first: "Di", last: "Orr"}) RETURN p.first AS first');
UPDATE readings SET seen = '2024-02-01 00:00:00.0' WHERE at = '2024-01-31 12:00:00.1';
INSERT INTO report VALUES('average', '4.625');
REFRESH MATERIALIZED VIEW typed_count;
PRAGMA dialect = standard;
INSERT INTO posts(score, tags) VALUES(3.75, ['new']) RETURNING id;
UPDATE samples SET points = [7] WHERE id = 2;
INSERT INTO waves VALUES('2024-01-31 11:00:00', 'pier', [3]);
PRAGMA dialect = sqlite;
UPDATE typed SET price = '20.00' WHERE id = 2;
DELETE FROM orders WHERE id = 2;
INSERT INTO orders(doc, total) VALUES('{"n": 3}', 1.005);
INSERT INTO stops VALUES('Sud', ST_Point(3, 4));

-- From 0.6.0 on.
UPDATE visits SET who = '{"name": "Bob", "age": 61}' WHERE id = 2;
DELETE FROM angles WHERE id = 1;
UPDATE angles SET x = 0.5 WHERE id = 3;

-- Each of these violates a stored constraint.
INSERT INTO typed(id, clock) VALUES(9, 'never');
INSERT INTO readings VALUES('2024-01-31 11:00:00.000', NULL, 9);
INSERT INTO names VALUES('a' || char(0) || 'c', NULL);
INSERT INTO notes VALUES(9, 'short', '[1, 2]');
INSERT INTO shops(doc) VALUES('{"_id": 9, "name": 9}');

PRAGMA integrity_check;
