/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_scan.c: the cursor that returns the rows of a column table as tagged values.
 *
 * Predicates on the rowid narrow the range that is read. All predicates are tested against each
 * group's zone map, and then on the decoded vectors. The other columns are decoded only at the
 * positions that remain.
 */
#include <math.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/models/column/column_method.h"
#include "sql-lite-frontend/exec/op.h"

/* The outcomes of a comparison with the operand. A predicate accepts a set of them. */
enum { IS_LESS = 1, IS_EQUAL = 2, IS_GREATER = 4, IS_NULL = 8 };

struct predicate {
    int column;
    unsigned accepts;
    struct value operand;
    enum ordered_text collation; /* one in which the bounds of the column hold */
};

struct scan_column {
    struct vector_buffer *buffer; /* NULL until it is first read */
    struct vector vector;
    uint64_t batch;               /* the number of the batch that `vector` belongs to */
};

struct column_cursor {
    struct arena arena;
    const struct run *run;
    struct column_view view;
    struct column_reader *reader;
    struct scan_column *columns; /* columns[ROWID] is valid */
    struct predicate *predicates;
    unsigned predicate_count;
    size_t next_morsel;
    uint64_t batch;
    struct selection rows; /* of the batch, that have not been returned */
    uint16_t passed[VECTOR_ROWS];
};

/* ---- predicates --------------------------------------------------------------------------- */

static struct predicate predicate_of(const struct method_term *term)
{
    static const uint8_t accepts[] = {
        [TERM_EQ] = IS_EQUAL,     [TERM_NE] = IS_LESS | IS_GREATER,
        [TERM_LT] = IS_LESS,      [TERM_LE] = IS_LESS | IS_EQUAL,
        [TERM_GT] = IS_GREATER,   [TERM_GE] = IS_GREATER | IS_EQUAL,
        [TERM_IS_NULL] = IS_NULL, [TERM_NOT_NULL] = IS_GREATER}; /* than a NULL operand */
    const struct value operand = term->arg_count ? *term->args[0] : value_null();
    const bool is_never = term->arg_count && operand.type == VALUE_NULL;

    return (struct predicate){term->column, is_never ? 0 : accepts[term->op], operand,
                              (enum ordered_text)term->collation};
}

static unsigned outcome(const struct value *v, const struct predicate *p)
{
    const int order = sdb__value_compare(v, &p->operand, p->collation);

    if (v->type == VALUE_NULL) return IS_NULL;
    return order < 0 ? IS_LESS : order > 0 ? IS_GREATER : IS_EQUAL;
}

static bool may_match(const struct predicate *p, const struct vector_bounds *bounds)
{
    const unsigned low = bounds->min.type ? outcome(&bounds->min, p) : IS_LESS;
    const unsigned high = bounds->max.type ? outcome(&bounds->max, p) : IS_GREATER;
    const unsigned between = MUTANT(column_zone_map_too_narrow) ? low | high : 2 * high - low;

    return p->accepts & ((bounds->has_values ? between : 0) | (bounds->has_nulls ? IS_NULL : 0));
}

static bool has_int_operand(const struct predicate *p, const struct vector *v, int64_t *out)
{
    *out = p->operand.i;
    if (v->type == VECTOR_INT) return p->operand.type == VALUE_INT;
    return vector_orders_as_ints(v, p->collation) && p->operand.type == VALUE_TEXT &&
           sdb__vector_parse(v->type, v->scale, p->operand.data, p->operand.size, out);
}

static bool has_real_operand(const struct predicate *p, const struct vector *v, double *out)
{
    if ((v->type != VECTOR_REAL && v->type != VECTOR_NUMERIC) || !value_is_number(&p->operand))
        return false;
    *out = sdb__value_double(&p->operand);
    return p->operand.type == VALUE_REAL || fabs(*out) < VECTOR_EXACT_LIMIT;
}

/* Writes the positions that pass to `out`, which may be s.rows, and returns their number. */
static unsigned filter(const struct predicate *p, const struct vector *v, struct selection s,
                       uint16_t *out)
{
    uint8_t date[VECTOR_TEXT_MAX];
    unsigned count = 0;
    int64_t n = 0;
    double r = 0;
    const bool by_int = !v->nulls && has_int_operand(p, v, &n);
    const bool by_real = !v->nulls && has_real_operand(p, v, &r);

    for (unsigned i = 0; i < s.count; i++) {
        const uint16_t row = s.rows[i];
        unsigned found;

        if (by_int) {
            found = 1u << ((v->ints[row] >= n) + (v->ints[row] > n));
        } else if (by_real) {
            found = 1u << ((v->reals[row] >= r) + (v->reals[row] > r));
        } else {
            const struct value value = sdb__vector_get(v, row, date);

            found = outcome(&value, p);
        }
        out[count] = row;
        count += (found & p->accepts) != 0;
    }
    return count;
}

static void narrow_range(const struct predicate *p, int64_t *first, int64_t *last)
{
    if (p->column != ROWID || p->operand.type != VALUE_INT) return;
    if (!(p->accepts & IS_LESS) && p->operand.i > *first) *first = p->operand.i;
    if (!(p->accepts & IS_GREATER) && p->operand.i < *last) *last = p->operand.i;
}

/* ---- the cursor --------------------------------------------------------------------------- */

static void end_scan(struct column_cursor *c)
{
    sdb__column_reader_close(c->reader);
    sdb__column_view_close(&c->view);
    c->reader = NULL;
}

void sdb__column_close_cursor(void *cursor)
{
    struct column_cursor *c = cursor;
    const sdb_allocator *allocator = c->arena.allocator;

    end_scan(c);
    sdb__arena_done(&c->arena);
    sdb__mem_free(allocator, c);
}

static sdb_status new_cursor(const struct instance *instance, const struct method_path *path,
                             void **cursor)
{
    const size_t size = (instance->column_count + 1) * sizeof(struct scan_column);
    struct column_cursor *c = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
    struct scan_column *all;

    if (!c) return SDB_NOMEM;
    c->arena.allocator = instance->allocator;
    all = sdb__arena_alloc(&c->arena, size);
    c->predicates = sdb__arena_alloc(&c->arena, (path->term_count + 1) * sizeof *c->predicates);
    if (!all || !c->predicates) {
        sdb__column_close_cursor(c);
        return SDB_NOMEM;
    }
    c->columns = (struct scan_column *)memset(all, 0, size) + 1;
    *cursor = c;
    return SDB_OK;
}

sdb_status sdb__column_start(struct instance *instance, const struct method_scan *scan,
                             void **cursor)
{
    int64_t first = 1, last = INT64_MAX;
    struct column_cursor *c;

    if (!*cursor) TRY(new_cursor(instance, scan->path, cursor));
    c = *cursor;
    end_scan(c);
    c->run = scan->run;
    c->predicate_count = c->rows.count = 0;
    c->next_morsel = 0;
    for (unsigned i = 0; i < scan->path->term_count; i++) {
        if (!scan->path->terms[i].used) continue;
        c->predicates[c->predicate_count] = predicate_of(&scan->path->terms[i]);
        narrow_range(&c->predicates[c->predicate_count++], &first, &last);
    }
    TRY(sdb__column_instance_view(instance, scan->txn, first, last, &c->view));
    return sdb__column_reader_open(&c->view, scan->txn, scan->needed, &c->reader);
}

/* Decodes a column for the rows that are left, once for each batch. */
static sdb_status get_vector(struct column_cursor *c, int column, const struct vector **out)
{
    struct scan_column *own = &c->columns[column];

    *out = &own->vector;
    if (own->batch == c->batch) return SDB_OK;
    if (!own->buffer) own->buffer = sdb__arena_alloc(&c->arena, sizeof *own->buffer);
    if (!own->buffer) return SDB_NOMEM;
    own->batch = c->batch;
    return sdb__column_reader_read(c->reader, column, c->rows, own->buffer, &own->vector);
}

static sdb_status next_morsel(struct column_cursor *c)
{
    const size_t morsel = c->next_morsel;
    bool is_excluded = false;

    if (morsel > c->view.group_count) return SDB_END;
    for (unsigned i = 0; i < c->predicate_count && morsel < c->view.group_count; i++) {
        const struct predicate *p = &c->predicates[i];

        is_excluded |= !may_match(p, &c->view.groups[morsel].segments[p->column].bounds);
    }
    c->next_morsel++;
    return sdb__column_reader_seek(c->reader, morsel, is_excluded);
}

/* The batch may have no rows left afterwards. */
static sdb_status next_batch(struct column_cursor *c)
{
    const sdb_status status = sdb__column_reader_next(c->reader, &c->rows);

    if (status != SDB_OK) return status == SDB_END ? next_morsel(c) : status;
    c->batch++;
    for (unsigned i = 0; i < c->predicate_count && c->rows.count; i++) {
        const struct vector *vector;

        TRY(get_vector(c, c->predicates[i].column, &vector));
        c->rows.count = filter(&c->predicates[i], vector, c->rows, c->passed);
        c->rows.rows = c->passed;
    }
    return SDB_OK;
}

sdb_status sdb__column_next(void *cursor, struct method_batch *batch)
{
    struct column_cursor *c = cursor;
    const struct vector *vector;
    struct selection s;

    while (!c->rows.count) {
        TRY(run_check(c->run));
        TRY(next_batch(c));
    }
    s = (struct selection){c->rows.rows, c->rows.count < batch->want ? c->rows.count : batch->want};
    for (unsigned i = 0; i < c->view.layout.count; i++) {
        if (!batch->columns[i]) continue;
        TRY(get_vector(c, (int)i, &vector));
        TRY(sdb__vector_to_values(vector, s, batch->texts, batch->columns[i]));
    }
    if (batch->needs_rowids) {
        TRY(get_vector(c, ROWID, &vector));
        for (unsigned i = 0; i < s.count; i++) batch->rowids[i] = vector->ints[s.rows[i]];
    }
    batch->count = s.count;
    c->rows.rows += s.count;
    c->rows.count -= s.count;
    return SDB_OK;
}
