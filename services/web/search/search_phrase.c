/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_phrase.c: rules out a phrase that spans two values, such as the items of an array.
 *
 * The index has all values of a column at consecutive positions. A column with several values is
 * therefore tokenized again, up to the first instance of the phrase that lies within one.
 * The attributes say which columns those are, so most matches need no look at the document.
 */
#include <assert.h>

#include "services/web/search/search_query.h"

struct phrase_walk {
    const struct text_instance *instance, *last_instance; /* of one column */
    const size_t *end, *last_end;                         /* of the current value, and the last */
    uint32_t term_count, positions, value_start;
    bool holds;
};

static sdb_status check_phrase_token(void *context, const struct text_token *token)
{
    struct phrase_walk *w = context;

    if (token->colocated && w->positions) return SDB_OK;
    for (; w->end < w->last_end && token->start >= *w->end; w->end++) w->value_start = w->positions;
    w->positions++;
    if (w->positions < w->instance->position + w->term_count) return SDB_OK;
    w->holds = w->instance->position >= w->value_start && token->end <= *w->end;
    return w->holds || w->instance++ == w->last_instance ? SDB_END : SDB_OK;
}

static sdb_status check_phrase_column(struct query_run *run, struct json document,
                                      struct phrase_walk *w)
{
    const struct buffer *ends = &run->scratch.buffer;
    sdb_slice text;
    const sdb_status status =
        sdb__site_column_values(run->index, document, w->instance->column, &text, &run->scratch);

    TRY(ok_if_missing(status));
    w->holds = status == SDB_END || ends->size <= sizeof *w->end;
    if (w->holds) return SDB_OK;
    w->end = (const size_t *)(const void *)ends->data;
    w->last_end = w->end + ends->size / sizeof *w->end - 1;
    TRY(sdb__site_poll(run->index));
    return ok_if_missing(sdb__tokenizer_run(run->stemmer, TOKENIZE_DOCUMENT, text.data, text.size,
                                            check_phrase_token, w));
}

sdb_status sdb__site_verify_phrase(struct query_run *run, struct text_search *search,
                                   uint32_t term_count, uint64_t rowid, bool *out_holds)
{
    const struct text_instance *instances;
    struct json document;
    sdb_slice id, attributes;
    uint32_t multivalued;
    size_t count;

    assert(term_count > 1);
    *out_holds = true;
    TRY(sdb__site_get(run->txn, run->index, RECORD_ATTRIBUTES, rowid, &attributes));
    multivalued = sdb__fields_multivalued(attributes);
    if (!multivalued) return SDB_OK;
    TRY(sdb__text_search_instances(search, &instances, &count));
    for (size_t i = 0; i < count; i++) {
        if (instances[i].column >= run->index->options.field_count)
            return FAIL(SDB_CORRUPT, "the search index %s has damaged positions", run->index->name);
        if (!(multivalued >> instances[i].column & 1)) return SDB_OK;
    }
    *out_holds = false;
    TRY(sdb__site_load(run->txn, run->index, rowid, &id, &document));
    for (size_t i = 0; i < count && !*out_holds; i++) {
        struct phrase_walk walk = {.instance = &instances[i], .term_count = term_count};

        while (i + 1 < count && instances[i + 1].column == instances[i].column) i++;
        walk.last_instance = &instances[i];
        TRY(check_phrase_column(run, document, &walk));
        *out_holds = walk.holds;
    }
    return SDB_OK;
}
