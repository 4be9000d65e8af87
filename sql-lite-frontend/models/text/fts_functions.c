/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts_functions.c: bm25(), tfidf(), highlight(), snippet(), and MATCH as an ordinary function.
 *
 * Scores are negated, as in FTS5, so that ascending order puts the best row first. Without a
 * full-text query a score is 0 and no text is highlighted.
 */
#include <limits.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/models/text/fts3.h"
#include "sql-lite-frontend/models/text/fts5_registry.h"
#include "sql-lite-frontend/models/text/fts_locale.h"

/* ---- finding a function -------------------------------------------------------------------- */

const struct fts_definition sdb__fts_builtins[] = {
    {"match", FTS_NO_FUNCTION, 1, 1},   {"bm25", FTS_BM25, 0, UINT_MAX},
    {"tfidf", FTS_TFIDF, 0, UINT_MAX},  {"highlight", FTS_HIGHLIGHT, 3, 3},
    {"snippet", FTS_SNIPPET, 5, 5},     {"fts5_get_locale", FTS_GET_LOCALE, 1, 1},
    {"matchinfo", FTS3_MATCHINFO, 0, 1},
    {"offsets", FTS3_OFFSETS, 0, 0},    {"snippet", FTS3_SNIPPET, 0, 5},
    {"describe", FTS_DESCRIBE, 1, 1},   {"combine", FTS_COMBINE, 1, 1},
    {"rank", FTS_RANK, 1, 1},
};

static const struct fts_definition *find_definition(const struct fts_table *table, const char *name)
{
    const bool is_fts3 = table->config.fts3_version;
    const struct fts5_registry *registry = sdb__fts5_registry(table->instance->sql);
    const struct fts5_entry *own = registry ? sdb__fts5_entry(registry->functions, name) : NULL;
    const int last = is_fts3 ? FTS3_SNIPPET : FTS_GET_LOCALE;

    if (own && !is_fts3) return &own->definition;
    for (int i = is_fts3 ? FTS3_MATCHINFO : FTS_BM25; i <= last; i++)
        if (strcmp(name, sdb__fts_builtins[i].name) == 0) return &sdb__fts_builtins[i];
    return NULL;
}

struct fts_call sdb__fts_call_named(const struct fts_table *table, const char *name,
                                    const struct value *const *args, unsigned arg_count)
{
    const struct fts_definition *found = find_definition(table, name);

    return (struct fts_call){found ? found->function : FTS_NO_FUNCTION, found, args, arg_count};
}

sdb_status sdb__fts_rank_of(struct fts_table *table, sdb_txn *txn, const struct value *operand,
                            struct arena *arena, struct fts_rank *out)
{
    const char *text;

    if (!operand) return sdb__fts_setting_rank(table, txn, arena, out);
    TRY(sdb__fts_string_argument(arena, operand, &text));
    return sdb__fts_rank_parse(arena, text ? text : "", out);
}

sdb_status sdb__fts_rank_call(const struct fts_table *table, const struct fts_rank *rank,
                              struct arena *arena, struct fts_call *out)
{
    const struct value **args = sdb__arena_alloc(arena, (rank->arg_count + 1) * sizeof(void *));

    if (!args) return SDB_NOMEM;
    for (unsigned i = 0; i < rank->arg_count; i++) args[i] = &rank->args[i];
    *out = sdb__fts_call_named(table, rank->function, args, rank->arg_count);
    return out->definition ? SDB_OK : FAIL(SDB_INVALID, "no such function: %s", rank->function);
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

sdb_status sdb__fts_string_argument(struct arena *arena, const struct value *value,
                                    const char **out)
{
    struct value text;

    *out = NULL;
    if (value->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__value_to_text(arena, value, &text));
    *out = sdb__string_keep(arena, text.data, text.size);
    return *out ? SDB_OK : SDB_NOMEM;
}

sdb_status sdb__fts_read_texts(struct fts_match *match, int64_t rowid, int column,
                               struct arena *arena, sdb_slice **out_texts)
{
    struct fts_table *table = match->table;
    const unsigned count = fts_row_width(&table->config);
    bool *needed = sdb__arena_alloc(arena, count);
    sdb_slice *texts = sdb__arena_alloc(arena, count * sizeof *texts);
    const struct fts_row row = {table->row, needed, arena, false};
    sdb_status status;

    if (!needed || !texts) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        needed[i] = column < 0 || column == (int)i;
        texts[i] = (sdb_slice){NULL, 0};
    }
    *out_texts = texts;
    status = sdb__fts_content_get(table, match->run, rowid, &row);
    if (status == SDB_NOTFOUND && fts_may_lack_rows(table)) return SDB_OK;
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

sdb_status sdb__fts_read_locales(struct fts_match *match, int64_t rowid, struct arena *arena,
                                 const char *const **out)
{
    struct fts_table *table = match->table;
    const struct fts_config *config = &table->config;
    const char **locales =
        (const char **)sdb__arena_alloc(arena, config->column_count * sizeof(const char *));
    sdb_status status = SDB_NOTFOUND;

    if (!locales) return SDB_NOMEM;
    *out = locales;
    if (config->locale)
        status = sdb__fts_content_get(table, match->run, rowid,
                                      &(struct fts_row){table->row, NULL, arena, true});
    for (unsigned i = 0; i < config->column_count; i++)
        locales[i] = status == SDB_OK && !config->unindexed[i]
                         ? sdb__fts_locale_take(&table->row[i]) : NULL;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status get_locale(struct fts_match *match, struct value column, int64_t rowid,
                             struct arena *arena, struct value *out)
{
    const char *const *locales;

    if (column.type == VALUE_TEXT) TRY(sdb__value_apply(arena, AFFINITY_NUMERIC, &column));
    if (column.type != VALUE_INT)
        return FAIL(SDB_INVALID, "non-integer argument passed to function fts5_get_locale()");
    if (!fts_is_text_column(match->table, int_argument(&column)))
        return FAIL(SDB_INVALID, "column index out of range");
    TRY(sdb__fts_read_locales(match, rowid, arena, &locales));
    *out = locales[column.i] ? value_text(locales[column.i], strlen(locales[column.i]))
                             : value_null();
    return SDB_OK;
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
    TRY(sdb__fts_string_argument(scratch, call->args[1], &highlight.open));
    TRY(sdb__fts_string_argument(scratch, call->args[2], &highlight.close));
    TRY(sdb__fts_read_texts(match, rowid, column, scratch, &texts));
    *out_is_null = column >= 0 && !texts[column].data;
    if (*out_is_null) return SDB_OK;
    TRY(sdb__fts_tokenizer(table, &highlight.tokenizer));
    if (table->config.locale) TRY(sdb__fts_read_locales(match, rowid, scratch, &highlight.locales));
    if (match->query) highlight.query = match->query;
    TRY(sdb__fts_match_instances(match, rowid, &highlight.instances, &highlight.instance_count));
    /* As in FTS5, the snippet of an unindexed column is its whole text. */
    if (call->function == FTS_HIGHLIGHT || (column >= 0 && table->config.unindexed[column]))
        return sdb__text_highlight(&highlight, chosen, texts[chosen], text);
    TRY(sdb__fts_string_argument(scratch, call->args[3], &ellipsis));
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
    if (call->arg_count < call->definition->min_args ||
        call->arg_count > call->definition->max_args)
        return FAIL(SDB_INVALID, "wrong number of arguments to function %s()",
                    call->definition->name);
    if (call->function == FTS_PROGRAM) return sdb__fts5_evaluate(match, call, rowid, arena, out);
    if (call->function == FTS_GET_LOCALE)
        return get_locale(match, *call->args[0], rowid, arena, out);
    if (match->table->config.fts3_version)
        return sdb__fts3_evaluate(match, call, rowid, arena, out);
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

    (void)arena;
    if (strcmp(name, "match") != 0 || count != 2)
        return fts_is_query_column(table, column) ? find_definition(table, name) : NULL;
    return column >= 0 && column < table->rank_column ? &sdb__fts_builtins[FTS_NO_FUNCTION] : NULL;
}

/* Whether the row matches the query in args[0]. `language` is that of FTS4, or NULL. */
static sdb_status find_row(struct fts_table *table, const struct method_call *call,
                           const struct value *language, struct call_state *state, bool *out_found)
{
    struct buffer *descriptor = &state->descriptor;

    descriptor->size = 0;
    if (language && language->type != VALUE_NULL)
        TRY(sdb__fts_describe(table, descriptor, FTS_LANGUAGE, 0, language));
    TRY(sdb__fts_describe(table, descriptor, FTS_MATCH, call->column, call->args[0]));
    TRY(sdb__fts_match_acquire(table, call->call->run,
                               (sdb_slice){descriptor->data, descriptor->size},
                               call->follows_writes, &state->match));
    return sdb__fts_match_find(state->match, call->rowid->i, out_found);
}

/* match(query, column[, language]): a MATCH that no scan could use. */
static sdb_status call_match(struct fts_table *table, const struct method_call *call,
                             struct call_state *state, struct value *out)
{
    bool is_found;

    TRY(find_row(table, call, call->count > 2 ? call->args[2] : NULL, state, &is_found));
    *out = value_int(is_found);
    return SDB_OK;
}

/*
 * describe(query, language): the query value, if the row matches. A query without text is no error
 * here, because the condition may have skipped its MATCH, as in `?1 = '' OR t MATCH ?1`.
 */
static sdb_status call_describe(struct fts_table *table, const struct method_call *call,
                                struct call_state *state, struct value *out)
{
    const struct value *query = call->args[0];
    bool is_found;

    if (query->type == VALUE_NULL || (value_is_bytes(query) && !query->size)) return SDB_OK;
    TRY(find_row(table, call, call->args[1], state, &is_found));
    if (!is_found) return SDB_OK;
    return sdb__fts_query_value(table, &state->descriptor, call->rowid->i, call->call->arena, out);
}

/* combine(a, b): the query value with the conditions of both. Either may be NULL. */
static sdb_status call_combine(struct fts_table *table, const struct method_call *call,
                               struct buffer *descriptor, struct value *out)
{
    descriptor->size = 0;
    for (unsigned i = 0; i < call->count; i++) {
        sdb_slice part;
        int64_t rowid;

        if (call->args[i]->type == VALUE_NULL) continue;
        TRY(sdb__fts_query_value_read(table, call->args[i], &part, &rowid));
        TRY(sdb__buffer_append(table->instance->allocator, descriptor, part.data, part.size));
    }
    if (!descriptor->size) return SDB_OK;
    return sdb__fts_query_value(table, descriptor, call->rowid->i, call->call->arena, out);
}

/* The query value is NULL where an outer join has no row, or an index did not produce the row. */
static sdb_status call_auxiliary(struct fts_table *table, const struct method_call *call,
                                 struct call_state *state, struct value *out)
{
    const struct fts_definition *definition = call->function;
    struct fts_call auxiliary = {definition->function, definition, call->args + 1, call->count - 1};
    int64_t rowid = 0;
    struct arena *arena = call->call->arena;
    sdb_slice descriptor = {"", 0};

    if (call->args[0]->type != VALUE_NULL)
        TRY(sdb__fts_query_value_read(table, call->args[0], &descriptor, &rowid));
    else if (!call->rowid || auxiliary.function == FTS_RANK)
        return SDB_OK;
    if (call->rowid) rowid = call->rowid->i; /* an UPDATE may have changed it */
    if (auxiliary.function == FTS_RANK) {
        const struct value *operand = call->args[1]->type == VALUE_NULL ? NULL : call->args[1];
        struct fts_rank rank;

        TRY(sdb__fts_rank_of(table, call->txn, operand, arena, &rank));
        TRY(sdb__fts_rank_call(table, &rank, arena, &auxiliary));
    }
    TRY(sdb__fts_match_acquire(table, call->call->run, descriptor, call->follows_writes,
                               &state->match));
    return sdb__fts_evaluate(state->match, &auxiliary, rowid, arena, out);
}

sdb_status sdb__fts_call(struct instance *instance, const struct method_call *call,
                         struct value *out)
{
    const enum fts_function function = ((const struct fts_definition *)call->function)->function;
    struct call_state *state;

    *out = value_null();
    if (!*call->state) *call->state = sdb__mem_zalloc(instance->allocator, 1, sizeof *state);
    state = *call->state;
    if (!state) return SDB_NOMEM;
    if (function != FTS_NO_FUNCTION && function != FTS_DESCRIBE && function != FTS_COMBINE)
        return call_auxiliary(instance->self, call, state, out);
    if (!call->rowid) return SDB_OK;
    if (function == FTS_COMBINE) return call_combine(instance->self, call, &state->descriptor, out);
    return function == FTS_DESCRIBE ? call_describe(instance->self, call, state, out)
                                    : call_match(instance->self, call, state, out);
}

void sdb__fts_free_call_state(struct instance *instance, void *state)
{
    struct call_state *self = state;

    if (!self) return;
    sdb__fts_match_release(self->match);
    sdb__buffer_done(instance->allocator, &self->descriptor);
    sdb__mem_free(instance->allocator, self);
}
