/* SPDX-License-Identifier: Apache-2.0 */
/* naming.c: where a text names a table, or a column of it: for ALTER TABLE … RENAME (resolve.h). */
#include "sql-lite-frontend/resolve/from_columns.h"

static bool is_watched(const struct resolver *r, const struct source *source)
{
    return r->watch && source->table == r->watch->table;
}

void sdb__watch_source(const struct resolver *r, const struct source *source)
{
    if (is_watched(r, source) && r->watch->column < ROWID && source->at)
        r->watch->found(r->watch, source->at);
}

struct watched_result {
    const struct resolver *r;
    const struct select *group;
    uint32_t at;
};

static bool watch_operand(void *context, struct expr *x)
{
    const struct watched_result *w = context;

    for (const struct source *s = w->group->from.first; s && x->kind == EXPR_COLUMN; s = s->next)
        if (s->number == x->source) sdb__watch_column(w->r, s, x->column, w->at);
    return true;
}

void sdb__watch_column(const struct resolver *r, const struct source *source, int column,
                       uint32_t at)
{
    if (r->watch && source_is_group(source)) {
        const struct item *result = source->select->result.first;

        while (column--) result = result->next;
        (void)sdb__expr_walk(result->expr, watch_operand,
                             &(struct watched_result){r, source->select, at});
        return;
    }
    if (is_watched(r, source) && r->watch->column >= 0 && r->watch->column == column)
        r->watch->found(r->watch, at);
}

void sdb__watch_target(const struct resolver *r, const struct source *source, int column,
                       uint32_t at)
{
    if (is_watched(r, source) && r->watch->is_dropped && r->watch->column == column)
        r->watch->is_unsure = true;
    else
        sdb__watch_column(r, source, column, at);
}

/* A watcher without a table is told of every string in double quotes. */
void sdb__watch_string(const struct resolver *r, const struct expr *quoted)
{
    struct watching *w = r->watch;

    if (w && (!w->table || (w->new_name && sdb__name_compare(quoted->name, w->new_name) == 0)))
        w->found(w, quoted->at);
}

void sdb__watch_miss(const struct resolver *r)
{
    if (r->watch) r->watch->has_missed = true;
}

void sdb__watch_qualifier(const struct resolver *r, const struct source *source,
                          const struct expr *x)
{
    if (!r->watch || !x->table || r->watch->column >= ROWID || group_hides_tables(source)) return;
    if (source_is_group(source)) {
        for (const struct source *s = source->select->from.first; s; s = s->next)
            sdb__watch_qualifier(r, s, x);
    } else if (!source->alias && is_watched(r, source) &&
               sdb__name_compare(source->name, x->table) == 0) {
        r->watch->found(r->watch, x->at);
    }
}

void sdb__watch_name(const struct resolver *r, const struct expr *x, const struct select *core)
{
    const struct source *source = r->watch ? core->from.first : NULL;

    while (source && source->number != x->source) source = source->next;
    if (!source) return;
    sdb__watch_column(r, source, x->column, x->at);
    sdb__watch_qualifier(r, source, x);
}
