/* SPDX-License-Identifier: Apache-2.0 */
/* geo_index.c: the index methods spatial and quadtree: their definition, writes and check. */
#include "sql-lite-frontend/models/spatial/geo_index.h"

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/geo/spatial/id_key.h"
#include "index/kv/core/above.h"
#include "index/model/data_kind.h"
#include "sql-lite-frontend/method/drift.h"

enum { EMPTY_KEY_SIZE = 9 };

static const uint8_t empty_prefix[1] = {'e'};
static const sdb_range empty_range = {.prefix = {empty_prefix, sizeof empty_prefix}};

/* ---- definition --------------------------------------------------------------------------- */

/* Parses "name = number". */
static sdb_status read_extent_option(const char *option, struct geo_box *extent)
{
    static const char *const names[] = {"min_x", "min_y", "max_x", "max_y"};
    double *const fields[] = {&extent->min_x, &extent->min_y, &extent->max_x, &extent->max_y};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *at = option;
        struct value number;

        if (ascii_ncasecmp(option, names[i], strlen(names[i])) != 0) continue;
        for (at += strlen(names[i]); ascii_is_space(*at);) at++;
        if (*at++ != '=' || sdb__numeral_read(at, strlen(at), &number) != NUMERAL_WHOLE) break;
        *fields[i] = sdb__value_double(&number);
        return SDB_OK;
    }
    return FAIL(SDB_INVALID, "invalid quadtree option \"%s\": expected min_x, min_y, max_x or "
                             "max_y = number", option);
}

static sdb_status set_up_quadtree(struct instance *instance, struct geo_index *index, bool is_new)
{
    struct geo_box extent = {-180, -90, 180, 90};

    for (unsigned i = 0; i < instance->arg_count; i++)
        TRY(read_extent_option(instance->args[i], &extent));
    TRY(sdb__quadtree_init(&index->quadtree, instance->allocator, instance->keyspaces[0], &extent));
    return is_new ? sdb__quadtree_reset(&index->quadtree, instance->txn) : SDB_OK;
}

static sdb_status set_up_rtree(struct instance *instance, struct geo_index *index, bool is_new)
{
    struct rtree_io io;

    if (instance->arg_count)
        return FAIL(SDB_INVALID, "a spatial index has no options, got \"%s\"", instance->args[0]);
    TRY(sdb__rtree_open(instance->keyspaces[0], &(struct rtree_shape){.dimensions = 2},
                        &index->rtree));
    io = instance_io(instance, instance->txn, NULL);
    return is_new ? sdb__rtree_create(&io) : SDB_OK;
}

static void close_index(struct instance *instance)
{
    struct geo_index *index = instance->self;

    sdb__rtree_close(index->rtree);
    sdb__buffer_done(instance->allocator, &index->scratch);
    sdb__mem_free(instance->allocator, index);
}

static sdb_status open_index(struct instance *instance, bool is_new)
{
    struct geo_index *index;
    sdb_status status;

    if (instance->key_count != 1)
        return FAIL(SDB_INVALID, "a %s index must have one key, a geometry, but has %u",
                    instance->method->name, instance->key_count);
    index = instance->self = sdb__mem_zalloc(instance->allocator, 1, sizeof *index);
    if (!index) return SDB_NOMEM;
    status = instance->method == &sdb__method_quadtree ? set_up_quadtree(instance, index, is_new)
                                                       : set_up_rtree(instance, index, is_new);
    if (status != SDB_OK) close_index(instance);
    return status;
}

/* ---- entries ------------------------------------------------------------------------------ */

sdb_status sdb__geo_index_read(const struct instance *instance, const struct value *key,
                               struct geometry *out)
{
    struct geo_index *index = instance->self;

    *out = (struct geometry){0};
    if (key->type == VALUE_NULL) return SDB_OK;
    return sdb__geo_from_value(instance->allocator, key, &index->scratch, out);
}

static sdb_status make_entry(const struct instance *instance, int64_t rowid,
                             const struct value *key, struct geo_entry *out)
{
    const struct geo_index *index = instance->self;
    struct geometry g;
    struct geo_box box;
    sdb_status status = sdb__geo_index_read(instance, key, &g);

    if (status == SDB_OK && !index->rtree && !geo_is_empty(&g) && g.type != GEO_POINT)
        status = FAIL(SDB_INVALID, "a quadtree holds only points; use a spatial index");
    if (status == SDB_INVALID || status == SDB_LIMIT)
        return sdb__status_add(status, "index %s, row %lld", instance->name, (long long)rowid);
    TRY(status);
    *out = (struct geo_entry){.is_empty = geo_is_empty(&g)};
    if (out->is_empty) return SDB_OK;
    out->exact = box = sdb__geo_index_box(&g);
    out->may_drift = sdb__geo_index_rounding_may_drift(&g, &box);
    if (index->rtree) geo_index_round(&box, out->box);
    else out->cell = sdb__quadtree_cell(&index->quadtree, box.min_x, box.min_y);
    return SDB_OK;
}

static sdb_slice empty_key(uint8_t bytes[EMPTY_KEY_SIZE], int64_t rowid)
{
    bytes[0] = empty_prefix[0];
    id_key_put(bytes + 1, rowid);
    return (sdb_slice){bytes, EMPTY_KEY_SIZE};
}

sdb_status sdb__geo_index_find_empty(const struct instance *instance, sdb_txn *txn, int64_t rowid)
{
    uint8_t bytes[EMPTY_KEY_SIZE];
    sdb_slice value;

    return sdb_get(txn, instance->keyspaces[0], empty_key(bytes, rowid), &value);
}

static sdb_status write_empty(const struct instance *instance, int64_t rowid, bool is_delete)
{
    uint8_t bytes[EMPTY_KEY_SIZE];
    const sdb_slice key = empty_key(bytes, rowid);

    if (is_delete) return sdb__del_known(instance->txn, instance->keyspaces[0], key);
    return sdb_put(instance->txn, instance->keyspaces[0], key, (sdb_slice){NULL, 0});
}

sdb_status sdb__geo_index_open_empty(const struct instance *instance, sdb_txn *txn,
                                     sdb_cursor **out)
{
    return sdb_cursor_open(txn, instance->keyspaces[0], &empty_range, out);
}

sdb_status sdb__geo_index_next_empty(const struct instance *instance, sdb_cursor *cursor,
                                     int64_t *out_rowid)
{
    sdb_slice key;

    TRY(sdb_cursor_next(cursor, &key, NULL));
    if (key.size != EMPTY_KEY_SIZE)
        return FAIL(SDB_CORRUPT, "index %s is corrupt: it has an invalid key", instance->name);
    *out_rowid = id_key_get((const uint8_t *)key.data + 1);
    return SDB_OK;
}

/* ---- writing ------------------------------------------------------------------------------ */

/* The entry that a delete must remove. SDB_NOTFOUND: there is none. */
static sdb_status find_old_entry(const struct instance *instance, const struct rtree_io *io,
                                 const struct method_change *change, bool has_marks,
                                 struct geo_entry *out)
{
    const int64_t rowid = change->old_rowid.i;

    if (has_marks) TRY(sdb__geo_index_unmark(instance, rowid));
    const sdb_status status =
        change->values ? make_entry(instance, rowid, change->values, out) : SDB_INVALID;

    /* WHERE may exclude a row because its key is no geometry. */
    if (change->is_excluded && (status == SDB_INVALID || status == SDB_LIMIT))
        *out = (struct geo_entry){.is_empty = true};
    else
        TRY(status);
    if (!instance->drift && !has_marks && !out->may_drift) return SDB_OK;
    if (io->tree) TRY(sdb__rtree_reserve(io, 1)); /* only its writer keeps a view of the tree */
    return sdb__geo_index_locate(instance, io, rowid, has_marks || instance->drift & DRIFT_KEYS,
                                 out);
}

static sdb_status write_change(struct instance *instance, struct method_change *change)
{
    struct rtree_io io = instance_io(instance, instance->txn, change->run);
    bool is_delete = change->kind == CHANGE_DELETE, has_marks;
    int64_t rowid = is_delete ? change->old_rowid.i : change->rowid.i;
    struct geo_index *index = instance->self;
    struct geo_entry entry = {0};

    TRY(sdb__geo_index_ensure_marks(instance, change->run, &has_marks));
    const sdb_status status = is_delete ? find_old_entry(instance, &io, change, has_marks, &entry)
                                        : make_entry(instance, rowid, change->values, &entry);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    if (has_marks && !is_delete) TRY(sdb__geo_index_mark(instance, rowid));
    if (entry.is_empty) return write_empty(instance, rowid, is_delete);
    if (index->rtree)
        return (is_delete ? sdb__rtree_delete : sdb__rtree_insert)(&io, rowid, entry.box);
    return (is_delete ? sdb__quadtree_delete : sdb__quadtree_insert)(&index->quadtree, io.txn,
                                                                     entry.cell, rowid);
}

static sdb_status clear_index(struct instance *instance)
{
    struct rtree_io io = instance_io(instance, instance->txn, NULL);
    struct geo_index *index = instance->self;

    TRY(index->rtree ? sdb__rtree_clear(&io) : sdb__quadtree_reset(&index->quadtree, io.txn));
    TRY(sdb__geo_index_unmark_all(instance));
    return sdb_del_range(io.txn, instance->keyspaces[0], &empty_range);
}

struct row_source {
    const struct instance *instance;
    struct method_rows *rows;
    bool has_marks;
};

static sdb_status next_box(void *context, int64_t *out_rowid, int32_t *out_box)
{
    const struct row_source *source = context;
    const struct value *keys;
    struct geo_entry entry = {0};

    for (;;) {
        TRY(sdb__method_rows_next(source->rows, out_rowid, &keys));
        TRY(make_entry(source->instance, *out_rowid, keys, &entry));
        if (source->has_marks) TRY(sdb__geo_index_mark(source->instance, *out_rowid));
        if (!entry.is_empty) break;
        TRY(write_empty(source->instance, *out_rowid, false));
    }
    memcpy(out_box, entry.box, sizeof entry.box);
    return SDB_OK;
}

static sdb_status build_rtree(struct instance *instance, struct run *run, struct method_rows *rows)
{
    struct rtree_io io = instance_io(instance, instance->txn, run);
    struct row_source source = {.instance = instance, .rows = rows};

    TRY(sdb__geo_index_ensure_marks(instance, run, &source.has_marks));
    return sdb__rtree_load(&io, next_box, &source);
}

/* ---- checking ----------------------------------------------------------------------------- */

struct contents {
    struct rtree_digest entries, empty;
};

static void digest_cell(struct rtree_digest *digest, int64_t rowid, uint64_t cell)
{
    const int32_t halves[2] = {(int32_t)(uint32_t)cell, (int32_t)(uint32_t)(cell >> 32)};

    sdb__rtree_digest_add(digest, rowid, halves, 2);
}

/* A computed box that may drift is replaced with the stored one, if that is close to it. */
static sdb_status adopt_stored_box(const struct instance *instance, struct run *run, int64_t rowid,
                                   struct geo_entry *entry)
{
    const struct rtree_io io = instance_io(instance, instance_txn(instance, run), run);
    struct geo_entry stored = *entry;
    const sdb_status status = sdb__geo_index_locate(instance, &io, rowid, false, &stored);

    if (status == SDB_OK) *entry = stored;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status digest_rows(const struct instance *instance, struct run *run,
                              struct method_rows *rows, bool adopts, struct contents *out)
{
    const struct value *keys;
    sdb_status status;
    int64_t rowid;

    while ((status = sdb__method_rows_next(rows, &rowid, &keys)) == SDB_OK) {
        struct geo_entry entry = {0};

        status = make_entry(instance, rowid, keys, &entry);
        if (status != SDB_OK) return status == SDB_INVALID ? SDB_CORRUPT : status;
        if (adopts && entry.may_drift) TRY(adopt_stored_box(instance, run, rowid, &entry));
        if (entry.is_empty) digest_cell(&out->empty, rowid, 0);
        else if (!instance_rtree(instance)) digest_cell(&out->entries, rowid, entry.cell);
        else sdb__rtree_digest_add(&out->entries, rowid, entry.box, GEO_INDEX_COLUMNS);
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status digest_entries(const struct instance *instance, struct run *run,
                                 struct rtree_digest *out)
{
    struct rtree_io io = instance_io(instance, instance_txn(instance, run), run);
    struct quadtree_cursor cursor = {.poll = sdb__spatial_poll, .context = run};
    struct geo_index *index = instance->self;
    struct rtree_report report;
    sdb_status status;
    uint64_t cell;
    int64_t rowid;

    if (index->rtree) {
        TRY(sdb__rtree_check(&io, &report));
        *out = report.entries;
        return SDB_OK;
    }
    index->quadtree.is_verified = false;
    status = sdb__quadtree_search(&cursor, &index->quadtree, io.txn,
                                  (struct cell_window){0, UINT64_MAX});
    while (status == SDB_OK && (status = sdb__quadtree_next(&cursor, &rowid, &cell)) == SDB_OK)
        digest_cell(out, rowid, cell);
    sdb__quadtree_cursor_done(&cursor);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status digest_empty(const struct instance *instance, struct run *run,
                               struct rtree_digest *out)
{
    sdb_cursor *cursor;
    sdb_status status;
    int64_t rowid = 0;

    TRY(sdb__geo_index_open_empty(instance, instance_txn(instance, run), &cursor));
    while ((status = sdb__geo_index_next_empty(instance, cursor, &rowid)) == SDB_OK &&
           (status = sdb__spatial_poll(run)) == SDB_OK)
        digest_cell(out, rowid, 0);
    sdb_cursor_close(cursor);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status check_index(struct instance *instance, struct run *run, struct method_rows *rows)
{
    struct contents stored = {0}, expected = {0};
    uint64_t entries, row_count;

    TRY(digest_entries(instance, run, &stored.entries));
    TRY(digest_empty(instance, run, &stored.empty));
    TRY(sdb__geo_index_check_marks(instance, run));
    TRY(digest_rows(instance, run, rows, false, &expected));
    if (memcmp(&stored, &expected, sizeof stored) == 0) return SDB_OK;
    if (instance->drift) return sdb__geo_index_judge(instance, run);
    expected = (struct contents){0};
    sdb__method_rows_rewind(rows);
    TRY(digest_rows(instance, run, rows, true, &expected));
    /* Only the last bit of some boxes differs. Their margin covers that, so no row is missed. */
    if (memcmp(&stored, &expected, sizeof stored) == 0) return SDB_OK;
    entries = stored.entries.count + stored.empty.count;
    row_count = expected.entries.count + expected.empty.count;
    if (entries == row_count)
        return FAIL(SDB_CORRUPT, "the entries of index %s do not match its rows", instance->name);
    return FAIL(SDB_CORRUPT, "index %s has %llu entries for %llu rows", instance->name,
                (unsigned long long)entries, (unsigned long long)row_count);
}

#define GEO_INDEX_CALLBACKS                                                                        \
    .is_index = true, .open = open_index, .close = close_index, .plan = sdb__geo_index_plan,       \
    .start = sdb__geo_index_start, .next = sdb__geo_index_next,                                    \
    .close_cursor = sdb__geo_index_close_cursor, .write = write_change, .clear = clear_index,      \
    .check = check_index

const struct method sdb__method_spatial = {.name = "spatial", GEO_INDEX_CALLBACKS,
                                           .build = build_rtree, RTREE_METHOD_BUFFERING};
/* PostGIS's name for the same index. */
const struct method sdb__method_gist = {.name = "gist", GEO_INDEX_CALLBACKS, .build = build_rtree,
                                        RTREE_METHOD_BUFFERING};
const struct method sdb__method_quadtree = {.name = "quadtree", GEO_INDEX_CALLBACKS};

const struct data_kind sdb__kind_spatial = {
    KIND_FACTS("spatial-indexes"), .methods = KIND_NAMES("spatial", "gist", "quadtree")};
