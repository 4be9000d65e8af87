/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_full_join.c: expresses FULL JOIN, and RIGHT JOIN after another join, by simpler joins.
 *
 *     a JOIN b RIGHT JOIN c ON x    (SELECT ... FROM a JOIN b) RIGHT JOIN c ON x
 *     a FULL JOIN b ON x            (SELECT a.*, b.* FROM a LEFT JOIN b ON x UNION ALL
 *                                    SELECT NULL, b.* FROM b
 *                                    WHERE NOT EXISTS (SELECT FROM a WHERE x))
 *
 * So they run in parallel, search ranges and spill as those do. A table is scanned twice, and a
 * subquery is materialized. Only the last such join is rewritten here; the earlier ones are when
 * their subquery is planned.
 */
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/ops/vector_operators.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/join_rewrites.h"
#include "sql-lite-frontend/plan/select/plan_engines.h"

/* NULL: there is nothing to rewrite. */
static struct source *last_rewritten_join(const struct select *core)
{
    struct source *last = NULL;

    for (struct source *s = core->from.first; s; s = s->next)
        if (s->join & JOIN_RIGHT && (s->join & JOIN_LEFT || s != core->from.first->next)) last = s;
    return last;
}

/* ---- when it applies ---------------------------------------------------------------------- */

static bool is_not_of_list(void *first, struct expr *x)
{
    for (const struct source *s = first; s && x->kind == EXPR_COLUMN; s = s->next)
        if (s->number == x->source) return false;
    return true;
}

static bool uses_hidden_column(const struct source *s)
{
    for (unsigned i = 0; s->table && !s->select && i < s->table->column_count; i++)
        if (s->table->columns[i].is_hidden && s->columns[i].used) return true;
    return false;
}

const char *sdb__full_join_obstacle(const struct planner *planner, const struct select *core)
{
    const struct source *last = last_rewritten_join(core);
    const struct statement *statement = planner->p->statement;

    if (!last) return NULL;
    if (!statement || statement->kind != STATEMENT_SELECT) return "a FULL or RIGHT JOIN in a write";
    if (!sdb__select_may_nest(core)) return "a FULL or RIGHT JOIN with a correlated CTE";
    for (const struct source *s = core->from.first; s != last->next; s = s->next) {
        if (!sdb__vector_source_of(planner, s) && !sdb__vector_reads_source(planner, s))
            return last->join & JOIN_LEFT ? "a FULL JOIN with a row source"
                                          : "a RIGHT JOIN after another join, with a row source";
        if (uses_hidden_column(s)) return "a hidden column";
        if (s->lateral && s->join & JOIN_RIGHT) return "a LATERAL join";
        if (!sdb__expr_walk_deep(s->on, is_not_of_list, s->next))
            return "an ON clause that names a later table";
    }
    if (last->join & JOIN_LEFT && (sdb__expr_has_select(last->on) ||
                                   !sdb__expr_is_steady(last->on, false) ||
                                   sdb__expr_may_reject(last->on)))
        return "a FULL JOIN on a subquery, or on a call that may fail or is not deterministic";
    if (last->join & JOIN_LEFT && core->limit && !sdb__vector_feeds_operator(core))
        return "a FULL JOIN that LIMIT can end early";
    return NULL;
}

/* Replaces the sources before `rest`, which may be NULL, by a subquery. NULL: no memory. */
static struct select *nest_sources(struct planner *planner, struct select *core,
                                   const struct source *rest)
{
    const struct source *nested;
    uint64_t set = 0;

    for (const struct source *s = core->from.first; s != rest; s = s->next) set = set << 1 | 1;
    nested = sdb__nest_sources(planner, core, set);
    return nested ? nested->select : NULL;
}

/* ---- FULL JOIN ---------------------------------------------------------------------------- */

/* Makes a subquery a CTE, so that both arms read the same rows. */
static void materialize_side(struct planner *planner, struct source *s)
{
    struct with *with = s->select && !s->with ? sdb__plan_alloc(planner, 1, sizeof *with) : NULL;

    if (s->with) s->with->uses++;
    if (!with) return;
    *with = (struct with){.name = s->alias ? s->alias : s->name ? s->name : "(subquery)",
                          .select = s->select, .keeping = KEEP_ALWAYS, .at = s->at, .uses = 2,
                          .facts = s->columns, .fact_count = s->select->column_count};
    s->with = with;
    s->select = NULL;
    s->table = NULL;
}

/* Makes a join of two sources return the rows of the second that have no match. */
static void keep_unmatched(struct parse *p, struct select *join)
{
    struct source *left = join->from.first, *right = left->next;
    struct select *matches = sdb__parse_alloc(p, sizeof *matches);
    struct expr *exists = sdb__parse_alloc(p, sizeof *exists);
    const struct items one = items_of_one(p, sdb__parse_constant(p, value_int(1), right->at));

    if (p->status != SDB_OK) return;
    *matches = (struct select){.result = one, .from = {left, left, 1}, .where = right->on,
                               .columns = join->columns, .column_count = 1, .outer = join,
                               .names = join->names, .at = right->at};
    *exists = (struct expr){.kind = EXPR_EXISTS, .select = matches, .at = right->at};
    left->next = NULL;
    right->on = NULL;
    right->join = JOIN_INNER;
    join->from = (struct sources){right, right, 1};
    join->where = expr_unary(p, OP_NOT, exists);
    for (struct item *i = join->result.first; i; i = i->next)
        if (!is_not_of_list(left, i->expr)) i->expr = sdb__parse_constant(p, value_null(), 0);
}

void sdb__rewrite_full_joins(struct planner *planner, struct select *core)
{
    struct source *right = last_rewritten_join(core);
    struct select *join, *matched;

    assert(!core->before);
    if (!right || (right != core->from.first->next && !nest_sources(planner, core, right))) return;
    join = right->join & JOIN_LEFT ? nest_sources(planner, core, right->next) : NULL;
    if (!join) return;
    materialize_side(planner, join->from.first);
    materialize_side(planner, right);
    right->join = JOIN_LEFT;
    matched = sdb__select_copy(planner->p, join);
    keep_unmatched(planner->p, join);
    join->before = matched;
    join->compound = COMPOUND_UNION_ALL;
}
