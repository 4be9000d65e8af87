/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resolve_with.c: names of WITH.
 *
 * Idea: a name is resolved when it is read first, where it was given: what it means does not depend
 *   on who reads it. So it sees the names before it, and the rows around the statement that it
 *   belongs to, but none of that statement's own.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/resolve/compound_affinity.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/resolve/unknown_collation.h"
#include "sql-lite-frontend/types/typing.h"

void sdb__with_publish(struct resolver *r, struct with *with, const struct select *first)
{
    const struct item *name = with->columns.first;

    if (r->p->status != SDB_OK || with->facts) return;
    with->facts = first->columns;
    with->fact_count = first->column_count;
    if (name && with->columns.count != with->fact_count)
        sdb__parse_fail(r->p, SDB_INVALID, with->at, "table %s has %u values for %u columns",
                        with->name, with->fact_count, with->columns.count);
    for (unsigned i = 0; name && r->p->status == SDB_OK; i++, name = name->next)
        with->facts[i].name = name->name;
}

void sdb__with_note(const struct resolver *r, struct with *with, struct select *one, bool reads)
{
    if (reads && !with->again) with->again = one;
    if (!reads && with->again)
        sdb__parse_fail(r->p, SDB_INVALID, one->at,
                        "circular reference: %s; the recursive SELECTs must come last", with->name);
}

void sdb__with_reaches(const struct select *from, const struct select *to)
{
    for (; from && from != to; from = from->outer)
        if (from->of) from->of->reaches = true;
}

/* Finds out what a name stands for. */
static void resolve(struct resolver *r, struct source *source, struct with *with,
                    const struct names *names)
{
    struct nesting before;

    source->with = with;
    with->uses++;
    if (with->busy && !with->facts) {
        sdb__parse_fail(r->p, SDB_INVALID, source->at,
                        "circular reference: %s; the first SELECT must not be recursive",
                        with->name);
        return;
    }
    if (with->busy && !with->recursive) {
        sdb__ask_select(r, SDB_RECURSIVE, with->select);
        sdb__type_recursive_start(with);
    }
    with->recursive = with->recursive || with->busy;
    if (with->facts) return;
    with->busy = true;
    r->with = with;
    before = sdb__nesting_begin(r);
    sdb__resolve_select(r, with->select, names->around ? names->around : r->row, names);
    with->height = sdb__nesting_end(r, before);
    with->busy = false;
    sdb__with_publish(r, with, with->select);
    for (unsigned i = 0; r->p->status == SDB_OK && i < with->fact_count; i++) {
        with->facts[i].inner_origin = with->select->columns[i].inner_origin;
        with->facts[i].keeps_fraction = with->select->columns[i].keeps_fraction;
        with->facts[i].is_mixed_member = with->select->columns[i].is_mixed_member;
        with->facts[i].is_distance = with->select->columns[i].is_distance;
        with->facts[i].vector_format = with->select->columns[i].vector_format;
    }
    sdb__collation_check_result(r, with->select);
    if (r->p->status == SDB_OK) sdb__affinity_of_cte(with);
}

/* A name of WITH, and the names that it was given with. */
struct found_with {
    struct with *with;
    const struct names *names;
};

/* By the standard, a CTE sees itself and the ones after it only under WITH RECURSIVE. */
static struct found_with find_with(const struct names *names, const char *name, bool is_standard)
{
    for (const struct with *defined = NULL; names; defined = names->defines, names = names->outer) {
        const bool hides = is_standard && defined && names->with && !names->with->says_recursive;

        for (struct with *w = hides ? defined->next : names->with; w; w = w->next) /* last first */
            if (sdb__name_compare(w->name, name) == 0) return (struct found_with){w, names};
    }
    return (struct found_with){NULL, NULL};
}

/* A view cannot read itself, so within its own query it does not count. */
static bool names_table(struct resolver *r, const struct source *source)
{
    const struct table *table =
        schema_use(r->p, r->schema, sdb__resolve_place(r, source), source->name);

    return table && table != r->unseen && !sdb__view_is_open(r, table) &&
           !(table->materialization && r->is_materialized);
}

bool sdb__resolve_with(struct resolver *r, struct source *source, const struct select *core)
{
    struct found_with found = {NULL, NULL};
    struct with *w;

    if (!source->schema) found = find_with(core->names, source->name, false);
    if (found.with && r->p->is_standard) {
        const struct found_with visible = find_with(core->names, source->name, true);

        /* A name that means nothing else still reads the CTE, as in SQLite. */
        if (visible.with || names_table(r, source)) found = visible;
    }
    w = found.with;
    if (!w) return false;
    /* Each step sees one row, where the standard shows it all of the last step. */
    if (r->p->is_standard && w->busy && core->of && core->of != w)
        sdb__parse_fail(r->p, SDB_INVALID, source->at, "recursive table %s cannot be read by an "
                        "inner WITH", w->name);
    resolve(r, source, w, found.names);
    (void)sdb__nesting_reach(r, w->height, source->at);
    if (w->reaches) sdb__with_reaches(core, found.names->around);
    return true;
}
