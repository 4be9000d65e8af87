/* SPDX-License-Identifier: Apache-2.0 */
/* The SQL of the training: the records of a harbor, with every common kind of statement.
 *
 * A parameter's name chooses its value (value_of in train.c). :n counts the repetitions of a step,
 * :id is a random vessel, and :nth_name and :name are the names that belong to those two. */
#include "build-aux/profile/train.h"

const struct train_step train_steps[] = {
    {TRAIN_ONCE, 1,
     "CREATE TABLE harbor(id INTEGER PRIMARY KEY, name TEXT NOT NULL COLLATE NOCASE, parent INT);"
     "CREATE TABLE vessel(id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE,"
     " home INTEGER, tons REAL CHECK (tons >= 0), calls INTEGER NOT NULL DEFAULT 0, note TEXT);"
     "CREATE TABLE visit(id INTEGER PRIMARY KEY AUTOINCREMENT,"
     " vessel INTEGER NOT NULL REFERENCES vessel(id) ON DELETE CASCADE, harbor INTEGER,"
     " arrived INTEGER, fee REAL, cargo TEXT);"
     "CREATE INDEX visit_vessel ON visit(vessel, arrived);"
     "CREATE TABLE signal(time INTEGER, vessel INTEGER, speed REAL, raw BLOB, remark TEXT);"
     "CREATE TABLE berth(harbor INTEGER, name TEXT, uses INTEGER, PRIMARY KEY (name, harbor))"
     " WITHOUT ROWID;"
     "CREATE TABLE flag(name TEXT PRIMARY KEY, value);"
     "CREATE TABLE manifest(id INTEGER PRIMARY KEY, body TEXT);"
     "CREATE TABLE scan(id INTEGER PRIMARY KEY, title TEXT, image BLOB);"
     "CREATE VIEW stay AS SELECT v.id, v.name, i.harbor, i.fee, i.arrived FROM vessel v"
     " JOIN visit i ON i.vessel = v.id;"
     "WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 50)"
     " INSERT INTO harbor SELECT i, 'Harbor ' || i, nullif(i / 3, 0) FROM n"},

    /* ---- small writes, in large transactions and alone ---- */
    {TRAIN_BATCH, TRAIN_ROWS,
     "INSERT INTO vessel(id, name, home, tons, note) VALUES (:n, :nth_name, :few, :real, :note)"},
    {TRAIN_BATCH, 30000, "INSERT INTO signal VALUES (:time, :id, :real, :bytes, :note)"},
    {TRAIN_BATCH, 12000,
     "INSERT INTO visit(vessel, harbor, arrived, fee, cargo)"
     " VALUES (:id, :few, :time, :real, :text)"},
    {TRAIN_BATCH, 15000, "UPDATE vessel SET tons = :real, calls = calls + 1 WHERE id = :id"},
    {TRAIN_BATCH, 6000, "UPDATE vessel SET note = :note WHERE name = :name"},
    {TRAIN_BATCH, 4000, "UPDATE visit SET arrived = :time WHERE id = :id"},
    {TRAIN_BATCH, 10000,
     "INSERT INTO berth VALUES (:id % 2, :name, 1)"
     " ON CONFLICT (name, harbor) DO UPDATE SET uses = uses + excluded.uses"},
    {TRAIN_BATCH, 8000,
     "INSERT OR IGNORE INTO flag VALUES (:name, 0); SELECT value FROM flag WHERE name = :name;"
     "UPDATE flag SET value = :few WHERE name = :name"},
    {TRAIN_BATCH, 6000, "INSERT OR REPLACE INTO flag VALUES (:name, :text)"},
    {TRAIN_BATCH, 6000,
     "DELETE FROM flag WHERE name = :name; DELETE FROM signal WHERE rowid = :id"},
    {TRAIN_BATCH, 3000, "DELETE FROM visit WHERE id = :id"},
    {TRAIN_AUTOCOMMIT, 3000,
     "INSERT INTO signal VALUES (:time, :id, :real, NULL, :text);"
     "UPDATE vessel SET calls = calls + 1 WHERE id = :id; DELETE FROM berth WHERE name = :name"},
    {TRAIN_ONCE, 1,
     "CREATE TRIGGER arrive AFTER INSERT ON visit WHEN new.fee > 100 BEGIN"
     " UPDATE vessel SET calls = calls + 1 WHERE id = new.vessel; END;"
     "CREATE TRIGGER correct BEFORE UPDATE OF fee ON visit BEGIN"
     " SELECT RAISE(ABORT, 'negative fee') WHERE new.fee < 0;"
     " INSERT INTO signal(vessel, speed) VALUES (old.vessel, new.fee - old.fee); END"},
    {TRAIN_AUTOCOMMIT, 2500,
     "BEGIN IMMEDIATE; SELECT tons, home FROM vessel WHERE id = :id;"
     "INSERT INTO visit VALUES (NULL, :id, :few, :time, :real, :text) RETURNING id;"
     "UPDATE visit SET fee = fee + 1 WHERE vessel = :id; COMMIT"},
    {TRAIN_BATCH, 4000, "INSERT INTO visit VALUES (NULL, :id, :few, :time, :real, :text)"},
    {TRAIN_BATCH, 1500,
     "SAVEPOINT trial; DELETE FROM vessel WHERE id = :id; ROLLBACK TO trial;"
     "INSERT INTO flag VALUES (:name, :real) ON CONFLICT DO NOTHING; RELEASE trial"},
    {TRAIN_AUTOCOMMIT, 500, "BEGIN; DELETE FROM visit WHERE vessel = :id; ROLLBACK"},

    /* ---- small reads ---- */
    {TRAIN_BATCH, 20000, "SELECT name, home, tons, note FROM vessel WHERE id = :id"},
    {TRAIN_BATCH, 8000,
     "SELECT id, calls FROM vessel WHERE name = :name; SELECT uses FROM berth WHERE name = :name"},
    {TRAIN_AUTOCOMMIT, 8000,
     "SELECT * FROM vessel WHERE id = :id; SELECT value FROM flag WHERE name = :name;"
     "SELECT arrived, cargo FROM visit WHERE vessel = :id ORDER BY arrived DESC LIMIT 3"},
    {TRAIN_AUTOCOMMIT, 2500,
     "SELECT s.name, h.name, s.fee FROM stay s LEFT JOIN harbor h ON h.id = s.harbor"
     " WHERE s.id = :id ORDER BY s.fee;"
     "SELECT count(*), max(arrived), total(fee) FROM visit WHERE vessel = :id;"
     "SELECT name FROM vessel WHERE name > :name ORDER BY name LIMIT 12;"
     "SELECT id, tons FROM vessel WHERE id IN (:id, :few, :n) AND tons IS NOT NULL;"
     "SELECT EXISTS (SELECT 1 FROM visit WHERE vessel = :id AND harbor <> :few)"},
    {TRAIN_AUTOCOMMIT, 600,
     "BEGIN; PRAGMA user_version; SELECT * FROM visit WHERE id BETWEEN :id AND :id + 60;"
     "SELECT harbor, count(*), avg(fee) FROM stay WHERE id BETWEEN :id AND :id + 20 GROUP BY 1;"
     "SELECT home FROM vessel WHERE id = :id UNION SELECT harbor FROM visit WHERE vessel = :id;"
     "WITH RECURSIVE up(id) AS (SELECT :few UNION SELECT parent FROM harbor JOIN up USING (id))"
     " SELECT group_concat(name, ' < ') FROM harbor WHERE id IN up; COMMIT"},

    /* ---- parsing and planning ---- */
    {TRAIN_LITERALS, 3000,
     "INSERT INTO signal VALUES (1700%u, %u, 12.5, x'00ff', 'the pilot''s remark %u');"
     "SELECT name, tons FROM vessel WHERE id = %u"},
    {TRAIN_LITERALS, 600,
     "SELECT v.name AS n%u, (SELECT max(fee) FROM visit WHERE vessel = v.id) FROM \"vessel\" AS v"
     " INNER JOIN harbor h ON (h.id = v.home) WHERE v.id = %u AND (v.tons > 0.5 OR v.note IS NULL)"
     " ORDER BY 2 DESC, v.name LIMIT 5;"
     "UPDATE vessel AS v%u SET note = NULL, calls = calls - 1 WHERE id = %u"},
    {TRAIN_LITERALS, 400,
     "SELECT harbor, count(DISTINCT cargo) c%u FROM visit WHERE vessel = %u GROUP BY harbor"
     " HAVING sum(fee) > 10; DELETE FROM signal AS s%u WHERE rowid = -1;"
     "INSERT INTO signal AS s%u (time, remark) VALUES (1, 'a'), (2, 'b'), (3, NULL), (-4, 'd')"},
    {TRAIN_LITERALS, 60,
     "CREATE TABLE t%u(id INTEGER PRIMARY KEY, a TEXT NOT NULL DEFAULT '', b REAL, UNIQUE (a, b));"
     "INSERT INTO t%u(b) VALUES (1); ALTER TABLE t%u ADD COLUMN c INT; DROP TABLE t%u"},

    /* ---- scans, joins, sorting and grouping ---- */
    {TRAIN_AUTOCOMMIT, 4,
     "SELECT * FROM vessel; SELECT time, raw FROM signal WHERE speed < :real AND vessel % 3 = 0;"
     "SELECT cargo, fee FROM visit ORDER BY cargo, fee DESC;"
     "SELECT name FROM vessel ORDER BY tons DESC LIMIT 20 OFFSET 5;"
     "SELECT DISTINCT harbor, vessel / 100 FROM visit; SELECT count(*) FROM signal;"
     "SELECT name FROM vessel WHERE note LIKE '%port%' OR name GLOB 'ka*';"
     "SELECT name FROM vessel ORDER BY name COLLATE NOCASE"},
    {TRAIN_AUTOCOMMIT, 4,
     "SELECT vessel, count(*), sum(speed), min(time), max(remark) FROM signal GROUP BY vessel;"
     "SELECT h.name, count(DISTINCT s.id), avg(s.fee) FROM stay s JOIN harbor h ON h.id = s.harbor"
     " GROUP BY h.name HAVING count(*) > 1 ORDER BY 3;"
     "SELECT v.name, s.speed FROM vessel v LEFT JOIN signal s ON s.vessel = v.id WHERE home < 20;"
     "SELECT id FROM vessel v WHERE NOT EXISTS (SELECT 1 FROM visit WHERE vessel = v.id);"
     "SELECT count(*) FROM signal WHERE vessel IN (SELECT id FROM vessel WHERE tons > :real);"
     "SELECT vessel FROM signal EXCEPT SELECT vessel FROM visit;"
     "SELECT vessel, group_concat(cargo) FROM visit GROUP BY vessel;"
     "SELECT row_number() OVER w, sum(fee) OVER w, lag(fee) OVER w, rank() OVER w FROM visit"
     " WINDOW w AS (PARTITION BY harbor ORDER BY arrived)"},

    /* ---- expressions and functions ---- */
    {TRAIN_AUTOCOMMIT, 2,
     "SELECT upper(name), lower(name), length(note), substr(name, 2, 4), instr(note, 'sea'),"
     " replace(note, ' ', '_'), trim(name, 'an'), rtrim(note), name || '/' || home, hex(name),"
     " quote(note), unicode(name), char(64 + home), typeof(note) FROM vessel;"
     "SELECT fee * 1.25 - harbor, arrived / 60 % 60, -fee, id & 255 | harbor << 8, abs(fee - 50),"
     " round(fee, 1), min(fee, 99), max(id, vessel), sqrt(fee), CAST(fee AS INTEGER),"
     " CAST(fee AS TEXT), CAST(CAST(id AS TEXT) AS REAL), fee >= 10 AND NOT harbor = 3,"
     " CASE WHEN fee < 100 THEN 'low' WHEN harbor IN (1, 5, 9) THEN 'near' ELSE cargo END,"
     " CASE harbor WHEN 1 THEN 0 END, printf('%05d %s %.2f', id, cargo, fee) FROM visit;"
     "SELECT coalesce(note, name), ifnull(note, ''), nullif(home, 1), iif(calls > 1, 1, 0)"
     " FROM vessel;"
     "SELECT date(arrived, 'unixepoch', '+3 days'), strftime('%Y-%m %H:%M', arrived, 'unixepoch'),"
     " julianday(datetime(arrived, 'unixepoch')) FROM visit WHERE id % 2 = 0"},
    {TRAIN_BATCH, 3000,
     "INSERT INTO manifest VALUES (:n, json_object('ship', :name, 'tons', :real, 'note', :note,"
     " 'holds', json_array(:few, :id, json_object('cargo', :text, 'sealed', json('true')))))"},
    {TRAIN_AUTOCOMMIT, 2,
     "SELECT body ->> 'ship', body -> '$.holds[2]', json_extract(body, '$.tons'),"
     " json_type(body, '$.note'), json_array_length(body, '$.holds'), json_valid(body),"
     " json(jsonb(body)), jsonb_extract(jsonb(body), '$.holds[2].cargo') FROM manifest;"
     "SELECT m.id, json_group_array(e.value) FROM manifest m, json_each(m.body, '$.holds') e"
     " GROUP BY m.id;"
     "UPDATE manifest SET body = json_set(json_remove(body, '$.note'), '$.checked', :time)"},

    /* ---- large values, and statements that change many rows ---- */
    {TRAIN_BATCH, 200, "INSERT INTO scan VALUES (:n, :text, :large)"},
    {TRAIN_AUTOCOMMIT, 150,
     "REPLACE INTO scan VALUES (:few, :text, :large); SELECT image FROM scan WHERE id = :n;"
     "SELECT title, length(image) FROM scan WHERE id = :few"},
    {TRAIN_ONCE, 1,
     "CREATE INDEX signal_time ON signal(time); CREATE INDEX visit_cargo ON visit(cargo, harbor);"
     "CREATE TEMP TABLE busy AS SELECT vessel, count(*) AS n FROM visit GROUP BY vessel;"
     "UPDATE vessel SET calls = n FROM busy WHERE busy.vessel = vessel.id; DROP TABLE busy;"
     "INSERT INTO signal SELECT arrived, vessel, fee, NULL, cargo FROM visit;"
     "UPDATE signal SET speed = speed / 2, remark = NULL WHERE vessel % 2 = 0;"
     "DELETE FROM signal WHERE time < 1680000000; DELETE FROM visit WHERE harbor > 40;"
     "DELETE FROM scan WHERE id > 100; DELETE FROM berth; ANALYZE"},
    {.script = NULL},
};
