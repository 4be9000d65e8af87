-- Release 0.2.0 made nocase1.sdb from this.
PRAGMA page_size = 4096;
CREATE TABLE t(a COLLATE NOCASE, b, is_same AS (a = b));
CREATE INDEX by_a ON t(a DESC);
CREATE INDEX same ON t(b) WHERE a = b;
INSERT INTO t VALUES(char(97, 0, 122), char(65, 0, 98)), (char(97, 0, 98, 98), 'x'),
                    (char(97, 0, 97), 'y');
CREATE TABLE e(a, b);
CREATE UNIQUE INDEX joined ON e((a || char(0) || b) COLLATE NOCASE);
INSERT INTO e VALUES('a', 'b'), ('a', 'c');
CREATE TABLE w(n, k COLLATE NOCASE, v UNIQUE, data, PRIMARY KEY(n, k DESC)) WITHOUT ROWID;
INSERT INTO w VALUES(1, char(97, 0, 122), 1, zeroblob(17000)), (1, char(97, 0, 98, 98), 2, ''),
                    (1, 'b', 3, '');
CREATE TABLE clash(k PRIMARY KEY COLLATE NOCASE, v) WITHOUT ROWID;
INSERT INTO clash VALUES(char(97, 0, 98), 1), (char(97, 0, 99), 2);
