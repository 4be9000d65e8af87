-- SPDX-License-Identifier: Apache-2.0
-- Input for SQLite's shell, whose output is the same on sdb.
.echo on
CREATE TABLE author(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, born REAL);
CREATE TABLE book(title TEXT PRIMARY KEY, author REFERENCES author, cover BLOB) WITHOUT ROWID;
CREATE INDEX by_birth ON author(born DESC);
CREATE VIEW shelf AS SELECT title, name FROM book JOIN author ON id = author;
CREATE TRIGGER gone AFTER DELETE ON author BEGIN DELETE FROM book WHERE author = old.id; END;
.changes on
INSERT INTO author(name, born) VALUES('A, "one"', 1900.5), ('B''s', NULL);
INSERT INTO book VALUES('first', 1, x'41'), ('two' || char(10) || 'lines', 2, NULL);
.changes off
.tables
.indexes
.schema
.schema --indent book
.dump
.dump --preserve-rowids --data-only book
.sha3sum
.sha3sum --schema
.mode box
SELECT * FROM shelf ORDER BY 1;
.mode json
SELECT * FROM author;
.mode csv
.headers on
.once authors.csv
SELECT * FROM author;
.import authors.csv imported
.schema imported
.mode quote
SELECT * FROM imported;
.mode list
.parameter set :n 2
.parameter list
SELECT name FROM author WHERE id = :n;
.parameter clear
SELECT nowhere FROM author;
INSERT INTO author(name) VALUES('B''s');
SELECT sum(value), 'abc' REGEXP 'b+', decimal_sum(value), ieee754(2.5) FROM generate_series(1, 9);
SELECT name FROM fsdir('authors.csv');
SELECT DISTINCT candidate FROM completion('shel');
SELECT sum(ncell) FROM dbstat WHERE name = 'book';
.lint fkey-indexes
ANALYZE;
.fullschema
.selftest --init
.selftest
.archive -c authors.csv
.archive -t
.archive -c -f files.zip authors.csv
.archive -t -f files.zip
.backup backup.db
.clone clone.db
DELETE FROM author;
.restore backup.db
ATTACH ':memory:' AS aux;
.restore aux backup.db
SELECT count(*) FROM aux.shelf;
.vfsname
.open clone.db
SELECT count(*) FROM shelf;
.open --readonly backup.db
DELETE FROM author;
.open --deserialize backup.db
SELECT count(*) FROM shelf;
.open --new clone.db
.tables
