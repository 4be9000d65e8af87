/* SPDX-License-Identifier: Apache-2.0 */
/* test_scheduler.c: jobs and runners on a simulated disk, with a clock that the test sets. */
#include <pthread.h>
#include <sdb/function.h>
#include <sdb/hook.h>
#include <sdb/message_queue.h>
#include <sdb/replication.h>

#include "index/kv/core/format_level.h"
#include "services/messaging/scheduler/store/job_spec.h"
#include "services/messaging/scheduler/store/job_store.h"
#include "tests/index/kv/kv_fixture.h"
#include "tests/services/messaging/scheduler/cron_cases.h"

/* Logs when the occurrence was scheduled, in seconds since the test began. */
#define LOG "INSERT INTO log VALUES(:scheduled_ms / 1000 % 100000)"
#define START_MS UINT64_C(4000000000000)

/* From index/kv/core/database.h, which cannot be included with sdb/function.h. */
void sdb__db_set_clock(sdb_db *db, uint64_t (*clock)(void));

static struct io *disk;
static sdb_options options;
static sdb_db *db;
static sdb_sql *sql;
static sdb_job_runner *runner;
static sdb_status (*on_call)(const sdb_job_call *call);
static const char *concurrent_sql;
static char result[1024];

static int append_row(void *context, sdb_stmt *stmt)
{
    (void)context;
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const sdb_slice text = sdb_stmt_text(stmt, i);
        const size_t size = strlen(result);

        (void)snprintf(result + size, sizeof result - size, "%s%.*s", size ? " " : "",
                       (int)text.size, text.size ? (const char *)text.data : "");
    }
    return 0;
}

static const char *query(const char *text)
{
    *result = '\0';
    OK(sdb_sql_exec(sql, text, append_row, NULL));
    return result;
}

#define EXPECT(text, rows) ck_assert_str_eq(query(text), rows)
#define EXPECT_LOG(rows) EXPECT("SELECT * FROM log", rows)
#define EXPECT_JOB(columns, row) EXPECT("SELECT " columns " FROM job_list('j')", row)
#define TRY_SCHEDULE(...) sdb_job_schedule(db, NULL, "j", &(sdb_job){sizeof(sdb_job), __VA_ARGS__})
#define SCHEDULE(...) OK(TRY_SCHEDULE(__VA_ARGS__))

/* meanwhile(ms) moves the clock, and runs concurrent_sql on another connection. NULL warns. */
static sdb_status meanwhile(sdb_call *call)
{
    if (sdb_arg_type(call, 0) == SDB_NULL) sdb_sql_warn(sdb_call_context(call), "unwise");
    kv_clock_ms += (uint64_t)sdb_arg_int(call, 0);
    if (concurrent_sql) query(concurrent_sql);
    concurrent_sql = NULL;
    return SDB_OK;
}

static sdb_status define_meanwhile(void *context, sdb_sql *connection)
{
    (void)context;
    return sdb_sql_define(connection, &(sdb_function){sizeof(sdb_function), "meanwhile", 1,
                                                      .each = meanwhile, .context = connection});
}

static sdb_status forward_call(const sdb_job_call *call)
{
    return on_call(call);
}

static sdb_job_runner *new_runner(void)
{
    static const sdb_job_callback callback = {"work", forward_call};
    const sdb_job_runner_options setup = {sizeof setup, &callback, 1, 0, define_meanwhile, NULL};
    sdb_job_runner *opened;

    OK(sdb_job_runner_open(db, &setup, &opened));
    return opened;
}

static void open_all(void)
{
    db = kv_open(disk, &options);
    sdb__db_set_clock(db, kv_tell_time);
    OK(sdb_sql_open(db, NULL, &sql));
    runner = new_runner();
}

static void close_all(void)
{
    sdb_job_runner_close(runner);
    sdb_sql_close(sql);
    (void)!sdb_close(db); /* it fails after a power cut */
}

static void set_up(void)
{
    disk = kv_disk(1);
    options = kv_options(4096);
    kv_clock_ms = START_MS;
    open_all();
    query("CREATE TABLE log(value); SELECT queue_create('q')");
}

static void tear_down(void)
{
    close_all();
    sdb__io_free(disk);
}

static sdb_status drain(sdb_job_runner *which)
{
    sdb_status status = SDB_OK;

    while (status == SDB_OK) status = sdb_job_runner_step(which, 0);
    return status;
}

static void run_at(uint64_t seconds)
{
    kv_clock_ms = START_MS + seconds * 1000;
    IS(drain(runner), SDB_TIMEOUT);
}

/* ---- schedules ---------------------------------------------------------------------------- */

START_TEST(job_commits_with_its_transaction_runs_once_and_expires)
{
    query("CREATE TABLE orders(id); CREATE TRIGGER remind AFTER INSERT ON orders BEGIN "
          "SELECT job_schedule(new.id, json_object('in', '5s', 'retention', '1m', 'payload', "
          "'it''s', 'sql', 'INSERT INTO log VALUES(:job), (:payload); -- done')); END;"
          "BEGIN; INSERT INTO orders VALUES('lost'); ROLLBACK; INSERT INTO orders VALUES('j')");
    run_at(4);
    EXPECT_LOG("");
    run_at(5);
    run_at(64);
    EXPECT_LOG("j it's");
    EXPECT("SELECT outcome, message FROM job_history('j')", "succeeded rows changed: 2");
    run_at(66);
    EXPECT("SELECT count(*), job_delete('j') FROM job_list()", "0 0");
}
END_TEST

START_TEST(missed_occurrences_follow_the_policy)
{
    static const char *const logs[] = {"10 20 60", "10 40 60", "10 20 30 40 50 60"};

    SCHEDULE(.target = LOG, .misfire = (unsigned)_i % 3,
             .grace_ms = 15000, .until_ms = START_MS + 60000,
             .every_ms = _i < 3 ? 10000 : 0, .cron = _i < 3 ? NULL : "*/10 * * * * *");
    run_at(11);
    run_at(55);
    run_at(5); /* the clock is set back */
    run_at(60);
    run_at(99);
    EXPECT_LOG(logs[_i % 3]);
    EXPECT_JOB("state", "succeeded");
    EXPECT("SELECT sum(outcome = 'skipped') FROM job_history('j')", _i % 3 == 1 ? "1" : "0");
}
END_TEST

START_TEST(start_in_the_past_sets_the_phase)
{
    SCHEDULE(.target = LOG, .at_ms = START_MS - 97000, .every_ms = 10000);
    run_at(3);
    SCHEDULE(.target = LOG, .at_ms = START_MS - 97000, .misfire = SDB_JOB_MISFIRE_SKIP);
    run_at(99);
    EXPECT_LOG("3");
    EXPECT_JOB("state", "skipped");
}
END_TEST

START_TEST(repeated_definition_changes_nothing)
{
    for (unsigned second = 6; second <= 12; second += 6) {
        SCHEDULE(.target = LOG, .every_ms = 10000);
        run_at(second);
    }
    for (unsigned second = 20; second <= 21; second++) {
        SCHEDULE(.target = LOG, .at_ms = START_MS + 15000);
        run_at(second);
    }
    EXPECT_LOG("10 15");
}
END_TEST

START_TEST(pause_resume_and_run_now)
{
    SCHEDULE(.target = LOG, .every_ms = 7000);
    query("SELECT job_pause('j')");
    SCHEDULE(.target = LOG, .every_ms = 10000);
    run_at(25);
    query("SELECT job_run_now('j'), job_run_now('j')");
    run_at(26);
    EXPECT_JOB("state", "paused");
    query("SELECT job_resume('j')");
    run_at(30);
    SCHEDULE(.target = LOG, .delay_ms = 20000);
    run_at(31);
    query("SELECT job_run_now('j')");
    run_at(99);
    EXPECT_LOG("25 30 31");
}
END_TEST

START_TEST(history_is_bounded_and_deleted_with_the_job)
{
    uint64_t count;

    SCHEDULE(SDB_JOB_QUEUE, SDB_JOB_MISFIRE_ALL, "q", "tick", .every_ms = 1000);
    run_at(250);
    EXPECT("SELECT ready FROM queue_list()", "250");
    EXPECT("SELECT count(*), min(scheduled_ms) % 1000000 FROM job_history('j')", "100 151000");
    query("SELECT queue_drop('q')");
    run_at(251);
    EXPECT_JOB("state", "retrying");
    query("BEGIN; SELECT job_delete('j')");
    OK(sdb_count(sdb_sql_txn(sql), kv_keyspace(db, JOB_KEYSPACE), NULL, &count));
    ck_assert_uint_eq(count, 0);
}
END_TEST

/* ---- attempts ----------------------------------------------------------------------------- */

START_TEST(failed_sql_is_rolled_back_and_retried_with_backoff)
{
    SCHEDULE(.target = LOG "; SELECT * FROM absent", .every_ms = 20000, .max_retry_ms = 5000);
    for (unsigned second = 20; second <= 40; second++) run_at(second);
    EXPECT("SELECT started_ms / 1000 % 100 FROM job_history('j')", "40 32 27 23 21 20");
    EXPECT_JOB("state, failures, error LIKE '%absent%'", "retrying 1 1");
    query("CREATE TABLE absent(a); SELECT job_run_now('j')");
    run_at(40);
    EXPECT_LOG("40");
}
END_TEST

static void append_report(void *reports, const char *job, int has_failed, const char *message)
{
    const size_t size = strlen(reports);

    (void)snprintf((char *)reports + size, sizeof result - size, "%s %d %.6s;", job, has_failed,
                   message);
}

static sdb_status refuse_call(const sdb_job_call *call)
{
    (void)call;
    return sdb_job_fail(SDB_IO, "broken");
}

START_TEST(runner_reports_warnings_and_each_failure)
{
    static const sdb_job to_queue = {sizeof to_queue, SDB_JOB_QUEUE, .target = "gone",
                                     .max_attempts = 1};
    char reports[sizeof result] = "";

    sdb_job_runner_on_report(runner, append_report, reports);
    SCHEDULE(.target = "SELECT meanwhile(NULL)");
    run_at(0);
    EXPECT("SELECT substr(message, 1, 32) FROM job_history('j')",
           "rows changed: 0; warning: unwise");
    SCHEDULE(.target = "SELECT :typo", .max_attempts = 1);
    run_at(1);
    on_call = refuse_call;
    SCHEDULE(.kind = SDB_JOB_CALLBACK, .target = "work", .max_attempts = 1);
    run_at(2);
    ck_assert_str_eq(reports, "j 0 unwise;j 1 unknow;j 1 broken;");
    query("SELECT queue_create('gone')");
    OK(sdb_job_schedule(db, NULL, "a", &to_queue));
    OK(sdb_job_schedule(db, NULL, "b", &to_queue));
    query("SELECT queue_drop('gone')");
    run_at(3);
    ck_assert(strstr(reports, ";a 1 ") && strstr(reports, ";b 1 "));
}
END_TEST

START_TEST(slow_failure_is_not_a_misfire)
{
    SCHEDULE(.target = "SELECT meanwhile(99000); SELECT :typo", .misfire = SDB_JOB_MISFIRE_SKIP);
    run_at(0);
    EXPECT_JOB("state, error LIKE 'unknown parameter%'", "retrying 1");
}
END_TEST

START_TEST(endless_sql_times_out)
{
    SCHEDULE(.target = LOG "; WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) "
                           "SELECT count(*) FROM n", .timeout_ms = 5);
    run_at(0);
    EXPECT_JOB("error", "the job exceeded its timeout of 5 ms");
    EXPECT_LOG("");
}
END_TEST

START_TEST(sql_cannot_leave_its_transaction_or_the_database)
{
    static const char *const refused[] = {
        LOG "; COMMIT", LOG "; ROLLBACK", LOG "; PREPARE TRANSACTION 'p'", "PRAGMA query_only = 1",
        "ATTACH ':memory:' AS other", "CREATE TABLE temp.log(a)", "VACUUM INTO 'copy.sdb'"};

    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        SCHEDULE(.target = refused[i]);
        run_at(0);
        ck_assert_msg(strstr(query("SELECT error FROM job_list()"), "a job cannot"), "%s: %s",
                      refused[i], result);
    }
    EXPECT_LOG("");
}
END_TEST

START_TEST(conflict_repeats_sql_and_deletion_undoes_it)
{
    query("INSERT INTO log VALUES(0)");
    concurrent_sql = _i ? "SELECT job_delete('j')" : "UPDATE log SET value = 10";
    SCHEDULE(.target = "UPDATE log SET value = value + :attempt; SELECT meanwhile(0), "
                       "job_delete(:job)", .every_ms = 1000);
    run_at(1);
    run_at(2);
    EXPECT_LOG(_i ? "0" : "11");
}
END_TEST

/* The first attempt stalls past its lease, and tries to complete while the second one runs. */
static sdb_status stall_then_take_over(const sdb_job_call *call)
{
    static const sdb_job_call *first;
    sdb_job_runner *other;

    if (call->attempt == 2) {
        ck_assert(first && call->fence > first->fence && strcmp(call->key, first->key) == 0);
        SAYS(sdb_job_complete(first, NULL), SDB_NOTFOUND, "lease");
        query("BEGIN; INSERT INTO log VALUES('second')");
        OK(sdb_job_complete(call, sdb_sql_txn(sql)));
        query("COMMIT");
        return SDB_OK;
    }
    first = call;
    other = new_runner();
    IS(sdb_job_runner_step(other, 0), SDB_TIMEOUT);
    EXPECT_JOB("state", "running");
    for (unsigned i = 0; i < 2; i++) {
        kv_clock_ms = call->deadline_ms + 1000ULL * i;
        IS(drain(other), SDB_TIMEOUT);
    }
    sdb_job_runner_close(other);
    return sdb_job_fail(SDB_IO, "too late");
}

START_TEST(expired_lease_is_taken_over_and_fenced)
{
    on_call = stall_then_take_over;
    query("SELECT job_schedule('a', json_object('in', '1s', 'callback', 'work2'))");
    SCHEDULE(.kind = SDB_JOB_CALLBACK, .target = "work");
    run_at(1);
    EXPECT_LOG("second");
    EXPECT("SELECT attempt, outcome FROM job_history('j')", "2 succeeded 1 failed");
    EXPECT("SELECT state FROM job_list('a')", "scheduled");
}
END_TEST

/* ---- bad input and stored records --------------------------------------------------------- */

START_TEST(bad_definition_changes_nothing)
{
    static char large[SDB_JOB_TEXT_MAX + 2];

    memset(large, ' ', sizeof large - 1);
    SCHEDULE(.target = LOG, .delay_ms = 1000);
    SAYS(TRY_SCHEDULE(.target = large), SDB_LIMIT, "65536");
    SAYS(TRY_SCHEDULE(.target = NULL), SDB_INVALID, "empty");
    SAYS(TRY_SCHEDULE(.target = LOG, .payload = "\xff"), SDB_INVALID, "UTF-8");
    SAYS(TRY_SCHEDULE(.target = LOG, .cron = "* *"), SDB_INVALID, "5 fields");
    SAYS(TRY_SCHEDULE(.target = LOG, .cron = "@daily", .every_ms = 50), SDB_INVALID, "not both");
    SAYS(TRY_SCHEDULE(.target = LOG, .delay_ms = UINT64_MAX), SDB_INVALID, "delay");
    SAYS(TRY_SCHEDULE(.target = LOG, .until_ms = 1), SDB_INVALID, "ends before");
    SAYS(TRY_SCHEDULE(SDB_JOB_QUEUE, .target = "absent"), SDB_NOTFOUND, "absent");
    SAYS(TRY_SCHEDULE(SDB_JOB_QUEUE, .target = "sdb.jobs"), SDB_INVALID, "sdb.");
    SAYS(sdb_job_pause(db, NULL, ".."), SDB_INVALID, "job name");
    run_at(1);
    EXPECT_LOG("1");
}
END_TEST

START_TEST(reads_version_1_and_passes_over_unusable_jobs)
{
    /* Due at time 1, in a time zone that does not exist. */
    const sdb_slice record = TEXT("\1" "\0\0" "SELECT 1\0" "p\0" "\0\0" "@daily\0" "Gone\0"
                                  "\0\2\3\4\5\6\7" "\0\0\0" "\11\0\1\0" "\0\0\0\0\0\0\0\10\0\0\0");
    sdb_keyspace *keyspace = kv_keyspace(db, JOB_KEYSPACE);

    OK(sdb_put(NULL, keyspace, TEXT("jj\0"), record));
    OK(sdb_put(NULL, keyspace, TEXT("d\0\0" "\0\0\0\0\0\0\0\1" "j\0"), TEXT("")));
    run_at(0);
    EXPECT_JOB("state, payload, max_attempts, successes, error LIKE '%Gone%'", "paused p 3 8 1");
    SCHEDULE(.target = LOG);
    query("SELECT job_resume('j'), job_schedule('k', json_object('in', '1s', 'sql', '" LOG "'))");
    OK(sdb_put(NULL, keyspace, TEXT("jj\0"), TEXT("\2\0")));
    kv_clock_ms += 1000;
    SAYS(sdb_job_runner_step(runner, 0), SDB_CORRUPT, "is damaged");
    while (sdb_job_runner_step(runner, 0) == SDB_CORRUPT) continue;
    EXPECT_LOG("1");
}
END_TEST

/* A record as 0.2.0 and 0.3.0 write it for a job that starts on Tuesday, October 2, 2096. */
#define STEPPED_JOB(next, last)                                                                    \
    TEXT("\1\0\2" "INSERT INTO log VALUES(:scheduled_ms)\0" "\0" "\x80\xa8\x94\x96\xb5t" "\0"      \
         "0 3 */2 * 1\0" "UTC\0" "\0" "\xb0\xea\1" "\5" "\xe8\7" "\xa0\xf7\x36" "\xe0\xd4\3"       \
         "\x80\x90\xfb\xd3\t" "\0\0\0" "\11\0" next "\0" last "\0\0\0\0\0\0\0\0\0\0")
#define OCTOBER_3 "\x80\x8f\xe3\xb6\xb5t"
#define OCTOBER_13 "\x80\xbf\xe1\xd2\xb8\x74"
#define OCTOBER_15 "\x80\xaf\x94\xa5\xb9t"

START_TEST(stored_cron_job_keeps_the_days_of_its_release)
{
    const struct {
        sdb_slice record;
        const char *days;
    } jobs[] = {
        {STEPPED_JOB(OCTOBER_3, "\0"), "03 05 07 08 09 11 13 15 17 19 21 22 23 25 27 29"},
        {STEPPED_JOB(OCTOBER_15, OCTOBER_13), "15 17 19 21 22 23 25 27 29"},
        {STEPPED_JOB(OCTOBER_15, "\0"), "15 29"}, /* 0.3.0 */
        {STEPPED_JOB(OCTOBER_15, OCTOBER_3), "15 29"}}; /* which has replaced another schedule */
    sdb_keyspace *keyspace = kv_keyspace(db, JOB_KEYSPACE);
    struct stored_job job;

    OK(sdb__job_decode("j", jobs[_i].record, &job));
    OK(sdb_put(NULL, keyspace, TEXT("jj\0"), jobs[_i].record));
    OK(sdb_put(NULL, keyspace, (sdb_slice){job.index_key.bytes, job.index_key.size}, TEXT("")));
    for (uint64_t day = 1; day <= 28; day++) {
        run_at(day * 86400);
        /* A program may define its jobs at each start. */
        OK(sdb_job_schedule(db, NULL, "j", &job.spec));
    }
    EXPECT("SELECT strftime('%d', value / 1000, 'unixepoch') FROM log", jobs[_i].days);
    job.spec.payload = "changed"; /* the new job catches up from the same start */
    OK(sdb_job_schedule(db, NULL, "j", &job.spec));
    query("DELETE FROM log");
    run_at(UINT64_C(50) * 86400);
    EXPECT("SELECT strftime('%m-%d', value / 1000, 'unixepoch') FROM log",
           "10-15 10-29 11-05 11-19");
}
END_TEST

/* Runs the job as 0.2.0 or 0.3.0 would. */
static sdb_status run_as_release(struct job_store *store, void *context)
{
    const enum cron_day_rule rule = *(const enum cron_day_rule *)context;
    struct stored_job job;

    OK(sdb__job_load(store, "j", &job));
    job.day_rule = CRON_LONE_STAR; /* its version has the members of version 1 */
    job.next_ms = 1;
    OK(sdb__job_advance(&job.spec, rule, job.spec.at_ms - 1, &job.next_ms));
    while (job.next_ms <= store->now_ms) {
        job.scheduled_ms = job.started_ms = job.next_ms;
        OK(sdb__job_add_history(store, &job, ""));
        OK(sdb__job_advance(&job.spec, rule, job.scheduled_ms, &job.next_ms));
    }
    return sdb__job_save(store, &job);
}

/* Those releases wrote version 1, which does not record the rule. */
static void mark_as_version_1(void)
{
    sdb_keyspace *keyspace = kv_keyspace(db, JOB_KEYSPACE);
    uint8_t record[256];
    size_t size;

    OK(sdb_get_copy(keyspace, TEXT("jj\0"), record, sizeof record, &size));
    record[0] = 1;
    OK(sdb_put(NULL, keyspace, TEXT("jj\0"), (sdb_slice){record, size}));
}

#define MIDNIGHT_OF_OCTOBER(day) (UINT64_C(3999974400000) + ((day) - 2) * JOB_DAY_MS)
#define LOG_DAY "INSERT INTO log VALUES(strftime('%d', :scheduled_ms / 1000, 'unixepoch'))"

static void run_until(uint64_t time_ms)
{
    run_at((time_ms - START_MS) / 1000);
}

/* On Monday the 15th, the last and the next occurrence fit both rules. */
START_TEST(history_shows_the_days_of_a_job_that_runs_often)
{
    enum cron_day_rule rule = _i ? CRON_LEADING_STAR : CRON_LONE_STAR;

    SCHEDULE(SDB_JOB_SQL, .target = LOG_DAY, .cron = "0 * */2 * 1",
             .at_ms = MIDNIGHT_OF_OCTOBER(8), .misfire = SDB_JOB_MISFIRE_ALL);
    kv_clock_ms = MIDNIGHT_OF_OCTOBER(15) + JOB_DAY_MS / 2;
    OK(sdb__job_transact(db, NULL, SDB_TXN_WRITE, run_as_release, &rule));
    mark_as_version_1();
    run_until(MIDNIGHT_OF_OCTOBER(30));
    EXPECT("SELECT DISTINCT * FROM log", _i ? "15 29" : "15 17 19 21 22 23 25 27 29");
}
END_TEST

START_TEST(history_of_an_earlier_definition_does_not_change_the_days)
{
    SCHEDULE(SDB_JOB_SQL, .target = "SELECT 1", .cron = "0 */6 1-31/2 * 1",
             .misfire = SDB_JOB_MISFIRE_ALL);
    run_until(MIDNIGHT_OF_OCTOBER(15));
    SCHEDULE(SDB_JOB_SQL, .target = LOG_DAY, .cron = "0 */6 */2 * 1",
             .misfire = SDB_JOB_MISFIRE_ALL);
    run_until(MIDNIGHT_OF_OCTOBER(30));
    EXPECT("SELECT DISTINCT * FROM log", "15 29");
}
END_TEST

static unsigned stored_version(void)
{
    uint8_t record[256];
    size_t size;

    OK(sdb_get_copy(kv_keyspace(db, JOB_KEYSPACE), TEXT("jj\0"), record, sizeof record, &size));
    return record[0];
}

START_TEST(a_change_stores_the_day_rule_beside_the_previous_release)
{
    const sdb_replication_options primary = {.size = sizeof primary, .is_primary = 1};
    sdb_replication *replication;

    OK(sdb_replication_open(db, &primary, &replication));
    sdb__db_set_format_limit(db, READERS_REPLICAS,
                             &(struct format_limit){FORMAT_LEVEL_OLDEST, "old"});
    OK(sdb_put(NULL, kv_keyspace(db, JOB_KEYSPACE), TEXT("jj\0"), STEPPED_JOB(OCTOBER_3, "\0")));
    query("SELECT job_pause('j')");
    ck_assert_uint_eq(stored_version(), 3);
    OK(sdb_put(NULL, kv_keyspace(db, JOB_KEYSPACE), TEXT("jj\0"), STEPPED_JOB(OCTOBER_15, "\0")));
    query("SELECT job_pause('j')");
    ck_assert_uint_eq(stored_version(), 2);
    sdb_replication_close(replication);
}
END_TEST

/* ---- exactly once ------------------------------------------------------------------------- */

static sdb_status send_and_complete(sdb_txn *txn, void *call)
{
    const sdb_status status = sdb_mq_send(db, txn, "q", TEXT("callback"), NULL, NULL);

    return status == SDB_OK ? sdb_job_complete(call, txn) : status;
}

static sdb_status send_once(const sdb_job_call *call)
{
    return sdb_txn_run(db, SDB_TXN_WRITE, send_and_complete, (void *)call, 0);
}

/* Schedules `count` jobs of each kind that a runner runs. Each job sends one message. */
static void schedule_senders(unsigned count)
{
    const sdb_job jobs[] = {{sizeof *jobs, SDB_JOB_SQL, .target = "SELECT queue_send('q', :job)"},
                            {sizeof *jobs, SDB_JOB_QUEUE, .target = "q"},
                            {sizeof *jobs, SDB_JOB_CALLBACK, .target = "work"}};
    char name[16];

    on_call = send_once;
    for (unsigned i = 0; i < 3 * count; i++) {
        (void)snprintf(name, sizeof name, "%u", i);
        OK(sdb_job_schedule(db, NULL, name, &jobs[i % 3]));
    }
    OK(sdb_sync(db));
}

static void expect_senders(const char *count)
{
    run_at(100); /* leases expire */
    run_at(200); /* and are retried */
    EXPECT("SELECT count(*) FROM job_list() WHERE successes = 1", count);
    EXPECT("SELECT ready FROM queue_list()", count);
}

START_TEST(jobs_locked_by_a_prepared_transaction_do_not_block_others)
{
    schedule_senders(2);
    query("BEGIN; SELECT job_delete('0'), job_delete('1'), job_delete('2');"
          "PREPARE TRANSACTION 'p'");
    SAYS(drain(runner), SDB_CONFLICT, "prepared");
    while (drain(runner) == SDB_CONFLICT) continue;
    EXPECT("SELECT name FROM job_list() WHERE successes", "3 4 5");
    query("ROLLBACK PREPARED 'p'");
    close_all();
    open_all();
    expect_senders("6");
}
END_TEST

START_TEST(each_job_runs_once_after_a_power_cut_at_any_step)
{
    bool was_cut = true;

    for (uint64_t step = 1; was_cut; step++) {
        tear_down();
        set_up();
        schedule_senders(2);
        sdb__sim_power_off_at(disk, sdb__sim_steps(disk) + step);
        was_cut = drain(runner) != SDB_TIMEOUT;
        ck_assert(was_cut || step > 5);
        close_all();
        OK(sdb__sim_restart(disk, step));
        sdb__sim_power_off_at(disk, 0);
        open_all();
        expect_senders("6");
    }
}
END_TEST

START_TEST(each_job_runs_once_after_any_allocation_fails)
{
    static struct kv_ledger ledger;
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    bool has_failed = true;

    for (long allowed = 0; has_failed; allowed += suite_counts(17, 5, 1)) {
        ledger.left = -1;
        close_all();
        options.allocator = &allocator;
        open_all();
        schedule_senders(1);
        ledger.asked = 0;
        ledger.once = true;
        ledger.left = allowed;
        (void)drain(runner);
        has_failed = ledger.asked > allowed;
        ledger.left = -1;
        close_all();
        open_all();
        expect_senders("3");
        tear_down();
        ck_assert_int_eq(ledger.out, 0);
        set_up();
    }
}
END_TEST

static void *run_in_thread(void *own_runner)
{
    while (drain(own_runner) == SDB_CONFLICT) continue;
    sdb_job_runner_close(own_runner);
    return NULL;
}

START_TEST(concurrent_runners_run_each_job_once)
{
    pthread_t threads[3];

    schedule_senders(64);
    for (size_t i = 0; i < 3; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, run_in_thread, new_runner()), 0);
    for (size_t i = 0; i < 3; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    EXPECT("SELECT ready > 0 FROM queue_list()", "1");
    expect_senders("192");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("scheduler");
    TCase *jobs = tcase_create("jobs");

    tcase_set_timeout(jobs, 300);
    tcase_add_checked_fixture(jobs, set_up, tear_down);
    suite_add_tcase(suite, jobs);
    tcase_add_test(jobs, concurrent_runners_run_each_job_once);
    if (suite_is_quick_tsan()) return suite_run(suite);
    tcase_add_test(jobs, job_commits_with_its_transaction_runs_once_and_expires);
    tcase_add_loop_test(jobs, missed_occurrences_follow_the_policy, 0, 6);
    tcase_add_test(jobs, start_in_the_past_sets_the_phase);
    tcase_add_test(jobs, repeated_definition_changes_nothing);
    tcase_add_test(jobs, pause_resume_and_run_now);
    tcase_add_test(jobs, history_is_bounded_and_deleted_with_the_job);
    tcase_add_test(jobs, failed_sql_is_rolled_back_and_retried_with_backoff);
    tcase_add_test(jobs, runner_reports_warnings_and_each_failure);
    tcase_add_test(jobs, slow_failure_is_not_a_misfire);
    tcase_add_test(jobs, endless_sql_times_out);
    tcase_add_test(jobs, sql_cannot_leave_its_transaction_or_the_database);
    tcase_add_loop_test(jobs, conflict_repeats_sql_and_deletion_undoes_it, 0, 2);
    tcase_add_test(jobs, expired_lease_is_taken_over_and_fenced);
    tcase_add_test(jobs, bad_definition_changes_nothing);
    tcase_add_test(jobs, reads_version_1_and_passes_over_unusable_jobs);
    tcase_add_loop_test(jobs, stored_cron_job_keeps_the_days_of_its_release, 0, 4);
    tcase_add_loop_test(jobs, history_shows_the_days_of_a_job_that_runs_often, 0, 2);
    tcase_add_test(jobs, history_of_an_earlier_definition_does_not_change_the_days);
    tcase_add_test(jobs, a_change_stores_the_day_rule_beside_the_previous_release);
    tcase_add_test(jobs, jobs_locked_by_a_prepared_transaction_do_not_block_others);
    tcase_add_test(jobs, each_job_runs_once_after_a_power_cut_at_any_step);
    tcase_add_test(jobs, each_job_runs_once_after_any_allocation_fails);
    suite_add_tcase(suite, cron_cases());
    return suite_run(suite);
}
