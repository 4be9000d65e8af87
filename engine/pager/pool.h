/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pool.h: the pager from inside: frames, and who locks what. State words: resident.h.
 *
 * Locks, in this order: page latches (top down) → pool_lock → map_lock → queue_lock. Nothing does
 * I/O under pool_lock or queue_lock; under map_lock only the truncation and mapping of the file,
 * and reads of the page map that were deferred.
 * A frame's `id` changes under pool_lock or under the exclusive latch of the page that owns it;
 * `dirty` and `epoch` change under the page's latch: to dirty under an exclusive one, to clean
 * under any by whoever wrote it, or has a copy that he is about to write (copies.c).
 */
#ifndef SDB_ENGINE_PAGER_POOL_H
#define SDB_ENGINE_PAGER_POOL_H

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>

#include "engine/base/mutant.h"
#include "engine/base/policy.h"
#include "engine/io/file_view.h"
#include "engine/pager/dirty_extents.h"
#include "engine/pager/extent_cache.h"
#include "engine/pager/kept.h"
#include "engine/pager/map.h"
#include "engine/pager/pager.h"
#include "engine/pager/partial_map.h"
#include "engine/pager/stored.h"

enum { POOL_BATCH = 32, POOL_SHARDS = 16, POOL_FRAMES_LEAST = PAGER_FRAMES_MIN };
enum { HUGE_PAGE = 2 * 1024 * 1024, HUGE_CACHE_MIN = 8 * HUGE_PAGE, HUGE_PAGES_AHEAD = 4 };

struct frame {
    _Atomic uint64_t id; /* of the page in it; 0: none */
    _Atomic uint64_t epoch;
    _Atomic bool dirty;
    /* clean, but what the map names is still being written: it stays in memory until it is there */
    _Atomic bool leaving;
    bool is_retired; /* budget.c; under pool_lock */
};

struct mapping {
    uint8_t *memory;
    size_t bytes;
};

struct counters {
    _Atomic uint64_t hits;
    _Atomic uint64_t misses;
    uint64_t apart[6]; /* each thread's counters on a cache line of their own */
};

/* change_buffer.c. All of it changes under map_lock. */
struct change_buffer {
    const struct change_format *_Atomic format; /* NULL: the buffer is off */
    struct mapping memory;       /* the cells, then the buckets */
    struct change_cell *cells;   /* number 0 means none */
    struct change_bucket *buckets;
    uint32_t bucket_count, hand; /* `hand` is the bucket to be written next */
    uint32_t max_cells, touched_cells, free_cell;
    uint32_t mapped_cells;             /* what max_cells may grow to */
    uint64_t added_seen, evicted_seen; /* when growing was last considered */
    _Atomic uint32_t used_cells;
    _Atomic uint64_t freed_cells; /* ever */
    uint8_t *capacities;          /* by page id: what is left, in 256ths of a page */
    size_t capacity_count;
    uint64_t added;            /* changes since the last cut */
    _Atomic uint64_t replaced; /* stored images that only the last checkpoint needs */
    _Atomic uint64_t replaced_max;  /* 0: too little disk or memory to defer a checkpoint */
    _Atomic uint64_t replaced_seen; /* `replaced` + 1 when replaced_max was set */
    uint64_t idle_since_ns;         /* 0: a change was added since that was last checked */
    bool is_paused;
};

struct pager {
    struct resident at; /* first: sdb__pager_page_size, optimistic.h */
    struct pager_options options;
    const sdb_allocator *allocator;

    _Atomic bool wants_memory; /* frames are being taken close to frames_populated */
    uintptr_t descriptors[CHUNKS]; /* the chunk table of the frames' struct frame */
    struct mapping frame_maps[CHUNKS], word_maps[CHUNKS];
    _Atomic uint32_t frame_count; /* that the largest budget could pay for; most may not exist */
    _Atomic uint64_t frame_address_bytes; /* of frame_maps */
    uint32_t frames_most;    /* that frame_count may grow to */
    uint32_t missed_count;
    _Atomic bool is_full;    /* no more frames are free than an eviction leaves */
    _Atomic uint8_t *missed; /* marks of pages that were glanced at (fetch.c) */

    pthread_mutex_t pool_lock;
    uint32_t *free_frames; /* free_count of them, all below frames_used */
    uint32_t free_count;
    _Atomic uint32_t frames_used; /* frames from here on have never held a page */
    uint32_t frames_ready;        /* frames from here on have no memory yet */
    uint32_t frames_populated;    /* frames up to here have been faulted in ahead of their use */
    uint32_t starved_requests;    /* counts towards the next attempt to get more memory */
    bool is_starved;              /* more memory was refused: frames_ready limits the cache */
    _Atomic uint32_t frame_limit; /* frames from here on are retired as soon as they are free */
    uint32_t overdrawn_limit; /* the least frame_limit until pages can be written again, or 0 */
    uint32_t overdue;         /* frames that were asked for while some of these were in use */
    _Atomic uint32_t live;    /* frames not given up for the page map's memory and what is lent */
    _Atomic uint64_t budget_bytes; /* the lesser of the next two */
    uint64_t wanted_bytes;    /* options.cache_bytes, or what it has been resized to */
    uint64_t share_bytes;     /* sdb__pager_set_share, or UINT64_MAX */
    _Atomic uint64_t lent_bytes; /* of the budget: sdb__pager_lend */
    uint64_t extent_bytes;    /* of the budget: at least what `extents` holds */
    _Atomic uint64_t other_bytes; /* memory beside frames that counts as cache; under map_lock */
    struct policy *policy;  /* of the frames that are not free */
    uint32_t unfolded;      /* victims since the policy last took the counters over */
    uint32_t clean_hand;    /* where the next search for dirty or clean frames begins */

    pthread_mutex_t map_lock;
    struct map map;
    struct partial_map partial;
    struct file_view view; /* mapped_read.h; under map_lock */
    struct change_buffer changes;
    uint8_t *_Atomic scratch; /* scratch.h; NULL while it is taken */
    bool packs; /* what is moved shall come closer to the beginning; under map_lock */
    _Atomic uint64_t epoch; /* map.epoch and map.cutting, readable without the lock */
    _Atomic bool cutting;
    _Atomic int spoiled; /* why the cut lacks a page: SDB_FULL or SDB_NOMEM; 0: it does not */
    uint64_t next_id;
    uint32_t *free_ids;
    size_t free_id_count, free_id_capacity;
    uint64_t cut_page_limit;
    uint64_t cut_chunks;
    unsigned pins;
    struct superblock superblock;
    struct kept_state kept;
    struct pager *parent;     /* of a pager of a kept checkpoint: who keeps it, and which */
    struct kept *of_parent;
    uint64_t borrowed;        /* of the parent's cache */
    _Atomic uint32_t features; /* of the next superblock, beside those of this one */
    unsigned slot; /* which the superblock stands in */
    _Atomic bool is_erasing, has_missed_scrub; /* pager_erase.h */
    bool holeless; /* the file system makes no holes */
    bool lame;     /* the other slot was damaged when the file was opened */

    pthread_mutex_t queue_lock;
    struct io_queue **queues;
    size_t queue_count, queue_capacity;
    struct pack_rooms rooms;

    _Atomic uint64_t dirty_count, evicted, written, read_ahead;
    _Atomic uint64_t leaving_count; /* frames that are dirty again if their copy is not written */
    uint64_t all_cached_at;  /* 1 + `evicted` when every page was found in the cache, or 0 */
    unsigned cache_queries;  /* both belong to the caller of sdb__pager_is_all_cached */
    _Atomic uint64_t synced; /* `written` when the last checkpoint began to sync */
    _Atomic uint32_t fetching; /* frames of fetches that have begun and not ended */
    _Atomic uint64_t free_space, free_space_until_ns; /* sdb__pager_free_space */
    struct counters counters[POOL_SHARDS];
    struct extent_cache extents;
    struct dirty_extents dirty_extents;
    struct {
        _Atomic bool is_on, is_overwritten, is_deleted, is_displaced;
        _Atomic uint64_t next_sequence; /* of the superblock that is, or was last, being written */
        _Atomic uint64_t due_ns;
        uint64_t last_commit_ns;
    } watch; /* file_check.c */
};

static_assert(offsetof(struct pager, at) == 0, "a pager begins with it");

static inline uint8_t *frame_data(const struct pager *p, uint32_t frame)
{
    return resident_frame(&p->at, frame);
}

static inline struct frame *frame_at(const struct pager *p, uint32_t frame)
{
    return chunk_element(p->descriptors, FIRST_FRAMES, frame, sizeof(struct frame));
}

static inline _Atomic uint64_t *word_at(const struct pager *p, uint64_t id)
{
    return resident_word(&p->at, id);
}

/* Frames below `limit` that have never been used. Under pool_lock. */
static inline uint32_t frames_unused(const struct pager *p, uint32_t limit)
{
    const uint32_t used = atomic_load_explicit(&p->frames_used, memory_order_relaxed);

    return limit > used ? limit - used : 0;
}

/* Frames that can be had without evicting. Under pool_lock. */
static inline uint32_t frames_free(const struct pager *p)
{
    return p->free_count + frames_unused(p, p->frame_limit);
}

/* Calls options.on_pressure, if there is one. */
static inline void pool_report_pressure(const struct pager *p, uint64_t bytes)
{
    if (p->options.on_pressure) p->options.on_pressure(p->options.packing_context, bytes);
}

/* Counts a page that was not found in memory. */
void sdb__pool_count_miss(struct pager *p);

/* SDB_CORRUPT for a page number that there cannot be. */
SDB_MUST_USE sdb_status sdb__pool_judge_id(const struct pager *p, uint64_t id);

/* Frames that the budget allows: never used, free, or holding a page. */
static inline uint32_t frames_live(const struct pager *p)
{
    return atomic_load_explicit(&p->live, memory_order_relaxed);
}

/* Bytes of memory that a frame takes, its page and what is kept about it. */
static inline uint64_t frame_cost(const struct pager *p)
{
    return p->at.page_size + sizeof(struct frame) + sizeof *p->free_frames + sizeof *p->missed +
           sdb__policy_cost(p->options.cache_policy);
}

/* What is kept about the frames that have been used. It stays when they are retired. */
static inline uint64_t frame_table_bytes(const struct pager *p)
{
    return p->frames_used * (frame_cost(p) - p->at.page_size);
}

/* Frames that the budget could pay for if nothing else used it. */
static inline uint32_t frames_budgeted(const struct pager *p)
{
    const uint64_t frames = p->budget_bytes / frame_cost(p);

    if (frames < POOL_FRAMES_LEAST) return POOL_FRAMES_LEAST;
    return frames < p->frame_count ? (uint32_t)frames : p->frame_count;
}

/* No frame from here on holds a page. Under pool_lock. */
static inline uint32_t frames_end(const struct pager *p)
{
    const uint32_t used = p->frames_used, limit = p->frame_limit;

    return limit < used && frames_live(p) == limit ? limit : used;
}

/* Lends a queue; sdb__pool_queue_put gives it back. */
SDB_MUST_USE sdb_status sdb__pool_queue_get(struct pager *p, struct io_queue **out_queue);
void sdb__pool_queue_put(struct pager *p, struct io_queue *queue);

/* Lends memory to pack in, NULL if there is none to be had; sdb__pool_room_put gives it back. */
struct pack_room *sdb__pool_room_get(struct pager *p);
void sdb__pool_room_put(struct pager *p, struct pack_room *room); /* NULL is allowed */

/* Blocks for `bytes`, or why not. */
SDB_MUST_USE sdb_status sdb__pool_take(struct pager *p, uint64_t bytes, enum place_kind kind,
                                       uint64_t *out_place);
/* What the map says of an id at this instant. In a partial map, the id has been prepared. */
struct map_entry sdb__pool_entry(struct pager *p, uint64_t id);

static inline struct map_entry pool_entry_locked(const struct pager *p, uint64_t id)
{
    return p->partial.directory ? sdb__partial_map_get(p, id) : sdb__map_get(&p->map, id);
}

/* The same for any id. */
SDB_MUST_USE static inline sdb_status pool_find_locked(struct pager *p, uint64_t id,
                                                       struct map_entry *out_entry)
{
    const sdb_status status = p->partial.directory ? sdb__partial_map_prepare(p, id) : SDB_OK;

    *out_entry = status == SDB_OK ? pool_entry_locked(p, id) : (struct map_entry){0, 0};
    return status;
}

/* Called before the map gets an extent, so that each checkpoint with it has its feature. */
static inline void pool_note_entry(struct pager *p, uint64_t place)
{
    if (place_is_packed_extent(place) && !MUTANT(compressed_value_sets_no_feature))
        sdb__pager_need_feature(p, FEATURE_COMPRESSED_VALUES);
}

/* Undoes a take whose place nothing refers to yet. */
void sdb__pool_untake(struct pager *p, uint64_t place);

/*
 * Writes latched frames that are dirty or have buffered changes to free blocks, and enters them in
 * the map: they are clean then. All or none.
 */
SDB_MUST_USE sdb_status sdb__pool_write(struct pager *p, const uint32_t *frames, size_t count);

/* What stands for page `index` of a batch in the file: the page, or it packed into `*room`. */
uint8_t *sdb__pool_bytes(struct pager *p, uint8_t *data, struct pack_room **room, unsigned index,
                         size_t *out_size);

/* In an encrypted file, encrypts those bytes into page `index` of *room, and updates *bytes. */
SDB_MUST_USE sdb_status sdb__pool_encrypt(struct pager *p, uint8_t **bytes, size_t size,
                                          struct pack_room **room, unsigned index,
                                          struct page_seal *out_seal);

static inline enum place_kind pool_kind(const struct pager *p, size_t stored_size)
{
    return stored_size == p->at.page_size ? PLACE_PAGE : PLACE_PACKED;
}

/* Says how those bytes come to their place, and what the map has of them then. */
void sdb__pool_describe(const struct pager *p, uint8_t *bytes, size_t size, uint64_t place,
                        struct map_entry *out_entry, struct io_op *out_op);

/*
 * Adds a write to `count` others, and returns their new number. It extends the last one if it is
 * adjacent in the file and in memory. With `moves`, both are in one room and can be moved together.
 */
size_t sdb__pool_add_write(struct io_op *ops, size_t count, const struct io_op *op, bool moves);

/* ---- change_buffer.c ------------------------------------------------------------------------ */

bool sdb__change_buffer_has(struct pager *p, uint64_t id);
bool sdb__change_buffer_has_locked(struct pager *p, uint64_t id);
/* Applies the changes of a page to its stored image. The page is latched exclusively. */
void sdb__change_buffer_apply(struct pager *p, uint64_t id, uint8_t *page);
size_t sdb__change_buffer_capacity(struct pager *p, uint8_t *page);
/* Drops the changes of a latched page whose stored image has been replaced or freed. */
void sdb__change_buffer_reset_locked(struct pager *p, uint64_t id, size_t capacity);
void sdb__change_buffer_cut_locked(struct pager *p);
uint64_t sdb__change_buffer_bytes_locked(const struct pager *p);
void sdb__change_buffer_done(struct pager *p);

/* ---- copies.c: pages written from copies, while their frames are free to change ------------- */

struct copies {
    struct pack_room *room;
    size_t count;
    uint64_t ids[POOL_BATCH];
    uint32_t frames[POOL_BATCH];
    struct io_op ops[POOL_BATCH];
};

/*
 * Copies the page in `frame`, which is latched, dirty and of an epoch before the cut, enters the
 * place where the copy will stand and marks the frame clean. At most POOL_BATCH at a time.
 */
SDB_MUST_USE sdb_status sdb__pool_copy(struct pager *p, uint64_t id, uint32_t frame,
                                       struct copies *copies);
/* Writes the copies and forgets them; after a failure the frames are dirty again. No latch held. */
SDB_MUST_USE sdb_status sdb__pool_write_copies(struct pager *p, struct copies *copies);

/* A frame that holds no page, for page `id`, evicting if need be. */
SDB_MUST_USE sdb_status sdb__pool_frame(struct pager *p, uint64_t id, uint32_t *out_frame);
/* The same without waiting: *out_taken false, all that could leave are in use just now. */
SDB_MUST_USE sdb_status sdb__pool_try_frame(struct pager *p, uint64_t id, bool *out_taken,
                                            uint32_t *out_frame);
/* Gives a frame back whose page has ended, or did not come. */
void sdb__pool_frame_return(struct pager *p, uint32_t frame);

/*
 * Empties the frames from one on, but for those in use or that cannot be written. Under pool_lock,
 * which it lets go of meanwhile.
 */
void sdb__pool_vacate_locked(struct pager *p, uint32_t from);

/* Writes bytes of the map's own to free blocks, and says where they stand (checkpoint.c). */
SDB_MUST_USE sdb_status sdb__pool_write_map(struct pager *p, struct io_queue *queue,
                                            const uint8_t *bytes, size_t size,
                                            struct map_entry *out_at);
/* Gives the checkpoint that is being written up (checkpoint.c). */
void sdb__pool_give_up(struct pager *p);

/* An id that is free, within reach of the map. */
SDB_MUST_USE sdb_status sdb__pool_take_id(struct pager *p, uint64_t *out_id);
/*
 * Puts an id back; without memory to remember it, it stays unused until the next open. Under
 * map_lock.
 */
void sdb__pool_give_id_locked(struct pager *p, uint64_t id);

/*
 * Latches a page that is in memory; false if it is not, or (unless `wait`) if that would mean
 * waiting.
 */
bool sdb__pool_try_shared(struct pager *p, uint64_t id, bool wait, uint32_t *out_frame);
void sdb__pool_release_shared(struct pager *p, uint64_t id);

/* ---- pager_erase.c -------------------------------------------------------------------------- */

/* Returns a page that is about to be stored uncompressed, or its scrubbed copy in *room. */
uint8_t *sdb__pool_scrub(struct pager *p, uint8_t *data, struct pack_room **room, unsigned index);
/* Takes map_lock for map_note_written. */
void sdb__pool_note_written(struct pager *p, uint64_t place);
/*
 * Extents and bulk pages that were written with erasing off count as unwritten until they enter the
 * map, because of their unused bytes. This leaves them to a full pass from then on.
 */
void sdb__pool_note_adopted_locked(struct pager *p, uint64_t place);
/* While erasing, zeroes the last block of a new extent, which its bytes may not fill. */
SDB_MUST_USE sdb_status sdb__pool_clear_last_block(struct pager *p, uint64_t place);
/* Sets *out_found if bytes follow an extent's `size` bytes in its last block, and may zero them. */
SDB_MUST_USE sdb_status sdb__pool_find_padding(struct pager *p, uint64_t place, uint64_t size,
                                               bool clears, bool *out_found);

/* ---- frames.c ------------------------------------------------------------------------------- */

/* Maps zeroed memory, which takes space only once it is touched. */
bool sdb__pool_map(struct mapping *mapping, size_t bytes);
/* Maps the first frames; and unmaps all frames and state words, also after a failure. */
SDB_MUST_USE sdb_status sdb__pool_init(struct pager *p);
void sdb__pool_done(struct pager *p);
/* Raises frames_ready, which is below frame_count. A failure changes nothing. Under pool_lock. */
SDB_MUST_USE sdb_status sdb__pool_extend_locked(struct pager *p);
/* Sets wants_memory if memory should be faulted in ahead of frames_used. Under pool_lock. */
void sdb__pool_look_ahead_locked(struct pager *p);
/* Returns the memory of unused frames to the system. They stay mapped. */
void sdb__pool_discard_frames(struct pager *p, uint32_t first, uint32_t count);
/* Provides state words for the ids below `limit`. Under map_lock, or while opening. */
SDB_MUST_USE sdb_status sdb__pool_reach_words(struct pager *p, uint64_t limit);

/* ---- budget.c ------------------------------------------------------------------------------- */

/* Measures other_bytes anew. Under map_lock. */
void sdb__pool_measure_locked(struct pager *p);
/* The number of frames that the budget has room for, beside `other_bytes`. Under pool_lock. */
uint32_t sdb__pool_limit_locked(const struct pager *p, uint64_t other_bytes);
/* Has as many frames as there is room for. Under pool_lock, which it may let go of meanwhile. */
void sdb__pool_fit_locked(struct pager *p);
/*
 * Raises the limit beyond the budget, at most to frame_count, until a frame is available. A sort or
 * the page map may have taken the frames that commits left for readers, or the budget may have
 * shrunk below what is in use at once. Under pool_lock.
 */
void sdb__pool_overdraw_locked(struct pager *p);
/* Limits the cache to frames_ready after sdb__pool_extend_locked has failed. Under pool_lock. */
void sdb__pool_starve_locked(struct pager *p);
/* Retires neighbouring frames that nobody has. Under pool_lock. */
void sdb__pool_retire_locked(struct pager *p, uint32_t first, uint32_t count);

#endif
