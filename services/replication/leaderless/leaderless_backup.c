/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leaderless_backup.c: GET /v1/cluster/backup on a leaderless member.
 *
 * The stream has a copy of this member's file, and then the keys and hints of every member, which a
 * restore merges. A write may have been confirmed by a single replica, so all members must answer.
 */
#include "services/replication/leaderless/leaderless_backup.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/unlock.h"
#include "services/cluster/backup/backup_format.h"
#include "services/cluster/backup/backup_link.h"
#include "services/core/api_job.h"
#include "services/core/jobs.h"

/* The first byte of a stored key: a hint, after which comes a member's id; and a key's versions. */
enum { HINT_TAG = 'n', HINT_PREFIX = 9, VERSIONS_TAG = 'r' };
enum { PAGE_REQUEST, PAGE_REPLY, PAGE_REFUSAL };
enum { PAGE_KEYS = 2048, PAGE_SIZE_BYTES = 1024 * 1024, COPY_PIECE_BYTES = 512 * 1024 };
enum { MAX_CURSOR = SDB_VERSIONED_KEY_MAX + HINT_PREFIX };

#define PAGE_TIMEOUT_NS (30 * NET_SECOND)

struct leaderless_backups {
    struct backup_link link;
    struct list_link calls; /* that wait for a member; `call` in each request is its id */
    uint64_t last_call;
};

/* ---- A page of a member's keys ---- */

/* Leaves the key at which to continue in *row, or an empty one. */
static sdb_status read_versions(sdb_cursor *cursor, struct text_writer *batch, sdb_slice *row)
{
    for (size_t count = 0;; count++) {
        sdb_slice value;
        const sdb_status status = sdb_cursor_next(cursor, row, &value);

        if (status == SDB_END) *row = (sdb_slice){"", 0};
        if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
        if (count == PAGE_KEYS || batch->buffer.size >= PAGE_SIZE_BYTES) return SDB_OK;
        const uint8_t tag = *(const uint8_t *)row->data;
        const size_t prefix = tag == HINT_TAG ? HINT_PREFIX : 1;

        if ((tag != HINT_TAG && tag != VERSIONS_TAG) || row->size < prefix) continue;
        sdb__shard_write_bytes(batch, slice_after(*row, prefix));
        sdb__shard_write_bytes(batch, value);
    }
}

/* Appends the next cursor, and the payload of a record. */
static sdb_status write_page(struct leaderless *service, sdb_slice name, sdb_slice from,
                             struct text_writer *out)
{
    const struct leaderless_keyspace *keyspace = sdb__leaderless_find(service, name);
    const sdb_slice first = {&(uint8_t){HINT_TAG}, 1}, end = {&(uint8_t){VERSIONS_TAG + 1}, 1};
    const sdb_range range = {.lower = slice_order(from, first) > 0 ? &from : &first, .upper = &end};
    struct text_writer batch = {.allocator = out->allocator};
    sdb_cursor *cursor = NULL;
    sdb_txn *txn = NULL;
    sdb_slice next = {"", 0};
    sdb_status status;

    if (!keyspace) return FAIL(SDB_INVALID, "the keyspace is not in leaderless.keyspaces");
    TRY(sdb_txn_begin(service->server->db, SDB_TXN_READ, &txn));
    status = sdb_cursor_open(txn, keyspace->storage, &range, &cursor);
    if (status == SDB_OK) status = read_versions(cursor, &batch, &next);
    if (status == SDB_OK) {
        sdb__shard_write_bytes(out, next);
        sdb__shard_write_bytes(out, name);
        sdb__shard_write_number(out, keyspace->policy);
        sdb__shard_write_bytes(out, written_bytes(&batch));
        if (out->failed || batch.failed) status = FAIL(SDB_NOMEM, "out of memory");
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    writer_done(&batch);
    return status;
}

/* ---- On the loop ---- */

static struct backup_call *pending_call(struct list_link *link)
{
    return CONTAINER_OF(link, struct backup_call, link);
}

static void end_page_call(struct backup_call *call, struct shard_message reply)
{
    link_remove(&call->link);
    sdb__timer_stop(((struct leaderless *)call->context)->server->loop, &call->timer);
    sdb__backup_call_finish(call, &reply);
}

static void on_page_timeout(void *call)
{
    end_page_call(call, sdb__shard_failure(FAIL(SDB_BUSY, "it has not answered")));
}

/* Another member's request, which a worker answers. */
struct page_job {
    struct job job;
    struct leaderless *service;
    struct peer_node from;
    uint64_t id;
    struct text_writer reply;
    size_t size;
    uint8_t fields[];
};

static void refuse_page(struct page_job *page)
{
    writer_reset(&page->reply);
    sdb__shard_write_number(&page->reply, PAGE_REFUSAL);
    sdb__shard_write_number(&page->reply, page->id);
    write_text(&page->reply, sdb_errmsg());
}

static void read_page_on_worker(void *context)
{
    struct page_job *page = context;
    struct field_reader in = {.rest = {page->fields, page->size}};
    const sdb_slice name = sdb__shard_read_bytes(&in, LEADERLESS_NAME_MAX);

    sdb__shard_write_number(&page->reply, PAGE_REPLY);
    sdb__shard_write_number(&page->reply, page->id);
    if (write_page(page->service, name, in.rest, &page->reply) != SDB_OK) refuse_page(page);
}

static void send_page_reply(void *context)
{
    struct page_job *page = context;
    const sdb_server *server = page->service->server;

    if (!page->reply.failed && !sdb__jobs_cancelled(server))
        ASIDE(sdb__peer_send(page->service->peers, PEER_CHANNEL_LEADERLESS_BACKUP, &page->from,
                             page->reply.buffer.data, page->reply.buffer.size));
    writer_done(&page->reply);
    sdb__mem_free(server->allocator, page);
}

/* A reply that is lost, or has no memory, makes the caller time out. */
static void answer_page_request(struct leaderless *service, const struct peer_node *from,
                                uint64_t id, struct field_reader in)
{
    const sdb_allocator *allocator = service->server->allocator;
    struct page_job *page = sdb__mem_alloc(allocator, sizeof *page + in.rest.size);

    if (!page) return;
    *page = (struct page_job){{read_page_on_worker, send_page_reply, .context = page}, service,
                              *from, id, {.allocator = allocator}, in.rest.size};
    memcpy(page->fields, in.rest.data, in.rest.size);
    if (sdb__job_submit(service->server, &page->job) == SDB_OK) return;
    refuse_page(page);
    send_page_reply(page);
}

static void on_page_message(void *context, const struct peer_node *from, const uint8_t *data,
                            size_t size)
{
    struct leaderless *service = context;
    struct list_link *calls = &service->backups->calls, *at = calls->next;
    struct field_reader in = {.rest = {data, size}};
    const uint64_t type = sdb__shard_read_number(&in, PAGE_REFUSAL);
    const uint64_t id = sdb__shard_read_number(&in, UINT64_MAX);

    if (in.failed) return;
    if (type == PAGE_REQUEST) {
        answer_page_request(service, from, id, in);
        return;
    }
    while (at != calls && pending_call(at)->request.call != id) at = at->next;
    if (at == calls) return;
    end_page_call(pending_call(at), type == PAGE_REPLY
                                        ? (struct shard_message){.ops = in.rest}
                                        : (struct shard_message){.status = SDB_PEER,
                                                                 .lower = in.rest});
}

static void on_page_lost(void *context, const struct peer_node *node, enum peer_loss loss,
                         const char *reason)
{
    struct leaderless *service = context;
    struct list_link *calls = &service->backups->calls;

    (void)loss;
    for (struct list_link *at = calls->next, *next; at != calls; at = next) {
        next = at->next;
        if (service->members[pending_call(at)->request.group].id == node->id)
            end_page_call(pending_call(at), sdb__shard_failure(FAIL(SDB_BUSY, "%s", reason)));
    }
}

/* In the request, `group` is the index of the member, and `keyspace` that of the keyspace. */
static void start_page_call(void *context, struct backup_call *call)
{
    struct leaderless *service = context;
    struct shard_message *request = &call->request;
    const char *text = service->keyspaces[request->keyspace].name;
    const sdb_slice name = {text, strlen(text)};
    struct text_writer out = {.allocator = service->server->allocator};
    sdb_status status;

    call->context = service;
    call->timer = (struct net_timer){.run = on_page_timeout, .context = call};
    request->call = ++service->backups->last_call;
    link_append(&service->backups->calls, &call->link);
    sdb__timer_start(service->server->loop, &call->timer, PAGE_TIMEOUT_NS);
    sdb__shard_write_number(&out, PAGE_REQUEST);
    sdb__shard_write_number(&out, request->call);
    sdb__shard_write_bytes(&out, name);
    sdb__write_bytes(&out, request->lower.data, request->lower.size);
    status = out.failed ? SDB_NOMEM
                        : sdb__peer_send(service->peers, PEER_CHANNEL_LEADERLESS_BACKUP,
                                         &service->members[request->group], out.buffer.data,
                                         out.buffer.size);
    if (status != SDB_OK) end_page_call(call, sdb__shard_failure(status));
    writer_done(&out);
}

sdb_status sdb__leaderless_backups_start(struct leaderless *service)
{
    const sdb_server *server = service->server;
    struct leaderless_backups *backups = sdb__mem_alloc(server->allocator, sizeof *backups);
    const struct peer_channel_options channel = {.message = on_page_message, .lost = on_page_lost,
                                                 .context = service,
                                                 .max_message = BACKUP_MAX_RECORD};

    if (!backups) return SDB_NOMEM;
    *backups = (struct leaderless_backups){
        .link = {server->loop, server->allocator, start_page_call, .context = service},
        .last_call = sdb__random_seed() / 2};
    sdb__backup_link_init(&backups->link);
    link_init(&backups->calls);
    service->backups = backups;
    sdb__peer_open_channel(service->peers, PEER_CHANNEL_LEADERLESS_BACKUP, &channel);
    return SDB_OK;
}

void sdb__leaderless_backups_stop(struct leaderless *service)
{
    if (!service->backups) return;
    sdb__backup_link_stop(&service->backups->link);
    while (!link_is_alone(&service->backups->calls))
        end_page_call(pending_call(service->backups->calls.next),
                      sdb__shard_failure(FAIL(SDB_CANCELLED, "the server is shutting down")));
}

void sdb__leaderless_backups_free(struct leaderless *service)
{
    if (service->backups) sdb__backup_link_done(&service->backups->link);
    sdb__mem_free(service->server->allocator, service->backups);
}

/* ---- On a worker ---- */

struct leaderless_export {
    struct backup_writer writer;
    struct backup_cut cut;
    bool has_copy; /* `fd` is open, and has bytes that are not sent */
    int fd;
    uint64_t offset;
    unsigned member, keyspace;
    struct row_key cursor;
    struct backup_answer answer;
};

static int is_export_cancelled(void *job, uint64_t done, uint64_t total)
{
    (void)done, (void)total;
    return sdb__api_job_check(job) != SDB_OK;
}

static sdb_status begin_export(struct api_job *job, struct leaderless_export *export)
{
    char path[PATH_MAX];

    export->writer.cipher = sdb__db_cipher(job->server->db);
    job->timeout_ms = UINT64_MAX / NET_MS; /* the size of the data bounds the work */
    export->answer.data.allocator = job->server->allocator;
    export->cut = (struct backup_cut){BACKUP_LEADERLESS, .time_ms = sdb__clock_unix_ms()};
    (void)snprintf(path, sizeof path, "%s-sending-%016" PRIx64, sdb_path(job->server->db),
                   sdb__random_seed());
    TRY(sdb_backup(job->server->db, path, is_export_cancelled, job));
    export->fd = open(path, O_RDONLY | O_CLOEXEC);
    export->has_copy = export->fd >= 0;
    const int error = errno;

    (void)unlink(path);
    if (!export->has_copy) return FAIL(SDB_IO, "cannot open %s: %s", path, strerror(error));
    sdb__backup_write_cut(&export->writer, &job->out, RECORD_START, &export->cut);
    return SDB_OK;
}

static sdb_status export_own_file(struct api_job *job, struct leaderless_export *export)
{
    struct text_writer *piece = &export->answer.data;
    ssize_t size;

    writer_reset(piece);
    sdb__shard_write_number(piece, export->offset);
    if (piece->failed) return SDB_NOMEM;
    TRY(sdb__buffer_reserve(piece->allocator, &piece->buffer,
                            piece->buffer.size + COPY_PIECE_BYTES));
    size = read(export->fd, piece->buffer.data + piece->buffer.size, COPY_PIECE_BYTES);
    if (size < 0) return FAIL(SDB_IO, "cannot read the copy of the file: %s", strerror(errno));
    piece->buffer.size += (size_t)size;
    export->offset += (size_t)size;
    export->has_copy = size != 0;
    if (!size) (void)close(export->fd);
    sdb__backup_write(&export->writer, &job->out,
                      (struct backup_record){RECORD_COPY, 0, written_bytes(piece)});
    return SDB_OK;
}

static sdb_status get_next_page(struct leaderless *service, struct leaderless_export *export)
{
    const char *name = service->keyspaces[export->keyspace].name;
    const struct shard_message request = {.group = export->member, .keyspace = export->keyspace,
                                          .lower = row_slice(&export->cursor)};

    if (export->member != service->self)
        return sdb__backup_call(&service->backups->link, &request, &export->answer);
    writer_reset(&export->answer.data);
    return write_page(service, (sdb_slice){name, strlen(name)}, request.lower,
                      &export->answer.data);
}

static sdb_status export_versions(struct api_job *job, struct leaderless_export *export)
{
    struct leaderless *service = job->request->state;
    const sdb_status status = get_next_page(service, export);
    struct field_reader in = {.rest = written_bytes(&export->answer.data)};
    const sdb_slice next = sdb__shard_read_bytes(&in, MAX_CURSOR);

    if (status != SDB_OK)
        return sdb__status_add(status, "a backup needs every member, but cannot read from %s",
                               service->member_names[export->member]);
    if (in.failed) return sdb__backup_malformed();
    sdb__backup_write(&export->writer, &job->out,
                      (struct backup_record){RECORD_VERSIONS, 0, in.rest});
    export->cursor.size = 0;
    if (row_append(&export->cursor, next).size || ++export->keyspace < service->keyspace_count)
        return SDB_OK;
    export->keyspace = 0;
    if (++export->member < service->member_count) return SDB_OK;
    sdb__backup_write_cut(&export->writer, &job->out, RECORD_END, &export->cut);
    return SDB_END;
}

static sdb_status step_leaderless_backup(struct api_job *job)
{
    struct leaderless_export *export = job->data;
    sdb_status status;

    if (!job->is_streaming) return begin_export(job, export);
    status = export->has_copy ? export_own_file(job, export) : export_versions(job, export);
    if (status >= SDB_OK || job->out.failed) return status;
    sdb__backup_write_error(&export->writer, &job->out, status);
    return SDB_END;
}

static void release_export(struct api_job *job)
{
    struct leaderless_export *export = job->data;

    if (export->has_copy) (void)close(export->fd);
    if (export->answer.data.allocator) writer_done(&export->answer.data);
}

const struct api_job_type sdb__leaderless_backup_job = {step_leaderless_backup, release_export,
                                                        sizeof(struct leaderless_export), false};
