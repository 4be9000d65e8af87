/* SPDX-License-Identifier: Apache-2.0 */
/* op.c: what all operators have in common, and those that are little more than that. */
#include "sql-lite-frontend/exec/op.h"

#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/twin.h"

void *sdb__plan_alloc(struct planner *planner, size_t count, size_t size)
{
    return sdb__parse_array(planner->p, count, size);
}

void *sdb__op_new(struct planner *planner, const struct op_kind *kind, size_t size,
                  unsigned width, bool own)
{
    struct op *op = sdb__plan_alloc(planner, 1, size);
    struct parse *p = planner->p;

    if (!op) return NULL;
    op->kind = kind;
    op->eval = (struct eval){planner->run, {.allocator = planner->run->allocator}};
    op->bindings = sdb__plan_alloc(planner, width, sizeof *op->bindings);
    op->width = width;
    for (unsigned i = 0; own && op->bindings && i < width; i++) {
        op->bindings[i].values = sdb__arena_alloc(p->arena, ROWS * sizeof(struct value));
        op->bindings[i].mask = UINT32_MAX;
        if (!op->bindings[i].values) p->status = SDB_NOMEM;
    }
    if (p->status != SDB_OK) return NULL;
    op->group = planner->group;
    op->made = planner->ops;
    planner->ops = op;
    return op;
}

void sdb__op_side(struct op *op, unsigned from, const struct op *side)
{
    for (unsigned i = 0; i < side->width; i++) {
        op->bindings[from + i].source = side->bindings[i].source;
        op->bindings[from + i].column = side->bindings[i].column;
        op->bindings[from + i].settled = side->bindings[i].settled;
    }
}

void sdb__op_pass(struct op *op, const struct op *child)
{
    op->bindings = child->bindings;
    op->width = child->width;
    op->stable = child->stable;
    op->rows = child->rows;
}

void sdb__op_name(struct op *op, const struct op *child)
{
    for (unsigned i = 0; i < op->width; i++) {
        op->bindings[i].source = child->bindings[i].source;
        op->bindings[i].column = child->bindings[i].column;
    }
}

struct op *sdb__op_as_source(struct op *op, int source)
{
    for (unsigned i = 0; op && i < op->width; i++) {
        op->bindings[i].source = source;
        op->bindings[i].column = (int)i;
    }
    return op;
}

struct code *sdb__code_of_column(struct planner *planner, const struct binding *column)
{
    struct code *code = sdb__plan_alloc(planner, 1, sizeof *code);

    if (code) *code = (struct code){.out = column->values, .mask = column->mask};
    return code;
}

void sdb__op_copy(struct op *op, const struct op *child)
{
    for (unsigned i = 0; i < child->width; i++) {
        const struct binding *from = &child->bindings[i];

        for (unsigned row = 0; row < child->count; row++)
            op->bindings[i].values[row] = from->values[row & from->mask];
    }
    op->count = child->count;
}

void sdb__ops_close(struct op *ops)
{
    for (struct op *op = ops; op; op = op->made) op_close(op);
}

void sdb__ops_done(struct op *ops)
{
    for (struct op *op = ops; op; op = op->made) {
        op_close(op);
        sdb__arena_done(&op->eval.texts);
    }
}

void sdb__op_pack(struct op *op, const uint16_t *rows, unsigned count)
{
    if (count < op->count)
        for (unsigned i = 0; i < op->width; i++) {
            struct value *values = op->bindings[i].values;

            if (op->bindings[i].mask && !op_is_twice(op, i))
                for (unsigned k = 0; k < count; k++) values[k] = values[rows[k]];
        }
    op->count = count;
}

void sdb__op_nothing(struct op *op)
{
    (void)op;
}

/* ---- one row ------------------------------------------------------------------------------ */

struct one_op {
    struct op op;
    bool given;
};

static sdb_status one_open(struct op *op)
{
    ((struct one_op *)op)->given = false;
    return SDB_OK;
}

static sdb_status one_next(struct op *op, unsigned want)
{
    struct one_op *one = (struct one_op *)op;

    (void)want;
    if (one->given) return SDB_END;
    one->given = true;
    op->count = 1;
    return SDB_OK;
}

struct op *sdb__op_one(struct planner *planner)
{
    static const struct op_kind kind = {.name = "one row", one_open, one_next, sdb__op_nothing};
    struct op *op = sdb__op_new(planner, &kind, sizeof(struct one_op), 0, false);

    if (op) op->rows = 1;
    return op;
}

/* ---- conditions --------------------------------------------------------------------------- */

struct filter_op {
    struct op op;
    struct op *child;
    struct code **filters, **once;
    unsigned count, once_count;
    bool shut; /* nothing passes */
};

static sdb_status filter_open(struct op *op)
{
    struct filter_op *f = (struct filter_op *)op;
    const struct value *value;

    f->shut = false;
    sdb__arena_reset(&op->eval.texts);
    for (unsigned i = 0; i < f->once_count && !f->shut; i++) {
        TRY(sdb__code_value(f->once[i], &op->eval, &value));
        f->shut = sdb__value_truth(value) != 1;
    }
    return f->shut ? SDB_OK : op_open(f->child);
}

static sdb_status filter_next(struct op *op, unsigned want)
{
    struct filter_op *f = (struct filter_op *)op;
    uint16_t rows[ROWS];
    unsigned count;

    if (f->shut) return SDB_END;
    do {
        TRY(op_next(f->child, want));
        sdb__arena_reset(&op->eval.texts);
        count = f->child->count;
        memcpy(rows, sdb__all_rows, count * sizeof *rows);
        TRY(codes_filter(f->filters, f->count, &op->eval, rows, &count));
        sdb__op_pack(f->child, rows, count);
    } while (!count);
    op->count = count;
    return SDB_OK;
}

static struct op *filter_twin(const struct op *op, struct twin *t)
{
    const struct filter_op *f = (const struct filter_op *)op;
    struct op *child = sdb__twin_op(t, f->child);

    return sdb__op_filter(&t->planner, child, sdb__twin_codes(t, f->filters, f->count), f->count,
                          sdb__twin_codes(t, f->once, f->once_count), f->once_count);
}

struct op *sdb__op_filter(struct planner *planner, struct op *child, struct code **filters,
                          unsigned count, struct code **once, unsigned once_count)
{
    static const struct op_kind kind = {.name = "filter", filter_open, filter_next, sdb__op_nothing,
                                         .twin = filter_twin};
    struct filter_op *f;

    if (!child || count + once_count == 0) return child;
    f = sdb__op_new(planner, &kind, sizeof *f, 0, false);
    if (!f) return NULL;
    sdb__op_pass(&f->op, child);
    for (unsigned i = 0; i < count; i++) f->op.rows /= 4;
    f->child = child;
    f->op.is_lookup = child->is_lookup;
    f->filters = filters;
    f->count = count;
    f->once = once;
    f->once_count = once_count;
    return &f->op;
}

/* ---- results ------------------------------------------------------------------------------ */

struct project_op {
    struct op op;
    unsigned computed_end; /* the columns from this one on need no computation */
    struct op *child;
    struct code **codes;
    unsigned left; /* sdb__op_project_singly: the rows of the child's batch that are not computed */
};

static sdb_status project_open(struct op *op)
{
    struct op *child = ((struct project_op *)op)->child;

    ((struct project_op *)op)->left = 0;
    child->most = op->most;
    return op_open(child);
}

static sdb_status project_next(struct op *op, unsigned want)
{
    struct project_op *p = (struct project_op *)op;

    TRY(op_next(p->child, want));
    sdb__arena_reset(&op->eval.texts);
    op->count = p->child->count;
    for (unsigned i = 0; i < p->computed_end; i++)
        TRY(code_run(p->codes[i], &op->eval, sdb__all_rows, op->count));
    return SDB_OK;
}

static sdb_status project_skip(struct op *op, int64_t *rows)
{
    struct op *child = ((struct project_op *)op)->child;

    return child->kind->skip ? child->kind->skip(child, rows) : SDB_OK;
}

static struct op *project_twin(const struct op *op, struct twin *t)
{
    const struct project_op *p = (const struct project_op *)op;
    struct op *child = sdb__twin_op(t, p->child);

    return sdb__op_project(&t->planner, child, sdb__twin_codes(t, p->codes, op->width), op->width);
}

struct op *sdb__op_project(struct planner *planner, struct op *child, struct code **codes,
                           unsigned count)
{
    static const struct op_kind kind = {.name = "project", project_open, project_next,
                                         sdb__op_nothing, .twin = project_twin,
                                         .skip = project_skip};
    struct project_op *p = child ? sdb__op_new(planner, &kind, sizeof *p, count, false) : NULL;

    if (!p) return NULL;
    p->child = child;
    p->codes = codes;
    p->op.rows = child->rows;
    p->op.is_lookup = child->is_lookup;
    for (unsigned i = 0; i < count; i++) {
        p->op.bindings[i].values = codes[i]->out;
        p->op.bindings[i].mask = codes[i]->mask;
        if (codes[i]->run) p->computed_end = i + 1;
    }
    return &p->op;
}

static sdb_status project_next_row(struct op *op, unsigned want)
{
    struct project_op *p = (struct project_op *)op;
    uint16_t row;

    while (!p->left) {
        TRY(op_next(p->child, want));
        p->left = p->child->count;
    }
    row = (uint16_t)(p->child->count - p->left--);
    sdb__arena_reset(&op->eval.texts);
    op->count = 1;
    for (unsigned i = 0; i < op->width; i++) {
        TRY(code_run(p->codes[i], &op->eval, &row, 1));
        op->bindings[i].values[0] = p->codes[i]->out[row & p->codes[i]->mask];
    }
    return SDB_OK;
}

struct op *sdb__op_project_singly(struct planner *planner, struct op *child, struct code **codes,
                                  unsigned count)
{
    static const struct op_kind kind = {.name = "project", project_open, project_next_row,
                                         sdb__op_nothing};
    struct project_op *p = child ? sdb__op_new(planner, &kind, sizeof *p, count, true) : NULL;

    if (!p) return NULL;
    p->child = child;
    p->codes = codes;
    p->op.rows = child->rows;
    p->op.is_lookup = child->is_lookup;
    return &p->op;
}

/* ---- limits ------------------------------------------------------------------------------- */

struct limit_op {
    struct op op;
    struct op *child;
    struct code *count, *offset;
    int64_t left, skip; /* left: below 0: no limit */
    bool skips;
};

static sdb_status number_of(struct op *op, struct code *code, int64_t standard, int64_t *out)
{
    const struct value *value;
    struct value number;

    *out = standard;
    if (!code) return SDB_OK;
    TRY(sdb__code_value(code, &op->eval, &value));
    number = *value;
    TRY(sdb__value_apply(&op->eval.texts, AFFINITY_INTEGER, &number));
    if (number.type != VALUE_INT)
        return FAIL(SDB_INVALID, "datatype mismatch; LIMIT and OFFSET must be integers");
    *out = number.i;
    return SDB_OK;
}

/* That it may still ask for, if there is a limit. */
static uint64_t limit_rows(const struct limit_op *l)
{
    return (uint64_t)l->left + (uint64_t)(l->skip > 0 ? l->skip : 0);
}

static sdb_status limit_open(struct op *op)
{
    struct limit_op *l = (struct limit_op *)op;

    TRY(number_of(op, l->count, -1, &l->left));
    TRY(number_of(op, l->offset, 0, &l->skip));
    if (!l->skips) {
        if (l->left > 0 && l->skip > 0 && __builtin_add_overflow(l->left, l->skip, &l->left))
            l->left = -1;
        l->skip = 0;
    }
    l->child->most = l->left < 0 ? 0 : limit_rows(l);
    if (!l->left) return SDB_OK;
    TRY(op_open(l->child));
    return l->skip > 0 && l->child->kind->skip ? l->child->kind->skip(l->child, &l->skip) : SDB_OK;
}

static sdb_status limit_next(struct op *op, unsigned want)
{
    struct limit_op *l = (struct limit_op *)op;
    uint16_t rows[ROWS];

    do {
        uint64_t need = l->left < 0 ? ROWS : limit_rows(l);

        if (!l->left) return SDB_END;
        if (need > ROWS) need = ROWS;
        TRY(op_read(l->child, need < want || l->skip > 0 ? (unsigned)need : want,
                    MUTANT(joined_beyond_a_limit)));
        op->count = l->child->count;
        if (l->skip >= op->count) {
            l->skip -= op->count;
            op->count = 0;
        } else if (l->skip > 0) {
            op->count -= (unsigned)l->skip;
            for (unsigned i = 0; i < op->count; i++) rows[i] = (uint16_t)(i + l->skip);
            sdb__op_pack(l->child, rows, op->count);
            l->skip = 0;
        }
    } while (!op->count);
    if (l->left >= 0 && op->count > l->left) op->count = (unsigned)l->left;
    if (l->left > 0) l->left -= op->count;
    return SDB_OK;
}

static struct op *limit_twin(const struct op *op, struct twin *t)
{
    const struct limit_op *l = (const struct limit_op *)op;
    struct op *child = sdb__twin_op(t, l->child);

    return sdb__op_limit(&t->planner, child, sdb__twin_code(t, l->count),
                         sdb__twin_code(t, l->offset), l->skips);
}

struct op *sdb__op_limit(struct planner *planner, struct op *child, struct code *count,
                         struct code *offset, bool skips)
{
    static const struct op_kind kind = {.name = "limit", limit_open, limit_next, sdb__op_nothing,
                                         .twin = limit_twin};
    struct limit_op *l;

    if (!child || (!count && !offset)) return child;
    l = sdb__op_new(planner, &kind, sizeof *l, 0, false);
    if (!l) return NULL;
    sdb__op_pass(&l->op, child);
    l->child = child;
    l->op.is_lookup = child->is_lookup;
    l->count = count;
    l->offset = offset;
    l->skips = skips;
    return &l->op;
}
