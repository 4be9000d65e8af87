/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine_rocksdb.c
 *
 * Idea: RocksDB through its C interface: pinned reads (no copy), one write batch a session that is
 * cleared and filled again, an iterator for each scan.
 *
 * Source: rocksdb/c.h 7.8; the RocksDB wiki, "Setup Options and Basic Tuning": bloom filter of 10
 * bits, dynamic level sizes; db_bench's memtable of 64 MiB.
 */
#include "bench/engine.h"

#include <dlfcn.h>
#include <rocksdb/c.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FILTER_BITS = 10, BACKGROUND_JOBS = 2, POLL_US = 10000 };

struct bench_db {
    rocksdb_optimistictransactiondb_t *transactional; /* owns `db`, unless it is NULL */
    rocksdb_t *db;
    rocksdb_column_family_handle_t *family; /* the default one, which MultiGet needs */
    rocksdb_options_t *options;
    rocksdb_cache_t *cache;
    rocksdb_writeoptions_t *write_options;
};

/* The arrays of a MultiGet. */
struct multi_get {
    const char **keys;
    size_t *sizes;
    rocksdb_pinnableslice_t **values;
    char **errors;
    size_t capacity, count; /* `count` values are pinned */
};

struct bench_session {
    rocksdb_optimistictransactiondb_t *transactional;
    rocksdb_optimistictransaction_options_t *transaction_options;
    rocksdb_transaction_t *transaction; /* reused */
    bool in_transaction;
    rocksdb_t *db;
    rocksdb_writeoptions_t *write_options;
    rocksdb_readoptions_t *read_options;
    rocksdb_writebatch_t *batch;
    const rocksdb_snapshot_t *snapshot;
    rocksdb_pinnableslice_t *pinned; /* what the last get returned */
    rocksdb_column_family_handle_t *family;
    struct multi_get multi;
    rocksdb_iterator_t *iterator;
    bool in_batch;
};

/* Takes `error`, which RocksDB allocated. */
static bench_answer failed(const char *call, char *error)
{
    bench_answer answer = bench_fail("%s: %s", call, error);

    rocksdb_free(error);
    return answer;
}

/* The C interface has no version, but the name of the shared library has. */
static void version(char *out, size_t size)
{
    Dl_info info;
    char *path;
    const char *version;

    snprintf(out, size, "?");
    if (dladdr((void *)(uintptr_t)rocksdb_open, &info) == 0 || info.dli_fname == NULL) return;
    path = realpath(info.dli_fname, NULL);
    if (path == NULL) return;
    version = strstr(path, ".so.");
    if (version != NULL) snprintf(out, size, "%s", version + 4);
    free(path);
}

static void db_free(bench_db *db)
{
    if (db->family != NULL) rocksdb_column_family_handle_destroy(db->family);
    if (db->transactional != NULL) {
        rocksdb_optimistictransactiondb_close_base_db(db->db);
        rocksdb_optimistictransactiondb_close(db->transactional);
    } else if (db->db != NULL) {
        rocksdb_close(db->db);
    }
    rocksdb_writeoptions_destroy(db->write_options);
    rocksdb_options_destroy(db->options);
    rocksdb_cache_destroy(db->cache);
    free(db);
}

static void apply_options(bench_db *db, const char *text, char **error)
{
    rocksdb_options_t *changed = rocksdb_options_create();

    rocksdb_get_options_from_string(db->options, text, changed, error);
    rocksdb_options_destroy(db->options);
    db->options = changed;
}

static void open_configured(bench_db *db, const bench_setup *setup, char **error)
{
    apply_options(db, "merge_operator=put", error);
    /* Pinned blocks count in the cache's size, but need no lookup. */
    if (!*error && setup->equal_memory)
        apply_options(db, "block_based_table_factory={cache_index_and_filter_blocks=true;"
                          "metadata_cache_options={unpartitioned_pinning=kAll;}}", error);
    if (!*error && setup->rocksdb_options) apply_options(db, setup->rocksdb_options, error);
    if (*error) return;
    const char *name = "default";
    const rocksdb_options_t *options = db->options;

    if (!setup->transactions) {
        db->db = rocksdb_open_column_families(options, setup->directory, 1, &name, &options,
                                              &db->family, error);
        return;
    }
    db->transactional = rocksdb_optimistictransactiondb_open_column_families(
        options, setup->directory, 1, &name, &options, &db->family, error);
    if (!*error) db->db = rocksdb_optimistictransactiondb_get_base_db(db->transactional);
}

static bench_answer db_open(const bench_setup *setup, bench_db **out_db)
{
    rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();
    const bench_memory memory = bench_memory_divide(setup);
    bench_db *db = calloc(1, sizeof *db);
    char *error = NULL;

    if (db == NULL) {
        rocksdb_block_based_options_destroy(table);
        return bench_fail("out of memory");
    }
    db->cache = rocksdb_cache_create_lru((size_t)memory.cache_bytes);
    rocksdb_block_based_options_set_block_cache(table, db->cache);
    rocksdb_block_based_options_set_filter_policy(
        table, rocksdb_filterpolicy_create_bloom_full(setup->bloom_bits ? (double)*setup->bloom_bits
                                                                        : FILTER_BITS));
    db->options = rocksdb_options_create();
    rocksdb_options_set_create_if_missing(db->options, 1);
    rocksdb_options_set_compression(db->options,
                                    setup->codec == BENCH_CODEC_ZSTD  ? rocksdb_zstd_compression
                                    : setup->codec == BENCH_CODEC_LZ4 ? rocksdb_lz4_compression
                                                                      : rocksdb_no_compression);
    if (setup->direct) {
        rocksdb_options_set_use_direct_reads(db->options, 1);
        rocksdb_options_set_use_direct_io_for_flush_and_compaction(db->options, 1);
    }
    rocksdb_options_set_block_based_table_factory(db->options, table);
    rocksdb_options_set_level_compaction_dynamic_level_bytes(db->options, 1);
    rocksdb_options_set_write_buffer_size(db->options, (size_t)memory.memtable_bytes);
    rocksdb_options_set_allow_mmap_reads(db->options, setup->mmap_read);
    rocksdb_options_set_max_background_jobs(db->options, BACKGROUND_JOBS);
    rocksdb_block_based_options_destroy(table);
    db->write_options = rocksdb_writeoptions_create();
    rocksdb_writeoptions_set_sync(db->write_options, setup->durability == BENCH_DURABILITY_FULL);
    rocksdb_writeoptions_disable_WAL(db->write_options, setup->disable_wal);
    open_configured(db, setup, &error);
    if (error != NULL) {
        db->db = NULL;
        db_free(db);
        return failed("rocksdb_open", error);
    }
    *out_db = db;
    return BENCH_OK;
}

static bench_answer db_close(bench_db *db)
{
    db_free(db);
    return BENCH_OK;
}

/* The next compaction starts just after one ends, so two polls in a row must find none. */
static bench_answer wait_for_compactions(bench_db *db)
{
    for (unsigned idle = 0; idle < 2;) {
        uint64_t running;

        (void)usleep(POLL_US);
        if (rocksdb_property_int(db->db, "rocksdb.num-running-compactions", &running) != 0)
            return bench_fail("RocksDB does not report its running compactions");
        idle = running ? 0 : idle + 1;
    }
    return BENCH_OK;
}

static bench_answer settle(bench_db *db)
{
    rocksdb_flushoptions_t *options = rocksdb_flushoptions_create();
    char *error = NULL;

    rocksdb_flushoptions_set_wait(options, 1);
    rocksdb_flush(db->db, options, &error);
    rocksdb_flushoptions_destroy(options);
    return error == NULL ? wait_for_compactions(db) : failed("rocksdb_flush", error);
}

static bench_answer compact(bench_db *db)
{
    rocksdb_compact_range(db->db, NULL, 0, NULL, 0);
    return BENCH_OK;
}

static bench_answer session_open(bench_db *db, bench_session **out_session)
{
    bench_session *session = calloc(1, sizeof *session);

    if (session == NULL) return bench_fail("out of memory");
    session->db = db->db;
    session->family = db->family;
    session->transactional = db->transactional;
    session->transaction_options = rocksdb_optimistictransaction_options_create();
    session->write_options = db->write_options;
    session->read_options = rocksdb_readoptions_create();
    session->batch = rocksdb_writebatch_create();
    *out_session = session;
    return BENCH_OK;
}

static void unpin(bench_session *session)
{
    if (session->pinned != NULL) rocksdb_pinnableslice_destroy(session->pinned);
    session->pinned = NULL;
}

static void free_arrays(struct multi_get *multi)
{
    free((void *)multi->keys);
    free(multi->sizes);
    free((void *)multi->values);
    free((void *)multi->errors);
}

static void read_end(bench_session *session)
{
    struct multi_get *multi = &session->multi;

    unpin(session);
    for (; multi->count; multi->count--)
        if (multi->values[multi->count - 1])
            rocksdb_pinnableslice_destroy(multi->values[multi->count - 1]);
    if (session->snapshot == NULL) return;
    rocksdb_readoptions_set_snapshot(session->read_options, NULL);
    rocksdb_release_snapshot(session->db, session->snapshot);
    session->snapshot = NULL;
}

static void cursor_close(bench_session *session)
{
    if (session->iterator != NULL) rocksdb_iter_destroy(session->iterator);
    session->iterator = NULL;
}

static void session_close(bench_session *session)
{
    if (session == NULL) return;
    cursor_close(session);
    read_end(session);
    free_arrays(&session->multi);
    if (session->transaction != NULL) rocksdb_transaction_destroy(session->transaction);
    rocksdb_optimistictransaction_options_destroy(session->transaction_options);
    rocksdb_writebatch_destroy(session->batch);
    rocksdb_readoptions_destroy(session->read_options);
    free(session);
}

static bench_answer write_begin(bench_session *session)
{
    rocksdb_writebatch_clear(session->batch);
    session->in_batch = true;
    return BENCH_OK;
}

static bench_answer transaction_begin(bench_session *session)
{
    session->transaction =
        rocksdb_optimistictransaction_begin(session->transactional, session->write_options,
                                            session->transaction_options, session->transaction);
    session->in_transaction = true;
    return BENCH_OK;
}

static bench_answer transaction_commit(bench_session *session)
{
    char *error = NULL;

    session->in_transaction = false;
    rocksdb_transaction_commit(session->transaction, &error);
    if (error == NULL) return BENCH_OK;
    /* The C interface has no status codes. */
    if (!strstr(error, "Resource busy") && !strstr(error, "Try again"))
        return failed("rocksdb_transaction_commit", error);
    rocksdb_free(error);
    return BENCH_RETRY;
}

static bench_answer write_commit(bench_session *session)
{
    char *error = NULL;

    if (session->in_transaction) return transaction_commit(session);
    session->in_batch = false;
    rocksdb_write(session->db, session->write_options, session->batch, &error);
    return error == NULL ? BENCH_OK : failed("rocksdb_write", error);
}

static bench_answer put(bench_session *session, bench_bytes key, bench_bytes value)
{
    char *error = NULL;

    if (session->in_transaction) {
        rocksdb_transaction_put(session->transaction, key.data, key.size, value.data, value.size,
                                &error);
        return error == NULL ? BENCH_OK : failed("rocksdb_transaction_put", error);
    }
    if (session->in_batch) {
        rocksdb_writebatch_put(session->batch, key.data, key.size, value.data, value.size);
        return BENCH_OK;
    }
    rocksdb_put(session->db, session->write_options, key.data, key.size, value.data, value.size,
                &error);
    return error == NULL ? BENCH_OK : failed("rocksdb_put", error);
}

static bench_answer merge(bench_session *session, bench_bytes key, bench_bytes value)
{
    char *error = NULL;

    if (session->in_batch)
        rocksdb_writebatch_merge(session->batch, key.data, key.size, value.data, value.size);
    else
        rocksdb_merge(session->db, session->write_options, key.data, key.size, value.data,
                      value.size, &error);
    return error == NULL ? BENCH_OK : failed("rocksdb_merge", error);
}

static bench_answer del(bench_session *session, bench_bytes key)
{
    char *error = NULL;

    if (session->in_batch) {
        rocksdb_writebatch_delete(session->batch, key.data, key.size);
        return BENCH_OK;
    }
    rocksdb_delete(session->db, session->write_options, key.data, key.size, &error);
    return error == NULL ? BENCH_OK : failed("rocksdb_delete", error);
}

static bench_answer read_begin(bench_session *session)
{
    session->snapshot = rocksdb_create_snapshot(session->db);
    rocksdb_readoptions_set_snapshot(session->read_options, session->snapshot);
    return BENCH_OK;
}

static bench_answer get(bench_session *session, bench_bytes key, bench_bytes *out_value)
{
    char *error = NULL;

    unpin(session);
    session->pinned =
        session->in_transaction
            ? rocksdb_transaction_get_pinned_for_update(session->transaction, session->read_options,
                                                        key.data, key.size, 1, &error)
            : rocksdb_get_pinned(session->db, session->read_options, key.data, key.size, &error);
    if (error != NULL) return failed("rocksdb_get_pinned", error);
    if (session->pinned == NULL) return BENCH_END;
    out_value->data = rocksdb_pinnableslice_value(session->pinned, &out_value->size);
    return BENCH_OK;
}

/* The batched MultiGet, with pinned values. It takes its own snapshot. */
static bench_answer get_many(bench_session *session, const bench_bytes *keys, size_t count,
                             bench_bytes *out_values, bench_answer *out_answers)
{
    struct multi_get *m = &session->multi;
    bench_answer answer = BENCH_OK;

    if (count > m->capacity) {
        free_arrays(m);
        *m = (struct multi_get){
            (const char **)calloc(count, sizeof(char *)), calloc(count, sizeof *m->sizes),
            (rocksdb_pinnableslice_t **)calloc(count, sizeof(rocksdb_pinnableslice_t *)),
            (char **)calloc(count, sizeof(char *)), count, 0};
        if (!m->keys || !m->sizes || !m->values || !m->errors) return bench_fail("out of memory");
    }
    for (size_t i = 0; i < count; i++) {
        m->keys[i] = keys[i].data;
        m->sizes[i] = keys[i].size;
    }
    rocksdb_batched_multi_get_cf(session->db, session->read_options, session->family, count,
                                 m->keys, m->sizes, m->values, m->errors, false);
    m->count = count;
    for (size_t i = 0; i < count; i++) {
        if (m->errors[i]) answer = failed("rocksdb_batched_multi_get_cf", m->errors[i]);
        out_answers[i] = m->values[i] ? BENCH_OK : BENCH_END;
        if (m->values[i])
            out_values[i].data = rocksdb_pinnableslice_value(m->values[i], &out_values[i].size);
    }
    return answer;
}

static bench_answer cursor_open(bench_session *session)
{
    session->iterator = rocksdb_create_iterator(session->db, session->read_options);
    return session->iterator != NULL ? BENCH_OK : bench_fail("rocksdb_create_iterator");
}

static bench_answer cursor_move(bench_session *session, bench_move move, bench_bytes key,
                                bench_entry *out_entry)
{
    rocksdb_iterator_t *iterator = session->iterator;

    switch (move) {
    case BENCH_FIRST: rocksdb_iter_seek_to_first(iterator); break;
    case BENCH_LAST: rocksdb_iter_seek_to_last(iterator); break;
    case BENCH_SEEK: rocksdb_iter_seek(iterator, key.data, key.size); break;
    case BENCH_NEXT: rocksdb_iter_next(iterator); break;
    case BENCH_PREV: rocksdb_iter_prev(iterator); break;
    }
    if (!rocksdb_iter_valid(iterator)) {
        char *error = NULL;

        rocksdb_iter_get_error(iterator, &error);
        return error == NULL ? BENCH_END : failed("rocksdb_iter", error);
    }
    out_entry->key.data = rocksdb_iter_key(iterator, &out_entry->key.size);
    out_entry->value.data = rocksdb_iter_value(iterator, &out_entry->value.size);
    return BENCH_OK;
}

extern const bench_engine bench_engine_rocksdb;
const bench_engine bench_engine_rocksdb = {
    .name = "rocksdb",
    .files = "[0-9]*.log [0-9]*.sst CURRENT IDENTITY LOCK LOG LOG.old.* MANIFEST-* OPTIONS-*",
    .settings =
        "unless a flag changes it: no compression, block cache --cache_mb, bloom filter of 10 "
        "bits, dynamic level sizes, memtable 64 MiB, 2 background jobs, WAL on, sync in fillsync "
        "only; reads are pinned; --direct: use_direct_reads, and for flush and compaction; "
        "--equal_memory: two memtables of a sixth each, indexes and filters come out of the cache",
    .tunables = "write_buffer_size bloom_bits disable_wal mmap_read rocksdb_options",
    .can_direct = true,
    .can_compress = true,
    .version = version,
    .open = db_open,
    .close = db_close,
    .settle = settle,
    .compact = compact,
    .merge = merge,
    .transaction_begin = transaction_begin,
    .session_open = session_open,
    .session_close = session_close,
    .write_begin = write_begin,
    .write_commit = write_commit,
    .put = put,
    .del = del,
    .read_begin = read_begin,
    .read_end = read_end,
    .get = get,
    .get_many = get_many,
    .cursor_open = cursor_open,
    .cursor_move = cursor_move,
    .cursor_close = cursor_close,
};
