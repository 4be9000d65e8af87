/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_fts3.c: fills an FTS3 or FTS4 table from SQLite's shadow tables.
 *
 * Without stored content the index is decoded (sqlite.org/fts3.html, section 9). NAME_segdir lists
 * the segments. A segment's leaves are a range of rows in NAME_segments, or its root is its only
 * leaf. Its level is (language * indexes + index) * 1024 + age, where index 0 has the whole terms
 * and the others have prefixes. Varints are little-endian.
 */
#include <stdlib.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/models/text/convert_text.h"
#include "sql-lite-frontend/models/text/fts3.h"

enum { SEGDIR_LEVEL, SEGDIR_INDEX, SEGDIR_FIRST_LEAF, SEGDIR_LAST_LEAF, SEGDIR_ROOT = 5 };
enum { LEVELS_PER_INDEX = 1024 };

struct fts3_segment {
    int64_t level, number, rowid;
};

struct fts3_copy {
    struct text_copy *f;
    uint32_t directory, blocks; /* root pages */
    int64_t index_count;
    struct fts3_segment *segments;
    size_t count, capacity;
    size_t prefix_size; /* of the language, at the start of f->term */
};

static int64_t integer_column(const struct sqlite_row *row, unsigned column)
{
    const struct value value = sqlite_column(row, column);

    return sdb__value_integer(&value);
}

/* Each entry is a docid, or its distance from the last, and positions. None means a delete. */
static sdb_status read_fts3_doclist(struct text_copy *f, struct sqlite_input in)
{
    const sdb_slice term = {f->term.data,
                            f->term.size < TEXT_TOKEN_MAX ? f->term.size : TEXT_TOKEN_MAX};
    uint64_t docid = 0;

    for (bool is_first = true; in.at < in.end; is_first = false) {
        const uint64_t delta = sdb__text_copy_varint(f, &in);
        sdb_slice positions = {in.at, 0};

        docid = f->config.is_descending && !is_first ? docid - delta : docid + delta;
        while (sdb__text_copy_varint(f, &in))
            positions.size = (size_t)(in.at - (const uint8_t *)positions.data);
        if (in.failed) return text_copy_damaged();
        TRY(sdb__text_copy_stage(f, (int64_t)docid, term, positions.size ? &positions : NULL));
    }
    return SDB_OK;
}

/* A leaf starts with its height, 0, which also reads as the shared prefix of its first term. */
static sdb_status read_fts3_leaf(const struct fts3_copy *copy, struct value leaf)
{
    struct text_copy *f = copy->f;
    struct sqlite_input in;

    if (leaf.type != VALUE_BLOB) return text_copy_damaged();
    f->term.size = copy->prefix_size;
    for (in = text_copy_input(leaf.data, leaf.size); in.at < in.end;) {
        const uint64_t shared = sdb__text_copy_varint(f, &in);
        const uint64_t suffix_size = sdb__text_copy_varint(f, &in);
        const uint8_t *suffix = sdb__sqlite_take(&in, suffix_size);
        const uint64_t list_size = sdb__text_copy_varint(f, &in);
        const uint8_t *list = sdb__sqlite_take(&in, list_size);

        if (in.failed || !suffix || !list || shared > f->term.size - copy->prefix_size)
            return text_copy_damaged();
        f->term.size = copy->prefix_size + (size_t)shared;
        TRY(sdb__buffer_append(f->allocator, &f->term, suffix, (size_t)suffix_size));
        TRY(read_fts3_doclist(f, text_copy_input(list, (size_t)list_size)));
    }
    return SDB_OK;
}

static sdb_status read_fts3_block(void *copy, const struct sqlite_row *row)
{
    return read_fts3_leaf(copy, sqlite_column(row, 1));
}

static sdb_status read_fts3_segment(void *context, const struct sqlite_row *row)
{
    struct fts3_copy *copy = context;
    struct text_copy *f = copy->f;
    const int64_t index = integer_column(row, SEGDIR_LEVEL) / LEVELS_PER_INDEX;
    const int64_t first = integer_column(row, SEGDIR_FIRST_LEAF);
    const int64_t last = integer_column(row, SEGDIR_LAST_LEAF);

    if (index % copy->index_count) return SDB_OK;
    if (last == INT64_MAX) return text_copy_damaged();
    TRY(sdb__buffer_reserve(f->allocator, &f->term, FTS3_LANGUAGE_PREFIX_MAX));
    copy->prefix_size =
        sdb__fts3_language_prefix((int32_t)(index / copy->index_count), f->term.data);
    if (!first) return read_fts3_leaf(copy, sqlite_column(row, SEGDIR_ROOT));
    for (int64_t block = first; block <= last; block++)
        TRY(sdb__sqlite_find(f->c->file, copy->blocks, block, read_fts3_block, copy));
    return SDB_OK;
}

static sdb_status list_fts3_segment(void *context, const struct sqlite_row *row)
{
    struct fts3_copy *copy = context;

    TRY(sdb__mem_reserve(copy->f->allocator, &copy->segments, &copy->capacity, copy->count + 1,
                         sizeof *copy->segments));
    copy->segments[copy->count++] = (struct fts3_segment){
        integer_column(row, SEGDIR_LEVEL), integer_column(row, SEGDIR_INDEX), row->rowid};
    return SDB_OK;
}

static int oldest_segment_first(const void *left, const void *right)
{
    const struct fts3_segment *a = left, *b = right;

    if (a->level != b->level) return a->level > b->level ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

static sdb_status stage_fts3_index(void *context)
{
    struct fts3_copy *copy = context;
    struct sqlite_file *file = copy->f->c->file;
    sdb_status status = sdb__sqlite_scan(file, copy->directory, true, list_fts3_segment, copy);

    if (copy->count)
        qsort(copy->segments, copy->count, sizeof *copy->segments, oldest_segment_first);
    for (size_t i = 0; status == SDB_OK && i < copy->count; i++)
        status = sdb__sqlite_find(file, copy->directory, copy->segments[i].rowid, read_fts3_segment,
                                  copy);
    sdb__mem_free(copy->f->allocator, copy->segments);
    return status;
}

/* A table without a list of columns has taken them from its content table. */
static sdb_status learn_fts3_columns(struct text_copy *f)
{
    struct sql_text text = {.allocator = f->allocator};
    sdb_status status;
    sdb_stmt *query;

    sdb__text_add(&text, "SELECT * FROM ");
    sdb__text_place(&text, "main", f->name);
    TRY(sdb__convert_prepare(f->c, &text, &query));
    status = sdb__fts3_columns_of(&f->arena, query, &f->config);
    sdb_stmt_free(query);
    return status;
}

static sdb_status copy_fts3_table(struct text_copy *f, const struct source_object *o)
{
    struct fts3_copy copy = {.f = f, .index_count = 1 + (int64_t)f->config.prefix_count};
    const struct source_object *stat = sdb__convert_table(f->c, o->name, "_stat");
    uint32_t unused;

    if (!f->config.column_count) TRY(learn_fts3_columns(f));
    TRY(sdb__convert_shadow(f->c, o, "_segdir", &copy.directory));
    TRY(sdb__convert_shadow(f->c, o, "_segments", &copy.blocks));
    /* FTS3 creates this table only on demand, so one of this name may be the program's own. */
    if (stat && !stat->is_done && strstr(stat->sql, "(id INTEGER PRIMARY KEY, value BLOB)"))
        TRY(sdb__convert_shadow(f->c, o, "_stat", &unused));
    if (f->config.columnsize) TRY(sdb__convert_shadow(f->c, o, "_docsize", &f->sizes));
    TRY(sdb__text_copy_prepare(f, ",docid", fts_row_width(&f->config)));
    if (f->config.content != FTS_CONTENT_STORED)
        return sdb__text_copy_index(f, stage_fts3_index, &copy);
    TRY(sdb__convert_shadow(f->c, o, "_content", &f->content));
    return sdb__text_copy_rows(f);
}

sdb_status sdb__convert_fts3(struct conversion *c, const struct source_object *o,
                             const struct method_spec *spec)
{
    struct text_copy f = text_copy_begin(c, o);
    sdb_status status = sdb__fts3_config(&f.arena, ascii_casecmp(spec->name, "fts3") ? 4 : 3,
                                         spec->args, spec->arg_count, &f.config);

    if (status == SDB_OK && !f.config.column_count)
        status = sdb__convert_dependency(c, f.config.content_table);
    if (status == SDB_OK) status = sdb__convert_run(c, o->sql);
    if (status != SDB_OK) return sdb__text_copy_end(&f, status);
    return sdb__convert_end_table(c, o->name, sdb__text_copy_end(&f, copy_fts3_table(&f, o)));
}
