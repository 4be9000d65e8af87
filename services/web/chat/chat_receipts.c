/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_receipts.c: delivery and read receipts, as two high-water marks for each member.
 *
 * A receipt changes one record and is not broadcast. Senders get a summary: the lowest marks of the
 * other members. Knowing the two lowest of all members gives that for every sender from one scan.
 */
#include <stdio.h>

#include "services/web/chat/chat.h"

#define SUMMARY_FORMAT ",\"delivered_to_all\":%" PRIu64 ",\"read_by_all\":%" PRIu64

struct lowest_two {
    uint64_t first, second;
};

struct summary {
    struct lowest_two delivered, read;
};

static const struct summary no_marks = {{UINT64_MAX, UINT64_MAX}, {UINT64_MAX, UINT64_MAX}};

static void add_mark(struct lowest_two *lowest, uint64_t mark)
{
    if (mark < lowest->first) *lowest = (struct lowest_two){mark, lowest->first};
    else if (mark < lowest->second) lowest->second = mark;
}

/* Returns 0 if there is no other member. */
static uint64_t lowest_of_others(struct lowest_two lowest, uint64_t own)
{
    if (own != lowest.first) return lowest.first;
    return lowest.second == UINT64_MAX ? 0 : lowest.second;
}

static sdb_status add_marks(void *context, const char *name, const struct chat_record *record)
{
    struct summary *summary = context;

    (void)name;
    add_mark(&summary->delivered, record->member.delivered);
    add_mark(&summary->read, record->member.read);
    return SDB_OK;
}

sdb_status sdb__chat_write_receipts(struct chat_call *call)
{
    struct summary summary = no_marks;

    TRY(sdb__chat_scan(&call->store, KEY_MEMBER(call->id, ""), "", add_marks, &summary));
    sdb__write_format(&call->out, SUMMARY_FORMAT,
                      lowest_of_others(summary.delivered, call->member.member.delivered),
                      lowest_of_others(summary.read, call->member.member.read));
    return SDB_OK;
}

void sdb__chat_push_receipts(struct chat *chat, const struct chat_member *members, uint64_t id,
                             uint64_t seq)
{
    struct summary summary = no_marks;
    char frame[160];

    for (const struct chat_member *each = members; each; each = each->next)
        (void)add_marks(&summary, each->name, &each->record);
    for (const struct chat_member *each = members; each; each = each->next) {
        if (each->record.member.last_sent <= seq) continue;
        (void)snprintf(frame, sizeof frame,
                       "{\"type\":\"receipts\",\"conversation\":%" PRIu64 SUMMARY_FORMAT "}", id,
                       lowest_of_others(summary.delivered, each->record.member.delivered),
                       lowest_of_others(summary.read, each->record.member.read));
        sdb__chat_push_text(chat, each->name, chat_slice(frame));
    }
}

sdb_status sdb__chat_acknowledge(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "delivered"}, {.name = "read"}};
    const uint64_t last_seq = call->conversation.conversation.last_seq;
    struct chat_record *me = &call->member;
    struct chat_event change = {CHAT_RECEIPTS, call->id, .seq = me->member.delivered};
    uint64_t delivered = 0, read = 0;
    char frame[96];

    TRY(CHAT_BODY(call, fields));
    TRY(sdb__field_number(&fields[0], 0, last_seq, &delivered));
    TRY(sdb__field_number(&fields[1], 0, last_seq, &read));
    if (delivered < read) delivered = read;
    if (delivered <= me->member.delivered && read <= me->member.read) return SDB_OK;
    if (delivered > me->member.delivered) me->member.delivered = delivered;
    if (read > me->member.read) {
        change.seq = me->member.read;
        me->member.read = read;
        (void)snprintf(frame, sizeof frame, "{\"type\":\"read\",\"conversation\":%" PRIu64
                       ",\"seq\":%" PRIu64 "}", call->id, read);
        TRY(sdb__chat_emit(call, (struct chat_event){CHAT_TO_USER, .user = call->user,
                                                     .frame = chat_slice(frame)}));
    }
    TRY(sdb__chat_save(&call->store, KEY_MEMBER(call->id, call->user.text), me));
    return sdb__chat_emit(call, change);
}
