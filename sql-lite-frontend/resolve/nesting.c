/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nesting.c: how deep queries lie within each other, through views and names of WITH (resolve.h).
 *
 * Idea: resolving, planning and running all go down a statement by recursion. Who resolves comes
 *   first, and counts the way down for all three. A name of WITH is resolved once, perhaps near the
 *   top, and run below whoever reads it: so its height is kept, and counts at each use.
 * Invariants: I1 no statement that was resolved is deeper than QUERIES_MOST or STEPS_MOST, whoever
 *   wrote its text. The statement's own query lies within none, and does not count. I2 none is
 *   deeper than the stack of the thread that resolved it has room for.
 */
#include "engine/base/status.h"
#include "engine/sync/stack.h"
#include "sql-lite-frontend/resolve/resolve.h"

static void deepen(struct nesting *deepest, struct nesting by)
{
    if (by.queries > deepest->queries) deepest->queries = by.queries;
    if (by.steps > deepest->steps) deepest->steps = by.steps;
    if (by.stack_bytes > deepest->stack_bytes) deepest->stack_bytes = by.stack_bytes;
}

/* Planning and running begin where resolving did, so its own frames do not count. */
static sdb_status check_stack(struct resolver *r, size_t bytes)
{
    const uintptr_t here = (uintptr_t)__builtin_frame_address(0);

    if (here > r->at.stack_top) r->at.stack_top = here;
    if (bytes <= STACK_UNCHECKED) return SDB_OK;
    bytes -= r->at.stack_top - here < bytes ? r->at.stack_top - here : bytes;
    return sdb__stack_has(bytes + STACK_FOR_STORAGE) ? SDB_OK : sdb__stack_fail();
}

bool sdb__nesting_reach(struct resolver *r, struct nesting height, uint32_t at)
{
    const struct nesting to = {r->at.queries + height.queries, r->at.steps + height.steps,
                               r->at.stack_bytes + height.stack_bytes, 0};

    deepen(&r->deepest, to);
    if (to.queries > 1) sdb__parse_count(r->p, SDB_LIMIT_QUERY_DEPTH, to.queries - 1, at);
    if (to.queries > QUERIES_MOST + 1)
        sdb__limit_fail_at(r->p, SDB_LIMIT_QUERY_DEPTH, QUERIES_MOST, at);
    if (to.steps > STEPS_MOST)
        sdb__parse_fail(r->p, SDB_LIMIT, at, "queries are nested too deeply: more than %d levels "
                        "of operators, joins, windows and compound SELECTs",
                        STEPS_MOST);
    if (to.stack_bytes > r->p->stack_bytes) r->p->stack_bytes = to.stack_bytes;
    if (r->p->status == SDB_OK) r->p->status = check_stack(r, to.stack_bytes);
    return r->p->status == SDB_OK;
}

static uint32_t larger(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

/* A subquery counts as one level, since its own depth was admitted where it was resolved. */
static uint32_t stack_of_tree(const struct expr *x)
{
    uint32_t below;

    if (!x) return 0;
    below = larger(stack_of_tree(x->left), stack_of_tree(x->right));
    for (const struct item *i = x->list.first; i; i = i->next)
        below = larger(below, stack_of_tree(i->expr));
    return below + (x->select ? STACK_PER_QUERY : stack_of_operation(x));
}

bool sdb__nesting_reach_copy(struct resolver *r, const struct expr *x, uint32_t at)
{
    return sdb__nesting_reach(r, (struct nesting){.stack_bytes = stack_of_tree(x)}, at);
}

struct nesting sdb__nesting_begin(struct resolver *r)
{
    const struct nesting before = r->deepest;

    r->deepest = r->at;
    return before;
}

struct nesting sdb__nesting_end(struct resolver *r, struct nesting before)
{
    const struct nesting height = {r->deepest.queries - r->at.queries,
                                   r->deepest.steps - r->at.steps,
                                   r->deepest.stack_bytes - r->at.stack_bytes, 0};

    deepen(&r->deepest, before);
    return height;
}
