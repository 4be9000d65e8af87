/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_network.c: carries the Raft messages of all groups over the node's one transport.
 *
 * A replica has its own member id, which the transport does not know. Each message therefore has
 * an envelope with the group, its Raft cluster id and both member ids.
 */
#include "services/cluster/shard/host_state.h"

enum { GROUP_AT = 0, CHANNEL_AT = 4, CLUSTER_AT = 5, FROM_AT = 13, TO_AT = 21, ENVELOPE = 29 };

static const enum peer_channel carriers[] = {[PEER_CHANNEL_JOIN] = PEER_CHANNEL_SHARD_RAFT,
                                             [PEER_CHANNEL_RAFT] = PEER_CHANNEL_SHARD_RAFT,
                                             [PEER_CHANNEL_RAFT_LOG] = PEER_CHANNEL_SHARD_LOG,
                                             [PEER_CHANNEL_SNAPSHOT] = PEER_CHANNEL_SHARD_SNAPSHOT};

/* The main group checks each node's release, and the other groups follow its verdict. */
static bool is_too_old(const struct shard_host *host, uint64_t node)
{
    const struct node_member *member = sdb__node_member(host->options.main_node, node);

    return member && member->is_too_old;
}

sdb_status sdb__group_send(void *replica, enum peer_channel channel, const struct peer_node *to,
                           const struct peer_part parts[2])
{
    const struct group_replica *own = replica;
    const struct shard_host_options *options = &own->host->options;
    const struct node_status *status = sdb__node_status(own->node);
    const struct peer_node *node = sdb__node_member_at(options->main_node, &to->address);
    uint8_t envelope[ENVELOPE];
    const struct peer_part all[] = {{envelope, sizeof envelope}, parts[0], parts[1]};

    if (!node) return FAIL(SDB_IO, "no member of the cluster has this address");
    if (is_too_old(own->host, node->id)) return FAIL(SDB_IO, "the member is too old");
    put_u32(envelope + GROUP_AT, own->group);
    envelope[CHANNEL_AT] = (uint8_t)channel;
    put_u64(envelope + CLUSTER_AT, status->cluster_id);
    put_u64(envelope + FROM_AT, status->id);
    put_u64(envelope + TO_AT, to->id);
    return sdb__peer_send_parts(options->transport, carriers[channel], node, all,
                                parts[1].size ? 3 : 2);
}

static void on_message(void *host, const struct peer_node *from, const uint8_t *data, size_t size)
{
    const struct group_replica *replica;
    struct peer_node member = {.address = from->address};
    bool is_join;

    if (size < ENVELOPE || get_u32(data + GROUP_AT) > SDB_SHARD_MAX_GROUPS) return;
    replica = host_replica(host, get_u32(data + GROUP_AT));
    member.id = get_u64(data + FROM_AT);
    is_join = data[CHANNEL_AT] == PEER_CHANNEL_JOIN;
    if (replica && member.id && !is_too_old(host, from->id) &&
        (is_join || get_u64(data + CLUSTER_AT) == sdb__node_status(replica->node)->cluster_id))
        sdb__node_deliver(replica->node, is_join, &member, get_u64(data + TO_AT),
                          (sdb_slice){data + ENVELOPE, size - ENVELOPE});
}

static void on_lost(void *context, const struct peer_node *node, enum peer_loss loss,
                    const char *reason)
{
    const struct shard_host *host = context;

    (void)reason;
    for (uint32_t group = 1; group <= host->catalog->group_count; group++)
        if (host_replica(host, group))
            sdb__node_report_loss(host->slots[group].replica->node, &node->address, loss);
}

void sdb__group_channels_open(struct shard_host *host)
{
    struct peer_channel_options options = {.message = on_message, .context = host,
                                           .max_message = SHARD_MAX_MESSAGE,
                                           .max_queued = (size_t)8 * SHARD_MAX_MESSAGE};

    sdb__peer_open_channel(host->options.transport, PEER_CHANNEL_SHARD_SNAPSHOT, &options);
    options.lost = on_lost;
    sdb__peer_open_channel(host->options.transport, PEER_CHANNEL_SHARD_LOG, &options);
    options.max_queued = NET_HIGH_WATER;
    sdb__peer_open_channel(host->options.transport, PEER_CHANNEL_SHARD_RAFT, &options);
}

void sdb__group_channels_close(struct shard_host *host)
{
    for (size_t i = PEER_CHANNEL_RAFT; i <= PEER_CHANNEL_SNAPSHOT; i++)
        sdb__peer_close_channel(host->options.transport, carriers[i]);
}
