/* SPDX-License-Identifier: Apache-2.0 */
/* raft_fixture.c: see raft_fixture.h. */
#include "tests/engine/raft/raft_fixture.h"

#include <string.h>

#include "tests/lib/suite.h"

sdb_raft_options group_options(uint64_t id, const sdb_raft_config *config, struct memory_log *log)
{
    sdb_raft_options options = {.size = sizeof options, .id = id, .seed = 7, .config = config};

    memory_log_describe(log, &options);
    options.applied = log->compacted_index;
    return options;
}

void group_start(struct group *group, size_t voters, const sdb_raft_options *limits)
{
    sdb_raft_config config = {.count = voters};

    *group = (struct group){0};
    for (size_t i = 0; i < voters; i++)
        config.members[i] = (sdb_raft_member){i + 1, SDB_RAFT_VOTER};
    for (uint64_t id = 1; id <= GROUP_MAX; id++) {
        struct group_node *node = &group->nodes[id];
        sdb_raft_options options;

        if (id <= voters) memory_log_reset(&node->log, 1, 1);
        options = group_options(id, id <= voters ? &config : NULL, &node->log);
        if (limits) {
            options.seed = limits->seed;
            options.max_message_bytes = limits->max_message_bytes;
            options.max_inflight_bytes = limits->max_inflight_bytes;
            options.max_pending_bytes = limits->max_pending_bytes;
            options.cache_bytes = limits->cache_bytes;
        }
        ck_assert_int_eq(sdb_raft_new(&options, 0, &node->raft), SDB_OK);
    }
}

void group_open(struct group *group, size_t voters, const sdb_raft_options *limits)
{
    group_start(group, voters, limits);
    sdb_raft_campaign(group->nodes[1].raft, 0);
    group_settle(group);
    ck_assert_uint_eq(group_leader(group), 1);
    group_clear_counts(group);
}

void group_close(struct group *group)
{
    for (uint64_t id = 1; id <= GROUP_MAX; id++) {
        sdb_raft_free(group->nodes[id].raft);
        memory_log_done(&group->nodes[id].log);
    }
}

bool group_poll(struct group *group, uint64_t id)
{
    struct group_node *node = &group->nodes[id];
    sdb_raft_output output = {.size = sizeof output};
    sdb_status status;

    if (!node->disk_is_slow) sdb_raft_persisted(node->raft, node->write_id);
    status = sdb_raft_poll(node->raft, group->now_ms, &output);
    if (status == SDB_END) return false;
    ck_assert_msg(status == SDB_OK, "%s", sdb_errmsg());
    for (size_t i = 0; i < output.message_count; i++) {
        const sdb_raft_message *message = &output.messages[i];
        struct group_node *to = &group->nodes[message->to];

        node->sent[message->type]++;
        if (!node->is_cut && !to->is_cut)
            ck_assert_int_eq(sdb_raft_step(to->raft, group->now_ms, message), SDB_OK);
    }
    if (output.write_id) {
        memory_log_store(&node->log, &output);
        node->write_id = output.write_id;
        node->writes++;
    }
    if (output.committed_count)
        sdb_raft_applied(node->raft, output.committed[output.committed_count - 1].index);
    node->read_ticket = output.read_ticket;
    return true;
}

void group_settle(struct group *group)
{
    for (bool busy = true; busy;) {
        busy = false;
        for (uint64_t id = 1; id <= GROUP_MAX; id++) busy |= group_poll(group, id);
    }
}

void group_run(struct group *group, uint64_t duration_ms)
{
    for (group_settle(group); duration_ms; duration_ms--) {
        group->now_ms++;
        group_settle(group);
    }
}

void group_clear_counts(struct group *group)
{
    for (uint64_t id = 1; id <= GROUP_MAX; id++) {
        group->nodes[id].writes = 0;
        memset(group->nodes[id].sent, 0, sizeof group->nodes[id].sent);
    }
}

sdb_raft_info group_info(const struct group *group, uint64_t id)
{
    sdb_raft_info info = {.size = sizeof info};

    sdb_raft_get_info(group->nodes[id].raft, &info);
    return info;
}

uint64_t group_leader(const struct group *group)
{
    for (uint64_t id = 1; id <= GROUP_MAX; id++)
        if (!group->nodes[id].is_cut && group_info(group, id).role == SDB_RAFT_LEADER) return id;
    return 0;
}
