/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_core.h: the state machine of one saga, and its encoding. See
 * services/messaging/saga/README.md.
 *
 * The structs borrow all their strings. An absent string is "", never NULL.
 */
#ifndef SDB_ENGINE_CLUSTER_SAGA_CORE_H
#define SDB_ENGINE_CLUSTER_SAGA_CORE_H

#include <sdb/saga.h>
#include <stdbool.h>

#include "engine/base/mem.h"

#define SAGA_DAY_MS UINT64_C(86400000)
#define SAGA_MAX_DURATION_MS (36525 * SAGA_DAY_MS)

enum { SAGA_KEY_DIGITS = 32, SAGA_CALL_KEY_BYTES = 64 };

/* ---- plans: validated types, with their defaults and without their callbacks -------------- */

enum saga_step_kind { SAGA_LOCAL, SAGA_EXTERNAL, SAGA_HTTP };

struct saga_plan_step {
    sdb_saga_step options;
    enum saga_step_kind kind;
    bool has_compensation;
};

struct saga_plan {
    sdb_saga_type type; /* its `steps` is NULL */
    struct saga_plan_step steps[SDB_SAGA_STEPS_MAX];
};

/* `what` names it in the message. A NULL name is invalid. */
sdb_status sdb__saga_check_name(const char *what, const char *name);
sdb_status sdb__saga_check_data(const char *what, sdb_slice data, size_t max);
sdb_status sdb__saga_plan_init(struct saga_plan *plan, const sdb_saga_type *type);
sdb_status sdb__saga_plan_check(const struct saga_plan *plan);

/* ---- the state machine -------------------------------------------------------------------- */

/* It points into itself, so it must not be copied. */
struct saga {
    sdb_saga_info info;
    sdb_saga_step_info steps[SDB_SAGA_STEPS_MAX];
    struct saga_plan plan;
    uint64_t serial; /* increases with each attempt and each rollback */
    bool is_calling; /* attempt `serial` has begun, and has no outcome yet */
};

enum saga_outcome_kind {
    SAGA_SUCCEEDED,
    SAGA_REJECTED, /* no effect, and a retry would not help */
    SAGA_FAILED,   /* no effect */
    SAGA_UNKNOWN
};

struct saga_outcome {
    enum saga_outcome_kind kind;
    sdb_slice result;
    char message[SDB_SAGA_MESSAGE_MAX + 1]; /* not empty after a failure */
    bool is_final;         /* a retry would not help, although the effect is unknown */
    uint64_t min_delay_ms; /* before the next attempt; limited by max_backoff_ms */
};

static inline bool saga_is_active(const struct saga *saga)
{
    return saga->info.state == SDB_SAGA_RUNNING || saga->info.state == SDB_SAGA_COMPENSATING;
}

static inline const struct saga_plan_step *saga_current_step(const struct saga *saga)
{
    return &saga->plan.steps[saga->info.step];
}

/* The attempts of the current action or compensation so far. */
static inline unsigned saga_attempts(const struct saga *saga)
{
    const sdb_saga_step_info *step = &saga->steps[saga->info.step];

    return saga->info.state == SDB_SAGA_RUNNING ? step->attempts : step->compensation_attempts;
}

/* Starts a saga whose `plan` is set. `key` has SAGA_KEY_DIGITS random hexadecimal digits. */
void sdb__saga_init(struct saga *saga, const char *id, const char *key, sdb_slice input,
                    uint64_t now_ms);
/*
 * For an active saga that is due. Returns true if an attempt has begun, which must be durable
 * before it has an effect outside the database. Returns false if it handled a timeout instead.
 */
bool sdb__saga_begin_attempt(struct saga *saga, uint64_t now_ms);
void sdb__saga_end_attempt(struct saga *saga, const struct saga_outcome *outcome, uint64_t now_ms);
/* `reason` is not empty. */
void sdb__saga_request_abort(struct saga *saga, const char *reason, uint64_t now_ms);
/* Resolves the current step with `note`, or retries it if that is NULL. SDB_CONSTRAINT. */
sdb_status sdb__saga_unpark(struct saga *saga, const char *note, uint64_t now_ms);

struct saga_call_keys {
    char call[SAGA_CALL_KEY_BYTES], action[SAGA_CALL_KEY_BYTES];
};
/* The idempotency keys of the current call, and of its step's action. */
void sdb__saga_call_keys(const struct saga *saga, struct saga_call_keys *out_keys);

/* ---- records (docs/format/saga.md) -------------------------------------------------------- */

enum saga_record {
    SAGA_RECORD_PLAN, /* struct saga_plan */
    SAGA_RECORD_SAGA, /* struct saga */
    SAGA_RECORD_EVENT /* sdb_saga_event, without its position */
};

/* Appends the record, which keeps its value. Fails with SDB_NOMEM. */
sdb_status sdb__saga_encode(enum saga_record kind, void *record, const sdb_allocator *allocator,
                            struct buffer *out);
/* `out_record` must be zeroed, and then points into `bytes`. Fails with SDB_CORRUPT. */
sdb_status sdb__saga_decode(enum saga_record kind, sdb_slice bytes, void *out_record);

#endif
