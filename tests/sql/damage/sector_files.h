/* SPDX-License-Identifier: Apache-2.0 */
/* sector_files.h: databases with every kind of block, and the list of those blocks. */
#ifndef SDB_TESTS_SQL_DAMAGE_SECTOR_FILES_H
#define SDB_TESTS_SQL_DAMAGE_SECTOR_FILES_H

#include <sdb/sql.h>

#include "tests/index/kv/kv_fixture.h"

enum block_kind {
    BLOCK_SUPERBLOCK,
    BLOCK_DIRECTORY,
    BLOCK_MAP_CHUNK,
    BLOCK_CATALOG,
    BLOCK_SCHEMA,
    BLOCK_INNER,
    BLOCK_INDEX_LEAF,
    BLOCK_LEAF,
    BLOCK_EXTENT,
    BLOCK_CHUNK_LEAF,
    BLOCK_KEY_TAILS,
    BLOCK_DICTIONARY,
    BLOCK_LSM_FILTER,
    BLOCK_LSM_TABLE,
    BLOCK_LSM_MEMTABLE,
    BLOCK_KINDS
};

struct block {
    enum block_kind kind;
    uint64_t first_sector, sectors;
};

struct blocks {
    struct block *items; /* owned: free */
    size_t count;
};

/*
 * Creates a database with three SQL tables and three other keyspaces. Then it opens it `updates`
 * times to change and delete rows, which fills its free blocks with outdated versions.
 */
void write_every_block(const char *path, const sdb_options *options, bool is_compressed,
                       unsigned updates);
/* Lists the blocks in use in an undamaged file. */
struct blocks list_blocks(const char *path, const sdb_options *options);

#endif
