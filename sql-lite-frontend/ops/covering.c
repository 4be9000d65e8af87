/* SPDX-License-Identifier: Apache-2.0 */
/*
 * covering.c: columns read out of an index's keys, so that the row need not be looked for.
 *
 * A key has what orders values, which is less than they are: 1 and 1.0 are the same in it, and
 * texts that a collation does not tell apart. So an index covers columns whose type says which one
 * is meant, and texts compared by their bytes.
 */
#include "engine/base/inline.h"
#include "sql-lite-frontend/exec/op.h"

static bool is_readable(const struct column *column, const struct part *part)
{
    return part->collation == ORDERED_BYTES && column->affinity != AFFINITY_BLOB &&
           column->affinity != AFFINITY_NONE;
}

int sdb__index_part(const struct index *index, int column)
{
    for (unsigned i = 0; i < index->count; i++)
        if (index->parts[i].column == column &&
            is_readable(&index->table->columns[column], &index->parts[i]))
            return (int)i;
    return -1;
}

bool sdb__index_covers(const struct source *source, const struct index *index)
{
    for (unsigned i = 0; i < source->column_count; i++)
        if (source->columns[i].used && !source->columns[i].hidden &&
            (int)i != source->table->rowid && sdb__index_part(index, (int)i) < 0)
            return false;
    return true;
}

static APART size_t read_other(const struct part *p, const uint8_t *at, size_t size,
                               struct arena *arena, struct value *out)
{
    struct ordered_value v;
    uint8_t *room;

    size = sdb__ordered_size(at, size, p->descending);
    room = sdb__arena_alloc(arena, size);
    switch (room ? sdb__ordered_read(at, size, p->descending, room, &v) : ORDERED_BAD) {
    case ORDERED_NOTHING: *out = value_null(); return size;
    case ORDERED_TEXT: *out = value_text(room, v.size); return size;
    case ORDERED_OTHER: *out = value_blob(room, v.size); return size;
    default: return 0;
    }
}

size_t sdb__index_read(const struct index *index, unsigned part, const uint8_t *at, size_t size,
                       struct arena *arena, struct value *out)
{
    const struct part *p = &index->parts[part];
    bool is_real = index->table->columns[p->column].affinity == AFFINITY_REAL;
    struct ordered_value v;
    size_t read = sdb__ordered_number(at, size, p->descending, &v);

    if (!read) return read_other(p, at, size, arena, out);
    if (!v.is_whole && !is_real && v.real == -0x1p63) return 0; /* or is it the least integer? */
    *out = !v.is_whole ? value_real(v.real)
           : is_real   ? value_real((double)v.whole)
                       : value_int(v.whole);
    return read;
}
