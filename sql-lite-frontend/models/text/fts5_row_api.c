/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts5_row_api.c: Fts5ExtensionApi, by which a program's auxiliary function reads the current row
 * (sqlite.org/fts5.html, section 7.2). What it returns is valid until the function returns.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/own.h"
#include "sql-lite-frontend/models/text/fts5_registry.h"

struct fts5_row {
    const struct fts5_row_api *api;
    const struct fts5_entry *entry;
    struct fts_match *match;
    int64_t rowid;
    struct arena arena;
    /* These are loaded on first use. */
    sdb_slice *texts;
    const char *const *locales;
    const struct text_instance *instances;
    size_t instance_count;
    struct buffer tokens; /* a struct row_token for each token of one column, in order */
    uint32_t token_column;
    bool has_tokens;
};

struct row_token {
    uint32_t position, size;
    const char *text;
};

static void row_done(struct fts5_row *row)
{
    sdb__buffer_done(row->arena.allocator, &row->tokens);
    sdb__arena_done(&row->arena);
}

/* ---- the table and the query -------------------------------------------------------------- */

static void *api_user_data(struct fts5_row *row)
{
    return row->entry->context;
}

static int api_column_count(struct fts5_row *row)
{
    return (int)row->match->table->config.column_count;
}

static int api_row_count(struct fts5_row *row, long long *out)
{
    *out = (long long)row->match->reader->doc_count;
    return FTS5_OK;
}

static int api_column_total_size(struct fts5_row *row, int column, long long *out)
{
    const struct inv_reader *reader = row->match->reader;

    *out = 0;
    if (column >= api_column_count(row)) return FTS5_RANGE;
    *out = (long long)(column < 0 ? reader->token_count : reader->column_tokens[column]);
    return FTS5_OK;
}

/* A tokenizer is not reentrant. If the callback needs one too, the table creates another. */
static int run_table_tokenizer(struct fts5_row *row, int flags, const char *text, int size,
                               const char *locale, int locale_size, void *context,
                               fts5_token_fn emit)
{
    struct fts_table *table = row->match->table;
    struct tokenizer *tokenizer;
    int code = sdb__fts5_code(sdb__fts_tokenizer(table, &tokenizer));

    if (code != FTS5_OK) return code;
    table->tokenizer = NULL;
    code = sdb__fts5_builtin_tokenizer.tokenize(tokenizer, context, flags, text, size, locale,
                                                locale_size, emit);
    sdb__tokenizer_free(table->tokenizer);
    table->tokenizer = tokenizer;
    return code;
}

static int api_tokenize_v2(struct fts5_row *row, const char *text, int size, const char *locale,
                           int locale_size, void *context, fts5_token_fn emit)
{
    return run_table_tokenizer(row, TOKENIZE_AUX, text, size, locale, locale_size, context, emit);
}

static int api_tokenize(struct fts5_row *row, const char *text, int size, void *context,
                        fts5_token_fn emit)
{
    return api_tokenize_v2(row, text, size, NULL, 0, context, emit);
}

static int api_phrase_count(struct fts5_row *row)
{
    return row->match->query ? (int)row->match->query->phrase_count : 0;
}

static bool is_phrase_number(struct fts5_row *row, int phrase)
{
    return phrase >= 0 && phrase < api_phrase_count(row);
}

static int api_phrase_size(struct fts5_row *row, int phrase)
{
    return is_phrase_number(row, phrase) ? (int)row->match->query->phrases[phrase]->term_count : 0;
}

static int api_query_token(struct fts5_row *row, int phrase, int token, const char **out_text,
                           int *out_size)
{
    const struct text_term *term;

    *out_text = NULL;
    *out_size = 0;
    if (token < 0 || token >= api_phrase_size(row, phrase)) return FTS5_RANGE;
    term = &row->match->query->phrases[phrase]->terms[token];
    *out_text = (const char *)term->text;
    *out_size = (int)term->size;
    return FTS5_OK;
}

static int api_query_phrase(struct fts5_row *row, int phrase, void *context, fts5_row_fn visit)
{
    struct fts_range rest = FTS_ALL_ROWS;
    struct fts_match *part = NULL;
    int code;

    if (!is_phrase_number(row, phrase)) return FTS5_RANGE;
    code = sdb__fts5_code(
        sdb__fts_match_part(row->match, &row->match->query->phrases[phrase], 1, &part));
    while (code == FTS5_OK) {
        struct fts5_row found = {row->api, row->entry, part,
                                 .arena.allocator = row->arena.allocator};

        code = sdb__fts5_code(sdb__fts_match_take(part, &rest, &found.rowid));
        if (code == FTS5_OK) code = visit(row->api, &found, context);
        row_done(&found);
    }
    sdb__fts_match_release(part);
    return code == FTS5_DONE ? FTS5_OK : code;
}

static int api_set_auxdata(struct fts5_row *row, void *data, void (*destroy)(void *))
{
    struct fts_attachment *slot = sdb__fts_match_attachment(row->match, row->entry);

    if (!slot) {
        if (destroy) destroy(data);
        return FTS5_NOMEM;
    }
    if (slot->destroy) slot->destroy(slot->data);
    slot->data = data;
    slot->destroy = destroy;
    return FTS5_OK;
}

static void *api_get_auxdata(struct fts5_row *row, int clears)
{
    struct fts_attachment *slot = sdb__fts_match_attachment(row->match, row->entry);
    void *data = slot ? slot->data : NULL;

    if (slot && clears) {
        slot->data = NULL;
        slot->destroy = NULL;
    }
    return data;
}

/* ---- the row ------------------------------------------------------------------------------ */

static long long api_rowid(struct fts5_row *row)
{
    return row->rowid;
}

/* As in FTS5, each text ends with a NUL. */
static sdb_status load_row_texts(struct fts5_row *row)
{
    sdb_slice *texts;

    TRY(sdb__fts_read_texts(row->match, row->rowid, -1, &row->arena, &texts));
    for (int i = 0; i < api_column_count(row); i++) {
        if (!texts[i].data) continue;
        texts[i].data = sdb__string_keep(&row->arena, texts[i].data, texts[i].size);
        if (!texts[i].data) return SDB_NOMEM;
    }
    row->texts = texts;
    return SDB_OK;
}

static int api_column_text(struct fts5_row *row, int column, const char **out_text, int *out_size)
{
    sdb_status status;

    *out_text = NULL;
    *out_size = 0;
    if (!fts_is_text_column(row->match->table, column)) return FTS5_RANGE;
    status = row->texts ? SDB_OK : load_row_texts(row);
    if (status != SDB_OK) return sdb__fts5_code(status);
    *out_text = row->texts[column].data;
    *out_size = (int)row->texts[column].size;
    return FTS5_OK;
}

static int api_column_locale(struct fts5_row *row, int column, const char **out_locale,
                             int *out_size)
{
    *out_locale = NULL;
    *out_size = 0;
    if (!fts_is_text_column(row->match->table, column)) return FTS5_RANGE;
    if (!row->locales) {
        const char *const *locales;
        const sdb_status status =
            sdb__fts_read_locales(row->match, row->rowid, &row->arena, &locales);

        if (status != SDB_OK) return sdb__fts5_code(status);
        row->locales = locales;
    }
    *out_locale = row->locales[column];
    if (*out_locale) *out_size = (int)strlen(*out_locale);
    return FTS5_OK;
}

static int api_column_size(struct fts5_row *row, int column, int *out)
{
    *out = 0;
    if (column >= api_column_count(row)) return FTS5_RANGE;
    *out = (int)sdb__fts_row_tokens(row->match->reader, row->rowid, column);
    return FTS5_OK;
}

/* ---- phrase instances --------------------------------------------------------------------- */

static int load_row_instances(struct fts5_row *row)
{
    if (row->instances) return FTS5_OK;
    return sdb__fts5_code(
        sdb__fts_match_instances(row->match, row->rowid, &row->instances, &row->instance_count));
}

static int api_instance_count(struct fts5_row *row, int *out)
{
    const int code = load_row_instances(row);

    *out = (int)row->instance_count;
    return code;
}

static int api_instance(struct fts5_row *row, int number, int *out_phrase, int *out_column,
                        int *out_offset)
{
    const int code = load_row_instances(row);

    if (code != FTS5_OK) return code;
    if (number < 0 || (size_t)number >= row->instance_count) return FTS5_RANGE;
    *out_phrase = (int)row->instances[number].phrase;
    *out_column = (int)row->instances[number].column;
    *out_offset = (int)row->instances[number].position;
    return FTS5_OK;
}

static void skip_to_phrase(struct fts5_iterator *it, uint32_t phrase)
{
    while (it->at != it->end && it->at->phrase != phrase) it->at++;
}

static int start_iterator(struct fts5_row *row, int phrase, struct fts5_iterator *it)
{
    const int code = is_phrase_number(row, phrase) ? load_row_instances(row) : FTS5_RANGE;

    *it = (struct fts5_iterator){NULL, NULL};
    if (code != FTS5_OK || !row->instance_count) return code;
    *it = (struct fts5_iterator){row->instances, row->instances + row->instance_count};
    skip_to_phrase(it, (uint32_t)phrase);
    return FTS5_OK;
}

static void api_phrase_next(struct fts5_row *row, struct fts5_iterator *it, int *out_column,
                            int *out_offset)
{
    const struct text_instance *instance = it->at;

    (void)row;
    *out_column = *out_offset = -1;
    if (instance == it->end) return;
    *out_column = (int)instance->column;
    *out_offset = (int)instance->position;
    it->at++;
    skip_to_phrase(it, instance->phrase);
}

static int api_phrase_first(struct fts5_row *row, int phrase, struct fts5_iterator *it,
                            int *out_column, int *out_offset)
{
    const int code = start_iterator(row, phrase, it);

    api_phrase_next(row, it, out_column, out_offset);
    return code;
}

static void api_phrase_next_column(struct fts5_row *row, struct fts5_iterator *it, int *out_column)
{
    int offset;

    do {
        api_phrase_next(row, it, out_column, &offset);
    } while (it->at != it->end && (int)it->at->column == *out_column);
}

static int api_phrase_first_column(struct fts5_row *row, int phrase, struct fts5_iterator *it,
                                   int *out_column)
{
    const int code = start_iterator(row, phrase, it);

    api_phrase_next_column(row, it, out_column);
    return code;
}

/* ---- the tokens of an instance, which are found by tokenizing its column again ------------- */

static int keep_row_token(void *context, int flags, const char *text, int size, int start, int end)
{
    struct fts5_row *row = context;
    const size_t count = row->tokens.size / sizeof(struct row_token);
    const struct row_token *kept = (const void *)row->tokens.data;
    struct row_token token = {.size = (uint32_t)size,
                              .text = sdb__string_keep(&row->arena, text, (size_t)size)};

    (void)start;
    (void)end;
    if (!token.text) return FTS5_NOMEM;
    if (count) token.position = kept[count - 1].position + !(flags & FTS5_COLOCATED);
    return sdb__fts5_code(
        sdb__buffer_append(row->arena.allocator, &row->tokens, &token, sizeof token));
}

static int load_row_tokens(struct fts5_row *row, uint32_t column)
{
    const char *text, *locale;
    int size, locale_size, code;

    if (row->has_tokens && row->token_column == column) return FTS5_OK;
    row->tokens.size = 0;
    code = api_column_text(row, (int)column, &text, &size);
    if (code == FTS5_OK) code = api_column_locale(row, (int)column, &locale, &locale_size);
    if (code == FTS5_OK)
        code = run_table_tokenizer(row, TOKENIZE_DOCUMENT, text, size, locale, locale_size, row,
                                   keep_row_token);
    row->token_column = column;
    row->has_tokens = code == FTS5_OK;
    return code;
}

/* A fuzzy term is taken to match. Bytes after a NUL are data that the tokenizer has added. */
static bool matches_term(const struct row_token *token, const struct text_term *term)
{
    for (; term; term = term->synonym) {
        const uint32_t rest = token->size - term->size;

        if (term->kind == TEXT_TERM_FUZZY) return true;
        if (token->size < term->size ||
            memcmp(token->text + (term->kind == TEXT_TERM_SUFFIX ? rest : 0), term->text,
                   term->size) != 0)
            continue;
        if (term->kind != TEXT_TERM_EXACT || !token->text[term->size]) return true;
    }
    return false;
}

static const struct row_token *find_row_token(const struct fts5_row *row, uint32_t position,
                                              const struct text_term *term)
{
    const struct row_token *tokens = (const void *)row->tokens.data;

    /* A token's index is never below its position. */
    for (size_t i = position; i < row->tokens.size / sizeof *tokens; i++) {
        if (tokens[i].position > position) break;
        if (tokens[i].position == position && matches_term(&tokens[i], term)) return &tokens[i];
    }
    return NULL;
}

static int api_instance_token(struct fts5_row *row, int number, int token, const char **out_text,
                              int *out_size)
{
    const struct text_term *term;
    const struct row_token *found;
    int phrase, column, offset, code = api_instance(row, number, &phrase, &column, &offset);

    *out_text = NULL;
    *out_size = 0;
    if (code != FTS5_OK) return code;
    if (token < 0 || token >= api_phrase_size(row, phrase)) return FTS5_RANGE;
    code = load_row_tokens(row, (uint32_t)column);
    if (code != FTS5_OK) return code;
    term = &row->match->query->phrases[phrase]->terms[token];
    found = find_row_token(row, (uint32_t)offset + (uint32_t)token, term);
    if (found) {
        *out_text = found->text;
        *out_size = (int)found->size;
        return FTS5_OK;
    }
    /* Without the text, only a term that can match nothing but itself tells the token. */
    if (term->kind != TEXT_TERM_EXACT || term->synonym) return FTS5_ERROR;
    return api_query_token(row, phrase, token, out_text, out_size);
}

/* ---- the call ----------------------------------------------------------------------------- */

sdb_status sdb__fts5_evaluate(struct fts_match *match, const struct fts_call *call, int64_t rowid,
                              struct arena *arena, struct value *out)
{
    static const struct fts5_row_api api = {
        FTS5_ROW_API_VERSION, api_user_data, api_column_count, api_row_count, api_column_total_size,
        api_tokenize, api_phrase_count, api_phrase_size, api_instance_count, api_instance,
        api_rowid, api_column_text, api_column_size, api_query_phrase, api_set_auxdata,
        api_get_auxdata, api_phrase_first, api_phrase_next, api_phrase_first_column,
        api_phrase_next_column, api_query_token, api_instance_token, api_column_locale,
        api_tokenize_v2};
    const struct fts5_entry *entry = (const struct fts5_entry *)call->definition;
    const struct fts5_host *host = &entry->registry->host;
    const struct instance *instance = match->table->instance;
    const struct call context = {.run = match->run, .arena = arena};
    struct sdb_call own = {.call = &context, .args = call->args, .count = call->arg_count};
    struct fts5_row row = {&api, entry, match, rowid, .arena.allocator = instance->allocator};
    struct fts5_invocation invocation = {entry->function, &api, &row};
    sdb_status status;

    if (!match->reader)
        TRY(sdb__fts_reader(match->table, instance_txn(instance, match->run), &match->reader));
    status = host->invoke(host->connection, &own, &invocation);
    row_done(&row);
    *out = own.out;
    return status == SDB_OK ? own.status : status;
}
