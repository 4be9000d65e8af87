/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_features.c: finds the format level of each member, limits the database to the lowest, and
 * refuses the members that are too old.
 *
 * Members state their level to each other, so a new leader already knows it. The last level of a
 * member holds while it is down, and node_levels_file.c keeps it across a restart.
 *
 * A member is *admitted* while its level is known to be at least FORMAT_LEVEL_OLDEST. No Raft
 * traffic passes to or from any other, which is as safe as a partition. Waiting for the statement
 * keeps an old cluster from making this node a voter on which its quorum then depends.
 */
#include <assert.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/cluster/node/node_state.h"

/* Election timeouts in which a member has been heard, but has not stated its level. */
enum { PERIODS_TO_ASK = 2, PERIODS_TO_REFUSE = 5 };
/* After a restart, a member's read replicas have this long to return. */
enum { PROVISIONAL_MS = 2000 };

static bool is_recent(const struct raft_node *node, uint64_t time_ms, uint64_t span_ms)
{
    return time_ms && node_now_ms(node) - time_ms < span_ms;
}

/* ---- The table ---- */

/* Adds a record if there is none, if necessary in place of one whose member is not listed. */
static struct member_level *record_of(struct raft_node *node, uint64_t id)
{
    struct member_level *place = NULL;

    for (size_t i = 0; i < NODE_MAX_LEVELS; i++) {
        struct member_level *at = &node->levels.records[i];

        if (at->id == id) return at;
        if (!node_lists(node, at->id) && (!place || (place->id && !at->id))) place = at;
    }
    assert(place);
    *place = (struct member_level){.id = id};
    return place;
}

static void set_level(struct raft_node *node, struct member_level *record, unsigned level)
{
    if (record->level == level) return;
    record->level = level;
    node->levels.is_unsaved = true;
}

static bool is_admitted(const struct member_level *record)
{
    return record->level >= FORMAT_LEVEL_OLDEST;
}

static struct format_limit own_limit(const struct raft_node *node)
{
    return sdb__db_format_limit(node->options.db, READERS_REPLICAS);
}

static void lower_to_member(struct format_limit *lowest, const struct member_level *record,
                            const struct net_address *address)
{
    char text[NET_ADDRESS_TEXT_MAX];

    if (record->level >= lowest->level) return;
    lowest->level = record->level;
    (void)snprintf(lowest->reader, sizeof lowest->reader, "%s%smember " NODE_ID " at %s",
                   record->replica, *record->replica ? " of " : "", record->id,
                   sdb__address_format(address, text));
}

void sdb__node_levels_apply(struct raft_node *node)
{
    const struct node_levels *levels = &node->levels;
    struct format_limit lowest = {.level = sdb__format_level_own()};

    if (node->options.send) { /* its members run in the processes of the main group */
        if (node->options.main_db)
            lowest = sdb__db_format_limit(node->options.main_db, READERS_MEMBERS);
        sdb__db_set_format_limit(node->options.db, READERS_MEMBERS, &lowest);
        return;
    }
    for (size_t i = 0; i < node->table.count; i++) {
        struct node_member *member = &node->members[i];
        struct member_level *record = record_of(node, member->peer.id);

        if (member->peer.id == node->status.id) record->level = own_limit(node).level;
        else lower_to_member(&lowest, record, &member->peer.address);
        member->format_level = record->level;
        member->is_too_old = record->is_too_old;
    }
    if (levels->joiner.id && !node_lists(node, levels->joiner.id))
        lower_to_member(&lowest, record_of(node, levels->joiner.id), &levels->joiner.address);
    sdb__db_set_format_limit(node->options.db, READERS_MEMBERS, &lowest);
}

sdb_slice sdb__node_levels_encode(struct raft_node *node, const char *replica,
                                  uint8_t room[LEVELS_MAX_BYTES])
{
    const size_t name_size = strnlen(replica, LEVELS_NAME_MAX);
    uint8_t *at = room + 1;

    room[0] = (uint8_t)node->table.count;
    for (size_t i = 0; i < node->table.count; i++, at += LEVEL_ITEM_BYTES) {
        put_u64(at, node->members[i].peer.id);
        at[8] = (uint8_t)record_of(node, node->members[i].peer.id)->level;
    }
    memcpy(at, replica, name_size);
    return (sdb_slice){room, (size_t)(at - room) + name_size};
}

/* Another member's view fills the gaps, and the leader's also replaces what was only stored. */
static void adopt_levels(struct raft_node *node, const struct level_list *list, bool is_of_leader)
{
    for (size_t i = 0; i < list->count; i++) {
        const uint8_t *item = list->items + i * LEVEL_ITEM_BYTES;
        struct member_level *record;

        if (item[8] < FORMAT_LEVEL_OLDEST || !node_lists(node, get_u64(item))) continue;
        record = record_of(node, get_u64(item));
        if (!record->is_first_hand && (is_of_leader || !is_admitted(record)))
            set_level(node, record, item[8]);
    }
}

/* ---- Members that are too old ---- */

static bool has_refused_all_others(struct raft_node *node)
{
    for (size_t i = 0; i < node->table.count; i++)
        if (node->members[i].peer.id != node->status.id && !node->members[i].is_too_old)
            return false;
    return true;
}

/* A member that has data keeps running, because the others may be upgraded next. */
static void refuse_member(struct raft_node *node, const struct peer_node *peer, unsigned level)
{
    const char *oldest = sdb__format_level_release(FORMAT_LEVEL_OLDEST);
    struct member_level *record = record_of(node, peer->id);
    char address[NET_ADDRESS_TEXT_MAX];

    set_level(node, record, level);
    if (record->is_too_old) return;
    record->is_too_old = record->is_first_hand = true;
    *record->replica = '\0';
    sdb__node_levels_apply(node);
    sdb__node_log(node, NODE_LOG_WARN, "refusing member " NODE_ID " at %s: it runs a release of "
                  "sdb before %s. Upgrade all members to %s first, or stop all of them and start "
                  "them with this release", peer->id, sdb__address_format(&peer->address, address),
                  oldest, oldest);
    if (!node_core(node).last_index && has_refused_all_others(node))
        sdb__node_end(node, NODE_FAILED,
                      FAIL(SDB_INVALID, "cannot join: the cluster runs a release of sdb before %s. "
                           "Upgrade it and start this node again, or else remove the learner "
                           NODE_ID " from it", oldest, node->status.id));
}

/* ---- Stating and hearing levels ---- */

static bool is_provisional(const struct raft_node *node)
{
    const struct node_levels *levels = &node->levels;

    return levels->has_resumed &&
           (!levels->started_ms || node_now_ms(node) - levels->started_ms < PROVISIONAL_MS);
}

/* A statement without a level list asks the receiver for its own. */
static void state_level(struct raft_node *node, const struct peer_node *to, bool asks)
{
    const struct format_limit own = own_limit(node);
    uint8_t room[LEVELS_MAX_BYTES];
    struct node_message message = {
        .type = MESSAGE_FEATURES, .id = sdb__format_level_own(), .offset = own.level,
        .code = (uint8_t)((is_provisional(node) ? FEATURES_PROVISIONAL : 0) |
                          node->levels.stated_problem << FEATURES_PROBLEM_SHIFT)};

    if (!asks) message.data = sdb__node_levels_encode(node, own.reader, room);
    (void)sdb__node_send(node, to, message);
}

static void on_stated_level(struct raft_node *node, const struct peer_node *from,
                            const struct node_message *message)
{
    struct member_level *record = record_of(node, from->id);
    /* A member of the previous release may feed a replica that is older still. */
    const unsigned level =
        message->offset > FORMAT_LEVEL_OLDEST ? (unsigned)message->offset : FORMAT_LEVEL_OLDEST;
    struct level_list list = {0};

    if (message->data.size && !sdb__level_list_decode(message->data, &list)) return;
    record->is_first_hand = true;
    record->is_too_old = false;
    record->unstated_periods = 0;
    if (!(message->code & FEATURES_PROVISIONAL) || !is_admitted(record) || level <= record->level) {
        set_level(node, record, level);
        (void)snprintf(record->replica, sizeof record->replica, "%s",
                       level >= message->id ? "" : *list.replica ? list.replica : "a replica");
    }
    adopt_levels(node, &list, from->id == node->status.leader);
    if (!message->data.size) state_level(node, from, false);
}

/* The sender need not be listed: it may be a leader whose joining this member has yet to learn. */
void sdb__node_on_features(struct raft_node *node, const struct peer_node *from,
                           const struct node_message *message)
{
    const size_t at = sdb__member_table_find(&node->table, from->id);

    if (node->options.send) return;
    if (at < node->table.count) {
        node->members[at].problem = (unsigned)message->code >> FEATURES_PROBLEM_SHIFT;
        node->members[at].problem_ns = node_now_ns(node);
    }
    if (message->id < FORMAT_LEVEL_OLDEST) refuse_member(node, from, (unsigned)message->id);
    else on_stated_level(node, from, message);
    sdb__node_levels_apply(node);
}

/*
 * A leader sends progress messages, and a member without a leader sends announcements. Both use the
 * connection of the statements, so no network fault can lose only the statements.
 */
void sdb__node_expect_level(struct raft_node *node, const struct peer_node *from,
                            enum node_message_type type)
{
    if (node->options.send || (type != MESSAGE_PROGRESS && type != MESSAGE_ANNOUNCE)) return;
    struct member_level *record = record_of(node, from->id);

    if (record->is_too_old ||
        is_recent(node, record->period_ms, node->options.election_timeout_ms))
        return;
    record->period_ms = node_now_ms(node);
    if (++record->unstated_periods >= PERIODS_TO_REFUSE)
        refuse_member(node, from, FORMAT_LEVEL_UNKNOWN);
    else if (!is_admitted(record) || record->unstated_periods >= PERIODS_TO_ASK)
        state_level(node, from, true);
}

bool sdb__node_may_exchange(struct raft_node *node, uint64_t id, enum node_message_type type)
{
    switch (type) {
    case MESSAGE_RAFT:
    case MESSAGE_PROGRESS:
    case MESSAGE_SNAPSHOT_OFFER:
    case MESSAGE_SNAPSHOT_CHUNK:
    case MESSAGE_SNAPSHOT_REPLY:
    case MESSAGE_KEEPALIVE:
        return node->options.send || is_admitted(record_of(node, id)) ||
               MUTANT(old_member_takes_part);
    default:
        return true;
    }
}

/* ---- Joining ---- */

bool sdb__node_refuses_joiner(struct raft_node *node, const struct peer_node *joiner,
                              uint64_t level)
{
    char address[NET_ADDRESS_TEXT_MAX];

    if (node->options.send || level >= FORMAT_LEVEL_OLDEST) return false;
    (void)FAIL(SDB_INVALID, "the node at %s runs a release of sdb before %s; upgrade it",
               sdb__address_format(&joiner->address, address),
               sdb__format_level_release(FORMAT_LEVEL_OLDEST));
    sdb__node_warn(node, "refused a join");
    return true;
}

bool sdb__node_admits_level(struct raft_node *node, const struct peer_node *joiner, unsigned level)
{
    struct member_level *record;

    if (node->options.send) return true;
    record = record_of(node, joiner->id);
    set_level(node, record, level);
    node->levels.joiner = *joiner;
    sdb__node_levels_apply(node); /* first, so that no commit starts to use a higher level */
    return level >= sdb__db_format_level_in_use(node->options.db);
}

/* ---- The tick ---- */

static void state_level_to_all(struct raft_node *node)
{
    struct node_levels *levels = &node->levels;
    const unsigned level = own_limit(node).level;
    const unsigned problem =
        node->options.problem ? node->options.problem(node->options.context) : 0;

    if (level == levels->stated_level && problem == levels->stated_problem &&
        is_recent(node, levels->stated_ms, node->options.election_timeout_ms))
        return;
    levels->stated_level = level;
    levels->stated_problem = problem;
    levels->stated_ms = node_now_ms(node);
    for (size_t i = 0; i < node->table.count; i++) {
        const struct peer_node *peer = &node->members[i].peer;

        if (peer->id != node->status.id)
            state_level(node, peer, !record_of(node, peer->id)->is_first_hand);
    }
}

void sdb__node_features_tick(struct raft_node *node, bool is_leader)
{
    if (!node->levels.started_ms) node->levels.started_ms = node_now_ms(node);
    if (!is_leader || sdb__node_may_change(node)) node->levels.joiner.id = 0;
    sdb__node_levels_apply(node);
    if (node->options.send) return;
    state_level_to_all(node);
    sdb__node_levels_save(node);
}
