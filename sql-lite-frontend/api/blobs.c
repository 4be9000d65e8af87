/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blobs.c: blob handles, which read and write a value in pieces (sdb/blob.h).
 *
 * Handles of the same value share a struct blob_value, which keeps the written chunks until they
 * are *stored*: at close, or before a statement that could see them. A handle holds nothing of the
 * schema. It finds its row by name whenever it needs it, and the value's digest shows whether that
 * is still what it has read.
 *
 * A value in chunks is read through the connection's transaction, or else from its own snapshot.
 *
 * Invariants: I1 no value is dirty when a transaction or savepoint begins or is committed, so what
 *   was written belongs to the current one. I2 between calls, no value has a lent transaction.
 * Costs: a read or a write costs the chunks that it touches; a store also puts the row.
 */
#include <string.h>
#include <sdb/blob.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/api/blob_row.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/exec/blob_value.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/schema/held_reads.h"

/* In a transaction, complete chunks are stored after so many bytes, to bound a stream's memory. */
enum { UNSTORED_BYTES_MAX = 16 * CHUNK_BYTES };

/* ---- expiry ------------------------------------------------------------------------------- */

static sdb_status fail_expired(void)
{
    return FAIL(SDB_CANCELLED, "the blob handle has expired; open it again");
}

/* ---- finding the value -------------------------------------------------------------------- */

typedef sdb_status (*blob_row_fn)(struct sdb_blob *b, sdb_txn *const *txns, struct blob_row *row);

static sdb_status keep_name(struct sdb_blob *b, const char *name, const char **out)
{
    *out = sdb__string_keep(&b->names, name, strlen(name));
    return *out ? SDB_OK : SDB_NOMEM;
}

static sdb_status find_blob_place(struct sdb_blob *b, sdb_txn *const *txns, struct blob_row *row)
{
    const bool writes = b->writes || (b->value && b->value->is_dirty);

    return sdb__blob_row_find(b->sql, txns, &b->place, writes, row);
}

static sdb_status find_row(struct sdb_blob *b, sdb_txn *const *txns, struct blob_row *row)
{
    TRY(find_blob_place(b, txns, row));
    return sdb__blob_row_read(row, txns[row->stored.table->database]);
}

/* If the value has changed or cannot be opened any more, its handles expire with SDB_CONFLICT. */
static sdb_status confirm_row(struct sdb_blob *b, sdb_txn *const *txns, struct blob_row *row)
{
    const sdb_status status = find_row(b, txns, row);

    if (status != SDB_OK && status != SDB_NOTFOUND && status != SDB_INVALID) return status;
    if (status == SDB_OK) TRY(sdb__blob_value_end_lazy(b->value));
    if (status == SDB_OK && sdb__blob_value_matches(b->value, row)) return SDB_OK;
    sdb__blob_expire(b);
    return FAIL(SDB_CONFLICT, "row %lld of table \"%s\", or the table itself, changed while a blob "
                "handle was open; reopen the blob and write again", (long long)b->place.rowid,
                b->place.table);
}

static sdb_status attach_again(struct sdb_blob *b, sdb_txn *const *txns, struct blob_row *row)
{
    const sdb_status status = confirm_row(b, txns, row);

    if (!b->value) return fail_expired();
    TRY(status);
    TRY(sdb__blob_value_attach(b->value, row));
    b->value->is_doubted = false;
    return SDB_OK;
}

static bool has_same_place(const struct sdb_blob *other, const struct sdb_blob *b,
                           const struct blob_row *row)
{
    return other->value && other->value->rows == row->stored.table->keyspace &&
           other->place.rowid == b->place.rowid &&
           sdb__name_compare(other->place.column, b->place.column) == 0;
}

/* Gives a handle a lazy value, which it may share. SDB_END: the row has to be read whole. */
static sdb_status open_lazy_value(struct sdb_blob *b, sdb_txn *txn, const struct blob_row *row)
{
    struct large_value seen;
    sdb_slice ignored;
    const sdb_status status = sdb__get_part(txn, row->stored.table->keyspace,
                                            (sdb_slice){row->key, sizeof row->key}, 0, 0, &ignored,
                                            &seen);

    if (status != SDB_NOTFOUND) TRY(status);
    if (status != SDB_OK || seen.size < LARGE_ROW_MIN) return SDB_END;
    for (const struct sdb_blob *other = b->sql->blobs; other; other = other->next) {
        if (!has_same_place(other, b, row)) continue;
        if (!other->value->lazy.txn || !large_values_equal(other->value->lazy.stored, seen))
            return SDB_END;
        b->value = other->value;
        return SDB_OK;
    }
    return sdb__blob_value_new_lazy(b->sql->allocator, row, seen, &b->value);
}

static sdb_status open_value(struct sdb_blob *b, sdb_txn *const *txns, struct blob_row *row)
{
    sdb_status status;

    TRY(find_blob_place(b, txns, row));
    if (!b->place.database) TRY(keep_name(b, row->stored.table->schema, &b->place.database));
    held_reads_add(b->sql, 1u << row->stored.table->database, txns);
    status = open_lazy_value(b, txns[row->stored.table->database], row);
    if (status == SDB_OK) b->value->handles++;
    if (status != SDB_END) return status;
    TRY(sdb__blob_row_read(row, txns[row->stored.table->database]));
    for (const struct sdb_blob *other = b->sql->blobs; other && !b->value; other = other->next) {
        if (!has_same_place(other, b, row)) continue;
        TRY(sdb__blob_value_end_lazy(other->value));
        if (sdb__blob_value_matches(other->value, row)) b->value = other->value;
    }
    if (!b->value) TRY(sdb__blob_value_new(b->sql->allocator, row, &b->value));
    b->value->handles++;
    return sdb__blob_value_attach(b->value, row);
}

/*
 * Calls `fn` in the connection's transaction, or in a new snapshot. If it attaches the value, that
 * keeps the snapshot. The connection's transaction is only lent, until the caller calls end_loan.
 */
static sdb_status look_at_row(struct sdb_blob *b, blob_row_fn fn)
{
    struct blob_row row = {.arena = {.allocator = b->sql->allocator}};
    const bool is_alone = !session_is_open(b->sql);
    sdb_txn *txns[DATABASES_MOST];
    sdb_status status;

    if (is_alone) TRY(sdb__txns_begin(b->sql, SDB_TXN_READ, txns));
    status = fn(b, is_alone ? txns : b->sql->txns, &row);
    sdb__arena_done(&row.arena);
    if (!is_alone) return status;
    for (int i = 0; b->value && b->value->source.txn && i < DATABASES_MOST; i++) {
        if (txns[i] != b->value->source.txn) continue;
        b->value->owns_source = true;
        txns[i] = NULL;
    }
    sdb__txns_abort(txns);
    return status;
}

static sdb_status end_loan(struct sdb_blob *b, sdb_status status)
{
    if (b->value && !b->value->owns_source) sdb__blob_value_detach(b->value);
    return status;
}

static bool lacks_source(const struct sdb_blob *b)
{
    return b->value && !b->value->is_resident && !b->value->source.txn &&
           !b->value->lazy.txn && !b->value->is_doubted;
}

/* Follows a commit. If this fails, the next read tries again, and reports the error. */
static void take_snapshot(struct sdb_blob *b)
{
    assert(!session_is_open(b->sql));
    if (lacks_source(b)) ASIDE(look_at_row(b, attach_again));
}

/* ---- storing ------------------------------------------------------------------------------ */

struct blob_store {
    struct sdb_blob *blob;
    enum blob_chunks which;
    struct blob_row row;
};

/* Undoes all of a put that fails. */
static sdb_status store_within(struct blob_store *s)
{
    struct sdb_sql *sql = s->blob->sql;
    uint64_t savepoints[DATABASES_MOST];
    sdb_status status;

    TRY(confirm_row(s->blob, sql->txns, &s->row));
    TRY(sdb__txns_mark(sql->txns, savepoints));
    status = sdb__blob_value_put(s->blob->value, s->which, &s->row);
    if (status != SDB_OK) ASIDE(sdb__txns_rollback(sql->txns, savepoints));
    sdb__txns_release(sql->txns, savepoints);
    return status;
}

static sdb_status store_alone(void *context, bool *out_again)
{
    struct blob_store *s = context;
    struct sdb_sql *sql = s->blob->sql;
    sdb_txn *txns[DATABASES_MOST];
    sdb_status status;

    if (!s->blob->value) return SDB_CONFLICT; /* it has expired in an earlier try */
    sdb__arena_reset(&s->row.arena);
    TRY(sdb__txns_begin(sql, sdb__session_writing(sql), txns));
    status = confirm_row(s->blob, txns, &s->row);
    if (status == SDB_OK) status = sdb__blob_value_put(s->blob->value, s->which, &s->row);
    /* A writable handle has just confirmed its own row, so only other readers can be stale. */
    if (status == SDB_OK && sql->held.readers > sql->held.writable_blobs)
        status = sdb__held_reads_admit_commit(sql, txns);
    if (status == SDB_OK) status = sdb__session_may_commit(sql, txns);
    *out_again = status == SDB_OK;
    if (status == SDB_OK) return sdb__txns_end(sql, txns);
    sdb__txns_abort(txns);
    return status;
}

/* If this fails, the value's handles expire. */
static sdb_status store_chunks(struct sdb_blob *b, enum blob_chunks which)
{
    struct blob_store s = {b, which, {.arena = {.allocator = b->sql->allocator}}};
    const bool is_alone = !session_is_open(b->sql);
    const sdb_status status = is_alone ? sdb__txn_try(store_alone, &s, 0) : store_within(&s);
    struct blob_value *v = b->value;

    b->sql->last_changer = NULL;
    if (status == SDB_OK && v) {
        sdb__blob_value_settle(v, which, &s.row);
        v->unstored_bytes = 0;
        v->is_dirty = which != BLOB_ALL_CHUNKS;
        v->is_uncommitted = !is_alone;
    }
    sdb__arena_done(&s.row.arena);
    if (status != SDB_OK) sdb__blob_expire(b);
    if (status != SDB_OK && is_alone) sdb__session_tell_rollback(b->sql);
    return status;
}

/* ---- what the connection reports ---------------------------------------------------------- */

/* Can a statement neither see a value's row, nor be committed before it? */
static bool is_apart(const struct sdb_stmt *s, const struct blob_value *v)
{
    const struct table *changed;

    if (!stmt_is_current(s) || s->planner.sized_count == SIZED_MOST) return false;
    for (unsigned i = 0; i < s->planner.sized_count; i++)
        if (s->planner.sized[i].table->keyspace == v->rows) return false;
    if (!s->changer) return s->parse.statement->kind == STATEMENT_SELECT;
    changed = s->changer->writer->table;
    /* These run statements within it. What was stored for them would be undone if it fails. */
    if (changed->triggers || changed->spec || s->sql->pragmas.references || s->sql->functions)
        return false;
    return session_is_open(s->sql) && changed->keyspace != v->rows;
}

sdb_status sdb__blobs_before(const struct sdb_stmt *s)
{
    const enum statement_kind kind = (enum statement_kind)s->parse.statement->kind;
    const bool defines = kind >= STATEMENT_CREATE_TABLE && kind <= STATEMENT_ANALYZE;

    for (struct sdb_blob *b = s->sql->blobs; b && kind != STATEMENT_ROLLBACK; b = b->next) {
        if (b->value && b->value->is_dirty) {
            TRY(sdb__session_look(s->sql));
            if (is_apart(s, b->value)) continue;
            TRY(store_chunks(b, BLOB_ALL_CHUNKS));
            if (!session_is_open(s->sql)) take_snapshot(b);
        }
        /* These may close a database, or wait for its readers. */
        if (b->value && (defines || kind == STATEMENT_DETACH || kind == STATEMENT_VACUUM))
            TRY(sdb__blob_value_end_lazy(b->value));
        /* A vacuum waits for the database's readers. */
        if (kind == STATEMENT_VACUUM && b->value && b->value->owns_source)
            TRY(sdb__blob_value_make_resident(b->value));
    }
    if (defines || kind == STATEMENT_DETACH || kind == STATEMENT_ROLLBACK_TO)
        sdb__blobs_undo(s->sql);
    return SDB_OK;
}

/* Gives a value a source that outlives the transaction: a snapshot that has it, or else memory. */
static sdb_status outlive_txn(struct sdb_blob *b, sdb_txn *const *txns, struct blob_row *row)
{
    sdb_txn *snapshot;
    sdb_status status;

    TRY(attach_again(b, txns, row));
    if (b->value->is_resident) return SDB_OK;
    TRY(sdb_txn_begin(b->sql->databases[row->stored.table->database].db, SDB_TXN_READ, &snapshot));
    status = sdb__blob_row_read(row, snapshot);
    if (status == SDB_OK && sdb__blob_value_matches(b->value, row))
        status = sdb__blob_value_attach(b->value, row);
    else
        status = sdb__blob_value_make_resident(b->value);
    b->value->owns_source = b->value->source.txn == snapshot;
    if (!b->value->owns_source) sdb_txn_abort(snapshot);
    return status;
}

sdb_status sdb__blobs_before_commit(struct sdb_sql *sql)
{
    for (struct sdb_blob *b = sql->blobs; b; b = b->next) {
        sdb_status status;

        if (!lacks_source(b) || b->value->is_uncommitted) continue;
        status = end_loan(b, look_at_row(b, outlive_txn));
        /* After a conflict, the commit fails too, and ends the transaction. */
        if (b->value && status != SDB_CONFLICT) TRY(status);
    }
    return SDB_OK;
}

void sdb__blobs_after_commit(struct sdb_sql *sql)
{
    for (struct sdb_blob *b = sql->blobs; b; b = b->next) {
        if (b->value) b->value->is_uncommitted = false;
        take_snapshot(b);
    }
}

/* ---- handles ------------------------------------------------------------------------------ */

/* Stores what was written, and reports whether all of that is in the row. */
static sdb_status leave_row(struct sdb_blob *b)
{
    sdb_status status = SDB_OK;

    if (b->writes && b->value && b->value->is_dirty) {
        status = store_chunks(b, BLOB_ALL_CHUNKS);
        if (b->value && b->value->handles > 1 && !session_is_open(b->sql)) take_snapshot(b);
    }
    if (status == SDB_OK && b->has_lost)
        status = FAIL(SDB_CANCELLED, "the blob handle expired before its writes were stored");
    sdb__blob_value_release(b);
    b->has_lost = false;
    b->size = 0;
    return status;
}

sdb_status sdb_blob_reopen(sdb_blob *blob, int64_t row)
{
    sdb_status status;

    if (!blob) return FAIL(SDB_INVALID, "sdb_blob_reopen: an argument is NULL");
    TRY(session_check_process(blob->sql));
    TRY(leave_row(blob));
    blob->place.rowid = row;
    status = end_loan(blob, look_at_row(blob, open_value));
    if (status == SDB_OK) blob->size = blob->value->size;
    else sdb__blob_value_release(blob);
    return status;
}

static void free_blob(struct sdb_blob *b)
{
    sdb__arena_done(&b->names);
    sdb__mem_free(b->sql->allocator, b);
}

sdb_status sdb_blob_open(sdb_sql *sql, const char *database, const char *table, const char *column,
                         int64_t row, unsigned flags, sdb_blob **out_blob)
{
    struct sdb_blob *b;
    sdb_status status;

    if (!sql || !table || !column || !out_blob || flags > SDB_BLOB_WRITE)
        return FAIL(SDB_INVALID, "sdb_blob_open: an argument is NULL or a flag is unknown");
    if (flags) TRY(sdb__session_may_write(sql));
    b = sdb__mem_alloc(sql->allocator, sizeof *b);
    if (!b) return SDB_NOMEM;
    *b = (struct sdb_blob){.sql = sql, .next = sql->blobs, .writes = flags == SDB_BLOB_WRITE,
                           .names = {.allocator = sql->allocator}};
    status = keep_name(b, table, &b->place.table);
    if (status == SDB_OK) status = keep_name(b, column, &b->place.column);
    if (status == SDB_OK && database) status = keep_name(b, database, &b->place.database);
    if (status == SDB_OK) status = sdb_blob_reopen(b, row);
    if (status == SDB_OK) {
        *out_blob = sql->blobs = b;
        sql->held.readers++;
        sql->held.writable_blobs += b->writes;
    } else {
        free_blob(b);
    }
    session_changed(sql);
    return status;
}

sdb_status sdb_blob_close(sdb_blob *blob)
{
    struct sdb_blob **at;
    sdb_status status;

    if (!blob || session_is_inherited(blob->sql)) return SDB_OK;
    status = leave_row(blob);
    session_changed(blob->sql);
    for (at = &blob->sql->blobs; *at != blob;) at = &(*at)->next;
    *at = blob->next;
    blob->sql->held.readers--;
    blob->sql->held.writable_blobs -= blob->writes;
    free_blob(blob);
    return status;
}

size_t sdb_blob_size(const sdb_blob *blob)
{
    return blob->size;
}

/* Is the value still there, and does it have that piece? */
static sdb_status check_piece(struct sdb_blob *b, size_t offset, size_t size)
{
    if (b->value && b->value->is_doubted) TRY(end_loan(b, look_at_row(b, attach_again)));
    if (!b->value) return fail_expired();
    if (offset <= b->size && size <= b->size - offset) return SDB_OK;
    return FAIL(SDB_INVALID,
                "blob access out of range: %zu bytes at offset %zu, but the blob has %zu bytes",
                size, offset, b->size);
}

sdb_status sdb_blob_read(sdb_blob *blob, size_t offset, void *to, size_t size)
{
    sdb_status status;

    if (!blob || (!to && size)) return FAIL(SDB_INVALID, "sdb_blob_read: an argument is NULL");
    TRY(session_check_process(blob->sql));
    TRY(check_piece(blob, offset, size));
    status = sdb__blob_value_read(blob->value, offset, to, size);
    if (status != SDB_END) return status;
    TRY(look_at_row(blob, attach_again));
    return end_loan(blob, sdb__blob_value_read(blob->value, offset, to, size));
}

static sdb_status announce_write(struct sdb_blob *b, sdb_txn *const *txns, struct blob_row *row)
{
    TRY(find_row(b, txns, row));
    return sdb__blob_row_announce(b->sql, row);
}

/* A running statement could fail, and undo a part of what the handle has written. */
static bool should_store_early(const struct sdb_blob *b)
{
    return b->value->unstored_bytes >= UNSTORED_BYTES_MAX && !b->value->is_resident &&
           session_is_open(b->sql) && !b->sql->running;
}

sdb_status sdb_blob_write(sdb_blob *blob, size_t offset, const void *from, size_t size)
{
    sdb_status status;

    if (!blob || (!from && size)) return FAIL(SDB_INVALID, "sdb_blob_write: an argument is NULL");
    TRY(session_check_process(blob->sql));
    if (!blob->writes)
        return FAIL(SDB_READONLY, "the blob handle is read-only; open it with SDB_BLOB_WRITE");
    TRY(sdb__session_may_write(blob->sql));
    TRY(check_piece(blob, offset, size));
    if (blob->sql->hooks.before_row && !blob->value->is_dirty) {
        TRY(look_at_row(blob, announce_write));
        TRY(check_piece(blob, offset, size)); /* the hook may have run statements */
    }
    if (should_store_early(blob)) TRY(store_chunks(blob, BLOB_COMPLETE_CHUNKS));
    status = sdb__blob_value_write(blob->value, offset, from, size);
    if (status == SDB_END) {
        TRY(look_at_row(blob, attach_again));
        status = end_loan(blob, sdb__blob_value_write(blob->value, offset, from, size));
    }
    if (status != SDB_OK || !size) return status;
    blob->value->is_dirty = true;
    blob->value->unstored_bytes += size;
    return SDB_OK;
}
