-- SPDX-License-Identifier: Apache-2.0
-- Every kind of scheduled job. Their times are far away, so a job runs only when it is told to.
CREATE TABLE done(job TEXT, value, at DEFAULT (unixepoch()));
CREATE TABLE parent(id INTEGER PRIMARY KEY);
CREATE TABLE child(id INTEGER REFERENCES parent ON DELETE CASCADE);
INSERT INTO parent VALUES(1), (2);
INSERT INTO child VALUES(1), (2);
SELECT queue_create('mail');
CREATE TEMP TABLE definitions(name, members);
INSERT INTO definitions VALUES
    ('once', '{"payload": "text"}'),
    ('interval', '{"every": "90m", "payload": {"n": 1}, "misfire": "skip"}'),
    ('cron', '{"cron": "30 2 * * mon-fri", "until": "2199-01-01T00:00:00Z"}'),
    ('odd-days', '{"cron": "0 3 */2 * 1"}'),
    ('paused', '{"every": "1d"}'),
    ('history', '{"every": "1d", "payload": "again"}'),
    ('failing', '{"sql": "DELETE FROM absent", "max_attempts": 1}'),
    ('message', '{"sql": null, "queue": "mail", "payload": "hello"}'),
    ('request', '{"sql": null, "url": "http://127.0.0.1:1/hook", "timeout": "5s"}');
CREATE TEMP TABLE defaults AS SELECT json_object(
    'at', '2198-01-01T00:00:00Z', 'retention', '3650d',
    'sql', 'INSERT INTO done(job, value) VALUES(:job, :payload)') AS base;
SELECT job_schedule(name, json_patch(base, members)) FROM definitions, defaults;
SELECT job_pause('paused'), job_run_now('history');

-- From 0.6.0 on, a SQL job keeps these settings.
PRAGMA foreign_keys = ON;
PRAGMA case_sensitive_like = ON;
PRAGMA fp_digits = 17;
SELECT job_schedule('settings', json_set(base, '$.sql', 'DELETE FROM parent WHERE id = 1;
    INSERT INTO done(job, value)
    SELECT :job, concat_ws('' '', count(*), ''a'' LIKE ''A'', 0.1 + 0.2)
    FROM child')) FROM defaults;
