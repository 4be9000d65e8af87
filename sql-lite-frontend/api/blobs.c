/* SPDX-License-Identifier: Apache-2.0 */
/*
 * blobs.c: values that are read and written in pieces (sdb/blob.h).
 *
 * Idea: keyspaces have no parts of values, so a handle has a copy, and what is written to it is put
 *   into the row as late as nobody can tell (decision 041). It holds no transaction and nothing of
 *   the schema: whenever it needs the row it finds it by its names, and knows by a digest whether
 *   the value is still the one that it has read.
 *   A handle of a large row starts *lazy*: it has a read transaction instead of the copy, and reads
 *   only what is asked for. It takes its copy when the row is written or may have been replaced.
 * Invariants: I1 twins, which are handles of the same value, have the same bytes, and are dirty
 *   together. I2 none is dirty when a transaction or savepoint begins or is committed: so what was
 *   written belongs to the present one.
 * Costs: the value in memory; while it is stored, the row twice more.
 */
#include <string.h>
#include <sdb/blob.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/dml/row_hook.h"
#include "engine/value/record.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/api/inherited.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/schema/chunks.h"

struct sdb_blob {
    struct sdb_sql *sql;
    struct sdb_blob *next;
    struct arena names;
    const char *database, *table, *column;
    int64_t row;
    const sdb_keyspace *keyspace; /* only compared */
    struct buffer value;          /* while it is lazy, only the size is valid */
    struct chunked_row lazy;      /* its txn is NULL unless the handle is lazy */
    struct value lazy_reference;
    struct table lazy_table;      /* only the name and keyspace */
    uint8_t lazy_key[ROW_NUMBER_SIZE];
    uint64_t digest;              /* of the value as the row has it */
    bool writes, is_expired;
    bool is_dirty;                /* it has what the row has not */
    bool is_doubted;              /* the row, or the schema, may be another one by now */
    bool has_lost;                /* it was dirty when it expired, and not by a rollback */
};

/* ---- finding the value -------------------------------------------------------------------- */

/* A handle's row, as a transaction sees it. */
struct found {
    struct arena arena;
    struct table *table;
    int column;
    uint8_t key[ROW_NUMBER_SIZE];
    struct value *values, *stored; /* the latter with references */
};

static bool is_other(void *context, struct expr *x)
{
    const struct found *f = context;

    return x->kind != EXPR_NAME || sdb__table_column(f->table, x->name) != f->column;
}

static bool is_named(struct found *f, struct expr *x)
{
    return x && !sdb__expr_walk(x, is_other, f);
}

/* What kind of column it is, if more than the row would have to change with it; else NULL. */
static const char *find_ties(const struct sdb_sql *sql, struct found *f)
{
    const struct table *table = f->table;

    for (const struct index *i = table->indexes; i; i = i->next) {
        if (is_named(f, i->where)) return "indexed";
        for (unsigned k = 0; k < i->count; k++)
            if (i->parts[k].column == f->column || is_named(f, i->parts[k].expr)) return "indexed";
    }
    for (const struct reference *r = table->references; r && sql->references; r = r->next)
        for (unsigned k = 0; k < r->count; k++)
            if (r->columns[k] == f->column) return "foreign key";
    for (unsigned i = 0; i < table->column_count; i++)
        if (is_named(f, table->columns[i].generated)) return "generated-column source";
    return table->columns[f->column].generated ? "generated" : NULL;
}

static sdb_status find_column(const struct sdb_blob *b, struct found *f)
{
    const struct schema *schema = b->sql->schema;
    int database = sdb__schema_database(schema, b->database);
    const char *ties;

    if (database == DATABASES_MOST)
        return FAIL(SDB_INVALID, "no such table: %s.%s", b->database, b->table);
    TRY(sdb__schema_use(schema, database, b->table, &f->table));
    if (!f->table) return FAIL(SDB_INVALID, "no such table: %s.%s", b->database ? b->database
                               : "main", b->table);
    if (f->table->is_view) return FAIL(SDB_INVALID, "cannot open view: %s", b->table);
    if (f->table->spec) return FAIL(SDB_INVALID, "cannot open virtual table: %s", b->table);
    if (f->table->without_rowid)
        return FAIL(SDB_INVALID, "cannot open table without rowid: %s", b->table);
    f->column = sdb__table_column(f->table, b->column);
    if (f->column < 0)
        return FAIL(SDB_INVALID, "no such column: \"%s\"", b->column);
    if (!b->writes && !b->is_dirty) return SDB_OK;
    TRY(sdb__database_may_write(&b->sql->databases[f->table->database]));
    TRY(sdb__matviews_allow_blob(schema, f->table, f->column));
    ties = find_ties(b->sql, f);
    return ties ? FAIL(SDB_INVALID, "cannot open %s column for writing", ties) : SDB_OK;
}

static struct chunked_row found_row(sdb_txn *txn, const struct found *f)
{
    return (struct chunked_row){.txn = txn, .table = f->table, .key = {f->key, sizeof f->key}};
}

static sdb_status read_values(sdb_txn *txn, struct found *f, sdb_slice record)
{
    const unsigned count = f->table->column_count;
    struct chunked_row row = found_row(txn, f);

    f->values = sdb__arena_alloc(&f->arena, 2 * sizeof *f->values * count);
    if (!f->values) return SDB_NOMEM;
    TRY(sdb__row_decode(f->table, record, &f->arena, f->values));
    f->stored = memcpy(f->values + count, f->values, count * sizeof *f->values);
    for (unsigned i = 0; i < count; i++) TRY(sdb__chunks_load(&row, &f->arena, &f->values[i]));
    return SDB_OK;
}

static sdb_status find(const struct sdb_blob *b, sdb_txn *const *txns, struct found *f)
{
    static const char *const types[] = {"null", "integer", "real"};
    sdb_slice record;
    sdb_status status;

    TRY(sdb__session_schema(b->sql, txns));
    TRY(find_column(b, f));
    put_row_number(f->key, b->row);
    status = sdb_get(txns[f->table->database], f->table->keyspace,
                     (sdb_slice){f->key, sizeof f->key}, &record);
    if (status == SDB_NOTFOUND) return FAIL(SDB_NOTFOUND, "no such rowid: %lld", (long long)b->row);
    TRY(status);
    TRY(read_values(txns[f->table->database], f, record));
    if (value_is_bytes(&f->values[f->column])) return SDB_OK;
    return FAIL(SDB_INVALID, "cannot open value of type %s",
                types[f->column == f->table->rowid ? VALUE_INT : f->values[f->column].type]);
}

/* ---- lazy handles ------------------------------------------------------------------------- */

static void end_lazy(struct sdb_blob *b)
{
    sdb_txn_abort(b->lazy.txn);
    b->lazy.txn = NULL;
}

/* SDB_END, SDB_NOTFOUND: the row has to be read whole. The caller then calls end_lazy. */
static sdb_status begin_lazy(struct sdb_blob *b, sdb_txn *txn, const struct found *f)
{
    const sdb_slice key = {b->lazy_key, sizeof b->lazy_key};
    const uint16_t column = (uint16_t)f->column;
    struct value *at = &b->lazy_reference, *none;
    sdb_slice record, again;

    for (const struct sdb_blob *other = b->sql->blobs; other; other = other->next)
        if (other->is_dirty && other->row == b->row) return SDB_END;
    put_row_number(b->lazy_key, b->row);
    TRY(sdb_get(txn, f->table->keyspace, key, &record));
    none = sdb__mem_zalloc(b->sql->allocator, f->table->column_count, sizeof *none);
    if (!none) return SDB_NOMEM;
    if (!sdb__record_get_stored(record, &(struct record_columns){&column, 1, none, &at}))
        *at = value_null();
    sdb__mem_free(b->sql->allocator, none);
    if (!value_is_reference(at)) return SDB_END;
    b->lazy_table = (struct table){.name = b->table, .keyspace = f->table->keyspace};
    b->lazy = (struct chunked_row){.table = &b->lazy_table, .key = key};
    TRY(sdb_txn_begin(b->sql->databases[f->table->database].db, SDB_TXN_READ, &b->lazy.txn));
    /* This snapshot is newer than that of `txn`: the row, or its table, may be gone. */
    if (sdb_get(b->lazy.txn, f->table->keyspace, key, &again) != SDB_OK ||
        again.size != record.size || memcmp(again.data, record.data, record.size) != 0)
        return SDB_END;
    b->value.size = at->size;
    return SDB_OK;
}

/* Gives a lazy handle its copy. */
static sdb_status materialize(struct sdb_blob *b)
{
    struct buffer copy = {0};
    sdb_status status;

    if (!b->lazy.txn) return SDB_OK;
    TRY(sdb__buffer_reserve(b->sql->allocator, &copy, b->value.size));
    copy.size = b->value.size;
    status = sdb__chunks_read(&b->lazy, &b->lazy_reference, 0, copy.data, copy.size);
    if (status != SDB_OK) sdb__buffer_done(b->sql->allocator, &copy);
    TRY(status);
    sdb__buffer_done(b->sql->allocator, &b->value);
    b->value = copy;
    b->digest = sdb__digest(copy.data, copy.size, 0);
    end_lazy(b);
    return SDB_OK;
}

/* ---- what is done with it ----------------------------------------------------------------- */

typedef sdb_status (*visit_fn)(struct sdb_blob *b, sdb_txn *const *txns, struct found *f);

static sdb_status keep_name(struct sdb_blob *b, const char *name, const char **out)
{
    *out = sdb__string_keep(&b->names, name, strlen(name));
    return *out ? SDB_OK : SDB_NOMEM;
}

static sdb_status load(struct sdb_blob *b, sdb_txn *const *txns, struct found *f)
{
    const struct value *v;
    sdb_status status;

    TRY(sdb__session_schema(b->sql, txns));
    TRY(find_column(b, f));
    if (!b->database) TRY(keep_name(b, f->table->schema, &b->database));
    b->keyspace = f->table->keyspace;
    status = begin_lazy(b, txns[f->table->database], f);
    if (status != SDB_OK) end_lazy(b);
    if (status != SDB_END && status != SDB_NOTFOUND) return status;
    TRY(find(b, txns, f));
    v = &f->values[f->column];
    b->digest = sdb__digest(v->data, v->size, 0);
    return sdb__buffer_append(b->sql->allocator, &b->value, v->data, v->size);
}

/* SDB_CONFLICT: it is not what was read, or could not be opened any more. */
static sdb_status confirm(struct sdb_blob *b, sdb_txn *const *txns, struct found *f)
{
    sdb_status status = find(b, txns, f);
    const struct value *v = status == SDB_OK ? &f->values[f->column] : NULL;

    if (!v && status != SDB_NOTFOUND && status != SDB_INVALID) return status;
    if (v) TRY(materialize(b));
    if (v && f->table->keyspace == b->keyspace && v->size == b->value.size &&
        (sdb__digest(v->data, v->size, 0) == b->digest || MUTANT(blob_overwrites_another)))
        return SDB_OK;
    return FAIL(SDB_CONFLICT, "row %lld of table \"%s\", or the table itself, changed while a blob "
                "handle was open; reopen the blob and write again", (long long)b->row, b->table);
}

static sdb_status put(struct sdb_blob *b, sdb_txn *const *txns, struct found *f)
{
    struct buffer record = {0};
    struct chunked_row row;
    sdb_status status;

    TRY(confirm(b, txns, f));
    b->sql->last_changer = NULL;
    f->values[f->column].data = b->value.data;
    row = found_row(txns[f->table->database], f);
    status = sdb__row_store(&row, f->stored, f->values, f->table->column_count, &f->arena, &record);
    sdb__buffer_done(b->sql->allocator, &record);
    return status;
}

static sdb_status visit(struct sdb_blob *b, sdb_txn *const *txns, visit_fn fn)
{
    struct found f = {.arena = {.allocator = b->sql->allocator}};
    sdb_status status = fn(b, txns, &f);

    sdb__arena_done(&f.arena);
    return status;
}

/* Reads, in the connection's transaction or in one of its own. */
static sdb_status look(struct sdb_blob *b, visit_fn fn)
{
    sdb_txn *txns[DATABASES_MOST];
    sdb_status status;

    if (session_is_open(b->sql)) return visit(b, b->sql->txns, fn);
    TRY(sdb__txns_begin(b->sql, SDB_TXN_READ, txns));
    status = visit(b, txns, fn);
    sdb__txns_abort(txns);
    return status;
}

static sdb_status put_alone(void *context, bool *out_again)
{
    struct sdb_blob *b = context;
    sdb_txn *txns[DATABASES_MOST];
    sdb_status status;

    TRY(sdb__txns_begin(b->sql, sdb__session_writing(b->sql), txns));
    status = visit(b, txns, put);
    if (status == SDB_OK) status = sdb__session_may_commit(b->sql, txns);
    *out_again = status == SDB_OK;
    if (status == SDB_OK) return sdb__txns_end(b->sql, txns);
    sdb__txns_abort(txns);
    return status;
}

/* Each is its own, too. */
static bool are_twins(const struct sdb_blob *a, const struct sdb_blob *b)
{
    return !a->is_expired && !a->lazy.txn && a->row == b->row && a->keyspace == b->keyspace &&
           a->digest == b->digest && a->value.size == b->value.size &&
           sdb__name_compare(a->column, b->column) == 0;
}

static void expire(struct sdb_blob *b)
{
    end_lazy(b);
    b->has_lost = b->has_lost || (b->is_dirty && b->writes);
    b->is_expired = true;
    b->is_dirty = false;
}

static sdb_status store(struct sdb_blob *b)
{
    const struct sdb_blob before = *b;
    bool alone = !session_is_open(b->sql);
    sdb_status status;

    if (!b->is_dirty) return SDB_OK;
    status = alone ? sdb__txn_try(put_alone, b, 0) : visit(b, b->sql->txns, put);
    if (alone && status != SDB_OK) sdb__session_tell_rollback(b->sql);
    for (struct sdb_blob *twin = b->sql->blobs; twin; twin = twin->next) {
        if (!are_twins(twin, &before)) continue;
        if (status != SDB_OK) expire(twin);
        twin->is_dirty = false;
        twin->digest = sdb__digest(b->value.data, b->value.size, 0);
    }
    return status;
}

/* ---- what the connection tells ------------------------------------------------------------ */

/* Can a statement neither see a handle's row, nor be committed before it? */
static bool is_apart(const struct sdb_stmt *s, const struct sdb_blob *b)
{
    const struct table *changed;

    if (!stmt_is_current(s) || s->planner.sized_count == SIZED_MOST) return false;
    for (unsigned i = 0; i < s->planner.sized_count; i++)
        if (s->planner.sized[i].table->keyspace == b->keyspace) return false;
    if (!s->changer) return s->parse.statement->kind == STATEMENT_SELECT;
    changed = s->changer->writer->table;
    /* these run statements within it: what was stored for them would be undone if it fails */
    if (changed->triggers || changed->spec || s->sql->references || s->sql->functions) return false;
    return session_is_open(s->sql) && changed->keyspace != b->keyspace;
}

sdb_status sdb__blobs_before(const struct sdb_stmt *s)
{
    enum statement_kind kind = (enum statement_kind)s->parse.statement->kind;
    bool defines = kind >= STATEMENT_CREATE_TABLE && kind <= STATEMENT_ANALYZE;

    for (struct sdb_blob *b = s->sql->blobs; b && kind != STATEMENT_ROLLBACK; b = b->next) {
        /* These may close a database, or wait for its readers. */
        if (defines || kind == STATEMENT_DETACH || kind == STATEMENT_VACUUM) TRY(materialize(b));
        if (!b->is_dirty) continue;
        TRY(sdb__session_look(s->sql));
        if (!is_apart(s, b)) TRY(store(b));
    }
    if (defines || kind == STATEMENT_DETACH || kind == STATEMENT_ROLLBACK_TO)
        sdb__blobs_undo(s->sql);
    return SDB_OK;
}

void sdb__blobs_undo(struct sdb_sql *sql)
{
    for (struct sdb_blob *b = sql->blobs; b; b = b->next) {
        b->is_expired = b->is_expired || b->is_dirty;
        b->is_dirty = false;
        b->is_doubted = true;
    }
}

void sdb__blobs_expire(struct sdb_sql *sql, const struct table *table, const int64_t *row)
{
    for (struct sdb_blob *b = sql->blobs; b; b = b->next)
        if (b->keyspace == table->keyspace && (!row || b->row == *row)) expire(b);
}

/* ---- handles ------------------------------------------------------------------------------ */

/* Is all in the row that was written? */
static sdb_status leave_row(struct sdb_blob *b)
{
    sdb_status status = b->writes ? store(b) : SDB_OK; /* else it has a twin that will */

    if (status == SDB_OK && b->has_lost)
        status = FAIL(SDB_CANCELLED, "the blob handle expired before its writes were stored");
    b->has_lost = b->is_dirty = b->is_doubted = false;
    b->is_expired = true;
    b->value.size = 0;
    end_lazy(b);
    return status;
}

sdb_status sdb_blob_reopen(sdb_blob *blob, int64_t row)
{
    if (!blob) return FAIL(SDB_INVALID, "sdb_blob_reopen: an argument is NULL");
    TRY(session_check_process(blob->sql));
    TRY(leave_row(blob));
    blob->row = row;
    TRY(look(blob, load));
    for (const struct sdb_blob *twin = blob->sql->blobs; twin; twin = twin->next) {
        if (!twin->is_dirty || !are_twins(twin, blob)) continue;
        memcpy(blob->value.data, twin->value.data, blob->value.size);
        blob->is_dirty = true;
    }
    blob->is_expired = false;
    return SDB_OK;
}

static void free_blob(struct sdb_blob *b)
{
    sdb__arena_done(&b->names);
    sdb__buffer_done(b->sql->allocator, &b->value);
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
    status = keep_name(b, table, &b->table);
    if (status == SDB_OK) status = keep_name(b, column, &b->column);
    if (status == SDB_OK && database) status = keep_name(b, database, &b->database);
    if (status == SDB_OK) status = sdb_blob_reopen(b, row);
    if (status == SDB_OK)
        *out_blob = sql->blobs = b;
    else
        free_blob(b);
    return status;
}

sdb_status sdb_blob_close(sdb_blob *blob)
{
    struct sdb_blob **at;
    sdb_status status;

    if (!blob || session_is_inherited(blob->sql)) return SDB_OK;
    status = leave_row(blob);
    for (at = &blob->sql->blobs; *at != blob;) at = &(*at)->next;
    *at = blob->next;
    free_blob(blob);
    return status;
}

size_t sdb_blob_size(const sdb_blob *blob)
{
    return blob->value.size;
}

/* Is the value still there, and has it that piece? */
static sdb_status judge_piece(struct sdb_blob *b, size_t offset, size_t size)
{
    sdb_status status = b->is_doubted && !b->is_expired ? look(b, confirm) : SDB_OK;

    if (status != SDB_OK && status != SDB_CONFLICT) return status;
    if (status == SDB_CONFLICT) expire(b);
    b->is_doubted = false;
    if (b->is_expired) return FAIL(SDB_CANCELLED, "the blob handle has expired; open it again");
    if (offset <= b->value.size && size <= b->value.size - offset) return SDB_OK;
    return FAIL(SDB_INVALID,
                "blob access out of range: %zu bytes at offset %zu, but the blob has %zu bytes",
                size, offset, b->value.size);
}

sdb_status sdb_blob_read(sdb_blob *blob, size_t offset, void *to, size_t size)
{
    if (!blob || (!to && size)) return FAIL(SDB_INVALID, "sdb_blob_read: an argument is NULL");
    TRY(session_check_process(blob->sql));
    TRY(judge_piece(blob, offset, size));
    if (blob->lazy.txn)
        return sdb__chunks_read(&blob->lazy, &blob->lazy_reference, offset, to, size);
    if (size) memcpy(to, blob->value.data + offset, size);
    return SDB_OK;
}

static sdb_status announce_write(struct sdb_blob *b, sdb_txn *const *txns, struct found *f)
{
    TRY(find(b, txns, f));
    return sdb__row_hook_blob(b->sql, f->table, f->values, b->row, f->column);
}

sdb_status sdb_blob_write(sdb_blob *blob, size_t offset, const void *from, size_t size)
{
    if (!blob || (!from && size)) return FAIL(SDB_INVALID, "sdb_blob_write: an argument is NULL");
    TRY(session_check_process(blob->sql));
    if (!blob->writes) return FAIL(SDB_READONLY,
                                   "the blob handle is read-only; open it with SDB_BLOB_WRITE");
    TRY(sdb__session_may_write(blob->sql));
    TRY(judge_piece(blob, offset, size));
    for (struct sdb_blob *other = blob->sql->blobs; other; other = other->next)
        if (other->row == blob->row && other->keyspace == blob->keyspace) TRY(materialize(other));
    if (blob->sql->hooks.before_row && !blob->is_dirty) TRY(look(blob, announce_write));
    for (struct sdb_blob *twin = blob->sql->blobs; twin && size; twin = twin->next) {
        if (!are_twins(twin, blob)) continue;
        memcpy(twin->value.data + offset, from, size);
        twin->is_dirty = true;
    }
    return SDB_OK;
}
