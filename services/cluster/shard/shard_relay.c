/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_relay.c: carries shard calls around a broken link, by way of a node that reaches both ends.
 *
 * Raft keeps a leader that a majority can reach, but a transaction needs the leaders of all its
 * groups, and so does its recovery. Without a relay, one broken link would leave keys locked until
 * it healed. On each tick, a node tells all others whom it has heard from. A message takes at most
 * one relay, and only if that node has heard from the destination since the direct link fell
 * silent. Some reports follow padding, so that a link which drops large packets is silent too.
 *
 * The main leader also hands over to a node that reaches everyone, so that all get the catalog.
 */
#include "engine/base/mutant.h"
#include "services/cluster/shard/host_state.h"

/* The first byte of a message. An id follows: of the destination, or of the origin. */
enum relay_type { RELAY_REPORT, RELAY_FORWARD, RELAY_DELIVER, RELAY_PADDING };
enum { RELAY_HEAD = 9, HANDOVER_ELECTIONS = 2, MIN_RELAY_NODES = 3, PADDING_BYTES = 2048 };

static uint64_t link_window_ns(const struct shard_host *host)
{
    return host_election_ns(host) / 2;
}

static struct link_report *find_report(struct shard_host *host, uint64_t node)
{
    for (size_t i = 0; i < NODE_MAX_MEMBERS; i++)
        if (host->links.reports[i].node == node) return &host->links.reports[i];
    return NULL;
}

/* Takes the place of a node that has left, if necessary. */
static struct link_report *claim_report(struct shard_host *host, uint64_t node)
{
    struct link_report *report = find_report(host, node);

    if (report || !sdb__node_member(host->options.main_node, node)) return report;
    report = host->links.reports;
    while (sdb__node_member(host->options.main_node, report->node)) report++;
    *report = (struct link_report){.node = node};
    return report;
}

static bool is_recent(const struct shard_host *host, uint64_t time_ns)
{
    return time_ns && host_now_ns(host) - time_ns < link_window_ns(host);
}

static bool report_lists(const struct link_report *report, uint64_t node)
{
    for (size_t i = 0; i < report->count; i++)
        if (report->heard[i] == node) return true;
    return false;
}

static bool is_linked(const struct shard_host *host, const struct link_report *report)
{
    return report && is_recent(host, report->received_ns) && report_lists(report, host->id);
}

/* Small clusters send no reports. */
bool sdb__shard_lacks_link(struct shard_host *host, uint64_t node)
{
    const struct node_member *member = sdb__node_member(host->options.main_node, node);

    return host->links.sends_reports && node != host->id && member &&
           !is_linked(host, find_report(host, node)) && !MUTANT(shard_ignores_lost_links);
}

bool sdb__shard_host_is_cut_off(const struct shard_host *host)
{
    const uint64_t limit_ns =
        host->main->request_timeout_ms * NET_MS + HANDOVER_ELECTIONS * host_election_ns(host);

    return host->links.sends_reports && host_now_ns(host) - host->links.majority_ns > limit_ns;
}

uint64_t sdb__shard_find_relay(struct shard_host *host, uint64_t node)
{
    const struct link_report *direct = find_report(host, node);
    const bool is_heard = direct && is_recent(host, direct->received_ns); /* it names its relays */
    uint64_t proof_ns = 0; /* a report from before this may only repeat what this node has heard */

    if (node == host->id || is_linked(host, direct) || MUTANT(shard_never_relays)) return 0;
    if (direct && !is_heard)
        proof_ns =
            direct->received_ns + link_window_ns(host) + 2 * NET_MS * host->main->heartbeat_ms;
    for (size_t i = 0; i < NODE_MAX_MEMBERS; i++) {
        const struct link_report *report = &host->links.reports[i];

        if (is_linked(host, report) && report->received_ns > proof_ns &&
            report_lists(report, node) && (!is_heard || report_lists(direct, report->node)))
            return report->node;
    }
    return 0;
}

/* A request that has come through a relay shows a broken link before the reports do. */
uint64_t sdb__shard_find_reply_relay(struct shard_host *host, uint64_t node)
{
    const struct link_report *report = find_report(host, node);

    if (report && is_recent(host, report->relayed_ns)) return report->relay;
    return sdb__shard_find_relay(host, node);
}

static sdb_status send_relayed(struct shard_host *host, uint64_t to, enum relay_type type,
                               uint64_t id, sdb_slice bytes)
{
    const struct node_member *member = sdb__node_member(host->options.main_node, to);
    uint8_t head[RELAY_HEAD] = {(uint8_t)type};
    const struct peer_part parts[] = {{head, sizeof head}, {bytes.data, bytes.size}};

    if (!member) return FAIL(SDB_IO, "its node is not a member of the cluster");
    put_u64(head + 1, id);
    return sdb__peer_send_parts(host->options.transport, PEER_CHANNEL_SHARD_RELAY, &member->peer,
                                parts, bytes.size ? 2 : 1);
}

sdb_status sdb__shard_relay(struct shard_host *host, uint64_t relay, uint64_t to, sdb_slice bytes)
{
    return send_relayed(host, relay, RELAY_FORWARD, to, bytes);
}

/* ---- Receiving ---- */

static void take_report(struct shard_host *host, uint64_t from, sdb_slice ids)
{
    struct link_report *report = claim_report(host, from);

    if (!report || ids.size > sizeof report->heard) return;
    report->received_ns = host_now_ns(host);
    report->count = ids.size / sizeof *report->heard;
    for (size_t i = 0; i < report->count; i++)
        report->heard[i] = get_u64((const uint8_t *)ids.data + i * sizeof *report->heard);
}

static void take_delivery(struct shard_host *host, uint64_t relay, uint64_t origin, sdb_slice bytes)
{
    const struct node_member *member = sdb__node_member(host->options.main_node, origin);
    struct link_report *report = member && origin != host->id ? claim_report(host, origin) : NULL;
    struct shard_message message;

    if (!report || sdb__shard_read_message(bytes, &message) != SDB_OK) return;
    const struct peer_node from = member->peer;

    if (message.type != SHARD_REPLY) {
        report->relay = relay;
        report->relayed_ns = host_now_ns(host);
    }
    sdb__shard_deliver(host, &from, &message, bytes);
}

/* A message that cannot be passed on is lost, and its caller times out. */
static void on_relay_message(void *host, const struct peer_node *from, const uint8_t *data,
                             size_t size)
{
    if (size < RELAY_HEAD) return;
    const sdb_slice rest = {data + RELAY_HEAD, size - RELAY_HEAD};
    const uint64_t id = get_u64(data + 1);

    if (*data == RELAY_REPORT) take_report(host, from->id, rest);
    if (*data == RELAY_DELIVER) take_delivery(host, from->id, id, rest);
    if (*data == RELAY_FORWARD) ASIDE(send_relayed(host, id, RELAY_DELIVER, from->id, rest));
}

static void on_relay_lost(void *host, const struct peer_node *node, enum peer_loss loss,
                          const char *reason)
{
    sdb__shard_calls_lost(host, node->id, true, loss, reason);
}

void sdb__shard_relay_open(struct shard_host *host)
{
    const struct peer_channel_options channel = {
        .message = on_relay_message, .lost = on_relay_lost, .context = host,
        .max_message = SHARD_MAX_MESSAGE + RELAY_HEAD, .max_queued = (size_t)8 * SHARD_MAX_MESSAGE};

    sdb__peer_open_channel(host->options.transport, PEER_CHANNEL_SHARD_RELAY, &channel);
}

/* ---- The tick ---- */

/* A node that hears every member that is alive, if this one does not. */
static uint64_t find_better_leader(struct shard_host *host, const struct node_set *nodes)
{
    struct node_set alive = {0};
    uint64_t relay = 0;

    for (size_t i = 0; i < nodes->count; i++) {
        const uint64_t found = sdb__shard_find_relay(host, nodes->ids[i]);

        if (found) relay = found;
        if (found || is_linked(host, find_report(host, nodes->ids[i])))
            alive.ids[alive.count++] = nodes->ids[i];
    }
    for (size_t i = 0; relay && i < alive.count; i++)
        if (alive.ids[i] != relay && !report_lists(find_report(host, relay), alive.ids[i]))
            return 0;
    return relay;
}

static void after_handover(void *host, sdb_status status)
{
    (void)status; /* a later tick tries again */
    ((struct shard_host *)host)->links.is_handing_over = false;
}

static void consider_handover(struct shard_host *host, const struct node_set *nodes)
{
    struct shard_links *links = &host->links;
    const uint64_t better = sdb__node_status(host->options.main_node)->is_writable
                                ? find_better_leader(host, nodes) : 0;

    if (!better || links->is_handing_over) links->suitable_ns = host_now_ns(host);
    if (host_now_ns(host) - links->suitable_ns < HANDOVER_ELECTIONS * host_election_ns(host))
        return;
    host->options.log(host->options.context, NODE_LOG_WARN, 0,
                      "handing over the leadership to a node that can reach all others");
    links->is_handing_over = true;
    links->handover = (struct node_wait){.done = after_handover, .context = host};
    sdb__node_transfer(host->options.main_node, better, &links->handover);
}

/* Without a main leader, the other nodes may simply be down. */
static void note_majority(struct shard_host *host, const struct node_member *members, size_t count)
{
    size_t voters = 0, linked = 0;

    for (size_t i = 0; i < count; i++) {
        voters += members[i].is_voter;
        linked += members[i].is_voter && !sdb__shard_lacks_link(host, members[i].peer.id);
    }
    if (!voters || linked > voters / 2 || !sdb__node_status(host->options.main_node)->leader)
        host->links.majority_ns = host_now_ns(host);
}

/* A link that is in doubt gets padding each time, or a new connection would seem to work. */
static void send_reports(struct shard_host *host, const struct node_set *nodes, sdb_slice heard)
{
    static const uint8_t padding[PADDING_BYTES];
    const bool is_due = host_now_ns(host) - host->links.padded_ns >= host_election_ns(host);

    if (is_due) host->links.padded_ns = host_now_ns(host);
    for (size_t i = 0; i < nodes->count; i++) {
        const uint64_t id = nodes->ids[i];

        if (id == host->id) continue;
        if (is_due || sdb__shard_lacks_link(host, id))
            ASIDE(send_relayed(host, id, RELAY_PADDING, 0, (sdb_slice){padding, sizeof padding}));
        ASIDE(send_relayed(host, id, RELAY_REPORT, 0, heard));
    }
}

void sdb__shard_relay_tick(struct shard_host *host)
{
    uint8_t heard[NODE_MAX_MEMBERS * sizeof(uint64_t)];
    struct node_set nodes = {0};
    size_t size = 0;
    const struct node_member *members = sdb__node_members(host->options.main_node, &nodes.count);

    if (!host->links.sends_reports) host->links.majority_ns = host_now_ns(host);
    host->links.sends_reports = host->catalog->group_count && nodes.count >= MIN_RELAY_NODES;
    if (!host->links.sends_reports) {
        host->links.suitable_ns = host_now_ns(host);
        return;
    }
    note_majority(host, members, nodes.count);
    for (size_t i = 0; i < nodes.count; i++) {
        const struct link_report *report = find_report(host, members[i].peer.id);

        nodes.ids[i] = members[i].peer.id;
        if (!report || !is_recent(host, report->received_ns)) continue;
        put_u64(heard + size, report->node);
        size += sizeof report->node;
    }
    send_reports(host, &nodes, (sdb_slice){heard, size});
    consider_handover(host, &nodes);
}
