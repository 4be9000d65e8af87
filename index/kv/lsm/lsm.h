/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lsm.h: a keyspace as a log-structured merge tree: many trees, of which one takes the changes.
 *
 * Words. The *top* is a B+tree like that of any keyspace: what is committed goes there, whatever
 * older trees have. When it has grown to lsm_memory_bytes it is *frozen*: from then on it is a
 * *table*, which never changes, and an empty top takes its place. Merges make tables of 16 MiB,
 * without gaps and with a filter (index/lsm/node_filter.h); those of one merge are a *run*, whose
 * tables share no keys. A *view* is a top and the runs below it, newest first: what a reader goes
 * by.
 *
 *     top    [············]                    changes
 *     level 0  [··········] frozen             a key's newest cell counts
 *     level 1  [···|···|····]  [····|···]
 *     level 2  [····|····|····|····|····|···]
 *
 * A deleted key is a value that has expired in 1970 (EXPIRY_DELETED): it hides what older trees
 * have, and goes in the last merge. What the version store has as absent (versions.h) means here:
 * the top had nothing, older trees may. Values too large for a leaf do not go through merges: they
 * are in a B+tree beside it, the *large* one, a keyspace without a name whose number is that of the
 * keyspace with LSM_LARGE set. A key has its value in one of the two.
 *
 * Since all of these are trees in pages, checkpoints, recovery, snapshots with names, backup, check
 * and compression are those of any other keyspace. Replaced tables and the log of flushed memtables
 * keep their space until the next checkpoint. A flush or a compaction slice may therefore request
 * one, and a slice may wait for it (sdb__db_after_merge). When the database becomes idle after a
 * compaction, it gets a checkpoint, and most of its free space becomes holes.
 *
 * What nobody sees any more takes space in the older runs until they are merged. So a table knows
 * what part of its keys is new, how many it says are deleted, and when half of what it has will
 * have expired (index/lsm/halflife.h): all of it makes merges due (lsm_due.c).
 *
 * Views. A merge keeps the newest value of a key only. So a snapshot that is older than what was
 * merged reads by the view before; what only that view leads to is freed when no snapshot needs it.
 *
 * Catalog (database.h): "l" + keyspace u32 + table u32, both big-endian → LSM_ENTRY_HEAD bytes
 * (lsm_catalog.c), then the key at which the table begins. A table that is being made, or that no
 * view but old ones has, is a cut-off subtree ("c"), so that it is freed after a crash.
 *
 * Source: O'Neil et al., The Log-Structured Merge-Tree, 1996; runs as trees of the same kind as in
 * Graefe, Partitioned B-trees, 2003.
 */
#ifndef SDB_INDEX_KV_LSM_H
#define SDB_INDEX_KV_LSM_H

#include "index/kv/core/database.h"
#include "index/lsm/node_filter.h"
#include "index/lsm/plan.h"

enum { LSM_ENTRY_HEAD = 40, LSM_ENTRY_WASTE = 16, LSM_LOWER_MOST = 256, LSM_GROUPS = 16 };
enum { LSM_PARTS_MOST = 16 }; /* threads that merge together */
enum { LSM_ENTRY_MOST = LSM_ENTRY_HEAD + LSM_ENTRY_WASTE + LSM_LOWER_MOST };
#define LSM_LARGE UINT32_C(0x80000000)
#define LSM_NUMBERS UINT32_C(0x80000000) /* those of tables and runs in a file are below it */
enum { LSM_FIGURES = 40 }; /* bytes of an entry "b" that has them, too */

/* One tree of a keyspace. */
struct lsm_table {
    struct btree tree;
    struct filter filter;
    struct live_filter *live;   /* of what was put while it was the top; NULL: it is not known */
    uint64_t filter_root;       /* PAGE_NONE: it has none */
    _Atomic uint64_t frozen_at; /* the newest commit in it; UINT64_MAX: it is the top */
    uint64_t bytes, entries;    /* of keys and values; deleted ones too */
    uint64_t deleted;           /* entries that say a key is; not counted in a frozen top */
    uint64_t stale_ms;          /* when half of its entries have expired; UINT64_MAX: never */
    uint8_t new_part;           /* of 255 keys, how many no older run had; 0: it is not known */
    uint32_t number, run;       /* the newer run has the higher number */
    unsigned level;
    unsigned uses;              /* views that have it, and tables clipped of it; under lsm.lock */
    struct lsm_table *next;     /* of those that have gone */
    struct lsm_table *whole;    /* a clipped table's, if it is still somebody's */
    bool is_clipped;            /* its tree has keys below `lower`, too, which do not count */
    bool has_short_keys;        /* a top, known to have no layers (btree.h); under commit_lock */
    size_t lower_size;
    uint8_t lower[LSM_LOWER_MOST]; /* its keys are >= this, and < the next table's */
};

/* The key at which a table begins. */
static inline struct bytes lsm_lower(const struct lsm_table *table)
{
    return (struct bytes){table->lower, table->lower_size};
}

/* A table's filter as the tree that it is; its root is 0 if there is none. */
static inline struct btree lsm_filter_tree(const struct lsm_table *table)
{
    return (struct btree){.pager = table->tree.pager, .id = table->tree.id,
                          .root = table->filter_root, .plain = true};
}

struct lsm_run {
    struct lsm_table **tables; /* in the order of their keys */
    struct bytes prefix; /* of where they begin, but for the first, which may anywhere; a view's */
    uint64_t *words;     /* the bytes of each behind that (node_word); a view's */
    unsigned level;  /* 0: fresh, a top that was frozen */
    uint32_t number; /* the newer, the higher */
    uint64_t bytes;
    size_t count;
    /* out of its tables, by sdb__lsm_run_sum */
    uint64_t entries, deleted;
    uint64_t again;    /* bytes of keys that older runs had, too, about */
    uint64_t stale_ms; /* the first of theirs */
};

/* Runs that are being merged into the oldest of them, by their numbers (lsm_due.c). */
struct lsm_group {
    uint32_t newest, oldest;
};

/* What many runs have, in one filter: lsm_common.c. */
enum { LSM_COMMON = 2 };
struct lsm_common {
    struct lsm_common *newer, *older;
    struct live_filter *keys;
    uint64_t bytes;  /* of memory */
    uint64_t added;  /* keys; under merge_lock */
    uint32_t from;   /* merged runs with this number and higher ones are known */
    unsigned uses;   /* views that have it; under lsm.lock */
};

struct lsm_view {
    struct lsm_view *newer, *older;
    struct lsm_common *common[LSM_COMMON]; /* newest first; NULL: no more */
    bool is_loaded;  /* its newest run has not been merged, and is not fresh */
    uint64_t from;   /* snapshots of this commit and later ones may read by it */
    unsigned pins;   /* readers that are at it */
    struct lsm_table *top;
    uint64_t bytes;  /* of all runs */
    size_t count;
    struct lsm_run runs[]; /* newest first */
};

/* Who waits for merges, and wants to hear of them. */
struct lsm_watch {
    sdb_progress_fn fn;
    void *context;
    uint64_t before, total; /* lsm.merged_bytes when it began, and what there was then */
};

/* Where the keys of the last bulk load lie. */
enum { LSM_LOAD_PREFIX = 64 };
struct lsm_load_span {
    uint64_t since; /* the load before it; the span covers all loads after this commit */
    uint8_t ends[2][LSM_LOAD_PREFIX]; /* prefixes of its first and its last key */
    size_t sizes[2];
};

struct lsm {
    sdb_keyspace *keyspace;
    sdb_keyspace *large;
    _Atomic unsigned strategy; /* enum lsm_strategy */
    uint32_t filter_prefix;   /* filters know so many bytes that keys begin with; 0: none */
    pthread_mutex_t lock;     /* views; a leaf, but for snapshot_lock */
    struct lsm_view *newest;
    struct lsm_common *common; /* the newest, and those that views still have */
    size_t common_count;       /* of them, which new views get */
    _Atomic uint64_t top_bytes; /* what has been put into the top, about */
    _Atomic bool has_large;   /* the large tree may have something */
    _Atomic uint64_t stale_ms; /* of the oldest run's tables, the first; UINT64_MAX: none */
    _Atomic uint64_t cuts;    /* odd: a range is being cut out of the trees */
    _Atomic uint64_t seeks;   /* in several runs, since the last merge that they have caused */
    _Atomic uint64_t put_before; /* put_bytes some seeks ago */
    _Atomic bool is_quiet;    /* nothing has been put since */
    _Atomic uint64_t blind;   /* gets that had to look into what has no filter, until: */
    _Atomic bool wants_filter; /* the top is to be frozen though it is not full */
    _Atomic unsigned awaited; /* by so many, who want what is due to be done: it counts as idle */
    /* ranges of tombstones that scans jump over (read/scan_gaps.c) */
    pthread_mutex_t gap_lock;
    struct gaps *gaps;        /* the newest state has no entry in them */
    uint64_t gaps_from;       /* older snapshots must not use them */
    _Atomic bool has_gaps;    /* false: a commit need not take gap_lock */
    /* under commit_lock */
    uint32_t next_number;     /* of tables and runs */
    uint64_t new_tombstones;  /* put into the top, since it was created or loaded */
    uint64_t loaded_at;       /* the commit of the last load (load.c); 0: there was none */
    struct lsm_load_span load_span;
    struct lsm_merge *merge;  /* the one that is being made; NULL: none is */
    unsigned loads;           /* that have begun and not ended (load.c) */
    _Atomic uint64_t merges, merged_bytes, put_bytes, held_up_ns; /* sdb_keyspace_stats */
    uint64_t kept_bytes;      /* put and merged when the catalog was told */
    /* under merge_lock */
    struct lsm_group groups[LSM_GROUPS];
    unsigned group_count;
    uint64_t owed_bytes;      /* to be written by slices before the next flush (lsm_due.c) */
    bool is_idle;             /* nobody puts anything: so merges last, and are in nobody's way */
    const struct lsm_watch *watch; /* NULL: nobody */
};

/* ---- lsm_common.c ---- */
/* Has what sdb__lsm_common_ask will read brought near. */
void sdb__lsm_common_near(const struct lsm_view *view, uint64_t hash);
/* Merged runs of this number and higher ones have not the key. UINT32_MAX: nothing is known. */
uint32_t sdb__lsm_common_ask(const struct lsm_view *view, uint64_t hash);
/* Is a run one of these? `without`: what was answered. */
static inline bool lsm_is_without(const struct lsm_run *run, uint32_t without)
{
    return run->level && run->number >= without;
}
/* A view takes the common filters that there are, and lets go of them. Under lsm.lock. */
void sdb__lsm_common_enter(struct lsm *lsm, struct lsm_view *view);
void sdb__lsm_common_leave(struct lsm_view *view);
/* Frees those that no view has. Under merge_lock, or when nobody else has the keyspace. */
void sdb__lsm_common_done(struct lsm *lsm);

/* ---- lsm.c: views ---- */
/*
 * The view that a snapshot (NULL: the commit that is being applied) reads by. It stays, and all
 * that it leads to, until it is left.
 */
struct lsm_view *sdb__lsm_enter(struct lsm *lsm, const struct snapshot *snapshot);
void sdb__lsm_leave(struct lsm *lsm, struct lsm_view *view);
/* A view out of runs, which are copied; not yet anybody's. */
SDB_MUST_USE sdb_status sdb__lsm_view_make(struct lsm *lsm, struct lsm_table *top,
                                           const struct lsm_run *runs, size_t count, uint64_t from,
                                           struct lsm_view **out_view);
/* The same of a run in front of those that the newest view has. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__lsm_view_with(struct lsm *lsm, struct lsm_table *top,
                                           const struct lsm_run *run, uint64_t from,
                                           struct lsm_view **out_view);
/* Makes a view the newest. Under commit_lock. */
void sdb__lsm_view_enter(struct lsm *lsm, struct lsm_view *view);
/*
 * Frees a view that has been unlinked; tables that no other view has come to *gone, linked by
 * `next`. Under lsm.lock, or when nobody else has the keyspace.
 */
void sdb__lsm_view_free(sdb_db *db, struct lsm_view *view, struct lsm_table **gone);
/* Works out what follows from the tables of a view's run; `bytes` is seen to by who makes it. */
void sdb__lsm_run_sum(struct lsm_run *run);
/* How many of a run's tables begin at a key or before it: the last of them would have it. */
size_t sdb__lsm_run_find(const struct lsm_run *run, struct bytes key);
/*
 * A search for a key below a view's top. Its tables are looked for several at a time, so that the
 * waits for memory fall together. Begin with lsm_search_of.
 */
enum { LSM_ABREAST = 8 };
struct lsm_search {
    const struct lsm_view *view;
    struct bytes key;
    uint64_t hash;
    uint32_t without; /* merged runs from this number on have not the key */
    bool peeks;       /* it reads no page, but ends at the first that it would have to read: */
    uint64_t missing;
    size_t run;       /* the next to be looked into */
    size_t at, count; /* of the tables that were found */
    struct lsm_table *tables[LSM_ABREAST];
};
static inline struct lsm_search lsm_search_of(const struct lsm_view *view, struct bytes key)
{
    uint64_t hash = sdb__filter_hash(key);

    sdb__lsm_common_near(view, hash);
    return (struct lsm_search){.view = view, .key = key, .hash = hash};
}
/* May a table have the key with this hash? */
SDB_MUST_USE sdb_status sdb__lsm_table_ask(const struct lsm_table *table, uint64_t hash,
                                           bool *out_maybe);
/*
 * The next table that may have the key and has no commit >= `before`. NULL: there is none, or
 * *status is not SDB_OK.
 */
struct lsm_table *sdb__lsm_next_table(struct lsm_search *search, uint64_t before,
                                      sdb_status *status);
/*
 * The page that a read of a key would have to wait for first, below the top; PAGE_NONE: none, as
 * far as can be told.
 */
uint64_t sdb__lsm_missing(struct lsm *lsm, struct bytes key);
/* The same for a get in a snapshot, including the memtable and the tree of large values. */
uint64_t sdb__lsm_missing_to_get(struct lsm *lsm, const struct snapshot *snapshot,
                                 struct bytes key);
/* Hands over what only views have that nobody needs, to be freed. Under commit_lock. */
void sdb__lsm_release(struct lsm *lsm);
/* The same of all tables below the top, if no merge is on its way. Under commit_lock. */
void sdb__lsm_empty(struct lsm *lsm);
/* Has a table freed that the catalog has as cut off. Under commit_lock. */
void sdb__lsm_table_give_up(sdb_db *db, struct lsm_table *table);
/* Frees a table's memory, not its pages. NULL is allowed. */
void sdb__lsm_table_free(sdb_db *db, struct lsm_table *table);
/*
 * Notes that a reader has looked for a place in all runs of a view. Costs nothing when it is one.
 */
void sdb__lsm_note_seek(struct lsm *lsm, const struct lsm_view *view);
/* The same of a single key, for which filters are asked. */
void sdb__lsm_note_get(struct lsm *lsm, const struct lsm_view *view);
/*
 * The same of one that had to look into a tree without a filter: what was not merged when the file
 * was closed has none. Has it merged once that has cost as much.
 */
void sdb__lsm_note_blind(struct lsm *lsm, const struct lsm_view *view);
/*
 * How many of these runs, from the first on, have taken as much of seeks' time as merging them
 * would: then there is nothing to lose. 0: none.
 */
size_t sdb__lsm_sought(const struct lsm *lsm, const struct lsm_run *runs, size_t count);
/* Calls fn for each tree of the newest view, of snapshots too; ends at the first failure. */
typedef sdb_status (*lsm_tree_fn)(void *context, const struct btree *tree);
SDB_MUST_USE sdb_status sdb__keyspace_each_tree(sdb_keyspace *keyspace, lsm_tree_fn fn,
                                                void *context);

/* Applies OP_STRATEGY (packing.c). Under commit_lock. */
SDB_MUST_USE sdb_status sdb__keyspace_apply_strategy(sdb_keyspace *keyspace,
                                                     enum lsm_strategy strategy);

/* ---- lsm_catalog.c: what the file knows ---- */
/* Gives a keyspace that has just been made, or loaded, an empty view over its tree. */
SDB_MUST_USE sdb_status sdb__lsm_new(sdb_keyspace *keyspace, enum lsm_strategy strategy,
                                     sdb_keyspace *large);
void sdb__lsm_free(sdb_keyspace *keyspace);
/* True if a tree has no keys. */
SDB_MUST_USE sdb_status sdb__lsm_is_empty(sdb_db *db, const struct btree *tree, bool *out_empty);
/* Takes over the tables that the catalog has, once all keyspaces are there. */
SDB_MUST_USE sdb_status sdb__lsm_load(sdb_db *db);
/*
 * Has the catalog keep what merges came to until now: of one keyspace, or of all that have merged,
 * or taken anything, since. Under commit_lock.
 */
SDB_MUST_USE sdb_status sdb__lsm_keep_figures(struct lsm *lsm);
SDB_MUST_USE sdb_status sdb__lsm_keep_all_figures(sdb_db *db);
/* Enters a table in the catalog, or takes it out. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__lsm_keep_table(sdb_db *db, const struct lsm_table *table);
SDB_MUST_USE sdb_status sdb__lsm_forget_table(sdb_db *db, const struct lsm_table *table);
/* NULL, or what is wrong with a catalog entry of a table; *out has what it says. */
const char *sdb__lsm_parse(struct bytes key, struct bytes value, struct lsm_table *out);
/* The value of a table's catalog entry; returns its size. */
size_t sdb__lsm_write(const struct lsm_table *table, uint8_t data[LSM_ENTRY_MOST]);
/* What such a value says of table `number` of a keyspace; as sdb__lsm_parse. */
const char *sdb__lsm_read(uint32_t keyspace, uint32_t number, struct bytes value,
                          struct lsm_table *out);

/* ---- lsm_scan.c: reading in order ---- */
struct scan;
/* What sdb__scan_… are for a whole keyspace of this kind. They may return SCAN_PAUSED. */
SDB_MUST_USE sdb_status sdb__lsm_scan_seek(struct scan *scan, struct bytes key, bool behind);
SDB_MUST_USE sdb_status sdb__lsm_scan_seek_before(struct scan *scan, const struct bytes *key);
/* The next entry in the direction of the last seek. */
SDB_MUST_USE sdb_status sdb__lsm_scan_next(struct scan *scan);
/* The scan of the tree that the entry is from. */
struct scan *sdb__lsm_scan_at(const struct scan *scan);
/* The latest expiry of a value that its trees have found expired, or 0. */
uint64_t sdb__lsm_scan_expiry(const struct scan *scan);
/* The sum of scan.steps of its trees. */
uint64_t sdb__lsm_scan_steps(const struct scan *scan);
/* Lets go of the view: only a seek may follow. */
void sdb__lsm_scan_rest(struct scan *scan);
void sdb__lsm_scan_done(struct scan *scan);

/* ---- load.c ---- */
/* Has something been loaded since a commit? A load leaves no versions. Under commit_lock. */
static inline bool lsm_is_loaded_since(const struct lsm *lsm, uint64_t commit)
{
    return lsm && lsm->loaded_at > commit;
}
/* Applies OP_LOAD. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__apply_load(sdb_keyspace *keyspace, struct bytes value,
                                        uint64_t commit);

/* ---- lsm_top.c: what takes the changes ---- */
bool sdb__lsm_is_full(const struct lsm *lsm);
/*
 * Gives the keyspace an empty top; the one that it had is a table of level 0, with changes up to
 * commit `newest`. `live`: a filter without keys, which is the new top's now, or is freed; NULL:
 * one that is soon full. Under commit_lock; a keyspace that has been dropped must not have it done.
 */
SDB_MUST_USE sdb_status sdb__lsm_freeze(struct lsm *lsm, uint64_t newest,
                                        struct live_filter *live);
/* Notes that a key will be put into the top, with so many bytes in all. Under commit_lock. */
void sdb__lsm_note_put(struct lsm *lsm, struct bytes key, size_t bytes);
/* Sets loaded_at and load_span for a run that was loaded. Under commit_lock. */
void sdb__lsm_note_load(struct lsm *lsm, const struct lsm_run *run, uint64_t commit);
/* Removes a key from the gaps, after it was put and before its commit is visible. */
void sdb__lsm_fill_gap(struct lsm *lsm, struct bytes key);
/* Forgets all gaps, for a commit that changes keys without leaving versions. */
void sdb__lsm_forget_gaps(struct lsm *lsm, uint64_t commit);
/* A filter for a top that will be filled. NULL: there is no memory. */
struct live_filter *sdb__lsm_live(const struct lsm *lsm);
/* Waits for what commits owe because merging does not keep up. Nothing may be locked. */
void sdb__lsm_slow_down(sdb_db *db);

/* ---- merges: lsm_due.c, lsm_install.c, lsm_cut.c ---- */
/* What a merge answers that had no reason to go on; nothing has changed. */
#define LSM_STOPPED SDB_CANCELLED
/*
 * Freezes the top if it is full, and merges what is due then. SDB_END: nothing is. Under
 * merge_lock.
 */
SDB_MUST_USE sdb_status sdb__lsm_merge_due(struct lsm *lsm);
/* Merges all there is into one run. Under merge_lock. */
SDB_MUST_USE sdb_status sdb__lsm_merge_all(struct lsm *lsm, sdb_progress_fn progress,
                                           void *context);
/*
 * The same, and then rewrites the tables that may still have traces of deleted keys, or with
 * `rewrites_all` every table. Under merge_lock.
 */
SDB_MUST_USE sdb_status sdb__lsm_erase(struct lsm *lsm, bool rewrites_all);
/* Enters all tables in the catalog as cut off: the keyspace is dropped. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__lsm_retire(struct lsm *lsm);
/* Cuts a range out of all trees but the large one: no snapshot is open. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__lsm_cut(sdb_keyspace *keyspace, struct bytes lower,
                                     const struct bytes *upper, btree_visit_fn visit,
                                     btree_cut_fn cut, void *context);

/* ---- lsm_work.c ---- */
/* Freezes tops that are full and merges what the plan says, until nothing is left to do. */
SDB_MUST_USE sdb_status sdb__lsm_work(sdb_db *db);
/* Only the former: for recovery, where nobody reads. */
SDB_MUST_USE sdb_status sdb__lsm_freeze_full(sdb_db *db);
/*
 * sdb__lsm_work if something is due, in the background if there is a thread. Nothing is locked.
 * What fails is put off, or has killed the handle: no failure of who calls.
 */
void sdb__lsm_tend(sdb_db *db);
/* Says that merges are due, and leaves them to the thread for them, or to the next commit. */
void sdb__lsm_ask(sdb_db *db);
/* Has a merge become due since values have expired? Then sdb__lsm_work does it. */
bool sdb__lsm_is_stale(sdb_db *db);
void sdb__lsm_stop(sdb_db *db);

#endif
