-- Release 0.7.0 made semantics7.sdb from this.
CREATE TABLE event(at TEXT, shift TEXT CHECK (date(at, shift) IS NOT NULL));
CREATE INDEX event_day ON event(date(at, shift));
INSERT INTO event VALUES ('2024-05-01 10:00', '+1 day');
CREATE VIRTUAL TABLE stored USING fts5(note, x);
CREATE VIRTUAL TABLE stored4 USING fts4(note, x, tokenize=unicode61);
INSERT INTO stored(rowid, note, x) VALUES (3, 'great' || char(0x1f970), 0.1 + 0.2);
INSERT INTO stored4(docid, note, x) SELECT rowid, * FROM stored;
