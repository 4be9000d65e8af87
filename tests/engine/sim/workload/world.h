/* SPDX-License-Identifier: Apache-2.0 */
/*
 * world.h: what the processes of a run share, and how a feature joins the mix.
 *
 * A supervisor creates the database, starts clients and injects faults. A client is a process with
 * one handle. It has threads for each activity that the seed has chosen. An activity keeps a model
 * of its data in shared memory, and compares all that it reads with it.
 */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_WORLD_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_WORLD_H

#include <sdb/sdb.h>
#include <sdb/server.h>

#include "tests/engine/sim/sim.h"

#define DATABASE_PATH "/data/db"
#define ARCHIVE_PATH "/backup/archive"
#define PROBE_KEYSPACE "probe"
#define SHARDED_PROBE_KEYSPACE "sharded_probe"
#define SECRET_TEXT "PLAINTXT" /* in values; no file of an encrypted database may have it */

/* So long after the faults have ended, their effects must have ended too. */
#define RECOVERY_NS (60 * SIM_SECOND)

enum { DATABASE_MACHINE = 1, CLIENTS_MAX = 5, ACTIVITIES_MAX = 40, CLOCK_STEPS_PERCENT = 10 };

/* Faults that have been injected so far. They decide which errors are plausible. */
enum {
    FAULT_PROCESS = 1,
    FAULT_DISK = 2,
    FAULT_SPACE = 4,
    FAULT_MEMORY = 8,
    FAULT_NETWORK = 16,
    FAULT_DAMAGE = 32
};

enum topology { TOPOLOGY_ONE_FILE, TOPOLOGY_REPLICAS, TOPOLOGY_CLUSTER };

enum phase {
    PHASE_WORK,
    PHASE_PROBE, /* the faults have ended, and each usable handle must be able to commit */
    PHASE_END
};

struct world {
    enum topology topology;
    unsigned member_count;     /* servers, on the machines from DATABASE_MACHINE on */
    bool is_forming;           /* they wait for each other before they work */
    bool has_formed;           /* each member has had the data, and each of a cluster a vote */
    bool has_lost_disk;
    /* A bit for each machine: it stands in for an old release; the leader must know of it. */
    unsigned old_members, known_members;
    enum phase phase;
    unsigned faults;
    uint64_t faults_end_ns;    /* by then, all that have been injected have ended */
    uint64_t steps;            /* of activities that write */
    uint64_t idle_until_ns;
    uint64_t log_stalled_until_ns[SIM_MACHINES_MAX]; /* its server's log callback blocks */
    bool has_sharded_probe;    /* SHARDED_PROBE_KEYSPACE exists */
    unsigned leader_machine;   /* of a cluster: the last one that was seen to lead */
    uint64_t leader_resume_ns; /* when the last stop of a leader's process ends */
    uint64_t moment;           /* a logical clock */
    uint64_t durable_moment;   /* what was seen before it survives power loss */
    uint64_t last_stop_moment; /* when a process was last stopped */
    uint64_t last_event_moment; /* when the nemesis last acted */
    uint64_t last_name;
    struct promotion *promotion; /* NULL until a replica is to be promoted */
    void *models[ACTIVITIES_MAX];
    bool is_shared, is_lazy, is_encrypted, has_archive, has_base_backup, loses_power;
    bool skips_log;            /* most handles have no log, so a crash is like a power loss */
    char commit_signal;        /* signalled just before a commit */
};

/* A handle, of the live database or of a copy. */
struct client {
    sdb_db *db;
    const sdb_server *cluster_server; /* NULL unless it is a member of a cluster */
    const char *name;
    bool is_readonly, is_unusable, is_leaving;
    bool is_live;
    uint64_t errors;      /* of its calls, except at the locks of a prepared transaction */
    uint64_t reading_ns;  /* for so long after its start, it only reads */
    unsigned writes_left; /* it leaves after so many steps that write; 0: no limit */
    /* For a copy that is frozen in time, such as a named snapshot: when it was made. Else 0. */
    uint64_t made_from_ms, made_until_ms;
};

/* A thread of an activity. `state` is its own, and is NULL at first. */
struct worker {
    struct client *client;
    void *model, *state;
};

struct activity {
    const char *name;    /* of the knob for its threads in each process */
    int min_threads, max_threads;
    bool writes;         /* its steps count toward the end of the run */
    bool needs_writable; /* it does not run in a read-only client */

    /* Optional. If it returns false, the seed leaves the activity out. */
    bool (*is_chosen)(void);

    /* Only `step` is required. `create` runs once, without faults, and returns the model. */
    void *(*create)(struct client *client);
    /* Runs in the supervisor if the members form without faults, before they work. */
    void (*set_up)(void *model);
    /* Another activity whose model this one uses. */
    const struct activity *shares_with;
    void (*step)(struct worker *worker);
    /* Called before the thread ends, unless its process is killed. */
    void (*leave)(struct worker *worker);
    /* Checks a database, which must have all that was seen before `moment`. False: an error. */
    bool (*verify)(void *model, struct client *client, uint64_t moment);
    /* What was first seen after world->durable_moment may be gone. */
    void (*lose_power)(void *model);
    /* Judges what was recorded. Called once, with the final database. */
    void (*conclude)(void *model, struct client *client);
};

extern struct world *world;
extern const struct activity *const activities[]; /* ends with NULL */

/* ---- world.c ---- */

/* The first call of each process. */
void world_enter(struct world *shared);
/* Whether members start with an older format level, and are upgraded during the run. */
bool has_old_releases(void);
/* With old releases, only upgraded members have this feature. No other activity uses it. */
#define NEXT_RELEASE_FEATURE FEATURE_SQL_GEOGRAPHY
/* Whether the handles of each process have one memory budget. */
bool shares_memory(void);
/* Whether handles are opened with mmap_bytes. */
bool maps_file(void);
/* Whether the machines' clocks differ, and are set during the run. */
bool has_clock_steps(void);
uint64_t next_moment(void);
/* Records that all that was seen before `moment` is durable. */
void note_durable(uint64_t moment);
/* Whether a commit that has not been synced may be lost. */
bool may_lose_commits(void);
/* Whether some transactions are prepared before they commit. */
bool prepares_transactions(void);
/* That of a commit which chooses none. */
sdb_durability usual_durability(void);
/* Chooses the durability of a commit. Returns true if it will be durable when it returns. */
bool choose_durability(sdb_txn *txn);
/* True if a commit that has returned `status` may or may not have been made. */
bool is_in_doubt(sdb_status status);

/* True if the thread's last error was such a lock. One that a killed client has left stays. */
bool is_locked_by_prepared(void);
/* Returns `status`. Fails the run if it is an error that the mix cannot explain. */
sdb_status judge(struct client *client, const char *call, sdb_status status);
#define CALL(client, call) judge(client, #call, call)
/* The same for a call that can only succeed or fail. Returns true if it has succeeded. */
bool succeeds(struct client *client, const char *call, sdb_status status);
#define SUCCEEDS(client, call) succeeds(client, #call, call)
/* The same as judge for a read, which a full disk or a change of owner must not disturb. */
sdb_status judge_read(struct client *client, const char *call, sdb_status status);
#define READ(client, call) judge_read(client, #call, call)
/* For calls while there are no faults. */
void require_ok(const char *call, sdb_status status);
#define REQUIRE(call) require_ok(#call, call)

/* The options that the seed has chosen. They need no cleanup, except through world_leave. */
sdb_options world_options(unsigned flags);
uint32_t world_page_size(void);
/* Frees what world_options has created. */
void world_leave(void);
/* Creates a keyspace with the engine and compression that the seed chooses for this name. */
void create_keyspace(struct client *client, const char *name);
/* A database with an LSM keyspace has no lazy handles. */
bool allows_lsm(void);
bool keyspace_is_lsm(const char *name);
/* Returns NULL after an error. */
sdb_keyspace *find_keyspace(struct client *client, const char *name);

static inline sdb_slice slice_of(const void *data, size_t size)
{
    return (sdb_slice){data, size};
}

/* ---- lag.c: the reads of a replica or of a cluster's member are local, and may be stale ---- */

extern bool reads_may_lag; /* in this process */

/* When each process whose reads may lag first saw a version. Its successor starts afresh. */
struct sightings {
    const struct sim_process *processes[SIM_MACHINES_MAX];
    uint64_t moments[SIM_MACHINES_MAX];
};

/* Returns false if this process has seen it before. */
bool add_sighting(struct sightings *sightings);
/* When this process first saw it; or 0. */
uint64_t sighting_moment(const struct sightings *sightings);
/* Records that this process now has all that was seen anywhere before `moment`. */
void note_caught_up(uint64_t moment);
/* A read that begins here at `moment` must show all that was seen anywhere before the result. */
uint64_t current_moment(uint64_t moment);
/* False for a member of a cluster that is not the leader now. */
bool client_leads(const struct client *client);
/* Whether the topology lets this process run the activity. */
bool suits_topology(const struct activity *activity);

/* ---- sim_client.c ---- */

/* Runs the threads of all activities until the work ends, or the client must leave. */
void client_work(struct client *client);
bool client_goes_on(const struct client *client);
/* Sleeps, but returns early if the client does not go on. */
void client_sleep(const struct client *client, uint64_t ns);
/* Waits for so many steps of the activities that write. It returns early in the same way. */
void client_await_steps(const struct client *client, uint64_t count);
/* The same, for at most `ns`. */
void client_await_steps_for(const struct client *client, uint64_t count, uint64_t ns);
/* After the faults: fails unless each activity that writes gets through a step without an error. */
void require_progress(struct client *client);
void create_models(struct client *client);
void set_up_models(void);
void models_lose_power(void);
void conclude_models(struct client *client);
/* Runs `verify` of activities[index], if the seed has chosen it. False after an error. */
bool verify_model(size_t index, struct client *client, uint64_t moment);
/* The same for each activity. */
bool verify_models(struct client *client, uint64_t moment);
/* Also runs sdb_check, and closes the handle. */
bool verify_and_close(struct client *client, uint64_t moment);
/* Opens a file as the client `name`, and does the same. */
bool verify_file(const char *name, const char *path, unsigned flags, uint64_t moment);
void check_structure(struct client *client);
void close_client(struct client *client);
/* The last call of a client's process. */
void check_for_leaks(void);

/* ---- topologies: each creates the database, runs the clients and the faults, and verifies ---- */

void run_on_one_file(void);
/* The last step of that may be one of these (key_change.c, damaged_blocks.c). */
void run_key_change(void);
void run_with_damage(void);
/* Before that, another database may fill the disk (storage/disk_filler.c). */
void run_disk_filler(void);
void run_replicated(void);

#endif
