/* SPDX-License-Identifier: Apache-2.0 */
/* node_session.c: what all operations share: errors, locks, transactions, slots and callbacks. */
#include "bindings/node/src/node_session.h"

#include <stdio.h>
#include <stdlib.h>

#include "index/kv/core/priority.h"
#include "services/messaging/queue/store/queue_watch.h"

enum { SLOTS_MAX = 1 << 20, BATCH_BYTES = 32 * 1024, BACKGROUND_BATCH_BYTES = 192 * 1024 };

/* ---- errors ------------------------------------------------------------------------------- */

/* -> the code, the message, the position in the SQL text or -1 */
static void put_failure_at(struct session *s, int code, const char *message, int64_t position)
{
    if (s->has_failed && code != BRIDGE_NEEDS_MAIN) return;
    s->has_failed = true;
    if (code == BRIDGE_NEEDS_MAIN && s->db) sdb__warnings_clear(bridge_warnings(s->db));
    wire_begin(&s->reply, WIRE_FAILURE);
    put_int(&s->reply, code);
    put_string(&s->reply, message);
    put_int(&s->reply, position);
}

static void put_failure(struct session *s, int code, const char *message)
{
    put_failure_at(s, code, message, -1);
}

sdb_status session_fail_at(struct session *s, int64_t position)
{
    put_failure_at(s, sqlite3_extended_errcode(s->db), sqlite3_errmsg(s->db), position);
    return SDB_INVALID;
}

sdb_status session_check(struct session *s, int sqlite_code)
{
    if (sqlite_code == SQLITE_OK || sqlite_code == SQLITE_ROW || sqlite_code == SQLITE_DONE)
        return SDB_OK;
    return session_fail_at(s, -1);
}

sdb_status session_note(struct session *s, sdb_status status)
{
    if (status == SDB_OK || s->has_failed) return status;
    put_failure(s, s->db ? bridge_note(s->db, status) : SQLITE_MISUSE, sdb_errmsg());
    return status;
}

sdb_status session_check_may_write(struct session *s)
{
    return s->refuses_writes ? session_fail(s, SESSION_WRITE_REFUSED) : SDB_OK;
}

sdb_status session_fail(struct session *s, int sqlite_code)
{
    return session_fail_with(s, sqlite_code, sqlite3_errstr(sqlite_code));
}

sdb_status session_fail_with(struct session *s, int sqlite_code, const char *message)
{
    put_failure(s, sqlite_code, message);
    return SDB_INVALID;
}

void session_begin_reply(struct session *s)
{
    s->has_failed = false;
    wire_begin(&s->reply, WIRE_RESULT);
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

void session_attach(struct session *s)
{
    s->sql = bridge_sql(s->db);
    sdb_sql_on_progress(s->sql, s->is_cancelled, s);
    bridge_on_wait(s->db, s->on_lock_wait, s);
}

void session_publish(struct session *s)
{
    if (s->is_published || s->is_reader) return;
    s->is_published = true;
    bridge_publish(s->db);
}

sdb_db *session_database(const struct session *s)
{
    sdb_db *db = s->snapshot;

    if (!db) (void)sdb_sql_database(s->sql, 0, &db);
    return db;
}

struct locked_call {
    struct session *session;
    const struct operation *operation;
    struct wire_reader arguments;
};

/* A conflict repeats it, so it starts the reply again. */
static sdb_status attempt(const struct bridge_scope *scope, void *context)
{
    struct locked_call call = *(const struct locked_call *)context;
    struct session *s = call.session;
    sdb_status status;

    session_begin_reply(s);
    s->txn = scope->txn;
    status = session_note(s, call.operation->run(s, &call.arguments));
    s->txn = NULL;
    return status;
}

/* For a named snapshot, a reader's scan that has its snapshot, and a reader's lookups. */
static sdb_status run_without_locks(struct locked_call *call)
{
    const enum access access = call->operation->access;
    struct bridge_scope scope = {.db = session_database(call->session)};
    sdb_status status;

    if (access == ACCESS_WRITE || access == ACCESS_SQL_WRITE)
        return sdb_call_fail(NULL, SDB_READONLY, "a snapshot is read-only");
    PROPAGATE(sdb_txn_begin(scope.db, SDB_TXN_READ, &scope.txn));
    status = attempt(&scope, call);
    sdb_txn_abort(scope.txn);
    return status;
}

static sdb_status run_with_locks(struct session *s, const struct operation *operation,
                                 const struct wire_reader *in)
{
    struct locked_call call = {s, operation, *in};
    sdb_status status = SDB_OK;

    if (s->snapshot || (s->is_reader && (s->pinned_count || !s->is_in_background)))
        return run_without_locks(&call);
    if (operation->access == ACCESS_WRITE || operation->access == ACCESS_SQL_WRITE)
        PROPAGATE(session_check_may_write(s));
    PROPAGATE(session_check(
        s, bridge_call(s->db, (enum bridge_use)operation->access, attempt, &call, &status)));
    return status;
}

/* It follows the operation, so a handler of warnings cannot disturb that. */
static void send_warnings(struct session *s)
{
    struct warning_list *warnings = bridge_warnings(s->db);
    struct wire_writer *out;

    if (warnings_are_empty(warnings)) return;
    out = callback_begin(s, CALLBACK_WARN, 0);
    for (const char *line = NULL; (line = sdb__warnings_next(warnings, line));)
        put_string(out, line);
    sdb__warnings_clear(warnings);
    (void)callback_send(s, NULL);
}

static void run_operation(struct session *s, const struct operation *operation,
                          struct wire_reader *in)
{
    (void)session_note(s, operation->access <= ACCESS_NONE ? operation->run(s, in)
                                                           : run_with_locks(s, operation, in));
}

/* A change of key closes a reader's database, unless it holds its mutex or has a transaction. */
static void run_on_reader(struct session *s, const struct operation *operation,
                          struct wire_reader *in)
{
    sqlite3_mutex_enter(sqlite3_db_mutex(s->db));
    run_operation(s, operation, in);
    if (s->pinned_count && sqlite3_get_autocommit(s->db)) {
        s->pinned_mark = sdb__read_mark_get(s->sql);
        (void)session_check(s, bridge_begin_concurrent(s->db, false));
    } else if (!s->pinned_count && !sqlite3_get_autocommit(s->db)) {
        (void)session_check(s, sqlite3_exec(s->db, "ROLLBACK", NULL, NULL, NULL));
    }
    sqlite3_mutex_leave(sqlite3_db_mutex(s->db));
}

void session_serve(struct session *s, const struct operation *operation, struct wire_reader *in)
{
    session_begin_reply(s);
    if (s->is_reader) run_on_reader(s, operation, in);
    else run_operation(s, operation, in);
    if (s->is_published) bridge_publish(s->db);
    if (s->db) send_warnings(s);
    if (s->reply.bytes.is_short)
        put_failure(s, SQLITE_NOMEM, "out of memory, or a result of more than 2 GiB");
}

bool session_may_wait(struct session *s)
{
    s->must_repeat = s->is_polled;
    return !s->is_polled;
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
    sdb__queue_watch_close(s->watch);
    if (s->snapshot) (void)!sdb_close(s->snapshot);
    if (bridge_sync_before_close(s->db) != SQLITE_OK)
        (void)fprintf(stderr, BRIDGE_UNSAVED_COMMITS, sqlite3_errmsg(s->db));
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
    s->slots[number] = (struct slot){object, destroy, false};
    return SDB_OK;
}

sdb_status slot_set_pinned(struct session *s, uint64_t number, void *object, destroy_fn destroy)
{
    PROPAGATE(slot_set(s, number, object, destroy));
    s->slots[number].is_pinned = true;
    s->pinned_count++;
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
    s->pinned_count -= s->slots[number].is_pinned;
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
    s->callback_count++;
    /* The main thread cannot answer while a write of its own waits for this transaction. */
    if (s->runs_jobs && !s->is_closing) sdb__txn_yield_priority(sdb_sql_txn(s->sql));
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
