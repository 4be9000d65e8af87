/* SPDX-License-Identifier: Apache-2.0 */
/*
 * attached_writers.c: transactions over the main database and two attached files.
 *
 * In each of a few lanes, every file has a row for every file, itself included. A transaction
 * chooses a lane and some files, and writes its number to the rows that those have for each other.
 * So the row of file A for B must equal that of B for A, once no commit is half applied.
 *
 * A reader can fall between the commits of two files. But a transaction that has read two rows and
 * then commits changes to both cannot have done so, and what it read is checked after its commit.
 */
#include <inttypes.h>
#include <sdb/prepared.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/sql_connection.h"

enum { FILES = 3, ALL_FILES = (1 << FILES) - 1, LANES = 3, TRANSFERS_MAX = 4096 };

static const char *const schemas[FILES] = {"main", "near", "far"};
/* A decision file is found by a relative name in the same folder, and else by its full path. */
static const char *const paths[FILES] = {DATABASE_PATH, "/data/near", "/var/tmp/far"};

struct transfer {
    unsigned lane, files;  /* a bit for each file */
    uint64_t acked_moment; /* or 0 */
    bool is_refused;
};

struct transfers {
    unsigned count; /* number 0 stands for the rows as they were created */
    struct transfer items[TRANSFERS_MAX];
};

/* ---- connections ---- */

static sdb_status open_attached(void *context, const char *path, sdb_db **out_db)
{
    const sdb_options options = world_options(world->is_shared ? SDB_OPEN_SHARED : 0);

    (void)context;
    return sdb_open(path, &options, out_db);
}

static void close_attached(void *client, sdb_db *db)
{
    (void)CALL(client, sdb_close(db));
}

static bool attach_files(struct connection *c)
{
    sdb_sql_options options = connection_options(c->client);

    if (c->sql) return true;
    options.attach = open_attached;
    options.detach = close_attached;
    options.context = c->client;
    if (!connection_open(c, &options)) return false;
    /* The order of attaching decides which file the decision file is beside. */
    for (unsigned i = 0, file = 1 + (unsigned)sim_below(2); i < FILES - 1; i++, file = 3 - file) {
        if (run_sql(c, "ATTACH '%s' AS %s", paths[file], schemas[file]) == SDB_OK) continue;
        connection_close(c);
        return false;
    }
    return true;
}

/* ---- reading ---- */

static bool writes_row(const struct transfer *t, unsigned lane, unsigned file, unsigned peer)
{
    return t->lane == lane && (t->files >> file & 1) && (t->files >> peer & 1);
}

/* The numbers of a row only grow, because a transaction takes its number after it has read it. */
static bool read_row(const struct transfers *model, struct connection *c, uint64_t moment,
                     unsigned lane, unsigned file, unsigned peer, int64_t *out_number)
{
    if (!query_integer(c, out_number, "SELECT number FROM %s.ledger WHERE lane = %u AND peer = %u",
                       schemas[file], lane, peer))
        return false;
    const int64_t number = *out_number;

    if (number < 0 || number >= model->count ||
        (number && (!writes_row(&model->items[number], lane, file, peer) ||
                    model->items[number].is_refused)))
        sim_fail("%s: %s shows transaction %" PRId64 ", which was refused or wrote other rows",
                 c->client->name, schemas[file], number);
    for (int64_t later = number + 1; later < model->count; later++) {
        const struct transfer *t = &model->items[later];

        if (writes_row(t, lane, file, peer) && t->acked_moment && t->acked_moment < moment)
            sim_fail("%s: %s shows transaction %" PRId64 ", but %" PRId64 " was acknowledged",
                     c->client->name, schemas[file], number, later);
    }
    return true;
}

static bool read_rows(const struct transfers *model, struct connection *c, uint64_t moment,
                      const struct transfer *t, int64_t out_numbers[FILES][FILES])
{
    for (unsigned file = 0; file < FILES; file++)
        for (unsigned peer = 0; peer < FILES; peer++)
            if (writes_row(t, t->lane, file, peer) &&
                !read_row(model, c, moment, t->lane, file, peer, &out_numbers[file][peer]))
                return false;
    return true;
}

static void check_atomicity(const struct connection *c, int64_t numbers[FILES][FILES])
{
    for (unsigned file = 0; file < FILES; file++)
        for (unsigned peer = 0; peer < file; peer++)
            if (numbers[file][peer] != numbers[peer][file])
                sim_fail("%s: a transaction was committed in part: %s has %" PRId64 ", %s has %"
                         PRId64, c->client->name, schemas[file], numbers[file][peer], schemas[peer],
                         numbers[peer][file]);
}

/* ---- writing ---- */

/*
 * A commit over several files is durable unless all have synchronous = OFF, and then it is atomic
 * only across the crash of a process. A commit in one file is durable only with FULL.
 */
static bool choose_synchronous(struct connection *c, unsigned files)
{
    const bool is_single = !(files & (files - 1));
    bool needs_sync = world->loses_power;

    for (unsigned file = 0; file < FILES; file++) {
        if (!(files >> file & 1)) continue;
        const bool is_last = !(files >> file >> 1);
        const bool syncs = (needs_sync && is_last) || sim_one_in(3);

        if (run_sql(c, "PRAGMA %s.synchronous = %s", schemas[file],
                    !syncs ? "OFF" : is_single || sim_one_in(2) ? "FULL" : "NORMAL") != SDB_OK)
            return false;
        needs_sync &= !syncs;
    }
    return true;
}

static bool write_rows(struct connection *c, const struct transfer *t, unsigned number)
{
    for (unsigned file = 0; file < FILES; file++)
        if ((t->files >> file & 1) &&
            run_sql(c, "UPDATE %s.ledger SET number = %u, padding = '" SECRET_TEXT "' || "
                    "hex(zeroblob(%u)) WHERE lane = %u AND %u >> peer & 1", schemas[file], number,
                    (unsigned)sim_scale(1, 4000), t->lane, t->files) != SDB_OK)
            return false;
    return true;
}

static sdb_status transfer(struct transfers *model, struct connection *c, struct transfer plan)
{
    const uint64_t moment = next_moment();
    int64_t numbers[FILES][FILES] = {{0}};
    sdb_status status;

    if (!choose_synchronous(c, plan.files) || run_sql(c, "BEGIN") != SDB_OK ||
        !read_rows(model, c, moment, &plan, numbers))
        return SDB_CANCELLED;
    if (model->count == TRANSFERS_MAX) sim_fail("the model has too many transactions");
    const unsigned number = model->count++;
    struct transfer *t = &model->items[number];

    *t = plan;
    t->is_refused = true;
    if (!write_rows(c, t, number)) return SDB_CANCELLED;
    t->is_refused = false;
    status = run_sql(c, "COMMIT");
    t->is_refused = status != SDB_OK && !is_in_doubt(status);
    if (status != SDB_OK) return status;
    t->acked_moment = next_moment();
    check_atomicity(c, numbers);
    sim_count("attached commits");
    return SDB_OK;
}

static void write_files(struct worker *worker)
{
    const struct transfer plan = {(unsigned)sim_below(LANES),
                                  sim_one_in(3) ? ALL_FILES : 1 + (unsigned)sim_below(ALL_FILES)};
    struct connection *c = worker->state;

    if (!c) {
        c = worker->state = sim_allocate(sizeof *c);
        c->client = worker->client;
    }
    if (!attach_files(c)) {
        client_sleep(c->client, 100 * SIM_MS);
        return;
    }
    const sdb_status status = transfer(worker->model, c, plan);

    if (is_in_doubt(status)) sim_count("attached commits in doubt");
    roll_back(c);
    /* Closing hands the attached files to another owner. */
    if (sim_one_in(status == SDB_OK || status == SDB_CONFLICT ? 25 : 3)) connection_close(c);
}

static void detach_files(struct worker *worker)
{
    if (worker->state) connection_close(worker->state);
}

/* ---- before and after ---- */

static void *create_ledgers(struct client *client)
{
    struct transfers *model = sim_allocate(sizeof *model);
    struct connection c = {client};
    bool is_ok = attach_files(&c);

    for (unsigned file = 0; is_ok && file < FILES; file++)
        is_ok = run_sql(&c, "CREATE TABLE %s.ledger(lane, peer, number, padding, "
                        "PRIMARY KEY(lane, peer)) %s", schemas[file],
                        file == 1 && keyspace_is_lsm("ledger") ? "ENGINE = LSM" : "") == SDB_OK &&
                run_sql(&c, "INSERT INTO %s.ledger SELECT value / %d, value %% %d, 0, NULL "
                        "FROM generate_series(0, %d)", schemas[file], FILES, FILES,
                        LANES * FILES - 1) == SDB_OK;
    if (!is_ok) sim_fail("without any fault, the files cannot be created: %s", sdb_errmsg());
    connection_close(&c);
    model->count = 1;
    return model;
}

/* A copy has only the main database. */
static bool verify_ledger(void *model, struct client *client, uint64_t moment)
{
    const sdb_sql_options options = connection_options(client);
    struct connection c = {client};
    bool is_ok = connection_open(&c, &options);
    int64_t number;

    for (unsigned row = 0; is_ok && row < LANES * FILES; row++)
        is_ok = read_row(model, &c, moment, row / FILES, 0, row % FILES, &number);
    connection_close(&c);
    return is_ok;
}

/* A prepared transaction of another activity locks every key if its read set has overflowed. */
static void abort_those_of_others(struct client *client)
{
    sdb_prepared_info info = {.size = sizeof info};
    char after[sizeof info.id] = "";

    while (CALL(client, sdb_prepared_next(client->db, *after ? after : NULL, &info)) == SDB_OK) {
        memcpy(after, info.id, sizeof after);
        if (strncmp(after, "sdb-", 4) != 0) REQUIRE(sdb_prepared_abort(client->db, after));
    }
}

/* Opening the files must finish every transaction that was left, and release its locks. */
static void conclude_ledgers(void *model, struct client *client)
{
    struct connection c = {client};

    abort_those_of_others(client);
    for (unsigned lane = 0; lane < LANES; lane++)
        if (!attach_files(&c) || transfer(model, &c, (struct transfer){lane, ALL_FILES}) != SDB_OK)
            sim_fail("without any fault, the attached files cannot be written: %s", sdb_errmsg());
    for (unsigned file = 1; file < FILES; file++) {
        struct client attached = {.name = "an attached file"};

        (void)sdb_sql_database(c.sql, file + 1, &attached.db);
        check_structure(&attached);
    }
    connection_close(&c);
}

/* A crash can separate a replicated database from the files that it commits with. */
static bool attaching_is_chosen(void)
{
    return world->topology == TOPOLOGY_ONE_FILE && !world->skips_log &&
           sim_flag("attached_files", 33);
}

const struct activity attached_writers = {
    "attached_writers", 1, 1, .writes = true, .needs_writable = true,
    .is_chosen = attaching_is_chosen, .create = create_ledgers, .step = write_files,
    .leave = detach_files, .verify = verify_ledger, .conclude = conclude_ledgers};
