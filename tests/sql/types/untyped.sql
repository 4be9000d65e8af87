-- Release 0.2.0 wrote untyped.db from this script. Its stored expressions ignore the column types.
CREATE TABLE t(n INT, d DATE, ts TIMESTAMP, p DECIMAL(9, 2)) STRICT;
CREATE INDEX by_day ON t(CAST(ts AS DATE));
CREATE INDEX by_total ON t(p * n);
CREATE INDEX late ON t(n) WHERE d > '2024-2-1';
INSERT INTO t VALUES (1, '2024-01-31', '2024-01-31 10:00', 9.5), (2, '2024-03-16', '2024-03-16', 50);
CREATE TABLE g(d DATE, due ANY AS (d + 30), year INT AS (CAST(d AS INTEGER))) STRICT;
CREATE TABLE c(d DATE, due ANY AS (d + 30)) STRICT, ENGINE = COLUMN;
INSERT INTO g VALUES ('2024-01-31');
INSERT INTO c VALUES ('2024-01-31');
VACUUM;
