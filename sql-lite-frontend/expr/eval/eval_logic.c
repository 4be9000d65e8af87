/* SPDX-License-Identifier: Apache-2.0 */
/*
 * eval_logic.c: what decides for which rows something runs: AND, OR, CASE, calls, conditions.
 */
#include <string.h>

#include "engine/base/heap_local.h"
#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"

#define EIGHT(n) n, n + 1, n + 2, n + 3, n + 4, n + 5, n + 6, n + 7
const uint16_t sdb__all_rows[ROWS] = {
    EIGHT(0),  EIGHT(8),  EIGHT(16), EIGHT(24), EIGHT(32), EIGHT(40),  EIGHT(48),  EIGHT(56),
    EIGHT(64), EIGHT(72), EIGHT(80), EIGHT(88), EIGHT(96), EIGHT(104), EIGHT(112), EIGHT(120),
};

static inline int truth_of(const struct value *v)
{
    return v->type == VALUE_INT ? v->i != 0 : sdb__value_truth(v);
}

static struct value of_truth(int truth)
{
    return truth < 0 ? value_null() : value_int(truth);
}

/* Both are alike: a side that is `decides` decides, and what is open does not. */
static sdb_status run_junction(struct code *c, struct eval *e, const uint16_t *rows, unsigned n,
                               int decides)
{
    uint16_t open[ROWS];
    unsigned left = 0;

    TRY(code_run(c->args[0], e, rows, n));
    for (unsigned k = 0; k < n; k++) {
        int truth = truth_of(code_at(c->args[0], rows[k]));

        c->out[rows[k]] = of_truth(truth);
        if (truth != decides) open[left++] = rows[k];
    }
    if (!left) return SDB_OK;
    TRY(code_run(c->args[1], e, open, left));
    for (unsigned k = 0; k < left; k++) {
        struct value *out = &c->out[open[k]];
        int truth = truth_of(code_at(c->args[1], open[k]));

        if (truth == decides || out->type != VALUE_NULL) *out = of_truth(truth);
    }
    return SDB_OK;
}

sdb_status sdb__eval_and(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)
{
    return run_junction(c, e, rows, n, 0);
}

sdb_status sdb__eval_or(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)
{
    return run_junction(c, e, rows, n, 1);
}

/* As conditions they need no values: nothing is as good as false. */
sdb_status sdb__filter_and(struct code *c, struct eval *e, uint16_t *rows, unsigned *count)
{
    return codes_filter(c->args, 2, e, rows, count);
}

sdb_status sdb__filter_or(struct code *c, struct eval *e, uint16_t *rows, unsigned *count)
{
    uint16_t open[ROWS];
    bool passes[ROWS] = {false};
    unsigned left;

    for (unsigned side = 0; side < 2; side++) {
        left = 0;
        for (unsigned k = 0; k < *count; k++) {
            open[left] = rows[k];
            left += !passes[rows[k]];
        }
        if (left) TRY(sdb__code_filter(c->args[side], e, open, &left));
        for (unsigned k = 0; k < left; k++) passes[open[k]] = true;
    }
    left = 0;
    for (unsigned k = 0; k < *count; k++) {
        rows[left] = rows[k];
        left += passes[rows[k]];
    }
    *count = left;
    return SDB_OK;
}

/* args: when, then, when, then …, and perhaps one for what is left. */
sdb_status sdb__eval_case(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)
{
    uint16_t open[ROWS], taken[ROWS];

    memcpy(open, rows, n * sizeof *rows);
    for (unsigned i = 0; n && i + 1 < c->arg_count; i += 2) {
        unsigned left = 0, count = 0;

        TRY(code_run(c->args[i], e, open, n));
        for (unsigned k = 0; k < n; k++)
            if (truth_of(code_at(c->args[i], open[k])) == 1)
                taken[count++] = open[k];
            else
                open[left++] = open[k];
        n = left;
        if (!count) continue;
        TRY(code_run(c->args[i + 1], e, taken, count));
        for (unsigned k = 0; k < count; k++) c->out[taken[k]] = *code_at(c->args[i + 1], taken[k]);
    }
    if (c->arg_count % 2 == 0) {
        for (unsigned k = 0; k < n; k++) c->out[open[k]] = value_null();
    } else if (n) {
        TRY(code_run(c->args[c->arg_count - 1], e, open, n));
        for (unsigned k = 0; k < n; k++)
            c->out[open[k]] = *code_at(c->args[c->arg_count - 1], open[k]);
    }
    return SDB_OK;
}

/* The first that is something: the others are not looked at. */
sdb_status sdb__eval_coalesce(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)
{
    uint16_t open[ROWS];

    memcpy(open, rows, n * sizeof *rows);
    for (unsigned i = 0; n && i < c->arg_count; i++) {
        unsigned left = 0;

        TRY(code_run(c->args[i], e, open, n));
        for (unsigned k = 0; k < n; k++) {
            c->out[open[k]] = *code_at(c->args[i], open[k]);
            if (c->out[open[k]].type == VALUE_NULL) open[left++] = open[k];
        }
        n = left;
    }
    return SDB_OK;
}

sdb_status sdb__eval_cast(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)
{
    TRY(code_run(c->args[0], e, rows, n));
    for (unsigned k = 0; k < n; k++) {
        struct value *out = &c->out[rows[k]];

        *out = *code_at(c->args[0], rows[k]);
        TRY(sdb__value_cast(&e->texts, (enum affinity)c->affinity, out));
    }
    return SDB_OK;
}

/* Not inlined: its array of arguments must not be on the stack once for each nested call. */
static APART sdb_status call_each_row(struct code *c, struct eval *e, const uint16_t *rows,
                                      unsigned n)
{
    enum { FEW_ARGS = 32 };
    const struct function *function = c->data;
    const struct call call = {e->run, &e->texts, c->collation, function};
    const uint32_t most = e->run->limits[SDB_LIMIT_VALUE_BYTES];
    HEAP_LOCAL(const struct value *, many, c->arg_count > FEW_ARGS ? c->arg_count : 0,
               e->run->allocator);
    const struct value *few[FEW_ARGS], **args = c->arg_count > FEW_ARGS ? many : few;

    if (!args) return SDB_NOMEM;
    for (unsigned k = 0; k < n; k++) {
        struct value out = value_null();

        for (unsigned i = 0; i < c->arg_count; i++) args[i] = code_at(c->args[i], rows[k]);
        TRY(function->scalar(&call, args, c->arg_count, &out));
        if (out.size > most && value_is_bytes(&out))
            return sdb__limit_fail(SDB_LIMIT_VALUE_BYTES, most);
        c->out[rows[k]] = out;
    }
    return SDB_OK;
}

sdb_status sdb__eval_call(struct code *c, struct eval *e, const uint16_t *rows, unsigned n)
{
    for (unsigned i = 0; i < c->arg_count; i++) TRY(code_run(c->args[i], e, rows, n));
    return call_each_row(c, e, rows, n);
}

sdb_status sdb__code_filter(struct code *code, struct eval *e, uint16_t *rows, unsigned *count)
{
    unsigned left = 0;

    if (code->filter) return code->filter(code, e, rows, count);
    TRY(code_run(code, e, rows, *count));
    for (unsigned k = 0; k < *count; k++) {
        rows[left] = rows[k];
        left += truth_of(code_at(code, rows[k])) == 1;
    }
    *count = left;
    return SDB_OK;
}

void sdb__cells_forget(struct cells *cells)
{
    for (struct cell *c = cells->first; c; c = c->next) c->last = value_null();
    if (cells->kept.allocator) sdb__arena_done(&cells->kept);
}

sdb_status sdb__cells_same(struct cells *cells, struct run *run, bool *out_same)
{
    bool same = true;

    for (struct cell *c = cells->first; c && same; c = c->next)
        same = c->value.type == c->last.type &&
               sdb__value_compare(&c->value, &c->last, ORDERED_BYTES) == 0;
    *out_same = same;
    if (same) return SDB_OK;
    cells->kept.allocator = run->allocator;
    sdb__arena_reset(&cells->kept);
    for (struct cell *c = cells->first; c; c = c->next) {
        c->last = c->value;
        TRY(sdb__value_keep(&cells->kept, &c->last));
    }
    return SDB_OK;
}
