/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_attachments.c: files and their thumbnails, in a private bucket of the object store.
 *
 * A worker stages the data. The objects then commit together with their message and are named
 * after it, so the right to read the message is the right to read them.
 */
#include "engine/net/url.h"
#include "engine/text/utf8.h"
#include "services/web/chat/chat.h"
#include "services/web/chat/thumbnail.h"
#include "services/objects/http/object_transfer.h"

#define DISPOSITION "attachment; filename*=UTF-8''"
#define OBJECT_KEY(id, seq, part) sdb__chat_key("%" PRIu64 "/%" PRIu64 "/%s", id, seq, part)
#define OBJECT_NAME(key) (&(sdb_object_name){"chat", (key).text, .is_private = true})

enum { ORIGINAL, THUMBNAIL, PARTS };
static const char *const part_names[PARTS] = {"attachment", "thumbnail"};

struct upload {
    sdb_object_writer *writers[PARTS];
    const char *types[PARTS];
    uint64_t stored_bytes;
    struct text_writer details;
};

static sdb_status read_draft(struct chat_call *call, struct chat_draft *out_draft)
{
    struct arena *arena = &call->store.arena;

    *out_draft = (struct chat_draft){"text", .text = {"", 0}};
    TRY(sdb__api_query_bytes(call->request, "name", arena, &out_draft->file_name));
    TRY(sdb__api_query_bytes(call->request, "text", arena, &out_draft->text));
    TRY(sdb__api_query_bytes(call->request, "client_id", arena, &out_draft->client_id));
    if (!utf8_is_valid(out_draft->text.data, out_draft->text.size))
        return FAIL(SDB_INVALID, "text must be UTF-8");
    if (out_draft->client_id.data)
        TRY(sdb__chat_check_label("client_id", out_draft->client_id, CHAT_CLIENT_ID_MAX));
    return sdb__chat_check_label("name", out_draft->file_name, CHAT_LABEL_MAX);
}

static sdb_status check_quota(const struct chat_call *call, uint64_t bytes)
{
    if (call->account.user.stored_bytes + bytes <= call->chat->quota_bytes) return SDB_OK;
    return FAIL(SDB_LIMIT, "your attachments would exceed %" PRIu64 " bytes (chat.quota)",
                call->chat->quota_bytes);
}

static sdb_status stage(struct chat_call *call, size_t part, const char *type, sdb_slice data)
{
    const sdb_server *server = call->chat->server;
    struct upload *upload = call->data;

    upload->types[part] = type;
    upload->stored_bytes += data.size;
    TRY(check_quota(call, upload->stored_bytes));
    TRY(sdb_object_writer_open(server->db, sdb__objects_default_storage(server),
                               &upload->writers[part]));
    TRY(sdb_object_write(upload->writers[part], data.data, data.size));
    return sdb_object_writer_finish(upload->writers[part], NULL);
}

/* An image that cannot be decoded is still a file, and its message says what went wrong. */
static sdb_status stage_thumbnail(struct chat_call *call, sdb_slice file)
{
    struct text_writer *details = &((struct upload *)call->data)->details;
    struct thumbnail thumbnail;
    const sdb_status status = sdb__thumbnail_create_isolated(&call->store.arena, file,
                                                             call->chat->max_pixels, &thumbnail);

    if (status == SDB_INVALID || status == SDB_LIMIT || status == SDB_IO) {
        write_text(details, ",\"thumbnail_error\":");
        write_cstring(details, sdb_errmsg());
        return SDB_OK;
    }
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    sdb__write_format(details, ",\"thumbnail\":{\"width\":%zu,\"height\":%zu}", thumbnail.width,
                      thumbnail.height);
    return stage(call, THUMBNAIL, thumbnail.type, thumbnail.data);
}

static sdb_status prepare_upload(struct chat_call *call)
{
    const sdb_slice file = {call->request->http->body, call->request->http->body_size};
    struct text_writer *details = &((struct upload *)call->data)->details;
    struct chat_draft draft;

    TRY(read_draft(call, &draft));
    if (draft.client_id.data) { /* a repeated upload needs no staging and no quota */
        const char *client_id = draft.client_id.data;
        struct chat_record known;
        const sdb_status status = sdb__chat_load(
            &call->store, KEY_CLIENT_ID(call->id, call->user.text, client_id), &known);

        if (status != SDB_NOTFOUND) return status;
    }
    TRY(sdb__chat_check_may_send(call));
    TRY(check_quota(call, file.size));
    details->allocator = call->out.allocator;
    sdb__write_format(details, ",\"attachment\":{\"size\":%zu,\"name\":", file.size);
    sdb__write_string(details, draft.file_name.data, draft.file_name.size);
    TRY(stage_thumbnail(call, file));
    sdb__write_bytes(details, "}", sizeof "}");
    return details->failed ? SDB_NOMEM : stage(call, ORIGINAL, "application/octet-stream", file);
}

static sdb_status finish_upload(struct chat_call *call)
{
    const struct upload *upload = call->data;
    char disposition[sizeof DISPOSITION + (size_t)3 * CHAT_LABEL_MAX] = DISPOSITION;
    const sdb_object_pair header = {"Content-Disposition", disposition};
    struct chat_draft draft;

    TRY(sdb__objects_prepare(call->chat->server));
    TRY(read_draft(call, &draft));
    draft.details = (const char *)upload->details.buffer.data;
    draft.attachment_bytes = upload->stored_bytes;
    TRY(sdb__chat_post(call, &draft));
    if (!call->sends_message) return SDB_OK;
    TRY(check_quota(call, upload->stored_bytes));
    (void)sdb__url_encode(draft.file_name.data, draft.file_name.size,
                          disposition + strlen(DISPOSITION));
    for (size_t i = 0; i < PARTS && upload->writers[i]; i++) {
        const struct chat_key key =
            OBJECT_KEY(call->id, call->conversation.conversation.last_seq, part_names[i]);
        const sdb_object_options options = {
            .size = sizeof options,
            .attributes = {upload->types[i], .metadata = &header, .metadata_count = 1}};

        TRY(sdb_object_writer_commit(upload->writers[i], call->store.txn, OBJECT_NAME(key),
                                     &options, NULL));
    }
    call->account.user.stored_bytes += upload->stored_bytes;
    return sdb__chat_save(&call->store, KEY_USER(call->user.text), &call->account);
}

static void release_upload(void *data)
{
    struct upload *upload = data;

    for (size_t i = 0; i < PARTS; i++) sdb_object_writer_close(upload->writers[i]);
    writer_done(&upload->details);
}

const struct chat_operation sdb__chat_upload = {prepare_upload, finish_upload, release_upload,
                                                sizeof(struct upload), .is_slow = true};

sdb_status sdb__chat_remove_attachment(struct chat_call *call, uint64_t seq, const char *sender,
                                       uint64_t bytes)
{
    struct chat_record account;

    TRY(sdb__objects_prepare(call->chat->server));
    for (size_t i = 0; i < PARTS; i++) {
        const struct chat_key key = OBJECT_KEY(call->id, seq, part_names[i]);

        TRY(sdb_object_delete(call->chat->server->db, call->store.txn, OBJECT_NAME(key), NULL,
                              NULL));
    }
    TRY(sdb__chat_load_user(call, sender, &account));
    account.user.stored_bytes -= bytes;
    return sdb__chat_save(&call->store, KEY_USER(sender), &account);
}

static sdb_status open_part(struct chat_call *call)
{
    const char *part = call->request->route->argument;
    sdb_db *db = call->chat->server->db;
    sdb_object_reader *reader = NULL;
    struct chat_record message;
    struct chat_key key;
    sdb_status status;
    uint64_t seq;

    TRY(sdb__chat_parse_id(call->request->captures[1], &seq));
    TRY(sdb__chat_load_message(call, seq, &message));
    key = OBJECT_KEY(call->id, seq, part);
    status = sdb_object_open(db, call->store.txn, OBJECT_NAME(key), 0, &reader);
    call->data = reader;
    return status == SDB_NOTFOUND ? FAIL(status, "that message has no %s", part) : status;
}

static void send_attachment(struct chat_call *call, sdb_status status)
{
    struct api_request *request = call->request;
    sdb_object_reader *reader = call->data;
    const sdb_object *object;

    if (status != SDB_OK) {
        sdb__api_fail(request, status);
        return;
    }
    object = sdb_object_info(reader);
    for (size_t i = 0; i < object->attributes.metadata_count; i++)
        (void)sdb__http_add_header(request->http, object->attributes.metadata[i].name,
                                   object->attributes.metadata[i].value);
    (void)sdb__http_add_header(request->http, "Cache-Control", "no-store");
    sdb__objects_send(request->server, request->http, 200, object->attributes.content_type, reader,
                      0, object->size);
}

void sdb__chat_download(struct api_request *request)
{
    sdb__chat_read(request, open_part, send_attachment);
}
