/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_exact.c: asks the index of words as written about a match that the index of stems found.
 *
 * That serves two ends. A match with the words as typed ranks above one with only their stems. And
 * a wildcard, which is searched as the stems of its words, must not match other words with those
 * stems: `organiza*` is searched as "organ", which "organic" has too.
 */
#include <assert.h>
#include <math.h>

#include "index/inverted/analysis/text_query_build.h"
#include "services/web/search/search_query.h"

/* A search that is asked about rowids in ascending order. */
struct rowid_probe {
    struct rowid_probe *next; /* in run->probes */
    struct text_query *query;
    struct text_search *search;
    int64_t rowid; /* the next match: -1 at first, and INT64_MAX after the last */
};

static sdb_status open_probe(struct query_run *run, const struct inv_reader *reader,
                             struct text_query *query, struct rowid_probe **out)
{
    struct text_search_options options = TEXT_SEARCH_OPTIONS_INIT;
    struct rowid_probe *probe = sdb__mem_alloc(run->index->allocator, sizeof *probe);

    if (!probe) {
        sdb__text_query_free(query);
        return SDB_NOMEM;
    }
    *probe = (struct rowid_probe){run->probes, query, NULL, -1};
    *out = run->probes = probe;
    options.allocator = run->index->allocator;
    options.ranking.formula = TEXT_FORMULA_BM25;
    return sdb__text_search_open(reader, query, &options, &probe->search);
}

/* The term and its synonyms must outlive the probe. */
static sdb_status open_term_probe(struct query_run *run, const struct inv_reader *reader,
                                  struct text_term *term, struct rowid_probe **out)
{
    const struct text_query_options options = {
        run->index->allocator, .column_count = run->index->text->index.column_count};
    struct query_builder builder;
    struct query_node *leaf = NULL;
    struct text_query *query;
    sdb_status status;

    TRY(sdb__query_builder_init(&builder, &options));
    status = sdb__query_builder_leaf(&builder, NULL, &leaf);
    if (status == SDB_OK)
        status = sdb__query_builder_add_phrase(
            &builder, leaf, &(struct text_phrase){.terms = term, .term_count = 1});
    TRY(sdb__query_builder_finish(&builder, status, leaf, &query));
    return open_probe(run, reader, query, out);
}

static sdb_status probe_has(struct rowid_probe *probe, uint64_t rowid, bool *out_has)
{
    if (probe->rowid < (int64_t)rowid) {
        const sdb_status status = sdb__text_search_seek(probe->search, (int64_t)rowid,
                                                        &probe->rowid);

        if (status == SDB_END) probe->rowid = INT64_MAX;
        else TRY(status);
    }
    *out_has = probe->rowid == (int64_t)rowid;
    return SDB_OK;
}

void sdb__site_close_probes(struct query_run *run)
{
    while (run->probes) {
        struct rowid_probe *probe = run->probes;

        run->probes = probe->next;
        sdb__text_search_close(probe->search);
        sdb__text_query_free(probe->query);
        sdb__mem_free(run->index->allocator, probe);
    }
    run->exact_count = 0;
    run->phrase_probes = NULL;
}

/* ---- words as typed ----------------------------------------------------------------------- */

static sdb_status stop_at_token(void *context, const struct text_token *token)
{
    (void)context;
    (void)token;
    return SDB_END;
}

static sdb_status add_exact_word(void *context, const struct text_token *token)
{
    struct query_run *run = context;
    struct text_term *term;
    const sdb_status status = sdb__tokenizer_run(run->stemmer, TOKENIZE_QUERY, token->text,
                                                 token->size, stop_at_token, NULL);

    if (status != SDB_END) return status; /* SDB_OK: a stop word */
    if (run->exact_count == QUERY_EXACT_MAX) return SDB_OK;
    term = sdb__arena_alloc(&run->arena, sizeof *term + token->size);
    if (!term) return SDB_NOMEM;
    *term = (struct text_term){.text = memcpy(term + 1, token->text, token->size),
                               .size = token->size};
    TRY(sdb__site_open_words(run));
    return open_term_probe(run, run->word_reader, term, &run->exact[run->exact_count++]);
}

sdb_status sdb__site_open_exact(struct query_run *run)
{
    assert(!run->exact_count);
    for (size_t i = 0; i < run->plain_count; i++)
        TRY(sdb__tokenizer_run(run->splitter, TOKENIZE_QUERY, run->plain[i].data,
                               run->plain[i].size, add_exact_word, run));
    return SDB_OK;
}

sdb_status sdb__site_rank_exact(struct query_run *run, struct ranked_hit *hit)
{
    double sum = 0;

    for (size_t i = 0; i < run->exact_count; i++) {
        double score = 0;
        bool has;

        TRY(probe_has(run->exact[i], hit->rowid, &has));
        if (has && run->has_alternatives)
            TRY(sdb__text_search_score(run->exact[i]->search, NULL, &score));
        hit->exact_words += has && !run->has_alternatives;
        sum += score;
    }
    hit->score += EXACT_BONUS * fmin(sum, hit->score);
    return SDB_OK;
}

/* ---- wildcards and phrases ---------------------------------------------------------------- */

sdb_status sdb__site_open_checks(struct query_run *run)
{
    const struct text_query *query = run->whole_query ? run->whole_query : run->query;
    const size_t size = query->phrase_count * sizeof(void *);

    if (!run->check_count && !run->has_phrases) return SDB_OK;
    run->phrase_probes = (struct rowid_probe **)sdb__arena_alloc(&run->arena, size + 1);
    if (!run->phrase_probes) return SDB_NOMEM;
    memset((void *)run->phrase_probes, 0, size);
    for (size_t i = 0; i < run->check_count; i++) {
        struct pattern_check *check = &run->checks[i];

        TRY(open_term_probe(run, run->word_reader, check->words, &check->word_probe));
        if (check->prefix.size)
            TRY(open_term_probe(run, run->text_reader, &check->prefix, &check->prefix_probe));
    }
    /* A match of a single phrase needs no second look at the stems. */
    for (uint32_t i = 0; query->phrase_count > 1 && i < query->phrase_count; i++) {
        struct text_query *part;

        if (query->phrases[i]->node->kind != TEXT_NODE_MATCH) continue;
        TRY(sdb__text_query_part(query, &query->phrases[i], 1, &part));
        TRY(open_probe(run, run->text_reader, part, &run->phrase_probes[i]));
    }
    return SDB_OK;
}

static sdb_status verify_leaf(struct query_run *run, const struct text_node *leaf, uint64_t rowid,
                              bool *out_holds)
{
    struct rowid_probe *probe = run->phrase_probes[leaf->phrases[0]->number];

    assert(leaf->phrase_count == 1);
    *out_holds = true;
    if (probe) TRY(probe_has(probe, rowid, out_holds));
    for (size_t i = 0; *out_holds && i < run->check_count; i++) {
        const struct pattern_check *check = &run->checks[i];

        if (check->leaf != leaf) continue;
        TRY(probe_has(check->word_probe, rowid, out_holds));
        if (!*out_holds && check->prefix.size)
            TRY(probe_has(check->prefix_probe, rowid, out_holds));
    }
    if (!*out_holds || leaf->phrases[0]->term_count < 2) return SDB_OK;
    return sdb__site_verify_phrase(run, probe ? probe->search : run->search,
                                   leaf->phrases[0]->term_count, rowid, out_holds);
}

static sdb_status verify_node(struct query_run *run, const struct text_node *node, uint64_t rowid,
                              bool *out_holds)
{
    *out_holds = false;
    if (node->kind == TEXT_NODE_MATCH) return verify_leaf(run, node, rowid, out_holds);
    for (uint32_t i = 0; i < node->child_count; i++) {
        TRY(verify_node(run, node->children[i], rowid, out_holds));
        if (node->kind == TEXT_NODE_NOT && i) *out_holds = !*out_holds;
        if (*out_holds == (node->kind == TEXT_NODE_OR)) break;
    }
    return SDB_OK;
}

sdb_status sdb__site_verify(struct query_run *run, uint64_t rowid, bool *out_matches)
{
    *out_matches = true;
    if (!run->check_count && !run->has_phrases) return SDB_OK;
    return verify_node(run, (run->whole_query ? run->whole_query : run->query)->root, rowid,
                       out_matches);
}
