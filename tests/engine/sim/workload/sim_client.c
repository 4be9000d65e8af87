/* SPDX-License-Identifier: Apache-2.0 */
/* sim_client.c: runs the activities on one handle, and verifies a database against all models. */
#include <inttypes.h>

#include "index/kv/core/txn_expiry.h"
#include "tests/engine/sim/workload/activities.h"

enum { WORKERS_MAX = 54 };

/* A follower seldom tries to write, or its refused steps would use up the run. */
enum { FOLLOWER_POLLS = 40 };

#define FOLLOWER_POLL_NS (20 * SIM_MS)
#define SLEEP_SLICE_NS (200 * SIM_MS)

const struct activity *const activities[] = {
    &range_writers,  &snapshot_readers, &point_readers,      &change_streams,
    &list_appenders, &quota_keepers,    &keyspace_replacers, &administrators,
    &keyspace_swappers, &format_users,
    &memory_rivals,
    &filter_users,
    &http_clients,   &number_takers,    &register_users,
    &sql_writers,    &sql_readers,      &schema_changers,    &sql_contenders,
    &attached_writers, &sql_view_writers, &secret_erasers, &blob_users,
    &slow_committers, &long_retriers, &lease_holders, &name_racers,
    &wait_cancellers, &queue_watchers, &blind_overwriters, &value_borrowers,
    &value_compressors,
    &message_senders, &job_workers, &once_workers, &lock_waiters, &shard_users,
    NULL};

_Static_assert(sizeof activities / sizeof(const struct activity *) <= ACTIVITIES_MAX,
               "raise ACTIVITIES_MAX");

struct worker_thread {
    struct worker worker;
    const struct activity *activity;
    struct sim_thread *thread;
};

static int thread_count(const struct activity *activity)
{
    if (!suits_topology(activity)) return 0;
    if (activity->is_chosen && !activity->is_chosen()) return 0;
    return (int)sim_knob(activity->name, activity->min_threads, activity->max_threads);
}

static void *model_of(const struct activity *activity)
{
    size_t i = 0;

    while (activities[i] != (activity->shares_with ? activity->shares_with : activity)) i++;
    return world->models[i];
}

/* ---- working ---- */

bool client_goes_on(const struct client *client)
{
    return world->phase == PHASE_WORK && !client->is_unusable && !client->is_leaving;
}

void client_sleep(const struct client *client, uint64_t ns)
{
    const uint64_t end_ns = sim_now_ns() + ns;

    while (client_goes_on(client) && sim_now_ns() < end_ns)
        sim_sleep(end_ns - sim_now_ns() < SLEEP_SLICE_NS ? end_ns - sim_now_ns() : SLEEP_SLICE_NS);
}

void client_await_steps_for(const struct client *client, uint64_t count, uint64_t ns)
{
    const uint64_t due = world->steps + count, start_ns = sim_now_ns();

    for (; client_goes_on(client) && world->steps < due && sim_now_ns() - start_ns < ns;
         sim_progress())
        (void)sim_await(&world->steps, SLEEP_SLICE_NS);
}

void client_await_steps(const struct client *client, uint64_t count)
{
    client_await_steps_for(client, count, SIM_FOREVER);
}

static void *run_worker(void *context)
{
    struct worker_thread *self = context;
    struct client *client = self->worker.client;
    const uint64_t think_ns = (uint64_t)sim_knob_scale("think_us", 10, 100000) * SIM_US;

    if (self->activity->needs_writable) client_sleep(client, client->reading_ns);
    for (sim_progress(); client_goes_on(client); sim_progress()) {
        if (self->activity->writes && !client_leads(client) && !sim_one_in(FOLLOWER_POLLS)) {
            client_sleep(client, FOLLOWER_POLL_NS);
            continue;
        }
        self->activity->step(&self->worker);
        if (self->activity->writes) {
            world->steps++;
            sim_signal(&world->steps);
            if (client->writes_left && --client->writes_left == 0) client->is_leaving = true;
        }
        client_sleep(client, sim_scale(SIM_US, think_ns));
        if (world->idle_until_ns > sim_now_ns())
            client_sleep(client, world->idle_until_ns - sim_now_ns());
    }
    if (self->activity->leave) self->activity->leave(&self->worker);
    return NULL;
}

void client_work(struct client *client)
{
    struct worker_thread workers[WORKERS_MAX];
    unsigned count = 0;

    for (const struct activity *const *a = activities; *a; a++) {
        if ((*a)->needs_writable && client->is_readonly) continue;
        for (int i = thread_count(*a); i > 0; i--, count++) {
            if (count == WORKERS_MAX) sim_fail("a client has more than %d threads", WORKERS_MAX);
            workers[count] =
                (struct worker_thread){{client, .model = model_of(*a)}, .activity = *a};
            workers[count].thread = sim_thread_start((*a)->name, run_worker, &workers[count]);
        }
    }
    while (count) sim_thread_join(workers[--count].thread);
}

/* ---- progress after the faults ---- */

static bool must_progress(const struct client *client)
{
    return !client->is_unusable && !client->is_leaving && client_leads(client);
}

static void require_clean_step(struct client *client, const struct activity *activity)
{
    const uint64_t end_ns = sim_now_ns() + RECOVERY_NS;
    struct worker worker = {client, .model = model_of(activity)};

    for (; must_progress(client); sim_progress()) {
        const uint64_t errors = client->errors;

        activity->step(&worker);
        if (client->errors == errors) break;
        if (sim_now_ns() > end_ns && must_progress(client))
            sim_fail("%s: the steps of %s still fail, although the faults have ended: %s",
                     client->name, activity->name, sdb_errmsg());
        sim_sleep(sim_scale(10 * SIM_MS, SIM_SECOND));
    }
    if (activity->leave) activity->leave(&worker);
}

/* A hold that was never released would keep everything from expiring. */
static void require_running_clock(struct client *client)
{
    const uint64_t goal_ms = sim_unix_ms(), end_ns = sim_now_ns() + RECOVERY_NS;
    uint64_t time_ms = 0;
    sdb_txn *txn;

    for (; must_progress(client); sim_sleep(SLEEP_SLICE_NS)) {
        if (SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) {
            time_ms = sdb__txn_expiry_ms(txn);
            sdb_txn_abort(txn);
        }
        if (time_ms >= goal_ms) return;
        if (sim_now_ns() > end_ns)
            sim_fail("%s: the expiry clock stays %" PRIu64 " ms before the end of the work",
                     client->name, goal_ms - time_ms);
    }
}

void require_progress(struct client *client)
{
    if (client->is_readonly) return;
    for (const struct activity *const *a = activities; *a; a++)
        if ((*a)->writes && thread_count(*a)) require_clean_step(client, *a);
    require_running_clock(client);
}

/* ---- closing ---- */

void close_client(struct client *client)
{
    const uint64_t moment = next_moment();
    const sdb_status status = CALL(client, sdb_close(client->db));

    /* On a full disk, a handle may close without having stored its recovery. */
    if (world->skips_log && status == SDB_OK && !(world->faults & FAULT_SPACE))
        note_durable(moment);
    if (world->skips_log && status != SDB_OK) models_lose_power();
    if (status == SDB_BUSY) sim_fail("%s: sdb_close returned BUSY: %s", client->name, sdb_errmsg());
}

/* Idle threads of the engine may still be on their way out. */
void check_for_leaks(void)
{
    world_leave();
    for (unsigned i = 0; i < 100 && sim_process_heap_bytes(sim_process_self()); i++)
        sim_sleep(50 * SIM_MS);
    if (sim_process_heap_bytes(sim_process_self()))
        sim_fail("%zu bytes are still allocated after sdb_close",
                 sim_process_heap_bytes(sim_process_self()));
}

/* ---- models ---- */

void create_models(struct client *client)
{
    for (size_t i = 0; activities[i]; i++)
        if (activities[i]->create && thread_count(activities[i]))
            world->models[i] = activities[i]->create(client);
}

void set_up_models(void)
{
    for (size_t i = 0; activities[i]; i++)
        if (world->models[i] && activities[i]->set_up) activities[i]->set_up(world->models[i]);
}

void models_lose_power(void)
{
    for (size_t i = 0; activities[i]; i++)
        if (world->models[i] && activities[i]->lose_power)
            activities[i]->lose_power(world->models[i]);
}

void conclude_models(struct client *client)
{
    for (size_t i = 0; activities[i]; i++)
        if (world->models[i] && activities[i]->conclude)
            activities[i]->conclude(world->models[i], client);
}

bool verify_model(size_t index, struct client *client, uint64_t moment)
{
    const struct activity *activity = activities[index];

    return !world->models[index] || !activity->verify || !suits_topology(activity) ||
           activity->verify(world->models[index], client, moment);
}

bool verify_models(struct client *client, uint64_t moment)
{
    for (size_t i = 0; activities[i]; i++)
        if (!verify_model(i, client, moment)) return false;
    return true;
}

/* sdb_check also reports a page that it could not read. */
static void note_problem(void *context, const char *problem)
{
    const struct client *client = context;

    if (!(world->faults & FAULT_DISK)) sim_fail("%s: sdb_check reports: %s", client->name, problem);
}

void check_structure(struct client *client)
{
    const sdb_status status = sdb_check(client->db, note_problem, NULL, client, NULL);

    if (status != SDB_CORRUPT || !(world->faults & FAULT_DISK))
        (void)succeeds(client, "sdb_check", status);
}

bool verify_and_close(struct client *client, uint64_t moment)
{
    const bool is_verified = verify_models(client, moment);

    check_structure(client);
    return SUCCEEDS(client, sdb_close(client->db)) && is_verified;
}

bool verify_file(const char *name, const char *path, unsigned flags, uint64_t moment)
{
    const sdb_options options = world_options(flags | SDB_OPEN_MUST_EXIST);
    struct client copy = {.name = name, .is_readonly = flags & SDB_OPEN_READONLY};

    return SUCCEEDS(&copy, sdb_open(path, &options, &copy.db)) && verify_and_close(&copy, moment);
}
