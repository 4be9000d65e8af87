/* SPDX-License-Identifier: Apache-2.0 */
/*
 * box_table.c: the rows of a box table.
 *
 * Each change first reserves room in the tree's buffer and then writes the row, so a failure leaves
 * both as they were. A writer remembers the highest id, so that rows added in increasing order are
 * written without a lookup.
 */
#include "index/geo/spatial/box_table.h"

#include "engine/base/status.h"
#include "index/geo/spatial/id_key.h"
#include "index/geo/spatial/rtree_inner.h"
#include "index/kv/core/above.h"

enum { ROW_KEY_SIZE = 9, SMALL_ROW_MAX = 256 };

static const uint8_t row_prefix[1] = {'r'};

static sdb_slice row_key(uint8_t to[ROW_KEY_SIZE], int64_t id)
{
    to[0] = row_prefix[0];
    id_key_put(to + 1, id);
    return (sdb_slice){to, ROW_KEY_SIZE};
}

static sdb_status decode_row(const struct rtree *tree, sdb_slice key, sdb_slice value,
                             struct box_row *out)
{
    size_t columns = rtree_columns(&tree->shape);
    const uint8_t *from = value.data;

    if (key.size != ROW_KEY_SIZE || value.size < 4 * columns)
        return sdb__rtree_corrupt(tree, "a row is truncated");
    out->id = id_key_get((const uint8_t *)key.data + 1);
    for (size_t c = 0; c < columns; c++) out->box[c] = (int32_t)get_u32(from + 4 * c);
    out->payload = (sdb_slice){from + 4 * columns, value.size - 4 * columns};
    if (sdb__rtree_box_is_valid(&tree->shape, out->box)) return SDB_OK;
    return sdb__rtree_corrupt(tree, "a row has an invalid box");
}

sdb_status sdb__box_table_get(const struct rtree_io *io, int64_t id, struct box_row *out)
{
    uint8_t bytes[ROW_KEY_SIZE];
    sdb_slice key = row_key(bytes, id), value;

    TRY(sdb__rtree_verify_header(io));
    TRY(sdb_get(io->txn, io->tree->keyspace, key, &value));
    return decode_row(io->tree, key, value, out);
}

sdb_status sdb__box_table_scan(const struct rtree_io *io, sdb_cursor **out)
{
    TRY(sdb__rtree_verify_header(io));
    return sdb_cursor_open(io->txn, io->tree->keyspace,
                           &(sdb_range){.prefix = {row_prefix, sizeof row_prefix}}, out);
}

sdb_status sdb__box_table_next(const struct rtree_io *io, sdb_cursor *cursor, struct box_row *out)
{
    sdb_slice key, value;

    TRY(sdb_cursor_next(cursor, &key, &value));
    return decode_row(io->tree, key, value, out);
}

/*
 * An empty table has the highest id INT64_MIN. The read is untracked: concurrent inserts conflict
 * only if they write the same key.
 */
static sdb_status find_highest_id(const struct rtree_io *io)
{
    struct box_row last = {.id = INT64_MIN};
    sdb_cursor *cursor = NULL;
    sdb_slice key, value;
    sdb_status status;
    unsigned saved;

    if (io->tree->knows_highest_id) return SDB_OK;
    saved = sdb__model_untracked_begin(io->txn);
    status = sdb__box_table_scan(io, &cursor);
    if (status == SDB_OK) status = sdb_cursor_last(cursor, &key, &value);
    if (status == SDB_OK) status = decode_row(io->tree, key, value, &last);
    sdb_cursor_close(cursor);
    sdb__model_untracked_end(io->txn, saved);
    if (status < SDB_OK) return status;
    io->tree->highest_id = last.id;
    io->tree->knows_highest_id = true;
    return SDB_OK;
}

sdb_status sdb__box_table_new_id(const struct rtree_io *io, int64_t *out_id)
{
    int64_t highest;

    TRY(sdb__rtree_reserve(io, 0));
    TRY(find_highest_id(io));
    highest = io->tree->highest_id;
    if (highest >= INT64_MAX - 1)
        return FAIL(SDB_LIMIT, "cannot choose an id: the highest one is %lld", (long long)highest);
    *out_id = sdb__number_next(io->txn, io->tree->keyspace, highest == INT64_MIN ? 0 : highest);
    return SDB_OK;
}

/* With `must_be_new`, it returns SDB_EXISTS instead of replacing a row. */
static sdb_status write_row(const struct rtree_io *io, const struct box_row *row, bool must_be_new)
{
    const struct rtree *tree = io->tree;
    size_t columns = rtree_columns(&tree->shape), size = 4 * columns + row->payload.size;
    uint8_t key[ROW_KEY_SIZE], small[SMALL_ROW_MAX];
    uint8_t *value = size <= sizeof small ? small : sdb__mem_alloc(tree->allocator, size);
    sdb_status status;

    if (!value) return SDB_NOMEM;
    for (size_t c = 0; c < columns; c++) put_u32(value + 4 * c, (uint32_t)row->box[c]);
    if (row->payload.size) memcpy(value + 4 * columns, row->payload.data, row->payload.size);
    status = (must_be_new ? sdb_insert : sdb_put)(io->txn, tree->keyspace, row_key(key, row->id),
                                                  (sdb_slice){value, size});
    if (value != small) sdb__mem_free(tree->allocator, value);
    return status;
}

static sdb_status add_row(const struct rtree_io *io, const struct box_row *row)
{
    TRY(find_highest_id(io));
    TRY(write_row(io, row, row->id <= io->tree->highest_id));
    if (row->id > io->tree->highest_id) io->tree->highest_id = row->id;
    return SDB_OK;
}

sdb_status sdb__box_table_insert(const struct rtree_io *io, const struct box_row *row)
{
    TRY(sdb__rtree_reserve(io, 1));
    TRY(add_row(io, row));
    return sdb__rtree_insert(io, row->id, row->box);
}

sdb_status sdb__box_table_update(const struct rtree_io *io, const struct box_row *row)
{
    struct box_row old;

    TRY(sdb__rtree_reserve(io, 2));
    TRY(sdb__box_table_get(io, row->id, &old));
    TRY(write_row(io, row, false));
    if (memcmp(old.box, row->box, rtree_columns(&io->tree->shape) * sizeof *old.box) == 0)
        return SDB_OK;
    TRY(sdb__rtree_delete(io, row->id, old.box));
    return sdb__rtree_insert(io, row->id, row->box);
}

sdb_status sdb__box_table_delete(const struct rtree_io *io, int64_t id)
{
    uint8_t key[ROW_KEY_SIZE];
    struct box_row old;

    TRY(sdb__rtree_reserve(io, 1));
    TRY(sdb__box_table_get(io, id, &old));
    TRY(sdb__del_known(io->txn, io->tree->keyspace, row_key(key, id)));
    if (id == io->tree->highest_id) io->tree->knows_highest_id = false;
    return sdb__rtree_delete(io, id, old.box);
}

struct row_source {
    const struct rtree_io *io;
    rtree_source_fn next;
    void *context;
};

static sdb_status store_next_row(void *context, int64_t *out_id, int32_t *out_box)
{
    const struct row_source *source = context;
    struct box_row row = {0};
    sdb_status status;

    TRY(source->next(source->context, &row.id, row.box));
    status = add_row(source->io, &row);
    if (status == SDB_EXISTS)
        return FAIL(SDB_CONSTRAINT, "the id %lld is in the spatial index already",
                    (long long)row.id);
    *out_id = row.id;
    memcpy(out_box, row.box, sizeof row.box);
    return status;
}

static sdb_status load_rows(const struct rtree_io *io, void *context)
{
    return sdb__rtree_load(io, store_next_row, context);
}

sdb_status sdb__box_table_load(const struct rtree_io *io, rtree_source_fn source, void *context)
{
    TRY(sdb__rtree_flush(io)); /* a failure below must not undo that */
    return sdb__rtree_atomically(io, load_rows, &(struct row_source){io, source, context});
}

sdb_status sdb__box_table_check(const struct rtree_io *io, struct rtree_report *out)
{
    struct rtree_digest rows = {0};
    struct box_row row = {0};
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb__rtree_check(io, out));
    TRY(sdb__box_table_scan(io, &cursor));
    while ((status = sdb__box_table_next(io, cursor, &row)) == SDB_OK &&
           (status = rtree_poll(io)) == SDB_OK)
        sdb__rtree_digest_add(&rows, row.id, row.box, rtree_columns(&io->tree->shape));
    sdb_cursor_close(cursor);
    if (status != SDB_END) return status;
    if (rows.count == out->entries.count && rows.sum == out->entries.sum) return SDB_OK;
    return sdb__rtree_corrupt(io->tree, "its entries do not match its rows");
}
