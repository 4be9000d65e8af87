/* SPDX-License-Identifier: Apache-2.0 */
/*
 * query_matcher.c: AND, OR and NOT over phrase cursors, one document at a time.
 *
 * AND lets its cheapest child propose candidates, and the others skip to them. OR returns the
 * lowest candidate of its children. NOT moves its right side only to confirm a candidate.
 */
#include "index/inverted/search/query_matcher.h"
#include <stdlib.h>
#include "engine/base/mutant.h"

/* ---- building ----------------------------------------------------------------------------- */

static bool build_leaf(struct matcher *matcher, struct match_node *node)
{
    node->count = node->syntax->phrase_count;
    node->phrases = sdb__search_keep(matcher->state, node->count, sizeof *node->phrases);
    if (!node->phrases) return false;
    for (uint32_t i = 0; i < node->count; i++) {
        const struct text_phrase *phrase = node->syntax->phrases[i];

        matcher->phrases[phrase->number] = &node->phrases[i];
        if (!sdb__phrase_cursor_init(&node->phrases[i], matcher->state, phrase)) return false;
    }
    if (node->phrases->is_plain) node->term = node->phrases->terms;
    return true;
}

static struct match_node *build(struct matcher *matcher, const struct text_node *syntax)
{
    struct match_node *node = sdb__search_keep(matcher->state, 1, sizeof *node);

    if (!node) return NULL;
    node->syntax = syntax;
    node->kind = syntax->kind;
    if (node->kind == TEXT_NODE_NONE) return node;
    if (node->kind == TEXT_NODE_MATCH) return build_leaf(matcher, node) ? node : NULL;
    node->count = syntax->child_count;
    node->children = sdb__search_keep(matcher->state, node->count, sizeof(struct match_node *));
    if (!node->children) return NULL;
    for (uint32_t i = 0; i < node->count; i++) {
        node->children[i] = build(matcher, syntax->children[i]);
        if (!node->children[i]) return NULL;
    }
    return node;
}

struct matcher *sdb__matcher_acquire(struct search_state *state)
{
    struct matcher *matcher = state->idle;

    if (matcher) {
        state->idle = matcher->next_idle;
        return matcher;
    }
    matcher = sdb__search_keep(state, 1, sizeof *matcher);
    if (!matcher) return NULL;
    matcher->state = state;
    matcher->phrases =
        sdb__search_keep(state, state->query->phrase_count, sizeof(struct phrase_cursor *));
    if (!matcher->phrases) return NULL;
    matcher->next = state->matchers;
    state->matchers = matcher;
    matcher->root = build(matcher, state->query->root);
    return matcher->root ? matcher : NULL;
}

void sdb__matcher_release(struct matcher *matcher)
{
    matcher->next_idle = matcher->state->idle;
    matcher->state->idle = matcher;
}

void sdb__matchers_done(struct search_state *state)
{
    for (struct matcher *matcher = state->matchers; matcher; matcher = matcher->next)
        for (uint32_t i = 0; i < state->query->phrase_count; i++)
            if (matcher->phrases[i]) sdb__phrase_cursor_done(matcher->phrases[i]);
}

/* ---- starting on a segment ---------------------------------------------------------------- */

static int compare_costs(const void *left, const void *right)
{
    uint64_t a = (*(struct match_node *const *)left)->cost;
    uint64_t b = (*(struct match_node *const *)right)->cost;

    return (a > b) - (a < b);
}

static uint64_t start(const struct matcher *matcher, struct match_node *node)
{
    uint64_t cost = 0;

    if (node->kind == TEXT_NODE_OR) {
        for (uint32_t i = 0; i < node->count; i++) cost += start(matcher, node->children[i]);
    } else if (node->kind == TEXT_NODE_NOT) {
        cost = start(matcher, node->children[0]);
        if (cost) (void)start(matcher, node->children[1]);
    } else if (node->kind != TEXT_NODE_NONE) {
        cost = UINT64_MAX;
        for (uint32_t i = 0; cost && i < node->count; i++) {
            uint64_t part = node->kind == TEXT_NODE_AND
                                ? start(matcher, node->children[i])
                                : sdb__phrase_cursor_start(&node->phrases[i],
                                                           matcher->segment_index,
                                                           matcher->reversed);

            if (part < cost) cost = part;
        }
        if (cost && node->kind == TEXT_NODE_AND)
            qsort(node->children, node->count, sizeof(struct match_node *), compare_costs);
    }
    node->doc = cost ? -1 : DOC_END;
    node->confirmed = -1;
    return node->cost = cost;
}

void sdb__matcher_start(struct matcher *matcher, size_t segment, bool reversed, int64_t end)
{
    matcher->segment_index = segment;
    matcher->segment = &matcher->state->reader->segments[segment];
    matcher->reversed = reversed;
    matcher->target = 0;
    matcher->end = end;
    (void)start(matcher, matcher->root);
}

void sdb__segment_range(const struct inv_segment *segment, int64_t min_rowid, int64_t max_rowid,
                        int64_t *out_first, int64_t *out_end)
{
    *out_first = *out_end = 0;
    if (!segment->live_count || min_rowid > max_rowid) return;
    if (min_rowid > segment->first_rowid) *out_first = sdb__inv_segment_seek(segment, min_rowid);
    *out_end = max_rowid >= segment->last_rowid ? segment->doc_count
                                                : sdb__inv_segment_seek(segment, max_rowid + 1);
}

/* ---- matching ----------------------------------------------------------------------------- */

/* The first candidate that all children of an AND, or all phrases of a leaf, have in common. */
static int64_t advance_all(const struct matcher *matcher, struct match_node *node, int64_t target)
{
    for (uint32_t i = 0; i < node->count;) {
        int64_t doc = node->kind == TEXT_NODE_AND
                          ? match_node_advance(matcher, node->children[i], target)
                          : sdb__phrase_cursor_advance(&node->phrases[i], target, matcher->end);

        if (doc >= matcher->end || !search_work(matcher->state, 1)) return DOC_END;
        i = doc == target || i == 0 ? i + 1 : 0;
        target = doc;
    }
    return target;
}

int64_t sdb__match_node_move(const struct matcher *matcher, struct match_node *node, int64_t target)
{
    int64_t lowest = DOC_END;

    if (node->kind == TEXT_NODE_NOT)
        return node->doc = match_node_advance(matcher, node->children[0], target);
    if (node->kind != TEXT_NODE_OR) return node->doc = advance_all(matcher, node, target);
    for (uint32_t i = 0; i < node->count; i++) {
        int64_t doc = match_node_advance(matcher, node->children[i], target);

        if (doc < lowest) lowest = doc;
    }
    return node->doc = search_work(matcher->state, node->count) ? lowest : DOC_END;
}

static bool matches_at(const struct matcher *matcher, struct match_node *node, int64_t doc)
{
    return match_node_advance(matcher, node, doc) == doc &&
           (node->term || sdb__match_node_confirm(matcher, node));
}

static bool test(const struct matcher *matcher, struct match_node *node)
{
    switch (node->kind) {
    case TEXT_NODE_MATCH:
        for (uint32_t i = 0; i < node->count; i++)
            if (!sdb__phrase_cursor_confirm(&node->phrases[i])) return false;
        if (node->syntax->is_chain) return sdb__phrase_cursors_chain(node->phrases, node->count);
        return node->count == 1 ||
               sdb__phrase_cursors_near(node->phrases, node->count, node->syntax->near_distance);
    case TEXT_NODE_AND:
        for (uint32_t i = 0; i < node->count; i++)
            if (!matches_at(matcher, node->children[i], node->doc)) return false;
        return true;
    case TEXT_NODE_OR:
        for (uint32_t i = 0; i < node->count; i++)
            if (matches_at(matcher, node->children[i], node->doc)) return true;
        return false;
    case TEXT_NODE_NOT:
        return matches_at(matcher, node->children[0], node->doc) &&
               !matches_at(matcher, node->children[1], node->doc);
    default:
        return false;
    }
}

bool sdb__match_node_confirm(const struct matcher *matcher, struct match_node *node)
{
    if (node->term) return true;
    if (node->confirmed != node->doc) {
        node->matches = test(matcher, node) && matcher->state->status == SDB_OK;
        node->confirmed = node->doc;
    }
    return node->matches;
}

int64_t sdb__matcher_find(struct matcher *matcher, int64_t target)
{
    if (target < matcher->target)
        sdb__matcher_start(matcher, matcher->segment_index, matcher->reversed, matcher->end);
    matcher->target = target;
    while (search_work(matcher->state, 1)) {
        int64_t doc = match_node_advance(matcher, matcher->root, target);

        if (doc >= matcher->end) break;
        if (!inv_segment_is_deleted(matcher->segment, matcher_ordinal(matcher, doc)) &&
            sdb__match_node_confirm(matcher, matcher->root))
            return doc;
        target = doc + 1;
    }
    return DOC_END;
}

void sdb__match_node_visit(const struct matcher *matcher, struct match_node *node,
                           phrase_visit_fn visit, void *context)
{
    uint32_t count = node->kind == TEXT_NODE_NOT ? 1 : node->count;

    for (uint32_t i = 0; i < count; i++) {
        struct match_node *child = node->kind == TEXT_NODE_MATCH ? NULL : node->children[i];

        if (!child) visit(context, &node->phrases[i]);
        else if (MUTANT(text_failed_branch_scored) ? child->doc == node->doc
                                                   : matches_at(matcher, child, node->doc))
            sdb__match_node_visit(matcher, child, visit, context);
    }
}
