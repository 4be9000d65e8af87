/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_features.c: finds the format level of each member, and limits the database to the lowest.
 *
 * Members state their level to each other, so a new leader already knows it. The last level of a
 * member holds while it is down, and node_levels_file.c keeps it across a restart.
 *
 * Releases up to 0.4.0 state no level. From 0.3.0 on, they tell a leader that asks that they
 * understand pieces. The node's owner tells the rest apart with a probe (sdb__node_take_probe).
 */
#include <assert.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "index/kv/replication/replication_pieces.h"
#include "services/cluster/node/node_state.h"

/* In election timeouts: how long a confirmation of pieces counts, and the time between probes. */
enum { PIECES_TIMEOUTS = 10, PROBE_TIMEOUTS = 3 };
/* After a restart, a member's read replicas have this long to return. */
enum { PROVISIONAL_MS = 2000 };

static bool is_recent(const struct raft_node *node, uint64_t time_ms, uint64_t timeouts)
{
    return time_ms && node_now_ms(node) - time_ms < timeouts * node->options.election_timeout_ms;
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

        if (!item[8] || !node_lists(node, get_u64(item))) continue;
        record = record_of(node, get_u64(item));
        if (!record->level || (is_of_leader && !record->is_first_hand))
            set_level(node, record, item[8]);
    }
}

/* ---- Stating and hearing levels ---- */

static bool is_provisional(const struct raft_node *node)
{
    const struct node_levels *levels = &node->levels;

    return levels->has_resumed &&
           (!levels->started_ms || node_now_ms(node) - levels->started_ms < PROVISIONAL_MS);
}

/* An older release drops a message with data, so only a member that has stated a level gets any. */
static void state_level(struct raft_node *node, const struct peer_node *to)
{
    const struct format_limit own = own_limit(node);
    uint8_t room[LEVELS_MAX_BYTES];
    struct node_message message = {
        .type = MESSAGE_FEATURES, .id = sdb__format_level_own(), .offset = own.level,
        .code = (uint8_t)((own.level >= FORMAT_LEVEL_PIECES ? FEATURES_PIECES : 0) |
                          (is_provisional(node) ? FEATURES_PROVISIONAL : 0) |
                          node->levels.stated_problem << FEATURES_PROBLEM_SHIFT)};

    if (record_of(node, to->id)->stated_ms)
        message.data = sdb__node_levels_encode(node, own.reader, room);
    (void)sdb__node_send(node, to, message);
}

static void on_stated_level(struct raft_node *node, const struct peer_node *from,
                            const struct node_message *message)
{
    struct member_level *record = record_of(node, from->id);
    const unsigned level = (unsigned)message->offset;
    struct level_list list = {0};

    record->stated_ms = node_now_ms(node);
    record->is_first_hand = true;
    record->is_old_release = false;
    if (message->data.size && !sdb__level_list_decode(message->data, &list)) return;
    if (!(message->code & FEATURES_PROVISIONAL) || !record->level || level <= record->level) {
        set_level(node, record, level);
        (void)snprintf(record->replica, sizeof record->replica, "%s",
                       level >= message->id ? "" : *list.replica ? list.replica : "a replica");
    }
    adopt_levels(node, &list, from->id == node->status.leader);
    if (!message->data.size) state_level(node, from);
}

static void note_pieces(struct raft_node *node, struct member_level *record)
{
    record->pieces_ms = node_now_ms(node);
    record->lacks_pieces = false;
    if (record->level < FORMAT_LEVEL_PIECES) set_level(node, record, FORMAT_LEVEL_PIECES);
}

static void note_old_release(struct raft_node *node, struct member_level *record)
{
    if (record->stated_ms) { /* it was started with an older program again */
        record->probe_ms = node_now_ms(node);
        if (record->level > FORMAT_LEVEL_PIECES) set_level(node, record, FORMAT_LEVEL_PIECES);
    }
    record->stated_ms = 0;
    record->is_old_release = true;
    *record->replica = '\0';
}

void sdb__node_on_features(struct raft_node *node, const struct peer_node *from,
                           const struct node_message *message)
{
    struct member_level *record;
    struct node_member *member;

    if (node->options.send || !node_lists(node, from->id)) return;
    member = &node->members[sdb__member_table_find(&node->table, from->id)];
    member->problem = (unsigned)message->code >> FEATURES_PROBLEM_SHIFT;
    member->problem_ns = node_now_ns(node);
    record = record_of(node, from->id);
    if (message->id) {
        on_stated_level(node, from, message);
    } else {
        note_old_release(node, record);
        record->lacks_pieces = !(message->code & FEATURES_PIECES);
        if (record->lacks_pieces) set_level(node, record, FORMAT_LEVEL_0_2);
        else note_pieces(node, record);
    }
    sdb__node_levels_apply(node);
}

uint8_t sdb__node_features_code(struct raft_node *node, uint64_t id)
{
    const struct member_level *record = record_of(node, id);
    const bool is_due =
        !is_recent(node, record->stated_ms, 2) && !is_recent(node, record->pieces_ms, 1);

    return (uint8_t)((is_due && !node->options.send ? PROGRESS_ASKS : 0) |
                     (node->status.uses_pieces ? PROGRESS_USES_PIECES : 0));
}

void sdb__node_features_on_progress(struct raft_node *node, const struct peer_node *from,
                                    const struct node_message *message)
{
    if (node->options.send || message->id != node_core(node).term) return;
    for (size_t at = 0; message->code & PROGRESS_USES_PIECES && at < message->data.size;
         at += PROGRESS_ITEM_BYTES) {
        const uint64_t id = get_u64((const uint8_t *)message->data.data + at);

        if (node_lists(node, id) && !record_of(node, id)->stated_ms)
            note_pieces(node, record_of(node, id));
    }
    if (message->code & PROGRESS_ASKS && node_lists(node, from->id)) state_level(node, from);
}

/* ---- Members that state no level ---- */

bool sdb__node_take_probe(struct raft_node *node, struct peer_node *out_peer)
{
    const uint64_t now_ms = node_now_ms(node);
    size_t count;
    const struct node_member *members = sdb__node_members(node, &count), *chosen = NULL;
    struct member_level *oldest = NULL;

    for (size_t i = 0; node->raft && node_is_live(node) && i < count; i++) {
        struct member_level *record = record_of(node, members[i].peer.id);

        /* A member that states its level gets the time to do so. */
        if (!record->probe_ms) record->probe_ms = now_ms + 2 * (uint64_t)node->options.heartbeat_ms;
        if (record->id == node->status.id || record->probe_ms > now_ms ||
            is_recent(node, record->stated_ms, PROBE_TIMEOUTS) ||
            (record->is_first_hand && !members[i].is_reachable) ||
            (oldest && oldest->probe_ms <= record->probe_ms))
            continue;
        oldest = record;
        chosen = &members[i];
    }
    if (!oldest) return false;
    oldest->probe_ms = now_ms + node->options.election_timeout_ms;
    *out_peer = chosen->peer;
    return true;
}

void sdb__node_note_probe(struct raft_node *node, uint64_t id, bool is_release_0_4)
{
    struct member_level *record;

    if (!node_is_live(node) || !node_lists(node, id)) return;
    record = record_of(node, id);
    note_old_release(node, record);
    record->is_first_hand = true;
    record->probe_ms =
        node_now_ms(node) + PROBE_TIMEOUTS * (uint64_t)node->options.election_timeout_ms;
    if (record->lacks_pieces)
        set_level(node, record, FORMAT_LEVEL_0_2);
    else if (is_release_0_4)
        set_level(node, record, FORMAT_LEVEL_0_4);
    else
        set_level(node, record, is_recent(node, record->pieces_ms, PIECES_TIMEOUTS)
                                    ? FORMAT_LEVEL_PIECES : FORMAT_LEVEL_0_2);
    sdb__node_levels_apply(node);
}

/* ---- Joining ---- */

bool sdb__node_admits_level(struct raft_node *node, const struct peer_node *joiner, unsigned level)
{
    struct member_level *record;

    if (node->options.send) return true;
    record = record_of(node, joiner->id);
    set_level(node, record, level);
    node->levels.joiner = *joiner;
    sdb__node_levels_apply(node); /* first, so that no commit starts to use a higher level */
    return !level || level >= sdb__db_format_level_in_use(node->options.db);
}

/* An old release cannot be probed before it has joined, and would fetch snapshots without end. */
void sdb__node_remove_if_too_old(struct raft_node *node, uint64_t id)
{
    const unsigned in_use = sdb__db_format_level_in_use(node->options.db);
    const struct node_member *member = sdb__node_member(node, id);
    const struct member_level *record;

    if (!member || member->is_voter || member->match_index || !sdb__node_may_change(node)) return;
    record = record_of(node, id);
    if (!record->is_old_release || !record->is_first_hand || record->level >= in_use ||
        sdb__node_change(node, &(struct member_record){.peer = member->peer}, 0, NULL) != SDB_OK)
        return;
    sdb__node_log(node, NODE_LOG_WARN, "removing member " NODE_ID ": the cluster uses the storage "
                  "format of sdb %s, which it cannot read; upgrade it, and join again", id,
                  sdb__format_level_release(in_use));
}

/* ---- The tick ---- */

static void state_level_to_all(struct raft_node *node)
{
    struct node_levels *levels = &node->levels;
    const unsigned level = own_limit(node).level;
    const unsigned problem =
        node->options.problem ? node->options.problem(node->options.context) : 0;

    if (level == levels->stated_level && problem == levels->stated_problem &&
        is_recent(node, levels->stated_ms, 1))
        return;
    levels->stated_level = level;
    levels->stated_problem = problem;
    levels->stated_ms = node_now_ms(node);
    for (size_t i = 0; i < node->table.count; i++) {
        const struct peer_node *peer = &node->members[i].peer;

        if (peer->id != node->status.id && !record_of(node, peer->id)->is_old_release)
            state_level(node, peer);
    }
}

/* The other groups of a process commit only small batches, so they need no pieces. */
void sdb__node_features_tick(struct raft_node *node, bool is_leader)
{
    bool uses_pieces = is_leader && !node->options.send;

    if (!node->levels.started_ms) node->levels.started_ms = node_now_ms(node);
    if (!is_leader || sdb__node_may_change(node)) node->levels.joiner.id = 0;
    sdb__node_levels_apply(node);
    for (size_t i = 0; i < node->table.count; i++)
        uses_pieces &= node->members[i].format_level >= FORMAT_LEVEL_PIECES;
    node->status.uses_pieces = uses_pieces;
    sdb__replication_use_pieces(
        node->replication,
        uses_pieces ? (uint64_t)NODE_CHUNKS_IN_MEMORY * node->options.chunk_bytes : 0);
    if (node->options.send) return;
    state_level_to_all(node);
    sdb__node_levels_save(node);
}
