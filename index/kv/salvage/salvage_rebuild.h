/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage_rebuild.h: loads the page map of a damaged file, and rebuilds its lost parts.
 *
 * A damaged directory or chunk still has its checksum, one level up. So the blocks that are not in
 * use are searched for whatever a lost entry may have pointed to, and combinations of those
 * candidates are tried, likeliest first, until that checksum matches. A match restores the original
 * bytes, which rules out the outdated images that free blocks are full of. Without a match, the
 * likeliest candidates are used and reported as uncertain.
 *
 *     salvage_rebuild.c    loads the map, runs the steps below, and tries the combinations
 *     salvage_directory.c  candidates for an entry of the directory
 *     salvage_entries.c    candidates for an entry of a chunk
 *     salvage_encrypted.c  what an encrypted file needs instead, since its map has no checksums
 */
#ifndef SDB_INDEX_KV_SALVAGE_SALVAGE_REBUILD_H
#define SDB_INDEX_KV_SALVAGE_SALVAGE_REBUILD_H

#include "index/kv/salvage/salvage.h"

#define CHUNK_INDEX_UNKNOWN UINT64_MAX

enum { OLD_CHUNKS_MAX = 4 };

/* How far from a known nonce, in either direction, a lost one is searched for. */
enum { NONCE_DISTANCE_NONE = 0, NONCE_DISTANCE_NEXT = 1, NONCE_DISTANCE_MAX = 2048 };

enum chunk_state {
    MAP_CHUNK_SOUND,   /* its entries are the original ones */
    MAP_CHUNK_DAMAGED, /* it was read from its address, and fails its checksum */
    MAP_CHUNK_MISSING, /* its address is lost */
    MAP_CHUNK_GUESSED  /* its address is lost, and the likeliest image stands in */
};

/* A chunk that a scan has found. It may be of any checkpoint. */
struct chunk_image {
    struct map_entry entry;
    uint64_t index;         /* CHUNK_INDEX_UNKNOWN if it has no readable page */
    uint32_t failures;      /* entries that overlap blocks in use, or fail their checksum */
    bool is_blank;          /* it has no entry */
    bool is_listed;         /* an older directory has it */
    struct page_seal seal;  /* of one of its segments, if it is encrypted */
};

/* Which of several versions of a page or extent is tried first. */
enum guess_order {
    GUESS_CHANGED,   /* a page that no older chunk lists; an extent that one does */
    GUESS_NEAREST,   /* what the allocator would have placed last */
    GUESS_UNCHANGED, /* what an older chunk lists */
    GUESS_ORDERS
};

struct salvage_map {
    uint8_t *directory;
    enum chunk_state *states;
    uint64_t unsound; /* chunks that are not MAP_CHUNK_SOUND */
    bool has_bad_directory;
    bool has_guessed_chunks; /* so the references are those of all pages */
    uint64_t per_chunk, chunk_blocks, file_blocks;
    size_t chunk_bytes;
    uint8_t *chunk;            /* room for one */
    struct block_set used;     /* by what is known to be current */
    struct block_set remains;  /* by the pages and parts of the map that the scan has found */
    struct block_set owned;    /* by what was copied; empty until it is needed */
    struct chunk_image *images;
    size_t image_count, image_capacity;
    uint64_t *listed; /* the addresses in older directories */
    size_t listed_count, listed_capacity;
    uint64_t blank_end; /* the block after the last blank image */
};

/* The older versions of one chunk, the most similar first. */
struct old_chunks {
    uint8_t *data; /* `count` of chunk_bytes each */
    size_t count;
};

static inline struct map_entry stored_entry(const uint8_t *entries, uint64_t index)
{
    const uint8_t *at = entries + index * MAP_ENTRY_SIZE;

    return (struct map_entry){get_u64(at), get_u64(at + 8)};
}

static inline void store_entry(uint8_t *entries, uint64_t index, struct map_entry entry)
{
    put_u64(entries + index * MAP_ENTRY_SIZE, entry.place);
    put_u64(entries + index * MAP_ENTRY_SIZE + 8, entry.checksum);
}

static inline struct page_seal stored_seal(const struct salvage *s, const uint8_t *chunk,
                                           uint64_t index)
{
    struct page_seal seal;

    memcpy(&seal, chunk + s->superblock.page_size + index * sizeof seal, sizeof seal);
    return seal;
}

/* The id after the last one of a chunk. */
static inline uint64_t chunk_end_id(const struct salvage *s, uint64_t index)
{
    const uint64_t end = (index + 1) * s->map->per_chunk;

    return end < s->superblock.page_limit ? end : s->superblock.page_limit;
}

/* Whether the allocator could have chosen this start. The oldest files do not follow its rule. */
static inline bool is_aligned(uint64_t place)
{
    return place_blocks(place) % SPACE_WHOLE != 0 || place_first(place) % SPACE_WHOLE == 0;
}

/* Blocks are allocated next-fit, so what was written shortly before `later` has a small result. */
static inline uint64_t blocks_before(const struct salvage *s, uint64_t place, uint64_t later)
{
    const uint64_t blocks = s->map->file_blocks;

    return (place_first(later) % blocks + blocks - place_first(place) % blocks) % blocks;
}

/* ---- salvage_rebuild.c ---- */
/* Fills s->map, s->ids and s->seals. `chunk` is room for one chunk, and lives as long as `s`. */
SDB_MUST_USE sdb_status sdb__salvage_load_map(struct salvage *s, uint8_t *chunk);
void sdb__salvage_free_map(struct salvage *s);
/* `read_catalog` is called repeatedly, to learn which ids the current guesses reference. */
SDB_MUST_USE sdb_status sdb__salvage_rebuild_map(struct salvage *s,
                                                 sdb_status (*read_catalog)(struct salvage *s));
/* Reads a chunk without verifying it. */
SDB_MUST_USE sdb_status sdb__salvage_read_chunk(struct salvage *s, uint64_t place, uint8_t *to);
/* The same for its entries only. It is cheap enough for blocks that may be anything else. */
SDB_MUST_USE sdb_status sdb__salvage_read_entries(struct salvage *s, uint64_t place, uint8_t *to);
/* Sets the ids of a chunk from s->map->chunk, and its state. */
SDB_MUST_USE sdb_status sdb__salvage_take_chunk(struct salvage *s, uint64_t index,
                                                enum chunk_state state);
/* The reverse, for a file that is not encrypted. */
void sdb__salvage_encode_chunk(struct salvage *s, uint64_t index);
/* Whether a writer could have stored this address. */
bool sdb__salvage_is_address(const struct salvage *s, uint64_t place);
/* Whether its blocks are in the file, not in use, and not part of anything that was found. */
bool sdb__salvage_is_unused(const struct salvage *s, uint64_t place);
/* Reads the stored bytes of a page. SDB_CORRUPT: they fail the entry's checksum. */
SDB_MUST_USE sdb_status sdb__salvage_read_stored(struct salvage *s, struct map_entry entry,
                                                 uint8_t *to);
/* Fills s->map->owned, unless that has been done. */
SDB_MUST_USE sdb_status sdb__salvage_mark_owned(struct salvage *s);
/* Empties the lists of a scan, and fills s->map->used. */
SDB_MUST_USE sdb_status sdb__salvage_begin_scan(struct salvage *s);
SDB_MUST_USE sdb_status sdb__salvage_note_remains(struct salvage *s, uint64_t place);

/* A table with unknown slots and a known checksum. */
struct table_search {
    const uint8_t *table;
    size_t size, slots;
    uint64_t checksum;
    /*
     * Puts candidate `rank` of a slot into the table; earlier slots have theirs. SDB_END: there is
     * no such candidate, which must not be so for rank 0. It adds its cost to s->trial_bytes.
     */
    sdb_status (*choose)(void *context, size_t slot, unsigned rank);
    void *context;
};
/* SDB_END: no combination matched within the budget. The table then has any one. */
SDB_MUST_USE sdb_status sdb__salvage_search(struct salvage *s, const struct table_search *search);

/* ---- salvage_directory.c ---- */
/* Records a chunk or a directory that starts at `block`. SDB_CORRUPT: there is none. */
SDB_MUST_USE sdb_status sdb__salvage_try_map(struct salvage *s, uint64_t block);
/* After a scan, chooses an image for each chunk whose address is lost. */
SDB_MUST_USE sdb_status sdb__salvage_rebuild_directory(struct salvage *s);

/* ---- salvage_entries.c ---- */
/*
 * Gives each referenced id of a chunk whose entry is lost its likeliest candidate. With
 * `is_search`, it first tries combinations, and leaves the chunk sound if one matches.
 */
SDB_MUST_USE sdb_status sdb__salvage_rebuild_chunk(struct salvage *s, uint64_t index,
                                                   enum guess_order order, bool is_search);

/* ---- salvage_encrypted.c ---- */
/* These two decrypt without authentication. The first works in place. */
SDB_MUST_USE sdb_status sdb__salvage_decrypt(struct salvage *s, uint8_t *data, size_t size,
                                             const struct page_seal *seal);
/* A lost nonce of a chunk is guessed up to `distance`. A segment without one reads as zeros. */
SDB_MUST_USE sdb_status sdb__salvage_decrypt_run(struct salvage *s, uint64_t place,
                                                 unsigned distance, uint8_t *to, size_t size);
/* Reads the seal of a run's first segment. SDB_CORRUPT: the bytes there cannot be a seal. */
SDB_MUST_USE sdb_status sdb__salvage_run_seal(struct salvage *s, uint64_t place,
                                              struct page_seal *out);
/* The same, but if that seal is lost, that of the second segment. */
SDB_MUST_USE sdb_status sdb__salvage_chunk_seal(struct salvage *s, uint64_t place,
                                                struct page_seal *out);
/* Positive if `a` was written after `b`, negative if before, and 0 if their nonces do not tell. */
int sdb__salvage_compare_seals(const struct page_seal *a, const struct page_seal *b);
/* Finds the address or the seal of page `id`, whichever is lost. */
SDB_MUST_USE sdb_status sdb__salvage_rebuild_sealed(struct salvage *s, uint64_t id,
                                                    const struct old_chunks *old);

#endif
