/* SPDX-License-Identifier: Apache-2.0 */
/* op_unnest.c: unnest() in FROM. Several lists are read side by side, padded with NULL. */
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/func/analytics/list_members.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/parse/sql_text.h"

struct unnested_list {
    struct json_steps steps;
    struct strict element;
    bool has_next;
};

struct unnest_op {
    struct op op;
    struct code **args;
    struct unnested_list *lists; /* one for each column */
};

static sdb_status unnest_open(struct op *op)
{
    struct unnest_op *u = (struct unnest_op *)op;

    sdb__arena_reset(&op->eval.texts);
    for (unsigned i = 0; i < op->width; i++) {
        const struct value *list;

        TRY(sdb__code_value(u->args[i], &op->eval, &list));
        TRY(sdb__nested_open(list, &u->lists[i].steps));
        u->lists[i].has_next = sdb__json_next(&u->lists[i].steps);
    }
    return SDB_OK;
}

static sdb_status unnest_next(struct op *op, unsigned want MAY_BE_UNUSED)
{
    struct unnest_op *u = (struct unnest_op *)op;

    for (op->count = 0; op->count < ROWS; op->count++) {
        bool has_row = false;

        for (unsigned i = 0; i < op->width; i++) {
            struct unnested_list *list = &u->lists[i];
            struct value *out = &op->bindings[i].values[op->count];

            *out = value_null();
            if (!list->has_next) continue;
            TRY(sdb__member_read(&op->eval.texts, list->steps.value, list->element, out));
            list->has_next = sdb__json_next(&list->steps);
            has_row = true;
        }
        if (!has_row) break;
    }
    return op->count ? SDB_OK : SDB_END;
}

static void unnest_close(struct op *op)
{
    struct unnest_op *u = (struct unnest_op *)op;

    for (unsigned i = 0; u->lists && i < op->width; i++) u->lists[i].has_next = false;
}

static void unnest_describe(const struct op *op MAY_BE_UNUSED, struct sql_text *to)
{
    sdb__text_add(to, "CALL unnest");
}

struct op *sdb__op_unnest(struct planner *planner, const struct source *source,
                          const struct scope *scope)
{
    static const struct op_kind kind = {.name = "unnest", unnest_open, unnest_next, unnest_close,
                                        unnest_describe};
    struct unnest_op *u = sdb__op_new(planner, &kind, sizeof *u, source->column_count, true);

    if (!u) return NULL;
    assert(source->column_count == source->args.count);
    u->args = sdb__plan_codes(planner, &source->args, 0, scope);
    u->lists = sdb__plan_alloc(planner, source->column_count, sizeof *u->lists);
    if (!u->args || !u->lists) return NULL;
    for (unsigned i = 0; i < source->column_count; i++) {
        u->lists[i].element = source->columns[i].strict;
        u->op.bindings[i].source = source->number;
        u->op.bindings[i].column = (int)i;
    }
    u->op.rows = ROW_FUNCTION_ROWS;
    return &u->op;
}
