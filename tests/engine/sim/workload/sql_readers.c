/* SPDX-License-Identifier: Apache-2.0 */
/* sql_readers.c: reads the tables by scans and through indexes, in and outside transactions. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/sql_model.h"

/* ---- queries ---- */

struct collector {
    const struct sql_snapshot *snapshot;
    const char *query;
    struct reading reading;
};

/* A row is (id, stamp), (id, stamp, whether its columns are right) or (partition, digest, NULL). */
static void collect_row(void *context, sdb_stmt *row)
{
    struct collector *c = context;
    const struct client *client = c->snapshot->connection->client;
    const bool has_third = sdb_stmt_columns(row) > 2;
    const bool is_digest = has_third && sdb_stmt_type(row, 2) == SDB_NULL;
    const int64_t first = sdb_stmt_int(row, 0), second = sdb_stmt_int(row, 1);
    const int64_t partition = (is_digest ? first : first / PARTITION_IDS) - 1;

    if (partition < 0 || partition >= c->snapshot->model->partition_count ||
        (has_third && !is_digest && !sdb_stmt_int(row, 2)))
        sim_fail("%s: the row (%" PRId64 ", %" PRId64 ") was never written like this: %s",
                 client->name, first, second, c->query);
    c->reading.digests[partition] += is_digest ? second : row_digest(first, second);
    if (client->is_live && sim_one_in(200)) sim_sleep(sim_scale(SIM_US, 20 * SIM_MS));
}

static bool take_reading(struct sql_snapshot *s, struct statement *statement,
                         enum table_number table, enum filter filter)
{
    struct collector collector = {s, statement->text, {table, filter, statement->params[0]}};

    statement->on_row = collect_row;
    statement->context = &collector;
    if (run_statement(s->connection, statement) != SDB_OK) return false;
    add_reading(s, &collector.reading, statement->text);
    return true;
}

bool read_table(struct sql_snapshot *s, enum table_number number, const char *name)
{
    const struct table *table = &sql_tables[number];
    const bool is_copy = strcmp(name, table->name) != 0, is_grouped = sim_one_in(3);
    const struct placeholders with =
        is_copy ? (struct placeholders){"id", "stamp", name} : placeholders_of(table);
    struct statement statement = {0};

    expand(&statement, &with, is_grouped ? "SELECT @i / 4096, sum(@d), NULL" : "SELECT @i, @s");
    if (!is_grouped && !is_copy) {
        char test[SQL_TEXT_MAX];

        if (table->is_valid) (void)snprintf(test, sizeof test, ", (%s) IS TRUE", table->is_valid);
        else (void)snprintf(test, sizeof test, ", (%s) IS (%s)", table->columns, table->values);
        expand(&statement, &with, test);
    }
    expand(&statement, &with, " FROM @t WHERE ");
    expand(&statement, &with, table->condition && !is_copy ? table->condition : "true");
    if (is_grouped) expand(&statement, &with, " GROUP BY 1");
    return take_reading(s, &statement, number, FILTER_ALL);
}

/* Outside a transaction, the index can be dropped at any time, so the planner chooses. */
static bool read_through(struct sql_snapshot *s, const struct access_path *path)
{
    struct placeholders with = placeholders_of(&sql_tables[path->table]);
    struct statement statement = {.params = {(int64_t)sim_below(N_VALUES)}};
    const bool is_in_txn = sdb_sql_txn(s->connection->sql) != NULL;
    int64_t exists = 0;
    char hint[48];

    if (is_in_txn && path->count && !query_integer(s->connection, &exists, "%s", path->count))
        return false;
    if (is_in_txn && path->definition &&
        !query_integer(s->connection, &exists,
                       "SELECT count(*) FROM sqlite_schema WHERE name = '%s'", path->name))
        return false;
    if (!exists && path->query_needs_index) return true;
    (void)snprintf(hint, sizeof hint, "INDEXED BY %s", path->name);
    if (exists && path->definition) with.extra = hint;
    expand(&statement, &with, path->query);
    if (!take_reading(s, &statement, path->table, path->filter)) return false;
    if (exists) sim_count("queries through an index");
    return true;
}

bool read_all_tables(struct sql_snapshot *s)
{
    for (enum table_number t = 0; t < TABLE_COUNT; t++)
        if (s->model->has_table[t] && !read_table(s, t, sql_tables[t].name)) return false;
    return true;
}

bool run_some_query(struct sql_snapshot *s)
{
    const struct access_path *path = sim_one_in(3) ? NULL : choose_path(s->model, false);
    const enum table_number table = choose_table(s->model, 0);

    return path ? read_through(s, path) : read_table(s, table, sql_tables[table].name);
}

/* ---- whole databases ---- */

/* As with sdb_check, a page that could not be read is reported as a problem. */
static void judge_integrity(void *context, sdb_stmt *row)
{
    const struct client *client = context;
    const sdb_slice text = sdb_stmt_text(row, 0);

    if ((text.size != 2 || memcmp(text.data, "ok", 2) != 0) &&
        !(world->faults & (FAULT_DISK | FAULT_DAMAGE)))
        sim_fail("%s: integrity_check reports: %.*s", client->name, (int)text.size,
                 (const char *)text.data);
}

bool check_integrity(struct connection *connection)
{
    const struct statement statement = {"PRAGMA integrity_check", .on_row = judge_integrity,
                                        .context = connection->client};

    return run_statement(connection, &statement) == SDB_OK;
}

bool verify_tables(void *model, struct client *client, uint64_t moment)
{
    struct connection connection = {client};
    struct sql_snapshot s = {model, &connection, moment};
    bool is_ok = connect_to_tables(&connection) && run_sql(&connection, "BEGIN") == SDB_OK &&
                 read_all_tables(&s);

    for (const struct access_path *p = access_paths; is_ok && p->name; p++)
        is_ok = !path_is_chosen(model, p) || read_through(&s, p);
    is_ok = is_ok && check_integrity(&connection);
    connection_close(&connection);
    return is_ok;
}

/* ---- the activity ---- */

struct connection *worker_connection(struct worker *worker)
{
    struct connection *connection = worker->state;

    if (!connection) {
        connection = worker->state = sim_allocate(sizeof *connection);
        connection->client = worker->client;
    }
    if (sim_one_in(40)) connection_close(connection);
    return connect_to_tables(connection) ? connection : NULL;
}

void close_worker_connection(struct worker *worker)
{
    if (worker->state) connection_close(worker->state);
}

/* Only a query outside a transaction can run on several threads. */
static void read_tables(struct worker *worker)
{
    const uint64_t hold_ns = (uint64_t)sim_knob_scale("hold_ms", 1, 4000) * SIM_MS;
    const bool is_long = sim_one_in(4);
    struct sql_snapshot s = {worker->model};

    (void)sim_await(s.model, sim_scale(100 * SIM_MS, 2 * SIM_SECOND));
    sim_sleep(sim_scale(1, SIM_MS));
    s.connection = worker_connection(worker);
    s.moment = next_moment();
    if (!s.connection) return;
    if (sim_one_in(2)) {
        if (run_some_query(&s)) sim_count("autocommit queries");
        return;
    }
    if (run_sql(s.connection, "BEGIN") != SDB_OK) return;
    for (uint64_t left = sim_scale(1, 6); left && client_goes_on(worker->client); left--) {
        if (is_long && sim_one_in(2)) client_sleep(worker->client, sim_below(hold_ns));
        if (!run_some_query(&s)) break;
    }
    roll_back(s.connection);
    sim_count("SQL snapshots");
}

const struct activity sql_readers = {
    "sql_readers", 0, 1, .is_chosen = sql_is_chosen, .shares_with = &sql_writers,
    .step = read_tables, .leave = close_worker_connection};
