/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/services/cluster/gossip/swarm.h"

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "tests/lib/suite.h"

struct swarm_packet {
    struct swarm_packet *next;
    size_t from, to, size;
    bool is_election;
    uint8_t bytes[];
};

struct swarm swarm;

static void push(struct swarm_packet **list, struct swarm_packet *packet)
{
    packet->next = *list;
    *list = packet;
}

static void launch(struct swarm_packet *packet)
{
    uint64_t step = swarm.now_ms / SWARM_STEP_MS + 1;

    step += random_below(&swarm.random, SWARM_MAX_DELAY_STEPS);
    push(&swarm.arriving[step % (SWARM_MAX_DELAY_STEPS + 1)], packet);
}

static void transmit(struct swarm_member *sender, uint64_t to_id, sdb_slice bytes, bool is_election)
{
    size_t from = (size_t)(sender - swarm.members);
    int copies = 1 + (random_below(&swarm.random, 100) < swarm.duplicate_percent);

    ck_assert(to_id >= 1 && to_id <= swarm.count && to_id != from + 1);
    swarm.hash = sdb__digest(bytes.data, bytes.size, swarm.hash ^ swarm.now_ms);
    if (random_below(&swarm.random, 100) < swarm.loss_percent ||
        sender->side != swarm.members[to_id - 1].side ||
        (from + 1 == swarm.cut_a && to_id == swarm.cut_b) ||
        (from + 1 == swarm.cut_b && to_id == swarm.cut_a))
        return;
    while (copies--) {
        struct swarm_packet *packet = malloc(sizeof *packet + bytes.size);

        ck_assert_ptr_nonnull(packet);
        *packet = (struct swarm_packet){NULL, from, (size_t)to_id - 1, bytes.size, is_election};
        memcpy(packet->bytes, bytes.data, bytes.size);
        if (sender->is_stalled)
            push(&sender->held, packet);
        else
            launch(packet);
    }
}

static void send_gossip(void *context, const sdb_gossip_message *message)
{
    uint64_t id = 0;

    ck_assert(message->is_bulk || message->bytes.size <= SDB_GOSSIP_MAX_PACKET);
    for (size_t i = 0; i < message->address.size; i++)
        id = id * 10 + (uint64_t)(((const char *)message->address.data)[i] - '0');
    swarm.gossip_bytes += message->bytes.size;
    transmit(context, id, message->bytes, false);
}

static void send_election(void *context, uint64_t to, sdb_slice bytes)
{
    swarm.election_messages++;
    transmit(context, to, bytes, true);
}

static void on_change(void *context, const sdb_gossip_member *member)
{
    const struct swarm_member *subject = &swarm.members[member->id - 1];
    struct swarm_member *reporter = context;

    reporter->has_news = true;
    if (!subject->gossip || subject->was_stalled || subject->side != reporter->side) return;
    swarm.false_suspicions += member->state == SDB_GOSSIP_SUSPECT;
    swarm.false_deaths += member->state == SDB_GOSSIP_DEAD;
}

void swarm_open(size_t count, uint64_t seed)
{
    memset(&swarm, 0, sizeof swarm);
    swarm.count = count;
    swarm.random = seed;
}

static void free_packets(struct swarm_packet **list)
{
    while (*list) {
        struct swarm_packet *packet = *list;

        *list = packet->next;
        free(packet);
    }
}

void swarm_kill(size_t index)
{
    struct swarm_member *member = &swarm.members[index];

    sdb_gossip_free(member->gossip);
    sdb_election_free(member->election);
    free_packets(&member->held);
    *member = (struct swarm_member){.side = member->side};
}

void swarm_close(void)
{
    for (size_t i = 0; i < swarm.count; i++) swarm_kill(i);
    for (size_t i = 0; i <= SWARM_MAX_DELAY_STEPS; i++) free_packets(&swarm.arriving[i]);
}

static void update_election(struct swarm_member *member)
{
    uint64_t ids[SWARM_MAX];
    sdb_gossip_member listed;
    size_t count = 0;

    for (size_t i = 0; sdb_gossip_member_at(member->gossip, i, &listed) == SDB_OK; i++)
        if (listed.state <= SDB_GOSSIP_SUSPECT) ids[count++] = listed.id;
    ck_assert_int_eq(sdb_election_set_members(member->election, swarm.now_ms, ids, count), SDB_OK);
    member->has_news = false;
}

void swarm_touch(size_t index)
{
    struct swarm_member *member = &swarm.members[index];

    member->deadline_ms = sdb_gossip_deadline(member->gossip);
}

static sdb_slice address_of(size_t index, char text[24])
{
    return (sdb_slice){text, (size_t)snprintf(text, 24, "%zu", index + 1)};
}

void swarm_start(size_t index, size_t seed_index)
{
    struct swarm_member *member = &swarm.members[index];
    const sdb_election_options election = {
        .size = sizeof election, .id = index + 1, .send = send_election, .context = member};
    sdb_gossip_options options = swarm.options;
    char text[24];

    options.size = sizeof options;
    options.id = index + 1;
    options.address = address_of(index, text);
    options.seed = random_next(&swarm.random);
    options.send = send_gossip;
    options.changed = on_change;
    options.context = member;
    ck_assert_int_eq(sdb_gossip_new(&options, swarm.now_ms, &member->gossip), SDB_OK);
    if (swarm.elects)
        ck_assert_int_eq(sdb_election_new(&election, swarm.now_ms, &member->election), SDB_OK);
    for (int tries = swarm.loss_percent ? 8 : 1; tries && seed_index != index; tries--)
        ck_assert_int_eq(sdb_gossip_join(member->gossip, address_of(seed_index, text)), SDB_OK);
    swarm_touch(index);
}

void swarm_stall(size_t index, bool is_stalled)
{
    struct swarm_member *member = &swarm.members[index];

    member->is_stalled = is_stalled;
    member->was_stalled |= is_stalled;
    while (!is_stalled && member->held) {
        struct swarm_packet *packet = member->held;

        member->held = packet->next;
        launch(packet);
    }
}

static void deliver(struct swarm_packet *packet)
{
    struct swarm_member *member = &swarm.members[packet->to];
    const sdb_slice bytes = {packet->bytes, packet->size};

    if (member->is_stalled) {
        push(&member->held, packet);
        return;
    }
    if (member->election && packet->is_election) {
        ck_assert_int_eq(sdb_election_receive(member->election, swarm.now_ms, bytes), SDB_OK);
    } else if (member->gossip && !packet->is_election) {
        ck_assert_int_eq(sdb_gossip_receive(member->gossip, swarm.now_ms, bytes), SDB_OK);
        swarm_touch(packet->to);
    }
    free(packet);
}

static void step(void)
{
    struct swarm_packet **list, *packet;

    swarm.now_ms += SWARM_STEP_MS;
    list = &swarm.arriving[swarm.now_ms / SWARM_STEP_MS % (SWARM_MAX_DELAY_STEPS + 1)];
    while ((packet = *list)) {
        *list = packet->next;
        deliver(packet);
    }
    for (size_t i = 0; i < swarm.count; i++) {
        struct swarm_member *member = &swarm.members[i];

        if (member->gossip && member->deadline_ms <= swarm.now_ms) {
            sdb_gossip_tick(member->gossip, swarm.now_ms);
            swarm_touch(i);
            ck_assert(member->deadline_ms > swarm.now_ms); /* a host never has to spin */
        }
        if (!member->election) continue;
        if (member->has_news && swarm.now_ms % 200 == 0) update_election(member);
        sdb_election_tick(member->election, swarm.now_ms);
    }
}

void swarm_run(uint64_t duration_ms)
{
    for (uint64_t end_ms = swarm.now_ms + duration_ms; swarm.now_ms < end_ms;) step();
}

static bool has_true_view(const struct swarm_member *viewer, const sdb_gossip_member *truth)
{
    sdb_gossip_member seen;
    size_t missing = 0;

    for (size_t i = 0; i < swarm.count; i++)
        missing += truth[i].id && swarm.members[i].side == viewer->side;
    for (size_t i = 0; sdb_gossip_member_at(viewer->gossip, i, &seen) == SDB_OK; i++) {
        const sdb_gossip_member *real = &truth[seen.id - 1];

        if (seen.state > SDB_GOSSIP_SUSPECT) continue;
        if (!real->id || swarm.members[seen.id - 1].side != viewer->side ||
            compare_bytes(seen.metadata.data, seen.metadata.size, real->metadata.data,
                          real->metadata.size) != 0)
            return false;
        missing--;
    }
    return !missing;
}

bool swarm_has_converged(void)
{
    static sdb_gossip_member truth[SWARM_MAX]; /* each running member's own record */
    static size_t next; /* the view that was wrong last time is checked first */

    for (size_t i = 0; i < swarm.count; i++)
        if (!swarm.members[i].gossip ||
            sdb_gossip_find(swarm.members[i].gossip, i + 1, &truth[i]) != SDB_OK)
            truth[i].id = 0;
    for (size_t i = 0; i < swarm.count; i++, next++) {
        next %= swarm.count;
        if (truth[next].id && !has_true_view(&swarm.members[next], truth)) return false;
    }
    return true;
}

bool swarm_has_elected(void)
{
    uint64_t highest[2] = {0};

    for (size_t i = swarm.count; i--;) {
        const struct swarm_member *member = &swarm.members[i];

        if (!member->election) continue;
        if (!highest[member->side]) highest[member->side] = i + 1;
        if (sdb_election_coordinator(member->election) != highest[member->side]) return false;
    }
    return true;
}

uint64_t swarm_run_until(bool (*condition)(void), uint64_t limit_ms)
{
    for (uint64_t waited_ms = 0; waited_ms <= limit_ms; waited_ms += 200) {
        if (condition()) return waited_ms;
        swarm_run(200);
    }
    return UINT64_MAX;
}
