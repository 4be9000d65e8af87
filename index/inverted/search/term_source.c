/* SPDX-License-Identifier: Apache-2.0 */
/*
 * term_source.c: dictionary lookups, and the expansion of prefix, suffix and fuzzy terms.
 *
 * An expansion reads one posting list at a time, so its memory depends on the number of matching
 * documents, and the number of terms needs no limit. A prefix reads one range of the dictionary, a
 * fuzzy term skips through it (levenshtein.c), and a suffix reads all of it.
 *
 * Postings are first collected as (document, frequency) pairs and then sorted. Once there are too
 * many of them for that, they are added into an array with an entry for each document.
 */
#include "index/inverted/search/term_source.h"
#include <stdlib.h>
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/inverted/search/levenshtein.h"

enum { DENSE_SHARE = 4, INSERTION_SORT_MAX = 24, STEPS_BEFORE_SEEK = 16 };

typedef bool (*visit_fn)(struct search_state *state, const struct inv_term *entry, void *context);

/* ---- the dictionary terms of a query term ------------------------------------------------- */

static bool has_affix(sdb_slice text, const struct text_term *term)
{
    const uint8_t *bytes = text.data;

    if (text.size < term->size) return false;
    if (term->kind == TEXT_TERM_SUFFIX) bytes += text.size - term->size;
    return memcmp(bytes, term->text, term->size) == 0;
}

static sdb_status visit_affix(struct search_state *state, const struct inv_segment *segment,
                              const struct text_term *term, visit_fn visit, void *context)
{
    struct inv_terms *terms = &state->terms;
    sdb_slice first = {term->text, term->kind == TEXT_TERM_PREFIX ? term->size : 0};
    sdb_status status = sdb__inv_terms_seek(terms, segment, first);

    for (; status == SDB_OK && search_work(state, 1); status = sdb__inv_terms_next(terms)) {
        if (has_affix(terms->text, term)) {
            if (!visit(state, &terms->term, context)) break;
        } else if (term->kind == TEXT_TERM_PREFIX) {
            break;
        }
    }
    return status;
}

/* For `ignores_data`. In the dictionary, a key comes just before the terms that add data to it. */
static sdb_status visit_keyed(struct search_state *state, const struct inv_segment *segment,
                              const struct text_term *term, visit_fn visit, void *context)
{
    struct inv_terms *terms = &state->terms;
    const struct text_term key = {.text = term->text, .kind = TEXT_TERM_PREFIX,
                                  .size = (uint32_t)strnlen((const char *)term->text, term->size)};
    sdb_status status;

    if (term->kind == TEXT_TERM_PREFIX) return visit_affix(state, segment, &key, visit, context);
    status = sdb__inv_terms_seek(terms, segment, (sdb_slice){key.text, key.size});
    for (; status == SDB_OK && search_work(state, 1); status = sdb__inv_terms_next(terms)) {
        const uint8_t *text = terms->text.data;

        if (!has_affix(terms->text, &key) || (terms->text.size > key.size && text[key.size]) ||
            !visit(state, &terms->term, context))
            break;
    }
    return status;
}

/* The target is often near, and a step costs much less than a seek. */
static sdb_status skip_terms(struct inv_terms *terms, const struct inv_segment *segment,
                             sdb_slice target)
{
    for (int step = 0; step < STEPS_BEFORE_SEEK; step++) {
        TRY(sdb__inv_terms_next(terms));
        if (compare_bytes(terms->text.data, terms->text.size, target.data, target.size) >= 0)
            return SDB_OK;
    }
    return sdb__inv_terms_seek(terms, segment, target);
}

static sdb_status visit_fuzzy(struct search_state *state, const struct inv_segment *segment,
                              const struct text_term *term, visit_fn visit, void *context)
{
    struct inv_terms *terms = &state->terms;
    struct levenshtein matcher;
    sdb_slice target = {"", 0};
    sdb_status status;

    TRY(sdb__levenshtein_init(&matcher, (sdb_slice){term->text, term->size}, term->max_edits));
    status = sdb__inv_terms_seek(terms, segment, target);
    while (status == SDB_OK && search_work(state, STEPS_BEFORE_SEEK)) {
        enum levenshtein_result result = sdb__levenshtein_test(&matcher, terms->text, &target);

        if (result == LEVENSHTEIN_END) break;
        if (result == LEVENSHTEIN_MATCH && !visit(state, &terms->term, context)) break;
        status = result == LEVENSHTEIN_SEEK ? skip_terms(terms, segment, target)
                                            : sdb__inv_terms_next(terms);
    }
    return status;
}

static bool visit_terms(struct search_state *state, const struct term_source *source,
                        visit_fn visit, void *context)
{
    for (const struct text_term *term = source->term; term; term = term->synonym) {
        sdb_status status;

        if (term->ignores_data && term->kind <= TEXT_TERM_PREFIX) {
            status = visit_keyed(state, source->segment, term, visit, context);
        } else if (term->kind == TEXT_TERM_EXACT) {
            status = sdb__inv_terms_find(&state->terms, source->segment,
                                         (sdb_slice){term->text, term->size});
            if (status == SDB_OK) (void)visit(state, &state->terms.term, context);
        } else if (term->kind == TEXT_TERM_FUZZY) {
            status = visit_fuzzy(state, source->segment, term, visit, context);
        } else {
            status = visit_affix(state, source->segment, term, visit, context);
        }
        if (!search_check(state, status < 0 ? status : SDB_OK) || !search_work(state, 32))
            return false;
    }
    return true;
}

static struct inv_postings *open_scratch(struct search_state *state,
                                         const struct inv_segment *segment,
                                         const struct inv_term *entry)
{
    if (!state->scratch) state->scratch = sdb__search_keep(state, 1, sizeof *state->scratch);
    if (!state->scratch) return NULL;
    return search_check(state, sdb__inv_postings_open(state->scratch, segment, entry))
               ? state->scratch
               : NULL;
}

static bool load_block(struct search_state *state, struct inv_postings *postings, uint32_t block)
{
    return search_check(state, sdb__inv_postings_load(postings, block)) &&
           search_check(state, sdb__inv_postings_freqs(postings)) &&
           search_work(state, postings->count);
}

/* ---- merging documents -------------------------------------------------------------------- */

struct merge {
    struct term_source *source;
    size_t term_count;
    uint64_t *pairs; /* document << 32 | frequency */
    size_t pair_count, pair_capacity;
    uint32_t *dense; /* the frequency of each document, instead of pairs */
    size_t dense_capacity;
};

static uint32_t add_saturated(uint32_t a, uint32_t b)
{
    return a + b < a ? UINT32_MAX : a + b;
}

static bool make_dense(struct search_state *state, struct merge *merge)
{
    size_t count = merge->source->segment->doc_count;

    if (!search_reserve(state, &merge->dense, &merge->dense_capacity, count, sizeof(uint32_t)))
        return false;
    if (!merge->dense) return true; /* the segment has no documents */
    memset(merge->dense, 0, count * sizeof(uint32_t));
    for (size_t i = 0; i < merge->pair_count; i++) {
        uint32_t *freq = &merge->dense[merge->pairs[i] >> 32];

        *freq = add_saturated(*freq, (uint32_t)merge->pairs[i]);
    }
    return true;
}

static bool merge_list(struct search_state *state, struct merge *merge,
                       const struct inv_term *entry)
{
    const struct inv_segment *segment = merge->source->segment;
    struct inv_postings *postings = open_scratch(state, segment, entry);

    if (!postings) return false;
    if (!merge->dense && merge->pair_count + entry->doc_count > segment->doc_count / DENSE_SHARE &&
        !make_dense(state, merge))
        return false;
    for (uint32_t block = 0; block < postings->block_count; block++) {
        const uint32_t *docs = postings->docs, *freqs = postings->freqs;

        if (!load_block(state, postings, block)) return false;
        if (merge->dense) {
            for (uint32_t i = 0, count = postings->count; i < count; i++)
                merge->dense[docs[i]] = add_saturated(merge->dense[docs[i]], freqs[i]);
            continue;
        }
        if (!search_reserve(state, &merge->pairs, &merge->pair_capacity,
                            merge->pair_count + INV_BLOCK, sizeof(uint64_t)))
            return false;
        for (uint32_t i = 0; i < postings->count; i++)
            merge->pairs[merge->pair_count++] = (uint64_t)docs[i] << 32 | freqs[i];
    }
    return true;
}

/* The first term is read only when a second one appears; alone it needs no merging. */
static bool merge_term(struct search_state *state, const struct inv_term *entry, void *context)
{
    struct merge *merge = context;

    if (merge->term_count++ == 0) {
        merge->source->entry = *entry;
        return true;
    }
    return (merge->term_count > 2 || merge_list(state, merge, &merge->source->entry)) &&
           merge_list(state, merge, entry);
}

static int compare_numbers(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

    return (a > b) - (a < b);
}

static void sort_numbers(uint64_t *numbers, size_t count)
{
    if (count > INSERTION_SORT_MAX) {
        qsort(numbers, count, sizeof *numbers, compare_numbers);
        return;
    }
    for (size_t i = 1; i < count; i++) {
        uint64_t number = numbers[i];
        size_t at = i;

        for (; at && numbers[at - 1] > number; at--) numbers[at] = numbers[at - 1];
        numbers[at] = number;
    }
}

/* Sorts the pairs by document, with a radix sort if there are many. Returns NULL on an error. */
static const uint64_t *sort_pairs(struct search_state *state, struct merge *merge)
{
    size_t count = merge->pair_count;
    uint64_t *from, *to, highest = merge->source->segment->doc_count - 1;

    if (count <= INSERTION_SORT_MAX) {
        sort_numbers(merge->pairs, count);
        return merge->pairs;
    }
    if (!search_reserve(state, &merge->pairs, &merge->pair_capacity, 2 * count, sizeof(uint64_t)))
        return NULL;
    from = merge->pairs;
    to = from + count;
    for (unsigned shift = 32; highest >> (shift - 32); shift += 8) {
        uint32_t starts[257] = {0};
        uint64_t *sorted = to;

        for (size_t i = 0; i < count; i++) starts[(from[i] >> shift & 255) + 1]++;
        for (unsigned i = 1; i < 256; i++) starts[i] += starts[i - 1];
        for (size_t i = 0; i < count; i++) to[starts[from[i] >> shift & 255]++] = from[i];
        to = from;
        from = sorted;
    }
    return from;
}

/* The arrays have a spare entry, so that loops can store before they decide. */
static bool allocate_list(struct search_state *state, struct term_source *source, size_t count)
{
    source->docs = sdb__search_keep(state, 2 * (count + 1), sizeof(uint32_t));
    if (source->docs) source->freqs = source->docs + count + 1;
    return source->docs != NULL;
}

static void list_from_pairs(struct search_state *state, struct merge *merge)
{
    struct term_source *source = merge->source;
    const uint64_t *pairs = sort_pairs(state, merge);
    uint32_t count = 0;

    if (!pairs || !allocate_list(state, source, merge->pair_count)) return;
    for (size_t i = 0; i < merge->pair_count; i++) {
        uint32_t doc = (uint32_t)(pairs[i] >> 32);

        if (inv_segment_is_deleted(source->segment, doc)) continue;
        if (!count || source->docs[count - 1] != doc) source->docs[count++] = doc;
        source->freqs[count - 1] = add_saturated(source->freqs[count - 1], (uint32_t)pairs[i]);
    }
    source->count = count;
}

static void list_from_dense(struct search_state *state, struct merge *merge)
{
    struct term_source *source = merge->source;
    uint32_t *dense = merge->dense, doc_count = source->segment->doc_count, count = 0;

    if (source->segment->deleted)
        for (uint32_t doc = 0; doc < doc_count; doc++)
            if (inv_segment_is_deleted(source->segment, doc)) dense[doc] = 0;
    for (uint32_t doc = 0; doc < doc_count; doc++) count += dense[doc] != 0;
    if (!allocate_list(state, source, count)) return;
    source->count = count;
    count = 0;
    for (uint32_t doc = 0; doc < doc_count; doc++) {
        source->docs[count] = doc;
        source->freqs[count] = dense[doc];
        count += dense[doc] != 0;
    }
}

static void look_up(struct search_state *state, struct term_source *source)
{
    struct merge merge = {.source = source};

    if (visit_terms(state, source, merge_term, &merge)) {
        source->merged = merge.term_count > 1;
        if (merge.term_count == 1) source->count = source->entry.doc_count;
        else if (merge.dense) list_from_dense(state, &merge);
        else if (merge.pair_count) list_from_pairs(state, &merge);
    }
    sdb__search_free(state, merge.pairs, merge.pair_capacity, sizeof(uint64_t));
    sdb__search_free(state, merge.dense, merge.dense_capacity, sizeof(uint32_t));
}

struct term_source *sdb__term_source(struct search_state *state, size_t segment,
                                     const struct text_phrase *phrase, uint32_t index)
{
    struct term_source **row = &state->sources[segment], *source;

    if (!*row) *row = sdb__search_keep(state, state->term_count, sizeof **row);
    if (!*row) return NULL;
    source = &(*row)[state->first_term[phrase->number] + index];
    if (!source->term) {
        source->term = &phrase->terms[index];
        source->segment = &state->reader->segments[segment];
        if (source->segment->live_count) look_up(state, source);
    }
    return state->status == SDB_OK ? source : NULL;
}

uint32_t sdb__term_source_live_count(struct search_state *state, const struct term_source *source)
{
    struct inv_postings *postings;
    uint32_t count = 0;

    if (source->merged || !source->count || !source->segment->deleted) return source->count;
    postings = open_scratch(state, source->segment, &source->entry);
    if (postings && search_work(state, source->count))
        (void)search_check(state, sdb__inv_postings_live_count(postings, &count));
    return count;
}

/* ---- merging positions -------------------------------------------------------------------- */

/* While positions are added, starts[i + 1] is where the next one of document i goes. */
struct position_merge {
    struct term_source *source;
    size_t total;
};

static bool add_positions(struct search_state *state, const struct inv_term *entry, void *context)
{
    const struct position_merge *merge = context;
    struct term_source *source = merge->source;
    struct inv_postings *postings = open_scratch(state, source->segment, entry);
    uint32_t at = 0;

    for (uint32_t block = 0; postings && block < postings->block_count; block++) {
        if (!load_block(state, postings, block)) return false;
        for (uint32_t i = 0; i < postings->count; i++) {
            const uint64_t *positions;
            uint32_t count;

            at = search_gallop(source->docs, at, source->count, postings->docs[i]);
            if (at == source->count || source->docs[at] != postings->docs[i]) continue;
            if (!search_check(state, sdb__inv_postings_positions(postings, i, &positions, &count)))
                return false;
            if (count > merge->total - source->starts[at + 1])
                return search_check(state, FAIL(SDB_CORRUPT, "a full-text index has more "
                                                             "positions than occurrences"));
            for (uint32_t k = 0; k < count; k++)
                source->positions[source->starts[at + 1]++] = positions[k];
        }
    }
    return postings != NULL;
}

bool sdb__term_source_positions(struct search_state *state, struct term_source *source)
{
    struct position_merge merge = {source, 0};
    enum inv_detail detail = state->reader->index.detail;
    size_t from = 0, kept = 0;

    source->starts = sdb__search_keep(state, (size_t)source->count + 1, sizeof(size_t));
    if (!source->starts) return false;
    for (uint32_t i = 0; i < source->count && detail != INV_DETAIL_NONE; i++) {
        source->starts[i + 1] = merge.total;
        merge.total += source->freqs[i];
    }
    source->positions = sdb__search_keep(state, merge.total, sizeof(uint64_t));
    if (!source->positions || !visit_terms(state, source, add_positions, &merge)) return false;
    for (uint32_t i = 0; i < source->count; i++) {
        size_t end = source->starts[i + 1];

        if (end > from) sort_numbers(source->positions + from, end - from);
        for (; from < end; from++)
            if (detail != INV_DETAIL_FULL || kept == source->starts[i] ||
                source->positions[kept - 1] != source->positions[from])
                source->positions[kept++] = source->positions[from];
        source->starts[i + 1] = kept;
        if (!search_work(state, source->freqs[i])) return false;
    }
    return true;
}
