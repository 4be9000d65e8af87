/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_query.c: runs queries and completes words.
 *
 * A query visits every match, so totals, facets and the order are exact. It reads the attributes of
 * a match only if a filter, facet or sort needs them, or if the largest boost could lift it onto
 * the page.
 */
#include "services/web/search/search_query.h"

#include <inttypes.h>
#include <math.h>

#include "engine/base/clock.h"
#include "services/web/search/search_vector.h"

enum { HOUR_S = 3600, DAY_S = 86400, COMPLETIONS_TRIED = 50 };

/* ---- ranking ------------------------------------------------------------------------------ */

/* The text matches that can reach the page. Fusion may need as many more as it has neighbors. */
static size_t hit_window(const struct query_run *run)
{
    const struct query_parameters *p = &run->parameters;

    return p->offset + p->limit + (p->vector ? p->neighbors : 0);
}

/* Keeps the window and one more hit, which later matches must beat. */
static void keep_best(struct query_run *run)
{
    const size_t window = hit_window(run);

    sdb__site_sort_hits(run->hits, run->hit_count);
    if (run->hit_count <= window) return;
    run->cutoff = window + 1;
    sdb__site_drop_hits(run, run->cutoff);
}

static bool misses_page(const struct query_run *run, const struct ranked_hit *hit)
{
    return run->cutoff && sdb__site_compare_hits(hit, &run->hits[run->cutoff - 1]) > 0;
}

/* Whether a match misses the page even with all exact words and the largest boosts. */
static bool is_hopeless(const struct query_run *run, struct ranked_hit hit, double max_boost)
{
    if (run->has_alternatives) hit.score += EXACT_BONUS * hit.score;
    else hit.exact_words = (uint32_t)run->exact_count;
    hit.score *= max_boost;
    return misses_page(run, &hit);
}

static double boost(const struct query_run *run, double date, double rank)
{
    const struct index_options *options = &run->index->options;
    const double age_days = fmax((double)run->now - date, 0) / DAY_S;

    return 1 + options->pagerank * rank / (rank + RANK_UNIT) +
           (date != 0 ? options->recency * exp2(-age_days / options->half_life_days) : 0);
}

static sdb_status consider(struct query_run *run, struct ranked_hit hit, sdb_slice attributes)
{
    const uint8_t *header = attributes.data;
    double date, factor;

    if (attributes.size < ATTRIBUTES_HEADER)
        return FAIL(SDB_CORRUPT, "the search index %s has damaged attributes", run->index->name);
    date = (double)(int64_t)get_u64(header);
    factor = boost(run, date, (double)get_u64(header + 8));
    TRY(sdb__field_reader_load(&run->fields, hit.rowid,
                               (sdb_slice){header + ATTRIBUTES_HEADER,
                                           attributes.size - ATTRIBUTES_HEADER}));
    run->unfiltered++;
    if (!sdb__site_passes_filters(run, date)) return SDB_OK;
    run->total++;
    TRY(sdb__site_count_facets(run));
    TRY(sdb__site_find_keys(run, date, &hit));
    if (is_hopeless(run, hit, factor)) return SDB_OK;
    TRY(sdb__mem_reserve(run->index->allocator, &run->hits, &run->hit_capacity, run->hit_count + 1,
                         sizeof hit));
    TRY(sdb__site_keep_keys(run, &hit));
    run->hits[run->hit_count++] = hit;
    TRY(sdb__site_rank_exact(run, &run->hits[run->hit_count - 1]));
    run->hits[run->hit_count - 1].score *= factor;
    if (run->hit_count > 2 * hit_window(run) + 16) keep_best(run);
    return SDB_OK;
}

static sdb_status consider_any(void *run, uint64_t rowid, sdb_slice attributes)
{
    return consider(run, (struct ranked_hit){.score = 1, .rowid = rowid}, attributes);
}

static sdb_status poll_search(void *index, size_t memory_bytes)
{
    (void)memory_bytes;
    return sdb__site_poll(index);
}

static void close_search(struct query_run *run)
{
    sdb__site_close_probes(run);
    sdb__text_query_free(run->whole_query);
    run->whole_query = NULL;
    sdb__text_search_close(run->search);
    sdb__text_query_free(run->query);
    run->search = NULL;
    run->query = NULL;
}

static sdb_status open_search(struct query_run *run, const char *text)
{
    struct text_search_options options = TEXT_SEARCH_OPTIONS_INIT;
    sdb_search *index = run->index;

    close_search(run);
    TRY(sdb__site_parse(run, text));
    options.allocator = index->allocator;
    options.ranking = (struct text_ranking){TEXT_FORMULA_BM25, index->options.weights,
                                            index->options.field_count};
    options.poll = poll_search;
    options.context = index;
    return sdb__text_search_open(run->text_reader, run->query, &options, &run->search);
}

static sdb_status collect(struct query_run *run, const char *text)
{
    const double max_boost = 1 + run->index->options.pagerank + run->index->options.recency;
    sdb_status status;
    int64_t rowid;

    if (!text[strspn(text, " *")])
        return sdb__site_scan(run->txn, run->index, RECORD_ATTRIBUTES, consider_any, run);
    TRY(open_search(run, text));
    TRY(sdb__site_open_checks(run));
    TRY(sdb__site_open_exact(run));
    while ((status = sdb__text_search_next(run->search, &rowid)) == SDB_OK) {
        struct ranked_hit hit = {.rowid = (uint64_t)rowid};
        sdb_slice attributes;
        bool matches;

        TRY(sdb__site_verify(run, hit.rowid, &matches));
        if (!matches) continue;
        sdb__site_note_text_match(run, hit.rowid);
        TRY(sdb__text_search_score(run->search, NULL, &hit.score));
        if (!run->parameters.name_count && is_hopeless(run, hit, max_boost)) {
            run->total++;
            continue;
        }
        TRY(sdb__site_get(run->txn, run->index, RECORD_ATTRIBUTES, hit.rowid, &attributes));
        TRY(consider(run, hit, attributes));
    }
    return ok_if_missing(status);
}

/* ---- replies ------------------------------------------------------------------------------ */

static sdb_status write_hits(struct query_run *run, struct text_writer *out)
{
    const struct query_parameters *p = &run->parameters;

    keep_best(run);
    sdb__site_drop_hits(run, p->offset + p->limit);
    write_text(out, ",\"hits\":[");
    for (size_t i = p->offset; i < run->hit_count; i++) {
        const struct ranked_hit *hit = &run->hits[i];

        TRY(sdb__site_poll(run->index));
        write_text(out, i > p->offset ? ",{" : "{");
        TRY(sdb__site_write_hit(run, hit->rowid));
        sdb__site_write_order(hit, out);
        write_text(out, "}");
    }
    write_text(out, "]");
    return SDB_OK;
}

static sdb_status answer_query(struct query_run *run, struct text_writer *out)
{
    const struct query_parameters *p = &run->parameters;
    const char *text = p->text;
    const bool has_text = !p->vector || text[strspn(text, " *")];
    const bool is_strict = query_is_strict(p, run->index);
    uint64_t unknown = 0;

    if (p->vector) TRY(sdb__site_find_neighbors(run));
    if (has_text) TRY(collect(run, text));
    if (has_text && !run->total && p->corrects_typos) TRY(sdb__site_respell(run, p->text, &text));
    if (strcmp(text, p->text) != 0) TRY(collect(run, text));
    if (!run->total) text = p->text;
    if (p->vector) {
        keep_best(run);
        TRY(sdb__site_fuse(run, has_text));
    }
    TRY(sdb__site_check_fields(run));
    if (is_strict || p->unknown_members == UNKNOWN_REPORTED)
        TRY(sdb__site_find_unknown(run, &unknown));
    if (is_strict) TRY(sdb__site_refuse_unknown(p, unknown));
    sdb__write_format(out, "{\"total\":%" PRIu64, run->total);
    if (text != p->text) {
        write_text(out, ",\"corrected\":");
        write_cstring(out, text);
    }
    TRY(write_hits(run, out));
    if (run->unfiltered) sdb__site_write_names(p, "absent", ~run->fields.present, out);
    sdb__site_write_names(p, "unknown", unknown, out);
    for (size_t i = 0; i < p->facet_count; i++) {
        write_text(out, i ? "," : ",\"facets\":{");
        sdb__write_string(out, p->facets[i].data, p->facets[i].size);
        write_text(out, ":");
        sdb__tally_write(&run->facets[i], p->facet_limit, out);
    }
    write_text(out, p->facet_count ? "}}" : "}");
    return SDB_OK;
}

struct last_word {
    char pattern[QUERY_WORD_BYTES];
    size_t size, start, end;
};

static sdb_status note_word(void *context, const struct text_token *token)
{
    struct last_word *last = context;

    *last = (struct last_word){.start = token->start, .end = token->end};
    if (token->size >= QUERY_WORD_BYTES) return SDB_OK;
    memcpy(last->pattern, token->text, token->size);
    last->pattern[token->size] = '*';
    last->size = token->size + 1;
    return SDB_OK;
}

/* Counts the matches of the open search. It may stop at `max`. */
static sdb_status count_matches(struct query_run *run, uint64_t max, uint64_t *out_count)
{
    sdb_status status = SDB_OK;
    int64_t rowid;
    bool matches;

    if (!run->has_phrases) return sdb__text_search_count(run->search, out_count);
    TRY(sdb__site_open_checks(run));
    *out_count = 0;
    while (*out_count < max && (status = sdb__text_search_next(run->search, &rowid)) == SDB_OK) {
        TRY(sdb__site_verify(run, (uint64_t)rowid, &matches));
        *out_count += matches;
    }
    return ok_if_missing(status);
}

/* After other words, a completion counts only as far as the whole query has matches. */
static sdb_status answer_suggestion(struct query_run *run, struct text_writer *out)
{
    struct tally *words = &run->facets[0], *queries = &run->facets[1];
    char text[QUERY_BYTES_MAX + QUERY_WORD_BYTES + 1];
    const size_t size = strlen(run->parameters.text);
    struct last_word last = {0};

    memcpy(text, run->parameters.text, size + 1);
    TRY(sdb__tokenizer_run(run->splitter, TOKENIZE_QUERY, text, size, note_word, &last));
    if (last.size && last.end == size)
        TRY(sdb__site_find_words(run, (sdb_slice){last.pattern, last.size}, 0, words));
    sdb__tally_sort(words);
    for (size_t i = 0; last.start && i < words->count && i < COMPLETIONS_TRIED; i++) {
        const struct tally_item *word = words->items[i];
        uint64_t count;

        memcpy(text + last.start, word->text.data, word->text.size);
        text[last.start + word->text.size] = '\0';
        TRY(open_search(run, text));
        TRY(count_matches(run, word->count, &count));
        if (count > word->count) count = word->count; /* a rare form of a common stem */
        if (count) TRY(sdb__tally_add(queries, text_slice(text), count, 0));
    }
    write_text(out, "{\"suggestions\":");
    sdb__tally_write(last.start ? queries : words, run->parameters.limit, out);
    write_text(out, "}");
    return SDB_OK;
}

struct query_call {
    sdb_search *index;
    const char *text, *parameters;
    sdb_status (*answer)(struct query_run *run, struct text_writer *out);
};

static sdb_status begin_run(struct query_run *run, const struct query_call *call)
{
    sdb_search *index = run->index;

    /* Ages change once an hour, so that the pages of one result fit together. */
    run->now = (int64_t)(sdb__clock_unix_ms() / 1000 / HOUR_S + 1) * HOUR_S;
    for (size_t i = 0; i < QUERY_FACETS_MAX; i++) run->facets[i].arena.allocator = index->allocator;
    TRY(sdb__site_parameters(call->text, call->parameters, &run->arena, &run->parameters));
    run->fields.names = run->parameters.names;
    run->fields.name_count = run->parameters.name_count;
    TRY(sdb__text_api_borrow_tokenizer(index->text, &run->stemmer));
    TRY(sdb__tokenizer_parse(index->allocator, NULL,
                             "unicode61 remove_diacritics 0 tokenchars '*?'", &run->splitter));
    return sdb__text_api_read(run->txn, index->text, &run->text_reader);
}

static sdb_status run_call(sdb_txn *txn, void *context)
{
    const struct query_call *call = context;
    sdb_search *index = call->index;
    struct query_run run = {index, txn, .arena.allocator = index->allocator,
                            .fields = {.index = index, .txn = txn},
                            .key_arena.allocator = index->allocator,
                            .characters.remove_diacritics = 2,
                            .scratch.allocator = index->allocator};
    sdb_status status = begin_run(&run, call);

    if (status == SDB_OK) status = call->answer(&run, &index->reply);
    close_search(&run);
    sdb__inv_reader_close(run.text_reader);
    sdb__inv_reader_close(run.word_reader);
    if (run.stemmer) sdb__text_api_return_tokenizer(index->text, run.stemmer);
    sdb__tokenizer_free(run.splitter);
    for (size_t i = 0; i < QUERY_FACETS_MAX; i++) sdb__tally_done(&run.facets[i]);
    sdb__site_drop_hits(&run, 0);
    sdb__mem_free(index->allocator, run.hits);
    sdb__field_reader_done(&run.fields);
    sdb__mem_free(index->allocator, run.characters.entries);
    sdb__arena_done(&run.key_arena);
    writer_done(&run.scratch);
    sdb__arena_done(&run.arena);
    return status;
}

sdb_status sdb_search_query(sdb_search *index, const char *text, const char *parameters,
                            sdb_slice *out_reply)
{
    struct query_call call = {index, text, parameters, answer_query};

    return sdb__site_reply(index, run_call, &call, out_reply);
}

sdb_status sdb_search_suggest(sdb_search *index, const char *text, const char *parameters,
                              sdb_slice *out_reply)
{
    struct query_call call = {index, text, parameters, answer_suggestion};

    return sdb__site_reply(index, run_call, &call, out_reply);
}
