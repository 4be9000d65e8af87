/* SPDX-License-Identifier: Apache-2.0 */
/* administrators.c: maintenance beside the other activities. Each copy is verified. */
#include <inttypes.h>
#include <sdb/backup.h>
#include <sdb/monitor.h>
#include <sdb/prepared.h>
#include <stdio.h>
#include <string.h>

#include "index/kv/core/cache_size.h"
#include "index/kv/core/erasure.h"
#include "sql-lite-frontend/api/clean_backup.h"
#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/range_model.h"

struct task {
    const char *name; /* of its knob and its counter */
    bool needs_writable;
    bool (*run)(struct worker *worker);
};

static bool back_up_with(struct worker *worker,
                         sdb_status (*backup)(sdb_db *, const char *, sdb_progress_fn, void *))
{
    const uint64_t moment = next_moment();
    char path[40];
    bool is_ok;

    (void)snprintf(path, sizeof path, "/backup/copy%" PRIu64, ++world->last_name);
    is_ok = SUCCEEDS(worker->client, backup(worker->client->db, path, NULL, NULL)) &&
            verify_file("a backup", path, sim_one_in(2) ? SDB_OPEN_READONLY : 0, moment);
    sim_machine_remove(sim_machine_self(), path);
    return is_ok;
}

static bool back_up(struct worker *worker)
{
    return back_up_with(worker, sdb_backup);
}

/* If an archive could not roll the copy forward, it is made as by VACUUM INTO instead. */
static sdb_status write_clean_backup(sdb_db *db, const char *path, sdb_progress_fn progress,
                                     void *context)
{
    sdb_status status = sdb_backup_clean(db, path, progress, context);

    if (status != SDB_INVALID || !strstr(sdb_errmsg(), "rolled forward")) return status;
    status = sdb__backup_clean(db, true, path, progress, context);
    return status == SDB_END ? SDB_OK : status;
}

static bool back_up_clean(struct worker *worker)
{
    return back_up_with(worker, write_clean_backup);
}

/* After a failed update, the backup must still have what it had. */
static bool back_up_incrementally(struct worker *worker)
{
    struct client *client = worker->client;
    uint64_t moment = 0;
    char path[40];
    bool is_ok;

    (void)snprintf(path, sizeof path, "/backup/copy%" PRIu64, ++world->last_name);
    for (unsigned i = 0; i < 3; i++) {
        const uint64_t begun = next_moment();

        if (!SUCCEEDS(client, sdb_backup_incremental(client->db, path, NULL, NULL, NULL))) break;
        moment = begun;
        client_sleep(client, sim_scale(SIM_MS, SIM_SECOND));
    }
    is_ok = moment && verify_file("an incremental backup", path, SDB_OPEN_READONLY, moment);
    sim_machine_remove(sim_machine_self(), path);
    return is_ok;
}

static bool keep_named_snapshot(struct worker *worker)
{
    struct client *client = worker->client;
    struct client copy = {.name = "a named snapshot", .is_readonly = true,
                          .made_from_ms = sim_unix_ms()};
    const uint64_t moment = next_moment();
    char name[24];

    (void)snprintf(name, sizeof name, "s%" PRIu64, ++world->last_name);
    if (CALL(client, sdb_snapshot_make(client->db, name)) != SDB_OK) return false;
    copy.made_until_ms = sim_unix_ms();
    note_durable(moment);
    client_sleep(client, sim_scale(SIM_MS, 3 * SIM_SECOND));
    if (SUCCEEDS(client, sdb_snapshot_open(client->db, name, &copy.db)))
        (void)verify_and_close(&copy, moment);
    return CALL(client, sdb_snapshot_drop(client->db, name)) == SDB_OK;
}

static bool make_durable(struct worker *worker)
{
    const uint64_t moment = next_moment();
    struct client *client = worker->client;
    const bool is_ok = client->is_readonly || sim_one_in(2)
                           ? SUCCEEDS(client, sdb_sync(client->db))
                           : SUCCEEDS(client, sdb_checkpoint(client->db));

    if (is_ok && (!client->is_readonly || world->topology == TOPOLOGY_ONE_FILE))
        note_durable(moment);
    return is_ok;
}

static bool vacuum(struct worker *worker)
{
    const unsigned flags = sim_one_in(3) ? SDB_VACUUM_HOLES : 0;
    const sdb_status status = sdb_vacuum(worker->client->db, flags, NULL, NULL);

    if (status == SDB_CORRUPT && (world->faults & FAULT_DISK)) return false; /* unreadable data */
    return succeeds(worker->client, "sdb_vacuum", status);
}

static bool vacuum_and_erase(struct worker *worker)
{
    enum erasure_delay delay = DELAY_NONE;
    const sdb_status status = sdb__vacuum_and_erase(worker->client->db, NULL, NULL, &delay);

    if (status == SDB_CORRUPT && (world->faults & FAULT_DISK)) return false;
    return succeeds(worker->client, "sdb__vacuum_and_erase", status);
}

static bool tend_keyspace(struct worker *worker)
{
    struct client *client = worker->client;
    const char *name = range_space_name(worker->model, (unsigned)sim_below(SPACES_MAX));
    sdb_keyspace *keyspace = find_keyspace(client, name);
    sdb_keyspace_stats stats = {.size = sizeof stats};

    if (!keyspace || !SUCCEEDS(client, sdb_keyspace_stat(keyspace, &stats))) return false;
    if (stats.compression == SDB_COMPRESSION_ZSTD && stats.dictionaries < 4 && !erases_secrets() &&
        sim_one_in(2))
        return CALL(client,
                    sdb_keyspace_train(keyspace, 1024, sim_one_in(2) ? SDB_TRAIN_REWRITE : 0, NULL,
                                       NULL, NULL)) >= 0;
    if (stats.engine != SDB_ENGINE_BTREE && sim_one_in(3))
        return SUCCEEDS(
            client, sdb_keyspace_set_engine(keyspace, (sdb_engine)(SDB_ENGINE_LSM + sim_below(3))));
    return SUCCEEDS(client, sdb_compact(keyspace, sim_one_in(2) ? SDB_COMPACT_DUE : 0, NULL, NULL));
}

static bool expire(struct worker *worker)
{
    return SUCCEEDS(worker->client, sdb_expire(worker->client->db, sim_below(100), NULL));
}

static bool check(struct worker *worker)
{
    check_structure(worker->client);
    return true;
}

static int check_reader_order(void *last_commit, const sdb_open_reader *reader)
{
    if (reader->commit < *(uint64_t *)last_commit) sim_fail("the readers are out of order");
    *(uint64_t *)last_commit = reader->commit;
    return 0;
}

/* These have no exact answer, but they read state that other threads change. */
static bool survey(struct worker *worker)
{
    struct client *client = worker->client;
    sdb_keyspace *keyspace = find_keyspace(client, range_space_name(worker->model, 0));
    sdb_prepared_info prepared = {.size = sizeof prepared};
    sdb_level level = {.size = sizeof level};
    sdb_stats stats = {.size = sizeof stats};
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    uint64_t count;

    return keyspace && SUCCEEDS(client, sdb_stat(client->db, &stats)) &&
           SUCCEEDS(client, sdb_count_approx(keyspace, NULL, &count)) &&
           SUCCEEDS(client, sdb_size_approx(keyspace, NULL, &count)) &&
           SUCCEEDS(client, sdb_readers_list(client->db, check_reader_order, &(uint64_t){0})) &&
           SUCCEEDS(client, sdb_keyspace_next(client->db, NULL, name)) &&
           CALL(client, sdb_keyspace_level(keyspace, (unsigned)sim_below(3), &level)) >= 0 &&
           CALL(client, sdb_prepared_next(client->db, NULL, &prepared)) >= 0;
}

/* Far below what SQL can ask for, so that the small databases here lose pages. */
static bool resize_cache(struct worker *worker)
{
    if (sim_one_in(4)) sdb__cache_release(worker->client->db);
    else sdb__cache_resize(worker->client->db, sim_scale(64 << 10, 8 << 20));
    return true;
}

static const struct task tasks[] = {
    {"backups", false, back_up},         {"named_snapshots", true, keep_named_snapshot},
    {"syncs", false, make_durable},      {"vacuums", true, vacuum},
    {"compactions", true, tend_keyspace}, {"expiry_rounds", true, expire},
    {"checks", false, check},            {"surveys", false, survey},
    {"incremental_backups", false, back_up_incrementally},
    {"cache_resizes", false, resize_cache},
    {"clean_backups", false, back_up_clean},
    {"erasing_vacuums", true, vacuum_and_erase},
};

static void administer(struct worker *worker)
{
    const uint64_t due = world->steps + sim_scale(1, 60);
    const uint64_t due_ns = sim_now_ns() + sim_scale(10 * SIM_MS, 2 * SIM_SECOND);
    const struct task *chosen = NULL;
    uint64_t count = 0;

    while (client_goes_on(worker->client) && world->steps < due && sim_now_ns() < due_ns)
        (void)sim_await(&world->steps, due_ns - sim_now_ns());
    for (const struct task *t = tasks; t < tasks + sizeof tasks / sizeof *tasks; t++)
        if (sim_flag(t->name, 50) && !(t->needs_writable && worker->client->is_readonly) &&
            sim_one_in(++count))
            chosen = t;
    if (!chosen || !client_goes_on(worker->client)) return;
    sim_trace("task: %s", chosen->name);
    if (chosen->run(worker)) sim_count(chosen->name);
}

const struct activity administrators = {"administrators", 0, 1, .shares_with = &range_writers,
                                        .step = administer};
