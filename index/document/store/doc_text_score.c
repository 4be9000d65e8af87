/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_text_score.c: scores a document by tokenizing its indexed strings again.
 *
 * A term that occurs k times among the n tokens of a string adds (1 - 2^-k) * (1 + k / n) times the
 * weight of the field, and a tenth more if it is the whole string.
 */
#include "index/document/store/doc_text_score.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <sdb/table.h>

#include "index/inverted/search/text_api.h"

struct scored_term {
    struct scored_term *next_found;
    int count;
};

struct doc_text_scorer {
    struct arena arena;
    const struct doc_index *index;
    sdb_text *text;
    struct tokenizer *tokenizer;
    sdb_table *terms;
    double weight, score;
    sdb_status status;
};

struct scored_string {
    const sdb_table *terms;
    sdb_slice text;
    struct scored_term *found;
    unsigned tokens;
    bool is_one_term;
};

static sdb_status add_scored_term(void *context, const struct text_token *token)
{
    struct doc_text_scorer *scorer = context;
    struct scored_term *term = sdb__arena_alloc(&scorer->arena, sizeof *term);

    if (!term) return FAIL(SDB_NOMEM, "out of memory in $text");
    *term = (struct scored_term){NULL, 0};
    return sdb_table_put(scorer->terms, (sdb_slice){token->text, token->size}, term, NULL);
}

sdb_status sdb__text_scorer_new(struct doc_collection *c, sdb_slice words,
                                struct doc_text_scorer **out)
{
    struct doc_text_scorer *scorer = sdb__mem_alloc(c->allocator, sizeof *scorer);
    sdb_status status;

    assert(c->catalog->text);
    if (!scorer) return FAIL(SDB_NOMEM, "out of memory in $text");
    *scorer = (struct doc_text_scorer){.arena.allocator = c->allocator,
                                       .index = c->catalog->text_index, .text = c->catalog->text};
    status = sdb_table_new(c->allocator, &scorer->terms);
    if (status == SDB_OK) status = sdb__text_api_borrow_tokenizer(scorer->text, &scorer->tokenizer);
    if (status == SDB_OK)
        status = sdb__tokenizer_run(scorer->tokenizer, TOKENIZE_QUERY, words.data, words.size,
                                    add_scored_term, scorer);
    if (status == SDB_OK) *out = scorer;
    else sdb__text_scorer_free(scorer);
    return status;
}

void sdb__text_scorer_free(struct doc_text_scorer *scorer)
{
    const sdb_allocator *allocator = scorer ? scorer->arena.allocator : NULL;

    if (!scorer) return;
    if (scorer->tokenizer) sdb__text_api_return_tokenizer(scorer->text, scorer->tokenizer);
    sdb_table_free(scorer->terms);
    sdb__arena_done(&scorer->arena);
    sdb__mem_free(allocator, scorer);
}

static sdb_status count_scored_token(void *context, const struct text_token *token)
{
    struct scored_string *s = context;
    struct scored_term *term = sdb_table_get(s->terms, (sdb_slice){token->text, token->size});

    s->tokens += !token->colocated || !s->tokens;
    if (!term || term->count++) return SDB_OK;
    term->next_found = s->found;
    s->found = term;
    s->is_one_term |= token->size == s->text.size &&
                      ascii_ncasecmp(s->text.data, (const char *)token->text, token->size) == 0;
    return SDB_OK;
}

static void score_strings(struct doc_text_scorer *scorer, doc_ref v, bool enters_objects)
{
    struct scored_string s = {.terms = scorer->terms};

    for (struct doc_iter it = doc_iterate(v); (enters_objects || !it.has_names) && doc_next(&it);)
        score_strings(scorer, it.value, enters_objects);
    if (!doc_is_string(v) || scorer->status != SDB_OK) return;
    s.text = doc_payload(v);
    scorer->status = sdb__tokenizer_run(scorer->tokenizer, TOKENIZE_DOCUMENT, s.text.data,
                                        s.text.size, count_scored_token, &s);
    for (struct scored_term *term = s.found; term; term = term->next_found) {
        scorer->score += scorer->weight * (1 - ldexp(1, -term->count)) *
                         (1 + (double)term->count / s.tokens) * (s.is_one_term ? 1.1 : 1);
        term->count = 0;
    }
}

static bool score_field(void *scorer, doc_ref v, bool is_element)
{
    (void)is_element;
    score_strings(scorer, v, false);
    return false;
}

sdb_status sdb__text_scorer_run(struct doc_text_scorer *scorer, doc_ref document, double *out_score)
{
    scorer->score = 0;
    for (unsigned i = 0; i < scorer->index->field_count; i++) {
        const struct doc_path *path = &scorer->index->fields[i].path;

        scorer->weight = scorer->index->weights[i];
        if (path->count) (void)sdb__doc_walk(document, path, 0, score_field, scorer);
        else score_strings(scorer, document, true);
    }
    *out_score = fmax(scorer->score, DBL_MIN); /* 0 stands for no score */
    return scorer->status;
}
