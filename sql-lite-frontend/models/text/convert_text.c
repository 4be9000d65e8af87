/* SPDX-License-Identifier: Apache-2.0 */
/* convert_text.c: inserts the rows or postings of an SQLite full-text table (convert_text.h). */
#include "sql-lite-frontend/models/text/convert_text.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/hex.h"
#include "sql-lite-frontend/models/text/fts_locale.h"
#include "sql-lite-frontend/schema/rowkey.h"

enum { BATCH_POSTINGS = 65536 };

uint64_t sdb__text_copy_varint(const struct text_copy *f, struct sqlite_input *in)
{
    uint64_t number = 0;

    if (!f->config.fts3_version) return sdb__sqlite_varint(in);
    for (unsigned shift = 0; shift < 64 && in->at < in->end; shift += 7) {
        number |= (uint64_t)(*in->at & 0x7f) << shift;
        if (*in->at++ < 0x80) return number;
    }
    in->failed = true;
    return 0;
}

/* ---- the scratch keyspace ----------------------------------------------------------------- */

static sdb_status end_batch(struct text_copy *f)
{
    sdb_txn *txn = f->txn;

    f->txn = NULL;
    f->batch = 0;
    if (txn) TRY(sdb_txn_commit(txn));
    return sdb__convert_poll(f->c);
}

sdb_status sdb__text_copy_stage(struct text_copy *f, int64_t rowid, sdb_slice term,
                                const sdb_slice *positions)
{
    uint8_t number[ROW_NUMBER_SIZE];
    sdb_slice key;

    put_row_number(number, rowid);
    f->key.size = 0;
    TRY(sdb__buffer_append(f->allocator, &f->key, number, sizeof number));
    TRY(sdb__buffer_append(f->allocator, &f->key, term.data, term.size));
    key = (sdb_slice){f->key.data, f->key.size};
    if (!f->txn) TRY(sdb_txn_begin(f->c->db, SDB_TXN_WRITE, &f->txn));
    TRY(positions ? sdb_put(f->txn, f->postings, key, *positions)
                  : sdb_del(f->txn, f->postings, key));
    return ++f->batch < BATCH_POSTINGS ? SDB_OK : end_batch(f);
}

static sdb_status stage_document(void *context, const struct sqlite_row *row)
{
    return sdb__text_copy_stage(context, row->rowid, (sdb_slice){"", 0}, &(sdb_slice){"", 0});
}

/* ---- documents ---------------------------------------------------------------------------- */

/* Appends an item in the syntax of the 'load-tokens' command. */
static sdb_status add_token(struct text_copy *f, uint64_t column, sdb_slice term, uint64_t offset)
{
    enum { OFFSET_ROOM = 16 };
    struct buffer *list;
    char *to;

    if (column >= f->config.column_count || offset >= INT32_MAX) return text_copy_damaged();
    list = &f->lists[column];
    TRY(sdb__buffer_reserve(f->allocator, list, list->size + 2 * term.size + OFFSET_ROOM));
    to = hex_encode_with(HEX_LOWER, term.data, term.size, list->data + list->size);
    if (f->config.detail == TEXT_QUERY_DETAIL_FULL)
        to += snprintf(to, OFFSET_ROOM, ":%u", (unsigned)offset);
    *to++ = ' ';
    list->size = (size_t)(to - (char *)list->data);
    return SDB_OK;
}

/* A list holds deltas plus 2: of offsets, or of columns with detail=column. 1 starts a column. */
static sdb_status add_posting(struct text_copy *f, sdb_slice term, sdb_slice positions)
{
    struct sqlite_input in = text_copy_input(positions.data, positions.size);
    uint64_t column = 0, offset = 0;

    if (f->config.detail == TEXT_QUERY_DETAIL_NONE) {
        while (column < f->config.column_count && f->config.unindexed[column]) column++;
        return add_token(f, column, term, 0);
    }
    while (in.at < in.end) {
        const uint64_t code = sdb__text_copy_varint(f, &in);

        if (!code) return text_copy_damaged();
        if (code == 1) {
            column = sdb__text_copy_varint(f, &in);
            offset = 0;
            continue;
        }
        *(f->config.detail == TEXT_QUERY_DETAIL_FULL ? &offset : &column) += code - 2;
        TRY(add_token(f, column, term, offset));
    }
    return SDB_OK;
}

/* The parameters of f->insert are the command, the rowid, and then the columns. */
enum { FIRST_COLUMN = 3 };

static sdb_status bind_unindexed(void *context, const struct sqlite_row *row)
{
    struct text_copy *f = context;

    for (unsigned i = 0, field = 1; i < f->config.column_count; i++)
        if (f->config.unindexed[i])
            TRY(sdb__convert_bind(f->c, f->insert, FIRST_COLUMN + i, sqlite_column(row, field++)));
    return SDB_OK;
}

static sdb_status insert_document(struct text_copy *f, int64_t rowid)
{
    static const char command[] = "load-tokens";

    TRY(sdb__convert_bind(f->c, f->insert, 1, value_text(command, sizeof command - 1)));
    TRY(sdb__convert_bind(f->c, f->insert, 2, value_int(rowid)));
    for (unsigned i = 0; i < f->config.column_count; i++) {
        struct buffer *list = &f->lists[i];

        TRY(sdb__convert_bind(f->c, f->insert, FIRST_COLUMN + i,
                              list->size ? value_text(list->data, list->size) : value_null()));
        list->size = 0;
    }
    if (f->content && f->config.contentless_unindexed) {
        const sdb_status status = sdb__sqlite_find(f->c->file, f->content, rowid, bind_unindexed,
                                                   f);

        if (status != SDB_NOTFOUND) TRY(status);
    }
    return sdb__convert_insert(f->c, f->insert);
}

static sdb_status insert_documents(struct text_copy *f, sdb_cursor *cursor)
{
    bool has_document = false;
    sdb_slice key, positions;
    int64_t rowid = 0;
    sdb_status status;

    while ((status = sdb_cursor_next(cursor, &key, &positions)) == SDB_OK) {
        const sdb_slice term = {(const char *)key.data + ROW_NUMBER_SIZE,
                                key.size - ROW_NUMBER_SIZE};

        if (has_document && rowid != get_row_number(key.data)) TRY(insert_document(f, rowid));
        has_document = true;
        rowid = get_row_number(key.data);
        if (term.size) TRY(add_posting(f, term, positions));
    }
    if (status != SDB_END) return status;
    return has_document ? insert_document(f, rowid) : SDB_OK;
}

sdb_status sdb__text_copy_index(struct text_copy *f, sdb_status (*stage_all)(void *), void *context)
{
    const size_t bytes = f->config.column_count * sizeof *f->lists;
    sdb_cursor *cursor;
    sdb_status status;

    f->lists = sdb__arena_alloc(&f->arena, bytes);
    if (!f->lists) return SDB_NOMEM;
    memset(f->lists, 0, bytes);
    TRY(sdb_keyspace_open(f->c->db, "convert/postings", 0, &f->postings));
    if (f->sizes) TRY(sdb__sqlite_scan(f->c->file, f->sizes, true, stage_document, f));
    status = stage_all(context);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? text_copy_damaged() : status;
    TRY(end_batch(f));
    TRY(sdb_txn_begin(f->c->db, SDB_TXN_READ, &f->txn));
    TRY(sdb_cursor_open(f->txn, f->postings, NULL, &cursor));
    status = insert_documents(f, cursor);
    sdb_cursor_close(cursor);
    return status;
}

static sdb_status copy_stored_row(void *context, const struct sqlite_row *row)
{
    struct text_copy *f = context;
    struct arena localized = {.allocator = f->allocator};
    unsigned next_locale = 1 + f->config.column_count; /* one for each indexed column */
    sdb_status status = sdb__convert_bind(f->c, f->insert, 2, value_int(row->rowid));

    for (unsigned i = 0; status == SDB_OK && i < fts_row_width(&f->config); i++) {
        struct value value = sqlite_column(row, i + 1);

        if (f->config.locale && !f->config.unindexed[i]) {
            const struct value locale = sqlite_column(row, next_locale++);

            status = sdb__fts_locale_attach(&localized, &locale, &value);
        }
        if (status == SDB_OK) status = sdb__convert_bind(f->c, f->insert, FIRST_COLUMN + i, value);
    }
    if (status == SDB_OK) status = sdb__convert_insert(f->c, f->insert);
    sdb__arena_done(&localized);
    return status;
}

sdb_status sdb__text_copy_rows(struct text_copy *f)
{
    return sdb__sqlite_scan(f->c->file, f->content, true, copy_stored_row, f);
}

sdb_status sdb__text_copy_prepare(struct text_copy *f, const char *second, unsigned columns)
{
    struct sql_text text = convert_insert_into(f->c, f->name);

    sdb_stmt_free(f->insert);
    f->insert = NULL;
    sdb__text_add(&text, "(");
    sdb__text_name(&text, f->name);
    sdb__text_add(&text, second);
    for (unsigned i = 0; i < columns; i++) {
        sdb__text_add(&text, ",");
        sdb__text_name(&text, fts_row_name(&f->config, i));
    }
    sdb__text_add(&text, ")");
    return sdb__convert_prepare_insert(f->c, &text, columns + 2, &f->insert);
}

sdb_status sdb__text_copy_end(struct text_copy *f, sdb_status status)
{
    sdb_stmt_free(f->insert);
    sdb_txn_abort(f->txn);
    if (f->postings && status == SDB_OK) status = sdb_keyspace_drop(f->postings);
    else if (f->postings) ASIDE(sdb_keyspace_drop(f->postings));
    for (unsigned i = 0; f->lists && i < f->config.column_count; i++)
        sdb__buffer_done(f->allocator, &f->lists[i]);
    sdb__buffer_done(f->allocator, &f->term);
    sdb__buffer_done(f->allocator, &f->key);
    sdb__arena_done(&f->arena);
    return status;
}
