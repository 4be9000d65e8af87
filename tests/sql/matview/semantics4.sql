-- Release 0.4.0 made semantics4.sdb from this script, with --page-size 4K.
CREATE TABLE visit(at);
INSERT INTO visit VALUES ('2024-01-31 10:00:00'), ('2024-02-01 10:00:00');
CREATE MATERIALIZED VIEW january AS
    SELECT count(*) FROM visit WHERE time_bucket('1 day', at) <= '2024-01-31';
PRAGMA dialect = standard;
CREATE TABLE item(id INT, shown BOOLEAN, size INT);
INSERT INTO item VALUES (1, NULL, 5), (2, true, 50), (3, false, 7);
-- These rows differ now.
CREATE MATERIALIZED VIEW listed AS SELECT id FROM item WHERE coalesce(shown, 'true');
-- These may differ, but do not.
CREATE MATERIALIZED VIEW large AS SELECT id FROM item WHERE size > '30';
CREATE MATERIALIZED VIEW snapshot REFRESH ON DEMAND AS
    SELECT id FROM item WHERE coalesce(shown, 'true');
-- The generated column differs. ALTER TABLE gives the table a higher number than its view.
CREATE TABLE shelf(id INT);
CREATE TABLE stock(id INT, sold BOOLEAN, gone INT AS (CASE WHEN coalesce(sold, 'true') THEN 1 END));
INSERT INTO shelf VALUES (1);
INSERT INTO stock(id) VALUES (1), (2);
CREATE MATERIALIZED VIEW missing AS SELECT count(gone) FROM shelf JOIN stock USING (id);
CREATE TABLE part(id INT, code BLOB);
INSERT INTO part VALUES (1, 'a'), (2, 'b');
CREATE MATERIALIZED VIEW doubled AS SELECT code || code, count(*) FROM part GROUP BY 1;
ALTER TABLE part ADD CONSTRAINT one UNIQUE (id);
CREATE TABLE note(size INT);
CREATE MATERIALIZED VIEW total AS SELECT sum(size) FROM note WHERE size > 0;
