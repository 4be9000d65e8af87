/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_stage.h: a commit that comes from outside, while it is being checked and collected.
 *
 * Entries, log bodies and snapshots all go through here. Whatever a stage accepts can be applied.
 * It is used under apply_lock, so the catalog does not change meanwhile.
 */
#ifndef SDB_INDEX_KV_REPLICATION_STAGE_H
#define SDB_INDEX_KV_REPLICATION_STAGE_H

#include "index/kv/core/database.h"

/* A keyspace that the commit uses. Its index in the stage is its slot. */
struct stage_target {
    const char *name;
    uint32_t id;
    bool is_lsm, is_new, is_dropped, has_data;
};

struct stage {
    sdb_db *db;
    struct write_set catalog; /* applied first */
    struct write_set data;    /* may spill */
    struct write_set merged;  /* the results of the merges in `data`, once sealed */
    struct write_set tags;
    struct stage_target *targets;
    size_t target_count, target_capacity;
    struct arena names;
    bool is_sealed, has_drops;
    bool is_snapshot; /* it installs one, for which old versions could double the database */
    struct joined_pieces *joined; /* or NULL; applied before `data`, in the same commit */
};

void sdb__stage_init(struct stage *s, sdb_db *db);
void sdb__stage_reset(struct stage *s);
void sdb__stage_done(struct stage *s);

/* The live keyspace with this name, unlisted ones included, or NULL. */
sdb_keyspace *sdb__stage_find(sdb_db *db, struct bytes name);

/*
 * The calls below return SDB_CORRUPT for what no database could have committed, and SDB_CONFLICT
 * for what does not fit this one. After any other failure they may be repeated.
 */

/* Gives the next slot to an existing keyspace, or to the tree with its large values. */
SDB_MUST_USE sdb_status sdb__stage_use(struct stage *s, struct bytes name, bool is_large);
/* Gives the next slot to a new keyspace. A `tag` other than 0 is stored for it. */
SDB_MUST_USE sdb_status sdb__stage_make(struct stage *s, struct bytes name, struct bytes packing,
                                        uint64_t tag);
/* Adds any other operation. Its own keyspace number is ignored. */
SDB_MUST_USE sdb_status sdb__stage_add(struct stage *s, size_t slot, const struct kv_op *op);
/*
 * Adds the whole operations of an entry's payload from *taken on, and moves that past them. With
 * `is_last`, nothing may be left. A new keyspace gets `tag`.
 */
SDB_MUST_USE sdb_status sdb__stage_add_stream(struct stage *s, const struct buffer *stream,
                                              size_t *taken, bool is_last, uint64_t tag);
/* Ends the collecting, and evaluates merges. After a failure the stage can only be reset. */
SDB_MUST_USE sdb_status sdb__stage_seal(struct stage *s, uint64_t time_ms);

/*
 * A tag tells a keyspace from earlier ones of the same name. It is stored in REPLICATION_NAME,
 * under TAG_PREFIX and the name. Keyspaces from before replication have the tag 0.
 */
enum { TAG_PREFIX = 'k' };
/* Adds the operation that stores a tag, or removes it if it is 0. */
SDB_MUST_USE sdb_status sdb__tag_write(sdb_db *db, struct write_set *tags, struct bytes name,
                                       uint64_t tag);
SDB_MUST_USE sdb_status sdb__tag_read(sdb_db *db, struct bytes name, uint64_t *out_tag);

static inline struct bytes name_of(const sdb_keyspace *keyspace)
{
    return (struct bytes){(const uint8_t *)keyspace->name, strlen(keyspace->name)};
}

static inline bool name_is(struct bytes name, const char *text)
{
    return compare_bytes(name.data, name.size, text, strlen(text)) == 0;
}

#endif
