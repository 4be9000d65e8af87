/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_conversations.c: one-to-one and group conversations, and their members.
 *
 * Every change is also a message in the conversation's log, so clients learn of it in order. A
 * group that has members has an admin.
 */
#include <stdio.h>

#include "services/web/chat/chat.h"

enum { MAX_MEMBERS = 2000, MAX_CONVERSATIONS = 1000 };
/* An announcement that named all new members to all members would be quadratic. */
enum { MAX_ANNOUNCED_NAMES = 10 };

/* ---- reading ------------------------------------------------------------------------------ */

static struct chat_name other_member(const struct chat_call *call)
{
    const char *pair = call->conversation.text.data;
    const size_t size = strcspn(pair, "/");
    struct chat_name peer;

    (void)snprintf(peer.text, sizeof peer.text, "%.*s", (int)size, pair);
    if (pair[size] && !strcmp(peer.text, call->user.text))
        (void)snprintf(peer.text, sizeof peer.text, "%s", pair + size + 1);
    return peer;
}

sdb_status sdb__chat_check_may_send(struct chat_call *call)
{
    struct chat_name peer;

    if (call->conversation.conversation.is_group) return SDB_OK;
    peer = other_member(call);
    return sdb__chat_check_not_blocked(call, peer.text);
}

sdb_status sdb__chat_begin_conversation(struct chat_call *call)
{
    const struct chat_record *record = &call->conversation, *me = &call->member;
    struct chat_record titled = *record;

    sdb__write_format(&call->out, "{\"id\":%" PRIu64, call->id);
    if (!record->conversation.is_group) {
        const struct chat_name peer = other_member(call);

        TRY(sdb__chat_load_user(call, peer.text, &titled));
        sdb__write_format(&call->out, ",\"with\":\"%s\"", peer.text);
    }
    write_text(&call->out, ",\"title\":");
    write_cstring(&call->out, titled.text.data);
    sdb__write_format(&call->out, ",\"members\":%" PRIu64 ",\"admin\":%s,\"first_seq\":%" PRIu64
                      ",\"last_seq\":%" PRIu64 ",\"delivered\":%" PRIu64 ",\"read\":%" PRIu64,
                      record->conversation.members, chat_flag(me->member.is_admin),
                      me->member.first_seq, record->conversation.last_seq, me->member.delivered,
                      me->member.read);
    return SDB_OK;
}

static sdb_status write_conversation(struct chat_call *call, uint64_t id)
{
    TRY(sdb__chat_enter(call, id));
    sdb__chat_separate(&call->out);
    TRY(sdb__chat_begin_conversation(call));
    write_text(&call->out, "}");
    return SDB_OK;
}

sdb_status sdb__chat_get(struct chat_call *call)
{
    TRY(sdb__chat_begin_conversation(call));
    if (call->member.member.last_sent) TRY(sdb__chat_write_receipts(call));
    write_text(&call->out, "}");
    return SDB_OK;
}

static sdb_status write_membership(void *call, const char *name, const struct chat_record *record)
{
    (void)name;
    return write_conversation(call, record->link.conversation);
}

sdb_status sdb__chat_list(struct chat_call *call)
{
    write_text(&call->out, "{\"conversations\":[");
    TRY(sdb__chat_scan(&call->store, KEY_MEMBERSHIPS(call->user.text), "", write_membership, call));
    write_text(&call->out, "]}");
    return SDB_OK;
}

static sdb_status write_member(void *context, const char *name, const struct chat_record *record)
{
    struct chat_call *call = context;

    TRY(sdb__chat_begin_user(call, name));
    sdb__write_format(&call->out, ",\"admin\":%s,\"first_seq\":%" PRIu64 ",\"delivered\":%" PRIu64
                      ",\"read\":%" PRIu64 "}", chat_flag(record->member.is_admin),
                      record->member.first_seq, record->member.delivered, record->member.read);
    return SDB_OK;
}

sdb_status sdb__chat_list_members(struct chat_call *call)
{
    return sdb__chat_write_page(call, "members", KEY_MEMBER(call->id, ""), write_member);
}

/* ---- joining ------------------------------------------------------------------------------ */

/* The member can read from the next message on. SDB_EXISTS if the user is a member already. */
static sdb_status add_member(struct chat_call *call, const char *name)
{
    const uint64_t last_seq = call->conversation.conversation.last_seq;
    struct chat_store *store = &call->store;
    struct chat_record record, user;

    TRY(sdb__chat_load_or_empty(store, KEY_MEMBER(call->id, name), &record));
    if (record.member.first_seq) return SDB_EXISTS;
    TRY(sdb__chat_load_user(call, name, &user));
    TRY(sdb__chat_check_not_blocked(call, name));
    if (++call->conversation.conversation.members > MAX_MEMBERS)
        return FAIL(SDB_LIMIT, "a group can have at most %d members", MAX_MEMBERS);
    if (++user.user.conversations > MAX_CONVERSATIONS)
        return FAIL(SDB_LIMIT, "%s is already in %d conversations", name, MAX_CONVERSATIONS);
    record.member.first_seq = last_seq + 1;
    record.member.delivered = record.member.read = last_seq;
    TRY(sdb__chat_save(store, KEY_MEMBER(call->id, name), &record));
    TRY(sdb__chat_save(store, KEY_USER(name), &user));
    return sdb__chat_save(store, KEY_MEMBERSHIP(name, call->id),
                          &(struct chat_record){.link.conversation = call->id});
}

/* Adds the users in an array, and announces them with the draft. */
static sdb_status add_members(struct chat_call *call, struct json names, struct chat_draft draft)
{
    char details[64 + MAX_ANNOUNCED_NAMES * (CHAT_NAME_MAX + 3)] = ",\"users\":[";
    size_t size = strlen(details), count = 0, listed = 0;

    if (names.from && *names.from != '[')
        return FAIL(SDB_INVALID, "\"members\" must be an array of user names");
    for (struct json_steps each = {.of = names}; names.from && sdb__json_next(&each);) {
        struct chat_name name;
        sdb_status status;

        if (++listed > MAX_MEMBERS)
            return FAIL(SDB_LIMIT, "\"members\" can have at most %d names", MAX_MEMBERS);
        TRY(sdb__chat_json_name(each.value, &call->store.arena, &name));
        status = add_member(call, name.text);
        if (status == SDB_EXISTS) continue;
        TRY(status);
        if (++count <= MAX_ANNOUNCED_NAMES)
            size += (size_t)snprintf(details + size, sizeof details - size, "%s\"%s\"",
                                     count > 1 ? "," : "", name.text);
    }
    if (!count && call->conversation.conversation.last_seq) return SDB_OK;
    (void)snprintf(details + size, sizeof details - size, "],\"count\":%zu", count);
    draft.details = details;
    return sdb__chat_append(call, &draft);
}

/* Starts a conversation whose only member is the caller. */
static sdb_status start_conversation(struct chat_call *call, bool is_group, sdb_slice text)
{
    struct chat_record counters;

    TRY(sdb__chat_load(&call->store, KEY_COUNTERS, &counters));
    call->id = ++counters.counters.conversations;
    TRY(sdb__chat_save(&call->store, KEY_COUNTERS, &counters));
    call->conversation =
        (struct chat_record){.conversation = {is_group, .admins = is_group}, .text = text};
    call->member = (struct chat_record){.member = {.is_admin = is_group, .first_seq = 1}};
    return add_member(call, call->user.text);
}

sdb_status sdb__chat_restore_peer(struct chat_call *call)
{
    struct chat_name peer;

    if (call->conversation.conversation.is_group || call->conversation.conversation.members == 2)
        return SDB_OK;
    peer = other_member(call);
    return add_member(call, peer.text);
}

/* Enters the caller's one-to-one conversation, and joins it again if the caller has left. */
static sdb_status reopen_direct(struct chat_call *call, uint64_t id)
{
    const sdb_status status = sdb__chat_enter(call, id);

    if (status != SDB_NOTFOUND) return status;
    call->id = id;
    TRY(sdb__chat_load(&call->store, KEY_CONVERSATION(id), &call->conversation));
    TRY(sdb__chat_check_may_send(call));
    TRY(add_member(call, call->user.text));
    TRY(sdb__chat_load(&call->store, KEY_MEMBER(id, call->user.text), &call->member));
    return sdb__chat_append(call, &(struct chat_draft){.kind = "created"});
}

static sdb_status open_direct(struct chat_call *call, const char *peer)
{
    const char *self = call->user.text;
    const int order = strcmp(self, peer);
    const struct chat_key pair =
        sdb__chat_key("%s/%s", order < 0 ? self : peer, order < 0 ? peer : self);
    struct chat_record direct;

    if (!order) return FAIL(SDB_INVALID, "that is your own name");
    TRY(sdb__chat_load_or_empty(&call->store, KEY_DIRECT(pair.text), &direct));
    if (direct.link.conversation) {
        TRY(reopen_direct(call, direct.link.conversation));
        call->http_status = 200;
    } else {
        TRY(start_conversation(call, false, chat_slice(pair.text)));
        TRY(add_member(call, peer));
        TRY(sdb__chat_append(call, &(struct chat_draft){.kind = "created"}));
        direct.link.conversation = call->id;
        TRY(sdb__chat_save(&call->store, KEY_DIRECT(pair.text), &direct));
    }
    return write_conversation(call, direct.link.conversation);
}

sdb_status sdb__chat_create(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "with"}, {.name = "title"}, {.name = "members"}};
    struct chat_draft draft = {.kind = "created"};
    struct chat_name peer;

    TRY(CHAT_BODY(call, fields));
    TRY(sdb__chat_field_label(call, &fields[1], &draft.text));
    if (fields[0].value.from ? draft.text.size || fields[2].value.from : !draft.text.size)
        return FAIL(SDB_INVALID, "give either \"with\", or a group's \"title\" and \"members\"");
    if (fields[0].value.from) {
        TRY(sdb__chat_json_name(fields[0].value, &call->store.arena, &peer));
        return open_direct(call, peer.text);
    }
    TRY(start_conversation(call, true, draft.text));
    TRY(add_members(call, fields[2].value, draft));
    return write_conversation(call, call->id);
}

/* ---- administration ----------------------------------------------------------------------- */

static sdb_status require_admin(const struct chat_call *call)
{
    if (!call->conversation.conversation.is_group)
        return FAIL(SDB_INVALID, "a one-to-one conversation cannot be changed");
    if (call->member.member.is_admin) return SDB_OK;
    return FAIL(SDB_DENIED, "only an admin of the group can do that");
}

sdb_status sdb__chat_rename(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "title"}};

    TRY(require_admin(call));
    TRY(CHAT_BODY(call, fields));
    TRY(sdb__field_require(&fields[0]));
    TRY(sdb__chat_field_label(call, &fields[0], &call->conversation.text));
    return sdb__chat_append(call, &(struct chat_draft){"renamed", .text = call->conversation.text});
}

sdb_status sdb__chat_add_members(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "members"}};

    TRY(require_admin(call));
    TRY(CHAT_BODY(call, fields));
    TRY(sdb__field_require(&fields[0]));
    return add_members(call, fields[0].value, (struct chat_draft){.kind = "added"});
}

/* Loads the member that the path names. */
static sdb_status load_target(struct chat_call *call, struct chat_name *out_name,
                              struct chat_record *out_member)
{
    sdb_status status;

    TRY(sdb__chat_parse_name(call->request->captures[1], out_name));
    status = sdb__chat_load(&call->store, KEY_MEMBER(call->id, out_name->text), out_member);
    return status == SDB_NOTFOUND ? FAIL(status, "%s is not a member", out_name->text) : status;
}

static sdb_status announce(struct chat_call *call, const char *kind, const struct chat_name *name)
{
    char details[32 + CHAT_NAME_MAX];

    if (call->conversation.conversation.is_group && call->conversation.conversation.members &&
        !call->conversation.conversation.admins)
        return FAIL(SDB_CONSTRAINT, "make another member an admin first");
    (void)snprintf(details, sizeof details, ",\"users\":[\"%s\"],\"count\":1", name->text);
    return sdb__chat_append(call, &(struct chat_draft){kind, .details = details});
}

sdb_status sdb__chat_set_admin(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "admin"}};
    struct chat_record target;
    struct chat_name name;
    bool is_admin = false;

    TRY(require_admin(call));
    TRY(CHAT_BODY(call, fields));
    TRY(sdb__field_require(&fields[0]));
    TRY(sdb__field_flag(&fields[0], &is_admin));
    TRY(load_target(call, &name, &target));
    if (target.member.is_admin == is_admin) return SDB_OK;
    if (is_admin) call->conversation.conversation.admins++;
    else call->conversation.conversation.admins--;
    target.member.is_admin = is_admin;
    if (!strcmp(name.text, call->user.text)) call->member = target;
    TRY(sdb__chat_save(&call->store, KEY_MEMBER(call->id, name.text), &target));
    return announce(call, is_admin ? "promoted" : "demoted", &name);
}

sdb_status sdb__chat_remove_member(struct chat_call *call)
{
    struct chat_record target, user;
    struct chat_name name;
    char frame[64];
    bool leaves;

    TRY(load_target(call, &name, &target));
    leaves = !strcmp(name.text, call->user.text);
    if (!leaves) TRY(require_admin(call));
    call->conversation.conversation.members--;
    call->conversation.conversation.admins -= target.member.is_admin;
    TRY(announce(call, leaves ? "left" : "removed", &name));
    TRY(sdb__chat_remove(&call->store, KEY_MEMBER(call->id, name.text)));
    TRY(sdb__chat_remove(&call->store, KEY_MEMBERSHIP(name.text, call->id)));
    TRY(sdb__chat_load_user(call, name.text, &user));
    user.user.conversations--;
    TRY(sdb__chat_save(&call->store, KEY_USER(name.text), &user));
    TRY(sdb__chat_emit(call, (struct chat_event){CHAT_RECEIPTS, call->id,
                                                 .seq = target.member.read}));
    (void)snprintf(frame, sizeof frame, "{\"type\":\"removed\",\"conversation\":%" PRIu64 "}",
                   call->id);
    return sdb__chat_emit(call, (struct chat_event){CHAT_TO_USER, .user = name,
                                                    .frame = chat_slice(frame)});
}
