/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bridged_jobs.h: the scheduler's runner on a connection of a package, for Python and Node.js.
 *
 * A step runs a SQL or queue job, or leases a callback job and hands it to the package. The package
 * calls the program's function on any thread, and then passes the lease to bridged_job_record.
 * Every write follows the drop-in library's locking rules, so a job never causes a conflict in a
 * transaction that holds the write lock.
 */
#ifndef SDB_BINDINGS_COMMON_BRIDGED_JOBS_H
#define SDB_BINDINGS_COMMON_BRIDGED_JOBS_H

#include <sdb/scheduler.h>

#include "sql-lite-frontend/sqlite3/bridge.h"

/* Valid until the runner's next step. */
struct bridged_step {
    const sdb_job_call *call;           /* NULL unless a callback job was leased */
    const char *callback, *lease;       /* of that attempt */
    const struct warning_list *reports; /* warnings and failures, each with the name of its job */
};

/* The packages pass these numbers. */
enum bridged_outcome { BRIDGED_SUCCESS, BRIDGED_FAILURE, BRIDGED_INTERRUPTED, BRIDGED_NOT_STARTED };

struct bridged_runner;

/* Gives a connection from bridge_clone the SQL settings of its original. Both must be idle. */
void bridged_copy_settings(const sqlite3 *original, sqlite3 *clone);
/*
 * `db` is from bridge_clone, and from now on only for this runner and for recording outcomes.
 * `names` has those of the callbacks, each followed by a line feed. `is_cancelled` may be NULL.
 */
sdb_status bridged_runner_open(sqlite3 *db, const char *names, int (*is_cancelled)(void *context),
                               void *context, struct bridged_runner **out_runner);
/* Waits until a job is due, or returns SDB_TIMEOUT. The package can then define SQL functions. */
sdb_status bridged_runner_wait(struct bridged_runner *runner, uint64_t wait_ms);
/* As sdb_job_runner_step without a wait. It always sets the output. */
sdb_status bridged_runner_step(struct bridged_runner *runner, struct bridged_step *out_step);
/* Call it before the connection closes. Accepts NULL. */
void bridged_runner_close(struct bridged_runner *runner);

/* Ends an attempt in `txn`. SDB_NOTFOUND: it has already ended, or has lost its lease. */
sdb_status bridged_job_record(sdb_db *db, sdb_txn *txn, const char *lease,
                              enum bridged_outcome outcome, const char *message);

#endif
