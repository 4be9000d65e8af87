/* SPDX-License-Identifier: Apache-2.0 */
/*
 * damaged_blocks.c: damages a few sectors of the final database, while it is closed.
 *
 * Each read must then give the right answer or SDB_CORRUPT, and sdb_check_file must report any
 * damage that a read meets. If sdb_recover reports no loss, its copy must match all models.
 */
#include <sdb/recover.h>
#include <string.h>

#include "tests/engine/sim/workload/nemesis.h"

#define SALVAGED_PATH "/backup/salvaged"

enum { SECTORS_MAX = 4 };
/* sdb_recover tries each bit of a damaged page, which takes seconds for the largest ones. */
enum { SALVAGED_PAGE_BYTES_MAX = 8192 };

static void trace_problem(void *context, const char *problem)
{
    (void)context;
    sim_trace("sdb_check_file: %s", problem);
}

/* Returns false if it has met damage. */
static bool read_everything(const sdb_options *options)
{
    struct client client = {.name = "the damaged database"};
    bool is_whole = true;
    const sdb_status opened = sdb_open(DATABASE_PATH, options, &client.db);

    /* If both superblocks have lost their magic number, nothing shows what the file is. */
    if (opened == SDB_INVALID && strstr(sdb_errmsg(), "bad magic number")) return false;
    if (!succeeds(&client, "sdb_open", opened)) return false;
    for (size_t i = 0; activities[i]; i++) is_whole &= verify_model(i, &client, next_moment());
    close_client(&client);
    return is_whole;
}

static void salvage(const sdb_options *options)
{
    sdb_recover_result result = {.size = sizeof result};

    REQUIRE(sdb_recover(DATABASE_PATH, SALVAGED_PATH, options, NULL, NULL, NULL, &result));
    if (result.lost || result.uncertain) return;
    world->faults = 0;
    if (!verify_file("the copy of a damaged database", SALVAGED_PATH, 0, next_moment()))
        sim_fail("sdb_recover has reported no loss, but its copy cannot be read: %s", sdb_errmsg());
    sim_count("recoveries without loss");
}

static void *use_damaged_file(void *shared)
{
    world_enter(shared);
    sim_progress();
    const sdb_options options = world_options(SDB_OPEN_MUST_EXIST), creating = world_options(0);
    const sdb_status checked =
        judge(&(struct client){.name = "the damaged file"}, "sdb_check_file",
              sdb_check_file(DATABASE_PATH, &creating, trace_problem, NULL, NULL, NULL));

    if (!read_everything(&options)) {
        if (checked == SDB_OK) sim_fail("sdb_check_file has missed damage: %s", sdb_errmsg());
        sim_count("databases with unreadable data");
    }
    if (checked != SDB_OK && options.page_size <= SALVAGED_PAGE_BYTES_MAX) salvage(&creating);
    return NULL;
}

void run_with_damage(void)
{
    world->faults = FAULT_DAMAGE;
    for (uint64_t left = sim_scale(1, SECTORS_MAX); left; left--)
        sim_machine_damage(DATABASE_MACHINE, DATABASE_PATH);
    await_process(sim_process_start("verifier", DATABASE_MACHINE, use_damaged_file, world));
}
