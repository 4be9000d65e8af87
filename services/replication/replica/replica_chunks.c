/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_chunks.c: serves the chunks of a snapshot, and deletes it, on workers.
 *
 * One thread at a time may use a transfer, so requests are held while a chunk is being read.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/platform/tunable.h"
#include "services/replication/replica/replica_state.h"

#define CHUNK_BYTES ((size_t)TUNABLE("replica_chunk_bytes", 1 << 20, 4096))

struct chunk_read {
    struct replica_job work;
    struct api_request *request;
    sdb_transfer *snapshot;
    uint64_t offset;
    size_t size;
    uint8_t data[];
};

static void close_on_worker(void *snapshot)
{
    sdb_transfer_close(snapshot);
}

static void after_snapshot_close(void *snapshot)
{
    (void)snapshot;
}

static void delete_snapshot(const struct replica_service *s, sdb_transfer *snapshot)
{
    if (sdb__job_spawn(s->server, close_on_worker, after_snapshot_close, snapshot) != SDB_OK)
        sdb_transfer_close(snapshot); /* without memory, a wait is better than a leaked file */
}

void sdb__source_close_snapshot(struct replica_service *s)
{
    if (s->snapshot && s->snapshot != s->busy_snapshot) delete_snapshot(s, s->snapshot);
    s->snapshot = NULL;
}

static void read_snapshot_chunk(void *context)
{
    struct chunk_read *chunk = context;

    replica_job_note(&chunk->work,
                     sdb_transfer_read(chunk->snapshot, chunk->offset, chunk->data, chunk->size));
}

static void send_snapshot_chunk(void *context)
{
    struct chunk_read *chunk = context;
    struct replica_service *s = chunk->request->state;

    s->busy_snapshot = NULL;
    if (chunk->snapshot != s->snapshot) delete_snapshot(s, chunk->snapshot);
    if (chunk->work.status == SDB_OK)
        sdb__http_reply(chunk->request->http, 200, CONTENT_BYTES, chunk->data, chunk->size);
    else
        sdb__api_fail(chunk->request, FAIL(chunk->work.status, "%s", chunk->work.error));
    sdb__mem_free(s->server->allocator, chunk);
    sdb__replica_service_release(s, NULL);
}

static sdb_status start_chunk_read(struct replica_service *s, struct api_request *request)
{
    const uint64_t bytes = s->snapshot_info.bytes;
    struct chunk_read *chunk;
    uint64_t offset = 0;
    size_t size;

    s->snapshot_used_ns = sdb__loop_now_ns(s->server->loop);
    TRY(sdb__api_query_number(request, "offset", 0, bytes, &offset));
    size = bytes - offset < CHUNK_BYTES ? (size_t)(bytes - offset) : CHUNK_BYTES;
    chunk = sdb__mem_alloc(s->server->allocator, sizeof *chunk + size);
    if (!chunk) return SDB_NOMEM;
    *chunk = (struct chunk_read){
        .work.job = {.run = read_snapshot_chunk, .done = send_snapshot_chunk, .context = chunk},
        .request = request, .snapshot = s->snapshot, .offset = offset, .size = size};
    s->busy_snapshot = s->snapshot;
    sdb__job_continue(s->server, &chunk->work.job);
    return SDB_OK;
}

void sdb__source_chunk(struct api_request *request)
{
    struct replica_service *s = request->state;
    sdb_status status = SDB_OK;
    char id[17];

    (void)snprintf(id, sizeof id, "%016" PRIx64, s->snapshot_info.id);
    if (!s->snapshot || strcmp(id, request->captures[0].data) != 0)
        sdb__api_error(request, 404, SDB_NOTFOUND, "that snapshot no longer exists");
    else if (s->busy_snapshot)
        sdb__replica_service_hold(s, request);
    else
        status = start_chunk_read(s, request);
    if (status != SDB_OK) sdb__api_fail(request, status);
}
