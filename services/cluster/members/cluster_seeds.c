/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_seeds.c: resolves the addresses in the settings, and keeps those of cluster.join current.
 *
 * Members know each other by IP address, and one that has moved announces itself. That fails only
 * if the others have moved too. A node without a leader therefore resolves cluster.join again, on a
 * worker, and announces itself there.
 */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/cluster/members/cluster.h"
#include "services/core/jobs.h"
#include "services/core/log.h"

enum { HOST_PORT_MAX = 272 };

/* Sets `out_host` if the text is a name and a port, whether or not that name is known. */
static sdb_status resolve_address(const char *setting, const char *text, size_t size,
                                  struct net_address *out_address, char out_host[PEER_HOST_SIZE])
{
    char copy[HOST_PORT_MAX], *colon;
    int64_t port = 0;
    size_t count;
    sdb_status status;

    *out_host = '\0';
    while (size && ascii_is_space(*text)) text++, size--;
    while (size && ascii_is_space(text[size - 1])) size--;
    if (size >= sizeof copy) return FAIL(SDB_INVALID, "%s: the address is too long", setting);
    (void)snprintf(copy, sizeof copy, "%.*s", (int)size, text);
    if (strstr(copy, "://"))
        return FAIL(SDB_INVALID, "%s must be a node's --cluster address, HOST:PORT, not a URL",
                    setting);
    status = sdb__address_parse(copy, out_address);
    colon = strchr(copy, ':');
    if (colon && ascii_is_alpha(*copy) &&
        sdb__fields_decode_integer(colon + 1, strlen(colon + 1), &port) && port >= 0 &&
        port <= UINT16_MAX) {
        *colon = '\0';
        (void)snprintf(out_host, PEER_HOST_SIZE, "%.*s", PEER_HOST_SIZE - 1, copy);
        if (status != SDB_OK) /* "localhost" needs no lookup */
            status = sdb__address_resolve(copy, (uint16_t)port, out_address, 1, &count);
    }
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "%s", setting);
}

sdb_status sdb__cluster_resolve(const char *setting, const char *text,
                                struct net_address *out_address, char out_host[PEER_HOST_SIZE])
{
    return resolve_address(setting, text, strlen(text), out_address, out_host);
}

/* An unknown name is left out, and noted as the problem. */
static sdb_status resolve_seeds(const sdb_server *server, struct seed_lookup *out)
{
    const char *list = sdb__setting_text(server, "cluster.join");

    out->count = 0;
    memset(out->names, 0, sizeof out->names);
    *out->problem = '\0';
    for (size_t listed = 0; *list; listed++) {
        const size_t size = strcspn(list, ",");
        struct peer_name *name = &out->names[out->count];

        if (listed == NODE_MAX_SEEDS)
            return FAIL(SDB_LIMIT, "cluster.join may list at most %d addresses", NODE_MAX_SEEDS);
        const sdb_status status =
            resolve_address("cluster.join", list, size, &out->seeds[out->count], name->host);
        const bool is_name = *name->host != '\0';

        if (status == SDB_OK) name->node.address = out->seeds[out->count];
        out->has_names |= is_name;
        list += list[size] ? size + 1 : size;
        if (status != SDB_OK && !is_name) return status;
        if (status != SDB_OK) (void)snprintf(out->problem, sizeof out->problem, "%s", sdb_errmsg());
        else if (!out->seeds[out->count++].port)
            return FAIL(SDB_INVALID, "cluster.join needs a port other than 0");
    }
    return SDB_OK;
}

sdb_status sdb__cluster_read_seeds(struct cluster *cluster, size_t *out_count)
{
    struct seed_lookup *lookup = &cluster->lookup;

    TRY(resolve_seeds(cluster->server, lookup));
    if (*lookup->problem && !lookup->count && !sdb__node_exists(cluster->server->db))
        return FAIL(SDB_IO, "%s", lookup->problem);
    if (*lookup->problem)
        SERVER_LOG(cluster->server, LEVEL_WARN, "a name does not resolve yet",
                   LOG_TEXT("problem", lookup->problem));
    memcpy(cluster->seeds, lookup->seeds, lookup->count * sizeof *lookup->seeds);
    memcpy(cluster->seed_names, lookup->names, sizeof lookup->names);
    *out_count = lookup->count;
    return SDB_OK;
}

static void look_up_seeds(void *context)
{
    struct cluster *cluster = context;

    if (resolve_seeds(cluster->server, &cluster->lookup) != SDB_OK) cluster->lookup.count = 0;
}

static void after_seed_lookup(void *context)
{
    struct cluster *cluster = context;

    if (!cluster->peers) return;
    memcpy(cluster->seed_names, cluster->lookup.names, sizeof cluster->seed_names);
    sdb__node_set_seeds(cluster->node, cluster->lookup.seeds, cluster->lookup.count);
    sdb__cluster_watch_seeds(cluster);
}

static void on_seed_timer(void *context)
{
    struct cluster *cluster = context;

    if (sdb__node_status(cluster->node)->leader ||
        sdb__job_spawn(cluster->server, look_up_seeds, after_seed_lookup, cluster) != SDB_OK)
        sdb__cluster_watch_seeds(cluster);
}

void sdb__cluster_watch_seeds(struct cluster *cluster)
{
    if (!cluster->lookup.has_names) return;
    cluster->seed_timer = (struct net_timer){.run = on_seed_timer, .context = cluster};
    sdb__timer_start(cluster->server->loop, &cluster->seed_timer,
                     cluster->election_timeout_ms * NET_MS);
}
