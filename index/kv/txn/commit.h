/* SPDX-License-Identifier: Apache-2.0 */
/* commit.h: the commit pipeline, for the code that defines a kind of commit. See commit.c. */
#ifndef SDB_INDEX_KV_TXN_COMMIT_H
#define SDB_INDEX_KV_TXN_COMMIT_H

#include "engine/base/status.h"
#include "index/kv/core/database.h"

struct commit;

/* What distinguishes one kind of commit from another. Only `validate` is required. */
struct commit_kind {
    /* Takes the locks that precede commit_lock. */
    void (*enter)(struct commit *c);
    /* Under commit_lock. Refuses the commit, or completes its write sets. */
    sdb_status (*validate)(struct commit *c);
    /* Under commit_lock, when the commit has become visible. */
    void (*published)(struct commit *c);
    /* Follows `enter` when commit_lock is free again, also after a failure. */
    void (*leave)(struct commit *c);
    /* The log gets the results of merges, and guests may not begin without a request. */
    bool is_replicated;
    /* `published` reads options->writes, so applying a spill must not reuse its space. */
    bool rereads_writes;
    /* A replicated history already has the commit, so it may use all of the disk's reserve. */
    bool is_decided;
};

/* One run of the pipeline. A kind embeds it as the first member of its own state. */
struct commit {
    sdb_db *db;
    const struct commit_kind *kind;
    struct commit_options *options;
    /*
     * Settled write sets, or NULL. `catalog` is applied before options->writes and the others after
     * it, in this order. `merged` has the results of merges.
     */
    struct write_set *catalog, *merged, *tags, *record;
    uint64_t keys; /* sdb__snapshot_key of all keys, ored; UINT64_MAX stands for any key */
    bool is_step;  /* it changes no content, so it conflicts with no transaction */
    bool may_block_readers; /* however large it is, it keeps no versions unless a reader is open */
};

/* True if a set of the commit has merges that c->merged stands in for. */
static inline bool commit_hides_merges(const struct commit *c, const struct write_set *w)
{
    return w->merges && w != c->merged;
}

/* Runs all stages. options->is_done tells whether a commit that fails has taken effect. */
SDB_MUST_USE sdb_status sdb__commit_run(struct commit *c);

/* Takes commit_lock, ahead of background work. */
void sdb__commit_lock(sdb_db *db);
/* Tells other threads that the running commit may take long. Before its log stage. */
void sdb__commit_note_large(sdb_db *db);
/* Creates the log if needed, and waits while it is full or compaction is behind. Takes locks. */
SDB_MUST_USE sdb_status sdb__commit_admit(sdb_db *db);

/* sdb_release_path makes a handle read-only while its transactions are open. */
static inline sdb_status db_may_commit(sdb_db *db)
{
    if (db->readonly) return FAIL(SDB_READONLY, "%s was deleted or replaced", db->path);
    return sdb__db_alive(db);
}

static inline void commit_close_snapshot(sdb_db *db, struct commit_options *options)
{
    if (!options->snapshot || options->is_snapshot_closed) return;
    sdb__snapshot_close(db, options->snapshot);
    options->is_snapshot_closed = true;
}

/* Whether the write set is large enough to need very many versions, if a snapshot is open. */
static inline bool writes_may_keep_many(const sdb_db *db, const struct write_set *w)
{
    const uint64_t max_inline_bytes = sdb__pager_page_size(db->pager) / 4;

    return w->range_ops || w->spill || w->count > db->options.version_bytes / max_inline_bytes;
}

/* ---- commit_validate.c ---- */

/* Calls fn for each operation, superseded ones too. */
SDB_MUST_USE sdb_status sdb__commit_each_op(const struct write_set *w,
                                            sdb_status (*fn)(void *context, const struct kv_op *op),
                                            void *context);
/* The same for an `fn` that does not read large values, whose bytes may be undefined. */
SDB_MUST_USE sdb_status sdb__commit_each_key(const struct write_set *w,
                                             sdb_status (*fn)(void *context,
                                                              const struct kv_op *op),
                                             void *context);
/*
 * The rest is called under commit_lock. This checks a write set against the commits since its
 * snapshot, which is NULL for a batch. *out_keys is for commit.keys.
 */
SDB_MUST_USE sdb_status sdb__commit_validate(sdb_db *db, const struct write_set *w,
                                             const struct read_set *reads,
                                             const struct snapshot *snapshot, uint64_t *out_keys);
/* SDB_LIMIT if old versions use all of version_bytes, and cannot be spilled. */
SDB_MUST_USE sdb_status sdb__commit_check_versions(sdb_db *db, const struct write_set *w);
/* Fills and settles the empty set `merged` as sdb__merge_resolve does. */
SDB_MUST_USE sdb_status sdb__commit_resolve_merges(sdb_db *db, const struct write_set *w,
                                                   bool keeps_appends, struct write_set *merged);

/* ---- durable.c ---- */

/* Makes the unlogged commits up to `lsn` durable, by a checkpoint if none has them yet. */
SDB_MUST_USE sdb_status sdb__commit_sync_unlogged(sdb_db *db, uint64_t lsn);

/* ---- commit_log.c ---- */

enum { COMMIT_SETS_MAX = 5 };

/* The write sets of a commit that are not empty, in the order in which they are applied. */
struct commit_body {
    struct write_set *sets[COMMIT_SETS_MAX];
    size_t set_count, op_count, range_count;
};

/* Creates the log, or begins without one, for the first commit of a handle. Takes locks. */
SDB_MUST_USE sdb_status sdb__commit_create_log(sdb_db *db);
/* Appends the commit to the log, if there is one. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__commit_append(const struct commit *c, const struct commit_body *body,
                                           uint64_t *out_lsn);
/* Marks the merges of a set as superseded. A spilled set has that done to each piece when read. */
void sdb__commit_hide_merges(struct write_set *w);

#endif
