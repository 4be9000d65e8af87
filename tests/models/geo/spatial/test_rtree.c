/* SPDX-License-Identifier: Apache-2.0 */
/* test_rtree.c: the R-tree against a brute-force model, with small nodes so that trees are deep. */
#include <float.h>
#include <math.h>

#include "index/kv/core/above.h"
#include "tests/models/geo/spatial/tree_fixture.h"

/* ---- coordinates, kernels and curves ------------------------------------------------------ */

START_TEST(rounding_gives_the_nearest_float_outward)
{
    const double edges[] = {0, -0.0, 1e-300, -1e-300, 1e300, -1e300, FLT_MAX, INFINITY, -INFINITY};
    uint64_t random = suite_seed("rounding", 1);

    for (unsigned i = 0; i < 20000; i++) {
        double value = i < sizeof edges / sizeof *edges
                           ? edges[i]
                           : ldexp((double)(int64_t)random_next(&random), (int)(i % 320) - 230);
        float down = rtree_to_float(sdb__rtree_round_down(value));
        float up = rtree_to_float(sdb__rtree_round_up(value));

        ck_assert(down <= value && value <= up);
        ck_assert(down == up || (nextafterf(down, INFINITY) == up && down < value && value < up));
        ck_assert((sdb__rtree_round_down(value) < sdb__rtree_round_up(value)) == (down < up));
    }
}
END_TEST

START_TEST(simd_kernels_equal_the_portable_ones)
{
    uint64_t random = suite_seed("kernels", 1);

    for (unsigned round = 0; round < 500; round++) {
        struct rtree_shape shape = {1 + round % RTREE_DIMENSIONS_MAX, 0, round % 7 == 0};
        unsigned count = 1 + (unsigned)random_below(&random, RTREE_CAPACITY_MAX + 1);
        struct rtree_node *node =
            sdb__rtree_node_new(&sdb__mem_default, rtree_columns(&shape), 0, count);
        double point[RTREE_DIMENSIONS_MAX] = {round % 9 ? 1.5 : 1e300, -20, 300, 0, 7};
        double fast[RTREE_LANES], plain[RTREE_LANES];
        struct rtree_node *frozen;
        int32_t box[RTREE_COLUMNS_MAX];
        struct rtree_filter filter;
        struct rtree_mask a, b;

        for (unsigned i = 0; i < count; i++) {
            random_box(&shape, &random, box);
            rtree_node_append(node, i, box);
        }
        sdb__rtree_filter_all(&filter);
        sdb__rtree_filter_intersects(&filter, box, round % 2 ? 2 : node->columns);
        filter.low[0] = round % 3 ? INT32_MIN : node->coordinates[0];
        frozen = sdb__rtree_node_freeze(&sdb__mem_default, node);
        sdb__rtree_match(round % 4 ? frozen : node, &filter, &a);
        sdb__rtree_match_portable(round % 4 == 1 ? node : frozen, &filter, &b);
        ck_assert_mem_eq(&a, &b, sizeof a);
        for (unsigned i = 0; i < count; i++) {
            rtree_node_get(node, i, box);
            ck_assert(rtree_mask_has(&a, i) == rtree_filter_accepts(&filter, box, node->columns));
        }
        sdb__rtree_distances(&shape, node, round % rtree_group_count(count), point, fast);
        sdb__rtree_distances_portable(&shape, node, round % rtree_group_count(count), point, plain);
        ck_assert_mem_eq(fast, plain, sizeof fast);
        sdb__mem_free(&sdb__mem_default, frozen);
        sdb__mem_free(&sdb__mem_default, node);
    }
}
END_TEST

/* `_i` dimensions of a grid with 4 cells a side; 16 in two dimensions. */
START_TEST(hilbert_order_moves_one_cell_at_a_time)
{
    enum { CELLS_MAX = 1024 };
    struct rtree_shape shape = {(unsigned)_i, 0, true};
    unsigned bits = _i == 2 ? 4 : 2, cells = 1u << bits * shape.dimensions;
    uint64_t items[CELLS_MAX], scratch[CELLS_MAX];
    static int64_t storage[CELLS_MAX * (1 + RTREE_DIMENSIONS_MAX)];
    bool is_delete[CELLS_MAX];
    struct rtree_changes list = {(uint8_t *)storage, is_delete, 0, CELLS_MAX};

    for (unsigned cell = 0; cell < cells; cell++) {
        int32_t box[RTREE_COLUMNS_MAX];

        for (unsigned c = 0; c < rtree_columns(&shape); c++)
            box[c] = (int32_t)(cell >> c / 2 * bits & ((1u << bits) - 1));
        rtree_changes_add(&shape, &list, false, cell, box);
        items[cell] = cell;
    }
    sdb__hilbert_sort(&shape, storage, items, scratch, cells);
    for (unsigned i = 1; i < cells; i++) {
        const int32_t *a = rtree_entry_at(&shape, storage, (uint32_t)items[i - 1])->box;
        const int32_t *b = rtree_entry_at(&shape, storage, (uint32_t)items[i])->box;
        int steps = 0;

        for (unsigned c = 0; c < rtree_columns(&shape); c += 2) steps += abs(a[c] - b[c]);
        ck_assert_int_eq(steps, 1);
    }
}
END_TEST

/* ---- random histories --------------------------------------------------------------------- */

struct history {
    struct tree_fixture f;
    struct box_model now, committed;
    uint64_t random;
    unsigned insert_percent;
    unsigned next_slot, load_left; /* of a bulk load */
};

static sdb_status change_slot(struct history *h, const struct rtree_io *io, unsigned slot)
{
    struct box_row row = {.id = model_id(slot)};
    bool stays = random_below(&h->random, 100) < h->insert_percent;
    sdb_status status;

    random_box(&h->f.shape, &h->random, row.box);
    if (!stays && !h->now.has[slot]) return SDB_OK;
    if (!stays) status = sdb__box_table_delete(io, row.id);
    else if (h->now.has[slot]) status = sdb__box_table_update(io, &row);
    else status = sdb__box_table_insert(io, &row);
    if (status != SDB_OK) return status;
    h->now.has[slot] = stays;
    memcpy(h->now.boxes[slot], row.box, sizeof row.box);
    return SDB_OK;
}

static unsigned random_slot(struct history *h)
{
    return (unsigned)random_below(&h->random, random_below(&h->random, 4) ? MODEL_IDS : 8);
}

static void change_some(struct history *h)
{
    for (uint64_t n = 1 + random_below(&h->random, random_below(&h->random, 5) ? 3 : 150); n; n--)
        MUST(change_slot(h, &h->f.io, random_slot(h)));
}

static sdb_status next_absent(void *context, int64_t *out_id, int32_t *out_box)
{
    struct history *h = context;

    while (h->next_slot < MODEL_IDS && h->now.has[h->next_slot]) h->next_slot++;
    if (h->next_slot == MODEL_IDS || !h->load_left--) return SDB_END;
    h->now.has[h->next_slot] = true;
    random_box(&h->f.shape, &h->random, h->now.boxes[h->next_slot]);
    *out_id = model_id(h->next_slot);
    memcpy(out_box, h->now.boxes[h->next_slot], rtree_columns(&h->f.shape) * sizeof *out_box);
    return SDB_OK;
}

static sdb_status load_some(struct history *h)
{
    h->next_slot = 0;
    h->load_left = (unsigned)random_below(&h->random, 300);
    return sdb__box_table_load(&h->f.io, next_absent, h);
}

static void search_once(struct history *h)
{
    (random_below(&h->random, 2) ? expect_window : expect_nearest)(&h->f.io, &h->now, &h->random);
}

static void run_savepoint(struct history *h)
{
    struct box_model before = h->now;
    uint64_t savepoint;

    MUST(sdb__rtree_flush(&h->f.io));
    MUST(sdb_savepoint_set(h->f.io.txn, &savepoint));
    change_some(h);
    if (random_below(&h->random, 2)) search_once(h);
    MUST(sdb_savepoint_rollback(h->f.io.txn, savepoint));
    sdb__savepoint_release(h->f.io.txn, savepoint);
    sdb__rtree_discard(h->f.io.tree);
    h->now = before;
}

static void run_statement(struct history *h)
{
    struct box_model before = h->now;
    uint64_t savepoint;

    MUST(sdb_savepoint_set(h->f.io.txn, &savepoint));
    sdb__rtree_mark(h->f.io.tree);
    change_some(h);
    if (random_below(&h->random, 3) == 0) search_once(h);
    if (random_below(&h->random, 2)) change_some(h);
    if (random_below(&h->random, 4) == 0) run_savepoint(h);
    if (random_below(&h->random, 2)) {
        MUST(sdb_savepoint_rollback(h->f.io.txn, savepoint));
        sdb__rtree_rollback_to_mark(h->f.io.tree);
        h->now = before;
    } else {
        sdb__rtree_release(h->f.io.tree);
    }
    sdb__savepoint_release(h->f.io.txn, savepoint);
}

static void run_transaction(struct history *h)
{
    tree_begin(&h->f, SDB_TXN_WRITE);
    for (uint64_t n = 1 + random_below(&h->random, random_below(&h->random, 8) ? 2 : 40); n; n--) {
        uint64_t action = random_below(&h->random, 40);

        if (action < 18) change_some(h);
        else if (action < 26) run_statement(h);
        else if (action < 29) run_savepoint(h);
        else if (action == 29 && h->insert_percent > 50) MUST(load_some(h));
        else search_once(h);
    }
    if (random_below(&h->random, 10)) {
        tree_commit(&h->f);
        h->committed = h->now;
    } else {
        tree_abort(&h->f);
        h->now = h->committed;
    }
}

static struct rtree_report verify(struct history *h)
{
    struct rtree_report report;

    tree_begin(&h->f, SDB_TXN_READ);
    search_once(h);
    report = expect_sound(&h->f.io, &h->now);
    tree_abort(&h->f);
    return report;
}

START_TEST(random_histories_match_the_model)
{
    static const struct rtree_shape shapes[] = {{2, 4, false}, {2, 9, false}, {2, 0, false},
                                                {1, 5, true},  {3, 27, true}, {5, 8, false}};
    static struct history h;

    h = (struct history){.random = suite_seed("histories", 1) * 8 + (uint64_t)_i};
    tree_open(&h.f, shapes[_i], NULL);
    for (unsigned round = 0; round < suite_counts(80, 160, 6000); round++) {
        uint64_t action = random_below(&h.random, 40);

        h.insert_percent = round % 160 < 80 ? 85 : round % 160 < 130 ? 0 : 50;
        sdb__rtree_set_buffer_limit(h.f.io.tree, round % 3 ? 1000 : 40);
        run_transaction(&h);
        if (action == 0) tree_reopen(&h.f);
        if (action == 1) MUST(sdb__rtree_fold_all(h.f.io.tree));
        if (action == 1) ck_assert_uint_eq(verify(&h).deltas, 0);
        if (action > 32) (void)verify(&h);
    }
    ck_assert_uint_lt(verify(&h).deltas, 60);
    kv_check_sound(h.f.db);
    tree_close(&h.f);
}
END_TEST

/* ---- overlapping transactions ------------------------------------------------------------- */

/*
 * Several transactions are open at once, each on its own rows, and flush and commit in random
 * order, with maintenance in between. So run ids are not in commit order.
 */
START_TEST(overlapping_writers_never_conflict)
{
    enum { WRITERS = 4 };
    static struct history h;
    struct rtree_io writers[WRITERS] = {0};
    int owners[MODEL_IDS]; /* the writer that changed a slot last */
    unsigned ended[MODEL_IDS] = {0}, began[WRITERS] = {0};

    h = (struct history){.random = suite_seed("overlap", 1), .insert_percent = 60};
    memset(owners, -1, sizeof owners);
    tree_open(&h.f, (struct rtree_shape){2, _i ? 4 : 40, false}, NULL);
    for (int w = 0; w < WRITERS; w++)
        OK(sdb__rtree_open(h.f.keyspace, &h.f.shape, &writers[w].tree));
    for (unsigned time = 1, end = suite_count(6000, 100000); time < end + WRITERS; time++) {
        int w = (int)(time < end ? random_below(&h.random, random_below(&h.random, 8) ? 2 : WRITERS)
                                 : time - end);
        unsigned slot = (unsigned)random_below(&h.random, 40);

        if (!writers[w].txn) {
            writers[w].txn = kv_begin(h.f.db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
            began[w] = time;
        }
        if (owners[slot] == w || (owners[slot] < 0 && ended[slot] < began[w])) {
            MUST(change_slot(&h, &writers[w], slot));
            owners[slot] = w;
        }
        MUST(sdb__rtree_flush(&writers[w]));
        if (time < end && random_below(&h.random, 2)) continue;
        MUST(sdb_txn_commit(writers[w].txn));
        sdb__rtree_discard(writers[w].tree);
        writers[w].txn = NULL;
        for (slot = 0; slot < MODEL_IDS; slot++) {
            if (owners[slot] != w) continue;
            owners[slot] = -1;
            ended[slot] = time;
        }
        if (random_below(&h.random, 4) == 0) MUST(sdb__model_maintain(h.f.keyspace, 0));
    }
    (void)verify(&h);
    OK(sdb__rtree_fold_all(h.f.io.tree));
    (void)verify(&h);
    for (int w = 0; w < WRITERS; w++) sdb__rtree_close(writers[w].tree);
    tree_close(&h.f);
}
END_TEST

static void fill(struct history *h, unsigned count)
{
    h->insert_percent = 100;
    tree_begin(&h->f, SDB_TXN_WRITE);
    for (unsigned slot = 0; slot < count; slot++) MUST(change_slot(h, &h->f.io, slot));
    tree_commit(&h->f);
}

START_TEST(an_old_snapshot_survives_folds)
{
    static struct history h;
    static struct box_model old;
    struct rtree_io reader;

    h = (struct history){.random = 5};
    tree_open(&h.f, (struct rtree_shape){2, 6, false}, NULL);
    fill(&h, 400);
    fill(&h, 5);
    old = h.now;
    reader = (struct rtree_io){.tree = h.f.io.tree, .txn = kv_begin(h.f.db, SDB_TXN_READ)};
    for (int i = 0; i < 5; i++) {
        fill(&h, MODEL_IDS);
        expect_window(&reader, &old, &h.random);
        (void)verify(&h);
    }
    (void)expect_sound(&reader, &old);
    sdb_txn_abort(reader.txn);
    tree_close(&h.f);
}
END_TEST

START_TEST(a_cursor_ignores_later_writes_of_its_transaction)
{
    static struct history h;
    struct rtree_cursor *cursor;
    struct rtree_filter all;
    unsigned count, seen = 0;
    int64_t id;

    h = (struct history){.random = 6, .insert_percent = 100};
    tree_open(&h.f, (struct rtree_shape){2, 4, false}, NULL);
    tree_begin(&h.f, SDB_TXN_WRITE);
    for (unsigned slot = 0; slot < 100; slot++) MUST(change_slot(&h, &h.f.io, slot));
    sdb__rtree_filter_all(&all);
    OK(sdb__rtree_cursor_new(h.f.io.tree, &cursor));
    OK(sdb__rtree_search(cursor, &h.f.io, &all));
    for (; sdb__rtree_next(cursor, 1, &id, NULL, &count) == SDB_OK; seen++) {
        for (int i = 0; i < 4; i++) MUST(change_slot(&h, &h.f.io, random_slot(&h)));
        expect_window(&h.f.io, &h.now, &h.random);
    }
    ck_assert_uint_eq(seen, 100);
    sdb__rtree_cursor_free(cursor);
    ck_assert_uint_lt(expect_sound(&h.f.io, &h.now).deltas, 20); /* of 100 flushes */
    tree_commit(&h.f);
    tree_close(&h.f);
}
END_TEST

START_TEST(a_transaction_that_flushes_often_reuses_run_ids)
{
    static struct history h;

    h = (struct history){.random = 9, .insert_percent = 100};
    tree_open(&h.f, (struct rtree_shape){2, 0, false}, NULL);
    tree_begin(&h.f, SDB_TXN_WRITE);
    for (unsigned i = 0; i < 1000; i++) {
        MUST(change_slot(&h, &h.f.io, i % 10));
        expect_window(&h.f.io, &h.now, &h.random);
    }
    ck_assert_uint_lt(sdb__model_current_id(h.f.io.tree->model), 20);
    tree_commit(&h.f);
    tree_close(&h.f);
}
END_TEST

START_TEST(a_single_row_commit_writes_no_node)
{
    static struct history h;

    h = (struct history){.random = 7};
    tree_open(&h.f, (struct rtree_shape){2, 0, false}, NULL);
    fill(&h, MODEL_IDS);
    tree_begin(&h.f, SDB_TXN_WRITE);
    OK(change_slot(&h, &h.f.io, 1));
    OK(sdb__rtree_flush(&h.f.io));
    ck_assert_uint_lt(sdb__txn_written_bytes(h.f.io.txn), 200);
    tree_commit(&h.f);
    tree_close(&h.f);
}
END_TEST

/* With `_i`, maintenance commits after the transaction's snapshot. */
START_TEST(clearing_does_not_conflict_with_maintenance)
{
    static struct history h;
    struct rtree_report report;

    h = (struct history){.random = 8};
    tree_open(&h.f, (struct rtree_shape){2, 8, false}, NULL);
    fill(&h, MODEL_IDS);
    fill(&h, 2);
    tree_begin(&h.f, SDB_TXN_WRITE);
    if (_i) OK(sdb__rtree_fold_all(h.f.io.tree));
    OK(sdb__rtree_clear(&h.f.io));
    ck_assert(sdb__rtree_fold_all(h.f.io.tree) == (_i ? SDB_OK : SDB_CONFLICT));
    tree_commit(&h.f);
    OK(sdb__rtree_fold_all(h.f.io.tree));
    tree_begin(&h.f, SDB_TXN_READ);
    OK(sdb__rtree_check(&h.f.io, &report));
    ck_assert(report.entries.count == 0 && report.nodes == 0 && report.deltas == 0);
    tree_abort(&h.f);
    tree_close(&h.f);
}
END_TEST

/* ---- out of memory ------------------------------------------------------------------------ */

static sdb_status search_all(const struct rtree_io *io)
{
    struct rtree_cursor *cursor = NULL;
    sdb_status status = sdb__rtree_cursor_new(io->tree, &cursor);
    double distance;
    int64_t id;

    if (status == SDB_OK) status = sdb__rtree_search_nearest(cursor, io, &(struct rtree_metric){0});
    while (status == SDB_OK) status = sdb__rtree_next_nearest(cursor, &id, NULL, &distance);
    sdb__rtree_cursor_free(cursor);
    return status == SDB_END ? SDB_OK : status;
}

/* The step is not committed: a failure while a commit is applied would disable the database. */
static sdb_status try_maintenance(struct history *h)
{
    struct rtree *tree = h->f.io.tree;
    enum model_backlog backlog;
    sdb_status status;
    sdb_txn *txn;

    status = sdb_txn_begin(h->f.db, SDB_TXN_WRITE, &txn);
    if (status != SDB_OK) return status;
    tree->shared->fold_requests++;
    status = sdb__rtree_step(tree->model, txn, &backlog);
    tree->shared->fold_requests--;
    sdb_txn_abort(txn);
    return status;
}

static sdb_status do_anything(struct history *h, uint64_t action)
{
    static struct box_model before;
    struct rtree_report report;
    sdb_status status = SDB_OK;

    if (action == 0) return try_maintenance(h);
    if (action == 1) return sdb__box_table_check(&h->f.io, &report);
    if (action == 2) return search_all(&h->f.io);
    if (action == 3) {
        before = h->now;
        status = load_some(h);
        if (status != SDB_OK) h->now = before;
        return status;
    }
    for (int i = 0; i < 60 && status == SDB_OK; i++)
        status = change_slot(h, &h->f.io, random_slot(h));
    return status == SDB_OK ? sdb__rtree_flush(&h->f.io) : status;
}

START_TEST(a_failed_allocation_changes_nothing)
{
    static struct history h;
    struct kv_ledger ledger = {.left = -1};
    sdb_allocator allocator = kv_ledger_allocator(&ledger);
    unsigned failures = 0;

    h = (struct history){.random = suite_seed("memory", 1)};
    tree_open(&h.f, (struct rtree_shape){2, 8, false}, &allocator);
    sdb__rtree_set_buffer_limit(h.f.io.tree, 40);
    for (unsigned round = 0; round < suite_counts(40, 100, 3000); round++) {
        fill(&h, 7); /* a delta for maintenance to fold */
        h.insert_percent = 30;
        tree_begin(&h.f, SDB_TXN_WRITE);
        for (int i = 0; i < 3; i++) {
            sdb_status status;

            ledger.once = true;
            ledger.left = (long)random_below(&h.random, random_below(&h.random, 2) ? 20 : 150);
            status = do_anything(&h, random_below(&h.random, 6));
            ledger.left = -1;
            ck_assert_msg(status == SDB_OK || status == SDB_NOMEM, "%s", sdb_errmsg());
            failures += status == SDB_NOMEM;
        }
        tree_commit(&h.f);
        (void)verify(&h);
    }
    ck_assert_uint_gt(failures, 10);
    tree_close(&h.f);
    ck_assert_int_eq(ledger.out, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("rtree");
    TCase *parts = tcase_create("parts"), *model = tcase_create("model");

    tcase_add_test(parts, rounding_gives_the_nearest_float_outward);
    tcase_add_test(parts, simd_kernels_equal_the_portable_ones);
    tcase_add_loop_test(parts, hilbert_order_moves_one_cell_at_a_time, 1, RTREE_DIMENSIONS_MAX + 1);
    tcase_set_timeout(model, 600);
    tcase_add_loop_test(model, random_histories_match_the_model, 0, 6);
    tcase_add_loop_test(model, overlapping_writers_never_conflict, 0, 2);
    tcase_add_test(model, an_old_snapshot_survives_folds);
    tcase_add_test(model, a_cursor_ignores_later_writes_of_its_transaction);
    tcase_add_test(model, a_transaction_that_flushes_often_reuses_run_ids);
    tcase_add_test(model, a_single_row_commit_writes_no_node);
    tcase_add_loop_test(model, clearing_does_not_conflict_with_maintenance, 0, 2);
    tcase_add_test(model, a_failed_allocation_changes_nothing);
    if (!suite_is_quick_tsan()) {
        suite_add_tcase(suite, parts);
        suite_add_tcase(suite, model);
        add_damage_cases(suite);
    }
    add_api_cases(suite);
    return kv_main(suite);
}
