/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_leadership.c: connects the services to the replicator, and tells them who leads and when
 * the data is stale.
 */
#include <assert.h>
#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "services/cluster/node/node.h"
#include "services/core/server_parts.h"

enum { BARRIER_MESSAGE_BYTES = 512, STALENESS_CHECK_MS = 200 };
enum { MIN_ELECTIONS_OF_SILENCE = 3 };

bool sdb__server_is_leader(const sdb_server *server)
{
    return atomic_load_explicit(&server->parts->leadership.is_leader, memory_order_relaxed);
}

sdb_status sdb__server_check_current(const sdb_server *server)
{
    return sdb__io_check_current(server->db->io, false);
}

static bool has_quorum_barrier(const sdb_server *server)
{
    return server->parts->leadership.replicator->barrier && !MUTANT(server_skips_read_barrier);
}

bool sdb__server_needs_barrier(const sdb_server *server)
{
    return has_quorum_barrier(server) || sdb__server_check_current(server) != SDB_OK;
}

bool sdb__server_is_joining(const sdb_server *server)
{
    return server->node && sdb__node_status(server->node)->state == NODE_JOINING;
}

bool sdb__server_allows_stale_reads(const sdb_server *server)
{
    return !sdb__server_is_joining(server) && sdb__server_check_current(server) == SDB_OK;
}

bool sdb__server_forwards(const sdb_server *server)
{
    return server->parts->leadership.replicator->call != NULL;
}

uint64_t sdb__server_position(const sdb_server *server)
{
    const struct leadership *leadership = &server->parts->leadership;
    const struct replicator *replicator = leadership->replicator;

    if (server->node) return sdb__node_status(server->node)->commit_index;
    /* A server gets its replicator with its first replica, whose copy has all earlier commits. */
    return replicator->position ? replicator->position(leadership->context) : 0;
}

size_t sdb__server_count_copies(const sdb_server *server, uint64_t position)
{
    const struct leadership *leadership = &server->parts->leadership;
    const struct node_member *members;
    size_t count, copies = 0;

    if (leadership->replicator->count_copies)
        return leadership->replicator->count_copies(leadership->context, position);
    if (!server->node) return 0;
    members = sdb__node_members(server->node, &count);
    for (size_t i = 0; i < count; i++) copies += members[i].match_index >= position;
    return copies ? copies - 1 : 0;
}

bool sdb__outcome_is_unknown(sdb_status status)
{
    return status == SDB_IN_DOUBT || status == SDB_IO;
}

sdb_status sdb__server_refuse_write(const sdb_server *server)
{
    const struct leadership *leadership = &server->parts->leadership;

    return FAIL(SDB_READONLY, "%s",
                leadership->replicator->refusal
                    ? leadership->replicator->refusal(leadership->context)
                    : "this server is not the leader");
}

void sdb__read_barrier(sdb_server *server, struct durable_wait *wait)
{
    struct leadership *leadership = &server->parts->leadership;

    if (has_quorum_barrier(server)) {
        leadership->replicator->barrier(leadership->context, wait);
        return;
    }
    wait_list_add(&leadership->barriers, wait);
    sdb__loop_defer(server->loop, &leadership->barrier_task);
}

static void pass_barriers(void *context)
{
    const sdb_server *server = context;
    const sdb_status status = sdb__server_check_current(server);
    char message[BARRIER_MESSAGE_BYTES] = "";

    if (status != SDB_OK) (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    sdb__waits_complete(wait_list_take(&server->parts->leadership.barriers),
                        status == SDB_OK ? SDB_OK : SDB_BUSY, message);
}

sdb_status sdb__leader_call(sdb_server *server, struct leader_call *call)
{
    const struct leadership *leadership = &server->parts->leadership;

    return leadership->replicator->call(leadership->context, call);
}

uint64_t sdb__server_ping_interval_ns(const sdb_server *server)
{
    if (!server->node || MUTANT(forwarded_work_outlives_requester)) return 0;
    return sdb__node_options(server->node)->election_timeout_ms * NET_MS;
}

uint64_t sdb__server_max_silence_ns(const sdb_server *server)
{
    const struct node_options *options = sdb__node_options(server->node);
    const uint64_t min_ms = (uint64_t)MIN_ELECTIONS_OF_SILENCE * options->election_timeout_ms;

    return (options->request_timeout_ms > min_ms ? options->request_timeout_ms : min_ms) * NET_MS;
}

void sdb__leadership_check_requesters(sdb_server *server)
{
    struct http_presence_options options = {
        .tick_ns = sdb__server_ping_interval_ns(server) / HTTP_TICKS_PER_PING};

    if (!options.tick_ns) return;
    options.max_silence_ns = sdb__server_max_silence_ns(server);
    sdb__http_server_check_presence(server->parts->router.forwarded, &options);
}

void sdb__server_adopt_forwarded(sdb_server *server, struct net_stream *stream)
{
    struct http_server *forwarded = server->parts->router.forwarded;

    if (sdb__server_ping_interval_ns(server))
        sdb__stream_keep_alive(stream, sdb__server_max_silence_ns(server));
    if (forwarded) sdb__http_server_adopt(forwarded, stream);
    else sdb__stream_abort(stream);
}

static void notify_services(const struct server_parts *parts, bool is_leader)
{
    for (size_t i = 0; i < parts->service_count; i++)
        if (parts->services[i].service->leadership)
            parts->services[i].service->leadership(parts->services[i].state, is_leader);
}

/* A leadership that was lost and regained since the last call is reported as both. */
static void announce(void *context)
{
    sdb_server *server = context;
    struct leadership *leadership = &server->parts->leadership;

    if (server->parts->has_stopped || leadership->announced_epoch == leadership->epoch) return;
    leadership->announced_epoch = leadership->epoch;
    if (leadership->is_announced) notify_services(server->parts, false);
    leadership->is_announced = sdb__server_is_leader(server);
    if (!leadership->is_announced) return;
    sdb__auth_ensure_token(server);
    notify_services(server->parts, true);
}

void sdb__server_set_leader(sdb_server *server, bool is_leader)
{
    struct leadership *leadership = &server->parts->leadership;

    if (sdb__server_is_leader(server) == is_leader) return;
    atomic_store(&leadership->is_leader, is_leader);
    leadership->epoch++;
    sdb__loop_defer(server->loop, &leadership->announce_task);
}

const char *sdb__server_staleness(const sdb_server *server)
{
    return server->parts->leadership.staleness;
}

static void check_staleness(void *context)
{
    const sdb_server *server = context;
    struct server_parts *parts = server->parts;
    struct leadership *leadership = &parts->leadership;
    const bool was_stale = leadership->staleness != NULL;

    if (server->is_draining) return;
    sdb__timer_start(server->loop, &leadership->staleness_timer, STALENESS_CHECK_MS * NET_MS);
    leadership->staleness = leadership->replicator->staleness(leadership->context);
    for (size_t i = 0; leadership->staleness && !was_stale && i < parts->service_count; i++)
        if (parts->services[i].service->stale)
            parts->services[i].service->stale(parts->services[i].state);
}

void sdb__server_set_replicator(sdb_server *server, const struct replicator *replicator,
                                void *context)
{
    struct leadership *leadership = &server->parts->leadership;

    assert(!leadership->is_replicated);
    leadership->is_replicated = true;
    leadership->replicator = replicator;
    leadership->context = context;
    if (replicator->has_quorum_commits) server->syncs_commits = false;
    else if (replicator->acknowledge) server->syncs_commits = true;
    if (replicator->staleness)
        sdb__timer_start(server->loop, &leadership->staleness_timer, STALENESS_CHECK_MS * NET_MS);
}

bool sdb__server_has_replicator(const sdb_server *server)
{
    return server->parts->leadership.is_replicated;
}

void sdb__leadership_init(sdb_server *server)
{
    static const struct replicator none = {0};
    struct leadership *leadership = &server->parts->leadership;

    leadership->replicator = &none;
    leadership->barrier_task = (struct net_task){.run = pass_barriers, .context = server};
    leadership->announce_task = (struct net_task){.run = announce, .context = server};
    leadership->staleness_timer = (struct net_timer){.run = check_staleness, .context = server};
    sdb__server_set_leader(server, true);
}
