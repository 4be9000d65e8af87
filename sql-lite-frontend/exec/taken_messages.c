/* SPDX-License-Identifier: Apache-2.0 */
/* taken_messages.c: a connection's list of the messages that it may have to give back. */
#include "sql-lite-frontend/exec/taken_messages.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/warning_list.h"
#include "index/model/model.h"
#include "sql-lite-frontend/exec/stmt_state.h"

struct taken_messages {
    struct taken_messages *next;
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

sdb_stmt *sdb__taken_statement(const struct run *run)
{
    for (sdb_stmt *s = run->sql->stmts; s; s = s->next) {
        if (&s->run != run) continue;
        const struct statement *statement = s->parse.statement;

        return statement->kind == STATEMENT_SELECT && !statement->calls_writers ? s : NULL;
    }
    return NULL;
}

sdb_status sdb__taken_add(sdb_stmt *stmt, int database, give_back_fn give_back, sdb_slice undo)
{
    struct sdb_sql *sql = stmt->sql;
    struct taken_messages *taken = sdb__mem_alloc(sql->allocator, sizeof *taken + undo.size);

    assert(stmt->parse.statement->takes_messages && session_is_open(sql));
    if (!taken) return SDB_NOMEM;
    *taken = (struct taken_messages){.next = sql->taken, .stmt = stmt, .give_back = give_back,
                                     .db = sql->databases[database].db, .database = database,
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

static sdb_status give_back_in(sdb_txn *txn, void *context)
{
    const struct taken_messages *taken = context;

    return taken->give_back(taken->db, txn, (sdb_slice){taken->undo, taken->size}, taken->first);
}

static sdb_status run_give_back(const struct sdb_sql *sql, struct taken_messages *taken)
{
    sdb_txn *txn = sql->txns[taken->database];
    uint64_t savepoint;

    if (sql->databases[taken->database].db != taken->db)
        return FAIL(SDB_INVALID, "their database has been detached");
    if (taken->is_committed) return sdb_txn_run(taken->db, SDB_TXN_WRITE, give_back_in, taken, 0);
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
static void give_back_due(struct sdb_sql *sql)
{
    char failure[WARNING_BYTES] = "";

    sdb__status_aside_begin();
    for (struct taken_messages **link = &sql->taken; *link;) {
        if (!is_due(sql, *link)) {
            link = &(*link)->next;
            continue;
        }
        if (run_give_back(sql, *link) != SDB_OK)
            (void)snprintf(failure, sizeof failure, "the unread messages of a query could not be "
                           "given back: %.200s", sdb_errmsg());
        remove_at(sql, link);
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
    if (has_ended) give_back_due(sql);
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
    give_back_due(sql);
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
