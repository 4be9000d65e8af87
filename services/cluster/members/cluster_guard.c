/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_guard.c: keeps a start command from creating a second cluster, or a member's twin.
 *
 * Two settings create a cluster: cluster.bootstrap and cluster.force_new. Before either acts, a
 * probe looks for the cluster that exists. A probe is a temporary transport on its own loop. What
 * later starts must know is kept in markers, which are empty files in the Raft log's folder.
 */
#include <assert.h>
#include <inttypes.h>
#include <limits.h>
#include <sdb/guard.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/io/io.h"
#include "index/kv/core/above.h"
#include "services/cluster/members/cluster.h"
#include "services/core/log.h"

#define MARKER_FORCED "forced"             /* the last start had cluster.force_new */
#define MARKER_BOOTSTRAPPED "bootstrapped" /* this member's cluster.bootstrap made the cluster */
#define MARKER_DUPLICATE "duplicate"       /* and another cluster has since claimed its address */

#define DUPLICATE_MESSAGE                                                                          \
    "--bootstrap created a new cluster here, but another cluster has a member at this address. "   \
    "To rejoin that one, move this database and its -raft folder away and repeat the command; to " \
    "keep the new one, leave out --bootstrap"

enum {
    RECONNECT_MS = 600, /* a little over the transport's longest backoff */
    PROBE_MAX_MS = 30000
};

/* ---- markers ------------------------------------------------------------------------------ */

static const char *marker_path(sdb_db *db, const char *name, char out_path[PATH_MAX])
{
    (void)snprintf(out_path, PATH_MAX, "%s-raft%s%s", sdb_path(db), *name ? "/" : "", name);
    return out_path;
}

static sdb_status get_marker(sdb_db *db, const char *name, bool *out_is_set)
{
    char path[PATH_MAX];
    struct io_file *file = NULL;
    const sdb_status status = sdb__io_open(sdb__db_io(db), marker_path(db, name, path), 0, &file);

    sdb__io_close(file);
    *out_is_set = status == SDB_OK;
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status set_marker(sdb_db *db, const char *name, bool is_set)
{
    struct io *io = sdb__db_io(db);
    struct io_file *file = NULL;
    char path[PATH_MAX];
    bool was_set;

    TRY(get_marker(db, name, &was_set));
    if (was_set == is_set) return SDB_OK;
    if (is_set)
        TRY(sdb__io_open(io, marker_path(db, name, path), IO_OPEN_WRITE | IO_OPEN_CREATE, &file));
    else
        TRY(sdb__io_remove(io, marker_path(db, name, path)));
    sdb__io_close(file);
    return sdb__io_folder_sync(io, marker_path(db, "", path));
}

/* ---- probes ------------------------------------------------------------------------------- */

struct probe {
    struct net_loop *loop;
    struct peer_transport *transport;
    size_t pending;            /* events to wait for */
    size_t answers;            /* voters that accepted a connection */
    char rejection[256];       /* why one refused it */
    struct net_address caller; /* a member that expects another one at this address */
    bool is_caller_trusted;
};

static sdb_status open_probe(struct probe *probe, struct peer_options options)
{
    TRY(sdb__loop_new(options.allocator, NET_BACKEND_EPOLL, &probe->loop));
    while (!options.node_id)
        sdb__loop_random(probe->loop, &options.node_id, sizeof options.node_id);
    options.warn = NULL;
    options.context = probe;
    const sdb_status status = sdb__peer_open(probe->loop, &options, &probe->transport);

    if (status == SDB_OK) return SDB_OK;
    sdb__loop_free(probe->loop);
    return sdb__status_add(status, "cluster.listen");
}

/* Runs and closes a probe. Even without a leader, a voter calls within two election timeouts. */
static sdb_status finish_probe(struct probe *probe, const struct cluster *cluster)
{
    const uint64_t wait_ms = 2 * cluster->election_timeout_ms + RECONNECT_MS;
    const uint64_t deadline_ns =
        sdb_clock_ns() + (wait_ms < PROBE_MAX_MS ? wait_ms : PROBE_MAX_MS) * NET_MS;
    sdb_status status = SDB_OK;

    while (status == SDB_OK && probe->pending && sdb_clock_ns() < deadline_ns)
        status = sdb__loop_turn(probe->loop, 10 * NET_MS);
    sdb__peer_close(probe->transport);
    sdb__loop_free(probe->loop);
    return status;
}

/* ---- cluster.bootstrap -------------------------------------------------------------------- */

static void note_caller(void *context, const struct peer_node *from, bool has_secret)
{
    struct probe *probe = context;

    if (probe->is_caller_trusted) return;
    probe->caller = from->address;
    probe->is_caller_trusted = has_secret;
    if (has_secret) probe->pending = 0;
}

/* Opens the node as a joining one, if a cluster calls a member that had this address. */
static sdb_status bootstrap_or_rejoin(struct cluster *cluster, struct peer_options peer,
                                      struct node_options *node)
{
    struct probe probe = {.pending = 1};
    char caller[NET_ADDRESS_TEXT_MAX];

    peer.misdirected = note_caller;
    if (peer.listen.port) { /* otherwise the address is new */
        TRY(open_probe(&probe, peer));
        TRY(finish_probe(&probe, cluster));
    }
    if (!probe.caller.port) {
        TRY(sdb__node_open(node, &cluster->node));
        return set_marker(node->db, MARKER_BOOTSTRAPPED, true);
    }
    (void)sdb__address_format(&probe.caller, caller);
    if (!probe.is_caller_trusted)
        return FAIL(SDB_DENIED, "cannot bootstrap: the cluster of %s has a member at this address, "
                    "and a different secret; copy its secret file here to rejoin it", caller);
    SERVER_LOG(cluster->server, LEVEL_WARN, "a cluster has a member at this address; rejoining it "
               "instead of bootstrapping", LOG_TEXT("through", caller));
    cluster->seeds[0] = probe.caller;
    node->join_count = 1;
    node->bootstrap = false;
    return sdb__node_open(node, &cluster->node);
}

static void mark_duplicate(void *context)
{
    sdb_server *server = context;

    if (set_marker(server->db, MARKER_DUPLICATE, true) != SDB_OK)
        sdb__log(server, LEVEL_ERROR, sdb_errmsg(), NULL);
}

static void stop_duplicate(void *server)
{
    sdb__server_fail(server, SDB_INVALID, DUPLICATE_MESSAGE);
}

void sdb__cluster_on_misdirected(void *context, const struct peer_node *from, bool has_secret)
{
    struct cluster *cluster = context;
    size_t count;

    (void)from;
    if (!has_secret || !cluster->may_be_duplicate) return;
    (void)sdb__node_members(cluster->node, &count);
    if (count > 1) return;
    cluster->may_be_duplicate = false;
    cluster->duplicate_job =
        (struct job){.run = mark_duplicate, .done = stop_duplicate, .context = cluster->server};
    sdb__job_continue(cluster->server, &cluster->duplicate_job);
}

/* ---- cluster.force_new -------------------------------------------------------------------- */

static void refuse_stream(void *context, const struct peer_node *from, struct net_stream *stream)
{
    (void)context;
    (void)from;
    sdb__stream_abort(stream);
}

static void note_answer(void *context, struct net_stream *stream, enum peer_loss loss,
                        const char *reason)
{
    struct probe *probe = context;

    assert(probe->pending > 0);
    probe->pending--;
    if (stream) {
        probe->answers++;
        sdb__stream_abort(stream);
    } else if (peer_is_rejection(loss)) {
        (void)snprintf(probe->rejection, sizeof probe->rejection, "%s", reason);
    }
}

/* Fails if there is no majority and a voter may have been recovered already. */
static sdb_status find_majority(struct cluster *cluster, struct peer_options peer, bool *out_found)
{
    const struct node_status *self = sdb__node_status(cluster->node);
    struct probe probe = {0};
    size_t count, voters = 0;
    const struct node_member *members = sdb__node_members(cluster->node, &count);
    sdb_status status = SDB_OK;

    peer.node_id = self->id;
    peer.cluster_id = self->cluster_id;
    peer.misdirected = NULL;
    TRY(open_probe(&probe, peer));
    sdb__peer_open_channel(probe.transport, PEER_CHANNEL_HTTP,
                           &(struct peer_channel_options){.accepted = refuse_stream});
    for (size_t i = 0; i < count && status != SDB_NOMEM; i++) {
        struct peer_connection *dial;

        if (!members[i].is_voter) continue;
        voters++;
        if (members[i].peer.id == self->id) {
            probe.answers++;
            continue;
        }
        status = sdb__peer_dial(probe.transport, PEER_CHANNEL_HTTP, &members[i].peer, note_answer,
                                &probe, &dial);
        probe.pending += status == SDB_OK; /* otherwise the voter is unreachable */
    }
    TRY(finish_probe(&probe, cluster));
    if (status == SDB_NOMEM) return status;
    /* After a crash the list of members may be behind the log, so a lone voter proves nothing. */
    *out_found = probe.answers > 1 && probe.answers > voters / 2;
    if (*out_found || !*probe.rejection) return SDB_OK;
    return FAIL(SDB_INVALID, "cluster.force_new is refused, because another member may have been "
                "recovered already: %s. Join that node with a new file, or stop it",
                probe.rejection);
}

static sdb_status recover_if_needed(struct cluster *cluster, const struct peer_options *peer,
                                    struct node_options *node)
{
    bool has_majority = false;

    if (cluster->node) TRY(find_majority(cluster, *peer, &has_majority));
    if (has_majority) {
        sdb__log(cluster->server, LEVEL_WARN, "cluster.force_new is ignored, because a majority of "
                 "the cluster is running", NULL);
        return SDB_OK;
    }
    sdb__node_free(cluster->node);
    cluster->node = NULL;
    cluster->is_new = true;
    TRY(set_marker(node->db, MARKER_BOOTSTRAPPED, false)); /* old members may call from now on */
    return sdb__node_open(node, &cluster->node);
}

/* ---- a copy of a member ------------------------------------------------------------------- */

/* A member may move, but not while its id still answers at the old address. */
static sdb_status check_not_a_copy(struct cluster *cluster, struct peer_options peer)
{
    const struct node_status *self = sdb__node_status(cluster->node);
    const struct peer_node original = {.id = self->id, .address = self->address};
    char address[NET_ADDRESS_TEXT_MAX];
    struct peer_connection *dial;
    struct probe probe = {0};

    if (!original.address.port ||
        address_equals(&original.address, peer.advertise.port ? &peer.advertise : &peer.listen))
        return SDB_OK;
    peer.cluster_id = self->cluster_id;
    peer.misdirected = NULL;
    TRY(open_probe(&probe, peer));
    sdb__peer_open_channel(probe.transport, PEER_CHANNEL_HTTP,
                           &(struct peer_channel_options){.accepted = refuse_stream});
    probe.pending = sdb__peer_dial(probe.transport, PEER_CHANNEL_HTTP, &original, note_answer,
                                   &probe, &dial) == SDB_OK;
    TRY(finish_probe(&probe, cluster));
    if (!probe.answers) return SDB_OK;
    return FAIL(SDB_INVALID, NODE_COPY_MESSAGE, self->id,
                sdb__address_format(&original.address, address));
}

/* ---- opening the node --------------------------------------------------------------------- */

sdb_status sdb__cluster_resume_node(struct cluster *cluster, struct node_options *node)
{
    struct node_options unforced = *node;
    bool was_forced, is_duplicate;

    TRY(get_marker(node->db, MARKER_DUPLICATE, &is_duplicate));
    if (is_duplicate && node->bootstrap) return FAIL(SDB_INVALID, DUPLICATE_MESSAGE);
    if (!node->force_new_cluster) TRY(set_marker(node->db, MARKER_FORCED, false));
    TRY(get_marker(node->db, MARKER_FORCED, &was_forced));
    if (was_forced) {
        sdb__log(cluster->server, LEVEL_WARN, "cluster.force_new is ignored, because the last "
                 "start had it too; to recover from another loss, first start once without it",
                 NULL);
        node->force_new_cluster = false;
    }
    unforced.force_new_cluster = false;
    const sdb_status status = sdb__node_open(&unforced, &cluster->node);

    /* Only a recovery opens a removed member, or one whose recovery was interrupted. */
    return status == SDB_INVALID && node->force_new_cluster ? SDB_OK : status;
}

sdb_status sdb__cluster_settle_node(struct cluster *cluster, const struct peer_options *peer,
                                    struct node_options *node)
{
    if (cluster->node) TRY(check_not_a_copy(cluster, *peer));
    if (node->force_new_cluster) {
        TRY(recover_if_needed(cluster, peer, node));
        /* A crash before this line repeats the recovery, which no node can have joined yet. */
        TRY(set_marker(node->db, MARKER_FORCED, true));
    } else if (!cluster->node) {
        TRY(node->bootstrap ? bootstrap_or_rejoin(cluster, *peer, node)
                            : sdb__node_open(node, &cluster->node));
    }
    assert(cluster->node);
    return node->bootstrap ? get_marker(node->db, MARKER_BOOTSTRAPPED, &cluster->may_be_duplicate)
                           : SDB_OK;
}
