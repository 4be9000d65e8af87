/* SPDX-License-Identifier: Apache-2.0 */
/* node_level_cases.c: members of the previous release, and those that are older still. */
#include <stdio.h>

#include "index/kv/core/above.h"
#include "index/kv/core/format_level.h"
#include "services/cluster/node/node_codec.h"
#include "tests/services/cluster/node/node_cases.h"

enum { NEW_FEATURE = FEATURE_SQL_STANDARD };

static void become_next_release(void)
{
    sdb__format_level_set_next(NEW_FEATURE);
    sdb__format_level_set_own(FORMAT_LEVEL_END);
}

static void become_this_release(void)
{
    sdb__format_level_set_next(0);
    sdb__format_level_set_own(FORMAT_LEVEL_CURRENT);
}

/* _i: 0 for a node of the previous release, and 1 for one that is too old for any cluster. */
START_TEST(a_node_that_lacks_a_format_in_use_cannot_join)
{
    size_t count;

    if (!_i) become_next_release();
    cluster_form(1);
    OK(sdb__db_need_feature(hosts[0].db, NEW_FEATURE));
    sdb__format_level_set_own(_i ? FORMAT_LEVEL_OLDEST - 1 : FORMAT_LEVEL_CURRENT);
    host_join(&hosts[1], &hosts[0]);
    RUN_UNTIL(status_of(&hosts[1])->state == NODE_FAILED);
    ck_assert_ptr_nonnull(strstr(status_of(&hosts[1])->error, "upgrade this node"));
    (void)sdb__node_members(hosts[0].node, &count);
    ck_assert_uint_eq(count, 1);
}
END_TEST

START_TEST(a_member_that_is_down_holds_back_a_new_format)
{
    char name[32];

    cluster_form(3);
    struct host *leader = cluster_leader(), *down = cluster_other(leader);

    (void)snprintf(name, sizeof name, "member %016llx", (unsigned long long)status_of(down)->id);
    host_stop(down);
    become_next_release();
    sdb__netsim_run(network, 3 * NET_MS * ELECTION_MS);
    SAYS(sdb__db_need_feature(leader->db, NEW_FEATURE), SDB_INVALID, name);
    OK(sdb__db_need_feature(leader->db, FEATURE_SQL_CHUNKS));
    OK(host_start(down));
    RUN_UNTIL(sdb__db_may_use_feature(leader->db, NEW_FEATURE));
}
END_TEST

/* ---- A bare transport in the place of a member ---- */

static unsigned raft_messages;

static void count_raft_message(void *context, const struct peer_node *from, const uint8_t *data,
                               size_t size)
{
    (void)context;
    (void)from;
    raft_messages += size > 1 && data[1] == MESSAGE_RAFT;
}

static void replace_by_transport(struct host *host)
{
    const struct peer_channel_options channel = {.message = count_raft_message};
    const struct peer_options options = {.listen = host->address, .node_id = status_of(host)->id,
                                         .cluster_id = status_of(host)->cluster_id};

    host_stop(host);
    OK(sdb__netsim_add_host(network, NULL, &host->address, &host->loop));
    OK(sdb__peer_open(host->loop, &options, &host->transport));
    sdb__peer_open_channel(host->transport, PEER_CHANNEL_RAFT, &channel);
    sdb__peer_open_channel(host->transport, PEER_CHANNEL_RAFT_LOG, &channel);
}

/* Sends what a member without a leader does, and returns whether `to` has refused it. */
static bool call_as_old_member(struct host *from, struct host *to, unsigned level)
{
    static struct member_table table = {.count = 1};
    const struct node_message message = {.type = level ? MESSAGE_FEATURES : MESSAGE_ANNOUNCE,
                                         .id = level, .offset = level, .table = &table};
    struct buffer bytes = {0};

    table.records[0] = (struct member_record){*sdb__peer_self(from->transport), false, "first"};
    OK(sdb__node_message_encode(&sdb__mem_default, &message, &bytes));
    (void)sdb__peer_send(from->transport, PEER_CHANNEL_RAFT, sdb__peer_self(to->transport),
                         bytes.data, bytes.size);
    sdb__buffer_done(&sdb__mem_default, &bytes);
    sdb__netsim_run(network, NET_MS * HEARTBEAT_MS);
    return sdb__node_member(to->node, table.records[0].peer.id)->is_too_old;
}

/* _i: the level that it states; with 0 it states none. */
START_TEST(a_member_that_is_too_old_gets_nothing_until_its_upgrade)
{
    cluster_form(3);
    struct host *leader = cluster_leader(), *old = cluster_other(leader);
    const uint64_t id = status_of(old)->id;

    replace_by_transport(old);
    RUN_UNTIL(call_as_old_member(old, leader, (unsigned)_i));
    sdb__netsim_run(network, NET_MS * HEARTBEAT_MS);
    raft_messages = 0;
    OK(host_put(leader, 1, 100));
    sdb__netsim_run(network, 3 * NET_MS * ELECTION_MS);
    ck_assert_uint_eq(raft_messages, 0);
    host_stop(old);
    OK(host_start(old));
    RUN_UNTIL(host_has(old, 1));
    ck_assert(!sdb__node_member(leader->node, id)->is_too_old);
}
END_TEST

void add_level_cases(TCase *cases)
{
    tcase_add_checked_fixture(cases, NULL, become_this_release);
    tcase_add_loop_test(cases, a_node_that_lacks_a_format_in_use_cannot_join, 0, 2);
    tcase_add_test(cases, a_member_that_is_down_holds_back_a_new_format);
    tcase_add_loop_test(cases, a_member_that_is_too_old_gets_nothing_until_its_upgrade, 0,
                        FORMAT_LEVEL_OLDEST);
}
