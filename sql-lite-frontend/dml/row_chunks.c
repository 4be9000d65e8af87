/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_chunks.c: keeps a table's chunks (schema/chunks.h) in step with the rows that a writer puts
 * and deletes.
 *
 * The writer's rows never hold references. They hold whole values, or stand-ins in the columns that
 * nothing needs (old_values.c). If the table has a chunk keyspace, the stored record is read again
 * just before it is replaced, and the carried columns are taken from it. So a stand-in is never
 * stored, and no reference is kept while triggers or hooks may change the row.
 */
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/keyspace.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/schema/chunks.h"

void sdb__writer_note_reads(struct writer *w, const struct source *source)
{
    for (unsigned i = 0; i < w->table->column_count; i++)
        if (!source || (i < source->column_count && source->columns[i].used)) w->reads[i] = true;
}

sdb_keyspace *sdb__writer_chunks(struct writer *w)
{
    const uint64_t version = sdb__txn_catalog_version(writer_txn(w));

    if (w->chunks_version != version) {
        w->chunks = sdb__chunk_keyspace(writer_txn(w), w->table->keyspace);
        /* A dropped one is valid only for this snapshot, and is freed without a new version. */
        w->chunks_version = w->chunks && atomic_load(&w->chunks->dropped) ? 0 : version;
    }
    return w->chunks;
}

static struct chunked_row writer_row(struct writer *w, sdb_slice key)
{
    return (struct chunked_row){writer_txn(w), w->table, key, sdb__writer_chunks(w), NULL};
}

/* Decodes the stored row with its references. *out is NULL if a hook has deleted the row. */
static sdb_status read_stored_values(struct writer *w, sdb_slice key, struct value **out)
{
    sdb_slice record;
    const sdb_status status = sdb_get(writer_txn(w), w->table->keyspace, key, &record);

    *out = NULL;
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    *out = sdb__arena_alloc(&w->eval.texts, w->table->column_count * sizeof **out);
    return *out ? sdb__row_decode(w->table, record, &w->eval.texts, *out) : SDB_NOMEM;
}

/* Replaces the stand-ins among `values`, which are w->row or a copy, with what is stored. */
static sdb_status take_carried(const struct writer *w, const struct value *stored,
                               struct value *values)
{
    for (unsigned i = 0; i < w->table->column_count; i++) {
        if (!writer_may_hold_stand_in(w, i)) continue;
        if (!stored)
            return FAIL(SDB_CONSTRAINT, "constraint failed: a function or hook deleted the row of "
                        "\"%s\" that was being updated", w->table->name);
        values[i] = stored[i];
    }
    return SDB_OK;
}

static bool may_hold_stand_ins(const struct writer *w)
{
    for (unsigned i = 0; i < w->table->column_count; i++)
        if (writer_may_hold_stand_in(w, i)) return true;
    return false;
}

static APART sdb_status put_with_chunks(struct writer *w, unsigned count, bool overwrites)
{
    struct chunked_row row = writer_row(w, (sdb_slice){w->key.data, w->key.size});
    struct value *values = sdb__arena_alloc(&w->eval.texts, count * sizeof *values), *old = NULL;

    if (!values) return SDB_NOMEM;
    memcpy(values, w->row, count * sizeof *values);
    if (overwrites && row.chunks && may_hold_stand_ins(w)) {
        TRY(read_stored_values(w, row.key, &old));
        TRY(take_carried(w, old, values));
    } else if (overwrites && row.chunks) {
        TRY(sdb__row_read_references(&row, &w->eval.texts, &old));
    }
    return sdb__row_store(&row, old, values, count, &w->eval.texts, &w->record);
}

sdb_status sdb__writer_put_record(struct writer *w, unsigned count, bool overwrites)
{
    sdb_status status = SDB_END;

    w->record.size = 0;
    if (!overwrites || !sdb__writer_chunks(w))
        status = sdb__record_put_small(w->eval.run->allocator, &w->record, w->row, count,
                                       CHUNKED_VALUE_MIN);
    if (status != SDB_OK) return status == SDB_END ? put_with_chunks(w, count, overwrites) : status;
    return sdb_put(writer_txn(w), w->table->keyspace, (sdb_slice){w->key.data, w->key.size},
                   (sdb_slice){w->record.data, w->record.size});
}

sdb_status sdb__writer_load_carried(struct writer *w, sdb_slice key)
{
    struct chunked_row row = writer_row(w, key);
    struct value *stored;

    if (!row.chunks) return SDB_OK;
    TRY(read_stored_values(w, key, &stored));
    for (unsigned i = 0; stored && i < w->table->column_count; i++)
        if (writer_may_hold_stand_in(w, i)) TRY(sdb__chunks_load(&row, &w->eval.texts, &stored[i]));
    return take_carried(w, stored, w->row);
}

sdb_status sdb__writer_delete_chunks(struct writer *w, sdb_slice key)
{
    struct chunked_row row = writer_row(w, key);

    return row.chunks ? sdb__row_delete_chunks(&row, &w->eval.texts) : SDB_OK;
}

/* An empty chunk keyspace is left alone: a process of 0.6.0 can drop it under a writer. */
sdb_status sdb__writer_delete_all_chunks(struct writer *w)
{
    sdb_keyspace *chunks = sdb__writer_chunks(w);
    sdb_cursor *cursor;
    sdb_slice key;
    sdb_status status = chunks ? sdb_cursor_open(writer_txn(w), chunks, NULL, &cursor) : SDB_END;

    if (status == SDB_OK) {
        status = sdb_cursor_first(cursor, &key, NULL);
        sdb_cursor_close(cursor);
    }
    if (status == SDB_END || status == SDB_NOTFOUND) return SDB_OK;
    return status == SDB_OK ? sdb_del_range(writer_txn(w), chunks, NULL) : status;
}
