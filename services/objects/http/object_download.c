/* SPDX-License-Identifier: Apache-2.0 */
/* object_download.c: sends an object. A worker reads the next block while the last one drains. */
#include "services/objects/store/obj_hooks.h"
#include "services/core/jobs.h"
#include "services/core/log.h"
#include "services/objects/http/object_transfer.h"

struct download {
    sdb_server *server;
    struct http_request *http;
    void *user; /* the caller's http->user, restored before the request is finished */
    sdb_object_reader *reader;
    uint64_t offset, rest;
    int http_status; /* 0 once the head is sent */
    bool is_reading, is_blocked;
    struct job job;
    sdb_status status;
    sdb_slice block;
    char content_type[];
};

static void read_block(void *context)
{
    struct download *download = context;

    download->status = sdb_object_read(download->reader, download->offset, &download->block);
    if (download->status != SDB_OK)
        SERVER_LOG(download->server, LEVEL_ERROR, "cannot read an object",
                   LOG_TEXT("key", sdb_object_info(download->reader)->key),
                   LOG_TEXT("error", sdb_errmsg()));
}

static void end_download(struct download *download)
{
    struct http_request *http = download->http;

    http->user = download->user;
    sdb__http_watch(http, NULL);
    if (!download->rest) sdb__http_end(http);
    else if (!download->http_status) sdb__http_abort(http);
    else sdb__http_reply_error(http, 500, "the object's data is unreadable; see the server's log");
    sdb_object_close(download->reader);
    sdb__mem_free(download->server->allocator, download);
}

static void send_block(struct download *download)
{
    size_t size;

    if (download->is_reading) return;
    if (download->status != SDB_OK || sdb__http_is_closed(download->http)) {
        end_download(download);
        return;
    }
    if (download->is_blocked) return;
    if (download->http_status)
        sdb__http_begin(download->http, download->http_status,
                        *download->content_type ? download->content_type : NULL, download->rest);
    download->http_status = 0;
    size = download->block.size < download->rest ? download->block.size : download->rest;
    download->is_blocked = !sdb__http_write(download->http, download->block.data, size);
    download->offset += size;
    download->rest -= size;
    download->is_reading = download->rest != 0;
    if (download->is_reading) sdb__job_continue(download->server, &download->job);
    else end_download(download);
}

static void after_read(void *context)
{
    struct download *download = context;

    download->is_reading = false;
    send_block(download);
}

static void on_event(struct http_request *http, enum http_event event)
{
    struct download *download = http->user;

    if (event == HTTP_WRITABLE) download->is_blocked = false;
    send_block(download);
}

static bool start_download(const struct download *initial, const char *content_type)
{
    const size_t size = strlen(content_type) + 1;
    struct download *download = sdb__mem_alloc(initial->server->allocator, sizeof *download + size);

    if (!download) return false;
    *download = *initial;
    memcpy(download->content_type, content_type, size);
    download->job = (struct job){.run = read_block, .done = after_read, .context = download};
    download->http->user = download;
    sdb__http_watch(download->http, on_event);
    sdb__job_continue(download->server, &download->job);
    return true;
}

void sdb__objects_send(sdb_server *server, struct http_request *http, int http_status,
                       const char *content_type, sdb_object_reader *reader, uint64_t offset,
                       uint64_t length)
{
    sdb_slice data;

    if (http->is_head || !length) {
        sdb__http_begin(http, http_status, content_type, length);
        sdb__http_end(http);
    } else if (sdb__obj_is_in_memory(reader) && sdb_object_read(reader, offset, &data) == SDB_OK &&
               data.size >= length) {
        sdb__http_reply(http, http_status, content_type, data.data, length);
    } else {
        const struct download download = {server, http, http->user, reader, offset, length,
                                          http_status, .is_reading = true};

        if (start_download(&download, content_type ? content_type : "")) return;
        sdb__http_reply_error(http, 503, "out of memory");
    }
    sdb_object_close(reader);
}
