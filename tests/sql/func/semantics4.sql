-- The contents of semantics4.db, written by release 0.4.0: sdb semantics4.db <semantics4.sql
-- That release computes NULL for these modifiers, and ends a format at %J.
CREATE TABLE bill(id INTEGER PRIMARY KEY, day, due AS (date(day, 'end of month')));
CREATE TABLE note(id INTEGER PRIMARY KEY, day, body);
CREATE INDEX note_week ON note(date(day, 'weekday -1'));
CREATE INDEX note_json ON note(format('%J', body));
INSERT INTO bill VALUES(1, '2024-02-06');
INSERT INTO note VALUES(1, '2024-03-06', 'a"b'), (2, '2024-03-11', 'c');
CREATE TABLE task(id INTEGER PRIMARY KEY, day, rule, due AS (date(day, rule)));
CREATE INDEX task_rule ON task(strftime('%d', day, rule));
INSERT INTO task VALUES(1, '2024-02-06', 'end of month');
