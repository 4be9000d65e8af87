-- SPDX-License-Identifier: Apache-2.0
-- Lists the jobs of jobs.sql and their effects.
SELECT name, state, successes, failures, kind, target, payload, at_ms, every_ms, cron, time_zone,
       until_ms, misfire, grace_ms, timeout_ms, max_attempts, retry_ms, max_retry_ms, retention_ms
    FROM job_list() ORDER BY name;
SELECT name, next_ms FROM job_list() WHERE every_ms OR cron <> '' ORDER BY name;
SELECT job, value FROM done ORDER BY 1, 2;
SELECT body FROM queue_messages('mail');
-- The history has each run until its retention ends, which can be at most 10 years.
SELECT count(*) = (SELECT count(*) FROM done
                   WHERE job = 'history' AND at > unixepoch('now', '-3650 days'))
    FROM job_history('history') WHERE outcome = 'succeeded';
