/* SPDX-License-Identifier: Apache-2.0 */
/*
 * segment_recode.c: turns a loaded segment of timestamps or decimals in text into a coded one.
 *
 * The first value decides whether to try. Whole numbers and short dictionaries stay text: they are
 * more often codes or labels than quantities.
 */
#include "engine/base/status.h"
#include "engine/batch/vector_keys.h"
#include "index/column/encoding/segment.h"

enum { LABELS_MAX = 64 };

struct recoding {
    const struct segment *segment;
    struct segment_builder builder;
    struct output texts, coded;
    struct vector_buffer buffer;
};

/* 0: the text belongs to no coded kind. */
static uint8_t coded_kind_of(const struct value *v)
{
    int64_t unused;

    if (sdb__vector_forms(VECTOR_TIMESTAMP, v->data, v->size, &unused)) return SEGMENT_MICROS;
    return sdb__vector_forms(VECTOR_DECIMAL, v->data, v->size, &unused) > 1 ? SEGMENT_DECIMAL : 0;
}

/* SDB_END: a value cannot be coded. */
static sdb_status add_block(struct recoding *r, unsigned block, unsigned rows)
{
    struct segment_builder *builder = &r->builder;
    struct vector v;

    TRY(sdb__segment_read(r->segment, block, select_first(rows), &r->buffer, &r->texts, &v));
    TRY(sdb__segment_reserve(r->texts.allocator, builder, rows, (size_t)rows * VECTOR_TEXT_MAX));
    for (unsigned i = 0; i < rows; i++) {
        const struct value *value = vector_tagged_at(&v, i);

        if (value->type != VALUE_NULL) {
            if (!builder->coded_kind) builder->coded_kind = coded_kind_of(value);
            if (!builder->coded_kind || value->size > VECTOR_TEXT_MAX) return SDB_END;
        }
        segment_add(builder, value);
    }
    return SDB_OK;
}

static sdb_status recode_values(struct recoding *r, struct segment **out)
{
    const uint32_t rows = r->segment->rows;
    struct segment_summary summary;

    TRY(add_block(r, 0, 1)); /* most text is refused here, before a block is decoded */
    r->builder.count = 0;
    for (unsigned b = 0; b < block_count(rows); b++) TRY(add_block(r, b, block_rows(rows, b)));
    if (!r->builder.coded_kind || !sdb__segment_write_coded(&r->coded, &r->builder, &summary))
        return r->coded.status == SDB_OK ? SDB_END : r->coded.status;
    TRY(r->coded.status);
    return sdb__segment_open(r->coded.allocator, output_slice(&r->coded), rows, out);
}

sdb_status sdb__segment_recode(const sdb_allocator *allocator, struct segment **segment)
{
    const struct vector_dictionary *dictionary = &(*segment)->dictionary;
    struct segment *coded = NULL;
    struct recoding *r;
    sdb_status status;

    if ((*segment)->kind != SEGMENT_TEXT || (dictionary->id && dictionary->count <= LABELS_MAX))
        return SDB_OK;
    r = sdb__mem_alloc(allocator, sizeof *r);
    if (!r) return SDB_NOMEM;
    r->segment = *segment;
    r->builder = (struct segment_builder){0};
    r->texts = r->coded = (struct output){.allocator = allocator};
    status = recode_values(r, &coded);
    sdb__segment_builder_done(allocator, &r->builder);
    sdb__buffer_done(allocator, &r->texts.buffer);
    sdb__buffer_done(allocator, &r->coded.buffer);
    sdb__mem_free(allocator, r);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    sdb__mem_free(allocator, *segment);
    *segment = coded;
    return SDB_OK;
}
