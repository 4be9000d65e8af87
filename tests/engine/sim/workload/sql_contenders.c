/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_contenders.c: autocommit statements that compete for the same few rows.
 *
 * They conflict and are retried. An increment must be applied exactly once, a unique key must stay
 * unique, a child must not outlive its parent, and AUTOINCREMENT must not give out an id twice.
 *
 * Explicit transactions add rows with automatic rowids, which refer to a parent by a deferred key
 * and in another spelling, while others delete that parent. No orphan may commit.
 */
#include <inttypes.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/sql_model.h"

enum { PARENTS = 3, RECORDS_MAX = 8192 };

struct contention {
    int64_t increments_offered; /* without those that are known to have failed */
    unsigned increment_count, ticket_count;
    uint64_t increment_moments[RECORDS_MAX]; /* when each was acknowledged */
    int64_t tickets[RECORDS_MAX];
};

/* All commits are durable, so that power loss takes nothing back. */
static bool connect_durably(struct connection *c)
{
    const sdb_sql_options options = connection_options(c->client);

    if (c->sql) return true;
    if (connection_open(c, &options) && run_sql(c, "PRAGMA foreign_keys = ON") == SDB_OK &&
        run_sql(c, "PRAGMA synchronous = FULL") == SDB_OK)
        return true;
    connection_close(c);
    return false;
}

static bool check_invariants(const struct contention *model, struct connection *c, uint64_t moment)
{
    int64_t total, violations, floor = 0;

    moment = current_moment(moment);
    while (floor < model->increment_count && model->increment_moments[floor] < moment) floor++;
    if (!query_integer(c, &total, "SELECT n FROM tally")) return false;
    if (total < floor || total > model->increments_offered)
        sim_fail("%s: the tally is %" PRId64 ", not from %" PRId64 " to %" PRId64, c->client->name,
                 total, floor, model->increments_offered);
    if (!query_integer(c, &violations,
                       "SELECT count(*) - count(DISTINCT name) FROM parents NOT INDEXED"))
        return false;
    if (violations) sim_fail("%s: a unique column has duplicates", c->client->name);
    if (!query_integer(c, &violations, "SELECT count(*) FROM children "
                                       "WHERE parent NOT IN (SELECT id FROM parents)"))
        return false;
    if (violations) sim_fail("%s: a child has no parent", c->client->name);
    if (!query_integer(c, &violations, "SELECT count(*) FROM remarks "
                                       "WHERE parent + 0 NOT IN (SELECT id FROM parents)"))
        return false;
    if (violations) sim_fail("%s: a remark has no parent", c->client->name);
    return true;
}

static void increment(struct contention *model, struct connection *c)
{
    sdb_status status;

    model->increments_offered++;
    status = run_sql(c, "UPDATE tally SET n = n + 1");
    if (status == SDB_OK) model->increment_moments[model->increment_count++] = next_moment();
    else if (!is_in_doubt(status)) model->increments_offered--;
}

static void add_child(struct contention *model, struct connection *c)
{
    if (run_sql(c, "INSERT INTO children(parent) SELECT id FROM parents WHERE name = 'p%u'",
                (unsigned)sim_below(PARENTS)) != SDB_OK || !sdb_sql_changes(c->sql))
        return;
    const int64_t id = sdb_sql_last_rowid(c->sql);

    for (unsigned i = 0; i < model->ticket_count; i++)
        if (model->tickets[i] == id)
            sim_fail("%s: AUTOINCREMENT has given out %" PRId64 " twice", c->client->name, id);
    model->tickets[model->ticket_count++] = id;
}

/* The parent's id was read earlier, so only the foreign key protects the remarks. */
static void add_remarks(struct connection *c, unsigned parent)
{
    const struct statement commit = {"COMMIT", .expected_error = SDB_CONSTRAINT};
    int64_t id;

    if (query_integer(c, &id, "SELECT coalesce(max(id), 0) FROM parents WHERE name = 'p%u'",
                      parent) &&
        run_sql(c, "BEGIN") == SDB_OK &&
        run_sql(c, "INSERT INTO remarks VALUES ('%s%" PRId64 "')", sim_below(2) ? "0" : "", id) ==
            SDB_OK &&
        run_sql(c, "INSERT INTO remarks VALUES ('%" PRId64 ".0')", id) == SDB_OK)
        (void)run_statement(c, &commit);
    if (c->sql) roll_back(c);
}

static void contend(struct worker *worker)
{
    struct contention *model = worker->model;
    struct connection *c = worker->state;
    const unsigned parent = (unsigned)sim_below(PARENTS);

    if (!c) {
        c = worker->state = sim_allocate(sizeof *c);
        c->client = worker->client;
    }
    if (model->increments_offered + model->ticket_count + CLIENTS_MAX >= RECORDS_MAX)
        sim_fail("the model has too many records");
    if (!connect_durably(c)) return;
    switch (sim_below(10)) {
    case 0: (void)check_invariants(model, c, next_moment()); break;
    case 1: (void)run_sql(c, "DELETE FROM parents WHERE name = 'p%u'", parent); break;
    case 2:
    case 3: (void)run_sql(c, "INSERT OR IGNORE INTO parents(name) VALUES ('p%u')", parent); break;
    case 4:
    case 5: add_child(model, c); break;
    case 6:
    case 7: add_remarks(c, parent); break;
    default: increment(model, c);
    }
}

static bool verify_contention(void *model, struct client *client, uint64_t moment)
{
    struct connection c = {client};
    const bool is_ok = connect_durably(&c) && check_invariants(model, &c, moment);

    connection_close(&c);
    return is_ok;
}

static void *create_contention(struct client *client)
{
    sdb_sql *sql;

    REQUIRE(sdb_sql_open(client->db, NULL, &sql));
    REQUIRE(sdb_sql_exec(sql,
                         "BEGIN; CREATE TABLE tally(n); INSERT INTO tally VALUES (0);"
                         "CREATE TABLE parents(id INTEGER PRIMARY KEY, name TEXT UNIQUE);"
                         "CREATE TABLE children(id INTEGER PRIMARY KEY AUTOINCREMENT,"
                         "  parent INT REFERENCES parents ON DELETE CASCADE);"
                         "CREATE TABLE remarks(parent TEXT REFERENCES parents ON DELETE CASCADE"
                         "  DEFERRABLE INITIALLY DEFERRED);"
                         "CREATE INDEX remarks_parent ON remarks(parent);"
                         "CREATE INDEX children_parent ON children(parent); COMMIT",
                         NULL, NULL));
    sdb_sql_close(sql);
    return sim_allocate(sizeof(struct contention));
}

const struct activity sql_contenders = {
    "sql_contenders", 0, 1, .writes = true, .needs_writable = true, .is_chosen = sql_is_chosen,
    .create = create_contention, .step = contend, .leave = close_worker_connection,
    .verify = verify_contention};
