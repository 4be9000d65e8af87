/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_plan.c: chooses the terms and the order that a full-text scan handles.
 *
 * A scan takes every MATCH, every comparison of the rowid, and with a trigram tokenizer LIKE and
 * GLOB, which SQL checks again. It returns rows by rowid in either direction, or best first.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/models/text/fts_query.h"
#include "sql-lite-frontend/plan/cost.h"

/* Guesses: no query is known while planning. */
#define MATCH_FRACTION 0.05
#define MATCH_ROWS_MAX 200.0

static enum fts_role pattern_role(const struct fts_table *table, const struct method_term *term)
{
    const enum tokenizer_pattern pattern =
        table->tokenizer ? table->tokenizer->pattern : TOKENIZER_PATTERN_NONE;

    if (pattern == TOKENIZER_PATTERN_NONE || term->is_user_function ||
        !fts_is_text_column(table, term->column) || table->config.unindexed[term->column])
        return FTS_ROLE_NONE;
    if (strcmp(term->function, "glob") == 0) return FTS_ROLE_GLOB;
    if (strcmp(term->function, "like") == 0 && pattern == TOKENIZER_PATTERN_LIKE)
        return FTS_ROLE_LIKE;
    return FTS_ROLE_NONE;
}

static bool is_rowid_column(const struct fts_table *table, int column)
{
    return column == ROWID || (table->config.fts3_version && column == table->rank_column);
}

static enum fts_role term_role(const struct fts_table *table, const struct method_term *term)
{
    const bool is_operator = term->op == TERM_CALL && term->position == 1 && term->arg_count == 1;
    const bool is_match = is_operator && strcmp(term->function, "match") == 0;

    if (table->config.language && term->column == fts_language_column(table))
        return term->op == TERM_EQ ? FTS_ROLE_LANGUAGE : FTS_ROLE_NONE;
    if (is_rowid_column(table, term->column))
        return term->op == TERM_EQ || (term->op >= TERM_LT && term->op <= TERM_GE)
                   ? FTS_ROLE_ROWID : FTS_ROLE_NONE;
    if (is_match || (term->op == TERM_EQ && !fts_is_text_column(table, term->column)))
        return term->column == table->rank_column ? FTS_ROLE_RANK : FTS_ROLE_MATCH;
    return is_operator ? pattern_role(table, term) : FTS_ROLE_NONE;
}

/* What a path's terms amount to. */
struct summary {
    bool has_match, has_pattern, has_rowid, has_language, awaits_language, is_impossible;
    unsigned bounds;
};

static struct summary use_terms(struct fts_table *table, struct method_path *path, uint8_t *roles)
{
    struct summary summary = {0};

    for (unsigned i = 0; i < path->term_count; i++) {
        struct method_term *term = &path->terms[i];
        enum fts_role role = term_role(table, term);

        if (!term->usable) {
            summary.is_impossible |= role == FTS_ROLE_MATCH || role == FTS_ROLE_RANK;
            summary.awaits_language |= role == FTS_ROLE_LANGUAGE;
            role = FTS_ROLE_NONE;
        }
        roles[i] = (uint8_t)role;
        term->used = role != FTS_ROLE_NONE;
        term->exact = term->used && role != FTS_ROLE_LIKE && role != FTS_ROLE_GLOB &&
                      role != FTS_ROLE_LANGUAGE;
        summary.has_language |= role == FTS_ROLE_LANGUAGE;
        summary.has_match |= role == FTS_ROLE_MATCH;
        summary.has_pattern |= role == FTS_ROLE_LIKE || role == FTS_ROLE_GLOB;
        summary.has_rowid |= role == FTS_ROLE_ROWID && term->op == TERM_EQ;
        summary.bounds += role == FTS_ROLE_ROWID;
    }
    summary.is_impossible |= summary.has_match && summary.awaits_language && !summary.has_language;
    return summary;
}

static bool is_column_order(const struct method_term *order, int column)
{
    return order->op == TERM_COLUMN && order->column == column;
}

static void use_order(const struct fts_table *table, struct method_path *path, bool has_match,
                      struct fts_plan *plan)
{
    struct method_term *first = path->orders;

    if (!path->order_count) return;
    if (first->op == TERM_COLUMN && is_rowid_column(table, first->column)) {
        plan->order = first->descending ? FTS_BY_ROWID_DESC : FTS_BY_ROWID;
        path->sorted = path->order_count;
        return;
    }
    if (!has_match || first->descending || !first->usable) return;
    if (is_column_order(first, table->rank_column)) {
        plan->order = FTS_BY_RANK;
    } else if (first->op == TERM_CALL && first->position == 0 &&
               fts_is_query_column(table, first->column) &&
               fts_is_score(sdb__fts_call_named(table, first->function, NULL, 0).function)) {
        plan->order = FTS_BY_CALL;
        first->used = true;
    } else {
        return;
    }
    /* Rows with equal scores come in rowid order. */
    path->sorted = path->order_count > 1 && is_column_order(&first[1], ROWID) &&
                           !first[1].descending ? path->order_count : 1;
}

static void estimate(struct method_path *path, const struct summary *summary)
{
    const bool has_query = summary->has_match || summary->has_pattern;

    path->rows = path->table_rows;
    if (has_query) path->rows *= MATCH_FRACTION;
    if (has_query && path->rows > MATCH_ROWS_MAX) path->rows = MATCH_ROWS_MAX;
    for (unsigned i = 0; i < summary->bounds && i < 2; i++) path->rows /= 4;
    if (summary->has_rowid || path->rows < 1) path->rows = 1;
    path->cost = SEEK_COST + path->rows + (has_query ? TEXT_QUERY_COST : 0);
}

static const char *describe(const struct summary *summary, const struct fts_plan *plan)
{
    if (!summary->has_match && !summary->has_pattern)
        return summary->has_rowid ? "rowid" : summary->bounds ? "rowid range" : NULL;
    if (summary->has_rowid) return "match, rowid";
    if (plan->order == FTS_BY_RANK || plan->order == FTS_BY_CALL) return "match, ranked";
    return summary->has_match ? "match" : "trigrams";
}

sdb_status sdb__fts_plan(struct instance *instance, struct method_path *path)
{
    struct fts_table *table = instance->self;
    struct fts_plan *plan = sdb__arena_alloc(path->arena, sizeof *plan + path->term_count);
    struct tokenizer *tokenizer;
    struct summary summary;

    TRY(sdb__fts_check_recursion(table));
    if (!plan) return SDB_NOMEM;
    sdb__fts_content_guard(table);
    /* A scan that needs the tokenizer reports its error. */
    ASIDE(sdb__fts_tokenizer(table, &tokenizer));
    plan->order = table->config.is_descending ? FTS_BY_ROWID_DESC : FTS_BY_ROWID;
    summary = use_terms(table, path, plan->roles);
    use_order(table, path, summary.has_match, plan);
    estimate(path, &summary);
    path->data = plan;
    path->description = describe(&summary, plan);
    if (summary.is_impossible)
        path->verdict = PATH_IMPOSSIBLE;
    else if (!instance->method->is_index)
        path->verdict = PATH_FOUND;
    else
        path->verdict = summary.has_match ? PATH_REQUIRED
                        : summary.has_pattern ? PATH_FOUND : PATH_NONE;
    return SDB_OK;
}
