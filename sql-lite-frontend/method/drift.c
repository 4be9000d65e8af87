/* SPDX-License-Identifier: Apache-2.0 */
/* drift.c: see drift.h. Each function declares its own trait, as `drifts_from`. */
#include "sql-lite-frontend/method/drift.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/func/analytics/standard_functions.h"
#include "sql-lite-frontend/schema/connection.h"

/* What sdb__resolve_call would find, or NULL. */
static const struct function *called_function(const struct sdb_sql *sql, const struct expr *call)
{
    const unsigned count = expr_arg_count(call);
    bool exists;
    const struct function *f = sdb__function_find(sql->functions, call->name, count, &exists);

    if (!call->is_standard || (f && f->is_user_defined)) return f;
    const char *name = f ? call->name : sdb__standard_synonym(call->name, count);

    f = sdb__standard_function(name, count);
    return f ? f : sdb__function_find(sql->functions, name, count, &exists);
}

static bool is_zone_modifier(const struct expr *x)
{
    const struct value *v = &x->value;

    return value_is_bytes(v) && v->size >= strlen("utc") &&
           (ascii_ncasecmp((const char *)v->data, "utc", strlen("utc")) == 0 ||
            ascii_ncasecmp((const char *)v->data, "loc", strlen("loc")) == 0);
}

/* Whether a modifier of one of SQLite's date functions is, or could be, 'localtime' or 'utc'. */
static bool may_use_local_zone(const struct function *f, const struct expr *call)
{
    int position = 0;

    for (const struct item *i = call->list.first; i; i = i->next, position++)
        if (position > f->least && (i->expr->kind != EXPR_VALUE || is_zone_modifier(i->expr)))
            return true;
    return false;
}

static bool is_reproducible(void *sql, struct expr *x)
{
    if (x->kind != EXPR_CALL) return true;
    const struct function *f = x->function ? x->function : called_function(sql, x);

    if (!f || f->is_user_defined) return false;
    if (f->drifts_from == DRIFTS_BY_MODIFIER) return !may_use_local_zone(f, x);
    return !f->drifts_from || expr_arg_count(x) < f->drifts_from;
}

bool sdb__expr_may_drift(const struct sdb_sql *sql, struct expr *x)
{
    return !sdb__expr_walk(x, is_reproducible, (void *)sql);
}

unsigned sdb__index_drift(const struct sdb_sql *sql, const struct index *index)
{
    unsigned drift = index->where && sdb__expr_may_drift(sql, index->where) ? DRIFT_FILTER : 0;

    for (unsigned i = 0; index->has_expressions && i < index->count; i++)
        if (sdb__expr_may_drift(sql, index->parts[i].expr)) return drift | DRIFT_KEYS;
    return drift;
}

static bool is_built_in(void *sql, struct expr *x)
{
    if (x->kind != EXPR_CALL) return true;
    const struct function *f = x->function ? x->function : called_function(sql, x);

    return f && !f->is_user_defined;
}

static bool is_word(const struct value *v, const char *word)
{
    return value_is_bytes(v) && v->size == strlen(word) &&
           ascii_ncasecmp((const char *)v->data, word, v->size) == 0;
}

static bool is_self_contained(void *sql, struct expr *x)
{
    if (x->kind == EXPR_VALUE) return !is_word(&x->value, "now");
    if (x->kind != EXPR_CALL) return true;
    const struct function *f = x->function ? x->function : called_function(sql, x);
    const struct item *time = x->list.first;

    if (!f || f->is_user_defined) return false;
    if (!f->drifts_from) return f->purity == PURE; /* unlike now(), for example */
    if (f->drifts_from != DRIFTS_BY_MODIFIER) return true;
    /* SQLite's date functions also read the clock without a time value, or with 'subsec' as one. */
    for (int i = 0; time && i < f->least; i++) time = time->next;
    return time && (time->expr->kind != EXPR_VALUE || !(is_word(&time->expr->value, "subsec") ||
                                                        is_word(&time->expr->value, "subsecond")));
}

bool sdb__expr_has_outside_input(const struct sdb_sql *sql, struct expr *x)
{
    return !sdb__expr_walk(x, is_self_contained, (void *)sql);
}

bool sdb__index_calls_program(const struct sdb_sql *sql, const struct index *index)
{
    for (unsigned i = 0; index->has_expressions && i < index->count; i++)
        if (!sdb__expr_walk(index->parts[i].expr, is_built_in, (void *)sql)) return true;
    return !sdb__expr_walk(index->where, is_built_in, (void *)sql);
}

static bool is_no_call(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CALL;
}

bool sdb__index_both_may_drift(const struct index *index)
{
    if (!index->has_expressions || sdb__expr_walk(index->where, is_no_call, NULL)) return false;
    for (unsigned i = 0; i < index->count; i++)
        if (!sdb__expr_walk(index->parts[i].expr, is_no_call, NULL)) return true;
    return false;
}

bool sdb__call_reads_clock(const struct sdb_sql *sql, const struct expr *x)
{
    const struct function *f = x->kind == EXPR_CALL ? called_function(sql, x) : NULL;

    return f && !f->is_user_defined && f->purity == PURE_IN_RUN &&
           (f->most == 0 || strcmp(f->name, "age") == 0);
}

sdb_status sdb__drift_fail(const char *kind, const char *name, const char *remedy)
{
    return FAIL(SDB_CORRUPT, "%s %.200s has drifted: it holds results of functions that this build "
                "computes differently; %s", kind, name, remedy);
}

sdb_status sdb__drift_fail_index(const struct index *index)
{
    return index->reads_zone ? SDB_OK : sdb__drift_fail("index", index->name, "run REINDEX");
}
