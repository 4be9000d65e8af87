/* SPDX-License-Identifier: Apache-2.0 */
/*
 * one_file.c: the topology in which one or more processes have the same file open.
 *
 * Clients come and go while faults are injected. A client whose handle has become unusable may keep
 * it open for good. When the faults end, every other client and a new one must be able to commit.
 * Last, the file and all that can be recovered or restored from it are verified.
 */
#include <sdb/recover.h>
#include <stdio.h>
#include <string.h>

#include "tests/engine/sim/workload/nemesis.h"
#include "tests/engine/sim/workload/unshared.h"

#define BASE_BACKUP_PATH "/backup/base"

struct launch {
    struct world *world;
    struct participant *participant;
    bool is_readonly;
};

/* After the creator, a writer may leave it to the file to remember the archive. */
static bool relies_on_remembered_archive(void)
{
    return world->has_base_backup && sim_flag("remembered_archive", 50);
}

static sdb_status open_client(struct client *client, unsigned flags)
{
    sdb_options options;

    if (world->is_shared) flags |= SDB_OPEN_SHARED;
    if (client->is_readonly) flags |= SDB_OPEN_READONLY;
    else if (world->is_shared && sim_flag("take_turns", 25)) flags |= SDB_OPEN_TAKE_TURNS;
    if (world->skips_log && !sim_one_in(4)) flags |= SDB_OPEN_NO_LOG;
    options = world_options(flags);
    if (world->has_archive && !client->is_readonly && !relies_on_remembered_archive())
        options.archive_folder = ARCHIVE_PATH;
    return CALL(client, sdb_open(DATABASE_PATH, &options, &client->db));
}

/* ---- clients ---- */

static bool can_use(struct client *client)
{
    sdb_keyspace *keyspace = find_keyspace(client, PROBE_KEYSPACE);

    if (!keyspace) return false;
    if (client->is_readonly) return verify_models(client, next_moment());
    /* A transaction that has stayed prepared locks every key if its read set overflowed. */
    return SUCCEEDS(client, sdb_put(NULL, keyspace, slice_of("k", 1), slice_of("v", 1))) ||
           is_locked_by_prepared();
}

static void probe(struct client *client)
{
    const uint64_t end_ns = sim_now_ns() + RECOVERY_NS;

    while (!client->is_unusable && !can_use(client)) {
        if (sim_now_ns() > end_ns)
            sim_fail("%s cannot use the database although the faults have ended: %s", client->name,
                     sdb_errmsg());
        sim_sleep(SIM_SECOND);
    }
}

/* A process that could not start a thread opens the file unshared, and would lock others out. */
static bool close_if_unshared(struct client *client)
{
    if (!has_opened_unshared(client->db)) return false;
    close_client(client);
    client->db = NULL;
    return true;
}

/* Only a handle that names the archive can take over from a failed owner that stays open. */
static bool stays_open(const struct client *client)
{
    if (!client->is_unusable) return world->phase == PHASE_PROBE;
    return !relies_on_remembered_archive() &&
           (world->phase == PHASE_PROBE || (world->is_shared && sim_one_in(3)));
}

static void *run_client(void *context)
{
    const struct launch *launch = context;
    struct participant *self = launch->participant;
    struct client *client = &self->client;
    unsigned flags = SDB_OPEN_MUST_EXIST;

    world_enter(launch->world);
    sim_progress();
    *client =
        (struct client){.name = self->name, .is_readonly = launch->is_readonly, .is_live = true};
    if (world->is_shared && !client->is_readonly && sim_flag("become_owner", 15) && sim_one_in(2)) {
        flags |= SDB_OPEN_BECOME_OWNER;
        world->faults |= FAULT_PROCESS;
    }
    if (world->is_lazy) {
        flags |= SDB_OPEN_LAZY;
        if (!sim_one_in(4)) client->reading_ns = sim_scale(SIM_MS, 2 * SIM_SECOND);
        if (sim_flag("brief_writers", 60)) client->writes_left = (unsigned)sim_scale(1, 50);
    }
    if (open_client(client, flags) == SDB_OK && !close_if_unshared(client)) {
        const bool was_lazy = is_lazy_reader(client->db);

        client_work(client);
        if (was_lazy)
            sim_count(is_lazy_reader(client->db) ? "lazy handles that were not promoted"
                                                 : "promoted lazy handles");
    }
    if (client->db && !close_if_unshared(client)) {
        if (world->phase == PHASE_PROBE) {
            probe(client);
            require_progress(client);
        }
        self->is_idle = true;
        if (client->is_unusable) sim_count("unusable handles");
        if (stays_open(client))
            for (; world->phase != PHASE_END; sim_progress()) sim_sleep(100 * SIM_MS);
        close_client(client);
    }
    check_for_leaks();
    return NULL;
}

static void start_client(struct participant *participant, unsigned number)
{
    struct launch *launch = sim_allocate(sizeof *launch);

    *launch = (struct launch){world, participant, number == 2 && sim_flag("read_only_client", 40)};
    participant->process =
        sim_process_start(participant->name, DATABASE_MACHINE, run_client, launch);
}

/* ---- the steps before and after, each in a process without faults ---- */

static void *create_database(void *shared)
{
    struct client client = {.name = "the creator", .is_live = true};

    world_enter(shared);
    REQUIRE(open_client(&client, 0));
    create_keyspace(&client, PROBE_KEYSPACE);
    create_models(&client);
    if (world->has_archive) REQUIRE(sdb_backup(client.db, BASE_BACKUP_PATH, NULL, NULL));
    world->has_base_backup = world->has_archive;
    REQUIRE(sdb_close(client.db));
    note_durable(next_moment());
    return NULL;
}

static void *run_newcomer(void *shared)
{
    struct client client = {.name = "a new process", .is_live = true};
    const uint64_t end_ns = sim_now_ns() + RECOVERY_NS;

    world_enter(shared);
    sim_progress();
    while (open_client(&client, SDB_OPEN_MUST_EXIST) != SDB_OK) {
        if (sim_now_ns() > end_ns)
            sim_fail("a new process cannot open the database although the faults have ended: %s",
                     sdb_errmsg());
        sim_sleep(SIM_SECOND);
    }
    probe(&client);
    if (client.is_unusable) sim_fail("a new process has lost its handle: %s", sdb_errmsg());
    close_client(&client);
    return NULL;
}

static void note_finding(void *context, const sdb_finding *finding)
{
    (void)context;
    if (finding->type == SDB_FINDING_LOST || finding->type == SDB_FINDING_UNCERTAIN)
        sim_fail("sdb_recover finds damage in a sound file: %s", finding->message);
}

/* A power loss can tear the superblock that is being written; the next checkpoint replaces it. */
static void note_damage(void *has_torn_superblock, const char *problem)
{
    if (!world->loses_power || !strstr(problem, "the database opens from the other copy"))
        sim_fail("sdb_check_file finds damage in a sound file: %s", problem);
    *(bool *)has_torn_superblock = true;
}

static void check_file(const sdb_options *options)
{
    bool has_torn_superblock = false;
    const sdb_status status =
        sdb_check_file(DATABASE_PATH, options, note_damage, NULL, &has_torn_superblock, NULL);

    if (status != SDB_CORRUPT || !has_torn_superblock) REQUIRE(status);
}

static void require_verified(bool is_verified)
{
    if (!is_verified) sim_fail("without any fault, a database cannot be read: %s", sdb_errmsg());
}

static void *verify_database(void *shared)
{
    struct client client = {.name = "the final database", .is_live = true};

    world_enter(shared);
    sim_progress();
    world->faults = 0;
    const sdb_options options = world_options(0);
    const sdb_restore_options restore = {sizeof restore, ARCHIVE_PATH, .cache_bytes = 1 << 20,
                                         .encryption_key = options.encryption_key};

    if (sim_flag("final_check_file", 30)) check_file(&options);
    if (sim_flag("final_read_only", 40))
        require_verified(verify_file("a read-only handle", DATABASE_PATH, SDB_OPEN_READONLY,
                                     next_moment()));
    if (sim_flag("final_recover", 25)) {
        REQUIRE(sdb_recover(DATABASE_PATH, "/backup/recovered", &options, note_finding, NULL, NULL,
                            NULL));
        require_verified(verify_file("sdb_recover's copy", "/backup/recovered", 0, next_moment()));
    }
    REQUIRE(open_client(&client, SDB_OPEN_MUST_EXIST));
    conclude_models(&client);
    require_verified(verify_and_close(&client, next_moment()));
    if (world->has_archive) {
        REQUIRE(sdb_restore(BASE_BACKUP_PATH, "/backup/restored", &restore, NULL));
        require_verified(verify_file("sdb_restore's copy", "/backup/restored", 0, next_moment()));
    }
    return NULL;
}

static void run_to_end(const char *name, void *(*body)(void *))
{
    await_process(sim_process_start(name, DATABASE_MACHINE, body, world));
}

void run_on_one_file(void)
{
    struct nemesis *nemesis = sim_allocate(sizeof *nemesis);

    nemesis->count = (unsigned)sim_knob("processes", 1, 4);
    nemesis->start = start_client;
    world->is_shared = nemesis->count > 1 || sim_flag("shared", 20);
    world->is_lazy = world->is_shared && sim_flag("lazy", 35);
    world->has_archive = sim_flag("archive", 12);
    world->skips_log = !world->is_shared && !world->has_archive && sim_flag("no_log", 60);
    for (unsigned i = 0; i < nemesis->count; i++) {
        (void)snprintf(nemesis->participants[i].name, sizeof nemesis->participants->name,
                       "client%u", i);
        nemesis->participants[i].machine = DATABASE_MACHINE;
    }
    if (world->loses_power) sim_machine_track_syncs(DATABASE_MACHINE);
    run_to_end("creator", create_database);
    nemesis_run(nemesis);
    if (world->is_encrypted && sim_machine_has_text(DATABASE_MACHINE, SECRET_TEXT))
        sim_fail("a file has plain text of an encrypted database");
    if (sim_flag("final_crash", 30)) nemesis_crash_all(nemesis);
    nemesis_calm_down(nemesis);
    if (world->is_shared && sim_flag("newcomer", 70)) run_to_end("newcomer", run_newcomer);
    world->phase = PHASE_END;
    for (unsigned i = 0; i < nemesis->count; i++) await_process(nemesis->participants[i].process);
    run_to_end("verifier", verify_database);
    if (sim_flag("fills_disk", 10)) run_disk_filler();
    if (sim_flag("rekey", 15)) run_key_change();
    else if (sim_flag("damaged_blocks", 12)) run_with_damage();
}
