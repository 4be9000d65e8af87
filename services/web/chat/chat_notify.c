/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_notify.c: tells offline members that they have new messages, through sdb/notify.h.
 *
 * A notification names only its recipient. Database tokens can list notifications and change their
 * addresses, so anything more would let them read conversations.
 */
#include <sdb/notify.h>
#include <stdio.h>

#include "services/messaging/notify/store/notify_store.h"
#include "services/messaging/queue/store/outbox.h"
#include "services/web/chat/chat.h"
#include "services/core/log.h"
#include "services/core/write_batch.h"

#define TEMPLATE "chat"
#define RECIPIENT(name) sdb__chat_key("chat:%s", name)

static const char default_template[] =
    "{\"subject\":\"New chat messages\",\"text\":\"{{user}}, you have new chat messages.\"}";

static sdb_status prepare_keyspaces(sdb_server *server)
{
    sdb_keyspace *keyspace;

    TRY(sdb__write_keyspace(server, NOTIFY_KEYSPACE, &keyspace));
    return sdb__write_keyspace(server, MQ_KEYSPACE, &keyspace);
}

/* A member gets no second notification until the message behind the first was delivered. */
static sdb_status notify_member(void *context, const char *name, const struct chat_record *record)
{
    struct chat_call *call = context;
    sdb_server *server = call->chat->server;
    struct chat_record changed = *record, address;
    struct chat_key recipient;
    char data[16 + CHAT_NAME_MAX];
    sdb_status status;

    if (record->member.notified > record->member.delivered || !strcmp(name, call->user.text) ||
        sdb__chat_is_online(call->chat, name))
        return SDB_OK;
    TRY(sdb__chat_load_or_empty(&call->store, KEY_ADDRESS(name), &address));
    if (!address.text.size) return SDB_OK;
    changed.member.notified = call->conversation.conversation.last_seq;
    TRY(sdb__chat_save(&call->store, KEY_MEMBER(call->id, name), &changed));
    recipient = RECIPIENT(name);
    (void)snprintf(data, sizeof data, "{\"user\":\"%s\"}", name);
    status = sdb_notify_send(server->db, call->store.txn, recipient.text, TEMPLATE, data, NULL,
                             NULL);
    if (status != SDB_NOTFOUND && status != SDB_INVALID && status != SDB_LIMIT) return status;
    /* A missing or broken template must not stop the conversation. */
    metric_add(&call->chat->failed_notifications, 1);
    SERVER_LOG(server, LEVEL_WARN, "cannot notify a chat user", LOG_TEXT("error", sdb_errmsg()));
    return SDB_OK;
}

sdb_status sdb__chat_notify_offline(struct chat_call *call)
{
    if (!*call->chat->notify_provider) return SDB_OK;
    TRY(prepare_keyspaces(call->chat->server));
    return sdb__chat_scan(&call->store, KEY_MEMBER(call->id, ""), "", notify_member, call);
}

static sdb_status ignore_record(void *context, const char *json)
{
    (void)context;
    (void)json;
    return SDB_OK;
}

static sdb_status put_recipient(struct chat_call *call, const char *recipient,
                                const struct json_field *fields, size_t count)
{
    struct text_writer json = {.allocator = call->out.allocator};
    sdb_db *db = call->chat->server->db;
    sdb_txn *txn = call->store.txn;
    sdb_status status = sdb_notify_get(db, txn, SDB_NOTIFY_TEMPLATE, TEMPLATE, ignore_record, NULL);

    if (status == SDB_NOTFOUND)
        status = sdb_notify_put(db, txn, SDB_NOTIFY_TEMPLATE, TEMPLATE, default_template);
    TRY(status);
    write_text(&json, "{\"addresses\":[{\"provider\":");
    write_cstring(&json, call->chat->notify_provider);
    for (size_t i = 0; i < count; i++) {
        if (!fields[i].value.from) continue;
        sdb__write_format(&json, ",\"%s\":", fields[i].name);
        sdb__write_bytes(&json, fields[i].value.from, json_size(fields[i].value));
    }
    sdb__write_bytes(&json, "}]}", sizeof "}]}");
    status = json.failed ? SDB_NOMEM
                         : sdb_notify_put(db, txn, SDB_NOTIFY_USER, recipient,
                                          (const char *)json.buffer.data);
    writer_done(&json);
    return status;
}

sdb_status sdb__chat_set_address(struct chat_call *call)
{
    struct json_field fields[] = {{.name = "to"}, {.name = "p256dh"}, {.name = "auth"}};
    const struct chat_key recipient = RECIPIENT(call->user.text);
    const char *to = "";

    if (!*call->chat->notify_provider)
        return FAIL(SDB_CONSTRAINT, "this server sends no notifications (chat.notify_provider)");
    TRY(CHAT_BODY(call, fields));
    TRY(sdb__field_require(&fields[0]));
    TRY(sdb__field_text(&fields[0], &call->store.arena, &to));
    TRY(prepare_keyspaces(call->chat->server));
    TRY(sdb__chat_save(&call->store, KEY_ADDRESS(call->user.text),
                       &(struct chat_record){.text = chat_slice(to)}));
    if (*to) return put_recipient(call, recipient.text, fields, sizeof fields / sizeof *fields);
    /* Removing the recipient would also forget its opt-outs. */
    return sdb_notify_put(call->chat->server->db, call->store.txn, SDB_NOTIFY_USER, recipient.text,
                          "{\"addresses\":[]}");
}
