/* SPDX-License-Identifier: Apache-2.0 */
/*
 * values.c: VALUES in which functions stand OVER windows (resolve.h).
 *
 * Each row of VALUES is a select of its own, whose windows have that one row. The others need not
 * be told apart, and are a thousand often. So
 *
 *     VALUES (1, 2), (3, 4), (5, row_number() OVER ()), (6, 7)
 *
 * is read as
 *
 *     SELECT * FROM (VALUES (1, 2), (3, 4) UNION ALL SELECT 5, row_number() OVER ()
 *                    UNION ALL VALUES (6, 7))
 */
#include <string.h>

#include "sql-lite-frontend/resolve/resolve.h"

static bool is_plain(void *context, struct expr *x)
{
    (void)context;
    return !x->window;
}

static bool has_window(const struct rows *row)
{
    for (const struct item *i = row->items.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, is_plain, NULL)) return true;
    return false;
}

const char *sdb__values_column_name(struct parse *p, unsigned number)
{
    static const char prefix[] = "column";
    char *name = sdb__parse_array(p, sizeof prefix + 10, 1);
    char *end = name ? name + sizeof prefix - 1 : NULL;

    if (!name) return NULL;
    memcpy(name, prefix, sizeof prefix - 1);
    for (unsigned rest = number; rest; rest /= 10) end++;
    for (*end = '\0'; number; number /= 10) *--end = (char)('0' + number % 10);
    return name;
}

/* SELECT with a row's items, which are called column1 … as those of VALUES are. */
static void select_row(struct parse *p, struct select *arm, const struct rows *row)
{
    unsigned number = 0;

    arm->result = row->items;
    for (struct item *i = arm->result.first; i; i = i->next)
        i->name = sdb__values_column_name(p, ++number);
}

static struct select *next_arm(struct parse *p, const struct select *core, struct select *last)
{
    struct select *arm = sdb__parse_alloc(p, sizeof *arm);

    arm->at = core->at;
    arm->before = last;
    if (last) arm->compound = COMPOUND_UNION_ALL;
    return arm;
}

void sdb__resolve_values(struct resolver *r, struct select *core)
{
    const struct token at = {.text = r->p->text + core->at}, nothing = {0};
    struct select *last = NULL, *all;
    struct source *source;
    struct rows *row = core->values, *next;

    while (row && !has_window(row)) row = row->next;
    if (!row) return;
    for (row = core->values; row; row = next) {
        bool apart = has_window(row);

        next = row->next;
        row->next = NULL;
        row->last = row;
        if (apart || !last || !last->values) last = next_arm(r->p, core, last);
        if (apart) {
            select_row(r->p, last, row);
        } else if (last->values) {
            last->values->last->next = row;
            last->values->last = row;
        } else {
            last->values = row;
        }
    }
    source = sdb__parse_source(r->p, nothing, nothing, nothing);
    source->select = last;
    source->at = core->at;
    all = sdb__parse_all_of(r->p, at, (struct sources){source, source, 1});
    core->from = all->from;
    core->result = all->result;
    core->values = NULL;
}
