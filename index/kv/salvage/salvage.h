/* SPDX-License-Identifier: Apache-2.0 */
/*
 * salvage.h: reads a damaged file without the pager, and copies its keyspaces to a new database.
 *
 *     salvage_map.c         finds a superblock and the page map; corrects single flipped bits
 *     salvage_rebuild.h     rebuilds the lost parts of the page map
 *     salvage_pages.c       reads pages, and finds orphans: intact pages that nothing references
 *     salvage_dictionary.c  decompresses pages whose dictionary is damaged
 *     salvage_cells.c       finds the cells of a damaged leaf
 *     salvage_walk.c        visits the cells of a tree, using orphans below a damaged inner page
 *     salvage_catalog.c     lists the trees
 *     salvage_copy.c        writes the new database
 *     salvage_lsm.c         keeps outdated values of an LSM keyspace out of it
 *     salvage_log.c         replays the log into it
 *
 * Anything that is skipped, or taken without a matching checksum, becomes a finding.
 * Costs: each page is read twice, and a few more times if the page map is damaged. It takes 48
 * bytes of memory, or 88 if it is encrypted.
 */
#ifndef SDB_INDEX_KV_SALVAGE_SALVAGE_H
#define SDB_INDEX_KV_SALVAGE_SALVAGE_H

#include <sdb/recover.h>

#include "engine/base/mem.h"
#include "engine/pager/map.h"
#include "engine/pager/pack.h"
#include "index/btree/node.h"

#define LOST_AND_FOUND "lost+found/"
/* The bytes that all trials of one recovery may hash, apart from bit flips that are found. */
#define TRIAL_BYTES_MAX (UINT64_C(64) << 30)
#define SALVAGE_DICTIONARY_MAGIC UINT32_C(0xec30a437) /* the start of a trained dictionary */

/* What is known about a page or an extent. */
struct salvage_id {
    struct map_entry entry;
    const uint8_t *repaired; /* its stored bytes, if a sector of them had to be replaced */
    uint32_t flipped_bit;    /* 1 + its position; 0: none */
    uint32_t tree;           /* according to what references it, or else to the page */
    uint32_t extent_size;    /* according to what references it; 0: it is not an extent */
    bool is_tried;           /* the search for a flipped bit has run */
    bool is_searched;        /* so has that for a replacement sector, an address or a seal */
    bool is_unmapped;        /* `entry` comes from a damaged part of the page map */
    bool is_lost;            /* the map's own entry is unusable; `entry` is a guess, or empty */
    bool is_doubtful;        /* `entry` may be that of an older checkpoint */
    bool has_no_tag;         /* only the nonce of its seal is known */
    bool is_intact, is_referenced, may_be_inner, is_visited;
};

/* An orphan, or an image of a page that a scan of the file found. */
struct salvage_page {
    uint64_t id;
    struct map_entry entry;
    uint32_t tree;
    unsigned level, cells;
    struct bytes lower, upper;
    bool is_last;
};

struct salvage_pages {
    struct salvage_page *items;
    size_t count, capacity;
};

/* Whether a cell is part of the last checkpoint. */
enum salvage_trust {
    SALVAGE_CURRENT,
    SALVAGE_UNCONFIRMED, /* no slot points to it, or its page may be an older image */
    SALVAGE_REPLACED     /* it is from an older image, and its slot now describes another cell */
};

/*
 * A catalog entry. `order` sorts those of one keyspace in the order in which they are copied. For a
 * table of a bulk load, which has type 'c', it is the id of the load.
 */
struct salvage_entry {
    char type; /* the first byte of its key */
    uint32_t keyspace, packing;
    uint64_t order, root, filter_root, ttl_ms;
    uint32_t weight; /* of a tree whose entry was lost: among equal `order`, heavier is older */
    enum salvage_trust trust;
    const char *name;
    const char *reason; /* for a name that sdb__salvage_name has supplied, which has no tree */
    struct bytes data; /* the first key of an LSM table, or a dictionary */
};

/* A schema entry that may not be current, or an SQL chunk that was read from a guessed address. */
struct salvage_guess {
    const struct salvage_guess *next;
    uint32_t keyspace;
    struct bytes key;
    uint64_t digest; /* of the value, which the log may replace */
    enum salvage_trust trust;
};

struct salvage_map;
struct salvage_damaged_dictionaries;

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
    bool is_rehearsal;       /* the catalog is read only to learn what it references */
    bool has_unowned_chunks; /* SQL chunks may be intact, but have lost their address or cell */
    const struct salvage_guess *guesses; /* in the arena */
    struct salvage_map *map; /* salvage_rebuild.h */
    struct salvage_id *ids; /* superblock.page_limit of them */
    struct page_seal *seals; /* as many; NULL if the file is not encrypted */
    struct dictionaries dictionaries;
    struct salvage_damaged_dictionaries *damaged_dictionaries; /* NULL: there are none */
    struct pack_room *room; /* any read may start a scan, which uses its page 1 */
    struct salvage_pages orphans; /* by tree and lower fence */
    struct salvage_pages images;  /* by id */
    struct salvage_entry *entries;
    size_t entry_count, entry_capacity;
};

/* Whether all bytes are zero, as those of an unreadable sector are. */
static inline bool salvage_is_blank(const uint8_t *data, size_t size)
{
    return !size || (!data[0] && memcmp(data, data + 1, size - 1) == 0);
}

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
/* After SDB_CORRUPT, `to` has the bytes that were read, if any. */
SDB_MUST_USE sdb_status sdb__salvage_extent(struct salvage *s, uint64_t id, uint64_t size,
                                            struct buffer *to);
/* Reads an uncompressed page without verifying it. Its unreadable sectors are zeros. */
SDB_MUST_USE sdb_status sdb__salvage_damaged_page(struct salvage *s, uint64_t id, uint8_t *page);
/* Decompresses a stored page in place, and verifies its structure. */
SDB_MUST_USE sdb_status sdb__salvage_decode(struct salvage *s, uint64_t place, uint8_t *page);
/* Lists the images of a page outside the blocks in use. They are valid until the next scan. */
SDB_MUST_USE sdb_status sdb__salvage_images(struct salvage *s, uint64_t id,
                                            struct salvage_pages *out);
SDB_MUST_USE sdb_status sdb__salvage_read_image(struct salvage *s, uint64_t place, uint8_t *page);
/* Fills s->images and the lists of s->map from the blocks that are not in use. */
SDB_MUST_USE sdb_status sdb__salvage_scan(struct salvage *s);
void sdb__salvage_reference(struct salvage *s, uint64_t id, uint32_t tree, bool may_be_inner);
/* Reads the pages that are not known to be intact yet, and lists the orphans again. */
SDB_MUST_USE sdb_status sdb__salvage_survey(struct salvage *s);

/* ---- salvage_entries.c ---- */
/*
 * For use after the copy. Reads `size` bytes, unverified, as an extent in the first blocks from
 * `block` on that nothing copied owns. SDB_END: there are none, or TRIAL_BYTES_MAX is reached.
 */
SDB_MUST_USE sdb_status sdb__salvage_read_unowned(struct salvage *s, uint64_t block, uint8_t *to,
                                                  size_t size, uint64_t *out_place);

/* ---- salvage_dictionary.c ---- */
/* Makes a dictionary that fails its checksum usable, if the damage can be located. */
SDB_MUST_USE sdb_status sdb__salvage_add_damaged_dictionary(struct salvage *s, struct bytes key,
                                                            struct buffer *data);
/*
 * After a survey, adds the dictionary whose catalog entry is lost, if pages miss one and one is
 * left over. SDB_END: they do not.
 */
SDB_MUST_USE sdb_status sdb__salvage_adopt_dictionary(struct salvage *s);
/* Whether the stored bytes of a compressed page name such a dictionary. */
bool sdb__salvage_has_damaged_dictionary(const struct salvage *s, const uint8_t *stored);
/* Decompresses such a page in place, without the cells that depend on the damage. */
SDB_MUST_USE sdb_status sdb__salvage_unpack_partly(struct salvage *s, uint8_t *page, size_t size);
/* Whether cells were left out of page `id`, which is the last one that was decoded. */
bool sdb__salvage_was_partial(const struct salvage *s, uint64_t id);
void sdb__salvage_forget_dictionaries(struct salvage *s);

/* ---- salvage_walk.c ---- */
/* The trees whose cells can be recognized in a damaged leaf, and all others. */
enum salvage_content { SALVAGE_OPAQUE, SALVAGE_CATALOG, SALVAGE_SCHEMA, SALVAGE_CHUNKS };

/* Keys that could not be read. */
struct salvage_loss {
    sdb_slice lower;
    const sdb_slice *upper; /* NULL: unbounded */
    uint64_t leaf;          /* the damaged leaf that held them; 0: unknown */
    size_t shared;          /* the bytes that its cells omit from the start of each key */
};

struct salvage_tree {
    uint64_t root, filter_root;
    uint32_t id;
    const char *keyspace; /* NULL: the catalog */
    enum salvage_content content;
    bool hides_older;     /* older trees of an LSM keyspace have been copied before it */
    sdb_status (*visit)(void *context, struct bytes key, struct bytes value, uint64_t expiry,
                        enum salvage_trust trust);
    /* Only called with `hides_older`. *out_is_exact: no outdated value is left in the range. */
    sdb_status (*lose)(void *context, const struct salvage_tree *tree,
                       const struct salvage_loss *loss, bool *out_is_exact);
    void *context;
};
/* Visits the readable entries, and reports the ranges of the others. */
SDB_MUST_USE sdb_status sdb__salvage_walk(struct salvage *s, const struct salvage_tree *tree);
/* The trust of an entry of the SQL schema or of SQL chunks, as the copy has it. */
enum salvage_trust sdb__salvage_trust(const struct salvage *s, uint32_t keyspace, sdb_slice key,
                                      sdb_slice value);

/* ---- salvage_cells.c ---- */
/*
 * Adds the recognizable cells of damaged leaf `id` to `to`, an empty node with the leaf's fences.
 * `out_trusts` gets the trust of each slot. *out_is_whole: all cells of the leaf were found in it.
 */
SDB_MUST_USE sdb_status sdb__salvage_cells(struct salvage *s, const struct salvage_tree *tree,
                                           uint64_t id, struct node to,
                                           enum salvage_trust *out_trusts, bool *out_is_whole);
/* Whether a damaged page has the header of leaf `id`, and slots that all point into the page. */
bool sdb__salvage_has_slots(struct node n, uint64_t id);

/* ---- salvage_catalog.c ---- */
/* Fills s->entries, s->dictionaries and s->orphans. */
SDB_MUST_USE sdb_status sdb__salvage_catalog(struct salvage *s);
/*
 * Names a keyspace whose catalog entry is lost. The next sdb__salvage_copy uses the name, and
 * reports `reason`. Both strings must live as long as `s`.
 */
SDB_MUST_USE sdb_status sdb__salvage_name(struct salvage *s, uint32_t keyspace, const char *name,
                                          const char *reason);

/* ---- salvage_copy.c ---- */
/* Writes the new database into `path`, an empty file that the caller has created. May repeat. */
SDB_MUST_USE sdb_status sdb__salvage_copy(struct salvage *s, struct io *io, const char *path);

#endif
