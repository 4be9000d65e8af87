/* SPDX-License-Identifier: Apache-2.0 */
/* sql_writers.c: commits new versions of a partition, by single statements and by transactions. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/sql_model.h"

enum { SPARE_PARTITIONS = 16 }; /* each of 8 writers can retire one and need another */

struct sql_writer {
    struct sql_model *model;
    struct connection connection;
    struct partition *partition; /* or NULL */
    unsigned number;
    bool is_current;  /* the last version of the chain is the one in the database */
    bool is_durable;  /* by PRAGMA synchronous */
    uint32_t *stamps; /* with the changes of the transaction */
    uint32_t *saved;  /* at its savepoint */
};

/* ---- changes ---- */

enum change_kind { CHANGE_INSERT, CHANGE_UPSERT, CHANGE_REPLACE, CHANGE_UPDATE, CHANGE_DELETE };

struct change {
    enum change_kind kind;
    enum table_number table;
    unsigned first, end; /* rows */
    uint32_t stamp;
    bool must_fail; /* an insert that reaches an existing row */
};

static struct change choose_change(struct sql_writer *w)
{
    const unsigned rows = w->model->row_count;
    struct change c = {(enum change_kind)sim_below(CHANGE_DELETE + 1),
                       choose_table(w->model, 0), .stamp = ++w->model->last_stamp};
    const unsigned size = sim_one_in(3) ? 1 : (unsigned)sim_scale(1, rows);

    if (c.table == TABLE_NOTES) c.table = TABLE_ITEMS;
    const unsigned abilities = sql_tables[c.table].abilities;
    const uint32_t *stamps = w->stamps + stamps_offset(w->model, c.table);

    c.first = (unsigned)sim_below(rows - size + 1);
    c.end = c.first + size;
    if (c.kind == CHANGE_UPSERT && !(abilities & CAN_UPSERT)) c.kind = CHANGE_INSERT;
    if (c.kind == CHANGE_REPLACE && !(abilities & CAN_REPLACE)) c.kind = CHANGE_INSERT;
    if (c.kind != CHANGE_INSERT) return c;
    while (c.first < c.end - 1 && stamps[c.first]) c.first++;
    unsigned end = c.first;

    while (end < c.end && !stamps[end]) end++;
    c.must_fail = end < c.end && (abilities & REJECTS_DUPLICATES) && sim_one_in(4);
    if (c.must_fail) return c;
    if (end == c.first) c.kind = CHANGE_UPDATE;
    else c.end = end;
    return c;
}

static void compose_insert(const struct change *c, struct statement *out)
{
    const struct table *t = &sql_tables[c->table];
    const bool is_single = c->end == c->first + 1;
    struct placeholders with = {is_single ? "?1" : "value", "?3", t->name};
    const char *comma = t->key_columns ? ", " : "";
    char template[SQL_TEXT_MAX];

    (void)snprintf(template, sizeof template, "%s INTO @t(%s%s%s) %s%s%s%s%s",
                   c->kind == CHANGE_REPLACE ? "REPLACE" : "INSERT",
                   t->key_columns ? t->key_columns : "", comma, t->columns,
                   is_single ? "VALUES (" : "SELECT ", t->key_values ? t->key_values : "", comma,
                   t->values, is_single ? ")" : " FROM generate_series(?1, ?2) WHERE true");
    expand(out, &with, template);
    if (c->kind != CHANGE_UPSERT) return;
    with.id = "excluded.id";
    (void)snprintf(template, sizeof template, " ON CONFLICT(%s) DO UPDATE SET (%s) = (%s)",
                   t->key_columns, t->columns, t->values);
    expand(out, &with, template);
}

static void compose(const struct sql_writer *w, const struct change *c, struct statement *out)
{
    const struct table *t = &sql_tables[c->table];
    const struct placeholders with = {t->id, "?3", t->name};
    char template[SQL_TEXT_MAX];

    *out = (struct statement){.params = {first_id(w->number) + c->first,
                                         first_id(w->number) + c->end - 1, c->stamp},
                              .expected_error = c->must_fail ? SDB_CONSTRAINT : SDB_OK};
    if (c->kind < CHANGE_UPDATE) {
        compose_insert(c, out);
        return;
    }
    (void)snprintf(template, sizeof template, "UPDATE @t SET (%s) = (%s)", t->columns, t->values);
    expand(out, &with, c->kind == CHANGE_UPDATE ? template : "DELETE FROM @t");
    expand(out, &with, c->end == c->first + 1 ? " WHERE @i = ?1" : " WHERE @i BETWEEN ?1 AND ?2");
    if (!t->condition) return;
    expand(out, &with, " AND ");
    expand(out, &with, t->condition);
}

/* Returns the number of rows that it changes. */
static int64_t apply(struct sql_writer *w, const struct change *c)
{
    uint32_t *stamps = w->stamps + stamps_offset(w->model, c->table);
    int64_t count = 0;

    for (unsigned row = c->first; row < c->end && !c->must_fail; row++) {
        if (!stamps[row] && c->kind >= CHANGE_UPDATE) continue;
        stamps[row] = c->kind == CHANGE_DELETE ? 0 : c->stamp;
        count++;
    }
    return count;
}

static void check_success(const struct sql_writer *w, const struct statement *statement,
                          int64_t expected_changes)
{
    const int64_t changes = sdb_sql_changes(w->connection.sql);
    const char *name = w->connection.client->name;

    if (statement->expected_error)
        sim_fail("%s: a duplicate key was accepted: %s", name, statement->text);
    if (changes != expected_changes)
        sim_fail("%s: %" PRId64 " rows were changed instead of %" PRId64 ": %s", name, changes,
                 expected_changes, statement->text);
}

/* ---- versions ---- */

static struct table_version *offer(struct sql_writer *w, bool has_fence)
{
    struct table_version *version = sim_allocate(sizeof *version);
    const size_t size = stamps_bytes(w->model);

    if (w->partition->count == SQL_VERSIONS_MAX) sim_fail("a partition has too many versions");
    version->stamps = memcpy(sim_allocate(size), w->stamps, size);
    version->has_fence = has_fence;
    sim_trace("commit version %u of partition %u", w->partition->count, w->number);
    w->partition->chain[w->partition->count++] = version;
    sim_signal(w->model);
    return version;
}

static void take_partition(struct sql_writer *w)
{
    struct sql_model *model = w->model;

    for (w->number = 0; w->number < model->partition_count; w->number++) {
        struct partition *p = &model->partitions[w->number];
        const struct table_version *last = p->chain[p->count - 1];

        if (p->is_retired || sim_process_is_alive(p->writer)) continue;
        p->is_retired = !last->has_fence && !last->confirmed_moment && !last->is_settled;
        if (!p->is_retired) break;
    }
    if (w->number == PARTITIONS_MAX) sim_fail("the model has too many partitions");
    w->partition = &model->partitions[w->number];
    w->partition->writer = sim_process_self();
    w->is_current = w->number == model->partition_count;
    if (!w->is_current) return;
    memset(w->stamps, 0, stamps_bytes(model));
    (void)offer(w, true);
    model->partition_count++;
}

static void release_partition(struct sql_writer *w)
{
    if (w->partition) w->partition->writer = NULL;
    w->partition = NULL;
}

/* Runs the statement that commits w->stamps. */
static sdb_status commit_version(struct sql_writer *w, const struct statement *statement)
{
    struct table_version *version = offer(w, sdb_sql_txn(w->connection.sql) != NULL);
    const uint64_t began = next_moment();
    const sdb_status status = run_statement(&w->connection, statement);

    if (status == SDB_OK) {
        partition_confirm(w->partition, w->partition->count - 1);
        /* A statement that changes nothing has nothing to sync. */
        version->is_durable =
            w->is_durable && (version->has_fence || sdb_sql_changes(w->connection.sql));
        if (version->is_durable) note_durable(began);
        sim_count("SQL commits");
    } else if (is_in_doubt(status)) {
        sim_count("SQL commits in doubt");
        w->is_current = false;
        if (!version->has_fence) release_partition(w);
    } else if (partition_floor(w->partition, next_moment()) == w->partition->count - 1) {
        sim_fail("%s: a commit returned %s, but was visible: %s", w->connection.client->name,
                 sdb_status_name(status), statement->text);
    } else {
        w->partition->count--;
    }
    return status;
}

static bool set_durability(struct sql_writer *w, sdb_durability durability)
{
    w->is_durable = durability == SDB_DURABILITY_FULL;
    return run_sql(&w->connection, "PRAGMA synchronous = %s",
                   w->is_durable ? "FULL" : durability == SDB_DURABILITY_NONE ? "OFF" : "NORMAL") ==
           SDB_OK;
}

static bool write_fence(struct sql_writer *w)
{
    return run_sql(&w->connection, "INSERT INTO fences VALUES (%u, 1) "
                   "ON CONFLICT DO UPDATE SET n = n + 1", w->number) == SDB_OK;
}

/* Finds out which versions in doubt were committed, and keeps the others from coming late. */
static bool resolve_doubts(struct sql_writer *w)
{
    struct sql_snapshot s = {w->model, &w->connection, next_moment()};

    if (!set_durability(w, SDB_DURABILITY_FULL) || run_sql(&w->connection, "BEGIN") != SDB_OK ||
        !read_all_tables(&s) || !write_fence(w) || run_sql(&w->connection, "COMMIT") != SDB_OK)
        return false;
    const uint32_t *stamps = w->partition->chain[s.versions[w->number]]->stamps;
    uint32_t found = partition_floor(w->partition, next_moment());

    /* A read that may lag matches the oldest of equal versions, which may be below the floor. */
    while (found < w->partition->count &&
           memcmp(w->partition->chain[found]->stamps, stamps, stamps_bytes(w->model)) != 0)
        found++;
    if (found == w->partition->count)
        sim_fail("%s: a transaction has overwritten a later commit of partition %u without a "
                 "conflict", w->connection.client->name, w->number);
    w->partition->count = found + 1;
    partition_confirm(w->partition, found);
    w->partition->chain[found]->is_durable = w->partition->chain[found]->has_fence = true;
    return true;
}

/* ---- committing ---- */

static void write_statement(struct sql_writer *w)
{
    const struct change change = choose_change(w);
    const int64_t changes = apply(w, &change);
    struct statement statement;

    compose(w, &change, &statement);
    if (commit_version(w, &statement) == SDB_OK) check_success(w, &statement, changes);
}

/* A statement that fails has changed nothing, so the transaction may go on. */
static bool make_change(struct sql_writer *w)
{
    const struct change change = choose_change(w);
    struct statement statement;
    sdb_status status;

    compose(w, &change, &statement);
    status = run_statement(&w->connection, &statement);
    if (status == SDB_OK) check_success(w, &statement, apply(w, &change));
    return status == SDB_OK ||
           (status != SDB_CONFLICT && sdb_sql_txn(w->connection.sql) && !sim_one_in(4));
}

static bool read_own_writes(struct sql_writer *w, uint64_t moment)
{
    struct sql_snapshot s = {w->model, &w->connection, moment, w->stamps, w->number};

    return run_some_query(&s);
}

static bool change_under_savepoint(struct sql_writer *w, uint64_t moment)
{
    if (run_sql(&w->connection, "SAVEPOINT s") != SDB_OK) return false;
    memcpy(w->saved, w->stamps, stamps_bytes(w->model));
    for (uint64_t left = sim_scale(1, 3); left; left--)
        if (!make_change(w) || (sim_one_in(6) && !read_own_writes(w, moment))) return false;
    if (!sim_one_in(3)) {
        if (run_sql(&w->connection, "ROLLBACK TO s") != SDB_OK) return false;
        memcpy(w->stamps, w->saved, stamps_bytes(w->model));
    }
    return run_sql(&w->connection, "RELEASE s") == SDB_OK;
}

static void write_transaction(struct sql_writer *w)
{
    static const struct statement commit = {"COMMIT"};
    const uint64_t moment = next_moment();
    bool is_ok = run_sql(&w->connection, "BEGIN%s",
                         sim_one_in(5) ? " ISOLATION LEVEL SERIALIZABLE" : "") == SDB_OK;

    for (uint64_t left = sim_scale(1, 6); is_ok && left; left--) {
        is_ok = sim_one_in(6) ? change_under_savepoint(w, moment) : make_change(w);
        if (is_ok && sim_one_in(8)) is_ok = read_own_writes(w, moment);
        if (sim_one_in(30)) client_sleep(w->connection.client, sim_scale(SIM_MS, SIM_SECOND));
    }
    if (is_ok && !sim_one_in(20) && write_fence(w)) (void)commit_version(w, &commit);
}

static void write_version(struct sql_writer *w)
{
    const sdb_durability usual = usual_durability();

    if (!w->is_current) w->is_current = resolve_doubts(w);
    if (!w->is_current ||
        !set_durability(w, sim_one_in(8) ? SDB_DURABILITY_FULL : usual))
        return;
    memcpy(w->stamps, w->partition->chain[w->partition->count - 1]->stamps, stamps_bytes(w->model));
    if (w->model->partition_count + SPARE_PARTITIONS < PARTITIONS_MAX && sim_one_in(2))
        write_statement(w);
    else
        write_transaction(w);
}

static void write_tables(struct worker *worker)
{
    struct sql_writer *w = worker->state;

    if (!w) {
        w = worker->state = sim_allocate(sizeof *w);
        *w = (struct sql_writer){worker->model, {worker->client}};
        w->stamps = sim_allocate(stamps_bytes(w->model));
        w->saved = sim_allocate(stamps_bytes(w->model));
    }
    if (sim_one_in(50)) connection_close(&w->connection);
    if (!connect_to_tables(&w->connection)) return;
    if (!w->partition) take_partition(w);
    write_version(w);
    roll_back(&w->connection);
    if (!client_leads(worker->client)) release_partition(w);
}

static void leave_partition(struct worker *worker)
{
    struct sql_writer *w = worker->state;

    if (!w) return;
    connection_close(&w->connection);
    release_partition(w);
}

const struct activity sql_writers = {
    "sql_writers", 1, 2, .writes = true, .needs_writable = true, .is_chosen = sql_is_chosen,
    .create = create_sql_model, .step = write_tables, .leave = leave_partition,
    .verify = verify_tables, .lose_power = partitions_lose_power};
