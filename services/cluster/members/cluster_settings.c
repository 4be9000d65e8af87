/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_settings.c: turns the cluster's settings into options for the node and the transport. */
#include <openssl/crypto.h>

#include "engine/base/status.h"
#include "engine/net/tls.h"
#include "services/cluster/members/cluster.h"
#include "services/core/log.h"
#include "services/core/reload.h"

#define MIB (UINT64_C(1) << 20)

enum { ELECTIONS_PER_REQUEST = 5, HEARTBEATS_PER_ELECTION = 4 };

/* clang-format off */
const struct setting sdb__cluster_settings[] = {
    {"cluster.listen", SETTING_TEXT, "",
     "Address for the other nodes; a member's default is its last one", 0, 0, NULL},
    {"cluster.advertise", SETTING_TEXT, "",
     "Address at which the other nodes reach this one; default: cluster.listen", 0, 0, NULL},
    {"cluster.bootstrap", SETTING_FLAG, "off",
     "Start a new cluster, unless the database or its address is a member's", 0, 0, NULL},
    {"cluster.join", SETTING_TEXT, "",
     "Cluster addresses of members, separated by commas, through which to join", 0, 0, NULL},
    {"cluster.learner", SETTING_FLAG, "off",
     "Join as a member that never votes or leads", 0, 0, NULL},
    {"cluster.force_new", SETTING_FLAG, "off",
     "Make this member a new cluster of one, after a majority is lost for good", 0, 0, NULL},
    {"cluster.secret_file", SETTING_TEXT, "",
     "File with the secret shared by all nodes; default: ~/.config/sdb/cluster.secret", 0, 0, NULL},
    {"cluster.accepted_secret_file", SETTING_TEXT, "",
     "File with a second secret that other nodes may use, while it is replaced", 0, 0, NULL},
    {"cluster.heartbeat", SETTING_DURATION, "100ms",
     "Interval of the leader's heartbeats", 1, 60000, NULL},
    {"cluster.election_timeout", SETTING_DURATION, "1s",
     "Silence of the leader after which an election starts", 10, 600000, NULL},
    {"cluster.request_timeout", SETTING_DURATION, "0",
     "Time to wait for a leader or a quorum; 0: five election timeouts", 0, 3600000, NULL},
    {"cluster.join_timeout", SETTING_DURATION, "60s",
     "Time to keep trying to join", 100, 86400000, NULL},
    {"cluster.retained_log", SETTING_BYTES, "64MiB",
     "Log kept for members that lag; beyond it they get a snapshot", MIB / 16, MIB * MIB, NULL},
    {"cluster.tls_ca", SETTING_TEXT, "",
     "PEM file with the authorities of the nodes' certificates; turns TLS on", 0, 0, NULL},
    {"cluster.tls_certificate", SETTING_TEXT, "",
     "PEM file with this node's certificate chain; default: tls.certificate", 0, 0, NULL},
    {"cluster.tls_key", SETTING_TEXT, "",
     "PEM file with its private key; default: tls.key", 0, 0, NULL},
    {"cluster.tls_name", SETTING_TEXT, "",
     "Name that the nodes' certificates must have; default: their name or address", 0, 0, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL},
};
/* clang-format on */

static sdb_status check_first_start(const sdb_server *server, const struct node_options *options)
{
    if (options->force_new_cluster)
        return FAIL(SDB_INVALID, "cluster.force_new is for a member, and this database is none: "
                                 "check the file name, or remove the setting if the disk was lost");
    if (!options->bootstrap && !options->join_count)
        return FAIL(SDB_INVALID, "this database is not in a cluster yet: add --bootstrap for the "
                                 "first node, or --join with the --cluster address of a member");
    if (!*sdb__setting_text(server, "cluster.listen"))
        return FAIL(SDB_INVALID, "--bootstrap and --join need --cluster HOST:PORT, the address at "
                                 "which this node listens for the others");
    return SDB_OK;
}

static sdb_status read_node_options(struct cluster *cluster, struct node_options *options)
{
    const sdb_server *server = cluster->server;
    const bool is_member = sdb__node_exists(server->db);

    TRY(sdb__cluster_read_seeds(cluster, &options->join_count));
    options->join = cluster->seeds;
    options->bootstrap = sdb__setting_number(server, "cluster.bootstrap") != 0;
    options->is_learner = sdb__setting_number(server, "cluster.learner") != 0;
    options->force_new_cluster = sdb__setting_number(server, "cluster.force_new") != 0;
    options->heartbeat_ms = (uint32_t)sdb__setting_number(server, "cluster.heartbeat");
    options->join_timeout_ms = (uint32_t)sdb__setting_number(server, "cluster.join_timeout");
    options->retained_log_bytes = sdb__setting_number(server, "cluster.retained_log");
    cluster->election_timeout_ms = sdb__setting_number(server, "cluster.election_timeout");
    cluster->request_timeout_ms = sdb__setting_number(server, "cluster.request_timeout");
    if (!cluster->request_timeout_ms)
        cluster->request_timeout_ms = ELECTIONS_PER_REQUEST * cluster->election_timeout_ms;
    options->election_timeout_ms = (uint32_t)cluster->election_timeout_ms;
    options->request_timeout_ms = (uint32_t)cluster->request_timeout_ms;
    cluster->is_new = !is_member;
    if (options->bootstrap && options->join_count)
        return FAIL(SDB_INVALID, "--bootstrap starts a cluster and --join enters one; give only "
                                 "one of them");
    if (options->election_timeout_ms < HEARTBEATS_PER_ELECTION * options->heartbeat_ms)
        return FAIL(SDB_INVALID, "cluster.election_timeout must be at least %d times "
                    "cluster.heartbeat", HEARTBEATS_PER_ELECTION);
    return is_member ? SDB_OK : check_first_start(server, options);
}

/* ---- the transport ------------------------------------------------------------------------ */

bool sdb__cluster_is_wildcard(const struct net_address *address)
{
    static const uint8_t wildcard[sizeof address->ip] = {0};

    return memcmp(address->ip, wildcard, sizeof wildcard) == 0;
}

/* A member keeps its address, or at least its port, unless it is given another one. */
static sdb_status choose_addresses(struct cluster *cluster, struct peer_options *options)
{
    const char *listen = sdb__setting_text(cluster->server, "cluster.listen");
    const char *advertise = sdb__setting_text(cluster->server, "cluster.advertise");
    const struct net_address last =
        cluster->node ? sdb__node_status(cluster->node)->address : (struct net_address){0};
    char *host = cluster->host;

    if (!*listen && !last.port)
        return FAIL(SDB_INVALID, "this database is a member of a cluster; give its address with "
                                 "--cluster HOST:PORT");
    options->listen = last;
    if (*listen) TRY(sdb__cluster_resolve("cluster.listen", listen, &options->listen, host));
    if (*advertise)
        TRY(sdb__cluster_resolve("cluster.advertise", advertise, &options->advertise, host));
    if (!options->listen.port && !*advertise) options->listen.port = last.port;
    if (!*advertise && sdb__cluster_is_wildcard(&options->listen))
        return FAIL(SDB_INVALID, "other nodes cannot connect to %s; give this machine's address, "
                    "or add --set cluster.advertise=HOST:PORT", listen);
    return SDB_OK;
}

static const char *setting_or(const sdb_server *server, const char *name, const char *fallback)
{
    const char *text = sdb__setting_text(server, name);

    return *text ? text : sdb__setting_text(server, fallback);
}

static sdb_status start_tls(struct cluster *cluster, struct peer_options *options)
{
    const sdb_server *server = cluster->server;
    const char *name = sdb__setting_text(server, "cluster.tls_name");
    const struct net_tls_options files = {
        .certificate_file = setting_or(server, "cluster.tls_certificate", "tls.certificate"),
        .key_file = setting_or(server, "cluster.tls_key", "tls.key"),
        .ca_file = sdb__setting_text(server, "cluster.tls_ca")};

    if (!*files.ca_file && !*name && !*sdb__setting_text(server, "cluster.tls_certificate") &&
        !*sdb__setting_text(server, "cluster.tls_key"))
        return SDB_OK;
    if (!*files.ca_file || !*files.certificate_file || !*files.key_file)
        return FAIL(SDB_INVALID, "TLS between nodes needs cluster.tls_ca, a certificate and a key");
    TRY(sdb__server_peer_tls_new(cluster->server, &cluster->tls_server, &cluster->tls_client));
    options->tls_server = cluster->tls_server;
    options->tls_client = cluster->tls_client;
    options->tls_name = *name ? name : NULL;
    options->host = cluster->host;
    options->names = cluster->seed_names;
    options->name_count = NODE_MAX_SEEDS;
    return SDB_OK;
}

void sdb__cluster_keep_tls_names(sdb_server *server, const struct peer_options *options)
{
    const struct net_address *own =
        options->advertise.port ? &options->advertise : &options->listen;
    char ip[NET_ADDRESS_TEXT_MAX];

    if (options->tls_name)
        sdb__server_tls_keep_names(server, options->tls_server, options->tls_name, "");
    else if (options->tls_server)
        sdb__server_tls_keep_names(server, options->tls_server, options->host,
                                   sdb__peer_format_ip(own, ip));
}

/* A node that joins on this machine may have started before the first node has created the file. */
static sdb_status find_secret(struct cluster *cluster, const struct net_address *listen,
                              char out_secret[PEER_SECRET_MAX], size_t *out_size)
{
    sdb_server *server = cluster->server;
    const char *path = sdb__setting_text(server, "cluster.secret_file");
    const bool may_create =
        (cluster->is_new || sdb__setting_number(server, "cluster.force_new")) &&
        (!cluster->seeds[0].port || sdb__address_is_loopback(&cluster->seeds[0]));

    if (!*path && !server->requires_auth && sdb__address_is_loopback(listen)) return SDB_OK;
    return sdb__cluster_load_secret(server, path, may_create, out_secret, out_size);
}

static void log_warning(void *context, const char *message)
{
    sdb_server *server = ((struct cluster *)context)->server;

    SERVER_LOG(server, LEVEL_WARN, "cluster connection", LOG_TEXT("problem", message));
}

/* Opening the node makes a database a member, so a new one's settings are checked before that. */
static sdb_status open_parts(struct cluster *cluster, struct peer_options *peer,
                             char secret[2 * PEER_SECRET_MAX], struct node_options *node)
{
    sdb_status status;

    TRY(read_node_options(cluster, node));
    TRY(start_tls(cluster, peer));
    if (sdb__node_exists(node->db)) TRY(sdb__cluster_resume_node(cluster, node));
    TRY(choose_addresses(cluster, peer));
    TRY(find_secret(cluster, &peer->listen, secret, &peer->secret_size));
    TRY(sdb__cluster_load_accepted_secret(cluster->server, secret + PEER_SECRET_MAX, peer));
    TRY(sdb__master_key_init(&cluster->master_key, cluster->server, peer));
    sdb__cluster_keep_tls_names(cluster->server, peer);
    TRY(sdb__cluster_settle_node(cluster, peer, node));
    peer->node_id = sdb__node_status(cluster->node)->id;
    peer->cluster_id = sdb__node_status(cluster->node)->cluster_id;
    status = sdb__peer_open(cluster->server->loop, peer, &cluster->peers);
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "cluster.listen");
}

sdb_status sdb__cluster_open(struct cluster *cluster, struct node_options *node)
{
    sdb_server *server = cluster->server;
    char secret[2 * PEER_SECRET_MAX]; /* and the accepted one */
    struct peer_options peer = {.allocator = server->allocator, .secret = secret,
                                .warn = log_warning, .misdirected = sdb__cluster_on_misdirected,
                                .context = cluster};
    const sdb_status status = open_parts(cluster, &peer, secret, node);

    OPENSSL_cleanse(secret, sizeof secret);
    TRY(status);
    if (!peer.tls_server && !sdb__address_is_loopback(&peer.listen))
        sdb__log(server, LEVEL_WARN, "data and tokens travel unencrypted between the nodes; set "
                 "cluster.tls_ca", NULL);
    return SDB_OK;
}
