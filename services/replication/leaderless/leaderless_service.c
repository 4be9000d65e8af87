/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leaderless_service.c: hosts one core of sdb/quorum.h for each leaderless keyspace.
 *
 * On the wire, a message follows its keyspace's name and a NUL.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/net/tls.h"
#include "services/cluster/backup/backup_extension.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/replication/leaderless/leaderless_backup.h"

/* ---- events ------------------------------------------------------------------------------- */

static void on_timer(void *keyspace)
{
    sdb__leaderless_step(keyspace, (sdb_quorum_event){.type = SDB_QUORUM_TICK});
}

/* Returns member_count for a stranger. */
static unsigned find_member(const struct leaderless *service, const struct peer_node *node)
{
    unsigned member = 0;

    while (member < service->member_count && service->members[member].id != node->id) member++;
    return member;
}

static void on_message(void *context, const struct peer_node *from, const uint8_t *data,
                       size_t size)
{
    struct leaderless *service = context;
    const size_t name_size = size ? strnlen((const char *)data, size) : 0;
    struct leaderless_keyspace *keyspace =
        sdb__leaderless_find(service, (sdb_slice){data, name_size});
    sdb_quorum_event event = {SDB_QUORUM_MESSAGE, .member = find_member(service, from)};
    char address[NET_ADDRESS_TEXT_MAX];

    if (!keyspace || name_size == size || event.member == service->member_count) {
        SERVER_LOG(service->server, LEVEL_WARN, "refused a message: its sender is not in "
                   "leaderless.members, or its keyspace is not in leaderless.keyspaces",
                   LOG_TEXT("sender", sdb__address_format(&from->address, address)));
        return;
    }
    event.data = (sdb_slice){data + name_size + 1, size - name_size - 1};
    sdb__leaderless_step(keyspace, event);
}

static void on_lost(void *context, const struct peer_node *node, enum peer_loss loss,
                    const char *reason)
{
    struct leaderless *service = context;
    const sdb_quorum_event event = {SDB_QUORUM_UNREACHABLE, .member = find_member(service, node)};

    (void)loss, (void)reason;
    for (unsigned i = 0; event.member < service->member_count && i < service->keyspace_count; i++)
        sdb__leaderless_step(&service->keyspaces[i], event);
}

/* ---- the service -------------------------------------------------------------------------- */

static bool is_enabled(const sdb_server *server)
{
    return *sdb__setting_text(server, "leaderless.members") ||
           *sdb__setting_text(server, "leaderless.self") ||
           *sdb__setting_text(server, "leaderless.keyspaces");
}

static void stop(void *state)
{
    struct leaderless *service = state;

    sdb__leaderless_backups_stop(service);
    sdb__peer_close(service->peers);
    service->peers = NULL;
    sdb__leaderless_steps_stop(service);
    for (unsigned i = 0; i < service->keyspace_count; i++) {
        sdb__timer_stop(service->server->loop, &service->keyspaces[i].timer);
        on_timer(&service->keyspaces[i]);
    }
}

static void free_service(void *state)
{
    struct leaderless *service = state;

    for (unsigned i = 0; i < service->keyspace_count; i++)
        sdb_quorum_free(service->keyspaces[i].quorum);
    sdb__leaderless_steps_free(service);
    sdb__leaderless_backups_free(service);
    sdb__tls_free(service->tls_server);
    sdb__tls_free(service->tls_client);
    sdb__arena_done(&service->names);
    sdb__mem_free(service->server->allocator, service);
}

/* The first step compares the policy with the stored one. */
static sdb_status open_storage(struct leaderless_keyspace *keyspace)
{
    char name[sizeof LEADERLESS_STORAGE_PREFIX + LEADERLESS_NAME_MAX];
    sdb_status status;

    keyspace->timer = (struct net_timer){.run = on_timer, .context = keyspace};
    (void)snprintf(name, sizeof name, LEADERLESS_STORAGE_PREFIX "%s", keyspace->name);
    TRY(sdb_keyspace_open(keyspace->owner->server->db, name, 0, &keyspace->storage));
    status = sdb__leaderless_first_step(keyspace);
    return status ? sdb__status_add(status, "leaderless.keyspaces: %s", keyspace->name) : SDB_OK;
}

static sdb_status start(sdb_server *server, void **out_state)
{
    struct peer_channel_options channel = {.message = on_message, .lost = on_lost,
                                           .max_message = SDB_QUORUM_MESSAGE_MAX};
    struct leaderless *service;
    sdb_status status;

    if (server->node || !sdb__server_is_leader(server))
        return FAIL(SDB_INVALID, "a member of a Raft cluster or a read replica cannot have "
                                 "leaderless keyspaces");
    channel.context = service = sdb__mem_zalloc(server->allocator, 1, sizeof *service);
    if (!service) return SDB_NOMEM;
    service->server = server;
    service->names.allocator = server->allocator;
    status = sdb__leaderless_configure(service);
    for (unsigned i = 0; i < service->keyspace_count && status == SDB_OK; i++)
        status = open_storage(&service->keyspaces[i]);
    if (status == SDB_OK) status = sdb__leaderless_steps_start(service);
    if (status == SDB_OK) status = sdb__leaderless_backups_start(service);
    if (status != SDB_OK) {
        sdb__peer_close(service->peers);
        free_service(service);
        return status;
    }
    sdb__peer_open_channel(service->peers, PEER_CHANNEL_LEADERLESS, &channel);
    for (unsigned i = 0; i < service->keyspace_count; i++) on_timer(&service->keyspaces[i]);
    SERVER_LOG(server, LEVEL_INFO, "listening", LOG_TEXT("protocol", "leaderless"),
               LOG_TEXT("address", service->member_names[service->self]));
    *out_state = service;
    return SDB_OK;
}

static const struct versioned_data leaderless_versions = {sdb__leaderless_merge};

const struct service sdb__service_leaderless = {
    .name = "leaderless", .settings = sdb__leaderless_settings, .routes = sdb__leaderless_routes,
    .is_enabled = is_enabled, .start = start, .metrics = sdb__leaderless_write_metrics,
    .stop = stop, .free = free_service, .versioned = &leaderless_versions};
