/* SPDX-License-Identifier: Apache-2.0 */
/* date_guard.c: see date_guard.h. */
#include "sql-lite-frontend/dml/date_guard.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/legacy/exec/dump_mode.h"
#include "sql-lite-frontend/legacy/schema/impure_dates.h"
#include "sql-lite-frontend/schema/schema_entry.h"

/* Where an expression is stored, in the words of the error. */
struct guarded_place {
    struct writer *w;
    const char *phrase, *noun, *name;
};

struct guarded_date {
    struct function function; /* stays first */
    const struct function *inner;
    struct guarded_place place;
    unsigned times_end; /* the arguments before this one end with the time values */
};

static bool reads_clock(const struct guarded_date *f, const struct value *const *args,
                        unsigned count)
{
    if (count < f->times_end) return true;
    for (unsigned i = f->inner->drifts_from ? f->times_end - 1 : 0; i < f->times_end; i++)
        if (sdb__date_is_now(args[i])) return true;
    return false;
}

static sdb_status refuse_date(const struct call *call, const char *input)
{
    const struct guarded_date *f = (const struct guarded_date *)call->function;

    (void)sdb__dump_grants(call->run->sql, f->place.w->table); /* for the advice in the error */
    return FAIL(SDB_INVALID, "non-deterministic use of %s() in %s; %s \"%s\" must not depend on %s",
                f->inner->name, f->place.phrase, f->place.noun, f->place.name, input);
}

static sdb_status call_guarded_date(const struct call *call, const struct value *const *args,
                                    unsigned count, struct value *out)
{
    const struct guarded_date *f = (const struct guarded_date *)call->function;
    struct call inner = *call;

    if (reads_clock(f, args, count)) return refuse_date(call, "the current time");
    inner.function = f->inner;
    TRY(f->inner->scalar(&inner, args, count, out));
    /* A time that is NULL or malformed gives NULL in every zone. */
    for (unsigned i = f->times_end; i < count && out->type != VALUE_NULL; i++)
        if (sdb__date_is_zone(args[i])) return refuse_date(call, "the time zone of the process");
    return SDB_OK;
}

static bool guard_date_call(void *context, struct expr *x)
{
    const struct guarded_place *place = context;
    const struct function *f = x->kind == EXPR_CALL ? x->function : NULL;
    const int time = f && !f->is_user_defined && f->purity == PURE_IN_RUN
                         ? sdb__date_time_position(f->name, strlen(f->name)) : -1;

    if (time < 0 || f->scalar == call_guarded_date) return true;
    struct guarded_date *guarded = sdb__plan_alloc(place->w->planner, 1, sizeof *guarded);

    if (!guarded) return false;
    /* timediff() has two time values, and no modifiers. */
    *guarded = (struct guarded_date){*f, f, *place, f->drifts_from ? (unsigned)time + 1 : 2};
    guarded->function.scalar = call_guarded_date;
    guarded->function.loop = NULL;
    x->function = &guarded->function;
    return true;
}

struct expr *sdb__guard_index_dates(struct writer *w, const struct index *index, struct expr *x)
{
    struct guarded_place place = {w, "an index", "index", index->name};

    if (!index->reads_zone) (void)sdb__expr_walk(x, guard_date_call, &place);
    return x;
}

struct expr *sdb__guard_table_dates(struct writer *w, const struct resolver *r,
                                    const struct column *column, struct expr *x)
{
    const struct made *made = sdb__lookup_entry(r->schema, w->table, NULL);
    struct guarded_place place = {w, "a CHECK constraint", "table", w->table->name};

    if (column) place = (struct guarded_place){w, "a generated column", "column", column->name};
    if (!made || made->has_pure_dates) (void)sdb__expr_walk(x, guard_date_call, &place);
    return x;
}
