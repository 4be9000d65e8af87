/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spill_values.h: the large values of a spilled write set, which are stored apart from its runs.
 *
 * A value that no leaf could hold is written once, as the extent that the commit will give to the
 * tree. In a run, its put is a *reference*: the same operation with SPILL_REFERENCE in its code,
 * and the value's number (u32) in place of the value. So merges of runs copy only keys, as in
 * WiscKey (Lu et al., FAST 2016). References never leave the spill: its readers get whole puts.
 */
#ifndef SDB_INDEX_KV_WRITESET_SPILL_VALUES_H
#define SDB_INDEX_KV_WRITESET_SPILL_VALUES_H

#include "index/kv/writeset/placed.h"
#include "index/kv/writeset/spill.h"

/* A run that has references has no superseded operations, so their bit is free. */
enum { SPILL_REFERENCE = OP_SUPERSEDED };

struct spill_value {
    struct extent extent; /* place 0: the number is free, or a tree has taken the extent */
    uint32_t references;
    uint32_t next_free;   /* of a free number: 1 + the next one, or 0 */
};

static inline bool spill_is_reference(const struct spill *s, const struct kv_op *op)
{
    return op->superseded && s->value_count;
}

/*
 * Writes sorted operations to a run, and numbers each `first_seq` + its rank. If `may_be_large`,
 * their large values are stored apart.
 */
SDB_MUST_USE sdb_status sdb__spill_write_placed(struct spill_writer *writer,
                                                const struct placed *placed, size_t count,
                                                uint64_t first_seq, bool may_be_large);
/* Makes a run an owner of the value that a reference names. */
SDB_MUST_USE sdb_status sdb__spill_hold_value(struct spill *s, struct spill_run *run,
                                              const struct kv_op *reference);
/* Ends the ownership of all its values, and frees those that no other run has. */
void sdb__spill_release_values(struct spill *s, struct spill_run *run);

/* The size of the put that a reference stands for. */
size_t sdb__spill_put_size(const struct spill *s, const struct kv_op *reference);
/* Appends the operation of an entry, or the put that it stands for. */
SDB_MUST_USE sdb_status sdb__spill_append_op(struct spill *s, const struct spill_entry *entry,
                                             struct buffer *to);
/* The same for a block of the last run. With `omits_values`, large values are left undefined. */
SDB_MUST_USE sdb_status sdb__spill_append_block(struct spill *s, struct bytes block,
                                                bool omits_values, struct buffer *to);
/* The reverse: overwrites all but the references of a block with what `ops` has in their place. */
void sdb__spill_update_block(const struct spill *s, struct buffer *block, struct bytes ops);

/* Lists the extents of the last run's values, in the order of its operations. */
void sdb__spill_list_values(const struct spill *s, struct extent *out_extents);
/* Gives up the first `count` of those, which trees have taken. */
void sdb__spill_disown_values(struct spill *s, size_t count);

/* How to compress a keyspace's large value. It may set has_raw_values (core/value_packing.c). */
struct packing sdb__spill_value_packing(struct spill *s, uint32_t keyspace);

#endif
