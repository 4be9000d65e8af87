/* SPDX-License-Identifier: Apache-2.0 */
/*
 * search_cursor.c: the cursor of text_search.h, over all segments of a reader.
 *
 * Rowid order merges the segments with a heap. A segment enters it with the rowid of its next
 * document as a lower bound, and is searched only when that reaches the top. Segments with
 * disjoint rowids are therefore searched one after the other, with one matcher.
 *
 * Rank order gets its hits from search_rank.c. A matcher returns to a hit only if the caller asks
 * for its instances or for another score.
 */
#include "index/inverted/search/text_search.h"
#include <stdlib.h>
#include "engine/base/status.h"
#include "index/inverted/search/search_rank.h"

/* A segment in the merge. */
struct lane {
    int64_t key; /* the rowid of `doc`; inverted for descending order */
    int64_t doc, end;
    size_t segment;
    bool is_match; /* else the segment's next match is at or after `doc` */
};

struct text_search {
    struct search_state state;
    bool started, has_document;
    size_t segment; /* of the current document */
    uint32_t ordinal;
    struct matcher **matchers; /* by segment; NULL if none is needed now */
    struct lane *lanes;
    size_t lane_count;
    struct search_hits ranked;
    size_t next_hit;
    bool has_instances;
    struct text_instance *instances;
    size_t instance_count, instance_capacity;
};

/* ---- opening and closing ------------------------------------------------------------------ */

static void prepare(struct text_search *search)
{
    struct search_state *state = &search->state;
    struct text_ranking *ranking = &state->options.ranking;
    size_t phrases = state->query->phrase_count, segments = state->reader->segment_count;

    state->first_term = sdb__search_keep(state, phrases, sizeof *state->first_term);
    state->phrase_documents = state->options.phrase_documents;
    if (!state->phrase_documents)
        state->phrase_documents = sdb__search_keep(state, phrases, sizeof(uint64_t));
    state->freqs = sdb__search_keep(state, phrases, sizeof *state->freqs);
    state->sources = sdb__search_keep(state, segments, sizeof(struct term_source *));
    search->matchers = sdb__search_keep(state, segments, sizeof(struct matcher *));
    if (state->options.order != TEXT_ORDER_RANK)
        search->lanes = sdb__search_keep(state, segments, sizeof *search->lanes);
    if (ranking->weight_count) {
        double *weights = sdb__search_keep(state, ranking->weight_count, sizeof *weights);

        if (weights) memcpy(weights, ranking->weights, ranking->weight_count * sizeof *weights);
        ranking->weights = weights;
    }
    for (size_t i = 0; i < phrases && state->status == SDB_OK; i++) {
        state->first_term[i] = state->term_count;
        state->term_count += state->query->phrases[i]->term_count;
        if (!state->options.phrase_documents) state->phrase_documents[i] = UINT64_MAX;
    }
}

sdb_status sdb__text_search_open(const struct inv_reader *reader, const struct text_query *query,
                                 const struct text_search_options *options,
                                 struct text_search **out)
{
    struct text_search *search;
    struct search_state *state;
    sdb_status status;

    if (query->column_count < reader->index.column_count)
        return FAIL(SDB_INVALID, "the query was parsed for %u columns, but the index has %u",
                    query->column_count, reader->index.column_count);
    search = sdb__mem_zalloc(options->allocator, 1, sizeof *search);
    if (!search) return FAIL(SDB_NOMEM, "out of memory in a full-text query");
    state = &search->state;
    state->reader = reader;
    state->query = query;
    state->options = *options;
    state->arena.allocator = options->allocator;
    if (!options->memory_max) state->options.memory_max = TEXT_SEARCH_MEMORY_DEFAULT;
    prepare(search);
    status = state->status;
    if (status == SDB_OK) *out = search;
    else sdb__text_search_close(search);
    return status;
}

void sdb__text_search_close(struct text_search *search)
{
    struct search_state *state;

    if (!search) return;
    state = &search->state;
    sdb__matchers_done(state);
    if (state->scratch) sdb__inv_postings_done(state->scratch);
    sdb__inv_terms_done(&state->terms);
    sdb__search_free(state, search->ranked.hits, search->ranked.capacity,
                     sizeof(struct search_hit));
    sdb__search_free(state, search->instances, search->instance_capacity,
                     sizeof *search->instances);
    sdb__arena_done(&state->arena);
    sdb__mem_free(state->options.allocator, search);
}

/* ---- rowid order -------------------------------------------------------------------------- */

static bool is_descending(const struct text_search *search)
{
    return search->state.options.order == TEXT_ORDER_ROWID_DESC;
}

/* The matcher of a segment, which is started if it has none. Returns NULL on an error. */
static struct matcher *segment_matcher(struct text_search *search, size_t segment, int64_t end)
{
    struct matcher **matcher = &search->matchers[segment];

    if (!*matcher) {
        *matcher = sdb__matcher_acquire(&search->state);
        if (*matcher) sdb__matcher_start(*matcher, segment, is_descending(search), end);
    }
    return *matcher;
}

static uint32_t lane_ordinal(const struct text_search *search, const struct lane *lane)
{
    int64_t count = search->state.reader->segments[lane->segment].doc_count;

    return (uint32_t)(is_descending(search) ? count - 1 - lane->doc : lane->doc);
}

static void set_key(const struct text_search *search, struct lane *lane)
{
    int64_t rowid = inv_segment_rowid(&search->state.reader->segments[lane->segment],
                                      lane_ordinal(search, lane));

    lane->key = is_descending(search) ? ~rowid : rowid;
}

static void sift_lane(struct text_search *search, size_t at)
{
    struct lane *lanes = search->lanes;

    for (size_t child; (child = 2 * at + 1) < search->lane_count; at = child) {
        struct lane moved;

        if (child + 1 < search->lane_count && lanes[child + 1].key < lanes[child].key) child++;
        if (lanes[at].key <= lanes[child].key) break;
        moved = lanes[at];
        lanes[at] = lanes[child];
        lanes[child] = moved;
    }
}

/* Moves the top lane to `doc`, or removes it if that is past its end. */
static void move_top_lane(struct text_search *search, int64_t doc, bool is_match)
{
    struct lane *top = search->lanes;

    if (doc < top->end) {
        top->doc = doc;
        top->is_match = is_match;
        set_key(search, top);
    } else {
        if (search->matchers[top->segment]) sdb__matcher_release(search->matchers[top->segment]);
        search->matchers[top->segment] = NULL;
        *top = search->lanes[--search->lane_count];
    }
    sift_lane(search, 0);
}

/* Starts the merge again, at `rowid`. */
static void start_lanes(struct text_search *search, int64_t rowid)
{
    const struct inv_reader *reader = search->state.reader;
    int64_t min = search->state.options.min_rowid, max = search->state.options.max_rowid;

    if (is_descending(search)) max = rowid < max ? rowid : max;
    else min = rowid > min ? rowid : min;
    search->started = true;
    search->lane_count = 0;
    for (size_t i = 0; i < reader->segment_count; i++) {
        struct lane *lane = &search->lanes[search->lane_count];
        int64_t first, end, count = reader->segments[i].doc_count;

        sdb__segment_range(&reader->segments[i], min, max, &first, &end);
        if (first >= end) continue;
        *lane = is_descending(search) ? (struct lane){0, count - end, count - first, i, false}
                                      : (struct lane){0, first, end, i, false};
        set_key(search, lane);
        search->lane_count++;
    }
    for (size_t i = search->lane_count / 2; i-- > 0;) sift_lane(search, i);
}

/* Searches until the top lane is at a match, and makes that the current document. */
static sdb_status settle_lanes(struct text_search *search, int64_t *out_rowid)
{
    const struct lane *top = search->lanes;

    search->has_document = search->has_instances = false;
    while (search->lane_count && !top->is_match) {
        struct matcher *matcher = segment_matcher(search, top->segment, top->end);

        if (!matcher) break;
        move_top_lane(search, sdb__matcher_find(matcher, top->doc), true);
    }
    TRY(search->state.status);
    if (!search->lane_count) return SDB_END;
    search->has_document = true;
    search->segment = top->segment;
    search->ordinal = lane_ordinal(search, top);
    *out_rowid = is_descending(search) ? ~top->key : top->key;
    return SDB_OK;
}

sdb_status sdb__text_search_seek(struct text_search *search, int64_t rowid, int64_t *out_rowid)
{
    TRY(search->state.status);
    if (search->state.options.order == TEXT_ORDER_RANK)
        return FAIL(SDB_INVALID, "a ranked full-text search cannot seek to a rowid");
    start_lanes(search, rowid);
    return settle_lanes(search, out_rowid);
}

/* ---- moving and counting ------------------------------------------------------------------ */

static sdb_status next_ranked(struct text_search *search, int64_t *out_rowid)
{
    const struct search_hit *hit;

    search->has_document = search->has_instances = false;
    if (!search->started && !sdb__search_rank(&search->state, &search->ranked))
        return search->state.status;
    search->started = true;
    if (search->next_hit == search->ranked.count) return SDB_END;
    hit = &search->ranked.hits[search->next_hit++];
    search->has_document = true;
    search->segment = hit->segment;
    search->ordinal = hit->ordinal;
    *out_rowid = hit->rowid;
    return SDB_OK;
}

sdb_status sdb__text_search_next(struct text_search *search, int64_t *out_rowid)
{
    TRY(search->state.status);
    if (search->state.options.order == TEXT_ORDER_RANK) return next_ranked(search, out_rowid);
    if (!search->started) start_lanes(search, is_descending(search) ? INT64_MAX : INT64_MIN);
    else if (search->lane_count) move_top_lane(search, search->lanes->doc + 1, false);
    return settle_lanes(search, out_rowid);
}

sdb_status sdb__text_search_count(struct text_search *search, uint64_t *out_count)
{
    struct search_state *state = &search->state;
    struct matcher *matcher;
    uint64_t count = 0;

    TRY(state->status);
    matcher = sdb__matcher_acquire(state);
    if (!matcher) return state->status;
    for (size_t i = 0; i < state->reader->segment_count && state->status == SDB_OK; i++) {
        const struct inv_segment *segment = &state->reader->segments[i];
        int64_t doc, end;

        sdb__segment_range(segment, state->options.min_rowid, state->options.max_rowid, &doc, &end);
        if (doc >= end) continue;
        sdb__matcher_start(matcher, i, false, end);
        if (matcher->root->cost && matcher->root->term && doc == 0 && end == segment->doc_count)
            count += sdb__term_source_live_count(state, matcher->root->term->source);
        else
            for (; (doc = sdb__matcher_find(matcher, doc)) < end; doc++) count++;
    }
    sdb__matcher_release(matcher);
    TRY(state->status);
    *out_count = count;
    return SDB_OK;
}

sdb_status sdb__text_search_phrase_documents(struct text_search *search, uint32_t phrase,
                                             uint64_t *out_count)
{
    uint64_t count;

    TRY(search->state.status);
    if (phrase >= search->state.query->phrase_count)
        return FAIL(SDB_INVALID, "the full-text query has no phrase %u", phrase);
    count = sdb__search_phrase_documents(&search->state, phrase);
    TRY(search->state.status);
    *out_count = count;
    return SDB_OK;
}

/* ---- the current document ----------------------------------------------------------------- */

static sdb_status need_document(const struct text_search *search)
{
    TRY(search->state.status);
    return search->has_document ? SDB_OK
                                : FAIL(SDB_INVALID, "the full-text search is not at a document");
}

/* A matcher that is at the current document. Returns NULL on an error. */
static struct matcher *current_matcher(struct text_search *search)
{
    struct search_state *state = &search->state;
    struct matcher *matcher;

    if (state->options.order != TEXT_ORDER_RANK) return search->matchers[search->segment];
    matcher = segment_matcher(search, search->segment, DOC_END);
    if (!matcher) return NULL;
    if (sdb__matcher_find(matcher, search->ordinal) != search->ordinal && state->status == SDB_OK)
        state->status = FAIL(SDB_CORRUPT, "a full-text index gave two answers to one query");
    return state->status == SDB_OK ? matcher : NULL;
}

static void add_instances(void *context, struct phrase_cursor *cursor)
{
    struct text_search *search = context;
    const uint64_t *positions;
    size_t count = sdb__phrase_cursor_positions(cursor, &positions);

    if (!search_reserve(&search->state, &search->instances, &search->instance_capacity,
                        search->instance_count + count, sizeof *search->instances))
        return;
    for (size_t i = 0; i < count; i++)
        search->instances[search->instance_count++] =
            (struct text_instance){cursor->phrase->number, inv_position_column(positions[i]),
                                   inv_position_offset(positions[i])};
}

static int compare_instances(const void *left, const void *right)
{
    const struct text_instance *a = left, *b = right;

    if (a->column != b->column) return a->column < b->column ? -1 : 1;
    if (a->position != b->position) return a->position < b->position ? -1 : 1;
    return (a->phrase > b->phrase) - (a->phrase < b->phrase);
}

sdb_status sdb__text_search_instances(struct text_search *search,
                                      const struct text_instance **out_instances,
                                      size_t *out_count)
{
    TRY(need_document(search));
    if (!search->has_instances) {
        struct matcher *matcher = current_matcher(search);

        search->instance_count = 0;
        if (matcher) sdb__match_node_visit(matcher, matcher->root, add_instances, search);
        TRY(search->state.status);
        if (search->instance_count > 1 && search->state.query->phrase_count > 1)
            qsort(search->instances, search->instance_count, sizeof *search->instances,
                  compare_instances);
        search->has_instances = true;
    }
    *out_instances = search->instances;
    *out_count = search->instance_count;
    return SDB_OK;
}

sdb_status sdb__text_search_score(struct text_search *search, const struct text_ranking *ranking,
                                  double *out_score)
{
    struct search_state *state = &search->state;
    const struct matcher *matcher;
    struct scorer scorer;
    double score = 0;

    TRY(need_document(search));
    if (!ranking && state->options.order == TEXT_ORDER_RANK) {
        *out_score = search->ranked.hits[search->next_hit - 1].score;
        return SDB_OK;
    }
    matcher = current_matcher(search);
    if (matcher && sdb__scorer_init(&scorer, state, ranking ? ranking : &state->options.ranking))
        score = sdb__scorer_score(&scorer, matcher);
    TRY(state->status);
    *out_score = score;
    return SDB_OK;
}
