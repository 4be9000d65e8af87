/* SPDX-License-Identifier: Apache-2.0 */
/*
 * map.h: the page map: id → place and checksum, now and as of the checkpoint being written.
 *
 * On disk the map is *chunks* of page_size bytes, page_size / 16 entries each, and a *directory*,
 * which lists a place and a checksum for each chunk. Both are written anew where they changed. In
 * memory the map is whole; a reader may use partial_map.h instead.
 *
 * An entry is (place u64, checksum u64). A place packs first block (40 bits), blocks − 1 (22), kind
 * (2); 0 is "no such page", which no real place can be, since block 0 holds a superblock.
 *
 * Not locked: the pager's map lock covers it.
 */
#ifndef SDB_ENGINE_PAGER_MAP_H
#define SDB_ENGINE_PAGER_MAP_H

#include "engine/io/io.h"
#include "engine/pager/mapped_slots.h"
#include "engine/pager/space.h"
#include "engine/pager/superblock.h"

enum { MAP_ENTRY_SIZE = 16 };

/* PLACE_PACKED is a compressed page (pack.h), and PLACE_PACKED_EXTENT a compressed value. */
enum place_kind { PLACE_PAGE = 0, PLACE_EXTENT = 1, PLACE_PACKED = 2, PLACE_PACKED_EXTENT = 3 };

static inline uint64_t place_pack(uint64_t first, uint64_t blocks, enum place_kind kind)
{
    return first | (blocks - 1) << 40 | (uint64_t)kind << 62;
}

static inline uint64_t place_first(uint64_t place)
{
    return place & ((UINT64_C(1) << 40) - 1);
}

static inline uint64_t place_blocks(uint64_t place)
{
    return (place >> 40 & ((UINT64_C(1) << 22) - 1)) + 1;
}

static inline unsigned place_kind(uint64_t place)
{
    return (unsigned)(place >> 62);
}

static inline uint64_t place_offset(uint64_t place)
{
    return place_first(place) * SPACE_BLOCK;
}

/* A page, packed or not. */
static inline bool place_is_page(uint64_t place)
{
    return place && (place_kind(place) == PLACE_PAGE || place_kind(place) == PLACE_PACKED);
}

static inline bool place_is_packed_extent(uint64_t place)
{
    return place_kind(place) == PLACE_PACKED_EXTENT;
}

/* An extent, compressed or not. */
static inline bool place_is_extent(uint64_t place)
{
    return place_kind(place) == PLACE_EXTENT || place_is_packed_extent(place);
}

/* Bytes of the blocks. */
static inline uint64_t place_bytes(uint64_t place)
{
    return place_blocks(place) * SPACE_BLOCK;
}

struct map_entry {
    uint64_t place;
    uint64_t checksum;
};

/* The nonce and tag of an encrypted page (stored.h). */
struct page_seal {
    uint8_t bytes[40];
};

struct map_chunk {
    struct map_entry *entries; /* followed by as many page seals, if the map has them */
    struct map_entry *before; /* as of the cut, where that differs from now; otherwise NULL */
    uint64_t *fresh;          /* one bit an entry: its place was taken in epoch fresh_epoch */
    uint64_t fresh_epoch;
    struct map_entry stored;  /* where the last durable checkpoint has this chunk */
    /* where the checkpoint being written has it; place 0: not written yet */
    struct map_entry next;
    bool changed;             /* since the cut, or since it was stored */
    bool changed_cut;         /* the checkpoint being written must store it */
    bool owns;                /* entries and fresh begin memory that the chunks behind it share */
};

/* Blocks that fell out of use. */
struct run_list {
    uint64_t *places;
    size_t count, capacity;
};

struct map {
    const sdb_allocator *allocator;
    struct map_chunk *chunks;
    size_t count, capacity;
    size_t made;            /* chunks that have memory; `count` of them are in use */
    size_t copied, copied_most; /* chunks with a `before`: now, and in any checkpoint */
    uint32_t per_chunk;
    bool has_seals;         /* set before the first chunk is made */
    uint64_t epoch;         /* grows with each cut; changes made now belong to it */
    bool cutting;           /* a checkpoint of everything before `epoch` is being written */
    struct run_list dropped_cut; /* free once the checkpoint being written is durable */
    struct run_list dropped;     /* free once the one after it is */
    struct run_list dropped_pinned; /* free once the pins are gone, too */
    bool has_leaked;        /* a place is missing from those lists, for lack of memory */
    struct space space;
    struct mapped_slots *mapped; /* of the pager that has this map, or NULL */
    struct map_entry directory, directory_next; /* like stored and next of a chunk */
    uint64_t pages, extents; /* ids in use */
    uint64_t extent_blocks;  /* what the extents take */
    uint64_t packed, packed_blocks; /* packed pages, and what they take */
};

SDB_MUST_USE sdb_status sdb__map_init(struct map *map, const sdb_allocator *allocator,
                                      uint32_t page_size);
void sdb__map_done(struct map *map);

/* The size of a chunk of `count` entries, in memory or as the data of a run. */
static inline size_t map_chunk_bytes(uint32_t count, bool has_seals)
{
    return count * (MAP_ENTRY_SIZE + (has_seals ? sizeof(struct page_seal) : 0));
}

/* The seal of an id within reach. NULL if the map has none. */
static inline struct page_seal *map_seal(const struct map *map, uint64_t id)
{
    if (!map->has_seals) return NULL;
    return (struct page_seal *)(map->chunks[id / map->per_chunk].entries + map->per_chunk) +
           id % map->per_chunk;
}

/* Memory that the map and the space map take, with the most that a checkpoint has added. */
uint64_t sdb__map_bytes(const struct map *map);

/* Counts an entry in (1) or out (-1). */
static inline void map_count(struct map *map, uint64_t place, int sign)
{
    uint64_t by = (uint64_t)(int64_t)sign;

    if (place == 0) return;
    if (!place_is_page(place)) {
        map->extents += by;
        map->extent_blocks += by * place_blocks(place);
        return;
    }
    map->pages += by;
    if (place_kind(place) != PLACE_PACKED) return;
    map->packed += by;
    map->packed_blocks += by * place_blocks(place);
}

/* Every writer of a taken place calls this, or else an erasure waits for it. See space.h. */
static inline bool map_note_written(struct map *map, uint64_t place)
{
    return sdb__space_note_written(&map->space, place_first(place), place_blocks(place));
}

/* Frees a place that an entry may have named, as soon as no mapped reader has it pinned. */
void sdb__map_free_place(struct map *map, uint64_t place);

/* Frees the places whose pins have ended. True if others are still waiting for that. */
static inline bool map_collect_pinned(struct map *map)
{
    return map->mapped && map->mapped->first_replaced &&
           sdb__mapped_slots_collect(map->mapped, &map->space);
}

/* Ends mapped reads of what is stored for an id. */
static inline void map_forget_mapped(struct map *map, uint64_t id)
{
    if (map->mapped && mapped_slots_have(map->mapped, id))
        sdb__mapped_slots_replace(map->mapped, id);
}

/* Makes the map reach to `id`. */
SDB_MUST_USE sdb_status sdb__map_reach(struct map *map, uint64_t id);

/* The entry of an id, or one with place 0. */
struct map_entry sdb__map_get(const struct map *map, uint64_t id);

/* True if the entry of an id (within reach) was set since the last cut: no checkpoint has it. */
bool sdb__map_is_fresh(const struct map *map, uint64_t id);

/*
 * Sets the entry of an id (within reach) to what was written by a change of epoch `epoch`; the old
 * place is dropped under P1 unless keep_old. SDB_NOMEM leaves everything as it was.
 */
SDB_MUST_USE sdb_status sdb__map_set(struct map *map, uint64_t id, struct map_entry entry,
                                     uint64_t epoch, bool keep_old);

/* Completes sdb__map_set for a page, with the same epoch. Does nothing in a map without seals. */
void sdb__map_set_seal(struct map *map, uint64_t id, const struct page_seal *seal, uint64_t epoch);

/*
 * Drops a place that no entry names (any more). Never fails: without memory for the list the blocks
 * stay in use until the next open.
 */
void sdb__map_drop(struct map *map, uint64_t place);
/* The same for a place that no entry has named since `epoch`, which may precede the cut. */
void sdb__map_drop_since(struct map *map, uint64_t place, uint64_t epoch);

/* The three steps of a checkpoint, for the map's part. */
void sdb__map_cut(struct map *map);
/* The bytes of chunk `index` as of the cut: map_chunk_bytes of them. */
void sdb__map_encode_chunk(const struct map *map, size_t index, uint8_t *to);
/*
 * durable: what only the checkpoint before needed is given back (or kept for pins). Otherwise this
 * checkpoint is forgotten, and what was written of its map is given back.
 */
void sdb__map_end(struct map *map, bool durable, bool pinned);
void sdb__map_unpinned(struct map *map);
/* Gives a place back that the checkpoint before the durable one was the last to know. */
void sdb__map_retire(struct map *map, uint64_t place, bool pinned);

/* ---- reading a stored map, for opening and for checking ------------------------------------ */

/* Whether a place lies between the superblocks and the end of a checkpoint's blocks. */
static inline bool map_is_inside(const struct superblock *superblock, uint64_t place)
{
    return place_first(place) >= SUPERBLOCK_SLOTS * SUPERBLOCK_SIZE / SPACE_BLOCK &&
           place_first(place) + place_blocks(place) <= superblock->end_block;
}

/* Whether that checkpoint's entry for `id` can have this place, which is not 0. */
bool sdb__map_place_is_valid(const struct superblock *superblock, uint64_t id, uint64_t place);

/* Moves the contents of a map that was just loaded to an empty one, which keeps its floor. */
void sdb__map_take_loaded(struct map *map, struct map *loaded);

/* One problem in a stored map; returns false to stop. */
typedef bool (*map_problem_fn)(void *context, const char *problem);

/*
 * Reads directory and chunks that `superblock` names into an initialised, empty map, and claims
 * their blocks and those of all entries. Without `problem` the first damage is the answer,
 * SDB_CORRUPT; with it each is reported and what can be read is read (a damaged chunk leaves its
 * ids without pages).
 */
SDB_MUST_USE sdb_status sdb__map_load(struct map *map, struct io_queue *queue,
                                      struct io_file *file, const struct superblock *superblock,
                                      map_problem_fn problem, void *context);

#endif
