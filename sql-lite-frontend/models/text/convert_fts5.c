/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_fts5.c: fills an FTS5 table from SQLite's shadow tables.
 *
 * A table that stores its content is filled from NAME_content. For the others the text is absent,
 * or need not match what was indexed, so the index itself is decoded from NAME_data
 * (sqlite.org/fts5.html#fts5_data_structures). So it is for a table with a program's tokenizer.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/models/text/convert_text.h"
#include "sql-lite-frontend/models/text/fts5_registry.h"

enum { STRUCTURE_ROWID = 10, SEGMENT_SHIFT = 37, SEGMENTS_MAX = 2000, TERM_MAX = 32769 };
enum { LEAF_HEADER = 4, MAIN_INDEX = '0' /* prefix indexes have other first bytes */ };

struct segment {
    uint64_t id, first_page, last_page, level;
    uint64_t first_origin, last_origin; /* with contentless_delete: the writes that it holds */
};

struct fts5_copy {
    struct text_copy text;
    uint32_t data; /* a root page */
    struct segment *segments;
    size_t segment_count, segment_capacity;
    bool has_origins;
    /* The position in the current segment. */
    const struct segment *segment;
    struct buffer positions;
    uint64_t rowid, positions_left;
};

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
    const sdb_slice positions = {f->positions.data, f->positions.size};
    const struct buffer *term = &f->text.term;

    if (!term->size || term->data[0] != MAIN_INDEX) return SDB_OK;
    if (f->has_origins && f->text.sizes) {
        const sdb_status status = sdb__sqlite_find(
            f->text.c->file, f->text.sizes, (int64_t)f->rowid, check_origin, (void *)f->segment);

        if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    }
    /* The index has an empty token as one NUL. */
    return sdb__text_copy_stage(
        &f->text, (int64_t)f->rowid,
        term->size > 1 ? (sdb_slice){term->data + 1, term->size - 1} : (sdb_slice){"", 1},
        exists ? &positions : NULL);
}

/* ---- segments ----------------------------------------------------------------------------- */

/* Takes as much of the current position list as this page has. */
static sdb_status read_positions(struct fts5_copy *f, struct sqlite_input *in)
{
    const size_t available = (size_t)(in->end - in->at);
    const size_t size = f->positions_left < available ? (size_t)f->positions_left : available;

    TRY(sdb__buffer_append(f->text.allocator, &f->positions, in->at, size));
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
        if (f->text.config.detail != TEXT_QUERY_DETAIL_NONE)
            f->positions_left = sdb__sqlite_varint(in) / 2; /* the low bit marks a delete */
        if (in->failed) return text_copy_damaged();
        /* With detail=none, one zero byte is a delete, and two are a delete and an insert. */
        TRY(f->text.config.detail == TEXT_QUERY_DETAIL_NONE
                ? stage_posting(f, !takes_zero(in) || takes_zero(in)) : read_positions(f, in));
    }
    return SDB_OK;
}

static sdb_status read_term(struct fts5_copy *f, struct sqlite_input *in, bool is_first)
{
    const uint64_t shared = is_first ? 0 : sdb__sqlite_varint(in), size = sdb__sqlite_varint(in);
    const uint8_t *rest = sdb__sqlite_take(in, size);

    if (!rest || shared > f->text.term.size || shared + size > TERM_MAX || f->positions_left)
        return text_copy_damaged();
    f->text.term.size = (size_t)shared;
    return sdb__buffer_append(f->text.allocator, &f->text.term, rest, (size_t)size);
}

/* A leaf has the offsets of its first rowid and its footer. The footer has the terms' offsets. */
static sdb_status read_leaf(void *context, const struct sqlite_row *row)
{
    struct fts5_copy *f = context;
    const struct value page = sqlite_column(row, 1);
    struct sqlite_input footer, in;
    uint64_t begin = LEAF_HEADER, offset = 0;
    uint32_t body_size;

    if (page.type != VALUE_BLOB || page.size < LEAF_HEADER) return text_copy_damaged();
    body_size = get_be16(page.data + 2);
    if (body_size > page.size) return text_copy_damaged();
    footer = text_copy_input(page.data + body_size, page.size - body_size);
    for (unsigned terms = 0;; terms++) {
        const bool is_last = footer.at == footer.end;

        offset = is_last ? body_size : offset + sdb__sqlite_varint(&footer);
        if (footer.failed || offset < begin || offset > body_size) return text_copy_damaged();
        in = text_copy_input(page.data + begin, (size_t)(offset - begin));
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
    f->text.term.size = 0;
    for (uint64_t page = segment->first_page; page && page <= segment->last_page; page++) {
        const int64_t rowid = (int64_t)((segment->id << SEGMENT_SHIFT) + page);
        const sdb_status status = sdb__sqlite_find(f->text.c->file, f->data, rowid, read_leaf, f);

        if (status != SDB_OK) return status == SDB_NOTFOUND ? text_copy_damaged() : status;
    }
    return f->positions_left ? text_copy_damaged() : SDB_OK;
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
        return text_copy_damaged();
    TRY(sdb__mem_reserve(f->text.allocator, &f->segments, &f->segment_capacity,
                         f->segment_count + 1, sizeof segment));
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

    if (record.type != VALUE_BLOB || record.size < 4) return text_copy_damaged();
    f->has_origins = record.size >= 8 && memcmp(record.data + 4, version_2, 4) == 0;
    in = text_copy_input(record.data, record.size);
    (void)sdb__sqlite_take(&in, f->has_origins ? 8 : 4);
    levels = sdb__sqlite_varint(&in);
    (void)sdb__sqlite_varint(&in); /* the number of segments */
    (void)sdb__sqlite_varint(&in); /* a write counter */
    for (uint64_t level = 0; level < levels && !in.failed; level++) {
        (void)sdb__sqlite_varint(&in); /* segments in an ongoing merge */
        for (uint64_t left = sdb__sqlite_varint(&in); left; left--) TRY(add_segment(f, &in, level));
    }
    if (in.failed || levels > SEGMENTS_MAX) return text_copy_damaged();
    while (levels--)
        for (size_t i = 0; i < f->segment_count; i++)
            if (f->segments[i].level == levels) TRY(read_segment(f, &f->segments[i]));
    return SDB_OK;
}

/* ---- the table ---------------------------------------------------------------------------- */

static sdb_status copy_setting(void *context, const struct sqlite_row *row)
{
    struct text_copy *f = context;
    const struct source_object setting = {"a setting of table", f->name, .table = f->name};
    const struct value key = sqlite_column(row, 0);
    sdb_status status;

    if (key.type != VALUE_TEXT) return text_copy_damaged();
    if (key.size == strlen("version") && memcmp(key.data, "version", key.size) == 0) return SDB_OK;
    TRY(sdb__convert_bind(f->c, f->insert, 1, key));
    TRY(sdb__convert_bind(f->c, f->insert, 2, sqlite_column(row, 1)));
    status = sdb_stmt_step(f->insert);
    if (status == SDB_INVALID && sdb__convert_skips(f->c, &setting)) return SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status stage_fts5_index(void *context)
{
    struct fts5_copy *f = context;

    return sdb__sqlite_find(f->text.c->file, f->data, STRUCTURE_ROWID, read_structure, f);
}

static sdb_status copy_table(struct fts5_copy *copy, const struct source_object *o,
                             bool has_tokenizer)
{
    struct text_copy *f = &copy->text;
    const bool is_stored = f->config.content == FTS_CONTENT_STORED;
    struct conversion *c = f->c;
    uint32_t settings = 0, unused;

    TRY(sdb__convert_shadow(c, o, "_config", &settings));
    TRY(sdb__convert_shadow(c, o, "_data", &copy->data));
    TRY(sdb__convert_shadow(c, o, "_idx", &unused));
    if (f->config.columnsize) TRY(sdb__convert_shadow(c, o, "_docsize", &f->sizes));
    if (is_stored ||
        (f->config.contentless_unindexed && sdb__convert_table(c, o->name, "_content")))
        TRY(sdb__convert_shadow(c, o, "_content", &f->content));
    TRY(sdb__text_copy_prepare(f, ",rank", 0));
    TRY(sdb__sqlite_scan(c->file, settings, false, copy_setting, f));
    TRY(sdb__text_copy_prepare(f, ",rowid", f->config.column_count));
    if (is_stored) TRY(sdb__text_copy_rows(f));
    return is_stored && has_tokenizer ? SDB_OK : sdb__text_copy_index(f, stage_fts5_index, copy);
}

sdb_status sdb__convert_fts5(struct conversion *c, const struct source_object *o,
                             const struct method_spec *spec)
{
    struct fts5_registry *registry = sdb__fts5_registry_open(c->sql);
    struct fts5_copy f = {.text = text_copy_begin(c, o)};
    sdb_status status;

    if (!registry) return SDB_NOMEM;
    registry->allows_placeholder = true;
    registry->has_placeholder = false;
    TRY(sdb__convert_run(c, o->sql));
    status = sdb__fts_config_table(&f.text.arena, o->name, spec->args, spec->arg_count,
                                   &f.text.config);
    if (status == SDB_OK) status = copy_table(&f, o, !registry->has_placeholder);
    sdb__buffer_done(f.text.allocator, &f.positions);
    sdb__mem_free(f.text.allocator, f.segments);
    return sdb__convert_end_table(c, o->name, sdb__text_copy_end(&f.text, status));
}
