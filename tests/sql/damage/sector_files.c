/* SPDX-License-Identifier: Apache-2.0 */
/* sector_files.c: see sector_files.h. */
#include "tests/sql/damage/sector_files.h"

#include <stdio.h>
#include <stdlib.h>

#include "index/kv/core/packing.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/salvage/salvage_rebuild.h"
#include "index/lsm/node_filter.h"

enum { BLOBS = 200, BLOB_BYTES = 3000, FOLDER_BYTES = 600, NOTES = 1000 };
enum { PHRASES = 200, PHRASE_BYTES = 60, NOTE_BYTES = 10 * PHRASE_BYTES, DICTIONARY_BYTES = 16384 };

#define NUMBERS "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000) "

/* ---- writing ------------------------------------------------------------------------------ */

static void run_sql(sdb_db *db, const char *text)
{
    sdb_sql *sql;

    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb_sql_exec(sql, text, NULL, NULL));
    sdb_sql_close(sql);
}

/* Writes every `step`th entry of the keyspaces that are not tables. Notes share phrases. */
static void put_entries(sdb_db *db, unsigned version, unsigned step)
{
    sdb_keyspace *blobs = kv_keyspace(db, "blobs"), *paths = kv_keyspace(db, "paths");
    sdb_keyspace *notes = kv_keyspace(db, "notes");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    static char key[FOLDER_BYTES + 32], value[BLOB_BYTES];

    for (unsigned i = version; i < NOTES; i += step) {
        (void)snprintf(key, sizeof key, "%05u", i);
        kv_fill((uint8_t *)value, BLOB_BYTES, 3 * (uint64_t)(version * NOTES + i));
        if (i < BLOBS) MUST(sdb_put(txn, blobs, kv_slice(key), (sdb_slice){value, BLOB_BYTES}));
        for (uint8_t *at = (uint8_t *)value; at < (uint8_t *)value + NOTE_BYTES; at += PHRASE_BYTES)
            kv_fill(at, PHRASE_BYTES, 3 * (uint64_t)(get_u16(at) % PHRASES));
        MUST(sdb_put(txn, notes, kv_slice(key), (sdb_slice){value, NOTE_BYTES}));
        (void)snprintf(key, sizeof key, "%02u%0*u/%05u", i % 20, FOLDER_BYTES, 0, i);
        MUST(sdb_put(txn, paths, kv_slice(key), (sdb_slice){value, 32}));
    }
    OK(sdb_txn_commit(txn));
}

static void create_data(sdb_db *db, bool is_compressed)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_keyspace *keyspace;

    run_sql(db, "CREATE TABLE doc(id INTEGER PRIMARY KEY, name, body);"
                "CREATE TABLE item(id INTEGER PRIMARY KEY, name TEXT UNIQUE, n INT, note TEXT);"
                "CREATE TABLE event(id INTEGER PRIMARY KEY, what TEXT) ENGINE = LSM;"
                NUMBERS "INSERT INTO doc SELECT i, 'doc' || i, printf('%05d%.*c', i, 4995, 'x') "
                "FROM n LIMIT 500;"
                NUMBERS "INSERT INTO item SELECT i, 'item' || i, 0, printf('%40d', i) FROM n;"
                NUMBERS "INSERT INTO event SELECT i, printf('old%40d', i) FROM n");
    OK(sdb_compact(kv_keyspace(db, "sql/event/4"), 0, NULL, NULL));
    run_sql(db, "UPDATE event SET what = 'new' || what WHERE id % 6 = 0;"
                "DELETE FROM event WHERE id % 50 = 1");
    how.compression = is_compressed ? SDB_COMPRESSION_LZ4 : SDB_COMPRESSION_NONE;
    OK(sdb_keyspace_make(db, "blobs", &how, &keyspace));
    OK(sdb_keyspace_make(db, "paths", &how, &keyspace));
    how.compression = is_compressed ? SDB_COMPRESSION_ZSTD : SDB_COMPRESSION_NONE;
    OK(sdb_keyspace_make(db, "notes", &how, &keyspace));
    put_entries(db, 0, 1);
    if (is_compressed)
        OK(sdb_keyspace_train(keyspace, DICTIONARY_BYTES, SDB_TRAIN_REWRITE, NULL, NULL, NULL));
}

void write_every_block(const char *path, const sdb_options *options, bool is_compressed,
                       unsigned updates)
{
    char text[512];
    sdb_db *db;

    OK(sdb_open(path, options, &db));
    create_data(db, is_compressed);
    for (unsigned version = 1; version <= updates; version++) {
        OK(sdb_close(db));
        OK(sdb_open(path, options, &db));
        (void)snprintf(text, sizeof text,
                       "UPDATE doc SET body = '%u' || substr(body, 2) WHERE id %% 23 = %u;"
                       "UPDATE item SET n = %u WHERE id %% 401 = %u;"
                       "DELETE FROM item WHERE id %% 701 = %u;"
                       "UPDATE event SET what = '%u' WHERE id %% 307 = %u",
                       version, version, version, version, version, version, version);
        run_sql(db, text);
        put_entries(db, version, 37);
    }
    OK(sdb_close(db));
}

/* ---- listing ------------------------------------------------------------------------------ */

static void add_block(struct blocks *list, enum block_kind kind, uint64_t place)
{
    list->items[list->count++] = (struct block){kind, place_first(place), place_blocks(place)};
}

/* The root of the tree or layer that has a page. */
static uint64_t root_of(const uint64_t *parents, uint64_t id)
{
    while (parents[id]) id = parents[id];
    return id;
}

static enum block_kind kind_of_leaf(const struct salvage *s, uint64_t root)
{
    for (size_t i = 0; i < s->entry_count; i++) {
        const struct salvage_entry *entry = &s->entries[i];

        if (entry->root != root) continue;
        if (entry->type == 'l') return BLOCK_LSM_TABLE;
        if (entry->type != 'k' || packing_engine(entry->packing)) return BLOCK_LSM_MEMTABLE;
        if (strcmp(entry->name, "sql/schema") == 0) return BLOCK_SCHEMA;
        if (strstr(entry->name, "+chunks")) return BLOCK_CHUNK_LEAF;
        return strstr(entry->name, "autoindex") ? BLOCK_INDEX_LEAF : BLOCK_LEAF;
    }
    return BLOCK_KEY_TAILS;
}

static enum block_kind kind_of_id(struct salvage *s, const uint64_t *parents, uint64_t id,
                                  struct node n)
{
    if (!place_is_page(s->ids[id].entry.place))
        return s->ids[id].tree == CATALOG_TREE ? BLOCK_DICTIONARY : BLOCK_EXTENT;
    MUST(sdb__salvage_page(s, id, n.data));
    if (node_tree(n) == CATALOG_TREE) return BLOCK_CATALOG;
    if (sdb__filter_is_page(n.data)) return BLOCK_LSM_FILTER;
    return node_level(n) ? BLOCK_INNER : kind_of_leaf(s, root_of(parents, id));
}

struct blocks list_blocks(const char *path, const sdb_options *options)
{
    static uint8_t page[PAGE_SIZE_MOST];
    struct salvage s = {.path = path};
    struct blocks list = {NULL, 0};
    struct node n = {page, 0};
    uint64_t *parents;

    OK(sdb__options_fill(options, &s.options));
    OK(sdb__salvage_open(&s));
    OK(sdb__salvage_catalog(&s));
    ck_assert_uint_eq(s.finding_count, 0);
    n.size = s.superblock.page_size;
    list.items = calloc(s.superblock.page_limit + s.superblock.chunks + 3, sizeof *list.items);
    parents = calloc(s.superblock.page_limit, sizeof *parents);
    ck_assert(list.items && parents);
    add_block(&list, BLOCK_SUPERBLOCK, place_pack(0, 8, PLACE_EXTENT));
    add_block(&list, BLOCK_SUPERBLOCK, place_pack(8, 8, PLACE_EXTENT));
    add_block(&list, BLOCK_DIRECTORY, s.superblock.directory_place);
    for (uint64_t i = 0; i < s.superblock.chunks; i++)
        add_block(&list, BLOCK_MAP_CHUNK, stored_entry(s.map->directory, i).place);
    for (uint64_t id = 1; id < s.superblock.page_limit; id++)
        if (sdb__salvage_page(&s, id, page) == SDB_OK && node_level(n))
            for (unsigned i = 0; i < node_count(n); i++) parents[node_child(n, i)] = id;
    for (uint64_t id = 1; id < s.superblock.page_limit; id++)
        if (s.ids[id].entry.place)
            add_block(&list, kind_of_id(&s, parents, id, n), s.ids[id].entry.place);
    free(parents);
    sdb__salvage_done(&s);
    return list;
}
