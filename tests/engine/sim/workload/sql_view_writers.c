/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_view_writers.c: transactions write both sides of a join, beside CREATE, DROP and REFRESH of
 * materialized views and their indexes. In every snapshot, each must have the rows of its query.
 */
#include <inttypes.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/sql_model.h"

enum { SHOPS = 4, SALES = 24, VIEWS = 6, PERMANENT_VIEWS = 3 };

static const char *const view_queries[VIEWS] = {
    "SELECT shop, count(*) || '/' || sum(amount), max(amount) FROM sales GROUP BY shop",
    "SELECT region, avg(amount), min(amount) FROM sales JOIN shops USING (shop) GROUP BY region",
    /* A view with pow() records its input rows, and an index on it its entries. */
    ("SELECT region, pow(count(*), 2), max(pow(amount, 2)) FROM sales JOIN shops USING (shop) "
     "GROUP BY region"),
    "SELECT a.shop, b.shop, 0 FROM shops a JOIN shops b ON pow(a.region, 2) = b.region",
    "SELECT region, shop, amount FROM shops JOIN sales USING (shop) WHERE amount > 1",
    "SELECT count(*), sum(a.shop), max(b.shop) FROM shops a JOIN shops b USING (region)"};

static sdb_status create_view(struct connection *c, unsigned view)
{
    return run_sql(c, "CREATE MATERIALIZED VIEW IF NOT EXISTS view%u(a, b, c) AS %s", view,
                   view_queries[view]);
}

/* Index 0 is on the keys of most views, and index 1 on an aggregate. */
static void change_index(struct connection *c)
{
    const unsigned view = (unsigned)sim_below(PERMANENT_VIEWS), index = (unsigned)sim_below(2);

    if (sim_one_in(3))
        (void)run_sql(c, "DROP INDEX IF EXISTS view%u_%u", view, index);
    else
        (void)run_sql(c, "CREATE INDEX IF NOT EXISTS view%u_%u ON view%u(%s)", view, index, view,
                      index ? "b, c" : "a");
}

static bool compare_index(struct connection *c, unsigned view, unsigned index)
{
    int64_t exists, differences;

    if (!query_integer(c, &exists, "SELECT count(*) FROM sqlite_schema WHERE name = 'view%u_%u'",
                       view, index))
        return false;
    if (!exists) return true;
    if (!query_integer(c, &differences,
                       "SELECT count(*) FROM (SELECT 1 FROM (SELECT *, 1 AS n FROM view%u INDEXED "
                       "BY view%u_%u UNION ALL SELECT *, -1 FROM view%u) GROUP BY a, b, c HAVING "
                       "sum(n))", view, view, index, view))
        return false;
    if (differences) sim_fail("%s: index view%u_%u is wrong", c->client->name, view, index);
    return true;
}

/* In a transaction, so that the view cannot be dropped between the two statements. */
static bool compare_view(struct connection *c, unsigned view)
{
    int64_t exists, differences;

    if (!query_integer(c, &exists, "SELECT count(*) FROM sqlite_schema WHERE name = 'view%u'",
                       view))
        return false;
    if (!exists && view >= PERMANENT_VIEWS) return true;
    if (!query_integer(c, &differences,
                       "SELECT count(*) FROM (SELECT 1 FROM (SELECT *, 1 AS n FROM view%u UNION "
                       "ALL SELECT *, -1 FROM (%s)) GROUP BY a, b, c HAVING sum(n))",
                       view, view_queries[view]))
        return false;
    if (differences)
        sim_fail("%s: view%u differs from its query in %" PRId64 " rows", c->client->name, view,
                 differences);
    return view >= PERMANENT_VIEWS || (compare_index(c, view, 0) && compare_index(c, view, 1));
}

static sdb_status write_base_table(struct connection *c)
{
    const unsigned shop = (unsigned)sim_below(SHOPS), sale = (unsigned)sim_below(SALES);
    const unsigned value = (unsigned)sim_below(16);

    switch (sim_below(10)) {
    case 0: return run_sql(c, "DELETE FROM shops WHERE shop = %u", shop);
    case 1:
    case 2:
    case 3: return run_sql(c, "REPLACE INTO shops VALUES (%u, nullif(%u, 0))", shop, value % 3);
    case 4: return run_sql(c, "DELETE FROM sales WHERE id = %u", sale);
    case 5: return run_sql(c, "UPDATE sales SET amount = amount + 1 WHERE shop = %u", shop);
    default: return run_sql(c, "REPLACE INTO sales VALUES (%u, %u, %u / 4.0)", sale, shop, value);
    }
}

static void write_in_transaction(struct connection *c)
{
    bool is_ok = run_sql(c, "SAVEPOINT s") == SDB_OK;

    for (uint64_t left = sim_below(4); is_ok && left; left--) {
        is_ok = write_base_table(c) == SDB_OK;
        if (is_ok && sim_one_in(8)) is_ok = run_sql(c, "ROLLBACK TO s") == SDB_OK;
        client_sleep(c->client, sim_scale(SIM_US, 20 * SIM_MS));
    }
    if (is_ok && compare_view(c, (unsigned)sim_below(VIEWS))) (void)run_sql(c, "COMMIT");
    roll_back(c);
}

static void write_under_views(struct worker *worker)
{
    const sdb_sql_options options = connection_options(worker->client);
    const unsigned view = PERMANENT_VIEWS + (unsigned)sim_below(VIEWS - PERMANENT_VIEWS);
    const uint64_t choice = sim_below(32);
    struct connection *c = worker->state;

    if (!c) {
        c = worker->state = sim_allocate(sizeof *c);
        c->client = worker->client;
    }
    if (!connection_open(c, &options)) return;
    if (choice == 0) (void)run_sql(c, "REFRESH MATERIALIZED VIEW view0");
    else if (choice == 1) (void)run_sql(c, "DROP MATERIALIZED VIEW IF EXISTS view%u", view);
    else if (choice < 5) (void)create_view(c, view);
    else if (choice < 7) change_index(c);
    else if (choice < 16) (void)write_base_table(c);
    else write_in_transaction(c);
}

static bool verify_views(void *model, struct client *client, uint64_t moment)
{
    const sdb_sql_options options = connection_options(client);
    struct connection c = {client};
    bool is_ok = connection_open(&c, &options) && run_sql(&c, "BEGIN") == SDB_OK;

    (void)model;
    (void)moment;
    for (unsigned view = 0; is_ok && view < VIEWS; view++) is_ok = compare_view(&c, view);
    connection_close(&c);
    return is_ok;
}

/* The invariant needs no model. */
static void *create_views(struct client *client)
{
    struct connection c = {client};

    REQUIRE(sdb_sql_open(client->db, NULL, &c.sql));
    REQUIRE(sdb_sql_exec(c.sql,
                         "BEGIN; CREATE TABLE shops(shop INTEGER PRIMARY KEY, region);"
                         "CREATE TABLE sales(id INTEGER PRIMARY KEY, shop INT, amount REAL);"
                         "CREATE INDEX sales_shop ON sales(shop);"
                         "INSERT INTO shops VALUES (0, 1), (1, 1), (2, 2)",
                         NULL, NULL));
    for (unsigned view = 0; view < PERMANENT_VIEWS; view++) REQUIRE(create_view(&c, view));
    REQUIRE(run_sql(&c, "COMMIT"));
    connection_close(&c);
    return world;
}

static bool views_are_chosen(void)
{
    return sql_is_chosen() && sim_flag("materialized_views", 40);
}

const struct activity sql_view_writers = {
    "sql_view_writers", 1, 2, .writes = true, .needs_writable = true, .is_chosen = views_are_chosen,
    .create = create_views, .step = write_under_views, .leave = close_worker_connection,
    .verify = verify_views};
