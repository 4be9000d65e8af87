/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_merge_plan.c: deciding which documents a merge keeps, and their new ordinals.
 *
 * A plan takes 2 bytes for each document, and 4 more in each input that loses documents or whose
 * rowids interleave with another's.
 */
#include <stdlib.h>

#include "engine/base/mutant.h"
#include "index/inverted/store/inv_merge.h"

void sdb__inv_merge_free(struct inv_merge *merge)
{
    const sdb_allocator *allocator;

    if (!merge) return;
    allocator = merge->model->allocator;
    for (size_t i = 0; i < merge->input_count; i++) {
        struct inv_merge_input *input = &merge->inputs[i];

        sdb__inv_terms_done(&input->terms);
        sdb__inv_postings_done(&input->postings);
        sdb__mem_free(allocator, input->map);
        sdb__inv_stored_release(input->segment.stored);
    }
    if (merge->builder.allocator) sdb__inv_builder_done(&merge->builder);
    sdb__buffer_done(allocator, &merge->term);
    sdb__mem_free(allocator, merge->current);
    sdb__mem_free(allocator, merge->tombstones);
    sdb__mem_free(allocator, merge->lengths);
    sdb__mem_free(allocator, merge);
}

static sdb_status need_map(const struct inv_merge *m, struct inv_merge_input *input)
{
    if (!input->map)
        input->map = sdb__mem_zalloc(m->model->allocator, input->segment.doc_count,
                                     sizeof *input->map);
    return input->map ? SDB_OK : SDB_NOMEM;
}

/* ---- tombstones --------------------------------------------------------------------------- */

static sdb_status resolve_tombstones(struct inv_merge *m, sdb_txn *txn,
                                     const struct inv_member *members, size_t index)
{
    struct inv_stored *stored = members[index].stored;
    const int64_t *rowids;

    if (stored->tombstone_count == 0) return SDB_OK;
    TRY(inv_table_need(stored, txn, INV_TABLE_TOMBSTONES));
    rowids = inv_table(stored, INV_TABLE_TOMBSTONES);
    for (uint32_t i = 0; i < stored->tombstone_count; i++) {
        uint32_t ordinal;
        size_t target;
        const sdb_status status =
            sdb__inv_members_find(members, index, txn, rowids[i], &target, &ordinal);

        if (status == SDB_OK) {
            TRY(need_map(m, &m->inputs[target]));
            m->inputs[target].map[ordinal] = (uint32_t)INV_DROPPED;
            continue;
        }
        if (status != SDB_NOTFOUND) return status;
        if (MUTANT(merge_loses_tombstones)) continue;
        TRY(sdb__mem_reserve(m->model->allocator, &m->tombstones, &m->tombstone_capacity,
                             m->tombstone_count + 1, sizeof *m->tombstones));
        m->tombstones[m->tombstone_count++] = rowids[i];
    }
    return SDB_OK;
}

static int compare_rowids(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

/* ---- ordinals ----------------------------------------------------------------------------- */

/* The input with the lowest next rowid, or NULL. *out_limit is the lowest of the others. */
static struct inv_merge_input *lowest_input(struct inv_merge *m, int64_t *out_limit)
{
    struct inv_merge_input *best = NULL;
    int64_t best_rowid = INT64_MAX;

    *out_limit = INT64_MAX;
    for (size_t i = 0; i < m->input_count; i++) {
        struct inv_merge_input *input = &m->inputs[i];
        int64_t rowid;

        if (input->next == input->segment.doc_count) continue;
        rowid = inv_segment_rowid(&input->segment, input->next);
        if (!best || rowid < best_rowid) {
            *out_limit = best_rowid;
            best_rowid = rowid;
            best = input;
        } else if (rowid < *out_limit) {
            *out_limit = rowid;
        }
    }
    return best;
}

static sdb_status assign_ordinals(struct inv_merge *m)
{
    struct inv_merge_input *input;
    int64_t limit;

    while ((input = lowest_input(m, &limit)) != NULL) {
        const struct inv_segment *segment = &input->segment;

        if (input->next == 0) input->shift = m->doc_count;
        if (segment->last_rowid > limit) TRY(need_map(m, input));
        for (; input->next < segment->doc_count && inv_segment_rowid(segment, input->next) <= limit;
             input->next++) {
            uint32_t length;

            if (input->map) input->map[input->next] |= m->doc_count;
            if (inv_merge_map(input, input->next) & (uint32_t)INV_DROPPED) continue;
            length = inv_document_length(segment->stored, input->next);
            m->lengths[m->doc_count++] = (uint16_t)(length < UINT16_MAX ? length : UINT16_MAX);
        }
    }
    return SDB_OK;
}

static sdb_status plan(struct inv_merge *m, sdb_txn *txn, const struct inv_member *members,
                       size_t count)
{
    const sdb_allocator *allocator = m->model->allocator;
    uint64_t doc_count = 0;

    for (size_t i = 0; i < count; i++) {
        struct inv_stored *stored = inv_stored_retain(members[i].stored);

        m->inputs[m->input_count++].segment.stored = stored;
        TRY(inv_table_need(stored, txn, INV_TABLE_COLUMNS));
        TRY(sdb__inv_segment_init(&m->inputs[i].segment, stored, txn));
        TRY(resolve_tombstones(m, txn, members, i));
        doc_count += stored->doc_count;
    }
    if (doc_count > INV_DOCS_MAX)
        return FAIL(SDB_LIMIT, "a full-text segment can have at most %d documents", INV_DOCS_MAX);
    if (m->tombstone_count > 1)
        qsort(m->tombstones, m->tombstone_count, sizeof *m->tombstones, compare_rowids);
    m->current = sdb__mem_alloc(allocator, count * sizeof(struct inv_merge_input *));
    m->lengths = sdb__mem_alloc(allocator, ((size_t)doc_count + 1) * sizeof *m->lengths);
    return m->current && m->lengths ? assign_ordinals(m) : SDB_NOMEM;
}

sdb_status sdb__inv_merge_plan(struct model *model, sdb_txn *txn, const struct inv_member *members,
                               size_t count, uint64_t id, struct inv_merge **out_merge)
{
    struct inv_merge *m =
        sdb__mem_zalloc(model->allocator, 1, sizeof *m + count * sizeof *m->inputs);
    sdb_status status;

    if (!m) return SDB_NOMEM;
    m->model = model;
    m->id = id;
    status = plan(m, txn, members, count);
    if (status == SDB_OK)
        *out_merge = m;
    else
        sdb__inv_merge_free(m);
    return status;
}
