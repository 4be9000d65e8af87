/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spatial_api.c: <sdb/spatial.h>, on top of a box table.
 *
 * A transaction's first call attaches a session to it: an R-tree handle and a transaction hook. The
 * hook flushes the write buffer before a commit or a savepoint. When the transaction ends, the
 * session returns to a pool, with its list of runs and a cursor for the next one to reuse.
 */
#include <math.h>
#include <pthread.h>
#include <sdb/spatial.h>

#include "engine/base/status.h"
#include "index/geo/spatial/box_table.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_hook.h"
#include "index/kv/read/read.h"

enum { IDLE_SESSIONS_MAX = 8, DEFAULT_DIMENSIONS = 2 };

struct sdb_spatial {
    const sdb_allocator *allocator;
    sdb_keyspace *keyspace;
    struct rtree_shape shape;
    pthread_mutex_t lock; /* for the fields below */
    struct spatial_session *idle;
    size_t idle_count, busy_count;
    bool is_closed;
};

struct spatial_session {
    struct txn_hook hook; /* first; its owner is the keyspace, so all handles share a session */
    sdb_spatial *index;
    struct rtree_io io;
    sdb_spatial_cursor *open, *spare;
    struct spatial_session *next_idle;
};

struct sdb_spatial_cursor {
    const sdb_allocator *allocator;
    struct spatial_session *session; /* NULL: its transaction has ended */
    sdb_spatial_cursor *next_open;
    struct rtree_cursor *search;
    bool is_nearest;
    unsigned columns;
    const struct rtree_node *leaf; /* of a window search, with the slots not returned yet */
    struct rtree_mask slots;
};

static sdb_status null_argument(const char *function)
{
    return FAIL(SDB_INVALID, "%s: an argument is NULL", function);
}

/* ---- sessions ----------------------------------------------------------------------------- */

static void free_cursor(sdb_spatial_cursor *cursor)
{
    if (!cursor) return;
    sdb__rtree_cursor_free(cursor->search);
    sdb__mem_free(cursor->allocator, cursor);
}

static void free_session(const sdb_allocator *a, struct spatial_session *session)
{
    free_cursor(session->spare);
    sdb__rtree_close(session->io.tree);
    sdb__mem_free(a, session);
}

static void free_index(sdb_spatial *index)
{
    (void)pthread_mutex_destroy(&index->lock);
    sdb__mem_free(index->allocator, index);
}

static void end_session(struct spatial_session *session)
{
    sdb_spatial *index = session->index;
    const sdb_allocator *a = index->allocator;
    bool is_pooled, is_last;

    for (; session->open; session->open = session->open->next_open) {
        sdb__rtree_cursor_free(session->open->search);
        session->open->search = NULL;
        session->open->session = NULL;
    }
    sdb__rtree_discard(session->io.tree);
    (void)pthread_mutex_lock(&index->lock);
    is_pooled = !index->is_closed && index->idle_count < IDLE_SESSIONS_MAX;
    if (is_pooled) {
        session->next_idle = index->idle;
        index->idle = session;
        index->idle_count++;
    }
    is_last = --index->busy_count == 0 && index->is_closed;
    (void)pthread_mutex_unlock(&index->lock);
    if (!is_pooled) free_session(a, session);
    if (is_last) free_index(index);
}

static sdb_status notify(struct txn_hook *hook, enum txn_hook_event event)
{
    struct spatial_session *session = (struct spatial_session *)hook;

    if (event == TXN_BEFORE_COMMIT || event == TXN_BEFORE_SAVEPOINT)
        return sdb__rtree_flush(&session->io);
    if (event == TXN_AFTER_ROLLBACK) sdb__rtree_discard(session->io.tree);
    else end_session(session);
    return SDB_OK;
}

static struct spatial_session *take_idle_session(sdb_spatial *index)
{
    struct spatial_session *session;

    (void)pthread_mutex_lock(&index->lock);
    session = index->idle;
    if (session) {
        index->idle = session->next_idle;
        index->idle_count--;
        index->busy_count++;
    }
    (void)pthread_mutex_unlock(&index->lock);
    return session;
}

static sdb_status new_session(sdb_spatial *index, struct spatial_session **out)
{
    struct spatial_session *session = sdb__mem_zalloc(index->allocator, 1, sizeof *session);
    sdb_status status;

    if (!session) return SDB_NOMEM;
    status = sdb__rtree_open(index->keyspace, &index->shape, &session->io.tree);
    if (status != SDB_OK) {
        sdb__mem_free(index->allocator, session);
        return status;
    }
    session->index = index;
    (void)pthread_mutex_lock(&index->lock);
    index->busy_count++;
    (void)pthread_mutex_unlock(&index->lock);
    *out = session;
    return SDB_OK;
}

static sdb_status session_of(sdb_txn *txn, sdb_spatial *index, struct spatial_session **out)
{
    struct spatial_session *session;

    TRY(sdb__txn_may_read(txn, index->keyspace));
    session = (struct spatial_session *)sdb__txn_hook_find(txn, index->keyspace);
    if (!session) {
        session = take_idle_session(index);
        if (!session) TRY(new_session(index, &session));
        session->hook = (struct txn_hook){.owner = index->keyspace, .notify = notify};
        session->io.txn = txn;
        sdb__txn_hook_add(txn, &session->hook);
    }
    *out = session;
    return SDB_OK;
}

/* ---- opening ------------------------------------------------------------------------------ */

struct opening {
    sdb_keyspace *keyspace;
    unsigned flags;
    struct rtree_shape shape;
};

/* An empty keyspace becomes an index: a crash may have left one without its header. */
static sdb_status find_or_create(sdb_txn *txn, void *context)
{
    struct opening *o = context;
    struct rtree_io io = {.txn = txn};
    sdb_status status = sdb__rtree_read_shape(txn, o->keyspace, &o->shape);
    sdb_cursor *cursor;
    sdb_slice key;

    if (status != SDB_NOTFOUND) return status;
    TRY(sdb_cursor_open(txn, o->keyspace, NULL, &cursor));
    status = sdb_cursor_first(cursor, &key, NULL);
    sdb_cursor_close(cursor);
    if (status == SDB_OK)
        return FAIL(SDB_INVALID, "keyspace \"%s\" is not a spatial index",
                    sdb_keyspace_name(o->keyspace));
    if (status != SDB_END) return status;
    if (o->flags & SDB_KEYSPACE_MUST_EXIST) return SDB_NOTFOUND;
    TRY(sdb__rtree_open(o->keyspace, &o->shape, &io.tree));
    status = sdb__rtree_create(&io);
    sdb__rtree_close(io.tree);
    return status;
}

static sdb_status read_options(const sdb_spatial_options *given, sdb_spatial_options *out)
{
    *out = SDB_SPATIAL_OPTIONS_INIT;
    if (!given) return SDB_OK;
    if (given->size < sizeof *given)
        return FAIL(SDB_INVALID, "initialize the options with SDB_SPATIAL_OPTIONS_INIT");
    if (given->dimensions > SDB_SPATIAL_DIMENSIONS_MAX)
        return FAIL(SDB_INVALID, "a spatial index must have 1 to %u dimensions, got %u",
                    SDB_SPATIAL_DIMENSIONS_MAX, given->dimensions);
    *out = *given;
    return SDB_OK;
}

sdb_status sdb_spatial_open(sdb_db *db, const char *name, const sdb_spatial_options *options,
                            sdb_spatial **out_index)
{
    sdb_spatial_options asked;
    struct opening o = {0};
    sdb_spatial *index;

    if (!db || !name || !out_index) return null_argument(__func__);
    TRY(read_options(options, &asked));
    TRY(sdb_keyspace_open(db, name, asked.flags, &o.keyspace));
    o.flags = asked.flags;
    o.shape.dimensions = asked.dimensions ? asked.dimensions : DEFAULT_DIMENSIONS;
    TRY(sdb_txn_run(db, sdb__db_is_readonly(db) ? SDB_TXN_READ : SDB_TXN_WRITE, find_or_create, &o,
                    0));
    if (o.shape.is_integer)
        return FAIL(SDB_INVALID, "spatial index \"%s\" has integer coordinates", name);
    if (asked.dimensions && asked.dimensions != o.shape.dimensions)
        return FAIL(SDB_INVALID, "spatial index \"%s\" has %u dimensions, not %u", name,
                    o.shape.dimensions, asked.dimensions);
    index = sdb__mem_alloc(sdb__db_allocator(db), sizeof *index);
    if (!index) return SDB_NOMEM;
    *index = (sdb_spatial){.allocator = sdb__db_allocator(db), .keyspace = o.keyspace,
                           .shape = o.shape, .lock = PTHREAD_MUTEX_INITIALIZER};
    *out_index = index;
    return SDB_OK;
}

void sdb_spatial_close(sdb_spatial *index)
{
    bool is_last;

    if (!index) return;
    (void)pthread_mutex_lock(&index->lock);
    index->is_closed = true;
    while (index->idle) {
        struct spatial_session *session = index->idle;

        index->idle = session->next_idle;
        free_session(index->allocator, session);
    }
    is_last = !index->busy_count;
    (void)pthread_mutex_unlock(&index->lock);
    if (is_last) free_index(index);
}

unsigned sdb_spatial_dimensions(const sdb_spatial *index)
{
    return index ? index->shape.dimensions : 0;
}

/* ---- changes ------------------------------------------------------------------------------ */

static sdb_status round_outward(const sdb_spatial *index, const double *box, int32_t *out)
{
    for (unsigned c = 0; c < rtree_columns(&index->shape); c += 2) {
        if (isnan(box[c]) || isnan(box[c + 1]))
            return FAIL(SDB_INVALID, "axis %u of a box has a coordinate that is NaN", c / 2);
        if (box[c] > box[c + 1])
            return FAIL(SDB_INVALID, "axis %u of a box has a minimum above its maximum", c / 2);
        out[c] = sdb__rtree_round_down(box[c]);
        out[c + 1] = sdb__rtree_round_up(box[c + 1]);
    }
    return SDB_OK;
}

sdb_status sdb_spatial_insert(sdb_txn *txn, sdb_spatial *index, int64_t id, const double *box)
{
    struct spatial_session *session;
    struct box_row row = {.id = id};

    if (!txn || !index || !box) return null_argument(__func__);
    TRY(round_outward(index, box, row.box));
    TRY(session_of(txn, index, &session));
    return sdb__box_table_insert(&session->io, &row);
}

sdb_status sdb_spatial_delete(sdb_txn *txn, sdb_spatial *index, int64_t id)
{
    struct spatial_session *session;

    if (!txn || !index) return null_argument(__func__);
    TRY(session_of(txn, index, &session));
    return sdb__box_table_delete(&session->io, id);
}

struct user_source {
    const sdb_spatial *index;
    sdb_spatial_source_fn next;
    void *context;
};

static sdb_status next_rounded(void *context, int64_t *out_id, int32_t *out_box)
{
    const struct user_source *source = context;
    double box[RTREE_COLUMNS_MAX];
    sdb_status status = source->next(source->context, out_id, box);

    if (status == SDB_OK) return round_outward(source->index, box, out_box);
    if (status == SDB_END) return status;
    return FAIL(status < SDB_OK ? status : SDB_INVALID, "the source of a bulk load returned %s",
                sdb_status_name(status));
}

sdb_status sdb_spatial_load(sdb_txn *txn, sdb_spatial *index, sdb_spatial_source_fn source,
                            void *context)
{
    struct spatial_session *session;

    if (!txn || !index || !source) return null_argument(__func__);
    TRY(session_of(txn, index, &session));
    return sdb__box_table_load(&session->io, next_rounded,
                               &(struct user_source){index, source, context});
}

sdb_status sdb_spatial_compact(sdb_spatial *index)
{
    struct rtree *tree;
    sdb_status status;

    if (!index) return null_argument(__func__);
    TRY(sdb__rtree_open(index->keyspace, &index->shape, &tree));
    status = sdb__rtree_fold_all(tree);
    sdb__rtree_close(tree);
    return status;
}

/* ---- queries ------------------------------------------------------------------------------ */

static void widen(const int32_t *box, unsigned columns, double *out)
{
    for (unsigned c = 0; c < columns; c++) out[c] = rtree_to_float(box[c]);
}

sdb_status sdb_spatial_get(sdb_txn *txn, sdb_spatial *index, int64_t id, double *out_box)
{
    struct spatial_session *session;
    struct box_row row;

    if (!txn || !index || !out_box) return null_argument(__func__);
    TRY(session_of(txn, index, &session));
    TRY(sdb__box_table_get(&session->io, id, &row));
    widen(row.box, rtree_columns(&index->shape), out_box);
    return SDB_OK;
}

/* Makes sure that the session has a spare cursor. */
static sdb_status prepare_cursor(sdb_txn *txn, sdb_spatial *index, struct spatial_session **out)
{
    sdb_spatial_cursor *cursor;
    sdb_status status;

    TRY(session_of(txn, index, out));
    if ((*out)->spare) return SDB_OK;
    cursor = sdb__mem_zalloc(index->allocator, 1, sizeof *cursor);
    if (!cursor) return SDB_NOMEM;
    cursor->allocator = index->allocator;
    cursor->session = *out;
    cursor->columns = rtree_columns(&index->shape);
    status = sdb__rtree_cursor_new((*out)->io.tree, &cursor->search);
    if (status == SDB_OK) (*out)->spare = cursor;
    else free_cursor(cursor);
    return status;
}

static sdb_spatial_cursor *take_cursor(struct spatial_session *session, bool is_nearest)
{
    sdb_spatial_cursor *cursor = session->spare;

    session->spare = NULL;
    cursor->is_nearest = is_nearest;
    cursor->slots = (struct rtree_mask){{0}};
    cursor->next_open = session->open;
    session->open = cursor;
    return cursor;
}

sdb_status sdb_spatial_search(sdb_txn *txn, sdb_spatial *index, sdb_spatial_relation relation,
                              const double *window, sdb_spatial_cursor **out_cursor)
{
    int32_t box[RTREE_COLUMNS_MAX];
    struct spatial_session *session;
    struct rtree_filter filter;
    unsigned columns;

    if (!txn || !index || !window || !out_cursor) return null_argument(__func__);
    TRY(round_outward(index, window, box));
    columns = rtree_columns(&index->shape);
    sdb__rtree_filter_all(&filter);
    if (relation == SDB_SPATIAL_INTERSECTS) sdb__rtree_filter_intersects(&filter, box, columns);
    else if (relation == SDB_SPATIAL_WITHIN) sdb__rtree_filter_within(&filter, box, columns);
    else if (relation == SDB_SPATIAL_COVERS) sdb__rtree_filter_covers(&filter, box, columns);
    else return FAIL(SDB_INVALID, "unknown spatial relation %d", (int)relation);
    TRY(prepare_cursor(txn, index, &session));
    TRY(sdb__rtree_search(session->spare->search, &session->io, &filter));
    *out_cursor = take_cursor(session, false);
    return SDB_OK;
}

sdb_status sdb_spatial_nearest(sdb_txn *txn, sdb_spatial *index, const double *point,
                               sdb_spatial_cursor **out_cursor)
{
    struct spatial_session *session;
    struct rtree_metric metric = {0};

    if (!txn || !index || !point || !out_cursor) return null_argument(__func__);
    for (unsigned d = 0; d < index->shape.dimensions; d++) {
        if (!isfinite(point[d]))
            return FAIL(SDB_INVALID, "coordinate %u of a point is not finite", d);
        metric.point[d] = point[d];
    }
    TRY(prepare_cursor(txn, index, &session));
    TRY(sdb__rtree_search_nearest(session->spare->search, &session->io, &metric));
    *out_cursor = take_cursor(session, true);
    return SDB_OK;
}

sdb_status sdb_spatial_next(sdb_spatial_cursor *cursor, int64_t *out_id, double *out_box,
                            double *out_distance)
{
    int32_t box[RTREE_COLUMNS_MAX] = {0};
    double distance = 0;
    unsigned slot;

    if (!cursor || !out_id) return null_argument(__func__);
    if (!cursor->session) return FAIL(SDB_INVALID, "the cursor's transaction has ended");
    if (cursor->is_nearest) {
        TRY(sdb__rtree_next_nearest(cursor->search, out_id, out_box ? box : NULL, &distance));
    } else {
        while (!rtree_mask_take(&cursor->slots, &slot))
            TRY(sdb__rtree_next_leaf(cursor->search, &cursor->leaf, &cursor->slots));
        *out_id = cursor->leaf->ids[slot];
        if (out_box) rtree_node_get(cursor->leaf, slot, box);
    }
    if (out_box) widen(box, cursor->columns, out_box);
    if (out_distance) *out_distance = distance;
    return SDB_OK;
}

void sdb_spatial_cursor_close(sdb_spatial_cursor *cursor)
{
    struct spatial_session *session = cursor ? cursor->session : NULL;

    if (session) {
        sdb_spatial_cursor **link = &session->open;

        while (*link != cursor) link = &(*link)->next_open;
        *link = cursor->next_open;
    }
    if (!session || session->spare) {
        free_cursor(cursor);
        return;
    }
    sdb__rtree_cursor_stop(cursor->search);
    session->spare = cursor;
}

sdb_status sdb_spatial_check(sdb_txn *txn, sdb_spatial *index, uint64_t *out_count)
{
    struct spatial_session *session;
    struct rtree_report report;

    if (!txn || !index) return null_argument(__func__);
    TRY(session_of(txn, index, &session));
    TRY(sdb__box_table_check(&session->io, &report));
    if (out_count) *out_count = report.entries.count;
    return SDB_OK;
}
