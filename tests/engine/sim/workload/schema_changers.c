/* SPDX-License-Identifier: Apache-2.0 */
/* schema_changers.c: DDL and maintenance beside the SQL writers. None of it may change a row. */
#include <inttypes.h>
#include <sdb/kinds.h>
#include <stdio.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/old_entries.h"
#include "tests/engine/sim/workload/sql_model.h"

enum { NAME_BYTES = 32 };

static void new_name(char out_name[NAME_BYTES])
{
    (void)snprintf(out_name, NAME_BYTES, "name%" PRIu64, ++world->last_name);
}

static void pause_briefly(const struct connection *c)
{
    client_sleep(c->client, sim_scale(SIM_US, 200 * SIM_MS));
}

static bool end_transaction(struct connection *c)
{
    if (sim_one_in(3)) pause_briefly(c);
    return run_sql(c, "%s", sim_one_in(5) ? "ROLLBACK" : "COMMIT") == SDB_OK;
}

/* ---- indexes ---- */

/* The indexes of collections and graphs have no IF EXISTS, so this needs a transaction. */
static bool toggle_model_index(struct connection *c, const struct access_path *path)
{
    int64_t exists;

    return run_sql(c, "BEGIN") == SDB_OK && query_integer(c, &exists, "%s", path->count) &&
           run_sql(c, "%s", exists ? path->drop : path->create) == SDB_OK && end_transaction(c);
}

static bool change_index(struct sql_model *model, struct connection *c)
{
    const struct access_path *path = choose_path(model, true);
    const bool is_in_txn = sim_one_in(3);

    if (path && path->create) return toggle_model_index(c, path);
    if (!path || (is_in_txn && run_sql(c, "BEGIN") != SDB_OK)) return false;
    if (!sim_one_in(3) && run_sql(c, "DROP INDEX IF EXISTS %s", path->name) != SDB_OK) return false;
    if (!is_in_txn) pause_briefly(c);
    return create_index(c, path) && (!is_in_txn || end_transaction(c));
}

static bool reindex(struct sql_model *model, struct connection *c)
{
    (void)model;
    return run_sql(c, "REINDEX") == SDB_OK;
}

/* Every connection then migrates the stored results, or adopts them. */
static bool outdate_results(struct sql_model *model, struct connection *c)
{
    (void)model;
    return run_sql(c, "BEGIN") == SDB_OK &&
           CALL(c->client, lower_semantics_versions(c->sql)) == SDB_OK && end_transaction(c);
}

/* ---- tables ---- */

static bool check_new_column(struct connection *c, const struct table *table, const char *column)
{
    int64_t wrong;

    pause_briefly(c);
    if (!query_integer(c, &wrong, "SELECT count(*) FROM %s WHERE %s IS NOT %s", table->name, column,
                       table->abilities & LACKS_DEFAULTS ? "NULL" : "7"))
        return false;
    if (wrong)
        sim_fail("%s: %" PRId64 " rows of %s lack the default of a new column", c->client->name,
                 wrong, table->name);
    return true;
}

static bool is_rebuilt(const struct table *table)
{
    return (table->abilities & CAN_REBUILD) && sim_flag("table_rebuilds", 40);
}

/* A rebuild would remove the column, so a table gets only one of the two. */
static bool alter_columns(struct sql_model *model, struct connection *c)
{
    const enum table_number number = choose_table(model, CAN_ALTER);
    const struct table *t = sql_tables + number;
    char name[NAME_BYTES], renamed[NAME_BYTES];

    new_name(name);
    new_name(renamed);
    return number != TABLE_COUNT && !is_rebuilt(t) &&
           run_sql(c, "ALTER TABLE %s ADD COLUMN %s INTEGER %s", t->name, name,
                   t->abilities & LACKS_DEFAULTS ? "" : "DEFAULT 7") == SDB_OK &&
           check_new_column(c, t, name) &&
           run_sql(c, "ALTER TABLE %s RENAME COLUMN %s TO %s", t->name, name, renamed) == SDB_OK &&
           check_new_column(c, t, renamed) &&
           run_sql(c, "ALTER TABLE %s DROP COLUMN %s", t->name, renamed) == SDB_OK;
}

/* Replaces a table with a copy. A write that commits in between must make one of the two fail. */
static bool rebuild_table(struct sql_model *model, struct connection *c)
{
    const enum table_number number = choose_table(model, CAN_REBUILD);
    const struct table *t = sql_tables + number;
    char name[NAME_BYTES], columns[100];

    new_name(name);
    if (number == TABLE_COUNT) return false;
    (void)snprintf(columns, sizeof columns, "%s%s%s", t->key_columns ? t->key_columns : "",
                   t->key_columns ? ", " : "", t->columns);
    return run_sql(c, "BEGIN") == SDB_OK && create_table(c, t, name) &&
           run_sql(c, "INSERT INTO %s(%s) SELECT %s FROM %s", name, columns, columns, t->name) ==
               SDB_OK &&
           run_sql(c, "DROP TABLE %s", t->name) == SDB_OK &&
           run_sql(c, "ALTER TABLE %s RENAME TO %s", name, t->name) == SDB_OK && end_transaction(c);
}

static bool copy_table(struct sql_model *model, struct connection *c)
{
    static const char *const engines[] = {"", "ENGINE = LSM", "ENGINE = COLUMN"};
    const enum table_number number = choose_table(model, 0);
    const struct table *t = &sql_tables[number];
    struct sql_snapshot s = {model, c, next_moment()};
    char name[NAME_BYTES];

    new_name(name);
    if (run_sql(c, "CREATE TABLE %s %s AS SELECT %s AS id, %s AS stamp FROM %s WHERE %s", name,
                engines[sim_below(3)], t->id, t->stamp, t->name,
                t->condition ? t->condition : "true") != SDB_OK)
        return false;
    pause_briefly(c);
    return read_table(&s, number, name) && run_sql(c, "DROP TABLE %s", name) == SDB_OK;
}

/* ---- maintenance ---- */

static bool analyze(struct sql_model *model, struct connection *c)
{
    (void)model;
    return run_sql(c, "ANALYZE") == SDB_OK;
}

/* Merges are postponed with SDB_LIMIT while long readers keep many old versions. */
static bool vacuum_tables(struct sql_model *model, struct connection *c)
{
    static const struct statement vacuum = {"VACUUM", .expected_error = SDB_LIMIT};

    (void)model;
    return run_statement(c, &vacuum) == SDB_OK;
}

static bool optimize_texts(struct sql_model *model, struct connection *c)
{
    return model->has_table[TABLE_TEXTS] &&
           run_sql(c, "INSERT INTO texts(texts) VALUES ('%s')",
                   sim_one_in(2) ? "optimize" : "rebuild") == SDB_OK;
}

static bool check_tables(struct sql_model *model, struct connection *c)
{
    (void)model;
    return check_integrity(c);
}

/* Copies the tables as sqlite3_backup does, and verifies the copy against the model. */
static bool copy_database(struct sql_model *model, struct connection *c)
{
    const sdb_options options = world_options(0);
    const sdb_sql_options sql_options = connection_options(c->client);
    const uint64_t moment = next_moment();
    struct client copy = {.name = "a copy of the tables"};
    struct connection to = {&copy};
    int64_t count;
    bool is_ok;

    if (shards_names() || starts_shards()) return false;
    if (!SUCCEEDS(&copy, sdb_open(":memory:", &options, &copy.db))) return false;
    is_ok = connection_open(&to, &sql_options) && run_sql(&to, "BEGIN") == SDB_OK &&
            run_sql(c, "BEGIN") == SDB_OK &&
            query_integer(c, &count, "SELECT count(*) FROM sqlite_schema");
    if (is_ok && sim_one_in(2)) pause_briefly(c);
    is_ok = is_ok && CALL(c->client, sdb_kinds_copy_tables(c->sql, NULL, to.sql)) == SDB_OK &&
            CALL(c->client, sdb_kinds_copy(c->sql, NULL, to.sql, NULL, NULL)) == SDB_OK &&
            run_sql(&to, "COMMIT") == SDB_OK;
    connection_close(&to);
    is_ok = is_ok && verify_tables(model, &copy, moment);
    check_structure(&copy);
    return SUCCEEDS(&copy, sdb_close(copy.db)) && is_ok;
}

static bool set_cache_size(struct sql_model *model, struct connection *c)
{
    (void)model;
    if (sim_one_in(3)) return run_sql(c, "PRAGMA shrink_memory") == SDB_OK;
    if (sim_one_in(3))
        return run_sql(c, "PRAGMA mmap_size = %d", (int)sim_scale(1, 1 << 24) - 1) == SDB_OK;
    return run_sql(c, "PRAGMA cache_size = %d", (int)sim_scale(1, 4000)) == SDB_OK;
}

static const struct schema_task {
    const char *name; /* of its knob and its counter */
    unsigned percent;
    bool (*run)(struct sql_model *model, struct connection *connection);
} tasks[] = {
    {"index_changes", 70, change_index},    {"reindexes", 25, reindex},
    {"column_changes", 50, alter_columns},  {"table_rebuilds", 40, rebuild_table},
    {"table_copies", 40, copy_table},       {"analyzes", 25, analyze},
    {"sql_vacuums", 30, vacuum_tables},     {"text_optimizes", 40, optimize_texts},
    {"integrity_checks", 40, check_tables}, {"database_copies", 40, copy_database},
    {"cache_pragmas", 25, set_cache_size},  {"migrations", 40, outdate_results},
};

static void change_schema(struct worker *worker)
{
    const struct schema_task *chosen = NULL;
    struct connection *connection;
    uint64_t count = 0;

    for (uint64_t left = sim_scale(1, 10); left && client_goes_on(worker->client); left--)
        if (!sim_await(worker->model, SIM_SECOND)) break;
    for (const struct schema_task *t = tasks; t < tasks + sizeof tasks / sizeof *tasks; t++)
        if (sim_flag(t->name, t->percent) && sim_one_in(++count)) chosen = t;
    connection = chosen && client_goes_on(worker->client) ? worker_connection(worker) : NULL;
    if (!connection) return;
    if (chosen->run(worker->model, connection)) sim_count(chosen->name);
    roll_back(connection);
}

static bool ddl_is_chosen(void)
{
    return sql_is_chosen() && sim_flag("ddl", 70);
}

const struct activity schema_changers = {
    "schema_changers", 1, 1, .needs_writable = true, .is_chosen = ddl_is_chosen,
    .shares_with = &sql_writers, .step = change_schema, .leave = close_worker_connection};
