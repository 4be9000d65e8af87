/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage.h: reads a damaged file without the pager, and copies its keyspaces to a new database.
 *
 *     salvage_map.c      finds a superblock and the page map; corrects single flipped bits
 *     salvage_pages.c    reads pages, and finds orphans: intact pages that nothing references
 *     salvage_walk.c     visits the cells of a tree, using orphans below a damaged inner page
 *     salvage_catalog.c  lists the trees
 *     salvage_copy.c     writes the new database
 *     salvage_log.c      replays the log into it
 *
 * Anything that is skipped, or taken without a matching checksum, becomes a finding.
 * Costs: each page is read twice, and takes 32 bytes of memory, or 72 if it is encrypted.
 */
#ifndef SDB_INDEX_KV_SALVAGE_SALVAGE_H
#define SDB_INDEX_KV_SALVAGE_SALVAGE_H

#include <sdb/recover.h>

#include "engine/base/mem.h"
#include "engine/pager/map.h"
#include "engine/pager/pack.h"
#include "index/btree/node.h"

#define LOST_AND_FOUND "lost+found/"

/* What is known about a page or an extent. */
struct salvage_id {
    struct map_entry entry;
    uint32_t flipped_bit; /* 1 + its position; 0: none */
    uint32_t tree;        /* according to what references it */
    bool is_tried;        /* the search for a flipped bit has run */
    bool is_unmapped;     /* `entry` comes from a damaged part of the page map */
    bool is_intact, is_referenced, may_be_inner, is_visited;
};

/* An orphan, or an image of a page that a scan of the file found. */
struct salvage_page {
    uint64_t id, place;
    uint32_t tree;
    unsigned level, cells;
    struct bytes lower, upper;
    bool is_last;
};

struct salvage_pages {
    struct salvage_page *items;
    size_t count, capacity;
};

/*
 * A catalog entry. `order` sorts those of one keyspace in the order in which they are copied. For a
 * table of a bulk load, which has type 'c', it is the id of the load.
 */
struct salvage_entry {
    char type; /* the first byte of its key */
    uint32_t keyspace, packing;
    uint64_t order, root, ttl_ms;
    const char *name;
    struct bytes data; /* the first key of an LSM table, or a dictionary */
};

struct salvage {
    const char *path;
    sdb_options options; /* with defaults filled in */
    sdb_progress_fn progress;
    void *context;
    struct arena arena;
    sdb_finding *findings;
    size_t finding_count, finding_capacity;
    sdb_recover_result result;

    struct io *io;
    struct io_file *file;
    struct io_queue *queue;
    uint64_t file_bytes, trial_bytes, done, total;
    struct superblock superblock;
    bool has_bad_slot, has_bad_catalog, is_scanned;
    struct salvage_id *ids; /* superblock.page_limit of them */
    struct page_seal *seals; /* as many; NULL if the file is not encrypted */
    struct dictionaries dictionaries;
    struct pack_room *room;
    struct salvage_pages orphans; /* by tree and lower fence */
    struct salvage_pages images;  /* by id */
    struct salvage_entry *entries;
    size_t entry_count, entry_capacity;
};

/* ---- salvage_map.c ---- */
/* Opens and locks s->path, and loads its page map. Call sdb__salvage_done in any case. */
SDB_MUST_USE sdb_status sdb__salvage_open(struct salvage *s);
void sdb__salvage_done(struct salvage *s);
/* Records a copy of a finding. */
SDB_MUST_USE sdb_status sdb__salvage_report(struct salvage *s, sdb_finding finding);
/* Copies bytes to the arena and appends a NUL. Returns NULL if there is no memory. */
void *sdb__salvage_keep(struct salvage *s, const void *data, size_t size);
/* Reads from the file. Blocks that are unreadable or past its end read as zeros. */
SDB_MUST_USE sdb_status sdb__salvage_read_raw(struct salvage *s, uint64_t offset, uint8_t *to,
                                              size_t size);
/* Reads and verifies, correcting one flipped bit. After SDB_CORRUPT, `to` has the bytes read. */
SDB_MUST_USE sdb_status sdb__salvage_read(struct salvage *s, struct salvage_id *id, uint8_t *to,
                                          size_t size);

/* ---- salvage_pages.c ---- */
SDB_MUST_USE sdb_status sdb__salvage_progress(struct salvage *s, uint64_t pages);
/* These three return SDB_CORRUPT, without a message, if there is nothing to read. */
SDB_MUST_USE sdb_status sdb__salvage_page(struct salvage *s, uint64_t id, uint8_t *page);
SDB_MUST_USE sdb_status sdb__salvage_extent(struct salvage *s, uint64_t id, uint64_t size,
                                            struct buffer *to);
/* Searches the file for an image of a page, which may be outdated or damaged. */
SDB_MUST_USE sdb_status sdb__salvage_guess_page(struct salvage *s, uint64_t id, uint32_t tree,
                                                uint8_t *page);
void sdb__salvage_reference(struct salvage *s, uint64_t id, uint32_t tree, bool may_be_inner);
/* Reads the pages that are not known to be intact yet, and lists the orphans again. */
SDB_MUST_USE sdb_status sdb__salvage_survey(struct salvage *s);

/* ---- salvage_walk.c ---- */
struct salvage_tree {
    uint64_t root;
    uint32_t id;
    const char *keyspace; /* NULL: the catalog */
    bool is_metadata;     /* a doubtful image of a page is better than none */
    bool hides_older;     /* older trees of an LSM keyspace have been copied before it */
    sdb_status (*visit)(void *context, struct bytes key, struct bytes value, uint64_t expiry);
    void *context;
};
/* Visits the readable entries, and reports the ranges of the others. */
SDB_MUST_USE sdb_status sdb__salvage_walk(struct salvage *s, const struct salvage_tree *tree);

/* ---- salvage_catalog.c ---- */
/* Fills s->entries, s->dictionaries and s->orphans. */
SDB_MUST_USE sdb_status sdb__salvage_catalog(struct salvage *s);

/* ---- salvage_copy.c ---- */
/* Writes the new database into `path`, an empty file that the caller has created. */
SDB_MUST_USE sdb_status sdb__salvage_copy(struct salvage *s, struct io *io, const char *path);

#endif
