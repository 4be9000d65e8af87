/* SPDX-License-Identifier: Apache-2.0 */
/* resp_stream_groups.c: XGROUP. */
#include "services/protocols/resp/resp_stream.h"

#define KEY_REQUIRED                                                                               \
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "   \
    "use the MKSTREAM option to create an empty stream automatically."

static bool is_subcommand(const struct resp_call *call, const char *name, size_t min_count,
                          size_t max_count)
{
    return sdb__resp_is_word(call->args[1], name) && call->count >= min_count &&
           call->count <= max_count;
}

sdb_status sdb__xgroup_open_existing(struct resp_call *call, const char *without_key,
                                     struct stream_group *out_group)
{
    TRY(sdb__xgroup_open(call, call->args[2], call->args[3], out_group));
    if (!out_group->log.topic.id) return REFUSE(call, "%s", without_key);
    if (out_group->exists) return SDB_OK;
    return REFUSE(call, "NOGROUP No such consumer group '%.*s' for key name '%.*s'",
                  QUOTE(call->args[3]), QUOTE(call->args[2]));
}

/* CREATE and SETID. */
static sdb_status position_group(struct resp_call *call, struct stream_group *group, bool creates)
{
    bool makes_stream = false;
    int64_t entries_read = -1;

    for (size_t i = 5; i < call->count; i++) {
        if (creates && sdb__resp_is_word(call->args[i], "mkstream")) makes_stream = true;
        else if (i + 1 < call->count && sdb__resp_is_word(call->args[i], "entriesread"))
            TRY(sdb__resp_integer_arg(call, ++i, &entries_read));
        else return sdb__resp_unknown_subcommand(call);
    }
    TRY(creates ? sdb__xgroup_open(call, call->args[2], call->args[3], group)
                : sdb__xgroup_open_existing(call, KEY_REQUIRED, group));
    if (!group->log.topic.id && !makes_stream) return REFUSE(call, KEY_REQUIRED);
    group->record.last_id = group->log.head.last_id;
    group->record.offset = 0;
    group->record.next_read = entries_read < 0 ? 0 : (uint64_t)entries_read + 1;
    if (!topic_text_is(call->args[4], "$"))
        TRY(creates ? sdb__xstream_id_arg(call, 4, &group->record.last_id)
                    : sdb__xstream_bound_arg(call, 4, false, &group->record.last_id));
    if (creates && group->exists)
        return REFUSE(call, "BUSYGROUP Consumer Group name already exists");
    if (!group->log.topic.id) TRY(sdb__xstream_create(call, call->args[2], &group->log));
    TRY(sdb__xgroup_save(group));
    TRY(sdb__resp_notify(call, 't', creates ? "xgroup-create" : "xgroup-setid", call->args[2]));
    return sdb__reply_simple(call->reply, "OK");
}

static sdb_status drop_pending(void *group, struct pending_entry *pending)
{
    return sdb__xgroup_acknowledge(group, pending);
}

static sdb_status change_consumer(struct resp_call *call, struct stream_group *group, bool creates)
{
    const struct entry_range all = {{0, 0}, LAST_ENTRY_ID, UINT64_MAX, false};
    int64_t result;

    TRY(sdb__xgroup_open_existing(call, KEY_REQUIRED, group));
    TRY(sdb__xgroup_use_consumer(group, call->args[4]));
    if (creates == (group->consumer.seen_ms != 0)) return sdb__reply_integer(call->reply, 0);
    result = creates ? 1 : (int64_t)group->consumer.pending;
    if (!creates) TRY(sdb__xgroup_walk_pending(group, all, &call->args[4], drop_pending, group));
    group->consumer.seen_ms = creates ? call->topics.now_ms : 0;
    group->is_consumer_changed = true;
    TRY(sdb__xgroup_save(group));
    TRY(sdb__resp_notify(call, 't', creates ? "xgroup-createconsumer" : "xgroup-delconsumer",
                         call->args[2]));
    return sdb__reply_integer(call->reply, result);
}

static sdb_status xgroup(struct resp_call *call)
{
    struct stream_group group;

    if (is_subcommand(call, "create", 5, 8)) return position_group(call, &group, true);
    if (is_subcommand(call, "setid", 5, 7)) return position_group(call, &group, false);
    if (is_subcommand(call, "createconsumer", 5, 5)) return change_consumer(call, &group, true);
    if (is_subcommand(call, "delconsumer", 5, 5)) return change_consumer(call, &group, false);
    if (!is_subcommand(call, "destroy", 4, 4)) return sdb__resp_unknown_subcommand(call);
    TRY(sdb__xgroup_open(call, call->args[2], call->args[3], &group));
    if (!group.log.topic.id) return REFUSE(call, KEY_REQUIRED);
    if (group.exists) TRY(sdb__xgroup_destroy(&group));
    if (group.exists) TRY(sdb__resp_notify(call, 't', "xgroup-destroy", call->args[2]));
    return sdb__reply_integer(call->reply, group.exists);
}

RESP_COMMAND(xgroup)

const struct resp_command sdb__resp_group_commands[] = {
    {"xgroup", run_xgroup, -2, RESP_WRITE | RESP_CONTAINER, 0, 0, 0, 0},
    {0}};
