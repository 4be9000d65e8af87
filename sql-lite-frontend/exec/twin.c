/* SPDX-License-Identifier: Apache-2.0 */
/* twin.c */
#include "sql-lite-frontend/exec/twin.h"

#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"

enum { MOVED_MOST = 1024 };  /* they are searched one by one */
enum { COPIED_MOST = 4096 }; /* bytes of a value outside */

struct moved {
    struct moved *next;
    const struct value *from;
    struct binding to;
};

void sdb__twin_init(struct twin *t, const struct run *of)
{
    *t = (struct twin){.planner = {.p = &t->parse, .run = &t->run}, .parse = {.arena = &t->arena},
                       .arena = {.allocator = of->allocator}, .run = *of};
    t->run.watch = &t->watch;
    t->run.limits = memcpy(t->limits, of->limits, sizeof t->limits);
    t->run.memory = 0;
    t->run.is_twin = true;
    t->run.parallels = NULL;
    run_forget_caches(&t->run);
    memset(t->run.txns, 0, sizeof t->run.txns);
    for (unsigned i = 0; i < DATABASES_MOST && t->parse.status == SDB_OK; i++)
        if (of->txns[i]) t->parse.status = sdb__txn_twin(of->txns[i], &t->run.txns[i]);
}

void sdb__twin_done(struct twin *t)
{
    sdb__ops_done(t->planner.ops);
    sdb__subqueries_close(t->planner.subqueries, &t->run);
    run_free_caches(&t->run);
    for (unsigned i = 0; i < DATABASES_MOST; i++) sdb_txn_abort(t->run.txns[i]);
    sdb__arena_done(&t->arena);
}

void *sdb__twin_refuse(struct twin *t)
{
    if (t->parse.status == SDB_OK) t->parse.status = SDB_END;
    return NULL;
}

/* ---- where values are --------------------------------------------------------------------- */

static const struct binding *note(struct twin *t, const struct value *from, struct value *values,
                                  uint32_t mask)
{
    struct moved *moved = sdb__plan_alloc(&t->planner, 1, sizeof *moved);

    if (!moved || ++t->moved_count > MOVED_MOST) return sdb__twin_refuse(t);
    *moved = (struct moved){t->moved, from, {.values = values, .mask = mask}};
    t->moved = moved;
    return &moved->to;
}

/* Where the twin has what the original has at `values`. */
static const struct binding *find(struct twin *t, const struct value *values, uint32_t mask)
{
    struct value *copy;

    for (const struct moved *moved = t->moved; moved; moved = moved->next)
        if (moved->from == values) return &moved->to;
    if (mask || (value_is_bytes(values) && values->size > COPIED_MOST)) return sdb__twin_refuse(t);
    copy = sdb__plan_alloc(&t->planner, 1, sizeof *copy);
    if (!copy) return NULL;
    *copy = *values;
    t->parse.status = sdb__value_keep(&t->arena, copy);
    return note(t, values, copy, 0);
}

struct op *sdb__twin_columns(struct twin *t, const struct op *of, struct op *twin)
{
    for (unsigned i = 0; twin && i < of->width; i++)
        (void)note(t, of->bindings[i].values, twin->bindings[i].values, twin->bindings[i].mask);
    return t->parse.status == SDB_OK ? twin : NULL;
}

struct op *sdb__twin_op(struct twin *t, const struct op *of)
{
    if (!of->kind->twin || t->parse.status != SDB_OK) return sdb__twin_refuse(t);
    return sdb__twin_columns(t, of, of->kind->twin(of, t));
}

void sdb__twin_cells(struct twin *t, const struct cells *of, struct cells *cells)
{
    for (const struct cell *c = of->first; c; c = c->next) {
        const struct binding *from = find(t, c->from->values, c->from->mask);
        struct cell *cell = sdb__plan_alloc(&t->planner, 1, sizeof *cell);

        if (!cell) return;
        *cell = (struct cell){.next = cells->first, .from = from};
        cells->first = cell;
        (void)note(t, &c->value, &cell->value, 0);
    }
}

/* ---- expressions -------------------------------------------------------------------------- */

/* Is it the same for as long as the statement runs? */
static bool is_fixed(const struct code *code, const struct run *run)
{
    return code->constant || run_is_parameter(run, code->out);
}

static bool is_portable(const struct code *code)
{
    if (collation_is_own(code->collation)) return false;
    if (code->queries) return code->run != NULL;
    return !code->data || ((const struct function *)code->data)->purity == PURE;
}

struct code *sdb__twin_code(struct twin *t, struct code *of)
{
    const struct binding *place;
    struct code *code;

    if (!of || is_fixed(of, &t->run)) return of;
    code = is_portable(of) ? sdb__plan_alloc(&t->planner, 1, sizeof *code) : sdb__twin_refuse(t);
    if (!code) return NULL;
    *code = *of;
    code->args = sdb__twin_codes(t, of->args, of->arg_count);
    if (of->run) { /* others may read what it has computed: the second WHEN of a CASE does */
        code->out = sdb__plan_alloc(&t->planner, of->mask ? ROWS : 1, sizeof *code->out);
        (void)note(t, of->out, MUTANT(twin_reads_its_original) ? of->out : code->out, of->mask);
    } else if ((place = find(t, of->out, of->mask)) != NULL) {
        code->out = place->values;
    }
    if (of->queries) code->data = sdb__twin_subquery(t, of, code);
    return t->parse.status == SDB_OK ? code : NULL;
}

struct code **sdb__twin_codes(struct twin *t, struct code *const *of, unsigned count)
{
    struct code **codes = sdb__plan_alloc(&t->planner, count, sizeof *codes);

    for (unsigned i = 0; codes && i < count; i++) codes[i] = sdb__twin_code(t, of[i]);
    return t->parse.status == SDB_OK ? codes : NULL;
}
