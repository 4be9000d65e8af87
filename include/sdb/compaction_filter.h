/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/compaction_filter.h: a callback that removes or changes old entries in the background.
 *
 * A *pass* visits the entries of a B+tree or LSM keyspace in key order, and calls the filter for
 * each. It commits the decisions in small serializable transactions. So snapshots, replicas and
 * change streams see ordinary deletes and puts, and a decision is dropped if the entry, or anything
 * that the filter read for it, has changed meanwhile. See docs/engine/compaction-filters.md.
 *
 * A filter belongs to one database handle and is not stored. Any thread may call these functions.
 */
#ifndef SDB_COMPACTION_FILTER_H
#define SDB_COMPACTION_FILTER_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

/* What happens to one entry. It is kept unless the filter calls one of the next two functions. */
typedef struct sdb_compaction_decision sdb_compaction_decision;

SDB_API void sdb_compaction_remove(sdb_compaction_decision *decision);

/*
 * Replaces the value with a copy of `value`, and keeps its expiry. An equal value is not written.
 * After SDB_NOMEM, SDB_LIMIT or SDB_INVALID the entry is kept.
 */
SDB_API SDB_MUST_USE sdb_status sdb_compaction_change(sdb_compaction_decision *decision,
                                                      sdb_slice value);

/*
 * Decides on one entry, and returns SDB_OK. Any other status discards the decisions that are not
 * committed yet, and is the error of the pass. All arguments are borrowed during the call.
 *
 * `txn` is for reading any keyspace, in the snapshot that the entry comes from. The filter must not
 * write in it, end it or leave a cursor open. It may be called again for the same entry, even with
 * the value that it has just produced. Calls for one keyspace never overlap.
 */
typedef sdb_status (*sdb_compaction_filter_fn)(void *context, sdb_txn *txn, sdb_slice key,
                                               sdb_slice value, sdb_compaction_decision *decision);

enum {
    SDB_COMPACTION_FILTER_MANUAL = 1 << 0 /* only sdb_compaction_filter_run calls it */
};

/* Zero in any field means its default. Begin with SDB_COMPACTION_FILTER_OPTIONS_INIT. */
typedef struct sdb_compaction_filter_options {
    size_t size;               /* sizeof(sdb_compaction_filter_options) */
    uint64_t interval_ms;      /* from the end of a background pass to the next; default 1 hour */
    uint64_t bytes_per_second; /* of keys and values, read and written; default: no limit */
    unsigned flags;            /* SDB_COMPACTION_FILTER_... */
} sdb_compaction_filter_options;

#ifdef __cplusplus
#define SDB_COMPACTION_FILTER_OPTIONS_INIT                                                         \
    sdb_compaction_filter_options{sizeof(sdb_compaction_filter_options), 0, 0, 0}
#else
#define SDB_COMPACTION_FILTER_OPTIONS_INIT                                                         \
    ((sdb_compaction_filter_options){.size = sizeof(sdb_compaction_filter_options)})
#endif

/*
 * Sets the keyspace's filter, after clearing the one that it has. `options` may be NULL. The first
 * background pass begins at once, except with SDB_OPEN_NO_THREADS, which has none. A replica or a
 * follower begins when it can write. Errors go to sdb_on_background_error (sdb/monitor.h).
 *
 * `context` must stay valid until sdb_compaction_filter_clear, sdb_keyspace_drop or sdb_close has
 * succeeded. Each of them waits for a running call of the filter, and there is none afterwards.
 * So a filter that drops a keyspace with another filter gets SDB_INVALID.
 *
 * SDB_INVALID: the keyspace belongs to SQL, a service or a data model; or a filter is the caller.
 * SDB_NOTFOUND: it has been dropped. SDB_READONLY: the handle is read-only. SDB_NOMEM: there is no
 * memory, or no thread; in the second case the keyspace is left without a filter.
 */
SDB_API SDB_MUST_USE sdb_status
sdb_compaction_filter_set(sdb_keyspace *keyspace, sdb_compaction_filter_fn fn, void *context,
                          const sdb_compaction_filter_options *options);

/*
 * Removes the keyspace's filter, if it has one, and cancels its pass. It also works on a dropped
 * keyspace and on a handle that has failed. SDB_INVALID: a filter is the caller.
 */
SDB_API sdb_status sdb_compaction_filter_clear(sdb_keyspace *keyspace);

/*
 * Runs one pass over `range` (NULL: the keyspace) on the calling thread, at the filter's rate. It
 * waits for another such call, and the keyspace's background pass waits for it. `progress` (bytes;
 * the total is an estimate) may be NULL. After an error, the decisions that were committed remain.
 *
 * SDB_NOTFOUND: there is no filter, or the keyspace has been dropped. SDB_READONLY: the database is
 * a replica or a follower. SDB_CANCELLED: by `progress`, or because the filter was cleared.
 * SDB_INVALID: a filter is the caller. Also any error of the filter, a read or a commit.
 */
SDB_API SDB_MUST_USE sdb_status sdb_compaction_filter_run(sdb_keyspace *keyspace,
                                                          const sdb_range *range,
                                                          sdb_progress_fn progress, void *context);

/* Counters since the filter was set. */
typedef struct sdb_compaction_filter_stats {
    size_t size;        /* sizeof(sdb_compaction_filter_stats), set by the caller */
    uint64_t passes;    /* that have reached their end */
    uint64_t kept;      /* entries whose decision has taken effect; likewise the next two */
    uint64_t removed;
    uint64_t changed;
    uint64_t skipped;   /* entries that were left for the next pass, because of conflicts */
    uint64_t conflicts; /* transactions that have lost to another writer */
    uint64_t errors;    /* transactions that have failed in another way */
    uint64_t bytes;     /* that have counted toward bytes_per_second */
} sdb_compaction_filter_stats;

/* Fills *out_stats, as far as its `size` reaches. SDB_NOTFOUND: there is no filter. */
SDB_API SDB_MUST_USE sdb_status sdb_compaction_filter_stat(sdb_keyspace *keyspace,
                                                           sdb_compaction_filter_stats *out_stats);

#ifdef __cplusplus
}
#endif
#endif
