/* SPDX-License-Identifier: Apache-2.0 */
/* vector_sources.c: finds the sources of a SELECT that can return vectors. */
#include "sql-lite-frontend/batch/vector_source.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/schema/table_method.h"

enum { SEARCHED_CTES_MAX = 32 }; /* any further ones count as row sources */

const struct vector_source *sdb__vector_source_of(const struct planner *planner,
                                                  const struct source *source)
{
    const struct table *table = source->table;
    const struct method *method;

    if (!table || source->select || source->is_call) return NULL;
    if (!table->spec) return table->method ? table->method->vectors : NULL;
    method = sdb__method_of(planner->run->sql, table->spec, false);
    return method ? method->vectors : NULL;
}

/* A search for a vector source. It visits each CTE once, however many others read it. */
struct source_search {
    const struct planner *planner;
    const struct with *visited[SEARCHED_CTES_MAX];
    unsigned count;
};

static bool has_no_vectors(void *context, struct source *source)
{
    struct source_search *search = context;
    const struct with *with = source->with;

    if (!with) return !sdb__vector_source_of(search->planner, source);
    if (with->recursive || with->reaches || search->count == SEARCHED_CTES_MAX) return true;
    for (unsigned i = 0; i < search->count; i++)
        if (search->visited[i] == with) return true;
    search->visited[search->count++] = with;
    return sdb__select_walk(with->select, has_no_vectors, NULL, search);
}

bool sdb__vector_reads_source(const struct planner *planner, const struct source *source)
{
    if (source->is_call || source->among) return false;
    if (source->with && with_is_kept(source->with))
        return !has_no_vectors(&(struct source_search){.planner = planner},
                               (struct source *)source);
    for (const struct select *s = source->with ? source->with->select : source->select; s;
         s = s->before)
        if (sdb__vector_has_source(planner, s)) return true;
    return false;
}

bool sdb__vector_has_source(const struct planner *planner, const struct select *core)
{
    for (const struct source *s = core->from.first; s; s = s->next)
        if (sdb__vector_source_of(planner, s) || sdb__vector_reads_source(planner, s)) return true;
    return false;
}
