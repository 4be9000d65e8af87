/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_zset.h: the members of sets and sorted sets.
 *
 * A member of a sorted set is stored twice: its score under its name, and in the rank index as an
 * item, which is the score followed by the name.
 */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_TYPES_RESP_ZSET_H
#define SDB_SERVICES_PROTOCOLS_RESP_TYPES_RESP_ZSET_H

#include "services/protocols/resp/resp_store.h"

static inline sdb_slice zset_item_name(sdb_slice item)
{
    return (sdb_slice){(const uint8_t *)item.data + RESP_SCORE_SIZE, item.size - RESP_SCORE_SIZE};
}

/* ---- resp_sorted_sets.c ------------------------------------------------------------------- */

/* Gives NAN for a missing member. A member of a plain set has the score 1. */
sdb_status sdb__zset_score(struct resp_call *call, const struct resp_entry *set, sdb_slice name,
                           double *out_score);
/* Builds an item in service->name. */
sdb_status sdb__zset_item(struct resp_call *call, double score, sdb_slice name,
                          sdb_slice *out_item);
/* Adds a member that is known to be missing, also to a plain set. The caller saves the key. */
sdb_status sdb__zset_insert(struct resp_call *call, struct resp_entry *set, sdb_slice name,
                            double score);
/* A visitor for WALK_COPIES, whose context is the sorted set. */
sdb_status sdb__zset_remove_item(struct resp_call *call, sdb_slice item, sdb_slice value,
                                 void *zset);

enum {
    ZADD_IF_MISSING = 1 << 0,
    ZADD_IF_EXISTS = 1 << 1,
    ZADD_IF_GREATER = 1 << 2,
    ZADD_IF_LESS = 1 << 3,
    ZADD_COUNTS_CHANGES = 1 << 4,
    ZADD_INCREMENTS = 1 << 5
};

/* Reads the options of ZADD that `allowed` has, from args[2] on. Returns the next index. */
size_t sdb__zadd_options(const struct resp_call *call, unsigned allowed, unsigned *out_options);
/* Does the work of ZADD on args[1], and replies. The names are args[at], args[at + step], ... */
sdb_status sdb__zadd(struct resp_call *call, unsigned options, const double *scores, size_t at,
                     size_t step);

enum zset_reply { ZSET_NAMES, ZSET_FLAT_SCORES, ZSET_PAIRS };

/* For WITHSCORES, which gives pairs in RESP3. */
static inline enum zset_reply zset_reply_form(const struct resp_call *call, bool with_scores)
{
    return !with_scores ? ZSET_NAMES : call->reply->is_resp3 ? ZSET_PAIRS : ZSET_FLAT_SCORES;
}

static inline sdb_status zset_reply_begin(struct resp_call *call, enum zset_reply form,
                                          uint64_t count)
{
    return sdb__reply_begin(call->reply, RESP_ARRAY, form == ZSET_FLAT_SCORES ? 2 * count : count);
}

/* A visitor whose context is an enum zset_reply. */
sdb_status sdb__zset_reply_item(struct resp_call *call, sdb_slice item, sdb_slice value,
                                void *form);

/* ---- resp_zset_ranges.c ------------------------------------------------------------------- */

/* Counts the members with a lower score, or also with this one. */
sdb_status sdb__zset_rank_of_score(struct resp_call *call, const struct resp_entry *zset,
                                   double score, bool counts_equal, uint64_t *out_rank);

#endif
