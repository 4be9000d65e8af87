/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_forward_watch.c: ends the forwarded requests whose leader or stream is lost. */
#include "engine/base/mutant.h"
#include "services/cluster/members/cluster_forward.h"

enum { MISSED_PINGS = 3 };

/* ---- changes of the leader ---------------------------------------------------------------- */

/* Requests that were sent get `grace_ns` for their reply, and the others try again at once. */
static void expire_attempts(struct cluster *cluster, uint64_t kept_leader, uint64_t grace_ns)
{
    struct list_link *list = &cluster->forwarder.forwards;

    for (struct list_link *link = list->next; link != list; link = link->next) {
        struct forward *forward = CONTAINER_OF(link, struct forward, link);
        const struct upstream *upstream = forward->upstream;

        forward->pause_ns = FIRST_PAUSE_NS;
        if (upstream && upstream->node_id == kept_leader) {
            if (upstream->stream) sdb__timer_stop(loop_of(cluster), &forward->timer);
        } else if (!upstream || !upstream->stream) {
            sdb__timer_start(loop_of(cluster), &forward->timer, 0);
        } else if (!forward->timer.active) {
            sdb__timer_start(loop_of(cluster), &forward->timer, grace_ns);
        }
    }
}

/* A leader that has handed over still answers the requests that it has. */
void sdb__forwarder_refresh(struct cluster *cluster)
{
    struct forwarder *forwarder = &cluster->forwarder;
    const uint64_t leader = sdb__node_status(cluster->node)->leader;

    if (leader != forwarder->leader) {
        forwarder->leader = leader;
        sdb__forwarder_close_idle(forwarder);
        sdb__forward_probe_restart(cluster);
    }
    expire_attempts(cluster, leader, cluster->election_timeout_ms * NET_MS);
}

static void after_probe(void *context, sdb_status status)
{
    struct cluster *cluster = context;
    struct forwarder *forwarder = &cluster->forwarder;

    forwarder->is_probing = false;
    if (forwarder->is_stopped) return;
    if (status != SDB_OK) {
        sdb__forwarder_close_idle(forwarder);
        expire_attempts(cluster, 0, 0);
    }
    sdb__timer_start(loop_of(cluster), &forwarder->probe_timer,
                     cluster->election_timeout_ms * NET_MS);
}

/* A learner starts no election, so it would otherwise never notice that the leader is gone. */
static void probe_leader(void *context)
{
    struct cluster *cluster = context;

    if (link_is_alone(&cluster->forwarder.forwards)) return;
    cluster->forwarder.is_probing = true;
    sdb__read_barrier(cluster->server, &cluster->forwarder.probe);
}

/* ---- dead streams ------------------------------------------------------------------------- */

/* Between two chunks, the leader may be computing. TCP keep-alive covers that time. */
static bool expects_input(const struct forward *forward)
{
    const struct forwarder *forwarder = &forward->cluster->forwarder;

    if (!forward->upstream || !forward->upstream->stream) return false;
    if (forward->status) return !forward->is_paused && forward->body.state != BODY_CHUNK_SIZE;
    return forward->has_pings ||
           (forwarder->path.ping_interval_ms && forward->upstream->node_id == forwarder->leader);
}

/* Counting ticks keeps a node that was itself stopped from blaming the leader. */
static void check_silences(void *context)
{
    struct cluster *cluster = context;
    struct forwarder *forwarder = &cluster->forwarder;
    const uint64_t pings_ns = MISSED_PINGS * forwarder->path.ping_interval_ms * NET_MS;
    const uint64_t own_ns = sdb__server_max_silence_ns(cluster->server);
    const uint64_t max_ticks = (own_ns > pings_ns ? own_ns : pings_ns) / silence_tick_ns(cluster);
    struct list_link *list = &forwarder->forwards;

    if (link_is_alone(list) || MUTANT(forwarded_work_outlives_requester)) return;
    sdb__timer_start(loop_of(cluster), &forwarder->silence_timer, silence_tick_ns(cluster));
    for (struct list_link *link = list->next; link != list; link = link->next) {
        struct forward *forward = CONTAINER_OF(link, struct forward, link);

        forward->silent_ticks = expects_input(forward) ? forward->silent_ticks + 1 : 0;
        if (forward->silent_ticks > max_ticks) sdb__stream_abort(forward->upstream->stream);
    }
}

/* ---- starting and stopping ---------------------------------------------------------------- */

static void on_accepted(void *context, const struct peer_node *from, struct net_stream *stream)
{
    (void)from;
    sdb__server_adopt_forwarded(((struct cluster *)context)->server, stream);
}

void sdb__forwarder_init(struct cluster *cluster)
{
    struct forwarder *forwarder = &cluster->forwarder;
    const struct peer_channel_options options = {.accepted = on_accepted, .context = cluster};

    forwarder->probe_timer = (struct net_timer){.run = probe_leader, .context = cluster};
    forwarder->silence_timer = (struct net_timer){.run = check_silences, .context = cluster};
    forwarder->probe = (struct durable_wait){.done = after_probe, .context = cluster};
    sdb__peer_open_channel(cluster->peers, PEER_CHANNEL_HTTP, &options);
    sdb__metric_register(cluster->server, &forwarder->forwarded, METRIC_COUNTER,
                         "sdb_cluster_forwarded_total", "Requests that needed another leader.");
    sdb__metric_register(cluster->server, &forwarder->retries, METRIC_COUNTER,
                         "sdb_cluster_forward_retries_total",
                         "Attempts to forward that did not reach a leader.");
}

void sdb__forwarder_stop(struct cluster *cluster)
{
    struct forwarder *forwarder = &cluster->forwarder;

    forwarder->is_stopped = true;
    sdb__timer_stop(loop_of(cluster), &forwarder->probe_timer);
    sdb__timer_stop(loop_of(cluster), &forwarder->silence_timer);
    sdb__forward_probe_stop(cluster);
    for (struct list_link *link; (link = link_pop(&forwarder->forwards)) != NULL;) {
        struct forward *forward = CONTAINER_OF(link, struct forward, link);

        sdb__forward_give_up(forward, forward->upstream && forward->upstream->stream);
    }
    sdb__forwarder_close_idle(forwarder);
}
