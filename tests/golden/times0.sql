-- Release 0.3.0 made times0.sdb from this.
CREATE TABLE note(id INTEGER PRIMARY KEY, name TEXT UNIQUE, at TIMESTAMP) STRICT;
INSERT INTO note VALUES (1, 'a', '2024-05-01 10:00:00.000');
