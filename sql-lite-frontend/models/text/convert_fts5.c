/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_fts5.c: fills an FTS5 table from SQLite's shadow tables.
 *
 * A table that stores its content is filled from NAME_content. For the others the text is absent,
 * or need not match what was indexed, so the index itself is decoded from NAME_data
 * (sqlite.org/fts5.html#fts5_data_structures). It is ordered by term and sdb wants it by document,
 * so the postings are sorted in a scratch keyspace of the new database:
 *
 *     key: rowid (8 bytes, in order), term        value: SQLite's position list
 *
 * Segments are read from the oldest to the newest, so that a later entry replaces or deletes an
 * earlier one. A key without a term stands for a document, which may have no tokens.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/text/hex.h"
#include "sql-lite-frontend/files/convert/conversion.h"
#include "sql-lite-frontend/models/text/fts_table.h"
#include "sql-lite-frontend/schema/rowkey.h"
#include "sql-lite-frontend/models/text/fts_config.h"

enum { STRUCTURE_ROWID = 10, SEGMENT_SHIFT = 37, SEGMENTS_MAX = 2000, TERM_MAX = 32769 };
enum { LEAF_HEADER = 4, MAIN_INDEX = '0' /* prefix indexes have other first bytes */ };
enum { BATCH_POSTINGS = 65536 };

struct segment {
    uint64_t id, first_page, last_page, level;
    uint64_t first_origin, last_origin; /* with contentless_delete: the writes that it holds */
};

struct fts5_copy {
    struct conversion *c;
    const char *name;
    const sdb_allocator *allocator;
    struct arena arena;
    struct fts_config config;
    uint32_t data, sizes, content; /* root pages; 0: there is no such table */
    sdb_stmt *insert;
    struct segment *segments;
    size_t segment_count, segment_capacity;
    bool has_origins;
    sdb_keyspace *postings;
    sdb_txn *txn;
    unsigned batch;
    /* The position in the current segment. */
    const struct segment *segment;
    struct buffer term, positions, key;
    uint64_t rowid, positions_left;
    struct buffer *lists; /* the current document's tokens, by column */
};

static sdb_status damaged(void)
{
    return sdb__sqlite_damaged(0, "invalid FTS5 index");
}

static struct sqlite_input input_of(const void *data, size_t size)
{
    const uint8_t *start = size ? data : (const uint8_t *)"";

    return (struct sqlite_input){start, start + size, false};
}

/* ---- the scratch keyspace ----------------------------------------------------------------- */

static sdb_status end_batch(struct fts5_copy *f)
{
    sdb_txn *txn = f->txn;

    f->txn = NULL;
    f->batch = 0;
    if (txn) TRY(sdb_txn_commit(txn));
    return sdb__convert_poll(f->c);
}

/* `positions` NULL deletes the posting. */
static sdb_status stage(struct fts5_copy *f, int64_t rowid, sdb_slice term,
                        const struct buffer *positions)
{
    uint8_t number[ROW_NUMBER_SIZE];
    sdb_slice key;

    put_row_number(number, rowid);
    f->key.size = 0;
    TRY(sdb__buffer_append(f->allocator, &f->key, number, sizeof number));
    TRY(sdb__buffer_append(f->allocator, &f->key, term.data, term.size));
    key = (sdb_slice){f->key.data, f->key.size};
    if (!f->txn) TRY(sdb_txn_begin(f->c->db, SDB_TXN_WRITE, &f->txn));
    TRY(positions ? sdb_put(f->txn, f->postings, key, (sdb_slice){positions->data, positions->size})
                  : sdb_del(f->txn, f->postings, key));
    return ++f->batch < BATCH_POSTINGS ? SDB_OK : end_batch(f);
}

static sdb_status stage_document(void *context, const struct sqlite_row *row)
{
    return stage(context, row->rowid, (sdb_slice){"", 0}, &(struct buffer){0});
}

/* A posting is current if its document was last written in the segment. SDB_NOTFOUND: it is not. */
static sdb_status check_origin(void *context, const struct sqlite_row *row)
{
    const struct segment *segment = context;
    const struct value value = sqlite_column(row, 2);
    const uint64_t origin = (uint64_t)sdb__value_integer(&value);

    return origin >= segment->first_origin && origin <= segment->last_origin ? SDB_OK
                                                                             : SDB_NOTFOUND;
}

static sdb_status stage_posting(struct fts5_copy *f, bool exists)
{
    if (f->term.size < 2 || f->term.data[0] != MAIN_INDEX) return SDB_OK;
    if (f->has_origins && f->sizes) {
        const sdb_status status = sdb__sqlite_find(f->c->file, f->sizes, (int64_t)f->rowid,
                                                   check_origin, (void *)f->segment);

        if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    }
    return stage(f, (int64_t)f->rowid, (sdb_slice){f->term.data + 1, f->term.size - 1},
                 exists ? &f->positions : NULL);
}

/* ---- segments ----------------------------------------------------------------------------- */

/* Takes as much of the current position list as this page has. */
static sdb_status read_positions(struct fts5_copy *f, struct sqlite_input *in)
{
    const size_t available = (size_t)(in->end - in->at);
    const size_t size = f->positions_left < available ? (size_t)f->positions_left : available;

    TRY(sdb__buffer_append(f->allocator, &f->positions, in->at, size));
    in->at += size;
    f->positions_left -= size;
    return f->positions_left ? SDB_OK : stage_posting(f, f->positions.size != 0);
}

static bool takes_zero(struct sqlite_input *in)
{
    return in->at < in->end && !*in->at && sdb__sqlite_take(in, 1);
}

/* Reads entries up to the next term or the end of the page. Only the first rowid is absolute. */
static sdb_status read_doclist(struct fts5_copy *f, struct sqlite_input *in)
{
    for (f->rowid = in->at < in->end ? 0 : f->rowid; in->at < in->end;) {
        f->rowid += sdb__sqlite_varint(in);
        f->positions.size = 0;
        if (f->config.detail != TEXT_QUERY_DETAIL_NONE)
            f->positions_left = sdb__sqlite_varint(in) / 2; /* the low bit marks a delete */
        if (in->failed) return damaged();
        /* With detail=none, one zero byte is a delete, and two are a delete and an insert. */
        TRY(f->config.detail == TEXT_QUERY_DETAIL_NONE
                ? stage_posting(f, !takes_zero(in) || takes_zero(in)) : read_positions(f, in));
    }
    return SDB_OK;
}

static sdb_status read_term(struct fts5_copy *f, struct sqlite_input *in, bool is_first)
{
    const uint64_t shared = is_first ? 0 : sdb__sqlite_varint(in), size = sdb__sqlite_varint(in);
    const uint8_t *rest = sdb__sqlite_take(in, size);

    if (!rest || shared > f->term.size || shared + size > TERM_MAX || f->positions_left)
        return damaged();
    f->term.size = (size_t)shared;
    return sdb__buffer_append(f->allocator, &f->term, rest, (size_t)size);
}

/* A leaf has the offsets of its first rowid and its footer. The footer has the terms' offsets. */
static sdb_status read_leaf(void *context, const struct sqlite_row *row)
{
    struct fts5_copy *f = context;
    const struct value page = sqlite_column(row, 1);
    struct sqlite_input footer, in;
    uint64_t begin = LEAF_HEADER, offset = 0;
    uint32_t body_size;

    if (page.type != VALUE_BLOB || page.size < LEAF_HEADER) return damaged();
    body_size = get_be16(page.data + 2);
    if (body_size > page.size) return damaged();
    footer = input_of(page.data + body_size, page.size - body_size);
    for (unsigned terms = 0;; terms++) {
        const bool is_last = footer.at == footer.end;

        offset = is_last ? body_size : offset + sdb__sqlite_varint(&footer);
        if (footer.failed || offset < begin || offset > body_size) return damaged();
        in = input_of(page.data + begin, (size_t)(offset - begin));
        if (terms) TRY(read_term(f, &in, terms == 1));
        else if (f->positions_left) TRY(read_positions(f, &in));
        TRY(read_doclist(f, &in));
        if (is_last) return SDB_OK;
        begin = offset;
    }
}

static sdb_status read_segment(struct fts5_copy *f, const struct segment *segment)
{
    f->segment = segment;
    f->term.size = 0;
    for (uint64_t page = segment->first_page; page && page <= segment->last_page; page++) {
        const int64_t rowid = (int64_t)((segment->id << SEGMENT_SHIFT) + page);
        const sdb_status status = sdb__sqlite_find(f->c->file, f->data, rowid, read_leaf, f);

        if (status != SDB_OK) return status == SDB_NOTFOUND ? damaged() : status;
    }
    return f->positions_left ? damaged() : SDB_OK;
}

static sdb_status add_segment(struct fts5_copy *f, struct sqlite_input *in, uint64_t level)
{
    struct segment segment = {.level = level};

    segment.id = sdb__sqlite_varint(in);
    segment.first_page = sdb__sqlite_varint(in);
    segment.last_page = sdb__sqlite_varint(in);
    if (f->has_origins) {
        segment.first_origin = sdb__sqlite_varint(in);
        segment.last_origin = sdb__sqlite_varint(in);
        for (int i = 0; i < 3; i++) (void)sdb__sqlite_varint(in); /* counts of tombstones */
    }
    for (size_t i = 0; i < f->segment_count; i++) in->failed |= f->segments[i].id == segment.id;
    if (in->failed || f->segment_count == SEGMENTS_MAX || segment.id > UINT16_MAX ||
        segment.last_page > INT32_MAX)
        return damaged();
    TRY(sdb__mem_reserve(f->allocator, &f->segments, &f->segment_capacity, f->segment_count + 1,
                         sizeof segment));
    f->segments[f->segment_count++] = segment;
    return SDB_OK;
}

/* Higher levels are older. Within a level, later segments are newer. */
static sdb_status read_structure(void *context, const struct sqlite_row *row)
{
    static const uint8_t version_2[] = {0xff, 0, 0, 1};
    struct fts5_copy *f = context;
    const struct value record = sqlite_column(row, 1);
    struct sqlite_input in;
    uint64_t levels;

    if (record.type != VALUE_BLOB || record.size < 4) return damaged();
    f->has_origins = record.size >= 8 && memcmp(record.data + 4, version_2, 4) == 0;
    in = input_of(record.data, record.size);
    (void)sdb__sqlite_take(&in, f->has_origins ? 8 : 4);
    levels = sdb__sqlite_varint(&in);
    (void)sdb__sqlite_varint(&in); /* the number of segments */
    (void)sdb__sqlite_varint(&in); /* a write counter */
    for (uint64_t level = 0; level < levels && !in.failed; level++) {
        (void)sdb__sqlite_varint(&in); /* segments in an ongoing merge */
        for (uint64_t left = sdb__sqlite_varint(&in); left; left--) TRY(add_segment(f, &in, level));
    }
    if (in.failed || levels > SEGMENTS_MAX) return damaged();
    while (levels--)
        for (size_t i = 0; i < f->segment_count; i++)
            if (f->segments[i].level == levels) TRY(read_segment(f, &f->segments[i]));
    return SDB_OK;
}

/* ---- documents ---------------------------------------------------------------------------- */

/* Appends an item in the syntax of the 'insert-tokens' command. */
static sdb_status add_token(struct fts5_copy *f, uint64_t column, sdb_slice term, uint64_t offset)
{
    enum { OFFSET_ROOM = 16 };
    struct buffer *list;
    char *to;

    if (column >= f->config.column_count || offset >= INT32_MAX) return damaged();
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
static sdb_status add_posting(struct fts5_copy *f, sdb_slice term, sdb_slice positions)
{
    struct sqlite_input in = input_of(positions.data, positions.size);
    uint64_t column = 0, offset = 0;

    if (f->config.detail == TEXT_QUERY_DETAIL_NONE) {
        while (column < f->config.column_count && f->config.unindexed[column]) column++;
        return add_token(f, column, term, 0);
    }
    while (in.at < in.end) {
        const uint64_t code = sdb__sqlite_varint(&in);

        if (!code) return damaged();
        if (code == 1) {
            column = sdb__sqlite_varint(&in);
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
    struct fts5_copy *f = context;

    for (unsigned i = 0, field = 1; i < f->config.column_count; i++)
        if (f->config.unindexed[i])
            TRY(sdb__convert_bind(f->c, f->insert, FIRST_COLUMN + i, sqlite_column(row, field++)));
    return SDB_OK;
}

static sdb_status insert_document(struct fts5_copy *f, int64_t rowid)
{
    static const char command[] = "insert-tokens";

    TRY(sdb__convert_bind(f->c, f->insert, 1, value_text(command, sizeof command - 1)));
    TRY(sdb__convert_bind(f->c, f->insert, 2, value_int(rowid)));
    for (unsigned i = 0; i < f->config.column_count; i++) {
        struct buffer *list = &f->lists[i];

        TRY(sdb__convert_bind(f->c, f->insert, FIRST_COLUMN + i,
                              list->size ? value_text(list->data, list->size) : value_null()));
        list->size = 0;
    }
    if (f->content) {
        const sdb_status status = sdb__sqlite_find(f->c->file, f->content, rowid, bind_unindexed,
                                                   f);

        if (status != SDB_NOTFOUND) TRY(status);
    }
    return sdb__convert_insert(f->c, f->insert);
}

static sdb_status insert_documents(struct fts5_copy *f, sdb_cursor *cursor)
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

static sdb_status copy_index(struct fts5_copy *f)
{
    const size_t bytes = f->config.column_count * sizeof *f->lists;
    sdb_cursor *cursor;
    sdb_status status;

    f->lists = sdb__arena_alloc(&f->arena, bytes);
    if (!f->lists) return SDB_NOMEM;
    memset(f->lists, 0, bytes);
    TRY(sdb_keyspace_open(f->c->db, "convert/postings", 0, &f->postings));
    if (f->sizes) TRY(sdb__sqlite_scan(f->c->file, f->sizes, true, stage_document, f));
    status = sdb__sqlite_find(f->c->file, f->data, STRUCTURE_ROWID, read_structure, f);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? damaged() : status;
    TRY(end_batch(f));
    TRY(sdb_txn_begin(f->c->db, SDB_TXN_READ, &f->txn));
    TRY(sdb_cursor_open(f->txn, f->postings, NULL, &cursor));
    status = insert_documents(f, cursor);
    sdb_cursor_close(cursor);
    return status;
}

static sdb_status copy_stored_row(void *context, const struct sqlite_row *row)
{
    struct fts5_copy *f = context;

    TRY(sdb__convert_bind(f->c, f->insert, 2, value_int(row->rowid)));
    for (unsigned i = 0; i < f->config.column_count; i++)
        TRY(sdb__convert_bind(f->c, f->insert, FIRST_COLUMN + i, sqlite_column(row, i + 1)));
    return sdb__convert_insert(f->c, f->insert);
}

/* ---- the table ---------------------------------------------------------------------------- */

static sdb_status copy_setting(void *context, const struct sqlite_row *row)
{
    struct fts5_copy *f = context;
    const struct value key = sqlite_column(row, 0);
    sdb_status status;

    if (key.type != VALUE_TEXT) return damaged();
    if (key.size == strlen("version") && memcmp(key.data, "version", key.size) == 0) return SDB_OK;
    TRY(sdb__convert_bind(f->c, f->insert, 1, key));
    TRY(sdb__convert_bind(f->c, f->insert, 2, sqlite_column(row, 1)));
    status = sdb_stmt_step(f->insert);
    if (status == SDB_INVALID && sdb__convert_skips(f->c, "a setting of table", f->name))
        return SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

/* Prepares INSERT INTO t(t, second, the first `columns` columns). */
static sdb_status prepare_insert(struct fts5_copy *f, const char *table, const char *second,
                                 unsigned columns)
{
    struct sql_text text = convert_insert_into(f->c, table);

    sdb_stmt_free(f->insert);
    f->insert = NULL;
    sdb__text_add(&text, "(");
    sdb__text_name(&text, table);
    sdb__text_add(&text, second);
    for (unsigned i = 0; i < columns; i++) {
        sdb__text_add(&text, ",");
        sdb__text_name(&text, f->config.names[i]);
    }
    sdb__text_add(&text, ")");
    return sdb__convert_prepare_insert(f->c, &text, columns + 2, &f->insert);
}

static sdb_status copy_table(struct fts5_copy *f, const struct source_object *o)
{
    const bool is_stored = f->config.content == FTS_CONTENT_STORED;
    struct conversion *c = f->c;
    uint32_t settings = 0, unused;

    TRY(sdb__convert_shadow(c, o, "_config", &settings));
    TRY(sdb__convert_shadow(c, o, "_data", &f->data));
    TRY(sdb__convert_shadow(c, o, "_idx", &unused));
    if (f->config.columnsize) TRY(sdb__convert_shadow(c, o, "_docsize", &f->sizes));
    if (is_stored ||
        (f->config.contentless_unindexed && sdb__convert_table(c, o->name, "_content")))
        TRY(sdb__convert_shadow(c, o, "_content", &f->content));
    TRY(prepare_insert(f, o->name, ",rank", 0));
    TRY(sdb__sqlite_scan(c->file, settings, false, copy_setting, f));
    TRY(prepare_insert(f, o->name, ",rowid", f->config.column_count));
    return is_stored ? sdb__sqlite_scan(c->file, f->content, true, copy_stored_row, f)
                     : copy_index(f);
}

sdb_status sdb__convert_fts5(struct conversion *c, const struct source_object *o,
                             const struct method_spec *spec)
{
    const sdb_allocator *a = c->file->allocator;
    struct fts5_copy f = {.c = c, .name = o->name, .allocator = a, .arena.allocator = a};
    sdb_status status = sdb__fts_config_table(&f.arena, o->name, spec->args, spec->arg_count,
                                              &f.config);

    if (status == SDB_OK) status = copy_table(&f, o);
    sdb_stmt_free(f.insert);
    sdb_txn_abort(f.txn);
    if (f.postings && status == SDB_OK) status = sdb_keyspace_drop(f.postings);
    else if (f.postings) ASIDE(sdb_keyspace_drop(f.postings));
    for (unsigned i = 0; f.lists && i < f.config.column_count; i++)
        sdb__buffer_done(a, &f.lists[i]);
    sdb__buffer_done(a, &f.term);
    sdb__buffer_done(a, &f.positions);
    sdb__buffer_done(a, &f.key);
    sdb__mem_free(a, f.segments);
    sdb__arena_done(&f.arena);
    return status;
}
