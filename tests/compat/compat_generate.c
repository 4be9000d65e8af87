/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compat_generate.c: writes databases that use every stored feature, and their expected listings.
 *
 * populate() builds the state that reaches the database file. write_log_records() then makes every
 * kind of commit, which a crash leaves in the log and a backup leaves in the archive. Listings are
 * taken from the handle that did the writing, so they do not depend on recovery or restore.
 *
 * Add each new stored feature here. Archives of earlier releases are not affected.
 */
#include "tests/compat/compat.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>
#include <sdb/filter.h>
#include <sdb/sequence.h>
#include <sdb/tuple.h>

#define CENTURY_MS (UINT64_C(36525) * 24 * 3600 * 1000)

enum { ROWS = 120, LARGE_VALUE = 100000, DOCUMENTS = 620 };

/* Returns `size` bytes of a repeating pattern, valid until the next call. */
static sdb_slice pattern(size_t size, unsigned seed)
{
    static char bytes[LARGE_VALUE];

    for (size_t i = 0; i < size; i++) bytes[i] = (char)('a' + (i + i / 251 + seed) % 26);
    return (sdb_slice){bytes, size};
}

/* Valid until the next call. */
static sdb_slice row_key(unsigned number)
{
    static char key[16];

    (void)snprintf(key, sizeof key, "key%04u", number);
    return compat_text(key);
}

static sdb_keyspace *create(sdb_db *db, const char *name, sdb_keyspace_options options)
{
    sdb_keyspace *keyspace = NULL;

    options.size = sizeof options;
    MUST(sdb_keyspace_make(db, name, &options, &keyspace));
    return keyspace;
}

/* Puts every `step`th key from `first` to ROWS in one commit. */
static void put_rows(sdb_db *db, sdb_keyspace *keyspace, unsigned first, unsigned step)
{
    sdb_txn *txn = NULL;

    MUST(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    for (unsigned i = first; i < ROWS; i += step)
        MUST(sdb_put(txn, keyspace, row_key(i), pattern(100 + step, i % 2)));
    MUST(sdb_txn_commit(txn));
}

static void delete_range(sdb_keyspace *keyspace, const char *prefix)
{
    const sdb_range range = {.prefix = compat_text(prefix)};

    MUST(sdb_del_range(NULL, keyspace, &range));
}

/* Empty, binary and long keys; empty and large values; a value that expires and one that has. */
static void put_extremes(sdb_keyspace *keyspace, unsigned seed)
{
    static const size_t key_sizes[] = {300, 5000, 5001, SDB_KEY_MAX};

    MUST(sdb_put(NULL, keyspace, compat_text(""), compat_text("empty key")));
    MUST(sdb_put(NULL, keyspace, (sdb_slice){"\0\xff\0", 3}, compat_text("")));
    for (unsigned i = 0; i < sizeof key_sizes / sizeof *key_sizes; i++)
        MUST(sdb_put(NULL, keyspace, pattern(key_sizes[i], seed), row_key(i)));
    MUST(sdb_put(NULL, keyspace, row_key(1000 + seed), pattern(3000, seed)));
    MUST(sdb_put(NULL, keyspace, row_key(2000 + seed), pattern(LARGE_VALUE, seed)));
    MUST(sdb_put_expiring(NULL, keyspace, row_key(3000 + seed), pattern(9, seed), FAR_EXPIRY_MS));
    MUST(sdb_put_expiring(NULL, keyspace, row_key(4000 + seed), compat_text("expired"), 1));
}

static void merge_all(sdb_keyspace *keyspace, char operand)
{
    const unsigned char number[8] = {(unsigned char)operand};
    const char set[5] = {1, 0, 0, 0, operand};
    const sdb_slice byte = {&operand, 1};

    MUST(sdb_merge(NULL, keyspace, SDB_MERGE_ADD, compat_text("add"), (sdb_slice){number, 8}));
    MUST(sdb_merge(NULL, keyspace, SDB_MERGE_APPEND, compat_text("append"), byte));
    MUST(sdb_merge(NULL, keyspace, SDB_MERGE_MAX, compat_text("max"), byte));
    MUST(sdb_merge(NULL, keyspace, SDB_MERGE_MIN, compat_text("min"), byte));
    MUST(sdb_merge(NULL, keyspace, SDB_MERGE_UNION, compat_text("union"), (sdb_slice){set, 5}));
    MUST(sdb_merge(NULL, keyspace, MERGE_PREPEND, compat_text("prepend"), byte));
}

static void advance_sequence(sdb_keyspace *keyspace)
{
    sdb_sequence *sequence = NULL;
    uint64_t number = 0;

    MUST(sdb_sequence_open(keyspace, compat_text("sequence"), 10, &sequence));
    for (int i = 0; i < 25; i++) MUST(sdb_sequence_next(sequence, &number));
    sdb_sequence_close(sequence);
}

/* A bulk load adds one sorted run to an LSM keyspace. */
static void load_run(sdb_keyspace *keyspace, unsigned step)
{
    sdb_load *load = NULL;

    MUST(sdb_load_begin(keyspace, &load));
    for (unsigned i = 0; i < ROWS; i += step)
        MUST(sdb_load_put(load, row_key(i), pattern(60 + step, 0)));
    MUST(sdb_load_commit(load));
}

/* Leaves a compacted run, a newer run, and a memtable with tombstones. */
static sdb_keyspace *create_lsm(sdb_db *db, const char *name, sdb_keyspace_options options)
{
    sdb_keyspace *keyspace = create(db, name, options);

    put_rows(db, keyspace, 0, 1);
    MUST(sdb_compact(keyspace, 0, NULL, NULL));
    load_run(keyspace, 3);
    put_rows(db, keyspace, 1, 7);
    MUST(sdb_del(NULL, keyspace, row_key(5)));
    delete_range(keyspace, "key002");
    return keyspace;
}

/* Training needs at least 64 pages that share text which does not compress by itself. */
static void create_dictionary_keyspace(sdb_db *db)
{
    const sdb_keyspace_options options = {.compression = SDB_COMPRESSION_ZSTD};
    sdb_keyspace *keyspace = create(db, "dictionary", options);
    sdb_txn *txn = NULL;
    char document[950];
    uint32_t state = 1;

    for (size_t i = 0; i < sizeof document; i++) {
        state = state * 1664525u + 1013904223u;
        document[i] = (char)('a' + (state >> 24) % 26);
    }
    MUST(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    for (unsigned i = 0; i < DOCUMENTS; i++) {
        document[0] = (char)('A' + i % 4);
        MUST(sdb_put(txn, keyspace, row_key(i), (sdb_slice){document, sizeof document}));
    }
    MUST(sdb_txn_commit(txn));
    MUST(sdb_keyspace_train(keyspace, 4096, SDB_TRAIN_REWRITE, NULL, NULL, NULL));
}

/* Each key has an ascending field and the same one descending. */
static void put_tuples(sdb_keyspace *keyspace)
{
    static const sdb_tuple_field values[] = {
        {.type = SDB_TUPLE_NULL},
        {.type = SDB_TUPLE_INTEGER, .integer = INT64_MIN},
        {.type = SDB_TUPLE_INTEGER, .integer = 0},
        {.type = SDB_TUPLE_INTEGER, .integer = 1815},
        {.type = SDB_TUPLE_REAL, .real = -2.25},
        {.type = SDB_TUPLE_REAL, .real = 1e300},
        {.type = SDB_TUPLE_TEXT, .bytes = {"\xc3\xa4\0z", 4}},
        {.type = SDB_TUPLE_BYTES, .bytes = {"\0\xff", 2}}};

    for (unsigned i = 0; i < sizeof values / sizeof *values; i++) {
        sdb_tuple_field fields[TUPLE_FIELDS] = {values[i], values[i]};
        char bytes[TUPLE_BYTES];
        sdb_slice key = {bytes, 0};

        fields[1].descending = true;
        MUST(sdb_tuple_encode(fields, TUPLE_FIELDS, bytes, sizeof bytes, &key.size));
        MUST(sdb_put(NULL, keyspace, key, row_key(i)));
    }
}

/* These values are compressed, which sets feature bit 20. */
static void put_compressed_values(sdb_db *db, unsigned seed)
{
    static const char *const names[] = {"lz4", "zstd", "lsm-leveled"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        MUST(sdb_put(NULL, compat_keyspace(db, names[i]), row_key(2000 + seed),
                     pattern(LARGE_VALUE, seed)));
    }
}

static void populate(sdb_db *db)
{
    typedef sdb_keyspace_options options;
    sdb_keyspace *btree = create(db, "btree", (options){0});
    sdb_keyspace *counters = create(db, "counters", (options){0});
    sdb_keyspace *lsm = create_lsm(db, "lsm", (options){.engine = SDB_ENGINE_LSM});

    put_rows(db, btree, 0, 1);
    put_extremes(btree, 0);
    put_extremes(lsm, 0);
    merge_all(counters, 'm');
    merge_all(lsm, 'm');
    advance_sequence(counters);
    compat_run_sql(db, "schema.sql", NULL, NULL);
    MUST(sdb_snapshot_make(db, "first"));

    put_rows(db, btree, 0, 5);
    merge_all(counters, 'z');
    put_rows(db, create(db, "lz4", (options){.compression = SDB_COMPRESSION_LZ4}), 0, 1);
    put_rows(db, create(db, "zstd", (options){.compression = SDB_COMPRESSION_ZSTD, .level = 9}), 0,
             1);
    put_rows(db, create(db, "ttl", (options){.ttl_ms = CENTURY_MS}), 0, 20);
    put_rows(db, create(db, "dropped", (options){0}), 0, 20);
    (void)create(db, "empty \xc3\xa4", (options){0});
    MUST(sdb_snapshot_make(db, "second"));

    (void)create_lsm(db, "lsm-leveled", (options){.engine = SDB_ENGINE_LSM_LEVELED,
                                                  .compression = SDB_COMPRESSION_ZSTD,
                                                  .filter_prefix = 5});
    (void)create_lsm(db, "lsm-tiered", (options){.engine = SDB_ENGINE_LSM_TIERED,
                                                 .compression = SDB_COMPRESSION_LZ4,
                                                 .ttl_ms = CENTURY_MS});
    create_dictionary_keyspace(db);
    put_compressed_values(db, 0);
    put_tuples(create(db, TUPLE_KEYSPACE, (options){0}));
    MUST(sdb_checkpoint(db));
}

static sdb_stats stats_of(sdb_db *db)
{
    sdb_stats stats = {.size = sizeof stats};

    MUST(sdb_stat(db, &stats));
    return stats;
}

static void write_log_records(sdb_db *db)
{
    static const char *const names[] = {"btree", "lsm"};
    const sdb_keyspace_options options = {.engine = SDB_ENGINE_LSM,
                                          .compression = SDB_COMPRESSION_LZ4,
                                          .ttl_ms = CENTURY_MS};
    uint64_t checkpoints;

    /* These come first, because each makes a checkpoint. */
    compat_run_sql(db, "new_feature.sql", NULL, NULL);
    load_run(compat_keyspace(db, "lsm"), 11);
    checkpoints = stats_of(db).checkpoints;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        sdb_keyspace *keyspace = compat_keyspace(db, names[i]);

        put_rows(db, keyspace, 2, 4);
        put_extremes(keyspace, 1);
        MUST(sdb_del(NULL, keyspace, row_key(7)));
        delete_range(keyspace, "key005");
        MUST(sdb_expiry_set(NULL, keyspace, row_key(8), FAR_EXPIRY_MS));
        merge_all(keyspace, 'a');
    }
    put_rows(db, create(db, "created", options), 0, 20);
    put_rows(db, compat_keyspace(db, "dictionary"), 0, 50);
    put_compressed_values(db, 1);
    merge_all(compat_keyspace(db, "counters"), 'a');
    advance_sequence(compat_keyspace(db, "counters"));
    MUST(sdb_keyspace_drop(compat_keyspace(db, "dropped")));
    MUST(sdb_keyspace_set_ttl(compat_keyspace(db, "ttl"), 2 * CENTURY_MS));
    MUST(sdb_keyspace_set_engine(compat_keyspace(db, "lsm-tiered"), SDB_ENGINE_LSM));
    compat_run_sql(db, "log.sql", NULL, NULL);
    if (stats_of(db).checkpoints != checkpoints)
        compat_fail("write_log_records", "a checkpoint moved commits out of the log");
}

/* Without threads, no background checkpoint moves commits out of the log. */
static sdb_db *create_database(const char *path, sdb_options options)
{
    sdb_db *db = NULL;

    options.flags = SDB_OPEN_MUST_MAKE | SDB_OPEN_NO_THREADS;
    options.durability = SDB_DURABILITY_NONE;
    MUST(sdb_open(path, &options, &db));
    populate(db);
    return db;
}

static void write_listing(sdb_db *db, const char *path)
{
    FILE *file = compat_create_file(path);

    compat_list(db, file);
    compat_close_file(file);
}

static void generate_clean(void)
{
    sdb_db *db = create_database("clean.sdb", compat_options());

    write_log_records(db);
    write_listing(db, "clean.txt");
    MUST(sdb_close(db));
}

/* Ends the process without closing the database, in the middle of a transaction. */
static _Noreturn void generate_crashed(const char *path, const char *listing, sdb_options options)
{
    sdb_db *db = create_database(path, options);
    sdb_txn *txn = NULL;

    write_log_records(db);
    write_listing(db, listing);
    MUST(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    MUST(sdb_put(txn, compat_keyspace(db, "btree"), compat_text("uncommitted"), pattern(10, 0)));
    MUST(sdb_sync(db));
    if (stats_of(db).log_bytes == 0) compat_fail(path, "the log is empty");
    _exit(0);
}

/*
 * The data models have databases of their own, because they need optional libraries, and because
 * only SQL may change their keyspaces. Small pages keep the encrypted file small.
 */
static sdb_db *create_models(const char *path, const char *listing)
{
    sdb_options options = compat_options();
    FILE *file = compat_create_file(listing);
    sdb_db *db = NULL;

    options.flags = SDB_OPEN_MUST_MAKE | SDB_OPEN_NO_THREADS;
    options.page_size = 4096;
    options.encryption_key = compat_key(path);
    MUST(sdb_open(path, &options, &db));
    compat_run_sql(db, "models.sql", NULL, NULL);
    MUST(sdb_checkpoint(db));
    compat_run_sql(db, "models_log.sql", NULL, NULL);
    compat_run_sql(db, "models_queries.sql", "main", file);
    compat_close_file(file);
    return db;
}

static _Noreturn void generate_crashed_encrypted(void)
{
    FILE *key_file = compat_create_file("encrypted.key");
    sdb_db *db;

    (void)fputs("the passphrase of the compatibility tests\n", key_file);
    compat_close_file(key_file);
    db = create_models("crashed-encrypted.sdb", "crashed-encrypted.txt");
    MUST(sdb_sync(db));
    if (stats_of(db).log_bytes == 0) compat_fail("crashed-encrypted.sdb", "the log is empty");
    _exit(0);
}

static void generate_backup(void)
{
    sdb_options options = compat_options();
    FILE *commit_file = compat_create_file("point-in-time.commit");
    sdb_db *db;

    options.archive_folder = "archive";
    db = create_database("archived.sdb", options);
    MUST(sdb_backup(db, "backup.sdb", NULL, NULL));
    write_listing(db, "backup.txt");

    write_log_records(db);
    (void)fprintf(commit_file, "%" PRIu64 "\n", stats_of(db).commit_sequence);
    compat_close_file(commit_file);
    write_listing(db, "point-in-time.txt");

    delete_range(compat_keyspace(db, "btree"), "key00");
    write_listing(db, "restored.txt");
    MUST(sdb_close(db));
}

static void generate_filter(const char *path, sdb_filter_kind kind, uint64_t capacity)
{
    const sdb_filter_options options = {.size = sizeof options, .kind = kind, .keys = capacity};
    FILE *file = compat_create_file(path);
    sdb_filter *filter = NULL;
    char key[32], *bytes;

    MUST(sdb_filter_new(NULL, &options, &filter));
    for (int i = 0; i < FILTER_KEYS; i++) {
        (void)snprintf(key, sizeof key, "key%d", i);
        MUST(sdb_filter_add(filter, compat_text(key)));
    }
    if (kind == SDB_FILTER_FUSE) MUST(sdb_filter_seal(filter));
    bytes = malloc(sdb_filter_size(filter));
    if (!bytes) compat_fail(path, "out of memory");
    MUST(sdb_filter_save(filter, bytes));
    (void)fwrite(bytes, 1, sdb_filter_size(filter), file);
    compat_close_file(file);
    free(bytes);
    sdb_filter_free(filter);
}

void compat_generate(const char *kind)
{
    sdb_options options = compat_options();

    if (strcmp(kind, "clean") == 0) {
        generate_clean();
    } else if (strcmp(kind, "crashed") == 0) {
        generate_crashed("crashed.sdb", "crashed.txt", options);
    } else if (strcmp(kind, "crashed-lz4") == 0) {
        options.log_compression = SDB_COMPRESSION_LZ4;
        options.page_size = 4096;
        options.txn_memory_bytes = UINT64_C(16) << 10; /* large transactions spill */
        generate_crashed("crashed-lz4.sdb", "crashed-lz4.txt", options);
    } else if (strcmp(kind, "models") == 0) {
        MUST(sdb_close(create_models("models.sdb", "models.txt")));
    } else if (strcmp(kind, "crashed-encrypted") == 0) {
        generate_crashed_encrypted();
    } else if (strcmp(kind, "backup") == 0) {
        generate_backup();
    } else if (strcmp(kind, "filters") == 0) {
        generate_filter("bloom.filter", SDB_FILTER_BLOOM, FILTER_KEYS / 4); /* it has to grow */
        generate_filter("fuse.filter", SDB_FILTER_FUSE, FILTER_KEYS);
        generate_filter("cuckoo.filter", SDB_FILTER_CUCKOO, FILTER_KEYS + 1);
        generate_filter("counting.filter", SDB_FILTER_COUNTING, FILTER_KEYS);
    } else {
        compat_fail(kind, "unknown kind of file");
    }
}
