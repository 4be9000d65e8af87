/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scan.h: the committed entries of a keyspace, in order, as a snapshot sees them.
 *
 * A scan stands at an entry after a call that said SDB_OK. next goes on from a seek or next, prev
 * from a seek_before or prev, or either after a turn. One thread at a time.
 */
#ifndef SDB_INDEX_KV_SCAN_H
#define SDB_INDEX_KV_SCAN_H

#include "index/kv/core/database.h"

/* What a key had for the snapshot, copied from the version store together with the leaf. */
struct scan_version {
    struct bytes key;
    enum version_kind kind;
    bool is_gone;    /* it had a value that has expired */
    bool is_later;   /* SCAN_TOP: changed after the top was frozen, which has what it had */
    uint64_t commit; /* that changed it */
    uint64_t expiry;
    struct bytes value;
    struct extent extent;
};

/* What of a keyspace is scanned, and what is passed over. */
enum scan_kind {
    SCAN_WHOLE, /* all of it: what is there */
    SCAN_TOP,   /* the top of an LSM keyspace: all keys that it says something of */
    SCAN_TABLE  /* a table of it, likewise; it has no versions */
};

struct scan {
    sdb_keyspace *keyspace;
    const struct snapshot *snapshot;
    enum scan_kind kind;
    const struct btree *tree;
    const _Atomic uint64_t *frozen_at; /* SCAN_TOP: lsm_table */
    struct lsm_scan *lsm; /* the trees of an LSM keyspace that is scanned whole, from a seek on */
    struct remote_scan *remote; /* in a guest, from a seek on: takes the place of all trees */
    bool omits_large; /* the owner sends empty values for large ones */
    bool omits_values; /* the owner sends none */
    struct scan *leader;  /* of one of them: no other has a key in the rest of its leaf; or NULL */
    struct btree_leaf leaf;
    uint64_t extent_stamp; /* sdb__extent_cache_stamp before the leaf was copied */
    bool maps_values;      /* mapped_reads_are_on, at that time */
    struct btree_ahead ahead;
    const uint8_t *prefetch; /* the next leaf; only a hint, never read */
    size_t prefetch_left;    /* bytes at its start that are still to be prefetched */
    struct arena memory; /* of versions */
    struct scan_version *versions; /* in key order */
    size_t version_count, version_capacity;
    struct version_walk walk;  /* which versions the next copy takes, */
    unsigned version_limit;    /* and how many at most */
    bool has_more_versions;    /* the farthest one of `versions` only marks that the copy ends */
    bool has_no_versions;      /* no key of the leaf had one when it was read, on either side */
    unsigned slot;  /* forward: the next one; backward: one past the next one */
    size_t version; /* likewise */
    unsigned cells; /* how many it copies next, if there are as many; 0: whole leaves */
    unsigned cells_first; /* how many a seek copies */
    bool has_turned;      /* since the last seek; the next one then copies a single cell */
    struct buffer room, bound; /* keys being worked on */
    struct bytes lower, upper; /* of sdb__scan_limit */
    bool has_lower, has_upper;

    /* passing dead entries (scan_gaps.c) */
    struct gaps **gaps;     /* of the snapshot; NULL unless it is open or commit_lock is held */
    struct buffer dead_key; /* at which a move has paused */
    struct dead_run run;
    uint64_t expiry;        /* the latest expiry of a value that it has found expired, or 0 */
    uint64_t steps;         /* about how many dead entries and versions it has visited */

    /* the entry it stands at; borrowed until the next call */
    struct buffer key;
    struct buffer previous; /* its key before the last step; overwritten by the next one */
    const struct scan_version *from_version; /* NULL: it is the leaf's slot `at` */
    unsigned at;
};

/* Whether the scan merges the scans of several trees. */
static inline bool scan_is_stacked(const struct scan *scan)
{
    return scan->keyspace->lsm && scan->kind == SCAN_WHOLE;
}

/* The `size` bytes that were written to `previous` become the entry's key. */
static inline void scan_take_key(struct scan *scan, size_t size)
{
    uint8_t *data = scan->previous.data;
    size_t capacity = scan->previous.capacity;

    scan->previous.data = scan->key.data;
    scan->previous.size = scan->key.size;
    scan->previous.capacity = scan->key.capacity;
    /* Field by field: a wide load of a struct that was just stored in parts would stall. */
    __asm__("" : "+r"(data), "+r"(size), "+r"(capacity));
    scan->key = (struct buffer){data, size, capacity};
}

void sdb__scan_init(struct scan *scan, sdb_keyspace *keyspace, const struct snapshot *snapshot);
/* Sets a scan up for another keyspace or snapshot of the same database, keeping its memory. */
void sdb__scan_reset(struct scan *scan, sdb_keyspace *keyspace, const struct snapshot *snapshot);
struct lsm_table;
/* Sets a scan up for one tree of an LSM keyspace. The table stays while it is scanned. */
void sdb__scan_table(struct scan *scan, enum scan_kind kind, const struct lsm_table *table);
/*
 * Says that entries < *lower or >= *upper will not be wanted (NULL: there is no such end), so that
 * they are not read ahead. The scan may end anywhere beyond them. Borrowed until the scan is reset,
 * or done.
 */
void sdb__scan_limit(struct scan *scan, const struct bytes *lower, const struct bytes *upper);
/* Waits for what it is reading ahead, and releases its leaves. It must seek before it moves. */
void sdb__scan_rest(struct scan *scan);
void sdb__scan_done(struct scan *scan);

/* To the first entry with a key >= key (`behind`: > key). SDB_END if there is none. */
SDB_MUST_USE sdb_status sdb__scan_seek(struct scan *scan, struct bytes key, bool behind);
/* To the last entry with a key < key; NULL: to the last of all. */
SDB_MUST_USE sdb_status sdb__scan_seek_before(struct scan *scan, const struct bytes *key);
SDB_MUST_USE sdb_status sdb__scan_next(struct scan *scan);
SDB_MUST_USE sdb_status sdb__scan_prev(struct scan *scan);
/* Reverses the direction of a scan that stands at an entry. False: it has to seek instead. */
bool sdb__scan_turn(struct scan *scan);

/*
 * next, or (`before`) prev, of an entry that is the next of the copied leaf and nothing else: false
 * with nothing done if it may be otherwise. *out_value: its value.
 */
bool sdb__scan_step(struct scan *scan, bool before, struct bytes *out_value);

/* The same step to an entry whose large value is mapped. It returns that value's pin, or NULL. */
struct mapped_slot *sdb__scan_step_mapped(struct scan *scan, bool before);

/* Will sdb__scan_step do that? Then what the present entry has outlives the step. */
bool sdb__scan_can_step(const struct scan *scan, bool before);

enum { SHORT_KEY = 8 };
/*
 * The entries that sdb__scan_step would come to next, forwards, up to `most`, whose keys have
 * SHORT_KEY bytes: how many, and what they are. Borrowed for as long as steps stay in this copy.
 */
unsigned sdb__scan_look(const struct scan *scan, struct bytes *values, uint8_t (*keys)[SHORT_KEY],
                        unsigned most);
/* The same with keys of any size, which are put together in `room`, as many as fit. */
unsigned sdb__scan_list(const struct scan *scan, sdb_slice *keys, sdb_slice *values, unsigned most,
                        uint8_t *room, size_t room_size);
/* How many of them there are below the upper limit and below *end (NULL: no such bound). */
unsigned sdb__scan_count(const struct scan *scan, unsigned most, const struct bytes *end);
/* Goes to the last of `count` (at least 1) of these. */
void sdb__scan_pass(struct scan *scan, unsigned count);

/* What a tree of an LSM keyspace says of the key that its scan stands at. */
enum scan_word {
    SCAN_VALUE,   /* it has this value */
    SCAN_DELETED, /* it has none, whatever older trees say */
    SCAN_OLDER    /* what trees say that were frozen before commit *out_before */
};
enum scan_word sdb__scan_says(struct scan *scan, uint64_t *out_before);

/* Makes a copy of the key at which the scan of one of its trees stands the entry's key. */
SDB_MUST_USE sdb_status sdb__scan_stand_with(struct scan *scan, const struct scan *tree);

/* When the entry's value expires, or 0. The scan is of one tree. */
uint64_t sdb__scan_value_expiry(const struct scan *scan);

/* Bytes that the entry's value takes in its leaf. */
size_t sdb__scan_weight(const struct scan *scan);

/* Whether the entry's value is outside its page and has LARGE_VALUE_MIN bytes. Not in a guest. */
bool sdb__scan_value_is_large(const struct scan *scan);
/* The entry's value; a large one is read into `large`, or is empty if that is NULL. Borrowed. */
SDB_MUST_USE sdb_status sdb__scan_value(struct scan *scan, struct buffer *large,
                                        struct bytes *out_value);
/* The same, but a large value is pinned in the cache or the mapping. `large` has no pin yet. */
struct read_value;
SDB_MUST_USE sdb_status sdb__scan_pin_value(struct scan *scan, struct read_value *large,
                                            struct bytes *out_value);

/* ---- between scan.c, lsm_scan.c and scan_gaps.c --------------------------------------------- */

/* A move that has passed DEAD_BATCH dead entries returns this; `key` is unchanged. */
#define SCAN_PAUSED SDB_NOTFOUND
enum { DEAD_BATCH = 16 };

/* Notes the dead key that was passed last, and returns SCAN_PAUSED or SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__scan_pause(struct scan *scan, struct bytes key);
/* Continues a paused move, which may pause again. */
SDB_MUST_USE sdb_status sdb__scan_resume(struct scan *scan, bool backward);
/* The same from the first key >= *key, or backward from the last key < *key. */
SDB_MUST_USE sdb_status sdb__scan_restart(struct scan *scan, const struct bytes *key,
                                          bool backward);
/* Completes a paused move. */
SDB_MUST_USE sdb_status sdb__scan_pass_dead(struct scan *scan, bool backward);

#endif
