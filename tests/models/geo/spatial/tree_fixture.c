/* SPDX-License-Identifier: Apache-2.0 */
/* tree_fixture.c: see tree_fixture.h. */
#include "tests/models/geo/spatial/tree_fixture.h"

#include <float.h>
#include <math.h>

enum { ID_SHIFT = 50, EXTENT = 1000 };

/* Some ids are far apart, so that nodes store them in every width. */
int64_t model_id(unsigned slot)
{
    return slot % 50 ? (int64_t)slot : -((int64_t)slot << ID_SHIFT);
}

static unsigned slot_of(int64_t id)
{
    int64_t slot = id < 0 ? -id >> ID_SHIFT : id;

    ck_assert(slot < MODEL_IDS && model_id((unsigned)slot) == id);
    return (unsigned)slot;
}

static int32_t coordinate(const struct rtree_shape *shape, double value)
{
    if (!shape->is_integer) return sdb__rtree_round_down(value);
    return (int32_t)fmax(fmin(value, INT32_MAX), INT32_MIN);
}

void random_box(const struct rtree_shape *shape, uint64_t *random, int32_t *out)
{
    uint64_t kind = random_below(random, 40);

    for (unsigned c = 0; c < rtree_columns(shape); c += 2) {
        double min = (double)random_below(random, 4 * (uint64_t)EXTENT) / 2 - EXTENT;
        double max = min + (double)random_below(random, kind < 4 ? EXTENT : 60);

        if (kind == 4 && random_below(random, 2)) min = -INFINITY;
        if (kind == 5 && random_below(random, 2)) max = INFINITY;
        if (kind >= 30) max = min;
        if (kind >= 36) min = max = 0;
        out[c] = coordinate(shape, min);
        out[c + 1] = coordinate(shape, max);
    }
}

static struct rtree_filter random_filter(const struct rtree_shape *shape, uint64_t *random)
{
    unsigned columns = rtree_columns(shape), kind = (unsigned)random_below(random, 5);
    int32_t box[RTREE_COLUMNS_MAX], other[RTREE_COLUMNS_MAX];
    struct rtree_filter filter;

    random_box(shape, random, box);
    random_box(shape, random, other);
    sdb__rtree_filter_all(&filter);
    if (kind == 0) sdb__rtree_filter_covers(&filter, box, columns);
    rtree_box_extend(box, other, columns);
    if (kind == 1) sdb__rtree_filter_within(&filter, box, columns);
    if (kind == 2) sdb__rtree_filter_intersects(&filter, box, columns);
    if (kind == 3) {
        filter.low[random_below(random, columns)] = box[0];
        filter.high[random_below(random, columns)] = box[1];
    }
    return filter;
}

void expect_window(const struct rtree_io *io, const struct box_model *model, uint64_t *random)
{
    enum { BATCH = 7 };
    const struct rtree_shape *shape = sdb__rtree_shape(io->tree);
    struct rtree_filter filter = random_filter(shape, random);
    unsigned columns = rtree_columns(shape), count;
    int32_t boxes[BATCH * RTREE_COLUMNS_MAX];
    bool found[MODEL_IDS] = {0};
    struct rtree_cursor *cursor;
    int64_t ids[BATCH];
    sdb_status status;

    MUST(sdb__rtree_cursor_new(io->tree, &cursor));
    MUST(sdb__rtree_search(cursor, io, &filter));
    while ((status = sdb__rtree_next(cursor, BATCH, ids, boxes, &count)) == SDB_OK) {
        for (size_t i = 0; i < count; i++) {
            unsigned slot = slot_of(ids[i]);

            ck_assert(!found[slot]);
            ck_assert(!memcmp(boxes + i * columns, model->boxes[slot], columns * sizeof *boxes));
            found[slot] = true;
        }
    }
    IS(status, SDB_END);
    sdb__rtree_cursor_free(cursor);
    for (unsigned slot = 0; slot < MODEL_IDS; slot++)
        if (found[slot] !=
            (model->has[slot] && rtree_filter_accepts(&filter, model->boxes[slot], columns)))
            ck_abort_msg("slot %u: found %d, has %d", slot, found[slot], model->has[slot]);
}

static double distance_to(const struct rtree_shape *shape, const double *point, const int32_t *box)
{
    double sum = 0;

    for (size_t d = 0; d < shape->dimensions; d++) {
        double gap = fmax(fmax(rtree_to_double(shape, box[2 * d]) - point[d], 0),
                          point[d] - rtree_to_double(shape, box[2 * d + 1]));

        sum += gap * gap;
    }
    return sqrt(sum);
}

void expect_nearest(const struct rtree_io *io, const struct box_model *model, uint64_t *random)
{
    const struct rtree_shape *shape = sdb__rtree_shape(io->tree);
    unsigned limit = random_below(random, 8) ? 12 : MODEL_IDS + 1;
    struct rtree_metric metric = {0};
    bool found[MODEL_IDS] = {0};
    struct rtree_cursor *cursor;
    double last = 0, distance;
    sdb_status status = SDB_OK;
    int64_t id;

    for (unsigned d = 0; d < shape->dimensions; d++)
        metric.point[d] = (double)random_below(random, 3 * (uint64_t)EXTENT) - 1.5 * EXTENT;
    MUST(sdb__rtree_cursor_new(io->tree, &cursor));
    MUST(sdb__rtree_search_nearest(cursor, io, &metric));
    while (limit-- && (status = sdb__rtree_next_nearest(cursor, &id, NULL, &distance)) == SDB_OK) {
        unsigned slot = slot_of(id);

        ck_assert(model->has[slot] && !found[slot] && distance >= last);
        ck_assert(distance == distance_to(shape, metric.point, model->boxes[slot]));
        found[slot] = true;
        last = distance;
    }
    ck_assert(status >= SDB_OK);
    sdb__rtree_cursor_free(cursor);
    for (unsigned slot = 0; slot < MODEL_IDS; slot++)
        if (model->has[slot] && !found[slot])
            ck_assert(status == SDB_OK &&
                      distance_to(shape, metric.point, model->boxes[slot]) >= last);
}

struct rtree_report expect_sound(const struct rtree_io *io, const struct box_model *model)
{
    struct rtree_digest digest = {0};
    struct rtree_report report;

    for (unsigned slot = 0; slot < MODEL_IDS; slot++)
        if (model->has[slot])
            sdb__rtree_digest_add(&digest, model_id(slot), model->boxes[slot],
                                  rtree_columns(sdb__rtree_shape(io->tree)));
    MUST(sdb__box_table_check(io, &report));
    ck_assert_uint_eq(report.entries.count, digest.count);
    ck_assert_uint_eq(report.entries.sum, digest.sum);
    return report;
}

static void open_handle(struct tree_fixture *f)
{
    f->keyspace = kv_keyspace(f->db, "boxes");
    OK(sdb__rtree_open(f->keyspace, &f->shape, &f->io.tree));
}

void tree_open(struct tree_fixture *f, struct rtree_shape shape, const sdb_allocator *allocator)
{
    *f = (struct tree_fixture){.disk = kv_disk(1), .options = kv_options(4096), .shape = shape};
    f->options.allocator = allocator;
    f->db = kv_open(f->disk, &f->options);
    open_handle(f);
    tree_begin(f, SDB_TXN_WRITE);
    OK(sdb__rtree_create(&f->io));
    tree_commit(f);
}

void tree_reopen(struct tree_fixture *f)
{
    sdb__rtree_close(f->io.tree);
    f->db = kv_reopen(f->disk, &f->options, f->db);
    open_handle(f);
}

void tree_close(struct tree_fixture *f)
{
    sdb__rtree_close(f->io.tree);
    OK(sdb_close(f->db));
    sdb__io_free(f->disk);
}

void tree_begin(struct tree_fixture *f, unsigned flags) { f->io.txn = kv_begin(f->db, flags); }

void tree_commit(struct tree_fixture *f)
{
    MUST(sdb__rtree_flush(&f->io));
    MUST(sdb_txn_commit(f->io.txn));
    sdb__rtree_discard(f->io.tree);
}

void tree_abort(struct tree_fixture *f)
{
    sdb_txn_abort(f->io.txn);
    sdb__rtree_discard(f->io.tree);
}
