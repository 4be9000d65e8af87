/* SPDX-License-Identifier: Apache-2.0 */
/*
 * superblock.h: the two places from which everything else is found.
 *
 * A database file begins with two slots of SUPERBLOCK_SIZE bytes. A checkpoint writes the slot that
 * does not hold the newest superblock; a clean close writes the same superblock to both. The valid
 * one with the higher sequence number counts. docs/format/file.md says the same in full.
 *
 *   0 magic "sdb file"   8 format u32   12 features u32   16 page size u32   20 block size u32
 *  24 database id 16    40 sequence    48 LSN            56 commit sequence 64 log id (0: no log)
 *  72 directory place   80 directory checksum            88 map chunks      96 page limit
 * 104 catalog root     112 end of the file in blocks    120 made, 128 written (Unix ms)
 * 136 place of the table of kept checkpoints (kept.h), 144 its checksum, 152 how many it lists
 * 160 log of the last commit      168 flags   176 zeros  4088 digest of the bytes before it
 * (u64 where nothing else is said)
 */
#ifndef SDB_ENGINE_PAGER_SUPERBLOCK_H
#define SDB_ENGINE_PAGER_SUPERBLOCK_H

#include "engine/io/io.h"

/*
 * Raise SQL_SEMANTICS_VERSION when an SQL expression changes its result. Stored results are then
 * migrated (docs/format/sql.md). Each version above SQL_SEMANTICS_NAMED has a bit, from 30 down.
 */
enum {
    SQL_SEMANTICS_VERSION = 7,
    SQL_SEMANTICS_NAMED = 6,
    FEATURES_SQL_LATER_SEMANTICS =
        INT32_MAX - (INT32_MAX >> (SQL_SEMANTICS_VERSION - SQL_SEMANTICS_NAMED))
};

enum {
    SUPERBLOCK_SIZE = 4096,
    SUPERBLOCK_SLOTS = 2,
    SUPERBLOCK_FORMAT = 1,
    FEATURE_PACKING = 1,      /* keyspaces may have a packing, pages may be packed */
    FEATURE_KEPT = 2,         /* there are kept checkpoints, whose blocks must not be reused */
    FEATURE_EXPIRY = 4,       /* keyspaces may have a time to live, values an expiry */
    FEATURE_DICTIONARIES = 8, /* pages may be packed with dictionaries, which the catalog has */
    FEATURE_DENSE = 16,       /* packed pages may be packed in their dense form */
    FEATURE_LSM = 32,         /* keyspaces may be log-structured merge trees */
    FEATURE_SQL_KEYS = 64,    /* keys of tables WITHOUT ROWID may count among their indexes */
    FEATURE_SQL_SEMANTICS = 128, /* indexes may hold results of semantics version 1 */
    FEATURE_SQL_METHODS = 256,   /* tables and indexes may use an access method */
    FEATURE_SQL_ENGINES = 512,   /* tables may have a table engine: COLUMN or SERIES */
    FEATURE_PREPARED = 1024,     /* transactions may be prepared; cleared when none is */
    FEATURE_SQL_TYPES = 2048,    /* indexes may hold results of semantics version 2 */
    FEATURE_SQL_TIME_KEYS = 4096, /* keys may omit the trailing zeros of a TIMESTAMP */
    /* Fixed when the file is created, so it is not among those that a commit may ask for. */
    FEATURE_ENCRYPTED = 1 << 14,
    FEATURE_SQL_GEOGRAPHY = 1 << 15, /* indexes may hold results of semantics version 3 */
    /* SQL may use the standard dialect, nested types or materialized views */
    FEATURE_SQL_STANDARD = 1 << 16,
    /* results of semantics version 5, failed values of VIRTUAL columns, or FTS5 locales */
    FEATURE_SQL_3_54 = 1 << 17,
    FEATURE_SQL_CHUNKS = 1 << 18, /* rows may refer to values that are stored in chunks */
    FEATURE_SQL_SHAPES = 1 << 19, /* results of semantics version 6 */
    FEATURE_COMPRESSED_VALUES = 1 << 20, /* extents may be compressed */
    FEATURE_SQL_RECORDED_RESULTS = 1 << 21, /* views may have input rows, and indexes locators */
    /* those that this library knows */
    SUPERBLOCK_FEATURES = FEATURE_PACKING | FEATURE_KEPT | FEATURE_EXPIRY | FEATURE_DICTIONARIES |
                          FEATURE_DENSE | FEATURE_LSM | FEATURE_SQL_KEYS | FEATURE_SQL_SEMANTICS |
                          FEATURE_SQL_METHODS | FEATURE_SQL_ENGINES | FEATURE_PREPARED |
                          FEATURE_SQL_TYPES | FEATURE_SQL_TIME_KEYS | FEATURE_SQL_GEOGRAPHY |
                          FEATURE_SQL_STANDARD | FEATURE_SQL_3_54 | FEATURE_SQL_CHUNKS |
                          FEATURE_SQL_SHAPES | FEATURE_COMPRESSED_VALUES |
                          FEATURE_SQL_RECORDED_RESULTS | FEATURES_SQL_LATER_SEMANTICS,
    /* These describe the pages of one file, and applying a commit sets them where needed. */
    FILE_LOCAL_FEATURES = FEATURE_PACKING | FEATURE_KEPT | FEATURE_EXPIRY | FEATURE_DICTIONARIES |
                          FEATURE_DENSE | FEATURE_LSM | FEATURE_PREPARED | FEATURE_ENCRYPTED |
                          FEATURE_COMPRESSED_VALUES,
    /* Replication entries state these. Compressed values reach other members in a snapshot. */
    REPLICATED_FEATURES = (SUPERBLOCK_FEATURES & ~FILE_LOCAL_FEATURES) | FEATURE_COMPRESSED_VALUES,
    ARCHIVE_LINK_PATH_BYTES = 1024,
    SUPERBLOCK_KEPT_MOST = 1000,
    PAGE_SIZE_LEAST = 4096,
    PAGE_SIZE_MOST = 65536
};

_Static_assert(!(FEATURES_SQL_LATER_SEMANTICS & (2 * FEATURE_SQL_RECORDED_RESULTS - 1)),
               "the bits of semantics versions must not reach the others");

/* The log archive that a file remembers. Both strings end with a NUL, and are empty for none. */
struct archive_link {
    char location[ARCHIVE_LINK_PATH_BYTES]; /* a resolved folder, or a URL */
    char database[ARCHIVE_LINK_PATH_BYTES]; /* the resolved path of the file that used it */
};

struct superblock {
    uint32_t page_size;
    uint32_t features;
    uint8_t database_id[16];
    uint64_t sequence;
    uint64_t lsn;      /* the log from here on is not in the checkpoint */
    uint64_t commit;   /* number of the last commit in the checkpoint */
    uint64_t log_id;   /* the log that goes on from lsn; 0: there is none, the checkpoint is all */
    uint64_t history;  /* the log that the last commit came from; 0: none, or not known */
    uint64_t directory_place;
    uint64_t directory_checksum;
    uint64_t chunks;     /* map chunks that the directory lists */
    uint64_t page_limit; /* page ids below this may be in use */
    uint64_t catalog_root;
    uint64_t end_block;  /* nothing of the checkpoint stands at or beyond it */
    uint64_t made_ms, written_ms;
    uint64_t kept_place; /* table of kept checkpoints; 0: there are none */
    uint64_t kept_checksum;
    uint64_t kept_count;
    bool log_is_optional; /* the log has no commit after `lsn`, except maintenance steps */
    bool is_backup;       /* it has had no commit since it was copied */
    bool owes_erasure;    /* secure delete was on, and deleted data may still be in the files */
    bool is_erased;       /* no page or extent of the checkpoint has remains of deleted data */
    uint64_t lsn_skipped; /* `lsn` less the LSN at which the last commit ended, after a restore */
    uint64_t restored_ms; /* when this history began; 0: the database was never restored */
    struct archive_link archive;
};

void sdb__superblock_encode(const struct superblock *from, uint8_t to[SUPERBLOCK_SIZE]);

/* True if the fields agree with each other, as far as they lead to one checkpoint. */
bool sdb__superblock_is_plausible(const struct superblock *superblock);

/*
 * SDB_INVALID: no sdb file, or a newer format (the sentence says which); SDB_CORRUPT: damaged.
 */
SDB_MUST_USE sdb_status sdb__superblock_decode(const uint8_t from[SUPERBLOCK_SIZE],
                                               struct superblock *out);

/* What a look at both slots found. */
struct superblock_pair {
    sdb_status status[SUPERBLOCK_SLOTS];
    struct superblock slot[SUPERBLOCK_SLOTS];
    unsigned newest; /* index of the one that counts */
};

/*
 * True for one that is whole and was written by a newer version: nothing of it is known but its
 * *out_sequence.
 */
bool sdb__superblock_is_foreign(const uint8_t from[SUPERBLOCK_SIZE], uint64_t *out_sequence);
/* Reads both slots and chooses. Fails when neither is good, with the sentence of the worse news. */
SDB_MUST_USE sdb_status sdb__superblock_read(struct io_queue *queue, struct io_file *file,
                                             struct superblock_pair *out_pair);
/* The same where there is no queue yet. */
SDB_MUST_USE sdb_status sdb__superblock_look(struct io *io, struct io_file *file,
                                             struct superblock_pair *out_pair);

/* Writes a slot; not durable before a sync. */
SDB_MUST_USE sdb_status sdb__superblock_write(struct io_queue *queue, struct io_file *file,
                                              unsigned slot, const struct superblock *superblock);

#endif
