-- Release 0.3.0 made times2.sdb from this.
CREATE TABLE t(id INTEGER PRIMARY KEY, a TIMESTAMP, b TIMESTAMP, s TEXT) STRICT;
INSERT INTO t VALUES (1, '2024-05-01 10:00:00', '2024-05-01 10:00:00.000', '2024-05-01 10:00:00'),
                     (2, '2024-05-01 11:00:00', '2024-05-01 12:00:00', '');
CREATE INDEX changed ON t(nullif(a, b));
CREATE INDEX later ON t(greatest(a, b));
CREATE INDEX same ON t(id) WHERE nullif(a, b) IS NULL;
CREATE INDEX as_text ON t(id) WHERE b = trim(s);
CREATE TABLE g(a TIMESTAMP, b TIMESTAMP, is_same INTEGER AS (nullif(a, b) IS NULL),
               CHECK (nullif(a, b) IS NOT NULL)) STRICT;
CREATE INDEX by_same ON g(is_same);
INSERT INTO g SELECT a, b FROM t;
CREATE TABLE d(p DECIMAL(8, 2), x BLOB, is_greater INTEGER AS (p > x)) STRICT;
INSERT INTO d VALUES (9.5, x'00');
CREATE TABLE other(p DECIMAL(8, 2), flag BOOLEAN, s TEXT) STRICT;
INSERT INTO other VALUES (9.5, TRUE, '1.0');
CREATE INDEX chosen ON other(coalesce(zeroblob(1), p));
CREATE INDEX listed ON other(s) WHERE trim(s) IN (flag, NULL);
