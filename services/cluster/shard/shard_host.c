/* SPDX-License-Identifier: Apache-2.0 */
/* shard_host.c: starts and stops a host, and runs its tick. */
#include <stdio.h>

#include "engine/base/mutant.h"
#include "index/kv/replication/replication_time.h"
#include "services/cluster/shard/host_state.h"

void sdb__shard_warn(struct shard_host *host, uint32_t group, const char *what)
{
    char line[640];

    (void)snprintf(line, sizeof line, "%s: %s", what, sdb_errmsg());
    host->options.log(host->options.context, NODE_LOG_WARN, group, line);
}

uint64_t sdb__shard_advance_clock(struct shard_host *host, uint64_t time_ms)
{
    const uint64_t now_ms = sdb__loop_unix_ns(host->loop) / NET_MS;

    if (MUTANT(shard_clock_ignores_others)) time_ms = 0;
    host->clock_ms = later_time_ms(later_time_ms(now_ms, host->clock_ms, now_ms), time_ms, now_ms);
    return host->clock_ms;
}

sdb_status sdb__shard_start_threads(struct shard_host *host)
{
    if (host->main->has_no_threads || host->file_worker.has_thread) return SDB_OK;
    if (!host->read_worker.has_thread)
        TRY(sdb__node_worker_start_thread(&host->read_worker, "sdb-shard-read"));
    return sdb__node_worker_start_thread(&host->file_worker, "sdb-shard-files");
}

static void on_caught_up(void *context, sdb_status status)
{
    struct shard_host *host = context;

    host->is_catching_up = false;
    if (status != SDB_OK || host->is_stopped || host->is_current) return;
    host->is_current = sdb__shard_check_catalog(host) == SDB_OK && host->catalog->epoch;
}

void sdb__shard_catch_up(struct shard_host *host)
{
    if (host->is_catching_up || host->is_stopped) return;
    host->is_catching_up = true;
    host->barrier = (struct node_wait){.done = on_caught_up, .context = host};
    sdb__node_read_barrier(host->options.main_node, &host->barrier);
}

static void tick(void *context)
{
    struct shard_host *host = context;
    const uint32_t count = sdb__shard_host_catalog(host)->group_count;
    const bool is_inherited = sdb__shard_is_inherited(host->catalog, host->options.main_node);
    bool is_changing = false;

    host->tick_count++;
    sdb__shard_retry_catalog(host);
    if (count && !host->is_current) sdb__shard_catch_up(host);
    for (uint32_t group = 1; group <= count && !host->is_draining && !is_inherited; group++)
        sdb__group_supervise(host, group);
    sdb__timer_start(host->loop, &host->tick, host->main->heartbeat_ms * NET_MS);
    for (uint32_t group = 1; group <= count; group++) {
        struct group_replica *replica = host_replica(host, group);

        if (!replica) continue;
        sdb__group_wake(replica);
        sdb__group_leader_tick(replica);
        is_changing |= replica->is_changing;
    }
    sdb__shard_controller_tick(host);
    sdb__shard_relay_tick(host);
    if (host->drained && !is_changing) {
        host->drained(host->options.context);
        host->drained = NULL;
    }
}

sdb_status sdb__shard_host_open(const struct shard_host_options *options,
                                struct shard_host **out_host)
{
    const struct node_options *main = sdb__node_options(options->main_node);
    struct shard_host *host = sdb__mem_zalloc(main->allocator, 1, sizeof *host);

    if (!host) return SDB_NOMEM;
    if (sdb__shard_catalog_decode(main->allocator, (sdb_slice){0}, &host->catalog) != SDB_OK) {
        sdb__mem_free(main->allocator, host);
        return SDB_NOMEM;
    }
    host->options = *options;
    host->main = main;
    host->allocator = main->allocator;
    host->loop = main->loop;
    host->id = sdb__peer_self(options->transport)->id;
    host->tick = (struct net_timer){.run = tick, .context = host};
    sdb__node_worker_init(&host->read_worker, host->loop, 0);
    sdb__node_worker_init(&host->file_worker, host->loop, 0);
    (void)pthread_mutex_init(&host->loader.lock, NULL);
    sdb__shard_host_reload(host);
    sdb__node_observe_applies(options->main_node, sdb__shard_host_reload, host);
    sdb__shard_calls_open(host);
    sdb__shard_relay_open(host);
    sdb__group_channels_open(host);
    sdb__timer_start(host->loop, &host->tick, 0);
    *out_host = host;
    return SDB_OK;
}

void sdb__shard_host_drain(struct shard_host *host, void (*done)(void *context))
{
    host->is_draining = true;
    host->drained = done;
    sdb__timer_start(host->loop, &host->tick, 0);
}

void sdb__shard_host_stop(struct shard_host *host)
{
    if (!host || host->is_stopped) return;
    host->is_stopped = true;
    sdb__timer_stop(host->loop, &host->tick);
    for (uint32_t group = 1; group <= SDB_SHARD_MAX_GROUPS; group++)
        if (host_replica(host, group)) sdb__group_replica_stop(host->slots[group].replica);
    sdb__node_worker_stop(&host->read_worker);
    sdb__node_worker_stop(&host->file_worker);
    for (uint32_t group = 1; group <= SDB_SHARD_MAX_GROUPS; group++)
        if (host->slots[group].replica) sdb__node_stop(host->slots[group].replica->node);
    sdb__shard_calls_stop(host);
    sdb__peer_close_channel(host->options.transport, PEER_CHANNEL_SHARD_RELAY);
    sdb__group_channels_close(host);
}

void sdb__shard_host_free(struct shard_host *host)
{
    if (!host) return;
    for (uint32_t group = 1; group <= SDB_SHARD_MAX_GROUPS; group++)
        if (host->slots[group].replica) sdb__group_replica_free(host->slots[group].replica);
    sdb__node_free(host->file_work.node);
    if (host->file_work.db && sdb_close(host->file_work.db) != SDB_OK)
        sdb__shard_warn(host, host->file_work.files.group, "cannot close the replica");
    sdb__shard_adoption_free(host);
    (void)pthread_mutex_destroy(&host->loader.lock);
    sdb__shard_catalog_free(atomic_load(&host->loader.loaded));
    sdb__shard_catalog_free(host->catalog);
    sdb__mem_free(host->allocator, host);
}

struct shard_stats sdb__shard_host_stats(const struct shard_host *host)
{
    const struct file_work *work = &host->file_work;
    struct shard_stats stats = host->stats;

    for (uint32_t group = 1; group <= host->catalog->group_count; group++) {
        const struct group_replica *replica = host_replica(host, group);

        stats.replicas += host->slots[group].replica ||
                          (work->job.is_active && work->must_delete && work->files.group == group);
        stats.leaders += replica && sdb__node_status(replica->node)->is_writable;
        stats.stalled_replicas += replica && sdb__node_status(replica->node)->fault;
    }
    return stats;
}
