/* SPDX-License-Identifier: Apache-2.0 */
/* resolve_series.c: the column types of range(), generate_series() and unnest() in FROM. */
#include "sql-lite-frontend/func/analytics/list_members.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/types/typing.h"

void sdb__unnest_set_columns(struct parse *p, struct source *source)
{
    source->column_count = 0;
    source->columns = sdb__parse_array(p, source->args.count, sizeof *source->columns);
    for (struct item *i = source->args.first; i && p->status == SDB_OK; i = i->next) {
        const struct strict type = sdb__expr_require_list(p, &i->expr, "unnest");

        source->columns[source->column_count++] = (struct fact){
            .name = "unnest", .strict = type, .affinity = (uint8_t)sdb__strict_affinity(type),
            .collation = (uint8_t)sdb__strict_collation(type),
            .is_mixed_member = type.type == STRICT_ANY};
    }
}

static bool is_integer_series(const struct row_function *f)
{
    return !f->list && !f->own && f->which != ROW_FUNCTION_PLANNED;
}

static bool cannot_be_interval(void *context MAY_BE_UNUSED, struct expr *x)
{
    struct value number;

    if (x->kind == EXPR_CAST) return !x->name || sdb__name_compare(x->name, "interval") != 0;
    return !expr_is_text_literal(x) ||
           sdb__numeral_read(x->value.data, x->value.size, &number) != NUMERAL_PART;
}

static enum strict_type range_value_type(const struct source *source)
{
    enum strict_type type = STRICT_INTEGER;

    for (const struct item *i = source->args.first; i; i = i->next) {
        if (i->expr->strict.type == STRICT_TIMESTAMPTZ) return STRICT_TIMESTAMPTZ;
        if (strict_is_temporal(i->expr->strict)) type = STRICT_TIMESTAMP;
    }
    return type;
}

static void resolve_arguments_early(struct resolver *r, struct source *source, struct select *core)
{
    core->resolving_args = source->has_resolved_args = true;
    sdb__resolve_items(r, &source->args, core);
    core->resolving_args = false;
}

void sdb__resolve_range(struct resolver *r, struct source *source, struct select *core)
{
    const bool is_range = source->function == &sdb__range_function;
    enum strict_type type = STRICT_INTEGER;

    if (source->function == &sdb__unnest_function && source->args.count) {
        source->column_count = 0; /* its arguments cannot name its own column */
        resolve_arguments_early(r, source, core);
        sdb__unnest_set_columns(r->p, source);
    }
    if (r->p->status != SDB_OK || (!is_range && !is_integer_series(source->function))) return;
    /* Arguments are normally resolved last, because they may name a later table. */
    if (source->args.count == 3 &&
        !sdb__expr_walk(source->args.last->expr, cannot_be_interval, NULL)) {
        resolve_arguments_early(r, source, core);
        type = range_value_type(source);
    }
    if (r->p->status != SDB_OK || (!is_range && type == STRICT_INTEGER && !r->p->is_standard))
        return;
    for (struct item *i = source->args.first; type != STRICT_INTEGER && i; i = i->next)
        sdb__type_promote(&(struct typing){r->p, .origin = TYPING_STATEMENT}, i->expr,
                          strict_of(STRICT_NONE));
    if (!is_range) source->function = &sdb__time_series_function;
    source->column_count = 2;
    for (unsigned i = 0; i < 2; i++) /* `value` is a hidden second name */
        source->columns[i] = (struct fact){
            .name = source->function->columns[i], .strict = strict_of(type), .hidden = i == 1,
            .is_argument = i == 1, .affinity = (uint8_t)sdb__strict_affinity(strict_of(type))};
}

void sdb__check_integer_series(struct parse *p, const struct source *source)
{
    if (is_integer_series(source->function) && range_value_type(source) != STRICT_INTEGER)
        sdb__parse_fail(p, SDB_INVALID, source->at, "generate_series() over times needs a step "
                        "written as INTERVAL '1 day' or step::INTERVAL");
}
