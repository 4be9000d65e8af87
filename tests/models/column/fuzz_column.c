/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_column.c: any bytes as a segment, or as the stored records of a column table.
 *
 * An input begins with a 16-bit little-endian row count. If that is not 0, the rest is a segment.
 * One that opens must decode, and its values must survive being encoded again.
 *
 * Otherwise records follow: a key size, a value size, the key and the value. Reading, checking and
 * merging must succeed or report corruption, and a merge of a sound table must keep its rows.
 */
#include <stdlib.h>
#include <sdb/sdb.h>

#include "index/column/column_table.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A short input can describe many long strings; beyond this many bytes they are not copied. */
enum { COPIED_BYTES_MAX = 1024 * 1024, COLUMNS_MAX = 8 };

static struct vector_buffer buffer;

static void require(bool condition)
{
    if (!condition) abort();
}

static uint64_t digest_vector(const struct vector *vector, struct selection s, uint64_t digest,
                              struct segment_builder *copy)
{
    for (unsigned i = 0; i < s.count; i++) {
        uint8_t date[VECTOR_TEXT_MAX];
        const struct value v = sdb__vector_get(vector, s.rows[i], date);

        digest = value_is_bytes(&v) ? sdb__digest(v.data, v.size, digest + v.type)
                                    : digest * 31 + (v.type ? (uint64_t)v.i + v.type : 0);
        if (!copy || copy->bytes.size > COPIED_BYTES_MAX) continue;
        require(sdb__segment_reserve(&sdb__mem_default, copy, 1, v.size) == SDB_OK);
        segment_add(copy, &v);
    }
    return digest;
}

/* 0: it is corrupt. */
static uint64_t digest_segment(sdb_slice stored, uint32_t rows, struct segment_builder *copy)
{
    struct output texts = {.allocator = &sdb__mem_default};
    struct segment *segment;
    struct vector vector;
    uint64_t digest = 0;

    if (sdb__segment_open(&sdb__mem_default, stored, rows, &segment) != SDB_OK) return 0;
    for (unsigned b = 0; b < block_count(rows); b++) {
        const struct selection all = select_first(block_rows(rows, b));
        const struct selection last = {all.rows + all.count - 1, 1};

        require(sdb__segment_read(segment, b, last, &buffer, &texts, &vector) == SDB_OK);
        digest = digest_vector(&vector, last, digest, NULL);
        require(sdb__segment_read(segment, b, all, &buffer, &texts, &vector) == SDB_OK);
        digest = digest_vector(&vector, all, digest, copy);
    }
    sdb__buffer_done(&sdb__mem_default, &texts.buffer);
    sdb__mem_free(&sdb__mem_default, segment);
    return digest | 1;
}

static void fuzz_segment(sdb_slice stored, uint32_t rows)
{
    struct output out = {.allocator = &sdb__mem_default};
    struct segment_builder copy = {0};
    struct segment_summary summary;
    const uint64_t digest = digest_segment(stored, rows, &copy);

    if (copy.count == rows) {
        sdb__segment_write(&out, &copy, &summary);
        require(out.status == SDB_OK && digest_segment(output_slice(&out), rows, NULL) == digest);
    }
    sdb__buffer_done(&sdb__mem_default, &out.buffer);
    sdb__segment_builder_done(&sdb__mem_default, &copy);
}

static bool succeeds(sdb_status status)
{
    require(status >= SDB_OK || status == SDB_CORRUPT || status == SDB_INVALID);
    return status == SDB_OK;
}

static void digest_morsel(const struct column_view *view, struct column_reader *reader,
                          uint64_t *digests)
{
    struct selection s;
    struct vector vector;

    while (succeeds(sdb__column_reader_next(reader, &s)))
        for (int i = COLUMN_ROWID; i < (int)view->layout.count && i < COLUMNS_MAX - 1; i++)
            if (succeeds(sdb__column_reader_read(reader, i, s, &buffer, &vector)))
                digests[i + 1] = digest_vector(&vector, s, digests[i + 1], NULL);
}

/* Returns whether the table passes its check. */
static bool digest_table(struct model *model, uint64_t digests[COLUMNS_MAX])
{
    struct column_reader *reader = NULL;
    struct vector_bounds bounds;
    struct column_view view;
    sdb_txn *txn;
    bool is_sound;

    require(sdb_txn_begin(model->db, SDB_TXN_READ, &txn) == SDB_OK);
    if (succeeds(sdb__column_view_open(&view, model, txn, 1, INT64_MAX)) &&
        succeeds(sdb__column_view_widen(&view, txn)) &&
        succeeds(sdb__column_reader_open(&view, txn, NULL, &reader))) {
        (void)sdb__column_view_statistics(&view, 0, &bounds);
        for (size_t morsel = 0; morsel <= view.group_count; morsel++)
            if (succeeds(sdb__column_reader_seek(reader, morsel, false)))
                digest_morsel(&view, reader, digests);
    }
    sdb__column_reader_close(reader);
    sdb__column_view_close(&view);
    is_sound = succeeds(sdb__column_check(model, txn, NULL, NULL));
    sdb_txn_abort(txn);
    return is_sound;
}

static void fuzz_table(struct input in)
{
    uint64_t before[COLUMNS_MAX] = {0}, after[COLUMNS_MAX] = {0};
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_keyspace *keyspace;
    struct model *model;
    bool was_sound;
    sdb_db *db;

    options.cache_bytes = UINT64_C(1) << 20;
    options.flags = SDB_OPEN_NO_THREADS;
    require(sdb_open(":memory:", &options, &db) == SDB_OK);
    require(sdb_keyspace_open(db, "table", 0, &keyspace) == SDB_OK);
    while (!in.failed) {
        const unsigned key_size = input_byte(&in), value_size = input_byte(&in);
        const sdb_slice key = {input_bytes(&in, key_size), key_size};
        const sdb_slice value = {input_bytes(&in, value_size), value_size};

        require(in.failed || sdb_put(NULL, keyspace, key, value) == SDB_OK);
    }
    require(sdb__column_open(keyspace, &model) == SDB_OK);
    was_sound = digest_table(model, before);
    if (succeeds(sdb__column_merge_all(model, NULL, NULL)) && digest_table(model, after))
        require(!was_sound || memcmp(before, after, sizeof before) == 0);
    require(sdb_close(db) == SDB_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) return 0;
    if (get_u16(data))
        fuzz_segment((sdb_slice){data + 2, size - 2}, get_u16(data));
    else
        fuzz_table(input_of((sdb_slice){data + 2, size - 2}));
    return 0;
}
