/* SPDX-License-Identifier: Apache-2.0 */
/* txn_retry.c: runs a transaction again after a conflict, with pauses that grow. */
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/txn/txn.h"

enum { RUN_TIMEOUT_MS = 10000, RUN_PAUSE_FIRST_NS = 20000, RUN_PAUSE_MOST_NS = 20000000 };

sdb_status sdb__txn_try(sdb_status (*fn)(void *context, bool *out_again), void *context,
                        unsigned timeout_ms)
{
    sdb_retry_options options = SDB_RETRY_OPTIONS_INIT;
    sdb_retry retry;
    uint64_t begun = sdb__clock_now_ns(), pause;

    options.first_ns = RUN_PAUSE_FIRST_NS;
    options.most_ns = RUN_PAUSE_MOST_NS;
    options.within_ns = (timeout_ms ? timeout_ms : RUN_TIMEOUT_MS) * SDB_MS_NS;
    sdb_retry_begin(&retry, &options, begun, begun ^ (uintptr_t)&retry); /* unlike another's */
    for (;;) {
        const uint64_t losses = sdb__guest_losses();
        bool again = false;
        sdb_status status = fn(context, &again);

        if (status != SDB_CONFLICT || (!again && losses == sdb__guest_losses()) ||
            !sdb_retry_again(&retry, sdb__clock_now_ns(), &pause))
            return status;
        sdb__clock_sleep_ns(pause);
    }
}

/* What sdb_txn_run was asked for. */
struct attempt {
    sdb_db *db;
    unsigned flags;
    sdb_txn_fn fn;
    void *context;
};

static sdb_status run_once(void *context, bool *out_again)
{
    const struct attempt *a = context;
    sdb_txn *txn;
    sdb_status status;

    TRY(sdb_txn_begin(a->db, a->flags, &txn));
    status = a->fn(txn, a->context);
    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    *out_again = true;
    return sdb_txn_commit(txn);
}

sdb_status sdb_txn_run(sdb_db *db, unsigned flags, sdb_txn_fn fn, void *context,
                       unsigned timeout_ms)
{
    struct attempt attempt = {db, flags, fn, context};

    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_txn_run: an argument is NULL");
    return sdb__txn_try(run_once, &attempt, timeout_ms);
}
