/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_merge.h: merging adjacent segments of a view into one.
 *
 * A merge drops a document only if its tombstone is in the inputs too, and then drops both. Other
 * tombstones are copied. The output thus depends on the inputs alone: a merge can be suspended and
 * resumed, and it never conflicts with a concurrent delete.
 */
#ifndef SDB_INDEX_INVERTED_STORE_INV_MERGE_H
#define SDB_INDEX_INVERTED_STORE_INV_MERGE_H

#include "index/inverted/store/inv_builder.h"

enum { INV_DROPPED = INT32_MIN }; /* as a uint32_t: a flag in an ordinal map */

struct inv_merge_input {
    struct inv_segment segment; /* holds a reference to its stored segment */
    /*
     * For each ordinal, the number of output documents before it, flagged if it is dropped. NULL
     * if that is always ordinal + shift.
     */
    uint32_t *map;
    uint32_t shift;
    uint32_t next; /* the next ordinal, or the next posting of the loaded block */
    bool has_term;
    uint64_t term_key;
    struct inv_terms terms;
    struct inv_postings postings;
};

/* The plan is derived from the inputs, and may be kept between steps. The rest is restored. */
struct inv_merge {
    struct inv_merge *next; /* in inv_shared.merges */
    struct model *model;
    uint64_t id; /* of the output */
    uint32_t doc_count;
    uint16_t *lengths; /* of the output's documents, capped */
    int64_t *tombstones;
    size_t tombstone_count, tombstone_capacity;
    struct inv_builder builder;
    struct buffer term; /* all smaller terms are done */
    bool is_done;
    uint64_t work; /* about the bytes read since the last restore */
    struct inv_merge_input **current; /* the inputs that have the current term */
    size_t input_count;
    struct inv_merge_input inputs[];
};

static inline uint32_t inv_merge_map(const struct inv_merge_input *input, uint32_t ordinal)
{
    return input->map ? input->map[ordinal] : ordinal + input->shift;
}

/* ---- inv_merge_plan.c --------------------------------------------------------------------- */

/* Plans the merge of `count` members, at least one, into segment `id`. */
SDB_MUST_USE sdb_status sdb__inv_merge_plan(struct model *model, sdb_txn *txn,
                                            const struct inv_member *members, size_t count,
                                            uint64_t id, struct inv_merge **out_merge);
/* Accepts NULL. */
void sdb__inv_merge_free(struct inv_merge *merge);

/* ---- inv_merge.c -------------------------------------------------------------------------- */

/* Starts in a transaction: from a saved record, or from the beginning if that is NULL. */
SDB_MUST_USE sdb_status sdb__inv_merge_restore(struct inv_merge *merge, sdb_txn *txn,
                                               const struct buffer *record);
/*
 * Continues until merge->work exceeds `limit`, or until the output has been written and is_done is
 * set. The inputs are not deleted.
 */
SDB_MUST_USE sdb_status sdb__inv_merge_run(struct inv_merge *merge, uint64_t limit);
/* Writes the state of an unfinished merge to `record`. */
SDB_MUST_USE sdb_status sdb__inv_merge_save(struct inv_merge *merge, struct buffer *record);

/* ---- inv_policy.c ------------------------------------------------------------------------- */

/* Adjacent members of a view. */
struct inv_span {
    size_t first, count;
    uint64_t bytes;
};

/* Finds the cheapest merge that is due within members[first, end). Its count is 0 if none is. */
struct inv_span sdb__inv_policy_choose(const struct inv_view *view, size_t first, size_t end);
/* Segments whose merge applies tombstones of ranks up to `rank`, or brings that closer. */
struct inv_span sdb__inv_policy_purge(const struct inv_view *view, uint64_t rank);
/* The backlog of a view in which some work is due. */
enum model_backlog sdb__inv_policy_backlog(const struct inv_view *view);

/* ---- inv_maintain.c ----------------------------------------------------------------------- */

/* Deletes up to *budget chunks of a segment, and subtracts their number. */
SDB_MUST_USE sdb_status sdb__inv_delete_chunks(struct model *model, sdb_txn *txn, uint64_t id,
                                               size_t *budget);

/* An unfinished merge: its key, and its inputs in a view. */
struct inv_pending {
    uint64_t id;
    struct inv_span span;
};

/* Parses the key of a merge record. SDB_CORRUPT if the view does not have its inputs. */
SDB_MUST_USE sdb_status sdb__inv_pending_parse(const struct model *model,
                                               const struct inv_view *view, sdb_slice key,
                                               struct inv_pending *out_pending);
/* Plans an unfinished merge from its record. */
SDB_MUST_USE sdb_status sdb__inv_pending_plan(struct model *model, sdb_txn *txn,
                                              const struct inv_view *view,
                                              const struct inv_pending *pending,
                                              const struct buffer *record,
                                              struct inv_merge **out_merge);

#endif
