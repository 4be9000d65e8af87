/* SPDX-License-Identifier: Apache-2.0 */
/* matview_keys.c: resolves the keys by which a view can be searched: its own, and its indexes. */
#include "engine/base/status.h"
#include "sql-lite-frontend/dml/matview/matview_query.h"
#include "sql-lite-frontend/plan/plan_from.h"

static struct matview_key *new_key(struct parse *p, const struct index *index, unsigned count)
{
    struct matview_key *key = sdb__parse_array(p, 1, sizeof *key);
    struct matview_part *parts = sdb__parse_array(p, count + 1, sizeof *parts);

    if (!key || !parts) return NULL;
    *key = (struct matview_key){.index = index, .parts = parts, .count = count};
    return key;
}

struct matview_key *sdb__matview_own_key(struct parse *p, const struct matview_layout *layout)
{
    struct matview_key *key = new_key(p, NULL, matview_key_parts(layout));

    for (unsigned i = 0; key && i < key->count; i++)
        key->parts[i] = (struct matview_part){(int)i, (uint8_t)matview_collation(layout, i), NULL};
    return key;
}

static struct expr *find_result(const struct table *view, const struct select *output,
                                const char *name)
{
    const struct item *given = view->names.first, *result = output->result.first;

    for (unsigned i = 0; i < output->column_count; i++, result = result->next) {
        if (sdb__name_compare(given ? given->name : output->columns[i].name, name) == 0)
            return result->expr;
        if (given) given = given->next;
    }
    return NULL;
}

/* Computed results are numbered after the store's columns. Equal ones have the same number. */
static int number_result(const struct matview_query *query, const struct expr *x)
{
    int number = (int)matview_column_count(&query->layout) + 1;

    if (x->kind == EXPR_COLUMN) return x->column;
    for (const struct item *i = query->output->result.first;
         i && !sdb__expr_same(without_collate(i->expr), x); i = i->next)
        number++;
    return number;
}

/* Errors have no position, because the text of `p` is not that of the index. */
static void resolve_part(struct parse *p, const struct table *view,
                         const struct matview_query *query, const struct part *written,
                         struct matview_part *out)
{
    const char *name = view_part_name(written);
    const struct expr *result = find_result(view, query->output, name);
    bool is_written;

    if (!result) {
        p->status = FAIL(SDB_INVALID, "no such column: %s", name);
        return;
    }
    out->column = number_result(query, without_collate(result));
    out->expr = sdb__expr_copy(p, without_collate(result));
    out->collation = written->collation_text ? written->collation
                                             : (uint8_t)sdb__expr_collation(result, &is_written);
    if (out->collation > ORDERED_NESTED && p->status == SDB_OK)
        p->status = FAIL(SDB_INVALID, "an index of a materialized view cannot use a "
                         "user-defined collation, as column %s does", name);
}

/* Whether the part has the same value for all input rows of a group. */
static bool is_group_key(const struct matview_layout *layout, const struct matview_part *part)
{
    return part->column < (int)layout->key_count &&
           part->collation == matview_collation(layout, (unsigned)part->column);
}

static bool has_all_group_terms(const struct matview_query *query, const struct matview_key *key)
{
    for (unsigned term = 0; term < query->group_terms; term++) {
        bool is_found = false;

        for (const struct matview_part *part = key->parts; part < key->parts + key->count; part++)
            is_found |= part->column == (int)term && is_group_key(&query->layout, part);
        if (!is_found) return false;
    }
    return *query->layout.shape == MATVIEW_GROUPS;
}

static struct matview_key *resolve_index(struct parse *p, const struct table *view,
                                         const struct matview_query *query,
                                         const struct index *index)
{
    const struct matview_layout *layout = &query->layout;
    struct matview_key *key = new_key(p, index, index->count);

    for (unsigned i = 0; key && i < key->count && p->status == SDB_OK; i++) {
        resolve_part(p, view, query, &index->parts[i], &key->parts[i]);
        key->locks_groups |=
            *layout->shape == MATVIEW_GROUPS && !is_group_key(layout, &key->parts[i]);
    }
    if (!key || p->status != SDB_OK) return NULL;
    if (index->unique && *layout->shape != MATVIEW_SNAPSHOT && !has_all_group_terms(query, key))
        p->status = FAIL(SDB_INVALID, "a UNIQUE index needs a view that is REFRESH ON "
                         "DEMAND, or must have all terms of its GROUP BY or DISTINCT");
    return key;
}

struct matview_key *sdb__matview_index_keys(struct parse *p, const struct table *view,
                                            const struct matview_query *query)
{
    struct matview_key *first = NULL, **last = &first;

    for (const struct index *index = view->indexes; index; index = index->next) {
        *last = resolve_index(p, view, query, index);
        if (!*last) return NULL;
        last = &(*last)->next;
    }
    return query->layout.key_count ? first : NULL;
}
