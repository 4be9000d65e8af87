/* SPDX-License-Identifier: Apache-2.0 */
/*
 * covering.c: columns read out of an index's keys, so that the row need not be looked for.
 *
 * A key has what orders values, which is less than they are: 1 and 1.0 are the same in it, and
 * texts that a collation does not tell apart. So an index covers columns whose type says which one
 * is meant, and texts compared by their bytes. A TIMESTAMP key lacks the trailing zeros of the
 * column, so it covers a query that only compares and sorts by that column.
 */
#include "engine/base/inline.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/ops/operators.h"

struct time_uses {
    int source, column;
    int others; /* uses of the column, less those that ignore its trailing zeros */
};

static bool is_the_time(const struct time_uses *u, const struct expr *x)
{
    return x->kind == EXPR_COLUMN && x->source == u->source && x->column == u->column;
}

static bool count_time_use(void *context, struct expr *x)
{
    struct time_uses *u = context;

    u->others += is_the_time(u, x);
    if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT &&
        sdb__compare_collation(x->left, x->right) == ORDERED_TIMESTAMP)
        u->others -= is_the_time(u, x->left) + is_the_time(u, x->right);
    if ((x->kind == EXPR_UNARY && (x->op == OP_IS_NULL || x->op == OP_NOT_NULL)) ||
        (x->kind == EXPR_IN && !x->select && x->left->collation == ORDERED_TIMESTAMP))
        u->others -= is_the_time(u, x->left);
    return true;
}

static bool is_only_compared(const struct select *core, const struct source *source, int column)
{
    struct time_uses u = {source->number, column, 0};
    struct select unordered = *core;

    for (const struct item *i = core->result.first; i; i = i->next) /* spares most the walk */
        if (i->expr && is_the_time(&u, i->expr)) return false;
    unordered.before = NULL;
    unordered.order = (struct items){0};
    /* Unlike sdb__select_walk, this enters the queries of WITH, which may read the row too. */
    (void)sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = &unordered},
                              count_time_use, &u);
    for (const struct item *i = core->before ? NULL : core->order.first; i; i = i->next)
        if (!is_the_time(&u, i->expr)) (void)sdb__expr_walk_deep(i->expr, count_time_use, &u);
    return !u.others;
}

void sdb__index_note_compared(const struct select *core)
{
    for (const struct source *s = core->from.first; s; s = s->next) {
        if (!s->table || !s->table->indexes) continue;
        for (unsigned i = 0; i < s->table->column_count; i++)
            if (s->columns[i].used && s->columns[i].collation == ORDERED_TIMESTAMP)
                s->columns[i].is_only_compared = is_only_compared(core, s, (int)i);
    }
}

static bool is_readable(const struct column *column, const struct part *part)
{
    return part->collation == ORDERED_BYTES && column->affinity != AFFINITY_BLOB &&
           column->affinity != AFFINITY_NONE;
}

int sdb__index_part(const struct source *source, const struct index *index, int column)
{
    for (unsigned i = 0; i < index->count; i++)
        if (index->parts[i].column == column &&
            (is_readable(&index->table->columns[column], &index->parts[i]) ||
             (index->parts[i].collation == ORDERED_TIMESTAMP &&
              source->columns[column].is_only_compared)))
            return (int)i;
    return -1;
}

bool sdb__index_covers(const struct source *source, const struct index *index)
{
    for (unsigned i = 0; i < source->column_count; i++)
        if (source->columns[i].used && !source->columns[i].hidden &&
            (int)i != source->table->rowid && sdb__index_part(source, index, (int)i) < 0)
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
