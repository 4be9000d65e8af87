/* SPDX-License-Identifier: Apache-2.0 */
/*
 * object_upload.c: passes a request body to a writer.
 *
 * The loop fills one buffer while a worker hashes and stores the other. The body is paused while
 * both are full. A small object never leaves the loop thread.
 */
#include <pthread.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "services/objects/store/obj_hooks.h"
#include "services/core/jobs.h"
#include "services/core/write_batch.h"
#include "services/objects/http/object_transfer.h"

struct object_upload {
    sdb_server *server;
    struct http_request *http;
    struct object_upload_handler handler;
    void *context;
    sdb_object_writer *writer;
    struct buffer filling;
    bool is_working, is_paused, has_ended, is_out_of_memory, is_reported;
    pthread_mutex_t lock; /* keeps `observe` from running once `is_freed` is set */
    bool is_freed;

    struct job job; /* the worker owns the rest while `is_working` */
    struct buffer storing;
    bool is_last;
    sdb_status status;
    char message[400];
};

sdb_status sdb__objects_prepare(sdb_server *server)
{
    sdb_keyspace *keyspace;

    return sdb__write_keyspace(server, OBJ_KEYSPACE, &keyspace);
}

static void store_buffer(void *context)
{
    struct object_upload *upload = context;
    const struct buffer *data = &upload->storing;

    if (upload->status != SDB_OK) return;
    pthread_mutex_lock(&upload->lock);
    if (!upload->is_freed && upload->handler.observe && data->size)
        upload->handler.observe(upload->context, data->data, data->size);
    pthread_mutex_unlock(&upload->lock);
    upload->status = sdb_object_write(upload->writer, data->data, data->size);
    if (upload->status == SDB_OK && upload->is_last)
        upload->status = sdb_object_writer_finish(upload->writer, NULL);
    if (upload->status != SDB_OK)
        (void)snprintf(upload->message, sizeof upload->message, "%s", sdb_errmsg());
}

/* Growing a large buffer step by step would copy it. */
static sdb_status fill(struct object_upload *upload, const void *data, size_t size)
{
    const sdb_allocator *allocator = upload->server->allocator;

    if (upload->job.run || upload->filling.size + size > SDB_OBJECT_INLINE_MAX)
        TRY(sdb__buffer_reserve(allocator, &upload->filling, OBJ_BLOCK_BYTES));
    return sdb__buffer_append(allocator, &upload->filling, data, size);
}

/* Gives the worker whole blocks, which the writer need not copy. */
static void swap_buffers(struct object_upload *upload)
{
    struct buffer full = upload->filling;
    const size_t rest = upload->has_ended ? 0 : full.size % OBJ_BLOCK_BYTES;

    upload->filling = upload->storing;
    upload->filling.size = 0;
    if (rest && fill(upload, full.data + full.size - rest, rest) == SDB_OK) full.size -= rest;
    upload->storing = full;
    upload->is_last = upload->has_ended;
    if (!upload->is_out_of_memory) return;
    upload->status = SDB_NOMEM;
    (void)snprintf(upload->message, sizeof upload->message, "out of memory");
}

static void set_paused(struct object_upload *upload, bool is_paused)
{
    if (upload->http && is_paused != upload->is_paused)
        sdb__http_pause_body(upload->http, is_paused);
    upload->is_paused = is_paused;
}

static void after_store(void *context);

static void advance(struct object_upload *upload)
{
    if (!upload->is_working && (upload->has_ended || upload->filling.size >= OBJ_BLOCK_BYTES)) {
        swap_buffers(upload);
        upload->is_working = true;
        upload->job = (struct job){.run = store_buffer, .done = after_store, .context = upload};
        sdb__job_continue(upload->server, &upload->job);
    }
    set_paused(upload, upload->filling.size >= OBJ_BLOCK_BYTES);
}

static void after_store(void *context)
{
    struct object_upload *upload = context;

    upload->is_working = false;
    if (upload->is_freed) {
        sdb__upload_free(upload);
    } else if (upload->status == SDB_OK && !upload->is_last) {
        advance(upload);
    } else {
        upload->is_reported = true;
        set_paused(upload, false);
        if (upload->status != SDB_OK) (void)FAIL(upload->status, "%s", upload->message);
        upload->handler.done(upload->context, upload->status, upload->writer);
    }
}

sdb_status sdb__upload_new(sdb_server *server, struct http_request *http, sdb_storage_class storage,
                           const struct object_upload_handler *handler, void *context,
                           struct object_upload **out_upload)
{
    struct object_upload *upload = sdb__mem_alloc(server->allocator, sizeof *upload);
    sdb_status status;

    if (!upload) return SDB_NOMEM;
    *upload = (struct object_upload){server, http, *handler, .context = context};
    pthread_mutex_init(&upload->lock, NULL);
    status = sdb_object_writer_open(server->db, storage, &upload->writer);
    if (status == SDB_OK) *out_upload = upload;
    else sdb__upload_free(upload);
    return status;
}

void sdb__upload_write(struct object_upload *upload, const void *data, size_t size)
{
    if (upload->is_reported || upload->has_ended) return;
    if (fill(upload, data, size) != SDB_OK) upload->is_out_of_memory = upload->has_ended = true;
    advance(upload);
}

void sdb__upload_finish(struct object_upload *upload)
{
    if (upload->is_reported || upload->has_ended) return;
    upload->has_ended = true;
    if (upload->job.run || upload->filling.size > SDB_OBJECT_INLINE_MAX) {
        advance(upload);
        return;
    }
    swap_buffers(upload);
    store_buffer(upload);
    after_store(upload);
}

void sdb__upload_free(struct object_upload *upload)
{
    if (!upload) return;
    pthread_mutex_lock(&upload->lock);
    upload->is_freed = true;
    pthread_mutex_unlock(&upload->lock);
    if (upload->is_working) return;
    pthread_mutex_destroy(&upload->lock);
    sdb_object_writer_close(upload->writer);
    sdb__buffer_done(upload->server->allocator, &upload->filling);
    sdb__buffer_done(upload->server->allocator, &upload->storing);
    sdb__mem_free(upload->server->allocator, upload);
}
