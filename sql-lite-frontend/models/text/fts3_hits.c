/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fts3_hits.c: finds the phrase hits that matchinfo(), offsets() and snippet() report.
 *
 * Unlike FTS5, FTS3 also reports phrases whose branch fails: `a OR (b c)` marks b in "a b". So each
 * leaf of the query has its own search.
 */
#include <stdlib.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/models/text/fts3.h"

static void free_hits(void *data)
{
    struct fts3_hits *hits = data;
    const sdb_allocator *allocator = hits->match->table->instance->allocator;

    for (uint32_t i = 0; i < hits->phrase_count; i++) sdb__fts_match_release(hits->phrases[i].leaf);
    if (hits->total_bytes) ASIDE(sdb__run_hold(hits->match->run, &hits->total_bytes, 0));
    sdb__mem_free(allocator, hits->totals);
    sdb__mem_free(allocator, hits->list);
}

static void list_matchable(struct fts3_hits *hits, const struct text_node *node)
{
    const uint32_t children = node->kind == TEXT_NODE_NOT ? 1 : node->child_count;

    for (uint32_t i = 0; i < children; i++) list_matchable(hits, node->children[i]);
    for (uint32_t i = 0; i < node->phrase_count; i++) {
        const struct text_phrase *phrase = node->phrases[i];

        hits->numbers[phrase->number] = hits->phrase_count;
        hits->phrases[hits->phrase_count++] = (struct fts3_phrase){phrase, hits->term_count, NULL};
        hits->term_count += phrase->term_count;
    }
}

static sdb_status hits_of_match(struct fts_match *match, struct fts3_hits **out)
{
    static const char key = 0;
    struct fts_attachment *attachment = sdb__fts_match_attachment(match, &key);
    const size_t count = (size_t)match->query->phrase_count + 1;
    struct arena *arena = &match->query->arena;
    struct fts3_hits *hits;

    if (!attachment) return SDB_NOMEM;
    *out = attachment->data;
    if (*out) return SDB_OK;
    hits = sdb__arena_alloc(arena, sizeof *hits);
    if (!hits) return SDB_NOMEM;
    *hits = (struct fts3_hits){.match = match};
    hits->phrases = sdb__arena_alloc(arena, count * sizeof *hits->phrases);
    hits->numbers = sdb__arena_alloc(arena, count * sizeof *hits->numbers);
    if (!hits->phrases || !hits->numbers) return SDB_NOMEM;
    list_matchable(hits, match->query->root);
    attachment->data = *out = hits;
    attachment->destroy = free_hits;
    return SDB_OK;
}

int sdb__fts3_compare_hits(const void *left, const void *right)
{
    const struct fts3_hit *a = left, *b = right;

    if (a->column != b->column) return a->column < b->column ? -1 : 1;
    if (a->last != b->last) return a->last < b->last ? -1 : 1;
    return (a->phrase > b->phrase) - (a->phrase < b->phrase);
}

/* Adds the hits of the leaf that starts with phrase `first`. */
static sdb_status add_leaf_hits(struct fts3_hits *hits, uint32_t first)
{
    struct fts3_phrase *phrases = &hits->phrases[first];
    const struct text_node *node = phrases->syntax->node;
    const struct text_instance *at;
    size_t count;

    if (!phrases->leaf)
        TRY(sdb__fts_match_part(hits->match, node->phrases, node->phrase_count, &phrases->leaf));
    TRY(sdb__fts_match_instances(phrases->leaf, hits->rowid, &at, &count));
    TRY(run_judge_size(hits->match->run, (hits->count + count) * sizeof *hits->list));
    TRY(sdb__mem_reserve(hits->match->table->instance->allocator, &hits->list, &hits->capacity,
                         hits->count + count + 1, sizeof *hits->list));
    for (; count--; at++)
        hits->list[hits->count++] = (struct fts3_hit){
            at->column, at->position + phrases[at->phrase].syntax->term_count - 1,
            first + at->phrase};
    return SDB_OK;
}

static sdb_status answer_request(struct fts3_request *request, struct fts_match *match,
                                 int64_t rowid)
{
    const enum fts_function function = request->call->function;
    struct fts3_hits *hits;

    TRY(hits_of_match(match, &hits));
    hits->rowid = rowid;
    hits->count = 0;
    for (uint32_t i = 0; i < hits->phrase_count; i += hits->phrases[i].syntax->node->phrase_count)
        TRY(add_leaf_hits(hits, i));
    if (hits->count) qsort(hits->list, hits->count, sizeof *hits->list, sdb__fts3_compare_hits);
    request->hits = hits;
    if (function == FTS3_MATCHINFO) return sdb__fts3_matchinfo(request);
    if (match->table->config.content == FTS_CONTENT_NONE)
        return FAIL(SDB_INVALID, "%s() needs text, and table %s is contentless",
                    request->call->definition->name, match->table->instance->name);
    return function == FTS3_OFFSETS ? sdb__fts3_offsets(request) : sdb__fts3_snippet(request);
}

sdb_status sdb__fts3_evaluate(struct fts_match *match, const struct fts_call *call, int64_t rowid,
                              struct arena *arena, struct value *out)
{
    const sdb_allocator *allocator = match->table->instance->allocator;
    struct fts3_request request = {.call = call, .scratch.allocator = allocator};
    sdb_status status = match->query ? answer_request(&request, match, rowid) : SDB_OK;
    const void *data = request.result.size ? (void *)request.result.data : "";

    if (status == SDB_OK) {
        *out = request.is_null                    ? value_null()
               : call->function == FTS3_MATCHINFO ? value_blob(data, request.result.size)
                                                  : value_text(data, request.result.size);
        status = sdb__value_keep(arena, out);
    }
    sdb__buffer_done(allocator, &request.result);
    sdb__arena_done(&request.scratch);
    return status;
}
