/* SPDX-License-Identifier: Apache-2.0 */
/* text_api_search.c: the searches, highlights and snippets of <sdb/text.h>. */
#include <limits.h>
#include <math.h>
#include "engine/base/status.h"
#include "index/inverted/search/text_api.h"
#include "index/inverted/search/text_search.h"

enum { SNIPPET_WORDS_DEFAULT = 16 };

struct sdb_text_results {
    sdb_text *text;
    sdb_text_search_options options;
    struct text_query *query;
    struct inv_reader *reader;
    struct text_search *search;
    uint64_t returned;
    bool has_result;
    struct buffer marked;
};

static sdb_status check_options(const sdb_text *text, const sdb_text_search_options *options)
{
    if ((unsigned)options->syntax > SDB_TEXT_ALL_WORDS ||
        (unsigned)options->order > SDB_TEXT_BY_ID_DESC ||
        (unsigned)options->ranking > SDB_TEXT_TFIDF)
        return FAIL(SDB_INVALID, "unknown syntax, order or ranking in the full-text options");
    if (options->weight_count > text->index.column_count)
        return FAIL(SDB_INVALID, "got %zu weights for a full-text index with %u columns",
                    options->weight_count, text->index.column_count);
    for (size_t i = 0; i < options->weight_count; i++)
        if (!options->weights || !isfinite(options->weights[i]) || options->weights[i] < 0)
            return FAIL(SDB_INVALID, "the weight of column %zu must be finite and at least 0", i);
    return SDB_OK;
}

static sdb_status parse(sdb_text_results *results, const char *query)
{
    static const enum text_query_syntax syntaxes[] = {TEXT_SYNTAX_EXTENDED, TEXT_SYNTAX_ANY_WORDS,
                                                      TEXT_SYNTAX_ALL_WORDS};
    static const enum text_query_detail details[] = {
        TEXT_QUERY_DETAIL_FULL, TEXT_QUERY_DETAIL_COLUMN, TEXT_QUERY_DETAIL_NONE};
    sdb_text *text = results->text;
    struct text_query_options options = {.allocator = text->allocator,
                                         .column_names = text->columns,
                                         .column_count = text->index.column_count,
                                         .detail = details[text->options.detail],
                                         .syntax = syntaxes[results->options.syntax]};
    sdb_status status;

    TRY(sdb__text_api_borrow_tokenizer(text, &options.tokenizer));
    status = sdb__text_query_parse(&options, query, strlen(query), &results->query, NULL);
    sdb__text_api_return_tokenizer(text, options.tokenizer);
    return status;
}

static sdb_status poll_caller(void *context, size_t memory_bytes)
{
    const sdb_text_search_options *options = context;

    (void)memory_bytes;
    if (!options->progress(options->context, 0, 0)) return SDB_OK;
    return FAIL(SDB_CANCELLED, "the full-text search was cancelled");
}

static sdb_status start(sdb_txn *txn, sdb_text_results *results, const char *query,
                        const sdb_text_search_options *given)
{
    static const enum text_order orders[] = {TEXT_ORDER_RANK, TEXT_ORDER_ROWID,
                                             TEXT_ORDER_ROWID_DESC};
    static const enum text_formula formulas[] = {TEXT_FORMULA_BM25, TEXT_FORMULA_FTS5,
                                                 TEXT_FORMULA_TFIDF};
    struct text_search_options search = TEXT_SEARCH_OPTIONS_INIT;
    sdb_text_search_options *options = &results->options;

    TRY(sdb__text_api_options(given, options, sizeof *options));
    TRY(check_options(results->text, options));
    TRY(parse(results, query));
    TRY(sdb__text_api_read(txn, results->text, &results->reader));
    search.allocator = results->text->allocator;
    search.order = orders[options->order];
    search.ranking =
        (struct text_ranking){formulas[options->ranking], options->weights, options->weight_count};
    search.limit = options->limit;
    search.memory_max = options->memory_bytes;
    search.poll = options->progress ? poll_caller : NULL;
    search.context = options;
    return sdb__text_search_open(results->reader, results->query, &search, &results->search);
}

sdb_status sdb_text_search(sdb_txn *txn, sdb_text *text, const char *query,
                           const sdb_text_search_options *options, sdb_text_results **out_results)
{
    sdb_text_results *results;
    sdb_status status;

    if (!text || !query || !out_results)
        return FAIL(SDB_INVALID, "a full-text search needs an index, a query and an output");
    results = sdb__mem_zalloc(text->allocator, 1, sizeof *results);
    if (!results) return FAIL(SDB_NOMEM, "out of memory in a full-text query");
    results->text = text;
    status = start(txn, results, query, options);
    if (status == SDB_OK) *out_results = results;
    else sdb_text_results_close(results);
    return status;
}

void sdb_text_results_close(sdb_text_results *results)
{
    if (!results) return;
    sdb__text_search_close(results->search);
    sdb__inv_reader_close(results->reader);
    sdb__text_query_free(results->query);
    sdb__buffer_done(results->text->allocator, &results->marked);
    sdb__mem_free(results->text->allocator, results);
}

sdb_status sdb_text_next(sdb_text_results *results, int64_t *out_id, double *out_score)
{
    int64_t id;

    if (!results || !out_id) return FAIL(SDB_INVALID, "sdb_text_next needs results and an output");
    results->has_result = false;
    if (results->options.limit && results->returned == results->options.limit) return SDB_END;
    TRY(sdb__text_search_next(results->search, &id));
    if (out_score) TRY(sdb__text_search_score(results->search, NULL, out_score));
    results->returned++;
    results->has_result = true;
    *out_id = id;
    return SDB_OK;
}

sdb_status sdb_text_count(sdb_text_results *results, uint64_t *out_count)
{
    if (!results || !out_count)
        return FAIL(SDB_INVALID, "sdb_text_count needs results and an output");
    return sdb__text_search_count(results->search, out_count);
}

/* ---- highlights and snippets -------------------------------------------------------------- */

static sdb_status write_snippet(sdb_text_results *results, const struct text_highlight *highlight,
                                size_t column, sdb_slice original, const sdb_text_markup *markup)
{
    const sdb_allocator *allocator = results->text->allocator;
    sdb_slice *texts = sdb__mem_zalloc(allocator, results->query->column_count, sizeof *texts);
    unsigned words = markup->max_words ? markup->max_words : SNIPPET_WORDS_DEFAULT;
    sdb_status status;

    if (!texts) return FAIL(SDB_NOMEM, "out of memory in a full-text snippet");
    texts[column] = original;
    status = sdb__text_snippet(highlight, (int)column, texts,
                               markup->ellipsis ? markup->ellipsis : "...",
                               words < INT_MAX ? (int)words : INT_MAX, &results->marked, NULL);
    sdb__mem_free(allocator, texts);
    return status;
}

static sdb_status mark(sdb_text_results *results, size_t column, sdb_slice original,
                       const sdb_text_markup *given, bool is_snippet, sdb_slice *out_marked)
{
    struct text_highlight highlight = {0};
    sdb_text_markup markup;
    sdb_status status;

    if (!results || !out_marked || (original.size && !original.data))
        return FAIL(SDB_INVALID, "a highlight needs results, a text and an output");
    if (!results->has_result) return FAIL(SDB_INVALID, "there is no current result to highlight");
    if (column >= results->text->index.column_count)
        return FAIL(SDB_INVALID, "the full-text index has no column %zu", column);
    if (results->text->index.detail != INV_DETAIL_FULL)
        return FAIL(SDB_INVALID, "highlights need a full-text index with SDB_TEXT_POSITIONS");
    TRY(sdb__text_api_options(given, &markup, sizeof markup));
    TRY(sdb__text_search_instances(results->search, &highlight.instances,
                                   &highlight.instance_count));
    TRY(sdb__text_api_borrow_tokenizer(results->text, &highlight.tokenizer));
    highlight.allocator = results->text->allocator;
    highlight.query = results->query;
    highlight.open = markup.open ? markup.open : "<b>";
    highlight.close = markup.close ? markup.close : "</b>";
    highlight.escape_html = markup.escape_html != 0;
    if (!original.data) original.data = "";
    results->marked.size = 0;
    status = is_snippet
                 ? write_snippet(results, &highlight, column, original, &markup)
                 : sdb__text_highlight(&highlight, (uint32_t)column, original, &results->marked);
    sdb__text_api_return_tokenizer(results->text, highlight.tokenizer);
    TRY(status);
    TRY(sdb__buffer_append(highlight.allocator, &results->marked, "", 1));
    *out_marked = (sdb_slice){results->marked.data, results->marked.size - 1};
    return SDB_OK;
}

sdb_status sdb_text_highlight(sdb_text_results *results, size_t column, sdb_slice original,
                              const sdb_text_markup *markup, sdb_slice *out_marked)
{
    return mark(results, column, original, markup, false, out_marked);
}

sdb_status sdb_text_snippet(sdb_text_results *results, size_t column, sdb_slice original,
                            const sdb_text_markup *markup, sdb_slice *out_marked)
{
    return mark(results, column, original, markup, true, out_marked);
}
