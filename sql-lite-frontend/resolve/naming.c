/* SPDX-License-Identifier: Apache-2.0 */
/* naming.c: where a text names a table, or a column of it: for ALTER TABLE … RENAME (resolve.h). */
#include "sql-lite-frontend/resolve/resolve.h"

static bool is_watched(const struct resolver *r, const struct source *source)
{
    return r->watch && source->table == r->watch->table;
}

void sdb__watch_source(const struct resolver *r, const struct source *source)
{
    if (is_watched(r, source) && r->watch->column < ROWID && source->at)
        r->watch->found(r->watch, source->at);
}

void sdb__watch_column(const struct resolver *r, const struct source *source, int column,
                       uint32_t at)
{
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

void sdb__watch_star(const struct resolver *r, const struct source *source, const struct expr *star)
{
    if (star->table && !source->alias && is_watched(r, source) && r->watch->column < ROWID)
        r->watch->found(r->watch, star->at);
}

void sdb__watch_name(const struct resolver *r, const struct expr *x, const struct select *core)
{
    const struct source *source = r->watch ? core->from.first : NULL;

    while (source && source->number != x->source) source = source->next;
    if (!source) return;
    sdb__watch_column(r, source, x->column, x->at);
    if (x->table && !source->alias && is_watched(r, source) && r->watch->column < ROWID)
        r->watch->found(r->watch, x->at);
}
