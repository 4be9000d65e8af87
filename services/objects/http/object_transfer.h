/* SPDX-License-Identifier: Apache-2.0 */
/*
 * object_transfer.h: streams objects between the event loop and the store, for other services.
 *
 * Of sdb/objects.h, the loop may only describe and close readers, and open and close writers. A
 * reader thread opens objects. A write of write_batch.h, after sdb__objects_prepare, may change
 * buckets, delete, commit a finished writer, and put up to SDB_OBJECT_INLINE_MAX bytes. Listings,
 * copies, the end of a multipart upload, and larger reads and puts belong on a worker.
 */
#ifndef SDB_SERVICES_OBJECTS_HTTP_OBJECT_TRANSFER_H
#define SDB_SERVICES_OBJECTS_HTTP_OBJECT_TRANSFER_H

#include <sdb/objects.h>

#include "engine/net/http.h"
#include "services/core/service.h"

/* For the `run` of a write: sdb__write_keyspace for the keyspace of the store. */
sdb_status sdb__objects_prepare(sdb_server *server);
/* Any thread. The class for new buckets, from the setting objects.storage. */
sdb_storage_class sdb__objects_default_storage(const sdb_server *server);

/* Feeds a writer on the leader. Workers hash and store the data, unless it is small. */
struct object_upload;

struct object_upload_handler {
    /* Optional, on any thread, one call at a time: sees all data in order, for a checksum. */
    void (*observe)(void *context, const void *data, size_t size);
    /*
     * Called once: after sdb__upload_finish, perhaps from within it, or earlier with an error, but
     * never from within sdb__upload_write. After SDB_OK the writer is finished, and is valid until
     * sdb__upload_free. The callback may free the upload.
     */
    void (*done)(void *context, sdb_status status, sdb_object_writer *writer);
};

/* The upload pauses and resumes the body of `http`. Free it before that request is finished. */
sdb_status sdb__upload_new(sdb_server *server, struct http_request *http, sdb_storage_class storage,
                           const struct object_upload_handler *handler, void *context,
                           struct object_upload **out_upload);
/* Copies the data. After a failure it is ignored. */
void sdb__upload_write(struct object_upload *upload, const void *data, size_t size);
void sdb__upload_finish(struct object_upload *upload);
/* Allowed at any time. No callback is running or follows when it returns. Accepts NULL. */
void sdb__upload_free(struct object_upload *upload);

/*
 * Replies with a range of an object and the headers added so far, finishes the request, and closes
 * the reader. It handles HEAD. It borrows http->user until then, and replaces the sdb__http_watch
 * callback. If the first block is unreadable the reply is a 500; a later one aborts the connection.
 */
void sdb__objects_send(sdb_server *server, struct http_request *http, int http_status,
                       const char *content_type, sdb_object_reader *reader, uint64_t offset,
                       uint64_t length);

#endif
