-- SPDX-License-Identifier: Apache-2.0
-- Changes to the tables of models.sql that a crash leaves in the log.
INSERT INTO typed VALUES(3, '2000-01-01', '23:59:59', NULL, '2 hours', '100.00', 1, NULL);
INSERT INTO large(data) VALUES(x'02');
DELETE FROM sales WHERE n = 7;
INSERT INTO sales VALUES(2001, '2025-01-01 00:00:00', '0.75', 'late');
INSERT INTO cpu VALUES('2024-01-02 00:00:00', 'host0', 99.5, 'busy', 0);
INSERT INTO notes VALUES(3, 'black tea', '[0.9, 0.1, 0]');
DELETE FROM notes WHERE id = 10;
INSERT INTO mail VALUES('more tea');
INSERT INTO places VALUES('Versailles', ST_Point(2.13, 48.8));
INSERT INTO shops(doc)
    VALUES('{"_id": 2, "name": "Cafe Sud", "at": {"type": "Point", "coordinates": [5, 43]}}');
SELECT * FROM cypher('CREATE (:Person {first: "Cy", last: "Lee", born: date("2001-02-03")})');
INSERT INTO readings VALUES('2024-01-31 12:00:00.10', NULL, 3);
PRAGMA dialect = standard;
INSERT INTO posts(score, tags) VALUES(2, ['log']);
PRAGMA dialect = sqlite;
INSERT INTO visits VALUES(3, '{"age": 17}');
INSERT INTO angles VALUES(4, 2, ST_Point(4, 4));
