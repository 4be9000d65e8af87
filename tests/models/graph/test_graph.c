/* SPDX-License-Identifier: Apache-2.0 */
/* test_graph.c: the C API of graphs: conflicts, indexes, failures and the stored format. */
#include <math.h>

#include "engine/base/bytes.h"
#include "index/graph/store/graph.h"
#include "tests/models/graph/graph_fixture.h"

static struct graph_fixture f;
static const sdb_graph_index unique_key = {SDB_GRAPH_NODE, NULL, "key", 1};

static void set_up(void)
{
    sdb_txn *txn;

    graph_fixture_open(&f, NULL);
    txn = kv_begin(f.db, SDB_TXN_WRITE);
    add_nodes(txn, f.graph, 1, 4);
    MUST(sdb_graph_create_index(txn, f.graph, &unique_key));
    MUST(sdb_txn_commit(txn));
}

static void expect_counts(uint64_t nodes, uint64_t edges)
{
    sdb_txn *txn = kv_begin(f.db, SDB_TXN_READ);
    uint64_t node_count, edge_count;

    MUST(sdb_graph_check(txn, f.graph, &node_count, &edge_count));
    ck_assert_uint_eq(node_count, nodes);
    ck_assert_uint_eq(edge_count, edges);
    sdb_txn_abort(txn);
}

static void tear_down(void)
{
    graph_fixture_close(&f);
}

static sdb_status set_key(sdb_txn *txn, uint64_t node, sdb_graph_value value)
{
    return sdb_graph_set(txn, f.graph, SDB_GRAPH_NODE, node, &(sdb_graph_property){"key", value},
                         1);
}

static sdb_status load_ring(sdb_txn *txn, unsigned count)
{
    sdb_graph_loader *loader;
    sdb_status status = sdb_graph_load_begin(txn, f.graph, NULL, &loader);

    if (status != SDB_OK) return status;
    for (unsigned i = 0; i < count && status == SDB_OK; i++)
        status = sdb_graph_load_edge(loader, &(sdb_graph_element){.type = "E", .source = 1 + i % 4,
                                                                  .target = 1 + (i + 1) % 4});
    return sdb_graph_load_finish(loader);
}

/* ---- concurrent transactions -------------------------------------------------------------- */

/* Both also introduce the same new name, and a fold runs between their commits. */
START_TEST(edges_added_to_one_node_do_not_conflict)
{
    sdb_txn *a = kv_begin(f.db, SDB_TXN_WRITE), *b = kv_begin(f.db, SDB_TXN_WRITE);

    ck_assert(add_edge(a, f.graph, 1, 2) != add_edge(b, f.graph, 1, 2));
    MUST(set_key(a, 1, integer_value(1)));
    MUST(sdb_txn_commit(a));
    MUST(sdb_graph_compact(f.graph));
    MUST(sdb_txn_commit(b));
    graph_fixture_reopen(&f);
    expect_counts(4, 2);
}
END_TEST

/* The bits of `_i` choose who commits first, and which end is deleted. */
START_TEST(deleting_a_node_conflicts_with_a_new_edge)
{
    sdb_txn *txns[] = {kv_begin(f.db, SDB_TXN_WRITE), kv_begin(f.db, SDB_TXN_WRITE)};
    sdb_txn *unrelated = kv_begin(f.db, SDB_TXN_WRITE);

    add_edge(txns[0], f.graph, 1, 2);
    MUST(sdb_graph_delete(txns[1], f.graph, SDB_GRAPH_NODE, 1 + (uint64_t)_i / 2, 0));
    MUST(sdb_graph_delete(unrelated, f.graph, SDB_GRAPH_NODE, 3, 0));
    MUST(sdb_txn_commit(unrelated));
    MUST(sdb_txn_commit(txns[_i % 2]));
    IS(sdb_txn_commit(txns[!(_i % 2)]), SDB_CONFLICT);
    expect_counts(3 - (uint64_t)_i % 2, !(_i % 2));
}
END_TEST

START_TEST(a_fold_fails_no_transaction_but_a_load_does)
{
    sdb_txn *a = kv_begin(f.db, SDB_TXN_WRITE), *b;
    const uint64_t edge = add_edge(a, f.graph, 1, 2);

    add_edge(a, f.graph, 3, 4);
    MUST(sdb_txn_commit(a));
    a = kv_begin(f.db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    b = kv_begin(f.db, SDB_TXN_WRITE);
    MUST(sdb_graph_delete(a, f.graph, SDB_GRAPH_NODE, 1, SDB_GRAPH_DETACH));
    MUST(sdb_graph_delete(b, f.graph, SDB_GRAPH_EDGE, edge, 0));
    MUST(sdb_graph_compact(f.graph));
    MUST(sdb_txn_commit(a));
    IS(sdb_txn_commit(b), SDB_CONFLICT);

    a = kv_begin(f.db, SDB_TXN_WRITE);
    add_nodes(a, f.graph, 1, 1);
    add_edge(a, f.graph, 4, 4);
    MUST(sdb_txn_commit(a));
    a = kv_begin(f.db, SDB_TXN_WRITE);
    b = kv_begin(f.db, SDB_TXN_WRITE);
    MUST(sdb_graph_compact(f.graph));
    MUST(load_ring(a, 2000));
    add_edge(b, f.graph, 1, 1);
    MUST(sdb_txn_commit(a));
    IS(sdb_txn_commit(b), SDB_CONFLICT);
    expect_counts(4, 2002);
}
END_TEST

START_TEST(serializable_readers_conflict_only_with_edges_they_looked_for)
{
    sdb_txn *reader = kv_begin(f.db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    sdb_txn *writer = kv_begin(f.db, SDB_TXN_WRITE);
    sdb_graph_cursor *cursor = NULL;

    MUST(sdb_graph_neighbors(reader, f.graph, 1, SDB_GRAPH_IN, NULL, &cursor));
    ck_assert_uint_eq(count_steps(cursor), 0);
    sdb_graph_cursor_close(cursor);
    MUST(set_key(reader, 4, integer_value(1)));
    add_edge(writer, f.graph, 2, _i ? 1 : 3);
    MUST(sdb_txn_commit(writer));
    IS(sdb_txn_commit(reader), _i ? SDB_CONFLICT : SDB_OK);
}
END_TEST

/* ---- indexes ------------------------------------------------------------------------------ */

START_TEST(unique_values_are_compared_exactly)
{
    const sdb_graph_value nan = {.type = SDB_GRAPH_FLOAT, .real = NAN};
    sdb_txn *a = kv_begin(f.db, SDB_TXN_WRITE), *b = kv_begin(f.db, SDB_TXN_WRITE);
    char text[1001] = {0};

    MUST(set_key(a, 1, integer_value(1)));
    MUST(set_key(a, 1, integer_value(1)));
    SAYS(set_key(a, 2, (sdb_graph_value){.type = SDB_GRAPH_FLOAT, .real = 1}), SDB_CONSTRAINT,
         "same value of property key");
    MUST(set_key(a, 2, (sdb_graph_value){.type = SDB_GRAPH_BOOLEAN, .integer = 1}));
    MUST(set_key(a, 2, nan));
    MUST(set_key(a, 3, nan));
    MUST(set_key(a, 2, (sdb_graph_value){SDB_GRAPH_STRING, 1000, .string = text}));
    IS(set_key(a, 3, (sdb_graph_value){SDB_GRAPH_STRING, 1000, .string = text}), SDB_CONSTRAINT);
    MUST(set_key(a, 3, (sdb_graph_value){SDB_GRAPH_STRING, 1001, .string = text}));
    MUST(set_key(b, 4, integer_value(1)));
    MUST(sdb_txn_commit(a));
    IS(sdb_txn_commit(b), SDB_CONFLICT);

    a = kv_begin(f.db, SDB_TXN_WRITE);
    IS(sdb_graph_create_index(a, f.graph, &unique_key), SDB_EXISTS);
    MUST(sdb_graph_drop_index(a, f.graph, &unique_key));
    IS(sdb_graph_drop_index(a, f.graph, &unique_key), SDB_NOTFOUND);
    MUST(set_key(a, 4, integer_value(1)));
    MUST(sdb_graph_create_index(a, f.graph, &(sdb_graph_index){SDB_GRAPH_NODE, NULL, "key", 0}));
    IS(sdb_graph_create_index(a, f.graph, &unique_key), SDB_CONSTRAINT);
    MUST(sdb_txn_commit(a));
    expect_counts(4, 0);
}
END_TEST

/* The ids in a range, as decimal digits. */
static uint64_t ids_between(struct graph *g, const sdb_graph_value *low,
                            const sdb_graph_value *high)
{
    const struct graph_index index = {.key = sdb__graph_find_name(g, "key", 3)};
    struct graph_ids *cursor = NULL;
    uint64_t id, digits = 0;

    MUST(sdb__graph_scan_range(g, &index, low, high, &cursor));
    while (sdb__graph_next_id(cursor, &id) == SDB_OK) digits = 10 * digits + id;
    sdb__graph_close_ids(cursor);
    return digits;
}

START_TEST(index_ranges_stay_within_a_type)
{
    const sdb_graph_value values[] = {integer_value(255), {.type = SDB_GRAPH_FLOAT, .real = -0.5},
                                      {SDB_GRAPH_STRING, 1, .string = "a"},
                                      {.type = SDB_GRAPH_BOOLEAN}};
    sdb_txn *txn = kv_begin(f.db, SDB_TXN_WRITE);
    struct graph *g;

    for (unsigned i = 0; i < 4; i++) MUST(set_key(txn, i + 1, values[i]));
    MUST(sdb__graph_attach(txn, kv_keyspace(f.db, "g"), &g));
    ck_assert_uint_eq(ids_between(g, NULL, &values[0]), 21);
    ck_assert_uint_eq(ids_between(g, &values[0], NULL), 1);
    ck_assert_uint_eq(ids_between(g, &values[1], &values[1]), 2);
    ck_assert_uint_eq(ids_between(g, &values[0], &values[1]), 0);
    ck_assert_uint_eq(ids_between(g, NULL, &values[2]), 3);
    ck_assert_uint_eq(ids_between(g, &values[3], NULL), 4);
    sdb_txn_abort(txn);
}
END_TEST

/* ---- failures ----------------------------------------------------------------------------- */

START_TEST(misuse_is_refused)
{
    sdb_txn *txn = kv_begin(f.db, SDB_TXN_WRITE);
    sdb_graph_value cycle = {.type = SDB_GRAPH_LIST, .size = 1};
    sdb_graph_cursor *cursor = NULL;
    sdb_graph_step step;
    sdb_graph *other;

    cycle.items = &cycle;
    SAYS(set_key(txn, 1, cycle), SDB_LIMIT, "32 levels");
    IS(set_key(txn, 9, integer_value(1)), SDB_NOTFOUND);
    SAYS(sdb_graph_add_node(txn, f.graph, &(sdb_graph_element){.id = SDB_GRAPH_ID_MAX + 1}),
         SDB_LIMIT, "2^60");
    IS(sdb_graph_add_edge(txn, f.graph, &(sdb_graph_element){.source = 1, .target = 2}),
       SDB_INVALID);
    MUST(sdb_graph_nodes(txn, f.graph, NULL, &cursor));
    sdb_txn_abort(txn);
    SAYS(sdb_graph_next(cursor, &step), SDB_INVALID, "has ended");
    txn = kv_begin(f.db, SDB_TXN_READ);
    IS(set_key(txn, 1, integer_value(1)), SDB_READONLY);
    kv_put_text(kv_keyspace(f.db, "plain"), "a", "b");
    SAYS(sdb_graph_open(f.db, "plain", 0, &other), SDB_INVALID, "is not a graph");
    IS(sdb_graph_open(f.db, "missing", SDB_KEYSPACE_MUST_EXIST, &other), SDB_NOTFOUND);

    /* An older transaction still reads a graph that has been dropped. */
    MUST(sdb_keyspace_drop(kv_keyspace(f.db, "g")));
    MUST(sdb_graph_nodes(txn, f.graph, NULL, &cursor));
    ck_assert_uint_eq(count_steps(cursor), 4);
    sdb_graph_cursor_close(cursor);
    sdb_txn_abort(txn);
}
END_TEST

static sdb_status use_everything(sdb_txn *txn)
{
    const sdb_graph_property key = {"key", {SDB_GRAPH_STRING, 1, .string = "k"}};
    sdb_graph_element node = {9, &key, 1, (const char *[]){"B", "A"}, 2, .type = NULL};
    const sdb_graph_options options = {.size = sizeof options, .start = 9, .goal = 3};
    sdb_status status = sdb_graph_add_node(txn, f.graph, &node);
    sdb_graph_cursor *cursor = NULL;
    sdb_graph_step step;

    if (status == SDB_OK)
        status = sdb_graph_add_edge(txn, f.graph, &(sdb_graph_element){SDB_GRAPH_NEW_ID, &key, 1,
                                                                       NULL, 0, "E", 9, 1});
    if (status == SDB_OK) status = load_ring(txn, 1025);
    for (sdb_graph_algorithm a = SDB_GRAPH_BFS; a <= SDB_GRAPH_TRIANGLES && status >= SDB_OK; a++)
        for (status = sdb_graph_run(txn, f.graph, a, &options, &cursor); status == SDB_OK;)
            status = sdb_graph_next(cursor, &step);
    sdb_graph_cursor_close(cursor);
    return status < SDB_OK ? status
                           : sdb_graph_delete(txn, f.graph, SDB_GRAPH_NODE, 9, SDB_GRAPH_DETACH);
}

START_TEST(a_failed_allocation_leaves_the_graph_consistent)
{
    struct kv_ledger ledger = {.left = -1, .once = true};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_status status = SDB_NOMEM;

    tear_down();
    graph_fixture_open(&f, &allocator);
    for (long left = 0; status != SDB_OK || ledger.left < 0; left += suite_counts(7, 2, 1)) {
        sdb_txn *txn = kv_begin(f.db, SDB_TXN_WRITE);
        long remaining;

        ledger.left = -1;
        add_nodes(txn, f.graph, 1, 4);
        MUST(sdb_graph_create_index(txn, f.graph, &unique_key));
        ledger.left = left;
        status = use_everything(txn);
        remaining = ledger.left;
        ledger.left = -1;
        if (status != SDB_OK) IS(status, SDB_NOMEM);
        MUST(sdb_graph_check(txn, f.graph, NULL, NULL));
        sdb_txn_abort(txn);
        if (status == SDB_OK && remaining > 0) break;
    }
    tear_down();
    ck_assert_int_eq(ledger.out, 0);
    set_up();
}
END_TEST

/* ---- the stored form ---------------------------------------------------------------------- */

/* A graph with every kind of key. */
static void write_example(void)
{
    const sdb_graph_value items[] = {{.type = SDB_GRAPH_BOOLEAN, .integer = 1}, {0},
                                     {.type = SDB_GRAPH_FLOAT, .real = 1.5},
                                     {SDB_GRAPH_STRING, 2, .string = "ab"}, integer_value(-2)};
    sdb_txn *txn = kv_begin(f.db, SDB_TXN_WRITE);

    MUST(sdb_graph_create_index(txn, f.graph, &(sdb_graph_index){SDB_GRAPH_EDGE, "E", "key", 0}));
    MUST(set_key(txn, 1, (sdb_graph_value){SDB_GRAPH_LIST, 5, .items = items}));
    MUST(sdb_graph_set_label(txn, f.graph, 2, "L", 1));
    MUST(load_ring(txn, 1025));
    MUST(sdb_graph_delete(txn, f.graph, SDB_GRAPH_EDGE, 1, 0));
    MUST(sdb_graph_set(txn, f.graph, SDB_GRAPH_EDGE, add_edge(txn, f.graph, 4, 2),
                       &(sdb_graph_property){"key", integer_value(7)}, 1));
    MUST(sdb_txn_commit(txn));
}

/* Long values are cut. The last number of a dictionary key is arbitrary, but reproducible. */
static void print_hex(FILE *out, sdb_slice bytes, char end)
{
    for (size_t i = 0; i < bytes.size && i < 40; i++)
        (void)fprintf(out, "%02x", ((const uint8_t *)bytes.data)[i]);
    if (bytes.size > 40)
        (void)fprintf(out, "...%016llx",
                      (unsigned long long)sdb__digest(bytes.data, bytes.size, 0));
    (void)fputc(end, out);
}

static void expect_stored_form(int version)
{
    const char *folder = getenv("srcdir");
    char path[4096], expected[4096] = {0}, actual[4096] = {0};
    FILE *file = fmemopen(actual, sizeof actual - 1, "w");
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_txn *txn;

    txn = kv_begin(f.db, SDB_TXN_READ);
    MUST(sdb_cursor_open(txn, kv_keyspace(f.db, "g"), NULL, &cursor));
    while (sdb_cursor_next(cursor, &key, &value) == SDB_OK) {
        print_hex(file, key, '=');
        print_hex(file, value, '\n');
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    (void)fclose(file);
    (void)snprintf(path, sizeof path, "%s/tests/models/graph/format%d.txt", folder ? folder : ".",
                   version);
    file = fopen(path, "r");
    ck_assert(file && fread(expected, 1, sizeof expected - 1, file) < sizeof expected - 1);
    (void)fclose(file);
    if (strcmp(actual, expected) != 0) (void)fputs(actual, stderr);
    ck_assert(!strcmp(actual, expected));
}

START_TEST(version_1_differs_only_in_its_header)
{
    sdb_graph *graph;

    write_example();
    kv_expect(kv_keyspace(f.db, "g"), "H", "graph\2");
    kv_put_text(kv_keyspace(f.db, "g"), "H", "graph\1");
    expect_stored_form(1);
    MUST(sdb_graph_open(f.db, "g", 0, &graph));
    sdb_graph_close(graph);
    kv_put_text(kv_keyspace(f.db, "g"), "H", "graph\3");
    SAYS(sdb_graph_open(f.db, "g", 0, &(sdb_graph *){NULL}), SDB_INVALID, "format version 3");
}
END_TEST

START_TEST(temporal_values_have_their_stored_form)
{
    static const char *const texts[] = {"2024-02-29T01:02+01:00[Europe/Oslo]", "2024-02-29T01:02",
                                        "2024-02-29", "01:02Z", "01:02:03.004", "P1M2DT3S"};
    sdb_txn *txn = kv_begin(f.db, SDB_TXN_WRITE);

    IS(set_key(txn, 1, (sdb_graph_value){SDB_GRAPH_DATE, 3, .string = "Feb"}), SDB_INVALID);
    for (unsigned i = 0; i < 6; i++) {
        const sdb_graph_property property = {
            "key", {SDB_GRAPH_DATETIME + i, (unsigned)strlen(texts[i]), .string = texts[i]}};
        sdb_graph_element node = {10 + i, .properties = &property, .property_count = 1};

        MUST(sdb_graph_add_node(txn, f.graph, &node));
    }
    MUST(sdb_txn_commit(txn));
    expect_stored_form(2);
}
END_TEST

START_TEST(the_check_notices_each_missing_or_truncated_entry)
{
    sdb_keyspace *keyspace = kv_keyspace(f.db, "g");
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_txn *reader;

    write_example();
    reader = kv_begin(f.db, SDB_TXN_READ);
    MUST(sdb_cursor_open(reader, keyspace, NULL, &cursor));
    while (sdb_cursor_next(cursor, &key, &value) == SDB_OK) {
        /* The dictionary is read when the database is opened. */
        for (size_t cut = 0; cut <= (value.size > 0) && *(const char *)key.data != 'N'; cut++) {
            sdb_txn *txn = kv_begin(f.db, SDB_TXN_WRITE);

            MUST(cut ? sdb_put(txn, keyspace, key, (sdb_slice){value.data, value.size - 1})
                     : sdb_del(txn, keyspace, key));
            IS(sdb_graph_check(txn, f.graph, NULL, NULL),
               kv_is(key, "H") ? SDB_INVALID : SDB_CORRUPT);
            sdb_txn_abort(txn);
        }
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(reader);
}
END_TEST

static void add_case(Suite *suite, const char *name, void (*add_tests)(TCase *cases))
{
    TCase *cases = tcase_create(name);

    add_tests(cases);
    tcase_set_timeout(cases, 600);
    suite_add_tcase(suite, cases);
}

int main(void)
{
    Suite *suite = suite_create("graph");
    TCase *api = tcase_create("api");

    tcase_add_checked_fixture(api, set_up, tear_down);
    tcase_add_test(api, edges_added_to_one_node_do_not_conflict);
    tcase_add_loop_test(api, deleting_a_node_conflicts_with_a_new_edge, 0, 4);
    tcase_add_test(api, a_fold_fails_no_transaction_but_a_load_does);
    tcase_add_loop_test(api, serializable_readers_conflict_only_with_edges_they_looked_for, 0, 2);
    tcase_add_test(api, unique_values_are_compared_exactly);
    tcase_add_test(api, index_ranges_stay_within_a_type);
    tcase_add_test(api, misuse_is_refused);
    tcase_add_test(api, a_failed_allocation_leaves_the_graph_consistent);
    tcase_add_test(api, version_1_differs_only_in_its_header);
    tcase_add_test(api, temporal_values_have_their_stored_form);
    tcase_add_test(api, the_check_notices_each_missing_or_truncated_entry);
    tcase_set_timeout(api, 600);
    suite_add_tcase(suite, api);
    add_case(suite, "model", add_model_tests);
    add_case(suite, "algorithms", add_algorithm_tests);
    add_case(suite, "sql", add_sql_tests);
    add_case(suite, "crash", add_crash_tests);
    return kv_main(suite);
}
