/* SPDX-License-Identifier: Apache-2.0 */
/* group_cell.c: conversions between cells and vectors. */
#include "engine/batch/group_cell.h"

#include "engine/base/status.h"

static_assert(offsetof(struct value, type) == CELL_SHORT_MAX, "short text precedes the type");
static_assert(offsetof(struct value, subtype) == CELL_SHORT_MAX + 1, "the subtype follows it");
static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "short text is stored as integers");

int sdb__cells_compare(const struct value *a, const struct value *b, uint8_t collation)
{
    uint8_t texts[2][VECTOR_TEXT_MAX];
    struct value x, y;

    if (a->type >= CELL_CODED && a->type == b->type && a->size == b->size) {
        const struct vector form = {.type = (uint8_t)(a->type - CELL_CODED)};

        if (vector_orders_as_ints(&form, collation)) return (a->i > b->i) - (a->i < b->i);
    }
    x = cell_value(a, texts[0]);
    y = cell_value(b, texts[1]);
    if (x.type == VALUE_TEXT && y.type == VALUE_TEXT && collation == ORDERED_BYTES)
        return compare_bytes(x.data, x.size, y.data, y.size);
    return sdb__value_compare(&x, &y, (enum ordered_text)collation);
}

void sdb__dictionary_prefetch(const struct vector *v, struct selection s)
{
    enum { CACHED_ENTRIES = 8192 };

    if (v->type != VECTOR_DICTIONARY || v->dictionary->count <= CACHED_ENTRIES) return;
    for (unsigned i = 0; i < s.count; i++) __builtin_prefetch(vector_tagged_at(v, s.rows[i])->data);
}

void sdb__cells_from_vector(const struct vector *vector, struct selection s, struct value *out)
{
    const struct vector v = *vector;

    if (vector_has_ints(&v) && !v.nulls) {
        const struct value form = cell_of_int(&v, 0);

        for (unsigned i = 0; i < s.count; i++) {
            out[s.rows[i]] = form;
            out[s.rows[i]].i = v.ints[s.rows[i]];
        }
    } else if (vector_is_tagged(&v)) {
        sdb__dictionary_prefetch(&v, s);
        for (unsigned i = 0; i < s.count; i++)
            cell_set(&out[s.rows[i]], vector_tagged_at(&v, s.rows[i]));
    } else {
        for (unsigned i = 0; i < s.count; i++) out[s.rows[i]] = cell_at(&v, s.rows[i]);
    }
}

/* False: the cells that are not NULL are not all words of one form. */
static bool cells_to_words(const struct value *const *cells, struct selection s,
                           struct vector_buffer *buffer, struct vector *out)
{
    struct value form = value_null();
    bool has_nulls = false;

    for (unsigned i = 0; i < s.count && form.type == VALUE_NULL; i++) form = *cells[s.rows[i]];
    if (form.type != VALUE_INT && form.type != VALUE_REAL && form.type < CELL_CODED) return false;
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        const struct value *cell = cells[row];

        buffer->ints[row] = cell->i;
        buffer->nulls[row] = cell->type == VALUE_NULL;
        if (SELDOM(cell->type != form.type || cell->size != form.size || cell->subtype)) {
            if (cell->type != VALUE_NULL || cell->subtype) return false;
            has_nulls = true;
        }
    }
    *out = (struct vector){.type = form.type == VALUE_INT    ? VECTOR_INT
                                   : form.type == VALUE_REAL ? VECTOR_REAL
                                                             : (uint8_t)(form.type - CELL_CODED),
                           .scale = form.type >= CELL_CODED ? (uint8_t)form.size : 0,
                           .ints = buffer->ints, .nulls = has_nulls ? buffer->nulls : NULL};
    return true;
}

sdb_status sdb__cells_to_vector(const struct value *const *cells, struct selection s,
                                struct arena *texts, struct vector_buffer *buffer,
                                struct vector *out)
{
    uint8_t text[VECTOR_TEXT_MAX];

    if (cells_to_words(cells, s, buffer, out)) return SDB_OK;
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];

        buffer->values[row] = cell_value(cells[row], text);
        if (cells[row]->type >= CELL_CODED) TRY(sdb__value_keep(texts, &buffer->values[row]));
    }
    sdb__vector_from_values(buffer->values, s, buffer, out);
    return SDB_OK;
}
