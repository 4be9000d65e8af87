/* SPDX-License-Identifier: Apache-2.0 */
/* world.c: the mix of options, and the errors that a call may return in it. */
#include "tests/engine/sim/workload/world.h"

#include <sdb/encryption.h>
#include <sdb/memory_budget.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/invariant.h"
#include "tests/engine/sim/workload/planted_faults.h"
#include "tests/engine/sim/workload/storage/own_ids.h"

enum { KIB = 1024 };

struct world *world;
static sdb_encryption_key *secret;
static sdb_memory_budget *budget;

uint32_t world_page_size(void)
{
    return 4096u << (sim_knob_scale("page_size", 1, 5) - 1);
}

bool shares_memory(void)
{
    return sim_flag("memory_budget", 25);
}

void world_enter(struct world *shared)
{
    static const char key[SDB_RAW_KEY_BYTES + 1] = "only an example key of 32 bytes.";

    world = shared;
    sdb__invariant_set_handler(sim_fail_invariant);
    if (world->is_encrypted)
        REQUIRE(sdb_encryption_key_from_bytes(key, SDB_RAW_KEY_BYTES, &secret));
    /* It has room for all handles that a process may have at once. */
    if (shares_memory())
        REQUIRE(sdb_memory_budget_new(UINT64_C(32) * (512 * KIB + 64 * world_page_size()),
                                      &budget));
}

bool has_old_releases(void)
{
    return world->topology != TOPOLOGY_ONE_FILE && sim_flag("old_releases", 30);
}

bool has_clock_steps(void)
{
    return sim_flag("clock_steps", CLOCK_STEPS_PERCENT);
}

void world_leave(void)
{
    sdb_encryption_key_free(secret);
    secret = NULL;
    sdb_memory_budget_free(budget);
    budget = NULL;
}

void *sim_workload_main(void *unused)
{
    struct world *shared = sim_allocate(sizeof *shared);

    if (run_planted_fault()) return unused;
    shared->is_encrypted = sim_flag("encryption", 15);
    shared->loses_power = sim_flag("power_loss", 35);
    shared->topology = sim_flag("cluster", 12)      ? TOPOLOGY_CLUSTER
                       : sim_flag("replicated", 14) ? TOPOLOGY_REPLICAS : TOPOLOGY_ONE_FILE;
    world_enter(shared);
    if (world->topology == TOPOLOGY_ONE_FILE) run_on_one_file();
    else run_replicated();
    return unused;
}

#ifdef SDB_COVERAGE
void __gcov_dump(void); /* NOLINT(*-reserved-identifier) */
void sim_dump_coverage(void);

void sim_dump_coverage(void)
{
    __gcov_dump();
}
#endif

/* ---- order and durability ---- */

uint64_t next_moment(void)
{
    return ++world->moment;
}

void note_durable(uint64_t moment)
{
    if (moment > world->durable_moment) world->durable_moment = moment;
}

bool may_lose_commits(void)
{
    return world->loses_power || world->skips_log;
}

bool prepares_transactions(void)
{
    return !world->skips_log && sim_flag("prepared", 35);
}

sdb_durability usual_durability(void)
{
    if (world->skips_log && !sim_flag("durable_without_log", 15)) return SDB_DURABILITY_NONE;
    return (sdb_durability)sim_knob("durability", SDB_DURABILITY_FULL, SDB_DURABILITY_NONE);
}

bool choose_durability(sdb_txn *txn)
{
    const sdb_durability usual = usual_durability();

    if (!sim_one_in(8)) return usual == SDB_DURABILITY_FULL;
    const sdb_durability chosen = (sdb_durability)(SDB_DURABILITY_FULL + sim_below(3));

    sdb_txn_set_durability(txn, chosen);
    return chosen == SDB_DURABILITY_FULL;
}

bool is_in_doubt(sdb_status status)
{
    return status == SDB_IO || status == SDB_IN_DOUBT;
}

/* ---- errors ---- */

bool is_locked_by_prepared(void)
{
    return strstr(sdb_errmsg(), "the prepared transaction") != NULL;
}

static bool says_unusable(void)
{
    return strstr(sdb_errmsg(), "open it again") != NULL;
}

/* The faults that can explain an error now. A handle that has failed stays so. */
static unsigned recent_faults(void)
{
    return sim_now_ns() < world->faults_end_ns + RECOVERY_NS || says_unusable() ? world->faults : 0;
}

static bool is_plausible(sdb_status status)
{
    const unsigned faults = recent_faults();

    switch (status) {
    case SDB_CONFLICT:
    case SDB_BUSY: return true; /* require_progress limits these */
    case SDB_CORRUPT: return world->faults & FAULT_DAMAGE;
    case SDB_READONLY: /* leaders also change without faults, after a long pause */
    case SDB_IN_DOUBT:
    case SDB_TIMEOUT: return world->topology == TOPOLOGY_CLUSTER;
    case SDB_IO: return faults != 0;
    case SDB_FULL: return faults & FAULT_SPACE;
    case SDB_NOMEM: return faults & FAULT_MEMORY;
    case SDB_LIMIT: return faults & (FAULT_SPACE | FAULT_DISK | FAULT_MEMORY); /* versions */
    default: return false;
    }
}

sdb_status judge(struct client *client, const char *call, sdb_status status)
{
    const int name_size = (int)(strncmp(call, "sdb_", 4) ? strlen(call) : strcspn(call, "("));

    if (status >= 0) return status;
    sim_trace("%s: %.*s: %s: %s", client->name, name_size, call, sdb_status_name(status),
              sdb_errmsg());
    if (!is_plausible(status))
        sim_fail("%s: %.*s returned %s: %s", client->name, name_size, call, sdb_status_name(status),
                 sdb_errmsg());
    sim_count(status == SDB_CONFLICT ? "conflicts" : "errors");
    client->errors += !is_locked_by_prepared();
    if (says_unusable()) client->is_unusable = true;
    if (client->is_unusable && !(world->faults & (FAULT_DISK | FAULT_SPACE | FAULT_MEMORY)))
        sim_fail("%s: a handle has failed without a cause: %s", client->name, sdb_errmsg());
    return status;
}

bool succeeds(struct client *client, const char *call, sdb_status status)
{
    if (judge(client, call, status) > 0)
        sim_fail("%s: %s returned %s, not OK", client->name, call, sdb_status_name(status));
    return status == SDB_OK;
}

sdb_status judge_read(struct client *client, const char *call, sdb_status status)
{
    const bool keeps_snapshots = world->topology == TOPOLOGY_ONE_FILE &&
                                 !(world->faults & ~(unsigned)FAULT_PROCESS) &&
                                 !(status == SDB_CONFLICT && was_lost_to_own_ids(client->db));
    const bool is_unusable = status < 0 && says_unusable();

    if ((status == SDB_FULL && !is_unusable) || (status == SDB_CONFLICT && keeps_snapshots))
        sim_fail("%s: a read, %.*s, returned %s: %s", client->name, (int)strcspn(call, "("), call,
                 sdb_status_name(status), sdb_errmsg());
    return judge(client, call, status);
}

void require_ok(const char *call, sdb_status status)
{
    if (status != SDB_OK)
        sim_fail("without any fault, %s returned %s: %s", call, sdb_status_name(status),
                 sdb_errmsg());
}

/* ---- options ---- */

static uint64_t kib_knob(const char *name, int64_t min, int64_t max)
{
    return (uint64_t)sim_knob_scale(name, min, max) * KIB;
}

bool maps_file(void)
{
    return sim_flag("mapped_reads", 50);
}

sdb_options world_options(unsigned flags)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.flags = flags | (sim_flag("no_threads", 12) ? SDB_OPEN_NO_THREADS : 0);
    if (sim_flag("replicate_appends", 60)) options.flags |= SDB_OPEN_REPLICATE_APPENDS;
    options.page_size = world_page_size();
    options.cache_bytes =
        kib_knob("cache_kib", 1024, 2047) * (sim_flag("large_cache", 15) ? 16 : 1);
    options.checkpoint_bytes = kib_knob("checkpoint_kib", 8, 4096);
    options.version_bytes = kib_knob("version_kib", 32, 8192);
    options.txn_memory_bytes = kib_knob("txn_kib", 4, 4096);
    options.lsm_memory_bytes = kib_knob("memtable_kib", 4, 256);
    options.durability = usual_durability();
    options.group_interval_ms = (unsigned)sim_knob_scale("group_ms", 1, 200);
    options.cache_policy = (sdb_cache_policy)sim_knob("cache_policy", 0, SDB_CACHE_TINYLFU);
    options.direct_io = sim_flag("direct_io", 10);
    options.log_compression =
        sim_flag("log_compression", 20) ? SDB_COMPRESSION_LZ4 : SDB_COMPRESSION_NONE;
    if (maps_file())
        options.mmap_bytes =
            sim_flag("partly_mapped", 20) ? kib_knob("mmap_kib", 16, 4096) : UINT64_MAX;
    options.encryption_key = secret;
    options.memory_budget = budget;
    return options;
}

bool allows_lsm(void)
{
    return !world->is_lazy || sim_flag("lazy_beside_lsm", 15);
}

bool keyspace_is_lsm(const char *name)
{
    char knob[40];

    (void)snprintf(knob, sizeof knob, "%s_is_lsm", name);
    return allows_lsm() && sim_flag(knob, 50);
}

void create_keyspace(struct client *client, const char *name)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_keyspace *keyspace;

    if (keyspace_is_lsm(name)) {
        options.engine = (sdb_engine)sim_knob("lsm_engine", SDB_ENGINE_LSM, SDB_ENGINE_LSM_TIERED);
        options.filter_prefix = sim_flag("filter_prefix", 40) ? 2 : 0;
    }
    if (sim_flag("compression", 30))
        options.compression = sim_flag("zstd", 50) ? SDB_COMPRESSION_ZSTD : SDB_COMPRESSION_LZ4;
    REQUIRE(sdb_keyspace_make(client->db, name, &options, &keyspace));
}

sdb_keyspace *find_keyspace(struct client *client, const char *name)
{
    sdb_keyspace *keyspace;

    return SUCCEEDS(client, sdb_keyspace_open(client->db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace))
               ? keyspace : NULL;
}
