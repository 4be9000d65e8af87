/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_cell.h: cells, the form in which groups keep their values.
 *
 * A cell is a struct value with two more types: short text, which is stored inside it, and coded
 * text, which stays an integer. Unused bytes are 0, so most equal cells are identical, and compare
 * as two words. Cells that are not identical may still be equal, such as 1 and 1.0.
 */
#ifndef SDB_ENGINE_BATCH_GROUP_CELL_H
#define SDB_ENGINE_BATCH_GROUP_CELL_H

#include "engine/base/bytes.h"
#include "engine/base/inline.h"
#include "engine/batch/vector_keys.h"

enum {
    CELL_SHORT = 8, /* the first `subtype` bytes of the cell are its text */
    CELL_CODED = 16 /* plus an enum vector_type: `i` is the element, and `size` the scale */
};
enum { CELL_SHORT_MAX = 12 };

static INLINE bool cells_are_identical(const struct value *a, const struct value *b)
{
    return memcmp((const uint8_t *)a, (const uint8_t *)b, sizeof *a) == 0;
}

/* Whether it points to its bytes. value_is_bytes does not apply to cells. */
static inline bool cell_is_long(const struct value *cell)
{
    return cell->type == VALUE_TEXT || cell->type == VALUE_BLOB;
}

/* The cell of an element of a vector for which vector_has_ints is true. */
static INLINE struct value cell_of_int(const struct vector *v, int64_t n)
{
    return (struct value){.i = n, .size = v->scale,
                          .type = v->type == VECTOR_INT ? VALUE_INT : CELL_CODED + v->type};
}

/* Long text is not copied. A cell is written as two words, because it is soon read as such. */
static INLINE void cell_set(struct value *cell, const struct value *v)
{
    const uint8_t *data = v->data;
    const uint64_t size = v->size;
    uint64_t low = 0, high = 0;

    if (v->subtype || v->type == VALUE_BLOB || (v->type == VALUE_TEXT && size > CELL_SHORT_MAX)) {
        *cell = *v;
        return;
    }
    if (v->type != VALUE_TEXT) {
        low = v->type == VALUE_NULL ? 0 : (uint64_t)v->i;
    } else if (size >= 8) {
        low = get_u64(data);
        high = (uint64_t)get_u32(data + size - 4) >> (CELL_SHORT_MAX - size) * 8;
    } else if (size >= 4) {
        low = get_u32(data) | (uint64_t)get_u32(data + size - 4) << (size - 4) * 8;
    } else if (size) {
        low = data[0] | (uint64_t)data[size / 2] << size / 2 * 8 |
              (uint64_t)data[size - 1] << (size - 1) * 8;
    }
    high |= (v->type == VALUE_TEXT ? CELL_SHORT | size << 8 : v->type) << 32;
    put_u64((uint8_t *)cell, low);
    put_u64((uint8_t *)cell + sizeof low, high);
}

static INLINE struct value cell_of_value(const struct value *v)
{
    struct value cell;

    cell_set(&cell, v);
    return cell;
}

static INLINE struct value cell_at(const struct vector *v, unsigned row)
{
    if (vector_is_tagged(v)) return cell_of_value(vector_tagged_at(v, row));
    if (v->nulls && v->nulls[row]) return value_null();
    if (vector_has_ints(v)) return cell_of_int(v, v->ints[row]);
    if (v->type == VECTOR_NUMERIC && (v->is_int ? v->is_int[row] : vector_is_whole(v->reals[row])))
        return value_int((int64_t)v->reals[row]);
    return (struct value){.r = v->reals[row], .type = VALUE_REAL};
}

/* The value of a cell. It may point into the cell, or to `text`. */
static inline struct value cell_value(const struct value *cell, uint8_t text[VECTOR_TEXT_MAX])
{
    if (cell->type < CELL_SHORT) return *cell;
    if (cell->type == CELL_SHORT) return value_text(cell, cell->subtype);
    return value_text(text, sdb__vector_format((enum vector_type)(cell->type - CELL_CODED),
                                               cell->size, cell->i, text));
}

/* Copies long text into the arena. */
SDB_MUST_USE static inline sdb_status cell_keep(struct arena *arena, struct value *cell)
{
    return cell_is_long(cell) ? sdb__value_keep(arena, cell) : SDB_OK;
}

/* Starts loading the selected text of a dictionary that is too large for the processor's caches. */
void sdb__dictionary_prefetch(const struct vector *v, struct selection s);
/* As sdb__value_compare. */
int sdb__cells_compare(const struct value *a, const struct value *b, uint8_t collation);
/* Sets out[row] for each selected row. */
void sdb__cells_from_vector(const struct vector *v, struct selection s, struct value *out);
/*
 * Makes *out a vector of cells[row] for each selected row, of which there is at least one. It may
 * point into the cells, `buffer` and `texts`. Fails only with SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__cells_to_vector(const struct value *const *cells, struct selection s,
                                             struct arena *texts, struct vector_buffer *buffer,
                                             struct vector *out);

#endif
