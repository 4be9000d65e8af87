/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_functions.c: bm25(), tfidf(), highlight(), snippet(), and MATCH as an ordinary function.
 *
 * Scores are negated, as in FTS5, so that ascending order puts the best row first. Without a
 * full-text query a score is 0 and no text is highlighted.
 */
#include <limits.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/models/text/fts_query.h"

enum { HIGHLIGHT_ARGS = 3, SNIPPET_ARGS = 5 }; /* after the query column */

/* find_function returns an entry of this array. Its index is the enum fts_function. */
static const char *const names[] = {"match", "bm25", "tfidf", "highlight", "snippet"};

enum fts_function sdb__fts_function_named(const char *name)
{
    for (int i = FTS_BM25; i <= FTS_SNIPPET; i++)
        if (strcmp(name, names[i]) == 0) return (enum fts_function)i;
    return FTS_NO_FUNCTION;
}

/* ---- scores ------------------------------------------------------------------------------- */

struct text_ranking sdb__fts_ranking(const struct fts_table *table, const struct fts_call *call,
                                     double *weights)
{
    const struct fts_config *config = &table->config;
    struct text_ranking ranking = {.formula = TEXT_FORMULA_FTS5, .weights = weights};
    const unsigned count = call->arg_count ? call->arg_count : config->rank.arg_count;

    if (call->function == FTS_TFIDF)
        ranking.formula = TEXT_FORMULA_TFIDF;
    else if (config->content == FTS_CONTENT_INDEXED)
        ranking.formula = TEXT_FORMULA_BM25;
    ranking.weight_count = count < config->column_count ? count : config->column_count;
    for (size_t i = 0; i < ranking.weight_count; i++)
        weights[i] = sdb__value_double(call->arg_count ? call->args[i] : &config->rank.args[i]);
    return ranking;
}

static sdb_status score(struct fts_match *match, const struct fts_call *call, int64_t rowid,
                        struct value *out)
{
    struct text_ranking ranking = sdb__fts_ranking(match->table, call, match->table->weights);
    bool is_found = false;
    double result;

    *out = value_real(0);
    if (match->query) TRY(sdb__fts_match_find(match, rowid, &is_found));
    if (!is_found) return SDB_OK;
    TRY(sdb__text_search_score(match->probe.cursor, &ranking, &result));
    *out = value_real(-result);
    return SDB_OK;
}

/* ---- highlights and snippets -------------------------------------------------------------- */

static int int_argument(const struct value *value)
{
    const int64_t number = sdb__value_integer(value);

    return number < INT_MIN ? INT_MIN : number > INT_MAX ? INT_MAX : (int)number;
}

/* NULL stays NULL. */
static sdb_status string_argument(struct arena *arena, const struct value *value, const char **out)
{
    struct value text;

    *out = NULL;
    if (value->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__value_to_text(arena, value, &text));
    *out = sdb__string_keep(arena, text.data, text.size);
    return *out ? SDB_OK : SDB_NOMEM;
}

/* Reads one column of a row as text, or all if `column` is negative. The others become NULL. */
static sdb_status read_texts(struct fts_match *match, int64_t rowid, int column,
                             struct arena *arena, sdb_slice **out_texts)
{
    struct fts_table *table = match->table;
    const unsigned count = table->config.column_count;
    bool *needed = sdb__arena_alloc(arena, count);
    sdb_slice *texts = sdb__arena_alloc(arena, count * sizeof *texts);
    const struct fts_row row = {table->row, needed, arena};
    sdb_status status;

    if (!needed || !texts) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        needed[i] = column < 0 || column == (int)i;
        texts[i] = (sdb_slice){NULL, 0};
    }
    *out_texts = texts;
    status = sdb__fts_content_get(table, match->run, rowid, &row);
    if (status == SDB_NOTFOUND)
        return fts_is_stale(match) ? SDB_OK : sdb__fts_content_missing(table, rowid);
    for (unsigned i = 0; status == SDB_OK && i < count; i++) {
        struct value text;

        status = sdb__value_to_text(arena, &row.values[i], &text);
        if (status == SDB_OK && text.type == VALUE_TEXT)
            texts[i] = (sdb_slice){text.size ? text.data : (const uint8_t *)"", text.size};
    }
    return status;
}

static sdb_status find_instances(struct fts_match *match, int64_t rowid,
                                 struct text_highlight *highlight)
{
    bool is_found;

    highlight->query = match->query;
    TRY(sdb__fts_match_find(match, rowid, &is_found));
    if (!is_found) return SDB_OK;
    return sdb__text_search_instances(match->probe.cursor, &highlight->instances,
                                      &highlight->instance_count);
}

/* Leaves the result in `text`, or sets *out_is_null. `scratch` holds the row meanwhile. */
static sdb_status mark_up(struct fts_match *match, const struct fts_call *call, int64_t rowid,
                          struct arena *scratch, struct buffer *text, bool *out_is_null)
{
    struct fts_table *table = match->table;
    struct text_node nothing = {.kind = TEXT_NODE_NONE};
    const struct text_query blank = {.root = &nothing, .column_count = table->config.column_count};
    struct text_highlight highlight = {.allocator = scratch->allocator, .query = &blank};
    const int column = int_argument(call->args[0]);
    uint32_t chosen = (uint32_t)column;
    const char *ellipsis;
    sdb_slice *texts;

    if (call->function == FTS_HIGHLIGHT && !fts_is_text_column(table, column)) return SDB_OK;
    if (column >= (int)blank.column_count) return FAIL(SDB_INVALID, "column index out of range");
    TRY(string_argument(scratch, call->args[1], &highlight.open));
    TRY(string_argument(scratch, call->args[2], &highlight.close));
    TRY(read_texts(match, rowid, column, scratch, &texts));
    *out_is_null = column >= 0 && !texts[column].data;
    if (*out_is_null) return SDB_OK;
    TRY(sdb__fts_tokenizer(table, &highlight.tokenizer));
    if (match->query) TRY(find_instances(match, rowid, &highlight));
    /* As in FTS5, the snippet of an unindexed column is its whole text. */
    if (call->function == FTS_HIGHLIGHT || (column >= 0 && table->config.unindexed[column]))
        return sdb__text_highlight(&highlight, chosen, texts[chosen], text);
    TRY(string_argument(scratch, call->args[3], &ellipsis));
    TRY(sdb__text_snippet(&highlight, column, texts, ellipsis, int_argument(call->args[4]), text,
                          &chosen));
    *out_is_null = !texts[chosen].data;
    return SDB_OK;
}

sdb_status sdb__fts_evaluate(struct fts_match *match, const struct fts_call *call, int64_t rowid,
                             struct arena *arena, struct value *out)
{
    struct arena scratch = {.allocator = match->table->instance->allocator};
    struct buffer text = {0};
    bool is_null = false;
    sdb_status status;

    if (fts_is_score(call->function)) return score(match, call, rowid, out);
    if (call->arg_count != (call->function == FTS_HIGHLIGHT ? HIGHLIGHT_ARGS : SNIPPET_ARGS))
        return FAIL(SDB_INVALID, "wrong number of arguments to function %s()",
                    names[call->function]);
    status = mark_up(match, call, rowid, &scratch, &text, &is_null);
    if (status == SDB_OK) status = run_judge_size(match->run, text.size);
    if (status == SDB_OK) {
        *out = is_null ? value_null() : value_text(text.size ? (void *)text.data : "", text.size);
        status = sdb__value_keep(arena, out);
    }
    sdb__buffer_done(scratch.allocator, &text);
    sdb__arena_done(&scratch);
    return status;
}

/* ---- calls from SQL ----------------------------------------------------------------------- */

struct call_state {
    struct fts_match *match;
    struct buffer descriptor; /* of MATCH */
};

const void *sdb__fts_find_function(struct instance *instance, const char *name, unsigned count,
                                   int column, struct arena *arena)
{
    const struct fts_table *table = instance->self;
    const enum fts_function function = sdb__fts_function_named(name);

    (void)arena;
    if (function != FTS_NO_FUNCTION)
        return fts_is_query_column(table, column) ? &names[function] : NULL;
    if (strcmp(name, "match") != 0 || count != 2) return NULL;
    return column >= 0 && column < table->rank_column ? &names[FTS_NO_FUNCTION] : NULL;
}

/* A MATCH that no scan could use: under OR, NOT or CASE, or in a result column. */
static sdb_status call_match(struct fts_table *table, const struct method_call *call,
                             struct call_state *state, struct value *out)
{
    struct buffer *descriptor = &state->descriptor;
    bool is_found;

    descriptor->size = 0;
    TRY(sdb__fts_describe(table, descriptor, FTS_MATCH, call->column, call->args[0]));
    TRY(sdb__fts_match_acquire(table, call->call->run,
                               (sdb_slice){descriptor->data, descriptor->size}, false,
                               &state->match));
    TRY(sdb__fts_match_find(state->match, call->rowid->i, &is_found));
    *out = value_int(is_found);
    return SDB_OK;
}

sdb_status sdb__fts_call(struct instance *instance, const struct method_call *call,
                         struct value *out)
{
    const ptrdiff_t function = (const char *const *)call->function - names;
    const struct fts_call auxiliary = {(enum fts_function)function, call->args + 1,
                                       call->count - 1};
    sdb_slice descriptor = {"", 0};
    struct call_state *state;

    *out = value_null();
    if (!call->rowid || call->rowid->type != VALUE_INT) return SDB_OK;
    if (!*call->state) *call->state = sdb__mem_zalloc(instance->allocator, 1, sizeof *state);
    state = *call->state;
    if (!state) return SDB_NOMEM;
    if (function == FTS_NO_FUNCTION) return call_match(instance->self, call, state, out);
    if (call->args[0]->type == VALUE_BLOB && call->args[0]->size)
        descriptor = (sdb_slice){call->args[0]->data, call->args[0]->size};
    TRY(sdb__fts_match_acquire(instance->self, call->call->run, descriptor, false, &state->match));
    return sdb__fts_evaluate(state->match, &auxiliary, call->rowid->i, call->call->arena, out);
}

void sdb__fts_free_call_state(struct instance *instance, void *state)
{
    struct call_state *self = state;

    if (!self) return;
    sdb__fts_match_release(self->match);
    sdb__buffer_done(instance->allocator, &self->descriptor);
    sdb__mem_free(instance->allocator, self);
}
