/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_cache.c: statements that were freed, kept for whoever prepares the same text again.
 *
 * Idea: many programs prepare, run and free the same few texts for ever. A statement can be run any
 *   number of times, so it is what is kept: in a cache of the connection's (sdb/cache.h), under its
 *   text. Scripts, whose texts come once, would only push the others out: a statement is kept when
 *   its text has been seen before. One that has a template (plan_template.h) is also in a list,
 *   which is searched first, and all texts that match it count as the same.
 * Invariants: I1 a statement is the program's or the cache's (`is_cached`), never both. Its
 *   entry stays while the program has it, so that reuse changes nothing in the cache. I2 one is
 *   given out only as preparing would make it: for this schema and these settings, and without
 *   values for its parameters. I3 a connection with an authorizer, which has to be asked each time,
 *   keeps none, unless its use guard sets `caches_plans`.
 * Costs: a digest of the text for who does not gain, and a comparison with each of TEMPLATES_MAX
 *   templates at most; plan_bytes of memory, about.
 * Not here: statements without a template among others in one text; MERGE; queries of functions
 *   that find their columns outside, as csv() does.
 */
#include <sdb/cache.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/sync/cache_limit.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/api/plan_template.h"
#include "sql-lite-frontend/api/stmt_plan.h"
#include "sql-lite-frontend/dml/references.h"
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/exec/compile/varying_literals.h"
#include "sql-lite-frontend/plan/plan.h"

enum { TEMPLATES_MAX = 64 };

static void list_template(struct plans *plans, struct plan_template *t)
{
    t->link = &plans->templates;
    t->next = plans->templates;
    if (t->next) t->next->link = &t->next;
    plans->templates = t;
}

static void unlist_template(struct plan_template *t)
{
    if (!t || !t->link) return;
    *t->link = t->next;
    if (t->next) t->next->link = t->link;
    t->link = NULL;
}

static void drop_plan(void *context, void *value)
{
    struct sdb_stmt *s = value;

    (void)context;
    unlist_template(s->template);
    s->entry_bytes = 0;
    if (s->is_cached) sdb__stmt_destroy(s);
}

void sdb__plans_done(struct sdb_sql *sql)
{
    sdb_cache_free(sql->plans.cache);
    sql->plans.cache = NULL;
    assert(!sql->plans.templates);
}

void sdb__plans_empty(struct sdb_sql *sql)
{
    if (!sql->plans.cache) return;
    sdb__cache_set_limit(sql->plans.cache, 0);
    sdb__cache_set_limit(sql->plans.cache, sql->options.plan_bytes);
    assert(!sql->plans.templates);
}

/* Has what is kept be of the present schema: plans would hold old ones in memory. */
static void forget_old(struct sdb_sql *sql)
{
    if (sql->plans.schema != sql->schema) sdb__plans_empty(sql);
    sql->plans.schema = sql->schema;
}

bool sdb__plans_want(const struct sdb_sql *sql, size_t size)
{
    return size <= PLAN_TEXT_MAX && !sql->depth && session_optimizes(sql, OPTIMIZE_SHARED_PLANS) &&
           (!sql->guard.fn || sdb__use_guard_caches_plans(sql));
}

/* ---- taking --------------------------------------------------------------------------------- */

/* Without the blank space behind a semicolon, which is no part of the statement. */
static sdb_slice key_of(const char *text, size_t size)
{
    size_t end = size;

    while (end && (text[end - 1] == ' ' || text[end - 1] == '\n')) end--;
    return (sdb_slice){text, end && text[end - 1] == ';' ? end : size};
}

static sdb_slice entry_key(const struct sdb_stmt *s)
{
    return s->template ? (sdb_slice){s->template->text, s->template->size}
                       : (sdb_slice){s->text, s->size};
}

void sdb__plans_remove(struct sdb_stmt *stmt)
{
    if (stmt->entry_bytes) (void)sdb_cache_del(stmt->sql->plans.cache, entry_key(stmt));
}

/* Transaction control has no plan and is not counted, but parsing it costs more than running it. */
static bool controls_txn(const struct sdb_stmt *s)
{
    const struct statement *statement = s->parse.statement;

    return statement && statement->kind >= STATEMENT_BEGIN &&
           statement->kind <= STATEMENT_ROLLBACK_TO;
}

static sdb_status find_template(struct plans *plans, const char *text, size_t size,
                                struct sdb_stmt **out_stmt, size_t *out_size)
{
    const sdb_slice start = {text, size < PLAN_TEXT_MAX ? size : PLAN_TEXT_MAX};
    unsigned count = 0;

    for (struct plan_template *t = plans->templates, *next; t; t = next) {
        sdb_status status = SDB_END;

        next = t->next;
        *out_stmt = t->stmt;
        if (template_may_match(t, start))
            status = sdb__template_match(t, start, start.size == size, out_size);
        if (status != SDB_END) return status;
        if (++count >= TEMPLATES_MAX) sdb__plans_remove(t->stmt);
    }
    return SDB_NOTFOUND;
}

/* A plan with a template may hold the literals of a text that did not match. */
static sdb_status find_text(const struct plans *plans, const char *text, size_t size,
                            struct sdb_stmt **out_stmt, size_t *out_size)
{
    sdb_cached *cached = size <= PLAN_TEXT_MAX ? sdb_cache_pin(plans->cache, key_of(text, size))
                                               : NULL;

    if (!cached) return SDB_NOTFOUND;
    *out_stmt = cached->value;
    *out_size = (*out_stmt)->size;
    sdb_cache_unpin(plans->cache, cached);
    return (*out_stmt)->template || !(*out_stmt)->is_cached ? SDB_NOTFOUND : SDB_OK;
}

static bool is_usable(const struct sdb_stmt *s, bool ignores_dialect)
{
    return stmt_is_current(s) && !sdb__planner_outgrown(&s->planner) &&
           !(s->template && sdb__planner_has_resized_table(&s->planner)) &&
           s->ignores_dialect == ignores_dialect && !(s->sql->guard.fn && controls_txn(s));
}

sdb_status sdb__plans_take(struct sdb_sql *sql, const char *text, size_t size, bool ignores_dialect,
                           struct sdb_stmt **out_stmt)
{
    struct sdb_stmt *s;
    size_t used;
    sdb_status status;

    if (!sql->plans.cache || !sdb__plans_want(sql, 0)) return SDB_NOTFOUND;
    status = find_template(&sql->plans, text, size, &s, &used);
    if (status == SDB_NOTFOUND) status = find_text(&sql->plans, text, size, &s, &used);
    if (status != SDB_OK) return status;
    s->is_cached = false;
    unlist_template(s->template);
    status = sdb__session_look(sql);
    if (status == SDB_OK && !is_usable(s, ignores_dialect)) status = SDB_NOTFOUND;
    if (status == SDB_OK && s->template) status = sdb__stmt_set_text(s, text, used);
    if (status != SDB_OK) {
        sdb__stmt_destroy(s);
        return status;
    }
    if (!controls_txn(s)) sql_count(&sql->databases[DATABASE_MAIN].counters->plan_hits);
    *out_stmt = s;
    return SDB_OK;
}

/* ---- keeping -------------------------------------------------------------------------------- */

/* Was the text seen of late? It was from now on. */
static bool was_seen(struct plans *plans, const struct sdb_stmt *s)
{
    uint64_t digest = s->template ? sdb__template_digest(s->template)
                                  : sdb__digest(s->text, s->size, 0);
    uint16_t *first = &plans->seen[digest % PLANS_SEEN & ~1u], mark = (uint16_t)(digest >> 48) | 1;

    if (first[0] == mark || first[1] == mark) return true;
    first[1] = first[0];
    first[0] = mark;
    return false;
}

/* Its plan, those of its foreign keys, and what running has left that grows with the values. */
static uint64_t bytes_of(const struct sdb_stmt *s)
{
    uint64_t bytes = sizeof *s + s->size + s->arena.used_bytes + s->texts.used_bytes;

    if (s->template) bytes += s->template->values.used_bytes;
    for (const struct op *op = s->planner.ops; op; op = op->made)
        bytes += op->eval.texts.used_bytes;
    for (unsigned i = 0; i < run_param_slots(&s->run); i++) bytes += s->bound[i].capacity;
    for (const struct changer *c = s->planner.changers; c; c = c->earlier) {
        const struct writer *w = c->writer;

        bytes += w->record.capacity + w->key.capacity + w->other_key.capacity + w->entry.capacity +
                 w->other_record.capacity + w->eval.texts.used_bytes + w->other_texts.used_bytes;
        if (w->references) bytes += sdb__references_sum(w->references, bytes_of);
    }
    return bytes;
}

static sdb_status add_entry(struct sdb_sql *sql, struct sdb_stmt *s, uint64_t bytes)
{
    sdb_cache_options options = SDB_CACHE_OPTIONS_INIT;

    options.bytes = sql->options.plan_bytes;
    options.policy = SDB_CACHE_LRU;
    options.parts = 1;
    options.drop = drop_plan;
    sdb__plans_remove(s);
    if (!sql->plans.cache) TRY(sdb_cache_new(sql->allocator, &options, &sql->plans.cache));
    s->entry_bytes = bytes;
    const sdb_status status = sdb_cache_put(sql->plans.cache, entry_key(s), s, bytes, 0, NULL);

    if (status != SDB_OK) s->entry_bytes = 0;
    return s->entry_bytes ? SDB_OK : SDB_END; /* one that is too large is dropped at once */
}

static sdb_status keep(struct sdb_sql *sql, struct sdb_stmt *s)
{
    /* The cache does not see a template's hits. Adding it again now and then keeps it recent. */
    enum { REFRESH_EACH = 16 };

    if (!MUTANT(kept_plan_has_its_parameters)) sdb__params_clear(s);
    if (s->template) TRY(sdb__template_seal(s->template));
    const uint64_t bytes = bytes_of(s);

    if (bytes != s->entry_bytes || (s->template && ++s->reuses % REFRESH_EACH == 0))
        TRY(add_entry(sql, s, bytes));
    if (s->template) list_template(&sql->plans, s->template);
    s->is_cached = true;
    return SDB_OK;
}

static bool may_keep(const struct sdb_stmt *s)
{
    if (s->may_be_cached) return true;
    return s->is_planned && controls_txn(s) && !s->sql->guard.fn && !s->language &&
           !s->is_untrusted && !s->parse.statement->explain && !s->parse.statement->analyze;
}

void sdb__plans_give(struct sdb_stmt *s)
{
    struct sdb_sql *sql = s->sql;
    sdb_status status = SDB_END;

    if (may_keep(s) && sdb__plans_want(sql, s->size)) {
        forget_old(sql);
        if (stmt_is_current(s) && s->parse.status == SDB_OK && !(s->changer && s->changer->merge) &&
            (s->entry_bytes || (s->template && s->template->text) || was_seen(&sql->plans, s)))
            ASIDE(status = keep(sql, s));
    }
    if (status != SDB_OK) sdb__stmt_destroy(s);
}
