/* SPDX-License-Identifier: Apache-2.0 */
/* bridged_jobs.c: hosts a job runner on a drop-in connection. See bridged_jobs.h. */
#include "bindings/common/bridged_jobs.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/status.h"
#include "services/messaging/scheduler/sql/job_runner.h"
#include "services/messaging/scheduler/sql/job_settings.h"

/* A lease is the instance and the fence in hexadecimal, and the job's name. */
#define LEASE_FORMAT "%016" PRIx64 " %016" PRIx64 " %s"
enum { LEASE_FENCE_AT = 17, LEASE_NAME_AT = 34 };

struct bridged_runner {
    sqlite3 *db;
    sdb_job_runner *runner;
    int (*is_cancelled)(void *context);
    void *context;
    char *names;
    sdb_job_callback *callbacks;
    struct warning_list reports;
    /* The attempt that the last step has leased, if `call` has a name. */
    sdb_job_call call;
    const char *callback;
    char lease[LEASE_NAME_AT + SDB_JOB_NAME_MAX + 1], key[JOB_IDEMPOTENCY_KEY_SIZE];
    char payload[SDB_JOB_TEXT_MAX + 1];
};

/* ---- the host ----------------------------------------------------------------------------- */

static sdb_status status_of(sqlite3 *db, int code)
{
    sdb_status status = SDB_INVALID;

    if (code == SQLITE_OK) return SDB_OK;
    if (sqlite3_extended_errcode(db) == SQLITE_BUSY_SNAPSHOT) status = SDB_CONFLICT;
    else if (sqlite3_errcode(db) % 256 == SQLITE_BUSY) status = SDB_BUSY;
    else if (sqlite3_errcode(db) == SQLITE_INTERRUPT) status = SDB_CANCELLED;
    return sdb_job_fail(status, sqlite3_errmsg(db));
}

struct locked_work {
    sdb_status (*fn)(void *argument);
    void *argument;
    sdb_status status;
};

static sdb_status do_locked_work(const struct bridge_scope *scope, void *context)
{
    struct locked_work *work = context;

    (void)scope;
    work->status = work->fn ? work->fn(work->argument) : SDB_OK;
    return work->status;
}

/* In a concurrent transaction it takes no lock, but makes the commit wait for the lock's holder. */
static sdb_status with_lock(void *context, sdb_status (*fn)(void *argument), void *argument)
{
    const struct bridged_runner *r = context;
    struct locked_work work = {fn, argument, SDB_OK};
    const int code = bridge_call(r->db, BRIDGE_WRITE, do_locked_work, &work, &(sdb_status){0});

    return work.status != SDB_OK ? work.status : status_of(r->db, code);
}

static sdb_status end_job(void *context, sdb_status status)
{
    const struct bridged_runner *r = context;

    sdb__job_runner_set_internal(r->runner, true);
    if (status == SDB_OK)
        status = status_of(r->db, sqlite3_exec(r->db, "COMMIT", NULL, NULL, NULL));
    /* This also tells the drop-in library of a transaction that an error has ended. */
    if (status != SDB_OK) ASIDE(sqlite3_exec(r->db, "ROLLBACK", NULL, NULL, NULL));
    return sdb__job_runner_explain(status);
}

/* The transaction is concurrent, so that a long job does not keep the program from writing. */
static sdb_status begin_job(void *context)
{
    const struct bridged_runner *r = context;

    TRY(status_of(r->db, bridge_begin_concurrent(r->db, false)));
    const sdb_status status = with_lock(context, NULL, NULL);

    if (status != SDB_OK) return end_job(context, status);
    sdb__job_runner_set_internal(r->runner, false);
    return SDB_OK;
}

static bool is_runner_cancelled(void *context)
{
    const struct bridged_runner *r = context;

    return r->is_cancelled && r->is_cancelled(r->context);
}

static sdb_status adopt_call(void *context, const char *callback, const sdb_job_call *call,
                             struct job_lease lease)
{
    struct bridged_runner *r = context;

    (void)snprintf(r->lease, sizeof r->lease, LEASE_FORMAT, lease.instance, lease.fence,
                   lease.name);
    (void)snprintf(r->key, sizeof r->key, "%s", call->key);
    (void)snprintf(r->payload, sizeof r->payload, "%s", call->payload);
    r->call = *call;
    r->call.name = r->lease + LEASE_NAME_AT;
    r->call.key = r->key;
    r->call.payload = r->payload;
    r->callback = callback;
    return SDB_OK;
}

static void keep_report(void *context, const char *job, int has_failed, const char *message)
{
    char line[WARNING_BYTES];

    (void)snprintf(line, sizeof line, "job %s%s: %s", job, has_failed ? " failed" : "", message);
    sdb__warnings_collect(&((struct bridged_runner *)context)->reports, line);
}

/* ---- runners ------------------------------------------------------------------------------ */

void bridged_copy_settings(const sqlite3 *original, sqlite3 *clone)
{
    const struct job_settings settings = job_settings_of(bridge_sql(original));

    sdb__job_settings_apply(bridge_sql(clone), &settings);
}

static sdb_status start_runner(struct bridged_runner *r, const char *names)
{
    sdb_job_runner_options options = {.size = sizeof options};
    struct job_host host = {{NULL, bridge_sql(r->db), UINT64_MAX, begin_job, end_job,
                             is_runner_cancelled, r, .with_lock = with_lock}, adopt_call};
    /* A job without settings gets the defaults, except that the schema stays untrusted. */
    const struct job_settings defaults = {
        .pragmas.disabled = host.connection.sql->pragmas.disabled &
                            1u << SDB_FEATURE_TRUSTED_SCHEMA};

    if (sqlite3_db_readonly(r->db, "main") != 0)
        return sdb_job_fail(SDB_READONLY, "a read-only connection cannot run jobs");
    r->names = strdup(names);
    r->callbacks = calloc(strlen(names) + 1, sizeof *r->callbacks);
    if (!r->names || !r->callbacks) return SDB_NOMEM;
    for (char *name = r->names, *end; (end = strchr(name, '\n')); name = end + 1) {
        *end = '\0';
        if (strcmp(name, SDB_JOB_TASK) == 0)
            return sdb_job_fail(SDB_INVALID, "the callback " SDB_JOB_TASK " is the server's");
        r->callbacks[options.callback_count++].name = name;
    }
    options.callbacks = r->callbacks;
    (void)sdb_sql_database(host.connection.sql, 0, &host.connection.db);
    sdb__job_settings_apply(host.connection.sql, &defaults);
    TRY(sdb__job_runner_open_hosted(&host, &options, &r->runner));
    sdb__job_runner_set_internal(r->runner, true);
    sdb_job_runner_on_report(r->runner, keep_report, r);
    return SDB_OK;
}

sdb_status bridged_runner_open(sqlite3 *db, const char *names, int (*is_cancelled)(void *context),
                               void *context, struct bridged_runner **out_runner)
{
    struct bridged_runner *r = calloc(1, sizeof *r);

    if (!r) return SDB_NOMEM;
    r->db = db;
    r->is_cancelled = is_cancelled;
    r->context = context;
    r->reports.allocator = &sdb__mem_default;
    const sdb_status status = start_runner(r, names);

    if (status == SDB_OK) *out_runner = r;
    else bridged_runner_close(r);
    return status;
}

sdb_status bridged_runner_wait(struct bridged_runner *runner, uint64_t wait_ms)
{
    return sdb__job_runner_wait(runner->runner, wait_ms);
}

sdb_status bridged_runner_step(struct bridged_runner *runner, struct bridged_step *out_step)
{
    runner->call.name = NULL;
    sdb__warnings_clear(&runner->reports);
    const sdb_status status = sdb_job_runner_step(runner->runner, 0);

    *out_step = (struct bridged_step){runner->call.name ? &runner->call : NULL, runner->callback,
                                      runner->lease, &runner->reports};
    return status;
}

void bridged_runner_close(struct bridged_runner *runner)
{
    if (!runner) return;
    sdb_job_runner_close(runner->runner);
    sdb__warnings_clear(&runner->reports);
    free(runner->callbacks);
    free(runner->names);
    free(runner);
}

sdb_status bridged_job_record(sdb_db *db, sdb_txn *txn, const char *lease,
                              enum bridged_outcome outcome, const char *message)
{
    static const enum job_result results[] = {JOB_SUCCESS, JOB_FAILURE, JOB_INTERRUPTED,
                                              JOB_NOT_STARTED};

    if (strlen(lease) <= LEASE_NAME_AT || (unsigned)outcome > BRIDGED_NOT_STARTED)
        return sdb_job_fail(SDB_INVALID, "the lease or the outcome of the job is not valid");
    struct job_outcome record = {{lease + LEASE_NAME_AT, strtoull(lease, NULL, 16),
                                  strtoull(lease + LEASE_FENCE_AT, NULL, 16)},
                                 .result = results[outcome]};

    (void)snprintf(record.message, sizeof record.message, "%s", message);
    return sdb__job_transact(db, txn, SDB_TXN_WRITE, sdb__job_record, &record);
}
