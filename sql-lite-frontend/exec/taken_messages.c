/* SPDX-License-Identifier: Apache-2.0 */
/* taken_messages.c: a connection's list of the messages that it may have to give back. */
#include "sql-lite-frontend/exec/taken_messages.h"

#include <assert.h>
#include <sdb/share.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/warning_list.h"
#include "index/kv/core/above.h"
#include "index/kv/core/turns.h"
#include "index/model/model.h"
#include "sql-lite-frontend/exec/stmt_state.h"

struct taken_messages {
    struct taken_messages *next;
    struct sdb_sql *sql;
    const sdb_stmt *stmt; /* NULL: it has ended, and the messages from `first` on must go back */
    uint64_t first;
    give_back_fn give_back;
    sdb_db *db;
    int database;
    bool is_committed;
    size_t savepoints; /* until it is committed: how many of the open ones precede it */
    size_t size;
    uint8_t undo[];
};

static size_t count_savepoints(const struct sdb_sql *sql)
{
    size_t count = 0;

    for (const struct mark *mark = sql->marks; mark; mark = mark->next) count++;
    return count;
}

bool sdb__taken_are_returned(const struct statement *statement)
{
    return statement->takes_messages && statement->kind == STATEMENT_SELECT &&
           !statement->calls_writers && !statement->explain;
}

sdb_stmt *sdb__taken_statement(const struct run *run)
{
    for (sdb_stmt *s = run->sql->stmts; s; s = s->next)
        if (&s->run == run) return sdb__taken_are_returned(s->parse.statement) ? s : NULL;
    return NULL;
}

sdb_status sdb__taken_add(sdb_stmt *stmt, int database, give_back_fn give_back, sdb_slice undo)
{
    struct sdb_sql *sql = stmt->sql;
    struct taken_messages *taken = sdb__mem_alloc(sql->allocator, sizeof *taken + undo.size);

    assert(stmt->parse.statement->takes_messages && session_is_open(sql));
    if (!taken) return SDB_NOMEM;
    *taken = (struct taken_messages){.next = sql->taken, .sql = sql, .stmt = stmt,
                                     .give_back = give_back, .database = database,
                                     .db = sql->databases[database].db,
                                     .savepoints = count_savepoints(sql), .size = undo.size};
    memcpy(taken->undo, undo.data, undo.size);
    sql->taken = taken;
    return SDB_OK;
}

static void remove_at(struct sdb_sql *sql, struct taken_messages **link)
{
    struct taken_messages *taken = *link;

    *link = taken->next;
    sdb__mem_free(sql->allocator, taken);
}

/* ---- giving back -------------------------------------------------------------------------- */

static sdb_status give_back_in(sdb_txn *txn, const struct taken_messages *taken)
{
    return taken->give_back(taken->db, txn, (sdb_slice){taken->undo, taken->size}, taken->first);
}

/* One attempt in a transaction of the connection, so that its commit is counted as one. */
static sdb_status give_back_alone(void *context, bool *out_again)
{
    const struct taken_messages *taken = context;
    sdb_txn *txns[DATABASES_MOST] = {NULL};
    sdb_status status =
        sdb__txns_begin_one(taken->sql, taken->database, SDB_TXN_WRITE, &txns[taken->database]);

    *out_again = true;
    if (status == SDB_OK) status = give_back_in(txns[taken->database], taken);
    if (status == SDB_OK) status = sdb__txns_end(taken->sql, txns);
    sdb__txns_abort(txns);
    return status;
}

static unsigned lock_timeout_ms(const struct sdb_sql *sql)
{
    const sdb_sql_options *options = &sql->options;
    const int ms = options->busy_timeout ? options->busy_timeout(options->context, -1) : -1;

    return ms < 0 ? SDB_SHARE_TIMEOUT_MS : (unsigned)ms;
}

/* A write lock that the connection already has is for its next statement, and so is kept. */
static sdb_status give_back_with_lock(void *context)
{
    const struct taken_messages *taken = context;
    const bool takes_lock = taken->sql->locking.is_used && !sdb_share_has_lock(taken->db);
    const bool kept_lock = sdb__share_keeps_lock();

    if (takes_lock) TRY(sdb_share_lock(taken->db, lock_timeout_ms(taken->sql)));
    sdb__share_set_keeps_lock(kept_lock || !takes_lock);
    const sdb_status status = sdb__txn_try(give_back_alone, context, 0);

    sdb__share_set_keeps_lock(kept_lock);
    if (takes_lock) sdb_share_unlock(taken->db);
    return status;
}

/* SDB_BUSY: another connection has the write lock. */
static sdb_status run_give_back(struct taken_messages *taken)
{
    const struct sdb_sql *sql = taken->sql;
    sdb_txn *txn = sql->txns[taken->database];
    uint64_t savepoint;

    if (sql->databases[taken->database].db != taken->db)
        return FAIL(SDB_INVALID, "their database has been detached");
    if (taken->is_committed && sql->locking.write_turn)
        return sql->locking.write_turn(sql->options.context, taken->db, give_back_with_lock, taken);
    if (taken->is_committed) return give_back_with_lock(taken);
    assert(txn);
    TRY(sdb__model_atomic_begin(txn, &savepoint));
    return sdb__model_atomic_end(txn, savepoint, give_back_in(txn, taken));
}

static bool is_due(const struct sdb_sql *sql, const struct taken_messages *taken)
{
    if (taken->stmt) return false;
    return taken->is_committed ? !session_is_open(sql)
                               : !sql->running && taken->savepoints == count_savepoints(sql);
}

/* The caller of a reset gets no status, and that of a commit must get the commit's. */
static void give_back_due(struct sdb_sql *sql, bool is_closing)
{
    char failure[WARNING_BYTES] = "";

    sdb__status_aside_begin();
    for (struct taken_messages **link = &sql->taken; *link;) {
        if (!is_due(sql, *link)) {
            link = &(*link)->next;
            continue;
        }
        struct taken_messages *taken = *link;

        *link = taken->next; /* a callback may use the connection while it waits for the lock */
        link = &sql->taken;
        sdb_status status = run_give_back(taken);

        if (status == SDB_BUSY && taken->is_committed && !is_closing) {
            taken->next = sql->taken;
            sql->taken = taken;
            break;
        }
        if (status == SDB_BUSY && is_closing) status = sdb__txn_try(give_back_alone, taken, 0);
        if (status != SDB_OK)
            (void)snprintf(failure, sizeof failure, "the unread messages of a query could not be "
                           "given back: %.200s", sdb_errmsg());
        sdb__mem_free(sql->allocator, taken);
    }
    if (*failure) sdb_sql_warn(sql, failure);
    sdb__status_aside_end();
}

/* ---- events ------------------------------------------------------------------------------- */

void sdb__taken_end_statement(sdb_stmt *stmt)
{
    struct sdb_sql *sql = stmt->sql;
    const uint64_t steps = stmt->delivery.steps;
    const uint64_t returned = stmt->delivery.read == steps ? steps : steps - 1;
    /* A statement that fails before its first row has been undone. */
    const bool has_rest = stmt->state == STMT_ROWS && returned < stmt->delivery.total;
    bool has_ended = false;

    for (struct taken_messages **link = &sql->taken; *link;) {
        struct taken_messages *taken = *link;

        if (taken->stmt == stmt && !has_rest) {
            remove_at(sql, link);
            continue;
        }
        if (taken->stmt == stmt) {
            taken->stmt = NULL;
            taken->first = stmt->parse.statement->has_row_per_message ? returned : 0;
            has_ended = true;
        }
        link = &taken->next;
    }
    if (has_ended) give_back_due(sql, false);
}

static void remove_uncommitted(struct sdb_sql *sql, size_t savepoints)
{
    for (struct taken_messages **link = &sql->taken; *link;) {
        if (!(*link)->is_committed && (*link)->savepoints >= savepoints) remove_at(sql, link);
        else link = &(*link)->next;
    }
}

void sdb__taken_end_txn(sdb_sql *sql, bool is_committed)
{
    if (!is_committed) remove_uncommitted(sql, 0);
    for (struct taken_messages *taken = sql->taken; taken; taken = taken->next)
        taken->is_committed = true;
    give_back_due(sql, false);
}

void sdb__taken_retry(sdb_sql *sql)
{
    give_back_due(sql, false);
}

void sdb__taken_close(sdb_sql *sql)
{
    assert(!session_is_open(sql));
    give_back_due(sql, true);
}

void sdb__taken_release(sdb_sql *sql)
{
    const size_t savepoints = count_savepoints(sql);

    for (struct taken_messages *taken = sql->taken; taken; taken = taken->next)
        if (taken->savepoints > savepoints) taken->savepoints = savepoints;
}

void sdb__taken_roll_back_to(sdb_sql *sql)
{
    remove_uncommitted(sql, count_savepoints(sql));
}
