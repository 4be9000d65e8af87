/* SPDX-License-Identifier: Apache-2.0 */
/* node_session.c: what all operations share: errors, locks, transactions, slots and callbacks. */
#include "bindings/node/src/node_session.h"

#include <assert.h>
#include <stdlib.h>

enum { SLOTS_MAX = 1 << 20, BATCH_BYTES = 32 * 1024, BACKGROUND_BATCH_BYTES = 192 * 1024 };

/* ---- errors ------------------------------------------------------------------------------- */

static void put_failure(struct session *s, int code, const char *message)
{
    if (s->has_failed) return;
    s->has_failed = true;
    wire_begin(&s->reply, WIRE_FAILURE);
    put_int(&s->reply, code);
    put_string(&s->reply, message);
}

sdb_status session_check(struct session *s, int sqlite_code)
{
    if (sqlite_code == SQLITE_OK || sqlite_code == SQLITE_ROW || sqlite_code == SQLITE_DONE)
        return SDB_OK;
    put_failure(s, sqlite3_extended_errcode(s->db), sqlite3_errmsg(s->db));
    return SDB_INVALID;
}

sdb_status session_note(struct session *s, sdb_status status)
{
    if (status == SDB_OK || s->has_failed) return status;
    put_failure(s, s->db ? shim_native_code(s->db, status) : SQLITE_MISUSE, sdb_errmsg());
    return status;
}

sdb_status out_of_memory(void)
{
    return sdb_call_fail(NULL, SDB_NOMEM, "out of memory");
}

sdb_status fail_missing(const char *kind, const char *name)
{
    char message[400];

    (void)sqlite3_snprintf(sizeof message, message, "no such %s: %s", kind, name);
    return sdb_call_fail(NULL, SDB_NOTFOUND, message);
}

/* ---- serving ------------------------------------------------------------------------------ */

sdb_db *session_database(const struct session *s)
{
    sdb_db *db = NULL;

    (void)sdb_sql_database(s->sql, 0, &db);
    return db;
}

/* *out_value, which may be NULL, is the statement's first value. */
static sdb_status run_helper(struct session *s, enum helper which, int64_t *out_value)
{
    static const char *const texts[] = {"BEGIN", "COMMIT", "ROLLBACK", "PRAGMA query_only"};
    sdb_stmt **stmt = &s->helpers[which];
    sdb_status status;

    if (!*stmt) PROPAGATE(sdb_stmt_prepare(s->sql, texts[which], SDB_SQL_WHOLE, stmt, NULL));
    status = sdb_stmt_step(*stmt);
    if (out_value) *out_value = sdb_stmt_int(*stmt, 0);
    sdb_stmt_reset(*stmt);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status session_enter(struct session *s, bool writes)
{
    sdb_status status = session_check(s, shim_native_enter(s->db, writes));
    int64_t is_query_only = 0;

    if (status == SDB_OK && writes) status = run_helper(s, HELPER_QUERY_ONLY, &is_query_only);
    if (is_query_only) status = sdb_call_fail(NULL, SDB_READONLY, sqlite3_errstr(SQLITE_READONLY));
    if (status != SDB_OK) shim_native_leave(s->db, false);
    return status;
}

/* The transaction is begun in SQL, so that PRAGMA synchronous applies to it. */
static sdb_status run_and_commit(struct session *s, const struct operation *operation,
                                 struct wire_reader *in)
{
    sdb_status status;

    PROPAGATE(run_helper(s, HELPER_BEGIN, NULL));
    s->txn = sdb_sql_txn(s->sql);
    assert(s->txn);
    status = session_note(s, operation->run(s, in));
    if (status == SDB_OK) status = session_note(s, run_helper(s, HELPER_COMMIT, NULL));
    if (sdb_sql_txn(s->sql)) (void)run_helper(s, HELPER_ROLLBACK, NULL);
    return status;
}

static sdb_status run_with_locks(struct session *s, const struct operation *operation,
                                 struct wire_reader *in)
{
    const bool writes = operation->access == ACCESS_WRITE || operation->access == ACCESS_SQL_WRITE;
    sdb_status status;

    PROPAGATE(session_enter(s, writes));
    s->txn = sdb_sql_txn(s->sql);
    if (!s->txn && operation->access == ACCESS_WRITE) {
        status = run_and_commit(s, operation, in);
    } else if (!s->txn && operation->access == ACCESS_READ) {
        status = sdb_txn_begin(session_database(s), SDB_TXN_READ, &s->txn);
        if (status == SDB_OK) status = operation->run(s, in);
        sdb_txn_abort(s->txn);
    } else {
        status = operation->run(s, in);
    }
    s->txn = NULL;
    (void)session_note(s, status);
    shim_native_leave(s->db, writes);
    return status;
}

void session_serve(struct session *s, const struct operation *operation, struct wire_reader *in)
{
    s->has_failed = false;
    wire_begin(&s->reply, WIRE_RESULT);
    (void)session_note(s, operation->access == ACCESS_NONE ? operation->run(s, in)
                                                           : run_with_locks(s, operation, in));
    if (s->reply.bytes.is_short)
        put_failure(s, SQLITE_NOMEM, "out of memory, or a result of more than 2 GiB");
}

bool session_reply_is_full(const struct session *s)
{
    if (s->reply.bytes.is_short) return true;
    if (s->is_in_background) return s->reply.bytes.size >= BACKGROUND_BATCH_BYTES;
    return s->reply.bytes.size >= BATCH_BYTES ||
           s->reply.pool_size > WIRE_POOL_BYTES - WIRE_POOLED_MAX;
}

void session_close(struct session *s)
{
    s->is_closing = true;
    for (size_t i = 0; i < s->slot_count; i++) slot_clear(s, i);
    free(s->slots);
    for (size_t i = 0; i < HELPER_COUNT; i++) sdb_stmt_free(s->helpers[i]);
    (void)sqlite3_close_v2(s->db);
    s->db = NULL;
}

/* ---- slots -------------------------------------------------------------------------------- */

sdb_status slot_set(struct session *s, uint64_t number, void *object, destroy_fn destroy)
{
    if (number >= s->slot_count) {
        const size_t count = (size_t)number * 2 + 16;
        struct slot *slots = number < SLOTS_MAX ? realloc(s->slots, count * sizeof *slots) : NULL;

        if (!slots) {
            destroy(object);
            return out_of_memory();
        }
        memset(slots + s->slot_count, 0, (count - s->slot_count) * sizeof *slots);
        s->slots = slots;
        s->slot_count = count;
    }
    slot_clear(s, number);
    s->slots[number] = (struct slot){object, destroy};
    return SDB_OK;
}

void *slot_get(const struct session *s, uint64_t number, destroy_fn destroy)
{
    if (number >= s->slot_count || s->slots[number].destroy != destroy) return NULL;
    return s->slots[number].object;
}

void slot_clear(struct session *s, uint64_t number)
{
    if (number >= s->slot_count || !s->slots[number].object) return;
    s->slots[number].destroy(s->slots[number].object);
    s->slots[number] = (struct slot){0};
}

/* ---- callbacks ---------------------------------------------------------------------------- */

struct wire_writer *callback_begin(struct session *s, enum callback kind, uint64_t target)
{
    wire_begin(&s->callback, WIRE_CALLBACK);
    put_int(&s->callback, kind);
    put_int(&s->callback, (int64_t)target);
    return &s->callback;
}

sdb_status callback_send(struct session *s, struct wire_reader *out_answer)
{
    sdb_slice answer = {NULL, 0};

    put_tag(&s->callback, TAG_END);
    if (!s->is_closing && !s->callback.bytes.is_short) answer = s->call_javascript(s);
    if (out_answer) *out_answer = wire_read(answer);
    if (s->callback.bytes.is_short) return out_of_memory();
    if (answer.size && ((const uint8_t *)answer.data)[WIRE_KIND_AT] == WIRE_RESULT) return SDB_OK;
    return sdb_call_fail(NULL, SDB_INVALID, "a JavaScript callback failed");
}

struct target *target_new(struct session *s, uint64_t id)
{
    struct target *target = malloc(sizeof *target);

    if (target) *target = (struct target){s, id};
    return target;
}

void target_free(void *target)
{
    const struct target *t = target;

    (void)callback_begin(t->session, CALLBACK_RELEASE, t->id);
    (void)callback_send(t->session, NULL);
    free(target);
}
