-- Release 0.6.0 made semantics6.sdb from this. It indexed the first 15 digits of each real.
CREATE TABLE c(id INTEGER PRIMARY KEY, note, x REAL);
INSERT INTO c VALUES (1, 'sum', 0.1 + 0.2), (2, 'clock', 1700000000.123456),
    (3, 'great' || char(0x1f970), 0.5), (4, 'large', 1e15), (5, 'omitted', 0.1 + 0.2);
CREATE INDEX c_text ON c USING fulltext(note, x);
CREATE VIRTUAL TABLE stored USING "FTS5"(note, x);
CREATE VIRTUAL TABLE stored4 USING fts4(note, x, languageid=language);
CREATE VIRTUAL TABLE external USING fts5(note, x, content=c, content_rowid=id);
CREATE VIRTUAL TABLE contentless USING fts5(note, x, content='');
CREATE VIRTUAL TABLE orphan USING fts5(note, x, content=dropped);
CREATE VIRTUAL TABLE exact USING fts5(note, x);
INSERT INTO stored(rowid, note, x) SELECT * FROM c WHERE id < 5;
INSERT INTO stored4(docid, note, x) SELECT * FROM c WHERE id < 5;
INSERT INTO external(rowid, note, x) SELECT * FROM c WHERE id < 5;
INSERT INTO contentless(rowid, note, x) SELECT * FROM c WHERE id < 5;
INSERT INTO orphan(rowid, note, x) SELECT * FROM c WHERE id = 3;
INSERT INTO exact(rowid, note, x) SELECT * FROM c WHERE id = 3;
CREATE TABLE event(at TEXT, shift TEXT);
CREATE INDEX event_day ON event(date(at, shift));
INSERT INTO event VALUES ('2024-05-01 10:00', '+1 day');
